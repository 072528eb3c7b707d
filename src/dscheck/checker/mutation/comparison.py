"""Comparison of the state graphs of a model and a mutant, up to stuttering.

If no property catches a mutant, the user needs to know what it has changed. If the mutant has `x < 3` for the
guard `x < 2` of `x += 1`, it has a new run to x = 3. If it has `x < 1`, then x = 2 is a lost state.
`Graph.compare` finds a shortest run of each kind. Runs are compared by their states, and steps that change
nothing are ignored.

A state's `index` is its number in one search, whereas its `StateKey` is the same in both.
"""

from collections import deque
from collections.abc import Callable, Hashable, Iterator
from contextlib import AbstractContextManager
from dataclasses import dataclass, replace
from typing import Final, NamedTuple

from dscheck._engine import Search
from dscheck.checker.mutation.distinguishing import distinguish
from dscheck.checker.mutation.state_keys import StateKey, StateKeys, Step
from dscheck.checker.notation.properties import evaluate_property
from dscheck.checker.rules.slot import state_at
from dscheck.checker.search.result import Result
from dscheck.checker.traces.from_engine import build_trace, count_messages, diff_variables, format_variables
from dscheck.checker.traces.trace import Trace

_MAX_LISTED_STATES: Final = 100_000
"""Finding a lost state takes a list of all the mutant's states.

With more states than this, it is skipped if there is already a run to show that only the mutant has.
"""


@dataclass(frozen=True)
class Difference:
    """How the behaviours of a mutant differ from the original's. The fields are those of `Mutant`."""

    more: bool
    fewer: bool
    trace: Trace | None = None
    contrast: str = ""
    lost_trace: Trace | None = None
    lost_state: tuple[str, ...] = ()


class _FirstDifferences(NamedTuple):
    """The nearest transition that only the mutant has, and the nearest that only the original has."""

    new_run: Trace | None
    contrast: str
    missing: tuple[int, Step] | None
    """The index of a state of the original, and the step from it."""


class Graph:
    def __init__(self, result: Result, original: Graph | None = None) -> None:
        """For a mutant's search, `original` is the graph of the original; for that graph itself, None."""
        assert result.graph is not None
        assert isinstance(result.graph.search, Search), "`mutate` uses no machine code"
        self._result = result
        self._system, self._search = result.graph.system, result.graph.search
        self._state_keys: StateKeys = StateKeys(
            self._system, self._search, None if original is None else original._state_keys
        )
        self._quotient = self._state_keys.quotient
        self._keys: dict[int, StateKey] = {}
        self._successors: dict[int, dict[StateKey, Step] | None] = {}

    def compare(self, mutant: Result, unmutated: Callable[[], AbstractContextManager[None]]) -> Difference:
        """Return how the runs of a mutant differ from those of this graph, the original's.

        The mutation must still be applied; `unmutated` suspends it while the original's steps run.
        """
        other = Graph(mutant, self)
        trace, contrast, missing = self._compare_transitions(other, unmutated)
        difference = Difference(trace is not None, missing is not None, trace, contrast)
        # A state can be lost only if a transition is. And after a search that was cut at some depth, a state
        # that seems lost may only lie deeper in the mutant.
        if missing is None or "depth" in (self._result.stop, mutant.stop):
            return difference
        if trace is not None and mutant.states > _MAX_LISTED_STATES:
            return difference
        kept = {state for state, _ in other._iter_states()}
        lacking = ((state, index) for state, index in self._iter_states() if state not in kept)
        lost = next(((state, index) for state, index in lacking if self._is_within_bound(index)), None)
        with unmutated():
            # The mutant reaches all states, and only lacks a transition. Show that, unless there is already a
            # run that only the mutant has.
            if lost is None:
                return difference if trace else replace(difference, lost_trace=self._build_trace(*missing))
            lost_key, lost_index = lost
            run = build_trace(self._system, self._search.path(lost_index))
        statements = distinguish(lost_key, kept, self._state_keys.cells) or self._describe_changes(lost_index)
        return replace(difference, lost_trace=run, lost_state=statements)

    def _compare_transitions(
        self, mutant: Graph, unmutated: Callable[[], AbstractContextManager[None]]
    ) -> _FirstDifferences:
        """Follow the transitions that both graphs have, breadth-first, and look for those that only one has.

        States at the depth limit or beyond a @bound have no transitions.
        """
        # The two searches have the same initial states, with the same indices.
        queue = deque((index, index, 0) for index in self._list_starts())
        seen = {index for index, _, _ in queue}
        trace, contrast, missing = None, "", None
        while queue and not (trace and missing):
            source, mutant_source, depth = queue.popleft()
            steps = self._expand(source)
            if steps is None or depth == self._result.request.depth:
                continue
            mutant_steps = mutant._expand(mutant_source) or {}
            if steps.keys() != mutant_steps.keys():
                if missing is None:
                    lacking = (step for target, step in steps.items() if target not in mutant_steps)
                    missing = next(((source, step) for step in lacking), None)
                new = [step for target, step in mutant_steps.items() if target not in steps]
                if new and trace is None:
                    tree, _, _ = step = new[0]
                    trace = mutant._build_trace(mutant_source, step)
                    state = mutant._find_successor(mutant_source, step)
                    with unmutated():
                        contrast = self._contrast(source, mutant, tree, state)
            for target, (_, _, mutant_index) in mutant_steps.items():
                if target in steps:
                    _, _, index = steps[target]
                    if index not in seen:
                        seen.add(index)
                        queue.append((index, mutant_index, depth + 1))
        return _FirstDifferences(trace, contrast, missing)

    def _list_starts(self) -> list[int]:
        """Return the initial states, except those that a @view merges with an earlier one."""
        starts: dict[Hashable, int] = {}
        for index, state in enumerate(self._system.initial):
            starts.setdefault(index if self._quotient is None else self._quotient.view_of(state), index)
        return list(starts.values())

    def _iter_states(self) -> Iterator[tuple[StateKey, int]]:
        queue = deque(self._list_starts())
        seen = set(queue)
        # No step leads to an initial state, so it gets a placeholder with the tree -1.
        yield from [(self._state_keys.compute(index, (-1, [], index)), index) for index in queue]
        while queue:
            for state, (_, _, index) in (self._expand(queue.popleft()) or {}).items():
                if index not in seen:
                    seen.add(index)
                    queue.append(index)
                    yield state, index

    def _expand(self, index: int) -> dict[StateKey, Step] | None:
        """Return a step to each successor; None beyond a @bound."""
        if index not in self._successors:
            self._successors[index] = self._list_successors(index) if self._is_within_bound(index) else None
        return self._successors[index]

    def _describe_changes(self, index: int) -> tuple[str, ...]:
        """Describe a state that only a monitor or a view distinguishes, by its differences from the start."""
        changes = diff_variables(
            self._system, state_at(self._search.path(index), 0), self._search.state(index)
        )
        hidden = ["with the operations of this run"] if self._system.encoding.monitored else []
        return (*(f"{change.variable} is {change.after}" for change in changes), *hidden)

    def _list_successors(self, index: int) -> dict[StateKey, Step]:
        successors: dict[StateKey, Step] = {}
        for step in self._search.successors(index):
            tree, _, target = step
            if target != index and not self._system.instances[tree].repeats_steps:
                if target not in self._keys:
                    self._keys[target] = self._state_keys.compute(index, step)
                successors.setdefault(self._keys[target], step)
        return successors

    def _is_within_bound(self, index: int) -> bool:
        if not self._result.pruned:
            return True
        model = self._system.model
        with self._system.reading(self._search.state(index)):
            return all(
                evaluate_property(declared, model, args)
                for declared in model.declared("bound")
                for args in model.instances_of(declared)
            )

    def _contrast(self, source: int, other: Graph, mutant_tree: int, state: list[int]) -> str:
        """Describe how the result of a mutant's step differs from that of the same step in the original.

        `source` is the original's state before the step, `other` the mutant's graph, and `state` the mutant's
        state after it. A step with choices has several results in the original, and the one with the fewest
        differences is used. An example of the text is "then s1.term is 1, not 2".
        """
        label = other._system.instances[mutant_tree].label()
        values, messages = format_variables(other._system, state), count_messages(other._system, state)
        differences = []
        for tree, picks, target in self._search.successors(source):
            if self._system.instances[tree].label() == label:
                own = self._find_successor(source, (tree, picks, target))
                own_values = format_variables(self._system, own)
                own_messages = count_messages(self._system, own)
                # A set that never had a member in one search has no slot there, so it counts as empty.
                expected = dict.fromkeys(values, "{}") | own_values
                changed = [name for name in expected if values.get(name, "{}") != expected[name]]
                differences.append(
                    [
                        *(f"{name} is {values.get(name, '{}')}, not {expected[name]}" for name in changed),
                        *(f"{message} is in flight" for message in messages - own_messages),
                        *(f"{message} is missing" for message in own_messages - messages),
                    ]
                )
        if not differences:
            return "the original cannot take the last step"
        nearest = min(differences, key=len) or ["pending operations or the order of messages differ"]
        return f"then {'; '.join(nearest)}"

    def _build_trace(self, source: int, step: Step) -> Trace:
        tree, picks, _ = step
        last = tree, picks, self._find_successor(source, step)
        return build_trace(self._system, [*self._search.path(source), last])

    def _find_successor(self, source: int, step: Step) -> list[int]:
        """Return the state after a step.

        Under a @view, the step's target may be another state with the same view, so the step is run again.
        """
        tree, picks, target = step
        if self._quotient is None:
            return self._search.state(target)
        after, _ = self._system.apply_step(tree, self._search.state(source), picks)
        return after
