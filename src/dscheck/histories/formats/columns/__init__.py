"""Tabular formats. Each column is mapped to a *role*, such as process, function or key.

A module of `readers/` loads a file as a `Table`: its columns, and the roles that `mapping` finds in their
headers. `reading.read_table` then takes it through three stages:

1. `inference/` infers the `Schema` from the cells: the kind of rows, more roles, units and statuses.
2. `parsing/` parses the column of each role into an array.
3. `rows/` makes operations of the rows, with the outcomes that `status/` gives them.

The stages examine each distinct cell once (see `fields`), and keep the rows in numpy arrays.
"""
