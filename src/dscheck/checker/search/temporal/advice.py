"""Tests whether more fairness would remove a violation, before a report advises it.

The fairness of a neglected step excludes one lasso, but another may violate the same property. So the
property is checked again with that fairness. The state graph does not depend on fairness, and is reused.

The graph must be complete. Within a depth or a @bound, fairness may only make all runs exceed that limit.
"""

from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from dscheck._engine import Search
from dscheck.checker.notation.properties import TEMPORAL
from dscheck.checker.rules.instances import STRONG, WEAK
from dscheck.checker.search.temporal.formulas import build_question
from dscheck.common.errors import ModelError

if TYPE_CHECKING:
    from dscheck.checker.notation.marks import Declared
    from dscheck.checker.rules.system import System
    from dscheck.checker.traces.finding import Finding, NeglectedStep

_MAX_STEPS: Final = 6
"""The number of neglected steps that are tried. Each costs one check of the property."""
_MAX_STORED_STATES: Final = 1_000_000
_MAX_NEW_STATES: Final = 3_000
"""Walks and the symbolic engine have no graph. One is built if it has at most this many states."""


def confirm_advice(
    system: System, finding: Finding, search: Search | None = None, states: int = 0
) -> Finding:
    """Set `removes_violation` in the neglected steps. `search` is complete, and has stored `states`."""
    if finding.fairness is None or not finding.fairness.neglected or states > _MAX_STORED_STATES:
        return finding
    steps = list(finding.fairness.neglected)
    # The violation stands, whatever a limit, Ctrl-C or a state beyond those of the search does to the advice.
    with suppress(KeyboardInterrupt, ModelError):
        if (graph := search or _search_small_model(system)) is not None:
            for index, step in enumerate(steps[:_MAX_STEPS]):
                steps[index] = replace(step, removes_violation=_holds_with(system, graph, finding, step))
    return replace(finding, fairness=replace(finding.fairness, neglected=tuple(steps)))


def _search_small_model(system: System) -> Search | None:
    search = Search(system.rules, system, system.initial, direct=system.direct)
    report = search.breadth_first(states=_MAX_NEW_STATES)
    system.add_batch_fairness()
    return search if report.stop == "exhausted" and report.finding is None and not report.pruned else None


def _holds_with(system: System, search: Search, finding: Finding, step: NeglectedStep) -> bool | None:
    """Return whether the property holds for all its arguments, if the step has its advised fairness."""
    trees = [tree for tree in system.trees(finding.kind) if system.instances[tree].name == finding.name]
    report = search.check_liveness(
        [
            build_question(system, tree, bounded=False) if finding.kind == TEMPORAL else (tree, finding.kind)
            for tree in trees
        ],
        _raise_fairness(system, step),
    )
    if report.stop == "interrupted":
        raise KeyboardInterrupt
    if report.holding_count == len(trees):
        return True
    return False if report.trace else None


def _raise_fairness(system: System, step: NeglectedStep) -> list[int]:
    """Return the fairness of each tree, as it would be with the advised decorator."""
    strength = STRONG if step.strength == "strong" else WEAK
    methods = {one.name: one for kind in ("action", "receive") for one in system.model.declared(kind)}
    advised = methods[step.method]
    fairness = [instance.fairness for instance in system.instances]
    for tree in system.trees("action", "receive"):
        instance = system.instances[tree]
        method = methods[instance.name]
        # Weak fairness for each message does not give it to the instance for all batches of a node.
        is_implied = strength == STRONG or instance.repeats_steps or not method.takes_several
        if is_implied and (method is advised or _has_same_decorator(method, advised)):
            fairness[tree] = max(fairness[tree], strength)
    return fairness


def _has_same_decorator(method: Declared, advised: Declared) -> bool:
    """Return whether both are steps of the advised processes, and have no fairness of their own position."""
    if method.options.get("position") is not None or advised.options.get("position") is not None:
        return False
    processes = method.processes
    return bool(processes) and all(one in advised.processes for one in processes)
