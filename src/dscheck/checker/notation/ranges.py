"""The values over which the parameters of a marked method range, from their annotations."""

from collections.abc import Sequence
from functools import reduce
from inspect import Parameter, isfunction
from operator import or_
from typing import TYPE_CHECKING, Any, NamedTuple

from dscheck.checker.notation.annotations import bind_type_variables, require_known, resolve
from dscheck.checker.notation.marks import Declared
from dscheck.checker.notation.messages import Message
from dscheck.checker.notation.quantifiers import enumerate_range, is_plain_data, suggest_finite_type
from dscheck.checker.notation.views import VIEW
from dscheck.common.annotations import read_signature, strip_arguments, unwrap
from dscheck.common.errors import ModelError

if TYPE_CHECKING:
    from dscheck.checker.notation.layout import Layout
    from dscheck.checker.notation.model import Model


class ParameterRange(NamedTuple):
    name: str
    annotation: Any
    members: Sequence[Any] | None
    """None if they cannot be listed, as for `int`. Only `follow` can run such an action, from a log."""


class Ranges:
    def __init__(self, model: type[Model], layout: Layout) -> None:
        self._model, self._layout = model, layout

    def list_ranges(self, declared: Declared, annotations: dict[str, Any]) -> list[ParameterRange]:
        ranges = [self._parameter_range(declared, *item) for item in annotations.items()]
        if declared.node_classes:  # a subclass may have replaced or removed the method
            nodes = [node for node in self._layout.nodes if type(node) in declared.node_classes]
            ranges[0] = ranges[0]._replace(members=nodes)
        return ranges

    def resolve_annotations(self, declared: Declared) -> dict[str, Any]:
        """Resolve the annotations of the parameters after `self`, except a refinement's abstract model."""
        parameters = list(read_signature(declared.method).parameters.values())[1:]
        if declared.node_classes:
            _, node, *_ = read_signature(declared.function).parameters
            others = {one.name: self._resolve_annotation(declared, one) for one in parameters}
            return {node: reduce(or_, declared.node_classes), **others}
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
        index = list(read_signature(declared.method).parameters).index(parameter.name)
        bases = (*declared.node_classes, self._model)[0].__mro__
        for base in bases[bases.index(declared.owner) :]:
            method = vars(base).get(name := declared.attribute)
            parameters = list(read_signature(method).parameters.values()) if isfunction(method) else []
            if index < len(parameters) and parameters[index].annotation is not Parameter.empty:
                # After `safe = Base.safe` in a subclass, both classes have the same function. Its annotations
                # were written in Base's module, so the origin is the most basic class that has the function.
                origin = next(cls for cls in reversed(base.__mro__) if vars(cls).get(name) is method)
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
        resolved = resolve(annotation, owner, context, self._model, vars(owner).get(declared.attribute))
        return bind_type_variables(resolved, owner, self._model, self._layout.domains)

    def _suggest_annotation(self, declared: Declared, name: str) -> str:
        *_, last = read_signature(declared.function).parameters
        if declared.kind == "receive" and name == last:
            return f"write the class of the messages that it receives, such as `{name}: Vote`"
        example = type(self._layout.nodes[0]).__name__ if self._layout.nodes else "Server"
        return f"write `{name}: {example}`, or another class of nodes, enum or domain"

    def _parameter_range(self, declared: Declared, name: str, annotation: Any) -> ParameterRange:
        context = _describe_parameter(declared, name)
        if issubclass(class_of(unwrap(annotation)), Message):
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


def list_arguments(declared: Declared, ranges: Sequence[ParameterRange]) -> list[Sequence[Any]]:
    """Return the values of each parameter. Raises ModelError if those of one cannot be listed."""
    finite = []
    for name, annotation, members in ranges:
        if members is None:
            raise ModelError(f"{_describe_parameter(declared, name)}: {suggest_finite_type(annotation)}")
        finite.append(members)
    return finite


def _describe_parameter(declared: Declared, parameter: str) -> str:
    return f"{declared}, parameter `{parameter}`"


def class_of(annotation: Any) -> type[Any]:
    cls = strip_arguments(annotation)
    return cls if isinstance(cls, type) else object
