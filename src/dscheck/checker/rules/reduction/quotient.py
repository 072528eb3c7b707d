"""`Quotient`: finds the states that have the same @view, of which a search expands only the first.

With the view ``self.written - self.replicated``:

    state number   written, replicated   view
    0              0, 0                  0
    1              1, 0                  1
    2              1, 1                  0       is *merged* into its *representative*, state 0

A model may have a view of its variables, a view of its messages, or both. Each replaces some state slots:

    slots of                    replaced by
    variables                   the view of variables, if there is one
    messages                    the view of messages, if there is one
    faults and @linearizable    nothing

Slots that no view replaces are *kept*. Two states are merged if they have the same *key*. That is an array of
32-bit numbers: the result of each view of variables, and then (slot, value) for each nonzero kept slot. If
the view's result has the number 1, and slot 4 is kept and holds 2, the key is [1, 4, 2].

The engine calls `list_hidden_slots` to learn which slots to leave out, builds the keys of new states, and
passes them to `merge`, so Python only has to look them up.

A view of messages is the exception: it runs in Python for each state, and may read any slot. So no slot is
hidden, and the engine's key has the whole state. `_complete_keys` turns that into the final key, which is a
pair of the array above and the views of the messages.
"""

from array import array
from collections import Counter
from collections.abc import Hashable, Sequence
from itertools import chain
from time import monotonic
from typing import TYPE_CHECKING

from dscheck.checker.notation.run import running
from dscheck.checker.notation.views import VIEW, evaluate_message_view, evaluate_view, name_views
from dscheck.checker.rules.runs.read_only_runs import ReadOnlyRun
from dscheck.checker.rules.runs.tracked_run import observe_state
from dscheck.checker.rules.slot import Slot, State, number_at
from dscheck.common.errors import ModelError

if TYPE_CHECKING:
    from contextlib import AbstractContextManager

    from dscheck.checker.rules.system import System


class Quotient:
    """Computes views, and answers one search's queries about them. The model must have a @view."""

    def __init__(self, system: System) -> None:
        self.merged: list[int] = []
        """The numbers of the states whose view an earlier state has."""
        self._representatives: dict[Hashable, int] = {}
        self._system, self._bounds, self._trees = system, system.trees("bound"), system.add_view()
        model, layout = system.model, system.model.layout
        self.name = name_views(model)
        of_variables = [declared for declared in model.declared(VIEW) if "messages" not in declared.options]
        self._parts = [(declared, args) for declared in of_variables for args in model.instances_of(declared)]
        self._covers_variables = bool(of_variables)
        self._covers_messages = len(of_variables) < len(model.declared(VIEW))
        monitors = (monitored.place for monitored in system.encoding.monitored)
        self._built_in = {*layout.budgets.values(), *layout.up.values(), layout.partition, *monitors}
        """The places of faults, processes and properties such as @linearizable, which no view hides."""
        self._built_in.update(layout.processes.places, layout.crash_counts.values())
        self._slot_count = 0
        self._kept_slots: list[int] = []
        """The slots that distinguish states, whatever the view returns."""
        self._message_slots: list[Slot] = []

    # -- queries of the engine

    def list_hidden_slots(self) -> list[int]:
        """Return the slots to leave out of the engine's keys. The view of a message may read any slot."""
        self._classify_new_slots()
        return [] if self._covers_messages else sorted(set(range(self._slot_count)) - set(self._kept_slots))

    def merge(self, first: int, keys: Sequence[bytes | None]) -> list[tuple[int, int]]:
        """Take the keys of the states from number `first` on; return (state, representative) for merged ones.

        The key of a state beyond a @bound is None. Such a state is not expanded, so it is never merged, and
        represents no other.
        """
        system, started = self._system, monotonic()
        try:
            if not self._covers_messages:
                return self._merge(first, keys)
            system.python_calls += len(keys)
            with system.profiler.running_methods(), system.profiler.tallies[self.name]:
                if system.surroundings is None:
                    return self._merge(first, self._complete_keys(keys))
                return self._merge(first, system.surroundings.watch(None, self._complete_keys, keys))
        finally:
            system.python_seconds += monotonic() - started

    def _merge(self, first: int, keys: Sequence[Hashable]) -> list[tuple[int, int]]:
        find = self._representatives.setdefault
        pairs = [
            (number, representative)
            for number, key in enumerate(keys, first)
            if key is not None and (representative := find(key, number)) != number
        ]
        self.merged += [number for number, _ in pairs]
        # The first call has the initial states. A view that has read nothing in them and returned None is the
        # same in every state, and probably lacks its `return`.
        if first == 0 and self._representatives and self._is_constant and self.is_always_none:
            raise ModelError(
                f"{self.name} reads no variable and returns None; return what identifies a state"
            )
        return pairs

    def _complete_keys(self, keys: Sequence[bytes | None]) -> list[Hashable]:
        completed: list[Hashable] = []
        for key in keys:
            if key is None:
                completed.append(None)
                continue
            numbers = array("I", key)
            results, cells = numbers[: len(self._trees)], numbers[len(self._trees) :]
            state = [0] * self._system.rules.slot_count()
            for slot, number in zip(cells[::2], cells[1::2], strict=True):
                state[slot] = number
            completed.append(self._build_key(results, state))
        return completed

    # -- views of single states

    @property
    def _is_constant(self) -> bool:
        return all(self._system.direct.policy.method_of(tree).needs_observation for tree in self._trees)

    @property
    def is_always_none(self) -> bool:
        """Whether the views of variables have returned nothing but None, as without a `return`."""
        all_none = array("I", [0] * len(self._trees)).tobytes()  # the result None has number 0
        keys = (key[0] if isinstance(key, tuple) else key for key in self._representatives)
        return bool(all_none) and all(isinstance(key, bytes) and key.startswith(all_none) for key in keys)

    def is_within_bounds(self, state: State) -> bool:
        return all(self._system.run_in(tree, state).result for tree in self._bounds)

    def find_representative(self, state: State) -> int | None:
        """Return the number of the first state of the search that has the same view, if there is one."""
        # `leaf` is the number that stands for the result of a view in the engine's keys.
        results = [self._system.run_in(tree, state).leaf for tree in self._trees]
        return self._representatives.get(self._build_key(results, state))

    def view_of(self, state: State) -> tuple[Hashable, tuple[tuple[int, int], ...], Hashable]:
        """Return the variables' views, the (slot, value) pairs that are kept, and the messages' views."""
        with self._system.model.layout.lock, self._reading(state):
            parts = [evaluate_view(declared, self._system.model, args) for declared, args in self._parts]
        return tuple(parts), tuple(self._list_kept(state)), self._view_messages(state)

    def _build_key(self, results: Sequence[int], state: State) -> Hashable:
        key = array("I", chain(results, *self._list_kept(state))).tobytes()
        return (key, self._view_messages(state)) if self._covers_messages else key

    def _list_kept(self, state: State) -> list[tuple[int, int]]:
        self._classify_new_slots()
        return [(slot, number) for slot in self._kept_slots if (number := number_at(state, slot))]

    def _reading(self, state: State) -> AbstractContextManager[object]:
        system = self._system
        run = ReadOnlyRun(system.encoding, observe_state(state), self.name)
        run.cached = system.surroundings.cached if system.surroundings else None
        return running(run)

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
        """Return the views of the messages in flight, in a comparable form; None without such a view.

        A message whose view is None is left out. The rest depends on the network:

            network       a slot holds              the result is a set of
            fifo          the queue of a channel    (the views of a queue in order, the number of such queues)
            persistent    the copies of a message   views
            any other     the copies of a message   (a view, the number of copies with that view)

        In the last two cases, the message itself is `slot.place.key`.
        """
        if not self._covers_messages:
            return None
        model = self._system.model
        copies: Counter[Hashable] = Counter()
        with model.layout.lock, self._reading(state):
            for slot in self._message_slots:
                if not (number := number_at(state, slot.number)):
                    continue
                if model.network == "fifo":
                    views = (evaluate_message_view(model, message) for message in slot.values[number])
                    copies[tuple(view for view in views if view is not None) or None] += 1
                else:
                    copies[evaluate_message_view(model, slot.place.key)] += slot.values[number]  # type: ignore[arg-type]
        del copies[None]  # the messages that their view hides, and the channels with only such messages
        # A persistent network never consumes a message, so the number of copies does not matter.
        return frozenset(copies if model.network == "persistent" else copies.items())
