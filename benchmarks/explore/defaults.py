"""Compares default options with the best choice of options: `python -m benchmarks.explore.defaults`.

Each model is searched with default options, and with each value of `symmetry` and `direct` that makes a
difference. A search that has become slower than the default is stopped. All use one worker, and the times are
CPU seconds of `explore` alone.
The defaults were tuned on these inputs.
"""

from __future__ import annotations

import argparse
import gc
import signal
import sys
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from math import inf
from time import process_time
from typing import Any, Final

from benchmarks.catalogue import LARGE_SIZES
from benchmarks.explore.child import Job, build_model, count_visited
from benchmarks.explore.suite import FULL
from benchmarks.process import BenchmarkError, format_row
from dscheck import Result, explore
from dscheck.checker.catalogue import model_class
from dscheck.checker.search.reduction.symmetry import NotSymmetric

NOTABLE_RATIO: Final = 1.2
"""Smaller differences are within the noise of a measurement."""
_COLUMNS: Final = ("model", "states", "visited", "default", "best", "ratio", "best options")
_WIDTHS: Final = (32, 14, 12, 9, 7, 7, 26)


@dataclass(frozen=True)
class Row:
    """The least times of one model."""

    result: Result
    """That of the default options."""
    default: float
    best: float
    best_options: Mapping[str, str]

    @property
    def ratio(self) -> float:
        return self.default / self.best


def list_jobs() -> dict[str, Job]:
    """Return the state spaces of the comparison with other checkers, and the catalogue at larger sizes."""
    jobs = {space.name: space.dscheck_job for space in FULL if space.states > 1_000_000}
    for name, (params, depth) in LARGE_SIZES.items():
        jobs[name] = Job(
            model=f"{name}:{model_class(name).__name__}", params=params, options={"depth": depth}
        )
    return jobs


def time_search(job: Job, options: Mapping[str, Any], limit: float = 0.0) -> tuple[Result, float]:
    """Return the result and its time. Raise TimeoutError after `limit` CPU seconds, if that is not 0."""
    model = build_model(job)
    gc.collect()
    signal.signal(signal.SIGPROF, signal.default_int_handler)
    start = process_time()
    signal.setitimer(signal.ITIMER_PROF, limit)
    try:
        result = explore(model, workers=1, raise_on_interrupt=True, **job["options"], **options)
    except KeyboardInterrupt:
        remaining, _ = signal.getitimer(signal.ITIMER_PROF)
        if limit and not remaining:
            raise TimeoutError from None
        raise
    finally:
        signal.setitimer(signal.ITIMER_PROF, 0)
    return result, process_time() - start


def list_alternatives(default: Result) -> Iterator[dict[str, str]]:
    """Yield the options under which a search does something else than with the defaults."""
    yield {"symmetry": "on"}
    if default.symmetry is not None:
        yield {"symmetry": "off"}
    if any(method.direct_runs for method in default.profile):
        yield {"direct": "off"}
    yield {"symmetry": "off", "direct": "on"}


def compare(job: Job, runs: int) -> Row:
    """Time a model. While the ratio is notable, the two searches that decide it are repeated."""
    result, default = time_search(job, {})
    if not result.is_finished:
        raise BenchmarkError(result.sentence())
    best, best_options = inf, {}
    for options in list_alternatives(result):
        try:
            other, seconds = time_search(job, options, min(default, best))
        except NotSymmetric, TimeoutError:
            continue
        if (other.states, other.transitions) != (result.states, result.transitions):
            raise BenchmarkError(f"{job['model']} has other counts with {options}")
        if seconds < best:
            best, best_options = seconds, options
    for _ in range(runs - 1):
        if default > NOTABLE_RATIO * best:
            default = min(default, time_search(job, {})[1])
            best = min(best, time_search(job, best_options)[1])
    return Row(result, default, best, best_options) if best < default else Row(result, default, default, {})


def format_cells(name: str, row: Row) -> list[str]:
    counts = (f"{count:,}" for count in (row.result.states, count_visited(row.result)))
    figures = (f"{figure:.2f}" for figure in (row.default, row.best, row.ratio))
    return [name, *counts, *figures, " ".join(f"{name}={value}" for name, value in row.best_options.items())]


def main() -> None:
    jobs = list_jobs()
    parser = argparse.ArgumentParser(prog="python -m benchmarks.explore.defaults", description=__doc__)
    parser.add_argument("names", nargs="*", metavar="NAME", help="raft, ring_election-10 ... [default: all]")
    parser.add_argument("--runs", type=int, default=3, metavar="N", help="the most runs of a search")
    args = parser.parse_args()
    if unknown := [name for name in args.names if name not in jobs]:
        parser.error(f"there is no model {unknown[0]}; available: {', '.join(jobs)}")
    print(format_row(_COLUMNS, _WIDTHS))
    slower = []
    for name in args.names or jobs:
        try:
            row = compare(jobs[name], args.runs)
        except BenchmarkError as error:
            sys.exit(str(error))
        print(format_row(format_cells(name, row), _WIDTHS), flush=True)
        if row.ratio > NOTABLE_RATIO:
            slower.append(name)
    print(f"above {NOTABLE_RATIO}: {', '.join(slower) or 'none'}")


if __name__ == "__main__":
    main()
