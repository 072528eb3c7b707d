"""Terminal output of a search result: headline, statistics, warnings and coverage."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import chain
from shlex import quote
from typing import TYPE_CHECKING, Final

from dscheck.checker.notation.properties import LIVENESS
from dscheck.checker.search.diagnostics.profile import format_summary_rows, is_mostly_python
from dscheck.checker.search.omissions import FAILED_ADVISORY
from dscheck.common.formatting import format_duration, format_size, plural
from dscheck.common.text import Line
from dscheck.common.verdict import Verdict

if TYPE_CHECKING:
    from dscheck.checker.search.diagnostics.coverage import Coverage
    from dscheck.checker.search.reduction.symmetry import SymmetryStats
    from dscheck.checker.search.result import Result
    from dscheck.checker.traces.finding import Finding


_MAX_LISTED_VALUES: Final = 8
_ADJECTIVES = {"linearizable": "linearizable", "sequentially_consistent": "sequentially consistent"}


def format_headline(result: Result) -> str:
    """Return the verdict and its scope in one line."""
    match result.verdict:
        case Verdict.HOLDS if _checks_nothing(result):
            return f"{result.model}: no property was checked{_format_scope(result)}"
        case Verdict.HOLDS if result.undecided_by_depth:
            return f"{result.model}: safety holds{_format_scope(result)}{_format_exceptions(result)}"
        case Verdict.HOLDS:
            return f"{result.model} holds{_format_scope(result)}{_format_exceptions(result)}"
        case Verdict.UNDECIDED if result.pruned and not result.states:
            return f"{result.model} is undecided: no initial state is within its bound"
        case Verdict.UNDECIDED if result.undecided_by_depth:
            caveat = (
                "but a search with a depth limit cannot decide "
                f"{_abbreviate_names(result.undecided_by_depth)}"
            )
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


def format_warnings(result: Result) -> Iterator[str]:
    """Yield the caveats that weaken the verdict."""
    if result.verdict in (Verdict.HOLDS, Verdict.UNDECIDED):
        within = _format_range(result)
        yield from (f"the goal {goal} was not reached{within}" for goal in result.unreached)
        if result.never_enabled:
            yield f"never enabled{within}: {', '.join(result.never_enabled)}"
        if result.python_calls or result.verdict is Verdict.HOLDS:  # otherwise no property was evaluated
            yield from (f"{name} is vacuous: {reason}" for name, reason in result.vacuous)
        if result.verdict is Verdict.HOLDS and _checks_nothing(result):
            yield "no property was checked: mark one with @always, @sometimes or @eventually"
        yield from result.mistakes
        if result.unchecked_liveness:
            names = _abbreviate_names(result.unchecked_liveness)
            yield f"not checked: {names}; liveness {_explain_unchecked(result)}"
        elif result.undecided_by_depth:
            yield "liveness needs all states, and was not decided: leave out --depth"
        elif result.is_partial and (liveness := _list_decided_liveness(result)):
            yield f"{_abbreviate_names(liveness)}: only runs within the explored states were checked"
        if result.untested_durable:
            yield (
                "no node crashes, so durable(...) has no effect on "
                f"{_abbreviate_names(result.untested_durable)}: set a crash budget above 0"
            )
        if result.growing:
            yield (
                f"{_abbreviate_names(result.growing)} kept growing and may be unbounded: "
                "add a require(...) or a @bound, or pass --depth N"
            )
    if result.stored_copies:
        yield (
            f"a copy of a node is stored in {_abbreviate_names(result.stored_copies)}, where it is the node "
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
        if checked.kind in LIVENESS and checked.name not in result.undecided
    ]


def _explain_unchecked(result: Result) -> str:
    if result.merged and result.is_finished:
        return "needs a view that keeps what the steps depend on"
    return "cannot be checked by random walks" if result.stop == "walks" else "needs a finished search"


def _abbreviate_names(names: Sequence[str]) -> str:
    return ", ".join(names[:3]) + (f" and {len(names) - 3} more" if len(names) > 3 else "")


def format_coverage(coverage: Coverage) -> Iterator[Line]:
    """Yield the counts of each action, the values of each variable, and the trace to each goal."""
    yield Line("plain", "")
    width = max((len(action.name) for action in coverage.actions), default=0)
    counts = [["" if n is None else f"{n:,}" for n in (row.enabled, row.taken)] for row in coverage.actions]
    count_width = max(map(len, ("enabled", *chain(*counts))))
    yield Line("heading", f"  {'action':<{width}}  {'enabled':>{count_width}}  {'taken':>{count_width}}")
    for action, (enabled, taken) in zip(coverage.actions, counts, strict=True):
        role = "warning" if action.taken == 0 else "plain"
        yield Line(role, f"  {action.name:<{width}}  {enabled:>{count_width}}  {taken:>{count_width}}")
    if coverage.values:
        width = max(map(len, coverage.values))
        yield Line("plain", "")
        yield Line("heading", f"  {'variable':<{width}}  values")
        yield from (
            Line("plain", f"  {name:<{width}}  {_abbreviate_values(values)}")
            for name, values in coverage.values.items()
        )
    for name, trace in coverage.goals.items():
        yield Line("plain", "")
        yield Line("heading", f"  trace to {name}")
        yield from (Line("plain", f"{number:5}  {step.label}") for number, step in enumerate(trace.steps, 1))


def _abbreviate_values(values: tuple[str, ...]) -> str:
    shown = ", ".join(values[:_MAX_LISTED_VALUES])
    return shown if len(values) <= _MAX_LISTED_VALUES else f"{shown}, ... {len(values):,} in all"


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
    names = [omission.what for omission in result.account.left_out if FAILED_ADVISORY in omission.reason]
    return f", apart from {', '.join(names)}" if names else ""


def _is_fully_checked(result: Result) -> bool:
    """Return whether all reported states were checked.

    An aborted saturation may not have checked the last.
    """
    return result.engine == "explicit" or result.depth is not None or result.stop == "exhausted"


def _format_partly_checked(result: Result) -> str:
    return f"{plural(result.states, 'state')} found but not all checked, {_format_stop(result)}"


def _format_extent(result: Result) -> str:
    """Describe how much an undecided search covered, and why it stopped."""
    states = plural(result.states, "state")
    if result.stop == "walks":
        walks = plural(result.request.walks or 0, "random walk")
        return f"{states} on {walks} of up to {plural(result.request.length, 'step')}"
    return f"{states}, {_format_stop(result)}"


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
            return f"but {_abbreviate_names(result.unchecked_liveness)} was not checked"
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
        yield "visited", f"{stats.visited:,} {qualifier}, one per orbit under permutations of {nodes}"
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
    if result.nodes is None:
        yield "cost", f"{cost}, {result.bytes_per_state:.1f} bytes per state"
    else:
        yield "cost", f"{cost}, a diagram of {plural(result.nodes, 'node')} for all states"
    if is_slow:
        yield from format_summary_rows(result.profile, result.python_seconds)


def format_summary(result: Result) -> Iterator[tuple[str, str]]:
    """Yield the statistics as (label, text) rows."""
    covered = [plural(result.states, "state")]
    if result.transitions is not None:
        covered.append(plural(result.transitions, "transition"))
    if result.stop in ("exhausted", "depth") and result.depth is not None:
        covered.append(f"{plural(result.depth, 'step')} deep")
    yield "covered", ", ".join(covered)
    if result.merged:
        yield "merged", f"{plural(result.merged, 'more state')} with the view of an earlier one"
    if result.verdict is Verdict.HOLDS and (checked := _list_checked(result)):
        yield "checked", ", ".join(checked)
    if result.verdict is Verdict.HOLDS and _checks_nothing(result) and result.terminal_states:
        states = plural(result.terminal_states, "state")
        yield "terminal", f"{states} with no enabled step; --deadlock shows a run to the nearest"
    if result.stuck:
        yield "stuck", f"{plural(result.stuck, 'state')} cannot reach the goal"
    if result.symmetry is not None:
        yield from _format_symmetry(
            result.symmetry, "including those past the bound" if result.pruned else "of them"
        )
    beyond = []
    if result.frontier and result.stop != "depth":
        beyond.append(f"{plural(result.frontier, 'state')} not yet expanded")
    if result.pruned:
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
    if result.race:
        yield "engines", result.race
    if result.checkpoint and result.verdict is Verdict.UNDECIDED and not result.is_finished:
        yield "resume", f"dscheck resume {quote(result.checkpoint)}"
