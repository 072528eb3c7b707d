"""Repeats one run under every `Variation` (notation/key_order.py), and compares the outcomes.

The search reuses a footprint in all states that agree on its reads. So equal outcomes in one state carry over
to those others only if each varied run reads no more, and has the same effects. This property does not:

    next(iter(self.queue)) == "a" or self.busy     reads `busy` only if "b" comes first

So the slot of `busy` is loose: the comparison depends on its value, which the search has not observed.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Iterator
from itertools import chain, zip_longest
from typing import TYPE_CHECKING, Final, NamedTuple, TypeVar

from dscheck.checker.notation.key_order import IDENTITY, Decision, Identities, Variation, varying
from dscheck.checker.notation.precision import NeedsPrecision, Precision
from dscheck.checker.rules.instances import STEPS
from dscheck.checker.rules.slot import State, trim_state
from dscheck.common.errors import ModelError
from dscheck.common.formatting import join_with_and

if TYPE_CHECKING:
    from dscheck.checker.rules.compiled_model import CompiledModel
    from dscheck.checker.rules.runs.footprint import Footprint

_EARLY_ALTERNATIVES: Final = 3
"""These many alternatives of each decision are tried for all runs, before any others."""

T = TypeVar("T")
Picks = dict[Hashable, int]
Decisions = dict[Hashable, Decision]


class Branch(NamedTuple):
    """What a run has depended on, for one combination of its choices."""

    observations: frozenset[int]
    result: object
    """The number of its effects or of its result, or the class of its exception."""
    written: frozenset[int]

    def follows_from(self, other: Branch) -> bool:
        return self.result == other.result and self.observations <= other.observations


class Evaluation(NamedTuple):
    outcome: object
    branches: tuple[Branch, ...] = ()


def interleave(groups: Iterable[Iterable[T]]) -> Iterator[T]:
    """Take the subjects of an audit from all groups in turn, so that a short audit has some of each."""
    return filter(None, chain.from_iterable(zip_longest(*groups)))


def evaluate_tree(system: CompiledModel, tree: int, state: State) -> Evaluation:
    return summarize_runs(system, tree, state, list(system.runs(tree, state)))


def summarize_runs(system: CompiledModel, tree: int, state: State, footprints: list[Footprint]) -> Evaluation:
    """A method's outcome is the set of those of its enabled combinations of choices."""
    outcomes = frozenset(_to_outcome(system, tree, state, footprint) for footprint in footprints)
    return Evaluation(
        outcomes - {None}, tuple(_to_branch(system, tree, footprint) for footprint in footprints)
    )


def _to_outcome(system: CompiledModel, tree: int, state: State, footprint: Footprint) -> object:
    if footprint.error is not None:
        return type(footprint.error)
    if footprint.leaf < 0:
        return None
    kind = system.instances[tree].kind
    if kind == "refines" and system.spec is not None:
        return trim_state(system.spec.encoding.slots.apply((), *footprint.effects))
    if kind not in STEPS:
        return footprint.leaf
    return trim_state(system.encoding.slots.apply(state, *footprint.effects))


def _to_branch(system: CompiledModel, tree: int, footprint: Footprint) -> Branch:
    writes, updates = footprint.effects if system.instances[tree].kind in STEPS else ((), ())
    return Branch(
        frozenset(observation for observation, _ in footprint.path if observation >= 0),
        footprint.leaf if footprint.error is None else type(footprint.error),
        frozenset([*(slot for slot, _ in writes), *map(system.encoding.slots.updated_slot, updates)]),
    )


class Comparison:
    """The runs of a method in one state, or of a step property on one transition."""

    def __init__(
        self,
        system: CompiledModel,
        name: str,
        evaluate: Callable[[], Evaluation],
        identities: Identities | None,
        probe: Callable[[Variation], object] | None = None,
    ) -> None:
        """`probe` may limit the decisions of a variation to the dicts that the method lists."""
        self._probe = probe if identities is None else None
        self._slots, self._sharing, self._name = system.encoding.slots, system.model.layout.sharing, name
        self._function, self._identities = evaluate, identities
        self._expected = Evaluation(None)
        self.labels: set[str] = set()
        """The variables and message classes for which it has alternatives."""
        self.used_slots: set[int] = set()
        """The slots that any of its runs has read or written."""
        self.loose_slots: set[int] = set()

    def try_variations(self) -> Iterator[bool]:
        """Compare the outcomes of all variations. Before each, yield whether it is an early one.

        Raises:
            NeedsPrecision: One has another outcome.
        """
        yield True
        self._expected, decisions = self._evaluate(variation := Variation({})), variation.decisions
        if self._identities is not None:  # built-in containers then replace the proxies, and are read whole
            decisions = self._compare({}, decisions)
        self.labels |= {decision.label for decision in decisions.values()}
        # Each entry has some picks, and the decisions that they lead to. It is extended by each decision that
        # comes after all of its own, so that each combination is tried once.
        pending: list[tuple[Picks, Decisions]] = [({}, decisions)]
        for where, decision in decisions.items():
            for pick in range(1, min(decision.alternatives, _EARLY_ALTERNATIVES)):
                yield True
                pending.append(({where: pick}, self._compare({where: pick}, decisions)))
        while pending:
            picks, met = pending.pop()
            first = max((position + 1 for position, where in enumerate(met) if where in picks), default=0)
            for where, decision in list(met.items())[first:]:
                for pick in range(1 if picks else _EARLY_ALTERNATIVES, decision.alternatives):
                    yield False
                    extended = picks | {where: pick}
                    pending.append((extended, self._compare(extended, met)))

    def _compare(self, picks: Picks, known: Decisions) -> Decisions:
        """Raise NeedsPrecision if a variation has another outcome; otherwise return its decisions."""
        variation = Variation(picks, identities=self._identities)
        varied, decisions = self._evaluate(variation), variation.decisions
        if variation.has_changed_constant or (variation.may_pick_constant and varied.outcome is ModelError):
            return decisions  # had Python changed the constant here, the search would have noticed that
        if varied.outcome == self._expected.outcome:
            self._note_loose_slots(varied.branches)
            return decisions
        labels = frozenset(
            decision.label for where, decision in (known | decisions).items() if where in picks
        )
        if IDENTITY in labels or not labels:
            raise NeedsPrecision(
                f"{self._name} depends on whether two containers are one object", variation.needed
            )
        raise NeedsPrecision(
            f"{self._name} depends on the order of the keys in {join_with_and(sorted(labels))}; use an "
            "OrderedDict for the order of insertion, choose(...) for any order, or sorted(...)",
            Precision(labels),
        )

    def _note_loose_slots(self, varied: tuple[Branch, ...]) -> None:
        expected = self._expected.branches
        unmatched = [one for one in varied if not any(map(one.follows_from, expected))]
        unmatched += [one for one in expected if not any(other.follows_from(one) for other in varied)]
        if unmatched:
            common = frozenset.intersection(*(branch.observations for branch in expected))
            self.loose_slots |= self._list_slots([*unmatched, *varied], common)

    def _list_slots(self, branches: Iterable[Branch], ignored: frozenset[int] = frozenset()) -> set[int]:
        slots: set[int] = set()
        for branch in branches:
            slots.update(branch.written, *map(self._slots.observed_slots, branch.observations - ignored))
        return slots

    def _evaluate(self, variation: Variation) -> Evaluation:
        if self._probe is not None:
            self._probe(variation)
        self._sharing.is_paused = variation.may_pick_constant  # Python may not have it there
        with varying(variation):
            try:
                evaluation = self._function()
            except NeedsPrecision:
                raise
            except ModelError:
                evaluation = Evaluation(ModelError)
            finally:
                self._sharing.is_paused = False
        self.used_slots |= self._list_slots(evaluation.branches)
        return evaluation
