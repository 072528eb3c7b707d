"""`Quotient`: the classes of states that have the same @view."""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable, Iterable
from time import monotonic
from typing import TYPE_CHECKING, cast

from dscheck.checker.notation.run import running
from dscheck.checker.notation.views import VIEW, evaluate_message_view, evaluate_view, name_views
from dscheck.checker.rules.runs.read_only_runs import ReadOnlyRun
from dscheck.checker.rules.runs.tracked_run import observe_state
from dscheck.checker.rules.slot import Slot, State, number_at
from dscheck.common.errors import ModelError

if TYPE_CHECKING:
    from dscheck.checker.rules.system import System


class Quotient:
    """Computes views, and answers one search's queries about them. The model must have a @view."""

    def __init__(self, system: System) -> None:
        self.representatives: dict[Hashable, int] = {}
        """The number of the first state with each view."""
        self.merged: list[int] = []
        """The numbers of the states whose view an earlier state has."""
        self._system, self._bounds = system, system.trees("bound")
        model, layout = system.model, system.model.layout
        self.name = name_views(model)
        of_variables = [declared for declared in model.declared(VIEW) if "messages" not in declared.options]
        self._parts = [(declared, args) for declared in of_variables for args in model.instances_of(declared)]
        self._covers_variables = bool(of_variables)
        self._covers_messages = len(of_variables) < len(model.declared(VIEW))
        monitors = (monitored.place for monitored in system.encoding.monitored)
        self._built_in = {*layout.budgets.values(), *layout.up.values(), layout.partition, *monitors}
        self._slot_count = 0
        self._kept_slots: list[int] = []
        """The slots that distinguish states, whatever the view returns."""
        self._message_slots: list[Slot] = []
        """The slots of the network, if the view covers messages."""

    def merge(self, first: int, states: list[list[int]]) -> list[tuple[int, int]]:
        """Take the states from number `first` on; return (state, representative) for the merged ones."""
        system, started = self._system, monotonic()
        try:
            with system.profiler.tallies[self.name]:
                if system.surroundings is None:
                    return self._merge(first, states)
                return system.surroundings.watch(None, self._merge, first, states)
        finally:
            system.python_calls += len(states)
            system.python_seconds += monotonic() - started

    def _merge(self, first: int, states: list[list[int]]) -> list[tuple[int, int]]:
        pairs = []
        for number, state in enumerate(states, first):
            if not self.is_within_bounds(state):
                continue  # it is not expanded, so it cannot stand for others
            representative = self.representatives.setdefault(self.view_of(state), number)
            if representative != number:
                pairs.append((number, representative))
                self.merged.append(number)
        return pairs

    @property
    def is_always_none(self) -> bool:
        """Whether the views of variables have returned nothing but None, as without a `return`."""
        views = cast("Iterable[tuple[tuple[Hashable, ...], ...]]", self.representatives)
        return bool(self._parts) and all(part is None for parts, _, _ in views for part in parts)

    def is_within_bounds(self, state: State) -> bool:
        return all(self._system.run(tree, observe_state(state), ()).result for tree in self._bounds)

    def view_of(self, state: State) -> tuple[Hashable, tuple[tuple[int, int], ...], Hashable]:
        """Return the variables' views, the (slot, value) pairs that are kept, and the messages' views."""
        system = self._system
        self._classify_new_slots()
        run = ReadOnlyRun(system.encoding, observe_state(state), self.name)
        run.cached = system.surroundings.cached if system.surroundings else None
        with system.model.layout.lock, running(run):
            parts = [evaluate_view(declared, system.model, args) for declared, args in self._parts]
            messages = self._view_messages(state) if self._covers_messages else None
        if parts and not run.path and all(part is None for part in parts):
            raise ModelError(
                f"{self.name} reads no variable and returns None; return what identifies a state"
            )
        kept = [(slot, number) for slot in self._kept_slots if (number := number_at(state, slot))]
        return tuple(parts), tuple(kept), messages

    def _classify_new_slots(self) -> None:
        encoding = self._system.encoding
        if encoding.rules.slot_count() == self._slot_count:
            return
        for slot in encoding.slots.all()[self._slot_count :]:
            is_message = encoding.network.has(slot.place)
            if is_message and self._covers_messages:
                self._message_slots.append(slot)
            elif is_message or slot.place in self._built_in or not self._covers_variables:
                self._kept_slots.append(slot.number)
            self._slot_count += 1

    def _view_messages(self, state: State) -> Hashable:
        """Return the views of the messages in flight, with their copies and their order in FIFO channels."""
        model = self._system.model
        copies: Counter[Hashable] = Counter()
        for slot in self._message_slots:
            if not (number := number_at(state, slot.number)):
                continue
            if model.network == "fifo":
                views = (evaluate_message_view(model, message) for message in slot.values[number])
                copies[tuple(view for view in views if view is not None) or None] += 1
            else:
                copies[evaluate_message_view(model, slot.place.key)] += slot.values[number]  # type: ignore[arg-type]
        del copies[None]  # the messages that their view hides, and the channels with only such messages
        return frozenset(copies if model.network == "persistent" else copies.items())
