"""Loops over tracked collections observe only the elements that can pass their condition."""

from __future__ import annotations

from enum import StrEnum
from pathlib import Path
from typing import Any, NewType

import pytest

from dscheck import Model, Node, Verdict, action, always, counted, explore, lemma, prove, require, var
from dscheck.checker.rules.filters import loops

TEMPLATE = """
from dataclasses import dataclass
from typing import NamedTuple
from dscheck.checker.notation import *

class Pair(NamedTuple):
    kind: str
    n: int

@dataclass(frozen=True)
class Record:
    kind: str
    n: int

class Note(Message):
    n: int

class Peer(Node): ...

class Six(Model):
    wanted: int = var(0)
    pairs_: set[Pair] = var(set())
    records: set[Record] = var(set())
    digits: set[range(6)] = var(set())
    table: dict[range(6), int] = var(each(0))

    def setup(self):
        [self.peer] = self.make(Peer, 1, "p")

    @action
    def add(self, n: range(6)):
        self.pairs_.add(Pair("a", n))
        self.records.add(Record("a", n))
        self.digits.add(n)
        self.table[n] = n + 1
        self.peer.send(self.peer, Note(n=n))

    @receive
    def ignore(self, p: Peer, m: Note):
        require(False)

    @counted
    def probe(self):
        k, few = 0, {{0}}
        {body}
"""
UNFILTERED_CALLS = 2**6


def load(file: Path) -> Any:
    names = {"__name__": __name__}
    exec(compile(file.read_text(), file, "exec", dont_inherit=True), names)
    return names["Six"]


def count_calls(body: str, folder: Path) -> int:
    """Search the subsets of six elements, of which `body` must accept the half with the first."""
    file = folder / "six.py"
    file.write_text(TEMPLATE.format(body=body.replace("\n", "\n" + 8 * " ")))
    result = explore(load(file)(), workers=1, audit="all")
    assert (result.states, result.counts) == (64, {"probe": 32})
    return result.python_calls


@pytest.mark.sampled(3, ci=7)
@pytest.mark.parametrize(
    "body",
    [
        'return bool([m for m in self.pairs_ if m[0] == "a" and m[1] == k])',
        "return bool({kind for kind, n in self.pairs_ if n in few})",
        "return bool({m: 1 for m in self.records if m.n == self.wanted})",
        "return any(isinstance(m, Record) and m.n < k + 1 for m in self.records)",
        "return not all(m.n != k or print is None for m in self.pairs_)",
        "return any([m.n == 0 for m in self.pairs_])",
        "return sum(m.n == 0 for m in self.pairs_) == 1",
        "return any(a.n == 0 and any(b.n == a.n for b in self.records) for a in self.pairs_)",
        "return bool([n for n in self.digits if n == k])",
        "return bool([v for n, v in self.table.items() if n == k and v])",
        "return bool([m for m in self.in_flight(Note) if m.n == k])",
        "for m in self.pairs_:\n    if m.n == k:\n        return True\nreturn False",
        "for m in self.pairs_:\n    if m.n:\n        continue\n    return True\nreturn False",
        "return bool([m for m in self.pairs_ if m.n == k and sum((n for n in few if m), 1)])",
        "return bool([m for m in self.pairs_ if m.n == k and list(zip(m for _ in few))])",
        "rest = (m for m in few)\nfor m in self.pairs_:\n    if m.n == k:\n        return True\nreturn False",
    ],
)
def test_only_matching_elements_are_observed(body: str, tmp_path: Path) -> None:
    assert count_calls(body, tmp_path) <= 20


@pytest.mark.slow
def test_values_of_a_table_are_observed_by_whether_they_match(tmp_path: Path) -> None:
    assert count_calls("return sum(1 for v in self.table.values() if v == 1) == 1", tmp_path) <= 20


@pytest.mark.slow
@pytest.mark.parametrize(
    "body",
    [
        "return any({m.n == 0 for m in self.pairs_})",
        "return bool([i for i, m in enumerate(self.pairs_) if m.n == 0])",
        "return bool([m for m in self.pairs_ if abs(m.n) == 0])",
        "return bool([zip(m for _ in few) for m in self.pairs_ if m.n == 0])",
        "return bool([max((m for _ in few), (), key=bool) for m in self.pairs_ if m.n == 0])",
        "return bool([lambda: m for m in self.pairs_ if m.n == 0])",
        "m = 0\nfor m in self.pairs_:\n    if m.n == 0:\n        k = 1\nreturn m != 0 and k == 1",
    ],
)
def test_other_loops_observe_everything(body: str, tmp_path: Path) -> None:
    assert count_calls(body, tmp_path) >= UNFILTERED_CALLS


@pytest.mark.slow
def test_loop_with_too_many_filters_observes_everything(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(loops, "MAX_FILTERS", 1)
    body = "return [bool([m for m in self.pairs_ if m.n == n]) for n in (1, 0)][1]"
    assert count_calls(body, tmp_path) >= UNFILTERED_CALLS


@pytest.mark.slow
@pytest.mark.parametrize(("old", "new"), [("m.n == 0", "m.n == 1"), ("not any(", "not all(")])
def test_source_that_changed_after_loading_is_not_trusted(old: str, new: str, tmp_path: Path) -> None:
    file = tmp_path / "six.py"
    text = TEMPLATE.format(body="return not any(m.n == 0 for m in self.pairs_)")
    file.write_text(text)
    model = load(file)
    file.write_text(text.replace(old, new))
    assert explore(model(), workers=1).counts == {"probe": 32}


@pytest.mark.slow
def test_a_checkpoint_resumes_with_filters(tmp_path: Path) -> None:
    file, folder = tmp_path / "six.py", tmp_path / "saved"
    file.write_text(TEMPLATE.format(body="return any(m.n == 0 for m in self.pairs_)"))
    model = load(file)
    explore(model(), checkpoint=folder, states=30)
    resumed = explore(model(), checkpoint=folder)
    assert resumed.counts == {"probe": 32}
    assert resumed.python_calls <= 20


Value = NewType("Value", str)


class Voter(Node): ...


class Ballots(Model):
    votes: set[tuple[Any, ...]] = var(set())

    def setup(self) -> None:
        self.voters = self.make(Voter, 3, "v")
        self.domain(Value, ["x", "y"])

    @action
    def vote(self, voter: Voter, value: Value) -> None:
        require(not any(m[0] is voter for m in self.votes))
        self.votes.add((voter, value))

    @lemma
    def once(self, voter: Voter) -> bool:
        return sum(m[0] is voter for m in self.votes) <= 1

    @always
    def one_majority(self) -> bool:
        counts = [len([m for m in self.votes if m[1] == "x"]), len([m for m in self.votes if m[1] == "y"])]
        return min(counts) < 2


class Ordered(Ballots):
    def vote(self, voter: Voter, value: Value) -> None:
        require(not any(m[0] <= voter <= m[0] for m in self.votes))
        self.votes.add((voter, value))


@pytest.mark.slow
@pytest.mark.parametrize("model", [Ballots, Ordered])
def test_filters_keep_the_symmetry_of_nodes_and_strings(model: type[Model]) -> None:
    result = explore(model(), symmetry="on", audit="all")
    assert result.symmetry is not None
    assert (result.verdict, result.states, result.symmetry.visited) == (Verdict.HOLDS, 27, 6)


class Letter(StrEnum):
    X = "x"


class Lopsided(Ballots):
    """Compares the members of a symmetric domain with a value that no permutation moves."""

    @always
    def few_for_x(self) -> bool:
        return sum(m[1] == Letter.X for m in self.votes) < 4


def test_asymmetric_filter_ends_the_reduction(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("dscheck.checker.search.reduction.symmetry.AUTO_THRESHOLD_STATES", 1)
    result = explore(Lopsided())
    assert result.symmetry is not None
    assert (result.verdict, result.states) == (Verdict.HOLDS, 27)
    assert result.symmetry.refused == ("a loop over votes has an asymmetric condition",)


@pytest.mark.slow
def test_proof_covers_the_members_that_a_filter_skips() -> None:
    assert prove(Ballots()).verdict is Verdict.HOLDS
    assert prove(type("WithoutLemma", (Ballots,), {"once": None})(), infer=False).stop == "gap"


class Digits(Model):
    digits: set[range(3)] = var(set())

    @action
    def add(self, n: range(3)) -> None:
        self.digits.add(n)


def test_loops_at_the_same_offset_of_two_functions_keep_their_own_conditions() -> None:
    class Alike(Digits):
        @counted
        def has_zero(self) -> bool:
            return any(n == 0 for n in self.digits)

        @counted
        def has_more(self) -> bool:
            return any(n > 0 for n in self.digits)

    assert explore(Alike(), workers=1, direct="off").counts == {"has_zero": 4, "has_more": 6}


def test_a_condition_may_read_an_item_that_the_loop_changes() -> None:
    class Consecutive(Digits):
        @counted
        def starts_with_two_digits(self) -> bool:
            wanted = [0]
            for n in self.digits:
                if n == wanted[0]:
                    wanted[0] += 1
            return wanted[0] >= 2

    assert explore(Consecutive(), workers=1, direct="off").counts == {"starts_with_two_digits": 2}


@pytest.mark.sampled(4)
@pytest.mark.parametrize(("extra", "count"), [((), 4), ((1,), 6), ({0: 1}, 6), ("x", 4)])
def test_a_condition_may_guard_an_index(extra: Any, count: int) -> None:
    class Guarded(Digits):
        @counted
        def has_wanted(self) -> bool:
            return any(n == 0 or (len(extra) > 0 and n == extra[0]) for n in self.digits)

    assert explore(Guarded(), workers=1, direct="off").counts == {"has_wanted": count}
