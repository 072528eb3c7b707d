"""How soon a search reports each bug, and whether it reports one in the fix.

A bug counts as found if the whole command ends within its CPU limit, which dscheck does not know. A fix gets
`--time` instead, because killing its search could hide a false alarm that is still being shortened.
"""

from __future__ import annotations

from collections.abc import Sequence
from math import inf
from statistics import median

from benchmarks.deep.runs import MODELS, MODES, Run, explore, limit_cpu


def search(program: Sequence[str], name: str, mode: str, seed: int, seconds: int, *, fixed: bool) -> Run:
    options = list(MODES[mode])
    if seed != 0:  # the default, which earlier releases refuse as an option without --walks
        options += ["--seed", str(seed)]
    if fixed:
        return explore(program, MODELS[name], [*options, "--fixed", "--time", str(seconds)])
    return explore(limit_cpu(program, seconds), MODELS[name], options)


def median_cpu(runs: Sequence[Run]) -> float:
    """Return the median time to the bug, where a miss takes forever."""
    return median(run.cpu if run.is_violated else inf for run in runs)


def summarize(runs: Sequence[Run]) -> list[str]:
    """Return the median CPU time, the seeds with a violation, and the median length of their traces."""
    seconds = median_cpu(runs)
    lengths = [run.trace_length for run in runs if run.is_violated]
    return [
        "none" if seconds == inf else f"{seconds:.1f}",
        f"{len(lengths)} of {len(runs)}",
        f"{median(lengths):g}" if lengths else "",
    ]


def report(
    program: Sequence[str], names: Sequence[str], mode: str, seeds: int, seconds: int, *, fixed: bool
) -> bool:
    """Print each run, and then a table. Return whether there was neither a miss nor a false alarm."""
    runs: dict[str, list[Run]] = {name: [] for name in names}
    for name in runs:
        for seed in range(seeds):
            run = search(program, name, mode, seed, seconds, fixed=fixed)
            outcome = f"violated after {run.trace_length} steps" if run.is_violated else run.verdict
            print(f"{name}, {mode}, seed {seed}: {outcome}, {run.cpu:.1f} CPU s", flush=True)
            runs[name].append(run)
            misses = sum(not run.is_violated for run in runs[name])
            if not fixed and 2 * misses >= seeds:  # the median is a miss, whatever the other seeds find
                break
    if fixed:
        alarms = [run.is_violated for series in runs.values() for run in series]
        print(f"\n{mode}: false alarms in {sum(alarms)} of {len(alarms)} runs\n", flush=True)
        return not any(alarms)
    print("\n| model | median CPU s | seeds that found it | median steps |\n|---|--:|--:|--:|")
    for name, series in runs.items():
        print(f"| {name} | {' | '.join(summarize(series))} |")
    found = sum(median_cpu(series) < inf for series in runs.values())
    print(f"\n{mode}: {found} of {len(runs)} found by most seeds in {seconds} CPU s\n", flush=True)
    return found == len(runs)
