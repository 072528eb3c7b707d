"""From the status cells of a table to the outcomes of operations: ok, fail or info.

`meanings` classifies one cell, `evidence` combines the columns into one status for each row, and `resolution`
turns that status into an outcome.
"""
