"""Counts the work of a search, so that a comparison gives the same result on a busy machine."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import asdict, dataclass
from typing import Any, Final
from unittest.mock import patch

from dscheck import Model, Result, explore
from dscheck.checker.notation.run import running
from dscheck.checker.rules.direct.direct_run import DirectRun
from dscheck.checker.rules.direct.policy import Policy
from dscheck.checker.rules.profiler import Profiler
from dscheck.checker.search.exploration import Exploration

WEIGHTS: Final = {"states": 2, "compiled": 1, "direct": 10, "tracked": 100, "reads": 10, "audits": 200}
"""Roughly the microseconds that one of each takes."""


@dataclass
class Work:
    """The totals of all searches that one call of `explore` makes."""

    states: int = 0
    compiled: int = 0
    """The direct runs that the engine has made."""
    direct: int = 0
    """The direct runs in CPython."""
    tracked: int = 0
    reads: int = 0
    """The observations of the tracked runs."""
    audits: int = 0
    """All other runs in CPython, which are mostly those of audits and lints."""

    @property
    def cost(self) -> int:
        return sum(WEIGHTS[name] * count for name, count in asdict(self).items())


def count_work(model: Model) -> tuple[Result, Work]:
    """Search with one thread, and otherwise with the default options."""
    work, profilers = Work(), list[Profiler]()

    def count_run(run: Any, _: object) -> None:
        if not isinstance(run, DirectRun):
            work.audits += 1

    def count_tracked_run(_: object, __: int, footprint: Any) -> None:
        work.tracked += 1
        work.reads += len(footprint.path)

    with ExitStack() as stack:

        def watch(cls: type, name: str, report: Callable[[Any, Any], None]) -> None:
            original = getattr(cls, name)

            def call(*arguments: Any, **keywords: Any) -> Any:
                result = original(*arguments, **keywords)
                report(arguments, result)
                return result

            stack.enter_context(patch.object(cls, name, call))

        def count_states(_: object, result: Result) -> None:
            work.states += result.states

        watch(running, "__init__", lambda arguments, result: count_run(arguments[1], result))
        watch(Policy, "count_tracked_run", lambda arguments, _: count_tracked_run(*arguments))
        watch(Profiler, "__init__", lambda arguments, _: profilers.append(arguments[0]))
        watch(Exploration, "run", count_states)
        result = explore(model, workers=1)
    tallies = [tally for profiler in profilers for tally in profiler.tallies.values()]
    work.compiled = sum(tally.compiled_runs for tally in tallies)
    work.direct = sum(tally.direct_runs for tally in tallies) - work.compiled
    work.audits -= work.tracked
    return result, work
