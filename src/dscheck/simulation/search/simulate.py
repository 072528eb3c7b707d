"""The entry point of simulation: search the seeds, shrink the first failure, and save it.

`search` does the work, also for `record --simulate`. A run in real time cannot be repeated exactly, so its
failure is not shrunk.
"""

import os
import sys
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import nullcontext, suppress
from dataclasses import replace
from functools import partial
from math import inf
from pathlib import Path
from typing import Final

from dscheck.common.account import Account, Omission
from dscheck.common.cluster import Cluster, connected
from dscheck.common.errors import DscheckError
from dscheck.common.formatting import plural
from dscheck.common.interrupts import interruptible
from dscheck.common.launching.access import Paths, Variables, grant
from dscheck.common.limits import STOP_REASONS, Budget, LimitReached, Limits, Progress, enforce_limits
from dscheck.common.option_names import format_option
from dscheck.common.options import OptionError
from dscheck.common.platforms import require_posix
from dscheck.common.resources import default_workers
from dscheck.consistency.work_limit import WorkLimit
from dscheck.harness.plan import Plan
from dscheck.recording.workloads.workload import Workload
from dscheck.simulation.drawing.points.aiming import SERIES, Aiming, list_aimed_digits
from dscheck.simulation.drawing.points.survey import plan_survey, read_survey
from dscheck.simulation.execution.workloads import find_workload
from dscheck.simulation.machines.program import Program
from dscheck.simulation.search.checkpoint import Checkpoint, open_checkpoint
from dscheck.simulation.search.cluster import run_on_cluster
from dscheck.simulation.search.continuation import Continuation
from dscheck.simulation.search.differences import compare_runs
from dscheck.simulation.search.folder import check_new_folder, save_run, saving_failed_start
from dscheck.simulation.search.maelstrom_options import explain_maelstrom_keywords
from dscheck.simulation.search.request import SimulationRequest
from dscheck.simulation.search.result import Simulation, build_result
from dscheck.simulation.search.seeds import Summaries, run_locally, search_seeds
from dscheck.simulation.search.series import Seeds, find_cheap_start
from dscheck.simulation.search.shrinking import Shrinker
from dscheck.simulation.search.starting import StartError, check_process_arguments, require_start
from dscheck.simulation.search.tally import Summary, Tally
from dscheck.simulation.search.trial import Runner, Setup, Trial, open_runner
from dscheck.simulation.settings import Distribution, Settings
from dscheck.simulation.trace import Run
from dscheck.simulation.verdict.levels import resolve_levels

_FEW_RUNS: Final = 10
"""If the time limit allows fewer runs than this, the report says so."""


@explain_maelstrom_keywords
@interruptible
def simulate(
    workload: str | type[Workload],
    command: Sequence[str | os.PathLike[str]],
    *,
    nodes: int = SimulationRequest.nodes,
    env: Variables | None = None,
    writable: Paths = (),
    real_time: bool = False,
    faults: Sequence[str] = (),
    latency: float | None = None,
    latency_distribution: Distribution | None = None,
    topology: str = SimulationRequest.topology,
    seconds: float | None = None,
    rate: float | None = None,
    concurrency: int | str = SimulationRequest.concurrency,
    settle: float | None = None,
    runs: int | None = None,
    seed: int = 0,
    consistency: Sequence[str] = (),
    accept: str | Iterable[str] = (),
    allow_vacuous: bool = False,
    strict: bool = False,
    time: float | None = None,
    shrink: int = SimulationRequest.shrink,
    reply_timeout: float = SimulationRequest.reply_timeout,
    init_timeout: float = SimulationRequest.init_timeout,
    recovery_timeout: float = SimulationRequest.recovery_timeout,
    max_messages: int | None = None,
    max_output: int | None = None,
    workers: int | None = None,
    cluster: str | Cluster | None = None,
    into: str | os.PathLike[str] | None = None,
    raise_on_interrupt: bool = False,
    progress: Progress | None = None,
    late_replies: bool = False,
) -> Simulation:
    """Run a node program that uses Maelstrom's protocol under faults, and shrink the first run that fails.

    In a test, write ``simulate("lin-kv", ["./node"], faults=["partition"]).check()``. The arguments that are
    not listed here are the flags of `dscheck simulate`, with times in seconds. Ctrl-C returns the result so
    far, unless `raise_on_interrupt`.

    Args:
        workload: one of Maelstrom's names, `file.py:Class`, or a class.
        command: the program and its arguments. Each node runs it in an empty folder.
        env: variables for the programs: a dict, or a list of `NAME` and `NAME=VALUE`.
        writable: your files and folders that the programs may change.
        faults: the faults from which each run draws its mix.
        latency: the mean latency between nodes, in milliseconds. By default each run draws its own.
        seconds: the simulated time of a run, before its recovery phase. By default each run draws it.
        rate: the calls per second. By default each run draws it.
        concurrency: the number of clients, such as 6, or "2n" for two on each node.
        runs: the number of runs. Default: as many as fit into `time`, or else 100; fewer in real time.
        seed: the number of the first run. A run's number decides all that it draws.
        accept: the names of the doubts despite which the result holds.
        time: the limit on real time, including shrinking.
        shrink: the most runs for shrinking a failure.
        into: a new folder for the failure, or else for the first undecided run, or else for the first run.
        progress: called after each run with `runs` and `seconds`, and while shrinking also with `steps`.

    Returns:
        The lowest run that fails, or the account of all runs. It is the same for any number of workers.

    Raises:
        ValueError: an option is out of range.
        DscheckError: the program cannot start, the workload is invalid, or `into` exists.
        KeyboardInterrupt: on Ctrl-C, if `raise_on_interrupt` is set.
    """
    require_posix("simulation")
    # `shrink=True` means the default.
    request = SimulationRequest(
        nodes=nodes,
        real_time=real_time,
        faults=faults,
        latency=latency,
        latency_distribution=latency_distribution,
        topology=topology,
        late_replies=late_replies,
        seconds=seconds,
        rate=rate,
        concurrency=concurrency,
        settle=settle,
        runs=runs,
        seed=seed,
        consistency=consistency,
        accept=accept,
        allow_vacuous=allow_vacuous,
        strict=strict,
        time=time,
        shrink=SimulationRequest.shrink if shrink is True else shrink,
        reply_timeout=reply_timeout,
        init_timeout=init_timeout,
        recovery_timeout=recovery_timeout,
        max_messages=max_messages,
        max_output=max_output,
        workers=workers,
        cluster=cluster,
    )
    with grant(env, writable) as access:
        setup = _build_setup(request, workload, command, access.variables)
        return search(request, setup, into, progress, raise_on_interrupt=raise_on_interrupt)


def search(
    request: SimulationRequest,
    setup: Setup,
    into: str | os.PathLike[str] | None,
    progress: Progress | None,
    *,
    checkpoint: str | os.PathLike[str] | None = None,
    raise_on_interrupt: bool,
) -> Simulation:
    """Run the seeds, shrink the first failure, and save it. The arguments are as for `simulate_system`."""
    acceptance = Account(accepted=tuple(request.accept), allow_vacuous=request.allow_vacuous)
    setup = replace(setup, acceptance=acceptance)
    if into is not None:
        check_new_folder(Path(into))
        if checkpoint is not None and Path(checkpoint).resolve().is_relative_to(Path(into).resolve()):
            raise OptionError(f"{format_option('into')} must be new, so keep the checkpoint elsewhere")
    with (
        nullcontext() if into is None else saving_failed_start(Path(into)),
        open_runner(setup) as runner,
        nullcontext() if checkpoint is None else open_checkpoint(Path(checkpoint), setup) as stored,
    ):
        runs = _Search(request, runner, progress, stored)
        with connected(request.cluster) as machines:
            runs.run(machines)
    result = runs.conclude()
    if into is not None:
        result = save_run(result, Path(into))
    if raise_on_interrupt and result.stop == "interrupted":
        raise KeyboardInterrupt
    return result


def _build_setup(
    request: SimulationRequest,
    workload: str | type[Workload],
    command: Sequence[str | os.PathLike[str]],
    variables: Mapping[str, str],
) -> Setup:
    if isinstance(command, str | os.PathLike):
        raise OptionError(f"command={command!r}: write a list, as in {str(command).split()}")
    words = [str(word) for word in command]
    check_process_arguments(words, variables)
    factory, settings = find_workload(workload), request.build_settings()
    program = Program.resolve(words, variables)
    levels = resolve_levels(factory, request.consistency)
    return Setup(
        settings=replace(
            settings, starts_slowly=program.is_interpreted, records_offsets="durable-acks" in levels
        ),
        program=program,
        variables=variables,
        workload=factory,
        consistency=levels,
        real_time=request.real_time,
    )


class _Search:
    """The runs of one simulation, and their results so far.

    `_stop` is "time" or "interrupted" if that ended the work early, and otherwise empty. `_shrink_error` is
    the message of an error that ended the shrinking.
    """

    def __init__(
        self,
        request: SimulationRequest,
        runner: Runner,
        progress: Progress | None,
        checkpoint: Checkpoint | None,
    ) -> None:
        self._checkpoint = checkpoint
        self._stored: Collection[int] = checkpoint.summaries if checkpoint else ()
        """The seeds that an earlier search has run."""
        self._aiming: Aiming | None = None
        self._request, self._runner, self._progress = request, runner, progress
        self._budget = Budget(Limits())
        self._tally = Tally(runner.setup.build_acceptance())
        self._shrinker: Shrinker | None = None
        self._stop = self._shrink_error = ""

    def run(self, cluster: Cluster | None) -> None:
        """Search and shrink. The time limit and Ctrl-C end that without an exception."""
        try:
            with enforce_limits(self._request.time) as self._budget:
                self._search(cluster)
                if self._tally.has_failure:
                    self._shrink()
        except LimitReached as reached:
            # With a time limit and no number of runs, reaching the limit is the normal end of a search.
            was_planned = reached.limit == "time" and self._request.runs is None and self._tally.total > 0
            self._stop = "" if was_planned and not self._tally.has_failure else reached.limit
        except KeyboardInterrupt:
            self._stop = "interrupted"

    def _search(self, cluster: Cluster | None) -> None:
        request, runner = self._request, self._runner
        default_runs = runner.setup.default_runs if runner.host.is_virtual else 1 + 2 * len(request.faults)
        runs = request.runs or (sys.maxsize if request.time else default_runs)
        run: Callable[[Seeds], Summaries]
        if cluster is None:
            workers = min(runs, request.workers or default_workers())
            run = partial(run_locally, runner, self._budget, workers)
        else:
            run = partial(run_on_cluster, runner, self._budget, cluster)
        settings, first = runner.setup.settings, request.seed
        # Real time has neither drawn sizes nor variations, because its runs take long, and their beginning
        # cannot be repeated.
        if not runner.host.is_virtual:
            settings = replace(settings, drawn=())
        elif runs == sys.maxsize:  # only the time limit ends the search, so any seeds will do
            # Skip ahead if many seeds before `first` would have to run only so that later ones can vary them.
            first = find_cheap_start(first)
        end = max([first, *(seed + 1 for seed in self._stored)]) + runs
        survey = self._run_survey(settings, range(first, end))
        if survey and survey.has_failed and settings.roles:
            self._add_survey(survey)
            return
        if self._checkpoint:
            self._checkpoint.verify(survey.run if survey else None)
            run = self._checkpoint.add_to(run)
        try:
            aiming = self._aiming = self._aim(settings, survey)
            if aiming and not (request.runs or request.time or first or self._stored):
                end += aiming.further_runs
            numbers = range(first, end)
            seeds = Seeds(
                settings, numbers, varies=runner.host.is_virtual, aiming=aiming, stored=self._stored
            )
            search_seeds(seeds, run, self._tally, self._report_progress)
        finally:
            # Without roles, few seeds need the survey, so the failure of a seed comes first.
            if survey and survey.has_failed and not self._tally.has_failure:
                self._add_survey(survey)

    def _run_survey(self, settings: Settings, seeds: range) -> Trial | None:
        """Run the survey, if a seed or the checkpoint needs it.

        It counts only if it fails, and then as the first seed.
        """
        digits = list_aimed_digits(settings)
        needed = range(seeds.start - seeds.start % SERIES, seeds.stop)[:10]  # earlier seeds may be parents
        is_needed = self._checkpoint is not None or any(seed % 10 in digits for seed in needed)
        if not (self._runner.host.is_virtual and is_needed):
            return None
        try:
            with self._runner.pinned(), self._runner.logging_calls(bool(settings.roles)):
                return self._attempt(*plan_survey(settings, seeds.start))
        except DscheckError as error:
            if (settings.draws_load and settings.roles) or isinstance(error, StartError):
                raise
            return None  # the workload may be written for the load that the user has set

    def _aim(self, settings: Settings, survey: Trial | None) -> Aiming | None:
        if survey is None or survey.has_failed:
            return None
        aiming = Aiming(settings, read_survey(survey.run, self._runner.setup.list_restartable_roles()))
        self._tally.coverage.add_aims(aiming.aims)
        return aiming

    def _add_survey(self, survey: Trial) -> None:
        self._tally.add(Summary.of(survey, self._runner.setup.workload))

    def _shrink(self) -> None:
        run = self._tally.example
        assert run is not None, "a failure's summary has its run"
        if self._tally.total == 1:  # if even the first run cannot start, the command is probably wrong
            require_start(run, self._runner.setup.name)
        if self._runner.host.is_virtual:
            attempt = partial(self._attempt, run.settings)
            self._shrinker = Shrinker(self._check_again(run), attempt, self._budget)
            try:
                with self._runner.pinned():
                    self._shrinker.run(self._request.shrink)
                    if self._shrinker.difference:
                        self._compare_calls(self._shrinker, run.settings)
            except DscheckError as error:  # such as a user's workload that depends on an earlier call
                self._shrink_error = str(error)

    def _compare_calls(self, shrinker: Shrinker, settings: Settings) -> None:
        """Run a failure that did not repeat twice more, since its runs had no logs of their system calls."""
        with self._runner.logging_calls(), suppress(LimitReached):
            first, second = (self._attempt(settings, shrinker.best.run.plan).run for _ in range(2))
            shrinker.difference = compare_runs(first, second) or shrinker.difference

    def _check_again(self, run: Run) -> Trial:
        """Check a run again in this process, since the details of a worker's check cannot be pickled.

        The report of a failure needs the complete check. Any other run only serves as an example, and gets
        little work.
        """
        with WorkLimit(inf if self._tally.has_failure else 1.0):
            return self._runner.check(run, None)

    def _attempt(self, settings: Settings, plan: Plan) -> Trial:
        self._report_progress()
        return self._runner.with_settings(settings).attempt(plan, self._budget)

    def _report_progress(self) -> None:
        if self._progress:
            counters = {"runs": self._tally.total, "seconds": self._budget.elapsed()}
            if self._shrinker and self._request.shrink:
                counters["steps"] = len(self._shrinker.best.run.plan.steps)
            self._progress(counters)

    def conclude(self) -> Simulation:
        tally, shrinker, example = self._tally, self._shrinker, None
        if shrinker:
            example = shrinker.best
            tally.caveats.update(example.run.caveats)  # the tally has not seen the shrunk run
        elif tally.example:
            example = self._check_again(tally.example)
        result = replace(build_result(self._runner, tally, example, self._budget.elapsed()), stop=self._stop)
        if result.failure is None:
            remarks = Account(left_out=tuple(self._note_few_runs()), strict=self._request.strict)
            return replace(
                result, account=result.account + remarks, _continuation=self._describe_continuation()
            )
        if shrinker is None:
            return result
        failure = replace(
            result.failure,
            original_steps=len(shrinker.original.run.plan.steps),
            needed_faults=shrinker.needed_faults,
            repeats=shrinker.repeats,
            is_shrunk=shrinker.is_finished,
        )
        return replace(
            result,
            failure=failure,
            difference=result.difference or shrinker.difference,
            _notes=tuple(self._list_notes(shrinker)),
        )

    def _describe_continuation(self) -> Continuation:
        tally, checkpoint = self._tally, self._checkpoint
        counted = range(tally.first_seed, tally.first_seed + tally.total)
        new = [seed for seed in counted if seed not in self._stored]
        rest = self._aiming and self._aiming.estimate_rest(new, counted.stop, tally.coverage.list_untried())
        return Continuation(
            remaining_runs=rest.runs if rest else None,
            remaining_seconds=rest.relative_work * self._budget.elapsed() if rest else None,
            stored_runs=len(counted) - len(new),
            checkpoint=checkpoint.folder if checkpoint else None,
            may_have_checkpoint=self._runner.setup.has_checkpoints,
        )

    def _note_few_runs(self) -> Iterator[Omission]:
        request, total = self._request, self._tally.total
        if request.time and request.runs is None and not self._stop and total < _FEW_RUNS:
            hint = " (a node that polls instead of waiting makes runs slow)"
            reason = (
                f"the time limit allowed only {plural(total, 'run')}, which is a small sample: "
                f"raise {format_option('time')}{hint if self._runner.host.is_virtual else ''}"
            )
            yield Omission("further runs", _FEW_RUNS - total, reason, name="few-runs")

    def _list_notes(self, shrinker: Shrinker) -> Iterator[str]:
        if shrinker.has_differed:
            yield "two runs of the same plan differed: the failure happened, but a replay may not show it"
        if self._request.shrink and not shrinker.is_finished:
            limit = format_option("time" if shrinker.is_out_of_time else "shrink")
            reason = (
                self._shrink_error
                or STOP_REASONS.get(self._stop)
                or f"for a smaller plan, raise the limit {limit}"
            )
            yield f"shrinking ended early: {reason}"
