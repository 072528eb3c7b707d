"""Real systems, started and put under load, and what their clients were told."""

# systems/    a file for each: how it is started, reached and stopped; `system.py` has what they share
# workloads/  a file for each: what clients do, again and again
# by_name     finds either by the name that a user writes
# processes   the servers that were started, which end with us
# supervisor  the parent of each server, which kills its process tree if dscheck dies
# network/    the hosts that they run on, and what happens between them
# clocks      what they take for the time
# disks       where their data lies, if that is slow or can lose power
# faults      what happens to servers and networks
# clients     the threads, and processes, in which a workload is done
# attempts    which kinds of operations have succeeded so far
# accounting  the account of a run, kept in the header of its history
# run         a system, a workload and faults together: a folder with all that happened
# matrix/     Hermitage's schedules, played step by step: which anomalies a level permits
#
# Nothing here judges: a run leaves a history, and `checker/` reads it.
