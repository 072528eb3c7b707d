"""Covers: a few short runs that take every action, every path or every transition of a model.

    @action
    def tick(self):
        self.n = 0 if self.n == 2 else self.n + 1

This model has one action, and three transitions: from 0, from 1 and from 2. Here each transition is its own
path, but if the model had a second variable that `tick` does not read, there would be more transitions and
the same three paths. A single run of three steps covers all of this.

Each run takes a shortest way to an uncovered item, and goes on while more uncovered items are near. Actions
come first, then paths, then transitions, so a small budget is spent on what matters most.

An adapter that can check guards is tested in each state of a run on what the model disables. So a disabled
path is covered by merely visiting a state that has it.
"""

from collections.abc import Collection, Iterable, Iterator
from dataclasses import dataclass
from itertools import chain, zip_longest
from random import Random
from typing import Final, Literal, get_args

from dscheck.common.errors import DscheckError
from dscheck.common.option_names import format_option
from dscheck.testing.model_based.search import PathSearch
from dscheck.testing.model_based.walker import Call, Guard, ModelWalker, StateKey, Walk

CoverKind = Literal["actions", "paths", "transitions"]
COVER_KINDS: Final = get_args(CoverKind)
DEFAULT_LENGTH: Final = 20
RESET_STEPS: Final = 3
"""What the start of a run costs, in steps of the budget."""
_STRETCH: Final = 10
_MIN_STATES: Final = 20_000
_STATES_PER_STEP: Final = 10
"""The search may store this many states for each step of the budget, but at least `_MIN_STATES`."""
_LOOKAHEAD_STATES: Final = 12
"""How many states are searched for more to cover before a run ends."""


@dataclass(frozen=True, kw_only=True)
class CoverOptions:
    kind: CoverKind
    budget: int
    """The steps of all runs together. It also limits the search."""
    is_budget_firm: bool = True
    """False if the budget is only a default, which the user did not give.

    Runs for actions may then exceed it. Paths and transitions get `_STRETCH` times as many steps if there are
    no more of them than the budget has steps. Otherwise, runs for transitions stop at half of it.
    """
    depth: int | None = None
    """No run is longer, and nothing deeper is searched."""
    length: int | None = None
    """No run is longer, unless it needs more steps to reach an action."""
    depth_option: str = "depth"
    """The option with which the user limits the runs, for advice."""
    guards: Collection[Guard] = ()
    """The kinds of guard that the adapter can check. The paths that these disable are to be covered too."""

    def __post_init__(self) -> None:
        if self.kind not in COVER_KINDS:
            raise DscheckError(
                f"{format_option('cover', repr(self.kind))} is not known; use {', '.join(COVER_KINDS)}"
            )
        if type(self.budget) is not int or self.budget < 1:
            raise DscheckError(f"{format_option('budget', repr(self.budget))} is not a positive integer")


class Cover:
    def __init__(self, walker: ModelWalker, options: CoverOptions) -> None:
        self._walker, self.options = walker, options
        max_states = max(_MIN_STATES, _STATES_PER_STEP * options.budget)
        self.search = PathSearch(walker, max_states, options.depth, options.length)
        self.paths = [
            call
            for call, witness in self.search.witnesses.items()
            if call.is_enabled or call.guard in options.guards
            if options.depth is None or witness.depth < options.depth
        ]
        """The paths to cover, nearest first."""
        self.actions: dict[str, Call] = {}
        """The nearest path of each action, handler and fault that is known to be reachable."""
        for call in self.search.witnesses:
            if call.is_enabled:
                self.actions.setdefault(call.name, call)
        self.taken_actions: set[str] = set()
        self.taken_paths: set[Call] = set()
        self.taken_transitions: set[tuple[StateKey, Call]] = set()
        self.budget, self.spent = options.budget, 0
        self.is_out_of_budget = False
        self._visited: set[StateKey] = set()
        limits = [limit for limit in (options.depth, options.length) if limit is not None]
        self.max_length = min(limits, default=None)

    def is_within_length(self, path: Call) -> bool:
        return self.max_length is None or self.search.witnesses[path].depth < self.max_length

    def add(self, walk: Walk) -> None:
        """Count what a run covers. Steps beyond a @bound of the model or the depth limit are not counted."""
        calls = walk.calls[: self.options.depth]
        for state, call in zip(walk.states, calls, strict=False):
            if not self._walker.is_within_bounds(state):
                return
            self._add_state(state)
            self.taken_actions.add(call.name)
            self.taken_paths.add(call)
            self.taken_transitions.add((state, call))
        self._add_state(walk.states[len(calls)])

    def _add_state(self, state: StateKey) -> None:
        if self.options.guards and state not in self._visited:
            self._visited.add(state)
            guarded = self._walker.list_guarded(state, self.options.guards)
            self.taken_paths.update(call for call in guarded if not call.is_enabled)

    def generate_runs(self) -> Iterator[Walk]:
        options = self.options
        for walk in self._walk_to_actions():
            is_too_deep = options.depth is not None and len(walk.calls) > options.depth
            if not is_too_deep and (not options.is_budget_firm or self._fits(walk)):
                yield self._continue_and_charge(walk)
        walks = chain(
            self._walk_to_paths() if options.kind != "actions" else (),
            self._walk_to_transitions() if options.kind == "transitions" else (),
        )
        for walk in walks:
            if not self._fits(walk):
                return
            yield self._continue_and_charge(walk)

    def _fits(self, walk: Walk) -> bool:
        """Return whether the budget has room for a run; if not, remember that."""
        fits = self.spent + RESET_STEPS + len(walk.calls) <= self.budget
        self.is_out_of_budget |= not fits
        return fits

    def _may_stretch(self, count: int, *, is_exact: bool) -> bool:
        """Return whether the default budget is raised to cover all of `count` items."""
        return not self.options.is_budget_firm and is_exact and count <= self.options.budget

    # -- the starts of runs

    def _walk_to_actions(self) -> Iterator[Walk]:
        """Yield a walk to each uncovered action. The farthest is first: its walk may cover the others.

        This generator and the next two are lazy. `generate_runs` extends and counts each walk before it
        requests the next, so an item that an earlier run has covered on its way is skipped.
        """
        for name, call in reversed(self.actions.items()):
            if name not in self.taken_actions:
                yield self._walk_along(call)

    def _walk_along(self, call: Call) -> Walk:
        """Return a walk that takes a path, or for a disabled one, ends in a state that has it."""
        walk = self.search.witnesses[call].walk()
        return self._walker.extend(walk, call) if call.is_enabled else walk

    def _walk_to_paths(self) -> Iterator[Walk]:
        """Yield a walk to each uncovered path. Methods take turns, so that none can use up the budget."""
        by_method: dict[tuple[str, bool], list[Call]] = {}
        wanted = list(filter(self.is_within_length, self.paths))
        # A path beyond the length of runs shows that the search has found all within it.
        if self._may_stretch(
            len(wanted), is_exact=self.search.has_all_paths or len(wanted) < len(self.paths)
        ):
            self.budget = self.options.budget * _STRETCH
        for call in wanted:
            by_method.setdefault((call.name, call.is_enabled), []).append(call)
        for calls in by_method.values():
            Random(0).shuffle(calls)
        for call in chain.from_iterable(zip_longest(*by_method.values())):
            if call is not None and call not in self.taken_paths:
                yield self._walk_along(call)

    def _walk_to_transitions(self) -> Iterator[Walk]:
        """Yield a walk to each uncovered transition. If the budget is too small, sample from all depths."""
        search, limit = self.search.first, self.max_length
        if self._may_stretch(search.report.transitions, is_exact=self.search.is_complete):
            self.budget = self.options.budget * _STRETCH
        elif not self.options.is_budget_firm:
            self.budget = max(self.spent, self.options.budget // 2)
        # The search numbers its states by depth. Unless shuffled, a small budget covers only shallow ones.
        indices = [index for index in range(search.size) if limit is None or search.get_depth(index) < limit]
        if search.report.transitions > self.budget:
            Random(0).shuffle(indices)
        for index in indices:
            state = search.get_state(index)
            for call in self._list_calls(state):
                if (state, call) not in self.taken_transitions:
                    yield self._walker.extend(search.walk_to(index), call)

    # -- their continuations

    def _continue_and_charge(self, walk: Walk) -> Walk:
        self.add(walk)
        self.spent += RESET_STEPS
        # The way to a deep state is costly, so a run may go on from there for as many steps again.
        length = max(DEFAULT_LENGTH, 2 * len(walk.calls)) if self.max_length is None else self.max_length
        length = min(length, self.budget - self.spent)
        while calls := self._find_nearest(walk.states[-1], length - len(walk.calls)):
            start = len(walk.calls)
            for call in calls:
                walk = self._walker.extend(walk, call)
            self.add(Walk(walk.states[start:], walk.calls[start:]))
        self.spent += len(walk.calls)
        return walk

    def _find_nearest(self, start: StateKey, max_steps: int) -> tuple[Call, ...]:
        """Return the steps to the nearest uncovered item; none if a short search finds no such item."""
        queue: list[tuple[StateKey, tuple[Call, ...]]] = [(start, ())]
        seen = {start}
        for state, steps in queue:
            if len(steps) >= max_steps:
                break
            calls = self._list_calls(state)
            if call := self._select_uncovered(state, calls):
                return (*steps, call)
            for call in calls:
                if len(queue) < _LOOKAHEAD_STATES and (after := self._walker.apply(state, call)) not in seen:
                    seen.add(after)
                    queue.append((after, (*steps, call)))
        return ()

    def _select_uncovered(self, state: StateKey, calls: Iterable[Call]) -> Call | None:
        options = self.options
        uncovered = [call for call in calls if (state, call) not in self.taken_transitions]
        new_paths = [call for call in uncovered if call not in self.taken_paths]
        new_actions = [call for call in new_paths if call.name not in self.taken_actions]
        if new_actions or options.kind == "actions":
            return next(iter(new_actions), None)
        if new_paths or options.kind == "paths":
            return next(iter(new_paths), None)
        # Prefer a step that stays in this state, since the state's other transitions can then still follow.
        loops = (call for call in uncovered if self._walker.apply(state, call) == state)
        # Otherwise take any. `spent` only varies the choice between runs, repeatably.
        return next(loops, uncovered[self.spent % len(uncovered)]) if uncovered else None

    def _list_calls(self, state: StateKey) -> list[Call]:
        return self._walker.list_calls(state) if self._walker.is_within_bounds(state) else []
