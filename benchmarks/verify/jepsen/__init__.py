"""Jepsen's workloads, with no option and at two lengths: `python -m benchmarks.verify.jepsen`.

stores.py has a simulated store for each workload, and runs.py writes their histories in EDN.
"""
