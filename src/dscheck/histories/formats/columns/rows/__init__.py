"""Make operations of the parsed rows of a table.

operations     rows that are whole operations; `build_history`, for all three kinds of rows
events         rows that are calls and returns
transactions   rows that are micro-operations
repeated_steps compares the columns that list the steps of a transaction
pipelining     separates the overlapping calls of a process
expiry         allows for a column of times to live
"""
