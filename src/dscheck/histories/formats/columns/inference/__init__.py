"""Infer the schema of a table from its cells, and collect the questions that only the user can answer."""
