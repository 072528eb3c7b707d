"""`Log`: the state that the readers of a key-value store's table share.

It starts with the plain operations, such as `put(x, "b")`, and the candidate columns for further roles, such
as a column `If-Match` for the role `if_match`. The reader of such a column takes the same steps each time:

1. `take_cells` gives it the cell of each operation, and `encode` parses those into the history's value codes.
2. `reject` raises an error if some cell does not fit the role.
3. `details.arguments.add` or `details.results.add` stores the codes as a field, such as `if_version`.
4. `use` notes that the column was understood.
"""

import re
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from typing import Any, Final

import numpy as np

from dscheck.common.account import Guess, Omission
from dscheck.common.lexicon.cells import PLACEHOLDERS, UNSET_CELLS
from dscheck.histories.formats.columns.key_value.names import REPLY_ROLES
from dscheck.histories.formats.columns.key_value.translation import Details, Uncertainty
from dscheck.histories.formats.columns.table import Table
from dscheck.histories.history import OK, History
from dscheck.histories.sources.column import MISSING, Column, Mask
from dscheck.histories.tables.cells import is_empty
from dscheck.histories.tables.fields import Field, Rows, check_rows
from dscheck.histories.tables.statuses import Status, lookup_declared, lookup_status
from dscheck.histories.values import NIL, Codes

_DEFAULTS: Final = (UNSET_CELLS - {"-1"}) | {"", "[]"}
"""What loggers write for a field that a function does not have, such as 0 or false."""
_PLACEHOLDERS: Final = PLACEHOLDERS | {"unknown"}
"""What they write for a version that is not there."""


@dataclass
class Log:
    """The state of recognition. Each array and mask has one entry for each operation of `history`."""

    table: Table
    history: History
    commands: Column
    """The function as it was logged, in lower case: `setnx`, where `history` has `put`."""
    statuses: Column
    """The `Status` or None of each operation."""
    calls: Rows
    """The row of the table that has the call."""
    returns: Rows
    """The row that has its return: the same one, unless the rows are events."""
    candidates: dict[str, list[Field]]
    """For each role, the columns that may have it."""
    details: Details = field(default_factory=Details)
    used: set[str] = field(default_factory=set)
    """The headers of the columns that were understood."""
    has_versions: bool = False
    """Whether a column of versions or revisions was understood."""
    with_status_as_result: list[int] = field(default_factory=list)
    """The operations whose status looks like a failure but is a result, such as 412."""
    guesses: list[Guess] = field(default_factory=list)
    omissions: list[Omission] = field(default_factory=list)

    @property
    def has_revisions(self) -> bool:
        """Whether the versions are known to be revisions: values of one rising counter for the store."""
        return "versions" in self.details.options

    def is_named(self, *roles: str) -> bool:
        return any(map(self.table.named.get, roles))

    def is_result_shared(self, *roles: str) -> bool:
        """Return whether the user has given the column of results one of these roles too."""
        return self.table.has("result") and self.table.roles.header("result") in map(
            self.table.named.get, roles
        )

    def mark_meaning(self, *statuses: Status) -> Mask:
        return self.statuses.map(statuses.__contains__, np.bool_)

    def mark_statuses(self, pattern: str) -> Mask:
        """Return a mask of the operations whose status or error matches, unless the user gave its meaning."""
        marked = np.zeros(len(self.table.lines), np.bool_)
        for column in filter(None, [self.table.fields.get("outcome"), *self.table.error_fields]):
            words = {
                word for word in column.vocabulary if re.search(pattern, word) and not lookup_declared(word)
            }
            marked |= column.words.map(words.__contains__, np.bool_)
        return marked[self.returns]

    def mark_ok(self, *functions: str) -> Mask:
        marked: Mask = self.history.calls(*functions) & (self.history.outcome == OK)
        return marked

    def mark_commands(self, *commands: str) -> Mask:
        return self.commands.map(commands.__contains__, np.bool_)

    def mark_arguments(self, *names: str) -> Mask:
        return np.zeros(len(self.history), np.bool_) | self.details.arguments.mark(*names)

    def reject(self, invalid: Mask, problem: str, fix: str = "read the log with a mapping") -> None:
        if invalid.any():
            check_rows(invalid, self.history.line.tolist(), problem, fix)

    def take_cells(self, column: Field, role: str, *functions: str) -> Field:
        """Return a column with one cell for each operation, taken from the row of its call or of its return.

        Only `functions` can have the role. Raises HistoryError if another function has a cell that is not a
        default, or if a call and its return disagree.
        """
        # A role that describes the reply, such as `version`, is read from the return; others from the call.
        own_rows, other_rows = (
            (self.returns, self.calls) if role in REPLY_ROLES else (self.calls, self.returns)
        )
        can_have_role = self.history.calls(*functions)
        if role in ("version", "if_match", "if_none_match"):
            is_placeholder = column.cells.map(lambda cell: str(cell).lower() in _PLACEHOLDERS, np.bool_)
            column = column.with_cells(column.cells.replace(is_placeholder, MISSING))
        # Both checks are skipped for a column that also has another role. A column of results, for example,
        # may be filled for any function, and may differ between a call and its return.
        is_shared = any(assigned.header == column.header for assigned in self.table.fields.values())
        if not is_shared:
            is_set = ~column.words.map(_DEFAULTS.__contains__, np.bool_) & column.filled
            problem = f"{column.header} is filled, but only {', '.join(functions)} can have the role {role}"
            self.reject(is_set[own_rows] & ~can_have_role, problem)
            # The other row may leave the cell unset, or repeat it.
            differs = column.cells.codes[own_rows] != column.cells.codes[other_rows]
            self.reject(is_set[other_rows] & differs, f"the call and its return differ in {column.header}")
        cells = column.cells.take(own_rows)
        cells = cells if can_have_role.all() else cells.replace(~can_have_role, MISSING)
        return Field(column.header, cells, self.history.line.tolist())

    def encode(self, column: Field, parse: Callable[[Any], Any]) -> Codes:
        code = self.history.values.code
        return column.parse(lambda cell: NIL if is_empty(cell) else code(parse(cell)), np.int64)

    def treat_as_result(self, rows: Mask, meaning: str = "") -> None:
        """Make the operations in the mask `rows` ok, because their status is a result.

        For example, a conditional put with the status 412 did run, and found its condition false. `meaning`
        describes that result for the report.
        """
        self.with_status_as_result += np.flatnonzero(rows).tolist()
        self.history = replace(self.history, outcome=np.where(rows, np.uint8(OK), self.history.outcome))
        if meaning and rows.any():
            column = self.table.fields.get("outcome") or self.table.error_fields[0]
            words = column.words.take(self.returns[rows]).distinct
            # Here, codes are status words such as 412. The report lists those that are ambiguous by
            # themselves: they may mean a failure (REJECTED), or also that nothing was found (NEGATIVE).
            codes = [word for word in words if lookup_status(word) in (Status.REJECTED, Status.NEGATIVE)]
            self.guesses += [Guess(f"{column.header} {word}", meaning) for word in codes]
            if not codes:
                self.guesses.append(Guess("an error that names the condition", meaning))

    def note_uncertain(self, name: str, rows: Mask, cause: str, remedy: str) -> None:
        """Note that the field `name` of these operations may not mean what it seems to.

        A violation then counts only if it remains without that field. `cause` and `remedy` are for the
        report.
        """
        if rows.any():
            self.details.uncertainties.append(Uncertainty(name, rows, cause, remedy))

    def use(self, column: Field, role: str, meaning: str = "") -> None:
        """Note that a column was understood, so that it is not unused, and the report lists its role."""
        self.used.add(column.header)
        self.guesses.append(Guess(role, column.header, "--columns"))
        if meaning:
            self.guesses.append(Guess(column.header, meaning))
