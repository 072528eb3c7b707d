"""Adds up the runs of a simulation, and decides whether they tested enough for it to hold.

Take 100 runs with `--fault kill`, of which none failed. The verdict is still undecided if:

    * one run was undecided, since a system that does not recover may have a bug;
    * no run passed, as when all were vacuous;
    * some function, such as `cas`, never succeeded in a run that passed;
    * `kill` never struck in a run that passed.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final, Literal

from dscheck.common.account import Account, Doubt, Exercise, Omission
from dscheck.common.errors import DscheckError
from dscheck.common.formatting import format_duration, join_first, plural
from dscheck.common.option_names import format_option
from dscheck.harness.account import NO_FINAL_READ, explain_failed_step, warn_of_few_writes
from dscheck.harness.plan import SECOND, get_fault_kind
from dscheck.recording.systems.direct_access import describe_access
from dscheck.simulation.machines.machine import ROUTE_PREFIX, Caveats, Host
from dscheck.simulation.machines.restrictions import explain
from dscheck.simulation.points.coverage import Coverage
from dscheck.simulation.search.differences import Difference
from dscheck.simulation.search.failure_doubts import describe_denials, describe_outside_files
from dscheck.simulation.search.series import Parent
from dscheck.simulation.search.statistics import Statistics
from dscheck.simulation.search.trial import Runner, Status, Trial
from dscheck.simulation.settings import DISK_ERROR, NETWORK_FAULTS
from dscheck.simulation.trace import Run
from dscheck.simulation.workloads import WORKLOADS, WorkloadFactory

_NAMED_FILES: Final = 20
_RESOLVER_FILE: Final = Path("/etc/resolv.conf")


@dataclass(frozen=True, kw_only=True)
class Summary:
    """What a worker reports of one seed."""

    seed: int
    status: Status | Literal["error", "unfinished", "too large"]
    """Besides those of a checked run: `error` if it raised one, `unfinished` if the search's time ended, and
    `too large` if it drew far more calls than usual and then reached a limit."""
    doubt: Doubt | None = None
    """Why it is vacuous, too large or undecided."""
    statistics: Statistics = field(default_factory=Statistics)
    coverage: Coverage = field(default_factory=Coverage)
    caveats: Caveats = field(default_factory=Caveats)
    remarks: Account = field(default_factory=Account)
    """The assumptions and warnings of its check."""
    given_up_levels: tuple[str, ...] = ()
    simulated_time: int = 0
    repeats: bool | None = None
    """Whether a second run of this seed was identical; None if the seed was run only once."""
    difference: Difference | None = None
    run: Run | None = None
    """It is large, so it is None unless the report may show it."""
    error: DscheckError | None = None
    parent: Parent | None = None
    host_files: frozenset[str] = frozenset()
    """The paths that it has read."""

    @property
    def ends_search(self) -> bool:
        return self.status in ("failed", "error", "unfinished")

    @classmethod
    def of(cls, trial: Trial, workload: WorkloadFactory) -> Summary:
        verification = trial.check.verification
        account = trial.run.account if verification is None else verification.account
        return cls(
            seed=trial.run.plan.seed,
            status=trial.status,
            doubt=trial.doubt,
            statistics=Statistics.measure(trial, workload),
            coverage=Coverage.of(trial.run),
            caveats=trial.run.caveats,
            remarks=Account(assumptions=account.assumptions, warnings=account.warnings),
            given_up_levels=() if verification is None else verification.given_up_levels,
            simulated_time=trial.run.simulated_time,
            run=trial.run,
            host_files=frozenset(file.path for file in trial.run.host_files),
        )


class Tally:
    """Takes summaries in the order of their seeds, up to the first failure.

    With `allow_vacuous`, a vacuous run counts as passed. The dicts below are by seed. The search fills
    `unfinished` itself, and those runs are not in `total`.
    """

    def __init__(self, *, allow_vacuous: bool = False) -> None:
        self._allow_vacuous = allow_vacuous
        # `repeated` counts the seeds that were run twice, to test that runs are deterministic.
        self.total = self.passed = self.repeated = self.simulated_time = 0
        self.vacuous: dict[int, Doubt] = {}
        self.undecided: dict[int, Doubt] = {}
        self.too_large: dict[int, Doubt] = {}
        """The runs that drew many calls, and then reached a limit."""
        self.unfinished: dict[int, int] = {}
        """The simulated time of each run that the time limit ended."""
        self.first_seed = 0
        """A lower seed is run only so that later ones can vary it."""
        self.differing: list[int] = []
        """The seeds whose second run differed from the first."""
        self.difference: Difference | None = None
        """Where the two runs of the first of those seeds began to differ."""
        self.caveats = Caveats()
        self.coverage = Coverage()
        """That of the runs that passed."""
        self.given_up_levels: set[str] = set()
        """The levels that were given up in a run that passed."""
        self.has_failure = False
        self.example: Run | None = None
        """The run that the report shows: the failure, or else the first undecided run, or else the first run.
        """
        self._counted = Statistics()
        """The statistics of the runs that passed or failed.

        Only these count as evidence: a fault that struck in an undecided run has not been shown to be
        harmless.
        """
        self._uncounted = Statistics()
        self._assumptions: dict[str, None] = {}
        self._warnings: dict[int, tuple[str, ...]] = {}
        """The warnings from the checks of the runs that passed."""

    def add(self, summary: Summary) -> None:
        status = summary.status
        if self.example is None or status == "failed" or (status == "undecided" and not self.undecided):
            self.example = summary.run or self.example
        self.has_failure |= status == "failed"
        self.total += 1
        self.simulated_time += summary.simulated_time
        self.caveats.update(summary.caveats)
        self.repeated += summary.repeats is not None
        if summary.repeats is False:
            self.differing.append(summary.seed)
            self.difference = self.difference or summary.difference
        if summary.doubt:
            doubts = {"vacuous": self.vacuous, "too large": self.too_large}.get(status, self.undecided)
            doubts[summary.seed] = summary.doubt
        has_passed = status == "passed" or (status == "vacuous" and self._allow_vacuous)
        (self._counted if has_passed or status == "failed" else self._uncounted).update(summary.statistics)
        self._assumptions.update(dict.fromkeys(summary.remarks.assumptions))
        if has_passed:
            self.passed += 1
            self.coverage.update(summary.coverage)
            self.given_up_levels.update(summary.given_up_levels)
            if summary.remarks.warnings:
                self._warnings[summary.seed] = summary.remarks.warnings

    @property
    def statistics(self) -> Statistics:
        """The statistics of the runs that passed or failed or, if there are none, those of the other runs."""
        return self._counted if self.passed or self.has_failure else self._uncounted

    def build_account(self, runner: Runner) -> Account:
        parts = {
            "passed": self.passed,
            "failed": int(self.has_failure),
            "undecided": len(self.undecided),
        }
        runs = Exercise("run", self.total, {name: count for name, count in parts.items() if count})
        identical = {"identical": self.repeated - len(self.differing)}
        repetitions = [Exercise("repetition", self.repeated, identical)] if self.repeated else []
        return Account(
            exercised=(runs, *repetitions, *self.statistics.list_exercises()) if self.total else (),
            left_out=tuple(self._list_omissions()),
            assumptions=(*_list_assumptions(runner, self.caveats), *self._assumptions),
            untested=tuple(self._list_doubts(runner)),
            warnings=(
                *self._list_warnings(runner),
                *_describe_caveats(self.caveats, runner),
            ),
            allow_vacuous=self._allow_vacuous,
        )

    def _list_omissions(self) -> Iterator[Omission]:
        """Yield the groups of runs that do not count, and do not affect the verdict.

        They are `ignored`, so that not even `--strict` makes them undecided. Vacuous runs are listed only if
        some run passed. Otherwise `_list_doubts` reports them.
        """
        if self.unfinished and not self.has_failure:
            seed, time = min(self.unfinished.items())
            count, progress = len(self.unfinished), format_duration(time / SECOND)
            reason = f"the time limit ended run {seed} after {progress} of simulated time"
            if seed < self.first_seed:
                reason += f"; runs before {self.first_seed} are executed only because later ones vary them"
            yield Omission(plural(count, "unfinished run"), count, reason, ignored=True)
        if self.too_large:
            seed, doubt = next(iter(self.too_large.items()))
            count = len(self.too_large)
            what = f"{plural(count, 'run')} with more calls than usual"
            yield Omission(what, count, f"run {seed}: {doubt.reason}", ignored=True)
        if self.vacuous and self.passed and not self._allow_vacuous:
            seed, doubt = next(iter(self.vacuous.items()))
            count = len(self.vacuous)
            what = f"{plural(count, 'run')} that tested too little"
            yield Omission(what, count, f"run {seed}: {doubt.reason}", ignored=True)

    def _list_doubts(self, runner: Runner) -> Iterator[Doubt]:
        """Yield the reasons why the runs cannot show that the program is correct.

        A failure decides the verdict, and so needs none. Nor do runs that were all undecided: the caller then
        reports the reason of the first one.
        """
        if self.has_failure or self.total == len(self.undecided):
            return
        # No run was a real test that passed. The doubts about single functions and faults would only repeat
        # that.
        if self.total == len(self.vacuous) + len(self.too_large) + len(self.undecided):
            yield next(iter((self.vacuous or self.too_large).values()))
            return
        if self.undecided:  # even one run that does not recover may show a bug
            yield doubt_run(*next(iter(self.undecided.items())))
        # Every function that any run called must have succeeded in a run that counts.
        for name in sorted({*self._counted.outcomes, *self._uncounted.outcomes}):
            if not self._counted.outcomes.get(name, {"ok": 0})["ok"]:
                yield Doubt(f"no {name} succeeded in a run that passed", "see the nodes' logs")
        for name in runner.setup.settings.faults:
            if not self._counted.struck[name]:
                yield self._explain_untested_fault(name)

    def _explain_untested_fault(self, name: str) -> Doubt:
        if self._uncounted.struck[name]:
            return Doubt(f"no run passed in which the fault {name} took effect", "see the nodes' logs")
        if error := self._counted.errors.get(name):
            return explain_failed_step(name, error)
        remedy = f"raise {format_option('runs')}"
        if not self._counted.injected[name]:
            return Doubt(f"the fault {name} was never injected", remedy)
        if get_fault_kind(name) in NETWORK_FAULTS:
            remedy += (
                ", or leave it out if the nodes send each other nothing "
                "(faults spare the messages of clients and services)"
            )
        elif get_fault_kind(name) == DISK_ERROR:
            remedy = (
                "it is brief, and needs a write or a sync of a file meanwhile: let the nodes sync each "
                f"write, {remedy}, or leave it out if they store nothing"
            )
        return Doubt(f"the fault {name} never took effect", remedy)

    def _list_warnings(self, runner: Runner) -> Iterator[str]:
        if runner.real_time_reason and not runner.setup.real_time:
            yield f"the runs were in real time, and do not repeat: {runner.real_time_reason}"
        if self.differing:
            yield f"of {plural(self.repeated, 'seed')} run twice, {_name_runs(self.differing)} did not repeat"
        if self.undecided:
            seed, doubt = next(iter(self.undecided.items()))
            # Without a failure, the reason is the verdict's, and the report begins with it.
            reason = f"; in run {seed}, {doubt}" if self.has_failure else ""
            yield f"not counted: {_name_runs(list(self.undecided))}{reason}"
        if self.has_failure:
            return
        yield from self.statistics.assertions.list_warnings()
        yield from warn_of_few_writes(self._counted.outcomes)
        workload = runner.setup.workload
        # The warning advises adding a final read, which only a user's own workload can do.
        if runner.setup.settings.faults and not workload.has_final_read and workload.source not in WORKLOADS:
            yield NO_FINAL_READ
        if self._warnings:
            seed, warnings = next(iter(self._warnings.items()))
            yield from (f"in run {seed}, {warning}" for warning in warnings)
        if len(self._warnings) > 1:
            yield f"there are also warnings in {_name_runs(list(self._warnings)[1:])}"


def doubt_run(seed: int, doubt: Doubt) -> Doubt:
    return Doubt(f"in run {seed}, {doubt.reason}", doubt.remedy)


def _name_runs(seeds: list[int]) -> str:
    return f"{'run' if len(seeds) == 1 else 'runs'} {join_first(list(map(str, seeds)), 5)}"


def list_limits_of_pass(runner: Runner) -> Iterator[str]:
    """Yield the assumptions that can hide a failure, but cannot cause one."""
    if runner.host.is_virtual:
        yield "threads switch only at system calls"
        if "power" in map(get_fault_kind, runner.setup.settings.faults):
            if not runner.setup.settings.rules.journals_names:
                yield "under power, creating, renaming and deleting a file are durable at once"
            else:
                yield "under power, a deletion or any sync makes all earlier creations and renames durable"


def _list_assumptions(runner: Runner, caveats: Caveats) -> Iterator[str]:
    yield from list_limits_of_pass(runner)
    yield from _describe_routes(caveats.withheld)
    if not runner.host.is_isolated:
        yield "the nodes share no files or sockets (they were not isolated)"
    yield from _describe_variation(runner.host)


def _describe_variation(host: Host) -> Iterator[str]:
    """Yield what differs between two runs of a plan on a restricted host, and what gives exact runs."""
    parts = {"addresses": host.layout_failure, "process ids and paths": host.isolation_failure}
    if varying := {name: failure for name, failure in parts.items() if failure}:
        yield f"runs may not repeat exactly, since {', '.join(varying)} vary ({explain(*varying.values())})"


def _describe_routes(withheld: set[str]) -> Iterator[str]:
    if routes := {entry for entry in withheld if entry.startswith(ROUTE_PREFIX)}:
        name_servers = _list_name_servers()
        addresses = [
            f"{address} (the name server, so DNS lookups fail)" if address in name_servers else address
            for address in sorted(route.removeprefix(ROUTE_PREFIX) for route in routes)
        ]
        yield f"addresses outside the simulation are unreachable: {', '.join(addresses)}"


def _list_name_servers() -> list[str]:
    try:
        return re.findall(r"(?m)^nameserver[ \t]+(\S+)", _RESOLVER_FILE.read_text("utf-8", errors="replace"))
    except OSError:
        return []


def _describe_caveats(caveats: Caveats, runner: Runner) -> Iterator[str]:
    if caveats.system_calls:
        yield f"these system calls are not simulated: {', '.join(sorted(caveats.system_calls))}"
    if caveats.syncs:
        ways = ", ".join(sorted(caveats.syncs))
        yield f"these ways of syncing are not modelled, so power loses no data after them: {ways}"
    if caveats.denials:
        yield describe_denials(caveats)
    for reason in sorted(set(caveats.spared_files.values())):
        files = sorted(name for name, own_reason in caveats.spared_files.items() if own_reason == reason)
        yield f"a real disk might have lost more of {join_first(files, _NAMED_FILES)}: {reason}"
    if caveats.direct_accesses:
        yield describe_access(min(caveats.direct_accesses), is_simulated=True)
    if caveats.outside_files:
        yield describe_outside_files(caveats, runner.host)
    if caveats.was_preempted:
        yield "a thread made no system call for so long that it was preempted, so its run may not repeat"
