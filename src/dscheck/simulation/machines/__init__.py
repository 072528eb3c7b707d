"""The machines on which node programs run. A machine is one node's processes, clock and disk.

In reading order:

    machine       the interface
    program       the command to run
    supervised    a machine in virtual time
    fixed_files   its versions of /etc/passwd and the like
    launcher      forks the supervisors
    restrictions  what a container may deny to them
    server        adds what real servers need, such as a network address
    real_time     ordinary processes, where the supervisor is not available

The *supervisor* is a process of the engine that traces one node's program, and decides its time, entropy and
schedule. A supervised machine is a connection to it.
"""
