"""What the oracles of both checkers need from a sequential specification."""

from collections.abc import Hashable, Sequence

from dscheck.specifications.specification import REFUSED, Call, OneOf, Specification


def next_states(spec: Specification, state: Hashable, call: Call) -> Sequence[Hashable]:
    """Return the states that a call may lead to; none if the specification refuses it."""
    successor = spec.step(state, call)
    if successor is REFUSED:
        return ()
    return successor.states if isinstance(successor, OneOf) else (successor,)
