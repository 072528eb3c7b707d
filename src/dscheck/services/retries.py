"""The retries that a client library makes by itself, and that its caller does not see."""

from collections.abc import Callable
from functools import wraps
from inspect import isgenerator
from typing import Any, Final

from dscheck import Node, Steps, choose, must_await
from dscheck.checker.notation.marks import list_remote_methods

_RETRY: Final = "to repeat the request"
_GIVE_UP: Final = "to give up"
_SINGLE_ATTEMPT: Final = "_dscheck_single_attempt"
"""The attribute of a retried method, whose value is the method without retries."""


class Retrying(Node):
    """A service whose client repeats a request that got no reply, so that one call may take effect twice.

    This applies to all public @remote methods, including those of a subclass.
    """

    max_attempts: int = 1
    idempotent_methods: tuple[str, ...] = ()
    """The methods whose repeated request the server recognises, and answers as it did the first."""

    def __init_subclass__(cls) -> None:
        super().__init_subclass__()
        for name in {method.__name__ for method in list_remote_methods(cls)}:
            method = getattr(cls, name)
            if method is not None and not name.startswith("_") and not hasattr(method, _SINGLE_ATTEMPT):
                setattr(cls, name, _add_retries(method))

    def _retries_after(self, attempts: int) -> bool:
        """Giving up early stands for the loss of all later requests, which a small budget would not allow."""
        return attempts < self.max_attempts and choose((_GIVE_UP, _RETRY)) == _RETRY


def _add_retries(method: Callable[..., Any]) -> Callable[..., Any]:
    @wraps(method)
    def call(node: Retrying, /, *arguments: Any, **keywords: Any) -> Any:
        result = method(node, *arguments, **keywords)
        if not isgenerator(result):  # the caller is no process, and the method has run
            return result
        result.close()
        return _call_with_retries(node, method.__name__, arguments, tuple(keywords.items()))

    vars(call)[_SINGLE_ATTEMPT] = method
    return must_await(call)


def _call_with_retries(
    node: Retrying, name: str, arguments: tuple[Any, ...], keywords: tuple[tuple[str, Any], ...]
) -> Steps[Any]:
    attempts = 0
    while True:
        attempts += 1
        try:
            return (yield from _get_single_attempt(node, name)(node, *arguments, **dict(keywords)))
        except TimeoutError:
            if name in node.idempotent_methods or not node._retries_after(attempts):
                raise


def _get_single_attempt(node: Retrying, name: str) -> Any:
    return getattr(getattr(type(node), name), _SINGLE_ATTEMPT)
