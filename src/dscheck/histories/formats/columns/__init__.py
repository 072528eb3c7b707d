"""Read histories from tables: CSV, JSON logs, spreadsheets, Parquet files and databases.

    client  op   key  value  status  start_ms  end_ms
    ann     put  x    1      200     100       120
    bob     get  x           404     130       135

Each column gets a role, mostly by its header: here process, function, key, value, outcome, invoked and
returned. The result is a history in which Ann's `put(x, 1)` succeeds, and Bob's `get(x)` then returns nil.

    readers/     the file formats, each of which loads a `Table`
    table        `Table`: the columns and their roles
    functions    the function of each row, and its built-in declaration
    reading      the entry point, which takes a table through these stages:
      inference/   infers the `Schema` from the cells: the kind of rows, more roles, units
      typed_cells  `Cells`: an array for each role, whose column `parsing/` parses
      rows/        makes operations of the rows, with the outcomes that `status/` gives them
      assembly     adds the doubts, the alternative readings and the account
    key_value/   adds the versions, conditions and times to live of a key-value store

For speed, all stages examine each distinct cell only once, and keep the rows in numpy arrays. A `mark` method
returns a Boolean mask.

In this package, a row is a table row. It is a whole operation, an event (a call or a return), or a
micro-operation, which identifiers call a step. A column is *named* if the user has given its role with the
option `columns`, and *unused* if it has no role. A *word* is a cell in lower case, without surrounding
spaces. A *question* is a `HistoryError` about an ambiguity, whose fix is the option that answers it.

A parameter `mapping` is the option `columns`, as a dict from roles to headers. `is_from_mapping` is
different: it says that a user's function made the table.
"""
