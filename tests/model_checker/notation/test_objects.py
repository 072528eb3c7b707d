"""Instances of ordinary classes in variables: each search must give what Python's own objects give."""

from __future__ import annotations

import io
import itertools
import logging
import pickle
import queue
import random
import threading
import time
import weakref
from collections import OrderedDict, defaultdict, deque
from copy import deepcopy
from dataclasses import dataclass, field
from functools import cache, cached_property, partial
from types import MappingProxyType

import pytest

from dscheck import (
    HiddenState,
    Message,
    Model,
    ModelError,
    Node,
    Verdict,
    action,
    always,
    before,
    budget,
    every_step,
    explore,
    follow,
    receive,
    require,
    var,
    volatile,
)
from dscheck.checker.notation.codec import pack, unpack
from dscheck.checker.notation.values import format_value

both_ways = pytest.mark.parametrize("direct", ["off", "on"])


class Cycle:
    """Each subclass counts from 0 to 2 and round again, and keeps the count in another way."""

    def __init__(self):
        self.count = 0

    def read(self):
        return self.count

    def advance(self):
        self.count = (self.count + 1) % 3


class Slotted:
    __slots__ = ("__count", "unassigned")

    def __init__(self):
        self.__count = 0

    def read(self):
        return self.__count

    def advance(self):
        self.__count = (self.__count + 1) % 3


class Hashable(Cycle):
    def __eq__(self, other):
        return True

    def __hash__(self):
        return 0


class Guarded(Cycle):
    def __init__(self):
        super().__init__()
        self.log, self.lock = logging.getLogger("guarded"), threading.Lock()
        self.condition = threading.Condition()

    def advance(self):
        with self.lock, self.condition:
            self.log.info("at %d", self.count)
            super().advance()
            self.condition.notify_all()


class WithCallbacks(Cycle):
    def __init__(self):
        super().__init__()
        self.items = []
        self.advance, self.read = partial(self._add, 1), self.items.__len__

    def _add(self, item):
        self.items.append(item)
        del self.items[: len(self.items) // 3 * 3]


class WithClosure:
    def __init__(self):
        count = 0

        def advance():
            nonlocal count
            count = (count + 1) % 3
            return advance

        self.advance, self.read = advance, lambda: count


class Part:
    def __init__(self, owner):
        self.owner, self.weak = owner, weakref.ref(owner)


class Owner(Cycle):
    def __init__(self):
        super().__init__()
        self.parts = {Part(self), Part(self)}

    def advance(self):
        assert all(part.owner is part.weak() is self for part in self.parts)
        Cycle.advance(next(iter(self.parts)).owner)


@dataclass
class Link:
    number: int
    next: Link | None = field(default=None, compare=False)


class Ring:
    def __init__(self):
        self.links = [Link(number) for number in range(3)]
        for link in self.links:
            link.next = self.links[(link.number + 1) % 3]
        self.current = self.links[0]

    def read(self):
        return next(index for index, link in enumerate(self.links) if link is self.current)

    def advance(self):
        self.current = self.current.next


class Peer:
    def __init__(self, name):
        self.name, self.peers = name, {}

    def __eq__(self, other):
        return self.name == other.name

    def __hash__(self):
        return hash(self.name)


class HashedInCycle:
    def __init__(self):
        self.first = Peer("a")
        self.first.peers[second := Peer("b")] = None
        second.peers[self.first] = 0

    def read(self):
        return next(iter(self.first.peers)).peers[Peer("a")]

    def advance(self):
        next(iter(self.first.peers)).peers[Peer("a")] = (self.read() + 1) % 3


def make_subclass(base, add):
    class Subclass(base):
        def __init__(self):
            super().__init__()
            self.calls = 0

        def read(self):
            assert len(self) == self.calls
            return len(self)

        def advance(self):
            add(self, len(self))
            self.calls += 1
            if len(self) == 3:
                self.clear()
                self.calls = 0

    Subclass.__name__ = f"Sub{base.__name__}"
    return Subclass


class RefusedError(OSError):
    pass


class Failing:
    def __init__(self):
        self.error = self._fail(0)

    def _fail(self, count):
        try:
            raise RefusedError(count, "refused") from KeyError("k")
        except OSError as error:
            return error

    def read(self):
        assert (type(self.error.__cause__), str(self.error)) == (
            KeyError,
            f"[Errno {self.error.errno}] refused",
        )
        return self.error.errno

    def advance(self):
        self.error = self._fail((self.read() + 1) % 3)


class Queued:
    def __init__(self):
        self.queue = queue.Queue()

    def read(self):
        return self.queue.qsize()

    def advance(self):
        self.queue.put("job")
        if self.queue.qsize() == 3:
            self.queue = queue.Queue()


class Buffered:
    def __init__(self):
        self.buffer, self.settings = io.BytesIO(), MappingProxyType({"record": b"ab"})

    def read(self):
        return self.buffer.tell() // 2

    def advance(self):
        self.buffer.write(self.settings["record"])
        if self.read() == 3:
            self.buffer.seek(0)
            self.buffer.truncate()


CYCLES = [
    *(Cycle, Slotted, Hashable, Guarded, WithCallbacks, WithClosure, Owner, Ring, HashedInCycle),
    *(Failing, Queued, Buffered),
    *(make_subclass(base, base.append) for base in (list, deque, bytearray)),
    *(make_subclass(base, base.setdefault) for base in (dict, OrderedDict, defaultdict)),
    make_subclass(set, set.add),
]


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize("direct", ["off", pytest.param("on", marks=pytest.mark.slow)])
@pytest.mark.parametrize("cls", CYCLES, ids=lambda cls: cls.__name__)
def test_an_object_keeps_its_state(cls, direct):
    class Counting(Model):
        cycle: object = var(cls())
        expected: int = var(0)

        @action
        def advance(self) -> None:
            self.cycle.advance()
            self.expected = (self.expected + 1) % 3

        @always
        def agrees(self) -> bool:
            return type(self.cycle) is cls and self.cycle.read() == self.expected

    result = explore(Counting(), direct=direct, strict=cls is not Owner)
    assert (result.verdict, result.states) == (Verdict.HOLDS, 3)


@pytest.mark.slow
def test_a_stored_exception_has_no_context_from_the_caller():
    class Storing(Model):
        failing: Failing | None = var(None)

        @action
        def fail(self) -> None:
            self.failing = Failing()

        @always
        def has_no_context(self) -> bool:
            return self.failing is None or self.failing.error.__context__ is None

    try:
        raise KeyError
    except KeyError:
        assert explore(Storing()).verdict is Verdict.HOLDS


@pytest.mark.slow
def test_a_cached_property_is_state():
    class Stale(Cycle):
        @cached_property
        def doubled(self):
            return 2 * self.count

    class Caching(Model):
        cycle: Stale = var(Stale())
        is_right: bool = var(True)

        @action
        def advance(self) -> None:
            self.cycle.advance()
            self.is_right = self.cycle.doubled == 2 * self.cycle.count

        @always
        def stays_right(self) -> bool:
            return self.is_right

    assert len(explore(Caching()).trace.steps) == 2


@pytest.mark.sampled(2)
@both_ways
def test_a_property_discards_what_reading_does_to_an_object(direct):
    class Reading(Model):
        cycle: Cycle = var(Cycle())

        @action
        def advance(self) -> None:
            require(self.cycle.count == 0)
            self.cycle.advance()

        @always
        def is_ahead(self) -> bool:
            self.cycle.advance()
            return self.cycle.count in (1, 2)

    result = explore(Reading(), direct=direct)
    assert (result.verdict, result.states) == (Verdict.HOLDS, 2)


def test_a_method_with_a_cache_outside_the_object_is_refused():
    class Stale(Cycle):
        @cache  # noqa: B019
        def double(self):
            return 2 * self.count

    class Advancing(Model):
        cycle: Stale = var(Stale())

        @action
        def advance(self) -> None:
            self.cycle.advance()

    class Caching(Advancing):
        @always
        def is_right(self) -> bool:
            return self.cycle.double() == 2 * self.cycle.count

    assert explore(Advancing()).states == 3
    with pytest.raises(HiddenState, match=r"Stale\.double is cached outside its object"):
        explore(Caching())


@pytest.mark.slow
@both_ways
def test_a_change_of_class_is_a_change(direct):
    class Closed:
        def trip(self):
            self.__class__ = Open

    class Open(Closed):
        def trip(self):
            self.__class__ = Closed

    class Breaker(Model):
        state: Closed = var(Closed())
        is_open: bool = var(False)

        @action
        def trip(self) -> None:
            self.state.trip()
            self.is_open = not self.is_open

        @always
        def agrees(self) -> bool:
            return isinstance(self.state, Open) == self.is_open

    result = explore(Breaker(), direct=direct)
    assert (result.verdict, result.states) == (Verdict.HOLDS, 2)


class Numbered:
    number = 0

    def __hash__(self):
        return self.number


@pytest.mark.sampled(4)
@pytest.mark.parametrize("hold", [lambda one: {one}, lambda one: {one: 0}, lambda one: {(one, 1): 0}])
def test_a_member_whose_hash_changes_is_refused(hold):
    member = Numbered()

    class Renaming(Model):
        registry: Job = var(Job([member, hold(member)]))

        @action
        def rename(self) -> None:
            self.registry.owner[0].number = 1024  # a hash for the same slot of the table

    with pytest.raises(ModelError, match="has changed while it is in a set or a key of a dict"):
        explore(Renaming())


@pytest.mark.slow
@pytest.mark.parametrize("copy", [deepcopy, lambda rows: pickle.loads(pickle.dumps(rows))])
def test_a_copy_shows_the_sharing_in_its_original(copy):
    class Grid(Model):
        rows: list = var([])
        second: int = var(0)

        @action
        def make_rows(self) -> None:
            self.rows = [[0]] * 2

        @action
        def edit_a_copy(self) -> None:
            require(self.rows)
            draft = copy(self.rows)
            draft[0][0] = 1
            self.second = draft[1][0]

        @always
        def is_untouched(self) -> bool:
            return self.second == 0

    assert len(explore(Grid()).trace.steps) == 2


def test_is_on_a_tuple_inside_an_object_is_refused():
    everything = ("read", "write")

    class Granting(Model):
        rights: Job = var(Job())
        is_root: bool = var(False)

        @action
        def grant(self, is_root: bool) -> None:
            self.rights.owner, self.is_root = everything if is_root else (*everything[:1], "write"), is_root

        @always
        def agrees(self) -> bool:
            return (self.rights.owner is everything) == self.is_root

    with pytest.raises(HiddenState, match="whether two equal values are one object"):
        explore(Granting())


class Job:
    def __init__(self, owner=None):
        self.owner = owner


@pytest.mark.slow
@both_ways
def test_equal_objects_are_distinct_and_a_shared_one_is_one(direct):
    class Pool(Model):
        waiting: list[Job] = var([])
        current: Job | None = var(None)

        @action
        def fill(self) -> None:
            require(not self.waiting)
            self.waiting = [Job(), Job()]
            self.current = self.waiting[1]

        @always
        def is_second(self) -> bool:
            return not self.waiting or self.waiting.index(self.current) == 1

    assert explore(Pool(), direct=direct).verdict is Verdict.HOLDS


@pytest.mark.slow
def test_one_object_twice_in_a_list_variable_stays_one():
    class Twice(Model):
        cycles: list[Cycle] = var([])

        def setup(self) -> None:
            self.cycles = [Cycle()] * 2

        @action
        def advance(self) -> None:
            self.cycles[0].advance()

        @always
        def agree(self) -> bool:
            return self.cycles[0].count == self.cycles[1].count

    result = explore(Twice())
    assert (result.verdict, result.states) == (Verdict.HOLDS, 3)


def test_equal_members_of_two_sets_give_one_state():
    def build(pick):
        pool = Job()
        jobs = [Job() for _ in range(4)]
        pool.owner = set(jobs), {jobs[pick]}
        return pack(pool, "")

    assert len({build(pick) for pick in range(4)}) == 1
    everything, idle = unpack(build(0)).owner
    assert idle < everything


@pytest.mark.slow
def test_the_order_of_keys_in_an_object_counts_only_if_it_matters():
    class Table:
        def __init__(self):
            self.rows = {}

    class Filling(Model):
        table: Table = var(Table())

        @action
        def put(self, key: bool) -> None:
            self.table.rows.setdefault(key, Job(self.table))

    class Reading(Filling):
        first: bool | None = var(None)

        @action
        def read(self) -> None:
            require(len(self.table.rows) == 2)
            self.first = next(iter(self.table.rows))

    assert [explore(model).states for model in (Filling(), Reading())] == [4, 7]


@pytest.mark.sampled(2)
@both_ways
def test_an_object_refers_to_its_node_and_reads_a_modelled_clock(direct):
    class Lease:
        def __init__(self, holder, clock):
            self.holder, self.clock, self.until = holder, clock, 0

        def renew(self):
            self.until = self.clock() + 1
            self.holder.has_renewed = True

    class Client(Node):
        lease: Lease | None = var(None)
        has_renewed: bool = var(False)

    class Leasing(Model):
        now: int = var(0)

        def setup(self) -> None:
            for client in self.make(Client, 2, "c"):
                client.lease = Lease(client, lambda: self.now)

        @action
        def tick(self) -> None:
            self.now = 1

        @action
        def renew(self, c: Client) -> None:
            c.lease.renew()

        @always
        def is_noted(self, c: Client) -> bool:
            return c.has_renewed == (c.lease.until > 0)

    result = explore(Leasing(), direct=direct, symmetry="off")
    assert (result.verdict, result.states) == (Verdict.HOLDS, 2 * 2 + 3 * 3)


@pytest.mark.slow
def test_the_order_of_a_set_is_audited_inside_a_stored_closure():
    def pick(members):
        return next(iter(members))

    class Picking(Model):
        picker: Job = var(Job(pick))
        picked: str = var("")

        @action
        def choose_first(self) -> None:
            assert self.picker.owner is pick
            self.picked = self.picker.owner({"a", "b"})

    for _ in range(2):
        assert explore(Picking()).states == 3


@pytest.mark.slow
def test_a_growing_attribute_is_named_at_a_limit():
    class Growing(Model):
        ring: Ring = var(Ring())

        @action
        def advance(self) -> None:
            self.ring.current.number += 1

    assert explore(Growing(), states=60).growing == ("ring",)


def test_symmetry_applies_to_objects():
    class Worker(Node):
        job: Job | None = var(None)

    class Working(Model):
        def setup(self) -> None:
            self.make(Worker, 3, "w")

        @action
        def start(self, w: Worker) -> None:
            w.job = Job(w)

    result = explore(Working(), symmetry="on")
    assert (result.states, result.symmetry.visited) == (8, 4)


def test_a_clock_inside_an_object_is_refused():
    class Timer:
        def __init__(self, clock):
            self.clock, self.is_late = clock, False

        def poll(self):
            self.is_late = self.clock() < 0

    class Polling(Model):
        timer: Timer = var(Timer(time.monotonic))

        @action
        def poll(self) -> None:
            self.timer.poll()

    with pytest.raises(HiddenState, match="reads the clock"):
        explore(Polling())


@pytest.mark.parametrize(
    ("part", "message"),
    [
        (
            random.Random(1),
            r"`Job.owner\['a'\].owner` is a Random, whose state cannot be read; pass .* choose",
        ),
        (itertools.count(), "is a count, .* count in an int"),
        (iter([1]), "store a list, and a position in it"),
        (memoryview(b""), "is a memoryview, .* assign None to it"),
        (weakref.ref(Job, print), r"in `Job.owner\['a'\].owner.referent`, the callback of a weak reference"),
    ],
)
def test_a_refusal_names_the_attribute(part, message):
    with pytest.raises(ModelError, match=message):
        var(Job({"a": Job(part)}))


def test_a_weak_reference_to_another_object_is_refused():
    with pytest.raises(ModelError, match="weak reference"):
        var(Job(weakref.ref(_referent := Job())))


@pytest.mark.sampled(2)
@both_ways
def test_a_lock_that_outlasts_the_step_is_refused(direct):
    class Locking(Model):
        cycle: Guarded = var(Guarded())

        @action
        def acquire(self) -> None:
            self.cycle.lock.acquire()

    with pytest.raises(ModelError, match=r"`Guarded.lock\[0\]`, the lock is still held when the step ends"):
        explore(Locking(), direct=direct)


# -- constants


@dataclass
class Record:
    label: str


@dataclass(frozen=True)
class Frozen:
    labels: list[str]


CONSTANTS = {
    "sentinel": lambda _: object(),
    "object": Job,
    "record": Record,
    "frozen record": lambda label: Frozen([label]),
    "hashable": Peer,
    "exception": ValueError,
}
each_constant = pytest.mark.parametrize("make", CONSTANTS.values(), ids=CONSTANTS)


@pytest.mark.sampled(5, ci=2)
@both_ways
@each_constant
def test_a_constant_stays_that_object(make, direct):
    follower, roles = make("follower"), {"leader": make("leader")}

    class Become(Message):
        role: object

    class Server(Node):
        role: object = volatile(follower)
        is_leader: bool = volatile(False)

    class Cluster(Model):
        crashes: int = budget("crash", 1)

        def setup(self) -> None:
            (server,) = self.make(Server, 1, "s")
            server.send(server, Become(role=roles["leader"]))

        @receive
        def become(self, s: Server, m: Become) -> None:
            s.role, s.is_leader = m.role, True

        @always
        def has_its_role(self, s: Server) -> bool:
            return s.role is (roles["leader"] if s.is_leader else follower)

        @every_step
        def had_its_role(self, s: Server) -> bool:
            return before(lambda: s.is_leader) or before(lambda: s.role) is follower

    model = Cluster()
    assert [explore(model, direct=direct).verdict for _ in range(2)] == [Verdict.HOLDS] * 2


def test_before_keeps_a_constant():
    idle = Record("idle")

    class Stepping(Model):
        role: Record = var(idle)
        is_done: bool = var(False)

        @action
        def finish(self) -> None:
            self.is_done = True

        @every_step
        def was_busy(self) -> bool:
            return before(lambda: self.role) is not idle

    assert explore(Stepping()).verdict is Verdict.VIOLATED


def make_election(make):
    leader = make("leader")

    class Server(Node):
        role: object = var(None)

    class Election(Model):
        def setup(self) -> None:
            self.make(Server, 2, "s")

        @action
        def promote(self, s: Server) -> None:
            s.role = leader

        @always
        def one_leader(self) -> bool:
            return sum(s.role is leader for s in self.all(Server)) <= 1

    return Election()


@pytest.mark.slow
@pytest.mark.parametrize("make", [*CONSTANTS.values(), list], ids=[*CONSTANTS, "list"])
def test_two_leaders_are_found(make):
    assert len(explore(make_election(make)).trace.steps) == 2
    log = [{"action": "promote", "s": name} for name in ("s1", "s2")]
    assert follow(make_election(make), log).verdict is Verdict.VIOLATED


@pytest.mark.slow
def test_a_trace_names_a_constant():
    assert [step.changes[0].after for step in explore(make_election(Job)).trace.steps] == ["leader"] * 2


@pytest.mark.slow
@both_ways
@pytest.mark.parametrize("make", [Cycle, Hashable])
def test_a_declared_constant_that_steps_change_is_copied(make, direct):
    template = make()

    class Server(Node):
        cycle: Cycle = var(template)

    class Cluster(Model):
        def setup(self) -> None:
            self.make(Server, 2, "s")

        @action
        def advance(self, s: Server) -> None:
            s.cycle.advance()

        @always
        def is_small(self, a: Server, b: Server) -> bool:
            return a is b or template.count <= a.cycle.count

    result = explore(Cluster(), direct=direct, symmetry="off")
    assert (result.verdict, result.states, template.count) == (Verdict.HOLDS, 9, 0)


@pytest.mark.slow
@both_ways
def test_a_stored_constant_that_steps_change_is_shared(direct):
    shared = Cycle()

    class Sharing(Model):
        cycle: Cycle | None = var(None)

        @action
        def store(self) -> None:
            self.cycle = shared

        @action
        def advance(self) -> None:
            require(self.cycle is not None)
            self.cycle.advance()

        @always
        def is_that_object(self) -> bool:
            return self.cycle in (None, shared)

    result = explore(Sharing(), direct=direct)
    assert (result.verdict, result.states, shared.count) == (Verdict.HOLDS, 4, 0)


def test_a_list_inside_a_constant_is_shared_with_it():
    config = Job([])

    class Appending(Model):
        job: Job = var(config)
        items: list[int] = var([])

        def setup(self) -> None:
            self.job, self.items = config, config.owner

        @action
        def append(self) -> None:
            require(not config.owner)
            self.items.append(1)

        @always
        def agree(self) -> bool:
            return self.job.owner == self.items

    result = explore(Appending(), depth=3)
    assert (result.verdict, result.states, config.owner) == (Verdict.HOLDS, 2, [])


def test_a_copy_of_a_constant_is_the_same_value_unless_is_matters():
    empty = Record("")

    class Resetting(Model):
        record: Record = var(empty)

        @action
        def write(self) -> None:
            self.record.label = "" if self.record.label else "a"

        @always
        def is_known(self) -> bool:
            return self.record is not self and self.record.label in (empty.label, "a")

    assert (explore(Resetting()).states, empty.label) == (2, "")


def test_an_unnamed_constant_is_refused():
    find = cache(lambda: Job())

    class Caching(Model):
        job: Job | None = var(None)

        @action
        def store(self) -> None:
            self.job = find()

    with pytest.raises(ModelError, match=r"one object from outside the state in Caching\.job"):
        explore(Caching())


# -- traces


@dataclass
class Omitting:
    shown: int = 0
    hidden: int = field(default=0, repr=False)


@dataclass
class OwnRepr(Omitting):
    def __repr__(self):
        return f"<{self.shown}>"


class Plain:
    shown = hidden = 0

    def __init__(self):
        self.shown = self.hidden = 0

    def __repr__(self):
        return "plain"


@pytest.mark.sampled(3)
@pytest.mark.parametrize("step", [0, 1])
@pytest.mark.parametrize("cls", [Omitting, OwnRepr, Plain])
def test_a_trace_shows_each_changed_attribute(cls, step):
    class Changing(Model):
        records: list = var([cls(), cls()])

        @action
        def change(self) -> None:
            self.records[1].hidden += 1
            self.records[1].shown += step

        @always
        def is_unchanged(self) -> bool:
            return not self.records[1].hidden

    for result in (explore(Changing()), follow(Changing(), [{"action": "change"}])):
        (change,) = result.trace.steps[0].changes
        assert "hidden=0" in change.before
        assert "hidden=1" in change.after


def test_the_text_of_an_object_shows_its_references():
    assert format_value(Ring()).startswith(
        "Ring(links=[Link(number=0, next=Link(number=1, next=Link(number=2, next=this.links[0]))), "
        "this.links[0].next, "
    )
