"""Adds up the runs of a simulation, and decides whether they tested enough for it to hold.

Take 100 runs with `--fault kill`, of which none failed. The verdict is still undecided if:

    * one run was undecided, since a system that does not recover may have a bug;
    * no run passed, as when all were vacuous;
    * some function, such as `cas`, never succeeded in a run that passed;
    * `kill` never struck in a run that passed;
    * an assertion was reached in no run that passed.

A run whose doubts the user accepts has passed, and the account lists them.
"""

import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Final, Literal

from dscheck.common.account import Account, Doubt, Exercise, Omission
from dscheck.common.errors import DscheckError
from dscheck.common.formatting import format_duration, join_first, plural
from dscheck.common.option_names import format_option
from dscheck.harness.account import (
    NO_FINAL_READ,
    doubt_fault,
    doubt_function,
    explain_failed_step,
    find_few_writes,
)
from dscheck.harness.plan import SECOND, get_fault_kind
from dscheck.recording.systems.direct_access import doubt_access
from dscheck.simulation.drawing.points.coverage import Coverage
from dscheck.simulation.execution.workloads import WORKLOADS, WorkloadFactory
from dscheck.simulation.machines.machine import ROUTE_PREFIX, Caveats, Host
from dscheck.simulation.machines.restrictions import explain
from dscheck.simulation.search.differences import Difference
from dscheck.simulation.search.failure_doubts import describe_denials
from dscheck.simulation.search.series import Parent
from dscheck.simulation.search.statistics import Statistics
from dscheck.simulation.search.trial import Runner, Status, Trial
from dscheck.simulation.settings import DISK_ERROR, NETWORK_FAULTS
from dscheck.simulation.trace import Run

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
    """The assumptions and omissions of its check, and the doubts that no other run can remove."""
    given_up_levels: tuple[str, ...] = ()
    simulated_time: int = 0
    repeats: bool | None = None
    """Whether a second run of this seed was identical; None if the seed was run only once."""
    difference: Difference | None = None
    run: Run | None = None
    """A run is large, so this is None unless the report may show it."""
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
        return cls(
            seed=trial.run.plan.seed,
            status=trial.status,
            doubt=trial.doubt,
            statistics=Statistics.measure(trial, workload),
            coverage=Coverage.of(trial.run),
            caveats=trial.run.caveats,
            remarks=trial.build_remarks(),
            given_up_levels=() if verification is None else verification.given_up_levels,
            simulated_time=trial.run.simulated_time,
            run=trial.run,
            host_files=frozenset(file.path for file in trial.run.host_files),
        )


class Tally:
    """Takes summaries in the order of their seeds, up to the first failure.

    `acceptance` has the doubts that the user accepts, with which even a vacuous run counts as passed. The
    dicts below are by seed. The search fills `unfinished` itself, and those runs are not in `total`.
    """

    def __init__(self, acceptance: Account | None = None) -> None:
        self._acceptance = acceptance or Account()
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
        """The coverage of the runs that passed."""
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
        self._doubts: dict[str, Doubt] = {}
        self._omissions: dict[str, Omission] = {}
        """By name, the first of the doubts and omissions of single runs."""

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
        is_accepted = summary.doubt is not None and self._acceptance.accepts(summary.doubt.name)
        has_passed = status == "passed" or (status == "vacuous" and is_accepted)
        if has_passed or status == "undecided":
            for doubt in summary.remarks.untested:
                self._doubts.setdefault(doubt.name, doubt_run(summary.seed, doubt))
        (self._counted if has_passed or status == "failed" else self._uncounted).update(summary.statistics)
        self._assumptions.update(dict.fromkeys(summary.remarks.assumptions))
        if has_passed:
            self.passed += 1
            self.coverage.update(summary.coverage)
            self.given_up_levels.update(summary.given_up_levels)
            for one in summary.remarks.left_out:
                self._omissions.setdefault(one.name, replace(one, what=f"in run {summary.seed}, {one.what}"))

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
        return self._acceptance + Account(
            exercised=(runs, *repetitions, *self.statistics.list_exercises()) if self.total else (),
            left_out=(*self._list_uncounted_runs(), *self._list_omissions(runner)),
            assumptions=(
                *_list_assumptions(runner, self.caveats),
                *self._describe_irregularities(),
                *self._assumptions,
            ),
            untested=tuple(self._list_doubts(runner)),
        )

    def _list_uncounted_runs(self) -> Iterator[Omission]:
        """Yield the groups of runs that do not count.

        They are `ignored`, so that not even `--strict` makes them a doubt. Vacuous runs are listed only if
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
        vacuous = {seed: one for seed, one in self.vacuous.items() if not self._acceptance.accepts(one.name)}
        if vacuous and self.passed:
            seed, doubt = next(iter(vacuous.items()))
            what = f"{plural(len(vacuous), 'run')} that tested too little"
            yield Omission(what, len(vacuous), f"run {seed}: {doubt.reason}", ignored=True)
        if self.undecided:
            seed, doubt = next(iter(self.undecided.items()))
            # Without a failure, the reason is the verdict's, and the report begins with it.
            reason = f"undecided: in run {seed}, {doubt}" if self.has_failure else "undecided"
            yield Omission(_name_runs(list(self.undecided)), len(self.undecided), reason, ignored=True)

    def _list_omissions(self, runner: Runner) -> Iterator[Omission]:
        """Yield what the runs could not try. A program that has passed has done without it."""
        yield from runner.setup.list_unused_input(runner.host)
        if self.has_failure:
            return
        yield from self._omissions.values()
        if count := len(self.caveats.denials):
            yield Omission("some system calls", count, describe_denials(self.caveats), name="denied-calls")
        if count := len(self.caveats.outside_files):
            reason = runner.host.describe_outside_files(self.caveats.outside_files)
            yield Omission("some writes", count, reason, name="outside-writes")

    def _list_doubts(self, runner: Runner) -> Iterator[Doubt]:
        """Yield the reasons why the runs cannot show that the program is correct.

        A failure decides the verdict, and so needs none. Nor do runs that were all cut short: the caller then
        reports the reason of the first one.
        """
        if self.has_failure:
            return
        # Even one run that does not recover may show a bug.
        doubts = dict(self._doubts)
        if self.total > len(self.undecided):
            for seed, doubt in self.undecided.items():
                doubts.setdefault(doubt.name, doubt_run(seed, doubt))
        yield from doubts.values()
        if self.total == len(self.undecided):
            return
        # No run was a real test that passed.
        if self.total == len(self.vacuous) + len(self.too_large) + len(self.undecided):
            yield next(iter((self.vacuous or self.too_large).values()))
        if self.passed:  # otherwise these doubts would only repeat that
            yield from self._find_untested(runner)

    def _find_untested(self, runner: Runner) -> Iterator[Doubt]:
        """Yield what the runs that passed have left untested, taken together."""
        # Every function that any run called must have succeeded in a run that counts.
        for name in sorted({*self._counted.outcomes, *self._uncounted.outcomes}):
            if not self._counted.outcomes.get(name, {"ok": 0})["ok"]:
                yield doubt_function(name, f"no {name} succeeded in a run that passed", "see the nodes' logs")
        faults, workload = runner.setup.settings.faults, runner.setup.workload
        yield from (self._explain_untested_fault(name) for name in faults if not self._counted.struck[name])
        yield from self._counted.assertions.find_unreached()
        yield from find_few_writes(self._counted.outcomes)
        # A built-in workload without a final read stores nothing.
        if faults and not workload.has_final_read and workload.source not in WORKLOADS:
            yield NO_FINAL_READ
        yield from _doubt_caveats(self.caveats, faults)

    def _explain_untested_fault(self, name: str) -> Doubt:
        if self._uncounted.struck[name]:
            reason = f"no run passed in which the fault {name} took effect"
            return doubt_fault(name, reason, "see the nodes' logs")
        if error := self._counted.errors.get(name):
            return explain_failed_step(name, error)
        remedy = f"raise {format_option('runs')}"
        if not self._counted.injected[name]:
            return doubt_fault(name, f"the fault {name} was never injected", remedy)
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
        return doubt_fault(name, f"the fault {name} never took effect", remedy)

    def _describe_irregularities(self) -> Iterator[str]:
        """Yield the reasons why a replay may differ. They make no run a weaker test."""
        if self.differing:
            yield f"of {plural(self.repeated, 'seed')} run twice, {_name_runs(self.differing)} did not repeat"
        if self.caveats.system_calls:
            yield f"these system calls are not simulated: {', '.join(sorted(self.caveats.system_calls))}"
        if self.caveats.was_preempted:
            yield "a thread made no system call for so long that it was preempted, so its run may not repeat"


def doubt_run(seed: int, doubt: Doubt) -> Doubt:
    return Doubt(f"in run {seed}, {doubt.reason}", doubt.remedy, name=doubt.name)


def _name_runs(seeds: list[int]) -> str:
    return f"{'run' if len(seeds) == 1 else 'runs'} {join_first(list(map(str, seeds)), 5)}"


def list_limits_of_pass(runner: Runner) -> Iterator[str]:
    """Yield the assumptions that can hide a failure, but cannot cause one."""
    if runner.host.is_virtual:
        yield "threads switch only at system calls"
        if "power" in map(get_fault_kind, runner.setup.settings.faults):
            yield "under power, the creations, renames and deletions of files become durable in order"


def _list_assumptions(runner: Runner, caveats: Caveats) -> Iterator[str]:
    yield from list_limits_of_pass(runner)
    yield from _describe_routes(caveats.withheld)
    if not runner.host.is_isolated:
        yield "the nodes share no sockets or shared memory (they were not isolated)"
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


def _doubt_caveats(caveats: Caveats, faults: Iterable[str]) -> Iterator[Doubt]:
    """Yield the reasons why the faults did less damage than real ones might."""
    if caveats.syncs and "power" in map(get_fault_kind, faults):
        ways = ", ".join(sorted(caveats.syncs))
        reason = f"these ways of syncing are not modelled, so power loses no data after them: {ways}"
        yield Doubt(reason, "configure the program to use fsync or fdatasync", name="unmodelled-sync")
    for reason in sorted(set(caveats.spared_files.values())):
        files = sorted(name for name, own_reason in caveats.spared_files.items() if own_reason == reason)
        text = f"a real disk might have lost more of {join_first(files, _NAMED_FILES)}: {reason}"
        yield Doubt(text, name="spared-files")
    if caveats.direct_accesses:
        yield doubt_access(min(caveats.direct_accesses), is_simulated=True)
