"""`Table`: the cells of any tabular format, and the role of each column.

>>> headers, columns = ["client", "op", "value", "host"], [["ann"], ["PUT"], ["7"], ["h1"]]
>>> table = Table.from_columns(Path("run.csv"), "csv", headers, columns, lines=[2], mapping={})
>>> table.headers("process", "function", "key"), table.functions, table.values("value")
({'process': 'client', 'function': 'op'}, ['put'], [7])

A table is immutable: the stages of `reading.read_table` refine it with `with_role`, `with_cells` and
`without`.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from pathlib import Path
from typing import Any, Final

import numpy as np

from dscheck.histories.column_roles import Roles, assign_roles, strip_units
from dscheck.histories.errors import HistoryError, WrongOption
from dscheck.histories.formats.columns.functions import Functions
from dscheck.histories.formats.columns.parsing.intervals import Clock
from dscheck.histories.formats.columns.parsing.times import Times, Units, check_times, infer_units
from dscheck.histories.formats.columns.parsing.values import VALUE_ROLES, Syntax, infer_syntax
from dscheck.histories.history import FAIL, INFO
from dscheck.histories.sources.column import Column, Mask
from dscheck.histories.sources.nested import flatten_columns
from dscheck.histories.tables.cells import is_error, parse_outcome
from dscheck.histories.tables.fields import Field
from dscheck.histories.values import NIL, Codes, Values
from dscheck.histories.vocabulary import current_vocabulary

COLUMNS_FIX: Final = "name the columns with {columns=process=client,function=op}"
OPERATION_ROLES: Final = ("process", "function", "key", "argument", "result", "value")
_GENERIC_ROLES: Final = {"process", "time", "outcome", "ttl"}
"""Log lines that are not operations may have these roles too."""


@dataclass(frozen=True)
class Table:
    name: str
    format: str
    columns: Sequence[Sequence[Any]]
    lines: Sequence[int]
    roles: Roles
    named: Mapping[str, str] = field(default_factory=dict)
    """The headers that the user has named for some roles.

    An empty one declares that no column has the role.
    """
    ignored: Mapping[str, Column] = field(default_factory=dict)
    """The columns that the user has declared harmless. They are not among `columns`."""
    is_from_mapping: bool = False
    """Whether a user's mapping function made the table.

    If so, all roles are given, and values, keys and processes are Python values that need no parsing.
    """
    may_overlap: bool = False
    """Whether the format allows a client to have several calls pending."""

    @classmethod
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

        Raises HistoryError if there are no rows, or a mapped or ignored column is missing.
        """
        if not len(lines):
            raise HistoryError("the table has no rows", fix="it needs a header and at least one row")
        # Flattening turns a nested column `meta` into `meta.host` and so on, and ignoring `meta` covers all
        # of those. A column that `mapping` names is kept even then.
        names = current_vocabulary().apply_ignored()
        flat = flatten_columns(headers, list(map(Column.of, columns)), [*mapping.values(), *names])
        flattened = [(header, Column.of(cells)) for header, cells in flat]
        headers = [header.strip() for header, _ in flattened]
        for name in sorted(names):
            if not any(f"{header}.".startswith(f"{name}.") for header in headers):
                fix = f"the columns are {', '.join(headers)[:200]}"
                raise WrongOption(f"there is no column {name!r} to ignore", fix=fix)
        mapped, prefixes = strip_units(mapping, headers).values(), tuple(f"{name}." for name in names)
        ignored = {
            header: cells
            for header, (_, cells) in zip(headers, flattened, strict=True)
            if f"{header}.".startswith(prefixes) and header not in mapped
        }
        kept = [(header, cells) for header, cells in flattened if header.strip() not in ignored]
        roles = assign_roles([header for header, _ in kept], mapping)
        return cls(path.name, format, [cells for _, cells in kept], lines, roles, mapping, ignored)

    @cached_property
    def all_fields(self) -> list[Field]:
        """Every column, with or without a role."""
        columns = zip(self.roles.headers, self.columns, strict=True)
        return [Field(header.strip(), Column.of(cells), self.lines) for header, cells in columns]

    @cached_property
    def fields(self) -> dict[str, Field]:
        return {role: self.all_fields[index] for role, index in self.roles.columns.items()}

    @property
    def argument_field(self) -> Field | None:
        return self.fields.get("argument") or self.fields.get("value")

    @property
    def result_field(self) -> Field | None:
        return self.fields.get("result") or self.fields.get("value")

    @cached_property
    def error_fields(self) -> list[Field]:
        """The columns of errors. If several headers match that role, all of them count."""
        own = [self.roles.columns["error"]] if self.has("error") else []
        return [self.all_fields[index] for index in self.roles.conflicts.get("error", own)]

    @cached_property
    def calls(self) -> Functions:
        """The function of each row. A row of micro-operations without one is a `txn`."""
        if self.has("function"):
            has_value_column = self.has("value") and not self.is_from_mapping
            return Functions.parse(self.fields["function"].cells, has_value_column=has_value_column)
        return Functions(Column.repeat("txn" if self.has("micro") else "", len(self.lines)), {})

    @cached_property
    def syntax(self) -> Syntax:
        if self.is_from_mapping:
            return Syntax(is_from_mapping=True)
        return infer_syntax(self.fields, self.calls, is_canonical=self.is_written_by_dscheck)

    @cached_property
    def units(self) -> Units:
        return infer_units(self.fields, self.roles.units)

    @cached_property
    def clock(self) -> Clock:
        return Clock(self.fields, self.units, self.is_from_mapping)

    @property
    def is_written_by_dscheck(self) -> bool:
        """Whether it has the columns of dscheck's own CSV output, whose cells need no heuristics."""
        headers = tuple(self.roles.headers)
        has_own_roles = "outcome" in headers and "value" not in headers
        return self.format == "csv" and headers[:2] == ("process", "function") and has_own_roles

    def has(self, *roles: str) -> bool:
        return self.roles.columns.keys() >= set(roles)

    def headers(self, *roles: str) -> dict[str, str]:
        return {role: self.roles.header(role) for role in roles if self.has(role)}

    def without(self, role: str = "", *others: str) -> Table:
        columns = {kept: index for kept, index in self.roles.columns.items() if kept not in (role, *others)}
        return replace(self, roles=replace(self.roles, columns=columns))

    def with_role(self, role: str, index: int, unit: str | None = None) -> Table:
        """Return a copy in which this column has the role, and no other."""
        columns = {other: at for other, at in self.roles.columns.items() if at != index} | {role: index}
        units = self.roles.units | ({role: unit} if unit else {})
        return replace(self, roles=replace(self.roles, columns=columns, units=units))

    def with_cells(self, cells: Mapping[str, Column]) -> Table:
        columns = list(self.columns)
        for role, column in cells.items():
            columns[self.roles.columns[role]] = column
        return replace(self, columns=columns)

    def mark_operations(self) -> Mask:
        """Return a mask of the rows that are operations: those with a cell in a role outside
        `_GENERIC_ROLES`.
        """
        marked = np.zeros(len(self.lines), np.bool_)
        for role, column in self.fields.items():
            if role not in _GENERIC_ROLES and not marked.all():
                marked |= ~column.cells.mark_missing()
        return marked

    def filter_operations(self) -> tuple[Table, int]:
        """Return the table without the log rows that are not operations, and the number of rows dropped."""
        rows = self.mark_operations()
        if rows.all() or not rows.any():
            return self, 0
        columns = [column.cells.take(rows) for column in self.all_fields]
        ignored = {header: cells.take(rows) for header, cells in self.ignored.items()}
        lines = np.asarray(self.lines)[rows].tolist()
        return replace(self, columns=columns, lines=lines, ignored=ignored), len(rows) - len(lines)

    def mark_given(self, role: str) -> Mask:
        """Return a mask of the rows that have a cell for `role`, which is "argument" or "result".

        An explicit null counts. If the role has its own column, only that is used, and otherwise the shared
        column `value`. A mapping function may fill either column from row to row, so in its table both count.
        """
        sources = [candidate for candidate in (role, "value") if self.has(candidate)]
        given = np.zeros(len(self.lines), np.bool_)
        for source in sources if self.is_from_mapping else sources[:1]:
            given |= ~self.fields[source].cells.mark_missing()
        return given

    def mark_results(self) -> Mask:
        """Return a mask of the rows that have a result.

        If the table has no column for arguments or results at all, no row counts as lacking one.
        """
        return self.mark_given("result") | (not any(map(self.has, VALUE_ROLES)))

    def check_arguments(self, rows: Iterable[int] | Mask) -> None:
        selected = np.zeros(len(self.lines), np.bool_)
        selected[rows if isinstance(rows, np.ndarray) else list(rows)] = True
        invalid = selected & self.calls.mark_writes() & ~self.mark_given("argument")
        if invalid.any():
            row = int(np.argmax(invalid))
            fix = (
                "write null if it was nil; if another column has it, use {columns=argument=...}, or "
                "{columns=value=...} if reads fill that column too"
            )
            if self.is_from_mapping:
                fix = "give it in the mapping; argument=None is nil"
            raise HistoryError(f"{self.calls.names[row]} has no argument", line=self.lines[row], fix=fix)

    def codes(self, role: str, values: Values) -> Codes:
        """Return a role's value codes, or all NIL if no column has it."""
        if not self.has(role):
            return np.full(len(self.lines), NIL, np.int64)
        return self.syntax.encode(self.fields[role], role, values)

    def times(self, role: str) -> Times | None:
        """Return a role's times in nanoseconds, with NEVER for empty cells; None if no column has it."""
        return self.clock.times(role)

    def check_times(self) -> None:
        check_times(self.fields, self.units)

    # The members below are for programs that use a table directly.

    @property
    def functions(self) -> list[str]:
        """The function of each row, or "" if it has none."""
        return list(self.calls.names) if self.has("function") else []

    def cells(self, role: str) -> Sequence[Any] | None:
        """Return the cells of a role, or None if no column has it."""
        return list(self.fields[role].cells) if self.has(role) else None

    def parse_column(self, role: str, read: Callable[[Any], Any]) -> list[Any]:
        """Apply `read` to each cell of a role. Errors name the line and the column."""
        return list(self.fields[role].parse(read)) if self.has(role) else []

    def values(self, role: str) -> list[Any]:
        """Return the parsed values of a role, or None for each row if no column has it."""
        return self.parse_column(role, self.syntax.make_parser(role)) or [None] * len(self.lines)

    def outcomes(self) -> list[int | None]:
        """Return each row's outcome from its status and errors alone, or None if it has none.

        An error makes the outcome indeterminate (INFO), unless the status says that the call had no effect
        (FAIL).
        """
        outcomes = np.array(self.parse_column("outcome", parse_outcome) or [None] * len(self.lines), object)
        for errors in self.error_fields:
            outcomes[errors.cells.map(is_error, np.bool_) & (outcomes != FAIL)] = INFO
        return list(outcomes)

    def resolution(self, role: str) -> int:
        """Return the resolution of a role's times in nanoseconds: 1,000,000 for seconds written as 1.234."""
        return self.units.resolution(role)

    def durations(self) -> tuple[Times, Times]:
        """Return lower and upper bounds of the rounded durations in ns, with NEVER for empty cells."""
        return self.clock.durations.shortest, self.clock.durations.longest
