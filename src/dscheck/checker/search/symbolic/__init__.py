"""Symbolic model checking with multi-valued decision diagrams (MDDs).

The engine's `Diagrams` stores the sets of states, and applies *rules* to them: the footprints that are known
so far. A state to which none of an instance's rules applies is a *gap*. A set without gaps is *covered*, and
only then are its successors and properties exact. A node is a node of a diagram here.

    explore.py       the entry point
    warmup.py        learns most rules by a short explicit search
    order.py         chooses the order of the variables in a diagram
    state_space.py   operations on sets, which run Python wherever a rule is missing
    layers.py        the reachable states, breadth-first
    saturation.py    the same, usually faster, but without depths
    steps.py         checks @every_step properties
    refinement.py    checks @refines
    liveness.py      checks liveness on the reachable set
    fair_cycles.py   finds the fair cycles for that
    paths.py         extracts counterexamples
    counting.py      counts the states and transitions
    report.py        the outcome
"""
