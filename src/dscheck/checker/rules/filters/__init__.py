"""Loop filters: a loop over a tracked collection skips, unobserved, the elements that its condition rejects.

In ``[m for m in self.sent if m[0] == kind]``, a member of another kind has no effect, so the footprint need
not contain it. The model's code still runs unchanged, on the elements that are not skipped.

`source` finds the test of the running loop, `conditions` compiles it, and `loops` iterates with the result.
"""
