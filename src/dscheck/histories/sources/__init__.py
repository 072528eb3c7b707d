"""Split files into records, or into columns of cells, without giving a meaning to them.

Bytes:

    files            normalises the content of a file, and yields chunks, lines or text
    streams          copies pipes, which can be read only once
    magic_numbers    identify the binary files that hold tables
    locations        line numbers in a history of several files

Columns, for the reader of tables:

    column           `Column`: dictionary-encoded cells; `plain_times` parses a whole one as times
    rows             `Rows`: the columns of one file; loads text tables, with these three:
      table_lines    the syntax of a single line
      table_header   finds the header
      other_rows     drops titles, comments and footers
    json_objects, workbook, parquet, databases   load the other formats; `libraries` imports their packages
    wrapped          finds a table inside a JSON document; `json_paths` follows paths in one
    initial_fields   finds initial values in the fields beside that table
    nested           flattens columns of maps
    concatenation    joins the tables of several files

One dict at a time, for a mapping in `verify` or `follow`:

    records          `RecordReader`; `table_records` gives it the rows of tables

In this package, a row is a table row, and a code is the index of a cell among a column's distinct cells. A
file's *stored* size is its size before decompression. `head` is a copy of a file's beginning. `user_roles` is
the option `columns`, as in {"process": "who"}; an empty name there means that no column has the role.
"""
