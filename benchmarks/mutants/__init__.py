"""Mutation testing: the share of small random changes to dscheck's own source that plain `pytest` catches."""
