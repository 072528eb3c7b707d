"""Checks and explains the counterexample to a liveness property, in Python.

It is a lasso with a fair cycle; a bad prefix of a @temporal formula; or, for @recoverable, a path to a state
from which the goal is unreachable. Under a @view, a cycle may end in a state that equals its first one only
in the view.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from dscheck._engine import Search
from dscheck.checker.notation.properties import TEMPORAL
from dscheck.checker.notation.views import VIEW, name_views
from dscheck.checker.rules.instances import GOAL, STEPS, TRIGGER
from dscheck.checker.rules.reduction.quotient import Quotient
from dscheck.checker.rules.slot import State, is_same_state, state_at
from dscheck.checker.traces.evidence import describe_violation, explain_state
from dscheck.checker.traces.fairness import (
    find_neglected_steps,
    find_starved_turn,
    group_by_strength,
    is_fair,
    iter_successors,
    list_fairness,
)
from dscheck.checker.traces.finding import Finding, Reason
from dscheck.checker.traces.formulas import FormulaValues
from dscheck.checker.traces.stopped_steps import list_disabled_steps
from dscheck.checker.traces.view_replay import ViewReplay
from dscheck.common.errors import DscheckError, ModelError
from dscheck.common.formatting import join_first

if TYPE_CHECKING:
    from dscheck._engine import Step as EngineStep
    from dscheck.checker.rules.system import System

_MAX_LISTED_STEPS: Final = 6
_MAX_UNMERGED_STATES: Final = 2_000
"""A @view may hide the way to a goal, so this many states are first searched without it."""
_MAX_REPLAY_STATES: Final = 20_000_000
"""Limit of the explicit search for a goal in a replay. A symbolic search may have covered far more."""


def explain_liveness(
    system: System, tree: int, path: Sequence[EngineStep], loop: int | None, *, uses_view: bool = True
) -> Finding:
    """`uses_view` is False for a search that has ignored the model's @view."""
    cycle = path[len(path) - 1 if loop is None else loop :]
    instance = system.instances[tree]
    if starved := find_starved_turn(system, cycle):
        raise ModelError(
            f"{instance.name} cannot be decided: it fails in a loop in which {starved} never gets its turn, "
            "which asyncio would not allow; write each task as a @process, or bound the loop"
        )
    if instance.kind == TEMPORAL:
        finding = describe_violation(instance, tuple(evaluate_formula(system, tree, path, loop).explain()))
        if loop is None:
            return finding
    else:
        without_goal = (state for _, _, state in cycle if not evaluate_liveness(system, tree, state) & GOAL)
        finding = explain_state(system, instance, next(without_goal, state_at(cycle, 0)))
    if len(cycle) == 1:
        reasons = (*finding.reasons, *_describe_last_state(system, path))
        finding = replace(finding, reasons=reasons, disabled=list_disabled_steps(system, state_at(path, -1)))
    if uses_view and system.model.declared(VIEW):
        finding = replace(finding, reasons=(*finding.reasons, *_describe_view(system, cycle, loop)))
    if loop is not None:
        neglected = find_neglected_steps(system, cycle, instance.args, by_label=instance.kind == TEMPORAL)
        assumed = group_by_strength(list_fairness(system.model))
        finding = replace(finding, fairness=replace(assumed, neglected=neglected))
    return finding


def _describe_view(system: System, cycle: Sequence[EngineStep], loop: int | None) -> Iterator[Reason]:
    name = name_views(system.model)
    if loop is None:
        yield Reason(f"the states that follow were searched under {name}")
    elif not is_same_state(state_at(cycle, 0), state_at(cycle, -1)):
        yield Reason(f"the states before and after the loop differ, but are equal under {name}")


def evaluate_formula(
    system: System, tree: int, path: Sequence[EngineStep], loop: int | None
) -> FormulaValues:
    return FormulaValues(
        system, tree, path, loop, lambda step, state: any(iter_successors(system, step, state))
    )


def complete_prefix(system: System, tree: int, path: list[EngineStep]) -> tuple[list[EngineStep], int | None]:
    """Return a path and its loop that show the violation of a formula, given a bad prefix from the engine.

    Usually that is the prefix itself. But the engine may end the prefix before any one part of the formula is
    false. Take `implies(taken(a), p) & implies(~taken(a), q)` in a last state where p and q are both false.
    Every next step violates it, but the part that fails depends on the step. So the first enabled step is
    added. If none is enabled, the run stays in the last state, which is a lasso with an empty cycle.
    """
    if system.instances[tree].kind != TEMPORAL or evaluate_formula(system, tree, path, None).is_violated:
        return path, None
    for step in system.trees(*STEPS):
        for picks, after in iter_successors(system, step, state_at(path, -1)):
            return [*path, (step, picks, after)], None
    return path, len(path) - 1


def evaluate_liveness(system: System, tree: int, state: State) -> int:
    """Return the bits GOAL and TRIGGER of a liveness property in a state."""
    return int(system.run_in(tree, state).result)


def _describe_last_state(system: System, path: Sequence[EngineStep]) -> Iterator[Reason]:
    (_, _, start), (_, _, end) = path[0], path[-1]
    steps = (
        system.instances[tree] for tree in system.trees(*STEPS) if any(iter_successors(system, tree, end))
    )
    names = [step.label() for step in steps if not step.repeats_steps]
    yield Reason("enabled in the last state: " + (join_first(names, _MAX_LISTED_STEPS) or "nothing"))
    before, after = system.view(start), system.view(end)
    for kind, place in system.model.layout.budgets.items():
        if before.value(place) and not after.value(place):
            yield Reason(f"the {kind} budget is used up")


def is_violation(system: System, tree: int, path: Sequence[EngineStep], loop: int | None) -> bool:
    if loop is not None:
        return _is_violating_lasso(system, tree, path, loop)
    if system.instances[tree].kind == TEMPORAL:
        return evaluate_formula(system, tree, path, None).is_violated
    return _is_goal_unreachable(system, tree, state_at(path, -1))


def _is_violating_lasso(system: System, tree: int, path: Sequence[EngineStep], loop: int) -> bool:
    states = [state for _, _, state in path[loop:]]
    if not states or not _is_closed(system, path[loop:]):
        return False
    if system.instances[tree].kind == TEMPORAL:
        is_violated = evaluate_formula(system, tree, path, loop).is_violated
        return is_violated and is_fair(system, path[loop:], by_label=True)
    masks = [evaluate_liveness(system, tree, state) for _, _, state in path]
    has_goal = [bool(mask & GOAL) for mask in masks]
    match system.instances[tree].kind:
        case "eventually_always":
            is_violated = not all(has_goal[loop:])
        case "always_eventually":
            is_violated = not any(has_goal[loop:])
        case "eventually":
            is_violated = not any(has_goal)
        # A @leads_to is violated if no goal follows some trigger. The cycle repeats, so a trigger inside the
        # cycle is followed by all of its states, including the earlier ones.
        case _:
            is_violated = any(
                mask & TRIGGER and not any(has_goal[min(index, loop) :]) for index, mask in enumerate(masks)
            )
    return is_violated and is_fair(system, path[loop:])


def _is_closed(system: System, cycle: Sequence[EngineStep]) -> bool:
    """Return whether a path ends in its first state, or can be repeated up to the model's view."""
    if is_same_state(state_at(cycle, 0), state_at(cycle, -1)):
        return True
    return bool(system.model.declared(VIEW)) and ViewReplay(system).repeats(cycle)


def _finds_goal_nearby(system: System, tree: int, state: State) -> bool:
    search = Search(system.rules, system, [list(state)], direct=system.direct)
    report = search.breadth_first(states=_MAX_UNMERGED_STATES)
    if report.stop == "interrupted":
        raise KeyboardInterrupt
    count = sum(report.stored)
    return any(evaluate_liveness(system, tree, search.state(index)) & GOAL for index in range(count))


def _is_goal_unreachable(system: System, tree: int, state: State) -> bool:
    """Search exhaustively for the goal. Raises DscheckError if too many states are reachable."""
    quotient = Quotient(system) if system.model.declared(VIEW) else None
    if quotient is not None and _finds_goal_nearby(system, tree, state):
        return False
    search = Search(system.rules, system, [list(state)], direct=system.direct, view=quotient)
    report = search.breadth_first(states=_MAX_REPLAY_STATES)
    if report.stop == "interrupted":
        raise KeyboardInterrupt
    if report.finding is not None:  # another failure has stopped the search, so it proves nothing
        return False
    if report.stop == "states":
        name = system.instances[tree].name
        raise DscheckError(
            f"more than {_MAX_REPLAY_STATES:,} states are reachable, too many for a replay to check {name}: "
            'search again with engine="symbolic"'
        )
    liveness = search.check_liveness([(tree, "recoverable")], [])
    # The trace leads to the nearest state that cannot reach the goal. With one entry, that is `state` itself.
    return len(liveness.trace) == 1
