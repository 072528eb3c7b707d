"""Oracle for session guarantees, causal consistency and staleness: try every order.

It supports a few reads, writes and compare-and-sets. A *world* fixes which indeterminate writes took effect,
and which write each read returned. A level holds if it holds in some world.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from itertools import combinations, permutations, product
from typing import Any

from dscheck.histories.history import FAIL, INFO, OK, History


@dataclass(frozen=True)
class Step:
    """A read or a write."""

    number: int
    process: Any
    write: bool
    key: Any
    value: Any
    pending: bool
    begin: float
    end: float
    place: tuple[int, int]
    is_mismatch: bool = False
    """The read of a failed comparison: it returned anything but `value`."""
    is_cas_write: bool = False


@dataclass(frozen=True)
class World:
    """One interpretation of a history."""

    steps: tuple[Step, ...]
    source: dict[int, Step | None]
    """The write that each read returned, by step number; None is the initial value."""
    evidence: frozenset[tuple[int, int]]
    """The step numbers of the version that each compare-and-set replaced, and of its own write."""

    def precedes_in_session(self, a: Step, b: Step) -> bool:
        return a.process == b.process and a.place < b.place and (not a.pending or a.place[0] == b.place[0])

    @property
    def writes(self) -> list[Step]:
        return [s for s in self.steps if s.write]

    @property
    def reads(self) -> list[Step]:
        return [s for s in self.steps if not s.write]


def extract_steps(history: History) -> list[Step]:
    """Extract the completed reads, and the writes that did not fail."""
    result: list[Step] = []

    def add(
        operation: Any,
        write: bool,
        value: Any,
        part: int,
        *,
        key: Any = None,
        is_mismatch: bool = False,
        is_cas_write: bool = False,
    ) -> None:
        end = float("inf") if operation.outcome == "info" else _get_end(history, operation.row)
        pending = operation.outcome == "info"
        result.append(
            Step(
                len(result),
                operation.process,
                write,
                operation.key if key is None else key,
                value,
                pending,
                _get_start(history, operation.row),
                end,
                (operation.invoked, part),
                is_mismatch,
                is_cas_write,
            )
        )

    for row in range(len(history)):
        operation = history.operation(row)
        if history.outcome[row] == FAIL:
            continue
        for part, (kind, key, value) in enumerate(operation.micro):
            if kind == "w" or history.outcome[row] == OK:
                add(operation, kind == "w", value, part, key=key)
        if operation.function == "read" and history.outcome[row] == OK:
            add(operation, False, operation.result, 0)
        elif operation.function == "write":
            add(operation, True, operation.argument, 0)
        elif operation.function == "cas":
            unequal = operation.result is False and history.outcome[row] != INFO
            add(operation, False, operation.argument[0], 0, is_mismatch=unequal)
            if not unequal:
                add(operation, True, operation.argument[1], 1, is_cas_write=True)
    return result


def _get_start(history: History, row: int) -> float:
    return float(history.invoked[row] if history.invoke_time is None else history.invoke_time[row])


def _get_end(history: History, row: int) -> float:
    return float(history.returned[row] if history.return_time is None else history.return_time[row])


def iter_worlds(history: History) -> Iterator[World]:
    """Yield every interpretation. There is none if a read returned a value that was never written."""
    steps = extract_steps(history)
    rows = sorted({s.place[0] for s in steps if s.pending})
    for count in range(len(rows) + 1):
        for left_out in combinations(rows, count):
            included = [s for s in steps if not (s.pending and s.place[0] in left_out)]
            reads = [s for s in included if not s.write]
            for sources in product(*([*_iter_sources(read, included)] for read in reads)):
                source = {read.number: origin for read, origin in zip(reads, sources, strict=True)}
                evidence = {
                    (origin.number, write.number)
                    for write in included
                    for read in reads
                    if write.is_cas_write and read.place[0] == write.place[0]
                    if (origin := source[read.number]) is not None
                }
                yield World(tuple(included), source, frozenset(evidence))


def _iter_sources(read: Step, included: list[Step]) -> Iterator[Step | None]:
    def fits(value: Any) -> bool:
        return (value != read.value) if read.is_mismatch else (value == read.value)

    if fits(None):
        yield None
    for s in included:
        own = s.is_cas_write and s.place[0] == read.place[0]
        if s.write and not own and s.key == read.key and fits(s.value):
            yield s


def holds(history: History, level: str) -> bool:
    """Whether the level holds in some world."""
    return any(ORACLES[level](world) for world in iter_worlds(history))


Order = dict[int, int]
"""The position of each step, by step number."""


def _iter_orders(steps: list[Step], before: Callable[[Step, Step], bool]) -> Iterator[Order]:
    """Yield every total order that extends a relation; none if it is cyclic."""
    if any(before(step, step) for step in steps):
        return
    for order in permutations(steps):
        if not any(before(b, a) for i, a in enumerate(order) for b in order[i + 1 :]):
            yield {s.number: i for i, s in enumerate(order)}


def _make_evidence_relation(world: World) -> Callable[[Step, Step], bool]:
    return lambda a, b: (a.number, b.number) in world.evidence


def _list_version_orders(world: World, key: Any) -> list[Order]:
    """List the orders of a key's writes that respect the evidence and, if possible, session order."""
    writes = [s for s in world.writes if s.key == key]
    has_evidence = _make_evidence_relation(world)
    result = list(_iter_orders(writes, lambda a, b: has_evidence(a, b) or world.precedes_in_session(a, b)))
    return result or list(_iter_orders(writes, has_evidence))


def _holds_per_session(world: World, earlier: Callable[[Step], list[Step | None]]) -> bool:
    """Whether each process and key has a version order in which no read is older than `earlier(read)`."""
    for process, key in {(s.process, s.key) for s in world.reads}:
        reads = [s for s in world.reads if s.process == process and s.key == key]
        orders = _list_version_orders(world, key)
        if not any(
            all(
                _get_position(order, origin) <= _get_position(order, world.source[r.number])
                for r in reads
                for origin in earlier(r)
            )
            for order in orders
        ):
            return False
    return True


def _get_position(order: Order, write: Step | None) -> int:
    return -1 if write is None else order[write.number]


def read_your_writes(world: World) -> bool:
    return _holds_per_session(
        world,
        lambda r: [
            w for w in world.writes if w.key == r.key and world.precedes_in_session(w, r) and not w.pending
        ],
    )


def monotonic_reads(world: World) -> bool:
    return _holds_per_session(
        world,
        lambda r: [
            world.source[q.number] for q in world.reads if q.key == r.key and world.precedes_in_session(q, r)
        ],
    )


def monotonic_writes(world: World) -> bool:
    has_evidence = _make_evidence_relation(world)
    return any(
        True
        for _ in _iter_orders(
            world.writes, lambda a, b: has_evidence(a, b) or world.precedes_in_session(a, b)
        )
    )


def writes_follow_reads(world: World) -> bool:
    has_evidence = _make_evidence_relation(world)
    follows = {
        (origin.number, w.number)
        for r in world.reads
        for w in world.writes
        if world.precedes_in_session(r, w) and (origin := world.source[r.number]) is not None
    }
    if any(a == b for a, b in follows):
        return False
    return any(
        True
        for _ in _iter_orders(
            world.writes, lambda a, b: has_evidence(a, b) or (a.number, b.number) in follows
        )
    )


def _is_legal(world: World, order: Order, reads: list[Step], writes: list[Step]) -> bool:
    for r in reads:
        before = [w for w in writes if w.key == r.key and order[w.number] < order[r.number]]
        last = max(before, key=lambda w: order[w.number], default=None)
        if last is not world.source[r.number]:
            return False
    return True


def pram(world: World) -> bool:
    has_evidence = _make_evidence_relation(world)
    return all(
        any(
            _is_legal(world, order, reads, world.writes)
            for order in _iter_orders(
                world.writes + reads, lambda a, b: has_evidence(a, b) or world.precedes_in_session(a, b)
            )
        )
        for process in {s.process for s in world.reads}
        for reads in [[s for s in world.reads if s.process == process]]
    )


def _compute_causal_order(world: World) -> set[tuple[int, int]] | None:
    """Return the transitive closure of session order and reads-from; None if it is cyclic."""
    pairs = {
        (a.number, b.number) for a in world.steps for b in world.steps if world.precedes_in_session(a, b)
    }
    pairs |= {
        (origin.number, r.number) for r in world.reads if (origin := world.source[r.number]) is not None
    }
    while new_pairs := {(a, d) for a, b in pairs for c, d in pairs if b == c} - pairs:
        pairs |= new_pairs
    return None if any(a == b for a, b in pairs) else pairs


def causal_memory(world: World) -> bool:
    co, has_evidence = _compute_causal_order(world), _make_evidence_relation(world)
    if co is None:
        return False
    return all(
        any(
            _is_legal(world, order, reads, world.writes)
            for order in _iter_orders(
                world.writes + reads, lambda a, b: has_evidence(a, b) or (a.number, b.number) in co
            )
        )
        for process in {s.process for s in world.reads}
        for reads in [[s for s in world.reads if s.process == process]]
    )


def causal_consistency(world: World) -> bool:
    co = _compute_causal_order(world)
    if co is None:
        return False
    for r in world.reads:
        past = [w for w in world.writes if (w.number, r.number) in co and w.key == r.key]
        orders = _iter_orders(past, lambda a, b: (a.number, b.number) in co)
        if not any(
            max(past, key=lambda w: order[w.number], default=None) is world.source[r.number]
            for order in orders
        ):
            return False
    return True


def causal_convergence(world: World) -> bool:
    co, has_evidence = _compute_causal_order(world), _make_evidence_relation(world)
    if co is None:
        return False
    for order in _iter_orders(world.writes, lambda a, b: has_evidence(a, b) or (a.number, b.number) in co):
        if all(
            max(past, key=lambda w: order[w.number], default=None) is world.source[r.number]
            for r in world.reads
            for past in [[w for w in world.writes if (w.number, r.number) in co and w.key == r.key]]
        ):
            return True
    return False


ORACLES: dict[str, Callable[[World], bool]] = {
    "read-your-writes": read_your_writes,
    "monotonic-reads": monotonic_reads,
    "monotonic-writes": monotonic_writes,
    "writes-follow-reads": writes_follow_reads,
    "pram": pram,
    "causal-consistency": causal_consistency,
    "causal-convergence": causal_convergence,
    "causal-memory": causal_memory,
}


def _is_within_bounds(world: World, versions: int, time: float) -> bool:
    """Whether each key has a real-time order in which every read returns one of the latest `versions`.

    Each read counts as invoked `time` earlier.
    """

    def before(a: Step, b: Step) -> bool:
        start = b.begin if b.write else b.begin - time
        own = world.precedes_in_session(a, b) and a.place[0] != b.place[0] and (b.write or time == 0)
        return a.end < start or own or (a.number, b.number) in world.evidence

    def fits(order: Order, steps: list[Step]) -> bool:
        for r in (s for s in steps if not s.write):
            earlier = sorted(
                (s for s in steps if s.write and order[s.number] < order[r.number]),
                key=lambda s: order[s.number],
            )
            if world.source[r.number] not in [None, *earlier][-versions:]:
                return False
        return True

    for key in {s.key for s in world.steps}:
        steps = [s for s in world.steps if s.key == key]
        if not any(fits(order, steps) for order in _iter_orders(steps, before)):
            return False
    return True


def is_k_atomic(history: History, k: int) -> bool:
    return any(_is_within_bounds(world, k, 0) for world in iter_worlds(history))


def is_delta_atomic(history: History, t: int) -> bool:
    return any(_is_within_bounds(world, 1, t) for world in iter_worlds(history))


def consistent_prefix(world: World) -> bool:
    """Whether one order of the writing operations has a prefix that explains each operation's reads."""
    numbers: dict[int, Step] = {s.number: s for s in world.steps}
    row = {s.number: s.place[0] for s in world.steps}
    writers = [
        next(s for s in world.writes if row[s.number] == row_id)
        for row_id in sorted({row[s.number] for s in world.writes})
    ]
    has_evidence = {(row[a], row[b]) for a, b in world.evidence if a in numbers and b in numbers}

    def before(a: Step, b: Step) -> bool:
        return a is not b and (
            (row[a.number], row[b.number]) in has_evidence or world.precedes_in_session(a, b)
        )

    for order in _iter_orders(writers, before):
        placed = [row[w.number] for w in sorted(writers, key=lambda w: order[w.number])]
        if all(_has_prefix(world, placed, row, row_id) for row_id in {row[r.number] for r in world.reads}):
            return True
    return False


def _has_prefix(world: World, placed: list[int], row: dict[int, int], reader: int) -> bool:
    reads = [r for r in world.reads if row[r.number] == reader]
    external = [r for r in reads if (w := world.source[r.number]) is None or row[w.number] != reader]
    for length in range((placed.index(reader) if reader in placed else len(placed)) + 1):
        state = {
            w.key: (row[w.number], w)
            for index in placed[:length]
            for w in world.writes
            if row[w.number] == index
        }
        if all(state.get(r.key, (None, None))[1] is world.source[r.number] for r in external):
            return True
    return False


ORACLES["consistent-prefix"] = consistent_prefix


def converges(history: History, time: int | None) -> bool:
    """Whether the reads that begin more than `time` after the last write agree.

    If `time` is None, only the last read of each process counts.
    """
    return any(_converges_in_world(world, time) for world in iter_worlds(history))


def _converges_in_world(world: World, time: int | None) -> bool:
    """An indeterminate write ends when its first read completes. If unread, it did not take effect."""
    seen = {w.number: [r.end for r in world.reads if world.source[r.number] is w] for w in world.writes}
    if any(w.pending and not seen[w.number] for w in world.writes):
        return False
    for key in {w.key for w in world.writes}:
        last_write_end = max(
            min(seen[w.number]) if w.pending else w.end for w in world.writes if w.key == key
        )
        final_reads = [r for r in world.reads if r.key == key and r.begin > last_write_end + (time or 0)]
        if time is None:
            final_reads = [*{r.process: r for r in sorted(final_reads, key=lambda r: r.begin)}.values()]
        if any(not _may_be_last(world, key, world.source[r.number]) for r in final_reads):
            return False
        if len({(origin := world.source[r.number]) and origin.number for r in final_reads}) > 1:
            return False
    return True


def _may_be_last(world: World, key: Any, version: Step | None) -> bool:
    return version is not None and any(
        order[version.number] == max(order.values()) for order in _list_version_orders(world, key)
    )
