"""`copy` and `deepcopy` of nodes and models, and sets as members of sets, in tracked and direct runs."""

from __future__ import annotations

from collections.abc import Callable
from copy import copy, deepcopy
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

import pytest

from dscheck import (
    Counter,
    Message,
    Model,
    ModelError,
    Node,
    Verdict,
    action,
    always,
    counter,
    each,
    explore,
    receive,
    require,
    var,
)
from model_checker.search.test_checkpoint import mark_as_earlier_release
from support.doubts import decide_without_coverage, list_doubts


class Server(Node):
    term: int = var(0)
    votes: set[Server] = var(set())
    log: list[Server] = var([])
    acks: Counter = var(counter(0))
    next: dict[Server, int] = var(each(0))
    leader: Any = var(None)

    def is_new(self) -> bool:
        return self.term == 0


class Hello(Message):
    about: Server


@dataclass(frozen=True)
class Lease:
    owner: Server


class Cluster(Model):
    done: bool = var(False)
    passed: bool = var(True)
    agreed: set[frozenset[Server]] = var(set())
    check: Callable[[Any, Server], bool]

    def setup(self) -> None:
        self.servers = self.make(Server, 2, "s")
        self.quorums = {frozenset(self.servers[:1])}

    @action
    def step(self) -> None:
        require(not self.done)
        self.done, self.passed = True, type(self).check(self, self.servers[0])

    @receive
    def on_hello(self, s: Server, m: Hello) -> None:
        self.passed = m.src is m.about is s is self.servers[0]

    @always
    def passes(self) -> bool:
        s = self.servers[0]
        stored = [*s.votes, *s.log, *([s.leader.owner] if s.leader else [])]
        return self.passed and all(node is s for node in stored)


def change(s: Server) -> None:
    s.term, s.acks = 1, s.acks + 1
    s.votes.add(s)
    s.log.append(s)
    s.next[s] = 1


def deep_copy_keeps_everything(_: Cluster, s: Server) -> bool:
    old = deepcopy(s)
    change(s)
    return old.is_new() and not (old.votes or old.log or old.acks or old.next[s]) and not s.is_new()


def shallow_copy_shares_containers(_: Cluster, s: Server) -> bool:
    old = copy(s)
    change(s)
    return (old.term, old.acks, old.votes, old.log, old.next[s]) == (0, 0, {s}, [s], 1)


def changes_of_a_copy_stay_there(_: Cluster, s: Server) -> bool:
    trial = deepcopy(s)
    change(trial)
    return deepcopy(trial).term == 1 and s.is_new() and not s.votes


def lists_and_dicts_of_nodes_are_copied(m: Cluster, s: Server) -> bool:
    copies = deepcopy(m.servers)[0], deepcopy({"first": s})["first"], deepcopy((s,))[0]
    change(s)
    return all(old.is_new() for old in copies)


def elsewhere_a_node_is_a_name(_: Cluster, s: Server) -> bool:
    names = (
        deepcopy(Lease(s)).owner,
        *deepcopy({s: 1}),
        *deepcopy({s}),
        asdict(Lease(s))["owner"],
        copy([s])[0],
    )
    return all(name is s for name in names)


def a_copy_stands_for_its_node(m: Cluster, s: Server) -> bool:
    old = deepcopy(s)
    s.votes.add(old)
    s.log.append(old)
    s.leader = Lease(old)
    old.send(old, Hello(about=old))
    return old == s and old is not s and old in s.votes and s.next[old] == 0 and old.peers == m.servers[1:]


def a_set_finds_the_equal_frozenset(m: Cluster, s: Server) -> bool:
    was_quorum = s.votes in m.quorums
    s.votes.add(s)
    m.agreed.add(frozenset(s.votes))
    found = s.votes in m.quorums and s.votes in m.agreed and {s} in m.agreed
    m.agreed.remove(s.votes)  # type: ignore[arg-type]
    return found and not was_quorum and s.votes not in m.agreed


def run(check: Callable[[Any, Server], object], direct: Any) -> Any:
    return explore(type("Checked", (Cluster,), {"check": check})(), direct=direct)


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize("direct", ["on", "off"])
@pytest.mark.parametrize(
    "check",
    [
        deep_copy_keeps_everything,
        shallow_copy_shares_containers,
        changes_of_a_copy_stay_there,
        lists_and_dicts_of_nodes_are_copied,
        elsewhere_a_node_is_a_name,
        a_copy_stands_for_its_node,
        a_set_finds_the_equal_frozenset,
    ],
)
def test_as_in_python(check: Callable[[Any, Server], bool], direct: str) -> None:
    result = run(check, direct)
    assert (result.stop, result.finding) == ("exhausted", None), result


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize("direct", ["on", "off"])
@pytest.mark.parametrize("passes", [True, False])
@pytest.mark.parametrize(
    ("store", "name"),
    [
        (lambda s: setattr(s, "leader", Lease(deepcopy(s))), "Server.leader"),
        (lambda s: setattr(s, "log", deepcopy([s])), "Server.log"),
        (lambda s: s.log.append(copy(s)), "Server.log"),
        (lambda s: s.log.extend([copy(s)]), "Server.log"),
        (lambda s: s.votes.add(deepcopy(s)), "Server.votes"),
        (lambda s: s.send(s, Hello(about=deepcopy(s))), "Hello"),
    ],
)
def test_a_stored_copy_is_a_doubt(store: Any, name: str, passes: bool, direct: str) -> None:
    result = run(lambda _, s: store(s) or passes, direct)
    assert result.verdict is (Verdict.UNDECIDED if passes else Verdict.VIOLATED)
    [text] = [text for text in (list_doubts(result) if passes else result.notes) if "copy" in text]
    assert text.startswith(f"a copy of a node is stored in {name},")


class ReadsStoredCopy(Cluster):
    def check(self, s: Server) -> bool:
        s.leader, s.term = deepcopy(s), 1
        return s.leader.term == 0


class LoopsOverStoredCopies(Cluster):
    def check(self, s: Server) -> bool:
        s.log.append(deepcopy(s))
        s.term = 1
        return all(old.term == 0 for old in s.log)


class ReadsSentCopy(Cluster):
    def check(self, s: Server) -> bool:
        s.send(s, Hello(about=deepcopy(s)))
        s.term = 1
        return True

    @receive
    def on_hello(self, s: Server, m: Hello) -> None:
        self.passed = m.src.term == 1 and m.about.term == 0


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    ("model", "read"),
    [
        (ReadsStoredCopy, "s.leader.term"),
        (LoopsOverStoredCopies, "old.term"),
        (ReadsSentCopy, "m.about.term"),
    ],
)
def test_a_read_through_a_stored_copy_is_refused(model: type[Model], read: str) -> None:
    with pytest.raises(ModelError, match=f"`{read}` reads a stored copy"):
        explore(model())


def test_a_copy_that_is_not_stored_is_no_doubt() -> None:
    def check(_: Cluster, s: Server) -> bool:
        old = deepcopy(s)
        change(s)
        s.term = old.term
        old.send(old, Hello(about=s))
        return old in s.votes and old in s.log and s.log == [old]

    result = run(check, "off")
    assert decide_without_coverage(result) is Verdict.HOLDS


def a_copy_is_only_a_name(_: Cluster, s: Server) -> bool:
    s.leader = Lease(deepcopy(s))
    return True


def a_copy_is_read_before_its_node_changes(_: Cluster, s: Server) -> bool:
    old = deepcopy(s)
    s.term = old.term + len(old.votes) + 1
    return s.term == 1


def a_container_of_a_copy_is_read_after_a_change(_: Cluster, s: Server) -> bool:
    votes = deepcopy(s).votes
    s.votes.add(s)
    return not votes


def a_variable_of_a_copy_is_assigned(_: Cluster, s: Server) -> bool:
    copy(s).term = 1
    return s.term == 0


@pytest.mark.sampled(6)
@pytest.mark.parametrize(
    "check",
    [
        a_copy_is_only_a_name,
        a_copy_is_read_before_its_node_changes,
        deep_copy_keeps_everything,
        a_container_of_a_copy_is_read_after_a_change,
        a_variable_of_a_copy_is_assigned,
    ],
)
def test_a_checkpoint_from_before_nodes_were_copied_gives_the_states_of_a_new_search(
    check: Any, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    model, options = type("Checked", (Cluster,), {"check": check}), {"properties": (), "coverage": True}
    with monkeypatch.context() as patch:
        patch.setattr("dscheck.checker.notation.nodes.copy_node", lambda node, *_, **__: node)
        explore(model(), checkpoint=tmp_path, **options)
    mark_as_earlier_release(tmp_path)
    expected = explore(model(), **options).coverage.values
    assert explore(model(), checkpoint=tmp_path, **options).coverage.values == expected


@pytest.mark.sampled(6)
@pytest.mark.parametrize("direct", ["on", "off"])
@pytest.mark.parametrize("check", [lambda m, _: copy(m), lambda m, _: deepcopy([m])])
def test_a_model_cannot_be_copied(check: Any, direct: str) -> None:
    with pytest.raises(ModelError, match="a model cannot be copied"):
        run(check, direct)


@pytest.mark.slow
@pytest.mark.parametrize("direct", ["on", "off"])
def test_a_set_is_not_hashable(direct: str) -> None:
    assert "unhashable type: 'set'; write frozenset" in str(run(lambda _, s: {s.votes}, direct))
