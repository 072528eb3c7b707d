"""Ask about guesses under which most results would be wrong. A bug spoils only a few."""

from __future__ import annotations

from typing import Final

from dscheck.histories.mappings.draft.guesses import Guesses
from dscheck.histories.mappings.draft.sample import Field
from dscheck.histories.mappings.fields import parse_value

_MOST: Final = 0.75
_SEVERAL: Final = 4
"""Fewer values show no pattern."""


def check_results(guesses: Guesses) -> None:
    """Ask if single values that are read were hardly ever written, or if a counter's reads repeat amounts."""
    is_counter = guesses.fit("counter")
    arguments, results = set[str](), set[str]()
    for name, call, end in zip(guesses.functions, guesses.calls, guesses.returns, strict=True):
        source, function = guesses.arguments.get(name), guesses.meanings.get(name)
        for part in source if isinstance(source, tuple) else [source]:
            arguments.update(_read_cell(part, call))
        if function and (function.needs_result if is_counter else function.may_find_nothing):
            results.update(_read_cell(guesses.results.get(name), end))
    if is_counter:
        results.discard("0")
        if (
            len(arguments) >= _SEVERAL
            and len(results) > 1
            and len(results & arguments) > _MOST * len(results)
        ):
            guesses.unanswered.append(
                "Is the argument of an increment its amount? Reads repeat it, so it may be the new count."
            )
    elif (
        guesses.messages is None
        and arguments
        and len(results - arguments) > _MOST * max(len(results), _SEVERAL)
    ):
        guesses.unanswered.append(
            "Do the results have the form of the arguments? Most of them were never written. If the log "
            "begins in mid-run, use --initial unknown."
        )


def _read_cell(source: object, row: int) -> list[str]:
    """Return the value of a field as text, if it has one."""
    if not isinstance(source, Field) or not source.texts[row]:
        return []
    value = parse_value(source.cells[row])
    parts = value if isinstance(value, list | tuple) and len(value) == 2 else [value]  # as of a cas
    return [str(part).removesuffix(".0") for part in parts if part is not None]
