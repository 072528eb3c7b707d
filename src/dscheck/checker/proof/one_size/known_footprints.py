"""What the model's methods do, as far as a proof has run them.

Take this step:

    require(not self.done)
    self.done = True

A run reads that `done` is False, and writes True. The same happens in every state of the cube `done ==
False`. The cubes of one instance are disjoint, and are kept in a decision tree whose leaves are `Case`s.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from itertools import pairwise
from typing import TYPE_CHECKING

from dscheck.checker.notation.precision import NeedsPrecision
from dscheck.checker.proof.one_size.symbols import Cube
from dscheck.checker.rules.instances import PREDICATES
from dscheck.checker.rules.runs.footprint import DISABLED, Footprint
from dscheck.checker.rules.slot import Group, Observation, Slot, pad_state
from dscheck.common.errors import HiddenState, ModelError

if TYPE_CHECKING:
    from dscheck.checker.rules.slot import State
    from dscheck.checker.rules.system import System


@dataclass(frozen=True, eq=False)
class Rule:
    """One footprint of an instance, valid for all states that match its cube."""

    tree: int
    cube: Cube
    picks: tuple[int, ...]
    holds: bool = False
    """For a property: whether it is true."""
    enabled: bool = False
    """For a step: whether it is enabled."""
    writes: Mapping[int, int] = field(default_factory=dict)
    """The new value of each slot that it assigns."""
    operators: tuple[int, ...] = ()
    """Its blind updates."""
    error: BaseException | None = None


@dataclass(frozen=True, eq=False)
class Case:
    """The behaviour of a tree in the states of a cube: one rule per combination of choices."""

    cube: Cube
    rules: tuple[Rule, ...]

    @property
    def holds(self) -> bool:
        """For a property, which makes no choices and so has one rule: whether it is true."""
        return self.rules[0].holds


class _Branch:
    def __init__(self, observation: Observation) -> None:
        self.observation = observation
        self.children: dict[int, _Branch | Case] = {}


class KnownFootprints:
    """The cases that are known for each instance. A state that none covers is run, and adds one."""

    def __init__(self, system: System) -> None:
        self.system = system
        self._roots: dict[int, _Branch | Case] = {}
        self._cases: dict[int, list[Case]] = {}

    def get_cases(self, tree: int) -> Sequence[Case]:
        """Return the cases of a tree, in the order in which they were learned."""
        if tree not in self._cases:
            self._cases[tree] = []
            delivery = self.system.instances[tree].delivery
            if delivery is not None:  # a delivery is disabled while its message is not in flight
                # So this case is known without a run.
                cube = ((delivery.presence, 0),)
                self._insert(tree, Case(cube, (Rule(tree, cube, ()),)))
        return self._cases[tree]

    def find_or_learn(self, tree: int, state: State) -> Case:
        return self._find(tree, state) or self._learn(tree, state)

    def _find(self, tree: int, state: State) -> Case | None:
        self.get_cases(tree)  # on first use, this adds the case of a disabled delivery
        node = self._roots.get(tree)
        while isinstance(node, _Branch):
            node = node.children.get(node.observation.evaluate(state))
        return node

    def holds(self, tree: int, state: State) -> bool:
        """Return whether a property is true in a state. An exception counts as false."""
        return self.find_or_learn(tree, state).holds

    def enumerate_cases(
        self, tree: int, state: State, domains: Mapping[int, Sequence[int]], limit: int
    ) -> None:
        """Learn up to about `limit` cases of a property, by varying each slot that it reads.

        Take `a == 0 or b == 0`, and start with a = b = 0. That run reads only a, so a = 1 is tried. The new
        run reads b too, so a = b = 1 is tried next. An observation of several slots is not varied, so cases
        may be missing afterwards; `is_complete` tests that.
        """
        todo = [list(state)]
        while todo and len(self.get_cases(tree)) < limit:
            varied = todo.pop()
            for observation, _ in self.find_or_learn(tree, varied).cube:
                slot = find_observed_slot(observation)
                if slot is None:
                    continue
                for number in domains.get(slot, ()):
                    other = pad_state(varied, slot + 1)
                    other[slot] = number
                    if self._find(tree, other) is None:
                        self._learn(tree, other)
                        todo.append(other)

    def is_complete(self, tree: int, domains: Mapping[int, Sequence[int]]) -> bool:
        """Return True if the cases certainly cover all states within the domains.

        That is so if each branch has a child for every value of the slot that it observes. False may be too
        cautious: a branch on several slots is not analysed, and a missing child may contradict an earlier
        observation. The caller then uses Z3 to look for a state that no case covers.
        """
        todo: list[_Branch | Case | None] = [self._roots.get(tree)]
        while todo:
            node = todo.pop()
            if isinstance(node, _Branch):
                slot = find_observed_slot(node.observation)
                if slot is None:
                    return False
                # One state for each value. The observation reads only this slot, so the others may be 0.
                states = ([0] * slot + [number] for number in domains.get(slot, (0,)))
                todo += [node.children.get(node.observation.evaluate(state)) for state in states]
            elif node is None:
                return False
        return True

    @property
    def count(self) -> int:
        return sum(len(case.rules) for cases in self._cases.values() for case in cases)

    def _learn(self, tree: int, state: State) -> Case:
        """Run a tree on a state, once for each combination of choices, and store the new case.

        The case's cube has the observations of all these runs, so every rule is valid throughout it.
        """
        seen: dict[int, tuple[Observation, int]] = {}
        rules: list[Rule] = []
        picks: Sequence[int] | None = ()
        while picks is not None:
            rule, picks = self._run(tree, state, picks, seen)
            rules.append(rule)
        case = Case(tuple(seen.values()), tuple(rules))
        self._insert(tree, case)
        return case

    def _run(
        self, tree: int, state: State, picks: Sequence[int], seen: dict[int, tuple[Observation, int]]
    ) -> tuple[Rule, Sequence[int] | None]:
        """Run an instance once, and add its observations to `seen`. Return its rule, and the next picks or
        None."""
        observations: dict[int, tuple[Observation, int]] = {}

        def observe(observation: Observation) -> int:
            answer = observation.evaluate(state)
            observations[observation.number] = seen[observation.number] = observation, answer
            return answer

        system = self.system
        system.python_calls += 1
        try:
            footprint = system.run(tree, observe, picks, state)
        except HiddenState, NeedsPrecision:  # no footprint is reliable
            raise
        except ModelError as error:  # the state may be unreachable, so treat misuse like any other exception
            return Rule(tree, tuple(observations.values()), tuple(picks), error=error), None
        system.sampled_runs.sample(tree, state, footprint.has_met_order)
        system.stand_in_audit.sample(tree, state, footprint)
        system.add_footprint(tree, footprint)  # the engine caches it too, for its own searches
        return _build_rule(system, tree, tuple(observations.values()), footprint), footprint.next_picks(0)

    def _insert(self, tree: int, case: Case) -> None:
        self._cases[tree].append(case)
        if not case.cube:
            self._roots[tree] = case
            return
        first_observation, _ = case.cube[0]
        node = self._roots.setdefault(tree, _Branch(first_observation))
        # Methods are deterministic: after the same results, a run makes the same next observation, or ends.
        # So the new case agrees with the existing branches, and its path does not lead through another case.
        for (_, answer), (following, _) in pairwise(case.cube):
            assert isinstance(node, _Branch), "a case cannot extend another"
            node = node.children.setdefault(answer, _Branch(following))
        assert isinstance(node, _Branch), "a case cannot extend another"
        _, last_answer = case.cube[-1]
        node.children[last_answer] = case


def find_observed_slot(observation: Observation) -> int | None:
    """Return the slot that an observation reads; None if it reads several."""
    subject = observation.subject
    if isinstance(subject, Slot):
        return subject.number
    return None if isinstance(subject, Group) else subject.slot.number


def _build_rule(system: System, tree: int, cube: Cube, footprint: Footprint) -> Rule:
    # A choice is in the path as (minus the number of options, pick).
    picks = tuple(picked for observation, picked in footprint.path if observation < 0)
    if footprint.error is not None:
        return Rule(tree, cube, picks, error=footprint.error)
    if system.instances[tree].kind in PREDICATES:
        return Rule(tree, cube, picks, holds=bool(footprint.leaf))
    if footprint.leaf == DISABLED:
        return Rule(tree, cube, picks)
    writes, operators = footprint.effects
    return Rule(tree, cube, picks, enabled=True, writes=dict(writes), operators=tuple(operators))
