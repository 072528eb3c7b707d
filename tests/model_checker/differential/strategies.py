"""Hypothesis strategies for the programs of generated models."""

from __future__ import annotations

from functools import cache
from typing import Any, Literal, get_args, get_origin, get_type_hints

from hypothesis import strategies as st

from model_checker.differential.language import at_least, both
from model_checker.differential.machine import Program
from model_checker.differential.terms import CONSTRUCTS, Effect, Term, Truth

NEVER = at_least(0, "total", 99)


@cache
def terms(kind: type[Term], depth: int) -> st.SearchStrategy[Any]:
    """Generate a term of a kind, with at most `depth` levels of nesting."""
    candidates = [
        implementation
        for implementation in CONSTRUCTS[kind].values()
        if depth or not is_nested(implementation)
    ]
    return st.deferred(
        lambda: st.one_of([terms_of(kind, implementation, depth) for implementation in candidates])
    )


def terms_of(kind: type[Term], implementation: Any, depth: int) -> st.SearchStrategy[Term]:
    """Generate a term of one construct."""
    parts = st.tuples(
        *(part_of(annotation, depth - 1) for annotation in parameter_annotations(implementation))
    )
    return parts.map(lambda arguments: kind(implementation, arguments))


def parameter_annotations(implementation: Any) -> list[Any]:
    hints = get_type_hints(implementation)
    names = implementation.__code__.co_varnames[1 : implementation.__code__.co_argcount]
    return [hints[name] for name in names]


def is_nested(implementation: Any) -> bool:
    return any(get_origin(annotation) is not Literal for annotation in parameter_annotations(implementation))


def part_of(annotation: Any, depth: int) -> st.SearchStrategy[Any]:
    """Generate a value for a construct's parameter."""
    if get_origin(annotation) is Literal:
        return st.sampled_from(get_args(annotation))
    if get_origin(annotation) is tuple:
        return st.lists(part_of(get_args(annotation)[0], depth), max_size=3).map(tuple)
    return terms(annotation, depth)


MAIN, MORE = ("alone", "together", "on_ping"), ("with_digit", "everywhere", "on_pong", "on_hint")
FAULTS = ("crash", "restart", "partition", "lose", "duplicate")
SENDS: st.SearchStrategy[Any] = terms_of(Effect, CONSTRUCTS[Effect]["send"], 2)


@st.composite
def blocks(draw: st.DrawFn) -> tuple[Effect, ...]:
    """Generate a method body. Half of them send a message, because a model that never sends tests little."""
    effects = draw(st.lists(terms(Effect, 2), max_size=4))
    return (*effects, draw(SENDS)) if draw(st.booleans()) else tuple(effects)


@st.composite
def conditions(draw: st.DrawFn) -> Truth:
    """Generate a condition that rarely holds."""
    return both(draw(terms(Truth, 2)), draw(terms(Truth, 2))) if draw(st.integers(0, 3)) else NEVER


@st.composite
def programs(draw: st.DrawFn) -> Program:
    network = draw(st.sampled_from(("set", "bag", "fifo", "persistent")))
    faults = draw(st.sets(st.sampled_from(FAULTS[: 3 if network == "persistent" else 5]), max_size=2))
    if "restart" in faults:
        faults.add("crash")
    return Program(
        cells=draw(st.sampled_from((2, 3, 1))),
        network=network,
        budgets={fault: draw(st.integers(0, 2)) for fault in sorted(faults)},
        starts=draw(st.lists(st.integers(0, 2), max_size=3).map(tuple)),
        sent=draw(st.lists(st.integers(0, 2), max_size=2).map(tuple)),
        gathers=draw(st.booleans()),
        bodies=draw(
            st.fixed_dictionaries(dict.fromkeys(MAIN, blocks()), optional=dict.fromkeys(MORE, blocks()))
        ),
        unsafe=draw(conditions()),
        leaves=draw(terms(Truth, 1)),
        arrives=draw(conditions()),
        looks_back_first=draw(st.booleans()),
        goal=draw(conditions()),
        beyond=draw(conditions() | terms(Truth, 1)),
        invalid_end=draw(terms(Truth, 1)),
        deadlock=draw(st.booleans()),
        allowed=draw(st.sampled_from((None, None, 511, 510, 255)) | st.integers(0, 511)),
        crowds=draw(st.just(15) | st.integers(0, 15)),
        in_turn=draw(st.booleans()),
        monitored=draw(st.sampled_from((None, "linearizable", "sequentially_consistent"))),
        unmapped=draw(conditions()),
    )
