"""Finds the mutable objects in an `lru_cache`, so that they are watched as globals are.

    @lru_cache
    def get_limiter():
        return Limiter()

    get_limiter().tokens -= 1     in a step

The run that creates such an object may change it before any snapshot is taken. So the function is called
again, without its cache, and that result shows the first contents.
"""

import gc
from collections.abc import Callable, Iterable, Iterator
from functools import partial
from types import FunctionType
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from dscheck.checker.notation.closures import list_captured
from dscheck.checker.notation.code_index.contents import LEAVES
from dscheck.checker.notation.values import is_value
from dscheck.checker.rules.audits.snapshots import Mutable
from dscheck.common.limits import raise_if_out_of_memory

if TYPE_CHECKING:
    from dscheck.checker.rules.audits.reachable import Reachable

_MAX_RESULTS: Final = 500
"""Further results of a cache are compared only after the search. That misses a change that a later step has
reversed, so the verdict lists an assumption.
"""
_MAX_DEFERRED: Final = 100_000
"""The most of those that are kept alive until then, although the cache may evict them."""


class Watched(NamedTuple):
    mutable: Mutable
    first: Any
    """Its snapshot before any step has changed it."""


class CachedResults:
    def __init__(self, cache: Any, name: str, reachable: Reachable) -> None:
        self._cache, self.name, self._reachable = cache, name, reachable
        self._label = f"the cached result of {name}"
        self._seen: dict[tuple[int, int], object] = {}
        """The entries, by the ids of their key and result. Holding them keeps the ids valid."""
        self._deferred: list[tuple[Any, Any]] = []
        """The entries of `_seen` that are not watched yet."""
        info = cache.cache_info()
        self._misses: int = info.misses - info.currsize
        """The number of its misses when the entries were last listed."""
        self._is_searching = False
        self._has_mutables = self._has_evicted_unseen = self._lacks_first_contents = False

    def watch_new(self) -> Iterator[Watched]:
        """Yield the objects in the results since the last call, up to `_MAX_RESULTS`."""
        info, room = self._cache.cache_info(), max(_MAX_RESULTS - len(self._seen), 0)
        added = abs(info.misses - self._misses)  # `cache_clear` resets the count
        may_evict = info.maxsize is not None and 2 * added >= info.maxsize
        if added and (room or (may_evict and self._has_mutables and len(self._deferred) < _MAX_DEFERRED)):
            entries = self._take_unseen()
            self._deferred += entries[room:]
            yield from self._watch(entries[:room])

    def watch_rest(self) -> Iterator[Watched]:
        """Yield the objects that `watch_new` has left out. The first call precedes the search."""
        deferred, self._deferred = self._deferred, []
        yield from self._watch(deferred + self._take_unseen())
        self._is_searching = True

    @property
    def evicts_mutables(self) -> bool:
        info = self._cache.cache_info()
        return bool(self._has_mutables and info.currsize == info.maxsize and info.misses > info.maxsize)

    @property
    def has_lost_results(self) -> bool:
        """Whether the cache has evicted results before they were listed, as in a batch of direct runs."""
        return self._has_mutables and self._has_evicted_unseen

    @property
    def may_miss_changes(self) -> bool:
        has_many = self._has_mutables and len(self._seen) >= _MAX_RESULTS
        return has_many or self.has_lost_results or self._lacks_first_contents

    def _take_unseen(self) -> list[tuple[Any, Any]]:
        info, entries = self._cache.cache_info(), _list_entries(self._cache)
        unseen = [(key, result) for key, result in entries if (id(key), id(result)) not in self._seen]
        self._seen.update(((id(key), id(result)), (key, result)) for key, result in unseen)
        self._has_evicted_unseen |= info.currsize == info.maxsize and info.misses - self._misses > len(unseen)
        self._misses = info.misses
        return unseen

    def _watch(self, entries: list[tuple[Any, Any]]) -> Iterator[Watched]:
        for key, result in entries:
            if not self._list_mutables(result):
                continue
            self._has_mutables = True
            if self._is_searching:
                yield from self._watch_created(result, _bind_arguments(self._cache, key))
            else:
                yield from self._watch_as_it_is(result)

    def _list_mutables(self, result: Any) -> list[Mutable]:
        return [] if type(result) in LEAVES else self._reachable.watch_deeply(self._label, result)

    def _watch_as_it_is(self, result: Any) -> list[Watched]:
        return [Watched(mutable, mutable.read()) for mutable in self._list_mutables(result)]

    def _watch_created(self, result: Any, create: Callable[[], Any]) -> list[Watched]:
        try:
            fresh = create()
            if self._describe(fresh) == self._describe(result):
                return self._watch_as_it_is(result)
            if self._describe(fresh) == self._describe(create()):
                return list(self._watch_changed(result, fresh))
        except Exception as error:  # the function may refuse a second call
            raise_if_out_of_memory(error)
        self._lacks_first_contents = True
        return self._watch_as_it_is(result)

    def _watch_changed(self, result: Any, fresh: Any) -> Iterator[Watched]:
        """The first snapshot of the outermost object is that of `fresh`, and so has the parts of that."""
        if isinstance(result, tuple | FunctionType):
            watch = partial(self._reachable.watch_object, self._label)
            for cell, fresh_cell in zip(watch(result), watch(fresh), strict=True):
                yield Watched(cell, fresh_cell.read())
            for part, fresh_part in zip(_list_fixed_parts(result), _list_fixed_parts(fresh), strict=True):
                if part is not result and self._list_mutables(part):
                    yield from self._watch_changed(part, fresh_part)
            return
        watched, of_fresh = self._watch_as_it_is(result), self._watch_as_it_is(fresh)
        outermost = len(self._reachable.watch_object(self._label, result))
        self._lacks_first_contents |= bool(watched) and not outermost
        for one, original in zip(watched[:outermost], of_fresh, strict=False):
            yield Watched(one.mutable, original.first)
        yield from watched[outermost:] + of_fresh[outermost:]

    def _describe(self, result: Any) -> list[object]:
        """Return an object that is equal for results with equal contents, even without an `__eq__`."""
        return [_describe_snapshot(mutable.read()) for mutable in self._list_mutables(result)]


def _list_fixed_parts(value: tuple[Any, ...] | FunctionType) -> Iterable[Any]:
    return value if isinstance(value, tuple) else list_captured(value).values()


def _describe_snapshot(snapshot: Any) -> object:
    if type(snapshot) is dict:
        return list(map(_describe_part, snapshot.items()))
    if type(snapshot) in (list, set):
        return len(snapshot), type(snapshot)(map(_describe_part, snapshot))
    return _describe_part(snapshot)


def _describe_part(part: Any) -> object:
    """A mutable part has a snapshot of its own."""
    if type(part) is tuple:
        return tuple(map(_describe_part, part))
    return part if type(part) in LEAVES or is_value(part) else type(part)


def _list_entries(cache: Any) -> list[tuple[Any, Any]]:
    """Return its keys and results, which only the garbage collector shows."""
    parts, info = gc.get_referents(cache), cache.cache_info()
    if info.maxsize is None:
        return list(next(part for part in parts if type(part) is dict and part is not vars(cache)).items())
    # After the cache's class, each entry has its key, its result, and the class of its link.
    return list(zip(parts[1::3], parts[2::3], strict=False))[: info.currsize]


def _bind_arguments(cache: Any, key: Any) -> Callable[[], Any]:
    """Return the uncached call for a key.

    The key of `f(1, b=2)` is `(1, mark, "b", 2)`. With `typed=True`, the class of each argument follows.
    """
    if type(key) is not tuple:
        return partial(cache.__wrapped__, key)
    mark = next(part for part in reversed(gc.get_referents(cache)) if type(part) is object)
    is_typed = cache.cache_parameters()["typed"]
    count = next((index for index, part in enumerate(key) if part is mark), None)
    if count is None:
        return partial(cache.__wrapped__, *(key[: len(key) // 2] if is_typed else key))
    named = key[count + 1 :]
    if is_typed:
        named = named[: (len(named) - count) // 3 * 2]
    return partial(cache.__wrapped__, *key[:count], **dict(zip(named[::2], named[1::2], strict=True)))
