"""One attempt at a proof, for one set of free parameters."""

from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from itertools import cycle
from math import prod
from random import Random
from typing import TYPE_CHECKING, Final, NamedTuple

from dscheck.checker.proof.all_sizes.description import (
    describe_blocker,
    describe_proof,
    describe_unconfirmed,
)
from dscheck.checker.proof.all_sizes.inference.atoms import Grammar
from dscheck.checker.proof.all_sizes.inference.finite import Counterexample, TooHard
from dscheck.checker.proof.all_sizes.inference.induction import (
    Induction,
    Obligation,
    Stuck,
    Unconfirmed,
)
from dscheck.checker.proof.all_sizes.inference.lemmas import Invariant, translate_declared
from dscheck.checker.proof.all_sizes.inference.separation import Sample
from dscheck.checker.proof.all_sizes.logic.tables import Tables, TooLarge
from dscheck.checker.proof.all_sizes.logic.terms import TRUE
from dscheck.checker.proof.all_sizes.logic.work import OutOfWork, Work
from dscheck.checker.proof.all_sizes.result import Inference
from dscheck.checker.proof.all_sizes.samples.comparison import compare_steps
from dscheck.checker.proof.all_sizes.samples.instances import (
    count_nodes,
    is_covered,
    list_size_parameters,
)
from dscheck.checker.proof.all_sizes.samples.sampling import Sampler
from dscheck.checker.proof.all_sizes.translation.refusal import Unsupported
from dscheck.checker.proof.all_sizes.translation.system import TransitionSystem
from dscheck.checker.rules.audits.surroundings import run_precisely

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model


class _Plan(NamedTuple):
    """How to sample one instance."""

    nodes: tuple[int, ...]
    others: tuple[int, ...]
    """What to add to the default values of the size parameters, and of the other free ones. Each repeats."""
    searched: int = 0
    walked: int = 0
    """The numbers of states to take from a search, and from walks."""


_INSTANCES: Final = (
    _Plan((0,), (0,), searched=1_000),
    _Plan((1,), (1, 0), walked=800),
    _Plan((0, 1), (2, 3, 1), walked=800),
    _Plan((2, 0), (0, 2, 1), walked=600),
    _Plan((1, 0), (-9, 0), walked=150),
    _Plan((0,), (1, -9, -9), walked=150),
)
"""A lemma that compares two parameters must fail in some of them."""
_FURTHER_INSTANCES: Final = (_Plan((0,), (1,), 2_000, 1_000), _Plan((1,), (0,), 4_000, 3_000))
_SEARCHED_PER_SAMPLED: Final = 60
_WORK_PER_SAMPLED: Final = 300
_MAX_SETUP_CHOICES: Final = 5_000
_COMPARED_STATES: Final = 3
_TIER_SHARES: Final = (0.65, 0.8, 1.0)
"""The share of the remaining work that each tier may take."""
_FIRST_SHARE: Final = 0.2
"""The same, until there are further samples."""


class Attempt:
    """A translation of the model with some free parameters, and the search for lemmas about it."""

    def __init__(self, model: Model, properties: Sequence[str], free: Sequence[str], work: Work) -> None:
        """Translate the model. Raises Unsupported."""
        self._model, self._properties, self._work = model, properties, work
        self.system = system = TransitionSystem(model, free, work)
        if not is_covered(system, {name: model.params[name] for name in free}):
            raise Unsupported("a class without nodes", type(model).setup)
        self._blocker: tuple[Invariant, Counterexample] | None = None
        self.sizes = list_size_parameters(system)
        wanted = [one for one in model.declared("always") if one.name in properties]
        self._goals = [*(translate_declared(system, one) for one in wanted), Invariant("", TRUE, None)]

    def run(self) -> Inference:
        """Raises Violated, Unsupported or Mismatch."""
        try:
            return describe_proof(self.system, self._infer())
        except Unconfirmed as error:
            return Inference(obstacle=describe_unconfirmed(error.obligation))
        except Stuck:
            obstacle = "no lemma was found that excludes the counterexample to induction"
        except OutOfWork, TooHard, TooLarge:
            obstacle = "the search for lemmas reached its limit"
        blocker = self._blocker and describe_blocker(*self._blocker)
        return Inference(obstacle=obstacle, blocker=blocker)

    def _infer(self) -> dict[Obligation, str]:
        """If no lemma fits, try more atoms. If wrong guesses take the work, try more samples first."""
        samples = self._take_samples(_INSTANCES)
        hints = list(self._list_hints(samples))
        grammar = Grammar(self.system, [one.term for one in (*self._goals, *hints)])
        tier, has_all_samples = 0, False
        while True:
            induction = Induction(self.system, self._goals, hints, grammar, tier, samples)
            try:
                with self._work.limited_to(_TIER_SHARES[tier] if has_all_samples else _FIRST_SHARE):
                    return induction.run()
            except (Stuck, OutOfWork, TooLarge) as error:
                self._blocker = induction.blocker or self._blocker
                if isinstance(error, OutOfWork) and not has_all_samples:
                    samples, has_all_samples = samples + self._take_samples(_FURTHER_INSTANCES), True
                elif (tier := tier + 1) == len(_TIER_SHARES):
                    raise

    def _list_hints(self, samples: Sequence[Sample]) -> Iterator[Invariant]:
        for declared in self._model.declared("lemma"):
            try:
                hint = translate_declared(self.system, declared)
            except Unsupported:
                continue
            if all(sample.tables.evaluate(hint.term).all() for sample in samples):
                yield hint

    # -- samples

    def _grow(self, plan: _Plan) -> dict[str, int]:
        declared, values = self._model.parameters(), {}
        amounts = {True: cycle(plan.nodes), False: cycle(plan.others)}
        for name, (least, most) in self.system.ranges.items():
            amount = next(amounts[name in self.sizes])
            value = max(least, min(self._model.params[name], declared[name].default) + amount)
            value = max(value, 2) if amount >= 0 and plan is not _INSTANCES[0] else value
            values[name] = value if most is None else min(value, most)
        return values

    def _can_sample(self, values: Mapping[str, int]) -> bool:
        """The choices of `setup` may give exponentially many initial states."""
        if not is_covered(self.system, values):
            return False
        sizes = Tables({}, 1, count_nodes(self.system, values), range(max([2, *values.values()])))
        return prod(sizes.count_values(one.sort) for one in self.system.initial.choices) <= _MAX_SETUP_CHOICES

    def _take_samples(self, plans: Sequence[_Plan]) -> list[Sample]:
        instances = [(values, plan) for plan in plans if self._can_sample(values := self._grow(plan))]
        if not instances and plans is _INSTANCES:
            instances = [({name: self._model.params[name] for name in self.system.free}, plans[0])]
        samples, seen = [], []
        for values, plan in instances:
            if (values, bool(plan.walked)) not in seen:
                seen.append((values, bool(plan.walked)))
                model = type(self._model)(**{**self._model.params, **values})
                samples.append(Sample(run_precisely(partial(self._sample, plan=plan), model)))
        return samples

    def _sample(self, model: Model, plan: _Plan) -> Tables:
        sampler = Sampler(self.system, model, self._properties, seed=plan.walked + plan.searched)
        states = sampler.walk(plan.walked)
        if plan.searched:
            states += sampler.search(
                plan.searched * _SEARCHED_PER_SAMPLED, plan.searched * _WORK_PER_SAMPLED, plan.searched
            )
        tables, states = sampler.tabulate(states)
        for goal in self._goals:
            if not (holds := tables.evaluate_fully(goal.term, ())).all():
                sampler.check(states[holds.argmin()])
                raise Unsupported(f"the order in which {goal.name} evaluates its parts")
        for state in (None, *Random(0).sample(states, min(len(states), _COMPARED_STATES))):
            compare_steps(sampler, state)
        return tables
