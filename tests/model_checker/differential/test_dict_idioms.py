"""Dicts in a model behave like Python's own, also in their sharing and the order of their keys.

The same generated lines run as steps of a model, in each kind of run, and on an ordinary object.
"""

from __future__ import annotations

from collections import Counter, OrderedDict, defaultdict, deque
from contextlib import suppress
from copy import deepcopy
from types import SimpleNamespace

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from dscheck import (
    DscheckError,
    Model,
    Verdict,
    action,
    always,
    before,
    each,
    every_step,
    explore,
    follow,
    require,
    var,
)
from model_checker.differential.grammar import texts

pytestmark = pytest.mark.slow

FORMS = {
    "key": ("0", "1", "2", "3"),
    "flat": (
        *("{flat}", "{flat}", "dict({flat})", "{flat}.copy()", "({flat} | {flat})", "{{**{flat}, {key}: 5}}"),
        *("dict.fromkeys({list}, 1)", "{deep}[{key}]", "{deep}.setdefault({key}, dict())", "dict({bag})"),
    ),
    "list": (
        *("{list}", "list({any})", "list({flat}.values())", "list(reversed({any}))", "{lists}[{key}]"),
        *("{lists}.get({key}, [])", "{lists}.pop({key}, [3])", "sorted({set})", "list({bag}.elements())"),
    ),
    "set": ("{set}", "self.sets[{key}]", "({flat}.keys() & {any}.keys())", "set({list})"),
    "lists": ("{lists}", "dict({lists})", "deepcopy({lists})", "{{{key}: {list}}}"),
    "deep": ("{deep}", "deepcopy({deep})", "{{{key}: {flat}}}"),
    "bag": ("{bag}", "Counter({list})", "({bag} + {bag})", "({bag} - {bag})", "(+{bag})", "({bag} & {bag})"),
    "any": ("{FLAT}", "{LISTS}", "{DEEP}", "{BAG}", "self.sets", "self.lru"),
    "int": (
        *(
            "{key}",
            "len({any})",
            "{flat}[{key}]",
            "{flat}.get({key}, 7)",
            "{flat}.pop({key})",
            "{bag}[{key}]",
        ),
        *("{flat}.pop({key}, 4)", "{flat}.setdefault({key}, 6)", "{bag}.total()", "self.lru[{key}]"),
    ),
    "seen": (
        *("{int}", "{key} in {any}", "bool({any})", "{any} == {any}", "{any} != {any}", "{bag} <= {bag}"),
        *("{any}.popitem()", "list({any}.items())", "next(iter({any}), None)", "{bag}.most_common(1)"),
        *("isinstance({any}, dict)", "isinstance({any}, Counter)", "{list}", "sorted({set})"),
    ),
    "line": (
        *(
            "saw.append(deepcopy({seen}))",
            "saw.append(deepcopy({seen}))",
            "{any}.clear()",
            "del {any}[{key}]",
        ),
        *("{flat}[{key}] = {int}", "{flat}[{key}] += 1", "{flat}.update({flat})", "{FLAT} |= {flat}"),
        *("{FLAT} = {flat}", "{FLAT}, {FLAT} = {flat}, {flat}", "{deep}[{key}] = {flat}", "{DEEP} = {deep}"),
        *("{lists}[{key}] = {list}", "{list}.append({key})", "{LIST} = {list}", "{LISTS} = {lists}"),
        *("{set}.add({key})", "self.sets[{key}] = {set}", "{SET} = {set}", "self.sets[{key}] -= {set}"),
        *("{bag}[{key}] += 1", "{bag}.update({list})", "{bag}.subtract({flat})", "{BAG} += {bag}"),
        *("{BAG} |= {bag}", "{BAG} = {bag}", "self.lru[{key}] = {int}", "self.lru.move_to_end({key})"),
        *("self.lru.popitem(last=False)", "for key in {flat}: {flat}.pop(key, 0)", "{any}.pop({key}, 0)"),
    ),
}
NAMES = {
    "FLAT": ("self.a", "self.b", "self.table[0]", "self.table[1]", "d", "e"),
    "LISTS": ("self.lists", "p"),
    "DEEP": ("self.deep", "n"),
    "BAG": ("self.bag", "c"),
    "LIST": ("self.row", "k"),
    "SET": ("self.members", "x"),
}
START = "d, e, p, n, c, k, x, saw = self.a, {3: 0, 1: 0}, self.lists, self.deep, Counter([2]), [1], {0}, []"
END = "self.saw = repr(to_data([saw, d, e, p, n, c, k, x]))"
INITIAL = {
    "a": {0: 1, 2: 0},
    "b": {},
    "lists": {1: [1]},
    "deep": {0: {1: 2}},
    "sets": defaultdict(set, {1: {2}}),
    "bag": Counter([0, 0, 1]),
    "lru": OrderedDict({2: 0, 1: 1}),
    "row": [0],
    "members": {1},
    "saw": "",
}
PROGRAMS = st.lists(st.lists(texts(FORMS, NAMES, "line"), min_size=1, max_size=4), min_size=1, max_size=3)


def to_data(value):
    """Return the content of a container, with the order of a dict's keys."""
    if isinstance(value, dict):
        return [(key, to_data(part)) for key, part in value.items()]
    if isinstance(value, set):
        return sorted(value)
    return [to_data(part) for part in value] if isinstance(value, list | tuple | deque) else value


def describe(self):
    return repr(to_data([*(getattr(self, name) for name in INITIAL), self.table]))


def compile_step(lines):
    namespace = {"Counter": Counter, "deepcopy": deepcopy, "to_data": to_data}
    exec("\n    ".join(["def step(self):", START, *lines, END]), namespace)
    return namespace["step"]


def run_in_python(steps):
    """Return the state before each step and after the last, and how the run ends."""
    self = SimpleNamespace(**deepcopy(INITIAL), table={0: {}, 1: {}})
    states = [describe(self)]
    for step in steps:
        try:
            step(self)
        except Exception as error:
            return states, type(error).__name__
        states.append(describe(self))
    return states, ""


def build_model(steps, states):
    """Return a model that takes the steps in order, and whose invariant is that it has these states."""

    def step(self):
        require(self.count < len(steps))
        steps[self.count](self)
        self.count += 1

    def is_like_python(self):
        return self.count < len(states) and describe(self) == states[self.count]

    variables = {name: var(deepcopy(value), fixed_keys=False) for name, value in INITIAL.items()}
    body = {"count": var(0), "table": var(each({})), "__annotations__": {"table": dict[range(2), dict]}}
    body |= {"step": action(step), "is_like_python": always(is_like_python)}
    return type("Generated", (Model,), variables | body)()


def run_model(kind, model, length):
    """Return how the run ends, in the terms of `run_in_python`."""
    try:
        if kind == "follow":
            result = follow(model, [{"action": "step"}] * length)
        else:
            result = explore(model, direct=kind, audit="none", workers=1)
    except DscheckError as error:
        return str(error)
    if result.verdict is Verdict.HOLDS:
        return ""
    if kind == "follow" and result.finding is None:  # a step that needs a missing key does not fit
        return f"KeyError in step {result.line}"
    return str(result)


@given(PROGRAMS)
def test_dicts_match_python(program):
    steps = list(map(compile_step, program))
    states, end = run_in_python(steps)
    for kind in ("off", "on", "follow"):
        outcome = run_model(kind, build_model(steps, states), len(steps))
        assert end in outcome if end else not outcome, (kind, outcome)
        assert not outcome.startswith("KeyError in step") or outcome.endswith(f" {len(states)}")


def build_branching_model(steps):
    """Return a model that tries each step in each state: first before a guard that fails, then in full."""

    def attempt(self, number, is_enabled):
        with suppress(KeyError, RuntimeError):
            steps[number](self)
        require(is_enabled)

    def observes(self):
        return bool(before(lambda: describe(self)) + describe(self))

    attempt.__annotations__ = {"number": range(len(steps)), "is_enabled": bool}
    variables = {name: var(deepcopy(value), fixed_keys=False) for name, value in INITIAL.items()}
    body = {"table": var(each({})), "__annotations__": {"table": dict[range(2), dict]}}
    body |= {"attempt": action(attempt), "observes": every_step(observes)}
    return type("Branching", (Model,), variables | body)()


@given(PROGRAMS)
@example([["self.table[0] = n.setdefault(1, dict())"]])
@example([["self.table[0] = self.a"]])
@example([["self.b = self.a"]])
def test_a_direct_run_leaves_nothing_for_the_next(program):
    def list_states(direct):
        model = build_branching_model(list(map(compile_step, program)))
        try:
            result = explore(model, direct=direct, depth=2, auto_walks=False, audit="none", workers=1)
        except DscheckError as error:
            return str(error)
        states = [variables for _, variables in result.to_networkx().nodes.data("variables")]
        return result.verdict, result.transitions, states

    assert list_states("on") == list_states("off")
