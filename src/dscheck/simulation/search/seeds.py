"""Runs a range of seeds in parallel. The tally is the same for any number of workers."""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterator
from contextlib import closing, suppress
from dataclasses import replace
from functools import partial
from itertools import takewhile
from typing import Final

from dscheck.common.account import Doubt
from dscheck.common.errors import DscheckError
from dscheck.common.jobs import ProcessPool, can_fork
from dscheck.common.limits import Budget, LimitReached
from dscheck.simulation.plan import draw_plan
from dscheck.simulation.search.affinity import list_cores, pin
from dscheck.simulation.search.tally import Summary, Tally
from dscheck.simulation.search.trial import RunCutOff, Runner

Summaries = Generator[Summary, None, None]
"""One for each seed, in any order."""

_REPEAT_INTERVAL: Final = 20
"""One seed in so many is run twice, starting with the first."""


def run_seed(runner: Runner, budget: Budget, first_seed: int, seed: int) -> Summary:
    plan, repeats = draw_plan(runner.setup.settings, seed), None
    try:
        trial = runner.attempt(plan, budget)
        if runner.host.is_virtual and not trial.has_failed and (seed - first_seed) % _REPEAT_INTERVAL == 0:
            with suppress(RunCutOff):  # the first run still counts
                again = runner.attempt(trial.run.plan, budget)
                repeats = again.run.digest == trial.run.digest
                trial = again if again.has_failed else trial
    except RunCutOff as cut:
        return Summary(seed=seed, status="unfinished", simulated_time=cut.simulated_time)
    except LimitReached:
        return Summary(seed=seed, status="unfinished")
    except DscheckError as error:  # an earlier seed may yet fail
        return Summary(seed=seed, status="error", doubt=Doubt(str(error)))
    needs_run = seed == first_seed or trial.status in ("failed", "undecided")
    return replace(
        Summary.of(trial, runner.setup.workload), repeats=repeats, run=trial.run if needs_run else None
    )


def run_locally(
    runner: Runner, budget: Budget, first_seed: int, workers: int, seeds: Iterator[int]
) -> Summaries:
    run = partial(run_seed, runner, budget, first_seed)
    if workers == 1 or not can_fork():
        with runner.pinned():
            yield from map(run, seeds)
    else:
        cores = list_cores() if runner.host.is_virtual else []
        yield from ProcessPool(run, workers, _report_crash, on_start=partial(pin, cores)).run(seeds)


def _report_crash(seed: int, status: int | None) -> Summary:
    doubt = Doubt(f"its worker ended with status {status}", "if memory ran out, use fewer workers")
    return Summary(seed=seed, status="undecided", doubt=doubt)


def search_seeds(
    seeds: range, run: Callable[[Iterator[int]], Summaries], tally: Tally, on_progress: Callable[[], None]
) -> None:
    """Add the seeds to the tally up to the lowest that fails. An interrupt keeps all that have finished.

    Raises LimitReached if the time ends first, and DscheckError if a run does.
    """
    waiting: dict[int, Summary] = {}
    needs_more = True
    try:
        with closing(run(takewhile(lambda _: needs_more, seeds))) as summaries:
            for summary in summaries:
                if summary.status != "unfinished":
                    waiting[summary.seed] = summary
                elif summary.simulated_time:
                    tally.unfinished[summary.seed] = summary.simulated_time
                if summary.ends_search:
                    needs_more = False
                while (seed := seeds.start + tally.total) in waiting:
                    if waiting[seed].status == "error":
                        raise DscheckError(str(waiting[seed].doubt))
                    tally.add(waiting[seed])
                    del waiting[seed]
                    if tally.has_failure:
                        return
                on_progress()
        if not needs_more:
            raise LimitReached("time")
    except KeyboardInterrupt:
        for seed, summary in sorted(waiting.items()):
            if tally.has_failure:
                break
            if summary.status == "error":
                raise DscheckError(str(summary.doubt)) from None
            if seed >= seeds.start + tally.total:
                tally.add(summary)
        raise
