"""The output of commands: the terminal, the progress line, and files.

console.py       standard output and standard error, with colours and word wrap
progress.py      the progress line of a long command
formats.py       the options that request output files, such as `--json` and `--html`
diagrams.py      the writers of a counterexample's diagrams
trace_pager.py   shows a trace one step at a time
files.py         writes a file, and refuses a path that would destroy the user's data
signatures.py    recognises dscheck's own earlier output, which may be replaced
"""
