"""The result of `crash`, and its report."""

import shlex
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from tempfile import gettempdir
from typing import Any, Final

from dscheck.common.account import Account
from dscheck.common.errors import DscheckError
from dscheck.common.files import create_folder
from dscheck.common.formatting import format_duration, join_first, join_with_or, plural, shorten
from dscheck.common.notices import Notice, describe_notices
from dscheck.common.option_names import format_option
from dscheck.common.outcome import Outcome
from dscheck.common.redaction import mask_folder
from dscheck.common.report.html import render_page
from dscheck.common.report.tree import Block, Check, Fact, Facts, Preformatted, Report
from dscheck.common.stored import CRASH
from dscheck.common.text import Line
from dscheck.common.verdict import Verdict
from dscheck.simulation.crash.diagnosis import advise, describe_damage
from dscheck.simulation.crash.evidence import CHANGED_FOLDER
from dscheck.simulation.crash.faults import FaultTest, Trial
from dscheck.simulation.crash.folders import Folder
from dscheck.simulation.crash.request import DISK_FULL, KILL, POWER, SYNC_ERROR
from dscheck.simulation.crash.runs import Operation

_NOUNS: Final = {KILL: "a kill", POWER: "a power loss", DISK_FULL: "a full disk", SYNC_ERROR: "a failed sync"}
_EVENTS: Final = {
    KILL: "the command is killed",
    POWER: "the power fails",
    DISK_FULL: "the disk is full",
    SYNC_ERROR: "the sync fails",
}
_OPERATIONS_BEFORE: Final = 7
_OPERATIONS_AFTER: Final = 3
_OUTPUT_LINES: Final = 5
_MAX_WIDTH: Final = 160


@dataclass(frozen=True, repr=False)
class CrashTest(Outcome):
    """The result of `crash`. It is true if the check has passed after every fault at every point."""

    command: Sequence[str]
    """The command, as it was given."""
    account: Account
    """What was tried, left out and assumed."""
    _check: str
    _folder: Folder
    _operations: Sequence[Operation]
    _tests: Sequence[FaultTest]
    into: Path | None = None
    """Where the damaged folders are kept, each under the name of its fault."""
    seconds: float = 0
    """The real time that it took."""
    stop: str = ""
    """Why it ended before its last point, such as "it was interrupted"; otherwise empty."""
    checkpoint: Path | None = None
    """Where the points that have passed are saved."""

    @property
    def verdict(self) -> Verdict:
        """The verdict of the test."""
        failures = self._list_failures()
        if any(not test.doubt for test, _ in failures):
            return Verdict.VIOLATED
        return self.account.verdict(complete=not (failures or self.stop or self._count_untried()))

    def _count_untried(self) -> int:
        """A fault ends at its first failure, so its other points do not count."""
        return sum(test.points - len(test.tried) for test in self._tests if not test.failure)

    def _estimate_rest(self) -> float | None:
        """Return the seconds that the untried points would take; None if no point was tried."""
        begun = [test for test in self._tests if test.tried and not test.failure]
        if not begun:
            return None
        average = sum(test.seconds for test in begun) / sum(len(test.tried) for test in begun)
        return sum(
            (test.points - len(test.tried)) * (test.seconds / len(test.tried) if test.tried else average)
            for test in self._tests
            if not test.failure
        )

    def _list_failures(self) -> list[tuple[FaultTest, Trial]]:
        """The violations come first."""
        failures = [(test, test.failure) for test in self._tests if test.failure]
        return sorted(failures, key=lambda failure: bool(failure[0].doubt))

    def sentence(self) -> str:
        """Return the verdict as one sentence."""
        name = Path(self.command[0]).name
        if failures := self._list_failures():
            test, trial = failures[0]
            if test.doubt:
                return f"{name} is undecided: after {_name_fault(test, trial)}, {test.doubt}"
            return f"{name} does not keep its files intact: the check fails after {_name_fault(test, trial)}"
        if self.verdict is not Verdict.HOLDS:
            return f"{name} is undecided: {self.stop or self.account.obstacle or 'some points were left out'}"
        faults = join_with_or(_NOUNS[test.fault] for test in self._tests)
        sentence = f"{name} keeps its files intact after {faults} at any point"
        if any(test.sampled_points for test in self._tests):
            sentence += ", in a sample of the outcomes"
        return self.account.qualify(sentence)

    def _list_undecided_parts(self) -> Iterator[Notice]:
        for test, trial in self._list_failures():
            if test.doubt:
                yield Notice.of_undecided(test.fault, f"after {_name_fault(test, trial)}, {test.doubt}")

    def _list_doubt_notices(self) -> list[Notice]:
        if self.verdict is Verdict.VIOLATED:  # what was not tested does not affect it
            doubts = (doubt for doubt in self.account.untested if doubt.name == CHANGED_FOLDER)
            return Account(untested=tuple(doubts)).list_notices()
        return self.account.list_notices()

    def report(self) -> Report:
        """Return the content of the report."""
        failures = self._list_failures()
        if not failures:
            facts = [*self.account.describe(), *self._describe_rest(), *self._describe_notices()]
            return Report(self.sentence(), self.verdict, [Facts(facts)])
        test, trial = failures[0]
        cause = test.doubt or advise(test.fault, trial, self._folder)
        facts = [*self._describe_failure(test, trial), *self._describe_other_faults(test, cause)]
        facts += [Fact(title, text, "note") for title, text in self.account.rows() if title == "left out"]
        facts += describe_notices(self.list_notices())  # no option accepts a failure, so there is no advice
        blocks: list[Block] = [Preformatted(list(_format_operations(test, trial))), Facts(facts)]
        return Report(self.sentence(), self.verdict, blocks)

    def _describe_notices(self) -> list[Fact]:
        if self.stop or self._count_untried():  # no option accepts an incomplete test, so there is no advice
            return describe_notices(self.list_notices(), headline=self.sentence())
        return super()._describe_notices()

    def _describe_rest(self) -> Iterator[Fact]:
        count, seconds = self._count_untried(), self._estimate_rest()
        if not count or seconds is None:
            return
        yield Fact("untried", f"{plural(count, 'point')}, which would take about {format_duration(seconds)}")
        option = format_option("checkpoint", str(self.checkpoint or "DIR"))
        if self.checkpoint:
            yield Fact("", f"to continue, run it again with {option}", "note")
        else:
            yield Fact("", f"with {option}, a later run continues where this one ends", "note")

    def _describe_failure(self, test: FaultTest, trial: Trial) -> Iterator[Fact]:
        yield Fact("damage", join_first(describe_damage(trial, self._folder)) or "the folder is unchanged")
        if not test.doubt:
            yield Fact("cause", advise(test.fault, trial, self._folder))
        if not trial.answer.has_passed:
            status = trial.answer.exit_status
            ending = "does not end" if status is None else f"exits with {status}"
            yield Fact("check", f"{shorten(' '.join(self._check.split()), _MAX_WIDTH // 2)} {ending}")
            yield from (Fact("", line, "note") for line in list_last_lines(trial.answer.output))
        if self.into:
            yield Fact("kept in", shlex.quote(str(self.into / test.fault)))

    def _describe_other_faults(self, shown: FaultTest, cause: str) -> Iterator[Fact]:
        causes = {cause}
        for test in (one for one in self._tests if one.points):
            if not test.failure:
                text = f"passes at {plural(len(test.tried), 'point')}" if test.tried else "was not tried"
                yield Fact(test.fault, text, "note")
            elif test is not shown:
                cause = test.doubt or advise(test.fault, test.failure, self._folder)
                outcome = "is undecided" if test.doubt else "fails too"
                place = f"at operation {test.failure.point.operation + 1}"
                yield Fact(test.fault, f"{outcome} {place}" + ("" if cause in causes else f": {cause}"))
                causes.add(cause)

    def to_html(self) -> str:
        """Return the report as a self-contained HTML page."""
        return render_page(self.report(), __package__)

    def to_junit(self) -> str:
        """Return a JUnit XML report with a test case for each fault, and one for the whole."""
        from dscheck.common.report.junit import list_case_facts, render_suite  # seldom needed

        kind = "failure" if self.verdict is Verdict.VIOLATED else "error"
        problem = None if self else (kind, self.sentence())
        whole = Check("keeps its files intact", problem, list_case_facts(self, self.account.describe()))
        checks = [whole, *map(self._build_check, self._tests)]
        return render_suite(self.report(), checks, Path(self.command[0]).name, self.seconds)

    def _build_check(self, test: FaultTest) -> Check:
        if test.failure:
            fault, report = _name_fault(test, test.failure), replace(self, _tests=[test]).report()
            if test.doubt:
                return Check(test.fault, ("error", f"after {fault}, {test.doubt}"), report=report)
            return Check(test.fault, ("failure", f"the check fails after {fault}"), report=report)
        if len(test.tried) < test.points:
            return Check(
                test.fault, ("error", f"only {len(test.tried):,} of {test.points:,} points were tried")
            )
        return Check(test.fault)

    def save(self, into: Path | None = None) -> CrashTest:
        """Keep the damaged folder of each failure, and return the result that says where.

        Args:
            into: a new folder. By default it is the first free one of `crash-1`, `crash-2`, ...
        """
        failures = self._list_failures()
        if not failures:
            return self
        is_inside = Path.cwd().is_relative_to(self._folder.path)
        default = Path(gettempdir(), "dscheck-crash") if is_inside else Path("crash")
        with create_folder(into or default, numbered=into is None) as path:
            try:
                for test, trial in failures:
                    trial.state.entries.write_to(path / test.fault)
                    if trial.state.output:
                        (path / f"{test.fault}-output.txt").write_bytes(trial.state.output)
                mask_folder(path)
            except OSError as error:
                raise DscheckError(f"cannot write to {path}: {error.strerror}") from error
        return replace(self, into=path)

    def to_json(self) -> dict[str, Any]:
        """Return the result as plain data for `json.dump`; see docs/reference/json.md#crash."""
        return {
            **CRASH.header(self.verdict, self.list_notices()),
            "sentence": self.sentence(),
            "command": list(self.command),
            "check": self._check,
            "folder": str(self._folder.path),
            "operations": list(map(str, self._operations)),
            "seconds": self.seconds,
            "stop": self.stop,
            "seconds_for_rest": self._estimate_rest(),
            "faults": [
                {
                    "fault": test.fault,
                    "points": test.points,
                    "tried": len(test.tried),
                    "failure": self._failure_to_json(test, test.failure) if test.failure else None,
                }
                for test in self._tests
            ],
            "account": self.account.to_json(),
        }

    def _failure_to_json(self, test: FaultTest, trial: Trial) -> dict[str, Any]:
        return {
            "operation": trial.point.operation + 1,
            "is_before": trial.point.is_before,
            "operations": list(map(str, trial.operations)),
            "damage": describe_damage(trial, self._folder),
            "cause": "" if test.doubt else advise(test.fault, trial, self._folder),
            "doubt": test.doubt,
            "output": trial.state.output.decode(errors="replace"),
            "status": trial.state.exit_status,
            "check_output": trial.answer.output,
            "check_status": trial.answer.exit_status,
            "kept_in": str(self.into / test.fault) if self.into else None,
        }


def list_last_lines(output: str) -> list[str]:
    lines = [line.rstrip() for line in output.splitlines() if line.strip()]
    return [shorten(line, _MAX_WIDTH) for line in lines[-_OUTPUT_LINES:]]


def _name_fault(test: FaultTest, trial: Trial) -> str:
    return f"{_NOUNS[test.fault]} at operation {trial.point.operation + 1}"


def _format_operations(test: FaultTest, trial: Trial) -> Iterator[Line]:
    """Yield the operations around the point. Those that the fault has prevented are dimmed."""
    operations = trial.operations
    position = trial.point.operation + (0 if trial.point.is_before else 1)
    start, end = max(0, position - _OPERATIONS_BEFORE), min(len(operations), position + _OPERATIONS_AFTER)
    width = len(str(end))
    margin = " " * (width + 4)
    if start:
        yield Line("note", f"{margin}({plural(start, 'earlier operation')})")
    for index in range(start, position):
        yield Line("plain", f"  {index + 1:{width}}  {operations[index]}")
    yield Line("bad", f"{margin}-- {_EVENTS[test.fault]} --")
    for index in range(position, end):
        yield Line(
            "plain" if test.fault in (DISK_FULL, SYNC_ERROR) else "gone",
            f"  {index + 1:{width}}  {operations[index]}",
        )
    if end < len(operations):
        yield Line("note", f"{margin}({plural(len(operations) - end, 'later operation')})")
