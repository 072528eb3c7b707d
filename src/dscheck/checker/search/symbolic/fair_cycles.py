"""Find the fair behaviours that stay within a set of states, and extract one as a lasso.

A path has length 1 if its start is already in the target, and is empty if there is no path.
"""

from typing import TYPE_CHECKING, NamedTuple

from dscheck.checker.rules.instances import UNFAIR, WEAK
from dscheck.checker.rules.slot import state_at
from dscheck.checker.search.symbolic.paths import find_path
from dscheck.checker.traces.fairness import iter_successors

if TYPE_CHECKING:
    from dscheck._engine import StateSet
    from dscheck._engine import Step as EngineStep
    from dscheck.checker.search.symbolic.report import ReachedSets


class _Lasso(NamedTuple):
    path: list[EngineStep]
    loop: int


class _Obligation(NamedTuple):
    """What a cycle must do to be a fair counterexample: take a step, or visit one of some states."""

    tree: int | None
    """The step; None if only a visit will do."""
    exempt: StateSet
    """The states of which a visit also meets the obligation.

    For a weakly fair step, these are the ones in which it is disabled. A strongly fair step has none.
    """


class FairCycles:
    """The fair runs that stay in `region` forever and visit `recurring` infinitely often."""

    def __init__(self, reached: ReachedSets, region: StateSet, recurring: StateSet) -> None:
        self._reached, self._recurring = reached, recurring
        self._system, self._diagrams = reached.space.system, reached.space.diagrams
        fairness = [instance.fairness for instance in self._system.instances]
        self.states, self.quiet_states = self._diagrams.find_fair_states(
            reached.states, region, recurring, fairness
        )
        """`states` are those that have such a run. From each of them, a path leads to `quiet_states`.

        That is a subset in which few weakly fair steps are enabled. A cycle there has to take few steps to be
        fair, and so tends to be short.
        """
        self._enabled: dict[int, StateSet] = {}
        """By tree, the states in which it is enabled."""

    def build_lasso(self, path: list[EngineStep]) -> _Lasso:
        """Extend a path to a fair lasso.

        The cycle meets one obligation after the other, each at the nearest state, and then returns to its
        start. If it cannot return, it has left the strongly connected component of its start, and a new cycle
        starts where it is. That can happen only finitely often, since no path leads back to a component.

        Obligations are recomputed after each extension, because new states may enable further fair steps.
        """
        loop = len(path) - 1
        while True:
            obligation, state = self._find_obligation(path[loop:]), state_at(path, -1)
            start = self._diagrams.states([state_at(path, loop)])
            extension = (
                self._find_path(state, start)
                if obligation is None
                else self._meet_obligation(state, *obligation)
            )
            if len(extension) == 1:  # all obligations are met, and the cycle is closed
                return _Lasso(path, loop)
            path = [*path, *extension[1:]]
            if not extension:  # there is no such path
                assert loop < len(path) - 1, "every obligation can be met from every state"
                loop = len(path) - 1

    def _find_obligation(self, cycle: list[EngineStep]) -> _Obligation | None:
        """Return an obligation that a cycle has not met yet, if there is one.

        It must enter `recurring`, take each weakly fair step that is enabled in all its states, and take each
        strongly fair step that is enabled in any.
        """
        diagrams = self._diagrams
        cycle_states = diagrams.states([state for _, _, state in cycle])
        taken = {tree for tree, _, _ in cycle[1:]}
        if not diagrams.intersection(cycle_states, self._recurring):
            return _Obligation(None, diagrams.intersection(self.states, self._recurring))
        for tree, instance in enumerate(self._system.instances):
            if instance.fairness == UNFAIR or tree in taken:
                continue
            if tree not in self._enabled:
                self._enabled[tree] = diagrams.preimage(self.states, self._reached.states, tree)
            if instance.fairness == WEAK and not diagrams.difference(cycle_states, self._enabled[tree]):
                return _Obligation(tree, diagrams.difference(self.states, self._enabled[tree]))
            if instance.fairness != WEAK and diagrams.intersection(cycle_states, self._enabled[tree]):
                return _Obligation(tree, diagrams.states([]))
        return None

    def _meet_obligation(self, state: list[int], tree: int | None, exempt: StateSet) -> list[EngineStep]:
        """Return a path to the nearest state that is `exempt`, or in which the step `tree` is enabled.

        In the second case, the path ends with that step. It is empty if there is no such state.
        """
        diagrams = self._diagrams
        # The step must lead to one of `self.states`, so that the run can still go on fairly after it.
        enabling = diagrams.preimage(self.states, self.states, tree) if tree is not None else exempt
        steps = self._find_path(state, diagrams.union(exempt, enabling))
        last = state_at(steps, -1) if steps else state
        if steps and not diagrams.intersection(diagrams.states([last]), exempt):
            assert tree is not None, "without a step, the path ends in an exempt state"
            # The step may have several outcomes. Take one that stays.
            options = (
                (picks, diagrams.states([after]))
                for picks, after in iter_successors(self._system, tree, last)
            )
            picks, successor = next(
                (picks, after) for picks, after in options if diagrams.intersection(after, self.states)
            )
            steps.append((tree, picks, diagrams.pick(successor) or []))
        return steps

    def _find_path(self, state: list[int], targets: StateSet) -> list[EngineStep]:
        return find_path(self._reached.space, self._diagrams.states([state]), targets, self.states)
