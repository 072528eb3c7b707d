"""`type(x)`, serialisers and operators give in a model what they give for Python's own containers."""

from __future__ import annotations

import builtins
import heapq
import json
import pickle
import pprint
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Hashable
from copy import deepcopy
from dataclasses import dataclass
from functools import partial

import pytest

from dscheck import Model, Verdict, action, always, explore, follow, var
from dscheck.models.commit.two_phase_commit import TM, TwoPhaseCommit
from support.doubts import decide_without_coverage

KINDS = (set, list, dict)
kind_of = type
INITIAL = {
    "seen": {"a", "b"},
    "log": [{1}, [2]],
    "terms": {1: {2}, 0: {3}},
    "queue": deque([1]),
    "tally": Counter(a=1),
    "number": 1,
}


def measure_list(container):
    try:
        return list.__len__(container)
    except TypeError:
        return None


def find_least(container):
    try:
        return heapq.heappushpop(container, set()) if container == INITIAL["log"] else None
    except TypeError:
        return "rejected"


def create_closure(kind):
    return lambda x: kind(x)


class Holder:
    kind = type


USES = {
    "default": lambda x, kind=type: kind(x),
    "keyword": lambda x, *, kind=type: kind(x),
    "closure": create_closure(type),
    "class attribute": lambda x: Holder.kind(x),
    "views": lambda x: isinstance(x, dict) and [type(view) for view in (x.keys(), x.values(), x.items())],
    "class": lambda x: type(x),
    "attribute": lambda x: x.__class__,
    "name": lambda x: type(x).__name__,
    "tuple": lambda x: type(x) in KINDS,
    "literal": lambda x: type(x) is type({1}),
    "instance": lambda x: isinstance({1}, type(x)),
    "key": lambda x: {set: "set", list: "list"}.get(type(x)),
    "empty": lambda x: type(x)(),
    "map": lambda x: list(map(type, [x])),
    "alias": lambda x: kind_of(x),
    "module": lambda x: builtins.type(x),
    "metaclass": lambda x: (isinstance(type(x), type), isinstance(x, type), type(type(x)) is type),
    "new class": lambda x: type("Sub", (type(x),), {}).__base__,
    "text": lambda x: repr(x) if x != INITIAL["seen"] else "",
    "json": lambda x: json.dumps(x, default=sorted),
    "pretty": lambda x: pprint.pformat(x) if x != INITIAL["seen"] else "",
    "attributes": lambda x: hasattr(x, "__dict__"),
    "hashable": lambda x: isinstance(x, Hashable),
    "pickle": lambda x: pickle.loads(pickle.dumps(x)) == x,
    "handler": measure_list,
    "library": find_least,
    "equality": lambda x: [(x == other, other != x) for other in ({"a": 1}, Counter(a=1, b=0), [1], {1})],
    "union": lambda x: isinstance(x, dict) and (type(x | OrderedDict()), type(defaultdict(int) | x)),
    "partial": partial(lambda _, x: type(x), None),
}


def list_results(use, held):
    return [use(one) for one in (*held, *held[1], *held[2].values())]


def create_model(name):
    use = USES[name]
    expected = list_results(use, list(INITIAL.values()))

    class Typed(Model):
        seen: set[str] = var(INITIAL["seen"])
        log: list = var(INITIAL["log"])
        terms: dict = var(INITIAL["terms"])
        queue: deque = var(INITIAL["queue"])
        tally: Counter = var(INITIAL["tally"])
        number: int = var(1)
        is_done: bool = var(False)
        agrees: bool = var(True)

        def setup(self) -> None:
            self.constants = deepcopy(list(INITIAL.values()))
            self.agrees = self.has_types()

        @action
        def count(self) -> None:
            self.is_done, self.agrees = True, self.has_types()

        def has_types(self) -> bool:
            held = self.seen, self.log, self.terms, self.queue, self.tally, self.number
            return list_results(use, held) == list_results(use, self.constants) == expected

        @always
        def always_agrees(self) -> bool:
            return self.agrees and self.has_types()

    return Typed()


@pytest.mark.sampled(40, ci=2)
@pytest.mark.parametrize("direct", ["off", "on"])
@pytest.mark.parametrize("name", USES)
def test_variables_and_constants_are_like_built_in_containers(name, direct):
    result = explore(create_model(name), direct=direct)
    assert (result.verdict, result.states) == (Verdict.HOLDS, 2)
    assert ("type" not in globals(), kind_of, builtins.__name__) == (True, type, "builtins")
    assert builtins.type is type


FUNCTIONS = {"kinds": (len, type)}


@pytest.mark.sampled(8)
@pytest.mark.parametrize(
    ("use", "assumption"),
    [
        (
            lambda x: FUNCTIONS["kinds"][1](x),
            "the `type` in FUNCTIONS is not applied to a container of the state",
        ),
        (lambda x: type(iter(x)), "no result depends on the class of an iterator"),
        (lambda x: type(x), None),
    ],
)
@pytest.mark.parametrize("holds", [True, False])
def test_use_of_type_that_may_show_a_class_of_dscheck_is_an_assumption(use, assumption, holds):
    class Typed(Model):
        seen: set[int] = var({1})

        @action
        def look(self) -> None:
            use(self.seen)

        @always
        def is_expected(self) -> bool:
            return holds and bool(self.seen)

    for result in (explore(Typed()), follow(Typed(), [{"action": "look"}])):
        listed = [one for one in result.account.assumptions if "`type`" in one or "iterator" in one]
        assert listed == ([assumption] if assumption else [])


def test_type_that_setup_keeps_gives_the_built_in_class():
    class Typed(Model):
        seen: set[int] = var({1})

        def setup(self) -> None:
            self.kind, self.kinds = type, [type]

        @action
        def add(self) -> None:
            self.seen.add(2)

        @always
        def is_set(self) -> bool:
            return self.kind(self.seen) is self.kinds[0](self.seen) is set and 1 in self.seen

    assert explore(Typed()).verdict is Verdict.HOLDS


def test_follow_has_the_built_in_types():
    assert follow(create_model("class"), [{"action": "count"}]).verdict is Verdict.HOLDS


def test_a_model_that_calls_type_keeps_the_order_of_sets():
    class Ordered(Model):
        names: set[str] = var(set("abcdefghij"))
        first: str = var("a")

        @action
        def pick(self) -> None:
            self.first = "".join(self.names) if type(self.names) is set else "none"

        @always
        def is_sorted(self) -> bool:
            return self.first in ("a", "abcdefghij")

    assert explore(Ordered(), audit="none").verdict is Verdict.HOLDS


@pytest.mark.slow
@pytest.mark.parametrize("direct", ["off", "on"])
def test_a_model_that_calls_type_can_map_each_node_to_a_member_of_one_set(direct):
    class Typed(TwoPhaseCommit):
        @always
        def has_types(self) -> bool:
            return all(type(tm.prepared) is set for tm in self.all(TM))

    result = explore(Typed(nodes=2), direct=direct)
    assert (decide_without_coverage(result), result.states) == (
        Verdict.HOLDS,
        explore(TwoPhaseCommit(nodes=2)).states,
    )


def test_a_subclass_of_list_is_a_list_unless_it_adds_behaviour():
    class Log(list):
        """It only has another name."""

    class Bounded(list):
        def append(self, item):
            self[:] = [item]

    class Logged(Model):
        log: list[int] = var(Log([1]))
        last: Bounded = var(Bounded())

        @action
        def cut(self) -> None:
            self.log.clear()
            self.last.append(0)

    assert explore(Logged(), depth=3).states == 2


def test_a_handler_alone_keeps_the_fine_footprints():
    class Guarded(Model):
        seen: set[int] = var(set())

        @action
        def add(self) -> None:
            try:
                self.seen.add(1)
            except Exception:
                self.seen.clear()

    assert Guarded().layout.proxy_uses.exposed_names == frozenset()


def test_a_handler_and_a_dataclass_keep_the_fine_footprints():
    @dataclass(frozen=True)
    class Job:
        number: int

    class Guarded(Model):
        seen: set[Hashable] = var(set())

        @action
        def add(self) -> None:
            try:
                self.seen.add(Job(1))
            except Exception:
                self.seen.clear()

    assert Guarded().layout.proxy_uses.exposed_names == frozenset()
