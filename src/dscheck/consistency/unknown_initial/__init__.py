"""Checks of a log that begins in mid-run: a level holds if some initial value for each key makes it hold.

`prelude.py` decides linearizability, by operations that are put before the history. `search.py` decides other
levels by trying initial values, which `registers.py` and `lists.py` propose. `missing_writes.py` allows for
the writes that began before the log, or ended after it.
"""
