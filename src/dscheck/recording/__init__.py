"""Jepsen-style recording: start a real system, run a workload against it, inject faults, write a history."""

# systems/    one module for each system: how to start, reach and stop it; `system.py` has the base classes
# workloads/  one module for each workload: the operations that clients generate
# lookup      finds a system or workload class by name, or in a user's file
# processes   server processes, which never outlive dscheck
# supervisor  the parent of each server, which kills its process tree if dscheck dies
# network/    the hosts that nodes run on, and network faults between them
# clocks      clock skew
# disks       slow disks and power loss
# faults      the built-in faults of servers and networks
# nemesis     injects one fault at a time
# health      which nodes respond, and which have failed
# recovery    waits for the system to work again, and runs the final reads
# routing     moves a client to the leader and back
# commands    runs a user's commands, without a shell
# command_faults  faults that a user's pair of commands injects and heals
# clients     the threads and processes that run the clients
# attempts    tracks which kinds of operations have succeeded so far
# accounting  the account of what a run tested, stored in the header of its history
# run         combines a system, a workload and faults, and writes the run's folder
# matrix/     runs Hermitage's schedules to find the anomalies that each isolation level permits
#
# This package only records. `dscheck.consistency` checks the histories.
