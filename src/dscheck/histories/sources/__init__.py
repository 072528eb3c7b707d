"""The first stage of reading: from files to records, or to columns of cells. It gives no meaning to them."""

# Columns, for the table reader:
#   column          the dictionary-encoded `Column`; `encoded_cells` and `plain_times` are its parts
#   splitting       splits CSV and JSON in the engine, which leaves unusual files to Python
#   rows            finds the header and the rows of CSV, TSV and tables with bars
#   json_objects    parses JSON objects in Python
#   wrapped         finds operations inside a JSON document or inside text cells
#   workbook, parquet, databases, libraries    xlsx, Parquet, SQLite and DuckDB
#   concatenation   joins the tables of several files
#
# Records, for the mappings of `verify` and `follow`:
#   records         any file as a stream of records
#   table_records   the rows of a table as records
#   spaced_tables   the same for W3C logs and columns of fixed width
#   json_paths      the records at a path in a JSON value
