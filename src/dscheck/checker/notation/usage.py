"""Decides which simplifications of its nodes matter to a model, from its faults and the names in its code."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING, NamedTuple

from dscheck.checker.notation import values
from dscheck.checker.notation.bytecode import may_have_string, may_pass_keyword
from dscheck.checker.notation.code_index.libraries import find_module, find_package
from dscheck.checker.notation.code_names import used_names
from dscheck.checker.notation.run import running
from dscheck.checker.notation.setup import SetupRun
from dscheck.common.account import Account, Doubt
from dscheck.common.errors import user_code
from dscheck.common.formatting import join_with_and
from dscheck.common.simplifications import Simplification, is_simplification, list_simplifications

if TYPE_CHECKING:
    from dscheck.checker.notation.layout import InitialState, Layout
    from dscheck.checker.notation.model import Model
    from dscheck.checker.notation.nodes import Node


class Usage:
    """How a model uses its nodes. It is the argument of a method marked @simplification."""

    def __init__(self, layout: Layout) -> None:
        self._layout = layout
        functions = layout.code.list_functions(layout.code.with_setup)
        own = (one for one in functions if find_package(find_module(one)) != "dscheck")
        self._codes = [one.__code__ for one in own if not is_simplification(one)]

    def can_happen(self, fault: str) -> bool:
        """Return whether the model has a positive budget for a fault, such as "crash"."""
        return self._layout.can_happen(fault)

    def mentions(self, *names: str) -> bool:
        """Return whether the model's own code has one of these as an attribute, a keyword or a string."""
        return any(
            name in used_names(code) or may_pass_keyword(code, name) or may_have_string(code, name)
            for code in self._codes
            for name in names
        )


class Remark(NamedTuple):
    """What a service reports about a line of the model."""

    text: str
    doubt_name: str = ""
    """Its name as a doubt; empty if it is an assumption."""


def describe_simplifications(model: Model) -> Account:
    """Describe those that matter to the model, each once for all the nodes that have it."""
    subjects: defaultdict[Simplification, list[str]] = defaultdict(list)
    for node, simplification in _find_relevant(model):
        subjects[simplification].append(node.name)
    texts = {one: one.describe(join_with_and(names)) for one, names in subjects.items()}
    return Account(
        assumptions=tuple(text for one, text in texts.items() if not one.doubt_name),
        untested=tuple(Doubt(text, name=one.doubt_name) for one, text in texts.items() if one.doubt_name),
    )


def _find_relevant(model: Model) -> Iterator[tuple[Node, Simplification]]:
    usage = None
    for node in model.layout.nodes:
        declared = [one for one in list_simplifications(type(node)) if one.assumption]
        if not declared:
            continue
        usage = usage or Usage(model.layout)
        starts = list_distinct_starts(model.layout, node)
        for simplification in declared:
            if any(_holds_in(start, model, node, simplification, usage) for start in starts):
                yield node, simplification


def list_distinct_starts(layout: Layout, node: Node) -> list[InitialState]:
    """Return one initial state for each initial state of the node."""
    distinct = {}
    for start in layout.starts:
        own = (place for place in start.values if place.owner is node)
        distinct[frozenset((place, values.key(start.values[place])) for place in own)] = start
    return list(distinct.values())


def _holds_in(
    start: InitialState, model: Model, node: Node, simplification: Simplification, usage: Usage
) -> bool:
    with reading_start(model, start), user_code(simplification.condition.__qualname__):
        return bool(simplification.condition(node, usage))


@contextmanager
def reading_start(model: Model, start: InitialState) -> Iterator[None]:
    """Give the variables their values in an initial state."""
    run = SetupRun(model, [], model.layout, [])
    run.written.update(start.values)
    with model.layout.lock, running(run):
        yield
