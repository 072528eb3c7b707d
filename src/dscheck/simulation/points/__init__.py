"""Aims the faults of an application at the points of its roles.

An application fails if a fault falls between two of its requests, or outlasts one of its leases. A fault at a
random time seldom does either. See also docs/design/fault-testing.md#points. In reading order:

    messages   names the kind of a message, from its bytes
    survey     finds the points in a run without faults
    aiming     draws the runs that inject each fault at each point
    coverage   reports which points the runs have tried

`servers/role_node` notices the events during a run, and stops a node at a point. Terms:

  - An *event* is that a node sends or receives a message of some kind, or syncs a file.
  - A *point* is the moment before or after an event, at any replica of a role: "before sending `ZADD` to db".
  - The *survey* is the run without faults that precedes the seeds.
  - An *aim* is one of the user's faults at one point. An *aimed run* tries several, one after another.
"""
