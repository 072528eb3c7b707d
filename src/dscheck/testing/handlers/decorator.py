"""`@interleavings` and `concurrently`."""

from collections.abc import Awaitable, Callable, Iterable, Sequence
from functools import partial, wraps
from types import ModuleType
from typing import Any

from dscheck.common.errors import DscheckError
from dscheck.testing.concurrency.acceptance import parse_acceptance
from dscheck.testing.handlers.databases.base import Database
from dscheck.testing.handlers.execution.run import Run
from dscheck.testing.handlers.options import InterleavingOptions, parse_replay
from dscheck.testing.handlers.report import InterleavingFailed
from dscheck.testing.handlers.search import search_interleavings
from dscheck.testing.summaries import report_summary


def interleavings(
    *databases: Database,
    crash: bool = False,
    lose_replies: bool = False,
    cancel: bool = False,
    compare: bool = True,
    ignore: Sequence[str] = (),
    accept: str | Iterable[str] = (),
    trace: Sequence[str | ModuleType] = (),
    schedules: int | None = None,
    preemptions: int | None = None,
    replay: str = "",
    allow_vacuous: bool = False,
    strict: bool = False,
) -> Callable[[Callable[..., Any]], Callable[..., None]]:
    """Run a test once for each interleaving of the handlers that it passes to `concurrently`.

    The test fails on an assertion, on an exception, on a hang, or if the results and the final data match no
    serial order of the handlers. The calls of mocks and Django's mails are compared too. The test may
    be `async def`, and may take fixtures, which are set up only once.

    Args:
        *databases: Handlers switch at their requests to these, and each run starts from the same data.
            Without any, threads switch between instructions, and tasks where they wait.
        crash: Let one handler crash before or after any request, and call it again.
        lose_replies: Let one request take effect but fail with a connection error. If the handler raises, it
            is called again.
        cancel: Without a database, let one async handler be cancelled wherever it waits.
        compare: Whether to compare with the serial orders.
        ignore: The tables, `table.column`s, Redis keys and mocks not to compare. `*` matches any text.
        accept: The outcomes and the names of the doubts that do not fail the test, as its report prints them.
        trace: Without a database, the modules of the standard library in which threads may switch too.
        schedules: The most schedules to run. The default is 300, or 2,000 without a database, and up to 20
            times as many if those with one preemption need it.
        preemptions: Run all schedules with up to this many preemptions, and no others.
        replay: A schedule from a report, to run before the others.
        allow_vacuous: Accept all doubts, such as that the handlers never overlapped.
        strict: Also fail if the schedules are a sample, or a value or an entry of an option is left out.

    Raises:
        TypeError: If an option is invalid.
        AssertionError: From the test, if a schedule fails.
        DscheckError: From the test, if it cannot be run, or has a doubt that is not accepted.
    """
    __tracebackhide__ = True
    options = InterleavingOptions(
        databases=databases,
        crash=crash,
        lose_replies=lose_replies,
        cancel=cancel,
        compare=compare,
        ignore=ignore,
        accept=parse_acceptance(accept),
        trace=trace,
        schedules=schedules,
        preemptions=preemptions,
        replay=parse_replay(replay) if replay else None,
        allow_vacuous=allow_vacuous,
        strict=strict,
    )

    def decorate(test: Callable[..., Any]) -> Callable[..., None]:
        @wraps(test)
        def run(*args: Any, **fixtures: Any) -> None:
            __tracebackhide__ = True
            try:
                report_summary(search_interleavings(partial(test, *args, **fixtures), options))
            except (InterleavingFailed, DscheckError) as failure:
                raise failure.with_traceback(None) from None

        return run

    return decorate


def concurrently(*handlers: Callable[[], object] | Awaitable[object], return_exceptions: bool = False) -> Any:
    """In a test with `@interleavings`, run handlers concurrently, and return the list of their results.

    In an `async def` test, write `await concurrently(...)`.

    Args:
        *handlers: Functions, which each get a thread, or coroutine functions, which become tasks of one event
            loop. They take no arguments, so use `lambda` or `functools.partial`. The result of one that
            `cancel=True` has cancelled is its `CancelledError`.
        return_exceptions: Return a handler's exception as its result. By default, the first is raised once
            all handlers have ended.
    """
    __tracebackhide__ = True
    if Run.current is None:
        raise DscheckError("concurrently() needs a schedule: decorate the test with @interleavings(...)")
    return Run.current.run_group(handlers, return_exceptions=return_exceptions)
