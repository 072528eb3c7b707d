"""Runs the methods of a workload, and turns their failed assertions into findings.

An assertion belongs to the workload if it is in the user's code, and was not reached through a session. One
in a client library, or in a method of the system's class, may only stand for a failed request. So that is no
finding, but the run cannot pass with it.
"""

import inspect
import sys
from collections.abc import Callable, Iterator
from ctypes import c_int64
from itertools import takewhile
from math import inf
from pathlib import Path
from threading import Lock
from traceback import walk_stack, walk_tb
from types import FrameType
from typing import Any, Final, overload

from dscheck.common.account import Account, Doubt, name_doubt
from dscheck.common.errors import DscheckError
from dscheck.common.formatting import shorten
from dscheck.common.option_names import format_option
from dscheck.common.user_frames import format_error, nested_codes
from dscheck.recording.assertions.backlog import BacklogDeadline
from dscheck.recording.assertions.discovery import WorkloadCode, list_captured
from dscheck.recording.assertions.repetition import Repetition
from dscheck.recording.assertions.results import (
    AssertionCounts,
    FailedAssertionError,
    InconclusiveAssertionError,
    Label,
)
from dscheck.recording.assertions.statements import (
    Evaluation,
    Statement,
    all_observers,
    current_observer,
    get_evaluation,
)
from dscheck.recording.runtime import monotonic, sleep
from dscheck.recording.systems.system import NoEffect, NotLeader, Session, System
from dscheck.recording.workloads.workload import (
    Client,
    Progress,
    Workload,
    WorkloadError,
    allocate_shared,
    has_final_read,
)

_MARK: Final = "dscheck_within"
_FIRST_PAUSE_SECONDS: Final = 0.1
_MAX_PAUSE_SHARE: Final = 0.1
"""The pause between two attempts doubles, up to this share of the time limit, and later up to the limit."""
_MESSAGE_LINES: Final = 10
_NO_STEP: Final = Doubt.of_vacuity(
    "no `act` completed with a successful call",
    "see the clients' errors, and record its requests with `client.run` or `client.call`",
    name="no-completed-step",
)
_SEPARATE_COPIES: Final = Doubt(
    "each process has its own copy of the workload's data", "remove `--processes`", name="separate-copies"
)
_STILL_ADVANCING: Final = Doubt(
    "the system was still working off the run's calls", "lower `--rate`, or raise `within`", name="backlog"
)
_LIBRARY_ASSERTION: Final = Doubt(
    "an assertion in a library failed, and counted as a failed request",
    "see the clients' errors; if a fault can cause it, catch it, and raise another of `errors`",
    name="library-assertion",
)
_ASSUMED_OF_COPIES: Final = "no assertion needs data in the workload, of which each process has its own copy"
REPEATED_FINISH: Final = Doubt(
    "an earlier call of `finish` may have changed the data",
    "if it only reads, let it retry its own requests, or in `record` make it a method with @eventually",
    name="repeated-finish",
)


@overload
def eventually[Method: Callable[[Any, Client], object]](method: Method, /) -> Method: ...
@overload
def eventually[Method: Callable[[Any, Client], object]](*, within: float) -> Callable[[Method], Method]: ...
def eventually(method: Any = None, /, *, within: float | None = None) -> Any:
    """Declare a method of a `Workload` whose assertions must become true once the faults have ended.

    The method gets a client, after all others have stopped and before `finish`. It is repeated until it
    returns. An assertion that still fails after the time limit is a violation. The limit is extended for the
    work that the run's calls may have left, by at most its own length for each call.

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
    return {name: getattr(one, _MARK) for name, value in members for one in _find_marked(name, value, set())}


def _find_marked(name: str, value: object, seen: set[int]) -> Iterator[object]:
    """Yield the function with the mark, which another decorator may have wrapped."""
    if isinstance(value, staticmethod | classmethod):
        value = value.__func__
    if not inspect.isfunction(value) or id(value) in seen:
        return
    if hasattr(value, _MARK) and (not seen or value.__name__ == name):
        yield value
    else:
        seen.add(id(value))
        for inner in list_captured(value):
            yield from _find_marked(name, inner, seen)


def has_final_phase(workload: Workload) -> bool:
    """Return whether the workload reads or checks anything at the end."""
    return has_final_read(workload) or bool(list_eventual_checks(type(workload)))


class WorkloadAssertions:
    """A workload's assertions in one run. `timeout` is the default time limit of `@eventually`, in seconds.

    A workload that `has_own_operations` makes no request itself, so none of its own errors is that of a call.
    One that `is_forked` has its clients in several processes.
    """

    def __init__(
        self,
        workload: Workload,
        progress: Progress,
        timeout: float,
        *,
        has_own_operations: bool = False,
        is_forked: bool = False,
    ) -> None:
        cls = type(workload)
        self._workload, self._timeout, self._limits = workload, timeout, list_eventual_checks(cls)
        if wrong := self._limits.keys() & dir(Workload):
            raise WorkloadError(f"`{min(wrong)}` cannot have @eventually: give that check a name of its own")
        self._code = WorkloadCode(cls, ["act", "finish", *self._limits])
        self._counts = {one: allocate_shared(c_int64) for one in self._code.statements}
        """Forked clients share these, without a lock."""
        self._caught = {statement: allocate_shared(c_int64) for statement in self._counts}
        """The failures of each whose errors have not reached `_run`."""
        self._caught_lock = Lock()
        self._has_completed_step = allocate_shared(c_int64)
        self._progress, self._has_own_operations, self._is_forked = progress, has_own_operations, is_forked
        self._finished_nodes: set[str] = set()
        """The nodes for which `finish` has been called."""
        self._repetitions: dict[str, Repetition] = {}
        self._early_repetitions: dict[str, Repetition] = {}
        """The repetitions of the last `try_all`. Later calls of `act` change the data that they compare."""
        self._hidden_failure: Doubt | None = None
        """The first that those have had."""
        self._returning_false: set[str] = set()
        self._has_used_memory = False
        self._has_library_asserted = allocate_shared(c_int64)
        self._acts = 0
        self._first_act_time = inf
        self._calls: int | None = None
        """The calls before the final checks. An `act` that fails counts too, since it may have left work."""
        self.late_attempts = 0
        """The attempts that were repeated after their time limit. Each begins `longest_wait` anew."""
        self.backoff = 0.0
        """The seconds for which a retry may still be waiting after the faults."""
        self.restart_pause = 0
        """The seconds for which dscheck may delay the restart of a role. They extend each time limit."""
        self._stalls: dict[str, float] = {}
        """For each method that has passed after a stall, the longest."""
        self.is_closed = False
        """Set it to end the attempts that are in progress."""
        all_observers.add(self)

    @property
    def longest_wait(self) -> float:
        """The seconds for which `await_all` may go on; 0 if it has nothing to check."""
        return max(map(self._get_limit, self._limits), default=0)

    def _get_limit(self, name: str) -> float:
        return (self._limits[name] or self._timeout) + self.restart_pause

    def count(self) -> AssertionCounts:
        """A method that nothing calls has a doubt of its own, so its assertions are not expected."""
        expected = self._code.expected.difference(*self._code.uncalled.values())
        doubts = []
        if self._is_forked and self._has_reached_any:
            doubts.append(_SEPARATE_COPIES)
        if not self._has_completed_step.value:
            doubts.append(_NO_STEP)
        invariants = {
            Label(statement.label, statement.condition): count.value
            for statement, count in self._counts.items()
            if count.value or statement in expected
        }
        return AssertionCounts(invariants, doubts=tuple(doubts))

    def build_account(self) -> Account:
        """Return the assumptions, and the doubts that remain even if a data type checks the calls."""
        assumptions = [f"repeating `{name}` changes no data" for name in self._limits]
        if self.late_attempts:
            assumptions.append("the run's load explains why a check with @eventually exceeded its limit")
        if self._is_forked and self._has_reached_any:
            assumptions.append(_ASSUMED_OF_COPIES)
        doubts = [*self._find_ignored_failures(), *self._find_ineffective_checks()]
        doubts += (
            Doubt(
                f"`{name}` passed only after {seconds:,.0f} s without visible progress, over its limit",
                "raise `within`; if a backlog explains the wait, assert on a count that shows it",
                name=name_doubt("late", name),
            )
            for name, seconds in self._stalls.items()
        )
        return Account(assumptions=tuple(assumptions), untested=tuple(doubts))

    def _find_ineffective_checks(self) -> Iterator[Doubt]:
        for statement, count in self._counts.items():
            if statement.is_always_true and count.value:
                remedy = "write `assert CONDITION, MESSAGE`, or use `all`"
                name = name_doubt("always-true", statement.condition)
                yield Doubt(f"{statement.label} is always true", remedy, name=name)
        for method in sorted(self._returning_false):
            reason = f"`{method}` returned False, which is not checked"
            yield Doubt(reason, "use `assert`, or return nothing", name=name_doubt("returned-false", method))
        for method, statements in self._code.uncalled.items():
            if not any(self._counts[one].value for one in statements):
                remedy = "call it, name it `finish`, give it @eventually, or remove it"
                yield Doubt(f"nothing calls `{method}`", remedy, name=name_doubt("never-called", method))

    @property
    def _has_reached_any(self) -> bool:
        return any(count.value for count in self._counts.values())

    def _find_ignored_failures(self) -> Iterator[Doubt]:
        for statement, count in list(self._caught.items()):
            if count.value > 0:
                reason = f"{statement.label} failed, but its error was caught, or stayed in another thread"
                remedy = "let the error propagate; to wait, poll before the `assert`, or use @eventually"
                yield Doubt(reason, remedy, name=name_doubt("caught-assertion", statement.condition))
        if self._has_library_asserted.value:
            yield _LIBRARY_ASSERTION
        yield from (one.hidden_failure for one in list(self._repetitions.values()) if one.hidden_failure)
        if self._hidden_failure:
            yield self._hidden_failure

    def act(self, client: Client) -> None:
        """Perform one step. Raises FailedAssertionError."""
        successes = self._progress.successes
        self._acts, self._first_act_time = self._acts + 1, min(self._first_act_time, monotonic())
        self._run("act", client)
        if self._has_own_operations and client.memory:
            self._has_used_memory = True
        if self._progress.successes > successes:
            self._has_completed_step.value = True

    def finish(self, node: str, client: Client) -> None:
        """Make one attempt at a node's final read. Raises FailedAssertionError."""
        doubt = REPEATED_FINISH if node in self._finished_nodes else None
        self._finished_nodes.add(node)
        try:
            self._run("finish", client, doubt)
        except InconclusiveAssertionError:
            raise
        except FailedAssertionError as error:
            if len(self._finished_nodes) > 1:
                error.args += (f"for {node}; `finish` runs for each node, and is assumed to only read",)
            raise

    def _run(self, name: str, client: Client, doubt: Doubt | None = None) -> object:
        """Call a method of the workload. With a `doubt`, a failed assertion is inconclusive."""
        method = getattr(self._workload, name)
        if self._has_used_memory and name != "act" and _names_memory(method):
            raise WorkloadError(
                f"`{name}` has a client of its own, whose `memory` lacks the data of `act`: keep that in "
                "attributes of the workload, and create them in `prepare`"
            )
        token = current_observer.set(self)
        try:
            result = method(client)
        except _list_failure_classes() as error:
            *_, (frame, line) = (
                one for one in walk_tb(error.__traceback__) if not _is_of_test_library(one[0])
            )
            is_own = self._code.is_own(frame.f_globals.get("__name__"), frame.f_code.co_filename)
            if not is_own or _comes_from_system(error):
                self._raise_if_mistake(error)
                self._has_library_asserted.value = True  # one in the user's system ends the run
                raise
            if evaluation := get_evaluation(error):
                self._count_caught(evaluation.statement, -1)
            lines = list(_describe_failure(error, frame, line))
            if doubt := _SEPARATE_COPIES if self._is_forked else doubt:
                raise InconclusiveAssertionError.from_failure(lines, doubt) from error
            raise FailedAssertionError(*lines) from error
        except NoEffect, DscheckError:
            raise
        except (Exception, SystemExit) as error:
            self._raise_if_mistake(error)
            if isinstance(error.__cause__, AssertionError):
                self._has_library_asserted.value = True
            raise
        finally:
            current_observer.reset(token)
        if inspect.iscoroutine(result) or inspect.isgenerator(result):
            result.close()
            raise WorkloadError(
                f"`{name}` of the workload must be a plain method, without `async` or `yield`"
            )
        if result is False:
            self._returning_false.add(name)
        return result

    def _raise_if_mistake(self, error: BaseException) -> None:
        """Keep an error of the workload itself from being taken for a failed request."""
        if isinstance(error, SystemExit) or (self._has_own_operations and not _comes_from_system(error)):
            raise WorkloadError(f"the workload failed: {format_error(error)}") from error

    def try_all(self, client: Client) -> bool:
        """Call each method with `@eventually` once, between two faults, and return whether all pass."""
        for name in self._limits:
            repetition = self._early_repetitions[name] = Repetition(name, self._workload)
            try:
                self._run(name, client)
            except FailedAssertionError as error:
                repetition.note_failure(get_evaluation(error.__cause__ or error))
                self._hidden_failure = self._hidden_failure or repetition.hidden_failure
                return False
        return True

    def await_all(self, client: Client, start: float) -> None:
        """Repeat each method with `@eventually` until it returns. Their time limits count from `start`."""
        if self._calls is None:
            self._calls = max(self._acts, self._progress.successes)
        for name in sorted(self._limits, key=self._get_limit):
            self._await(name, client, start)

    def _await(self, name: str, client: Client, start: float) -> None:
        """Only an attempt that began after the time limit shows a violation, or passes on its error."""
        expected_errors: tuple[type[BaseException], ...] = (NoEffect, *client.session.errors)
        limit, pause = self._get_limit(name), _FIRST_PAUSE_SECONDS
        repetition = self._repetitions.setdefault(name, Repetition(name, self._workload))
        values: list[tuple[float, list[str]]] = []
        duration = max(0, start - self._first_act_time)
        deadline = BacklogDeadline(limit, self._calls or 0, duration, self.backoff)
        while not self.is_closed:
            began, earlier_steps = monotonic(), self._progress.successes + repetition.passes.total()
            try:
                result = self._run(name, client)
            except FailedAssertionError as error:
                evaluation = get_evaluation(error.__cause__ or error)
                repetition.note_failure(evaluation)
                values.append((monotonic() - start, evaluation.lines if evaluation else []))
                steps = self._progress.successes + repetition.passes.total() - earlier_steps
                deadline.note_failure(monotonic() - start, _collect_values(error.__cause__ or error), steps)
                if began >= start + min(deadline.time, deadline.give_up_time):
                    is_early = began < start + deadline.time
                    if doubt := _STILL_ADVANCING if is_early else repetition.explain_failure():
                        raise InconclusiveAssertionError.from_failure(error.args, doubt) from error
                    option = "`within`" if self._limits[name] else format_option("recovery_timeout")
                    remark = f"it was still false after {limit:g} s without faults"
                    if extension := round(deadline.time - limit):
                        remark += f", and {extension:,} s more for the run's load"
                    raise FailedAssertionError(
                        *error.args,
                        f"{remark}; to wait longer, raise {option}",
                        *_describe_last_change(values),
                        "repeating it is assumed to change no data",
                    ) from error
            except expected_errors as error:
                repetition.has_failed_request = True
                if began >= start + deadline.time or isinstance(error, NotLeader):
                    raise
                client.handle_error(error)
            else:
                if result is not None:
                    raise WorkloadError(
                        f"`{name}` returned {type(result).__name__}, which is not checked: write a plain "
                        "method that states its condition with `assert`"
                    )
                if deadline.longest_stall:
                    self._stalls[name] = max(deadline.longest_stall, self._stalls.get(name, 0))
                return
            is_late = began >= start + limit
            self.late_attempts += is_late
            sleep(max(0.001, min(pause, start + (deadline.time if is_late else limit) - monotonic())))
            pause = min(2 * pause, limit if is_late else _MAX_PAUSE_SHARE * limit)
        raise NoEffect("the run has ended")

    def note_evaluation(self, statement: Statement, holds: bool) -> None:
        stack = [frame for frame, _ in walk_stack(sys._getframe())]
        callers = list(takewhile(lambda frame: frame.f_code is not WorkloadAssertions._run.__code__, stack))
        if any(map(_is_of_system, callers)):
            return
        # Another thread may be preparing data, or belong to another run.
        if statement in self._counts and len(callers) < len(stack):
            self._counts[statement].value += 1
        if holds:
            for repetition in (*self._repetitions.values(), *self._early_repetitions.values()):
                repetition.passes[statement] += 1
        else:
            self._count_caught(statement, 1)

    def _count_caught(self, statement: Statement, change: int) -> None:
        with self._caught_lock:
            self._caught.setdefault(statement, c_int64()).value += change


def _is_of_system(frame: FrameType) -> bool:
    return frame.f_code is Client.run.__code__ or isinstance(frame.f_locals.get("self"), Session | System)


def _is_of_test_library(frame: FrameType) -> bool:
    module = str(frame.f_globals.get("__name__"))
    return module == Evaluation.__module__ or module.partition(".")[0] in ("unittest", "_pytest")


def _list_failure_classes() -> tuple[type[BaseException], ...]:
    pytest = sys.modules.get("pytest")
    return (AssertionError, pytest.fail.Exception) if pytest else (AssertionError,)


def _names_memory(method: object) -> bool:
    code = getattr(method, "__code__", None)
    return code is not None and any("memory" in inner.co_names for inner in nested_codes(code))


def _comes_from_system(error: BaseException) -> bool:
    return any(_is_of_system(frame) for frame, _ in walk_tb(error.__traceback__))


def _describe_failure(error: BaseException, frame: FrameType, line: int) -> Iterator[str]:
    evaluation = get_evaluation(error)
    subject = evaluation.statement.subject if evaluation else "an assertion"
    yield f"{subject} failed in {frame.f_code.co_name}"
    yield from (shorten(text, 400) for text in str(error).splitlines()[:_MESSAGE_LINES])
    yield from evaluation.lines if evaluation else ()
    yield f"at {Path(frame.f_code.co_filename).name}, line {line}"


def _collect_values(error: BaseException) -> dict[str, object]:
    """Return a failed assertion's operands, and the local variables. A local number may be unrelated."""
    *_, (frame, _) = walk_tb(error.__traceback__)
    operands = evaluation.operands if (evaluation := get_evaluation(error)) else {}
    variables = frame.f_locals.items()
    return {name: value for name, value in variables if not (operands and isinstance(value, int))} | operands


def _describe_last_change(attempts: list[tuple[float, list[str]]]) -> Iterator[str]:
    """Show whether the system was still making progress. An attempt has its time and its operands' values."""
    _, last = attempts[-1]
    for seconds, lines in reversed(attempts):
        if earlier := [line for line in lines if line not in last]:
            yield f"its values last changed after {seconds:.1f} s, from {'; '.join(earlier)}"
            return
