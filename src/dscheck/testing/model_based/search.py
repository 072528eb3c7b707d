"""Searches a model's states for a witness of each path, with a run to it.

    @receive
    def on_vote(self, node, vote):
        if vote.term == node.term: ...

A stale vote takes another path here than a current one, and may first be possible ten steps deep.

The search is the engine's breadth-first search. The engine caches what methods do, and queries Python only if
a method would read values that it has not read before. So each query shows a new path, and the state of the
query is its witness.
"""

from bisect import bisect_right
from collections.abc import Sequence
from itertools import accumulate
from typing import TYPE_CHECKING, Final, NamedTuple

from dscheck._engine import Search
from dscheck.checker.rules.instances import STEPS
from dscheck.checker.rules.slot import trim_state
from dscheck.common.errors import ModelError
from dscheck.testing.model_based.walker import Call, ModelWalker, StateKey, Walk

if TYPE_CHECKING:
    from dscheck._engine import Report

_MAX_DEPTH: Final = 1_000
"""Without a depth limit, a search is cut here: the values of an unbounded model may grow with each step."""
_LEAST_DEPTH: Final = 200
"""With a shorter limit on the length of runs, the search still goes this deep, to find all actions."""
_FIRST_PAUSE: Final = 200
"""After this many states, the engine first pauses so that the number of method runs can be checked."""
_STATES_PER_METHOD_RUN: Final = 8
"""Running a method in Python is slow, so a search may make only one method run for this many states."""
_ROUNDS: Final = 8
"""If the first search is cut, at most this many smaller ones follow. Each has its states divided by this."""
_LAST_LEVELS: Final = 3
_ROUND_DEPTH: Final = 25
_STARTS_PER_ROUND: Final = 8
"""The most walks from which one of those searches starts."""


class Round:
    """One breadth-first search from the last states of some walks. The engine calls its `learn` methods."""

    def __init__(self, walker: ModelWalker, starts: Sequence[Walk], states: int, depth: int) -> None:
        self._walker = walker
        self._starts = {walk.states[-1]: walk for walk in reversed(starts)}
        """The walks by their last state. Of several with the same one, the first is kept."""
        self._new_paths: dict[StateKey, list[Call]] = {}
        self.error: ModelError | None = None
        system = walker.system
        # Applying no writes pads a trimmed state to its full length.
        initial = [system.encoding.slots.apply(state, [], []) for state in reversed(self._starts)]
        self._search = Search(system.rules, self, initial)
        self.report = self._run(states, depth)
        self._level_ends = list(accumulate(self.report.stored))
        """States are numbered in breadth-first order. This has the first number beyond each depth."""
        self._start_depth = max(len(walk.calls) for walk in starts)

    def learn(self, misses: list[tuple[int, list[int], list[int]]]) -> None:
        """Run the methods for which the engine has no result in some state, and note the paths they take.

        Each of `misses` begins with the number of a method instance, and the state.
        """
        walker = self._walker
        for tree, values, _ in misses:
            state = trim_state(values)
            for footprint in walker.paths.find(tree, state):
                walker.system.add_footprint(tree, footprint)
            if walker.system.instances[tree].kind in STEPS:
                try:
                    self._new_paths.setdefault(state, []).extend(walker.find_calls(tree, state))
                except ModelError as error:  # the engine stops there
                    self.error = self.error or error

    def learn_updates(self, gaps: list[tuple[int, int]]) -> None:
        """Compute missing results of updates such as `x += 1`, which the engine applies from tables."""
        self._walker.system.learn_updates(gaps)

    def _run(self, max_states: int, depth: int) -> Report:
        """Search until a limit is reached.

        The engine does not know the limit on method runs. So it pauses for that check each time the states
        have grown by a quarter.
        """
        paths, pause = self._walker.paths, min(_FIRST_PAUSE, max_states)
        max_runs = paths.run_count + max_states // _STATES_PER_METHOD_RUN
        while True:
            report = self._search.breadth_first(depth=depth, pause_states=pause)
            if report.stop == "interrupted":
                raise KeyboardInterrupt
            if report.stop != "states" or pause == max_states or paths.run_count >= max_runs:
                return report
            pause = min(max_states, max(pause, report.states) * 5 // 4)

    @property
    def size(self) -> int:
        """The number of stored states, also those that exceed a bound of the model and are not expanded."""
        return max(sum(self.report.stored), self.report.states)

    def get_depth(self, index: int) -> int:
        """Return the length of `walk_to`, or more if the starts differ in length."""
        return self._start_depth + bisect_right(self._level_ends, index)

    def is_near_cut(self, index: int) -> bool:
        """Return whether a limit has ended the search, and a state is in its last levels."""
        level = bisect_right(self._level_ends, index)
        return self.report.stop != "exhausted" and level >= self.report.depth - _LAST_LEVELS

    def get_state(self, index: int) -> StateKey:
        return trim_state(self._search.state(index))

    def walk_to(self, index: int) -> Walk:
        """Return a walk to a stored state, which is a shortest one from the starts of this search."""
        (_, _, start), *path = self._search.path(index)
        return self._walker.extend_by_path(self._starts[trim_state(start)], path)

    def find_paths(self) -> dict[Call, int]:
        """Return the paths that this search was the first to meet, each with a nearest state that has it."""
        nearest_states: dict[Call, int] = {}
        for index in range(self.size):
            if not self._new_paths:
                break
            for call in self._new_paths.pop(self.get_state(index), ()):
                nearest_states.setdefault(call, index)
        return nearest_states


class Witness(NamedTuple):
    search: Round
    state: int

    @property
    def depth(self) -> int:
        return self.search.get_depth(self.state)

    def walk(self) -> Walk:
        return self.search.walk_to(self.state)


class PathSearch:
    """Finds a witness for each path, as far as `states` allows.

    If the breadth-first search is cut, smaller ones go on from the states after the newest paths. They reach
    steps that lie far deeper than one search could go.

    Args:
        states: The most states that the first search may store.
        depth: Nothing deeper is to be covered.
        length: Up to this depth, every path is to be covered. Beyond it, one enabled path of each method
            is enough.
    """

    def __init__(self, walker: ModelWalker, states: int, depth: int | None, length: int | None) -> None:
        self.witnesses: dict[Call, Witness] = {}
        self._untried: list[Call] = []
        """The enabled paths from which no further search has started yet, oldest first."""
        starts = [Walk((state,)) for state in walker.initial]
        self._length = length if depth is None else depth
        self._is_growing = False
        """Whether the latest search was cut at a depth at which it still found new paths."""
        max_depth = _MAX_DEPTH if length is None else max(length, _LEAST_DEPTH)
        self.first = last = self._add(Round(walker, starts, states, max_depth if depth is None else depth))
        # An exception of the model is ignored if it lies beyond the length that is to be covered.
        if self.first.error and (length is None or self.first.report.depth < length):
            raise self.first.error
        is_at_depth = depth is not None and self.first.report.stop == "depth"
        self.is_complete = is_at_depth or self.first.report.stop == "exhausted"
        """Whether that search has expanded every state within `depth`."""
        if is_at_depth and not self._has_reached([*walker.methods, *walker.faults]):
            # Search deeper, only to report which actions the depth limit leaves out.
            last = self._add(Round(walker, starts, states, _MAX_DEPTH))
        self.is_exhaustive = last.report.stop == "exhausted"
        """Whether every reachable path was found."""
        # Smaller searches follow until the requested depth is covered, and each method has an enabled path.
        is_deep_enough = is_at_depth or (length is not None and self.first.report.depth >= length)
        for _ in range(0 if self.is_exhaustive else _ROUNDS):
            if is_deep_enough and self._has_reached(walker.methods):
                break
            newest = _pop_newest(self._untried)
            if walks := [walker.extend(self.witnesses[call].walk(), call) for call in newest]:
                self._add(Round(walker, walks, states // _ROUNDS, _ROUND_DEPTH))
        self.has_all_paths = self.is_exhaustive or is_deep_enough or not self._is_growing
        """Whether nothing suggests that there are further paths to cover."""

    def _has_reached(self, names: Sequence[str]) -> bool:
        return {call.name for call in self.witnesses if call.is_enabled}.issuperset(names)

    def _add(self, search: Round) -> Round:
        self._is_growing = False
        for call, index in search.find_paths().items():
            if call not in self.witnesses:
                is_wanted = self._length is None or search.get_depth(index) < self._length
                self._is_growing |= is_wanted and search.is_near_cut(index)
                self.witnesses[call] = Witness(search, index)
                if call.is_enabled:
                    self._untried.append(call)
        return search


def _pop_newest(calls: list[Call]) -> list[Call]:
    """Remove and return one path, the newest, for each of the last methods to appear in `calls`."""
    newest = list({call.name: call for call in calls}.values())[-_STARTS_PER_ROUND:]
    for call in newest:
        calls.remove(call)
    return newest
