"""Replay of a path through merged states on the real model, and of a loop that only a @view closes.

If a view hides a counter, the search sees `tick` lead from a state back to itself, although the counter goes
from 0 to 1. That loop is a counterexample only if the real model, with whole states, can go on like this
forever. This cannot be proved, but `ViewReplay.repeats` tries it for many rounds.
"""

from collections import Counter
from collections.abc import Hashable, Iterator, Sequence
from typing import TYPE_CHECKING, Final

from dscheck.checker.notation.items import Items
from dscheck.checker.notation.properties import COUNTED
from dscheck.checker.rules.instances import PREDICATES, STEPS
from dscheck.checker.rules.reduction.quotient import Quotient
from dscheck.checker.rules.runs.footprint import DISABLED
from dscheck.checker.rules.slot import State, is_same_state, state_at

if TYPE_CHECKING:
    from dscheck._engine import Step as EngineStep
    from dscheck.checker.rules.instances import Instance
    from dscheck.checker.rules.system import System

_REPLAYED_STEPS: Final = 1_000
"""A loop is repeated for about this many steps, and at least twice."""
_MAX_GROWTH: Final = 100
"""Large values slow down each step, so the repetition ends once containers have gained this many items."""
_IGNORED_KINDS: Final = ("bound", "sometimes", COUNTED, "every_step")
"""The predicates that are not compared between states with the same view."""


def evaluate_properties(system: System, state: State) -> dict[int, int]:
    """Return the result of each state predicate on which a verdict depends, by tree."""
    trees = system.trees(*(kind for kind in PREDICATES if kind not in _IGNORED_KINDS))
    return {tree: system.run_in(tree, state).leaf for tree in trees}


def iter_steps(system: System, state: State, trees: Sequence[int]) -> Iterator[EngineStep]:
    """Yield the outcomes of these steps in a state, including stuttering steps."""
    for tree in trees:
        delivery = system.instances[tree].delivery
        if delivery is not None and not delivery.presence.evaluate(state):
            continue  # its message is not in flight; this test is much faster than a run
        for run in system.runs(tree, state):
            if run.leaf != DISABLED and run.error is None:
                yield tree, list(run.run.picks), system.encoding.slots.apply(state, *run.effects)


def name_step(instance: Instance) -> str:
    """Return the label of a step, without the fields of its message, which a view may hide."""
    return instance.label() if instance.delivery is None else f"{instance.name}({instance.delivery.dst})"


class ViewReplay:
    """Takes steps on the real model that match those of a path, up to the view."""

    def __init__(self, system: System) -> None:
        self._system, self._quotient = system, Quotient(system)

    def follow(self, start: State, steps: Sequence[EngineStep]) -> list[EngineStep] | None:
        """Take the same steps from `start`; return None if a view or a property's value differs."""
        return self._follow(start, [(tree, self._summarize_state(state)) for tree, _, state in steps])

    def repeats(self, cycle: Sequence[EngineStep]) -> bool:
        """Return whether the steps of a cycle can be repeated. Its first entry holds only the start state.

        `cycle` itself is round 1, and each later round starts in the real state where the previous one ended.
        Each must have the same steps, views and property values as round 1. If `tick` is disabled once the
        hidden counter is 5, the loop is thus rejected in round 6.

        The enabled steps must stay the same too, since a step that becomes enabled could make the loop
        unfair. Finding them needs a run of every step, so they are compared only in rounds 2, 4, 8 and so on,
        and in the last.
        """
        (_, _, start), *steps = cycle
        state = state_at(cycle, -1)
        if self._summarize_state(start) != self._summarize_state(state):
            return False
        expected = [(tree, self._summarize_state(after)) for tree, _, after in steps]
        enabled = [self._count_enabled(after) for _, _, after in steps]
        rounds = max(2, _REPLAYED_STEPS // len(steps))
        max_items = self._count_items(state) + _MAX_GROWTH
        for number in range(2, rounds + 1):
            if (taken := self._follow(state, expected)) is None:
                return False
            state = state_at(taken, -1)
            is_last = number == rounds or self._count_items(state) >= max_items
            is_compared = number.bit_count() == 1 or is_last
            if is_compared and [self._count_enabled(after) for _, _, after in taken] != enabled:
                return False
            if is_last:
                break
        return True

    def _count_items(self, state: State) -> int:
        values = (value for _, value in self._system.view(state).variables())
        return sum(len(value) for value in values if isinstance(value, Items | tuple | frozenset))

    def _summarize_state(self, state: State) -> Hashable:
        """Return what must be equal in states that stand for each other: the view, and each property."""
        return self._quotient.view_of(state), tuple(evaluate_properties(self._system, state).values())

    def _count_enabled(self, state: State) -> Counter[str]:
        """Count the steps that would change a state, by their `name_step`."""
        system = self._system
        trees = [tree for tree in system.trees(*STEPS) if not system.instances[tree].repeats_steps]
        enabled = {
            tree for tree, _, after in iter_steps(system, state, trees) if not is_same_state(state, after)
        }
        return Counter(name_step(system.instances[tree]) for tree in enabled)

    def _follow(self, state: State, expected: Sequence[tuple[int, Hashable]]) -> list[EngineStep] | None:
        """Take, for each (tree, summary), a similar step that gives that summary; None if there is none."""
        taken = []
        for tree, summary in expected:
            for step in self._iter_similar_steps(state, tree):
                _, _, after = step
                if self._summarize_state(after) == summary:
                    break
            else:
                return None
            taken.append(step)
            state = after
        return taken

    def _iter_similar_steps(self, state: State, tree: int) -> Iterator[EngineStep]:
        """Yield the outcomes of a step, and then those of the same step for other messages.

        Each message has its own instance. If the view hides a field of the message, such as a sequence
        number, a later round must deliver another message than round 1 did. So the instances with the same
        handler and receiver are tried too, the most recently created first.
        """
        system, instance = self._system, self._system.instances[tree]
        yield from iter_steps(system, state, [tree])
        if instance.delivery is not None:
            newest_first = reversed(system.trees(instance.kind))
            similar = (other for other in newest_first if system.instances[other].name == instance.name)
            for other in similar:
                if name_step(system.instances[other]) == name_step(instance):
                    yield from iter_steps(system, state, [other])
