"""Interprets the cells of a table, for the reader of tables and for the search of its unused columns.

fields     `Field`: one column with its header; operations on whole columns
cells      parses and formats single cells
statuses   classifies one cell as a `Status`: 404, for example, is NOT_FOUND
"""
