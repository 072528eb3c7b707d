"""Reads logs as records, maps the records to readings, and orders them in streams."""
