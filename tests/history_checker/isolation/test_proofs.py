"""An independent checker of the engine's proofs of violations, using only the history."""

from __future__ import annotations

from itertools import product
from random import Random

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from dscheck import _engine
from dscheck.consistency.definitions.isolation_levels import LEVELS, Level, Order, canonicalize
from dscheck.consistency.isolation.registers.cycles import Case, list_cases
from dscheck.consistency.isolation.registers.explanations import Link
from dscheck.consistency.isolation.registers.facts import TransactionFacts, extract_facts
from dscheck.consistency.isolation.registers.unordered import ENGINE_ORDERS
from dscheck.histories.history import OK, History
from history_checker.isolation.generators import generate_history, generate_two_value_history
from support.sampling import scale_count

pytestmark = pytest.mark.slow

SEARCHED_LEVELS = [
    f"{variant}{level}"
    for variant in ("", "strong-session-", "strong-")
    for level in ("prefix", "parallel-snapshot", "snapshot-isolation", "serializable")
]
WriteOrder = tuple[int, int, int]


Source = tuple[int, int, int]
"""Reader, key and writer."""


def is_valid_link(
    transactions: TransactionFacts, link: Link, orders: set[WriteOrder], reads: set[Source]
) -> bool:
    """Whether an edge follows from the history, the given write orders and the given reads-from."""
    source, target, kind, key, _ = link
    history, rows, facts = transactions.history, transactions.rows, transactions.facts
    a, b = rows[source], rows[target]
    match kind:
        case "wr":
            return (target, key, source) in reads
        case "session":
            return bool(history.process[a] == history.process[b] and history.invoked[a] < history.invoked[b])
        case "real-time":
            return bool(history.returned[a] < history.invoked[b])
        case "ww":
            return (source, target, key) in orders
        case _:
            read_from = [writer for reader, k, writer in reads if (reader, k) == (source, key)]
            is_writer = target in facts.writers[key] and target != source
            return is_writer and any(w == 0 or (w, target, key) in orders for w in read_from)


def is_forbidden_cycle(
    transactions: TransactionFacts, level: str, cycle: list[Link], orders: set[WriteOrder], reads: set[Source]
) -> bool:
    """Whether these edges are valid, form a cycle, and have a shape that the level forbids."""
    kinds = [link[2] for link in cycle]
    is_rw = [kind == "rw" for kind in kinds]
    adjacent = [is_rw[index - 1] and is_rw[index] for index in range(len(is_rw))]
    after_write = [is_rw[index] and kinds[index - 1] == "ww" for index in range(len(is_rw))]
    allowed = {
        "serializable": True,
        "snapshot-isolation": not any(adjacent),
        "prefix": not any(adjacent) and not any(after_write),
        "parallel-snapshot": sum(is_rw) <= 1,
    }[level]
    closed = all(a[1] == b[0] for a, b in zip(cycle, cycle[1:] + cycle[:1], strict=True))
    avoids_initial = all(0 not in link[:2] for link in cycle)
    return (
        bool(cycle)
        and avoids_initial
        and allowed
        and closed
        and all(is_valid_link(transactions, link, orders, reads) for link in cycle)
    )


def is_proof(transactions: TransactionFacts, level: Level, cases: list[Case]) -> bool:
    """Whether the cases cover all writers and orders, and each leads to a cycle."""
    certain, ambiguous = find_possible_writers(transactions, level)
    choices = [
        {(reader, key, writer) for writer in writers} for (reader, key, _), writers in ambiguous.items()
    ]
    assumed_sources = {frozenset(sources) for sources, _, _, _ in cases}
    if not all(any(sources <= set(chosen) for sources in assumed_sources) for chosen in product(*choices)):
        return False
    for sources in assumed_sources:
        matching = [case for case in cases if set(case[0]) == sources]
        if not covers([set(assumed) for _, assumed, _, _ in matching]):
            return False
        if not all(leads_to_a_cycle(transactions, level.base, case, certain | sources) for case in matching):
            return False
    return True


def leads_to_a_cycle(transactions: TransactionFacts, level: str, case: Case, reads: set[Source]) -> bool:
    """Whether a case's lemmas hold in turn and lead to its cycle, given the reads-from relation."""
    _, assumed, lemmas, cycle = case
    orders = set(assumed)
    for (earlier, later, key), opposite in lemmas:
        if not is_forbidden_cycle(transactions, level, opposite, orders | {(later, earlier, key)}, reads):
            return False
        orders.add((earlier, later, key))
    return is_forbidden_cycle(transactions, level, cycle, orders, reads)


def find_possible_writers(
    transactions: TransactionFacts, level: Level
) -> tuple[set[Source], dict[tuple[int, int, int], list[int]]]:
    """Return the reads whose writer is certain, and the possible writers of the others.

    The others are indexed by reader, key and value, because reading two values of a key implies two writers.
    """
    history, rows, facts = transactions.history, transactions.rows, transactions.facts

    def before(a: int, b: int) -> bool:
        if a == 0 or b == 0 or a == b:
            return a != b and a == 0
        is_session = history.process[rows[a]] == history.process[rows[b]] and rows[a] < rows[b]
        in_time = history.returned[rows[a]] < history.invoked[rows[b]]
        is_committed = history.outcome[rows[a]] == OK
        return is_committed and bool(
            (level.order is not Order.NONE and is_session) or (level.order is Order.REAL_TIME and in_time)
        )

    certain, ambiguous = set(facts.reads), dict[tuple[int, int, int], list[int]]()
    for reader, key, value in facts.open:
        same_value = [writer for writer in facts.repeated[value] if writer != reader]
        visible = [writer for writer in facts.writers[key] if writer != reader and before(writer, reader)]
        too_late = [writer for writer in same_value if before(reader, writer)]
        overwritten = [writer for writer in same_value if any(before(writer, other) for other in visible)]
        possible = [writer for writer in same_value if writer not in (*too_late, *overwritten)]
        if len(possible) > 1:
            ambiguous[reader, key, value] = possible
        else:  # if no writer is possible, each of them leads to a violation
            certain |= {(reader, key, writer) for writer in possible or same_value}
    return certain, ambiguous


def covers(cases: list[set[WriteOrder]]) -> bool:
    """Whether every way to order the writers is one of the cases."""
    if any(not case for case in cases):
        return True
    for earlier, later, key in set.union(set(), *cases):
        choices = [(earlier, later, key), (later, earlier, key)]
        if all(any(choice in case for case in cases) for choice in choices):
            parts = [
                [case - {choice} for case in cases if choices[1 - index] not in case]
                for index, choice in enumerate(choices)
            ]
            return all(covers(part) for part in parts)
    return False


@settings(max_examples=scale_count(400), deadline=None)
@given(st.randoms(use_true_random=False))
def test_every_step_of_a_proof_is_in_the_history(rng: Random) -> None:
    check_proofs(generate_history(rng, transactions=6, keys=3, operations=4))


@settings(max_examples=scale_count(400), deadline=None)
@given(st.randoms(use_true_random=False))
def test_proofs_cover_every_possible_writer(rng: Random) -> None:
    check_proofs(generate_two_value_history(rng))


def check_proofs(history: History) -> None:
    """Check the proof of every violated level."""
    transactions = extract_facts(history)
    for name in SEARCHED_LEVELS:
        level = LEVELS[canonicalize(name)]
        outcome = _engine.check_strong_level(transactions.facts, level.base, ENGINE_ORDERS[level.order])
        if outcome.verdict == "violated":
            assert outcome.minimal
            assert is_proof(transactions, level, list_cases(outcome)), (
                name,
                outcome.cases,
                transactions.facts.reads,
            )
