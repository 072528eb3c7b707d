"""Check the history of a known workload: its rule first, and then any stronger level.

    the rule     the stronger level          the verdict
    violated     anything                    violated
    holds        decided                     that of the stronger level
    holds        stopped by the work limit   undecided
    undecided    has no work limit           that of the stronger level, and the rule is listed as left out

If the user names the workload, the stronger level is left out. If they request levels, those are checked.
"""

from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial
from math import inf
from time import perf_counter
from typing import Final

import numpy as np

from dscheck.common.account import Account, Doubt, Omission, name_doubt
from dscheck.common.limits import Budget
from dscheck.common.option_names import format_option
from dscheck.common.verdict import Verdict
from dscheck.consistency.checks import HistoryChecks
from dscheck.consistency.groups import Rows, list_groups
from dscheck.consistency.interpret import Interpretation
from dscheck.consistency.level_result import (
    NOT_FALSIFIABLE,
    Finding,
    LevelResult,
    format_extent,
    mark_unchecked,
    with_left_out,
    with_remark,
)
from dscheck.consistency.levels import Family, resolve
from dscheck.consistency.missing_parts import allow_for_missing_parts
from dscheck.consistency.operation_formatting import format_size
from dscheck.consistency.reasons import Reason, Remedy
from dscheck.consistency.work_limit import WorkLimit
from dscheck.consistency.workloads.independent import merge_keys, restore_rows
from dscheck.consistency.workloads.recognition import WORKLOADS
from dscheck.consistency.workloads.result import WorkloadResult
from dscheck.consistency.workloads.workload import Scope
from dscheck.histories.history import History, renumber_positions, select_rows
from dscheck.histories.values import NIL, Codes

_STRONGER_SECONDS: Final = 1.5
_STRONGER_OPERATIONS: Final = 20_000
"""The stronger level gets `_STRONGER_SECONDS` of work for so many operations, and never less.

If the rule holds, it gets at least the workload's `search_seconds`.
"""


class WorkloadChecks(HistoryChecks):
    def __init__(self, interpretation: Interpretation, budget: Budget) -> None:
        super().__init__(interpretation, budget)
        decisions = interpretation.decisions
        assert decisions.workload is not None
        self._recognition, self._workload = decisions.workload, decisions.workload.workload
        self._rule_levels: tuple[str, ...] = ()
        """Empty if the rule is not checked, because the user has only requested levels."""
        if self._recognition.is_named or not self.requested:
            # As in Elle, requested levels replace a rule that is only the default level.
            general = tuple(name for name, _ in self.requested or [self.choose_default_level()])
            self._rule_levels = self._recognition.list_levels(self.history) or general
        is_chosen = self._recognition.is_named or self.requested
        self._scope = Scope.RULE if is_chosen else self._workload.scope
        if self._scope is Scope.RULE and not self._workload.rule:  # so that each level gets a full search
            self._interpretation = interpretation.decide(levels=(*self._rule_levels, *decisions.levels))
        self._finding = Finding()
        """What the workload's `rule` has found, with the tolerated anomalies."""

    def check(self) -> list[LevelResult]:
        if self._scope is Scope.DEFAULT:
            return super().check()
        own = self._check_rule() if self._rule_levels else []
        if self._scope is Scope.STRONGER:
            return self._add_stronger(own)
        others = [(name, family) for name, family in self.requested if name not in self._rule_levels]
        return own + self._check_levels(others)

    def check_without(self, rows: Rows) -> list[LevelResult]:
        if self._workload.has_data_type:
            return super().check_without(rows)
        return self.check_variant(self._interpretation.without(rows))

    def choose_verdict_levels(self, results: Sequence[LevelResult]) -> tuple[str, ...]:
        if self._scope is Scope.RULE:
            return tuple(dict.fromkeys((*self._rule_levels, *(name for name, _ in self.requested))))
        default, *violated = super().choose_verdict_levels(results)
        stronger = next(result for result in results if result.level == default)
        levels = [default]
        if stronger.verdict is Verdict.HOLDS:  # an apparent violation of the rule must not be dropped
            levels += [one.level for one in results if one.level in self._rule_levels and one.question]
        return tuple(dict.fromkeys((*levels, *violated)))

    def summarise_workload(self, results: Sequence[LevelResult]) -> WorkloadResult | None:
        if not self._rule_levels:
            return None
        own = [result for result in results if result.level in self._rule_levels]
        anomalies = [anomaly for result in own for anomaly in result.anomalies]
        found = self._workload.drop_tolerated(self._finding).anomalies
        # The counts must not include an anomaly that has been withdrawn.
        is_confirmed = {anomaly.name for anomaly in found} <= {anomaly.name for anomaly in anomalies}
        counts = self._finding.measures if is_confirmed else {}
        # A count of 0 must not come from a check that was cut short, or whose violation is in question.
        if self._workload.count and all(result.verdict is not Verdict.UNDECIDED for result in own):
            counts = self._workload.count(self.history, anomalies)
        return WorkloadResult(
            name=self._workload.name,
            levels=self._rule_levels,
            counts=counts,
            stronger_level=self.choose_default_level()[0] if self._scope is Scope.STRONGER else "",
        )

    # The rule

    def _check_rule(self) -> list[LevelResult]:
        if self._workload.rule:
            return self._run_or_abort(self._rule_levels, partial(self._run_rule, self._workload.rule))
        results = self._check_levels([resolve(level) for level in self._rule_levels])
        if all(result.verdict is Verdict.HOLDS for result in results) and (doubts := self._doubt_rivals()):
            return [replace(result, account=result.account + Account(untested=doubts)) for result in results]
        return results

    def _run_rule(self, rule: Callable[[History], Finding]) -> list[LevelResult]:
        history, start, (level,) = self.history, perf_counter(), self._rule_levels
        if obstacle := self._find_obstacle():
            return [mark_unchecked(level, obstacle)]
        self._finding = rule(history)
        if self._workload.excuse and not self._recognition.is_named:
            self._finding = self._workload.excuse(history, self._finding)
        finding = self._workload.drop_tolerated(self._finding)
        result = LevelResult(
            level=level,
            verdict=finding.verdict,
            covered=format_size(history),
            algorithm=f"the rule of Jepsen's {self._workload.name} workload",
            anomalies=finding.anomalies,
            seconds=perf_counter() - start,
            account=history.account,
        )
        return [allow_for_missing_parts(with_remark(result, finding.reason), history)]

    def _find_obstacle(self) -> str:
        """Return why the functions of `rules` do not apply; empty if they do."""
        if self._interpretation.decisions.is_initial_unknown or self.history.metadata.initial:
            return Reason("the workload's rule is only for a system that starts empty", Remedy.NONE)
        if not self.history.ordered_in_time and self.history.micro is None:
            return Reason("the workload's rule needs real time", Remedy.RECORD_TIMES)
        return ""

    def _doubt_rivals(self) -> tuple[Doubt, ...]:
        """Return a doubt for each rival whose rule is violated. Rivals have the same data type."""
        if self._find_obstacle():
            return ()
        doubts, name = [], self._workload.name
        for rival in self._recognition.rivals:
            other = WORKLOADS[rival]
            if other.rule and (anomalies := other.drop_tolerated(other.rule(self.history)).anomalies):
                reason = f"it passes as the workload {name}, but fails as {rival}, which has the same calls"
                options = " or with ".join(format_option("workload", one) for one in (name, rival))
                doubts.append(
                    Doubt(
                        reason,
                        f"verify it with {options}, where {anomalies[0].witness.sentence}",
                        name=name_doubt("other-workload", rival),
                    )
                )
        return tuple(doubts)

    # The stronger level

    def _add_stronger(self, own: list[LevelResult]) -> list[LevelResult]:
        """Return the results of the default levels, with those of the rule."""
        is_whole = not (self.history.metadata.is_partial or self.history.metadata.is_truncated)
        if self._finding.anomalies and self._workload.refutes_linearizability and is_whole:
            anomalies = tuple(replace(one, name="not linearizable") for one in self._finding.anomalies)
            return [
                replace(own[0], level="linearizable", verdict=Verdict.VIOLATED, anomalies=anomalies),
                *own,
            ]
        is_violated = any(result.verdict is Verdict.VIOLATED for result in own)
        holds = all(result.verdict is Verdict.HOLDS and not result.vacuous for result in own)
        seconds = _STRONGER_SECONDS * max(len(self.history) / _STRONGER_OPERATIONS, 1)
        if holds:
            seconds = max(seconds, self._workload.search_seconds)
        with WorkLimit.unless_timed(
            seconds if holds or is_violated else inf, self._budget.seconds_left
        ) as limit:
            results = {result.level: result for result in super().check()}
        level, _ = self.choose_default_level()
        stronger = results[level]
        if holds and limit.is_reached and stronger.verdict is Verdict.UNDECIDED and not stronger.question:
            option = format_option("workload", self._workload.name)
            results[level] = with_remark(stronger, f"to check only the workload's rule, use {option}")
        elif stronger.verdict is Verdict.HOLDS and not (holds or is_violated or self._find_obstacle()):
            reasons = filter(None, (result.undecided_reason or result.untested_reason for result in own))
            rule = Omission(
                "the workload's own rule", 1, next(reasons, NOT_FALSIFIABLE), name="undecided-rule"
            )
            results[level] = with_left_out(stronger, [rule])
        results |= {result.level: result for result in own}
        return list(results.values())

    # Independent keys

    def check_family(self, family: Family, names: Sequence[str]) -> list[LevelResult]:
        if not (self._workload.splits_keys and self.history.has_keys):
            return super().check_family(family, names)
        by_key = []
        for rows in list_groups(self.history.key):
            checks = HistoryChecks(self._interpretation.change(partial(_select_object, rows)), self._budget)
            by_key.append([restore_rows(one, rows.tolist()) for one in checks.check_family(family, names)])
        size = format_extent(len(by_key), len(self.history))
        return [merge_keys(results, size) for results in zip(*by_key, strict=True)]


def _select_object(rows: Codes, history: History) -> History:
    part = renumber_positions(replace(select_rows(history, rows), events=()))
    return replace(part, key=np.full(len(rows), NIL))
