"""Histories of real systems as data: the operations of clients, with their results and times.

`reading.read` makes a `History` from files, and `dscheck.consistency` checks it. A file passes through
`normalize/`, `sources/`, `formats/` or `mappings/`, and `validation`. Each part imports only from those below
it:

    python_objects       makes a history of dicts or tuples
    writing              converts a history
    capture/             records one from running code
    losses               lists the operations and fields that the copy lacks
    lost_hints           lists the hints that it lacks
    partitioning         splits a history that does not fit in memory
    statistics/          measures throughput and latency
    reading              the entry point, which detects the format and runs the stages
    normalizing          selects and chains the conversions of `normalize/`
    mappings/            makes operations of records, with a user's function
    formats/             makes operations of records or columns
    validation           checks that the history is well-formed
    building             `Builder`, which makes a history one operation at a time
    stored_readings      turns alternative readings into plain data
    unused_columns/      finds ignored data that may matter
    unwritten_values     detects values that may have been misread
    keyed_triples        finds the keys in `cas [key old new]`
    url_keys             detects keys that are URLs with a query
    faults               pairs fault records into intervals
    retries              merges the attempts of a retried call
    simultaneous_calls   orders the calls of one process that have equal times
    placeholders         suspects cells of a table that stand for nil
    absent_words         finds words that stand for nil
    tables/              interprets the cells and columns of a table
    sources/             splits a file into records or columns
    normalize/           undoes how a file was saved: compression, encoding, log prefixes
    accesses             lists the values that are written and read
    not_found            detects errors that may mean "not found"
    vocabulary           the options by which a user explains the words of a log
    function_table       describes the known functions to the engine
    column_roles         the roles of a table's columns, and how headers and the option `columns` assign them
    questions            reports all ambiguities of a table in one error
    watched_calls        stores the options of a watched call in the file, and reads them back
    alternatives         attaches alternative readings
    remedies             the kinds of remedy that later stages distinguish
    accounting           records guesses and omissions in the history's account
    encoding             writes values as JSON or EDN, and reads them from JSON
    setup_doubts         the doubts that the setup of a recorded run has caused its failures
    assertion_names      the level and the hint of a test's assertions
    history              the `History` type
    values               the value codes in its columns
    errors               `HistoryError`, and how its advice names options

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
