"""The verdict of a search in one line, and the phrases for its scope.

TwoPhaseCommit holds in all its 56 states
Likes violates every_like_counts, after 4 steps
Raft is undecided: no violation in 1,000 states, then the state limit was reached
"""

from typing import TYPE_CHECKING

from dscheck.checker.notation.properties import LIVENESS
from dscheck.checker.search.search_outcome import SearchOutcome
from dscheck.common.formatting import format_duration, format_size, join_first, plural
from dscheck.common.limits import STOP_REASONS
from dscheck.common.verdict import Verdict

if TYPE_CHECKING:
    from dscheck.checker.traces.finding import Finding

_ADJECTIVES = {"linearizable": "linearizable", "sequentially_consistent": "sequentially consistent"}


def format_headline(result: SearchOutcome) -> str:
    match result.verdict:
        case Verdict.HOLDS if checks_nothing(result):
            return f"{result.model}: no property was checked{format_scope(result)}"
        case Verdict.HOLDS if result.undecided_by_depth:
            return f"{result.model}: safety holds{format_scope(result)}"
        case Verdict.HOLDS:
            return result.account.qualify(f"{result.model} holds{format_scope(result)}")
        case Verdict.UNDECIDED:
            return f"{result.model} is undecided: {explain_undecided(result)}"
        case _:
            return _format_violation(result)


def explain_undecided(result: SearchOutcome) -> str:
    if result.stopped_in_setup:
        return f"{STOP_REASONS[result.stop]} before its setup finished"
    if result.pruned and not result.states:
        return "no initial state is within its bound"
    if result.undecided_by_depth and not result.account.obstacle:
        return describe_depth_limit(result, join_first(result.undecided_by_depth))
    # If the only reason is an unchecked liveness property, the next case names it.
    if result.is_finished and (result.account.obstacle or not result.unchecked_liveness):
        return result.account.obstacle
    if _is_fully_checked(result):
        return f"no violation in {_format_extent(result)}"
    return f"no violation seen; {_format_partly_checked(result)}"


def describe_depth_limit(result: SearchOutcome, liveness: str) -> str:
    return (
        f"no violation up to depth {result.depth}, but a search with a depth limit cannot decide {liveness}"
    )


def checks_nothing(result: SearchOutcome) -> bool:
    return not (result.properties or result.request.deadlock)


def format_scope(result: SearchOutcome) -> str:
    """Return the scope of the verdict "holds"."""
    if result.stop == "depth":
        frontier, verb = plural(result.frontier, "state"), "was" if result.frontier == 1 else "were"
        return f" up to depth {result.depth} ({frontier} at that depth {verb} not expanded)"
    if result.merged:
        within = " and within its bound" if result.pruned else ""
        return f" under its view{within}, in all {plural(result.states, 'state')}"
    if result.has_merged_steps:
        scope = "within its bound" if result.pruned else "in all its states"
        return f" {scope}, of which {result.states:,} remain with merged steps"
    if result.pruned:
        return f" within its bound, in all {plural(result.states, 'state')}"
    return f" in all its {plural(result.states, 'state')}"


def format_range(result: SearchOutcome) -> str:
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


def _is_fully_checked(result: SearchOutcome) -> bool:
    """A symbolic search by saturation (`depth` is None) that is stopped may not have checked its newest
    states."""
    return result.engine == "explicit" or result.depth is not None or result.stop == "exhausted"


def _format_partly_checked(result: SearchOutcome) -> str:
    return f"{plural(result.states, 'state')} found but not all checked, {_format_stop(result)}"


def _format_extent(result: SearchOutcome) -> str:
    extent = format_states(result)
    if result.walks is not None:
        extent += (
            f" on {plural(result.walks, 'random walk')} of up to {plural(result.request.length, 'step')}"
        )
    return extent if result.stop == "walks" else f"{extent}, {_format_stop(result)}"


def format_states(result: SearchOutcome) -> str:
    if result.states_accuracy == "exact":
        return plural(result.states, "state")
    unit = 10 ** max(len(str(result.states)) - 2, 0)  # two significant digits
    if result.states_accuracy == "estimate":
        return f"about {plural(round(result.states / unit) * unit, 'state')}"
    return f"at least {plural(result.states // unit * unit, 'state')}"


def _format_stop(result: SearchOutcome) -> str:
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


def _format_violation(result: SearchOutcome) -> str:
    model, finding = result.model, result.finding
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
            return f"{model} never reaches {' and '.join(result.unreached)}{format_range(result)}"
        case "recoverable":
            return f"{model} violates {_format_property(finding)}: {after}, its goal is unreachable{under}"
        # Some temporal formulas are violated by a finite run, which has no loop.
        case "temporal" if result.trace is not None and result.trace.loop is None:
            return f"{model} violates {_format_property(finding)}, {after}"
        case kind if kind in LIVENESS:
            return f"{model} violates {_format_property(finding)}: {_format_lasso(result)}{under}"
        case "deadlock":
            # The reasons of a deadlock are the @ends methods that are false.
            ends = (
                "an @ends method is false"
                if finding.reasons
                else "no @ends method marks the state as terminal"
            )
            return f"{model} deadlocks {after}: no action is enabled, and {ends}"
        case "stuck":
            return f"{model} gets stuck {after}: {dict(finding.arguments)['process']} can never go on"
        case "initial":
            return f"{model} violates {finding.name}: the abstract model does not allow its initial state"
        case "refines":
            return f"{model} violates {finding.name}: the abstract model does not allow step {steps}"
        case _:
            raised = finding.failure.kind if finding.failure else "an exception"
            return f"{model} is invalid: the model raised {raised} in {finding.name}, {after}"


def describe_violation(result: SearchOutcome) -> str:
    """Return what follows the name of a violated property in a table, such as "after 4 steps"."""
    finding, trace = result.finding, result.trace
    assert finding is not None
    if trace is None:
        return f"not reached{format_range(result)}"
    under = " under its view" if result.rests_on_view else ""
    if trace.loop is not None:
        return f"{_format_lasso(result)}{under}"
    after = f"after {plural(len(trace.steps), 'step')}" if trace.steps else "at the start"
    return f"raises {finding.failure.kind} {after}" if finding.failure else f"{after}{under}"


def _format_property(finding: Finding) -> str:
    has_arguments = finding.arguments and finding.kind != "stuck"  # that name has its process
    return finding.name + (f" for {finding.arguments_text}" if has_arguments else "")


def _format_lasso(result: SearchOutcome) -> str:
    trace = result.trace
    assert trace is not None
    assert trace.loop is not None
    after = f"after {plural(trace.loop, 'step')}" if trace.loop else "from the start"
    cycle = len(trace.steps) - trace.loop
    return (
        f"{after}, {plural(cycle, 'step')} can repeat forever"
        if cycle
        else f"{after}, nothing more has to happen"
    )
