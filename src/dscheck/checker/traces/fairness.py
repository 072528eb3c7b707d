"""The fairness of a lasso: whether its cycle is fair, and which further fairness would exclude it."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from itertools import pairwise
from typing import TYPE_CHECKING, Final

from dscheck.checker.rules.faults import can_happen
from dscheck.checker.rules.instances import STEPS, STRONG, UNFAIR, WEAK, declared_fairness
from dscheck.checker.rules.runs.footprint import DISABLED
from dscheck.checker.rules.slot import State, is_same_state
from dscheck.checker.traces.finding import Fairness, NeglectedStep

if TYPE_CHECKING:
    from dscheck._engine import Step as EngineStep
    from dscheck.checker.notation.model import Model
    from dscheck.checker.rules.system import System

_WORDS: Final = {WEAK: "weak", STRONG: "strong"}


def iter_successors(system: System, tree: int, state: State) -> Iterator[tuple[list[int], list[int]]]:
    """Yield the picks and the successor state of each non-stuttering outcome of a tree."""
    current = system.encoding.slots.apply(state, [], [])
    for run in system.runs(tree, state):
        if run.leaf != DISABLED and run.error is None:
            after = system.encoding.slots.apply(state, *run.effects)
            if not is_same_state(after, current):
                yield list(run.run.picks), after


def is_fair(system: System, cycle: Sequence[EngineStep], *, by_label: bool = False) -> bool:
    """Return whether a cycle is fair. `by_label` is as for `_find_excluding_fairness`."""
    system.add_batch_fairness()
    for tree in system.trees(*STEPS):
        declared = system.instances[tree].fairness
        if (
            declared != UNFAIR
            and UNFAIR < _find_excluding_fairness(system, tree, cycle, by_label) <= declared
        ):
            return False
    return True


def _find_excluding_fairness(system: System, tree: int, cycle: Sequence[EngineStep], by_label: bool) -> int:
    """Return the weakest fairness of a step under which a cycle is unfair; UNFAIR if there is none.

    A cycle must take each weakly fair step that is always enabled, and each strongly fair step that is ever
    enabled. Another step with the same effect counts as that step, unless `by_label`: a formula can
    distinguish them.
    """
    label, is_enabled = system.instances[tree].label(), []
    for (_, _, state), (step, _, after) in pairwise(cycle if len(cycle) > 1 else [*cycle, *cycle]):
        successors = [successor for _, successor in iter_successors(system, tree, state)]
        has_effect = any(is_same_state(after, successor) for successor in successors)
        if has_effect and (not by_label or system.instances[step].label() == label):
            return UNFAIR
        is_enabled.append(bool(successors))
    if not any(is_enabled):
        return UNFAIR
    return WEAK if all(is_enabled) else STRONG


def list_fairness(model: Model) -> dict[str, int]:
    """Return the fairness of each action and handler, and of the fair faults that can happen."""
    causes = {"restart": ("crash", "restart"), "heal": ("partition",)}
    faults = [name for name in causes if all(can_happen(model.layout, one) for one in causes[name])]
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
    """Return a step of each action or handler whose fairness would exclude a fair cycle.

    Steps on `subjects`, the arguments of the violated property, come first, and then those that need only
    weak fairness.
    """
    system.add_batch_fairness()
    fairness = list_fairness(system.model)
    batch_handlers = {method.name for method in system.model.declared("receive") if method.takes_several}
    found: dict[str, list[tuple[bool, int, int]]] = {}
    for tree in system.trees("action", "receive"):
        step = system.instances[tree]
        if fairness[step.name] == STRONG:
            continue
        needed = _find_excluding_fairness(system, tree, cycle, by_label)
        if needed != UNFAIR and step.name in batch_handlers and not step.repeats_steps:
            needed = STRONG  # its fairness is per message, and no message need stay in flight
        if needed > fairness[step.name]:
            is_unrelated = not any(arg is subject for arg in step.args for subject in subjects)
            found.setdefault(step.name, []).append((is_unrelated, needed, tree))
    steps = ((system.instances[tree], needed) for _, needed, tree in sorted(map(min, found.values())))
    return tuple(
        NeglectedStep(step.label(), step.name, _WORDS[needed], f'@{step.kind}(fair="{_WORDS[needed]}")')
        for step, needed in steps
    )
