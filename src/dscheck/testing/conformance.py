"""Model-based testing: checks step by step that an implementation conforms to a model."""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import closing, contextmanager
from functools import partial
from inspect import isawaitable, iscoroutinefunction, signature
from traceback import format_exception_only
from typing import Any, Final

from hypothesis import Phase, given, settings
from hypothesis import strategies as st
from hypothesis.errors import Flaky

from dscheck.checker.notation.model import Model
from dscheck.checker.notation.values import format_value
from dscheck.common.account import Account, Doubt, Exercise, check_strictness
from dscheck.common.errors import DscheckError
from dscheck.common.formatting import plural
from dscheck.testing.model_runs import EnabledStep, ModelWalker
from dscheck.testing.vacuity import require_nonvacuous

_FAULTS: Final = ("crash", "restart", "lose", "duplicate", "partition", "heal")


def conforms(
    model: Model | type[Model],
    adapter: Callable[[], Any],
    *,
    steps: int = 20,
    allow_vacuous: bool = False,
    strict: bool = False,
) -> None:
    """Drive an implementation through random runs of a model, and compare the two after each step.

        class MyLock:
            def __init__(self):
                self.lock = Lock()

            def acquire(self, client):
                self.lock.acquire(client)

            def state(self):
                return {"holder": self.lock.owner}

        def test_my_lock():
            conforms(LockModel, MyLock)

    Each run uses a new adapter, which has these methods:

    * One for each action and message handler of the model. It gets the same arguments, with nodes as their
      names, followed by the values that `choose` returned.
    * `state()`, which returns some of the model's variables, named as in traces.
    * Optionally, one for each fault to inject, such as `crash(node)`.
    * Optionally `allows(step, *args)`, which is called for every action before each step. It returns whether
      the implementation would accept the action, or None if that is unknown.
    * Optionally `close()`, which is called at the end of the run.

    The methods and `adapter` may be `async def`; each run then has its own event loop.

    Args:
        model: A model instance, or a model class to use with its default parameters.
        adapter: The adapter's class, or a function that returns an adapter.
        steps: The maximum number of steps in a run.
        allow_vacuous: Pass even if no step was taken, or nothing was compared after a step.
        strict: The opposite: fail also if the account has a warning, or leaves something out.

    Raises:
        AssertionError: If they differ. The message shows the shortest such run that was found.
        DscheckError: If the adapter lacks a method, or returns a variable that the model does not have, or if
            nothing was tested.
    """
    check_strictness(strict=strict, allow_vacuous=allow_vacuous)
    model = model if isinstance(model, Model) else model()
    name = getattr(adapter, "__name__", type(adapter).__name__)
    with _open_adapter(adapter) as sample:
        _validate_adapter(model, sample, name)
        walker = ModelWalker(model, [fault for fault in _FAULTS if hasattr(sample, fault)])

    counts: Counter[str] = Counter()
    compare = partial(_compare_walk, walker, adapter, name, counts)
    shortest = shorter = _search_mismatch(walker, steps, compare)
    while shorter is not None:
        shortest = _shrink(walker, shorter, compare)
        shorter = _search_mismatch(walker, len(shortest.walk) - 2, compare)
    if shortest is not None:
        count = plural(len(shortest.walk) - 1, "step")
        run = walker.build_run(shortest.walk)
        raise AssertionError(f"{name} differs from {model} after {count}\n\n{run}\n\n{shortest.details}")
    require_nonvacuous(name, _build_account(counts) + Account(allow_vacuous=allow_vacuous, strict=strict))


def _build_account(counts: Counter[str]) -> Account:
    doubt = Doubt("no step was taken", "no action of the model is enabled at the start, or steps is 0")
    if counts["step"]:
        doubt = Doubt("nothing was compared", "let state() return some of the model's variables")
    return Account(
        exercised=tuple(Exercise(unit, counts[unit]) for unit in ("run", "step", "comparison")),
        untested=() if counts["comparison"] else (doubt,),
    )


class _Mismatch(Exception):  # noqa: N818 - a test result, not an error
    """The implementation differs from the model at the end of a walk."""

    def __init__(self, walk: Sequence[EnabledStep], details: Iterable[str]) -> None:
        super().__init__()
        self.walk, self.details = walk, "\n".join(f"     {line}" for line in details)


_Action = tuple[str, tuple[Any, ...]]
_Compare = Callable[[Sequence[EnabledStep]], _Mismatch | None]


def _search_mismatch(walker: ModelWalker, steps: int, compare: _Compare) -> _Mismatch | None:
    """Search random walks of at most `steps` steps, and return the first mismatch, or None."""
    mismatches: list[_Mismatch] = []

    @settings(phases=[Phase.reuse, Phase.generate], deadline=None, report_multiple_bugs=False)
    @given(
        st.integers(0, walker.initial_state_count - 1), st.lists(st.integers(0, 2**16 - 1), max_size=steps)
    )
    def drive(start: int, numbers: list[int]) -> None:
        if mismatch := compare(walker.walk(start, numbers)):
            mismatches.append(mismatch)
            raise mismatch

    try:
        if steps >= 0:
            drive()
    except (_Mismatch, Flaky):  # an implementation may fail only intermittently
        if not mismatches:
            raise
    return mismatches[0] if mismatches else None


def _shrink(walker: ModelWalker, mismatch: _Mismatch, compare: _Compare) -> _Mismatch:
    """Remove steps for as long as some mismatch remains, although it may become a different one."""
    index = len(mismatch.walk) - 1
    while index > 0:
        shorter = compare(walker.remove_step(mismatch.walk, index))
        if shorter is not None and len(shorter.walk) < len(mismatch.walk):
            mismatch, index = shorter, len(shorter.walk)
        index -= 1
    return mismatch


def _compare_walk(
    walker: ModelWalker,
    adapter: Callable[[], Any],
    name: str,
    counts: Counter[str],
    walk: Sequence[EnabledStep],
) -> _Mismatch | None:
    """Drive a new adapter along a walk, and return the first mismatch, or None."""
    counts["run"] += 1
    with _open_adapter(adapter) as implementation:
        for number, (_, step, (*_, state)) in enumerate(walk, 1):
            try:
                if number > 1:
                    getattr(implementation, step.name)(*step.args)
            except Exception as raised:
                error = "".join(format_exception_only(raised)).strip()
                return _Mismatch(walk[:number], [f"{name} does not allow the last step: {error}"])
            variables = implementation.state()
            if not isinstance(variables, Mapping):
                raise DscheckError(
                    f"{name}.state() returned {variables!r}: return a dict with some of the model's variables"
                )
            allowed = walker.map_enabled_actions(state)
            answers = _query_allows(allowed, implementation)
            if number > 1:
                counts.update(step=1, comparison=len(variables) + len(answers))
            lines = list(_compare_variables(step.state, variables, name))
            lines = lines or list(_compare_enabled_actions(allowed, answers, name))
            if lines:
                return _Mismatch(walk[:number], lines)
    return None


def _compare_variables(expected: Mapping[str, Any], actual: Mapping[str, Any], name: str) -> Iterator[str]:
    """Yield a line for each variable whose value differs from the model's."""
    for variable, value in actual.items():
        if variable not in expected:
            raise DscheckError(
                f"{name}.state() returned {variable!r}, but the model has no such variable; it has "
                f"{', '.join(expected)}"
            )
        if value != expected[variable]:
            yield (
                f"{variable} = {format_value(value)} in {name}, "
                f"but {format_value(expected[variable])} in the model"
            )


def _query_allows(actions: Iterable[_Action], implementation: Any) -> dict[_Action, bool]:
    """Return the results of the adapter's `allows`, where it has one."""
    if not hasattr(implementation, "allows"):
        return {}
    answers = {(action, args): implementation.allows(action, *args) for action, args in actions}
    return {action: bool(answer) for action, answer in answers.items() if answer is not None}


def _compare_enabled_actions(
    allowed: Mapping[_Action, bool], answers: Mapping[_Action, bool], name: str
) -> Iterator[str]:
    """Yield a line for each action on which the adapter's `allows` and the model disagree."""
    for (action, args), answer in answers.items():
        if answer != allowed[action, args]:
            allowing, rejecting = (name, "the model") if answer else ("the model", name)
            yield f"{allowing} allows {action}({', '.join(map(str, args))}) now, but {rejecting} does not"


class _BlockingAdapter:
    """An adapter whose methods return only when their work is done, even if they are asynchronous."""

    def __init__(self, create: Callable[[], Any], runner: asyncio.Runner) -> None:
        self._runner = runner
        members = (getattr(create, name, None) for name in dir(create))
        self._is_async = iscoroutinefunction(create) or any(map(iscoroutinefunction, members))
        """If so, plain methods run in the event loop too, because they may use it."""
        self._adapter = self._call(create)

    def __getattr__(self, name: str) -> Any:
        member = getattr(self._adapter, name)
        return partial(self._call, member) if callable(member) else member

    def _call(self, function: Callable[..., Any], *args: Any) -> Any:
        async def finish(start: Callable[[], Any]) -> Any:
            return await result if isawaitable(result := start()) else result

        start: Callable[[], Any] = partial(function, *args)
        if not self._is_async:
            if not isawaitable(value := start()):
                return value
            self._is_async, start = True, lambda: value
        if asyncio._get_running_loop():
            raise DscheckError(
                "conforms runs its own event loop for an async adapter: call it from a plain `def`"
            )
        return self._runner.run(finish(start))


@contextmanager
def _open_adapter(adapter: Callable[[], Any]) -> Iterator[Any]:
    """Yield a new adapter, and close it afterwards if it has a `close` method."""
    with closing(asyncio.Runner(loop_factory=asyncio.new_event_loop)) as runner:  # it starts on first use
        instance = _BlockingAdapter(adapter, runner)
        try:
            yield instance
        finally:
            getattr(instance, "close", lambda: None)()


def _validate_adapter(model: Model, adapter: Any, name: str) -> None:
    """Raise DscheckError if the adapter lacks a required method."""
    for kind in ("action", "receive"):
        for declared in model.declared(kind):
            if not callable(getattr(adapter, declared.name, None)):
                _, *parameters = signature(declared.function).parameters
                raise DscheckError(
                    f"{name} has no method for {declared}: write "
                    f"`def {declared.name}({', '.join(['self', *parameters])})`, "
                    "which performs that step in the "
                    "implementation, or does nothing if the step has no counterpart"
                )
    if not callable(getattr(adapter, "state", None)):
        variables = ", ".join(map(repr, ModelWalker(model).walk(0, [])[0].step.state))
        raise DscheckError(
            f"{name} has no method `state`: define it to return a dict with some of the variables {variables}"
        )
