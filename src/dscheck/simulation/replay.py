"""`dscheck replay`: runs the plan of a saved folder again, with the stored program or another.

The result says whether the run fails, and whether it is the same run as the saved one:

    run 17 is not linearizable; it repeated exactly
    run 17 no longer fails; it differs from the saved run

A plan of another release runs on this release's workloads and machines, which may differ. A difference from
the saved run then says nothing about the program, and a failure that does not recur may still be there:

    run 17 does not fail; dscheck 0.8.0 saved it, and may have run it differently
"""

from collections.abc import Callable, Iterator, Sequence
from contextlib import chdir, nullcontext, suppress
from dataclasses import dataclass, replace
from pathlib import Path

from dscheck.common.errors import DscheckError
from dscheck.common.formatting import join_first
from dscheck.common.limits import Budget, Limits
from dscheck.common.platforms import require_posix
from dscheck.common.report.tree import Fact
from dscheck.common.text import escape_unprintable
from dscheck.common.verdict import Verdict
from dscheck.harness.plan import FaultStep
from dscheck.simulation.saved_run import SavedRun, read_run
from dscheck.simulation.search.differences import compare_with_saved
from dscheck.simulation.search.folder import (
    check_new_folder,
    save_run,
    saving_failed_start,
)
from dscheck.simulation.search.host_files import HostFiles
from dscheck.simulation.search.result import Simulation, build_result, qualify_failure
from dscheck.simulation.search.starting import require_start
from dscheck.simulation.search.tally import Summary, Tally
from dscheck.simulation.search.trial import Runner, Setup, Trial, open_runner


@dataclass(frozen=True, kw_only=True, repr=False)
class Replay(Simulation):
    """The result of a replay. It never holds, because one run does not show that a program is correct."""

    _saved: SavedRun
    _example: Trial
    """The new run."""
    _file_differences: Sequence[Fact] = ()

    @property
    def verdict(self) -> Verdict:
        return super().verdict if self.failure else Verdict.UNDECIDED

    def sentence(self) -> str:
        trial, saved = self._example, self._saved
        if trial.failure_doubt:
            finding = qualify_failure(trial.check.phrase)
        elif trial.has_failed:
            is_new = saved.is_of_this_release and not _shows_saved_failure(trial, saved)
            finding = f"{trial.check.phrase}, which is a new failure" if is_new else trial.check.phrase
        elif trial.status == "undecided":
            finding = f"is undecided: {trial.doubt}"
        else:
            finding = "no longer fails" if saved.anomalies and saved.is_of_this_release else "does not fail"
        if self.real_time_reason:
            comparison = "runs in real time do not repeat"
        elif trial.run.digest == saved.digest:
            comparison = "it repeated exactly"
        elif saved.is_of_this_release:
            comparison = "it differs from the saved run"
        else:
            comparison = (
                f"dscheck {escape_unprintable(saved.release)} saved it, and may have run it differently"
            )
        return f"run {trial.run.plan.seed} {finding}; {comparison}"

    def _list_faults(self) -> Iterator[Fact]:
        """A replay does not test which faults are needed."""
        yield from ()

    def _list_notes(self) -> Iterator[Fact]:
        """Add the points that the run has missed, and a failure of another release that it has missed."""
        yield from super()._list_notes()
        run = self._example.run
        reached = {fault.point for fault in run.faults}
        for step in run.plan.steps:
            is_due = step.time <= run.simulated_time - run.start_time
            if isinstance(step, FaultStep) and step.point and step.point not in reached and is_due:
                yield Fact("note", f"{step.fault} was aimed {step.point}, which did not happen", "warning")
        saved = self._saved
        if saved.anomalies and not (saved.is_of_this_release or _shows_saved_failure(self._example, saved)):
            found = escape_unprintable(f"dscheck {saved.release} reported {join_first(saved.anomalies)}")
            yield Fact(
                "note", f"{found}; another release may miss or rename that, so this shows no fix", "warning"
            )

    def _list_next_steps(self) -> Iterator[Fact]:
        yield from self._file_differences
        # The usual advice is left out if the run equals the saved one and was not saved to a new `folder`.
        if self.folder or self._example.run.digest != self._saved.digest:
            yield from super()._list_next_steps()
        moves = self._setup.relocation.moves
        differs = not self.real_time_reason and self._example.run.digest != self._saved.digest
        if moves and differs and self._saved.is_of_this_release:
            causes = "other files, libraries or environment variables can change a run"
            yield Fact("moved", f"the run was saved in {escape_unprintable(min(moves))}; {causes}", "note")
        if self.failure and not self.folder and self._example.run.digest == self._saved.digest:
            if (page := self._saved.place.folder / "page.html").is_file():
                yield Fact("saved", f"this run with its logs; see {page}")
            yield Fact("next", "fix the program, replay again, and then simulate again")
        if self._saved.anomalies and not self.failure:
            yield Fact("next", "to confirm a fix, simulate again: one run leaves the verdict undecided")


def replay_folder(
    folder: Path,
    announce: Callable[[str], None],
    *,
    command: Sequence[str],
    workload: str | None,
    into: Path | None,
    real_time: bool = False,
) -> Replay:
    """Run the folder's plan, with the files of the current checkout.

    Args:
        announce: gets the command and the workload's file before they run.
        command: replaces the stored program, unless it is empty.
        workload: replaces the stored workload, unless it is None.
        into: a new folder in which to save the run.
        real_time: run node programs in real time, even if the saved run was simulated.
    """
    require_posix("simulation")
    saved = read_run(folder)
    if into:
        check_new_folder(into)
    setup = saved.setup.prepare_replay(command, workload, saved.place, announce)
    if real_time:
        setup = replace(setup, real_time=True)
    budget, tally = Budget(Limits()), Tally(setup.build_acceptance())
    with saving_failed_start(into) if into else nullcontext():
        runner, trial = _repeat(setup, saved, budget)
        # An exit at the start is an error, unless it is the saved failure.
        if trial.run.digest != saved.digest:
            require_start(trial.run, setup.name)
    tally.add(Summary.of(trial, setup.workload))
    tally.undecided.clear()  # the sentence has the reason
    result = Replay(**vars(build_result(runner, tally, trial, budget.elapsed())), _saved=saved)
    if runner.host.is_virtual and trial.run.digest != saved.digest and saved.is_of_this_release:
        result = replace(result, difference=compare_with_saved(folder, trial.run))
        if saved.host_files.digests:
            facts = HostFiles.of(trial.run, runner.setup.aliases).compare(saved.host_files, setup.relocation)
            result = replace(result, _file_differences=tuple(facts))
    if not result.failure:  # a shrunk plan is not meant to cover every function and fault
        result = replace(result, account=replace(result.account, untested=()))
    return save_run(result, into) if into else result


def _shows_saved_failure(trial: Trial, saved: SavedRun) -> bool:
    return not trial.check.signature.isdisjoint(saved.anomalies)


def _repeat(setup: Setup, saved: SavedRun, budget: Budget) -> tuple[Runner, Trial]:
    """Run a saved plan. If the run differs, try the other setups in which it may have been saved.

    In another checkout, one has the files at their saved paths: even the length of a path can change a run,
    as it does for Node.js. But at its saved path, a checkout may hide other files. On another host, one has
    the saved tables of users and hosts, which may lack a user that a server now has. So a further run counts
    only if it repeats the saved one, or alone shows its failure.
    """

    def attempt(variant: Setup) -> tuple[Runner, Trial]:
        with chdir(setup.relocation.working_folder or "."), open_runner(variant) as runner, runner.pinned():
            return runner, runner.attempt(saved.plan, budget)

    def rank(trial: Trial) -> tuple[bool, bool]:
        return trial.run.digest == saved.digest, _shows_saved_failure(trial, saved)

    runner, trial = attempt(setup)
    variants: list[Setup] = []
    tables = saved.host_files.tables
    if any(runner.host.tables.get(path) != text for path, text in tables.items()):
        variants.append(replace(setup, tables=tables))
    if aliases := {new: old for old, new in setup.relocation.moves.items()}:
        variants += [replace(variant, aliases=aliases) for variant in (setup, *variants)]
    for variant in variants:
        if trial.run.digest == saved.digest or not runner.host.is_virtual:
            break
        if not saved.is_of_this_release and (_shows_saved_failure(trial, saved) or not saved.anomalies):
            break  # no variant is likely to repeat it exactly
        with suppress(DscheckError):
            other_runner, other = attempt(variant)
            if rank(other) > rank(trial):
                runner, trial = other_runner, other
    return runner, trial
