"""The verdicts of the levels in a text report.

By default, the headline has the verdict of a single requested level, and several get a row each. With
`--verbose` every level has a row, and the isolation levels form a grid, with strict-serializable top right:

                        base level  with sessions  with real time
    serializable        holds       holds          violated
    snapshot-isolation  holds       holds          violated
"""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from typing import Final

from dscheck.common.formatting import join_with_and, plural
from dscheck.common.option_names import current_formatter, format_keyword, format_option
from dscheck.common.report.text import format_table
from dscheck.common.report.tree import Row, Table
from dscheck.common.text import Line
from dscheck.common.verdict import Verdict
from dscheck.consistency.definitions.isolation_levels import BASES, LEVELS, Order, get_level_name
from dscheck.consistency.level_result import NOT_FALSIFIABLE, LevelResult
from dscheck.consistency.levels import MEASURING_LEVELS
from dscheck.consistency.sessions.registers.staleness import format_measures
from dscheck.histories.errors import shorten_words

NOT_TESTED: Final = "not tested"
MEASURED: Final = "measured"
STATUS_ROLES: Final = {
    str(Verdict.INVALID): "bad",
    str(Verdict.VIOLATED): "bad",
    str(Verdict.UNDECIDED): "warning",
    NOT_TESTED: "warning",
    MEASURED: "plain",
    str(Verdict.HOLDS): "good",
}
"""The colour of each status, the worst status first."""
_MAX_ISOLATION_ROWS: Final = 4
"""More isolation levels than this are shown as a grid."""
_MAX_NAMED_LEVELS: Final = 3
"""More levels than this are counted."""
_GRID_COLUMNS: Final = {
    Order.NONE: "base level",
    Order.SESSION: "with sessions",
    Order.REAL_TIME: "with real time",
}


def get_status(result: LevelResult) -> str:
    if result.verdict is Verdict.HOLDS and result.level in MEASURING_LEVELS:
        return MEASURED
    if result.verdict is Verdict.HOLDS and result.vacuous:
        return NOT_TESTED
    return str(result.verdict)


def describe_coverage(result: LevelResult) -> str:
    if get_status(result) != NOT_TESTED:
        return result.covered
    return result.untested_reason or NOT_FALSIFIABLE


def summarise_others(satisfied: Sequence[str], violated: Sequence[str]) -> Iterator[Line]:
    parts = []
    if satisfied:
        parts.append(f"{_name_levels(satisfied)} {'holds' if len(satisfied) == 1 else 'hold'}")
    if violated:
        parts.append(f"{_name_levels(violated)} {'is' if len(violated) == 1 else 'are'} violated")
    if parts:
        # Name the attribute for a caller in Python, and the flag on the command line.
        details = "level_results" if current_formatter() is format_keyword else "--verbose"
        yield Line("plain", f"  other levels: {'; '.join(parts)} (see {details})")


def _name_levels(levels: Sequence[str]) -> str:
    if len(levels) <= _MAX_NAMED_LEVELS:
        return join_with_and(levels)
    named = levels[: _MAX_NAMED_LEVELS - 1]
    return join_with_and([*named, f"{len(levels) - len(named)} more"])


def format_levels(
    results: Sequence[LevelResult], requested: Collection[str], known_reason: str = ""
) -> Iterator[Line]:
    """Show one row per level; many isolation levels become a grid of their variants.

    The rows omit `known_reason`, which the report has already given for being undecided.
    """
    results = [
        replace(result, covered=result.size, remarks=())
        if known_reason and result.undecided_reason == known_reason and not _has_grid(results)
        else result
        for result in results
    ]
    if _has_grid(results):
        yield from _format_grid([result for result in results if result.level in LEVELS])
        results = [result for result in results if result.level not in LEVELS]
    lines = format_table(Table((), _build_rows(results, requested)))
    for result, line in zip(results, lines, strict=True):
        yield line
        if result.level in requested:
            yield from (Line("note", f"    {text}") for text in format_measures(result.measures))


def _has_grid(results: Sequence[LevelResult]) -> bool:
    return sum(result.level in LEVELS for result in results) > _MAX_ISOLATION_ROWS


def _build_rows(results: Sequence[LevelResult], requested: Collection[str]) -> list[Row]:
    rows = []
    previous_size = ""
    for result in results:
        status = get_status(result)
        if status == NOT_TESTED:
            note = describe_coverage(result)
        elif status == MEASURED and result.level not in requested:
            note = f"see {format_option('consistency', result.level)}"
        elif result.implied_by:
            note = f"follows from {result.implied_by}"
        else:
            # Most levels share the size with which their coverage starts, so a row does not repeat it.
            is_repeated = result.size == previous_size
            note = result.covered[len(result.size) + len("; ") :] if is_repeated else result.covered
            previous_size = result.size
        rows.append(Row((result.level, status, shorten_words(note)), STATUS_ROLES[status]))
    return rows


def _format_grid(results: Sequence[LevelResult]) -> Iterator[Line]:
    statuses = {result.level: get_status(result) for result in results}
    rows = []
    for base in BASES:
        cells = [statuses.get(get_level_name(base, order), "") for order in _GRID_COLUMNS]
        if any(cells):
            worst = next(status for status in STATUS_ROLES if status in cells)
            rows.append(Row((base, *cells), STATUS_ROLES[worst]))
    yield from format_table(Table(("", *_GRID_COLUMNS.values()), rows))
    reasons = dict.fromkeys(result.covered for result in results if result.verdict is Verdict.UNDECIDED)
    yield from (Line("warning", f"  undecided: {shorten_words(reason)}") for reason in reasons)


def format_extremes(
    label: str, levels: Sequence[str], undecided: Sequence[str], table: Sequence[LevelResult]
) -> Iterator[Line]:
    """Name the strongest satisfied or the weakest violated levels, so that they can be found in the table.

    Args:
        label: says which of the two lists `levels` is.
        levels: there may be several, because the levels are only partially ordered.
        undecided: the levels whose verdicts could change the answer.
        table: the results that the table shows.
    """
    if _has_grid(table):
        levels = [_locate_in_grid(level) for level in levels]
    text = join_with_and(levels) if levels else "none"
    if len(levels) > 1:  # no single execution need satisfy them all
        text += ", each checked separately"
    if undecided:
        subject = (
            join_with_and(undecided)
            if len(undecided) <= _MAX_NAMED_LEVELS
            else plural(len(undecided), "level")
        )
        verb = "is" if len(undecided) == 1 else "are"
        yield Line("plain", f"  {label} so far: {text} ({subject} {verb} undecided)")
    elif levels:
        yield Line("plain", f"  {label}: {text}")


def _locate_in_grid(name: str) -> str:
    """Return `prefix with real time (strong-prefix)` for a level that no row is named after."""
    level = LEVELS.get(name)
    if level is None or name == level.base:
        return name
    return f"{level.base} {_GRID_COLUMNS[level.order]} ({name})"


def suggest_snapshot_isolation(results: Sequence[LevelResult]) -> Iterator[Line]:
    """Suggest snapshot isolation if it seems to hold, but repeatable read is violated.

    What PostgreSQL calls repeatable read is snapshot isolation, which allows write skew (G2-item). Adya's
    repeatable read forbids that. So the user may have requested the wrong level. If snapshot isolation
    was not checked, it seems to hold when write skew is the only anomaly.
    """
    by_level = {result.level: result for result in results}
    repeatable_read, snapshot = by_level.get("repeatable-read"), by_level.get("snapshot-isolation")
    if repeatable_read is None or repeatable_read.verdict is not Verdict.VIOLATED:
        return
    if snapshot is None:
        seems_to_hold = all(anomaly.name == "G2-item" for anomaly in repeatable_read.anomalies)
    else:
        seems_to_hold = snapshot.verdict is Verdict.HOLDS
    if seems_to_hold:
        promise = "snapshot isolation, which some databases call REPEATABLE READ"
        option = format_option("consistency", "snapshot-isolation")
        yield Line("plain", f"  if the system promises only {promise}, use {option}")
