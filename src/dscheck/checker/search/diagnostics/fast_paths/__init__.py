"""Explains a slow search by the fast paths that it has lost, each with the user's line and a remedy.

    slow at   jobs.py:17: jobs is read as a whole, since this call needs a built-in container;
              pass it a copy, such as list(...), and assign that back if it changes

A *fast path* is an optimisation that depends on how the model is written. Its loss changes no verdict, and is
no doubt. It is reported only for a search that is slow by the clock, or with `--profile`.

    lost_path.py      the record of one loss, with the list of all fast paths
    diagnosis.py      decides when to examine a search, and what to report
    evidence.py       what earlier searches of the same call have shown
    whole_search.py   finds the losses that affect all methods, or multiply the states
    methods.py        finds the losses of one costly method
    services.py       finds the services that cost most runs, and the steps that are not merged
    lines.py          finds the lines in the source
"""
