"""Dict variables in a `PlainState`. A run changes them through a buffer, as a tracked run does."""

from __future__ import annotations

from collections.abc import Hashable
from typing import Any, Protocol

from dscheck.checker.notation.dicts import TrackedDict, open_buffer
from dscheck.checker.notation.entries import Entry, EntryBuffer
from dscheck.checker.notation.frozen import Frozen
from dscheck.checker.notation.held_objects import Bindings, Target
from dscheck.checker.notation.run import Collection, Place


class _State(Protocol):
    """The part of a `PlainState` that its dicts use."""

    dicts: dict[Collection, dict[Any, Entry]]
    buffers: dict[Any, Any]

    @property
    def bindings(self) -> Bindings: ...


def load_entry(entries: dict[Any, Entry], place: Place, entry: Entry) -> None:
    if entry:
        entries[place.key] = entry
    else:
        entries.pop(place.key, None)


class PlainDict(TrackedDict):
    """Until a run needs the buffer, it looks up keys and immutable values in the state's own entries."""

    def __init__(self, collection: Collection, state: _State, target: Target) -> None:
        super().__init__(collection)
        self._state, self._stored, self._target = state, state.dicts[collection], target

    def bind(self) -> None:
        """Enter it in the run's bindings, as the variable's descriptor would."""
        self._state.bindings.get(self._target, lambda: self)

    @property
    def _entries(self) -> EntryBuffer:
        if (buffer := self._state.buffers.get(self._collection)) is None:
            self.bind()
            buffer = open_buffer(self._collection)
        return buffer

    def __contains__(self, name: Hashable) -> bool:
        return self._entries.has(name) if self._collection in self._state.buffers else name in self._stored

    def __len__(self) -> int:
        return self._entries.count() if self._collection in self._state.buffers else len(self._stored)

    def __getitem__(self, name: Hashable) -> Any:
        entry = self._stored.get(name)
        if entry and self._collection not in self._state.buffers and not isinstance(entry[0], Frozen):
            return entry[0]
        return super().__getitem__(name)

    def get(self, name: Hashable, default: Any = None, /) -> Any:
        if self._collection not in self._state.buffers:
            if not (entry := self._stored.get(name)):
                return default
            if not isinstance(entry[0], Frozen):
                return entry[0]
        return super().get(name, default)
