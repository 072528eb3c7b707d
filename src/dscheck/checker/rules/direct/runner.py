"""`DirectRunner`: the engine's callbacks for direct runs, and the audit of their results.

In each round of a search, the engine calls:

1. `plan`, to learn which methods run directly;
2. `run`, with each batch of queries. A query has a state, the trees to run there, and the step
   properties to check on its steps.

The results of some queries are kept. After the search, `audit` repeats these, to detect a method that depends
on something outside the state.
"""

from collections.abc import Iterator
from functools import partial
from math import inf
from time import monotonic
from typing import TYPE_CHECKING, Final

from dscheck._engine import SAMPLING_INTERVAL
from dscheck.checker.rules.direct.policy import Direct, Policy
from dscheck.checker.rules.divergence import hidden_state_error

if TYPE_CHECKING:
    from dscheck._engine import DirectBatch
    from dscheck.checker.rules.audits.sampled_runs import SampledRuns
    from dscheck.checker.rules.compiled_model import CompiledModel
    from dscheck.checker.rules.compiler import Compile
    from dscheck.checker.rules.compiler.linker import Linker
    from dscheck.checker.rules.direct.executor import Executor
    from dscheck.checker.rules.slot import State
    from dscheck.common.limits import Budget

_MAX_SAMPLES: Final = 64
_COMPLETE_WALK_BATCHES: Final = 64
"""After this many batches of random walks, the audits get one state of each, since those states are large."""
_LISTED_SAMPLES: Final = 8
"""The most of these states that `list_sampled_runs` gives to the audit of comparisons with `is`."""


class DirectRunner:
    def __init__(
        self, system: CompiledModel, mode: Direct, compile_mode: Compile, sampled: SampledRuns
    ) -> None:
        self.compile_mode = compile_mode
        self.policy = Policy(system.instances, system.encoding.slots, mode)
        self._system, self._sampled = system, sampled
        self._executor: Executor | None = None
        self._is_supported = system.surroundings is None or not system.surroundings.cached
        """False if the model cannot run directly. One such case is a cached function that might read a
        variable, because only a tracked run notices that read.
        """
        self._samples: list[DirectBatch] = []
        """The last query of every `_stride`-th batch, with its results."""
        self._batches, self._stride = 0, 1
        self._linker: Linker | None = None
        self._runs_inline = False
        self.planned_states: float = inf
        """The states up to the end of the current round. The replay of a checkpoint does not give them."""

    @property
    def _is_possible(self) -> bool:
        layout = self._system.model.layout
        # Symmetry is checked on footprints. Only a tracked run loads links, and unseals the members of sets.
        return self._is_supported and not (
            self._system.has_symmetry or layout.links or layout.has_sealed_members
        )

    def plan(self, states: int, missed: list[int]) -> tuple[list[bool], list[int]] | None:
        """Choose between tracked and direct runs; see `Policy.plan`."""
        self.planned_states = states
        if self._executor is not None:
            self._executor.limit_joins(states)
        return self.policy.plan(states, missed, self._is_possible)

    def run(self, batch: DirectBatch) -> None:
        system, started = self._system, monotonic()
        if not self._is_possible or (executor := self._take_executor()) is None:
            return
        try:
            with system.profiler.running_methods():
                timings = self._answer(executor, batch, is_audit=False)
        finally:
            system.python_seconds += (seconds := monotonic() - started)
        counts = batch.count_runs()
        for tree, count in counts.items():
            self.policy.method_of(tree).direct_runs += count
        system.profiler.add_direct_runs(system.instances, counts, seconds, timings)
        system.python_calls += sum(counts.values())
        if executor.linker is not None:
            self._count_compiled_runs(executor.linker)
        # A method that has been declined once gets only tracked runs from here on.
        for tree in executor.declined:
            self.policy.method_of(tree).is_eligible = False
        if self.policy.is_for_walks and self._batches >= _COMPLETE_WALK_BATCHES:
            self._sampled.sample_batch(batch.select(len(batch) - 1), SAMPLING_INTERVAL)
        else:
            self._sampled.sample_batch(batch, SAMPLING_INTERVAL if self._runs_inline else 1)
        uncompiled = (method for method in self.policy.methods.values() if not method.is_compiled)
        self._sampled.uncompiled_runs = sum(method.direct_runs for method in uncompiled)
        self._sampled.direct_methods = {one.name for one in self.policy.methods.values() if one.direct_runs}
        self._sample(batch)
        if executor.linker is not None and self._may_run_inline:
            self._runs_inline = executor.linker.compiler.plan_inline_runs(always=self.policy.is_for_walks)

    @property
    def _may_run_inline(self) -> bool:
        """An inline run is a compiled one that the search makes without a query. No audit sees it."""
        return self.compile_mode == "on" and not self._sampled.may_have_all_runs

    def _count_compiled_runs(self, linker: Linker) -> None:
        system = self._system
        for counts in linker.take_counts():
            system.python_calls -= counts.compiled - counts.compared
            method = self.policy.method_of(counts.tree)
            method.direct_runs += counts.inline
            method.compiled_runs += counts.compiled - counts.compared + counts.inline
            tally = system.profiler.tally_of(system.instances[counts.tree])
            tally.direct_runs += counts.inline
            tally.compiled_runs += counts.compiled + counts.inline
            tally.fallbacks = counts.fallbacks

    def estimate_bytes(self) -> int:
        """Return the memory of the values that the compiler has."""
        return self._linker.compiler.estimate_bytes() if self._linker else 0

    def _take_executor(self) -> Executor | None:
        """Return the executor; None if the model cannot run directly at all.

        An exception leaves it unusable. So it is stored again only after it has answered.
        """
        # imported lazily: most searches make no direct run
        from dscheck.checker.rules.direct.cells import Unsupported
        from dscheck.checker.rules.direct.executor import Executor

        executor, self._executor = self._executor, None
        try:
            # The slots and the rules refer to the first compiler, so there is no second one.
            executor = executor or Executor(
                self._system, self.policy, "off" if self._linker else self.compile_mode
            )
        except Unsupported:
            self._is_supported = False
            return None
        self._linker = self._linker or executor.linker
        return executor

    def _answer(self, executor: Executor, batch: DirectBatch, *, is_audit: bool) -> dict[int, float]:
        answer = partial(executor.answer, is_audit=is_audit)
        surroundings = self._system.surroundings
        timings = answer(batch) if surroundings is None else surroundings.watch(None, answer, batch)
        self._executor = executor
        return timings

    def _sample(self, batch: DirectBatch) -> None:
        """Keep the last query of some batches. When there are too many, drop every second one."""
        if self._batches % self._stride == 0:
            self._samples.append(batch.select(len(batch) - 1))
        self._batches += 1
        if len(self._samples) > _MAX_SAMPLES:
            self._samples, self._stride = self._samples[::2], 2 * self._stride

    def list_sampled_runs(self) -> Iterator[tuple[int, list[int]]]:
        stride = len(self._samples) // _LISTED_SAMPLES + 1
        for sample in self._samples[::-stride]:
            trees, state = sample.describe(0)
            yield from ((tree, state) for tree in trees)

    @property
    def has_kept_all_runs(self) -> bool:
        return self._sampled.may_have_all_runs

    def list_kept_runs(self) -> Iterator[tuple[int, State]]:
        """Like `list_sampled_runs`, but all of a small search, and thousands of a large one."""
        trees = range(len(self._system.instances))
        return self._sampled.list_sampled_runs({t for t in trees if self.policy.method_of(t).direct_runs})

    def audit(self, budget: Budget) -> None:
        """Repeat the direct runs of some states; raise HiddenState if a result differs."""
        for sample in self._samples:
            if budget.is_expired or not self._is_possible or (executor := self._take_executor()) is None:
                return
            self._answer(executor, repeated := sample.repeat(), is_audit=True)
            if (tree := sample.find_difference(repeated)) is not None:
                instance, surroundings = self._system.instances[tree], self._system.surroundings
                raise hidden_state_error(instance, "it had a different outcome", surroundings)
