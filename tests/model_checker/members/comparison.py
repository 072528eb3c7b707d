"""Searches a model in one mode with member choices, and asserts that it has the results of plain searches."""

from __future__ import annotations

import signal
from collections.abc import Hashable, Iterator
from contextlib import contextmanager, nullcontext
from itertools import count
from math import inf
from tempfile import TemporaryDirectory
from typing import Any
from unittest.mock import patch

import pytest

from dscheck import Model, Result, Verdict, explore
from dscheck.checker.rules import system
from dscheck.checker.rules.audits.dict_order import DictOrderAudit
from dscheck.checker.rules.direct import policy
from dscheck.checker.rules.runs.tracked_run import TrackedRun
from dscheck.checker.search.reduction.symmetry import NotSymmetric
from model_checker.differential.agreement import (
    check_coverage,
    check_finding,
    check_trace,
    liveness_verdicts,
)
from model_checker.members.generator import generate
from model_checker.oracle import OracleResult, search
from model_checker.plain_python.comparison import load_model
from support.doubts import list_mistakes

MODES: dict[str, dict[str, Any]] = {
    "default": {},
    "footprints": {"direct": "off", "symmetry": "off"},
    "symmetry": {"direct": "off", "symmetry": "on"},
    "workers": {"workers": 2},
    "compiled": {"direct": "on", "compile": "check"},
    "mixed": {"compile": "check"},
    "deadlock": {"deadlock": True},
    "keep-going": {"keep_going": True},
    "liveness": {},
    "mixed-liveness": {"compile": "check"},
    "walks": {"walks": 30, "length": 12},
    "resume": {},
    "interrupted": {},
    "audits": {"audit": "sample"},
}
"""The options of `explore`. In the "mixed" modes, methods run directly after a few footprints.

Compiled runs and walks make no member choices, but their comprehensions skip members.
"""

_COMMON_OPTIONS = {"workers": 1, "auto_walks": False, "deadlock": False, "keep_going": False, "audit": "none"}
_PLAIN_OPTIONS = {"workers": 1, "symmetry": "off", "direct": "off", "compile": "on"}
_MAX_STATES = 60
"""The search of a larger model ends with the level that reaches this number."""
_MIXED_ALLOWANCE = 300


@contextmanager
def narrowing_at(cost: float) -> Iterator[None]:
    """Narrow actions and split invariants once they have cost this much."""
    with patch.multiple(system, MIN_SPLIT_COST=cost, MIN_NARROWING_COST=cost):
        yield


@contextmanager
def collecting_member_methods(names: set[str]) -> Iterator[None]:
    """Add the methods that still choose members when a search ends, and so have not fallen back."""
    audit_precision = system.System.start_precision_audit

    def collect(self: system.System, *arguments: Any) -> None:
        names.update(self.member_methods)
        audit_precision(self, *arguments)

    with patch.object(system.System, "start_precision_audit", collect):
        yield


@contextmanager
def ctrl_c_at_member_choice(number: int) -> Iterator[None]:
    choose_member, calls = TrackedRun.choose_member, count(1)

    def interrupt(*arguments: Any) -> Any:
        if next(calls) == number:
            signal.raise_signal(signal.SIGINT)
        return choose_member(*arguments)

    with patch.object(TrackedRun, "choose_member", interrupt):
        yield


def summarize(result: Result) -> dict[str, Any]:
    """Return what all searches have in common, whichever shortest counterexample they find."""
    summary = {
        "verdicts": [(entry.name, entry.verdict) for entry in result.verdicts],
        "is violated or invalid": result.finding is not None,
    }
    if result.finding is None:
        counts = result.levels, result.transitions, result.actions, result.terminal_states
        return summary | {"verdict": result.verdict, "counts": counts, "mistakes": list_mistakes(result)}
    if result.finding.kind not in ("leads_to", "sometimes"):
        summary["steps"] = len(result.trace.steps)
    return summary


class Comparison:
    def __init__(self, seed: int) -> None:
        self.seed, self.program = seed, generate(seed)
        self.member_methods: set[str] = set()
        """The methods that have chosen members in any mode."""
        self._oracle_results: dict[Hashable, tuple[OracleResult, set[Verdict]]] = {}
        self._plain_summaries: dict[Hashable, dict[str, Any]] = {}

    def check(self, mode: str) -> None:
        source = self.program.live_source if "liveness" in mode else self.program.source
        options = _COMMON_OPTIONS | {"seed": self.seed} | MODES[mode]
        # Even with audit="none", the order of keys is audited, which takes far longer than these searches.
        auditing = nullcontext() if mode == "audits" else patch.object(DictOrderAudit, "run")
        with load_model(source) as cls, auditing:
            if (key := (source, options["deadlock"])) not in self._oracle_results:
                self._oracle_results[key] = run_oracle(cls(), deadlock=options["deadlock"])
            expected, liveness = self._oracle_results[key]
            if mode == "walks":
                check_walks(cls, expected, self._explore(cls, mode, options))
                return
            options["depth"] = len(expected.levels) - 1 if expected.frontier else None
            try:
                with collecting_member_methods(self.member_methods):
                    result = self._explore(cls, mode, options, expected.states)
            except NotSymmetric:
                with narrowing_at(inf), pytest.raises(NotSymmetric):
                    explore(cls(), **options)
                return
            if (key := (*key, options["keep_going"], options["audit"])) not in self._plain_summaries:
                with narrowing_at(inf):
                    self._plain_summaries[key] = summarize(explore(cls(), **options | _PLAIN_OPTIONS))
            summary, plain = summarize(result), self._plain_summaries[key]
            assert summary == plain, f"with member choices: {summary}; without: {plain}"
            check_with_oracle(cls, expected, liveness, result)

    def _explore(self, cls: type[Model], mode: str, options: dict[str, Any], states: int = 0) -> Result:
        with narrowing_at((0, 40, 150)[self.seed % 3]), TemporaryDirectory() as folder:
            if "mixed" in mode:
                with patch.multiple(policy, _FIRST_ALLOWANCE=_MIXED_ALLOWANCE, _MAX_HEAD_START=0):
                    return explore(cls(), **options)
            if mode == "resume":
                first = explore(cls(), checkpoint=folder, states=max(1, states // 2), **options)
            elif mode == "interrupted":
                with ctrl_c_at_member_choice(5 + self.seed % 20):
                    first = explore(cls(), checkpoint=folder, **options)
            else:
                return explore(cls(), **options)
            is_stopped = first.stop in ("states", "interrupted")
            return explore(cls(), checkpoint=folder, **options) if is_stopped else first


def run_oracle(model: Model, *, deadlock: bool) -> tuple[OracleResult, set[Verdict]]:
    """Return its result, and the verdicts on liveness if it has found all states."""
    expected = search(model, states=_MAX_STATES, deadlock=deadlock)
    is_complete = not (expected.findings or expected.frontier)
    return expected, liveness_verdicts(model, None, expected) if is_complete else set()


def check_with_oracle(
    cls: type[Model], expected: OracleResult, liveness: set[Verdict], result: Result
) -> None:
    for violation in result.violations or [result]:
        if violation.trace is not None:
            check_trace(cls(), violation)  # this also compares the exception with Python's
    if expected.findings:
        check_finding(expected, result)
    elif not expected.frontier:
        check_coverage(expected, result, liveness, is_monitored=False)
    elif result.finding is None:
        assert (list(result.levels), result.transitions) == (expected.levels, expected.transitions)


def check_walks(cls: type[Model], expected: OracleResult, result: Result) -> None:
    if result.finding is None:
        assert result.verdict is Verdict.UNDECIDED
    else:
        assert expected.findings or expected.frontier
        check_trace(cls(), result)
