"""Runs a specification step by step."""

from __future__ import annotations

from typing import Any

from dscheck.specifications.specification import REFUSED, Call, OneOf, Specification


def states_after(spec: Specification, *steps: tuple[str, Any, Any]) -> set[Any]:
    """Return the possible states after a sequence of (function, argument, result) steps."""
    states = {spec.initial()}
    for function, argument, result in steps:
        call = Call(function, argument, result)
        outcomes = [spec.step(state, call) for state in states]
        after = {
            state
            for outcome in outcomes
            if outcome is not REFUSED
            for state in (outcome.states if isinstance(outcome, OneOf) else (outcome,))
        }
        if spec.is_pure(call):
            assert after <= states, f"{call} is declared pure"
        states = after
    return states


def allows(spec: Specification, *steps: tuple[str, Any, Any]) -> bool:
    """Return whether the specification allows this sequence of steps."""
    return bool(states_after(spec, *steps))
