"""Code that the model checker and the history checker share. It imports neither of them.

    verdict.py           the verdicts, and their exit codes
    account.py           the evidence behind "holds"
    simplifications.py   declares where a stand-in is not exact
    notices.py           the doubts and undecided parts that every output has
    outcome.py           the base class of results
    report/              the report tree, and its back ends for text, HTML and JUnit XML
    html/                the template of pages, and SVG
    text.py              lines of terminal output: wrapping and escaping
    formatting.py        durations, sizes, counts and lists in messages
    errors.py            dscheck's exceptions, and those that user code raises
    user_frames.py       the user's line in a traceback
    profile_hooks.py     observes calls, also while a profiler runs
    redaction.py         masks secrets in all that is saved or printed
    secret_values.py     decides what is a secret
    spelling.py          tolerant matching of names, and suggestions
    renamed_members.py   refuses an override under a former name
    options.py           declares options on the fields of a request
    shared_options.py    the options that several commands have
    option_names.py      spells an option in a message, as a flag or a keyword
    mappings.py          `@mapping`, and the types that a mapping returns
    lexicon/             the words by which a user's names and cells are recognised
    dates.py             parses the dates in tables and logs
    resp.py              the protocol of Redis
    annotations.py       reads the annotations of a user's code, and unwraps aliases
    new_builtins.py      `frozendict` and `sentinel`, on every Python
    importing.py         imports a user's file
    packages.py          finds its package, and the file of a dotted name
    files.py             atomic writes, backups and new folders
    stored.py            the versions of stored formats, and a checked reader
    migration.py         brings the files of earlier releases into today's form, with former_names.json
    checkpoints.py       the errors, the files and the lock of a checkpoint
    limits.py            time and memory limits
    phases.py            divides the CPU time among nested phases
    resources.py         default limits, and tuning of the garbage collector
    interrupts.py        Ctrl-C
    jobs.py              pools of threads and processes
    parent.py            ends a worker together with its parent
    launching/           starts the programs under test, and confines them
    cluster/             work on other machines
    minimization.py      minimises a failing set
    exports.py           lazy imports of public names
    package_finder.py    keeps pytest from rewriting dscheck's modules
    lazy.py              lazy imports of modules, and of the entries of registries
    syntax.py            the source of running code
    assert_messages.py   recognises `assert a, b` with a second condition as its message
    generated_code.py    compiles syntax trees that stand in for a user's function
    interpreter.py       whether the bytecode of the running Python is known
    version.py           the version of the package
    platforms.py         refuses what cannot work on Windows

Terms:

    verdict        the answer of a check: holds, violated, undecided or invalid
    account        what a check guessed, left out, exercised and assumed; only it can give a whole result the
                   verdict "holds"
    doubt          an entry of the account because of which finding no violation proves nothing
    notice         a doubt or an undecided part of a result
    report tree    the content of a report, independent of its output format
    request        the dataclass that holds the options of one command
"""
