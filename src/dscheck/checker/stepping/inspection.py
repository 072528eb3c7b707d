"""What is known about one position: its steps, its properties, and its violations as `explore` sees them."""

from dataclasses import replace
from functools import cached_property

from dscheck.checker.search.request import Request
from dscheck.checker.search.result import Result, build_empty_result
from dscheck.checker.stepping.moves import Moves
from dscheck.checker.stepping.positions import Position
from dscheck.checker.stepping.statuses import PropertyStatus, Violation, list_statuses
from dscheck.checker.traces.evidence import build_finding
from dscheck.common.verdict import Verdict


class Inspection:
    """Each part is computed at its first use."""

    def __init__(self, position: Position, selected: tuple[str, ...] | None, *, deadlock: bool) -> None:
        self.position, self._selected, self.checks_deadlock = position, selected, deadlock

    @cached_property
    def moves(self) -> Moves:
        return Moves(self.position)

    @cached_property
    def statuses(self) -> list[PropertyStatus]:
        statuses = list_statuses(self.position, self._selected)
        # The audit takes longer than the properties. So it is a sample, as in a search, besides violations.
        if self.position.number.bit_count() <= 1 or any(status.is_violated for status in statuses):
            self.position.audit_properties()
        return statuses

    @cached_property
    def violations(self) -> list[Violation]:
        """One for each property, then the exceptions of steps, or a deadlock. A loaded one comes first."""
        position, replay = self.position, self.position.replay
        of_properties = (status.cases[0].violation for status in self.statuses if status.cases)
        violations = [*filter(None, of_properties), *map(Violation, self.moves.explain_exceptions())]
        if self.checks_deadlock and self.moves.is_terminal and position.is_within_bounds and not self.may_end:
            violations.append(
                Violation(build_finding(position.system, [position.entry], ("deadlock", -1, [])))
            )
        if replay is None or replay.finding is None:
            return violations
        others = (violation for violation in violations if violation.finding.name != replay.finding.name)
        return [Violation(replay.finding, replay.trace.loop), *others]

    @cached_property
    def result(self) -> Result:
        """The run up to here, with its first violation."""
        return self.build_result(next(iter(self.violations), None))

    def build_result(self, violation: Violation | None) -> Result:
        """Return the run as the result of a search that has covered nothing, for its headline and JSON."""
        model, trace = self.position.system.model, self.position.build_trace()
        request = Request(properties=self._selected, deadlock=self.checks_deadlock)
        empty = build_empty_result(type(model), model.params, request, "interrupted", 0.0, "")
        if violation is None:
            return replace(empty, trace=trace)
        finding, loop = violation
        verdict = Verdict.INVALID if finding.kind == "fault" else Verdict.VIOLATED
        return replace(
            empty, verdict=verdict, stop="violation", finding=finding, trace=replace(trace, loop=loop)
        )

    @property
    def may_end(self) -> bool:
        """Whether the model has @ends methods, and all are true."""
        ends = self.position.system.trees("ends")
        return bool(ends) and all(self.position.evaluate(tree).result for tree in ends)
