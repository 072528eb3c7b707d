"""A method that depends on the order of a set is found with its line, and no other method is."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from textwrap import dedent, indent

import pytest

from dscheck import Verdict, explore, prove
from dscheck.checker.catalogue import load_class
from dscheck.checker.rules.system import System
from dscheck.common.errors import HiddenState
from support.doubts import name_doubts
from support.set_orders import recording_dependences

pytestmark = pytest.mark.slow

TEMPLATE = """
import collections, heapq, json, operator, statistics
from collections import deque
from dataclasses import dataclass, field
from functools import partial, reduce
from itertools import chain, islice, starmap
from typing import Literal

from dscheck.checker.notation import *

Name = Literal["a", "b", "c"]
NAMES = frozenset("abc")


@dataclass
class Group:
    members: set = field(default_factory=set)

    @property
    def head(self):
        return next(iter(self.__others()), None)  # head

    def __others(self):
        return self.members - {{"c"}}


@dataclass
class Ring(Group):
    def __iter__(self):
        yield from self.members  # ring


class Route(list):
    pass


class Worker:
    def __init__(self, name):
        self.name = name

    def __hash__(self):  # by its address, the order would differ between runs, which may be refused
        return ord(self.name)


class Pool:
    def __init__(self):
        self.idle, self.busy = {{Worker("a"), Worker("b")}}, []

    def acquire(self):
        self.busy.append(self.idle.pop())  # pool


def first(items):
    for item in items:  # first
        return item


class Hello(Message):
    names: object


class Peer(Node):
    pass


class Subject(Model):
    network = {network!r}
    finite: set[Name] = var(set())
    open: set[str] = var(set())
    frozen: frozenset[str] = var(frozenset())
    table: dict[bool, set[str]] = var(each(set()))
    nested: dict = var({{}})
    group: Group = var(Group())
    ring: Ring = var(Ring())
    pool: object = var(None)
    log: list = var([])
    counts: dict = var({{}})
    result: object = var(None)
    is_done: bool = var(False)

    def setup(self):
        self.p, self.q = self.make(Peer, 2, "p")
        self.constant = set("abc")

    @action
    def add(self, name: Name):
        require(not self.is_done)
        {add}

    @action
    def use(self):
        require(not self.is_done)
        self.is_done = True
{use}

    @receive
    def on_hello(self, peer: Peer, m: Hello):
{handler}

    @always
    def is_typed(self):
        return self.is_done in (True, False)

{members}
"""
ADDITIONS = {
    "finite": "self.finite.add(name)",
    "open": "self.open.add(name)",
    "frozen": "self.frozen |= {name}",
    "table[True]": "self.table[True].add(name)",
    "nested.get(0, ())": "self.nested.setdefault(0, set()).add(name)",
    "group": "self.group.members.add(name)",
    "ring": "self.ring.members.add(name)",
}


def write_model(folder: Path, use="pass", *, handler="pass", members="", network="set"):
    """Write a model whose action `add` fills the sets that the other parts name."""
    named = [line for name, line in ADDITIONS.items() if f"self.{name}" in use + members]
    text = TEMPLATE.format(
        add="; ".join(named) or "pass",
        use=indent(use, " " * 8),
        handler=indent(handler, " " * 8),
        members=indent(dedent(members), " " * 4),
        network=network,
    )
    (path := folder / "subject.py").write_text(text)
    return load_class(path, "Subject")()


def search(folder: Path, model, check=explore, **options) -> list[tuple[str, str]]:
    """Return the method and the text of the line of each dependence."""
    with recording_dependences() as found:
        check(model, **options)
    lines = (folder / "subject.py").read_text().splitlines()
    return [(method, lines[site.line - 1].strip()) for site, method in sorted(found)]


def list_order_doubts(result) -> list[str]:
    return [name for name in name_doubts(result) if name.startswith("set-order")]


PICK = "self.result = next(iter(self.finite), None)"


def test_a_dependence_is_searched_and_the_code_is_restored(tmp_path):
    model = write_model(tmp_path, PICK)
    code = type(model).use.__code__
    result, unaudited = explore(model), explore(model, audit="none")
    assert (list_order_doubts(result), result.account.left_out) == ([], ())
    assert (unaudited.states, result.states) == (16, 21)
    assert type(model).use.__code__ is code


@pytest.mark.sampled(ci=6)
@pytest.mark.parametrize(
    "use",
    [
        "self.result = next(iter(self.finite - {'c'}), None)",
        "self.result = next(iter(self.open), None)",
        "self.result = next(iter(self.frozen), None)",
        "self.result = next(iter(self.table[True]), None)",
        "self.result = next(iter(self.nested.get(0, ())), None)",
        "self.result = next(iter(self.group.members), None)",
        "self.result = next(iter(NAMES))",
        "self.result = next(iter(self.constant))",
        "self.result = next(iter({'a': 1, 'b': 2}.keys() - ()))",
        "self.result = next(iter({port for port in (8000, 8008)}))",
        "self.result = next((name for name in self.finite if name != 'a'), None)",
        "self.result = self.finite.pop() if self.finite else None",
        "self.result = set(self.open).pop() if self.open else None",
        "self.result = self.group.members.pop() if self.group.members else None",
        "self.result = list(self.finite)[:1]",
        "self.result = len(self.finite) == 3 and list(self.finite)[0] == 'b'",
        "self.result = max(self.finite, key=len, default=None)",
        "self.result = sorted(self.open, key=len)",
        "self.result = ','.join(self.open)",
        "self.result = [*self.frozen]",
        "self.result, *_ = self.finite or 'x'",
        "self.result = [x for x, _ in [frozenset('ab')]]",
        "self.result = tuple(islice(self.finite, 1))",
        "self.result = reduce(str.__add__, self.open, '')",
        "self.result = list(chain.from_iterable([self.open]))",
        "self.result = list(map(tuple, [self.frozen]))",
        "self.result = {name: n for n, name in enumerate(self.open)}",
        "self.result = deque(self.open)",
        "self.result = json.dumps({'names': self.frozen}, default=list)",
        "self.result = any(self.log.append(name) is None for name in self.finite)",
        "self.log.extend(self.finite)",
        "self.log += self.open",
        "for name in self.finite: self.log.append(name)",
        "for name in self.open: self.result = name; break",
        "assert next(iter(self.finite), 'a') == min(self.finite, default='a')",
        "require(next(iter(self.finite), 'a') == 'a')",
        "self.result = list(islice(Group(set('ab')).members, 1))",
        "heapq.heappush(self.log, next(iter(self.finite), 'a'))",
        "self.result = deque(iterable=self.finite)",
        "self.result = heapq.nsmallest(1, iterable=self.frozen, key=len)",
        "self.result = partial(list, self.finite)()",
        "self.result = partial(','.join)(self.open)",
        "self.result = list(starmap(lambda *names: names, [self.frozen]))",
        "self.result = max([self.frozen, {'b'}], key=tuple) == {'b'}",
        "self.result = int.from_bytes({ord(name) for name in self.finite})",
        "tally = collections.Counter(); tally.update(self.finite); self.result = list(tally)",
        "_, [*self.result] = 1, self.frozen",
        "self.result = [names for *_, [*names] in [(1, 2, self.finite)]]",
    ],
)
def test_a_step_that_shows_the_order_is_named(tmp_path, use):
    assert search(tmp_path, write_model(tmp_path, use)) == [("use", use)]


@pytest.mark.sampled(ci=6)
@pytest.mark.parametrize(
    "use",
    [
        "self.result = choose(list(self.finite))",
        "self.result = choose(self.finite - {'a'})",
        "self.result = sum(map(ord, self.open))",
        "self.result = any(name.islower() for name in self.frozen)",
        "self.result = sorted(self.finite), min(self.finite, default=0)",
        "self.result = max(self.finite, key=ord, default=None)",
        "self.result = max(self.frozen, NAMES, key=len)",
        "self.result = all(x == y for x, y in zip(self.finite, self.finite))",
        "self.result = dict(zip(self.frozen, [name.upper() for name in self.frozen]))",
        "self.result = next(iter(self.finite)) if len(self.finite) == 1 else None",
        "self.result = 0\nwhile self.finite: self.result += ord(self.finite.pop())",
        "self.result = len(list({first, len, object()}))",
        "self.result = dict(iterable=self.frozen)",
        "self.open.update(self.finite)",
        "self.result = json.dumps({'names': self.frozen}, default=sorted)",
        "self.result = json.dumps(sorted(self.finite))",
        "self.result = statistics.mode([len(self.finite)])",
        "(_, _), self.result = 'ab', self.frozen",
        "self.result = list(self.group.members) == list(self.group.members)",
        "self.nested = {0: {name: 1 for name in self.finite}}",
        "for name in self.finite: self.counts[name] = 1",
        "for name in self.open: self.p.send(self.q, Hello(names=name))",
        "for name in self.finite:\n    if choose((True, False)): self.open.add(name)",
    ],
)
def test_a_step_whose_outcome_is_the_same_in_any_order_is_not(tmp_path, use):
    with recording_dependences() as found:
        result = explore(write_model(tmp_path, use))
    assert (found, list_order_doubts(result), result.account.left_out) == (set(), [], ())


@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize(
    "use",
    [
        "self.result = statistics.multimode(self.finite)",
        "self.result = operator.indexOf(self.finite, 'a') if 'a' in self.finite else 0",
        "self.result = Route(self.open)[:1]",
        "self.result = [*self.log] = self.frozen",
    ],
)
def test_a_set_in_code_whose_order_cannot_be_selected_is_a_doubt(tmp_path, use):
    assert list_order_doubts(explore(write_model(tmp_path, use))) == ["set-order:use"]


@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize(
    ("use", "comment"),
    [
        ("self.result = self.group.head", "# head"),
        ("self.result = first(self.finite)", "# first"),
        ("self.result = list(self.ring)", "# ring"),
        ("for name in self.open: self.counts[name] = 1\nself.result = list(self.open)  # second", "# second"),
    ],
)
def test_the_line_is_where_the_order_matters(tmp_path, use, comment):
    [(method, line)] = search(tmp_path, write_model(tmp_path, use))
    assert method == "use"
    assert line.endswith(comment)


def test_a_stored_object_may_depend_on_a_set_of_objects(tmp_path):
    members = """
        @action
        def acquire(self):
            require(self.pool is not None and not self.pool.busy)
            self.pool.acquire()
    """
    [(method, line)] = search(tmp_path, write_model(tmp_path, "self.pool = Pool()", members=members))
    assert (method, line[-6:]) == ("acquire", "# pool")


@pytest.mark.exhaustive
def test_an_error_for_differing_runs_names_a_set_that_may_cause_it(tmp_path, monkeypatch):
    def fail(*_):  # with a set of objects, that depends on their addresses
        raise HiddenState("use() had a different outcome")

    monkeypatch.setattr(System, "audit", fail)
    with pytest.raises(
        HiddenState, match=r"different outcome. The cause may be that use \(subject.py, line \d+\)"
    ):
        explore(write_model(tmp_path, PICK))


@pytest.mark.exhaustive
def test_a_fifo_channel_shows_the_order_of_sending(tmp_path):
    use = "for name in self.finite: self.p.send(self.q, Hello(names=name))"
    assert search(tmp_path, write_model(tmp_path, use, network="fifo")) == [("use", use)]


@pytest.mark.parametrize(("names", "network"), [("set('ab')", "set"), ("frozenset('ab')", "fifo")])
def test_a_handler_may_depend_on_a_set_in_its_message(tmp_path, names, network):
    handler = "self.result = next(iter(m.names))"
    model = write_model(
        tmp_path, f"self.p.send(self.q, Hello(names={names}))", handler=handler, network=network
    )
    assert search(tmp_path, model) == [("on_hello", handler)]


@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize(
    ("decorator", "result"),
    [
        ("always", "list(self.finite) == sorted(self.finite)"),
        ("always", "list(self.finite) == list(self.open)"),
        ("sometimes", "list(self.finite) == ['b', 'a']"),
        ("every_step", "before(lambda: list(self.finite)) != ['b', 'a']"),
        (
            "temporal",
            "always(lambda: self.is_done is not None) & always(lambda: [*self.finite] != ['b', 'a'])",
        ),
    ],
)
def test_a_property_may_depend_on_the_order(tmp_path, decorator, result):
    model = write_model(tmp_path, members=f"@{decorator}\ndef checked(self):\n    return {result}")
    assert search(tmp_path, model) == [("checked", f"return {result}")]
    result = explore(model)
    assert result.exit_code == (1 if decorator == "sometimes" else 3)
    assert "depends on the order of a set" in str(result)


@pytest.mark.parametrize(("wrong", "expected"), [("len(self.finite) == 2", 1), ("True", 0)])
def test_a_counterexample_has_a_note_only_if_it_depends_on_the_order(tmp_path, wrong, expected):
    members = f"@always\ndef checked(self):\n    return not (self.result == 'a' and {wrong})"
    result = explore(write_model(tmp_path, PICK, members=members), deadlock=False)
    assert result.verdict is Verdict.VIOLATED
    assert sum("depends on the order of a set" in note for note in result.notes) == expected


@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize(
    "options",
    [
        {"direct": "on"},
        {"direct": "off", "workers": 2},
        {"engine": "symbolic"},
        {"walks": 20},
        {"audit": "all"},
    ],
    ids=str,
)
def test_every_kind_of_search_finds_the_dependence(tmp_path, options):
    assert search(tmp_path, write_model(tmp_path, PICK), **options) == [("use", PICK)]


@pytest.mark.exhaustive
def test_concurrent_searches_of_one_class_all_try_the_other_orders(tmp_path):
    cls = type(write_model(tmp_path, PICK))
    with ThreadPoolExecutor(3) as threads:
        assert list(threads.map(lambda _: explore(cls()).states, range(6))) == [21] * 6


def test_a_proof_finds_the_dependence(tmp_path):
    assert search(tmp_path, write_model(tmp_path, PICK), prove, infer=False) == [("use", PICK)]


@pytest.mark.exhaustive
def test_a_model_with_shared_containers_is_audited(tmp_path):
    members = """
        @action
        def share(self):
            require(not self.is_done and not self.nested)
            self.nested[0] = self.nested[1] = self.group.members
    """
    use = "self.result = next(iter(self.nested.get(1, ())), None)"
    assert search(tmp_path, write_model(tmp_path, use, members=members)) == [("use", use)]


@pytest.mark.exhaustive
def test_a_set_has_the_same_order_before_and_after_a_step_that_leaves_it_alone(tmp_path):
    members = """
        @every_step
        def keeps_members(self):
            old, new = before(lambda: list(self.group.members)), list(self.group.members)
            return len(old) != len(new) or old == new
    """
    assert search(tmp_path, write_model(tmp_path, members=members)) == []


def test_a_dict_in_a_value_hands_the_order_of_a_set_on_to_a_later_step(tmp_path):
    members = """
        @action
        def pick(self):
            require(self.nested)
            self.result = next(iter(self.nested[0]), None)
    """
    use = "self.nested[0] = {name: 1 for name in self.finite}"
    assert search(tmp_path, write_model(tmp_path, use, members=members)) == [("use", use)]
