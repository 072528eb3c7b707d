"""The first stage of reading: from files to records, or to columns of cells. It gives no meaning to them.

The table reader takes columns: `rows.Rows` holds a `column.Column` for each header. The mappings of `verify`
and `follow` take a stream of `records`. Both read their bytes through `files`.
"""
