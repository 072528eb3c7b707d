"""`History.other_readings` and `History.suspects`, released fields that are now views of `alternatives`.

Earlier releases kept the alternative readings with doubts in `other_readings`. Those without, which can only
explain a violation, were in `suspects`. Old code can still read both fields, and pass them to the constructor
by name or by position.
"""

from __future__ import annotations

import inspect
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial, wraps
from typing import Any, Final

_PRECEDING: Final = {"other_readings": "account", "suspects": "final"}
"""The constructor's parameter before each former field."""


@dataclass(frozen=True, slots=True)
class OtherReadings:
    """The value of `other_readings`: the doubts of the alternatives, and the history under each."""

    omissions: tuple[Any, ...]
    histories: tuple[Any, ...]


@dataclass(frozen=True, slots=True)
class Suspect:
    """An item of `suspects`: an alternative without doubts."""

    cause: str
    remedy: str
    keys: frozenset[int] | None = None
    reading: Callable[[], Any] | None = None
    """Returns the history in this reading. It is the alternative's `change`, bound to the history."""


def keep_former_fields[Class: type](make_alternative: Callable[..., Any]) -> Callable[[Class], Class]:
    """Return a class decorator that keeps both fields as attributes, and as arguments of the constructor.

    `make_alternative` is the constructor of alternatives. The decorator inserts the fields into the signature
    at their former positions, which shifts the later parameters:

        the dataclass takes    ..., account, ..., final, ...
        callers pass           ..., account, other_readings, ..., final, suspects, ...

    So the new constructor turns the positional arguments from `other_readings` on into keywords.
    """

    def decorate(cls: Class) -> Class:
        initialize = vars(cls)["__init__"]
        parameters = list(inspect.signature(initialize).parameters.values())
        for name, preceding in _PRECEDING.items():
            index = [parameter.name for parameter in parameters].index(preceding) + 1
            default = () if name == "suspects" else None
            parameters.insert(index, parameters[index].replace(name=name, default=default))
        names = [parameter.name for parameter in parameters]
        unmoved = names.index("other_readings")  # the positions before it are the same in both signatures

        @wraps(initialize)
        def with_former_fields(*args: Any, **named: Any) -> None:
            if len(args) > unmoved:
                named |= dict(zip(names[unmoved : len(args)], args[unmoved:], strict=True))
            if "other_readings" in named or "suspects" in named:
                named["alternatives"] = _convert(named, make_alternative)
            initialize(*args[:unmoved], **named)

        vars(with_former_fields)["__signature__"] = inspect.Signature(parameters)
        cls.__init__ = with_former_fields  # type: ignore[misc]
        cls.other_readings = property(_get_other_readings)  # type: ignore[attr-defined]
        cls.suspects = property(_get_suspects)  # type: ignore[attr-defined]
        return cls

    return decorate


def _convert(named: dict[str, Any], make: Callable[..., Any]) -> tuple[Any, ...]:
    """Remove the former fields from the keyword arguments, and return the resulting alternatives.

    A field that is given replaces the alternatives of its kind. So `replace(history, suspects=())` removes
    those without doubts, and keeps the others.
    """
    alternatives = list(named.get("alternatives", ()))
    if "other_readings" in named:
        readings = named.pop("other_readings") or OtherReadings((), ())
        alternatives = [one for one in alternatives if not one.doubts]
        # Without omissions, these alternatives would have no doubts, and be mistaken for suspects.
        for other in readings.histories if readings.omissions else ():
            alternatives.append(make("", change=lambda _, other=other: other, doubts=readings.omissions))
    if "suspects" in named:
        alternatives = [one for one in alternatives if one.doubts]
        for suspect in named.pop("suspects"):
            change = suspect.reading and (lambda _, read=suspect.reading: read())
            alternatives.append(make(suspect.cause, suspect.remedy, suspect.keys, change))
    return tuple(alternatives)


def _get_other_readings(history: Any) -> OtherReadings | None:
    alternatives = [one for one in history.alternatives if one.doubts]
    omissions = tuple(dict.fromkeys(doubt for one in alternatives for doubt in one.doubts))
    histories = tuple(one.change(history) for one in alternatives)
    return OtherReadings(omissions, histories) if alternatives else None


def _get_suspects(history: Any) -> tuple[Suspect, ...]:
    return tuple(
        Suspect(one.cause, one.remedy, one.keys, one.change and partial(one.change, history))
        for one in history.alternatives
        if not one.doubts
    )
