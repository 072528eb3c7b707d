"""Finds lemmas that make the properties inductive.

Z3 finds a counterexample to induction (CTI) in a small instance. The search then looks for a few atoms that
are true together in the CTI, and in no sampled reachable state. A new lemma says that they never are. If
there are no such atoms, the successor of the CTI counts as reachable, which refutes the lemmas that it
violates. When all lemmas are inductive in the small instances, Z3 checks each step again for all sizes. Only
that last check is trusted, so the rest may guess.

    induction.py      the loop
    finite.py         finds CTIs in one small instance
    separation.py     finds the atoms that exclude a CTI
    objects.py        what lemmas quantify over, and the expressions about it
    atoms.py          the tests on these expressions
    units.py          finds the integers that the model compares, and its arithmetic
    lemma_text.py     writes a lemma as Python
    lemmas.py         translates that, and the properties
    certificate.py    the last check

Terms:

    object       a node, a message in flight, a member of a set, or a value of a domain
    signature    the kinds of the objects of one lemma
    cube         some objects, and atoms about them that are each true or false. A lemma denies one.
    row          the truth of each atom, for some objects of one state
    tier         how many kinds of atoms are tried. A higher tier is slower, and gives worse guesses.
"""
