"""Oracle for the weak consistency levels of replicated sets: try every visibility relation.

A set is one object, and a read is atomic: it returns the result of the changes that are visible to it. The
last visible change of an element, in an order that respects sessions, determines whether it is present. This
is feasible for a few operations only.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cache
from itertools import chain, combinations, permutations, product
from math import inf
from typing import Any

from dscheck.histories.history import History


@dataclass(frozen=True)
class Step:
    """A change, or a read of a set or of one element."""

    number: int
    process: Any
    place: tuple[int, int]
    key: Any
    change: str = ""
    """`add` or `remove`; empty for reads."""
    element: Any = None
    present: frozenset[Any] = frozenset()
    """The elements that a read found."""
    absent: frozenset[Any] = frozenset()
    """The elements that it did not find."""
    pending: bool = False
    begin: float = 0
    end: float = 0


Visible = dict[int, frozenset[Step]]
"""The changes that are visible to each read, by step number."""
Pairs = set[tuple[int, int]]
"""An order, as pairs of step numbers."""


@dataclass(frozen=True)
class Steps:
    """All steps of a history."""

    changes: tuple[Step, ...]
    reads: tuple[Step, ...]
    initial: frozenset[Any]

    def fits(self, read: Step, changes: Iterable[Step]) -> bool:
        """Whether applying these changes in order produces the result of the read."""
        present = set(self.initial)
        for change in changes:
            if change.key == read.key:
                (present.add if change.change == "add" else present.discard)(change.element)
        return read.present <= present and not present & read.absent


def precedes_in_session(a: Step, b: Step) -> bool:
    return a.process == b.process and a.place < b.place and not a.pending


def extract_steps(history: History) -> Steps:
    everything = [history.operation(row) for row in range(len(history))]
    happened = [operation for operation in everything if operation.outcome != "fail"]
    initial = frozenset(history.hints.get("initial") or ())
    universe = {operation.argument for operation in everything if operation.function != "read"} | initial
    universe |= {
        element
        for operation in happened
        if operation.function == "read"
        for element in operation.result or ()
    }
    changes, reads = [], []
    for operation in happened:
        is_ok, number = operation.outcome == "ok", 2 * operation.row
        begin = operation.invoked if history.invoke_time is None else int(history.invoke_time[operation.row])
        end = operation.returned if history.return_time is None else int(history.return_time[operation.row])
        step = Step(
            number,
            operation.process,
            (operation.invoked, 0),
            operation.key,
            begin=begin,
            end=end if is_ok else inf,
        )
        if is_ok and operation.function == "read":
            present = frozenset(operation.result or ())
            reads.append(replace(step, present=present, absent=frozenset(universe - present)))
        elif is_ok and isinstance(operation.result, bool):
            field = "present" if operation.result is not (operation.function == "add") else "absent"
            reads.append(replace(step, **{field: frozenset([operation.argument])}))
        if operation.function in ("add", "remove") and operation.result is not False:
            position, number = (operation.invoked, 1), number + 1
            change_step = replace(
                step, number=number, place=position, change=operation.function, element=operation.argument
            )
            changes.append(replace(change_step, pending=not is_ok))
    return Steps(tuple(changes), tuple(reads), initial)


def _iter_subsets(changes: Iterable[Step]) -> Iterator[frozenset[Step]]:
    everything = tuple(changes)
    return map(
        frozenset, chain.from_iterable(combinations(everything, n) for n in range(len(everything) + 1))
    )


def _list_orders(steps: Steps, before: Pairs) -> list[tuple[Step, ...]]:
    """List the orders of the changes that extend `before`. Without removals, one order is enough."""
    if all(change.change == "add" for change in steps.changes):
        return [steps.changes]
    return [
        order
        for order in permutations(steps.changes)
        if not any((b.number, a.number) in before for a, b in combinations(order, 2))
    ]


def _compute_closure(pairs: Pairs) -> Pairs | None:
    """Return the transitive closure; None if it is cyclic."""
    while new_pairs := {(a, d) for a, b in pairs for c, d in pairs if b == c} - pairs:
        pairs = pairs | new_pairs
    return None if any(a == b for a, b in pairs) else pairs


def _build_session_order(steps: Steps) -> Pairs:
    everything = (*steps.changes, *steps.reads)
    return {(a.number, b.number) for a in everything for b in everything if precedes_in_session(a, b)}


def _build_visibility_pairs(visible: Visible) -> Pairs:
    return {(w.number, r) for r, changes in visible.items() for w in changes}


def _read_your_writes(steps: Steps, visible: Visible) -> Pairs | None:
    is_satisfied = all(
        w in visible[r.number] for r in steps.reads for w in steps.changes if precedes_in_session(w, r)
    )
    return _build_session_order(steps) if is_satisfied else None


def _monotonic_reads(steps: Steps, visible: Visible) -> Pairs | None:
    pairs = ((q, r) for r in steps.reads for q in steps.reads if precedes_in_session(q, r))
    return (
        _build_session_order(steps) if all(visible[q.number] <= visible[r.number] for q, r in pairs) else None
    )


def _monotonic_writes(steps: Steps, visible: Visible) -> Pairs | None:
    pairs = [(v, w) for w in steps.changes for v in steps.changes if precedes_in_session(v, w)]
    is_satisfied = all(v in changes for changes in visible.values() for v, w in pairs if w in changes)
    return _build_session_order(steps) if is_satisfied else None


def _writes_follow_reads(steps: Steps, visible: Visible) -> Pairs | None:
    """A read that sees a change also sees what the change's session had read before."""
    pairs = [(r, w) for r in steps.reads for w in steps.changes if precedes_in_session(r, w)]
    if _compute_closure({(r.number, w.number) for r, w in pairs} | _build_visibility_pairs(visible)) is None:
        return None
    is_satisfied = all(
        visible[r.number] <= changes for changes in visible.values() for r, w in pairs if w in changes
    )
    return _build_session_order(steps) if is_satisfied else None


def _causal(steps: Steps, visible: Visible) -> Pairs | None:
    """Each read sees exactly the changes in its causal past."""
    order = _compute_closure(_build_session_order(steps) | _build_visibility_pairs(visible))
    if order is None:
        return None
    past = {r.number: {w for w in steps.changes if (w.number, r.number) in order} for r in steps.reads}
    return order if past == visible else None


AXIOMS: dict[str, Callable[[Steps, Visible], Pairs | None]] = {
    "read-your-writes": _read_your_writes,
    "monotonic-reads": _monotonic_reads,
    "monotonic-writes": _monotonic_writes,
    "writes-follow-reads": _writes_follow_reads,
    "causal-consistency": _causal,
    "causal-convergence": _causal,
}
"""Each returns the order that the changes must respect, or None if the visibility violates the level."""


def _is_explained(steps: Steps, level: str, *, per_read_order: bool) -> bool:
    """Whether some visibility relation satisfies the level and explains the reads.

    All reads share one order of the changes, unless `per_read_order` is set.
    """
    possible = _list_orders(steps, _build_session_order(steps))
    candidates = [
        [
            visible
            for visible in _iter_subsets(steps.changes)
            if any(_produces(steps, r, visible, order) for order in possible)
        ]
        for r in steps.reads
    ]
    for chosen in product(*candidates):
        visible = {read.number: changes for read, changes in zip(steps.reads, chosen, strict=True)}
        if (before := AXIOMS[level](steps, visible)) is None:
            continue
        fitting = [
            {order for order in _list_orders(steps, before) if _produces(steps, r, visible[r.number], order)}
            for r in steps.reads
        ]
        if all(fitting) if per_read_order else not fitting or set.intersection(*fitting):
            return True
    return False


def _produces(steps: Steps, read: Step, visible: frozenset[Step], order: Sequence[Step]) -> bool:
    return steps.fits(read, [change for change in order if change in visible])


def _has_order(steps: Steps, process: Any, before: Callable[[Step, Step], bool]) -> bool:
    """Whether the changes and a process's reads (all reads for None) have a legal order that extends
    `before`.

    Indeterminate changes may be omitted.
    """
    reads = frozenset(r for r in steps.reads if process in (None, r.process))
    needed = reads | {w for w in steps.changes if not w.pending}

    @cache
    def extend(placed: frozenset[Step], last: tuple[Step, ...]) -> bool:
        remaining = reads.union(steps.changes) - placed
        return needed <= placed or any(
            extend(placed | {step}, _update_last_changes(last, step))
            for step in remaining
            if not any(before(other, step) for other in remaining) and (step.change or steps.fits(step, last))
        )

    return extend(frozenset(), ())


def _update_last_changes(changes: tuple[Step, ...], step: Step) -> tuple[Step, ...]:
    """Return the last change of each element after one more step."""
    if not step.change:
        return changes
    others = (change for change in changes if (change.key, change.element) != (step.key, step.element))
    return tuple(sorted((*others, step), key=lambda change: change.number))


def _pram(steps: Steps) -> bool:
    return all(
        _has_order(steps, process, precedes_in_session) for process in {r.process for r in steps.reads}
    )


def _causal_memory(steps: Steps) -> bool:
    """Try every choice of the additions that the reads saw."""
    observed = [(r, element) for r in steps.reads for element in r.present - steps.initial]
    sources = [
        [w for w in steps.changes if (w.key, w.element, w.change) == (r.key, element, "add")]
        for r, element in observed
    ]
    for chosen in product(*sources):
        shown = {(w.number, r.number) for w, (r, _) in zip(chosen, observed, strict=True)}
        past = _compute_closure(_build_session_order(steps) | shown)
        if past is not None and all(
            _has_order(steps, process, lambda a, b: (a.number, b.number) in past)  # noqa: B023
            for process in {r.process for r in steps.reads}
        ):
            return True
    return False


def _consistent_prefix(steps: Steps) -> bool:
    """Whether one order of all changes has a prefix that explains each read."""
    for order in permutations(steps.changes):
        prefixes = [order[:count] for count in range(len(order) + 1)]
        if not any(precedes_in_session(b, a) for a, b in combinations(order, 2)) and all(
            any(steps.fits(read, prefix) for prefix in prefixes) for read in steps.reads
        ):
            return True
    return False


def is_delta_atomic(history: History, time: int) -> bool:
    """Whether each set is linearizable if every read counts as invoked `time` earlier."""
    steps = extract_steps(history)

    def before(a: Step, b: Step) -> bool:
        is_read = not b.change
        return a.end < b.begin - time * is_read or (precedes_in_session(a, b) and not (is_read and time))

    return all(
        _has_order(replace(steps, changes=changes, reads=reads), None, before)
        for key in {step.key for step in (*steps.changes, *steps.reads)}
        for changes, reads in [
            [
                tuple(s for s in steps_of_kind if s.key == key)
                for steps_of_kind in (steps.changes, steps.reads)
            ]
        ]
    )


def converges(history: History, time: int | None) -> bool:
    """Whether the reads that begin more than `time` after the last addition contain every element.

    If `time` is None, only the last read of each process counts. Removals are not supported.
    """
    steps = extract_steps(history)
    if not all(
        any(steps.fits(read, visible) for visible in _iter_subsets(steps.changes)) for read in steps.reads
    ):
        return False
    for key in {add.key for add in steps.changes}:
        adds = [add for add in steps.changes if add.key == key]
        reads = [read for read in steps.reads if read.key == key]
        shown = {
            add.element: min((read.end for read in reads if add.element in read.present), default=inf)
            for add in adds
        }
        acknowledged = {add.element for add in adds if not add.pending}
        ends = [add.end for add in adds if not add.pending]
        ends += [
            end for element, end in shown.items() if element not in acknowledged | steps.initial and end < inf
        ]
        final_reads = [read for read in reads if read.begin > max(ends, default=inf) + (time or 0)]
        if time is None:
            final_reads = [
                *{
                    (r.process, len(r.present | r.absent)): r
                    for r in sorted(final_reads, key=lambda r: r.begin)
                }.values()
            ]
        present = frozenset(add for add in adds if add.element in acknowledged or shown[add.element] < inf)
        if not all(steps.fits(read, present) for read in final_reads):
            return False
    return True


def holds(history: History, level: str, *, per_read_order: bool = False) -> bool:
    """Whether some interpretation satisfies the level.

    With `per_read_order`, each read may have its own order of the changes. That matters only with removals.
    """
    steps = extract_steps(history)
    match level:
        case "consistent-prefix":
            return _consistent_prefix(steps)
        case "pram":
            return _pram(steps)
        case "causal-memory":
            return _causal_memory(steps)
        case _:
            return _is_explained(steps, level, per_read_order=per_read_order)
