"""`record --simulate`: the systems and workloads of `recording`, with their real servers in simulated time.

The plans, the faults, the search and the shrinker are those of `dscheck simulate`. See also
docs/design/fault-testing.md#simulated-servers. In reading order:

    simulate            the entry point
    setup, system       its options, which a saved plan stores
    run                 executes one plan; `failed_start` keeps the logs if the servers do not start
    start_faults        crashes nodes during their first start
    The code of the system and the workload, which is the same as in real time:
      tasks             lets it block in simulated time
      runtime           gives it hosts, ports and a simulated `server`; `sockets` and `clocks` do the rest
      files             copies the system's folder to each node
      refusals          the errors for code that would bypass the simulation
      client_program/   runs it as a supervised process instead, if it uses libraries
    commands            the further processes that operations run on a node
    assertions          reads those that the servers report
    The network:
      world             routes `segments` between the clients and the `nodes`, whose machines `host` creates
      role_node         a node that can stop at a point
      transport         TCP
      half_open         lets the timers of half-open connections expire before the final reads
    What the harness drives:
      load              the clients
      faults            the nodes; `steps` runs the own steps of a user's system

`dscheck.recording` defines workload step and own step. Other terms:

  - A *task* is blocking code of the system or a client. It runs in a thread of its own, but only while the
    queue of events waits for it.
  - A *segment* is one event of a connection (its opening, one write, or its end), or one datagram.
  - A *notice* has the format of a segment, but passes only between a supervisor and the transport.
  - An end of a connection is *gone* if it was reset, timed out or lost its power. Until the other end learns
    that, the connection is half-open.
"""
