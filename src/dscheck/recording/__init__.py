"""Jepsen-style recording: start a real system, run a workload against it, inject faults, write a history.

Start at `run`. It starts a system (`systems/`) on the hosts of a `network/`. Then `clients` run a workload
(`workloads/`) while the `nemesis` injects `faults`. At the end, `recovery` reads everything back, and
`accounting` states what the run tested. `matrix/` runs fixed schedules instead of a random workload.

This package only records. `dscheck.consistency` checks the histories.
"""
