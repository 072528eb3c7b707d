"""Definitions that several checkers share.

isolation_levels      the isolation levels, and the anomalies that each forbids
bounds                levels with bounds on staleness
databases             the databases' own names of levels
implications          derives the verdicts of some levels from those of others
register_functions    the names of reads and writes
auxiliary_functions   the names of functions that no data type declares, such as `ack` and `ping`
"""
