"""The entries of a dict variable during one tracked run.

The state has one place for each key. It holds the key's entry: `ABSENT`, which is 0, or a tuple with the
frozen value. If the dict keeps its order, the tuple also has the key's position:

>>> list_entries({"b": 5, "a": 7})
{'b': (5, 0), 'a': (7, 1)}

So an entry is true exactly if its key is present. A run thaws an entry at its first use. Its changes stay in
an `EntryBuffer`, and are written to the places when the method has returned.

For `d = {"a": 1, "b": 2}`:

    the method does     the buffer reads        and keeps
    d["a"]              the entry of "a"        `_stored` = {"a": (1,)}, `_used` = {"a": 1}
    d["c"] = 3          nothing                 `_used` = {"a": 1, "c": 3}
    del d["a"]          nothing                 `_used` = {"c": 3}, `_removed` has "a"
    list(d)             which keys it has       `_keys` = ["a", "b"]
    d.values()          all entries             `_whole` = {"b": 2, "c": 3}

`prepare_write` then finds two changes: `ABSENT` for "a", and `(3,)` for "c".
"""

import sys
from collections.abc import Hashable, Iterable, Iterator, Mapping
from typing import Any, Final

from dscheck.checker.notation.codec import pack, unpack
from dscheck.checker.notation.copies import restore_nodes
from dscheck.checker.notation.held_objects import CHANGED, Write
from dscheck.checker.notation.messages import seal
from dscheck.checker.notation.run import ABSENT, Collection, Place, Run
from dscheck.checker.notation.values import check_value, is_value, key

Entry = Any
"""`ABSENT`, `(value,)` or `(value, position)`."""

MISSING: Final = object()


def list_entries(content: Mapping[Any, Any]) -> dict[Any, Entry]:
    values = {name: pack(value, "initial value of a variable") for name, value in content.items()}
    return {name: (value, position) for position, (name, value) in enumerate(values.items())}


def join_entries(collection: Collection, entries: Iterable[tuple[Any, Entry]]) -> dict[Any, Any]:
    """Return a new dict with these keys and entries. If they have no positions, they keep their order."""
    assert collection.empty is not None
    joined = collection.empty.copy()
    for name, entry in sorted(entries, key=_get_position) if collection.has_positions else entries:
        joined[name] = unpack(entry[0])
    return joined


def _get_position(item: tuple[Any, Entry]) -> int:
    _, (_, position) = item
    return int(position)


class EntryBuffer:
    """What one run has read of a dict variable, and its changes to it.

    At first it keeps only the keys that the run has used. After `read_all`, it keeps one built-in dict
    instead. A parameter `name` is a key of the dict.
    """

    def __init__(self, run: Run, collection: Collection) -> None:
        assert collection.empty is not None
        self._run, self._collection, self._empty = run, collection, collection.empty
        self._stored: dict[Any, Entry] = {}
        self._keys: list[Any] | None = None
        """The keys of the state in their order, once it has read them."""
        self._used: dict[Any, Any] = {}
        """The current values of the keys that it has read or assigned."""
        self._removed: dict[Any, None] = {}
        """The keys that it has removed, also those that it has added again."""
        self._whole: dict[Any, Any] | None = None
        """After the first use of all entries, the dict. It replaces `_used` and `_removed`."""
        self._change_count = 0

    @property
    def has_stored_keys(self) -> bool:
        """Whether it is certain that the dict still has the keys of the state."""
        return self._whole is None and not self._change_count

    def has(self, name: Hashable) -> bool:
        if self._whole is not None:
            return name in self._whole
        return name in self._used or (name not in self._removed and self._had(name))

    def find(self, name: Hashable) -> Any:
        if self._whole is not None:
            return self._whole.get(name, MISSING)
        if name not in self._used and name not in self._removed and (entry := self._read(name)):
            self._used[name] = self._run.thaw(entry[0], self._collection, name)
        return self._used.get(name, MISSING)

    def put(self, name: Hashable, value: Any, change: int = CHANGED) -> None:
        """Assign a key. Unless the entries have positions, that reads nothing from the state."""
        self._note_change(change)
        current = self._used if self._whole is None else self._whole
        current[name] = value

    def remove(self, name: Hashable) -> None:
        """Remove a key that is present."""
        self._note_change(CHANGED)
        if self._whole is not None:
            del self._whole[name]
        else:
            self._used.pop(name, None)
            self._removed[name] = None

    def _note_change(self, change: int) -> None:
        self._change_count += 1
        self._run.bindings.note_change(self._collection, change)
        if self._collection.has_positions:  # a key's position depends on the other keys
            self.read_all()

    def count(self) -> int:
        if self._whole is not None:
            return len(self._whole)
        size = self._run.size(self._collection)
        for name in self._removed | self._used:  # correct the state's size for the run's changes
            size += (name in self._used) - self._had(name)
        return size

    def iterate(self) -> Iterator[Any]:
        """Return an iterator over the keys, which does not read their values."""
        if self._whole is not None or self._collection.has_positions:
            return iter(self.read_all())
        return self._guard_iteration(self._list_keys(), self._change_count)

    @property
    def can_filter(self) -> bool:
        return self._run.chooses_members and self._whole is None and not self._collection.has_positions

    def iterate_in_loop(self, *, is_over_items: bool) -> Iterator[Any]:
        """Return the keys or items for a `Loop`, which may skip some. It needs `can_filter`."""
        return self._filter(self._change_count, is_over_items)

    def _filter(self, change_count: int, is_over_items: bool) -> Iterator[Any]:
        run, collection = self._run, self._collection
        run.needs_all_members |= self._may_have_changed(change_count)
        if (loop := run.open_loop(sys._getframe(1), collection.owner)) is None:
            yield from self.read_all().items() if is_over_items else self.iterate()
            return
        selection = loop.select(collection, is_over_items=is_over_items)
        run.has_chosen_member = True
        stored = run.arrange(run.sort_keys(collection, run.members(selection)), selection)
        for name in self._apply_changes(stored):
            yield (name, self.find(name)) if is_over_items else name
            has_same_test = loop.select(collection, is_over_items=is_over_items) is selection
            run.needs_all_members |= self._may_have_changed(change_count) or not has_same_test

    def _may_have_changed(self, change_count: int) -> bool:
        return self._change_count != change_count or self._whole is not None

    def _guard_iteration(self, names: list[Any], change_count: int) -> Iterator[Any]:
        for name in (*names, MISSING):
            if self._may_have_changed(change_count) and self.count() != len(names):
                raise RuntimeError("dictionary changed size during iteration")
            if name is not MISSING:
                yield name

    def _list_keys(self) -> list[Any]:
        if self._keys is None:
            self._keys = self._run.list_keys(self._collection)
        return self._apply_changes(self._keys)

    def _apply_changes(self, stored: list[Any]) -> list[Any]:
        if not (self._removed or self._used):
            return stored
        return [*dict.fromkeys([*(name for name in stored if name not in self._removed), *self._used])]

    def read_all(self) -> dict[Any, Any]:
        if self._whole is None:
            run, collection, used, stored = self._run, self._collection, self._used, self._stored
            stored |= (entries := run.read_entries(collection))
            if collection.has_positions:
                self._keys = [name for name, _ in sorted(entries.items(), key=_get_position)]
            whole = self._empty.copy()
            for name in self._list_keys():
                whole[name] = used[name] if name in used else stored[name][0]
            run.thaw_entries(whole, collection)
            self._whole = whole
            run.adopt(whole, collection)
        return self._whole

    def prepare_write(self, assigned: dict[Any, Any] | None) -> Write:
        """Return a function that writes the changed entries to the state.

        `assigned` is the dict that the method has assigned to the variable, if any. It replaces all entries.

        The write is a separate function because the caller first prepares all variables. Preparing may read
        the state, which must still be unchanged.
        """
        whole = self._whole if assigned is None else assigned
        changes: list[tuple[Place, Entry]] = [
            (self.find_place(name), ABSENT) for name in self._list_removed(assigned)
        ]
        stored_keys = set(map(id, self._keys or ()))
        for position, (name, value) in enumerate(list((self._used if whole is None else whole).items())):
            stored = self._stored.get(name) if assigned is None and name not in self._removed else None
            suffix: tuple[int, ...] = ()
            if self._collection.has_positions:
                # Assigning or removing a key sets `_whole`. So without it, no key has moved.
                suffix = self._stored[name][1:] if whole is None else (position,)
            # The very same object is an immutable value that has not changed.
            if stored and stored[0] is value and stored[1:] == suffix:
                if whole is not None and id(name) not in stored_keys:
                    self.find_place(name)  # refuses a key that has replaced an equal one, as True may 1
                continue
            place = self._check_key(name)
            entry = (self._run.freeze(value, self._collection, place.key, place), *suffix)
            if not stored or key(entry) != key(stored) or self._run.follows_identity:
                changes.append((place, entry))
        order = [restore_nodes(name) for name in whole or ()]

        def write() -> None:
            for place, entry in changes:
                self._run.write(place, entry)
            if len(order) > 1:
                self._run.reorder(self._collection, order)

        return write

    def _list_removed(self, assigned: dict[Any, Any] | None) -> list[Any]:
        if assigned is not None:
            return [name for name in self._run.members(self._collection) if name not in assigned]
        if self._whole is not None:
            return [name for name, entry in self._stored.items() if entry and name not in self._whole]
        return list(self._removed)  # a key that was added again is written again, and so moves to the end

    def _check_key(self, name: Hashable) -> Place:
        name = seal(restore_nodes(name, self._collection))
        if not is_value(name):
            self._collection.owner.layout.check_mutable_member(self._collection, name)
            check_value(name, f"a key of {self._collection}")
        return self.find_place(name)

    def _had(self, name: Hashable) -> bool:
        """Return whether the state has a key, without observing its value."""
        if name in self._stored:
            return bool(self._stored[name])
        return bool(self._run.view(self.find_place(name), "present", bool))

    def _read(self, name: Hashable) -> Entry:
        if name not in self._stored:
            self._stored[name] = self._run.read(self.find_place(name))
        return self._stored[name]

    def find_place(self, name: Hashable) -> Place:
        layout = self._collection.owner.layout
        return layout.member_place(self._collection, seal(restore_nodes(name)))
