"""Counters: int variables that can be incremented and compared without reading their value.

    s.acks += 1        observes nothing: it is a blind update, which adds 1 to any value
    s.acks >= 2        observes only whether the comparison is true
    s.acks * 2         observes the value, as every read of an int variable does

For that, a `Counter` is a symbolic number: the unread value in the state, plus a known offset.

In `s.acks += 1`, the model's variable first gives a counter with the offset 0. `__add__` returns one with the
offset 1. The assignment passes that to `replaced_by`, and the run keeps the result for later accesses. When
the method has ended, the run calls `prepare_write`, and then the returned function, which adds 1 blindly.
"""

import operator
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Self, cast

from dscheck.checker.notation.run import Place, current_run, require_run
from dscheck.checker.notation.values import NotAValue, key
from dscheck.common.errors import ModelError


@dataclass(frozen=True)
class CounterStart(NotAValue):
    """The declaration that `counter` returns at run time."""

    _invalid_reason = (
        "a counter, which cannot be part of a value; declare it as `x: Counter = var(counter(0))`"
    )
    value: int


def counter(start: int = 0) -> Counter:
    """Declare a counter with the initial value `start`: ``acks: Counter = var(counter(0))``.

    Raises:
        ModelError: `start` is not an int.
    """
    return cast(Counter, CounterStart(_require_int(start, "counter(...)")))


def _as_int(operation: Any) -> Any:
    return lambda self, *others: operation(self.value, *others)


def _as_reflected_int(operation: Any) -> Any:
    return lambda self, other: operation(other, self.value)


class Counter(NotAValue):
    """The value of a counter variable. Like an int, it is unaffected by later changes of the variable.

    ``s.acks += 1`` does not read the number, and ``s.acks >= 2`` reads only the result of the comparison. So
    one run of a method covers many values of the counter.
    """

    _invalid_reason = "a counter, whose value differs from state to state; write .value to read it"
    _imitated_class = int

    def __init__(self, place: Place, base: Place | None, offset: int) -> None:
        """Create the counter of the variable or table entry `place`.

        Its value is `offset` plus the state's value at `base`. That is at first `place` itself. It is another
        place after ``a.count = b.count``, and None after a number was assigned.
        """
        self._place, self._base, self._offset = place, base, offset

    @property
    def value(self) -> int:
        """The number as an int. Reading it makes the run of the method depend on the exact value."""
        return self._offset if self._base is None else require_run(self._base).read(self._base) + self._offset

    def add(self, amount: int = 1) -> None:
        """Add `amount`, which may be negative, without observing the counter."""
        self._set(self._current() + _require_int(amount, f"{self._place}.add(...)"))

    def reset(self, value: int = 0) -> None:
        """Set the counter to `value` without observing it."""
        self._set(CounterStart(_require_int(value, f"{self._place}.reset(...)")))

    def _set(self, value: Counter | CounterStart) -> None:
        """Assign the variable, and update this object to its new value."""
        owner, name, key = self._place.owner, self._place.name, self._place.key
        if isinstance(getattr(owner, name), Counter):
            setattr(owner, name, value)
        else:
            getattr(owner, name)[key] = value
        self.__dict__.update(vars(self._current()))

    def _current(self) -> Counter:
        current = getattr(self._place.owner, self._place.name)
        return current if isinstance(current, Counter) else cast(Counter, current[self._place.key])

    def replaced_by(self, value: Any) -> Counter:
        """Return the counter that the variable holds after `value` is assigned to it."""
        if isinstance(value, Counter):
            return Counter(self._place, value._base, value._offset)
        number = value.value if isinstance(value, CounterStart) else _require_int(value, str(self._place))
        return Counter(self._place, None, number)

    def prepare_write(self) -> Callable[[], None]:
        """Return a function that writes the final value, as a blind increment where possible.

        That is possible if the value is still relative to the counter's own place. Otherwise it is computed
        here, before any write: after ``a.count = b.count``, the method may have changed `b.count` too.
        """
        place, offset, run = self._place, self._offset, require_run(self._place)
        if self._base is not place:
            value = self.value
            return lambda: run.write(place, value)
        if not offset:
            return lambda: None
        return lambda: run.operate(place, f"{offset:+}", lambda value: value + offset)

    # -- int operations

    def __add__(self, other: int | Counter) -> Self:
        if type(other) is not int:
            return cast(Self, self.value + other)
        return type(self)(self._place, self._base, self._offset + other)

    __radd__ = __add__

    def __sub__(self, other: int | Counter) -> Self:
        return self + -other if type(other) is int else cast(Self, self.value - other)

    def _compare(self, sign: str, compare: Callable[[Any, Any], bool], other: object) -> bool:
        """Compare it with a number, and observe only the result. `sign` is the operator as text."""
        other = other.value if isinstance(other, Counter) else other
        if self._base is None or not isinstance(other, (int, float)):
            return compare(self.value, other)
        offset = self._offset
        if isinstance(other, int):  # `n + 1 >= 3` becomes `n >= 2`, so that both are one observation
            other, offset = other - offset, 0
        # Equal names must mean the same test. An offset remains only beside a float, where subtracting it
        # could round.
        name = (sign, offset, key(other)) if offset else f"{sign} {other!r}"
        run = require_run(self._base)
        return cast(bool, run.view(self._base, name, lambda value: compare(value + offset, other)))

    def __eq__(self, other: object) -> bool:
        return self._compare("==", operator.eq, other)

    def __ne__(self, other: object) -> bool:
        return self._compare("!=", operator.ne, other)

    def __lt__(self, other: float | Counter) -> bool:
        return self._compare("<", operator.lt, other)

    def __le__(self, other: float | Counter) -> bool:
        return self._compare("<=", operator.le, other)

    def __gt__(self, other: float | Counter) -> bool:
        return self._compare(">", operator.gt, other)

    def __ge__(self, other: float | Counter) -> bool:
        return self._compare(">=", operator.ge, other)

    def __bool__(self) -> bool:
        return self != 0

    __int__ = __index__ = _as_int(int)
    __float__, __hash__, __format__ = _as_int(float), _as_int(hash), _as_int(format)
    __neg__, __pos__, __abs__ = map(_as_int, (operator.neg, operator.pos, abs))
    __invert__, __round__ = map(_as_int, (operator.invert, round))
    __mul__, __truediv__, __floordiv__ = map(_as_int, (operator.mul, operator.truediv, operator.floordiv))
    __mod__, __divmod__, __pow__ = map(_as_int, (operator.mod, divmod, pow))
    __and__, __or__, __xor__ = map(_as_int, (operator.and_, operator.or_, operator.xor))
    __lshift__, __rshift__ = map(_as_int, (operator.lshift, operator.rshift))
    __rsub__, __rmul__ = map(_as_reflected_int, (operator.sub, operator.mul))
    __rtruediv__, __rfloordiv__ = map(_as_reflected_int, (operator.truediv, operator.floordiv))
    __rmod__, __rdivmod__, __rpow__ = map(_as_reflected_int, (operator.mod, divmod, pow))
    __rand__, __ror__, __rxor__ = map(_as_reflected_int, (operator.and_, operator.or_, operator.xor))
    __rlshift__, __rrshift__ = map(_as_reflected_int, (operator.lshift, operator.rshift))

    def __deepcopy__(self, _: object) -> int:
        return self.value

    def __repr__(self) -> str:
        return f"<counter {self._place}>" if current_run() is None else str(self.value)


def _require_int(value: Any, context: str) -> int:
    if type(value) is not int:
        raise ModelError(
            f"{context}: {value!r} is not an int, which a counter requires; write a number such as 1"
        )
    return value
