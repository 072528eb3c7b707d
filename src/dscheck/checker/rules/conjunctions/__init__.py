"""Checks an invariant part by part, once its footprints as a whole have become too many.

    return self.term >= 0 and all(s.term <= self.term for s in self.all(Server))

The footprints of this are the combinations of all terms. Its *conjuncts* need only the pairs:

    return self.term >= 0
    return all(s.term <= self.term for s in (s1,))          and likewise for s2 and s3

If all conjuncts are true, so is the invariant. A conjunct that is false or raises decides nothing: its run
goes on with the user's own function. So Python's order of evaluation decides every violation and exception.

    splitting.py    derives the conjuncts from the source
    trees.py        turns them into instances
"""
