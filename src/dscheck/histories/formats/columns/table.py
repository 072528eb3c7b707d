"""The `Table` type: the cells of any tabular format, with methods that parse them by role."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from decimal import Decimal
from functools import cached_property, partial
from itertools import compress
from math import ceil, floor
from pathlib import Path
from typing import Any, Final

import numpy as np
import numpy.typing as npt

from dscheck.common import aliases
from dscheck.common.account import Guess
from dscheck.common.formatting import plural
from dscheck.common.option_names import format_option
from dscheck.histories.errors import HistoryError
from dscheck.histories.formats.columns.cells import (
    AMBIGUOUS_NULLS,
    MISSING,
    NOT_AVAILABLE,
    UNITS,
    count_decimals,
    detect_booleans,
    extract_zone,
    is_error,
    is_fraction,
    is_rounded,
    parse_identifier,
    parse_outcome,
    parse_time,
    parse_value,
)
from dscheck.histories.formats.columns.mapping import Roles, assign_roles
from dscheck.histories.formats.columns.nested import flatten_columns
from dscheck.histories.formats.columns.units import Units, infer_units
from dscheck.histories.history import FAIL, INFO, MICRO_KINDS, NEVER
from dscheck.histories.not_found import READS
from dscheck.histories.values import NIL, Values

COLUMNS_FIX: Final = "name the columns with {columns=process=client,function=op}"
OPERATION_ROLES: Final = ("process", "function", "key", "argument", "result", "value")
NEEDS_RESULT: Final = READS | {"try_lock", "trylock", "try_acquire", "tryacquire"}
"""Functions whose rows prove nothing without a result."""
VALUE_IS_RESULT: Final = NEEDS_RESULT | {"acquire", "lock"}
"""For these functions a shared `value` column holds the result. For all others it holds the argument."""
NEEDS_ARGUMENT: Final = {
    *("write", "put", "set", "store", "cas", "append", "enqueue", "offer", "push", "push_front", "push_back"),
    *("send", "publish", "produce"),
}
VALUE_ROLES: Final = ("argument", "result", "value")
_FUNCTION_SYNONYMS: Final = {
    "r": "read",
    "w": "write",
    "enq": "enqueue",
    "deq": "dequeue",
    "compare_and_set": "cas",
    "compareandset": "cas",
    "compare-and-set": "cas",
}
_CACHE_SYNONYMS: Final = {"set": "put", "del": "delete"}
"""Applied only if the table also has `get`."""
_KINDS: Final = {
    "read": "r",
    "write": "w",
    "a": "append",
    "get": "r",
    "put": "w",
    "set": "w",
    **{kind: kind for kind in MICRO_KINDS},
}
_FLOAT_TOLERANCE: Final = Decimal("1e-15")
"""The relative difference up to which two floats are the same time."""
_GENERIC_ROLES: Final = {"process", "time", "outcome", "ttl"}
"""Log lines that are not operations may have these roles too."""
TIME_ROLES: Final = ("time", "invoked", "returned")


@aliases.attributes(
    {
        "check_asked": "check_arguments",
        "each": "parse_column",
        "of": "from_columns",
        "of_operations": "filter_operations",
        "tells": "mark_results",
    }
)
@dataclass(frozen=True)
class Table:
    """The cells of a table by column, the line of each row, and the roles of the columns."""

    name: str
    format: str
    columns: Sequence[Sequence[Any]]
    lines: Sequence[int]
    roles: Roles
    named: Mapping[str, str] = field(default_factory=dict)
    """The user's mapping from roles to headers. An empty header declares that no column has the role."""
    guesses: tuple[Guess, ...] = ()
    """Made while the cells were normalised."""
    is_exact: bool = False
    """Whether values, keys and processes are Python values, which need no parsing."""

    @classmethod
    @aliases.keywords({"wanted": "mapping"})
    def from_columns(
        cls,
        path: Path,
        format: str,
        headers: Sequence[str],
        columns: Sequence[Sequence[Any]],
        lines: Sequence[int],
        mapping: Mapping[str, str],
    ) -> Table:
        """Flatten nested columns and assign roles, starting from the user's `mapping`.

        Raises HistoryError if there are no rows, a mapped column is missing, or cells are ambiguous.
        """
        if not len(lines):
            raise HistoryError("the table has no rows", fix="it needs a header and at least one row")
        flattened = list(flatten_columns(headers, columns, mapping.values()))
        roles = assign_roles([header for header, _ in flattened], mapping)
        table = cls(path.name, format, [column for _, column in flattened], lines, roles, mapping)
        for role in ("process", "transaction", "call", "key", *VALUE_ROLES):
            table._check_mixed_types(role)
        return table

    def cells(self, role: str) -> Sequence[Any] | None:
        """Return the cells of a role, or None if no column has it."""
        index = self.roles.columns.get(role)
        return None if index is None else self.columns[index]

    def mark_operations(self) -> list[bool]:
        """Return, for each row, whether it has a field that only operations have."""
        columns = [
            self.columns[index] for role, index in self.roles.columns.items() if role not in _GENERIC_ROLES
        ]
        return [any(cell is not MISSING for cell in row) for row in zip(*columns, strict=True)]

    def filter_operations(self) -> tuple[Table, int]:
        """Return the table without the log rows that are not operations, and the number of rows dropped."""
        is_operation = self.mark_operations()
        count = len(self.lines) - sum(is_operation)
        if not count or count == len(self.lines):
            return self, 0
        columns = [list(compress(column, is_operation)) for column in self.columns]
        return replace(self, columns=columns, lines=list(compress(self.lines, is_operation))), count

    @property
    def is_written_by_dscheck(self) -> bool:
        """Whether it has the columns of dscheck's own CSV output, whose cells need no heuristics."""
        headers = tuple(self.roles.headers)
        is_exact = "outcome" in headers and "value" not in headers
        return self.format == "csv" and headers[:2] == ("process", "function") and is_exact

    def has(self, *roles: str) -> bool:
        """Return whether each of the roles has a column."""
        return self.roles.columns.keys() >= set(roles)

    def without(self, role: str) -> Table:
        """Return a copy in which no column has this role."""
        columns = {other: index for other, index in self.roles.columns.items() if other != role}
        return replace(self, roles=replace(self.roles, columns=columns))

    def with_cells(self, role: str, cells: Sequence[Any]) -> Table:
        """Return a copy in which the column of this role has other cells."""
        columns = list(self.columns)
        columns[self.roles.columns[role]] = cells
        return replace(self, columns=columns)

    def parse_column(self, role: str, read: Callable[[Any], Any]) -> list[Any]:
        """Apply `read` to each cell of a role, caching by string. Errors name the line and the column."""
        cache: dict[Any, Any] = {}
        parsed = []
        for row, cell in enumerate(self.cells(role) or ()):
            try:
                if type(cell) is str:
                    if cell not in cache:
                        cache[cell] = read(cell)
                    parsed.append(cache[cell])
                else:
                    parsed.append(read(cell))
            except (ValueError, OverflowError) as error:
                raise HistoryError(f"{self.roles.header(role)}: {error}", line=self.lines[row]) from None
        return parsed

    def values(self, role: str) -> list[Any]:
        """Return the parsed values of a role, or None for each row if no column has it."""
        return (
            self.parse_column(role, self._make_parser(role)) if self.has(role) else [None] * len(self.lines)
        )

    def codes(self, role: str, values: Values) -> npt.NDArray[np.int64]:
        """Return the values of a role as codes."""
        if not self.has(role):
            return np.full(len(self.lines), NIL, np.int64)
        read = self._make_parser(role)
        return np.array(self.parse_column(role, lambda cell: values.code(read(cell))), np.int64)

    def mark_results(self) -> npt.NDArray[np.bool_]:
        """Return a mask of the rows that have a result field.

        The mask is all true if the table has no argument, result or value column.
        """
        cells = self.cells("result") or self.cells("value")
        if cells is None:
            return np.full(len(self.lines), not self.has("argument"))
        return np.array([cell is not MISSING for cell in cells], np.bool_)

    def check_arguments(self, rows: Iterable[int]) -> None:
        """Raise HistoryError for a write that has no argument field. An explicit null is a valid argument."""
        cells = self.cells("argument") or self.cells("value")
        for row in rows:
            if self.functions[row] in NEEDS_ARGUMENT and (cells is None or cells[row] is MISSING):
                problem = f"{self.functions[row]} has no argument"
                fix = "write null if it was nil; if another column has it, use {columns=argument=...}"
                raise HistoryError(problem, line=self.lines[row], fix=fix)

    def times(self, role: str) -> npt.NDArray[np.int64] | None:
        """Return a role's times in nanoseconds, with NEVER for empty cells, or None if no column has the
        role.
        """
        if not self.has(role):
            return None
        return np.array(
            [NEVER if exact is None else round(exact) for exact in self._parse_exact_times(role)], np.int64
        )

    def outcomes(self) -> list[int | None]:
        """Return each row's outcome from its cells alone (None if it has none).

        `OutcomeResolver` refines this.
        """
        outcomes: list[int | None] = self.parse_column("outcome", parse_outcome) or [None] * len(self.lines)
        error_columns = [index for role, index in self.roles.columns.items() if role == "error"]
        for index in self.roles.conflicts.get("error", error_columns):
            failed = map(is_error, self.columns[index])
            outcomes = [
                INFO if error and current != FAIL else current
                for current, error in zip(outcomes, failed, strict=True)
            ]
        return outcomes

    @cached_property
    def functions(self) -> list[str]:
        """The canonical function name of each row, or "" if it has none."""
        names: list[str] = self.parse_column("function", _parse_function)
        synonyms = _CACHE_SYNONYMS if "get" in names else {}
        return [synonyms.get(name, name) for name in names]

    @cached_property
    def units(self) -> Units:
        """The units of the time columns."""
        columns = {role: cells for role in TIME_ROLES if (cells := self.cells(role)) is not None}
        return infer_units(columns, self.roles.units)

    def headers(self, *roles: str) -> dict[str, str]:
        """Return the header of each of these roles that has a column."""
        return {role: self.roles.header(role) for role in roles if self.has(role)}

    def resolution(self, role: str) -> int:
        """Return the resolution of a role's times: the value of their last digit, in nanoseconds."""
        unit = self.units.get(role)
        same_unit = (self.cells(other) or () for other in TIME_ROLES if self.units.get(other) == unit)
        digits = max(count_decimals(cell) for column in same_unit for cell in column)
        return max(UNITS[unit or "s"] // int(10**digits), 1)

    def durations(self) -> tuple[npt.NDArray[np.int64], npt.NDArray[np.int64]]:
        """Return lower and upper bounds of the rounded durations in ns, with NEVER for empty cells."""
        unit = self.roles.units.get("duration")
        if unit is None:
            header = self.roles.header("duration")
            raise HistoryError(f"{header} has no unit", fix=f"rename it, for example to {header}_ms")
        durations = self.parse_column("duration", partial(parse_time, unit=unit))
        lower = [NEVER if exact is None else max(floor(exact) - UNITS[unit], 0) for exact in durations]
        upper = [NEVER if exact is None else ceil(exact) + UNITS[unit] for exact in durations]
        return np.array(lower, np.int64), np.array(upper, np.int64)

    def check_times(self) -> None:
        """Raise HistoryError for mixed time zones, spreadsheet rounding, or distinct times within a
        nanosecond.
        """
        self._check_zones()
        if not self._has_fractions:
            return
        by_nanosecond: dict[int, Decimal] = {}
        for role in TIME_ROLES:
            if any(rounded := list(map(is_rounded, self.cells(role) or ()))):
                problem = f"{self.roles.header(role)} has lost its precision: a spreadsheet has rounded it"
                fix = "use the original file, or format the column as a number before saving"
                raise HistoryError(problem, line=self.lines[rounded.index(True)], fix=fix)
            for row, parsed in enumerate(self._parse_exact_times(role)):
                if parsed is None:
                    continue
                exact = Decimal(parsed)
                other = by_nanosecond.setdefault(round(exact), exact)
                if abs(exact - other) > abs(exact) * _FLOAT_TOLERANCE:
                    first, second = (f"{time.normalize():f}" for time in (exact, other))
                    problem = f"{first} and {second} ns round to the same nanosecond"
                    raise HistoryError(problem, line=self.lines[row], fix="write integers in a finer unit")

    def _check_zones(self) -> None:
        """Raise HistoryError if local times are mixed with absolute ones, since their offset is unknown."""
        roles = [role for role in ("invoked", "returned") if self.has(role)] or ["time"]
        zones = [
            (row, suffix)
            for role in roles
            for row, suffix in enumerate(self.parse_column(role, extract_zone))
        ]
        local = next((row for row, suffix in zones if suffix == ""), None)
        if local is not None and (any(suffix for _, suffix in zones) or self.units.by_size.keys() & roles):
            problem = "this time has no time zone, but others do"
            raise HistoryError(
                problem, line=self.lines[local], fix="write all times in UTC, with the suffix Z"
            )

    def _make_parser(self, role: str) -> Callable[[Any], Any]:
        if self.is_exact:
            return lambda cell: None if cell is MISSING else cell
        if role in ("process", "transaction", "call"):
            return partial(_parse_required_id, role)
        if role == "key":
            return parse_identifier
        try:
            words = detect_booleans(filter(None, map(self.cells, VALUE_ROLES)))
        except ValueError as error:
            raise HistoryError(str(error), fix="or write strings in JSON quotes") from None
        overrides: dict[Any, Any] = {**self.whole_floats}
        overrides |= dict.fromkeys(() if role == "argument" else self._null_spellings)
        if not overrides:
            return partial(parse_value, words=words)
        return lambda cell: (
            overrides[text] if (text := _get_text(cell)) in overrides else parse_value(cell, words)
        )

    @cached_property
    def whole_floats(self) -> dict[str, int]:
        """A map from cells such as "1.0" to the integers that they stand for.

        pandas writes 1 as 1.0 in a column that has an empty cell. The map is empty unless some number occurs
        in both spellings. It is also empty if both spellings of a number occur as arguments, since they may
        then be different values.
        """
        texts = {_get_text(cell) for role in VALUE_ROLES for cell in self.cells(role) or ()}
        floats = [text for text in texts if text.endswith(".0") and isinstance(parse_value(text), float)]
        if not floats or self.is_written_by_dscheck:
            return {}
        texts |= {str(cell) for role in VALUE_ROLES for cell in self.cells(role) or () if type(cell) is int}
        texts |= {item for text in texts if text[:1] == "[" for item in re.split(r"[][, ]", text)}
        written = set(map(str, self._list_argument_cells()))
        pairs = [{text, text[:-2]} for text in floats]
        if any(pair <= written for pair in pairs) or not any(pair <= texts for pair in pairs):
            return {}
        return {text: int(text[:-2]) for text in floats}

    def _list_argument_cells(self) -> Sequence[Any]:
        cells = self.cells("argument")
        if cells is None and self.has("function", "value"):
            rows = zip(self.functions, self.cells("value") or (), strict=True)
            cells = [cell for name, cell in rows if name and name not in VALUE_IS_RESULT]
        return cells or ()

    @cached_property
    def _null_spellings(self) -> set[str]:
        """The ambiguous spellings of null that occur in the table but never as an argument."""
        texts = {cell for role in VALUE_ROLES for cell in self.cells(role) or () if isinstance(cell, str)}
        if not (spellings := texts & {*AMBIGUOUS_NULLS, *NOT_AVAILABLE, "-", "N/A"}):
            return spellings
        return spellings - {cell for cell in self._list_argument_cells() if isinstance(cell, str)}

    def _parse_exact_times(self, role: str) -> list[int | Decimal | None]:
        unit = self.units.get(role) or ("s" if self._has_fractions else "ns")
        return self.parse_column(role, partial(parse_time, unit=unit))

    @cached_property
    def _has_fractions(self) -> bool:
        """Whether some time has a fraction, which makes seconds the default unit."""
        columns = filter(None, map(self.cells, TIME_ROLES))
        return any(is_fraction(cell) for column in columns for cell in column)

    def _check_mixed_types(self, role: str) -> None:
        """Raise HistoryError if a column has a string and a non-string that look alike, such as "7" and 7.

        In CSV all cells are strings, so this cannot happen. In typed formats the system may distinguish the
        two.
        """
        column = self.cells(role) or ()
        if str not in (kinds := set(map(type, column)) - {type(None), type(MISSING)}) or len(kinds) == 1:
            return
        code = Values().code
        first_lines: dict[tuple[int, bool], int] = {}
        for cell, parsed, line in zip(column, self.parse_column(role, parse_value), self.lines, strict=True):
            is_text = type(cell) is str
            first_lines.setdefault((code(parsed), is_text), line)
            if parsed is not None and (earlier := first_lines.get((code(parsed), not is_text))):
                problem = (
                    f"{cell!r:.40} is {'a' if is_text else 'not a'} string, unlike the same cell on line "
                    f"{earlier:,}, so they may be one {role} or two"
                )
                raise HistoryError(problem, line=line, fix="use one type for it")


def describe_missing_results(functions: Iterable[str]) -> list[str]:
    """Return one warning per function, given the function of each call that has no result."""
    counts = Counter(functions)
    return [
        f"{plural(count, name)} without a result, which {'proves' if count == 1 else 'prove'} nothing; where "
        "nothing was found, write null"
        for name, count in counts.items()
    ]


def _get_text(cell: Any) -> str:
    """Return the text of a string or float cell, and "" for any other."""
    return str(cell) if isinstance(cell, str | float) else ""


def _parse_required_id(role: str, cell: Any) -> Any:
    """Parse a process, transaction or call id. Raises ValueError if the cell is empty."""
    identifier = parse_identifier(cell)
    if identifier is None:
        raise ValueError(f"the row has no {role}")
    return identifier


def _parse_function(cell: Any) -> str:
    name = "" if cell is None else str(cell).strip().removeprefix(":").lower()
    return _FUNCTION_SYNONYMS.get(name, name)


def parse_micro_kind(cell: Any) -> int:
    """Parse the kind of a micro-operation. Raises ValueError for an unknown word."""
    word = str(cell).strip().removeprefix(":").lower()
    if word not in _KINDS:
        option = format_option("functions", f"{word[:40]}=...")
        raise ValueError(
            f"{word[:40]!r} is not a micro-operation; use one of {', '.join(MICRO_KINDS)}, or {option}"
        )
    return MICRO_KINDS.index(_KINDS[word])


aliases.names(
    __name__,
    {
        "ASKED": "OPERATION_ROLES",
        "FINDING": "NEEDS_RESULT",
        "FIX": "COLUMNS_FIX",
        "READING": "VALUE_IS_RESULT",
        "TOLD": "VALUE_ROLES",
        "kind": "parse_micro_kind",
        "silent": "describe_missing_results",
    },
)
