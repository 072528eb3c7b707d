"""A search that switches to machine code has the result of one that does not."""

from typing import Literal

import pytest

from dscheck import (
    Message,
    Model,
    ModelError,
    Node,
    Verdict,
    action,
    always,
    bound,
    budget,
    choose,
    ends,
    every_step,
    explore,
    param,
    receive,
    require,
    sometimes,
    var,
    volatile,
)
from dscheck.checker.rules.native import library
from dscheck.checker.search import native, native_switch
from dscheck.checker.search.native_switch import NativeSwitch
from dscheck.checker.search.request import model_class

pytestmark = pytest.mark.slow


@pytest.fixture
def search(monkeypatch):
    """Return a function like `explore`, which switches after the first level."""

    def search(model, **options):
        with monkeypatch.context() as patch:
            patch.setattr(native_switch, "FIRST_PAUSE_STATES", 2)
            patch.setattr(NativeSwitch, "_would_pay", lambda *_: True)
            return explore(model, **options)

    return search


def summarize(result):
    if result.finding is not None:
        return result.sentence(), result.finding.kind
    counts = result.states, result.transitions, result.levels, result.depth, result.frontier, result.pruned
    goals = [(goal.name, goal.reached, goal.depth) for goal in result.goals]
    doubts = sorted(doubt.name for doubt in result.account.doubts)
    return result.sentence(), counts, dict(result.actions), result.terminal_states, goals, doubts


def assert_agreement(search, create, **options):
    result = search(create(), **options)
    assert (result.has_machine_code, result.machine_code_obstacle) == (True, "")
    assert summarize(result) == summarize(explore(create(), **options))
    return result


class Counting(Model):
    limit: int = param(6)
    total: int = var(0)
    seen: set[int] = var(set())
    log: list[int] = var([])

    @action
    def add(self):
        require(self.total < self.limit)
        self.total += (amount := choose([1, 2]))
        self.seen.add(amount)
        self.log.append(amount)

    @always
    def is_sum(self):
        return sum(self.log) == self.total

    @sometimes
    def has_both(self):
        return len(self.seen) == 2


class Violated(Counting):
    @always
    def is_small(self):
        return self.log[-3:] != [2, 1, 2]


class Bounded(Counting):
    @bound
    def is_short(self):
        return len(self.log) < 4


class Stuck(Counting):
    @ends
    def is_exact(self):
        return self.total == self.limit


class Vacuous(Counting):
    @always
    def reads_nothing(self):
        return self.limit > 0


class Misannotated(Counting):
    phase: Literal["early", "late"] = var("early")

    @action
    def finish(self):
        require(self.total >= self.limit)
        self.phase = "laet"


class Unreached(Counting):
    @sometimes
    def has_three(self):
        return 3 in self.seen


@pytest.mark.parametrize(
    ("cls", "verdict"),
    [
        *((Counting, Verdict.HOLDS), (Bounded, Verdict.HOLDS)),
        *((Violated, Verdict.VIOLATED), (Stuck, Verdict.VIOLATED), (Unreached, Verdict.VIOLATED)),
        *((Vacuous, Verdict.UNDECIDED), (Misannotated, Verdict.UNDECIDED)),
    ],
)
def test_each_verdict(search, cls, verdict):
    assert assert_agreement(search, cls).verdict == verdict


def test_a_depth(search):
    assert assert_agreement(search, Counting, depth=3, auto_walks=False).frontier > 0


def test_the_graph(search):
    def list_edges(result):
        graph = result.to_networkx()
        return sorted(repr((graph.nodes[a], graph.nodes[b], data)) for a, b, data in graph.edges(data=True))

    assert list_edges(search(Counting())) == list_edges(explore(Counting()))


class Ping(Message):
    hops: int


class Peer(Node):
    has_started: bool = var(False)
    last: int = volatile(0)


def create_relay(kind, faults):
    class Relay(Model):
        network = kind
        crashes: int = budget("crash", int("crash" in faults))
        partitions: int = budget("partition", int("partition" in faults))
        if "restart" in faults:
            restarts: int = budget("restart", 1)
        if kind != "persistent":
            losses: int = budget("lose", int("lose" in faults))
            duplicates: int = budget("duplicate", int("duplicate" in faults))

        def setup(self):
            self.make(Peer, 2, "p")

        @action
        def start(self, peer: Peer):
            require(not peer.has_started)
            peer.has_started = True
            peer.broadcast(Ping(hops=1))
            peer.broadcast(Ping(hops=1))

        @receive
        def on_ping(self, peer: Peer, m: Ping):
            peer.last = m.hops
            if m.hops < 2:
                peer.reply(m, Ping(hops=m.hops + 1))

        @always
        def has_few_hops(self):
            return all(m.hops <= 2 and m.src.has_started >= (m.hops == 1) for m in self.in_flight(Ping))

    return Relay()


@pytest.mark.parametrize("faults", ["crash", "crash restart", "partition", "lose duplicate"])
@pytest.mark.parametrize("kind", ["set", "bag", "fifo", "persistent"])
def test_networks_and_faults(search, kind, faults):
    assert assert_agreement(search, lambda: create_relay(kind, faults)).verdict == Verdict.HOLDS


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    "name", ["two_phase_commit", "paxos", "etcd_raft", "lamport_mutex", "percolator", "crdt_set", "saga"]
)
def test_the_catalogue(search, name):
    cls = model_class(name)
    properties = [one.name for one in cls().declared("always")]
    assert_agreement(search, cls, depth=7, properties=properties, auto_walks=False)


def test_the_workers_change_nothing(search):
    class Wide(Counting):
        @always
        def is_rare(self):
            return len(self.log) < 13 or self.log.count(2) != 7 or self.log[0] != 2

    results = [search(Wide(limit=30), workers=workers, auto_walks=False) for workers in (1, 3)]
    assert all(result.has_machine_code and result.states > 8_000 for result in results)
    first, second = ((result.states, result.transitions, result.trace.to_json()) for result in results)
    assert first == second


# -- misses


class Raising(Counting):
    @action
    def fail(self):
        require(self.total == 5)
        self.total = self.log[9]


class Overflowing(Counting):
    @action
    def jump(self):
        require(self.total == 5 and len(self.seen) < 3)
        self.seen.add(self.total << 40)


class Sharing(Counting):
    saved: list[int] = var([])

    @action
    def save(self):
        require(self.total == 5)
        self.saved = self.log

    @always
    def is_saved_early(self):
        return sum(self.saved) <= 5


class DependingOnOrder(Counting):
    first: int = var(0)

    @action
    def pick(self):
        require(self.total == 5)
        self.first = next(iter(self.seen))


class Converting(Counting):
    @action
    def freeze(self):
        require(self.total == 5)
        self.log = tuple(self.log)


class WithStepProperty(Counting):
    @every_step
    def is_positive(self):
        return self.total >= 0


@pytest.mark.parametrize(
    "cls", [Raising, Overflowing, Sharing, DependingOnOrder, Converting, WithStepProperty]
)
def test_the_paused_search_continues_after_a_miss(search, cls):
    def find_outcome(run):
        try:
            result = run(cls())
        except ModelError as error:
            return str(error)
        assert not result.has_machine_code
        return summarize(result)

    assert find_outcome(search) == find_outcome(explore)


def test_the_compiler_changes_no_constant(search):
    calls = []

    class Logging(Counting):
        @action
        def note(self):
            require(self.total == 100)
            calls.append(1)

    assert (search(Logging()).has_machine_code, calls) == (True, [])


def test_the_profile_names_the_line_of_a_miss(search):
    result = search(Overflowing(), profile=True)
    line = Overflowing.jump.__code__.co_firstlineno + 3
    assert f"No machine code: in jump at test_search.py, line {line}, an integer has more" in str(result)


def test_a_wrong_compiler_gives_no_false_violation(search, monkeypatch):
    monkeypatch.setitem(library._FUNCTIONS, sum, library._max)

    class Summing(Counting):
        is_sum = None

        @always
        def is_late_sum(self):
            return self.total < 4 or sum(self.log) == self.total

    result = search(Summing())
    assert result.verdict == Verdict.HOLDS
    assert "is_late_sum() has another outcome in Python" in result.machine_code_obstacle


# -- limits and the switch


class Endless(Counting):
    @action
    def go_on(self):
        self.total += 1
        self.log.append(1)


def test_an_interrupted_search_names_what_grows(search):
    def interrupt(counters):
        if counters["depth"] > 40:
            raise KeyboardInterrupt

    result = search(Endless(), progress=interrupt, auto_walks=False, workers=1)
    assert (result.has_machine_code, result.stop, result.verdict) == (True, "interrupted", Verdict.UNDECIDED)
    assert set(result.growing) == {"total", "log"}


def test_a_search_without_memory_is_undecided(search, monkeypatch):
    monkeypatch.setattr(native, "has_room", lambda _: False)
    monkeypatch.setattr(native, "_USUAL_STATE_BYTES", 10**9)
    result = search(Counting())
    assert (result.has_machine_code, result.stop, result.verdict) == (True, "memory", Verdict.UNDECIDED)


def test_footprints_take_over_if_the_states_are_too_large(search, monkeypatch):
    monkeypatch.setattr(native, "has_room", lambda _: False)
    result = search(Counting())
    assert (result.verdict, result.machine_code_obstacle) == (
        Verdict.HOLDS,
        "its states take too much memory",
    )


def test_machine_code_replaces_a_long_audit_of_sets(monkeypatch):
    class Electing(Counting):
        highest: int = var(0)

        @action
        def elect(self):
            require(self.seen and not self.highest)
            self.highest = max(self.seen, key=lambda amount: amount * 2)

    monkeypatch.setattr(native_switch, "FIRST_PAUSE_STATES", 2)
    results = [explore(cls()) for cls in (Electing, Counting)]
    assert [(result.verdict, result.has_machine_code) for result in results] == [
        (Verdict.HOLDS, True),
        (Verdict.HOLDS, False),
    ]


def test_only_a_large_search_with_direct_runs_switches():
    class Flags(Model):
        flags: set[int] = var(set())

        @action
        def add(self, flag: range(17)):
            self.flags.add(flag)

        @always
        def has_no_other(self):
            return 17 not in self.flags

    results = [explore(model) for model in (Counting(limit=24), Counting(limit=12), Flags())]
    assert [(result.verdict, result.has_machine_code) for result in results] == [
        (Verdict.HOLDS, has_switched) for has_switched in (True, False, False)
    ]
