"""Definitions that several checkers share.

object_levels         linearizability and its relatives
isolation_levels      the isolation levels, and the anomalies that each forbids
timestamped_levels    those that a database's timestamps decide
session_levels        the session guarantees, causal consistency and staleness
delivery_levels       the guarantees of queues and logs
replication_levels    convergence and availability
bounds                levels with bounds on staleness
databases             the databases' own names of levels
implications          derives the verdicts of some levels from those of others
register_functions    the names of reads and writes
auxiliary_functions   the names of functions that no data type declares, such as `ack` and `ping`
"""
