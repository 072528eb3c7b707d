"""Run a user's `step` on symbols, so that one run shows what it does for all values.

    state   call         paths
    (a, b)  enqueue(x)   to (a, b, x)
    (a, b)  dequeue()    to (b,), if the result is a

A run proves that only if `step` cannot distinguish a symbol from a value. Python lets a symbol raise an
exception from nearly all that could: comparisons, hashes, truth, formatting, arithmetic and attributes. The
rest is excluded by `subset.can_run`, which examines the source.
"""

from dataclasses import dataclass, field
from typing import Any, Final, NamedTuple, NoReturn, cast

from dscheck.specifications.specification import REFUSED, UNKNOWN, Call, Specification

_SINGLETONS: Final = (None, True, False, UNKNOWN, REFUSED)
_MAX_QUESTIONS: Final = 4


class NotSymbolicError(Exception):
    """`step` has done something that depends on the value of a symbol."""


class Symbol:
    """Stands for any value but the singletons. The operators that it does not define raise TypeError."""

    def _reject(self, *_: object) -> NoReturn:
        raise NotSymbolicError

    __eq__ = __ne__ = __hash__ = __bool__ = __repr__ = __str__ = __format__ = __getattribute__ = _reject


class Text(Symbol):
    """Stands for any string, or for the concatenation of two others."""

    def __init__(self, *pieces: Text) -> None:
        self.pieces = pieces

    def __add__(self, other: object) -> Text:
        if type(other) is not Text:
            raise NotSymbolicError
        return Text(self, other)


def list_pieces(value: object) -> tuple[Text, ...]:
    pieces: tuple[Text, ...] = object.__getattribute__(value, "pieces") if type(value) is Text else ()
    return pieces


def is_singleton(value: object) -> bool:
    return any(value is singleton for singleton in _SINGLETONS)


class Path(NamedTuple):
    """One way in which `step` accepts a call."""

    after: Any
    matches: list[Any]
    """The values that the result must then be."""


@dataclass(slots=True)
class _SymbolicCall:
    function: str
    argument: Any
    result: Any
    given: list[bool]
    """The answers to the first questions that depend on a symbol. Any further one is True."""
    answers: list[bool] = field(default_factory=list)
    matches: list[Any] = field(default_factory=list)

    def returned(self, expected: Any) -> bool:
        if self.result is UNKNOWN:
            return True
        if is_singleton(self.result) or is_singleton(expected):
            return self.result is expected
        if len(self.answers) == _MAX_QUESTIONS:
            raise NotSymbolicError
        answer = len(self.answers) >= len(self.given) or self.given[len(self.answers)]
        self.answers.append(answer)
        if answer:
            self.matches.append(expected)
        return answer


def list_paths(
    specification: Specification, state: Any, function: str, argument: Any, result: Any
) -> list[Path]:
    """Run `step` with each answer that `call.returned` can give. Raises NotSymbolicError if `step` raises."""
    paths = []
    pending: list[list[bool]] = [[]]
    for given in pending:  # it grows
        call = _SymbolicCall(function, argument, result, given)
        try:
            after = specification.step(state, cast(Call, call))
        except Exception as error:
            raise NotSymbolicError from error
        if after is not REFUSED:
            paths.append(Path(after, call.matches))
        pending += ([*call.answers[:index], False] for index in range(len(given), len(call.answers)))
    return paths
