"""Performs a model's steps in an implementation through an adapter that is a Python object.

    the model's step or query        the call
    acquire(c1)                      adapter.acquire("c1")
    its variables                    adapter.state()
    is acquire(c2) enabled?          adapter.allows("acquire", "c2")

Each run has a new adapter. Its arguments are plain Python data, with each node replaced by its name.
"""

import asyncio
from collections import deque
from collections.abc import Callable, Iterator, Mapping
from contextlib import closing, contextmanager, nullcontext, suppress
from functools import partial
from inspect import Parameter, getattr_static, isawaitable, iscoroutinefunction
from traceback import format_exception_only
from typing import Any, Final

from dscheck.checker.notation.codec import unpack
from dscheck.checker.notation.items import Items
from dscheck.checker.notation.marks import Declared
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.values import format_value
from dscheck.checker.traces.itf_values import list_fields
from dscheck.common.annotations import read_signature
from dscheck.common.errors import DscheckError
from dscheck.common.formatting import join_with_and
from dscheck.common.new_builtins import FrozenDict
from dscheck.testing.model_based.call_timer import CallTimer
from dscheck.testing.model_based.driver import DIFFERS, Driver, DriverError
from dscheck.testing.model_based.walker import FAULTS, Call, Guard, ModelWalker, StateKey, to_plain

_ALLOWS: Final[dict[Guard | None, str]] = {
    "action": "allows",
    "receive": "allows_message",
    "choice": "allows_choice",
}
_INITIAL: Final = "initial"


class PythonDriver(Driver):
    def __init__(self, model: Model, create: Callable[..., Any], timer: CallTimer) -> None:
        """`create` makes an adapter; usually it is a class. Raises DscheckError if a method is missing."""
        self._timer = timer
        self.name = getattr(create, "__name__", type(create).__name__)
        self.state_call = f"{self.name}.state()"
        self._create, self._needs_initial = create, _needs_initial(create)
        self._adapter: Any = None
        # No faults at first. Below, those for which the adapter has a method, such as `crash`, are added.
        self.walker = ModelWalker(model, ())
        with self.open_run(self.walker.initial[0]):  # an adapter is needed to see which methods it has
            self._validate(model)
            self.guards = [guard for guard, method in _ALLOWS.items() if guard and self._has_hook(method)]
            if faults := [fault for fault in FAULTS if hasattr(self._adapter, fault)]:
                self.walker = ModelWalker(model, faults)

    def _has_hook(self, name: str) -> bool:
        """Return whether the adapter has this `allows` method.

        An adapter may have a `__getattr__` that accepts any name. So `allows_message` and `allows_choice`
        count only if they are really defined.

        Nor do those two count if the model has a step of the same name, because the method then performs that
        step.
        """
        if name == "allows":
            return hasattr(self._adapter, name)
        return (
            name not in self.walker.methods and getattr_static(self._adapter._wrapped, name, None) is not None
        )

    def _validate(self, model: Model) -> None:
        missing = [
            declared
            for declared in (*model.declared("action"), *model.declared("receive"))
            if not callable(getattr(self._adapter, declared.name, None))
        ]
        if missing:
            first, *others = dict.fromkeys(map(_format_definition, missing))
            raise DscheckError(
                f"{self.name} has no method for {missing[0]}: write {first}, which performs that step "
                "in the implementation, or does nothing if the step has no counterpart"
                + (f". It also needs {join_with_and(others)}" if others else "")
            )
        if not callable(getattr(self._adapter, "state", None)):
            variables = ", ".join(map(repr, self.walker.decode_variables(self.walker.initial[0])))
            raise DscheckError(
                f"{self.name} has no method `state`: define it to return a dict with some of the variables "
                f"{variables}"
            )

    @contextmanager
    def open_run(self, start: StateKey) -> Iterator[None]:
        keywords = {_INITIAL: to_plain(self.walker.decode_variables(start))} if self._needs_initial else {}
        with closing(asyncio.Runner(loop_factory=asyncio.new_event_loop)) as runner:  # it starts on first use
            self._adapter = _BlockingAdapter(self._create, keywords, runner, self._timer)
            try:
                yield
            finally:
                # An adapter's `close` normally cleans up. But if the model has a step named `close`, the
                # method performs that step, and may raise because the step is not enabled in this state.
                with suppress(Exception) if "close" in self.walker.methods else nullcontext():
                    getattr(self._adapter, "close", lambda: None)()

    def step(self, call: Call) -> None:
        try:
            getattr(self._adapter, call.name)(*call.plain_args)
        except DriverError:
            raise
        except (Exception, SystemExit) as raised:
            error = "".join(format_exception_only(raised)).strip()
            raise DriverError(DIFFERS, f"{self.name} does not allow the last step: {error}") from raised

    def read_state(self) -> Mapping[str, Any]:
        variables = self._adapter.state()
        if not isinstance(variables, Mapping):
            raise DscheckError(
                f"{self.state_call} returned {variables!r}: return a dict with some of the model's variables"
            )
        return variables

    def allows(self, call: Call) -> bool | None:
        method = getattr(self._adapter, _ALLOWS[call.guard])
        args = call.plain_args  # the arguments, and then the values of `choose`
        if call.guard != "choice":
            args = args[: len(call.args)]
        answer = method(call.name, *args)
        return None if answer is None else bool(answer)

    def matches(self, expected: Any, actual: Any) -> bool:
        """`to_plain` leaves the nodes inside a record. The second comparison covers those."""
        return bool(actual == to_plain(expected) or _name_nodes(actual) == _name_nodes(expected))

    def format(self, value: Any) -> str:
        return format_value(to_plain(value))


def _format_definition(declared: Declared) -> str:
    _, *parameters = read_signature(declared.function).parameters
    return f"`def {declared.name}({', '.join(['self', *parameters])})`"


def _name_nodes(value: Any) -> Any:
    """Return a form of a value in which nodes equal their names, also in the fields of records."""
    value = unpack(value)
    if isinstance(value, Node):
        return value.name
    if type(value) is FrozenDict:  # it may be in a set
        return FrozenDict(map(_name_nodes, value.items()))
    if isinstance(value, dict):
        return {_name_nodes(key): _name_nodes(entry) for key, entry in value.items()}
    for classes, plain in ((tuple, tuple), (frozenset | set, frozenset), (list | deque | Items, list)):
        if isinstance(value, classes):
            return plain(map(_name_nodes, value))
    fields = list_fields(value)
    return value if fields is None else (type(value), *map(_name_nodes, fields.values()))


def _needs_initial(create: Callable[..., Any]) -> bool:
    """Return whether the adapter requires a parameter `initial`. An optional one may mean something else."""
    try:
        parameter = read_signature(create).parameters.get(_INITIAL)
    except TypeError, ValueError:
        return False
    is_named = parameter and parameter.kind in (Parameter.POSITIONAL_OR_KEYWORD, Parameter.KEYWORD_ONLY)
    return bool(parameter and is_named and parameter.default is Parameter.empty)


class _BlockingAdapter:
    """An adapter whose methods return only when their work is done, even if they are asynchronous."""

    def __init__(
        self,
        create: Callable[..., Any],
        keywords: Mapping[str, Any],
        runner: asyncio.Runner,
        timer: CallTimer,
    ) -> None:
        self._runner, self._timer = runner, timer
        members = (getattr(create, name, None) for name in dir(create))
        self._is_async = iscoroutinefunction(create) or any(map(iscoroutinefunction, members))
        """If so, plain methods run in the event loop too, because they may use it."""
        self._wrapped = self._call(partial(create, **keywords))

    def __getattr__(self, name: str) -> Any:
        member = getattr(self._wrapped, name)
        return partial(self._call, member) if callable(member) else member

    def _call(self, function: Callable[..., Any], *args: Any) -> Any:
        with self._timer.limit_call():
            return self._wait_for(function, *args)

    def _wait_for(self, function: Callable[..., Any], *args: Any) -> Any:
        async def finish(start: Callable[[], Any]) -> Any:
            return await result if isawaitable(result := start()) else result

        start: Callable[[], Any] = partial(function, *args)
        if not self._is_async:
            if not isawaitable(value := start()):
                return value
            self._is_async, start = True, lambda: value  # a plain method has returned an awaitable
        if asyncio._get_running_loop():
            raise DscheckError(
                "conforms runs its own event loop for an async adapter: call it from a plain `def`"
            )
        return self._runner.run(finish(start))
