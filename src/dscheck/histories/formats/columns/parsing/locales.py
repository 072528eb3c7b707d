"""Rewrite the numbers, dates and durations of a table that depend on a locale or a programming language.

>>> from dscheck.histories.sources.column import Column
>>> rewriter = Rewriter({"invoked": Field("start", Column.of(["1.234,5", "1.240,25"]), lines=[2, 3])})
>>> rewriter.rewrite_times(decimal=None, may_rewrite_values=False)
>>> list(rewriter.fields["invoked"].cells), list(map(str, rewriter.guesses))
(['1234.5', '1240.25'], ['decimal separator=comma'])

Afterwards each time is plain: a number with at most a decimal point, or an ISO 8601 date. This happens before
the units of the times are inferred.
"""

import re
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, field
from datetime import time
from typing import Any, Final

from dscheck.common.account import Guess
from dscheck.histories.errors import HistoryError
from dscheck.histories.formats.columns.parsing.dates import DateError, rewrite_dates, rewrite_durations
from dscheck.histories.formats.columns.parsing.times import ROUNDED, ROUNDED_FIX, TIME_ROLES
from dscheck.histories.formats.columns.parsing.values import VALUE_ROLES
from dscheck.histories.sources.column import MISSING
from dscheck.histories.tables.cells import is_empty
from dscheck.histories.tables.fields import Field

_ISO: Final = re.compile(r"[0-9]{4}-[0-9]{2}-[0-9]{2}[T ][0-9:.,]+(Z|[+-][0-9:]+)?")
_NUMBER: Final = {
    "point": re.compile(
        r"[+-]?([1-9][0-9]{0,2}([, '\xa0\u202f][0-9]{3})+|[0-9]+)(\.[0-9]+)?([eE][+-]?[0-9]+)?"
    ),
    "comma": re.compile(
        r"[+-]?([1-9][0-9]{0,2}([. '\xa0\u202f][0-9]{3})+|[0-9]+)(,[0-9]+)?([eE][+-]?[0-9]+)?"
    ),
}
"""A number under each decimal separator, with optional thousands separators."""
_TO_PLAIN: Final = {
    "point": str.maketrans("", "", ", '\xa0\u202f"),
    "comma": str.maketrans(",", ".", ". '\xa0\u202f"),
}
"""For each decimal separator, the translation that drops thousands separators and leaves a point."""
_COMMA_VALUE: Final = re.compile(r"-?(0|[1-9][0-9]*)(,[0-9]+)?")
_SHORT_EXPONENT: Final = re.compile(r"[1-9]([.,][0-9]{1,5})?[eE]\+(09|1[0-9])")
"""A Unix time that a spreadsheet has rounded, such as 1.7E+12."""
_MANGLED: Final = re.compile(r"#{3,}|[0-5][0-9]:[0-5][0-9][.,][0-9]")
"""What Excel saves for a narrow column, and for a date with a fraction: minutes, seconds and tenths."""


@dataclass
class Rewriter:
    fields: dict[str, Field]
    guesses: list[Guess] = field(default_factory=list)

    def rewrite_times(self, decimal: str | None, *, may_rewrite_values: bool) -> None:
        """Rewrite the columns of times as plain numbers or ISO 8601 dates.

        Raises HistoryError if numbers or dates are ambiguous, or a spreadsheet has rounded them.

        Args:
            decimal: "point" or "comma", if the user has given the decimal separator.
            may_rewrite_values: whether a decimal comma in the times also applies to arguments and results.
        """
        roles = [role for role in (*TIME_ROLES, "duration") if role in self.fields]
        for role in roles:
            self._clear_nulls(role)
        unusual = [
            role
            for role in roles
            if self.fields[role].cells.plain_times() is None
            and not all(map(_ISO.fullmatch, self._collect_texts([role])))
        ]
        texts = self._collect_texts(unusual)
        # `has_commas` says that some cell, such as 1,5 or 1.234,5, may be written with a decimal comma. The
        # plain columns are then examined too, because their 1.234 may mean 1234.
        has_commas = any(_NUMBER["comma"].fullmatch(text.strip()) and not text.isdigit() for text in texts)
        separator = self._rewrite_numbers(roles if has_commas or decimal == "comma" else unusual, decimal)
        if separator == "comma" and may_rewrite_values:
            self._rewrite_values()
        if set(unusual) - {"duration"}:
            self._rewrite_dates([role for role in roles if role != "duration"])

    def rewrite_durations(self) -> str | None:
        """Rewrite durations that have their own units as integers, and return their common unit.

        For example, 1.5s and 20ms become 1500 and 20, and the result is "ms". If some cell other than 0 has
        no unit, nothing changes, and the result is None.
        """
        if "duration" not in self.fields or self.fields["duration"].cells.plain_times():
            return None
        texts = set(self._collect_texts(["duration"])) - {"0"}
        rewritten, unit = rewrite_durations(texts)
        if not rewritten or texts != rewritten.keys():
            return None
        self._replace(["duration"], rewritten)
        return unit

    def _clear_nulls(self, role: str) -> None:
        """Empty the cells that spell null, which would keep the others from being parsed as plain times.

        This is done only for a column with thousands of distinct cells.
        """
        column = self.fields[role]
        if column.is_varied and column.cells.plain_times() is None and (rows := ~column.filled).any():
            self.fields[role] = column.with_cells(column.cells.replace(rows, MISSING))

    def _rewrite_numbers(self, roles: Collection[str], decimal: str | None) -> str:
        """Remove thousands separators and decimal commas. Return the decimal separator of the table.

        Unless the user has given the separator, it is the one under which all numbers are well-formed:

            cells            well-formed with   result
            1,234  1,5       a comma            1.234  1.5
            1,234  1.5       a point            1234   1.5
            1,234  2,500     either             an error
            1.234  2.500     either             unchanged: without any comma, the point is assumed
            1,5    1.5       neither            an error

        Texts that are no numbers, such as dates, are left alone.
        """
        texts = self._collect_texts(roles)
        # A single time such as 1.7E+12 may be exact, so that form is an error only if all times have it.
        is_rounded = bool(texts) and all(map(_SHORT_EXPONENT.fullmatch, texts))
        mangled = texts if is_rounded else list(filter(_MANGLED.fullmatch, texts))
        if mangled:
            raise self._build_error(roles, mangled[0], ROUNDED, ROUNDED_FIX)
        valid = {
            name: {text for text in texts if form.fullmatch(text.strip())} for name, form in _NUMBER.items()
        }
        numbers = [text for text in texts if text in valid["point"] or text in valid["comma"]]
        fitting = [name for name in _NUMBER if decimal in (None, name) and len(valid[name]) == len(numbers)]
        if not fitting:
            text = next(text for text in numbers if text not in valid[decimal or "point"])
            source = f"{decimal} is the decimal separator" if decimal else "other times have a decimal point"
            raise self._build_error(
                roles, text, f"is not a number if {source}", "write all times in one format"
            )
        if len(fitting) > 1 and (unclear := [text for text in numbers if "," in text]):
            problem = "may have a decimal comma or a thousands separator"
            raise self._build_error(roles, unclear[0], problem, "use {decimal=comma} or {decimal=point}")
        separator = fitting[0]
        plain = {text: text.strip().translate(_TO_PLAIN[separator]) for text in numbers}
        rewritten = {text: number for text, number in plain.items() if number != text.strip()}
        if rewritten or decimal:
            self.guesses.append(Guess("decimal separator", separator, "--decimal"))
        self._replace(roles, rewritten)
        return separator

    def _rewrite_values(self) -> None:
        """Read values such as 1,5 as numbers, unless some value is text."""
        roles = [role for role in VALUE_ROLES if role in self.fields]
        texts = self._collect_texts(roles)
        if all(map(_COMMA_VALUE.fullmatch, texts)):
            rewritten = {text: text.replace(",", ".") for text in texts if "," in text}
            if rewritten:
                example = min(rewritten)
                self.guesses.append(Guess(example, rewritten[example]))
            self._replace(roles, rewritten)

    def _rewrite_dates(self, roles: Collection[str]) -> None:
        rows = zip(*(self.fields[role].cells.map(_get_text) for role in roles), strict=True)
        try:
            rewritten, guesses = rewrite_dates([text for row in rows for text in row if ":" in text])
        except DateError as error:
            raise self._build_error(roles, error.text, str(error), error.fix) from None
        self.guesses += [Guess(*pair) for pair in guesses.items()]
        self._replace(roles, rewritten)

    def _collect_texts(self, roles: Collection[str]) -> list[str]:
        cells: Iterator[Any] = (cell for role in roles for cell in self.fields[role].cells.distinct)
        return [text for text in dict.fromkeys(map(_get_text, cells)) if not is_empty(text)]

    def _replace(self, roles: Collection[str], rewritten: Mapping[str, str]) -> None:
        if not rewritten:
            return
        for role in roles:
            cells = self.fields[role].cells.recode(lambda cell: rewritten.get(_get_text(cell), cell))
            self.fields[role] = self.fields[role].with_cells(cells)

    def _build_error(self, roles: Collection[str], text: str, problem: str, fix: str) -> HistoryError:
        row, role = min(
            (row, role)
            for role in roles
            for row, cell in enumerate(self.fields[role].cells)
            if str(cell) == text
        )
        column = self.fields[role]
        return HistoryError(f"{column.header}: {text[:60]!r} {problem}", line=column.line(row), fix=fix)


def _get_text(cell: Any) -> str:
    return str(cell) if isinstance(cell, str | time) else ""
