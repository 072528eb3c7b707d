"""The audit for hidden state: repeats recorded runs, to detect methods that depend on more than the state.

Reusing a footprint is sound only if the method is a function of its reads. This one is not:

    def vote(self, v):
        global calls
        calls += 1
        if calls % 2:
            self.yes.add(v)

After the search, `audit` runs the methods again, without any state: each read gets the result that the
footprint has for it. If a run reads something else, or has another outcome, it raises `HiddenState`.

If the search has changed an object outside the state, like `calls`, that may be a harmless cache or log. The
audit then repeats a larger sample, also with the object's earlier contents.
"""

from collections.abc import Iterable, Iterator
from itertools import islice, product, zip_longest
from math import ceil
from random import Random
from typing import TYPE_CHECKING

from dscheck.checker.rules.audits.allowance import Part, estimate_run
from dscheck.checker.rules.divergence import describe_divergence, hidden_state_error
from dscheck.checker.rules.instances import DERIVED
from dscheck.checker.rules.runs.footprint import DISABLED
from dscheck.checker.rules.runs.tracked_run import Diverged
from dscheck.checker.rules.slot import Observation
from dscheck.common.limits import Budget, Limits

if TYPE_CHECKING:
    from dscheck._engine import Path
    from dscheck.checker.rules.audits.surroundings import Surroundings, Version
    from dscheck.checker.rules.compiled_model import CompiledModel
    from dscheck.checker.rules.direct.runner import DirectRunner

    _Footprint = tuple[int, Path, int, bool]
    """A tree, a path in it, its leaf, and whether the run was narrowed."""

_SAMPLE_AFTER_CHANGE = 1000
"""The footprints of the extended audit, for a model that has changed an object outside the state."""
_RUNS_PER_EARNED_FOOTPRINT = 1000
"""That sample grows by one footprint for this many runs of the search."""
_WIDE_SAMPLE = 5_000
"""These many footprints are repeated with the first and the last contents alone, to find a rare use."""
_ROUNDS = 3
"""How often the footprints are repeated at the end without restoring anything, so that changes accumulate."""


def audit(
    system: CompiledModel,
    direct: DirectRunner,
    sample: int | None,
    seconds: float | None,
    seed: int,
    work: Part,
) -> int:
    """Repeat stored footprints, and return how many, not counting those of the extended audit.

    `sample` is the number of footprints to repeat, or None for all. `seconds` is the user's time limit.
    `direct` repeats a sample of its own runs. `work` does not limit the extended audit, since a run has then
    really changed something.
    """
    budget = Budget(Limits(seconds=seconds))
    surroundings = system.surroundings
    if surroundings is not None:
        surroundings.check()
        surroundings.check_before_calls()
    count = 0
    for footprint in _sample_footprints(system, sample, Random(seed)):
        if count == sample or work.is_used_up or budget.is_expired:
            break
        work.charge(_check_footprint(system, *footprint))
        count += 1
    direct.audit(budget)
    if surroundings is not None and surroundings.changed:
        if sample is not None:
            sample = _SAMPLE_AFTER_CHANGE + system.python_calls // _RUNS_PER_EARNED_FOOTPRINT
        footprints, is_whole = _select_footprints(system, direct, sample, budget, seed)
        _audit_changes(system, surroundings, footprints, budget)
        if sample is not None and not is_whole:
            size = None if surroundings.has_read_caches else _WIDE_SAMPLE
            footprints, is_whole = _select_footprints(system, direct, size, budget, seed)
            with surroundings.preserve():
                _repeat(system, surroundings, footprints, (None, {}), budget)
        surroundings.are_changes_sampled = not is_whole or surroundings.evicts_cached_results
        surroundings.are_changes_audited = not budget.is_expired
    return count


def _select_footprints(
    system: CompiledModel, direct: DirectRunner, sample: int | None, budget: Budget, seed: int
) -> tuple[list[_Footprint], bool]:
    """Return a sample of the tracked runs and one of the direct runs, and whether they have all runs."""
    beyond = None if sample is None else sample + 1
    tracked = list(islice(_sample_footprints(system, None, Random(seed)), beyond))
    of_direct = list(islice(_track_direct_runs(system, direct, budget, Random(seed)), beyond))
    is_whole = beyond not in (len(tracked), len(of_direct)) and direct.has_kept_all_runs
    if len(tracked) == beyond:  # each tree gets its quota
        tracked = list(islice(_sample_footprints(system, sample, Random(seed)), sample))
    return tracked + of_direct, is_whole


def _track_direct_runs(
    system: CompiledModel, direct: DirectRunner, budget: Budget, random: Random
) -> Iterator[_Footprint]:
    """Yield the footprints that a sample of the direct runs would have had."""
    runs = list(direct.list_kept_runs())
    random.shuffle(runs)
    for tree, state in runs:
        if budget.is_expired:
            return
        if system.instances[tree].step_observations is None:  # the sample has only one state of a step
            yield from (
                (tree, footprint.path, footprint.leaf, False) for footprint in system.runs(tree, state)
            )


def _audit_changes(
    system: CompiledModel,
    surroundings: Surroundings,
    footprints: list[_Footprint],
    budget: Budget,
) -> None:
    """Check that footprints do not depend on the objects outside the state that have changed.

    The footprints are repeated in several passes:

    1. With the present contents of these objects.
    2. Once for each `Version`, which is restored before every run. That finds a method whose result was
       different earlier, even if the object has stopped changing.
    3. `_ROUNDS` more times without restoring. That finds a method that behaves differently only after further
       changes, as when a counter reaches a threshold.

    Afterwards, `preserve` restores the present contents.
    """
    with surroundings.preserve():
        accumulating = [None] * _ROUNDS
        _repeat(system, surroundings, footprints, (None, *surroundings.versions(), *accumulating), budget)
        surroundings.check()


def _repeat(
    system: CompiledModel,
    surroundings: Surroundings,
    footprints: list[_Footprint],
    versions: Iterable[Version | None],
    budget: Budget,
) -> None:
    """Check each footprint with each version. None stands for the contents that the last run has left."""
    for version, footprint in product(versions, footprints):
        if budget.is_expired:
            return
        if version is not None:
            surroundings.restore(version)
        _check_footprint(system, *footprint)
        if version is None and surroundings.evicts_cached_results:
            _check_footprint(system, *footprint)  # with the objects that it has just cached


def _sample_footprints(system: CompiledModel, sample: int | None, random: Random) -> Iterator[_Footprint]:
    """Yield the footprints that runs of Python methods have produced.

    A sample has an equal quota for each tree. It prefers enabled runs, since a disabled one stops at a guard.
    """
    trees = _interleave_trees(system, random)
    quota = None if sample is None else ceil(sample / max(len(trees), 1))
    for tree in trees:
        delivery = system.instances[tree].delivery
        # The path on which a delivery's message is absent is built in, and did not come from a run.
        builtin_path = [(delivery.presence.number, 0)] if delivery else None
        learned = [(path, leaf) for path, leaf in system.rules.footprints(tree) if path != builtin_path]
        random.shuffle(learned)
        learned.sort(key=lambda footprint: footprint[1] == DISABLED)
        yield from ((tree, path, leaf, tree in system.narrowed) for path, leaf in learned[:quota])


def _interleave_trees(system: CompiledModel, random: Random) -> list[int]:
    """Return the trees in random order, taking the methods round-robin, so that a short audit has them all.

    The `DERIVED` trees are left out, since they have no method to run.
    """
    trees_by_method: dict[str, list[int]] = {}
    for tree, instance in enumerate(system.instances):
        if instance.kind not in DERIVED and tree not in system.retired:
            trees_by_method.setdefault(instance.name, []).append(tree)
    for trees in trees_by_method.values():
        random.shuffle(trees)
    return [tree for turn in zip_longest(*trees_by_method.values()) for tree in turn if tree is not None]


def _check_footprint(system: CompiledModel, tree: int, path: Path, leaf: int, is_narrowed: bool) -> float:
    """Raise HiddenState if a run differs from the footprint; otherwise return the work of that run."""
    results, slots = dict(path), system.encoding.slots

    def observe(observation: Observation) -> int:
        if observation.number not in results:
            raise Diverged(
                f"this time it observed {slots.describe(observation.number)}, which it did not before"
            )
        return results[observation.number]

    picks = [picked for code, picked in path if code < 0]
    rerun = (system.run_narrowed if is_narrowed else system.run)(tree, observe, picks)
    for expected, actual in zip_longest((code for code, _ in path), (code for code, _ in rerun.path)):
        if expected != actual:
            raise hidden_state_error(
                system.instances[tree], describe_divergence(slots, expected, actual), system.surroundings
            )
    # The reads were the same, which the two None below stand for, so only the outcome can differ.
    if not system.is_same_leaf(leaf, rerun.leaf):
        raise hidden_state_error(
            system.instances[tree], describe_divergence(slots, None, None), system.surroundings
        )
    return estimate_run(system.instances[tree], rerun)
