"""Tables, whatever they are read from, with a mapping from their columns to what dscheck calls them."""

# The data flows down this list, and so do the imports:
#
#   statuses         what status words, codes and error messages mean
#   cells            one cell: values, times, outcomes
#   mapping          which column plays which role
#   parts            columns within columns
#   units            what numbers of time stand for
#   table            the rows, and what their cells say
#   durations        times that are told as one time and a duration
#   calls_and_returns   which column tells them apart
#   outcome_columns  which columns say how operations ended
#   endings          outcomes, under each reading of what is ambiguous
#   missed_roles     unused columns that may change the verdict
#   operations, events, transactions   the shapes of rows
#   tables           a history from a table of any shape
#   comma_separated  CSV, TSV and their kin, read and written
#   json_rows        objects in JSON
#   spans            what OpenTelemetry exports
#   parquet          Parquet, with pyarrow
#   databases        which table of a file of SQLite or DuckDB is meant
#   sqlite, duckdb   those files
