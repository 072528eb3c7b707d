"""Prints a row for each history, and a summary of each group."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final

from benchmarks.process import format_row
from benchmarks.verify.general.tools import Ending, Outcome

DSCHECK: Final = "dscheck"
PORCUPINE: Final = "Porcupine"
BASELINE: Final = "baseline"

type Row = Mapping[str, Outcome]
"""The outcome of each tool on one history."""


def print_cells(label: str, cells: Sequence[str]) -> None:
    print(format_row([label, *cells], [64, *[16] * len(cells)]), flush=True)


def _format_time(outcome: Outcome, limit: int) -> str:
    if outcome.ending is Ending.OVER_LIMIT:
        return f"over {limit}"
    return f"{outcome.cpu:.2f}" if outcome.is_decided else f"{outcome.ending.value} {outcome.cpu:.2f}"


def print_comparison(name: str, row: Row, limit: int) -> None:
    verdict = next((outcome.ending.value for outcome in row.values() if outcome.is_decided), "")
    print_cells(name, [*(_format_time(outcome, limit) for outcome in row.values()), verdict])


def _count_only(rows: Mapping[str, Row], tool: str, other: str) -> int:
    return sum(row[tool].is_decided and not row[other].is_decided for row in rows.values())


def _compare_with_porcupine(rows: Mapping[str, Row]) -> list[str]:
    decided = [row for row in rows.values() if row[PORCUPINE].is_decided]
    in_time = sum(row[DSCHECK].is_decided and row[DSCHECK].cpu <= row[PORCUPINE].cpu + 1 for row in decided)
    return [
        f"of the {len(decided)} that Porcupine decides, dscheck decides {in_time} within its time plus 1 s",
        f"only dscheck decides {_count_only(rows, DSCHECK, PORCUPINE)}, "
        f"and only Porcupine {_count_only(rows, PORCUPINE, DSCHECK)}",
    ]


def _compare_with_baseline(rows: Mapping[str, Row]) -> list[str]:
    decided = {name: row for name, row in rows.items() if row[BASELINE].is_decided}
    lost = _count_only(rows, BASELINE, DSCHECK)
    lines = [f"the baseline decides {len(decided)}, of which dscheck does not decide {lost}"]
    if decided:
        ratio, name = max((row[DSCHECK].cpu / row[BASELINE].cpu, name) for name, row in decided.items())
        bound = "" if decided[name][DSCHECK].is_decided else "over "
        lines.append(f"at worst, dscheck takes {bound}{ratio:.2f} times the baseline's time: {name}")
    return lines


def print_summary(group: str, rows: Mapping[str, Row]) -> None:
    tools = next(iter(rows.values()))
    lines = [
        f"{group}: dscheck decides {sum(row[DSCHECK].is_decided for row in rows.values())} of {len(rows)}"
    ]
    if PORCUPINE in tools:
        lines += _compare_with_porcupine(rows)
    if BASELINE in tools:
        lines += _compare_with_baseline(rows)
    print("\n  ".join(lines), end="\n\n", flush=True)
