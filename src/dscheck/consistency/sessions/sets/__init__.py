"""Weak consistency levels of replicated sets, based on which additions are visible to each read.

A set could be checked as one register for each element, but that could never show a violation of monotonic
writes. Instead, the changes that each read must show are computed as a least fixed point.

    check          the entry point
    changes        the representation of changes and reads as bit sets
    extraction     builds it from a history
    algorithms     the function for each level, which makes anomalies of the results of these modules:
      visibility   the session guarantees and causality
      choices      extends that to reads with several explanations; `removals` has its rules for removals
      chains       consistent prefix
      staleness    a bound on time
      convergence  eventual consistency
    witnesses      explains a violation that `visibility` found
    explanations   describes operations, and explains the other violations

Terms:

- A *change* is an addition or a removal that may have taken effect. A read is any operation whose result
  shows whether some element was present; a *full read* returns the whole set.
- Each change has a *bit*, numbered by session and then in session order, so a set of changes is one integer.
- If several operations added one element, a read does not show which of them it saw. Such an element gets a
  *presence bit*, after those of all changes, which stands for any of its additions.
- A change is *visible* to a read if the read's result reflects it.
- A *permanent* element was added, is not initial, and is never removed.
- A *chain* is the states that the full reads of one set returned, each of which contains the one before.
"""
