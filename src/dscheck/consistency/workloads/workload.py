"""`Workload`, the declaration of a standard test: its calls, their translation, and its checker's rule."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from enum import Enum, auto
from typing import NamedTuple

import numpy as np

from dscheck.common.formatting import join_with_and
from dscheck.consistency.level_result import Anomaly, Finding
from dscheck.consistency.levels import RULE_PREFIX
from dscheck.consistency.workloads.forms import ANY, NOTHING, UNUSED, Form
from dscheck.histories.history import MICRO_KINDS, OK, History
from dscheck.specifications.specification import Specification

Count = Callable[[History, Sequence[Anomaly]], Mapping[str, int]]


class Signature(NamedTuple):
    """The forms of a function's argument, and of the result of a call that succeeded."""

    function: str
    argument: Form = NOTHING
    result: Form = UNUSED

    def __str__(self) -> str:
        call = f"{self.function} {self.argument.text}".strip()
        return f"{call} -> {self.result.text}" if self.result.text else call


class Scope(Enum):
    """What is checked if the user names neither a workload nor a level."""

    DEFAULT = auto()
    """The default levels of the data type, which include the rule."""
    STRONGER = auto()
    """The rule, and then the stronger level, within a limit on the work."""
    RULE = auto()
    """Only the rule."""


class Misfit(NamedTuple):
    """A call that is not one of a workload's."""

    row: int
    expected: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Workload:
    name: str
    summary: str
    """The rule, in a sentence for the manual."""

    # The shape

    calls: tuple[Signature, ...]
    """Every call of a history must fit one of these."""
    steps: tuple[int, ...] = ()
    """The kinds of micro-operations, if the calls are transactions."""
    sign: Callable[[History], bool] = lambda history: True
    """What else a history must show to be recognised. It need not if the user names the workload."""

    # The translation

    translate: Callable[[History], History] | None = None
    """Changes the calls, but keeps their rows."""
    model: str | Specification | None = None
    """The data type, unless it is detected."""
    splits_keys: bool = False
    """Whether each independent key is checked alone, since the data type's checker knows only one object."""

    # The rule

    scope: Scope = Scope.DEFAULT
    levels: tuple[str, ...] = ()
    """The rule, if it consists of ordinary levels. Without these or `rule`, it is the default level."""
    count: Count | None = None
    """Returns the counts that the workload's checker reports, given the anomalies of those levels."""
    rule: Callable[[History], Finding] | None = None
    """The rule, if it is a level of its own. The finding's `measures` are the counts."""
    excuse: Callable[[History, Finding], Finding] | None = None
    """Removes from a finding what is wrong only for some systems, unless the user names the workload."""
    tolerated: tuple[str, ...] = ()
    """The names of the anomalies that `rule` finds, but that violate only the stronger level."""
    refutes_linearizability: bool = False
    """Whether no linearizable history has any anomaly of `rule`, so that one saves the search."""
    search_seconds: float = 15.0
    """The work for the stronger level while that can change the verdict: a little over 10 s of CPU time."""

    @property
    def rule_levels(self) -> tuple[str, ...]:
        return (RULE_PREFIX + self.name,) if self.rule else self.levels

    @property
    def has_data_type(self) -> bool:
        """Whether other levels than the rule can be checked."""
        return self.rule is None or self.scope is not Scope.RULE

    def drop_tolerated(self, finding: Finding) -> Finding:
        anomalies = tuple(anomaly for anomaly in finding.anomalies if anomaly.name not in self.tolerated)
        return replace(finding, anomalies=anomalies)

    def find_foreign_call(self, history: History) -> Misfit | None:
        """Return a call whose function or steps the workload lacks."""
        functions = [signature.function for signature in self.calls]
        if (is_foreign := ~history.calls(*functions)).any():
            return Misfit(int(is_foreign.argmax()), f"only {join_with_and(functions)}")
        steps = "no transactions"
        if self.steps:
            steps = f"transactions of {join_with_and(MICRO_KINDS[kind] for kind in self.steps)}"
        if history.micro is None:
            return Misfit(0, steps) if self.steps else None
        if history.micro.kinds <= set(self.steps):
            return None
        step = np.isin(history.micro.kind, self.steps).argmin()
        return Misfit(int(history.micro.owners()[step]), steps)

    def find_wrong_form(self, history: History) -> Misfit | None:
        """Return a call whose argument or result has another form than the workload's."""
        for signature in self.calls:
            is_called = history.calls(signature.function)
            for form, column, rows in (
                (signature.result, history.result, is_called & (history.outcome == OK)),
                (signature.argument, history.argument, is_called),
            ):
                if form.accepts is ANY.accepts:
                    continue
                for code in np.unique(column[rows]).tolist():
                    if not form.accepts(history.values, code):
                        return Misfit(int((rows & (column == code)).argmax()), f"`{signature}`")
        return None
