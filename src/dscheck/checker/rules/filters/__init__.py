"""Loop filters: a loop over a variable skips the elements that its condition rejects, without reading them.

In ``[m for m in self.sent if m[0] == kind]``, a member of another kind has no effect, so the footprint need
not say whether it is present. The model's code still runs unchanged, on the elements that are not skipped.
An element is kept if the test raises or cannot be decided, or if the source is not that of the running code.

The footprint observes the group of elements that pass, which new ones join. Symmetry reduction must map these
groups onto each other, so a filter never uses the order of nodes or strings.

    loops.py        iterates over the elements that pass; a tracked run starts here
    source.py       finds the running loop in the source text, and its test: `m[0] == kind`
    conditions.py   compiles the test to a function that is safe to call on any element
    operands.py     reads the *operands*, the parts of the test that do not depend on the element: `kind`

A value is *plain* if it is immutable, and can be compared and taken apart without running the model's code.
Tests are evaluated only on plain values.
"""
