"""Random small rule sets, with a reference interpreter in plain Python."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any

from hypothesis import strategies as st

from dscheck._engine import Rules

State = tuple[int, ...]
Observation = tuple[str, int, int]
"""The kind (slot, view, size or next), the number of its slot, view or group, and the start for next."""


@dataclass(frozen=True)
class Leaf:
    """A leaf: for a step its outcome, or -1 if disabled; for a property 0 or 1; -2 for an exception."""

    result: int


@dataclass(frozen=True)
class Observe:
    """A node that branches on an observation. A result without a child is not learned yet."""

    observation: Observation
    children: dict[int, Tree]


@dataclass(frozen=True)
class Choose:
    """A node that branches on a choice. None is not learned yet."""

    children: tuple[Tree | None, ...]


Tree = Leaf | Observe | Choose


@dataclass
class Book:
    """A rule set, with sample states."""

    sizes: list[int]
    views: list[tuple[int, list[int]]]
    groups: list[list[int]]
    operators: list[tuple[int, list[int]]]
    outcomes: list[tuple[list[tuple[int, int]], list[int]]]
    trees: list[tuple[str, Tree]]
    order: list[int]
    states: list[State] = field(default_factory=list)

    # -- reference interpreter

    def answer(self, state: State, observation: Observation) -> int:
        kind, index, start = observation
        if kind == "slot":
            return state[index]
        if kind == "view":
            slot, results = self.views[index]
            return results[state[slot]]
        members = [state[slot] for slot in self.groups[index]]
        if kind == "size":
            return sum(member != 0 for member in members)
        return next(
            (position + 1 for position, member in enumerate(members) if position >= start and member), 0
        )

    def runs(self, tree: int, state: State) -> list[tuple[tuple[int, ...], int | None]]:
        """Return the picks and leaf of each run of a tree; the leaf is None if it is not learned yet."""
        return list(self._runs(self.trees[tree][1], state, ()))

    def _runs(self, node: Tree | None, state: State, picks: tuple[int, ...]) -> Iterator[Any]:
        match node:
            case None:
                yield picks, None
            case Leaf(result):
                yield picks, result
            case Observe(observation, children):
                yield from self._runs(children.get(self.answer(state, observation)), state, picks)
            case Choose(options):
                for pick, option in enumerate(options):
                    yield from self._runs(option, state, (*picks, pick))

    def after(self, state: State, outcome: int) -> State:
        values = list(state)
        writes, operators = self.outcomes[outcome]
        for slot, value in writes:
            values[slot] = value
        for number in operators:
            slot, table = self.operators[number]
            values[slot] = table[values[slot]]
        return tuple(values)

    def steps(self, state: State) -> list[tuple[int, tuple[int, ...], State]]:
        """Return the tree, picks and successor of each learned step."""
        return [
            (tree, picks, self.after(state, result))
            for tree, (kind, _) in enumerate(self.trees)
            if kind == "step"
            for picks, result in self.runs(tree, state)
            if result is not None and result >= 0
        ]

    # -- conversion for the engine

    def rules(self) -> Rules:
        rules = Rules()
        for size in self.sizes:
            rules.grow_slot(rules.add_slot(boolean=size == 2), size)
        for slot, results in self.views:
            rules.extend_view(rules.add_view(slot), results)
        for slots in self.groups:
            group = rules.add_group()
            for slot in slots:
                rules.extend_group(group, slot)
        for slot, table in self.operators:
            rules.define_operator(rules.add_operator(slot), list(enumerate(table)))
        outcomes = [rules.add_outcome(writes, operators) for writes, operators in self.outcomes]
        assert outcomes == list(range(len(outcomes)))
        for kind, root in self.trees:
            tree = rules.add_tree(kind)
            for path, leaf in self._paths(rules, root, []):
                rules.learn(tree, path, leaf)
        return rules

    def _paths(self, rules: Rules, node: Tree | None, path: list[tuple[int, int]]) -> Iterator[Any]:
        match node:
            case Leaf(result):
                yield path, result
            case Observe((kind, index, start), children):
                observe: Any = getattr(rules, f"observe_{kind}")
                observation = observe(index, start) if kind == "next" else observe(index)
                for answer, child in children.items():
                    yield from self._paths(rules, child, [*path, (observation, answer)])
            case Choose(options):
                for pick, option in enumerate(options):
                    yield from self._paths(rules, option, [*path, (-len(options), pick)])


# -- generation


@st.composite
def books(draw: st.DrawFn) -> Book:
    """Generate a rule set over a few slots, with sample states."""
    sizes = draw(st.lists(st.integers(1, 4), min_size=1, max_size=5))
    slots = st.integers(0, len(sizes) - 1)

    def table(maximum: int, slot: int) -> list[int]:
        return draw(st.lists(st.integers(0, maximum), min_size=sizes[slot], max_size=sizes[slot]))

    views = [(slot, table(2, slot)) for slot in draw(st.lists(slots, max_size=2))]
    groups = draw(st.lists(st.lists(slots, unique=True, max_size=4), max_size=2))
    updated = draw(st.lists(slots, min_size=1, max_size=3))
    operators = [(slot, table(sizes[slot] - 1, slot)) for slot in updated]
    writes = slots.flatmap(lambda slot: st.tuples(st.just(slot), st.integers(0, sizes[slot] - 1)))
    updates = st.lists(st.integers(0, len(operators) - 1), max_size=3)
    outcome = st.tuples(st.lists(writes, max_size=3), updates)
    outcomes = draw(st.lists(outcome, min_size=1, max_size=4, unique_by=repr))
    observations = [("slot", slot, 0) for slot in range(len(sizes))]
    observations += [("view", view, 0) for view in range(len(views))]
    observations += [("size", group, 0) for group in range(len(groups))]
    observations += [
        ("next", group, position)
        for group, members in enumerate(groups)
        for position in range(len(members) + 1)
    ]
    kinds = draw(st.lists(st.sampled_from(("step", "step", "always", "sometimes", "bound")), max_size=5))
    trees = [(kind, generate_tree(draw, observations, len(outcomes) - 1, kind, sizes)) for kind in kinds]
    order = draw(st.permutations(range(len(sizes))))
    state = st.tuples(*(st.integers(0, size - 1) for size in sizes))
    states = draw(st.lists(state, max_size=12))
    return Book(sizes, views, groups, operators, outcomes, trees, order, states)


def generate_tree(
    draw: st.DrawFn,
    observations: list[Observation],
    max_outcome: int,
    kind: str,
    sizes: list[int],
    depth: int = 3,
) -> Tree:
    """Generate a tree that repeats no observation, and has no branch for an impossible slot value."""
    shape = draw(st.integers(0, 3)) if depth and observations else 0
    if shape == 0:
        return Leaf(draw(st.integers(-2, max_outcome) if kind == "step" else st.sampled_from((0, 1, 1, -2))))
    if shape == 1 and kind == "step":
        one, other = (
            generate_tree(draw, observations, max_outcome, kind, sizes, depth - 1) for _ in range(2)
        )
        return Choose((one, None, other)[: draw(st.integers(2, 3))])
    observation = draw(st.sampled_from(observations))
    rest = [another for another in observations if another != observation]
    last = sizes[observation[1]] - 1 if observation[0] == "slot" else 3
    answers = sorted(draw(st.sets(st.integers(0, last), min_size=1)))
    return Observe(
        observation,
        {answer: generate_tree(draw, rest, max_outcome, kind, sizes, depth - 1) for answer in answers},
    )
