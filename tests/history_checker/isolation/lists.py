"""Generators of small list-append histories, and an oracle for their dependency edges."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import product
from random import Random
from typing import Any

from dscheck.consistency.level_result import Edge
from dscheck.histories.history import FAIL, INFO, OK, History, Operation
from history_checker.isolation.generators import interleave, iter_arrangements

Micro = tuple[str, object, object]


def generate_list_history(
    rng: Random, *, sessions: int = 3, transactions: int = 5, keys: int = 2, outcomes: bool = True
) -> History:
    """Generate appends of distinct elements, and reads of prefixes of one order. Some reads are corrupted."""
    names = "xyz"[: rng.randint(1, keys)]
    count = rng.randint(2, transactions)
    owners = [rng.randrange(rng.randint(1, sessions)) for _ in range(count)]
    completions = [rng.choices([OK, INFO, FAIL], [10, 1, 1])[0] if outcomes else OK for _ in owners]
    shapes = [[(rng.choice("ra"), rng.choice(names)) for _ in range(rng.randint(1, 3))] for _ in owners]
    elements = dict.fromkeys(names, 0)
    drafts: list[list[tuple[str, str, int]]] = []
    for shape in shapes:
        drafts.append([])
        for kind, key in shape:
            elements[key] += kind == "a"
            drafts[-1].append((kind, key, elements[key]))
    lists: dict[str, list[int]] = {name: [] for name in names}
    for index in rng.sample(range(count), count) if rng.random() < 0.3 else range(count):
        for kind, key, element in drafts[index]:
            if kind == "a" and (completions[index] != FAIL or rng.random() < 0.1):
                lists[key].append(element)
    error_rate = rng.random() * 0.4
    micros: list[list[Micro]] = []
    for draft in drafts:
        own: dict[str, list[int]] = {name: [] for name in names}
        micros.append([])
        for kind, key, element in draft:
            if kind == "a":
                own[key].append(element)
                micros[-1].append(("append", key, element))
            else:
                micros[-1].append(("r", key, _generate_read(rng, lists[key], own[key], error_rate)))
    return interleave(rng, owners, micros, completions)


def _generate_read(
    rng: Random, order: list[int], own: list[int], error_rate: float
) -> tuple[int, ...] | None:
    """Generate a read: usually a prefix of the order, followed by the transaction's own appends."""
    if own and rng.random() > error_rate / 4:
        before = order.index(own[0]) if own[0] in order else rng.randint(0, len(order))
        elements = [element for element in order[:before] if element not in own] + own
    else:
        elements = order[: rng.randint(0, len(order))]
    if rng.random() < error_rate / 4 and elements:
        corruption = rng.randrange(4)
        index = rng.randrange(len(elements))
        if corruption == 0:
            elements = elements[:index] + elements[index + 1 :]
        elif corruption == 1:
            elements = [*elements, elements[index]]
        elif corruption == 2:
            rng.shuffle(elements)
        elif rng.random() < 0.3:
            elements = [*elements, 99]
    return tuple(elements) if elements or rng.random() < 0.5 else None


def all_list_histories(transactions: int, operations: int) -> Iterator[History]:
    """Yield every history of this size over two keys, in each arrangement. Reads may be in any order."""
    for chosen in product(product(["ax", "rx", "ay", "ry"], repeat=operations), repeat=transactions):
        counts = {"x": 0, "y": 0}
        flat = []
        for index, shape in enumerate(chosen):
            for word in shape:
                counts[word[1]] += word[0] == "a"
                flat.append((index, word[0], word[1], counts[word[1]]))
        values = [[None] if kind == "a" else _list_possible_reads(counts[key]) for _, kind, key, _ in flat]
        for picked in product(*values):
            micros: list[list[Micro]] = [[] for _ in chosen]
            for (index, kind, key, element), value in zip(flat, picked, strict=True):
                micros[index].append(("append", key, element) if kind == "a" else ("r", key, value))
            yield from iter_arrangements(micros)


def _list_possible_reads(count: int) -> list[tuple[int, ...]]:
    """List the reads of distinct elements. From three elements on, only prefixes of two orders."""
    if count < 3:
        return [(), *((a,) for a in range(1, count + 1)), *([(1, 2), (2, 1)] if count == 2 else [])]
    ascending = tuple(range(1, count + 1))
    return [order[:size] for order in (ascending, ascending[::-1]) for size in range(count + 1)]


def is_valid_edge(history: History, edge: Edge) -> bool:
    """Whether an edge of a list-append history meets the definition of its kind."""
    first, second = history.operation(edge.source), history.operation(edge.target)
    if edge.kind == "session":
        return first.process == second.process and first.invoked < second.invoked and first.outcome == "ok"
    if edge.kind == "real-time":
        return first.returned is not None and first.returned < second.invoked
    source_appends, target_appends = _collect_appends(first, edge.key), _collect_appends(second, edge.key)
    if edge.kind == "wr":
        return any(source_appends & set(read) for read in _list_reads(second, edge.key))
    if edge.kind == "rw":
        return bool(target_appends) and any(
            target_appends - set(read) for read in _list_reads(first, edge.key)
        )
    lists = [
        read
        for row in range(len(history))
        if history.outcome[row] == OK
        for read in _iter_external_reads(history.operation(row), edge.key)
    ]
    in_order = any(
        read.index(a) < len(read) - 1 - read[::-1].index(b)
        for read in lists
        for a in source_appends
        for b in target_appends
        if {a, b} <= set(read)
    )
    unseen = target_appends - {element for read in lists for element in read}
    return in_order or bool(unseen and source_appends & {element for read in lists for element in read})


def _iter_external_reads(operation: Operation, key: Any) -> Iterator[tuple[Any, ...]]:
    """Yield each list read without its own trailing appends, which are no evidence of the version order."""
    own: list[Any] = []
    for kind, other_key, value in operation.micro:
        if other_key == key and kind == "append":
            own.append(value)
        elif other_key == key:
            read = list(value or ())
            for _ in own:
                read = read[:-1] if read and read[-1] in own else read
            yield tuple(read)


def _collect_appends(operation: Operation, key: Any) -> set[Any]:
    return {value for kind, other_key, value in operation.micro if kind == "append" and other_key == key}


def _list_reads(operation: Operation, key: Any) -> list[tuple[Any, ...]]:
    return [value or () for kind, other_key, value in operation.micro if kind == "r" and other_key == key]
