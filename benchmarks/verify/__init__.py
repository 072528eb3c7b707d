"""Benchmarks of the history checker, compared with Porcupine: `python -m benchmarks.verify`.

closed_loop.py, collections.py, lists.py and registers.py generate histories. jobs.py defines the benchmarks
of dscheck, child.py runs one in a subprocess, peers.py runs Porcupine, and report.py prints the results.
general/ is a benchmark of its own, for the histories that have no special algorithm. scaling/ is another,
for the cost of timeouts and of length in every data type. jepsen/ measures Jepsen's workloads.
"""
