"""Searches a model with and without compiled runs, and lists the differences."""

from __future__ import annotations

import warnings
from collections import Counter
from dataclasses import dataclass, field
from functools import cache
from typing import Any

from dscheck import DscheckError, Model, explore
from dscheck.checker.rules.compiler import CompilerBug
from model_checker.compiler.generator import Program
from model_checker.plain_python.comparison import load_model

MODES: dict[str, dict[str, Any]] = {
    "check": {"compile": "check", "workers": 1},
    "on": {"compile": "on", "workers": 1},
    "workers": {"compile": "on", "workers": 2},
}
"""In the mode "check", dscheck itself compares each run. An error, and the result of any other mode, is
compared with that of a search in CPython.
"""

MAX_STATES = 5_000


@dataclass
class Comparison:
    differences: list[str] = field(default_factory=list)
    compiled_runs: Counter[str] = field(default_factory=Counter)
    """By method, in the first mode."""
    fallbacks: Counter[str] = field(default_factory=Counter)
    """The runs that were left to CPython in that mode, by reason."""

    def add(self, other: Comparison) -> None:
        self.differences += other.differences
        self.compiled_runs += other.compiled_runs
        self.fallbacks += other.fallbacks

    @property
    def compiled_share(self) -> float:
        return self.compiled_runs.total() / max(1, self.compiled_runs.total() + self.fallbacks.total())


def compare(program: Program, modes: tuple[str, ...] = tuple(MODES)) -> Comparison:
    comparison = Comparison()
    with warnings.catch_warnings():
        warnings.simplefilter("ignore", SyntaxWarning)  # as for `(1, 2)[None]`, which is meant to raise
        with load_model(program.source) as cls:
            summarize_cpython = cache(lambda: summarize(search(cls, program, compile="off")))
            for mode in modes:
                result = search(cls, program, **MODES[mode])
                if isinstance(result, CompilerBug):
                    comparison.differences.append(f"{mode}: {result}")
                elif mode != "check" or isinstance(result, DscheckError):
                    found = list_differences(summarize_cpython(), summarize(result))
                    comparison.differences += [f"{mode}: {difference}" for difference in found]
                if mode == modes[0] and not isinstance(result, Exception):
                    count_runs(result, comparison)
    return comparison


def search(cls: type[Model], program: Program, *, workers: int = 1, **options: Any) -> Any:
    """Return the result, or the error."""
    limits = {"depth": program.depth, "states": MAX_STATES}
    try:
        return explore(cls(), direct="on", audit="none", symmetry="off", workers=workers, **limits, **options)
    except (CompilerBug, DscheckError) as error:
        return error


def count_runs(result: Any, comparison: Comparison) -> None:
    for cost in result.profile:
        comparison.compiled_runs[cost.name] += cost.compiled_runs
        for fallback in cost.fallbacks:
            comparison.fallbacks[fallback.reason] += fallback.runs


def summarize(result: Any) -> dict[str, Any]:
    if isinstance(result, Exception):
        return {"outcome": repr(result)}
    summary = {
        "outcome": result.sentence(),
        "counts": (result.states, result.transitions, result.levels, result.pruned, dict(result.actions)),
        "trace": None if result.trace is None else result.trace.to_json(),
    }
    if result.graph is not None:
        states = result.to_networkx(limit=10 * MAX_STATES).nodes.values()
        summary["states"] = {repr((state["variables"], sorted(state["messages"]))) for state in states}
    return summary


def list_differences(expected: dict[str, Any], actual: dict[str, Any]) -> list[str]:
    differences = []
    for name, wanted in expected.items():
        found = actual.get(name, wanted)  # an error has only an outcome
        if found == wanted:
            continue
        if name == "states":
            wanted, found = min(wanted - found, default=None), min(found - wanted, default=None)
        differences.append(f"{name}: CPython has {wanted}, but the compiled search has {found}")
    return differences
