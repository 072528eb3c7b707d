"""The steps of a model that a reading may mean, with bounds and fault budgets off."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import fields
from functools import cached_property, partial
from inspect import signature
from typing import TYPE_CHECKING, Any, Final

from dscheck.checker.notation.messages import Message
from dscheck.checker.notation.nodes import Node
from dscheck.checker.rules import faults
from dscheck.checker.rules.instances import Instance, fixed_steps
from dscheck.common.spelling import suggest
from dscheck.trace_validation.execution import Context, Execution
from dscheck.trace_validation.matching import matches, quote
from dscheck.trace_validation.readings import LogError

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model
    from dscheck.trace_validation.facts import Variables
    from dscheck.trace_validation.network import Envelope

_BUDGETS: Final = {
    **{fault: fault for fault in ("crash", "restart", "lose", "duplicate", "partition")},
    "heal": "partition",
}
"""The budget that a model must declare for each fault."""
MESSAGE_FAULTS: Final = ("lose", "duplicate")
_LABEL: Final = re.compile(r"(\w++)(?:\s*+\(.*\)|(?:\s*+\(| ++\w++\().*->\s*+[^\s>]++| ++\w++\(.*\))\s*+")
"""A name with arguments, a message, or both."""
_MAX_CACHED: Final = 10_000


def get_step_name(action: str) -> str:
    """Return the name in a step as traces print it. Any other text is returned as it is."""
    match = None if action.isidentifier() else _LABEL.fullmatch(action)
    return match[1] if match else action


def list_step_names(model: Model) -> list[str]:
    """Return the names of a model's actions, handlers and declared faults."""
    declared = [method.name for kind in ("action", "receive") for method in model.declared(kind)]
    return [*declared, *(fault for fault, budget in _BUDGETS.items() if budget in model.layout.budgets)]


def describe_unknown_step(model: Model, name: str) -> str:
    if name in _BUDGETS:
        return f'{model} has no fault {name}; declare it with budget("{_BUDGETS[name]}", 0)'
    return f"{model} has no step {quote(name)}. {suggest(name, list_step_names(model))}"


def fits_label(label: str, text: str) -> bool:
    """Return whether a text is a step's label, or the label without its message or arguments."""
    text, label = "".join(text.split()).replace('"', "'"), "".join(label.split()).replace('"', "'")
    if not label.startswith(text):
        return False
    rest = label[len(text) :]
    return (
        not rest
        or text.endswith(")")
        or rest.startswith("(")
        or (text in MESSAGE_FAULTS and rest[0].isupper())
    )


def get_actor(step: Instance) -> Node | None:
    """Return the node that takes a step."""
    for argument in step.args:
        if isinstance(argument, Node):
            return argument
    return step.args[0].dst if step.name == "duplicate" and step.kind == "fault" else None


class Steps:
    """Finds steps by name, arguments and message."""

    def __init__(self, context: Context, variables: Variables) -> None:
        self._model, self._network, self._variables = context.model, context.network, variables
        self.names = list_step_names(self._model)
        self.handlers = {method.name: method for method in self._model.declared("receive")}
        self.fixed: dict[str, list[Instance]] = {}
        """The steps that need no particular message, by name."""
        for step in fixed_steps(self._model):
            if step.kind != "fault":
                self.fixed.setdefault(step.name, []).append(step)
        for step in self._list_faults():
            self.fixed.setdefault(step.name, []).append(step)
        self._selected: dict[tuple[Any, ...], list[Instance]] = {}
        self._patterns: dict[tuple[Any, ...], list[type[Message]]] = {}
        self.compared: set[tuple[type[Message], str]] = set()
        """The message fields that some pattern named."""

    def _list_faults(self) -> Iterator[Instance]:
        layout = self._model.layout

        def make(function: Callable[..., None], args: tuple[Any, ...], **bound: Any) -> Instance:
            perform = partial(self._perform_fault, _BUDGETS[function.__name__], partial(function, **bound))
            return Instance("fault", function.__name__, args, function, perform)

        for function in (faults.crash, faults.restart):
            if function.__name__ in layout.budgets:
                yield from (make(function, (node,), layout=layout, node=node) for node in layout.nodes)
        if layout.partition is not None:
            yield make(faults.partition, (), layout=layout, cut=layout.partition)
            yield Instance("fault", "heal", (), faults.heal, partial(faults.heal, cut=layout.partition))

    def _perform_fault(self, kind: str, fault: Callable[[Any], None], run: Any) -> None:
        """Run a fault. Its budget counts down to 0 as usual, but never runs out."""
        budget = self._model.layout.budgets[kind]
        run.set(budget, max(run.get(budget), 1))
        fault(run)

    def check_name(self, name: str) -> None:
        """Raise LogError unless the model has a step of this name."""
        if name not in self.names:
            raise LogError(describe_unknown_step(self._model, name))

    def list_parameters(self, name: str) -> list[str]:
        """Return the names of a step's parameters, without a handler's message."""
        if name in self.handlers:
            return list(signature(self.handlers[name].function).parameters)[1:2]
        if name not in self.fixed or not self.fixed[name][0].args:
            return []
        step = self.fixed[name][0]
        return ["node"] if step.kind == "fault" else list(signature(step.source).parameters)[1:]

    def select(self, name: str, args: Sequence[Any] | Mapping[str, Any], node: Node | None) -> list[Instance]:
        """Return the steps of this name with matching arguments, and of `node` if it is given."""
        is_simple = type(args) in (list, tuple) and all(
            type(arg) is str or isinstance(arg, Node) for arg in args
        )
        if is_simple and (selected := self._selected.get((name, node, *args))) is not None:
            return selected
        wanted = self.order_arguments(name, args)
        selected = self.fixed.get(name, [])
        for index, logged in enumerate(wanted):
            matching = [step for step in selected if matches(step.args[index], logged)]
            if not matching and selected and all(isinstance(step.args[index], Node) for step in selected):
                self._variables.get_node(logged)
            selected = matching
        if node is not None and not any(matches(node, logged) for logged in wanted if logged is not ...):
            if selected and not any(node in step.args or get_actor(step) is None for step in selected):
                raise LogError(f"the node is {node}, but it takes no part in {selected[0].label()}")
            selected = [step for step in selected if node in step.args or get_actor(step) is None]
            selected = [step for step in selected if get_actor(step) is node] or selected
        if is_simple and len(self._selected) < _MAX_CACHED:
            self._selected[name, node, *args] = selected
        return selected

    def order_arguments(self, name: str, args: Sequence[Any] | Mapping[str, Any]) -> Sequence[Any]:
        """Return the known arguments by position, with `...` for the others."""
        parameters = self.list_parameters(name)
        if isinstance(args, Mapping):
            for unknown in args.keys() - parameters:
                raise LogError(
                    f"{name} has no parameter {quote(unknown)}. {suggest(str(unknown), parameters)}"
                )
            return [args.get(parameter, ...) for parameter in parameters]
        if not isinstance(args, list | tuple):
            args = [args]
        if len(args) > len(parameters):
            raise LogError(f"{name}({', '.join(parameters)}) is given {len(args)} arguments")
        return args

    # -- messages

    @cached_property
    def message_classes(self) -> list[type[Message]]:
        """The classes that some handler receives."""
        return self._model._behaviour.list_received()

    def resolve_pattern(self, pattern: Mapping[str, Any]) -> list[type[Message]]:
        """Return the classes that a message pattern may mean. Raises LogError for unknown names."""
        if not isinstance(pattern, dict) or not isinstance(pattern.get("type", ""), (str, type)):
            raise LogError(
                f'{quote(pattern)} is not a message; write its type and fields: {{"type": "Vote", "term": 2}}'
            )
        signature_ = (pattern.get("type"), *pattern)
        if (classes := self._patterns.get(signature_)) is None:
            classes = self._patterns[signature_] = self._find_classes(pattern)
        for end in ("src", "dst"):
            if type(pattern.get(end)) in (str, int):
                self._variables.get_node(pattern[end])
        return classes

    def _find_classes(self, pattern: Mapping[str, Any]) -> list[type[Message]]:
        classes = self.message_classes
        names = {cls: {field.name for field in fields(cls)} for cls in classes}
        if "type" in pattern:
            classes = [
                cls for cls in classes if pattern["type"] in (cls, cls.__name__) or "type" in names[cls]
            ]
            if not classes:
                known = [cls.__name__ for cls in self.message_classes]
                typed = getattr(pattern["type"], "__name__", pattern["type"])
                raise LogError(f"{self._model} has no message {quote(typed)}. {suggest(typed, known)}")
        for path in pattern.keys() - {"type"}:
            name = path[4:-1] if path.startswith("len(") else path
            available = sorted({field for cls in classes for field in names[cls]})
            classes = [cls for cls in classes if name in names[cls] or hasattr(cls, name)]
            if not classes:
                raise LogError(f"the message has no field {quote(name)}. {suggest(name, available)}")
            self.compared.update((cls, name) for cls in classes)
        return classes

    def list_deliveries(
        self,
        state: Execution,
        name: str | None,
        classes: Sequence[type[Message]],
        pattern: Mapping[str, Any],
        *,
        is_exact: bool = False,
    ) -> Iterator[Instance]:
        """Yield the steps that receive, lose or duplicate a matching message; `name` None is any handler."""
        is_fault = name in MESSAGE_FAULTS and name not in self.handlers
        for envelope in self._network.find(classes, pattern):
            message = envelope.message
            for position in self._network.list_positions(state, envelope, is_exact=is_exact or is_fault):
                handler = self._model.handler(message)
                if name is not None and is_fault:
                    fault = partial(self._lose if name == "lose" else self._duplicate, envelope)
                    perform = partial(self._perform_fault, name, fault)
                    yield Instance("fault", name, (message,), handler.function, perform)
                elif name in (None, handler.name) and not handler.takes_several:
                    receive = partial(self._receive, envelope, position)
                    yield Instance("receive", handler.name, (message.dst, message), handler.function, receive)

    def _receive(self, envelope: Envelope, position: int | None, run: Any) -> None:
        message, layout = envelope.message, self._model.layout
        faults.require_up(run, layout, message.dst)
        faults.require(not faults.is_cut_off(run, layout, message))
        if position is not None:
            self._network.take(run, envelope, position)
        self._model.handler(message).perform(self._model, message.dst, message)

    def _duplicate(self, envelope: Envelope, run: Any) -> None:
        faults.spend(run, self._model.layout, "duplicate")
        self._receive(envelope, None, run)

    def _lose(self, envelope: Envelope, run: Any) -> None:
        faults.spend(run, self._model.layout, "lose")
        self._network.take(run, envelope, is_lost=True)
