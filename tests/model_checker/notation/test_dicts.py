"""Dict variables, and dicts in values. `differential/test_dict_idioms.py` tests their methods."""

from __future__ import annotations

import heapq
import json
import pickle
from array import array
from collections import Counter, OrderedDict, defaultdict, deque
from copy import deepcopy
from dataclasses import dataclass
from types import SimpleNamespace
from typing import Literal, NamedTuple

import pytest

from dscheck import (
    Message,
    Model,
    ModelError,
    Node,
    Verdict,
    action,
    always,
    before,
    budget,
    choose,
    every_step,
    explore,
    follow,
    param,
    prove,
    receive,
    refines,
    require,
    var,
    view,
    volatile,
)
from dscheck.checker.notation.codec import pack
from dscheck.checker.notation.values import key
from dscheck.checker.search.reduction import symmetry
from dscheck.checker.traces.itf import render_itf
from dscheck.checker.traces.trace import Change
from dscheck.testing import conforms
from model_checker.differential.agreement import compare
from support.doubts import list_doubts

ONES = defaultdict(lambda: 1)


@dataclass(frozen=True)
class Box:
    labels: dict[str, int]


class Orders(Model):
    orders: int = param(3)
    status: dict[int, str] = var({})

    def setup(self):
        self.domain(int, range(self.orders))

    @action
    def place(self, order: int):
        require(order not in self.status)
        self.status[order] = "placed"

    @action
    def ship(self, order: int):
        require(self.status.get(order) == "placed")
        self.status[order] = "shipped"

    @action
    def forget(self, order: int):
        require(self.status.pop(order, None) == "shipped")

    @always
    def is_known(self, order: int):
        return self.status.get(order) != "lost"


class ShipsOnce(Orders):
    @always
    def few(self):
        return Counter(self.status.values())["shipped"] < 2


@pytest.mark.slow
def test_the_order_of_insertion_is_no_part_of_the_state():
    assert explore(Orders()).states == 3**3


@pytest.mark.slow
def test_an_ordered_dict_keeps_the_order_of_insertion():
    class Ordered(Orders):
        status: OrderedDict[int, str] = var(OrderedDict())

    assert explore(Ordered()).states == 1 + 3 * 2 + 6 * 2**2 + 6 * 2**3


@pytest.mark.slow
def test_reading_one_key_depends_on_that_key_alone():
    result = explore(Orders(orders=6), symmetry="off")
    assert result.states == 3**6
    assert result.python_calls == 6 * (2 + 3 + 3 + 3)


@pytest.mark.slow
@pytest.mark.parametrize("options", [{"engine": "symbolic"}, {"walks": 50}, {"direct": "on"}])
def test_every_engine_finds_the_violation(options):
    result = explore(ShipsOnce(), **options)
    assert result.verdict is Verdict.VIOLATED
    assert list(result.trace.states())[-1]["status"].count("shipped") == 2


@pytest.mark.slow
def test_symbolic_search_and_proofs():
    assert explore(Orders(orders=20), engine="symbolic").states == 3**20
    assert prove(Orders()).verdict is Verdict.HOLDS
    assert prove(ShipsOnce()).verdict is not Verdict.HOLDS


class Gossip(Message):
    clock: dict[Peer, int]


class Peer(Node):
    clock: dict[Peer, int] = volatile({})


class Clocks(Model):
    crashes: int = budget("crash", 1)

    def setup(self):
        self.make(Peer, 2, "p")

    @action
    def tick(self, p: Peer):
        require(p not in p.clock)
        p.clock[p] = 1
        p.broadcast(Gossip(clock=p.clock))

    @receive
    def merge(self, p: Peer, m: Gossip):
        for name, time in m.clock.items():
            p.clock[name] = max(time, p.clock.get(name, 0))

    @every_step
    def grows_or_resets(self, p: Peer):
        return not p.clock or before(lambda: p.clock).keys() <= p.clock.keys()


class Forgets(Clocks):
    def merge(self, p: Peer, m: Gossip):
        p.clock = m.clock


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize("model", [Clocks, Forgets])
def test_dicts_in_nodes_and_messages_agree_with_the_oracle(model):
    assert bool(compare(model(), states=500).findings) is (model is Forgets)


@pytest.mark.slow
def test_symmetry_permutes_keys_and_dicts_in_messages(monkeypatch):
    class Safe(Clocks):
        grows_or_resets = None

        @always
        def small(self, p: Peer):
            return sum(p.clock.values()) <= 2

    monkeypatch.setattr(symmetry, "AUTO_THRESHOLD_STATES", 1)
    monkeypatch.setattr(symmetry, "MIN_PERMUTATIONS", 2)
    reduced, full = explore(Safe()), explore(Safe(), symmetry="off")
    assert reduced.states == full.states > reduced.symmetry.visited


@pytest.mark.sampled(2)
@pytest.mark.parametrize("direct", ["off", "on"])
def test_a_mapping_assigns_an_abstract_dict(direct):
    class Lists(Model):
        steps: defaultdict[int, list[str]] = var(defaultdict(list))

        @action
        def advance(self, order: range(2)):
            require(len(self.steps[order]) < 2)
            self.steps[order].append("shipped" if self.steps[order] else "placed")

        @refines(lambda self: Orders(orders=2))
        def keeps_the_last(self, spec: Orders):
            spec.status = {order: self.steps[order][-1] for order in range(2) if self.steps[order]}

    class Skips(Lists):
        def advance(self, order: range(2)):
            self.steps[order] = ["shipped"]

    result = explore(Lists(), direct=direct)
    assert (result.verdict, result.states) == (Verdict.HOLDS, 9)  # the mapping's reads insert no keys
    assert explore(Skips(), direct=direct).verdict is Verdict.VIOLATED


@pytest.mark.slow
def test_a_view_of_an_ordered_dict_keeps_its_order():
    class Viewed(Orders):
        status: OrderedDict[int, str] = var(OrderedDict())

        @view
        def all_of_it(self):
            return self.status

    assert explore(Viewed(orders=2)).states == 1 + 2 * 2 + 2 * 2**2


# -- the order of the keys


def explore_step(step, declared=None, depth=2, **options):
    """Search a model whose one step is the function `step`."""

    class Generated(Model):
        d: dict = var({1: 1, 2: 2} if declared is None else declared, fixed_keys=False)
        e: dict = var({})
        x: object = var(None)
        log: list = var([])
        count: int = var(0)

        @action
        def go(self):
            step(self)

    return explore(Generated(), depth=depth, auto_walks=False, **options)


@pytest.mark.sampled(8)
@pytest.mark.parametrize("direct", ["off", "on"])
@pytest.mark.parametrize(
    ("stored", "read"),
    [
        ({2: 2, 1: 1}, lambda d: next(iter(d))),
        ({2: 2, 1: 1}, lambda d: tuple(d.values())),
        ({0: {2: 2, 1: 1}}, lambda d: dict(d[0]).popitem()),
        ({2: 2, 1: 1, 3: 3}, lambda d: next(iter(d)) == 2),
        ({0: (Box({"b": 1, "a": 2}),)}, lambda d: next(iter(d[0][0].labels))),
        ({0: (OrderedDict(b=1, a=2),)}, lambda d: next(iter(d[0][0]))),
    ],
)
def test_a_later_step_finds_the_keys_in_their_order_of_insertion(stored, read, direct):
    def step(self):
        if self.e:
            self.x = read(self.e)
        else:
            self.e = deepcopy(stored)

    result = explore_step(step, direct=direct, coverage=True)
    assert set(result.coverage.values["x"]) == {"None", repr(read(stored))}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("read", "depends"),
    [
        (lambda d: next(iter(d)), True),
        (lambda d: choose(list(d)), False),
        (lambda d: (sum(map(len, d.values())), min(d), dict(d)), False),
    ],
)
def test_the_order_is_part_of_the_state_only_if_a_step_depends_on_it(read, depends):
    class Reads(Orders):
        @action
        def look(self):
            require(self.status and read(self.status) == 0)

    assert explore(Reads(orders=2)).states == (1 + 2 * 2 + 2 * 2**2 if depends else 3**2)


@pytest.mark.slow
@pytest.mark.parametrize("direct", ["off", "on"])
def test_finds_a_dependence_on_the_order_in_one_late_state(direct):
    class Late(Model):
        d: dict[int, int] = var({})
        time: int = var(0)

        @action
        def tick(self):
            require(self.time < 70)
            self.d.update({2: 0, 1: 0})
            self.time += 1 + sum(self.d.values())
            if self.time == 57:
                self.d[3] = next(iter(self.d))

        @always
        def takes_the_oldest(self):
            return self.d.get(3, 2) == 2

    result = explore(Late(), direct=direct)
    assert (result.verdict, result.account.assumptions) == (Verdict.HOLDS, ())


def test_a_defaultdict_can_be_assigned_one_with_the_same_lambda():
    def assign(factory):
        return explore_step(lambda self: setattr(self, "d", defaultdict(factory, a=1)), ONES)

    assert assign(lambda: 1).states == 2
    with pytest.raises(ModelError, match="d keeps the default_factory of its declaration"):
        assign(lambda: True)


def test_a_proof_shows_no_second_step_if_an_invariant_raises():
    class Raises(Orders):
        is_known = None

        @always
        def needs_the_first(self):
            return 1 not in self.status or self.status[0] != "lost"

        def place(self, order: int):
            require(order not in self.status and (order == 0 or 0 in self.status))
            self.status[order] = "placed"

        def forget(self, order: int):
            require(self.status.get(order) == "placed" and len(self.status) == 1)
            del self.status[order]

        @action
        def repeat(self):
            require(2 in self.status)
            self.status[1] = "placed"

    lines = str(prove(Raises(), infer=False)).splitlines()
    assert lines[0].endswith("needs_the_first() raises KeyError after repeat()")
    assert [line for line in lines if line.endswith("  repeat()")] == ["  1  repeat()"]


@pytest.mark.slow
@pytest.mark.parametrize(("oldest", "first"), [(max, 0), (min, 1)])
def test_a_counterexample_has_the_keys_in_their_order_of_insertion(oldest, first):
    class First(Orders):
        @always
        def is_oldest(self):
            return len(self.status) < 2 or next(iter(self.status)) == oldest(self.status)

    result = explore(First(orders=2))
    assert result.verdict is Verdict.VIOLATED
    assert f"self.status = {{{first}: 'placed', {1 - first}: 'placed'}}" in str(result)


# -- dicts in values


class Cart(NamedTuple):
    items: dict[str, list[int]]


@pytest.mark.parametrize(
    "original",
    [
        {"b": [1, {2}], "a": deque([{}], 3)},
        defaultdict(list, a=[1]),
        Counter("aab"),
        OrderedDict(b=1, a=2),
    ],
)
def test_a_packed_dict_thaws_to_a_copy_of_the_original(original):
    packed = pack(original, "x")
    thawed = packed.thaw()
    assert (thawed, type(thawed), list(thawed)) == (original, type(original), list(original))
    thawed.clear()
    assert packed.thaw() == original
    assert key(pickle.loads(pickle.dumps(packed))) == key(packed)
    assert {packed: 1}[pack(original, "x")] == 1


def test_packed_dicts_differ_by_types_and_by_order():
    dicts = [{1: 1, 2: 2}, {2: 2, 1: 1}, {1: True, 2: 2}, Counter({1: 1, 2: 2}), {1: [1]}, {1: (1,)}]
    packed = [pack(one, "x") for one in dicts]
    assert len(set(map(key, packed))) == len(dicts)
    assert len({one.unordered_key() for one in packed}) == len(dicts) - 1


@pytest.mark.slow
@pytest.mark.parametrize("direct", ["off", "on"])
def test_records_and_lists_hold_dicts(direct):
    def step(self):
        items = deepcopy(self.x.items) if self.x else {"a": []}
        items["a"].append(len(self.log))
        self.x, self.d[1] = Cart(items), Box({"n": 1})
        self.log.append({"cart": self.x})

    class_names = explore_step(step, direct=direct, coverage=True).coverage.values
    assert class_names["x"][-1] == "Cart(items={'a': [0, 1]})"
    assert class_names["d[1]"] == ("1", "Box(labels={'n': 1})")


def change_after_storing(self):
    self.log.append(entry := {})
    entry["term"] = 1


def change_in_record(self):
    self.x = self.x or Cart({"a": []})
    self.x.items["a"].append(1)


def read_missing_key_in_value(self):
    self.x = (defaultdict(int),)
    self.x[0]["key"]


def dump_as_json(self):
    self.x = json.dumps(self.d)


def share_between_variables(self):
    self.d[len(self.d) + 1] = 0
    self.x, self.e = len(self.e), self.d


def share_between_entries(self):
    self.e.setdefault("b", self.e.setdefault("a", [])).append(1)
    self.x = len(self.e["a"])


def share_with_an_entry(self):
    self.log.append(1)
    self.x = len(self.e.setdefault("a", self.log))


def share_with_a_plain_variable(self):
    self.x = self.x or self.d
    self.d[len(self.d) + 1] = 0


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize("direct", ["off", "on"])
@pytest.mark.parametrize(
    "step",
    [
        change_after_storing,
        change_in_record,
        read_missing_key_in_value,
        dump_as_json,
        share_between_variables,
        share_between_entries,
        share_with_an_entry,
        share_with_a_plain_variable,
    ],
)
def test_changes_in_place_and_sharing_mean_what_they_do_in_python(step, direct):
    def describe(self):
        return repr([self.d, self.e, self.x, self.log])

    def step_and_compare(self):
        assert describe(self) == expected[self.count]
        step(self)
        self.count += 1

    plain, expected = SimpleNamespace(d={1: 1, 2: 2}, e={}, x=None, log=[]), []
    for _ in range(3):
        expected.append(describe(plain))
        step(plain)
    result = explore_step(step_and_compare, depth=3, direct=direct)
    assert (result.finding, result.states) == (None, 4)


@pytest.mark.parametrize(
    ("step", "message"),
    [
        (lambda self: setattr(self, "e", None), r"cannot become None; to empty it, call clear\(\)"),
        (lambda self: self.e.update(a=array("b")), r"e\['a'\]: array\('b'\) is an array"),
        (lambda self: self.e.update({iter(()): 1}), "a key of e: .* can be iterated only once"),
        (
            lambda self: (self.d.clear(), self.d.update({True: 1})),
            "True equals 1 in Python, but has another type; use one type of keys",
        ),
    ],
)
def test_refuses_what_a_state_cannot_represent(step, message):
    with pytest.raises(ModelError, match=message):
        explore_step(step)


def test_a_direct_run_stores_a_dict_as_the_step_left_it():
    def step(self):
        self.e = entries = {}
        entries["a"] = 1
        self.x = entries

    assert explore_step(step, direct="on", coverage=True).coverage.values["x"][-1] == "{'a': 1}"


@pytest.mark.sampled(2)
@pytest.mark.parametrize("direct", ["off", "on"])
def test_a_property_cannot_change_a_dict(direct):
    class Changes(Orders):
        @always
        def pops(self):
            return self.status.pop(0, None) != "lost"

    with pytest.raises(ModelError, match=r"pops assigns status\[0\], but a property must only read"):
        explore(Changes(), direct=direct)


def test_warns_of_a_value_that_the_annotation_excludes():
    class Annotated(Orders):
        status: dict[int, Literal["placed", "shiped"]] = var({})

    assert (
        "status[0] = 'shipped' after ship(0), but `status` is annotated"
        in list_doubts(explore(Annotated()))[0]
    )


# -- traces, logs and implementations


@pytest.mark.parametrize(
    ("old", "new", "text"),
    [
        ("{}", "{'a': 1}", "d['a'] = 1"),
        ("{s1: 1, s2: 2}", "{s2: 3}", "del d[s1]; d[s2]: 2 => 3"),
        ("{1: {'é': [1]}}", "{1: {'é': [1, 2]}}", "d[1]['é'] += [2]"),
        ("{1: 0, 2: 0}", "{2: 0, 1: 0}", "d: {1: 0, 2: 0} => {2: 0, 1: 0}"),
        ("{1: 0, 2: 0}", "{2: 0, 1: 0, 3: 0}", "d: {1: 0, 2: 0} => {2: 0, 1: 0, 3: 0}"),
        ("{}", "{1}", "d: {} => {1}"),
    ],
)
def test_a_trace_shows_the_entries_that_change(old, new, text):
    assert str(Change("d", old, new)) == text


@pytest.mark.parametrize("model", [ShipsOnce, Forgets])
def test_an_itf_trace_has_maps_and_can_be_followed(model, tmp_path):
    result = explore(model())
    (tmp_path / "trace.itf.json").write_text(text := render_itf(result.trace, ""))
    last = json.loads(text)["states"][-1]
    assert last.get("status", last.get("clock"))["#map"]
    assert follow(model(), tmp_path / "trace.itf.json").finding.name == result.finding.name


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    ("after", "holds"),
    [
        ({"status": {"0": "placed", "1": "placed"}}, True),
        ({"status[1]": "placed", "len(status)": 2}, True),
        ({"status": {"1": "placed"}}, False),
        ({"status": {}}, False),
        ({"status": {"1": "placed", "2": "placed"}}, False),
        ({"status[2]": "placed"}, False),
    ],
)
def test_a_dict_in_a_log_is_the_whole_dict(after, holds):
    log = [{"action": "place", "order": 0}, {"action": "place", "order": 1, "after": after}]
    assert follow(Orders(), log).verdict is (Verdict.HOLDS if holds else Verdict.VIOLATED)


def test_a_log_gives_a_dict_as_an_argument():
    class Carts(Model):
        carts: dict[str, dict[int, int]] = var({})

        @action
        def fill(self, user: str, items: dict[int, int]):
            self.carts[user] = items
            self.carts[user][0] = sum(items.values())

    log = [{"action": "fill", "user": "ann", "items": {"7": 2, "8": 3}, "after": {"carts[ann][0]": 5}}]
    assert follow(Carts, log).verdict is Verdict.HOLDS


@pytest.mark.slow
def test_an_adapter_gets_dicts_that_it_may_change():
    class Adapter:
        def __init__(self):
            self.clocks = {"p1": {}, "p2": {}}

        def tick(self, p):
            self.clocks[p][p] = 1

        def merge(self, p, m):
            while m.clock:
                name, time = m.clock.popitem()
                self.clocks[p][name.name] = time

        def state(self):
            return {f"{name}.clock": clock for name, clock in self.clocks.items()}

    class Deaf(Adapter):
        def merge(self, p, m):
            pass

    conforms(Clocks(crashes=0), Adapter)
    with pytest.raises(AssertionError, match="clock"):
        conforms(Clocks(crashes=0), Deaf)


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    "change",
    [
        lambda self: self.rows[0].__setitem__(0, True),
        lambda self: heapq.heappush(self.rows[0], 0),
        lambda self: set.add(self.sets[0], 2),
        lambda self: self.maps[0].update(b=self.maps[0].pop("a")),
    ],
)
def test_a_direct_run_notices_any_change_to_a_container_in_a_dict(change):
    class Nested(Model):
        rows = var({0: [1]}, fixed_keys=False)
        sets = var({0: {1}}, fixed_keys=False)
        maps = var({0: {"a": 1}}, fixed_keys=False)

        @action
        def step(self, is_enabled: bool):
            change(self)
            require(is_enabled)

    result = explore(Nested(), direct="on", depth=1, audit="none", auto_walks=False)
    assert result.levels == (1, 1)
    assert [(cost.direct_runs > 0, cost.tracked_runs) for cost in result.profile] == [(True, 0)]


def test_an_initial_entry_may_be_an_empty_tuple():
    class Tables(Model):
        rows: dict[str, tuple[int, ...]] = var({})

        def setup(self):
            self.rows["t"] = ()

        @action
        def fill(self):
            self.rows["t"] = (1,)

    assert explore(Tables()).states == 2
