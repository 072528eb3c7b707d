"""Runs the methods of a workload, and turns their failed assertions into findings.

An assertion belongs to the workload if it is in the user's code, and was not reached through a session. One
in a client library, or in a method of the system's class, says nothing about the system under test.
"""

from __future__ import annotations

import inspect
import sys
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import suppress
from ctypes import c_int64
from functools import partial
from itertools import takewhile
from math import inf
from pathlib import Path
from traceback import walk_stack, walk_tb
from types import FrameType, FunctionType, ModuleType
from typing import Any, Final, TypeVar, overload

from dscheck.common.account import Account, Doubt
from dscheck.common.errors import DscheckError
from dscheck.common.formatting import shorten
from dscheck.common.option_names import format_option
from dscheck.common.user_frames import is_user_code, nested_codes
from dscheck.histories.assertion_names import ASSERTIONS
from dscheck.recording.assertions.results import AssertionCounts, FailedAssertionError
from dscheck.recording.assertions.statements import Statement, get_evaluation, instrument, on_reached
from dscheck.recording.clients import format_error
from dscheck.recording.runtime import monotonic, sleep
from dscheck.recording.systems.system import NoEffect, NotLeader, Session, System
from dscheck.recording.workloads.workload import Client, Workload, WorkloadError, allocate_shared

_MARK: Final = "dscheck_within"
_FIRST_PAUSE_SECONDS: Final = 0.1
_MAX_PAUSE_SHARE: Final = 0.1
"""The pause between two attempts doubles, up to this share of the time limit."""
_MESSAGE_LINES: Final = 10
_Method = TypeVar("_Method", bound=Callable[[Any, Client], object])


@overload
def eventually(method: _Method, /) -> _Method: ...
@overload
def eventually(*, within: float) -> Callable[[_Method], _Method]: ...
def eventually(method: Any = None, /, *, within: float | None = None) -> Any:
    """Declare a method of a `Workload` whose assertions must become true once the faults have ended.

    The method gets a client, after all others have stopped and before `finish`. It is repeated until it
    returns. An assertion that still fails after the time limit is a violation.

    Args:
        method: The method, if the decorator has no arguments.
        within: The time limit in seconds; by default the run's recovery timeout.

    Raises:
        DscheckError: If the limit is not a positive number.
    """
    if within is not None and not (isinstance(within, int | float) and 0 < within < inf):
        raise WorkloadError(f"@eventually(within={within!r:.80}): write a number of seconds above 0")

    def mark(function: Any) -> Any:
        if not inspect.isfunction(function):
            raise WorkloadError("write `@eventually` or `@eventually(within=SECONDS)` above a method")
        setattr(function, _MARK, within)
        return function

    return mark if method is None else mark(method)


def list_eventual_checks(workload: type) -> dict[str, float | None]:
    """Return the names of the methods with `@eventually`, and their limits. An override keeps the mark."""
    members = (member for base in reversed(workload.__mro__) for member in vars(base).items())
    marked = ((name, value) for name, value in members if inspect.isfunction(value) and hasattr(value, _MARK))
    return {name: getattr(value, _MARK) for name, value in marked}


class WorkloadAssertions:
    """Those of one run. `timeout` is the default time limit of `@eventually`, in seconds.

    A workload that `has_own_operations` makes no request itself, so none of its own errors is that of a call.
    """

    def __init__(self, workload: Workload, timeout: float, *, has_own_operations: bool = False) -> None:
        cls = type(workload)
        self._workload, self._timeout, self._limits = workload, timeout, list_eventual_checks(cls)
        self._modules = {base.__module__ for base in list_own_bases(cls)}
        if wrong := self._limits.keys() & dir(Workload):
            raise WorkloadError(f"`{min(wrong)}` cannot have @eventually: give that check a name of its own")
        members = [value for base in list_own_bases(cls) for value in vars(base).values()]
        self._counts = {statement: allocate_shared(c_int64) for statement in self._instrument(members)}
        """Forked clients share these, without a lock."""
        # A method that nothing calls may lack its `@eventually`, so its assertions are expected too.
        others = self._list_reachable(dir(cls)) - self._list_reachable(["__init__", "prepare", "fill"])
        self._expected = others | self._list_reachable(["act", "finish", *self._limits])
        self._has_own_operations = has_own_operations
        self._doubts: dict[Doubt, None] = {}
        self.is_closed = False
        """Set it to end the attempts that are in progress."""

    @property
    def longest_wait(self) -> float:
        """The seconds for which `await_all` may go on; 0 if it has nothing to check."""
        return max((limit or self._timeout for limit in self._limits.values()), default=0)

    def count(self) -> AssertionCounts:
        listed = (one for one, count in self._counts.items() if count.value or one in self._expected)
        return AssertionCounts({statement.label: self._counts[statement].value for statement in listed})

    def build_account(self, header: Mapping[str, Any]) -> Account:
        """Report checks that failed without effect. They are doubts unless the history has a data type."""
        doubts = tuple(self._doubts)
        is_typed = header.get("datatype") not in (None, ASSERTIONS)
        return Account(warnings=tuple(map(str, doubts))) if is_typed else Account(untested=doubts)

    def run(self, name: str, client: Client) -> object:
        """Call a method of the workload. Raises FailedAssertionError."""
        latest: dict[Statement, bool] = {}
        token = on_reached.set(partial(self._note_reached, latest))
        try:
            result = getattr(self._workload, name)(client)
        except AssertionError as error:
            *_, (frame, line) = walk_tb(error.__traceback__)
            is_own = self._is_own(frame.f_globals.get("__name__"), frame.f_code.co_filename)
            if not is_own or _comes_from_system(error):
                raise
            latest.clear()
            raise FailedAssertionError(*_describe_failure(error, frame, line)) from error
        except (NoEffect, DscheckError):
            raise
        except Exception as error:
            if self._has_own_operations and not _comes_from_system(error):
                raise WorkloadError(f"the workload failed: {format_error(error)}") from error
            raise
        finally:
            on_reached.reset(token)
            for statement in (statement for statement, holds in latest.items() if not holds):
                reason = f"{statement.label} failed, but its error was caught"
                self._doubts[Doubt(reason, "let the AssertionError propagate")] = None
        if inspect.iscoroutine(result) or inspect.isgenerator(result):
            result.close()
            raise WorkloadError(
                f"`{name}` of the workload must be a plain method, without `async` or `yield`"
            )
        if result is False and name == "finish":
            self._doubts[Doubt("`finish` returned False, which is not checked", "use `assert`")] = None
        return result

    def await_all(self, client: Client, start: float) -> None:
        """Repeat each method with `@eventually` until it returns. Their time limits count from `start`."""
        for name in sorted(self._limits, key=lambda name: self._limits[name] or self._timeout):
            self._await(name, client, start)

    def _await(self, name: str, client: Client, start: float) -> None:
        """Only an attempt that began after the time limit shows a violation, or passes on its error."""
        expected_errors: tuple[type[BaseException], ...] = (NoEffect, *client.session.errors)
        limit, pause = self._limits[name] or self._timeout, _FIRST_PAUSE_SECONDS
        while not self.is_closed:
            is_last = monotonic() >= start + limit
            try:
                result = self.run(name, client)
            except FailedAssertionError as error:
                if is_last:
                    option = "`within`" if self._limits[name] else format_option("recovery_timeout")
                    remark = (
                        f"it was still false after {limit:g} s without faults; to wait longer, raise {option}"
                    )
                    raise FailedAssertionError(*error.args, remark) from error
            except expected_errors as error:
                if is_last or isinstance(error, NotLeader):
                    raise
                client.handle_error(error)
            else:
                if result is not None:
                    raise WorkloadError(
                        f"`{name}` returned {type(result).__name__}, which is not checked: write a plain "
                        "method that states its condition with `assert`"
                    )
                return
            sleep(max(0.001, min(pause, start + limit - monotonic())))
            pause = min(2 * pause, _MAX_PAUSE_SHARE * limit)
        raise NoEffect("the run has ended")

    def _note_reached(self, latest: dict[Statement, bool], statement: Statement, holds: bool) -> None:
        stack = [frame for frame, _ in walk_stack(sys._getframe())]
        callers = list(takewhile(lambda frame: frame.f_code is not WorkloadAssertions.run.__code__, stack))
        is_in_client_thread = len(callers) < len(stack)
        if statement in self._counts and is_in_client_thread and not any(map(_is_of_system, callers)):
            self._counts[statement].value += 1
            latest[statement] = holds

    def _is_own(self, module: str | None, file: str) -> bool:
        return module in self._modules or is_user_code(file)

    def _list_reachable(self, names: Iterable[str]) -> set[Statement]:
        return set(
            self._instrument(inspect.getattr_static(type(self._workload), name, None) for name in names)
        )

    def _instrument(self, roots: Iterable[object]) -> Iterator[Statement]:
        """Yield the assertions of these functions, and of the user's functions that they name."""
        queue, seen = list(roots), set[int]()
        for value in queue:
            if id(value) in seen:
                continue
            seen.add(id(value))
            if isinstance(value, staticmethod | classmethod):
                queue.append(value.__func__)
            elif isinstance(value, type) and not issubclass(value, System | Session | Workload):
                queue += (member for base in list_own_bases(value) for member in vars(base).values())
            elif isinstance(value, FunctionType):
                queue.append(getattr(value, "__wrapped__", None))
                if self._is_own(value.__globals__.get("__name__"), value.__code__.co_filename):
                    queue += self._list_named(value)
                    yield from instrument(value)

    def _list_named(self, function: FunctionType) -> list[object]:
        """Return what a function's names may refer to: variables, and members of modules or of `self`."""
        names = [name for code in nested_codes(function.__code__) for name in code.co_names]
        values = [function.__globals__.get(name) for name in names]
        for cell in function.__closure__ or ():
            with suppress(ValueError):  # it is empty
                values.append(cell.cell_contents)
        modules = [value for value in values if isinstance(value, ModuleType)]
        owners = [*list_own_bases(type(self._workload)), *modules]
        return values + [vars(owner).get(name) for owner in owners for name in names]


def list_own_bases(cls: type) -> list[type]:
    """Return a class and its bases, except those of dscheck and of Python."""
    packages = ((base, str(base.__module__).partition(".")[0]) for base in cls.__mro__)
    return [base for base, package in packages if package not in ("dscheck", "builtins", "abc", "typing")]


def _is_of_system(frame: FrameType) -> bool:
    return isinstance(frame.f_locals.get("self"), Session | System)


def _comes_from_system(error: Exception) -> bool:
    return any(_is_of_system(frame) for frame, _ in walk_tb(error.__traceback__))


def _describe_failure(error: AssertionError, frame: FrameType, line: int) -> Iterator[str]:
    evaluation = get_evaluation(error)
    subject = f"`assert {evaluation.statement.condition}`" if evaluation else "an assertion"
    yield f"{subject} failed in {frame.f_code.co_name}"
    yield from (shorten(text, 400) for text in str(error).splitlines()[:_MESSAGE_LINES])
    yield from evaluation.lines if evaluation else ()
    yield f"at {Path(frame.f_code.co_filename).name}, line {line}"
