"""`DirectRunner`: the engine's callbacks for direct runs, and the audit of their results.

A *direct* run executes a method in one state without recording its reads, where a *tracked* run would not be
reused often enough. In each round of a search, the engine calls:

1. `plan`, to learn which methods run directly (policy.py);
2. `run`, with a batch of *queries* (executor.py). A query has a state, the *trees* (methods with their
   arguments, by number) to run there, and the step properties to check on its steps.

The replies of some queries are kept. After the search, `audit` repeats these, to detect a method that depends
on something outside the state.

A tracked run records its reads and writes, its *footprint*, which the engine reuses in other states.

A state is a vector with a value's number in each *slot*. A query is `(changes, trees, steps)`. `changes` has
the (slot, number) pairs in which its state differs from the previous query's, or from all zeros for the first
of a batch. Each of `steps` is (its changes, the trees of the step properties to check on it). The replies of
a batch form one flat list, with one for each tree in this order. A reply is the result of the run, or `[]` if
the run is *declined*, as when the method raises. The engine then makes a tracked run, which reports any
error.

`system` is the compiled model. Its `surroundings`, if present, watch for effects outside the state, such as a
changed global. `surroundings.cached` has the model's cached functions that might read a variable.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from itertools import chain
from time import monotonic
from typing import TYPE_CHECKING, Final

from dscheck.checker.rules.direct.policy import Direct, Policy
from dscheck.checker.rules.divergence import hidden_state_error

if TYPE_CHECKING:
    from dscheck._engine import DirectQuery, DirectReply
    from dscheck.checker.rules.audits.dict_order import DictOrderAudit
    from dscheck.checker.rules.compiled_model import CompiledModel
    from dscheck.checker.rules.direct.executor import Executor
    from dscheck.common.limits import Budget

_MAX_SAMPLES: Final = 64
"""The number of states that are kept for the audit."""
_LISTED_SAMPLES: Final = 8
"""The most of these states that `list_sampled_runs` gives to the audit of comparisons with `is`."""


class DirectRunner:
    """Plans and makes the direct runs of one system."""

    def __init__(self, system: CompiledModel, mode: Direct, order_audit: DictOrderAudit) -> None:
        self.policy = Policy(system.instances, mode)
        # `order_audit` tests whether a method depends on the order of a dict's keys. Only the executor uses
        # it.
        self._system, self._order_audit = system, order_audit
        self._executor: Executor | None = None
        self._is_supported = system.surroundings is None or not system.surroundings.cached
        """False if the model cannot run directly. One such case is a cached function that might read a
        variable, because only a tracked run notices that read.
        """
        self._samples: list[tuple[DirectQuery, list[DirectReply]]] = []
        """The last query of every `_stride`-th batch, with its replies."""
        self._batches, self._stride = 0, 1

    @property
    def _is_possible(self) -> bool:
        return self._is_supported and not self._system.has_symmetry  # symmetry is checked on footprints

    def plan(self, states: int, missed: list[int]) -> tuple[list[bool], list[int]] | None:
        """Choose between tracked and direct runs, after `states` states.

        `missed` has the tree of each run that the engine needs. The result says whether each of these is
        tracked, and which trees run directly from here on. None means that all are tracked, and that the
        direct trees are the same as before.
        """
        return self.policy.plan(states, missed, self._is_possible)

    def run(self, queries: list[DirectQuery]) -> list[DirectReply]:
        """Return the reply for each tree of each query."""
        system, started = self._system, monotonic()
        counts = _count_runs(queries)
        try:
            replies = self._answer(queries) if self._is_possible else None
        finally:
            system.python_seconds += (seconds := monotonic() - started)
        if replies is None or self._executor is None:
            return [[]] * counts.total()  # an empty reply leaves the tree to a tracked run
        for tree, count in counts.items():
            self.policy.method_of(tree).direct_runs += count
        system.profiler.add_direct_runs(system.instances, counts, seconds, self._executor.timings)
        # A method that has been declined once gets only tracked runs from here on.
        for tree in self._executor.declined:
            self.policy.method_of(tree).is_eligible = False
        system.python_calls += len(replies)
        # A query has its state as changes to the previous one. The sample needs the whole state.
        _, last_trees, last_steps = queries[-1]
        self._sample((self._executor.state, last_trees, last_steps), replies)
        return replies

    def _answer(self, queries: list[DirectQuery]) -> list[DirectReply] | None:
        """Return the replies; None if the model cannot run directly at all."""
        # imported lazily: most searches make no direct run
        from dscheck.checker.plain.containers import Unsupported
        from dscheck.checker.rules.direct.executor import Executor

        system = self._system
        # An exception leaves the executor unusable. So it is stored again only after it has answered.
        executor, self._executor = self._executor, None
        try:
            executor = executor or Executor(system, self.policy, self._order_audit)
        except Unsupported:
            self._is_supported = False
            return None
        if system.surroundings is None:
            replies = executor.answer(queries)
        else:
            replies = system.surroundings.watch(None, executor.answer, queries)
        self._executor = executor
        return replies

    def _sample(self, query: DirectQuery, replies: list[DirectReply]) -> None:
        """Keep the last query of some batches. When there are too many, drop every second one."""
        if self._batches % self._stride == 0:
            reply_count = sum(map(len, _list_trees([query])))
            self._samples.append((query, replies[-reply_count:]))
        self._batches += 1
        if len(self._samples) > _MAX_SAMPLES:
            self._samples, self._stride = self._samples[::2], 2 * self._stride

    def list_sampled_runs(self) -> Iterator[tuple[int, list[int]]]:
        """Yield the tree and the state of the direct runs in some of the sampled states."""
        stride = len(self._samples) // _LISTED_SAMPLES + 1
        for query, _ in self._samples[::-stride]:
            changes, _, _ = query
            numbers = dict(changes)
            state = [numbers.get(slot, 0) for slot in range(max(numbers, default=0) + 1)]
            yield from ((tree, state) for tree in set(chain.from_iterable(_list_trees([query]))))

    def audit(self, budget: Budget) -> None:
        """Repeat the direct runs of some states; raise HiddenState if a result differs."""
        if not self._is_possible:
            return
        for query, expected in self._samples:
            if budget.is_expired:
                return
            trees = chain.from_iterable(_list_trees([query]))
            for tree, first, second in zip(trees, expected, self._answer([query]) or (), strict=False):
                # If the first run was declined, the search did not use its reply, so there is nothing to
                # compare.
                if first not in ([], second):
                    instance, surroundings = self._system.instances[tree], self._system.surroundings
                    raise hidden_state_error(instance, "it had a different outcome", surroundings)


def _count_runs(queries: list[DirectQuery]) -> Counter[int]:
    """Count the runs of each tree. Most queries have the same trees, so their lists are counted first."""
    counts: Counter[int] = Counter()
    lists = [trees for _, trees, _ in queries]
    lists += [properties for _, _, steps in queries if steps for _, properties in steps]
    for trees, count in Counter(map(tuple, lists)).items():
        for tree in trees:
            counts[tree] += count
    return counts


def _list_trees(queries: list[DirectQuery]) -> Iterator[list[int]]:
    """Yield the lists of trees in the queries, in the order of their replies."""
    for _, trees, steps in queries:
        yield trees
        for _, properties in steps:
            yield properties
