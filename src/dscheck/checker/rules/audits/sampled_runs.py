"""The runs of a search that the audits repeat, each as a tree and a state.

A small search keeps all its runs, so an audit of them can be complete. A larger one keeps an evenly spaced
part for each method, and another for all direct runs.
"""

from collections import defaultdict
from collections.abc import Callable, Collection, Container, Iterator, Sequence
from math import inf
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from dscheck._engine import DirectBatch
    from dscheck.checker.rules.instances import Instance
    from dscheck.checker.rules.slot import State

_MAX_KEPT: Final = 4_096
_DIRECT_RUNS: Final = "direct runs"


class Sample:
    """Keeps all that it is offered, and beyond a limit an evenly spaced part."""

    def __init__(self) -> None:
        self.kept: list[tuple[Sequence[int], State]] = []
        """Some trees, and a state in which they have run."""
        self.stride = 1
        self._count = 0

    def offer(
        self, count: int, describe: Callable[[int], tuple[Sequence[int], State]], max_slots: float
    ) -> None:
        first, self._count = self._count, self._count + count
        while (position := len(self.kept) * self.stride) < self._count:
            trees, state = describe(position - first)
            self.kept.append((trees, tuple(state)))
            if len(self.kept) == _MAX_KEPT + 2 or (len(self.kept) - 1) * len(state) > max_slots:
                self.thin_out(2 * self.stride)

    def thin_out(self, stride: int) -> None:
        while self.stride < stride:
            self.kept, self.stride = self.kept[::2], 2 * self.stride


class SampledRuns:
    def __init__(self, instances: Sequence[Instance]) -> None:
        self._instances = instances
        self.max_slots = inf
        """The most slots that the states of one sample have together."""
        self._samples: defaultdict[tuple[str, bool], Sample] = defaultdict(Sample)
        """By the method, and whether its runs have met a dict whose order may be lost."""
        self._direct_runs = self._samples[_DIRECT_RUNS, True]
        """These do not show which dicts they have used."""
        self.uncompiled_runs = 0
        self.direct_methods: set[str] = set()

    def sample(self, tree: int, state: State, has_met_order: bool) -> None:
        sample = self._samples[self._instances[tree].name, has_met_order]
        sample.offer(1, lambda _: ((tree,), state), self.max_slots)

    def sample_batch(self, batch: DirectBatch, weight: int) -> None:
        """Each query stands for `weight` states. That is above 1 only once not all runs are kept anyway."""
        self._direct_runs.thin_out(weight)
        self._direct_runs.offer(
            weight * len(batch), lambda position: batch.describe(position // weight), self.max_slots
        )

    @property
    def may_have_all_runs(self) -> bool:
        """Whether it has kept every direct run so far, and so may allow an audit of the whole search."""
        return self._direct_runs.stride == 1

    @property
    def may_have_met_order(self) -> bool:
        return any(has_met_order and sample.kept for (_, has_met_order), sample in self._samples.items())

    def list_tracked_methods(self) -> set[str]:
        """Return the methods that have had only tracked runs."""
        return {name for name, _ in self._samples} - self.direct_methods - {_DIRECT_RUNS}

    def list_methods_without_order(self) -> set[str]:
        """Return the methods whose footprints show that they have met no dict whose order may be lost."""
        return {name for name in self.list_tracked_methods() if (name, True) not in self._samples}

    def select(self, methods: Collection[str], *, needs_order: bool = False) -> list[Sample]:
        """Return the samples with the runs of some methods, or only with those that may meet an order."""
        names = {*methods} if self.direct_methods.isdisjoint(methods) else {*methods, _DIRECT_RUNS}
        return [
            sample
            for (name, has_met_order), sample in self._samples.items()
            if name in names and (has_met_order or not needs_order)
        ]

    def list_sampled_runs(self, selected: Container[int]) -> Iterator[tuple[int, State]]:
        """Yield the tree and the state of each kept run of some trees."""
        wholes = self._list_wholes()
        for sample in self._samples.values():
            for trees, state in sample.kept:
                for tree in dict.fromkeys(map(wholes.__getitem__, trees)):
                    if tree in selected:
                        yield tree, state

    def has_all_runs_of(self, selected: Container[int]) -> bool:
        """Return whether `list_sampled_runs` leaves out none."""
        wholes = zip(self._instances, self._list_wholes(), strict=True)
        names = {instance.name for instance, whole in wholes if whole in selected}
        return all(sample.stride == 1 for sample in self.select(names))

    def _list_wholes(self) -> list[int]:
        """Return each tree, but for a conjunct that of its invariant."""
        return [one.conjunct.tree if one.conjunct else tree for tree, one in enumerate(self._instances)]
