"""Benchmarks of the symbolic engine: `python -m benchmarks.symbolic`.

jobs.py defines the benchmarks, child.py runs one in a subprocess, orders.py has the variable orders that are
compared, peer.py encodes the same rules as oxidd BDDs, and report.py prints the results.
No search uses symmetry reduction.
"""
