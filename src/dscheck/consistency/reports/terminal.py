"""The text report of a verification: the verdict, the anomalies with their witnesses, then each level."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Final, TypeVar

from dscheck.common.formatting import join_with_and, plural
from dscheck.common.option_names import format_option
from dscheck.common.text import Line
from dscheck.common.verdict import Verdict
from dscheck.consistency.caveats.excuses import EXCUSED
from dscheck.consistency.definitions import databases
from dscheck.consistency.definitions.isolation_levels import BASES, LEVELS, Order, get_level_name
from dscheck.consistency.level_result import LevelResult
from dscheck.consistency.operation_formatting import format_location, format_value
from dscheck.consistency.reports.anomaly_groups import AnomalyGroup, group_anomalies
from dscheck.consistency.reports.witness_formatting import WitnessFormatter
from dscheck.consistency.sessions.registers import staleness
from dscheck.histories.errors import shorten_words
from dscheck.histories.history import History

if TYPE_CHECKING:
    from dscheck.consistency.verification import Verification

_MAX_EXPLAINED_GROUPS = 3
"""This many anomaly groups are shown with their witnesses, as many again in one sentence; the rest by name.
"""
_MAX_CYCLE_STEPS = 12
_WITNESS_END_OPERATIONS = 6
"""The number of operations shown at each end of a long witness."""
_Item = TypeVar("_Item")
_COLUMN_CHARS = 14
_VARIANT_HEADINGS = {
    Order.NONE: "base level",
    Order.SESSION: "with sessions",
    Order.REAL_TIME: "with real time",
}
_WORST_FIRST = (Verdict.INVALID, Verdict.VIOLATED, Verdict.UNDECIDED, Verdict.HOLDS)
MEASURING_LEVELS: Final = ("bounded-staleness",)
"""Levels that every history satisfies if no bound is given: they only measure."""
VACUOUS_NOTE: Final = "vacuously: nothing in this history could violate it"
_ROLES = {Verdict.HOLDS: "good", Verdict.VIOLATED: "bad", Verdict.UNDECIDED: "warning"}


def format_headline(result: Verification) -> str:
    """Return the verdict in one line."""
    name = result.history.name
    if result.abort_reason:
        return f"{name} is undecided: {result.abort_reason}"
    requested = join_with_and(result.requested_levels)
    match result.verdict:
        case Verdict.HOLDS:
            return f"{name} is {requested}"
        case Verdict.VIOLATED:
            violated = [
                entry.level
                for entry in result.filter_by_verdict(Verdict.VIOLATED)
                if entry.level in result.requested_levels
            ]
            # the first level may still hold
            verb = "is not" if result.requested_levels[0] in violated else "violates"
            return f"{name} {verb} {join_with_and(violated)}"
        case _ if excuse := _find_excuse(result):
            return f"{name} is undecided: {excuse}"
        case _ if result.account.obstacle:
            return f"{name} is undecided: {result.account.obstacle}"
        case _:
            return f"{name} is undecided: the check could not determine whether it is {requested}"


def _find_excuse(result: Verification) -> str:
    """Return what could explain the violation of a requested level, without the remedy."""
    texts = (entry.covered for entry in result.level_results if entry.level in result.requested_levels)
    return next((text[text.index(EXCUSED) :].partition("; ")[0] for text in texts if EXCUSED in text), "")


def format_report(result: Verification) -> Iterator[Line]:
    headline, *details = _format_parts(result)
    yield headline  # with the whole name of the file
    yield from (Line(line.role, shorten_words(line.text)) for line in details)


def _format_parts(result: Verification) -> Iterator[Line]:
    yield Line("good" if result.verdict is Verdict.HOLDS else "bad", format_headline(result))
    if result.abort_reason:
        return
    yield from (Line("plain", f"  {remark}") for remark in result.remarks)
    history = result.history
    groups = group_anomalies(result.level_results)
    yield from _format_groups(history, groups)
    if groups:
        yield Line("plain", "")
    yield from result.account.lines()
    # otherwise the obstacle makes every level undecided
    if groups or _find_excuse(result) or not result.account.obstacle:
        yield Line("plain", "")
        yield from _format_levels(result)
    if not result.account.strict:  # otherwise they are among the doubts
        yield from (Line("warning", f"  warning: {text}") for text in result.warnings)


def _format_levels(result: Verification) -> Iterator[Line]:
    yield from _format_table(result)
    if len(result.level_results) > 1:
        suffix = ", each checked separately" if len(result.strongest_satisfied) > 1 else ""
        yield from _format_extremes(
            "strongest satisfied", result.strongest_satisfied, result.undecided_stronger, suffix
        )
        if result.undecided_weaker:  # otherwise the anomalies show it
            yield from _format_extremes("weakest violated", result.weakest_violated, result.undecided_weaker)
    if not result.remarks and _suggests_snapshot_isolation(result):
        name = "postgres:repeatable-read"
        yield Line(
            "plain", f"  {databases.get_remark(name)}; check it with {format_option('consistency', name)}"
        )


def _format_groups(history: History, groups: Sequence[AnomalyGroup]) -> Iterator[Line]:
    """Show the groups that violate a new level with their witnesses, and one line for each other kind."""
    distinct, repeats = split_repeats(groups)
    explained = [group for group in distinct if group.breaks_new_level][:_MAX_EXPLAINED_GROUPS]
    for group in explained:
        yield Line("plain", "")
        yield from _explain_group(history, group)
    others = distinct[len(explained) :]
    if others or repeats:
        yield Line("plain", "")
    for group in others[:_MAX_EXPLAINED_GROUPS]:
        yield Line("plain", f"also {format_title(group)}: {group.primary.witness.sentence}")
    if more := others[_MAX_EXPLAINED_GROUPS:]:
        yield Line("plain", f"also {join_with_and(map(format_title, more))}")
    if repeats:
        yield Line("plain", f"and {_summarise_repeats(repeats)}")


def split_repeats(groups: Sequence[AnomalyGroup]) -> tuple[list[AnomalyGroup], list[AnomalyGroup]]:
    """Split off the repeats: the groups that violate no new level and are not the first of their kind."""
    first_of_kind = {format_title(group): group for group in reversed(groups)}
    distinct = [
        group for group in groups if group.breaks_new_level or first_of_kind[format_title(group)] is group
    ]
    return distinct, [group for group in groups if group not in distinct]


def _summarise_repeats(repeats: Sequence[AnomalyGroup]) -> str:
    """Return `2 more of the same kind`, with the keys if each key is checked separately."""
    if not repeats[0].primary.name.startswith("not ") or repeats[0].primary.key is None:
        return f"{len(repeats):,} more of the same kind"
    count = sum(group.primary.count for group in repeats)
    keys = join_with_and(f"key {format_value(group.primary.key)}" for group in repeats)
    return f"{count:,} more of the same kind, {'on' if count == len(repeats) else 'such as on'} {keys}"


def _explain_group(history: History, group: AnomalyGroup) -> Iterator[Line]:
    """Show the explanation, the witness's operations and the violated levels."""
    witness = group.primary.witness
    yield Line("bad", f"{witness.sentence.removesuffix('.')}.")
    first, last = group.operations[:_WITNESS_END_OPERATIONS], group.operations[_WITNESS_END_OPERATIONS:]
    formatter = WitnessFormatter(history, witness, group.primary.key)
    yield from (Line("step", f"  {formatter.format_line(row)}") for row in first)
    if len(last) > _WITNESS_END_OPERATIONS:
        yield Line("note", f"  then {plural(len(last) - _WITNESS_END_OPERATIONS, 'operation')}, not shown")
    yield from (Line("step", f"  {formatter.format_line(row)}") for row in last[-_WITNESS_END_OPERATIONS:])
    steps = witness.edges if len(witness.edges) > 1 else ()  # the sentence above covers a single edge
    for _, edge in elide_middle(list(enumerate(steps))):
        yield Line("plain", f"    {'...' if edge is None else edge.sentence}")
    yield from (Line("plain", f"  {text}") for text in witness.details)
    if witness.stuck and not all(state in witness.sentence for state in witness.states):
        stuck_at = format_location(history, witness.stuck[0])
        yield Line("plain", f"  possible states before {stuck_at}: {join_with_and(witness.states)}")
    # otherwise it would repeat the headline
    if tuple(group.levels) != (group.primary.name.removeprefix("not "),):
        yield Line("plain", f"  {format_title(group)}: {format_consequences(group)}")


def format_consequences(group: AnomalyGroup) -> str:
    """Name the weakest violated levels, and count the stronger ones and the occurrences."""
    violated = [*group.weakest_levels]
    if stronger_count := len(group.levels) - len(violated):
        violated.append(plural(stronger_count, "stronger level"))
    count = f"; {group.primary.count:,} occurrences found" if group.primary.count > 1 else ""
    others = "; there are more such cycles" if group.primary.has_others else ""
    return f"violates {join_with_and(violated)}{count}{others}"


def format_title(group: AnomalyGroup) -> str:
    """Return a title such as `G2-item (write skew)`, omitting a formal name that is a level's."""
    name, everyday = group.primary.name, group.primary.everyday
    if name.removeprefix("not ") in group.levels:
        return everyday
    others = dict.fromkeys(
        anomaly.name for anomaly in group.anomalies if not anomaly.name.startswith(("not ", name))
    )
    return ", ".join([name if everyday in ("", name) else f"{name} ({everyday})", *others])


def _format_extremes(
    label: str, names: Sequence[str], undecided: Sequence[str], suffix: str = ""
) -> Iterator[Line]:
    """Show the strongest satisfied or the weakest violated levels, and the undecided ones that may change
    them.

    Each level is checked separately, so no single execution need satisfy all the levels listed.
    """
    if names and not undecided:
        yield Line("plain", f"  {label}: {join_with_and(names)}{suffix}")
    elif undecided:
        undecided_text = join_with_and(undecided) if len(undecided) < 4 else f"{len(undecided)} levels"
        decided_text = f"{join_with_and(names)}{suffix}" if names else "none"
        verb = "is" if len(undecided) == 1 else "are"
        yield Line(
            "plain",
            f"  {label} so far: {decided_text} ({undecided_text} {verb} undecided)",
        )


def elide_middle(numbered: Sequence[tuple[int, _Item]]) -> list[tuple[int, _Item | None]]:
    """Keep at most `_MAX_CYCLE_STEPS` items, replacing the middle with (number omitted, None)."""
    if len(numbered) <= _MAX_CYCLE_STEPS:
        return list(numbered)
    half = _MAX_CYCLE_STEPS // 2
    return [*numbered[:half], (len(numbered) - _MAX_CYCLE_STEPS + 1, None), *numbered[-half + 1 :]]


def _suggests_snapshot_isolation(result: Verification) -> bool:
    """Whether repeatable read is violated but snapshot isolation, as far as it was checked, is not."""
    by_level = {entry.level: entry for entry in result.level_results}
    repeatable_read, snapshot = by_level.get("repeatable-read"), by_level.get("snapshot-isolation")
    if repeatable_read is None or repeatable_read.verdict is not Verdict.VIOLATED:
        return False
    if snapshot is not None:
        return snapshot.verdict is Verdict.HOLDS
    return all(anomaly.name == "G2-item" for anomaly in repeatable_read.anomalies)


def is_measurement(result: LevelResult) -> bool:
    """Whether the result is a measurement rather than a verdict."""
    return result.level in MEASURING_LEVELS and result.verdict is Verdict.HOLDS


def is_vacuous(result: LevelResult) -> bool:
    return result.vacuous and result.verdict is Verdict.HOLDS


def _format_table(result: Verification) -> Iterator[Line]:
    """Show one line per level; many isolation levels become a grid of their variants."""
    entries = result.level_results
    has_grid = sum(entry.level in LEVELS for entry in entries) > 4
    if has_grid:
        yield from _format_grid({entry.level: entry.verdict for entry in entries})
        in_grid = [entry for entry in entries if entry.level in LEVELS]
        reasons = {entry.covered: None for entry in in_grid if entry.verdict is Verdict.UNDECIDED}
        yield from (Line("warning", f"  undecided: {reason}") for reason in reasons)
    rest = [entry for entry in entries if not has_grid or entry.level not in LEVELS]
    width = max((len(entry.level) for entry in rest), default=0)
    previous_note = ""
    for entry in rest:
        note = f"follows from {entry.implied_by}" if entry.implied_by else entry.covered
        note = VACUOUS_NOTE if is_vacuous(entry) else note
        is_repeat, previous_note = note == previous_note and not is_vacuous(entry), note
        is_measure = is_measurement(entry)
        if is_measure and entry.level not in result.requested_levels:
            note, is_repeat = f"to see the figures, use {format_option('consistency', entry.level)}", False
        status = "measured" if is_measure else str(entry.verdict)
        text = f"  {entry.level:<{width}}  {status:<9}  {'' if is_repeat else note}"
        yield Line("plain" if is_measure else _ROLES.get(entry.verdict, "bad"), text.rstrip())
        if entry.level in result.requested_levels:
            yield from (Line("note", f"    {text}") for text in staleness.format_measures(entry.measures))


def _format_grid(verdicts: Mapping[str, Verdict]) -> Iterator[Line]:
    """Show one row per isolation level and one column per variant: plain, with sessions, with real time."""
    width = max(map(len, BASES))
    headings = [f"{_VARIANT_HEADINGS[variant]:<{_COLUMN_CHARS}}" for variant in Order]
    yield Line("heading", f"  {'':<{width}}  {''.join(headings)}".rstrip())
    for base in BASES:
        names = [get_level_name(base, variant) for variant in Order]
        row = [verdicts.get(name) for name in names]
        cells = [f"{'' if verdict is None else verdict!s:<{_COLUMN_CHARS}}" for verdict in row]
        worst = next((verdict for verdict in _WORST_FIRST if verdict in row), None)
        if worst is not None:
            yield Line(_ROLES.get(worst, "bad"), f"  {base:<{width}}  {''.join(cells)}".rstrip())
