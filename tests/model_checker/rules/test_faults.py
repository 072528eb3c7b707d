"""Faults: crashes and restarts, losses, duplicates, partitions."""

from __future__ import annotations

from itertools import combinations

import pytest

from dscheck import (
    Counter,
    Message,
    Model,
    ModelError,
    Node,
    action,
    always,
    budget,
    counter,
    durable,
    each,
    explore,
    receive,
    require,
    var,
    volatile,
)
from dscheck.checker.rules.faults import MAX_PARTITIONED_NODES, PartitionSides
from dscheck.checker.rules.runs.footprint import DISABLED
from dscheck.checker.rules.system import System
from model_checker.rules.workbench import footprint, run_search, state_after, tree


class Hello(Message): ...


class Peer(Node):
    kept: int = durable(0)
    lost: int = volatile(0)
    table: dict[Peer, int] = volatile(each(0))
    count: Counter = volatile(counter(1))
    known: set[Peer] = volatile(set())
    words: set[str] = volatile({"first"})
    diary: set[str] = durable(set())


class Peers(Model):
    peers: int = 2

    def setup(self) -> None:
        self.all_peers = self.make(Peer, type(self).peers, "p")

    @action
    def live(self, p: Peer) -> None:
        require(not p.kept)
        p.kept, p.lost = 1, 2
        p.table[p] = 3
        p.count.add(4)
        p.known.add(p)
        p.words = {"second", "third"}
        p.diary.add("it rains")

    @action
    def greet(self, p: Peer, to: Peer) -> None:
        require(p is not to and not p.kept)
        p.kept = 1
        p.send(to, Hello())

    @receive
    def on_hello(self, p: Peer, m: Hello) -> None:
        p.lost += 1


def peers(base: type[Model] = Peers, network: str = "set", **declared: object) -> Model:
    """Return the model with these budgets and this number of peers."""
    budgets = {f"{kind}_budget": budget(kind, n) for kind, n in declared.items() if kind != "peers"}
    attributes = {"peers": declared["peers"]} if "peers" in declared else {}
    return type("Faulty", (base,), {"network": network, **budgets, **attributes})()


def values(system: System, state: list[int]) -> dict[str, object]:
    return {str(place): value for place, value in system.view(state).variables()}


@pytest.mark.slow
def test_crash_resets_volatile_variables() -> None:
    system = System(peers(crash=1))
    start = values(system, system.initial[0])
    crashed = values(system, state_after(system, "live(p1)", "crash(p1)"))
    changed = {place for place, value in crashed.items() if value != start.get(place, False)}
    assert changed == {"crash_budget", "p1.kept", "p1.diary has 'it rains'"}


def test_a_crash_spends_the_budget() -> None:
    system = System(peers(crash=1))
    assert footprint(system, "crash(p2)", state_after(system, "crash(p1)")).leaf == DISABLED


def test_crash_resets_members_that_appear_after_it_was_learned() -> None:
    class Collecting(Peers):
        peers = 1

        @action
        def collect(self, p: Peer) -> None:
            require(len(p.words) < 4)
            p.words.add(f"word {len(p.words)}")

        @always
        def crash_empties(self, p: Peer) -> bool:
            return self.crash_budget == 2 or "word 3" not in p.words or len(p.words) == 4

    system, report = run_search(peers(Collecting, crash=2, peers=1))
    assert report.finding is None
    crash = tree(system, "crash(p1)")
    for steps in range(1, 4):
        state = state_after(system, *["collect(p1)"] * steps)
        state, _ = system.apply_step(crash, state, ())
        assert values(system, state) | {"crash_budget": 2} == values(system, system.initial[0])


def test_a_crashed_node_is_down_until_it_restarts() -> None:
    system = System(peers(crash=1, restart=1))
    down = state_after(system, "greet(p2, p1)", "crash(p1)")
    for label in ("live(p1)", "greet(p1, p2)", "on_hello(p1) Hello() p2->p1", "restart(p2)", "crash(p1)"):
        assert footprint(system, label, down).leaf == DISABLED, label
    assert values(system, down)["p1.up"] is False
    restarted, _ = system.apply_step(tree(system, "restart(p1)"), down, ())
    for label in ("live(p1)", "on_hello(p1) Hello() p2->p1"):
        assert footprint(system, label, restarted).leaf != DISABLED, label


def test_without_restarts_left_a_crash_is_final() -> None:
    system = System(peers(crash=2, restart=0))
    down = state_after(system, "crash(p1)")
    assert "restart(p1)" not in [instance.label() for instance in system.instances]
    assert footprint(system, "live(p1)", down).leaf == DISABLED
    assert footprint(system, "crash(p2)", down).leaf != DISABLED


def test_an_action_needs_all_its_nodes_up() -> None:
    system = System(peers(crash=1, restart=1))
    assert footprint(system, "greet(p2, p1)", state_after(system, "crash(p1)")).leaf == DISABLED


@pytest.mark.sampled(3)
@pytest.mark.parametrize("network", ["set", "bag", "fifo"])
def test_a_lost_message_is_gone(network: str) -> None:
    system = System(peers(network=network, lose=1))
    lose = "lose p1->p2" if network == "fifo" else "lose Hello() p1->p2"
    sent = state_after(system, "greet(p1, p2)")
    state, occurrence = system.apply_step(tree(system, lose), sent, ())
    assert (occurrence.label, len(occurrence.removed)) == ("lose Hello() p1->p2", 1)
    assert system.view(state).messages() == []
    assert values(system, state)["lose_budget"] == 0


@pytest.mark.slow
@pytest.mark.parametrize("network", ["set", "bag", "fifo"])
def test_a_duplicate_is_delivered_and_stays(network: str) -> None:
    system = System(peers(network=network, duplicate=1))
    duplicate = "duplicate p1->p2" if network == "fifo" else "duplicate Hello() p1->p2"
    sent = state_after(system, "greet(p1, p2)")
    state, occurrence = system.apply_step(tree(system, duplicate), sent, ())
    assert occurrence.label == "duplicate Hello() p1->p2"
    assert len(system.view(state).messages()) == 1
    assert (values(system, state)["p2.lost"], values(system, state)["duplicate_budget"]) == (1, 0)


@pytest.mark.sampled(3)
@pytest.mark.parametrize(("nodes", "bipartitions"), [(2, 1), (3, 3), (4, 7)])
def test_every_bipartition_is_one_way_to_split(nodes: int, bipartitions: int) -> None:
    class Idle(Model):
        def setup(self) -> None:
            self.make(Peer, nodes, "p")

        @action
        def rest(self) -> None:
            require(False)

    _, report = run_search(peers(Idle, partition=1))
    assert report.states == 1 + bipartitions + 1  # initial, split, and healed
    assert report.transitions == 2 * bipartitions


@pytest.mark.sampled(9)
@pytest.mark.parametrize("nodes", range(1, 8))
def test_sides_are_ordered_by_size(nodes: int) -> None:
    model = peers(peers=nodes)
    first, *others = model.all_peers
    expected = [
        {first, *companions} for size in range(len(others)) for companions in combinations(others, size)
    ]
    assert list(PartitionSides(model.all_peers)) == expected


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize("nodes", [MAX_PARTITIONED_NODES + 1, 40])
def test_rejects_partitioning_too_many_nodes(nodes: int) -> None:
    with pytest.raises(ModelError, match=f"too many ways to split {nodes} nodes"):
        explore(peers(peers=nodes, partition=1))


def test_messages_wait_behind_a_partition() -> None:
    system = System(peers(peers=3, partition=1))
    sent = state_after(system, "greet(p1, p2)", "greet(p2, p3)")
    split, occurrence = system.apply_step(tree(system, "partition()"), sent, [0])
    assert occurrence.chosen == (frozenset({system.model.all_peers[0]}),)
    assert footprint(system, "on_hello(p2) Hello() p1->p2", split).leaf == DISABLED
    assert footprint(system, "on_hello(p3) Hello() p2->p3", split).leaf != DISABLED
    healed, _ = system.apply_step(tree(system, "heal()"), split, ())
    assert footprint(system, "on_hello(p2) Hello() p1->p2", healed).leaf != DISABLED
    assert footprint(system, "partition()", healed).leaf == DISABLED


@pytest.mark.slow
def test_delivery_observes_only_whether_the_partition_cuts_it() -> None:
    system, _ = run_search(peers(peers=4, partition=1))
    delivery = tree(system, "on_hello(p2) Hello() p1->p2")
    refused = [path for path, leaf in system.rules.footprints(delivery) if leaf == DISABLED]
    assert len(refused) == 2  # not in flight, or cut off


def test_a_fault_without_budget_has_no_instances() -> None:
    system, _ = run_search(peers(crash=0, lose=0, duplicate=0, partition=0))
    assert {instance.kind for instance in system.instances} == {"action", "receive"}


def test_budgets_can_be_read() -> None:
    class Cautious(Model):
        crashes: int = budget("crash", 1)
        late: bool = var(False)

        def setup(self) -> None:
            self.make(Peer, 1, "p")

        @action
        def notice(self) -> None:
            require(self.crashes == 0)
            self.late = True

    _, report = run_search(Cautious())
    assert report.states == 3
