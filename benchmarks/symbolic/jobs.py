"""The symbolic benchmarks, which compare methods of computing the same set of states."""

from __future__ import annotations

import json
import sys
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from importlib.util import find_spec
from statistics import median
from typing import Any, Final

from benchmarks.explore.comparison import Logger
from benchmarks.explore.spaces import two_phase_commit_states
from benchmarks.process import BenchmarkError, measure
from benchmarks.symbolic.orders import NAMES


@dataclass(frozen=True)
class Comparison:
    """Several methods of computing one set of states."""

    name: str
    model: str
    params: Mapping[str, int]
    methods: Mapping[str, Mapping[str, Any]]
    """The child's job for each method, by its name in the report."""
    states: int | None = None
    """The expected number of states, if known."""
    absent: Sequence[str] = ()
    """The skipped methods, each with the reason."""
    unequal: str = ""
    """The reason why properties change the number of states, if they do."""


@dataclass(frozen=True)
class Measurement:
    """The result of one run of one method."""

    states: int
    cpu: float
    """CPU seconds of the search, without Python's start-up."""
    nodes: int | None
    """The number of nodes in the diagram of the reachable states."""
    made: int | None
    """The number of allocated nodes at the end, live or not."""
    python_calls: int
    is_done: bool
    """Whether the search finished within the time limit."""


@dataclass(frozen=True)
class MethodResult:
    """All runs of one method."""

    method: str
    runs: Sequence[Measurement]

    @property
    def median(self) -> Measurement:
        """The first run, with the median CPU time. The other figures are the same in each run."""
        is_done = all(run.is_done for run in self.runs)
        return replace(self.runs[0], cpu=median(run.cpu for run in self.runs), is_done=is_done)


@dataclass(frozen=True)
class Table:
    """A comparison with its results."""

    comparison: Comparison
    results: Sequence[MethodResult] = field(default_factory=tuple)


SATURATION: Final = "saturation"
LAYERS: Final = "layers"
EXPLICIT: Final = "explicit"
ALL_PROPERTIES: Final = "all properties"

_NO_PROPERTIES: Final[Mapping[str, Any]] = {"properties": []}
_SYMBOLIC: Final = {"work": "search", "engine": "symbolic", "layers": False}
_LAYERED: Final = {"work": "search", "engine": "symbolic", "layers": True}
_EXPLICIT: Final = {"work": "search", "engine": "explicit", "workers": 1}

_PLAIN_RAFT: Final = "benchmarks.symbolic.plain_raft:PlainRaft"
_HUGE: Final = {"plain_raft terms=1 requests=2": 12_077_045_476, "plain_raft terms=2": 597_901_445_275}
"""The state counts of the benchmarks that only saturation can finish."""

FULL: Final = {
    "commit": (20, 50, 100),
    "engines": (
        ("two_phase_commit:TwoPhaseCommit", {"nodes": 9}),
        ("raft:Raft", {"terms": 1, "requests": 1}),
        (_PLAIN_RAFT, {"terms": 1, "requests": 2}),
        (_PLAIN_RAFT, {"terms": 2}),
        ("paxos:Paxos", {"ballots": 3}),
        ("lamport_mutex:LamportMutex", {"nodes": 3, "turns": 1}),
        ("single_copy_register:SingleCopyRegister", {"clients": 4}),
    ),
    "endings": (
        ("Commit", {"nodes": 9}, ("can_be_over", "is_over"), True),
        ("Commit", {"nodes": 50}, ("can_be_over", "is_over"), False),
        ("Election", {"terms": 1, "crashes": 0}, ("can_hear", "begins"), True),
    ),
    "orders": (
        ("raft:Raft", {"terms": 1}),
        ("paxos:Paxos", {"ballots": 3}),
        ("two_phase_commit:TwoPhaseCommit", {"nodes": 9}),
        ("lost_update:LostUpdate", {"clients": 3}),
    ),
    "peers": (
        ("raft:Raft", {"terms": 1}),
        ("two_phase_commit:TwoPhaseCommit", {"nodes": 9}),
        ("two_phase_commit:TwoPhaseCommit", {"nodes": 50}),
        ("lost_update:LostUpdate", {"clients": 3}),
    ),
}
QUICK: Final = {
    "commit": (5,),
    "engines": (("raft:Raft", {"nodes": 2, "terms": 1}), ("paxos:Paxos", {"ballots": 1})),
    "endings": (("Commit", {"nodes": 4}, ("can_be_over", "is_over"), True),),
    "orders": (
        ("raft:Raft", {"nodes": 2, "terms": 1}),
        ("two_phase_commit:TwoPhaseCommit", {"nodes": 5}),
        ("lost_update:LostUpdate", {"clients": 2}),
    ),
    "peers": (
        ("raft:Raft", {"nodes": 2, "terms": 1}),
        ("two_phase_commit:TwoPhaseCommit", {"nodes": 5}),
        ("lost_update:LostUpdate", {"clients": 2}),
    ),
}


def suite(quick: bool, only: Sequence[str]) -> list[Comparison]:
    """Return the comparisons whose names start with one of `only`."""
    comparisons = list(_iter_comparisons(QUICK if quick else FULL))
    for prefix in only:
        if not any(comparison.name.startswith(prefix) for comparison in comparisons):
            names = ", ".join(comparison.name for comparison in comparisons)
            raise BenchmarkError(f"no benchmark starts with {prefix}; available: {names}")
    return [comparison for comparison in comparisons if not only or comparison.name.startswith(tuple(only))]


def keep_methods(comparisons: Sequence[Comparison], names: Sequence[str]) -> list[Comparison]:
    """Return the comparisons that have one of these methods, without their other methods."""
    available = dict.fromkeys(method for comparison in comparisons for method in comparison.methods)
    for name in names:
        if name not in available:
            raise BenchmarkError(f"there is no method {name!r}; available: {'; '.join(available)}")
    return [
        replace(comparison, methods=methods)
        for comparison in comparisons
        if (methods := {name: job for name, job in comparison.methods.items() if name in names})
    ]


def _iter_comparisons(sizes: Mapping[str, Any]) -> Iterator[Comparison]:
    commit = "two_phase_commit:TwoPhaseCommit"
    for nodes in sizes["commit"]:
        methods = {
            f"{SATURATION}, only the states": {**_SYMBOLIC, **_NO_PROPERTIES},
            f"{SATURATION}, {ALL_PROPERTIES}": _SYMBOLIC,
        }
        params = {"nodes": nodes}
        states = two_phase_commit_states(nodes)
        yield Comparison(_name("two_phase_commit", params), commit, params, methods, states)
    for model, params in sizes["engines"]:
        yield _compare_engines(model, params)
    for model, params, properties, is_small in sizes["endings"]:
        yield _compare_liveness(model, params, properties, is_small)
    for model, params in sizes["orders"]:
        methods = {name: {"work": "order", "order": name} for name in NAMES}
        yield Comparison(_name("orders", model.partition(":")[0], params), model, params, methods)
    for model, params in sizes["peers"]:
        yield compare_with_oxidd(model, params)


def _compare_engines(model: str, params: Mapping[str, int]) -> Comparison:
    """Compare symbolic with explicit search, with and without properties."""
    methods: dict[str, Mapping[str, Any]] = {
        f"{SATURATION}, only the states": {**_SYMBOLIC, **_NO_PROPERTIES},
        f"{SATURATION}, @always": {**_SYMBOLIC, "properties": "always"},
        f"{SATURATION}, {ALL_PROPERTIES}": _SYMBOLIC,
    }
    name = _name(model.partition(":")[0].rpartition(".")[2], params)
    if name in _HUGE:
        return Comparison(name, model, params, methods, _HUGE[name])
    methods |= {
        f"{LAYERS}, only the states": {**_LAYERED, **_NO_PROPERTIES},
        f"{EXPLICIT}, only the states": {**_EXPLICIT, **_NO_PROPERTIES},
        f"{EXPLICIT}, {ALL_PROPERTIES}": _EXPLICIT,
    }
    unequal = "the monitor of a consistency property is part of the state" if "register" in model else ""
    return Comparison(name, model, params, methods, unequal=unequal)


def _compare_liveness(
    model: str, params: Mapping[str, int], properties: Sequence[str], is_small: bool
) -> Comparison:
    """Measure the extra cost of liveness properties; if `is_small`, with explicit search too."""
    engines = {SATURATION: _SYMBOLIC, EXPLICIT: _EXPLICIT} if is_small else {SATURATION: _SYMBOLIC}
    methods: dict[str, Mapping[str, Any]] = {}
    for engine, task in engines.items():
        methods[f"{engine}, only the states"] = {**task, **_NO_PROPERTIES}
        methods |= {f"{engine}, {name}": {**task, "properties": [name]} for name in properties}
    return Comparison(
        _name("endings", model, params), f"benchmarks.symbolic.liveness_models:{model}", params, methods
    )


def compare_with_oxidd(model: str, params: Mapping[str, int]) -> Comparison:
    """Compare dscheck's MDDs with oxidd's BDDs, on the same rules and variable order."""
    methods: dict[str, Mapping[str, Any]] = {"dscheck, saturation": {"work": "order", "order": NAMES[0]}}
    absent = []
    if find_spec("oxidd") is None:
        absent.append("oxidd skipped: it is not installed (pip install oxidd)")
    else:
        methods["oxidd BDDs, rule by rule"] = {"work": "oxidd", "order": NAMES[0]}
    return Comparison(
        _name("oxidd", model.partition(":")[0], params), model, params, methods, absent=tuple(absent)
    )


def _name(*parts: Any) -> str:
    *names, params = parts
    return " ".join([*filter(None, names), *(f"{key}={value}" for key, value in params.items())])


def run_comparison(comparison: Comparison, rounds: int, limit: float, log: Logger) -> Table:
    """Run the methods in alternation, so that background load affects all of them alike."""
    runs_by_method: dict[str, list[Measurement]] = {method: [] for method in comparison.methods}
    for round_index in range(rounds):
        for method, task in comparison.methods.items():
            if any(not run.is_done for run in runs_by_method[method]):
                continue  # do not repeat a run that timed out
            log(f"{comparison.name}: {method}, run {round_index + 1} of {rounds}")
            job = {"model": comparison.model, "params": dict(comparison.params), "limit": limit, **task}
            printed, _ = measure([sys.executable, "-m", "benchmarks.symbolic.child", json.dumps(job)])
            runs_by_method[method].append(Measurement(**json.loads(printed)))
        _check_same_work(comparison, runs_by_method)
    return Table(comparison, [MethodResult(method, runs) for method, runs in runs_by_method.items()])


def _check_same_work(comparison: Comparison, runs_by_method: Mapping[str, Sequence[Measurement]]) -> None:
    expected = [] if comparison.states is None else [("expected", comparison.states)]
    for has_properties in (False, True) if comparison.unequal else (None,):
        methods = [
            method for method in runs_by_method if has_properties in (None, method.endswith(ALL_PROPERTIES))
        ]
        counts = [
            *expected,
            *((method, run.states) for method in methods for run in runs_by_method[method] if run.is_done),
        ]
        if len({number for _, number in counts}) > 1:
            lines = [f"  {method}: {number:,}" for method, number in counts]
            raise BenchmarkError("\n".join([f"{comparison.name}: different numbers of states", *lines]))
