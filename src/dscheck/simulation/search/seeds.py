"""Runs a range of seeds in parallel, with the same result for any number of workers.

Runs end in any order, but are counted in the order of their seeds. If seed 5 fails while seed 3 is still
running, no higher seed is started, and the search waits: 3 may fail too, and is then the failure that is
reported.

Seeds before the range may run too, as possible parents of variations. They are not counted.
"""

from collections.abc import Callable, Generator, Iterator
from contextlib import closing, suppress
from dataclasses import replace
from functools import partial
from typing import Final

from dscheck.common.account import Doubt
from dscheck.common.errors import DscheckError
from dscheck.common.jobs import ProcessPool, can_fork
from dscheck.common.limits import Budget, LimitReached
from dscheck.simulation.search.affinity import list_cores, pin
from dscheck.simulation.search.differences import compare_runs
from dscheck.simulation.search.series import Draft, Parent, Seeds
from dscheck.simulation.search.starting import StartError
from dscheck.simulation.search.tally import Summary, Tally
from dscheck.simulation.search.trial import RunCutOff, Runner

Summaries = Generator[Summary]
"""One for each seed, in any order."""

_REPEAT_INTERVAL: Final = 20
"""One seed in so many is run twice, starting with the first, to test that the program is deterministic."""


def run_draft(
    runner: Runner, budget: Budget, first_seed: int, draft: Draft, first_new: int | None = None
) -> Summary:
    """Run and check one seed. A DscheckError or the time limit gives a summary too, and is not raised.

    `first_new` is the first seed of this search that no checkpoint has.
    """
    seed, usual_calls = draft.plan.seed, runner.setup.settings.calls
    runner, repeats, difference = runner.with_settings(draft.settings), None, None
    # Only a run in virtual time can repeat exactly.
    is_sampled = runner.host.is_virtual and seed >= first_seed and (seed - first_seed) % _REPEAT_INTERVAL == 0
    try:
        with runner.logging_calls(is_sampled):
            trial = runner.attempt(draft.plan, budget)
            parent = Parent.of(draft, trial.run)
            if is_sampled and not trial.has_failed:
                with suppress(RunCutOff):  # the first run still counts
                    again = runner.attempt(trial.run.plan, budget)
                    difference = compare_runs(trial.run, again.run)
                    repeats = difference is None
                    trial = again if again.has_failed else trial
        trial = replace(trial, run=replace(trial.run, call_logs={}))  # they are large
    except RunCutOff as cut:
        return Summary(seed=seed, status="unfinished", simulated_time=cut.simulated_time)
    except LimitReached:
        return Summary(seed=seed, status="unfinished")
    except DscheckError as error:  # it is raised later, unless a lower seed fails
        return Summary(seed=seed, status="error", error=_make_portable(error))
    summary = Summary.of(trial, runner.setup.workload)
    summary.coverage.add_aims(discovery.aim for discovery in parent.feedback.discoveries)
    summary = replace(summary, repeats=repeats, difference=difference, parent=parent)
    # A seed may draw far more calls than the settings say. If such a run is undecided only because it reached
    # a limit, it gets a separate status, since the user did not request that size.
    if trial.is_too_large and draft.settings.calls > 2 * usual_calls:
        summary = replace(summary, status="too large")
    # The full record of a run is large, so it is kept only if the report may show it.
    needs_run = seed in (first_seed, first_new) or summary.status in ("failed", "undecided")
    return summary if needs_run else replace(summary, run=None)


def _make_portable(error: DscheckError) -> DscheckError:
    """Return an error with the same message, of a class that a worker can send to the main process."""
    return error if isinstance(error, StartError) else DscheckError(str(error))


def run_locally(runner: Runner, budget: Budget, workers: int, seeds: Seeds) -> Summaries:
    """Yield the summary of each seed's run, from this process or from forked workers."""
    run = partial(run_draft, runner, budget, seeds.range.start, first_new=seeds.first_new)
    if workers == 1 or not can_fork():
        with runner.pinned():
            yield from map(run, iter(seeds.take, None))
        return

    def generate_drafts() -> Iterator[Draft | None]:
        """Yield None while the remaining seeds wait for runs that have not ended."""
        while (draft := seeds.take()) or seeds.is_waiting:
            yield draft

    cores = list_cores() if runner.host.is_virtual else []
    yield from ProcessPool(run, workers, _report_crash, on_start=partial(pin, cores)).run(generate_drafts())


def _report_crash(draft: Draft, status: int | None) -> Summary:
    remedy = "if memory ran out, use fewer workers"
    doubt = Doubt(f"its worker ended with status {status}", remedy, name="lost-worker")
    return Summary(seed=draft.plan.seed, status="undecided", doubt=doubt)


def search_seeds(
    seeds: Seeds, run: Callable[[Seeds], Summaries], tally: Tally, on_progress: Callable[[], None]
) -> None:
    """Add the seeds to the tally, up to the lowest that fails. `run` executes them.

    Raises LimitReached if the time ends first, and DscheckError if a run raises it. After that limit or an
    interrupt, the tally gets all runs that have finished, even if a lower seed has not.
    """
    waiting: dict[int, Summary] = {}  # the runs that have ended before one with a lower seed
    first, is_out_of_time = seeds.range.start, False
    tally.first_seed = first
    try:
        with closing(run(seeds)) as summaries:
            for summary in summaries:
                seeds.add(summary.seed, summary.parent)
                if summary.status == "unfinished":
                    is_out_of_time = True
                    seeds.stop_at(0)  # the time has ended, so no further seed starts
                    if summary.simulated_time:
                        tally.unfinished[summary.seed] = summary.simulated_time
                elif summary.seed >= first:
                    waiting[summary.seed] = summary
                    if summary.ends_search:
                        seeds.stop_at(summary.seed)
                # `tally.total` seeds have been counted, so this is the next seed in order.
                while first + tally.total in waiting:
                    _count(waiting.pop(first + tally.total), tally)
                    if tally.has_failure:
                        return
                on_progress()
        if is_out_of_time:
            raise LimitReached("time")
    except KeyboardInterrupt, LimitReached:
        for _, summary in sorted(waiting.items()):
            if not tally.has_failure:
                _count(summary, tally)
        raise


def _count(summary: Summary, tally: Tally) -> None:
    if summary.error:
        raise summary.error from None
    tally.add(summary)
