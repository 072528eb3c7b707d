"""Read the table of a key-value store as a `versioned-kv`.

The rows are first read as plain gets, puts and deletes, so that outcomes and unused columns have their usual
doubts. `recognition` finds out what the other columns add, and `translation` puts that into the operations.
"""
