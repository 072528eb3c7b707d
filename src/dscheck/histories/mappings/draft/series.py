"""Find the fields of a log that may hold times or durations, and parse them into numbers.

>>> clock = parse_clock(Field(("ts",), [1700000000100, 1700000000250]), rows=[0, 1])
>>> duration = parse_duration(Field(("took",), [12, 7]), rows=[0, 1])
>>> clock.units, duration.units
(('ms',), ('ns', 'us', 'ms', 's'))

A Unix time shows its unit by its size, while `took` may have any. `rows` are the records that are operations.
"""

import re
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import cached_property
from typing import Any, Final

import numpy as np
import numpy.typing as npt

from dscheck.common.lexicon.times import (
    BOUND_WORDS,
    DURATION_GROUP_STEMS,
    END_WORDS,
    LATENCY_WORDS,
    NON_TIME_WORDS,
    START_WORDS,
    TIME_WORDS,
    UNIT_WORDS,
)
from dscheck.histories.errors import HistoryError
from dscheck.histories.formats.columns.parsing.times import UNIT_BY_DIGITS
from dscheck.histories.formats.columns.reading import read_mapped_table
from dscheck.histories.mappings.draft.sample import Field
from dscheck.histories.tables.cells import UNITS

Numbers = npt.NDArray[np.float64]
"""One number for each operation; NaN where it is missing."""

_TIME_WORDS: Final = (TIME_WORDS - {"timestamp", "date", "datetime"}) | START_WORDS | END_WORDS
"""Words that suggest a time, such as `at` or `sent`, but also occur in other names."""
_DURATION_WORDS: Final = LATENCY_WORDS | {"rt", "time"}
_MOSTLY: Final = 0.7
"""More than this share of the times must not be below the previous one.

It is less than 1, because concurrent calls are logged somewhat out of order.
"""
_MIN_FILLED: Final = 0.5
"""Times and durations are in at least this share of the records. Calls that timed out may lack them."""
_MIN_UNNAMED_VALUES: Final = 4
"""A number without a name may be a duration if it has this many values. One with fewer is rather a code."""
_ENOUGH: Final = 6
"""Fewer numbers often grow together by chance."""
_CLOSELY: Final = 0.9
"""A correlation of ranks above which one number grows with another."""


@dataclass(frozen=True, eq=False)
class Series:
    field: Field
    numbers: Numbers
    units: tuple[str, ...]
    """The units that the numbers may have. Those of dates, and of texts such as 5ms, are in ns."""
    is_numeric: bool
    """Whether the cells are bare numbers, so that the mapping must state their unit."""
    is_named: bool = True
    """Whether its name or its form shows what it is. Otherwise it is just some number."""
    has_only_unit: bool = False
    """Whether nothing but a unit in its name suggests a duration."""

    @cached_property
    def step(self) -> float:
        """The resolution of the numbers: the largest power of ten that divides them all.

        It is 0.01 for 1.25 and 3.5. It is at most one unit, or one second, so it is 1 for 100 and 200.
        """
        numbers = self.numbers[~np.isnan(self.numbers)]
        rounding_error = float(np.abs(numbers).max()) * 2**-50  # a float has 53 bits
        coarsest = 0 if self.is_numeric else 9  # one unit, or one second in ns
        for exponent in range(coarsest, -10, -1):
            step = 10.0**exponent
            remainders = np.abs(numbers - np.round(numbers / step) * step)
            if (remainders <= rounding_error).all():
                return max(step, rounding_error)
        return rounding_error


def share_rising(numbers: Numbers, tolerance: float = 0) -> float:
    steps = np.diff(numbers[~np.isnan(numbers)])
    return float((steps >= -tolerance).mean()) if len(steps) else 1


def is_rising(numbers: Numbers) -> bool:
    return share_rising(numbers) > _MOSTLY


def are_bounds(first: Series, second: Series) -> bool:
    """Return whether the data show that two numbers are the start and the end of calls, in either order.

    An end is never before its start, and grows with it: their difference varies far less than they do.
    """
    if not (first.is_numeric and second.is_numeric and first.units == second.units):
        return False
    firsts, seconds = _select_filled(first, second)
    if len(firsts) < _ENOUGH or not ((firsts <= seconds).all() or (firsts >= seconds).all()):
        return False
    spread = min(firsts.std(), seconds.std())
    return bool((firsts - seconds).std() < spread / 2 and np.median(np.abs(firsts - seconds)) < spread)


def may_be_time(duration: Series, clock: Series) -> bool:
    """Return whether a seeming duration may be a time like the clock: it is never below it, or grows with it.

    In a log that counts from 0, `elapsed` may be either.
    """
    durations, times = _select_filled(duration, clock)
    if not len(times):
        return False
    if len(duration.units) == len(clock.units) == 1:  # both units are known: convert to the clock's
        durations = durations * UNITS[duration.units[0]] / UNITS[clock.units[0]]
    # The time of a return is never below that of its call, whereas a duration soon falls below the clock.
    if clock.is_numeric and (durations >= times).all():
        return True
    # Times rarely repeat, so a field with few distinct values is no time.
    if len(set(durations)) < min(len(times), _ENOUGH) or len(times) < 2:
        return False
    # With too few numbers for a correlation, only test whether the difference is nearly constant.
    if len(times) < _ENOUGH:
        return clock.is_numeric and bool((times - durations).std() < times.std() / 2)
    # A double `argsort` gives the rank of each number.
    shifts = np.argsort(np.argsort(durations)) - np.argsort(np.argsort(times))
    correlation = 1 - 6 * float((shifts**2).mean()) / (len(times) ** 2 - 1)  # Spearman's
    return correlation > _CLOSELY


def _select_filled(first: Series, second: Series) -> tuple[Numbers, Numbers]:
    has_both = ~np.isnan(first.numbers + second.numbers)
    return first.numbers[has_both], second.numbers[has_both]


def parse_clock(field: Field, rows: Sequence[int]) -> Series | None:
    if field.share_filled(rows) < _MIN_FILLED or field.role == "duration":
        return None
    texts = field.texts_at(rows)
    if (numbers := _parse_numbers(texts)) is None:
        dates = _parse_with_units(texts, "invoked") if all(":" in text for text in texts if text) else None
        return None if dates is None else Series(field, dates, ("ns",), is_numeric=False)
    low, high = np.nanmin(numbers), np.nanmax(numbers)
    digits = f"{low:.0f}"
    unit = UNIT_BY_DIGITS.get(len(digits))
    # A Unix time has 10, 13, 16 or 19 digits, by its unit. It begins with 1 from 2001 to 2033, and the times
    # of one log lie close together. A constant may be an id, so it counts only if its name gives it a role.
    if unit and digits.startswith("1") and high < 1.1 * low and (high > low or field.role):
        return Series(field, numbers, (unit,), is_numeric=True)
    # Other numbers are times only by their name. Three kinds of names suffice: one with the role of an
    # invocation or a return, `ts`, and a start or an end with a unit (`is_bound`), such as `start_ms`. A name
    # that only contains a word of time (`is_named`), such as `sent_at`, also needs rising numbers. Words such
    # as `id` and `bytes` rule that out, as in `sent_bytes`.
    has_time_word = field.name_words & _TIME_WORDS
    is_named = (field.role == "time" or has_time_word) and not field.name_words & NON_TIME_WORDS
    is_bound = len(field.name_words) == 2 and field.name_words & BOUND_WORDS and len(_list_units(field)) == 1
    if (
        field.role in ("invoked", "returned")
        or field.name_words == {"ts"}
        or is_bound
        or (is_named and is_rising(numbers))
    ):
        return Series(field, numbers, _list_units(field), is_numeric=True)
    return None


def parse_duration(field: Field, rows: Sequence[int]) -> Series | None:
    """Return the durations in a field, if they are texts such as 5ms, or numbers that may be durations.

    The numbers must not be negative, and the field must be of one of these kinds:

        kind                                 example            is_named  has_only_unit
        a name of a duration                 took               True      False
        inside an object with such a name    latencies.request  True      False
        a unit in its name, and it varies    queue_ms           True      True
        only a unit as name, and it varies   ms                 True      False
        no name, and enough distinct values  a word of a line   False     False

    A field whose name gives it a role such as the key or the process is never a duration.
    """
    if field.share_filled(rows) < _MIN_FILLED or field.role not in (
        None,
        "duration",
        "time",
        "argument",
        "function",
    ):
        return None
    texts = [text.replace(",", ".") if field.has_decimal_commas else text for text in field.texts_at(rows)]
    if (numbers := _parse_numbers(texts)) is None:
        durations = _parse_with_units(texts, "duration")
        return None if durations is None else Series(field, durations, ("ns",), is_numeric=False)
    units = _list_units(field)
    is_in_group = len(field.path) > 1 and str(field.path[-2]).lower().startswith(DURATION_GROUP_STEMS)
    has_unit = len(units) == 1 and len(set(texts)) > 1  # a constant is a setting, such as a timeout
    has_name = field.role == "duration" or is_in_group or bool(field.name_words & _DURATION_WORDS)
    is_named = has_name or has_unit
    is_unnamed = not field.name_words and len(set(texts)) >= _MIN_UNNAMED_VALUES
    if (numbers < 0).any() or not (is_named or is_unnamed):
        return None
    has_only_unit = has_unit and not has_name and len(field.name_words) > 1
    return Series(field, numbers, units, is_numeric=True, is_named=is_named, has_only_unit=has_only_unit)


def _list_units(field: Field) -> tuple[str, ...]:
    """Return the unit in its name, or else all units. A leading `s`, as in `s-port`, is none."""
    own = field.name_words - {"s"} if re.match(r"s[\W_]", str(field.path[-1])) else field.name_words
    return next(((unit,) for unit, words in UNIT_WORDS.items() if words & own), (*UNITS,))


def _parse_numbers(texts: Sequence[str]) -> Numbers | None:
    """Return the texts as numbers, with NaN for empty ones; None unless all are numbers of 64 bits."""
    with suppress(ValueError):
        numbers = np.array([float(text or "nan") for text in texts])
        is_valid = not np.isnan(numbers).all() and np.abs(np.nan_to_num(numbers)).max() < 2**63
        return numbers if is_valid else None
    return None


def _parse_with_units(texts: Sequence[str], role: str) -> Numbers | None:
    """Parse dates (role "invoked") or texts such as 1.5ms (role "duration") into ns; None if they are not."""
    filled = [text for text in texts if text]
    if not all(any(map(str.isdigit, text)) for text in filled) or _parse_numbers(filled[:1]) is not None:
        return None
    # The table reader has the parsers, so the texts become a column of a small table of dummy calls. A date
    # is both the invocation and the return of its call. A duration belongs to a call that is invoked at 0, so
    # it comes back as the time of the return.
    other = {"returned": filled} if role == "invoked" else {"invoked": [0] * len(filled)}
    columns: dict[str, Sequence[Any]] = {"function": ["op"] * len(filled), role: filled, **other}
    try:
        history = read_mapped_table("", "", columns, range(len(filled)), {"invoked": "ns"})
    except HistoryError:
        return None
    parsed = history.invoke_time if role == "invoked" else history.return_time
    numbers = np.full(len(texts), np.nan)
    if parsed is not None:
        filled_rows = np.flatnonzero([bool(text) for text in texts])
        numbers[filled_rows[history.line]] = parsed  # sorted by time; `line` is the index in `filled`
    return numbers
