"""What narrowed code calls. Each function acts like the original code where it cannot choose a member."""

import sys
from collections.abc import Hashable, Iterable, Iterator, Set
from types import FrameType
from typing import Any

from dscheck.checker.notation.bytecode import is_starting_loop
from dscheck.checker.notation.code_index.contents import is_code, walk_contents
from dscheck.checker.notation.codec import Proxy
from dscheck.checker.notation.dicts import TrackedDict, open_buffer
from dscheck.checker.notation.messages import unseal
from dscheck.checker.notation.network import InFlight
from dscheck.checker.notation.run import Collection, current_run
from dscheck.checker.notation.sets import TrackedSet
from dscheck.checker.notation.values import is_value, key
from dscheck.checker.rules.runs.tracked_run import TrackedRun


class OneMember:
    """Stands for a container, or for the result of a dict's `method`. It must be iterated only once."""

    def __init__(self, run: TrackedRun, container: Any, collections: list[Collection], method: str) -> None:
        self._run, self._container, self._collections, self._method = run, container, collections, method

    def __iter__(self) -> Iterator[Any]:
        return self._iterate(is_starting_loop(sys._getframe(1)))

    def _iterate(self, is_loop: bool) -> Iterator[Any]:
        frame = sys._getframe(1) if is_loop else None
        for collection in self._collections:
            if place := self._run.choose_member(self._filter(collection, frame), collection):
                yield from self._list_elements(unseal(place.key))
                return

    def _filter(self, collection: Collection, frame: FrameType | None) -> Collection:
        """Leave out the members that the test of a loop rejects, which then need no run."""
        if frame is None or self._method == "values":
            return collection
        loop = self._run.open_loop(frame, collection.owner)
        return loop.select(collection, is_over_items=self._method == "items") if loop else collection

    def _list_elements(self, member: Any) -> Iterable[Any]:
        if self._method in ("", "keys"):
            return (member,)
        single = self._container._empty.copy()
        single[member] = self._container[member]
        elements: Iterable[Any] = getattr(single, self._method)()
        return elements


def narrow(container: Any, method: str = "") -> Any:
    """Take the place of `container`, or of a call such as `container.items()`."""
    run = current_run()
    fits_method = not method or (type(container) is TrackedDict and hasattr(container, method))
    if isinstance(run, TrackedRun) and run.chooses_members and fits_method:
        collections = _list_collections(run, container)
        if collections and not any(map(run.has_written, collections)):
            return OneMember(run, container, collections, method)
    return getattr(container, method)() if method else container


def _list_collections(run: TrackedRun, container: Any) -> list[Collection]:
    """Return those whose members a container has; none unless it takes them from the state."""
    if type(container) is InFlight:
        return list(filter(None, map(run.find_collection, container._filters)))
    if type(container) is TrackedSet and container.builtin is None:
        return [container._collection]
    if type(container) is TrackedDict and open_buffer(container._collection).has_stored_keys:
        return [container._collection]
    return []


def narrow_difference(container: Any, other: Any) -> Any:
    """Take the place of `container - other`."""
    if type(container) is TrackedSet and isinstance(other, Set):
        return {member for member in narrow(container) if member not in other}
    return container - other


def reject_iterators(*values: object) -> None:
    """Check the locals of narrowed code: an iterator would give each member what the others have left."""
    run = current_run()
    parts = walk_contents(values, _may_hold_iterator)
    if isinstance(run, TrackedRun) and any(isinstance(part, Iterator) for part in parts):
        run.needs_all_members = True


def reject_exception() -> None:
    """Note an exception that the model may catch. It would hide the options of the other members."""
    run = current_run()
    if isinstance(run, TrackedRun) and run.has_chosen_member:
        run.needs_all_members = True


def _may_hold_iterator(value: object) -> bool:
    return not (issubclass(type(value), Proxy) or is_code(value) or is_value(value))


class Sorter:
    """Takes the place of one call of `sorted`. It notes if that could raise for several members."""

    def __init__(self) -> None:
        self._sort_keys: dict[Hashable, Any] = {}

    def __call__(self, iterable: Iterable[Any], **options: Any) -> list[Any]:
        items, run = sorted(iterable, **options), current_run()
        if isinstance(run, TrackedRun) and run.has_chosen_member:
            function = options.get("key")
            for sort_key in map(function, items) if function else items:
                if not self._is_comparable(sort_key):
                    run.needs_all_members = True
        return items

    def _is_comparable(self, new: Any) -> bool:
        if not is_value(new):
            return False
        if key(new) not in self._sort_keys:
            try:
                for other in (new, *self._sort_keys.values()):  # two members may have the same key
                    min(new, other)
            except Exception:
                return False
            self._sort_keys[key(new)] = new
        return True
