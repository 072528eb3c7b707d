"""Oracle for isolation levels: try every commit order of a tiny history against the axioms.

A history satisfies a level if its transactions have a total *commit order* AR (arbitration) and a visibility
relation VIS that explain every read. After Cerone, Bernardi and Gotsman (CONCUR 2015), Cerone and Gotsman
(J. ACM 2018), and Biswas and Enea (OOPSLA 2019); below read atomic, after Adya (1999) and Bailis et al.
(VLDB 2014). With

    WR   t1 -> t3 if t3 reads t1's final write to a key; the initial transaction precedes all others
    WW   t1 -> t2 if both write a key and t1 AR t2
    B    the order that the variant adds: none; session order SO for "strong-session-";
         SO and real time RT (t1 completed before t2 was invoked) for "strong-".
         causal, prefix and parallel-snapshot include SO by definition
    D    WR u B

the minimal VIS of each level is

    read-atomic           VIS = D
    causal                VIS = D+
    prefix                VIS = AR* ; D
    parallel-snapshot     VIS = (D u WW)+
    snapshot-isolation    VIS = AR* ; (D u WW)
    serializable, repeatable-read (without predicates)      VIS = AR

and the level holds iff AR contains VIS and D, and for every read of x by t3 from t1 and every other writer t2
of x: t2 VIS t3 => t2 AR t1. Below read atomic:

    read-uncommitted        B in AR, and the elements of each list read are in AR order (Adya's G0); and
                            t1 AR t2 if t2 read a value that only t1's final write has, and overwrote it
    read-committed          D in AR (Adya's PL-2: G0, G1a, G1b, G1c)
    monotonic-atomic-view   D in AR, and if t3 read from t2 before it read x from t1, and t2 writes x, then
                            t2 AR t1 (Bailis's OTV; "read committed" in Biswas and Enea, Plume and AWDIT)

From read-committed upwards, a read must also return its transaction's last write to the key, or else a
committed transaction's final write, and it must contain all initial elements. A value that was never written
violates every level. Indeterminate (info) operations may be omitted. Their reads are unknown, and they stay
pending, so they precede nothing in session order or real time.

A set is one register per element. A read of the set reads them all at once, as a full scan does with keys.
The item levels ignore the keys that a scan did not return.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field
from itertools import combinations, permutations, product
from typing import Any

from dscheck.histories.history import FAIL, INFO, OK, History

LEVELS = (
    "read-uncommitted",
    "read-committed",
    "monotonic-atomic-view",
    "read-atomic",
    "causal",
    "parallel-snapshot",
    "prefix",
    "snapshot-isolation",
    "repeatable-read",
    "serializable",
)
LEVELS_WITH_SESSIONS = ("causal", "parallel-snapshot", "prefix")
VARIANTS = ("", "strong-session-", "strong-")
NAMES = tuple(
    v + level
    for v in VARIANTS
    for level in LEVELS
    if v != "strong-session-" or level not in LEVELS_WITH_SESSIONS
)
"""Every level in every variant."""

ITEM_LEVELS = (
    "repeatable-read",
    "read-atomic",
    "monotonic-atomic-view",
    "read-committed",
    "read-uncommitted",
)
"""The levels that ignore the keys that a predicate did not match."""

INITIAL = -1
Pair = tuple[int, int]
Micro = tuple[str, Any, Any]
Read = tuple[int, Any, Any, int]
"""The reader, key, value, and index of the reader's operation. One operation may read many keys."""


@dataclass
class World:
    """One choice of the transactions that committed."""

    history: History
    rows: list[int]
    writes: dict[int, dict[Any, list[Any]]] = field(default_factory=dict)
    """Each transaction's writes by key, in program order."""
    reads: list[Read] = field(default_factory=list)
    """The external reads in program order. List reads exclude own appends and initial elements."""
    has_invalid_read: bool = False
    """Whether a transaction missed its own last write or an initial element."""


def find_satisfied_levels(history: History) -> set[str]:
    """Return the NAMES that a history satisfies. The strong variants need `ordered_in_time`."""
    if not any(kind == "scan" for row in range(len(history)) for kind, _, _ in history.operation(row).micro):
        return _find_satisfied_levels(history, is_about_items=True)
    all_keys, items = (_find_satisfied_levels(history, is_about_items=other) for other in (False, True))
    return {name for name in NAMES if name in (items if name.endswith(ITEM_LEVELS) else all_keys)}


def _find_satisfied_levels(history: History, *, is_about_items: bool) -> set[str]:
    result: set[str] = set()
    operations = expand_operations(history, is_about_items)
    if has_garbage_read(history, operations):
        return result
    for rows in iter_committed_rows(history):
        world = build_world(history, operations, rows)
        bases = {variant: build_base_order(history, world.rows, variant) for variant in VARIANTS}
        overwrites = list(iter_overwrites(world, operations))
        choices = (
            []
            if world.has_invalid_read
            else list(product(*(list_possible_writers(world, read) for read in world.reads)))
        )
        for order in permutations(world.rows):
            position = {row: index for index, row in enumerate(order)} | {INITIAL: -1}
            for variant in VARIANTS:
                if all(position[a] < position[b] for a, b in bases[variant]):
                    if has_ordered_lists(world, position) and all(
                        position[a] < position[b] for a, b in overwrites
                    ):
                        result.add(variant + "read-uncommitted")
                    for choice in choices:
                        if has_exact_lists(world, choice, order):
                            result |= {
                                variant + level
                                for level in LEVELS[1:]
                                if variant + level not in result
                                and explains(
                                    level,
                                    world,
                                    choice,
                                    position,
                                    bases[get_effective_variant(variant, level)],
                                )
                            }
    return result & set(NAMES)


def get_effective_variant(variant: str, level: str) -> str:
    """Return the variant that determines B: levels with sessions always have session order."""
    return "strong-session-" if variant == "" and level in LEVELS_WITH_SESSIONS else variant


def iter_committed_rows(history: History) -> Iterator[list[int]]:
    """Yield every set of committed rows that the outcomes allow."""
    committed = [row for row in range(len(history)) if history.outcome[row] == OK]
    indeterminate = [row for row in range(len(history)) if history.outcome[row] == INFO]
    for size in range(len(indeterminate) + 1):
        yield from (sorted([*committed, *extra]) for extra in combinations(indeterminate, size))


def expand_operations(history: History, is_about_items: bool) -> list[list[list[Micro]]]:
    """Expand each operation of each transaction into its simultaneous register and list accesses."""
    transactions = [history.operation(row).micro for row in range(len(history))]
    micros = [micro for micro in transactions for micro in micro]
    is_list = any(kind == "append" or isinstance(value, tuple) for kind, _, value in micros)
    written = {key for kind, key, _ in micros if kind == "w"}
    elements: dict[Any, set[Any]] = {}
    for kind, key, value in micros:
        if kind == "add" or isinstance(value, frozenset):
            members = elements.setdefault(key, set(history.hints.get("initial") or ()))
            members |= {value} if kind == "add" else value
    result = []
    for micro in transactions:
        result.append([])
        own: set[Any] = set()
        for kind, key, value in micro:
            if kind == "scan":
                keys = value.keys() | (own if is_about_items else written)
                result[-1].append([("r", other, value.get(other)) for other in keys])
            elif kind == "add":
                result[-1].append([("w", (key, value), True)])
            elif key in elements:
                result[-1].append(
                    [("r", (key, other), other in (value or ()) or None) for other in elements[key]]
                )
            else:
                result[-1].append([(kind, key, () if is_list and value is None else value)])
                own |= {key} if kind == "w" else set()
    return result


def build_world(history: History, operations: list[list[list[Micro]]], rows: list[int]) -> World:
    world = World(history, rows)
    for row in rows:
        own: dict[Any, list[Any]] = {}
        for step, micros in enumerate(operations[row]):
            for kind, key, value in micros:
                if kind != "r":
                    own.setdefault(key, []).append(value)
                elif history.outcome[row] == OK:
                    add_read(world, (row, key, value, step), own.get(key, []))
        world.writes[row] = own
    return world


def add_read(world: World, read: Read, own_writes: list[Any]) -> None:
    """Add a read to the world, without its initial elements and its transaction's own writes."""
    row, key, value, step = read
    if isinstance(value, tuple):
        initial = tuple(world.history.hints.get("initial") or ())
        has_prefix = value[: len(initial)] == initial
        value = value[len(initial) :] if has_prefix else tuple(item for item in value if item not in initial)
        world.has_invalid_read |= not has_prefix or (
            bool(own_writes) and list(value[-len(own_writes) :]) != own_writes
        )
        for _ in own_writes:
            value = value[:-1] if value and value[-1] in own_writes else value
        world.reads.append((row, key, value, step))
    elif own_writes:
        world.has_invalid_read |= own_writes[-1] != value
    else:
        world.has_invalid_read |= value is None and get_initial_value(world.history, key) is not None
        world.reads.append(read)


def get_initial_value(history: History, key: Any) -> Any:
    """Return a register's initial value. For a set element, return True if it is initially present."""
    initial = history.hints.get("initial")
    return (key[1] in initial or None) if isinstance(initial, tuple) else initial


def has_garbage_read(history: History, operations: list[list[list[Micro]]]) -> bool:
    """Whether a value was read that no transaction wrote, not even an aborted one."""
    micros = [(row, micro) for row, other in enumerate(operations) for step in other for micro in step]
    written = {(key, value) for _, (kind, key, value) in micros if kind != "r"}
    for row, (kind, key, value) in micros:
        if kind == "r" and history.outcome[row] == OK:
            items = value if isinstance(value, tuple) else (value,)
            initial = history.hints.get("initial")
            if isinstance(value, tuple):
                allowed = initial or ()
            else:  # a missing element is not a garbage value
                allowed = [get_initial_value(history, key), *([None] if isinstance(initial, tuple) else [])]
            if any(item not in allowed and (key, item) not in written for item in items):
                return True
    return False


def build_base_order(history: History, rows: list[int], variant: str) -> set[Pair]:
    """Return B, the order that a variant adds."""
    pairs = [(a, b) for a in rows for b in rows if history.outcome[a] == OK and a != b]
    session = {
        (a, b)
        for a, b in pairs
        if history.process[a] == history.process[b] and history.invoked[a] < history.invoked[b]
    }
    real_time = {(a, b) for a, b in pairs if history.returned[a] < history.invoked[b]}
    return {"": set(), "strong-session-": session, "strong-": session | real_time}[variant]


def list_possible_writers(world: World, read: Read) -> list[int]:
    """List the transactions whose final write to the key matches the value read."""
    reader, key, value, _ = read
    is_list = isinstance(value, tuple)
    if is_list and not value:
        return [INITIAL]
    last = value[-1] if is_list else value
    result = [row for row, own in world.writes.items() if row != reader and own.get(key, [None])[-1] == last]
    result = [row for row in result if key in world.writes[row]]
    return [INITIAL, *result] if not is_list and value == get_initial_value(world.history, key) else result


def has_ordered_lists(world: World, position: dict[int, int]) -> bool:
    """Whether the elements of each list read are in commit order, for some choice of their writers.

    Elements that an aborted transaction also appended are ignored.
    """
    failed = [
        (key, item)
        for row in range(len(world.history))
        if world.history.outcome[row] == FAIL
        for kind, key, item in world.history.operation(row).micro
        if kind == "append"
    ]
    for _, key, value, _ in world.reads:
        last = -1
        for item in value if isinstance(value, tuple) else ():
            positions = [position[row] for row, own in world.writes.items() if item in own.get(key, [])]
            if positions and (key, item) not in failed:
                if max(positions) < last:
                    return False
                last = min(candidate for candidate in positions if candidate >= last)
    return True


def iter_overwrites(world: World, operations: list[list[list[Micro]]]) -> Iterator[Pair]:
    """Yield (t1, t2) if t2 read a register's value that only t1's final write has, and overwrote it."""
    micros = [micro for transaction in operations for step in transaction for micro in step]
    for read in world.reads:
        reader, key, value, _ = read
        is_unique = micros.count(("w", key, value)) == 1 and value != get_initial_value(world.history, key)
        if is_unique and key in world.writes[reader]:
            yield from ((writer, reader) for writer in list_possible_writers(world, read))


def has_exact_lists(world: World, choice: tuple[int, ...], order: tuple[int, ...]) -> bool:
    """Whether each list read is exactly the appends up to and including those of its writer."""
    for (_, key, value, _), writer in zip(world.reads, choice, strict=True):
        if isinstance(value, tuple):
            until = order.index(writer) + 1 if writer != INITIAL else 0
            if value != tuple(item for row in order[:until] for item in world.writes[row].get(key, [])):
                return False
    return True


def explains(
    level: str, world: World, choice: tuple[int, ...], position: dict[int, int], base_order: set[Pair]
) -> bool:
    """Whether a commit order explains all reads at a level above read uncommitted."""
    rows = world.rows
    in_order = {(a, b) for a in rows for b in rows if position[a] < position[b]}
    d = {(w, read[0]) for w, read in zip(choice, world.reads, strict=True) if w != INITIAL} | base_order
    if not d <= in_order:
        return False
    if level == "read-committed":
        return True
    if level == "monotonic-atomic-view":
        return is_monotonic(world, choice, position)
    ww = {(a, b) for a, b in in_order if world.writes[a].keys() & world.writes[b].keys()}
    star = in_order | {(row, row) for row in rows}
    visible = {
        "read-atomic": lambda: d,
        "causal": lambda: compute_closure(d),
        "parallel-snapshot": lambda: compute_closure(d | ww),
        "prefix": lambda: compose(star, d),
        "snapshot-isolation": lambda: compose(star, d | ww),
        "repeatable-read": lambda: in_order,
        "serializable": lambda: in_order,
    }[level]()
    return visible <= in_order and all(
        position[t2] < position[t1]
        for t1, (t3, key, _, _) in zip(choice, world.reads, strict=True)
        for t2 in rows
        if t2 not in (t1, t3) and key in world.writes[t2] and (t2, t3) in visible
    )


def is_monotonic(world: World, choice: tuple[int, ...], position: dict[int, int]) -> bool:
    """Whether no transaction reads an older version than that of a transaction that it has already seen."""
    reads = [(w, *read) for w, read in zip(choice, world.reads, strict=True)]
    return all(
        position[t2] < position[t1]
        for t1, t3, key, _, step in reads
        for t2, reader, _, _, before in reads
        if reader == t3 and before < step and t2 not in (t1, INITIAL) and key in world.writes[t2]
    )


def compose(first: set[Pair], second: set[Pair]) -> set[Pair]:
    """Return the relational composition `first ; second`."""
    return {(a, c) for a, b in first for b2, c in second if b == b2}


def compute_closure(pairs: set[Pair]) -> set[Pair]:
    result = set(pairs)
    while new_pairs := compose(result, result) - result:
        result |= new_pairs
    return result
