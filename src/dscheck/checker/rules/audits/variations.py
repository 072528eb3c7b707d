"""Repeats one run under every `Variation` (notation/key_order.py), and compares the outcomes.

The search reuses a footprint in all states that agree on its reads. So equal outcomes in one state carry over
to those others only if each varied run reads no more, and has the same effects. This property does not:

    next(iter(self.queue)) == "a" or self.busy     reads `busy` only if "b" comes first

So the slot of `busy` is loose: the comparison depends on its value, which the search has not observed.
"""

from collections.abc import Container, Hashable, Iterator
from math import inf, prod
from typing import Final

from dscheck.checker.notation.key_order import IDENTITY, Decision, Identities, Variation, current_variation
from dscheck.checker.notation.precision import HolderName, NeedsPrecision, Precision
from dscheck.checker.rules.audits.listings import probe_listings
from dscheck.checker.rules.audits.repetition import Branch, Evaluation, Repeater, Subject
from dscheck.common.errors import ModelError
from dscheck.common.formatting import join_with_and

_EARLY_ALTERNATIVES: Final = 3
"""These many alternatives of each decision are tried for all runs, before any others."""

Picks = dict[Hashable, int]
Decisions = dict[Hashable, Decision]


class Comparison:
    """The runs of a method in one state, or of a step property on one transition."""

    def __init__(
        self,
        repeater: Repeater,
        subject: Subject,
        identities: Identities | None,
        labels: Container[HolderName] | None,
        *,
        probes: bool = True,
    ) -> None:
        """With `probes`, only the dicts that the method lists are varied. `labels` is as for `Variation`."""
        self._varied_labels = labels
        self._repeater, self._subject, self._identities = repeater, subject, identities
        self._probes = probes and identities is None and subject.after is None
        self._sharing = repeater.system.model.layout.sharing
        self._name = repeater.system.instances[subject.tree].name
        self._expected = Evaluation(None)
        self.labels: set[HolderName] = set()
        """The variables and message classes for which it has alternatives."""
        self._used_slots: set[int] = set()
        """The slots that any of its runs has read or written."""
        self.loose_slots: set[int] = set()
        self.has_all_orders = True
        """False if a dict has had too many to try."""

    def try_variations(self, max_orders: float = inf) -> Iterator[bool]:
        """Compare the outcomes of all variations. Before each, yield whether it is an early one.

        If the dicts have more than `max_orders` combinations of orders, only the early ones are tried.

        Raises:
            NeedsPrecision: One has another outcome.
        """
        yield True
        variation = Variation({}, labels=self._varied_labels)
        self._expected, decisions = self._evaluate(variation), variation.decisions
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
        if prod(one.alternatives for one in decisions.values() if one.label != IDENTITY) > max_orders:
            self.has_all_orders, pending = False, []
        while pending:
            picks, met = pending.pop()
            first = max((position + 1 for position, where in enumerate(met) if where in picks), default=0)
            for where, decision in list(met.items())[first:]:
                for pick in range(1 if picks else _EARLY_ALTERNATIVES, decision.alternatives):
                    yield False
                    extended = picks | {where: pick}
                    pending.append((extended, self._compare(extended, met)))
        if self._expected.branches:
            self._repeater.cover(self._subject, self._used_slots)

    def _compare(self, picks: Picks, known: Decisions) -> Decisions:
        """Raise NeedsPrecision if a variation has another outcome; otherwise return its decisions."""
        variation = Variation(picks, identities=self._identities, labels=self._varied_labels)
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
            variation.lines,
        )

    def _note_loose_slots(self, varied: tuple[Branch, ...]) -> None:
        expected = self._expected.branches
        unmatched = [one for one in varied if not any(map(one.follows_from, expected))]
        unmatched += [one for one in expected if not any(other.follows_from(one) for other in varied)]
        if unmatched:
            common = frozenset.intersection(*(branch.observations for branch in expected))
            self.loose_slots |= self._repeater.list_slots([*unmatched, *varied], common)

    def _evaluate(self, variation: Variation) -> Evaluation:
        if self._probes:
            probe_listings(self._repeater.system, self._subject.tree, self._subject.state, variation)
        self._sharing.is_paused = variation.may_pick_constant  # Python may not have it there
        with current_variation.set(variation):
            try:
                evaluation = self._repeater.evaluate(self._subject)
            finally:
                self._sharing.is_paused = False
        self._used_slots |= self._repeater.list_slots(evaluation.branches)
        self.has_all_orders &= variation.truncated.isdisjoint(variation.decisions)
        return evaluation
