"""The file formats that hold a table, one module for each."""
