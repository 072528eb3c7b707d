"""One attempt at a proof, for one set of free parameters."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import partial
from itertools import cycle
from random import Random
from typing import TYPE_CHECKING, Final, NamedTuple

from dscheck.checker.rules.audits.surroundings import run_precisely
from dscheck.checker.search.proof.parameterized.description import (
    describe_blocker,
    describe_proof,
    describe_unconfirmed,
)
from dscheck.checker.search.proof.parameterized.inference.atoms import Grammar
from dscheck.checker.search.proof.parameterized.inference.finite import TooHard
from dscheck.checker.search.proof.parameterized.inference.induction import Induction, Stuck, Unconfirmed
from dscheck.checker.search.proof.parameterized.inference.lemmas import Invariant, translate_declared
from dscheck.checker.search.proof.parameterized.inference.separation import Sample
from dscheck.checker.search.proof.parameterized.logic.tables import Tables, TooLarge
from dscheck.checker.search.proof.parameterized.logic.terms import TRUE
from dscheck.checker.search.proof.parameterized.result import Inference
from dscheck.checker.search.proof.parameterized.samples.comparison import compare_steps
from dscheck.checker.search.proof.parameterized.samples.instances import is_covered, list_size_parameters
from dscheck.checker.search.proof.parameterized.samples.sampling import Sampler
from dscheck.checker.search.proof.parameterized.translation.refusal import Unsupported
from dscheck.checker.search.proof.parameterized.translation.system import TransitionSystem
from dscheck.checker.search.proof.parameterized.work import SECOND, OutOfWork, Work

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model


class _Growth(NamedTuple):
    """What an instance adds to the default values of the free parameters."""

    nodes: tuple[int, ...]
    others: tuple[int, ...]
    """These two repeat, for any number of parameters."""
    states: int


_INSTANCES: Final = (
    _Growth((0,), (0,), 1_000),
    _Growth((1,), (1, 0), 800),
    _Growth((0, 1), (2, 3, 1), 800),
    _Growth((2, 0), (0, 2, 1), 600),
    _Growth((1, 0), (-9, 0), 150),
    _Growth((0,), (1, -9, -9), 150),
)
"""The first is searched, and the others get walks. A lemma that compares two parameters must fail in some."""
_SEARCHED_STATES: Final = 60_000
_COMPARED_STATES: Final = 3
_TIER_SHARES: Final = (0.4, 0.65, 1.0)
"""The share of the remaining work that each tier may take."""


class Attempt:
    def __init__(self, model: Model, properties: Sequence[str], free: Sequence[str], work: Work) -> None:
        """Translate the model. Raises Unsupported."""
        self._model, self._properties, self._work = model, properties, work
        self.system = system = TransitionSystem(model, free, work)
        if not is_covered(system, {name: model.params[name] for name in free}):
            raise Unsupported("a class without nodes", type(model).setup)
        self.sizes = list_size_parameters(system)
        wanted = [one for one in model.declared("always") if one.name in properties]
        self._goals = [*(translate_declared(system, one) for one in wanted), Invariant("", TRUE, None)]

    def run(self) -> Inference:
        """Raises Violated, or Mismatch."""
        induction = None
        try:
            samples = [Sample(tables) for tables in self._list_samples()]
            hints = list(self._list_hints(samples))
            grammar = Grammar(self.system, [one.term for one in (*self._goals, *hints)])
            for tier, share in enumerate(_TIER_SHARES):
                induction = Induction(self.system, self._goals, hints, grammar, tier, samples)
                try:
                    with self._work.limited_to(share):
                        return describe_proof(self.system, induction.run())
                except (Stuck, OutOfWork, TooLarge):
                    if tier == len(_TIER_SHARES) - 1:
                        raise
            raise AssertionError
        except Unconfirmed as error:
            return Inference(obstacle=describe_unconfirmed(error.obligation))
        except Stuck:
            obstacle = "no lemma was found that excludes the state below"
        except (OutOfWork, TooHard, TooLarge):
            obstacle = "the search for lemmas reached its limit"
        blocker = describe_blocker(*induction.blocker) if induction and induction.blocker else None
        return Inference(obstacle=obstacle, blocker=blocker)

    def _list_hints(self, samples: Sequence[Sample]) -> Iterator[Invariant]:
        for declared in self._model.declared("lemma"):
            try:
                hint = translate_declared(self.system, declared)
            except Unsupported:
                continue
            if all(sample.tables.evaluate(hint.term).all() for sample in samples):
                yield hint

    # -- samples

    def _grow(self, growth: _Growth) -> dict[str, int]:
        declared, values = self._model.parameters(), {}
        amounts = {True: cycle(growth.nodes), False: cycle(growth.others)}
        for name, (least, most) in self.system.ranges.items():
            amount = next(amounts[name in self.sizes])
            value = max(least, min(self._model.params[name], declared[name].default) + amount)
            value = max(value, 2) if amount >= 0 and growth is not _INSTANCES[0] else value
            values[name] = value if most is None else min(value, most)
        return values

    def _list_samples(self) -> Iterator[Tables]:
        instances = [
            (values, one) for one in _INSTANCES if is_covered(self.system, values := self._grow(one))
        ]
        given = {name: self._model.params[name] for name in self.system.free}
        seen = []
        for seed, (values, growth) in enumerate(instances or [(given, _INSTANCES[0])]):
            if values not in seen[1:]:
                model = type(self._model)(**{**self._model.params, **values})
                yield run_precisely(partial(self._sample, count=growth.states, seed=seed), model)
                seen.append(values)

    def _sample(self, model: Model, count: int, seed: int) -> Tables:
        sampler = Sampler(self.system, model, self._properties, seed)
        states = sampler.walk(count) if seed else []
        if seed < 2:
            states += sampler.search(_SEARCHED_STATES, SECOND / 2, count)
        tables, states = sampler.tabulate(states)
        for goal in self._goals:
            if not (holds := tables.evaluate_fully(goal.term, ())).all():
                sampler.check(states[holds.argmin()])
                raise Unsupported(f"the order in which {goal.name} evaluates its parts")
        for state in (None, *Random(0).sample(states, min(len(states), _COMPARED_STATES))):
            compare_steps(sampler, state)
        return tables
