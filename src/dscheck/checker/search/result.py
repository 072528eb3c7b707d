"""`Result`: the verdict, statistics and counterexample of a search, and their wording in its report."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import asdict, dataclass, field
from shlex import quote
from typing import TYPE_CHECKING, Any, Literal

from dscheck._compat import aliases
from dscheck._compat.reported_names import to_plain_json
from dscheck.checker.notation.marks import declared_in
from dscheck.checker.notation.properties import COUNTED, LIVENESS
from dscheck.checker.rules.profiler import MethodCost
from dscheck.checker.search.diagnostics.coverage import Coverage, Goal, describe_coverage
from dscheck.checker.search.diagnostics.profile import format_summary_rows, is_mostly_python, tabulate_costs
from dscheck.checker.search.diagnostics.properties import EMPTY_RANGE, CheckedProperty
from dscheck.checker.search.graph import StateGraph
from dscheck.checker.search.omissions import format_exceptions
from dscheck.checker.search.outcome import ModelOutcome, find_origin
from dscheck.checker.search.reduction.symmetry import SymmetryStats
from dscheck.checker.search.request import Request
from dscheck.common.errors import DscheckError
from dscheck.common.formatting import format_duration, format_size, join_first, plural
from dscheck.common.limits import STOP_REASONS
from dscheck.common.report.tree import Block, Figure, Row, Section, Table
from dscheck.common.stored import RESULT
from dscheck.common.verdict import Verdict

if TYPE_CHECKING:
    import networkx as nx

    from dscheck.checker.notation.model import Model
    from dscheck.checker.search.worker_pool import ClusterStats
    from dscheck.checker.traces.finding import Finding

_ADJECTIVES = {"linearizable": "linearizable", "sequentially_consistent": "sequentially consistent"}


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
    states_accuracy: Literal["exact", "estimate", "lower bound"] = "exact"
    """Random walks store no states, so they count them exactly only up to 65,536."""
    walks: int | None = None
    """The number of random walks that were taken; None for other searches."""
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
    """Liveness properties that were not checked on all runs: the search stopped early, or took walks."""
    undecided: Mapping[str, str] = field(default_factory=dict)
    """Liveness properties without a counterexample that `depth` or a @bound leaves undecided, and why."""
    safety_formulas: tuple[str, ...] = ()
    """The @temporal properties whose every violation shows on a finite path, as that of an invariant does."""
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

    stopped_in_setup: bool = False
    """Whether a limit was reached before the model's `setup` had given all initial states."""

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
    def has_clean_walks(self) -> bool:
        """Whether random walks have reached their number or time, tested something, and found nothing."""
        has_ended = self.stop in ("walks", "time") and bool(self.walks) and self.finding is None
        is_tested = self.request.allow_vacuous or (bool(self.transitions) and not self.is_vacuous)
        return has_ended and is_tested and not self.account.obstacle

    @property
    def exit_code(self) -> int:
        return 0 if self else self.verdict.exit_code

    def __bool__(self) -> bool:
        return super().__bool__() or (self.request.accept_walks and self.has_clean_walks)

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
        return tuple(_format_warnings(self))

    def sentence(self) -> str:
        return _format_headline(self)

    def summary_rows(self) -> Iterator[tuple[str, str]]:
        return _format_summary(self)

    def _build_details(self) -> Iterator[Block]:
        yield from super()._build_details()
        if self.finding is None and self.properties:
            yield Figure(self._draw_properties)
        if self.coverage is not None:
            yield from describe_coverage(self.coverage)
        if self.shows_profile:
            yield tabulate_costs(self.profile)

    def _draw_properties(self) -> str:
        from dscheck.common.report.html import render_block  # slow to import, and seldom needed

        rows = [_describe_property(self, checked) for checked in self.properties]
        return render_block(Section("Properties", [Table(["property", "kind", "result"], rows)]))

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
        data = {
            **self._header_json(RESULT),
            "engine": self.engine,
            "race": self.race,
            "symmetry": None if self.symmetry is None else asdict(self.symmetry),
            **self._evidence_json(),
            "covered": {
                "states": self.states,
                "states_accuracy": self.states_accuracy,
                "walks": self.walks,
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
        return to_plain_json(data, self.origin.former_names)


def build_empty_result(
    model: type[Model],
    params: Mapping[str, Any],
    request: Request,
    stop: str,
    seconds: float,
    checkpoint: str,
) -> Result:
    """Return the result of a search that stopped before it checked any state."""
    return Result(
        verdict=Verdict.UNDECIDED,
        origin=find_origin(model),
        params=params,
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
        counts=dict.fromkeys(method.name for method in declared_in(model) if method.kind == COUNTED),
        python_calls=0,
        python_seconds=seconds,
        audited=0,
        audit_is_complete=False,
        seconds=seconds,
        checkpoint=checkpoint,
        store_bytes=0,
    )


def _format_headline(result: Result) -> str:
    """Return the verdict and its scope in one line."""
    match result.verdict:
        case Verdict.HOLDS if _checks_nothing(result):
            return f"{result.model}: no property was checked{_format_scope(result)}"
        case Verdict.HOLDS if result.undecided_by_depth:
            return f"{result.model}: safety holds{_format_scope(result)}{_format_exceptions(result)}"
        case Verdict.HOLDS:
            return f"{result.model} holds{_format_scope(result)}{_format_exceptions(result)}"
        case Verdict.UNDECIDED if result.stopped_in_setup:
            return f"{result.model} is undecided: {STOP_REASONS[result.stop]} before its setup finished"
        case Verdict.UNDECIDED if result.pruned and not result.states:
            return f"{result.model} is undecided: no initial state is within its bound"
        case Verdict.UNDECIDED if result.undecided_by_depth:
            caveat = f"but a search with a depth limit cannot decide {join_first(result.undecided_by_depth)}"
            return f"{result.model} is undecided: no violation up to depth {result.depth}, {caveat}"
        case Verdict.UNDECIDED if result.is_finished and (
            result.account.obstacle or not result.unchecked_liveness
        ):
            return f"{result.model} is undecided: {result.account.obstacle}"
        case Verdict.UNDECIDED:
            seen = (
                f"in {_format_extent(result)}"
                if _is_fully_checked(result)
                else f"seen; {_format_partly_checked(result)}"
            )
            return f"{result.model} is undecided: no violation {seen}"
        case _:
            return _format_violation(result)


def _checks_nothing(result: Result) -> bool:
    return not (result.properties or result.request.deadlock)


def _list_checked(result: Result) -> list[str]:
    """Return what "holds" is about, except the goals, which have their own row."""
    decided = (one for one in result.properties if one.name not in result.undecided)
    names = [one.name for one in decided if one.kind != "sometimes"]
    return [*names, "no deadlock"] if result.request.deadlock else names


def _format_warnings(result: Result) -> Iterator[str]:
    """Yield the caveats that weaken the verdict."""
    if result.verdict in (Verdict.HOLDS, Verdict.UNDECIDED):
        within = _format_range(result)
        yield from (f"the goal {goal} was not reached{within}" for goal in result.unreached)
        if result.never_enabled:
            verb = "enabled" if result.walks is None else "taken"
            yield f"never {verb}{within}: {', '.join(result.never_enabled)}"
        if result.python_calls or result.verdict is Verdict.HOLDS:  # otherwise no property was evaluated
            yield from (f"{name} is vacuous: {reason}" for name, reason in result.vacuous)
        if result.verdict is Verdict.HOLDS and _checks_nothing(result):
            yield "no property was checked: mark one with @always, @sometimes or @eventually"
        yield from result.mistakes
        if result.walks is not None:
            if liveness := [name for name in result.unchecked_liveness if name not in result.safety_formulas]:
                names = join_first(liveness)
                yield f"liveness was checked only on walks that got stuck or repeated states: {names}"
        elif result.unchecked_liveness:
            names = join_first(result.unchecked_liveness)
            yield f"not checked: {names}; liveness {_explain_unchecked(result)}"
        elif result.undecided_by_depth:
            yield "liveness needs all states, and was not decided: leave out --depth"
        elif result.is_partial and (liveness := _list_decided_liveness(result)):
            yield f"{join_first(liveness)}: only runs within the explored states were checked"
        if result.untested_durable:
            yield (
                "no node crashes, so durable(...) has no effect on "
                f"{join_first(result.untested_durable)}: set a crash budget above 0"
            )
        if result.growing:
            yield (
                f"{join_first(result.growing)} kept growing and may be unbounded: "
                "add a require(...) or a @bound, or pass --depth N"
            )
    if result.stored_copies:
        yield (
            f"a copy of a node is stored in {join_first(result.stored_copies)}, where it is the node "
            "itself and changes with it: store its values instead or, as a name, the node without a copy"
        )
    if result.trace_unminimized and result.trace is None:
        yield "a violation exists, but the search stopped before finding its trace: raise the limits"
    elif result.trace_unminimized:
        yield "the trace was not minimised: no time was left"
    if result.checkpoint and not result.states and result.stop in ("time", "memory"):
        yield f"the limit was reached while loading {result.checkpoint}: allow more {result.stop}"
    if (omission := result.request.omission) is not None and result.finding is None:
        yield f"the verdict does not cover {omission.what}: {omission.remedy}"
    if result.revision_note:
        yield result.revision_note
    if result.checkpoint_error:
        yield f"the checkpoint {result.checkpoint} is out of date: {result.checkpoint_error}"
    if result.request.audit == "all" and not result.audit_is_complete:
        yield f"the audit stopped early, after {plural(result.audited, 'run')}"


def _list_decided_liveness(result: Result) -> list[str]:
    return [
        checked.name
        for checked in result.properties
        if checked.kind in LIVENESS and checked.name not in (*result.undecided, *result.safety_formulas)
    ]


def _explain_unchecked(result: Result) -> str:
    if result.merged and result.is_finished:
        return "needs a view that keeps what the steps depend on"
    return "needs a finished search"


def _format_scope(result: Result) -> str:
    """Return the scope of the verdict "holds"."""
    if result.stop == "depth":
        frontier, verb = plural(result.frontier, "state"), "was" if result.frontier == 1 else "were"
        return f" up to depth {result.depth} ({frontier} at that depth {verb} not expanded)"
    if result.merged:
        within = " and within its bound" if result.pruned else ""
        return f" under its view{within}, in all {plural(result.states, 'state')}"
    if result.pruned:
        return f" within its bound, in all {plural(result.states, 'state')}"
    return f" in all its {plural(result.states, 'state')}"


def _format_exceptions(result: Result) -> str:
    """Return the phrase for the advisory properties that are false."""
    missed = result.unreached if result.stop == "exhausted" else ()
    return format_exceptions((*result.failed_advisory, *missed))


def _is_fully_checked(result: Result) -> bool:
    """Return whether all reported states were checked.

    An aborted saturation may not have checked the last.
    """
    return result.engine == "explicit" or result.depth is not None or result.stop == "exhausted"


def _format_partly_checked(result: Result) -> str:
    return f"{plural(result.states, 'state')} found but not all checked, {_format_stop(result)}"


def _format_extent(result: Result) -> str:
    """Describe how much an undecided search covered, and why it stopped."""
    extent = _format_states(result)
    if result.walks is not None:
        extent += (
            f" on {plural(result.walks, 'random walk')} of up to {plural(result.request.length, 'step')}"
        )
    return extent if result.stop == "walks" else f"{extent}, {_format_stop(result)}"


def _format_states(result: Result) -> str:
    if result.states_accuracy == "exact":
        return plural(result.states, "state")
    unit = 10 ** max(len(str(result.states)) - 2, 0)  # two significant digits
    if result.states_accuracy == "estimate":
        return f"about {plural(round(result.states / unit) * unit, 'state')}"
    return f"at least {plural(result.states // unit * unit, 'state')}"


def _format_stop(result: Result) -> str:
    request = result.request
    match result.stop:
        case "time":
            return f"then the time limit of {format_duration(request.time or 0)} was reached"
        case "workers":
            return "then too many cluster workers were lost"
        case "memory" if request.cluster:
            return "then a cluster process ran out of memory"
        case "memory":
            return f"then the memory limit of {format_size(request.memory or 0)} was reached"
        case "exhausted" | "depth":
            return f"but {join_first(result.unchecked_liveness)} was not checked"
        case "states":
            return "then the state limit was reached" if request.states else "then the state store was full"
        case _:
            return "then it was interrupted"


def _format_violation(result: Result) -> str:
    """Return the headline of a violated or invalid model."""
    finding, model = result.finding, result.model
    assert finding is not None
    steps = len(result.trace.steps) if result.trace is not None else 0
    after = f"after {plural(steps, 'step')}" if steps else "at the start"
    under = " under its view" if result.rests_on_view else ""
    match finding.kind:
        case "always" | "lemma":
            return f"{model} violates {_format_property(finding)}, {after}"
        case "every_step":
            return f"{model} violates {_format_property(finding)}, in step {steps}"
        case "linearizable" | "sequentially_consistent":
            return f"{model} violates {_format_property(finding)}: not {_ADJECTIVES[finding.kind]}, {after}"
        case "sometimes":
            return f"{model} never reaches {' and '.join(result.unreached)}{_format_range(result)}"
        case "recoverable":
            return f"{model} violates {_format_property(finding)}: {after}, its goal is unreachable{under}"
        case "temporal" if result.trace is not None and result.trace.loop is None:
            return f"{model} violates {_format_property(finding)}, {after}"
        case kind if kind in LIVENESS:
            return f"{model} violates {_format_property(finding)}: {_format_lasso(result)}{under}"
        case "deadlock":
            return (
                f"{model} deadlocks {after}: no action is enabled, and no @ends method marks the state "
                "as terminal"
            )
        case "initial":
            return f"{model} violates {finding.name}: the abstract model does not allow its initial state"
        case "refines":
            return f"{model} violates {finding.name}: the abstract model does not allow step {steps}"
        case _:
            raised = finding.failure.kind if finding.failure else "an exception"
            return f"{model} is invalid: the model raised {raised} in {finding.name}, {after}"


def _format_property(finding: Finding) -> str:
    """Return the name of the violated property with its arguments."""
    return finding.name + (f" for {finding.arguments_text}" if finding.arguments_text else "")


def _format_lasso(result: Result) -> str:
    trace = result.trace
    assert trace is not None
    assert trace.loop is not None
    after = f"after {plural(trace.loop, 'step')}" if trace.loop else "from the start"
    cycle = len(trace.steps) - trace.loop
    return (
        f"{after}, {plural(cycle, 'step')} can repeat forever"
        if cycle
        else f"{after}, it can stutter forever"
    )


def _format_symmetry(stats: SymmetryStats, qualifier: str) -> Iterator[tuple[str, str]]:
    if stats.classes:
        nodes = " and of ".join(map(", ".join, stats.classes))
        yield "visited", f"{stats.visited:,} {qualifier}; the others differ only by a renaming of {nodes}"
    yield from (("symmetry", reason) for reason in stats.refused)


def _format_range(result: Result) -> str:
    """Return the phrase that qualifies "not reached" and "never taken"."""
    match result.stop:
        case "depth":
            return f" up to depth {result.depth}"
        case "exhausted":
            under = " under its view" if result.merged else ""
            within = " within its bound" if result.pruned else ""
            return f" in any of {plural(result.states, 'state')}{under}{within}"
        case _:
            return " in the explored states"


def _format_cost(result: Result) -> Iterator[tuple[str, str]]:
    cost = f"{format_duration(result.seconds)}, {plural(result.python_calls, 'Python call')}"
    if is_slow := is_mostly_python(result.python_seconds, result.seconds):
        cost += f" and {format_duration(result.python_seconds)} in Python"
    if result.walks is not None:
        yield "cost", cost
    elif result.nodes is None:
        yield "cost", f"{cost}, {result.bytes_per_state:.1f} bytes per state"
    else:
        yield "cost", f"{cost}, a diagram of {plural(result.nodes, 'node')} for all states"
    if is_slow:
        yield from format_summary_rows(result.profile, result.python_seconds)


def _format_summary(result: Result) -> Iterator[tuple[str, str]]:
    """Yield the statistics as (label, text) rows."""
    covered = [_format_states(result)]
    if result.transitions is not None:
        covered.append(plural(result.transitions, "transition"))
    if result.stop in ("exhausted", "depth") and result.depth is not None:
        covered.append(f"{plural(result.depth, 'step')} deep")
    if result.walks is not None:
        covered.append(f"{plural(result.walks, 'walk')} with seed {result.request.seed}")
    yield "covered", ", ".join(covered)
    if result.walks and result.finding is None and result.transitions:
        taken = sorted((count, name) for name, count in result.actions.items() if count)
        yield "taken", ", ".join(f"{name} {count:,}" for count, name in reversed(taken))
    if result.symmetry is not None:
        yield from _format_symmetry(
            result.symmetry, "including those past the bound" if result.pruned else "of them"
        )
    if result.merged:
        yield "merged", f"{plural(result.merged, 'more state')} with the view of an earlier one"
    if result.verdict is Verdict.HOLDS and (checked := _list_checked(result)):
        yield "checked", ", ".join(checked)
    if result.verdict is Verdict.HOLDS and _checks_nothing(result) and result.terminal_states:
        states = plural(result.terminal_states, "state")
        yield "terminal", f"{states} with no enabled step; --deadlock shows a run to the nearest"
    if result.stuck:
        yield "stuck", f"{plural(result.stuck, 'state')} cannot reach the goal"
    beyond = []
    if result.frontier and result.stop != "depth":
        beyond.append(f"{plural(result.frontier, 'state')} not yet expanded")
    if result.pruned and result.walks is not None:
        beyond.append(f"the states past the bound, which walks entered {plural(result.pruned, 'time')}")
    elif result.pruned:
        beyond.append(f"{plural(result.pruned, 'state')} past the bound")
    if beyond and result.verdict in (Verdict.HOLDS, Verdict.UNDECIDED):
        yield "skipped", f"the successors of {' and '.join(beyond)}"
    reached = [
        goal.name if goal.depth is None else f"{goal.name} after {plural(goal.depth, 'step')}"
        for goal in result.goals
        if goal.reached
    ]
    if reached and result.verdict in (Verdict.HOLDS, Verdict.UNDECIDED):
        yield "reached", ", ".join(reached)
    counted = [
        f"{name} in {plural(states, 'state')}" for name, states in result.counts.items() if states is not None
    ]
    if counted and result.verdict in (Verdict.HOLDS, Verdict.UNDECIDED):
        yield "counted", ", ".join(counted)
    yield from _format_cost(result)
    if stats := result.cluster:
        lost = f"; {plural(stats.losses, 'round')} repeated after losing a worker" if stats.losses else ""
        yield "cluster", f"{plural(stats.workers, 'worker')}{lost}" if stats.workers else "not used"
    if result.request.accept_walks and result.walks is not None and result.finding is None:
        yield "accepted", _format_acceptance(result)
    if result.race:
        yield "engines", result.race
    if result.checkpoint and result.verdict is Verdict.UNDECIDED and not result.is_finished:
        yield "resume", f"dscheck resume {quote(result.checkpoint)}"


def _format_acceptance(result: Result) -> str:
    if result.has_clean_walks:
        return "yes: the walks found no violation, which proves nothing about other runs"
    if result.stop not in ("walks", "time"):
        return "no: the walks ended early"
    return f"no: {result.account.obstacle or 'the walks tested nothing'}"


def _describe_property(result: Result, checked: CheckedProperty) -> Row:
    """Return a property's row on the page of a search without a violation."""
    if any(goal.name == checked.name and goal.reached for goal in result.goals):
        status, role = "reached", "good"
    elif checked.name in result.unreached:
        status, role = f"not reached{_format_range(result)}", "warning"
    elif reason := dict(result.vacuous).get(checked.name):
        status, role = f"vacuous: {reason}", "warning"
    elif result.verdict is not Verdict.HOLDS or checked.name in result.undecided:
        status, role = "undecided", "warning"
    elif result.stop == "depth":
        status, role = f"holds up to depth {result.depth}", "good"
    else:
        status, role = f"holds{_format_scope(result)}", "good"
    return Row([checked.name, f"@{checked.kind}", status], role)
