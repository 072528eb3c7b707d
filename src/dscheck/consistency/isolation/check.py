"""Check the isolation levels of a history of transactions, with the algorithm that suits its workload.

The choice depends on what the history shows of the version order:

    ann: append(x, 1)    bob: append(x, 2)    cat: r(x) = [1, 2]    the list shows that ann wrote first
    ann: w(x, 1)         bob: w(x, 2)         cat: r(x) = 2         either may have written first

With a known order, a level holds if the graph of dependencies between the transactions has no forbidden
cycle, which is fast to check. So the graph of the known part always comes first. If it has no such cycle, but
the unknown part may matter, a search for a valid version order decides.

Sets and predicate reads are first reduced to registers.
"""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from math import inf
from typing import Final

from dscheck import _engine
from dscheck.common.account import Account
from dscheck.common.errors import DscheckError
from dscheck.common.limits import Budget, Limits
from dscheck.common.option_names import format_option
from dscheck.common.verdict import Verdict
from dscheck.consistency.definitions import timestamped_levels
from dscheck.consistency.definitions.implications import implies
from dscheck.consistency.definitions.isolation_levels import (
    BANK_LEVELS,
    IMPLICATIONS,
    ITEM_BASES,
    LEVEL_PREFIXES,
    LEVELS,
    canonicalize,
)
from dscheck.consistency.isolation import bank, initial_elements, mixed_objects, timestamps
from dscheck.consistency.isolation.anomalies import DIRECT_ANOMALY_NAMES
from dscheck.consistency.isolation.dependency_graph import REASON_BY_ERROR, DependencyGraph
from dscheck.consistency.isolation.explanations import EdgeExplainer
from dscheck.consistency.isolation.failed_writes import FailedWrites
from dscheck.consistency.isolation.lost_writes import add_lost_writes
from dscheck.consistency.isolation.registers import unordered
from dscheck.consistency.isolation.registers.facts import TransactionFacts, extract_facts
from dscheck.consistency.isolation.registers.sets_and_predicates import ReducedHistory, reduce_to_registers
from dscheck.consistency.isolation.search_budget import SearchBudget
from dscheck.consistency.isolation.transactions import (
    LIST_KINDS,
    REGISTER_KINDS,
    get_micro_kinds,
    has_read_of_kind,
    infer_from_appends,
    validate_list_reads,
)
from dscheck.consistency.isolation.unrecorded_writes import keep_recorded_writes, mark_partial
from dscheck.consistency.level_result import (
    MISSING_PARTS_REASON,
    Anomaly,
    LevelResult,
    describe_abort,
    mark_unchecked,
    undecided_if_violated,
)
from dscheck.consistency.reasons import Reason, Remedy
from dscheck.consistency.work_limit import WorkLimit
from dscheck.histories.history import APPEND, DELETE, History
from dscheck.histories.values import LIST

_UNIQUE_ELEMENTS: Final = Account(assumptions=("no missing transaction appended what a recorded one does",))
_DEFAULT_SEARCH_SECONDS: Final = 60.0
"""The work for each level if some reads have several possible writers and no time limit is set."""


def check(
    history: History,
    levels: Sequence[str] | None = None,
    limits: Limits | None = None,
    *,
    are_requested: bool = True,
) -> list[LevelResult]:
    """Check the given isolation levels, or all of them.

    Unless they `are_requested`, the searches get little work once a level is violated.

    Raises:
        DscheckError: A level is unknown, or the history has no supported transactions.
    """
    return add_lost_writes(history, _check_levels(history, levels, limits, are_requested))


def find_serial_order(history: History, level: str, limits: Limits) -> list[int] | None:
    """Return the rows in a serial order for a variant of serializability that holds, if one is found."""
    if history.micro is None or mixed_objects.is_mixed(history):
        return None
    reduced = reduce_to_registers(history)
    if _has_only_lists(reduced.history):
        stripped, _ = initial_elements.strip_initial_elements(history)
        facts = infer_from_appends(stripped).facts
    else:
        facts = extract_facts(reduced.history, reduced.positions, is_set=reduced.is_set).facts
    base, rows = unordered.ENGINE_ORDERS[LEVELS[level].order], facts.rows
    report = _engine.check_strong_level(
        facts, "serializable", base, seconds=limits.seconds, memory=limits.memory, explain=0
    )
    return [rows[transaction] for transaction in report.order] if report.verdict == "holds" else None


def _has_only_lists(history: History) -> bool:
    micro_kinds = get_micro_kinds(history)
    return micro_kinds <= LIST_KINDS and (APPEND in micro_kinds or has_read_of_kind(history, LIST))


def _check_levels(
    history: History, levels: Sequence[str] | None, limits: Limits | None, are_requested: bool = True
) -> list[LevelResult]:
    is_bank = bank.is_bank(history)
    requested = _resolve_levels(history, levels, is_bank=is_bank)
    if is_bank:
        return bank.check_levels(history, None if levels is None else requested, limits or Limits())
    budget = SearchBudget(limits or Limits())
    if mixed_objects.is_mixed(history):
        return _check_mixed(history, requested, budget)
    reduced = reduce_to_registers(history)
    is_lists = _has_only_lists(reduced.history)
    lost_initial: tuple[Anomaly, ...] = ()
    if is_lists:
        validate_list_reads(history)
        history, lost_initial = initial_elements.strip_initial_elements(history)
    timestamped = [name for name in requested if name in timestamped_levels.LEVELS]
    other_levels = [name for name in requested if name in LEVELS]
    results: dict[str, LevelResult] = {}
    abort_reason = ""
    try:
        for result in _check_timestamped(history, timestamped, budget, lost_initial):
            results[result.level] = result
        if other_levels:
            if is_lists:
                level_results = _check_lists(history, other_levels, budget, lost_initial)
            else:
                level_results = _check_registers(reduced, other_levels, budget)
            for result in level_results:  # one at a time, so that a limit loses none
                results[result.level] = result
                if result.verdict is Verdict.VIOLATED and not are_requested:
                    budget.settle()
    except (TimeoutError, MemoryError) as error:
        abort_reason = REASON_BY_ERROR[type(error)]
    except KeyboardInterrupt as error:
        abort_reason = describe_abort(error)
    # The reduction makes each delete a write of nil, so a read of nil has several possible writers, and some
    # levels may be undecided. A direct search for a serial order of the transactions may decide them.
    if DELETE in get_micro_kinds(history) and not abort_reason:
        with suppress(TimeoutError), budget.allot():
            results = mixed_objects.decide_by_serial_order(
                history, results, Budget(budget.require_remaining())
            )
    failed = FailedWrites(history)
    results = {name: failed.annotate(result) for name, result in results.items()}
    # A partial history lacks some transactions, which may have appended the elements that look wrong.
    violated = [name for name, result in results.items() if result.verdict is Verdict.VIOLATED]
    if is_lists and history.metadata.is_partial and violated:
        own = mark_partial(keep_recorded_writes(history), is_partial=False)
        for result in _check_levels(own, violated, budget.remaining(), are_requested):
            if result.verdict is Verdict.VIOLATED:
                results[result.level] = replace(result, account=result.account + _UNIQUE_ELEMENTS)
            else:
                results[result.level] = _keep_incompatible_orders(results[result.level])
    return [results.get(name) or mark_unchecked(name, abort_reason) for name in requested]


def _keep_incompatible_orders(result: LevelResult) -> LevelResult:
    """Keep only the reads that disagree on the order of elements, which no missing transaction explains."""
    name, _ = DIRECT_ANOMALY_NAMES["incompatible"]
    if certain := tuple(anomaly for anomaly in result.anomalies if anomaly.name == name):
        return replace(result, anomalies=certain)
    return undecided_if_violated(result, MISSING_PARTS_REASON)


def _resolve_levels(history: History, levels: Sequence[str] | None, *, is_bank: bool) -> list[str]:
    supported = list(LEVELS)
    if is_bank:
        supported += BANK_LEVELS
    elif levels or has_usable_timestamps(history):
        supported += timestamped_levels.LEVELS
    if levels is None:
        return supported
    names = [name if name in supported else canonicalize(name) for name in levels]
    if unknown := [name for name in names if name not in supported]:
        raise DscheckError(
            f"unknown isolation level: {', '.join(unknown)}. Supported levels: {', '.join(supported)}"
        )
    return names


def _check_mixed(history: History, levels: Sequence[str], budget: Budget) -> list[LevelResult]:
    timestamped = [name for name in levels if name in timestamped_levels.LEVELS]
    results = {result.level: result for result in _check_timestamped(history, timestamped, budget, ())}
    results |= mixed_objects.check_levels(
        history, [name for name in levels if name in LEVELS], budget, _check_levels
    )
    return [results[name] for name in levels]


def has_usable_timestamps(history: History) -> bool:
    has_stamps = history.begin_stamp is not None and history.commit_stamp is not None
    return has_stamps and get_micro_kinds(history) <= LIST_KINDS | REGISTER_KINDS


def _check_timestamped(
    history: History, levels: Sequence[str], budget: Budget, lost_initial: Sequence[Anomaly]
) -> Iterator[LevelResult]:
    """An anomaly in `lost_initial` violates these levels too."""
    if not levels:
        return
    for result in timestamps.check_levels(history, levels, budget.require_remaining()):
        anomalies = (*result.anomalies, *lost_initial)
        yield replace(result, verdict=Verdict.VIOLATED if anomalies else result.verdict, anomalies=anomalies)


def _check_lists(
    history: History, levels: Sequence[str], budget: SearchBudget, lost_initial: Sequence[Anomaly]
) -> Iterator[LevelResult]:
    """A search decides the levels that depend on the order of appends that no read shows."""
    limits = budget.remaining()
    dependencies = infer_from_appends(history, seconds=limits.seconds, memory=limits.memory)
    graph = DependencyGraph.build(
        history, dependencies, budget, EdgeExplainer(history, dependencies.evidence), lost_initial
    )
    facts = dependencies.facts
    transactions = TransactionFacts(
        history, facts, dependencies.keys, graph.read_count, gaps=graph.gaps, rows=facts.rows
    )
    for name in levels:
        if graph.depends_on_order(name):
            yield _search_level(transactions, name, budget)
        else:
            yield graph.check_level(name)


def _check_registers(
    reduced: ReducedHistory, levels: Sequence[str], budget: SearchBudget
) -> Iterator[LevelResult]:
    """The levels that allow phantoms (`ITEM_BASES`) are checked without the unmatched reads."""
    if reduced.items is None:
        yield from _check_graph_then_search(reduced, levels, budget)
        return
    predicate_levels = [name for name in levels if LEVELS[name].base not in ITEM_BASES]
    item_levels = [name for name in levels if LEVELS[name].base in ITEM_BASES]
    yield from _check_graph_then_search(reduced, predicate_levels, budget)
    for result in _check_graph_then_search(reduced.items, item_levels, budget):
        yield replace(result, vacuous=False)  # a predicate read could have returned an item


def _check_graph_then_search(
    reduced: ReducedHistory, levels: Sequence[str], budget: SearchBudget
) -> Iterator[LevelResult]:
    transactions = extract_facts(reduced.history, reduced.positions, is_set=reduced.is_set)
    transactions = replace(
        transactions,
        unmatched_reads=frozenset(reduced.unmatched_reads),
        gaps=(*transactions.gaps, *reduced.gaps),
        findings=(*transactions.findings, *reduced.findings),
    )
    limits = budget.remaining()
    dependencies = _engine.Dependencies.of_facts(
        transactions.facts,
        transactions.keys,
        list(reduced.unmatched_reads),
        seconds=limits.seconds,
        memory=limits.memory,
    )
    explainer = EdgeExplainer(
        reduced.history,
        dependencies.evidence,
        is_set=reduced.is_set,
        unmatched_reads=transactions.unmatched_reads,
    )
    graph = DependencyGraph.build(
        reduced.history, dependencies, budget, explainer, transactions.findings, transactions.gaps
    )
    transactions = replace(transactions, shows_write_order=graph.shows_write_order)
    undecided = []
    for name in levels:
        result = graph.check_level(name)
        # The graph has only certain edges, so a violation is final. Other verdicts need the complete graph.
        is_graph_incomplete = graph.partially_ordered_keys or transactions.has_ambiguous_reads
        if is_graph_incomplete and result.verdict is not Verdict.VIOLATED:
            undecided.append(name)
        else:
            yield result
    yield from _search_levels(reduced.history, transactions, undecided, budget)


def _search_levels(
    history: History, transactions: TransactionFacts, names: Sequence[str], budget: SearchBudget
) -> Iterator[LevelResult]:
    """Search for version orders, strongest level first: a level that holds implies the weaker ones."""
    satisfied: list[LevelResult] = []
    # Ambiguous reads can make the search very slow. So a serial order, which would prove many levels, is
    # tried first, and each level gets a limit on its work unless the user set one on the time.
    max_seconds = inf
    if transactions.has_ambiguous_reads and names and not transactions.gaps:
        serial = None if budget.is_settled else mixed_objects.try_quick_serial_order(history, budget)
        if serial:
            satisfied.append(serial)
        max_seconds = _DEFAULT_SEARCH_SECONDS
    for name in sorted(names, key=list(LEVELS).index):
        stronger = next((result for result in satisfied if implies(result.level, name, IMPLICATIONS)), None)
        if stronger is not None:
            yield replace(stronger, level=name, implied_by=None if name == stronger.level else stronger.level)
            continue
        with WorkLimit.unless_timed(max_seconds, budget.seconds_left) as work_limit:
            level_result = _search_level(transactions, name, budget)
        if level_result.verdict is Verdict.HOLDS:
            satisfied.append(level_result)
        if work_limit.is_reached:
            max_seconds = _DEFAULT_SEARCH_SECONDS / 10  # the remaining levels are likely to reach it too
        yield level_result


def _search_level(transactions: TransactionFacts, name: str, budget: SearchBudget) -> LevelResult:
    if LEVELS[name].base not in (*unordered.SEARCHED, "causal") and not transactions.has_ambiguous_reads:
        return check_unordered(transactions, name, budget.require_remaining())
    with budget.allot() as share:
        result = None if share.is_reached else check_unordered(transactions, name, budget.require_remaining())
    if result is None or (share.is_reached and result.verdict is Verdict.UNDECIDED):
        advice = f"it needs more time, so request it with {format_option('consistency')}"
        return mark_unchecked(name, Reason(advice, Remedy.MORE_TIME))
    return result


def check_unordered(transactions: TransactionFacts, name: str, limits: Limits) -> LevelResult:
    """Check one level without a complete version order. Skip the search if timestamps prove the level.

    The timestamps suggest one version order. If the level holds with it, no other need be found. If not,
    another order may still satisfy the level.
    """
    level = LEVELS[name]
    timestamped_level = f"{LEVEL_PREFIXES[level.order]}timestamped-{level.base}"
    if (
        level.base in unordered.SEARCHED
        and has_usable_timestamps(transactions.history)
        and timestamped_level in timestamped_levels.LEVELS
    ):
        (result,) = timestamps.check_levels(transactions.history, [timestamped_level], limits)
        if result.verdict is Verdict.HOLDS:
            is_vacuous = not transactions.read_count
            return replace(result, level=name, implied_by=timestamped_level, vacuous=is_vacuous)
    return unordered.check_levels(transactions, [name], limits)[0]
