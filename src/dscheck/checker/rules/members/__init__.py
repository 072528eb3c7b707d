"""Gives each member of a set, dict or network its own footprints, as each message has in a handler.

    m = choose([m for m in self.sent if m.dst is s])

This reads which messages are present, so it needs a footprint for each set of them. But its options are those
of the single members together. So the method is *narrowed*: its runs make a *member choice*, and see only
that member, or none, at this one place. The engine takes the branches of all members that a state has
(engine/model/src/rules/members.rs). A loop in a conjunct of an invariant is narrowed in the same way.

In a narrowed run, the other loops over dicts have filters, as those over sets always do.

Only the runs that add footprints are narrowed. Direct runs, traces and errors use the code as it was written.

    iterables.py    the objects that make the member choice
    narrowing.py    puts them into a copy of a function
    steps.py        narrows an action, and finds the original run for one of its branches
"""
