"""Collects reachable states of small instances, by a search and by random walks."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from random import Random
from typing import TYPE_CHECKING, Any, Final

from dscheck._engine import Search
from dscheck.checker.proof.all_sizes.samples.instances import count_nodes
from dscheck.checker.proof.all_sizes.samples.states import Decoder, State, tabulate
from dscheck.checker.proof.all_sizes.translation.world import Channel
from dscheck.checker.rules.slot import is_same_state
from dscheck.checker.rules.system import System

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model
    from dscheck.checker.proof.all_sizes.logic.tables import Tables
    from dscheck.checker.proof.all_sizes.translation.system import TransitionSystem

Encoded = list[int]

_WALK_LENGTH: Final = 50
_FIRST_STATES: Final = 100
"""This many states near the start are always in the sample."""
_FEW_MESSAGES: Final = 9
_FIRST_PAUSE: Final = 500
_WORK_PER_RUN: Final = 45
_WORK_PER_VALUE: Final = 4


class Violated(Exception):  # noqa: N818 - an outcome of the proof, not an error
    def __init__(self, name: str, parameters: Mapping[str, Any], *, has_raised: bool) -> None:
        """`name` is that of a property, or of the method that has raised."""
        super().__init__(name)
        self.name, self.parameters, self.has_raised = name, parameters, has_raised


class Sampler:
    """Finds reachable states of one instance of the model, and converts them to `Tables`."""

    def __init__(
        self, system: TransitionSystem, model: Model, properties: Sequence[str], seed: float = 0
    ) -> None:
        """`model` is an instance that the translation covers."""
        self.system, self.model, self._work = system, model, system.program.work
        self.parameters = {name: model.params[name] for name in system.free}
        self.sizes = count_nodes(system, self.parameters)
        self.rules = System(model, properties=properties)
        self._decoder = Decoder(system, model, self.sizes)
        self._random = Random(seed)

    def decode(self, state: Encoded) -> State:
        decoded = self._decoder.decode(self.rules.view(state))
        self._work.spend(_WORK_PER_VALUE * (len(state) + len(decoded)))
        return decoded

    def _describe_violation(self, tree: int, *, has_raised: bool) -> Violated:
        return Violated(self.rules.instances[tree].name, self.model.params, has_raised=has_raised)

    def search(self, states: int, work: float, count: int) -> list[Encoded]:
        """Return `count` states of a breadth-first search, which ends after some states or some work."""
        rules = self.rules
        search, pause = Search(rules.rules, rules, rules.initial), _FIRST_PAUSE
        while True:
            report = search.breadth_first(states=states, pause_states=pause)
            if not report.is_paused or rules.python_calls * _WORK_PER_RUN > work:
                break
            pause *= 2
        if report.stop == "interrupted":
            raise KeyboardInterrupt
        self._work.spend(rules.python_calls * _WORK_PER_RUN + report.states)
        if report.finding is not None:
            raise self._describe_violation(report.finding[1], has_raised=report.finding[0] == "fault")
        stored = sum(report.stored)
        chosen = {*range(min(_FIRST_STATES, stored)), *self._random.sample(range(stored), min(count, stored))}
        return [search.state(index) for index in sorted(chosen)]

    def list_successors(self, state: Encoded, trees: Sequence[int]) -> Iterator[tuple[int, Encoded | None]]:
        """Yield the steps of these instances, each with its successor, or None if it raises."""
        rules = self.rules
        for tree in trees:
            footprints = list(rules.runs(tree, state))
            self._work.spend(_WORK_PER_RUN * len(footprints))
            self._random.shuffle(footprints)
            for footprint in footprints:
                if footprint.error is not None:
                    yield tree, None
                elif footprint.leaf >= 0:
                    rules.register_messages(footprint.run.sent)
                    yield tree, rules.encoding.slots.apply(state, *footprint.effects)

    def list_steps(self, state: Encoded) -> list[int]:
        trees = self.rules.trees("action", "receive", "fault")
        self._work.spend(len(trees))
        return [tree for tree in trees if not self.rules.instances[tree].lacks_message(state)]

    def walk(self, steps: int) -> list[Encoded]:
        """Each walk has its own weights for the kinds of steps, so that some walks get far."""
        random, seen = self._random, {}
        for _ in range(steps // _WALK_LENGTH):
            weights: dict[str, float] = defaultdict(lambda: random.choice([0.1, 1, 1, 5]))
            pace, state = random.choice([0.05, 0.2, 1]), random.choice(self.rules.initial)
            for _ in range(_WALK_LENGTH):
                after = self._take_step(state, weights, pace)
                is_over = after is None or not self.rules.is_within_bounds(after)
                state = random.choice(self.rules.initial) if after is None or is_over else after
                seen[tuple(state)] = state
        return list(seen.values())

    def _take_step(self, state: Encoded, weights: Mapping[str, float], pace: float) -> Encoded | None:
        """`pace` is the weight of the other steps, relative to deliveries."""

        def draw_time(tree: int) -> float:
            instance = self.rules.instances[tree]
            return self._random.expovariate(
                weights[instance.name] * (1 if instance.kind == "receive" else pace)
            )

        for tree, after in self.list_successors(state, sorted(self.list_steps(state), key=draw_time)):
            if after is None:
                raise self._describe_violation(tree, has_raised=True)
            if not is_same_state(after, state):
                return after
        return None

    def check(self, state: Encoded) -> None:
        """Raise Violated if CPython finds that a state violates a property."""
        for tree in self.rules.trees("always"):
            if not (footprint := self.rules.run_in(tree, state)).result:
                raise self._describe_violation(tree, has_raised=footprint.error is not None)

    def tabulate(self, states: Sequence[Encoded]) -> tuple[Tables, list[Encoded]]:
        """Return the tables of most states, and these states.

        Those with the most messages are left out, since an atom has an axis for each of its messages.
        """
        decoded = list(map(self.decode, states))
        crowds = [
            max((len(datum[1]) for (root, _), datum in one.items() if isinstance(root, Channel)), default=0)
            for one in decoded
        ]
        most = max(_FEW_MESSAGES, sorted(crowds)[len(crowds) // 3])
        kept = [at for at, crowd in enumerate(crowds) if crowd <= most]
        tables = tabulate(self.system, [decoded[at] for at in kept], self.sizes, self.parameters)
        return tables, [states[at] for at in kept]
