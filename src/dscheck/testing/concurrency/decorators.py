"""Decorators that turn a test that returns an object into a concurrency test of that object."""

from collections.abc import Callable, Sequence
from functools import partial
from typing import Unpack

from dscheck.testing.concurrency.checking.linearization import Criterion
from dscheck.testing.concurrency.objects.operations import MethodCall, ProgramWithSetup
from dscheck.testing.concurrency.options import Options
from dscheck.testing.concurrency.trials import EXAMPLES_ATTRIBUTE, Test, build_test


def example(*clients: Sequence[MethodCall], setup: Sequence[MethodCall] = ()) -> Callable[[Test], Test]:
    """Return a decorator that adds a fixed program, which runs before the generated ones.

    A *program* is a list of calls for each client. The clients make their calls concurrently.

    Args:
        *clients: The calls of each client. A call is a method name and its arguments, such as `("put", "a",
            1)`.
        setup: Calls that are made before the clients start. `("time passes", 60)` moves the clock by 60 s.
    """

    def add_example(test: Test) -> Test:
        vars(test)[EXAMPLES_ATTRIBUTE] = [
            ProgramWithSetup(clients, setup),
            *vars(test).get(EXAMPLES_ATTRIBUTE, []),
        ]
        return test

    return add_example


def linearizable(test: Test | None = None, /, **options: Unpack[Options]) -> Test:
    """Test that an object is linearizable: each call appears to take effect at one instant during the call.

        @linearizable
        def test_cache() -> Cache:
            return Cache()

    Pairs of calls, and then generated programs, run under many interleavings. The results are compared with
    those of running the same calls sequentially. Clients are threads for plain methods, and asyncio tasks for
    `async def` ones or if the test is `async def`. A pass prints what was checked and left out.

    Args:
        test: A function that returns a new object to test. It may take pytest fixtures.
        **options: See `Options`.

    Returns:
        The test function, or a decorator if `test` is omitted.

    Raises:
        TypeError: If an option is unknown.
        CheckFailed: From the test, if it finds a violation. This is an AssertionError.
        DscheckError: From the test, if the object cannot be tested, or a doubt is not accepted.
    """
    return _decorate(Criterion.LINEARIZABLE, test, options)


def sequentially_consistent(test: Test | None = None, /, **options: Unpack[Options]) -> Test:
    """Test that an object is sequentially consistent: some order of all calls keeps each client's order.

    Unlike `linearizable`, this lets a client see the effects of other clients late. The arguments, result and
    errors are the same.
    """
    return _decorate(Criterion.SEQUENTIALLY_CONSISTENT, test, options)


def serializable(test: Test | None = None, /, **options: Unpack[Options]) -> Test:
    """Test that an object whose methods are transactions is serializable: the calls fit some order.

    Unlike `linearizable`, this accepts any order. The arguments, result and errors are the same.
    """
    return _decorate(Criterion.SERIALIZABLE, test, options)


def _decorate(criterion: Criterion, test: Test | None, options: Options) -> Test:
    return (
        partial(build_test, criterion, options=options)
        if test is None
        else build_test(criterion, test, options)
    )
