"""Decides whether the results and the final data of a run are those of some serial order.

Each serial order runs twice. The *base* has the random seeds of the concurrent runs. The *probe* has other
seeds, and skips some ids. What differs between them is *generated*. A *pattern* is the base with a *hole* in
place of each generated value. A *field* names a place in an outcome, as `orders.id` or `login().token` do.

* `values`: immutable trees, and their text.
* `outcomes`: what a run gave, and how objects become values.
* `tables`: how rows become values.
* `times`: recognises times.
* `holes`: the kinds of holes.
* `patterns`: builds a pattern from a base and a probe.
* `matching`: matches a value with a pattern, which leaves constraints on the renaming.
* `expiry`: leaves out the keys that may have expired in only one of two runs.
* `constraints`: searches for a renaming.
* `differences`: explains a mismatch.
* `effects`: a call of a mock, and whether it is harmless.
* `calls`: compares such calls.
* `serial`: `SerialOutcomes`, which uses all of these.
"""
