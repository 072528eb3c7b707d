"""The items of a list variable during one tracked run, once the run handles containers in it.

A list of immutable items needs no buffer, since its methods are functions of the stored value (sequences.py).
But after `entry = self.log[0]`, the method may change `entry`, and the list must show that. So the run then
works on a built-in list of thawed items, and writes it when the method has returned.

Along a log, a list may have a million items, of which a step uses a few at its ends. A long list is therefore
thawed item by item, for as long as the method only indexes it, appends to it or pops from it.
"""

from typing import TYPE_CHECKING, Any, Final

from dscheck._engine import Packed
from dscheck.checker.notation.items import Items, MethodCall

if TYPE_CHECKING:
    from dscheck.checker.notation.held_objects import Write
    from dscheck.checker.notation.run import Place, Run

_MAX_SHORT: Final = 128


class ItemBuffer:
    """The current content is `_whole`, or else the stored items at the indexes `_kept` and `_appended`."""

    def __init__(self, run: Run, place: Place, builtin_class: type[Any]) -> None:
        self._run, self._place, self._class = run, place, builtin_class
        self._stored: Items = run.read(place)
        self._kept = range(len(self._stored))
        self._used: dict[int, Any] = {}
        """The objects that the method has got or assigned, by their index among the stored items."""
        self._appended: list[Any] = []
        self._whole: Any = None

    def read_all(self) -> Any:
        if self._whole is None:
            self._whole = self._class([*map(self._get_stored, self._kept), *self._appended])
        return self._whole

    def _get_stored(self, index: int) -> Any:
        if index in self._used:
            return self._used[index]
        item = self._stored[index]
        if type(item) is Packed:
            item = self._used[index] = self._run.thaw(item, self._place, index)
        return item

    def _get(self, index: int) -> Any:
        kept = self._kept
        return self._get_stored(kept[index]) if index < len(kept) else self._appended[index - len(kept)]

    def call(self, name: str, *arguments: Any) -> Any:
        if self._whole is not None or len(self._kept) <= _MAX_SHORT:
            return getattr(self.read_all(), name)(*arguments)
        indexes, is_list = range(len(self._kept) + len(self._appended)), self._class is list
        match name, *arguments:
            case ("__len__",):
                return len(indexes)
            case "__eq__" | "__ne__", other if len(other) != len(indexes):
                return name == "__ne__"
            case "__getitem__", int() as index if -len(indexes) <= index < len(indexes):
                return self._get(indexes[index])
            case "__getitem__", slice() as part if is_list:
                return [self._get(index) for index in indexes[part]]
            case "__setitem__", int() as index, item if 0 <= index < len(self._kept):
                self._used[self._kept[index]] = item
                return None
            case "append" | "extend", _:
                return getattr(self._appended, name)(*arguments)
            case ("pop",):
                if self._appended:
                    return self._appended.pop()
                self._kept, last = self._kept[:-1], self._kept[-1]
                return self._get_stored(last)
            case ("popleft",) | ("pop", 0) if is_list == (name == "pop"):
                self._kept, first = self._kept[1:], self._kept[0]
                return self._get_stored(first)
        return getattr(self.read_all(), name)(*arguments)

    def prepare_write(self) -> Write:
        run, place, kept = self._run, self._place, self._kept
        if self._whole is not None:
            items = freeze_items(run, place, self._whole)
            is_same = items.is_same(self._stored) and not run.follows_identity
            return lambda: None if is_same else run.write(place, items)
        changed = {
            index: run.freeze(item, place, index) for index, item in list(self._used.items()) if index in kept
        }
        calls: list[tuple[Any, ...]] = [
            ("__setitem__", index, item) for index, item in changed.items() if item is not self._stored[index]
        ]
        calls += [("pop",)] * (len(self._stored) - kept.stop)
        calls += [("pop", 0) if self._class is list else ("popleft",)] * kept.start
        if self._appended:
            calls.append(("extend", freeze_items(run, place, self._appended)))

        def write() -> None:
            for name, *arguments in calls:
                call = MethodCall(self._class, name, tuple(arguments))
                run.operate(place, call.identity, call.apply)

        return write


def freeze_items(run: Run, place: Place, items: Any) -> Items:
    return Items(tuple([run.freeze(item, place, index) for index, item in enumerate(list(items))]))
