"""Checks of a log that begins in mid-run: a level holds if some initial value for each key makes it hold.

    search           tries initial values; the entry point
    registers        proposes them for registers, and lists the values that calls observed and wrote
    lists            proposes them for lists
    missing_writes   allows for the writes that began before the log, or ended after it
    advice           suggests `--initial unknown` if a violation looks like such a log

Linearizability needs no such search: see `linearizability/prelude.py`.

`Registers` and `Lists` have one interface, in value codes. `likely` is the first choice of initial values,
and `list_choices` gives all values of a key that make a difference to a part of the history. The checkers
take one initial value for all keys, so `apply` rewrites the history to start from `initial`.

A value is *observed* if a read returned it, or a compare-and-set may have found it.
"""
