"""The marked methods of nodes. Each becomes a method of the model whose first parameter is the node:

    class Cache(Node):
        @action                               @action
        def evict(self, key: Key): ...        def evict(model, cache: Cache, key: Key): cache.evict(key)

The function on the right is generated with source, in the module of the node's method. So the analyses of a
model's code treat it as one that the user wrote, which calls a helper.
"""

import ast
import inspect
import keyword
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import update_wrapper
from types import FunctionType
from typing import Any, Final

from dscheck.checker.notation.marks import Declared, declared_in
from dscheck.checker.notation.members import with_subclasses
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.properties import LIVENESS, PROPERTIES
from dscheck.common.annotations import read_signature
from dscheck.common.errors import ModelError
from dscheck.common.formatting import to_snake_case
from dscheck.common.generated_code import bind_code, compile_function, fill
from dscheck.common.syntax import register_definition

_KINDS: Final = ("action", "receive", "always", "every_step", "sometimes", "bound", *LIVENESS)
"""The kinds of marked methods that a node may have. The others are about the model as a whole."""


def list_declared(model: type, nodes: Sequence[Node]) -> list[Declared]:
    """Return the marked methods of a model, and then those of its nodes.

    If several have one name, those of nodes get their class as a prefix, as in `cache_evict`.
    """
    methods, of_nodes = declared_in(model), list(_list_node_methods(nodes))
    counts = Counter(declared.name for declared in (*methods, *of_nodes))
    for declared in of_nodes:
        name = declared.name
        if counts[name] > 1:
            name = f"{to_snake_case(declared.node_classes[0].__name__)}_{name}"
        if any(other.name == name for other in methods):
            raise ModelError(
                f"{declared} needs the name {name}, which another method has; rename one of them"
            )
        methods.append(replace(declared, name=name))
    return methods


def may_be_node_property(name: str) -> bool:
    """Return whether any class of nodes has such a property. A model's class does not show its nodes."""
    return any(
        name in (declared.name, f"{to_snake_case(cls.__name__)}_{declared.name}")
        for cls in with_subclasses([Node])
        for declared in declared_in(cls)
        if declared.kind in PROPERTIES
    )


def _list_node_methods(nodes: Sequence[Node]) -> Iterator[Declared]:
    """A method that several classes inherit is listed once."""
    groups: dict[tuple[str, Any], tuple[Declared, list[type]]] = {}
    for cls in dict.fromkeys(map(type, nodes)):
        for declared in declared_in(cls):
            if declared.kind not in _KINDS:
                raise ModelError(
                    f"{declared}: @{declared.kind} is about the whole model; move the method there"
                )
            _, classes = groups.setdefault((declared.name, declared.function), (declared, []))
            classes.append(cls)
    for declared, classes in groups.values():
        function, options = _make_model_method(declared), {**declared.options, "attribute": declared.name}
        yield replace(declared, function=function, options=options, node_classes=tuple(classes))


def _make_model_method(declared: Declared) -> FunctionType:
    """Return a function that takes the model before the arguments of a node's method, and calls that."""
    method = declared.function
    _, *others = read_signature(method).parameters.values()
    arguments = [f"argument{index}" for index in range(len(others))]
    call = f"node.{declared.name}({', '.join(arguments)})"
    function = generate_function(
        f"def method({', '.join(['model', 'node', *arguments])}): return {call}", method
    )
    update_wrapper(function, method, updated=())
    taken = {parameter.name for parameter in others}
    first = (_choose_name(name, taken) for name in ("_model", to_snake_case(declared.owner.__name__)))
    parameters = [inspect.Parameter(name, inspect.Parameter.POSITIONAL_OR_KEYWORD) for name in first]
    vars(function)["__signature__"] = inspect.Signature([*parameters, *others], __validate_parameters__=False)
    return function


def _choose_name(name: str, taken: set[str]) -> str:
    while name in taken or keyword.iskeyword(name):
        name += "_"
    return name


def generate_function(source: str, neighbour: Any, **constants: object) -> FunctionType:
    """Compile a function that has the globals, the file and the first line of a function of the user's.

    The names in `constants` stand for these objects.
    """
    original = inspect.unwrap(neighbour)
    place = ast.Pass(lineno=original.__code__.co_firstlineno, col_offset=0)
    [definition] = fill(source, place, **constants)
    assert isinstance(definition, ast.FunctionDef)
    template = original.__code__.replace(co_name=definition.name, co_qualname=definition.name)
    code = compile_function(definition, template, "")
    register_definition(code, definition, "", None)
    return bind_code(code, original)
