"""Tabular formats. Each column is mapped to a *role*, such as process, function or key.

`tables.read_table` takes a table through four stages:

* A file reader, such as `comma_separated`, gives a `Table`: its columns, and the roles of their headers.
* `schema` infers what the cells add: the kind of rows, more roles, units and statuses.
* `typed_cells` parses each role into an array.
* `operations`, `events` or `transactions` makes operations of the rows; `outcomes` classifies them.

The stages examine each distinct cell once (see `fields`), and keep the rows in numpy arrays.
"""
