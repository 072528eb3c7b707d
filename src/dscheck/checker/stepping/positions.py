"""The positions that a user has visited. They form a tree, so that going back loses nothing.

    start ── read(c1) ── write(c1) ── read(c2)
                  └───── read(c2) ── write(c1)

Each position remembers the child that was visited last. Taking `write(c1)` again in the second position
therefore brings back the whole first line.
"""

from collections.abc import Sequence
from dataclasses import replace
from functools import cached_property
from typing import TYPE_CHECKING

from dscheck.checker.rules.slot import trim_state
from dscheck.checker.traces.from_engine import assemble_trace, build_step
from dscheck.common.limits import Budget, Limits

if TYPE_CHECKING:
    from dscheck._engine import Step as EngineStep
    from dscheck.checker.rules.runs.footprint import Footprint
    from dscheck.checker.rules.system import System
    from dscheck.checker.traces.replay import Replay
    from dscheck.checker.traces.trace import Step, Trace


class Position:
    def __init__(
        self, system: System, entry: EngineStep, parent: Position | None = None, step: Step | None = None
    ) -> None:
        """`entry` is the step from `parent` as an entry of a path, and `step` is the same, decoded."""
        self.system, self.entry, self.parent, self.step = system, entry, parent, step
        _, _, self.state = entry
        self.number: int = 0 if parent is None else parent.number + 1
        """The number of steps from the initial state."""
        self.children: dict[tuple[int, tuple[int, ...]], Position] = {}
        """By the tree and the picks of their steps."""
        self.following: Position | None = None
        """The child that was visited last."""
        self.replay: Replay | None = None
        """The counterexample that ends here, if one was loaded or found. It may be a lasso."""
        self._evaluations: dict[int, Footprint] = {}

    def take(self, tree: int, picks: Sequence[int]) -> Position:
        """Return the position after an enabled step, and make it the following one."""
        after, occurrence = self.system.apply_step(tree, self.state, picks)
        entry = tree, list(picks), after
        self.system.stand_in_audit.check_step(tree, self.state, picks)
        self.system.dict_order_audit.check([(tree, self.state)])
        return self.add(entry, build_step(self.system, occurrence, self.state, after, picks))

    def add(self, entry: EngineStep, step: Step) -> Position:
        """As `take`, for a step that has already run."""
        tree, picks, _ = entry
        self.following = self.children.setdefault(
            (tree, tuple(picks)), Position(self.system, entry, self, step)
        )
        return self.following

    def audit_properties(self) -> None:
        """Raise NeedsPrecision if a property depends on what the states lack. `take` audits each step."""
        path = [position.entry for position in self.list_history()[-2:]]
        self.system.audit_precision(path, len(path), Budget(Limits()))

    def evaluate(self, tree: int) -> Footprint:
        """Run a predicate in this state, unless it has run before."""
        if tree not in self._evaluations:
            self._evaluations[tree] = self.system.run_in(tree, self.state)
        return self._evaluations[tree]

    def list_history(self) -> list[Position]:
        """Return the positions from the initial one to this one."""
        history = [self]
        while history[-1].parent is not None:
            history.append(history[-1].parent)
        return history[::-1]

    def find_initial_index(self) -> int:
        return self.system.initial.index(self.list_history()[0].state)

    def find_end(self) -> Position:
        """Return the last position of the run."""
        position = self
        while position.following is not None:
            position = position.following
        return position

    def find_repeated(self) -> Position | None:
        """Return the latest earlier position that has the same state."""
        earlier = reversed(self.list_history()[:-1])
        return next((position for position in earlier if position._identity == self._identity), None)

    def build_trace(self) -> Trace:
        """Return the steps up to this position."""
        first, *later = self.list_history()
        return replace(first._start, steps=tuple(position.step for position in later if position.step))

    @cached_property
    def is_within_bounds(self) -> bool:
        return all(self.evaluate(tree).result for tree in self.system.trees("bound"))

    @cached_property
    def _identity(self) -> tuple[int, ...]:
        return trim_state(self.state)

    @cached_property
    def _start(self) -> Trace:
        return assemble_trace(self.system, self.state, ())
