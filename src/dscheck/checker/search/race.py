"""Portfolio search: the explicit and symbolic engines run in parallel, and the first conclusive one wins.

Each engine runs in its own thread, on its own instance of the model. They share only the process, so one
memory limit applies to both together.

The loser is stopped in two stages. First its progress callback raises KeyboardInterrupt. If it makes no
progress report, as in an endless loop of the model, that exception is raised in its thread from outside.
"""

from collections.abc import Callable, Mapping, Sequence
from contextvars import copy_context
from dataclasses import replace
from queue import Empty, SimpleQueue
from threading import Event, Thread
from typing import TYPE_CHECKING, Final

from dscheck.checker.rules.audits.surroundings import Surroundings, prepared
from dscheck.checker.search.diagnostics.profile import update_counters
from dscheck.common.formatting import plural
from dscheck.common.interrupts import interrupt
from dscheck.common.limits import Budget, LimitReached, Limits, Progress, enforce_limits
from dscheck.common.verdict import Verdict

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model
    from dscheck.checker.search.request import Request
    from dscheck.checker.search.result import Result

Explore = Callable[["Model", "Request", Progress | None], "Result"]
"""Searches with the one engine that the request names."""

_POLL_SECONDS: Final = 0.05
_GRACE_SECONDS: Final = 0.5
"""Time that an engine has to stop before it is interrupted."""
_ABANDON_SECONDS: Final = 3.0
"""After this much waiting for an engine, such as one in a long C call, a further Ctrl-C ends the wait."""


class _Runner(Thread):
    def __init__(self, engine: str, run: Callable[[Progress], Result], done: SimpleQueue[_Runner]) -> None:
        super().__init__(name=f"dscheck {engine}", daemon=True)
        self.engine = engine
        self.counters: Mapping[str, float] = {}
        """Its latest progress report: "states" and, from the symbolic engine, the "nodes" of its diagrams."""
        self.result: Result | None = None
        self.error: BaseException | None = None
        self._run, self._done = run, done
        # The search needs the caller's context variables. The name `_context` is Thread's since Python 3.14.
        self._caller_context = copy_context()
        self._stop_requested, self._finished = Event(), Event()

    def run(self) -> None:
        try:
            self.result = self._caller_context.run(self._run, self._on_progress)
        except BaseException as error:
            self.error = error
        finally:
            self._finished.set()
            self._done.put(self)

    def stop(self) -> None:
        """Request a stop at the next progress report."""
        self._stop_requested.set()

    def wait(self) -> None:
        """Wait for the thread. Interrupt it if it does not stop, as when the model never returns."""
        until_abandon = Budget(Limits(seconds=_ABANDON_SECONDS))
        grace = Budget(Limits(seconds=_GRACE_SECONDS))
        # `ident` is None if Ctrl-C has kept the thread from starting.
        while self.ident is not None and not self._finished.is_set():
            try:
                # This is not `join`, which marks the thread as dead if Ctrl-C interrupts it.
                self._finished.wait(_POLL_SECONDS)
                if grace.is_expired:
                    grace = Budget(Limits(seconds=_GRACE_SECONDS))
                    interrupt(self)
            except KeyboardInterrupt:  # a repeated Ctrl-C: the engine is already stopping
                if until_abandon.is_expired:
                    raise

    def _on_progress(self, counters: Mapping[str, float]) -> None:
        self.counters = counters
        if self._stop_requested.is_set():
            raise KeyboardInterrupt

    @property
    def is_conclusive(self) -> bool:
        """Whether the other engine cannot improve on this result."""
        result = self.result
        return result is not None and (result.verdict is not Verdict.UNDECIDED or result.is_finished)

    def describe_progress(self) -> str:
        if "nodes" in self.counters:
            return f"diagrams of {plural(int(self.counters['nodes']), 'node')}"
        return plural(int(self.counters.get("states", 0)), "state")


def race(
    models: Sequence[Model], request: Request, budget: Budget, explore: Explore, progress: Progress | None
) -> Result:
    """Search with both engines in parallel, until one finds a violation or finishes.

    `models` are two instances of the model, one for each engine.

    Raises:
        Exception: an engine's error, such as HiddenState, if no conclusive result came before it.
    """
    done: SimpleQueue[_Runner] = SimpleQueue()
    requests = [
        replace(request, engine="explicit", layers=None, auto_walks=False),
        replace(request, engine="symbolic"),
    ]
    runners = [
        _create_runner(model, engine_request, explore, done)
        for model, engine_request in zip(models, requests, strict=True)
    ]
    finished: list[_Runner] = []
    stop = "interrupted"
    try:
        for runner in runners:
            runner.start()
        with enforce_limits(budget.seconds_left, budget.memory):
            while len(finished) < len(runners):
                if any(runner.is_conclusive or runner.error for runner in finished):
                    break
                finished += _poll(done, runners, progress)
    except LimitReached as reached:
        stop = reached.limit
    except KeyboardInterrupt:
        pass  # each engine still returns its partial result
    progress_by_engine = {
        runner.engine: runner.describe_progress() for runner in runners if runner not in finished
    }
    for runner in runners:
        runner.stop()
    for runner in runners:
        runner.wait()
    chosen = _choose_result(runners, finished, progress_by_engine, request)
    # A stopped engine reports "interrupted", whatever the cause. If that was a limit, name the limit.
    return replace(chosen, stop=stop) if chosen.stop == "interrupted" else chosen


def _create_runner(model: Model, request: Request, explore: Explore, done: SimpleQueue[_Runner]) -> _Runner:
    # The two instances share their globals, so both record their `Surroundings` before either engine starts.
    surroundings = Surroundings(model)

    def run(progress: Progress) -> Result:
        prepared.set(surroundings)
        return explore(model, request, progress)

    return _Runner(request.engine, run, done)


def _poll(done: SimpleQueue[_Runner], runners: list[_Runner], progress: Progress | None) -> list[_Runner]:
    """Return the runner that finishes within the polling interval, if any. Otherwise report progress."""
    try:
        return [done.get(timeout=_POLL_SECONDS)]
    except Empty:
        explicit, symbolic = (runner.counters for runner in runners)
        if progress is not None and explicit:
            nodes = {"nodes": symbolic["nodes"]} if "nodes" in symbolic else {}
            progress(update_counters(explicit, nodes))
        return []


def _choose_result(
    runners: list[_Runner], finished: list[_Runner], progress_by_engine: Mapping[str, str], request: Request
) -> Result:
    """Return the best result, with a sentence on how far each engine came.

    `finished` are the runners that ended by themselves, in that order. `progress_by_engine` describes the
    others.
    """
    winner = next((runner for runner in finished if runner.is_conclusive), None)
    # The KeyboardInterrupt of a stopped engine is no `Exception`, and so does not count.
    errors = [runner.error for runner in runners if isinstance(runner.error, Exception)]
    if winner is None and errors:
        raise errors[0]
    if winner is None:  # both are undecided: take the one with more states
        winner = max(runners, key=lambda runner: runner.result.states if runner.result is not None else -1)
    if winner.result is None:  # both were interrupted before they had even a partial result
        raise KeyboardInterrupt
    others = [
        f"{engine} had {summary} by then"
        for engine, summary in progress_by_engine.items()
        if engine != winner.engine
    ]
    others += [f"{runner.engine} was undecided" for runner in finished if runner is not winner]
    outcome = "was first" if winner.is_conclusive else "covered more, but both are undecided"
    summary = "; ".join([f"{winner.engine} {outcome}", *others])
    # The result shows the options as the user gave them, and not as `race` changed them.
    request = replace(
        winner.result.request, engine=request.engine, layers=request.layers, auto_walks=request.auto_walks
    )
    return replace(winner.result, request=request, race=summary)
