"""The result of `simulate`, and its report as text, HTML, JSON and JUnit XML.

The report has five parts:

1. a sentence, such as "run 17 is not linearizable; 103 steps shrunk to 2, and it repeats exactly";
2. the reason: the doubts, the anomaly, or the log of a node;
3. the steps of the run that failed, or the faults of one that is undecided;
4. facts: the faults that the failure needs, and the account. With `verbose`, statistics and limits follow;
5. what to do next, such as the command for a replay. The page also has a sequence diagram.
"""

import shlex
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any, Final

from dscheck.common.account import Account, Doubt
from dscheck.common.errors import DscheckError
from dscheck.common.formatting import format_duration, format_size, plural
from dscheck.common.limits import STOP_REASONS
from dscheck.common.notices import Notice
from dscheck.common.option_names import current_formatter, format_keyword, format_option
from dscheck.common.outcome import Outcome
from dscheck.common.report.text import render_lines
from dscheck.common.report.tree import Block, Check, Fact, Facts, Figure, Report, Section
from dscheck.common.stored import SIMULATION
from dscheck.common.text import Line
from dscheck.common.verdict import Verdict
from dscheck.consistency.level_result import format_given_up
from dscheck.harness.plan import SECOND
from dscheck.recording.systems.direct_access import doubt_access
from dscheck.simulation.drawing.points.coverage import Coverage
from dscheck.simulation.machines.machine import ROUTE_PREFIX, Caveats
from dscheck.simulation.search.continuation import Continuation
from dscheck.simulation.search.differences import Difference
from dscheck.simulation.search.failed_run import (
    FailedRun,
    explain_failure,
    list_fault_facts,
    list_restarted_files,
    quote_positions,
    quote_unrecovered_nodes,
    tabulate_steps,
)
from dscheck.simulation.search.statistics import Statistics
from dscheck.simulation.search.tally import Tally, doubt_run, list_limits_of_pass
from dscheck.simulation.search.trial import CHECK_SECONDS, Runner, Setup, Trial

_REPEAT_PHRASES: Final = {
    True: "it repeats exactly",
    False: "it does not repeat exactly",
    None: "it was not run again",
}
_USUALLY_WITHHELD: Final = frozenset({"rseq", "epoll on /proc"})
"""The features that glibc and Go's runtime try to use in every program, and do without."""


@dataclass(frozen=True, kw_only=True, repr=False)
class Simulation(Outcome):
    """The outcome of `simulate`. It is true if there was no violation, and the runs tested something."""

    runs: int
    """The number of runs that passed."""
    failure: FailedRun | None
    """The failed run with the lowest seed: its `seed`, shrunk `plan`, `needed_faults` and `verification`."""
    undecided: Mapping[int, str]
    """By seed, why a run neither passed nor failed: it reached a limit, or has a doubt."""
    given_up_levels: tuple[str, ...] = ()
    """The levels that a limit left undecided in a run that passed without them."""
    repeated: int
    """The number of seeds that were run twice, as a test that runs repeat exactly."""
    differing: tuple[int, ...]
    """The repeated seeds that did not repeat exactly."""
    difference: Difference | None = None
    """If two runs of a plan differed, the first system call, message or line that did."""
    real_time_reason: str
    """Why the runs were in real time; empty if time was simulated."""
    account: Account
    caveats: Caveats
    """What the program did that the simulation does not cover, such as unknown system calls."""
    statistics: Statistics
    simulated_seconds: float
    """Summed over the seeds, including unfinished ones, but without second runs and shrinking."""
    seconds: float
    stop: str = ""
    """`time` or `interrupted`, if that ended the work early."""
    folder: Path | None = None
    """Where a run was saved."""
    _coverage: Coverage = field(default_factory=Coverage)
    _continuation: Continuation = field(default_factory=Continuation)
    _limits_of_pass: tuple[str, ...] = ()
    _notes: tuple[str, ...] = ()
    """Remarks on shrinking and saving."""
    _setup: Setup
    _example: Trial | None
    """The run that the page and the folder show."""
    _undecided_doubt: Doubt | None = None
    """Why the first undecided run is undecided, with the remedy."""

    @property
    def verdict(self) -> Verdict:
        if self.failure:
            return Verdict.UNDECIDED if self.account.doubts else Verdict.VIOLATED
        return self.account.verdict(complete=self.runs > 0 and not self.stop)

    def sentence(self) -> str:
        if failure := self.failure:
            if self.verdict is Verdict.UNDECIDED:
                return f"run {failure.seed} {qualify_failure(failure.phrase)}"
            size = plural(failure.original_steps, "step")
            if len(failure.plan.steps) < failure.original_steps:
                size += f" shrunk to {len(failure.plan.steps):,}"
            repeats = (
                "runs in real time do not repeat"
                if self.real_time_reason
                else _REPEAT_PHRASES[failure.repeats]
            )
            return f"run {failure.seed} {failure.phrase}; {size}, and {repeats}"
        passed = f"no violation in {plural(self.runs, 'run')}"
        given_up = format_given_up(self.given_up_levels)
        if self.verdict is Verdict.HOLDS:
            passed = self.account.qualify(passed) + given_up
            return f"{passed}; {len(self.undecided):,} more undecided" if self.undecided else passed
        if self.stop:
            return f"the simulation is undecided{given_up}: {STOP_REASONS[self.stop]}, with {passed}"
        doubt = self._headline_doubt
        return f"the simulation is undecided{given_up}: {doubt.reason if doubt else self.account.obstacle}"

    @property
    def _headline_doubt(self) -> Doubt | None:
        """The doubt whose reason is in the `sentence` of a result without a failure."""
        if self.verdict is Verdict.HOLDS or self.stop:
            return None
        # If no run passed, the first undecided one gives the reason. Otherwise the account does.
        if self._undecided_doubt and not self.runs:
            return self._undecided_doubt
        return next(iter(self.account.open_doubts), None)

    def _list_undecided_parts(self) -> Iterator[Notice]:
        for seed, reason in self.undecided.items():
            yield Notice.of_undecided(f"run {seed}", reason)
        for level in self.given_up_levels:
            yield Notice.of_undecided(level, "it was given up at a limit")

    def report(self, *, verbose: bool = False) -> Report:
        """Return the verdict, the evidence, the account and the next command.

        `verbose` adds a failed run's other steps and anomalies, all counts and assumptions, and the limits.
        """
        blocks = [
            Facts(list(self._list_doubts())),
            *self._explain_example(verbose=verbose),
            *self._tabulate_steps(verbose=verbose),
            Facts([*self._list_facts(verbose=verbose), *self._list_notes()]),
            Facts(list(self._list_next_steps())),
            *([] if verbose else [Figure(self._draw_details)]),
            Figure(self._draw_example),
        ]
        return Report(self.sentence(), self.verdict, blocks)

    def lines(self, *, verbose: bool = False) -> Iterator[Line]:
        """Yield the report for a terminal; see `report`."""
        return render_lines(self.report(verbose=verbose))

    def _list_doubts(self) -> Iterator[Fact]:
        if self.failure:  # no option accepts a doubt about a failure, so the advice on that is left out
            yield from (Fact("doubt", str(doubt), "warning") for doubt in self.account.doubts)
            return
        headline = self._headline_doubt
        of_run = self._undecided_doubt and doubt_run(min(self.undecided), self._undecided_doubt)
        # The headline has the first undecided run's doubt without the seed, if no run passed.
        repeated = [headline] if headline else []
        if of_run and headline == self._undecided_doubt:
            repeated.append(of_run)
        rows = list(self.account.doubt_rows(without=repeated))
        if of_run and of_run not in (*repeated, *self.account.doubts):
            rows.insert(0, ("doubt", str(of_run)))
        if headline and headline.remedy:  # only that is new
            rows.insert(0, ("remedy", headline.remedy))
        yield from (Fact(title, text, "warning") for title, text in rows)

    def _explain_example(self, *, verbose: bool) -> Iterator[Block]:
        if self._example and self.failure:
            yield from explain_failure(self._example, self._setup.workload, verbose=verbose)
            yield from quote_positions(self._example)
        elif self._example:
            yield from quote_unrecovered_nodes(self._example.run)

    def _tabulate_steps(self, *, verbose: bool) -> Iterator[Block]:
        if self._example and (self.failure or self._example.run.recovery_doubts):
            yield from tabulate_steps(self._example, verbose=verbose)

    def _list_faults(self) -> Iterator[Fact]:
        if self.failure:
            yield from list_fault_facts(self.failure)

    def _list_facts(self, *, verbose: bool) -> Iterator[Fact]:
        yield from self._list_faults()
        yield from self._setup.list_facts()
        account = self.account if verbose else self._shorten_account()
        if self and not verbose:
            yield Fact("checked", ", ".join([plural(self.runs, "run"), *self.statistics.summarise()]), "note")
        if not self.failure:
            yield from self._coverage.list_facts(verbose=verbose)
            yield from self._continuation.list_facts(has_untried=bool(self._coverage.list_untried()))
        yield from (Fact(title, text, "note") for title, text in account.rows())
        if self._shows_errors and not verbose:
            yield from self._list_errors()
        if self.statistics.skipped_calls and (verbose or self.statistics.has_missed_rate):
            yield self.statistics.describe_rate(self._setup.describe_clients())
        if verbose:
            yield from self._list_details()
        elif self.failure and self.failure.run.failure:  # an absent feature may be why the node failed
            yield from _describe_withheld(self.failure.run.caveats.withheld - _USUALLY_WITHHELD)
        simulated, real = format_duration(self.simulated_seconds), format_duration(self.seconds)
        if self.real_time_reason:
            time = f"{real} in real time, so runs do not repeat"
        elif self.failure:
            time = f"{simulated} simulated up to the failure; {real} of real time, with any shrinking"
        else:
            time = f"{simulated} simulated in {real}"
        if verbose or not self.failure:
            yield Fact("time", time, "note")

    def _list_notes(self) -> Iterator[Fact]:
        yield from (Fact("note", text, "warning") for text in self._notes)
        if self.failure and (accesses := self.caveats.direct_accesses):  # it may explain the failure
            yield Fact("note", str(doubt_access(min(accesses), is_simulated=True)), "warning")
        if self.difference:
            yield from self.difference.list_facts()

    def _shorten_account(self) -> Account:
        """Return only what limits the verdict. If that is undecided, any count may show why."""
        if self.verdict is Verdict.UNDECIDED or self._example is None:
            return self.account
        needless = self._limits_of_pass if self.failure else (self._example.run.settling_assumption,)
        assumptions = tuple(text for text in self.account.assumptions if text not in needless)
        return replace(self.account, exercised=(), assumptions=assumptions)

    @property
    def _shows_errors(self) -> bool:
        """Faults make calls fail, so a pass shows their errors only if it has a doubt, or had no fault."""
        return not self or bool(self.account.doubts) or not self._setup.settings.faults

    def _list_errors(self) -> Iterator[Fact]:
        """Yield the clients' last errors. Those of the run that the report shows take precedence."""
        errors = {} if self.failure else dict(self.statistics.call_errors)
        errors.update(self._example.run.errors if self._example else {})
        for error in sorted(set(errors.values())):
            kinds = ", ".join(sorted(kind for kind in errors if errors[kind] == error))
            yield Fact("last error", f"{kinds}: {error}", "note")

    def _list_details(self) -> Iterator[Fact]:
        """Yield the facts that the default report leaves out."""
        yield from self._list_errors()
        yield from _describe_withheld(self.caveats.withheld)
        yield from self.statistics.list_facts()
        settings = self._setup.settings
        limits = (
            f"{plural(settings.message_limit, 'message')}, {format_size(settings.output_limit)} of output"
        )
        times = f"{self._setup.run_seconds:.0f} s of real time, and {CHECK_SECONDS:g} s of work to check it"
        # `drawn` names the settings that vary between runs. The limits vary with these two.
        run = "a run of the usual size" if {"duration", "rate"}.intersection(settings.drawn) else "each run"
        yield Fact("limits", f"for {run}, {limits}, {times}", "note")

    def _draw_details(self) -> str:
        from dscheck.common.report.html import render_block  # seldom needed

        steps = list(self._tabulate_steps(verbose=True))
        more_steps = steps if steps != list(self._tabulate_steps(verbose=False)) else []
        content = "".join(map(render_block, [Facts(list(self._list_details())), *more_steps]))
        summary = "Details, with more steps" if more_steps else "Details"
        return f"<details><summary>{summary}</summary>{content}</details>"

    def _list_next_steps(self) -> Iterator[Fact]:
        if self.undecided and (self.failure or not self.folder):
            seed, is_python = min(self.undecided), current_formatter() is format_keyword
            options = f"seed={seed}, runs=1, into=FOLDER" if is_python else f"--seed {seed} --runs 1"
            yield Fact("undecided", f"to save such a run for a replay, simulate with {options}")
        if self.folder and self._example:
            run = self._example.run
            content = "logs and files" if any(run.files.values()) else "logs"
            yield Fact("saved", f"run {run.plan.seed} with its {content}; see {self.folder / 'page.html'}")
            if self.failure:
                yield from list_restarted_files(run, self.folder)
            yield Fact("replay", f"dscheck replay {shlex.quote(str(self.folder))}")
        elif self._example and not self and not self.stop:
            yield Fact(
                "logs", f"to save the run with its logs, use {format_option('into', 'FOLDER')}", "note"
            )

    def _draw_example(self) -> str:
        from dscheck.common.report.html import render_block  # seldom needed
        from dscheck.simulation.verdict.diagram import draw_sequence_diagram

        if (trial := self._example) is None:
            return ""
        diagram = Figure(lambda: draw_sequence_diagram(trial.run, trial.check.verification))
        return render_block(Section(f"Sequence diagram of run {trial.run.plan.seed}", [diagram]))

    def to_html(self) -> str:
        from dscheck.common.report.html import render_page  # seldom needed

        return render_page(self.report(), "dscheck.consistency.reports")

    def to_json(self) -> dict[str, Any]:
        """Return the result as plain data for `json.dump`; see docs/reference/json.md#simulate."""
        return {
            **SIMULATION.header(self.verdict, self.list_notices()),
            "sentence": self.sentence(),
            "workload": self._setup.workload.name,
            "command": list(self._setup.program.command),
            "consistency": list(self._setup.consistency),
            "given_up": list(self.given_up_levels),
            "settings": self._setup.settings.to_json(),
            "runs": self.runs,
            "failure": self.failure.to_json() if self.failure else None,
            "undecided": [{"seed": seed, "reason": reason} for seed, reason in self.undecided.items()],
            "repeated": self.repeated,
            "differing": list(self.differing),
            "difference": self.difference.to_json() if self.difference else None,
            "real_time_reason": self.real_time_reason or None,
            "stop": self.stop or None,
            "account": self.account.to_json(),
            **self._coverage.to_json(),
            **self._continuation.to_json(),
            "caveats": {
                "system_calls": sorted(self.caveats.system_calls),
                "syncs": sorted(self.caveats.syncs),
                "outside_files": sorted(self.caveats.outside_files),
                "denials": sorted(self.caveats.denials),
                "withheld": sorted(self.caveats.withheld),
                "spared_files": dict(sorted(self.caveats.spared_files.items())),
                "was_preempted": self.caveats.was_preempted,
            },
            **self.statistics.to_json(),
            "folder": str(self.folder) if self.folder else None,
            "simulated_seconds": round(self.simulated_seconds, 3),
            "seconds": round(self.seconds, 3),
        }


def build_result(runner: Runner, tally: Tally, example: Trial | None, seconds: float) -> Simulation:
    """Return the result of the runs in the tally. `example` is the one to show: the failure, if any."""
    account, failure = tally.build_account(runner), None
    if example and example.has_failed:
        run, check = example.run, example.check
        failure = FailedRun(
            run=run, phrase=check.phrase, verification=check.verification, original_steps=len(run.plan.steps)
        )
        # What other runs left untested does not weaken a violation. Only a doubt about this run does.
        doubts = (example.failure_doubt,) if example.failure_doubt else ()
        account = replace(account, untested=doubts, accepted=(), declared=(), allow_vacuous=False)
        account += Account(assumptions=run.account.assumptions)  # the tally has not seen a shrunk run
    elif tally.has_failure:  # a worker found the example to fail, and the second check here did not
        raise DscheckError("two checks of the same history disagree: a specification must be deterministic")
    unfinished_time = 0 if failure else sum(tally.unfinished.values())
    return Simulation(
        runs=tally.passed,
        failure=failure,
        undecided={seed: doubt.reason for seed, doubt in tally.undecided.items()},
        given_up_levels=() if failure else tuple(sorted(tally.given_up_levels)),
        repeated=tally.repeated,
        differing=tuple(tally.differing),
        difference=tally.difference,
        real_time_reason=runner.real_time_reason,
        account=account,
        caveats=tally.caveats,
        statistics=tally.statistics,
        simulated_seconds=(tally.simulated_time + unfinished_time) / SECOND,
        seconds=seconds,
        _coverage=tally.coverage,
        _limits_of_pass=tuple(list_limits_of_pass(runner)),
        _setup=runner.setup,
        _example=example,
        _undecided_doubt=next(iter(tally.undecided.values()), None),
    )


def _describe_withheld(withheld: set[str]) -> Iterator[Fact]:
    """Yield the row on absent features. Unreachable addresses are among the account's assumptions."""
    if features := sorted(entry for entry in withheld if not entry.startswith(ROUTE_PREFIX)):
        yield Fact("withheld", f"the simulated kernel does not offer {', '.join(features)}", "note")


def qualify_failure(phrase: str) -> str:
    """Return the phrase for a failure that may be caused by the simulation, and not by the program."""
    return f"is undecided: it {phrase}, but the simulation may be the cause"


def render_junit(simulation: Simulation) -> str:
    """Return a suite with one test case, and another for each level that was given up."""
    from dscheck.common.report.junit import list_case_facts, render_suite  # seldom needed

    kind = "failure" if simulation.verdict is Verdict.VIOLATED else "error"
    problem = None if simulation else (kind, simulation.sentence())
    check = Check("no violation", problem, list_case_facts(simulation, simulation._list_facts(verbose=True)))
    kind = "skipped" if simulation else "error"
    checks = [check, *(Check(level, (kind, f"{level} was given up")) for level in simulation.given_up_levels)]
    return render_suite(simulation.report(), checks, simulation._setup.workload.name, simulation.seconds)
