"""Build the witness of a violation that a window has proved.

Only the window is searched again, since the whole history is too hard. So the witness has no longest prefix
and no possible states, and it may have calls that a proof without the relaxation would not need.
"""

from collections.abc import Sequence
from typing import Final

import numpy as np

from dscheck.common.errors import DscheckError
from dscheck.common.limits import Budget
from dscheck.common.minimization import minimize
from dscheck.consistency.level_result import Witness
from dscheck.consistency.linearizability.explanations import cite_last, describe_prefix
from dscheck.consistency.linearizability.refutation.prover import Proof
from dscheck.consistency.linearizability.refutation.windows import Window
from dscheck.consistency.linearizability.search import OPTIONAL, REQUIRED
from dscheck.consistency.linearizability.support import add_support
from dscheck.consistency.operation_formatting import format_location
from dscheck.histories.history import INFO, History

_MAX_OPERATIONS: Final = 20
"""A longer witness is abridged."""
_SHOWN_OF_MANY: Final = 8
_SECONDS: Final = 0.6
"""The time for the minimisation."""
_PROBE_SECONDS: Final = 0.2
"""The time for one of its searches."""


def build_witness(history: History, proof: Proof, budget: Budget) -> Witness:
    window, search = proof.window, _WindowSearch(proof, Budget(budget.remaining(_SECONDS)))
    needed = search.minimise()
    anchor = window.scope.anchor if search.needs_anchor(needed) else None

    def list_rows(indices: Sequence[int]) -> list[int]:
        rows = [
            window.rows[index - window.opening_count] for index in indices if index >= window.opening_count
        ]
        return sorted(rows if anchor is None else [anchor, *rows], key=lambda row: int(history.invoked[row]))

    rows, scope = list_rows(needed), _describe_scope(history, window, anchor)
    if len(rows) > _MAX_OPERATIONS:
        return _abridge(history, rows, scope)
    if len(rows) == 1:
        sentence = f"{cite_last(history, rows)} fits no order of the other operations"
    else:
        sentence = f"{cite_last(history, rows)} contradict each other: no order explains their results"
    return Witness(
        operations=tuple(list_rows(_add_support(window, needed, budget))),
        sentence=sentence,
        details=scope,
    )


class _WindowSearch:
    """Searches the window of a proof with only some calls required, which are given by their indices."""

    def __init__(self, proof: Proof, budget: Budget) -> None:
        self._window, self._budget = proof.window, budget
        self._returned = proof.window.search.history.returned
        self._end = int(self._returned[proof.stuck])

    def minimise(self) -> list[int]:
        """Return calls that are a violation with the opening ones, even if all others are optional."""
        opening = range(self._window.opening_count)
        indices = np.flatnonzero((self._window.weak == REQUIRED) & (self._returned <= self._end)).tolist()
        candidates = sorted(indices[len(opening) :], key=lambda index: -int(self._returned[index]))
        if not candidates:  # the anchor is impossible by itself
            return []
        return minimize(lambda subset: self._is_violation([*opening, *subset]), candidates)[0]

    def needs_anchor(self, needed: Sequence[int]) -> bool:
        return not (self._window.relaxation.has_unknown_state and self._is_violation(needed))

    def _is_violation(self, required: Sequence[int]) -> bool | None:
        if self._budget.is_expired:
            return None
        weak = np.full(len(self._returned), OPTIONAL, np.uint8)
        weak[list(required)] = REQUIRED
        limits = self._budget.remaining(_PROBE_SECONDS)
        try:
            report = self._window.search.linearize(limits, weak=weak.tobytes(), until=self._end)
        except DscheckError:  # `step` may raise in a state that the object cannot have
            return None
        return bool(report.violated) if report.stop == "done" else None


def _add_support(window: Window, needed: Sequence[int], budget: Budget) -> Sequence[int]:
    history, table = window.search.history, window.search.full_table
    witness = Witness(operations=(*range(window.opening_count), *needed), sentence="")
    try:
        return add_support(history, table, np.arange(len(history)), witness, budget).operations
    except DscheckError:
        return needed


def _abridge(history: History, rows: Sequence[int], scope: tuple[str, ...]) -> Witness:
    """Show only the end of a long proof, such as one that counts all insertions of an element."""
    last = max(rows, key=lambda row: int(history.returned[row]))
    return Witness(
        operations=tuple(sorted({*rows[-_SHOWN_OF_MANY:], last}, key=lambda row: int(history.invoked[row]))),
        sentence=describe_prefix(history, last),
        details=(*scope, f"the proof uses {len(rows):,} operations; these are the last"),
    )


def _describe_scope(history: History, window: Window, anchor: int | None) -> tuple[str, ...]:
    """Return a sentence on what the proof has used, unless there is nothing to say."""
    text = ""
    if parts := window.relaxation.describe(window.scope.parts):
        text += f" on {parts}"
    if anchor is not None:
        text += f" from {format_location(history, anchor)} onwards"
    if (history.outcome[window.relaxation.rows] == INFO).any():
        text += ", whichever of those that timed out took effect"
    return (f"this follows from the calls{text}",) if text else ()
