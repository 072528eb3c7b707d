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

from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import is_dataclass, replace
from inspect import unwrap as unwrap_function
from itertools import product
from typing import TYPE_CHECKING, Any, get_args, get_origin

from dscheck.checker.notation.annotations import require_known
from dscheck.checker.notation.marks import Declared
from dscheck.checker.notation.members import with_subclasses
from dscheck.checker.notation.messages import Message
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.processes.calls import LateRequest
from dscheck.checker.notation.processes.late_handler import declare_late_handler
from dscheck.checker.notation.properties import MONITORED
from dscheck.checker.notation.ranges import ParameterRange, Ranges, class_of, list_arguments
from dscheck.checker.notation.views import VIEW
from dscheck.common.annotations import list_alternatives, unwrap
from dscheck.common.errors import ModelError
from dscheck.common.formatting import to_snake_case, with_article

if TYPE_CHECKING:
    from dscheck.checker.notation.layout import Layout
    from dscheck.checker.notation.model import Model


class Behaviour:
    def __init__(self, model: type[Model], layout: Layout) -> None:
        self._model = model
        self._layout = layout
        self._declared = list(layout.declared)
        self._ranges: dict[str, list[ParameterRange]] = {}
        self._handlers: dict[tuple[type[Message], type[Node]], Declared] = {}
        ranges = Ranges(model, layout)
        for index, declared in enumerate(self._declared):
            annotations = ranges.resolve_annotations(declared)
            if declared.kind == "receive":
                self._declared[index] = self._add_handler(declared, list(annotations.values()))
            elif declared.kind == VIEW and (messages := _find_message_classes(list(annotations.values()))):
                self._declared[index] = replace(declared, options={"messages": messages})
            else:
                self._ranges[declared.name] = ranges.list_ranges(declared, annotations)
                if declared.kind in MONITORED and len(annotations) > 1:
                    raise ModelError(
                        f"{declared}: a property about operations has at most one parameter, the object that "
                        "they operate on; combine several into one domain of tuples"
                    )
        if layout.processes:
            self._replace_processes()
            has_faults = layout.can_happen("lose") or layout.can_happen("crash")
            if layout.remote_nodes and (
                has_faults or layout.precision.cancels_calls or layout.has_one_way_calls
            ):
                self._add_late_handler()
        if not self.declared("action") and not self.declared("receive"):
            raise ModelError(
                f"{model.__name__} has no actions, so it cannot take a step; "
                "write `@action` above a method such as `def timeout(self, s: Server) -> None`"
            )

    def _add_late_handler(self) -> None:
        handler = declare_late_handler(self._layout)
        while any(declared.name == handler.name for declared in self._declared):
            handler = replace(handler, name=f"{handler.name}_")
        self._declared.append(handler)
        self._handlers.update({(LateRequest, type(node)): handler for node in self._layout.remote_nodes})

    def _replace_processes(self) -> None:
        from dscheck.checker.notation.processes import steps
        from dscheck.checker.notation.processes.instances import check_awaited

        processes = {process.name: process for process in self._layout.processes}
        methods, self._declared = self._declared, []
        for method in methods:
            own = steps.list_actions(processes[method.name]) if method.is_process else [method]
            for declared in own:
                self._declared.append(declared)
                self._ranges.setdefault(declared.name, self._ranges.get(method.name, []))
        for handler, routes in list(steps.list_handlers(self._layout.processes, self.find_handler)):
            self._declared.append(handler)
            self._handlers.update(dict.fromkeys(routes, handler))
        for process in self._layout.processes:
            for arguments in process.instances:
                check_awaited(process, process.find_node(arguments), process.initial.position, self)
        if not self.declared("ends"):
            has_actions = any(method.kind == "action" and not method.is_process for method in methods)
            for end in steps.declare_ends(self._layout.model, has_actions=has_actions):
                self._declared.append(end)
                self._ranges.setdefault(end.name, [])
        for name, count in Counter(declared.name for declared in self._declared).items():
            if count > 1:
                raise ModelError(f"{self._model.__name__}.{name}: a process needs this name; choose another")

    def declared(self, kind: str) -> list[Declared]:
        """Return the methods of one kind, inherited ones first."""
        return [declared for declared in self._declared if declared.kind == kind]

    def instances_of(self, declared: Declared) -> Iterator[tuple[Any, ...]]:
        """Yield every combination of a method's arguments, in an order that is the same in every process."""
        return product(*list_arguments(declared, self._ranges[declared.name]))

    def get_ranges(self, declared: Declared) -> list[ParameterRange]:
        return self._ranges[declared.name]

    def list_received(self, name: str | None = None) -> list[type[Message]]:
        """Return the message classes, with their subclasses, that one handler or any handler receives."""
        named = (message for (message, _), handler in self._handlers.items() if name in (None, handler.name))
        return with_subclasses(named)

    def list_receivers(self, name: str) -> list[Node]:
        classes = tuple(node for (_, node), handler in self._handlers.items() if handler.name == name)
        return [node for node in self._layout.nodes if isinstance(node, classes)]

    def handler(self, message: Message) -> Declared:
        """Return the handler for the most specific message class and, among those, destination class."""
        if (declared := self._handlers.get((type(message), type(message.dst)))) is not None:
            return declared
        if (declared := self.find_handler(type(message), type(message.dst))) is None:
            raise ModelError(self._describe_missing_handler(message))
        return declared

    def find_handler(self, message: type[Message], node: type[Node]) -> Declared | None:
        return next(filter(None, map(self._handlers.get, product(message.__mro__, node.__mro__))), None)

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
            if _are_subclasses(nodes, Node):
                _reject_plain_records(declared, messages)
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


def _is_variadic_tuple(annotation: Any) -> bool:
    annotation = unwrap(annotation)
    return get_origin(annotation) is tuple and get_args(annotation)[1:] == (...,)


def _classes(annotation: Any) -> tuple[type[Any], ...]:
    """Return the classes of an annotation that is a class or a union of classes.

    Any other part becomes `object`, so that `_are_subclasses` rejects it.
    """
    return tuple(dict.fromkeys(map(class_of, list_alternatives(annotation))))


def _reject_plain_records(handler: Declared, classes: Iterable[Any]) -> None:
    """Raise ModelError if a handler takes a dataclass or named tuple in place of a message."""
    for cls in classes:
        is_record = isinstance(cls, type) and (is_dataclass(cls) or hasattr(cls, "_fields"))
        if is_record and not issubclass(cls, Message):
            code = unwrap_function(handler.method).__code__
            raise ModelError(
                f"{code.co_filename}, line {code.co_firstlineno}: {handler}: {cls.__name__} is not a "
                f"message; declare it as `class {cls.__name__}(Message):`, which needs no decorator"
            )


def _are_subclasses(classes: tuple[type, ...], base: type) -> bool:
    return bool(classes) and all(issubclass(cls, base) for cls in classes)


def _find_message_classes(annotations: list[Any]) -> tuple[type[Message], ...]:
    classes = _classes(annotations[0]) if len(annotations) == 1 else ()
    return classes if _are_subclasses(classes, Message) else ()
