"""One attempt at a proof, for one set of free parameters."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from functools import partial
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
    nodes: int
    others: int


_INSTANCES: Final = (_Growth(0, 0), _Growth(1, 1), _Growth(0, 2), _Growth(2, 0))
"""What the samples add to the free parameters. The first is searched, and the others get walks."""
_SEARCHED_STATES: Final = 60_000
_SAMPLED_STATES: Final = 1_000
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

    def _list_parameters(self) -> Iterator[Mapping[str, int]]:
        declared, given = self._model.parameters(), self._model.params
        for growth in _INSTANCES:
            values = {}
            for name in self.system.free:
                value = min(given[name], declared[name].default)
                value += growth.nodes if name in self.sizes else growth.others
                value = max(value, 2) if any(growth) else value
                values[name] = value if declared[name].most is None else min(value, declared[name].most)
            yield values

    def _list_samples(self) -> Iterator[Tables]:
        is_first = True
        for values in self._list_parameters():
            if is_covered(self.system, values):
                model = type(self._model)(**{**self._model.params, **values})
                yield run_precisely(partial(self._sample, is_searched=is_first, seed=self._work.spent), model)
                is_first = False
        if is_first:
            yield run_precisely(partial(self._sample, is_searched=True, seed=0), self._model)

    def _sample(self, model: Model, *, is_searched: bool, seed: float) -> Tables:
        sampler = Sampler(self.system, model, self._properties, seed)
        if is_searched:
            states = sampler.search(_SEARCHED_STATES, SECOND, _SAMPLED_STATES)
        else:
            states = sampler.walk(_SAMPLED_STATES)
        tables, states = sampler.tabulate(states)
        for goal in self._goals:
            if not (holds := tables.evaluate_fully(goal.term, ())).all():
                sampler.check(states[holds.argmin()])
                raise Unsupported(f"the order in which {goal.name} evaluates its parts")
        for state in (None, *Random(0).sample(states, min(len(states), _COMPARED_STATES))):
            compare_steps(sampler, state)
        return tables
