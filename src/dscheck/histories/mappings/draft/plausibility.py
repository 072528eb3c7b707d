"""Ask about guesses under which most results would be wrong. A bug spoils only a few."""

from __future__ import annotations

from typing import Final

from dscheck.histories.mappings.draft.guesses import Guesses
from dscheck.histories.mappings.draft.sample import Field
from dscheck.histories.mappings.fields import parse_value
from dscheck.specifications.functions import ArgumentKind

_SEVERAL: Final = 4
"""Fewer values show no pattern."""


def check_results(guesses: Guesses) -> None:
    """Ask if single values that are read were hardly ever written, or if a counter's reads repeat amounts."""
    arguments, amounts, results, totals = set[str](), set[str](), set[str](), set[str]()
    for name, call, end in zip(guesses.functions, guesses.calls, guesses.returns, strict=True):
        if (function := guesses.meanings.get(name)) is None:
            continue
        source = guesses.arguments.get(name)
        for part in source if isinstance(source, tuple) else [source]:
            is_amount = function.argument is ArgumentKind.AMOUNT
            (amounts if is_amount else arguments).update(_read_cell(part, call))
        if function.needs_result:
            (results if function.may_find_nothing else totals).update(
                _read_cell(guesses.results.get(name), end)
            )
    if arguments and len(results) >= _SEVERAL and 4 * len(results & arguments) < len(results):
        guesses.unanswered.append(
            "Do the results have the form of the arguments? Most of them were never written. If the log "
            "begins in mid-run, use --initial unknown."
        )
    totals = (totals | results) - {"0"}
    if len(amounts) >= _SEVERAL and len(totals) > 1 and 4 * len(totals & amounts) > 3 * len(totals):
        guesses.unanswered.append(
            "Is the argument of an increment its amount? Reads repeat it, so it may be the new count."
        )


def _read_cell(source: object, row: int) -> list[str]:
    """Return the value of a field as text, if it has one."""
    if not isinstance(source, Field) or not source.texts[row]:
        return []
    value = parse_value(source.cells[row])
    parts = value if isinstance(value, list | tuple) and len(value) == 2 else [value]  # as of a cas
    return [str(part).removesuffix(".0") for part in parts if part is not None]
