"""The oracle: a slow, simple reference search that the engine is compared with.

It shares only the notation with the engine. A state is a dict, the network is a tuple of messages, and every
method runs in Python in every state, without footprints or interning.

    identity.py    equality of values
    state.py       states and networks
    execution.py   runs a method on a state, once for each combination of choices
    steps.py       the enabled steps: actions, deliveries, faults
    properties.py  state properties, step properties and refinement
    operations.py  linearizability and sequential consistency
    view.py        the identity of states under a @view
    search.py      breadth-first search
    liveness.py    liveness under fairness
"""

from __future__ import annotations

from model_checker.oracle.search import Finding, OracleResult, search

__all__ = ["Finding", "OracleResult", "search"]
