"""The isolation matrix of `dscheck matrix`: which anomalies each level of a real database permits.

A row is one isolation level of one system, and a column is one anomaly. In reading order:

    schedules  one fixed interleaving of SQL statements for each anomaly, and how to recognise the anomaly
    execution  runs a schedule on a database, statement by statement
    cells      the results, as data
    table      the entry point, which computes the cells from repeated executions
    report     the results as text and as a page
"""
