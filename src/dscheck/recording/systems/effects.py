"""Decides whether a call has had no effect, if one of its requests has had none.

    self.run_on("store", "SET", key, value)
    self.run_on("stats", "INCR", "writes")      raises NoEffect, although the call has written

Calls and requests are nested `Request`s. A NoEffect becomes *partial* if the user's code may have written
before the request that raises it. dscheck's own methods are trusted, and so is a NoEffect that the user's
code raises about itself, unless it stands for a refused connection.

No audit event shows a send, so a profile function follows the user's method until its first. Under a
profiler, all such refusals are indeterminate.
"""

import re
import sys
import threading
from collections.abc import Callable, Mapping, Sequence
from functools import wraps
from types import FrameType
from typing import Any, Final

_READS: Final = re.compile(
    r"\s*(read|elements|poll|[hm]?get|hgetall|head|list|exists|[lxz]?range|[hlx]len|smembers|sismember|ttl"
    r"|dequeue|connect|open|close|ping|auth|watch|multi|require|require_result|transaction|reading"
    r"|select\s(count\(|(?!\binto\b)[^(;])*;?)\s*",
    re.IGNORECASE,
)
"""The methods and statements that leave no change. A query that calls a function may write."""
_SENDING: Final = frozenset(
    {"send", "sendall", "sendto", "sendmsg", "sendfile", "fork_exec", "posix_spawn", "system", "execute"}
)
"""The native functions of the standard library that pass a request on."""
_thread: Final = threading.local()


class NoEffect(Exception):  # noqa: N818 - an expected outcome, not an error
    """A definite failure: the operation was never sent, or the system rejected it, so it had no effect.

    Raise it in a session only if that is certain. The history records the operation as failed, so a later
    read of its value would be reported as an anomaly. If in doubt, raise one of `Session.errors`. If an
    earlier request of the same call may have written, the call's outcome is unknown.
    """

    _is_partial = False


class Request:
    """The context of a method `name` of a `module`. One that `is_helper` may not be a request at all."""

    def __init__(
        self, name: str, arguments: Sequence[Any] = (), module: str = "dscheck", *, is_helper: bool = False
    ) -> None:
        subject = arguments[0] if name in ("run", "request") and arguments else name
        self._subject = subject.get("type") if isinstance(subject, Mapping) else subject
        self._package, self._is_helper = module.partition(".")[0], is_helper
        self._has_sent = self._may_have_written = False

    def __enter__(self) -> None:
        self._outer: Request | None = getattr(_thread, "request", None)
        _switch_to(None if self._package == "dscheck" else self)

    def __exit__(self, _: object, error: BaseException | None, __: object) -> None:
        outer = None if self._is_helper and not self._may_have_written else self._outer
        if isinstance(error, NoEffect):
            cause = error.__cause__ or error.__context__
            if (outer and outer._may_have_written) or self._is_late_refusal(cause):
                error._is_partial = True
        has_failed = isinstance(error, NoEffect) and not error._is_partial
        if outer and not (has_failed or _READS.fullmatch(str(self._subject))):
            outer._has_sent = outer._may_have_written = True
        _switch_to(self._outer)

    def _is_late_refusal(self, cause: BaseException | None) -> bool:
        if isinstance(cause, ConnectionRefusedError):
            return self._has_sent
        is_partial = isinstance(cause, NoEffect) and cause._is_partial
        return is_partial or (cause is not None and self._is_late_refusal(cause.__context__))


def _switch_to(request: Request | None) -> None:
    _thread.request = request
    if sys.getprofile() in (None, _watch):
        sys.setprofile(_watch if request and not request._has_sent else None)
    elif request:  # a profiler is running
        request._may_have_written = True


def _watch(frame: FrameType, event: str, function: Any) -> None:
    """Follow the user's code until it sends. No audit event shows that, and a library may do so natively."""
    if event == "c_return":
        module, sends = (
            function.__module__ or type(function.__self__).__module__,
            function.__name__ in _SENDING,
        )
    elif event == "call" and not frame.f_code.co_filename.startswith("<"):
        # These two are of simulated or encrypted sockets, and of pools of threads.
        module, sends = frame.f_globals.get("__name__", ""), frame.f_code.co_name in ("sendall", "submit")
    else:
        return
    if request := _thread.request:
        package = module.partition(".")[0]
        if sends or not (package in sys.stdlib_module_names or package in ("dscheck", request._package)):
            request._may_have_written = True
        if sends:
            request._has_sent = True
            sys.setprofile(None)


def as_request(method: Callable[..., Any], *, is_in_interface: bool) -> Callable[..., Any]:
    """Wrap a method of a session."""
    is_built_in = method.__module__.startswith("dscheck.")
    is_helper = not (is_built_in or is_in_interface)

    @wraps(method)
    def request(self: object, /, *arguments: Any, **options: Any) -> Any:
        if is_built_in and not getattr(_thread, "request", None):
            return method(self, *arguments, **options)
        with Request(method.__name__, arguments, method.__module__, is_helper=is_helper):
            return method(self, *arguments, **options)

    return request
