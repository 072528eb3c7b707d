"""Selects the dicts whose lost order may matter, and the methods that the audit must repeat for them.

An order matters if a method observes it, or copies it to a dict whose order matters or is in the state.
"""

from collections.abc import Container, Iterable, Iterator, Set
from itertools import product
from typing import TYPE_CHECKING, NamedTuple

from dscheck.checker.notation.precision import HolderName
from dscheck.checker.notation.run import name_holder
from dscheck.checker.rules.audits.key_uses.heap import Heap
from dscheck.checker.rules.audits.key_uses.mentions import find_mentions
from dscheck.checker.rules.audits.key_uses.methods import Method, interpret, list_methods
from dscheck.checker.rules.audits.key_uses.stored import Stored
from dscheck.checker.rules.instances import STEPS

if TYPE_CHECKING:
    from dscheck.checker.rules.compiled_model import CompiledModel


class _Uses(NamedTuple):
    observed: set[HolderName]
    copies: set[tuple[HolderName, HolderName]]
    """The labels from and to which the method may copy an order."""
    guessed: Set[HolderName] = frozenset()
    """The `observed` labels for which no line is known that lists the dict."""


class KeyUses:
    """The dicts whose key order may matter in a model, and the methods that may use it."""

    def __init__(self, system: CompiledModel, skipped: Container[str] = ()) -> None:
        """`skipped` names the methods that are known to get no dict with a lost order."""
        self._system, self._layout, self._skipped = system, system.model.layout, skipped
        self._stored = Stored(system.encoding)
        has_lost = any(map(self._is_lost, (*self._stored.variables, *self._messages)))
        self._uses = list(self._analyze_methods()) if has_lost else []
        self._select()

    def leave_out(self, names: Iterable[str]) -> None:
        """Take these methods not to observe an order. They may still copy one."""
        independent = set(names)
        for name, uses in self._uses:
            if name in independent:
                uses.observed.clear()
        self._select()

    def _select(self) -> None:
        uses = self._uses
        copies = {copy for _, one in uses for copy in one.copies}
        observed = {label for _, one in uses for label in one.observed}
        kept = {target for source, target in copies if source != target and self._keeps_order(target)}
        relevant = _close(observed | kept, {(target, source) for source, target in copies})
        self.labels = relevant & _close(filter(self._is_lost, relevant), copies)
        """The dicts whose key order a method may observe, although states do not record it or its source."""
        self.observers = {name for name, one in uses if one.observed & self.labels}
        self.is_use_located = any((one.observed - one.guessed) & self.labels for _, one in uses)
        """Whether the source has a line that may observe the order of one of the `labels`."""
        self.methods = self.observers | {
            name for name, one in uses if any(self.labels.issuperset(copy) for copy in one.copies)
        }

    def list_lost(self) -> frozenset[HolderName]:
        """Return the `labels` that the states must record. The audit's runs may add some."""
        return frozenset(filter(self._is_lost, self.labels))

    def may_spread(self) -> bool:
        """Return whether a lost order may be copied to a dict for which the search has met only one.

        Runs then do not show who depends on it. They do for the keys of a dict variable.
        """
        copies = {copy for _, one in self._uses for copy in one.copies}
        lost = _close({source for source, _ in copies if self._is_lost(source)}, copies)
        return any(self._has_other_dicts(target) for source, target in copies if source in lost)

    def _has_other_dicts(self, label: HolderName) -> bool:
        is_split = label in map(name_holder, self._system.encoding.slots.splits)
        return is_split or not self._is_dict_variable(label) or bool(self._stored.list_packed(label))

    def _is_dict_variable(self, label: HolderName) -> bool:
        dicts = (one for one in self._layout.collections if one.loses_order)
        return label in map(name_holder, dicts)

    def _keeps_order(self, label: HolderName) -> bool:
        return self._layout.precision.keeps_order(label)

    def _is_lost(self, label: HolderName) -> bool:
        """Return whether the states may have merged two orders of a dict with this label."""
        orders = self._system.encoding.key_orders
        if self._keeps_order(label):
            return False
        if label in orders.reordered_tables or self._is_dict_variable(label):
            return True
        return bool(orders.count) and orders.has_unstable_pair(self._stored.list_packed(label))

    def _analyze_methods(self) -> Iterator[tuple[str, _Uses]]:
        for method in list_methods(self._system):
            if method.name not in self._skipped:
                yield method.name, self._analyze(method)

    def _analyze(self, method: Method) -> _Uses:
        heap = Heap(self._stored)
        copies = interpret(method, heap)
        return self._estimate(method) if copies is None else _Uses(heap.observed, copies)

    @property
    def _messages(self) -> set[HolderName]:
        return {name_holder(type(one)) for one in (*self._stored.sent, *self._stored.members) if one._packed}

    def _estimate(self, method: Method) -> _Uses:
        """Take a method to observe all dicts that it may list, and to copy them to all that it may write."""
        mentions = find_mentions(self._layout.code, method.function)
        used = self._messages | method.label_frames(self._layout)
        listed = set(used)
        for label in self._stored.variables:
            name = label.rpartition(".")[2]
            if mentions is None or name in mentions.used:
                used.add(label)
                if mentions is None or name in mentions.listed or self._has_other_dicts(label):
                    listed.add(label)
        named = (one for one in listed if mentions is not None and one.rpartition(".")[2] in mentions.listed)
        guessed = listed - {label for label in named if self._is_lost(label)}
        return _Uses(listed, set(product(listed, used)) if method.kind in STEPS else set(), guessed)


def _close(labels: Iterable[HolderName], edges: set[tuple[HolderName, HolderName]]) -> set[HolderName]:
    reached = set(labels)
    while new := {target for source, target in edges if source in reached} - reached:
        reached |= new
    return reached
