"""The options that several commands share: their parsing, help and shell completion.

    sections.py           the base classes of commands and options, whose help has headings
    common.py             derives click options from declarations, and parses their values
    ineffective.py        finds the options that have no effect
    switch_values.py      the error for `--strict false`
    models.py             commands that take a model, whose parameters become options
    name_conflicts.py     a parameter of a model that is named like an option of dscheck
    completion.py         shell completion of the names in a model
    histories.py          commands that read a history, and `--draft-mapping`
    checkpoints.py        the command line that `resume` repeats
    violations.py         `--violation` of `replay` and `step`
    saved_plan.py         `record --plan`
    programs.py           `--env` and `--writable`
    server_settings.py    `record --setting`

A *flag* is one spelling of an option, such as `--nodes`; click keeps them in `opts`, and their negations in
`secondary_opts`. A *switch* is an option that takes no value, which click calls `is_flag`.
"""
