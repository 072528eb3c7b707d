"""Histories of real systems as data: the operations of clients, with their results and times.

`reading.read` makes a `History` from files, and `dscheck.consistency` checks it. In reading order:

    history, values      the `History` type, and the value codes in its columns
    assertion_names      the level and the hint of a test's assertions
    errors               `HistoryError`, and how its advice names options
    building             `Builder`, which makes a history one operation at a time
    reading              the entry point, which detects the format and runs these four stages:
      normalize/         undoes how a file was saved: compression, encoding, log prefixes
      sources/           splits it into records or columns
      formats/           makes operations of them; or `mappings/` does, with a user's function
      validation         checks that the history is well-formed
    vocabulary           the options by which a user explains the words of a log
    faults, retries      pair fault records into intervals; merge the attempts of a retried call
    accounting           records guesses and omissions in the history's account
    remedies             the kinds of remedy that later stages distinguish
    alternatives         attaches alternative readings; `stored_readings` turns them into plain data
    setup_doubts         the doubts that the setup of a recorded run has caused its failures
    unused_columns/      finds ignored data that may matter
    not_found            detects errors that may mean "not found"
    absent_words         finds words that stand for nil; `placeholders` suspects more in a table
    unwritten_values     detects values that may have been misread
    accesses             lists the values that are written and read, for `unwritten_values` and `placeholders`
    keyed_triples        finds the keys in `cas [key old new]`
    url_keys             detects keys that are URLs with a query
    simultaneous_calls   orders the calls of one process that have equal times
    python_objects       makes a history of dicts or tuples; `capture/` records one from running code
    writing              converts a history; `losses` and `lost_hints` list what the copy lacks
    partitioning         splits a history that does not fit in memory
    statistics/          measures throughput and latency

A function's declaration, or meaning, is a `Function` of `dscheck.specifications`. Account and verdict are
defined in `dscheck.common`. Other terms:

- A *history row* is one operation, or its index in the columns of a `History`. A transaction is one row;
  identifiers call its micro-operations steps. A row of an input file is a table row.
- A *value code* is the integer that stands for a process, key, argument or result (dictionary encoding).
- An *event position* is the rank of an invocation or a completion among all of them. Checkers compare
  positions; clock times are optional.
- An *indeterminate* operation (outcome INFO) may take effect at any time after its invocation, or never. A
  *pending* one has been invoked and has not completed. If it never does, it is indeterminate.
- A *final read* is taken at the end of a test, after all faults have ended.
- A *doubt* is an omission in the account that may hide a violation. It turns "holds" into "undecided".
- An *alternative reading* (`Alternative`) is another interpretation of ambiguous input. The checker tries it
  too, so that no guess of a reader decides a verdict.
- A *mapping* is a user's function from the records of a log to operations.
- A *table* is an input with rows and named columns, such as CSV. A *column role* is what a column means, such
  as process or key.
- A *watched call* is a call of a Python method that `Recorder.watch` recorded.
"""
