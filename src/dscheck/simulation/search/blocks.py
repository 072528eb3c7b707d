"""Chooses the block of plan steps that shrinking tries to remove next.

Each run is slow, so it should show as much as possible. Every step gets a probability of being needed for the
failure, which is high for the calls of the witness, and falls with the distance from them. The block is as
many of the least likely steps as can go with an even chance:

>>> choose_block({"a": 0.9, "b": 0.1, "c": 0.3, "d": 0.1}, rejected=[])
['b', 'd', 'c']

If the plan passes without a block, one of its steps is needed. By Bayes' rule each becomes more likely, so
the next block is smaller:

>>> choose_block({"a": 0.9, "b": 0.1, "c": 0.3, "d": 0.1}, rejected=[["b", "d", "c"]])
['b', 'd']

The update is that of probabilistic delta debugging.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from math import prod
from typing import Final

from dscheck.harness.plan import CallStep, FaultStep, Step
from dscheck.simulation.search.trial import Trial
from dscheck.simulation.search.witness import list_witness_times

_LIKELY: Final = 0.9
"""The probability of a call of the witness, and the limit for any other step."""
# The expected number of needed steps in each group.
_NEEDED_FAULTS: Final = 1.0
_NEEDED_ON_KEYS: Final = 0.2
_NEEDED_OTHERS: Final = 0.1
_NEEDED_WITHOUT_WITNESS: Final = 1.0


def estimate_needs(trial: Trial) -> dict[Step, float]:
    """Return for each step of a failed run the probability that the failure needs it."""
    run, steps = trial.run, trial.run.plan.steps
    witness, on_keys = list_witness_times(trial), list_witness_times(trial, whole_keys=True)
    calls = [step for step in steps if isinstance(step, CallStep)]
    named = [call for call in calls if call.time in witness]
    related = [call for call in calls if call.time in on_keys and call.time not in witness]
    others = [call for call in calls if call.time not in on_keys]
    faults = [step for step in steps if not isinstance(step, CallStep)]
    # The witness may consist of calls of the recovery phase, and a node's failure has none.
    anchors = {call.time for call in named} or witness or {run.simulated_time - run.start_time}
    return {
        **dict.fromkeys(named, _LIKELY),
        **_distribute(_NEEDED_FAULTS, faults, anchors),
        **_distribute(_NEEDED_ON_KEYS if named else _NEEDED_WITHOUT_WITNESS, related, anchors),
        **_distribute(_NEEDED_OTHERS if named or related else _NEEDED_WITHOUT_WITNESS, others, anchors),
    }


def _distribute(total: float, steps: Sequence[Step], anchors: Collection[int]) -> dict[Step, float]:
    """Share a total among steps, in proportion to 1, 1/2, 1/3, ... by their distance from these times."""

    def measure_distance(step: Step) -> int:
        end = step.time + (step.duration if isinstance(step, FaultStep) else 0)
        return min(max(step.time - anchor, anchor - end, 0) for anchor in anchors)

    scale = sum(1 / rank for rank in range(1, len(steps) + 1))
    ranked = enumerate(sorted(steps, key=measure_distance), 1)
    return {step: min(_LIKELY, total / scale / rank) for rank, step in ranked}


def choose_block[Item](needs: Mapping[Item, float], rejected: Iterable[Collection[Item]]) -> list[Item]:
    """Return the next block to remove; empty if each step is known to be needed.

    `needs` has the probabilities of the remaining steps. `rejected` has the blocks that could not be removed
    so far, which may include steps that have gone since.
    """
    posterior, needed = dict(needs), set[Item]()
    for earlier in rejected:
        remaining = [step for step in earlier if step in needs]
        if len(remaining) == 1:
            needed.update(remaining)
        chance = 1 - prod(1 - posterior[step] for step in remaining)
        for step in remaining:
            posterior[step] = min(1.0, posterior[step] / chance)
    block: list[Item] = []
    chance = 1.0
    for step in sorted((step for step in needs if step not in needed), key=posterior.__getitem__):
        chance *= 1 - posterior[step]
        if block and chance < 0.5:
            break
        block.append(step)
    return block
