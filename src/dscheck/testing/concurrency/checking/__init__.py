"""Checks the results of a concurrent run against sequential runs, and reports a violation.

* `violations`: what an oracle returns.
* `oracles`: the default oracle, which compares a run with its `replays`.
* `linearization`: searches for a sequential order with the same results.
* `cancelling_calls`: excuses a call that another one cancelled on purpose.
* `waiting`, `stepwise_run`, `waiting_reasons`: excuse calls that wait for each other.
* `early_timeouts`, `background_errors`, `own_errors`: faults that a comparison of results cannot show.
* `repeatability`: finds out whether the results vary anyway.
* `specification_oracle`, `history_records`: the oracle for `spec=`.
* `nearest_order`: finds the wrong calls of a failing run.
* `symptoms`: says what is wrong with each.
* `outcomes`: adds the methods that raced, and reads `accept=`.
* `reporting`: the report of a run, with `interleaving`, `relevance`, `result_texts` and `call_series`.

An *oracle* decides whether the results of a run are allowed. A *dead end* is a replay up to its first result
that differs from the run's. A *reference run* is a replay in steps, in which waiting calls may overlap.
"""
