"""Operations on sets of states, which run the model's methods wherever their behaviour is not known yet.

If `tick` has run only with x = 0, the states with x = 1 are a gap. The engine finds one example state for
each gap, and Python runs the method there. Python also computes the entries that an operation has lacked in
the table of a blind update (`diagrams.missing`).

`diagrams.select(states, trees, result)` returns the states in which at least one of the trees has this
result. So with `_FALSE`, it returns those that violate at least one of the predicates.
"""

from collections.abc import Callable
from typing import TYPE_CHECKING, Final

from dscheck._engine import Aborted, Diagrams, StateSet
from dscheck.checker.notation.properties import COUNTED
from dscheck.checker.rules.instances import EngineFinding
from dscheck.checker.search.symbolic.order import order_by_rules
from dscheck.checker.search.symbolic.warmup import LARGE_BATCH_WALKS, WARM_UP_TIME_SHARE, warm_up
from dscheck.common.limits import Budget, Limits

if TYPE_CHECKING:
    from dscheck.checker.rules.system import System

_NODE_MEMORY_SHARE: Final = 0.3
"""The rest of the memory is for caches, and for tables that exist twice while they are resized."""
_DEFAULT_NODE_BYTES: Final = 1 << 33
_FALSE: Final = 0

Hits = list[tuple[str, int, list[int], list[int]]]
"""The results of probing a set, that is, of applying the rules to its states.

Each is (kind, tree, picks, an example state). The kind is "gap", "violated" for a false invariant, "raised"
for an exception, or "reached" for a true goal.
"""


class StateSpace:
    """The decision diagrams of a model. Every method may raise `Aborted`: time, memory or interrupted."""

    def __init__(self, system: System, budget: Budget, progress: Callable[[int], None] | None = None) -> None:
        """`progress` is called with the number of nodes."""
        self.system, self._budget = system, budget
        node_bytes = _DEFAULT_NODE_BYTES if budget.memory is None else int(budget.memory * _NODE_MEMORY_SHARE)
        self.diagrams = Diagrams(system.rules, order_by_rules(system.rules), node_bytes)
        self.reached: dict[int, list[int]] = {}
        """For each goal tree that was reached, a state in which it is true."""
        self.diagrams.limit(seconds=budget.seconds_left, memory=budget.memory, progress=progress)

    def set_limits(
        self,
        seconds: float | None,
        memory: int | None = None,
        progress: Callable[[int], None] | None = None,
    ) -> None:
        """Replace the limits of the diagram operations; None is unlimited.

        The runs of methods have no time limit from then on.
        """
        self._budget = Budget(Limits(memory=self._budget.memory))
        self.diagrams.limit(seconds=seconds, memory=memory, progress=progress)

    def initial_states(self) -> StateSet:
        return self.diagrams.states(self.system.initial)

    # -- learning rules

    def prepare(self, *, properties_only: bool = False, stops: bool = True) -> None:
        """Load the known rules into the diagrams, which must be repeated after new ones are learned.

        With `properties_only`, the rules of steps are left out. With `stops`, an operation raises `Aborted`
        as soon as it meets a violation.
        """
        self.diagrams.prepare(properties_only=properties_only, stops_at_findings=stops)

    def cover(self, states: StateSet, *, properties_only: bool = False) -> Hits:
        """Learn all rules for a set, or only those of properties. Return the violations and exceptions."""
        while True:
            self.prepare(properties_only=properties_only, stops=False)
            self.diagrams.probe(states)
            hits = self.diagrams.probe_hits(states)
            if not self.learn(states, hits):
                return [
                    (kind, tree, picks, state)
                    for kind, tree, picks, state in hits
                    if kind in ("violated", "raised")
                ]

    def learn(self, states: StateSet, hits: Hits) -> bool:
        """Run the methods for the gaps among `hits`, fill the tables of updates, and record reached goals.

        Return whether a rule or an entry of a table was missing. If so, the caller must probe the set again.
        """
        for kind, tree, _, state in hits:
            if kind == "reached":
                self.diagrams.retire(tree)  # one example is enough, so later probes skip this goal
                self.reached.setdefault(tree, state)
        gaps = [(tree, state, picks) for kind, tree, picks, state in hits if kind == "gap"]
        self._query(gaps)
        self.cover_trees(states, sorted({tree for tree, _, _ in gaps}))
        missing = self.diagrams.missing()
        self.system.learn_updates(missing)
        return bool(gaps or missing)

    def cover_trees(self, states: StateSet, trees: list[int]) -> None:
        """Run the methods of these trees until they have no gap in the set."""
        while trees and (gaps := self.diagrams.find_gaps(states, trees)):
            self._query(gaps)
            trees = sorted({tree for tree, _, _ in gaps})

    def _query(self, gaps: list[tuple[int, list[int], list[int]]]) -> None:
        for gap in gaps:
            if self._budget.is_expired:
                raise Aborted("time")
            self.system.learn([gap])

    def warm_up_from(self, states: list[list[int]]) -> bool:
        """Learn more rules by an explicit search from these states. Return whether it found a violation.

        The search gets only a share of the remaining time.
        """
        seconds = self._budget.seconds_left
        share = None if seconds is None else seconds * WARM_UP_TIME_SHARE
        return warm_up(
            self.system,
            states + self.system.initial,
            share,
            self._budget.memory,
            batch_walks=LARGE_BATCH_WALKS,
        )

    # -- operations on covered sets

    def select_outside_bounds(self, states: StateSet) -> StateSet:
        return self.diagrams.select(states, self.system.trees("bound"), _FALSE)

    def select_within_bounds(self, states: StateSet) -> StateSet:
        return self.diagrams.difference(states, self.select_outside_bounds(states))

    def count_by_predicate(self, states: StateSet) -> list[int | None]:
        instances, trees = self.system.instances, self.system.trees(COUNTED)
        groups = [[tree for tree in trees if instances[tree].name == name] for name in self.system.counted]
        # A true instance of a @counted method gives the position of that method in `system.counted`, from 1.
        return [
            self.count(self.diagrams.select(states, group, 1 + index)) for index, group in enumerate(groups)
        ]

    def select_deadlocks(self, states: StateSet, ends: list[int] | None = None) -> StateSet:
        """Return the terminal states in which an @ends method is false; all of them if there is none."""
        terminal = self.select_terminal(states)
        ends = ends or self.system.trees("ends")
        return self.diagrams.select(terminal, ends, _FALSE) if ends else terminal

    def select_terminal(self, states: StateSet) -> StateSet:
        return self.diagrams.difference(states, self.diagrams.enabled(states))

    def compute_successors(self, states: StateSet) -> StateSet:
        """Return the successors of a covered set. Repeat until no entry of a table is missing."""
        while True:
            successors = self.diagrams.successors(states)
            missing = self.diagrams.missing()
            if not missing:
                return successors
            self.system.learn_updates(missing)
            self.prepare(stops=False)

    def count(self, states: StateSet) -> int:
        return self.diagrams.count(states)


def pick_first_violation(hits: Hits) -> tuple[EngineFinding, list[int]] | None:
    """Return the violation with the lowest tree and picks, and its state. `hits` is a result of `cover`."""
    if not hits:
        return None
    kind, tree, picks, state = min(hits, key=lambda hit: hit[1:3])
    return ("always" if kind == "violated" else "fault", tree, picks), state
