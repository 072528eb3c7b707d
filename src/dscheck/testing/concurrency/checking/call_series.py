"""Writes calls as Python code, for the `@example` line of a report.

A setup may have hundreds of similar calls. So they are written in series: consecutive calls whose arguments
are constant or count up.

>>> [format_series(series) for series in split_series([("put", 2), ("put", 3), ("put", 4), ("get", 2)])]
["*(('put', n) for n in range(2, 5))", "('get', 2)"]
"""

import ast
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from typing import Final

from dscheck.testing.concurrency.objects.operations import (
    Keywords,
    MethodCall,
)

_MIN_SERIES: Final = 3
_COUNTERS: Final[dict[str, Callable[[int], object]]] = {"n": int, "str(n)": str, 'b"%d" % n': b"%d".__mod__}
"""The expressions by which the argument of a series may depend on its counter `n`, with their functions."""


def split_series(calls: Sequence[MethodCall]) -> Iterator[Sequence[MethodCall]]:
    start = 0
    while start < len(calls):
        end, series_pattern = start + 1, None
        while end < len(calls):
            pattern = _find_pattern(calls[end - 1], calls[end])
            if not pattern or series_pattern not in (None, pattern):
                break
            end, series_pattern = end + 1, pattern
        if end - start < _MIN_SERIES:
            end = start + 1
        yield calls[start:end]
        start = end


def format_series(calls: Sequence[MethodCall]) -> str:
    if len(calls) == 1:
        return format_argument(calls[0])
    if (start := _find_counter(*calls[:2])) is None:
        return f"*[{format_argument(calls[0])}] * {len(calls)}"
    return f"*(({', '.join(_find_pattern(*calls[:2]) or ())}) for n in range({start}, {start + len(calls)}))"


def _find_pattern(call: MethodCall, following: MethodCall) -> list[str] | None:
    """Return an expression for each item of two calls, in which `n` goes up by one; None if there is none.

    >>> _find_pattern(("put", "2", 0), ("put", "3", 0))
    ["'put'", 'str(n)', '0']
    """
    number, pattern = _find_counter(call, following), []
    for old, new in zip(call, following, strict=False):
        old_text, new_text = texts = format_argument(old), format_argument(new)
        if old_text == new_text:
            pattern.append(old_text)
        for expression, convert in _COUNTERS.items():
            if number is not None and texts == (repr(convert(number)), repr(convert(number + 1))):
                pattern.append(expression)
    # An item that is neither constant nor a counter has added nothing, which leaves the pattern too short.
    return pattern if len(pattern) == len(call) == len(following) else None


def _find_counter(call: MethodCall, following: MethodCall) -> int | None:
    """Return the first argument of a call that differs in the following one, if it is a number."""
    with suppress(StopIteration, TypeError, ValueError, OverflowError):
        return int(next(old for old, new in zip(call, following, strict=False) if repr(old) != repr(new)))
    return None


def format_argument(value: object) -> str:
    """Return Python code for a value. What has none becomes `...`, for the user to fill in."""
    if isinstance(value, Keywords):
        return f"Keywords({', '.join(f'{name}={format_argument(item)}' for name, item in value.items())})"
    with suppress(SyntaxError, ValueError):
        ast.parse(text := repr(value), mode="eval")
        return text
    if isinstance(value, list | tuple):
        items = ", ".join(map(format_argument, value))
        return f"[{items}]" if isinstance(value, list) else f"({items}{',' if len(value) == 1 else ''})"
    return "..."
