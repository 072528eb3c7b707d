"""Shared definitions of the near-linear checks: function roles, per-key results, and explanation helpers."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

import numpy as np

from dscheck.common.limits import STOP_REASONS
from dscheck.common.verdict import Verdict
from dscheck.consistency.level_result import Witness
from dscheck.consistency.operation_formatting import (
    cite,
)
from dscheck.histories.history import FAIL, History
from dscheck.histories.values import Codes
from dscheck.specifications.specification import Specification

OBSERVES: Final = 0
"""The role of a read-only function. The numbers of roles and obstacles are the engine's."""
PUTS: Final = 1
TAKES: Final = 2
SWAPS: Final = 3
SCANS: Final = 4


Explainer = Callable[[History, Sequence[int]], str]
"""Builds one sentence about some rows of a history."""

OUT_OF_TIME: Final = 7
"""An obstacle: the time limit was reached."""
UNSUPPORTED_CALL: Final = 0
"""An obstacle: an unknown function, or an argument of the wrong shape."""


@dataclass(frozen=True, slots=True, kw_only=True)
class DatatypeRules:
    """How the engine checks one data type, and how its findings are explained."""

    engine_name: str
    roles: Mapping[str, int]
    """By function name: OBSERVES, PUTS, TAKES, SWAPS or SCANS."""
    rules: Mapping[int, Explainer]
    """The explanation of each violation, by the engine's rule number."""
    obstacles: Mapping[int, Explainer]
    """The explanation of each reason why the algorithm does not apply, by the engine's number."""
    has_boolean_results: bool = False
    """Whether the results True and False mean success and failure."""

    def explain_violation(self, history: History, rule: int, rows: Sequence[int]) -> str:
        return self.rules[rule](history, rows)

    def explain_obstacle(self, history: History, number: int, rows: Sequence[int]) -> str:
        """Return why the algorithm does not apply."""
        if number == UNSUPPORTED_CALL:
            supported = ", ".join(self.roles)
            return f"{cite(history, rows[0])} is not one of {supported}, or has a malformed argument"
        if number == OUT_OF_TIME:
            return STOP_REASONS["time"]
        return self.obstacles[number](history, rows)


@dataclass(frozen=True, slots=True, kw_only=True)
class KeyResult:
    """The result of a near-linear check for one key."""

    key: Any
    operations: int
    """The number of its operations that did not fail."""
    verdict: Verdict | None
    """HOLDS or VIOLATED; None if the algorithm does not apply and the general search is needed."""
    witness: Witness | None = None
    """Set if violated."""
    position: int | None = None
    """If violated: the position of the completion that establishes the violation; None if unknown."""
    cited_rows: tuple[int, ...] = ()
    """If violated: the rows that the witness's sentence cites."""
    reason: str = ""
    """If the algorithm does not apply: the reason."""


class Algorithm(ABC):
    """A near-linear check of linearizability. The general search takes the keys that it does not decide."""

    def applies_to(self, history: History, specification: Specification) -> bool:
        """Whether the algorithm reads the history as the specification does."""
        return True

    @abstractmethod
    def check_keys(
        self, history: History, rows: Codes | None, *, seconds: float | None, reasons: bool
    ) -> list[KeyResult]:
        """Return the result of each key, in order of first appearance; see `dispatch.check_keys`."""


Violation = tuple[tuple[int, ...], str]
"""Rows that are inconsistent whatever else happened, and their explanation."""


class NotApplicableError(Exception):
    """A near-linear check does not apply; the message gives the reason."""


@dataclass(frozen=True, slots=True)
class PerKeyAlgorithm(Algorithm):
    """An algorithm in Python that checks one key at a time."""

    find_violation: Callable[[History, Sequence[int]], Violation | None]
    """Gets the rows of one key that did not fail. It may raise NotApplicableError."""

    def check_keys(
        self, history: History, rows: Codes | None, *, seconds: float | None, reasons: bool
    ) -> list[KeyResult]:
        selected = np.arange(len(history)) if rows is None else np.sort(rows)
        selected = selected[history.outcome[selected] != FAIL]
        keys, first = np.unique(history.key[selected], return_index=True)
        order = np.argsort(history.key[selected], kind="stable")
        parts = np.split(selected[order], np.searchsorted(history.key[selected][order], keys)[1:])
        results = []
        for index in np.argsort(first).tolist():
            key, count = history.values.value(int(keys[index])), len(parts[index])
            try:
                violation = self.find_violation(history, parts[index].tolist())
            except NotApplicableError as error:
                results.append(KeyResult(key=key, operations=count, verdict=None, reason=str(error)))
                continue
            if violation is None:
                results.append(KeyResult(key=key, operations=count, verdict=Verdict.HOLDS))
                continue
            cited = tuple(sorted({*violation[0]}))
            witness = Witness(operations=cited, sentence=violation[1])
            violated = KeyResult(
                key=key, operations=count, verdict=Verdict.VIOLATED, witness=witness, cited_rows=cited
            )
            results.append(violated)
        return results
