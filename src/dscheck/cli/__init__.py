"""The command-line interface, which is built with click.

A command parses its options, calls the Python function that does the work, and prints or writes the result.

    group.py           the `dscheck` program: loads the requested command, and turns errors into exit codes
    commands/          one module for each command
    options/           the options that several commands share: their parsing, help and shell completion
    output/            the terminal, the progress line, and output files
    loading.py         finds the model, mutant and properties that a command line names
    usage.py           usage errors, independent of click's version
    slips.py           the fixes for mistakes on the command line
    model_errors.py    reports an exception of user code at the user's line
    memory.py          turns a failed allocation into the verdict "undecided"
    import_guard.py    Ctrl-C during imports
    size_advice.py     advice on a model's size, for `explore` and `mutate`
    model_search.py    `models --search`
    manual_search/     the pages and sections of the manual, and the search of `guide`
    run_level.py       `verify FOLDER`, at the level that a run was recorded for
    SKILL.md           the instructions for coding assistants, which `skill` copies

A *model reference* is the text that names a model: `raft`, `./mine.py` or `./mine.py:Mine`.

Start-up time matters, so what few runs need is imported at its first use: see common/lazy.py.
"""

from dscheck.cli.import_guard import default_sigint

with default_sigint():
    from dscheck.cli.group import main

__all__ = ["main"]
