"""Histories of real systems as data: the operations of clients, with their results and times.

`history` defines the type, and `reading.read` makes one from files:

1. `normalize/` undoes the way in which a file was saved: compression, encoding, log prefixes.
2. `sources/` splits it into records or columns.
3. A reader in `formats/`, or the user's function (`mappings/`), makes operations of them.
4. `unused_columns/` looks for ignored data that may matter, and `validation` checks well-formedness.

`capture/` records a history from Python code instead. The checkers are in `dscheck.consistency`.
"""
