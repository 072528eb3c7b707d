"""A model's actions, handlers and properties, with the ranges of their parameters.

The annotations of a marked method say how it is called. With the servers s1 and s2:

    @action
    def timeout(self, s: Server, again: bool)    is called with (s1, False), (s1, True), (s2, False), ...
    @receive
    def on_vote(self, s: Server, m: Vote)        is the handler of each Vote whose destination is a Server

`Model` creates its `Behaviour` after `setup`, when the nodes are known. Invalid annotations are reported
then.

The parameters of most kinds are quantified: they range over all values of their types. These kinds differ:

    receive     takes a node and a message; a batch handler takes a tuple of messages in one step
    view        may instead take one message, to abstract that
    refines     takes the abstract model as its first parameter
    MONITORED   have at most one parameter
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from inspect import Parameter, isfunction
from itertools import product
from typing import TYPE_CHECKING, Any, NamedTuple, get_args, get_origin

from dscheck._compat.translation import Translator
from dscheck.checker.notation.annotations import bind_type_variables, require_known, resolve
from dscheck.checker.notation.marks import Declared, declared_in
from dscheck.checker.notation.members import with_subclasses
from dscheck.checker.notation.messages import Message
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.properties import MONITORED
from dscheck.checker.notation.quantifiers import enumerate_range, is_plain_data, suggest_finite_type
from dscheck.checker.notation.views import VIEW
from dscheck.common.annotations import list_alternatives, read_signature, strip_arguments, unwrap
from dscheck.common.errors import ModelError
from dscheck.common.formatting import to_snake_case, with_article

if TYPE_CHECKING:
    from dscheck.checker.notation.layout import Layout
    from dscheck.checker.notation.model import Model


class ParameterRange(NamedTuple):
    name: str
    annotation: Any
    members: Sequence[Any] | None
    """None if they cannot be listed, as for `int`. Only `follow` can run such an action, from a log."""


class Behaviour:
    def __init__(self, model: type[Model], layout: Layout) -> None:
        self._model = model
        self._layout = layout
        self._declared = declared_in(model)
        self._ranges: dict[str, list[ParameterRange]] = {}
        self._handlers: dict[tuple[type[Message], type[Node]], Declared] = {}
        for index, declared in enumerate(self._declared):
            annotations = self._resolve_annotations(declared)
            if declared.kind == "receive":
                self._declared[index] = self._add_handler(declared, list(annotations.values()))
            elif declared.kind == VIEW and (messages := _find_message_classes(list(annotations.values()))):
                self._declared[index] = replace(declared, options={"messages": messages})
            else:
                self._ranges[declared.name] = [
                    self._parameter_range(declared, *item) for item in annotations.items()
                ]
                if declared.kind in MONITORED and len(annotations) > 1:
                    raise ModelError(
                        f"{declared}: a property about operations has at most one parameter, the object that "
                        "they operate on; combine several into one domain of tuples"
                    )
        if not self.declared("action") and not self.declared("receive"):
            raise ModelError(
                f"{model.__name__} has no actions, so it cannot take a step; "
                "write `@action` above a method such as `def timeout(self, s: Server) -> None`"
            )

    def declared(self, kind: str) -> list[Declared]:
        """Return the methods of one kind, inherited ones first."""
        return [declared for declared in self._declared if declared.kind == kind]

    def instances_of(self, declared: Declared) -> Iterator[tuple[Any, ...]]:
        """Yield every combination of a method's arguments, in an order that is the same in every process."""
        finite = []
        for name, annotation, members in self._ranges[declared.name]:
            if members is None:
                raise ModelError(f"{_describe_parameter(declared, name)}: {suggest_finite_type(annotation)}")
            finite.append(members)
        return product(*finite)

    def get_ranges(self, declared: Declared) -> list[ParameterRange]:
        return self._ranges[declared.name]

    def list_received(self, name: str | None = None) -> list[type[Message]]:
        """Return the message classes, with their subclasses, that one handler or any handler receives."""
        named = (message for (message, _), handler in self._handlers.items() if name in (None, handler.name))
        return with_subclasses(named)

    def make_translator(self) -> Translator:
        return Translator(self._model, self.list_received())

    def list_receivers(self, name: str) -> list[Node]:
        classes = tuple(node for (_, node), handler in self._handlers.items() if handler.name == name)
        return [node for node in self._layout.nodes if isinstance(node, classes)]

    def handler(self, message: Message) -> Declared:
        """Return the handler for the most specific message class and, among those, destination class."""
        if (declared := self._handlers.get((type(message), type(message.dst)))) is not None:
            return declared
        for message_class in type(message).__mro__:
            for node_class in type(message.dst).__mro__:
                if (declared := self._handlers.get((message_class, node_class))) is not None:
                    return declared
        raise ModelError(self._describe_missing_handler(message))

    def _describe_missing_handler(self, message: Message) -> str:
        name, node_class = type(message).__name__, type(message.dst).__name__
        receivers = sorted(
            {node.__name__ for accepted, node in self._handlers if isinstance(message, accepted)}
        )
        handler = f"on_{to_snake_case(name)}"
        advice = f"write `@receive` above `def {handler}(self, node: {node_class}, m: {name}) -> None`"
        if receivers:
            receiver_names = " or ".join(receivers)
            return (
                f"{message!r}: {message.dst} is {with_article(node_class)}, but {name} is for "
                f"{receiver_names}; send it there, or {advice}"
            )
        return f"{message!r}: no method of {self._model.__name__} receives {name}; {advice}"

    # -- annotations

    def _resolve_annotations(self, declared: Declared) -> dict[str, Any]:
        """Resolve the annotations of the parameters after `self`, except a refinement's abstract model."""
        parameters = list(read_signature(declared.function).parameters.values())[1:]
        if declared.kind == "refines":
            if not parameters:
                raise ModelError(
                    f"{declared}: the method assigns variables of the abstract model; "
                    f"write `def {declared.name}(self, spec: TheSpec)`"
                )
            del parameters[0]
        return {parameter.name: self._resolve_annotation(declared, parameter) for parameter in parameters}

    def _find_annotation(self, declared: Declared, parameter: Parameter) -> tuple[Any, type]:
        """Return a parameter's annotation, and the class in whose module its names are to be resolved.

        If a subclass overrides `timeout(self, s: Server)` with `timeout(self, node)`, `node` inherits the
        annotation at the same position in the nearest base class that has one.
        """
        index = list(read_signature(declared.function).parameters).index(parameter.name)
        for base in self._model.__mro__[self._model.__mro__.index(declared.owner) :]:
            method = vars(base).get(declared.name)
            parameters = list(read_signature(method).parameters.values()) if isfunction(method) else []
            if index < len(parameters) and parameters[index].annotation is not Parameter.empty:
                # After `safe = Base.safe` in a subclass, both classes have the same function. Its annotations
                # were written in Base's module, so the origin is the most basic class that has the function.
                origin = next(cls for cls in reversed(base.__mro__) if vars(cls).get(declared.name) is method)
                return parameters[index].annotation, origin
        return Parameter.empty, declared.owner

    def _resolve_annotation(self, declared: Declared, parameter: Parameter) -> Any:
        if parameter.default is not Parameter.empty or parameter.kind is not Parameter.POSITIONAL_OR_KEYWORD:
            raise ModelError(
                f"{declared}: the parameter `{parameter.name}` is quantified, so it cannot have a default or "
                f"a star; write `{parameter.name}: Server`"
            )
        annotation, owner = self._find_annotation(declared, parameter)
        if annotation is Parameter.empty:
            raise ModelError(
                f"{declared}: the parameter `{parameter.name}` has no annotation to give its range; "
                f"{self._suggest_annotation(declared, parameter.name)}"
            )
        context = _describe_parameter(declared, parameter.name)
        resolved = resolve(annotation, owner, context, self._model, vars(owner).get(declared.name))
        return bind_type_variables(resolved, owner, self._model, self._layout.domains)

    def _suggest_annotation(self, declared: Declared, name: str) -> str:
        *_, last = read_signature(declared.function).parameters
        if declared.kind == "receive" and name == last:
            return f"write the class of the messages that it receives, such as `{name}: Vote`"
        example = type(self._layout.nodes[0]).__name__ if self._layout.nodes else "Server"
        return f"write `{name}: {example}`, or another class of nodes, enum or domain"

    def _parameter_range(self, declared: Declared, name: str, annotation: Any) -> ParameterRange:
        context = _describe_parameter(declared, name)
        if _are_subclasses((_class_of(unwrap(annotation)),), Message):
            if declared.kind == VIEW:
                raise ModelError(f"{context} is a message, so it must be the only parameter of the view")
            raise ModelError(f"{context} is a message; write `@receive` instead of `@{declared.kind}`")
        members = annotation if isinstance(annotation, range) else enumerate_range(annotation, self._layout)
        # `follow` takes an action's arguments from a log, and need not list them. So their type need not be
        # finite, if a state can hold its values.
        if members is None and not (declared.kind == "action" and is_plain_data(annotation, self._layout)):
            require_known(annotation, context)
            raise ModelError(f"{context}: {suggest_finite_type(annotation)}")
        return ParameterRange(name, annotation, members)

    def _add_handler(self, declared: Declared, annotations: list[Any]) -> Declared:
        """Register a handler, and return it.

        A batch handler takes a tuple of messages. It is returned with its node and message classes as
        options.
        """
        is_batch = len(annotations) == 2 and _is_variadic_tuple(annotations[1])
        if is_batch:
            annotations[1] = get_args(unwrap(annotations[1]))[0]
        nodes, messages = map(_classes, annotations) if len(annotations) == 2 else ((), ())
        if not (_are_subclasses(nodes, Node) and _are_subclasses(messages, Message)):
            for annotation in annotations:
                require_known(annotation, str(declared))
            raise ModelError(
                f"{declared}: a handler has two parameters, the node that receives and the message; "
                f"write `def {declared.name}(self, s: Server, m: Vote) -> None`, or "
                "`votes: tuple[Vote, ...]` for a batch"
            )
        if is_batch:
            self._check_batches_allowed(declared)
            declared = replace(declared, options={**declared.options, "nodes": nodes, "messages": messages})
        for node, message in product(nodes, messages):
            other = self._handlers.setdefault((message, node), declared)
            if other is not declared:
                raise ModelError(
                    f"{declared} and {other} both receive {message.__name__} at {node.__name__}; "
                    "merge them into one handler, with `if` or choose(...) in it"
                )
        return declared

    def _check_batches_allowed(self, declared: Declared) -> None:
        if self._model.network == "fifo":
            raise ModelError(
                f'{declared}: a "fifo" network cannot deliver batches; receive one message, such as `m: Vote`'
            )
        if "duplicate" in self._layout.budgets:
            raise ModelError(
                f'{declared}: budget("duplicate") repeats single messages, and this handler takes a batch; '
                'receive one message, such as `m: Vote`, or write network = "persistent" instead of the '
                "budget"
            )


def _describe_parameter(declared: Declared, parameter: str) -> str:
    return f"{declared}, parameter `{parameter}`"


def _is_variadic_tuple(annotation: Any) -> bool:
    annotation = unwrap(annotation)
    return get_origin(annotation) is tuple and get_args(annotation)[1:] == (...,)


def _classes(annotation: Any) -> tuple[type[Any], ...]:
    """Return the classes of an annotation that is a class or a union of classes.

    Any other part becomes `object`, so that `_are_subclasses` rejects it.
    """
    return tuple(dict.fromkeys(map(_class_of, list_alternatives(annotation))))


def _class_of(annotation: Any) -> type[Any]:
    cls = strip_arguments(annotation)
    return cls if isinstance(cls, type) else object


def _are_subclasses(classes: tuple[type, ...], base: type) -> bool:
    return bool(classes) and all(issubclass(cls, base) for cls in classes)


def _find_message_classes(annotations: list[Any]) -> tuple[type[Message], ...]:
    classes = _classes(annotations[0]) if len(annotations) == 1 else ()
    return classes if _are_subclasses(classes, Message) else ()
