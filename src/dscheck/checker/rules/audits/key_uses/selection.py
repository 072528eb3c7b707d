"""Selects the dicts whose lost order may matter, and the methods that the audit must repeat for them.

An order matters if a method observes it, or copies it to a dict whose order matters or is in the state.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Container, Iterable, Iterator, Set
from functools import cache
from itertools import product
from types import FunctionType
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from dscheck.checker.notation.properties import MONITORED, TEMPORAL
from dscheck.checker.notation.run import name_holder
from dscheck.checker.notation.views import VIEW
from dscheck.checker.rules.audits.key_uses.heap import Heap
from dscheck.checker.rules.audits.key_uses.mentions import find_mentions
from dscheck.checker.rules.audits.key_uses.statements import Interpreter
from dscheck.checker.rules.audits.key_uses.stored import Stored
from dscheck.checker.rules.audits.key_uses.summaries import UnboundedUseError, Value
from dscheck.checker.rules.instances import CONDITION, CONJUNCT, CONTINUATION, DERIVED, STEPS, Instance

if TYPE_CHECKING:
    from dscheck.checker.notation.processes.instances import Process
    from dscheck.checker.rules.compiled_model import CompiledModel

_WITHOUT_OWN_CODE: Final = (CONJUNCT, CONTINUATION, *DERIVED, TEMPORAL, *MONITORED)


class _Uses(NamedTuple):
    observed: set[str]
    copies: set[tuple[str, str]]
    """The labels from and to which the method may copy an order."""
    guessed: Set[str] = frozenset()
    """The `observed` labels for which no line is known that lists the dict."""


class KeyUses:
    """The dicts whose key order may matter in a model, and the methods that may use it."""

    def __init__(self, system: CompiledModel, skipped: Container[str] = ()) -> None:
        """`skipped` names the methods that are known to get no dict with a lost order."""
        self._system, self._layout, self._skipped = system, system.model.layout, skipped
        self._stored = Stored(system.encoding)
        self._list_packed = cache(self._stored.list_packed)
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

    def list_lost(self) -> frozenset[str]:
        """Return the `labels` that the states must record. The audit's runs may add some."""
        return frozenset(filter(self._is_lost, self.labels))

    def may_spread(self) -> bool:
        """Return whether a lost order may be copied to a dict for which the search has met only one.

        Runs then do not show who depends on it. They do for the keys of a dict variable.
        """
        copies = {copy for _, one in self._uses for copy in one.copies}
        lost = _close({source for source, _ in copies if self._is_lost(source)}, copies)
        return any(self._has_other_dicts(target) for source, target in copies if source in lost)

    def _has_other_dicts(self, label: str) -> bool:
        is_split = label in map(name_holder, self._system.encoding.slots.splits)
        return is_split or not self._is_dict_variable(label) or bool(self._list_packed(label))

    def _is_dict_variable(self, label: str) -> bool:
        dicts = (one for one in self._layout.collections if one.loses_order)
        return label in map(name_holder, dicts)

    def _keeps_order(self, label: str) -> bool:
        return self._layout.precision.keeps_order(label)

    def _is_lost(self, label: str) -> bool:
        """Return whether the states may have merged two orders of a dict with this label."""
        orders = self._system.encoding.key_orders
        if self._keeps_order(label):
            return False
        if label in orders.reordered_tables or self._is_dict_variable(label):
            return True
        return bool(orders.count) and orders.has_unstable_pair(self._list_packed(label))

    def _analyze_methods(self) -> Iterator[tuple[str, _Uses]]:
        groups: defaultdict[tuple[str, Any], list[Instance]] = defaultdict(list)
        for instance in self._system.instances:
            has_own_code = instance.kind not in _WITHOUT_OWN_CODE and not _is_built_in(instance.source)
            if has_own_code and instance.name not in self._skipped:
                groups[instance.name, instance.source].append(instance)
        for (name, source), instances in groups.items():
            if processes := vars(source).get("processes"):
                yield from ((name, self._analyze(instances, process)) for process in processes)
            else:
                yield name, self._analyze(instances, None)

    def _analyze(self, instances: list[Instance], process: Process | None) -> _Uses:
        try:
            return self._interpret(instances, process)
        except (UnboundedUseError, RecursionError):
            return self._estimate(instances[0], process)

    def _interpret(self, instances: list[Instance], process: Process | None) -> _Uses:
        heap, kind = Heap(self._stored), instances[0].kind
        function = process.function if process else instances[0].source
        if kind in ("refines", CONDITION) or type(function) is not FunctionType:
            raise UnboundedUseError
        if process is None:
            arguments = self._summarize_arguments(heap, instances)
        elif any(map(self._list_packed, self._label_frames(process))):
            raise UnboundedUseError
        else:
            arguments = list(map(self._stored.summarize, zip(*process.instances, strict=True)))
        if process is None or not process.is_of_node:
            arguments.insert(0, self._stored.summarize([self._system.model]))
        interpreter = Interpreter(heap, function, is_invariant=kind == "always")
        interpreter.run(arguments, heap.observe_whole if kind == VIEW else heap.compare)
        copies = set(heap.list_copies())
        return _Uses(heap.observed, copies)

    def _summarize_arguments(self, heap: Heap, instances: list[Instance]) -> list[Value]:
        stored, first = self._stored, instances[0]
        if first.kind not in ("receive", "fault"):
            return list(map(stored.summarize, zip(*(one.args for one in instances), strict=True)))
        handler = self._system.model.handler
        messages = stored.summarize(one for one in stored.sent if handler(one).function is first.source)
        nodes = stored.summarize(one.delivery.dst if one.delivery else one.args[0] for one in instances)
        return [nodes, messages if first.delivery else heap.collect("batch", tuple, messages)]

    def _label_frames(self, process: Process | None) -> set[str]:
        return {name_holder(place) for place, one in self._layout.processes.places.items() if one is process}

    @property
    def _messages(self) -> set[str]:
        return {type(one).__name__ for one in (*self._stored.sent, *self._stored.members) if one._packed}

    def _estimate(self, instance: Instance, process: Process | None) -> _Uses:
        """Take a method to observe all dicts that it may list, and to copy them to all that it may write."""
        mentions = find_mentions(self._layout.code, process.function if process else instance.source)
        used = self._messages | self._label_frames(process)
        listed = set(used)
        for label in self._stored.variables:
            name = label.rpartition(".")[2]
            if mentions is None or name in mentions.used:
                used.add(label)
                if mentions is None or name in mentions.listed or self._has_other_dicts(label):
                    listed.add(label)
        guessed = {one for one in listed if mentions is None or one.rpartition(".")[2] not in mentions.listed}
        return _Uses(listed, set(product(listed, used)) if instance.kind in STEPS else set(), guessed)


def _is_built_in(function: Any) -> bool:
    """Return whether it is a fault, or an implicit @ends, and so runs none of the model's code."""
    return str(function.__module__).startswith("dscheck.checker.")


def _close(labels: Iterable[str], edges: set[tuple[str, str]]) -> set[str]:
    reached = set(labels)
    while new := {target for source, target in edges if source in reached} - reached:
        reached |= new
    return reached
