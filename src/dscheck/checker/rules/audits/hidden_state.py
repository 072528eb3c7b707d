"""Detection of hidden state: models that depend on more than their tracked state.

The engine reuses a footprint wherever its observations have the same results. That is sound only if methods
are functions of what they observe. Two things reveal one that is not: a run that diverges from an earlier one
after the same observations, and a stored footprint that the audit cannot reproduce.
"""

from __future__ import annotations

from collections.abc import Iterator
from itertools import islice, zip_longest
from math import ceil
from random import Random
from typing import TYPE_CHECKING

from dscheck.checker.rules.compiled_model import describe_divergence, hidden_state_error
from dscheck.checker.rules.instances import SYMMETRY_CHECK
from dscheck.checker.rules.runs.footprint import DISABLED
from dscheck.checker.rules.runs.tracked_run import Diverged
from dscheck.checker.rules.slot import Observation
from dscheck.common.limits import Budget, Limits

if TYPE_CHECKING:
    from dscheck._engine import Path
    from dscheck.checker.rules.audits.surroundings import Surroundings
    from dscheck.checker.rules.compiled_model import CompiledModel
    from dscheck.checker.rules.direct.runner import DirectRunner

_SAMPLE_AFTER_CHANGE, _SECONDS_AFTER_CHANGE, _ROUNDS = 1000, 3.0, 3
"""Limits of the extended audit, for a model that has changed an object outside the state."""


def audit(
    system: CompiledModel, direct: DirectRunner, sample: int | None, seconds: float | None, seed: int
) -> int:
    """Re-run a sample of the stored footprints, or all, within a time limit; return how many were run."""
    budget = Budget(Limits(seconds=seconds))
    surroundings = system.surroundings
    if surroundings is not None:
        surroundings.check()
        surroundings.check_before_calls()
    count = 0
    for tree, path, leaf in _sample_footprints(system, sample, Random(seed)):
        if count == sample or budget.is_expired:
            break
        _check_footprint(system, tree, path, leaf)
        count += 1
    direct.audit(budget)
    if surroundings is not None and surroundings.changed:
        if sample is not None:
            sample = _SAMPLE_AFTER_CHANGE + system.python_calls // 1000
            budget = Budget(budget.remaining(_SECONDS_AFTER_CHANGE + system.python_seconds / 50))
        footprints = list(islice(_sample_footprints(system, sample, Random(seed)), sample))
        _audit_changes(system, surroundings, footprints, budget)
    return count


def _audit_changes(
    system: CompiledModel,
    surroundings: Surroundings,
    footprints: list[tuple[int, Path, int]],
    budget: Budget,
) -> None:
    """Check that footprints do not depend on the objects outside the state that have changed.

    Each is repeated with earlier contents of these objects, and then while the changes accumulate.
    """
    with surroundings.preserve():
        accumulating = [None] * _ROUNDS  # None restores nothing
        for version in (None, *surroundings.versions(), *accumulating):
            for footprint in footprints:
                if budget.is_expired:
                    return
                if version is not None:
                    surroundings.restore(version)
                _check_footprint(system, *footprint)
        surroundings.check()


def _sample_footprints(
    system: CompiledModel, sample: int | None, random: Random
) -> Iterator[tuple[int, Path, int]]:
    """Yield footprints that came from Python runs. A sample has a quota per tree, enabled runs first."""
    trees = _interleave_trees(system, random)
    quota = None if sample is None else ceil(sample / max(len(trees), 1))
    for tree in trees:
        delivery = system.instances[tree].delivery
        builtin_path = [(delivery.presence.number, 0)] if delivery else None
        learned = [(path, leaf) for path, leaf in system.rules.footprints(tree) if path != builtin_path]
        random.shuffle(learned)
        learned.sort(key=lambda footprint: footprint[1] == DISABLED)
        yield from ((tree, path, leaf) for path, leaf in learned[:quota])


def _interleave_trees(system: CompiledModel, random: Random) -> list[int]:
    """Return all trees in random order, taking the methods round-robin."""
    trees_by_method: dict[str, list[int]] = {}
    for tree, instance in enumerate(system.instances):
        if instance.kind != SYMMETRY_CHECK:
            trees_by_method.setdefault(instance.name, []).append(tree)
    for trees in trees_by_method.values():
        random.shuffle(trees)
    return [tree for turn in zip_longest(*trees_by_method.values()) for tree in turn if tree is not None]


def _check_footprint(system: CompiledModel, tree: int, path: Path, leaf: int) -> None:
    """Re-run an instance on the stored observation results; raise HiddenState if it diverges."""
    results, slots = dict(path), system.encoding.slots

    def observe(observation: Observation) -> int:
        if observation.number not in results:
            raise Diverged(
                f"this time it observed {slots.describe(observation.number)}, which it did not before"
            )
        return results[observation.number]

    rerun = system.run(tree, observe, [picked for code, picked in path if code < 0])
    for expected, actual in zip_longest((code for code, _ in path), (code for code, _ in rerun.path)):
        if expected != actual:
            raise hidden_state_error(
                system.instances[tree], describe_divergence(slots, expected, actual), system.surroundings
            )
    if not system.is_same_leaf(leaf, rerun.leaf):
        raise hidden_state_error(
            system.instances[tree], describe_divergence(slots, None, None), system.surroundings
        )
