"""The function `crash`: establishes the baseline, and then tests each fault until it is done or stopped."""

import os
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import closing, nullcontext
from dataclasses import dataclass
from pathlib import Path

from dscheck.common.account import Account, Doubt
from dscheck.common.errors import DscheckError
from dscheck.common.launching.access import Paths, Variables, grant
from dscheck.common.limits import STOP_REASONS, Budget, LimitReached, Limits, Progress
from dscheck.common.option_names import format_option
from dscheck.common.options import OptionError
from dscheck.common.platforms import require_posix
from dscheck.common.resources import default_workers
from dscheck.simulation.crash import evidence
from dscheck.simulation.crash.baseline import Baseline, establish_baseline
from dscheck.simulation.crash.checkpoints import Checkpoint, describe_subject
from dscheck.simulation.crash.faults import FaultTest, FaultTester
from dscheck.simulation.crash.folders import Folder
from dscheck.simulation.crash.machine import FolderHost
from dscheck.simulation.crash.request import CrashRequest
from dscheck.simulation.crash.result import CrashTest
from dscheck.simulation.machines.supervised import UnsupportedError


def crash(
    command: Sequence[str | os.PathLike[str]],
    *,
    folder: str | os.PathLike[str],
    check: str,
    env: Variables | None = None,
    writable: Paths = (),
    faults: Sequence[str] = (),
    accept: str | Iterable[str] = (),
    allow_vacuous: bool = False,
    strict: bool = False,
    points: int = CrashRequest.points,
    run_timeout: float = CrashRequest.run_timeout,
    seconds: float | None = None,
    workers: int | None = None,
    checkpoint: str | os.PathLike[str] | None = None,
    into: str | os.PathLike[str] | None = None,
    progress: Callable[[Mapping[str, float]], None] | None = None,
    raise_on_interrupt: bool = False,
) -> CrashTest:
    """Test whether a command keeps a folder intact if it is killed, the power fails or the disk is full.

    Ctrl-C returns what was found so far, which is never a pass.

    Args:
        command: the program and its arguments. It runs in a copy of the folder.
        folder: the files before the command. They are never changed.
        check: a line for the shell. It runs in each damaged folder, and exits with 0 if that is intact.
        env: variables for the programs: a dict, or a list of `NAME` and `NAME=VALUE`.
        writable: your files and folders that the programs may change.
        faults: some of "kill", "power", "disk-full" and "sync-error"; by default all.
        accept: the names of the doubts despite which the test passes.
        allow_vacuous: accept all doubts.
        strict: make it a doubt if anything was only sampled, such as the outcomes of a power loss.
        points: the most points for each fault. If the command has more, a pass is undecided.
        run_timeout: the simulated seconds for one run of the command, or of the check.
        seconds: the limit on real time. A test that it cuts short is undecided, unless it has a violation.
        workers: the number of parallel checks; by default one for each core.
        checkpoint: a folder that saves the points that pass. A call with the same one tries only the others.
        into: a new folder, in which the damaged folders are kept.
        progress: called with the counters "points" and "seconds".
        raise_on_interrupt: on Ctrl-C, raise KeyboardInterrupt instead of returning.

    Raises:
        DscheckError: if the command or the check fails without a fault, or this system cannot run them.
        KeyboardInterrupt: on Ctrl-C, if `raise_on_interrupt` is set.
    """
    request = CrashRequest(
        faults=faults,
        accept=accept,
        allow_vacuous=allow_vacuous,
        strict=strict,
        points=points,
        run_timeout=run_timeout,
        seconds=seconds,
        workers=workers,
        checkpoint=checkpoint,
    )
    if isinstance(command, str) or not command:
        raise OptionError(f"command={command!r}: write a list of words, as in ['sh', '-c', 'a | b']")
    if not check.strip():
        raise OptionError(f"{format_option('check')} is empty; write a command that fails on damaged files")
    require_posix("a crash test")
    budget = Budget(Limits(seconds=request.seconds))
    original = Folder.read(Path(folder))
    if into is not None and os.path.lexists(into):
        raise DscheckError(f"{into} already exists: name a new folder")
    for output in (into, checkpoint):
        require_outside(output, folder)
    with grant(env, writable):
        try:
            host = FolderHost(original, request.run_timeout, budget)
        except UnsupportedError as error:
            raise DscheckError(f"cannot run a crash test on this system: {error}") from error
        session = _Session(host, [os.fspath(word) for word in command], check, request, budget, progress)
        stop = ""
        with closing(host):
            try:
                session.run()
            except LimitReached as limit:
                stop = STOP_REASONS[limit.limit]
            except KeyboardInterrupt:
                if raise_on_interrupt:
                    raise
                stop = STOP_REASONS["interrupted"]
    result = session.build_result(stop)
    return result if into is None else result.save(Path(into))


def require_outside(output: str | os.PathLike[str] | None, folder: str | os.PathLike[str]) -> None:
    if output is not None and Path(output).resolve().is_relative_to(Path(folder).resolve()):
        raise DscheckError(f"{output} is inside the tested folder, which is never changed: name another")


@dataclass
class _Session:
    """One call of `crash`. It has a result at any moment, so that it can be stopped."""

    host: FolderHost
    command: Sequence[str]
    check: str
    request: CrashRequest
    budget: Budget
    progress: Progress | None
    baseline: Baseline | None = None
    tests: Sequence[FaultTest] = ()
    checkpoint: Checkpoint | None = None

    def run(self) -> None:
        self.baseline = baseline = establish_baseline(self.host, self.command, self.check)
        first, workers = baseline.first, self.request.workers or default_workers()
        if not first.has_effect:
            return
        tester = FaultTester(self.host, first.program, baseline.checker, first.run, workers, self._report)
        faults = self.request.list_faults()
        self.tests = [FaultTest(fault, len(tester.list_candidates(fault))) for fault in faults]
        if self.request.checkpoint is not None:
            subject = describe_subject(baseline, self.check)
            self.checkpoint = Checkpoint(Path(self.request.checkpoint), subject, self.host)
        with self.checkpoint.keep(self.tests) if self.checkpoint else nullcontext():
            self._test_faults(tester)

    def _test_faults(self, tester: FaultTester) -> None:
        """Under a time limit, each fault first gets an equal share of what is left."""
        totals = [len(test.tried) + self.request.points for test in self.tests]
        for position, (test, total) in enumerate(zip(self.tests, totals, strict=True)):
            if (seconds := self.budget.seconds_left) is not None:
                tester.test(test, total, seconds / (len(self.tests) - position))
        for test, total in zip(self.tests, totals, strict=True):
            tester.test(test, total)

    def _report(self) -> None:
        if self.checkpoint:
            self.checkpoint.save_if_due(self.tests)
        if self.progress:
            points = sum(len(test.tried) for test in self.tests)
            self.progress({"points": points, "seconds": self.budget.elapsed()})

    def build_result(self, stop: str) -> CrashTest:
        """`stop` says why the test has ended early, if it has."""
        account = self._build_account(self.baseline, stop) if self.baseline else Account()
        request = self.request
        account += Account(
            accepted=tuple(request.accept), allow_vacuous=request.allow_vacuous, strict=request.strict
        )
        return CrashTest(
            self.command,
            account,
            self.check,
            self.host.original,
            self.baseline.first.run.operations if self.baseline else [],
            self.tests,
            seconds=self.budget.elapsed(),
            stop=stop,
            checkpoint=None if self.request.checkpoint is None else Path(self.request.checkpoint),
        )

    def _build_account(self, baseline: Baseline, stop: str) -> Account:
        folder, caveats = self.host.original, baseline.first.run.machine.caveats
        for test in self.tests:
            caveats.update(test.caveats)
        account = evidence.account_for_caveats(caveats, self.request.list_faults()) + baseline.account
        if not baseline.first.has_effect:
            remedy = f"it runs in a copy of {folder.path}; name the folder that it writes"
            doubt = Doubt.of_vacuity("no call of the command changes the folder", remedy, name="no-change")
            account += Account(untested=(doubt,))
        elif not baseline.first.changed_names:
            doubt = Doubt("the command's changes have no point between them", name="no-point")
            account += Account(untested=(doubt,))
        if self.tests:
            account += evidence.account_for_tests(self.tests, stop)
        if self.host.has_overlay and (changed := folder.find_change()):
            reason = (
                f"another program has changed {changed} during the test, so its runs saw different folders"
            )
            doubt = Doubt(reason, "test a folder that nothing else uses", name=evidence.CHANGED_FOLDER)
            account += Account(untested=(doubt,))
        return account
