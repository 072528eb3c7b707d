"""The fairness of a lasso: whether its cycle is fair, and which further fairness would exclude it.

Suppose that the cycle never takes `grant(c1)`. If that step is enabled in all states of the cycle, weak
fairness of `grant` excludes the lasso. If it is enabled only in some, only strong fairness does. A stuttering
step does not count as enabled.
"""

from collections.abc import Iterator, Mapping, Sequence
from itertools import pairwise
from typing import TYPE_CHECKING, Final, NamedTuple

from dscheck.checker.notation.processes.registry import Turn
from dscheck.checker.rules.instances import STEPS, STRONG, UNFAIR, WEAK, declared_fairness
from dscheck.checker.rules.runs.footprint import DISABLED
from dscheck.checker.rules.slot import State, is_same_state
from dscheck.checker.traces.finding import Fairness, NeglectedStep
from dscheck.common.formatting import join_with_and

if TYPE_CHECKING:
    from dscheck._engine import Step as EngineStep
    from dscheck.checker.notation.model import Model
    from dscheck.checker.rules.instances import Instance
    from dscheck.checker.rules.runs.tracked_run import TrackedRun
    from dscheck.checker.rules.system import System

_WORDS: Final = {WEAK: "weak", STRONG: "strong"}


class _Candidate(NamedTuple):
    """A step that is enabled in a cycle, but never taken. The smallest tuple is the most useful to report."""

    is_unrelated: bool
    """Whether it shares no argument with the violated property."""
    needed: int
    """The fairness that would exclude the cycle."""
    tree: int


def iter_successors(system: System, tree: int, state: State) -> Iterator[tuple[list[int], list[int]]]:
    current = system.encoding.slots.apply(state, [], [])
    for run in system.runs(tree, state):
        if run.leaf != DISABLED and run.error is None:
            after = system.encoding.slots.apply(state, *run.effects)
            if not is_same_state(after, current):
                yield list(run.run.picks), after


def is_fair(system: System, cycle: Sequence[EngineStep], *, by_label: bool = False) -> bool:
    """`by_label` is as for `_find_excluding_fairness`."""
    system.add_batch_fairness()
    for tree in system.trees(*STEPS):
        declared = system.instances[tree].fairness
        if declared != UNFAIR:
            excluding = _find_excluding_fairness(system, tree, cycle, by_label)
            if UNFAIR < excluding <= declared:  # UNFAIR < WEAK < STRONG
                return False
    return not find_starved_turn(system, cycle)


def find_starved_turn(system: System, cycle: Sequence[EngineStep]) -> str:
    """Describe a task or timeout of a fair process that could always go next in a cycle, but never does.

    An event loop is fair to these, but to the engine they are options of `choose`, which is not.
    """
    for tree in dict.fromkeys(tree for tree, _, _ in cycle[1:]):
        instance = system.instances[tree]
        if instance.kind != "action" or instance.fairness == UNFAIR or not instance.processes:
            continue
        passed_over = []
        for (_, _, state), (step, picks, _) in pairwise(cycle):
            if step == tree:
                runs = [footprint.run for footprint in system.runs(tree, state) if footprint.leaf != DISABLED]
                taken = [run for run in runs if list(run.picks) == list(picks)]
                passed_over.append(_name_turns(runs) - _name_turns(taken))
        if starved := set.intersection(*passed_over):
            return f"{min(starved)} of {instance.label()}"
    return ""


def _name_turns(runs: Sequence[TrackedRun]) -> set[str]:
    return {option.name for run in runs for option in run.chosen if isinstance(option, Turn)}


def _find_excluding_fairness(system: System, tree: int, cycle: Sequence[EngineStep], by_label: bool) -> int:
    """Return the weakest fairness of a step under which a cycle is unfair; UNFAIR if there is none.

    As in TLA+, the cycle takes the step if one of its transitions has an effect that the step could have
    there, even if another step made that transition. With `by_label`, the transition must also have the
    step's label. That is for temporal formulas, which can test which step is taken.
    """
    label, is_enabled = system.instances[tree].label(), []
    # A cycle without a step stays in its one state forever, which counts as one transition to that state.
    transitions = pairwise(cycle if len(cycle) > 1 else [*cycle, *cycle])
    for (_, _, state), (step, _, after) in transitions:
        successors = [successor for _, successor in iter_successors(system, tree, state)]
        has_effect = any(is_same_state(after, successor) for successor in successors)
        if has_effect and (not by_label or system.instances[step].label() == label):
            return UNFAIR
        is_enabled.append(bool(successors))
    if not any(is_enabled):
        return UNFAIR
    return WEAK if all(is_enabled) else STRONG


def list_fairness(model: Model) -> dict[str, int]:
    """Return the fairness of each action and handler, and of `restart` and `heal` if they can happen."""
    needs = {"restart": ("crash", "restart"), "heal": ("partition",)}
    faults = [name for name in needs if all(model.layout.can_happen(fault) for fault in needs[name])]
    methods = (*model.declared("action"), *model.declared("receive"))
    return dict.fromkeys(faults, WEAK) | {method.name: declared_fairness(method) for method in methods}


def group_by_strength(fairness: Mapping[str, int]) -> Fairness:
    weak, strong, unfair = (
        tuple(name for name in fairness if fairness[name] == strength) for strength in (WEAK, STRONG, UNFAIR)
    )
    return Fairness(weak, strong, unfair)


def find_neglected_steps(
    system: System, cycle: Sequence[EngineStep], subjects: Sequence[object], *, by_label: bool
) -> tuple[NeglectedStep, ...]:
    """Return the steps that would exclude a cycle, if they had more fairness than the model declares.

    The result has at most one step of each action or handler. Steps on `subjects`, the arguments of the
    violated property, come first, and then those that need only weak fairness.
    """
    system.add_batch_fairness()
    fairness = list_fairness(system.model)
    batch_handlers = {method.name for method in system.model.declared("receive") if method.takes_several}
    by_method: dict[str, list[_Candidate]] = {}
    for tree in system.trees("action", "receive"):
        step = system.instances[tree]
        if fairness[step.name] == STRONG:
            continue
        needed = _find_excluding_fairness(system, tree, cycle, by_label)
        if needed != UNFAIR and step.name in batch_handlers and not step.repeats_steps:
            # This is the instance for all messages of a node, but declared fairness applies to each message
            # separately. The instance may be enabled throughout although no single message stays in flight.
            # Weak fairness would then not exclude the cycle, so strong fairness is advised.
            needed = STRONG
        if needed > fairness[step.name]:
            is_unrelated = not any(arg is subject for arg in step.args for subject in subjects)
            by_method.setdefault(step.name, []).append(_Candidate(is_unrelated, needed, tree))
    best = sorted(min(candidates) for candidates in by_method.values())
    steps = ((system.instances[candidate.tree], candidate.needed) for candidate in best)
    return tuple(_advise(system.model, step, _WORDS[needed]) for step, needed in steps)


def _advise(model: Model, step: Instance, strength: str) -> NeglectedStep:
    method = next(one for one in model.declared(step.kind) if one.name == step.name)
    if not (processes := method.processes):
        return NeglectedStep(step.label(), step.name, strength, f'@{step.kind}(fair="{strength}")', step.name)
    position = method.options.get("position")
    option = f'fair="{strength}"' if position is None else f'fair_at={{"{position}": "{strength}"}}'
    return NeglectedStep(
        step.label(), join_with_and(one.name for one in processes), strength, f"@process({option})", step.name
    )
