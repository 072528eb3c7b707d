"""Model-based testing: checks step by step that an implementation conforms to a model."""

import os
from collections.abc import Callable, Iterable
from dataclasses import replace
from types import SimpleNamespace
from typing import Any

from hypothesis import Phase, given, settings
from hypothesis import strategies as st
from hypothesis.errors import Flaky

from dscheck.checker.notation.model import Model
from dscheck.checker.rules.audits.surroundings import run_precisely
from dscheck.checker.search.invocation import quote_word
from dscheck.common.account import Account, check_strictness, parse_accepted
from dscheck.common.errors import DscheckError
from dscheck.common.options import require_positive
from dscheck.common.outcome import CheckFailed
from dscheck.common.verdict import Verdict
from dscheck.testing.model_based.call_timer import time_calls
from dscheck.testing.model_based.check import Compare, check_conformance
from dscheck.testing.model_based.cover import DEFAULT_LENGTH, CoverKind, CoverOptions
from dscheck.testing.model_based.driver import DriverError, Mismatch
from dscheck.testing.model_based.python_driver import PythonDriver
from dscheck.testing.model_based.result import Conformance
from dscheck.testing.model_based.walker import ModelWalker
from dscheck.testing.summaries import report_summary, require_nonvacuous


def conforms(
    model: Model | type[Model],
    adapter: Callable[..., Any],
    *,
    steps: int | None = None,
    cover: CoverKind = "transitions",
    budget: int | None = None,
    timeout: float | None = 30,
    accept: str | Iterable[str] = (),
    allow_vacuous: bool = False,
    strict: bool = False,
) -> None:
    """Drive an implementation through runs of a model, and compare the two after each step.

        class MyLock:
            def __init__(self):
                self.lock = Lock()

            def acquire(self, client):
                self.lock.acquire(client)

            def state(self):
                return {"holder": self.lock.owner}

        def test_my_lock():
            conforms(LockModel, MyLock)

    First come runs that cover the model: every action that it can reach, every path through the code of its
    methods, and, as far as the budget goes, every transition (a step from a particular state). Random runs
    follow. A pass prints what was covered.

    Each run uses a new adapter, which has these methods:

    * One for each action and message handler of the model. It gets the same arguments, with nodes as their
      names, followed by the values that `choose` returned.
    * `state()`, which returns some of the model's variables, named as in traces. Under "network::sent" it may
      list the messages that the last step sent.
    * Optionally, one for each fault to inject, such as `crash(node)`.
    * Optionally `allows(step, *args)`, which is called for every action before each step. It returns whether
      the implementation would accept the action, or None if that is unknown.
    * Optionally `allows_message(step, node, message)`, the same for each message that could arrive.
    * Optionally `allows_choice(step, *args)`, the same for choices that the model refuses in an enabled step.
      `args` ends with the values that were chosen up to the refusal.
    * Optionally `close()`, which is called at the end of the run.

    The methods and `adapter` may be `async def`; each run then has its own event loop. If `adapter` has a
    required parameter `initial`, that gets the variables of the run's initial state.

    Args:
        model: A model instance, or a model class to use with its default parameters.
        adapter: The adapter's class, or a function that returns an adapter.
        steps: The maximum number of steps in a run, unless it needs more to reach an action. By default,
            covering runs have no limit, and random runs have 20 steps.
        cover: What to cover: "actions", "paths" or "transitions". Each includes those before it.
        budget: The steps of all covering runs together. By default it is `steps` times Hypothesis's
            `max_examples`, so 2,000, and ten times as much if that is likely to complete the cover.
        timeout: The seconds that one call of the adapter may take; None for no limit.
        accept: The names of the doubts despite which the test passes, as its error gives them.
        allow_vacuous: Accept all doubts, even that no step was taken.
        strict: Fail also if a transition was not taken, or a variable was compared only sometimes.

    Raises:
        AssertionError: If the implementation differs from the model. The message shows the shortest failing
            run that was found.
        DscheckError: If the adapter lacks a method, or returns a variable that the model does not have, or if
            there is a doubt, such as an action or a path that no run took.
    """
    __tracebackhide__ = True  # pytest would print this function's source with every failure
    check_strictness(strict=strict, allow_vacuous=allow_vacuous)
    require_positive(SimpleNamespace(timeout=timeout), "timeout")
    length = DEFAULT_LENGTH if steps is None else max(0, steps)
    options = CoverOptions(
        kind=cover,
        budget=max(1, length * settings().max_examples) if budget is None else budget,
        is_budget_firm=budget is not None,
        length=None if steps is None else length,
        depth_option="steps",
        depth=None if length else 0,  # with `steps=0`, not even the runs to actions may take a step
    )
    strictness = Account(accepted=parse_accepted(accept), allow_vacuous=allow_vacuous, strict=strict)

    def check(instance: Model) -> tuple[str, Conformance]:
        with time_calls(timeout) as timer:
            driver = PythonDriver(instance, adapter, timer)
            return driver.name, check_conformance(
                driver.walker, driver, options, _search_mismatch, strictness
            )

    try:
        name, result = run_precisely(check, model if isinstance(model, Model) else model())
    except DriverError as error:  # before the first run
        raise DscheckError(f"the adapter hangs: {'; '.join(error.details)}") from None
    except SystemExit as raised:  # with status 0, it would end a script as if the test had passed
        raise DscheckError(f"the adapter raised {raised!r} outside a step, which ended the test") from raised
    if result.verdict is Verdict.VIOLATED:
        raise CheckFailed(replace(result, repeat=_find_test_command()))
    if result.account.untested:
        require_nonvacuous(name, result.account)
    if not result:
        raise DscheckError(str(result))
    report_summary(str(result))


def _find_test_command() -> str:
    """Return the command that runs only the current test of pytest; empty outside one."""
    test, _, _phase = os.environ.get("PYTEST_CURRENT_TEST", "").rpartition(" (")
    return test and f"pytest {quote_word(test)}"


class _MismatchFound(Exception):  # noqa: N818 - a test result, not an error
    """Ends Hypothesis's search."""


def _search_mismatch(walker: ModelWalker, steps: int, compare: Compare) -> Mismatch | None:
    """Search random walks of at most `steps` steps, and return the first mismatch, or None."""
    mismatches: list[Mismatch] = []

    @settings(phases=[Phase.reuse, Phase.generate], deadline=None, report_multiple_bugs=False)
    @given(st.integers(0, len(walker.initial) - 1), st.lists(st.integers(0, 2**16 - 1), max_size=steps))
    def drive(start: int, numbers: list[int]) -> None:
        if mismatch := compare(walker.walk(start, numbers)):
            mismatches.append(mismatch)
            raise _MismatchFound

    try:
        drive()
    except _MismatchFound, Flaky:  # an implementation may fail only intermittently
        if not mismatches:
            raise
    return mismatches[0] if mismatches else None
