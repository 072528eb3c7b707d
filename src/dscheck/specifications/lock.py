"""Locks: plain, with fencing tokens, with an owner, and reentrant; and the semaphore.

A fencing token is a number that `acquire` returns, and that must be greater than all earlier ones. So
`acquire() -> 5, release(), acquire() -> 4` is refused.

An `acquire` that timed out has a token too, but it is unknown. So a state keeps `greatest`, a lower bound on
the greatest token so far, which is None until a token is known. `is_exact` says whether `greatest` is known
to be the holder's own token. For a `FencedLock`:

    call                   held    greatest  is_exact
    acquire() -> 5         True    5         True
    release(5)             False   5         False
    acquire() -> UNKNOWN   True    6         None       its token is 6 or more
    release(9)             False   9         False      so it was 9, and the next must exceed that
"""

from collections.abc import Hashable
from typing import Any, ClassVar, Final

from dscheck.common.errors import DscheckError
from dscheck.specifications.equality import same
from dscheck.specifications.functions import ArgumentKind, Effect, Function, ResultKind, Synonym
from dscheck.specifications.specification import (
    REFUSED,
    UNKNOWN,
    Call,
    OneOf,
    Specification,
    format_literal,
)

_TIMED_OUT: Final = None
"""Replaces `is_exact = False` after an acquire that timed out. Such an acquire uses up a token, and one that
returns none does not. If they led to the same state, the search would take them to be interchangeable."""


def _declare_functions(*, has_tokens: bool) -> tuple[Function, ...]:
    attempts = (Synonym(name, result=ResultKind.VALUE) for name in ("try_lock", "try_acquire"))
    acquired = ResultKind.TOKEN if has_tokens else ResultKind.SUCCESS
    token = ArgumentKind.TOKEN if has_tokens else ArgumentKind.NONE
    return (
        Function(
            "acquire", ("lock", *attempts), argument=ArgumentKind.NONE, result=acquired, effect=Effect.WRITE
        ),
        Function("release", ("unlock",), argument=token, result=ResultKind.SUCCESS, effect=Effect.REMOVE),
    )


class Mutex(Specification):
    """A non-reentrant lock without an owner: any client may release it.

    `acquire` takes a free lock, and `release` frees a held one. The result False means that the lock was in
    the other state, and nothing changed.

    On the command line, it is `--model mutex`.

    Args:
        initial: True if it is held at the start.
    """

    name = "mutex"
    declarations = _declare_functions(has_tokens=False)

    def __init__(self, initial: bool | None = None) -> None:
        self.beginning: bool = _parse_initial(initial)

    def initial(self) -> Hashable:
        return self.beginning

    def step(self, state: Any, call: Call) -> Any:
        held_after = call.function == "acquire"  # the state is whether it is held
        # If the lock is already in that state, the call must have failed. Otherwise it must not have failed.
        if state is held_after:
            return state if call.returned(False) else REFUSED
        return REFUSED if call.result is False else held_after

    def is_pure(self, call: Call) -> bool:
        return call.result is False

    def describe(self, state: Any) -> str:
        return "held" if state else "free"


class Semaphore(Specification):
    """A counting semaphore, for a history whose header gives its number of `permits`.

    `acquire` takes a permit, or returns False if there is none. `release` adds one, or as many as its
    argument says. `locked` returns whether there is none.
    """

    name = "semaphore"
    functions = ("acquire", "release", "locked")

    def __init__(self, permits: int) -> None:
        if type(permits) is not int or permits < 0:
            raise DscheckError(f"the hint permits must be 0 or more, not {format_literal(permits)}")
        self._permits = permits

    def initial(self) -> Hashable:
        return self._permits

    def step(self, state: Any, call: Call) -> Any:
        # The state is the number of free permits.
        if call.function == "release":
            return state + (call.argument if _is_token(call.argument) else 1)
        # `locked` may return True although a permit is free, while a woken waiter has not yet run. So only
        # the result False can be wrong.
        if call.function == "locked":
            return REFUSED if call.result is False and not state else state
        if call.result is False:
            return REFUSED if state else state
        return state - 1 if state else REFUSED


class FencedLock(Specification):
    """A lock whose `acquire` returns a fencing token: an integer greater than all earlier tokens.

    `release` may take a token, which must be the holder's. The results None and True mean success without a
    token; False means failure without a change. If an `acquire` that timed out took effect, its token counts
    too.

    On the command line, it is `--model lock`.

    Args:
        initial: True if it is held at the start.
    """

    name = "lock"
    declarations = _declare_functions(has_tokens=True)

    def __init__(self, initial: bool | None = None) -> None:
        self.beginning = _parse_initial(initial)

    def initial(self) -> Hashable:
        return (self.beginning, None, False)  # held, greatest, is_exact

    def step(self, state: Any, call: Call) -> Any:
        return self._acquire(state, call.result) if call.function == "acquire" else self._release(state, call)

    def _acquire(self, state: Any, result: Any) -> Any:
        held, greatest, _ = state
        if held:
            return state if result is False or result is UNKNOWN else REFUSED
        if result is False:
            return REFUSED
        if result is UNKNOWN:  # its token was at least greatest + 1
            return (True, None if greatest is None else greatest + 1, _TIMED_OUT)
        if result is None or result is True:
            return (True, greatest, False)
        return (True, result, True) if greatest is None or result > greatest else REFUSED

    def _release(self, state: Any, call: Call) -> OneOf:
        """Apply a release, which succeeds if it comes from the holder, and otherwise returns False.

        Its token may show for certain that it comes from the holder (`is_holder`), or that it does not (not
        `may_be_holder`). If it has no token, or the holder's token is only bounded, both may be possible.
        """
        held, greatest, is_exact = state
        token = call.argument
        has_token = token is not None
        is_holder = held and has_token and is_exact and token == greatest
        may_be_holder = (
            not has_token or greatest is None or (token == greatest if is_exact else token >= greatest)
        )
        after = []
        if held and may_be_holder and call.result is not False:  # it succeeded
            after.append((False, token if has_token else greatest, False))
        if not is_holder and (call.result is False or call.result is UNKNOWN):  # it failed
            after.append(state)
        return OneOf.of(after)

    def validate_call(self, call: Call) -> str | None:
        return _validate_token(call)

    def is_pure(self, call: Call) -> bool:
        return call.result is False

    def describe(self, state: Any) -> str:
        held, greatest, is_exact = state
        return _describe_with_token("held" if held else "free", greatest, held and is_exact)


class OwnedLock(Specification):
    """A lock that only the process that acquired it can release. It is free at the start.

    The functions are `acquire` and `release`, with results and fencing tokens as for `FencedLock`. A client
    that continues under a new process id does not hold the lock any more.

    On the command line, it is `--model owned-lock`.
    """

    name = "owned-lock"
    declarations = _declare_functions(has_tokens=True)
    knows_processes = True
    reentrant: ClassVar[bool] = False
    """Whether the holder may acquire it again; it must then release it as many times."""

    def __init__(self, initial: bool | None = None) -> None:
        if _parse_initial(initial):
            raise DscheckError(
                f"the {self.name} must start free, because its initial holder would be unknown"
            )

    def initial(self) -> Hashable:
        return (None, 0, None, False)  # holder, depth (how often it is held), greatest, is_exact

    def step(self, state: Any, call: Call) -> Any:
        holder, depth, *_ = state
        is_holder = depth > 0 and same(holder, call.process)
        may_acquire = not depth or (is_holder and self.reentrant)
        is_allowed = is_holder if call.function == "release" else may_acquire
        # A call that is not allowed must have failed, and one that is allowed must not have failed.
        if not is_allowed or not self.__allows_token(state, _token(call)):
            return state if call.returned(False) else REFUSED
        if call.result is False:
            return REFUSED
        return self.__release(state, call) if call.function == "release" else self.__acquire(state, call)

    def __allows_token(self, state: Any, token: Any) -> bool:
        """Return whether a call's token is possible.

        If the lock is free, the token is that of a new holder, and must exceed all earlier ones. If the lock
        is held, the token must be the current holder's.
        """
        _, depth, greatest, is_exact = state
        if not _is_token(token) or greatest is None:
            return True
        if not depth:
            return bool(token > greatest)
        return bool(token == greatest if is_exact else token >= greatest)

    def __acquire(self, state: Any, call: Call) -> Any:
        _, depth, greatest, is_exact = state
        if _is_token(call.result):
            return (call.process, depth + 1, call.result, True)
        if not depth and call.result is UNKNOWN:  # its token was at least greatest + 1
            return (call.process, 1, None if greatest is None else greatest + 1, _TIMED_OUT)
        # A repeated acquire keeps the holder's token. A new holder's token is not known here.
        return (call.process, depth + 1, greatest, is_exact and depth > 0)

    def __release(self, state: Any, call: Call) -> Any:
        holder, depth, greatest, is_exact = state
        token = call.argument if _is_token(call.argument) else greatest
        # If the holder keeps the lock, a token that replaces the lower bound is the holder's exact token.
        if depth > 1:
            return (holder, depth - 1, token, is_exact or _is_token(call.argument))
        return (None, 0, token, False)

    def validate_call(self, call: Call) -> str | None:
        return _validate_token(call)

    def is_pure(self, call: Call) -> bool:
        return call.result is False

    def describe(self, state: Any) -> str:
        holder, depth, greatest, is_exact = state
        held = f"held by {holder}" + (f" {depth} times" if depth > 1 else "")
        return _describe_with_token(held if depth else "free", greatest, is_exact)


class ReentrantLock(OwnedLock):
    """An owned lock that its holder may acquire again, with the same token. Each acquire needs a release.

    On the command line, it is `--model reentrant-lock`.
    """

    name = "reentrant-lock"
    reentrant = True


def _parse_initial(initial: Any) -> bool:
    if not isinstance(initial, bool | None):
        raise DscheckError(
            f"the initial value of a lock must be false (free) or true (held), not {format_literal(initial)}"
        )
    return bool(initial)


def _token(call: Call) -> Any:
    return call.argument if call.function == "release" else call.result


def _is_token(value: Any) -> bool:
    return isinstance(value, int) and not isinstance(value, bool)


def _validate_token(call: Call) -> str | None:
    token = _token(call)
    is_valid = token is None or token is UNKNOWN or isinstance(token, int)
    return None if is_valid else f"a fencing token must be an integer, not {format_literal(token)}"


def _describe_with_token(held: str, greatest: int | None, is_exact: bool) -> str:
    token = f" with token {greatest}" if is_exact else f", tokens so far up to {greatest}"
    return held + ("" if greatest is None else token)
