"""Write a runnable mapping for a log, from guesses about a sample of its records (`--draft-mapping`).

    {"conn": "c1", "verb": "SetValue", "key": "x", "data": 1, "began": 100, "ended": 120}
    {"conn": "c2", "verb": "GetValue", "key": "x", "data": 1, "began": 130, "ended": 135}

The *draft* for this log is a Python function that returns an `Op` for each record, with `verb` as its
function, `data` as its argument or result, and so on. A guess goes by the data of a field, and by its name
where the data are ambiguous. A guess that the sample supports is *evident*, and is at most a comment in the
draft. Any other is an *unanswered question*, which keeps the verdict undecided until the user removes it.

    drafting         the entry point, which runs the stages below in order
    sample           the log's first records, split into `Field`s
    guesses          `Guesses`, to which each stage adds

These find the parts of an operation:

    calls, function_names    the function, and the records that are operations
    events                   separate records for calls and returns
    outcomes                 the outcome and the error
    intervals                the times and the process; with `series` and `interval_candidates`
    queues                   the data type, if the functions fit several
    values, keys             the argument, the result and the key
    conditions, replies      conditional writes; results that are flags, tokens or counts
    stores                   the fields of a `versioned-kv`; with `store_roles` and `store_statements`

`results`, `records`, `later`, `variants` and `time_questions` look for signs that a guess is wrong. `writing`
writes the code, with `definitions`, `expressions` and `store_code`.

In this package, a *row* is the index of a record in the sample; `call` and `end` are the rows of a call and
of its return, which may be the same. A *text* is a cell as a string, or "" if it is empty. A role is the part
of an operation that a field supplies, as a column role is in a table. A *clock* is a field of times.

The thresholds in these modules are empirical. `benchmarks/detection` measures the effect of a change.
"""
