"""Mappings: users' functions that translate the records of a log into operations.

`reading` applies a mapping to a log, and `draft/` writes a first mapping for the user to edit.
"""
