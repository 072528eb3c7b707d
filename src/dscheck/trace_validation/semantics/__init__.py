"""One step of trace validation: the successors of a state under a reading, or why it has none.

A *reading* is one possible meaning of a log's record: a step, and logged values. `interpreter` is the entry
point. It finds the steps that the reading may mean (`candidates`, `steps`, `arguments`), and runs each
(`step_runner`, `execution`, `network`). Its `comparison` with the log covers the variables (`facts`,
`matching`) and the sent messages (`sends`). Then it checks the `invariants`. `mismatch` explains a failure to
the `observer`, and `guesses` counts what the log left open.

`state` and `large_values` store states so that a step costs only what it touches. `scans` warns of slow
methods.
"""
