"""`Result`: the verdict, statistics and counterexample of a search."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import asdict, dataclass, field
from typing import TYPE_CHECKING, Any, Final

from dscheck._compat import aliases
from dscheck.checker.notation.properties import COUNTED
from dscheck.checker.rules.profiler import MethodCost
from dscheck.checker.search import terminal
from dscheck.checker.search.diagnostics.coverage import Coverage, Goal
from dscheck.checker.search.diagnostics.profile import format_table
from dscheck.checker.search.diagnostics.properties import EMPTY_RANGE, CheckedProperty
from dscheck.checker.search.graph import StateGraph
from dscheck.checker.search.outcome import ModelOutcome, find_origin
from dscheck.checker.search.reduction.symmetry import SymmetryStats
from dscheck.checker.search.request import Request
from dscheck.checker.search.worker_pool import ClusterStats
from dscheck.common.errors import DscheckError
from dscheck.common.stored import RESULT
from dscheck.common.text import Line
from dscheck.common.verdict import Verdict

if TYPE_CHECKING:
    import networkx as nx

    from dscheck.checker.notation.model import Model

SCHEMA: Final = RESULT.schema
"""The version of the `Result.to_json` format. A change that would mislead old readers needs a new one."""


@aliases.attributes({"promises": "properties"})
@aliases.fields(
    {
        "ended": "terminal_states",
        "unjudged": "unchecked_liveness",
        "is_rough": "trace_unminimized",
        "unkept": "checkpoint_error",
    }
)
@dataclass(frozen=True, kw_only=True, repr=False)
class Result(ModelOutcome):
    """The outcome of `explore`.

    `stop` is exhausted, depth, violation, states, time, memory, interrupted, workers or walks. A result keeps
    the stored states alive, for `to_networkx`.
    """

    request: Request

    states: int
    """Distinct states found."""
    transitions: int | None
    """Transitions between them; None if not counted."""
    depth: int | None
    """The deepest BFS level that was checked completely; None if the search had no levels."""
    levels: tuple[int, ...]
    """Distinct states by depth, if the search had levels."""
    frontier: int
    """States found but not expanded."""
    pruned: int
    """States not expanded because a @bound is false there."""
    merged: int = 0
    """States that are not expanded, and not among `states`, because an earlier state has their @view."""
    rests_on_view: bool = False
    """Whether the liveness counterexample is real only if states with the same @view behave alike."""
    terminal_states: int | None
    """Expanded states without a successor; None if not counted."""
    actions: Mapping[str, int | None]
    """The number of transitions of each action, handler and fault. None means at least once."""
    properties: tuple[CheckedProperty, ...]
    """The properties that were checked, including goals."""
    goals: tuple[Goal, ...]
    """The properties marked @sometimes."""
    vacuous: tuple[tuple[str, str], ...]
    """(name, reason) for each property that could not fail, and each @ends that was never needed."""
    growing: tuple[str, ...]
    """Variables that appear unbounded, if the search stopped at a limit."""
    unchecked_liveness: tuple[str, ...]
    """Liveness properties that were not checked, because the search stopped early."""
    undecided: Mapping[str, str] = field(default_factory=dict)
    """Liveness properties without a counterexample that `depth` or a @bound leaves undecided, and why."""
    untested_durable: tuple[str, ...] = ()
    """Variables declared with `durable`, if no node could crash."""
    stored_copies: tuple[str, ...] = ()
    """The variables and message classes in which a copy of a node was stored, as the node itself."""
    stuck: int
    """States from which the goal of the violated @recoverable property is unreachable."""
    counts: Mapping[str, int | None]
    """The number of states that satisfy each @counted method; None if not counted."""
    coverage: Coverage | None
    """The covered actions, values and goals, if `coverage=True`."""

    python_seconds: float
    """Time spent in Python: running the model's methods and encoding their values."""
    profile: tuple[MethodCost, ...] = field(default=(), compare=False)
    """That time by method, largest first."""
    shows_profile: bool = False
    """Whether the text and the JSON include `profile`."""
    audit_is_complete: bool
    """Whether the requested audit finished."""
    store_bytes: int
    """Memory for the states."""
    nodes: int | None = None
    """The size of the decision diagram of all states; None for an explicit search."""
    race: str = ""
    """With `engine="auto"`: which engine won, and how far the other had come."""

    trace_unminimized: bool = False
    """Whether there was no time to minimise and slice the trace.

    If `trace` is None: whether there is a violation, but there was no time to construct its trace.
    """

    symmetry: SymmetryStats | None = None
    """The effect of symmetry reduction, if it was used or refused."""

    checkpoint: str = ""
    """The folder from which the search can be resumed; empty if there is none."""
    checkpoint_error: str = ""
    """The I/O error that stopped checkpoint writing; empty if there was none."""

    cluster: ClusterStats | None = None
    """The statistics of the cluster, if one was requested."""

    graph: StateGraph | None = field(default=None, compare=False)

    @property
    def engine(self) -> str:
        """The engine that produced this result: explicit or symbolic."""
        return "explicit" if self.nodes is None else "symbolic"

    @property
    def is_finished(self) -> bool:
        """Whether the search covered all requested states, so that higher limits would not help."""
        return self.stop in ("exhausted", "depth")

    @property
    def is_partial(self) -> bool:
        """Whether the search finished, but `depth` or a @bound cut off some runs."""
        return self.is_finished and (self.stop == "depth" or self.pruned > 0)

    @property
    def undecided_by_depth(self) -> tuple[str, ...]:
        """The `undecided` properties of a search that `depth` cut."""
        return tuple(self.undecided) if self.stop == "depth" else ()

    @property
    def bytes_per_state(self) -> float:
        """Memory for one state."""
        return self.store_bytes / max(self.states, 1)

    @property
    def never_enabled(self) -> tuple[str, ...]:
        """Actions and handlers that were never taken, perhaps due to a wrong guard or an unsent message."""
        return tuple(name for name, taken in self.actions.items() if taken == 0)

    @property
    def unreached(self) -> tuple[str, ...]:
        """Goals that no state reached."""
        return tuple(goal.name for goal in self.goals if not goal.reached)

    @property
    def empty(self) -> tuple[str, ...]:
        """The names of the `vacuous` properties whose parameters range over nothing."""
        return tuple(name for name, reason in self.vacuous if reason == EMPTY_RANGE)

    @property
    def is_vacuous(self) -> bool:
        """Whether there are properties, but none of them could fail, and deadlocks were not checked."""
        vacuous = dict(self.vacuous)
        is_untested = all(checked.name in vacuous for checked in self.properties)
        return bool(self.properties) and is_untested and not self.request.deadlock

    @property
    def warnings(self) -> tuple[str, ...]:
        return tuple(terminal.format_warnings(self))

    def sentence(self) -> str:
        return terminal.format_headline(self)

    def summary_rows(self) -> Iterator[tuple[str, str]]:
        return terminal.format_summary(self)

    def _format_evidence(self) -> Iterator[Line]:
        yield from super()._format_evidence()
        if self.coverage is not None:
            yield from terminal.format_coverage(self.coverage)
        if self.shows_profile:
            yield from format_table(self.profile)

    def to_networkx(self, limit: int = 10_000) -> nx.MultiDiGraph[int]:
        """Return the state graph; `StateGraph.to_networkx` lists its attributes.

        Raises:
            DscheckError: it has more than `limit` states, or this kind of search stores no graph.
        """
        if self.request.cluster:
            raise DscheckError("a cluster keeps no state graph: explore without cluster=...")
        if self.graph is None:
            subject = (
                "a symbolic search keeps"
                if self.nodes is not None
                else "a search with symmetry reduction keeps"
            )
            subject = "random walks keep" if self.request.walks else subject
            raise DscheckError(
                f"{subject} no state graph: explore without walks=..., engine=... and symmetry=..."
            )
        return self.graph.to_networkx(limit)

    def to_json(self) -> dict[str, Any]:
        """Return the result as JSON-compatible data, as described in docs/reference/result-json.md."""
        return {
            **self._header_json(SCHEMA),
            "engine": self.engine,
            "race": self.race,
            "symmetry": None if self.symmetry is None else asdict(self.symmetry),
            **self._evidence_json(),
            "covered": {
                "states": self.states,
                "transitions": self.transitions,
                "depth": self.depth,
                "levels": list(self.levels),
                "frontier": self.frontier,
                "pruned": self.pruned,
                "merged": self.merged,
                "ended": self.terminal_states,
                "counts": dict(self.counts),
                "actions": dict(self.actions),
                "promises": [asdict(checked) for checked in self.properties],
                "goals": [asdict(goal) for goal in self.goals],
                "unjudged": list(self.unchecked_liveness),
                "undecided": dict(self.undecided),
                "stuck": self.stuck,
            },
            "coverage": None if self.coverage is None else self.coverage.to_json(),
            "cost": {
                "seconds": round(self.seconds, 3),
                "python_calls": self.python_calls,
                "python_seconds": round(self.python_seconds, 3),
                "audited": self.audited,
                "store_bytes": self.store_bytes,
                "bytes_per_state": round(self.bytes_per_state, 2),
                "nodes": self.nodes,
                "cluster": None if self.cluster is None else asdict(self.cluster),
                **({"profile": [asdict(cost) for cost in self.profile]} if self.shows_profile else {}),
            },
        }


def build_empty_result(model: Model, request: Request, stop: str, seconds: float, checkpoint: str) -> Result:
    """Return the result of a search that stopped before it checked any state."""
    return Result(
        verdict=Verdict.UNDECIDED,
        origin=find_origin(type(model)),
        params=model.params,
        request=request,
        stop=stop,
        finding=None,
        trace=None,
        states=0,
        transitions=0,
        depth=-1,
        levels=(),
        frontier=0,
        pruned=0,
        terminal_states=0,
        actions={},
        properties=(),
        goals=(),
        vacuous=(),
        growing=(),
        unchecked_liveness=(),
        stuck=0,
        coverage=None,
        counts=dict.fromkeys(method.name for method in model.declared(COUNTED)),
        python_calls=0,
        python_seconds=seconds,
        audited=0,
        audit_is_complete=False,
        seconds=seconds,
        checkpoint=checkpoint,
        store_bytes=0,
    )
