"""The interface of the near-linear algorithms: `Algorithm`, and the `KeyResult` that it gives for each key.

An algorithm in Python is a function that `PerKeyAlgorithm` wraps. One in the engine is described by
`DatatypeRules`.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from enum import IntEnum
from typing import Any, Final

import numpy as np

from dscheck.common.verdict import Verdict
from dscheck.consistency.level_result import Witness
from dscheck.histories.history import FAIL, History
from dscheck.specifications.specification import Specification

# The numbers of roles and rules are the engine's.
OBSERVES: Final = 0
"""The role of a read-only function."""
PUTS: Final = 1
"""Writes a value, adds an element, or acquires a lock."""
TAKES: Final = 2
"""Removes an element, or releases a lock."""
SWAPS: Final = 3
"""A compare-and-set."""
SCANS: Final = 4
"""Reads a whole set."""


class Rule(IntEnum):
    UNWRITTEN = 0
    OBSERVED_EARLY = 1
    OVERLAPPING_ZONES = 2
    NESTED_ZONE = 3
    TAKEN_TWICE = 4
    REVERSED_CHAIN = 5
    CAS_CYCLE = 6
    OBSERVED_AFTER_TAKE = 7
    TWO_HEADS = 8
    OVERTAKEN = 9
    NOT_EMPTY = 10
    BAD_NESTING = 11
    PRIORITY_INVERSION = 12
    ABSENT = 13
    PRESENT = 14
    INCOMPARABLE_READS = 15
    READ_TOO_EARLY = 16
    MISSING_ELEMENT = 17


Explainer = Callable[[History, Sequence[int]], str]


@dataclass(frozen=True, slots=True, kw_only=True)
class DatatypeRules:
    engine_name: str
    roles: Mapping[str, int]
    rules: Mapping[int, Explainer]
    has_boolean_results: bool = False
    """Whether the results True and False mean success and failure."""

    def explain_violation(self, history: History, rule: int, rows: Sequence[int]) -> str:
        return self.rules[rule](history, rows)


@dataclass(frozen=True, slots=True, kw_only=True)
class KeyResult:
    key: Any
    verdict: Verdict | None
    """HOLDS or VIOLATED; None if the algorithm does not apply and the general search is needed."""
    witness: Witness | None = None
    position: int | None = None
    """If violated: the event position of the completion that establishes the violation; None if unknown."""
    cited_rows: tuple[int, ...] = ()
    """If violated: the rows that the witness's sentence cites."""


class Algorithm(ABC):
    def applies_to(self, history: History, specification: Specification) -> bool:
        """Whether the algorithm would give the same verdicts as the specification on this history."""
        return True

    @abstractmethod
    def check_keys(self, history: History, *, seconds: float | None) -> list[KeyResult]:
        """Return the result of each key, in order of first appearance.

        Args:
            seconds: the time limit, after which the remaining keys get no verdict; None for no limit.
        """


Violation = tuple[tuple[int, ...], str]
"""Rows that are inconsistent whatever else happened, and their explanation."""


class NotApplicableError(Exception):
    """A near-linear check does not apply; the message gives the reason."""


@dataclass(frozen=True, slots=True)
class PerKeyAlgorithm(Algorithm):
    """An algorithm in Python that checks one key at a time. It ignores `seconds`."""

    find_violation: Callable[[History, Sequence[int]], Violation | None]
    """Gets the history rows of one key in order of invocation, without the failed operations. It returns None
    if they are linearizable, and may raise NotApplicableError."""

    def check_keys(self, history: History, *, seconds: float | None) -> list[KeyResult]:
        selected = np.flatnonzero(history.outcome != FAIL)
        keys, first_index = np.unique(history.key[selected], return_index=True)
        order = np.argsort(history.key[selected], kind="stable")
        rows_by_key = np.split(selected[order], np.searchsorted(history.key[selected][order], keys)[1:])
        results = []
        for index in np.argsort(first_index).tolist():
            key = history.values.value(int(keys[index]))
            try:
                violation = self.find_violation(history, rows_by_key[index].tolist())
            except NotApplicableError:
                results.append(KeyResult(key=key, verdict=None))
                continue
            if violation is None:
                results.append(KeyResult(key=key, verdict=Verdict.HOLDS))
                continue
            conflicting_rows, sentence = violation
            cited = tuple(sorted({*conflicting_rows}))
            witness = Witness(operations=cited, sentence=sentence)
            violated = KeyResult(key=key, verdict=Verdict.VIOLATED, witness=witness, cited_rows=cited)
            results.append(violated)
        return results
