"""Sets, tables, lists, deques and counters in a model behave like Python's own.

The same generated lines run as steps of a model and on an ordinary object. They cover aliasing, swaps,
references kept from before a change, and changes after an assignment.
"""

from __future__ import annotations

from collections import deque
from types import SimpleNamespace
from typing import Any, NewType

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dscheck import Counter, Model, ModelError, action, counter, each, explore, var
from dscheck.checker.notation.precision import call_precisely
from dscheck.checker.rules.direct.policy import Direct
from dscheck.checker.rules.system import System
from model_checker.differential.grammar import texts

Digit = NewType("Digit", int)
DIGITS = range(3)

FORMS = {
    "set": ("{set}", "{set} | {set}", "{set} - {set}", "{{{int} % 3}}", "set({set})", "{set} & {{0, 1}}"),
    "int": (
        *("{int}", "{int} + 1", "{int} + {int}", "len({set})", "{dict}[{digit}]", "2 * {int} - {int}"),
        *("{list}[{digit}]", "{list}[-1]", "len({list})", "{list}.count({digit})", "{list}.index({digit})"),
    ),
    "dict": ("{dict}", "dict({dict})", "dict.fromkeys(range(3), int({int}))", "{{**{dict}, {digit}: 5}}"),
    "list": (
        *("{list}", "{list} + {list}", "{list}[{digit}:]", "{list}[:-1]", "[{digit}, *{list}]", "2 * {list}"),
        *("list({list})", "sorted({set})", "[item for item in {list} if item]", "list({deque})"),
        "list(reversed({dict}))",
    ),
    "counts": ("{counts}", "dict({counts})", "{{0: {int}, 1: {int}, 2: {int}}}"),
    "sets": ("{sets}", "dict({sets})", "{{0: {set}, 1: {set}, 2: {{1}}}}", "{{**{sets}, {digit}: {set}}}"),
    "lists": ("{lists}", "dict({lists})", "{{0: {list}, 1: {list}, 2: [1]}}"),
    "deque": ("{deque}", "{deque} + {deque}", "deque({list})", "2 * {deque}", "{deque}.copy()"),
    "digit": ("0", "1", "2"),
    "truth": (
        *("{digit} in {set}", "{int} > {int}", "{int} == {int} / 2", "{int} >= 1.5", "{set} <= {set}"),
        *("{set} == {set}", "{dict} == {dict}", "{counts} == {counts}", "{sets} == {sets}"),
        *("not {set}", "{int}", "{set} < {set}", "{set}.isdisjoint({set})"),
        *("{digit} in {list}", "{list} == {list}", "{list} < {list}", "{list}", "{list} == tuple({list})"),
        *("isinstance({set}, set)", "isinstance({list}, list)", "isinstance({dict}, dict | deque)"),
        *("{digit} in {deque}", "{deque} == {deque}", "{deque} < {deque}", "{deque}", "{deque} == {list}"),
    ),
    "line": ("{change}", "{change}", "if {truth}: {change}"),
    "change": (
        *(
            "{SET} = {set}",
            "{SET}, {SET} = {set}, {set}",
            "{SET} |= {set}",
            "{SET} -= {set}",
            "{set}.add({digit})",
        ),
        *("{INT} = {int}", "{INT}, {INT} = {int}, {int}", "{INT} += {int}", "{INT} -= 1"),
        *("{DICT} = {dict}", "{DICT}, {DICT} = {dict}, {dict}", "{dict}[{digit}] = int({int})"),
        *("{set}.discard({digit})", "{set}.clear()", "{set}.update({set})", "{SET} = {SET} = {set}"),
        *("{COUNTS} = {counts}", "{COUNTS}, {COUNTS} = {counts}, {counts}", "{counts}[{digit}] += 1"),
        *("{SETS} = {sets}", "{SETS}, {SETS} = {sets}, {sets}", "{sets}[{digit}] = {set}"),
        *("{sets}[{digit}].add({digit})", "{sets}[{digit}] |= {set}", "{sets}.update({sets})"),
        *("{LISTS} = {lists}", "{LISTS}, {LISTS} = {lists}, {lists}", "{lists}[{digit}] = {list}"),
        *("{LIST} = {list}", "{LIST}, {LIST} = {list}, {list}", "{LIST} = {LIST} = {list}"),
        *("{LIST} += {list}", "{LIST} *= {digit}", "{list}.append({digit})", "{list}.extend({list})"),
        *("{list}.pop({digit})", "{list}.pop()", "{list}.remove({digit})", "{list}.insert({digit}, 2)"),
        *("{list}.clear()", "{list}.sort()", "{list}.reverse()", "del {list}[{digit}]"),
        *("{list}[{digit}] = 1", "{list}[:{digit}] = {list}", "[{set}.add(item) for item in {list}]"),
        *("{DEQUE} = {deque}", "{DEQUE}, {DEQUE} = {deque}, {deque}", "{DEQUE} += {list}"),
        *("{deque}.append({digit})", "{deque}.appendleft({digit})", "{deque}.extendleft({list})"),
        *("{list}.append({deque}.popleft())", "{deque}.pop()", "{deque}.rotate({int})", "{deque}.sort()"),
        *("{list}.append({digit}, 1)", "{list}.clear({digit})", "{deque}.append()", "{deque}.extend({int})"),
    ),
}
"""The grammar of the generated code. Names in capitals are assignment targets."""
NAMES = {
    "SET": ("self.a", "self.b", "self.open", "self.g[0]", "self.g[1]", "self.f[0]", "x", "y"),
    "INT": ("self.n", "self.m", "self.c[0]", "self.c[1]", "i", "j"),
    "DICT": ("self.t", "self.u", "d", "e"),
    "LIST": ("self.q", "self.r", "self.h[0]", "self.h[1]", "k", "l"),
    "COUNTS": ("self.c", "o"),
    "SETS": ("self.g", "self.f", "s"),
    "LISTS": ("self.h", "p"),
    "DEQUE": ("self.v", "self.w", "f", "g"),
}
START = """x, y, i, j, d, e, k, l = {1}, self.a, 0, self.n, self.t, {0: 0, 1: 1, 2: 2}, self.q, [1, 2]
    o, s, p, f, g = self.c, self.g, {0: [], 1: [1], 2: []}, self.v, deque([1])"""
END = (
    "self.saw = tuple(sorted(x)), tuple(sorted(y)), int(i), int(j), tuple(d.values()), tuple(e.values()), "
    "tuple(k), tuple(l), tuple(map(int, o.values())), tuple(tuple(sorted(one)) for one in s.values()), "
    "tuple(map(tuple, p.values())), tuple(f), tuple(g)"
)


METHODS = st.lists(texts(FORMS, NAMES, "line"), min_size=1, max_size=5)


class Variables(Model):
    """Two variables of each kind, and what the last step saw."""

    a: set[Digit] = var({0, 1})
    b: set[Digit] = var(set())
    open: set[int] = var({2})
    n: Counter = var(counter(2))
    m: Counter = var(counter(0))
    t: dict[Digit, int] = var(each(0))
    u: dict[Digit, int] = var(each(1))
    q: list[int] = var([0, 1])
    r: list[int] = var([])
    v: deque[int] = var(deque([0, 1, 2]))
    w: deque[int] = var(deque())
    c: dict[Digit, Counter] = var(each(counter(1)))
    h: dict[Digit, list[int]] = var(each([2]))
    g: dict[Digit, set[Digit]] = var(each({1}))
    f: dict[Digit, set[int]] = var(each(set()))
    saw: tuple[object, ...] = var(())

    def setup(self) -> None:
        self.domain(Digit, DIGITS)


def plain() -> Any:
    """Return an object with the same variables as ordinary attributes."""
    tables = {"t": dict.fromkeys(DIGITS, 0), "u": dict.fromkeys(DIGITS, 1), "c": dict.fromkeys(DIGITS, 1)}
    lists = {"q": [0, 1], "r": [], "h": {digit: [2] for digit in DIGITS}}
    lists |= {"v": deque([0, 1, 2]), "w": deque()}
    sets = {"g": {digit: {1} for digit in DIGITS}, "f": {digit: set() for digit in DIGITS}}
    return SimpleNamespace(a={0, 1}, b=set(), open={2}, n=2, m=0, saw=(), **tables, **lists, **sets)


def method(lines: list[str], name: str) -> Any:
    """Compile the lines to a function of `self`."""
    namespace: dict[str, Any] = {"deque": deque}
    exec("\n    ".join([f"def {name}(self):", START, *lines, END]), namespace)
    return namespace[name]


@given(st.lists(METHODS, min_size=1, max_size=3))
def test_methods_match_python_semantics(program: list[list[str]]) -> None:
    steps = [method(lines, f"step{number}") for number, lines in enumerate(program)]
    model = type("Generated", (Variables,), {step.__name__: action(step) for step in steps})()
    call_precisely(lambda precise: compare_steps(System(precise), steps), model)


def compare_steps(system: System, steps: list[Any]) -> None:
    """Take the steps in order, in the model and on an ordinary object, and compare the variables."""
    state, self = system.initial[0], plain()
    for tree, step in enumerate(steps):
        error = None
        try:
            step(self)
        except Exception as raised:
            error = raised
        state, occurrence = system.apply_step(tree, state, ())
        assert type(occurrence.exception) is type(error)
        if error:
            return
        values = {str(place): value for place, value in system.view(state).variables()}
        sets = {name: getattr(self, name) for name in ("a", "b", "open")}
        sets |= {f"{name}[{digit}]": getattr(self, name)[digit] for name in "gf" for digit in DIGITS}
        for name, members in sets.items():
            assert members == {key for key in range(99) if values.get(f"{name} has {key}")}
        assert (values["n"], values["m"], values["saw"]) == (self.n, self.m, self.saw)
        for name in ("q", "r", "v", "w"):
            assert list(values[name]) == list(getattr(self, name))
        for name in ("t", "u", "c"):
            assert {digit: values[f"{name}[{digit}]"] for digit in DIGITS} == getattr(self, name)
        assert {digit: list(values[f"h[{digit}]"]) for digit in DIGITS} == self.h


def summarize(model: Model, direct: Direct) -> object:
    """Return the counts and all values of a short search, its finding, or its ModelError."""
    try:
        result = explore(
            model, depth=2, auto_walks=False, coverage=True, audit="none", workers=1, direct=direct
        )
    except ModelError as refused:
        return str(refused)
    assert result.coverage is not None
    # Only a tracked run gives a slot to an element that it tests, but that no state has.
    values = {name: seen for name, seen in result.coverage.values.items() if seen != ("False",)}
    return result.finding, result.levels, result.actions, values


@pytest.mark.slow
@given(st.lists(METHODS, min_size=1, max_size=2))
def test_direct_runs_match_tracked_runs(program: list[list[str]]) -> None:
    steps = [method(lines, f"step{number}") for number, lines in enumerate(program)]
    model = type("Generated", (Variables,), {step.__name__: action(step) for step in steps})()
    tracked, direct = summarize(model, "off"), summarize(model, "on")
    assert direct == tracked or (len(steps) > 1 and type(direct) is type(tracked) is str)
