"""The lists of Redis, with the names and the arguments of redis-py.

A blocking pop is a call that runs once a list has an element. A real server serves a waiting client right
after the push, which is one of the schedules here.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, ClassVar, Final, Literal

from dscheck import ModelError, Usage, called_method, remote, require, simplification
from dscheck.services.store import SpecificStore, Store

End = Literal["LEFT", "RIGHT"]
Elements = tuple[Any, ...]
_BLOCKING: Final = ("blpop", "brpop", "blmove", "brpoplpush")


class WrongType(Exception):  # noqa: N818 - the name in Redis
    """Redis's error WRONGTYPE: a list command got a key with another value, or the reverse."""


@dataclass(frozen=True)
class ListValue:
    """The value of a key that holds a list. It is never empty."""

    elements: Elements

    def __repr__(self) -> str:
        return repr(list(self.elements))


class RedisLists(SpecificStore):
    """The list commands of `Redis`."""

    _dscheck_inspections: ClassVar = {**Store._dscheck_inspections, "elements": "await its lrange(...)"}

    def elements(self, key: str) -> list[Any]:
        """Return a list's elements from left to right, for a property. A process calls `lrange`."""
        return list(self._unwrap_list(key, self.data.get(key)))

    @remote
    def lpush(self, name: str, *values: Any) -> int:
        """Add each value at the left, and return the new length."""
        return self._push_elements(name, values, "LEFT")

    @remote
    def rpush(self, name: str, *values: Any) -> int:
        """Add each value at the right, and return the new length."""
        return self._push_elements(name, values, "RIGHT")

    @remote
    def lpop(self, name: str, count: int | None = None) -> Any:
        """Remove and return the leftmost element, or with `count` a list of them. None if there is none."""
        return self._pop_elements(name, count, "LEFT")

    @remote
    def rpop(self, name: str, count: int | None = None) -> Any:
        """Like `lpop`, at the right."""
        return self._pop_elements(name, count, "RIGHT")

    @remote
    def blpop(self, keys: str | Sequence[str], timeout: float | None = 0) -> tuple[str, Any] | None:
        """Wait until a list has an element, pop the first such list, and return its key and the element.

        With a positive `timeout`, the result may be None while all are empty. Its length does not matter.
        """
        return self._pop_first_list(keys, timeout, "LEFT")

    @remote
    def brpop(self, keys: str | Sequence[str], timeout: float | None = 0) -> tuple[str, Any] | None:
        """Like `blpop`, at the right."""
        return self._pop_first_list(keys, timeout, "RIGHT")

    @remote
    def lmove(self, first_list: str, second_list: str, src: End = "LEFT", dest: End = "RIGHT") -> Any:
        """Atomically move an element from the first list to the second, and return it, or None."""
        return self._move_element(first_list, second_list, src, dest)

    @remote
    def blmove(
        self, first_list: str, second_list: str, timeout: float, src: End = "LEFT", dest: End = "RIGHT"
    ) -> Any:
        """Like `lmove`, but wait as `blpop` does."""
        self._wait_for_list([first_list], timeout)
        return self._move_element(first_list, second_list, src, dest)

    @remote
    def rpoplpush(self, src: str, dst: str) -> Any:
        """Like `lmove`, from the right to the left."""
        return self._move_element(src, dst, "RIGHT", "LEFT")

    @remote
    def brpoplpush(self, src: str, dst: str, timeout: float | None = 0) -> Any:
        """Like `blmove`, from the right to the left."""
        self._wait_for_list([src], timeout)
        return self._move_element(src, dst, "RIGHT", "LEFT")

    @remote
    def lrem(self, name: str, count: int, value: Any) -> int:
        """Remove up to `count` equal elements, and return how many. 0 is all; below 0 starts at the right."""
        if not isinstance(count, int):
            raise ModelError(f"{self}: lrem has the count {count!r}; write lrem(name, count, value)")
        elements = self._read_list(name)
        matches = [index for index, element in enumerate(elements) if element == value]
        removed = matches[:count] if count > 0 else matches[count:]
        if removed:
            self._write_list(name, tuple(one for index, one in enumerate(elements) if index not in removed))
        return len(removed)

    @remote
    def ltrim(self, name: str, start: int, end: int) -> bool:
        """Keep only the elements that `lrange` would return, and return True."""
        if elements := self._read_list(name):
            self._write_list(name, _select_range(elements, start, end))
        return True

    @Store.replica_read
    def lrange(self, name: str, start: int, end: int, *, consistent: bool = False) -> list[Any]:
        """Return the elements from `start` to `end`, which is included. The index -1 is the last."""
        return list(_select_range(self._read_replica_list(name, consistent), start, end))

    @Store.replica_read
    def llen(self, name: str, *, consistent: bool = False) -> int:
        """Return the number of elements."""
        return len(self._read_replica_list(name, consistent))

    def _push_elements(self, key: str, values: Elements, end: End) -> int:
        if not values or any(value is None for value in values):
            raise ModelError(f"{self}: a push to {key!r} has the values {values}; pass some, and not None")
        elements = _add(self._read_list(key), values, end)
        self._write_list(key, elements)
        return len(elements)

    def _pop_elements(self, key: str, count: int | None, end: End) -> Any:
        if count is not None and count < 0:
            raise ModelError(f"{self}: a pop of {key!r} has the count {count}; pass at least 0, or None")
        if not (elements := self._read_list(key)):
            return None
        taken, rest = _take(elements, 1 if count is None else count, end)
        if taken:
            self._write_list(key, rest)
        return taken[0] if count is None else list(taken)

    def _pop_first_list(
        self, keys: str | Sequence[str], timeout: float | None, end: End
    ) -> tuple[str, Any] | None:
        key = self._wait_for_list([keys] if isinstance(keys, str) else keys, timeout)
        return None if key is None else (key, self._pop_elements(key, None, end))

    def _wait_for_list(self, keys: Sequence[str], timeout: float | None) -> str | None:
        """Return the first key with an element, or None after the timeout. A script or MULTI never waits."""
        if not keys:
            raise ModelError(f"{self}: a blocking pop has no keys; pass at least one")
        if not isinstance(timeout, int | float | None):
            raise ModelError(f"{self}: the timeout {timeout!r} is no number; pass it by name, as timeout=0")
        if timeout is not None and timeout < 0:
            raise ModelError(f"{self}: the timeout {timeout} is negative; to wait forever, pass 0")
        for key in keys:
            if self._read_list(key):
                return key
        require(bool(timeout) or called_method() not in _BLOCKING)
        return None

    def _move_element(self, source: str, target: str, source_end: End, target_end: End) -> Any:
        for end in (source_end, target_end):
            if end not in ("LEFT", "RIGHT"):
                raise ModelError(f'{self}: a list has no end {end!r}; write "LEFT" or "RIGHT"')
        if not (elements := self._read_list(source)):
            return None
        taken, rest = _take(elements, 1, source_end)
        if source == target:  # the list is never empty, and so keeps its TTL
            self._write_list(source, _add(rest, taken, target_end))
            return taken[0]
        self._write_list(target, _add(self._read_list(target), taken, target_end))
        history = self._history
        self._write_list(source, rest)
        self._history = history  # no replica has the state between the two writes
        return taken[0]

    def _read_list(self, key: str) -> Elements:
        self._check_key(key)
        return self._unwrap_list(key, self.data.get(key))

    def _read_replica_list(self, key: str, consistent: bool) -> Elements:
        self._check_key(key)
        return self._unwrap_list(key, self._read_replica_data(consistent).get(key))

    def _write_list(self, key: str, elements: Elements) -> None:
        self._write(key, ListValue(elements) if elements else None)
        if not elements:
            self._set_ttl(key, False)

    def _unwrap_list(self, key: str, value: Any) -> Elements:
        if value is not None and not isinstance(value, ListValue):
            raise WrongType(f"WRONGTYPE: {key!r} holds no list; create a list with rpush or lpush")
        return () if value is None else value.elements

    def _check_plain(self, key: str, value: Any) -> Any:
        if isinstance(value, ListValue):
            raise WrongType(f"WRONGTYPE: {key!r} holds a list; read it with lrange")
        return value

    @simplification()
    def _serves_waiters_in_any_order(self) -> None:
        """Blocked clients are served in order, right after the push. Here any may be, later or never."""

    @simplification("a blocked pop in {self} takes the first of its keys, also after a transaction")
    def _serves_keys_in_order(self, usage: Usage) -> bool:
        """If a transaction fills several of its lists, a blocked pop takes the one that was filled first."""
        return usage.mentions("blpop", "brpop") and self._has_own_methods()

    @simplification()
    def _has_few_types(self) -> None:
        """Hashes, sets, sorted sets and streams exist, and a list has further commands, such as LINSERT."""


def _add(elements: Elements, values: Elements, end: End) -> Elements:
    return (*reversed(values), *elements) if end == "LEFT" else (*elements, *values)


def _take(elements: Elements, count: int, end: End) -> tuple[Elements, Elements]:
    """Return up to `count` elements in the order of their removal, and the rest."""
    if end == "LEFT":
        return elements[:count], elements[count:]
    kept = max(len(elements) - count, 0)
    return elements[kept:][::-1], elements[:kept]


def _select_range(elements: Elements, start: int, end: int) -> Elements:
    return elements[start:] if end == -1 else elements[start : end + 1]
