"""Checks the results of a concurrent run against sequential runs, and reports a violation.

`oracles` is the entry point. It first looks for a sequential order of the calls that gives the same results
(`linearization`). If there is none, it tries the differences that correct code may show: a call that another
one cancelled on purpose (`cancelling_calls`), and calls that wait for each other (`waiting`, with
`stepwise_run` and `waiting_reasons`). What remains is a violation, unless `repeatability` finds that the
results vary anyway. `reporting` puts it into words, with `interleaving` and `call_series`.
"""
