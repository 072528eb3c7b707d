"""Infer what the rows and columns of a table mean, and collect the questions that only the user can answer.

schema         `infer_schema`, the entry point
row_kinds      decides whether a row is an operation, an event or a micro-operation
missed_roles   finds the columns whose role may have been overlooked
"""
