"""Jepsen-style recording: start a real system, run a workload against it, inject faults, write a history.

Start at `run`. It starts a system (`systems/`) on the hosts of a `network/`. Then `dscheck.harness` runs it:
`load` has the clients of a workload (`workloads/`), and `nodes` injects the `faults`. `matrix/` runs fixed
schedules instead of a random workload.

This package only records. `dscheck.consistency` checks the histories.
"""
