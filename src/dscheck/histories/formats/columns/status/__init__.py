"""Turn the status cells of a table into the outcomes of operations: ok, fail or info (indeterminate).

    notations           decides whether a column has codes, flags or words
    outcome_column      finds the column of outcomes, and gives each row a status
    possible_statuses   finds unused columns that may be the outcome
    refusals            decides whether an error may mean that a condition was false
    evidence            gathers all that into the `Evidence` of each row
    resolution          derives the outcome, which depends on the function: a `get` with 404 is ok
    advice              words the option `outcomes` that settles an ambiguous status

A word is *declared* if the user has given its meaning with the option `outcomes`, which overrides all
inference. A *flag* is a spelling of true or false, including 1 and 0. A row that says nothing has the status
None.
"""
