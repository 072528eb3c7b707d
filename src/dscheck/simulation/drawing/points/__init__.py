"""Aims faults at the points of a system's nodes.

A system fails if a fault falls between two of its requests, or outlasts one of its leases. A fault at a
random time seldom does either. See also docs/design/fault-testing.md#points. In reading order:

    messages    names the kind of a message from its bytes, and that of a change of a file
    survey      finds the points in a run without faults
    aims        which faults are tried at which points, and in which order
    discovery   finds further points in the runs with faults
    aiming      divides the aims among the seeds
    follow_ups  what a seed adds, from the results of earlier ones
    episodes    executes the aims of one run
    coverage    reports which points the runs have tried

`servers/role_node` notices the events of a server, and stops it at a point. `servers/start_faults` injects
the faults of the first start. Terms:

  - An *event* is that a node sends or receives a message of some kind, or changes or syncs a file.
  - A *point* is the moment before or after an event, at any replica of a role: "before sending `ZADD` to db".
    In a system without roles, all nodes count as the replicas of one.
  - The *phase* of a point is the first start, normal operation, the recovery from a crash, or error handling.
  - The *survey* is the run without faults that precedes the seeds.
  - An *aim* is a fault at a point. A *hold* is the fault that briefly delays one connection.
  - A *chain* is the faults that lead to a point, and the fault there. Its length is its *depth*.
  - An *episode* is a chain with its calls. An *aimed run* has several, one after another.
"""
