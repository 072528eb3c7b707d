"""Decides, without running a method, that the order of a set cannot matter to it.

Most methods reach no set, or only ask for its size and its members one by one. Repeating their runs would
cost as much as the search did. So a walk follows all that a method names: globals, helpers, constants, and
the values that the search has stored in its variables. The method is audited only if the walk finds both a
set and a loop, or something that it cannot examine. Names are not resolved: `votes` stands for every
attribute of that name, in the model and in all nodes.
"""

from __future__ import annotations

import ast
import gc
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from functools import lru_cache
from types import CodeType, FunctionType, ModuleType
from typing import TYPE_CHECKING, Any, Final

from dscheck._engine import Packed
from dscheck.checker.notation.code_names import used_names
from dscheck.checker.notation.layout import Layout
from dscheck.checker.notation.messages import Message
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.parameters import Param
from dscheck.checker.notation.source import read_source
from dscheck.checker.notation.values import SCALARS
from dscheck.checker.notation.variables import Variable
from dscheck.checker.rules.audits.instrumenting import is_model_code, list_site_kinds
from dscheck.checker.rules.audits.set_iteration import is_consumer
from dscheck.checker.rules.instances import STEPS, Instance
from dscheck.common.annotations import list_attributes
from dscheck.common.syntax import Function, find_definition

if TYPE_CHECKING:
    from dscheck.checker.rules.compiled_model import CompiledModel

_MAX_OBJECTS: Final = 2_000
"""A longer walk would cost more than the runs that it can save."""
_VIEWS: Final = frozenset(("keys", "items", "in_flight"))
"""An operator on the result of one of these gives a set."""
_DYNAMIC: Final = frozenset(("getattr", "attrgetter", "methodcaller", "vars", "globals", "__dict__", "eval"))
_MESSAGES: Final = "in_flight"


class SetUses:
    def __init__(self, system: CompiledModel) -> None:
        model = system.model
        self._attributes: defaultdict[str, list[Any]] = defaultdict(list)
        """What each name may stand for, as an attribute of the model or a node."""
        owners = (model, *model.layout.nodes)
        named = [*model.params.items(), *(item for owner in owners for item in vars(owner).items())]
        for cls in dict.fromkeys(base for owner in owners for base in type(owner).__mro__):
            named += _list_members(cls)
        for name, value in named:
            self._attributes[name].append(value)
        self._special = [value for name, value in named if name.startswith("__")]
        of_network = set(system.encoding.network.places())
        for slot in system.encoding.slots.all():
            name = _MESSAGES if slot.place in of_network else slot.place.name
            self._attributes[name] += (slot.place.key, slot.values)
        for collection in model.layout.collections:
            self._attributes[collection.name].append(set() if collection.empty is None else collection.empty)

    def may_show_order(self, instances: Sequence[Instance]) -> bool:
        """Return whether the instances of a method may iterate over a set in a way that shows its order."""
        kind = instances[0].kind
        pending = [*list_entry_points(instances), *self._special]
        pending += [argument for instance in instances for argument in instance.args]
        if kind == "receive" and not isinstance(instances[0].args[-1], Message):  # a channel or a batch
            pending += self._attributes[_MESSAGES]
        seen: dict[int, object] = {}
        codes: list[CodeType] = []
        has_set = has_loop = False
        while pending:
            if type(value := pending.pop()) in SCALARS or id(value) in seen:
                continue
            seen[id(value)] = value
            if len(seen) > _MAX_OBJECTS:
                return True
            has_set |= issubclass(type(value), (set, frozenset)) or value is set or value is frozenset
            has_loop |= is_consumer(value)
            if type(value) is FunctionType and is_model_code(value.__globals__.get("__name__")):
                if not _DYNAMIC.isdisjoint(names := used_names(value.__code__)):
                    return True
                codes.append(value.__code__)
                pending += self._list_named(value, names)
            else:
                pending += _list_parts(value)
        if any(map(_imports, codes)):
            return True
        kinds = {"iterate", "iterate_items", "consume", *(("iterate_in_step",) if kind in STEPS else ())}
        return (has_set or any(map(_builds_set, codes))) and (
            has_loop or any(not kinds.isdisjoint(_list_site_kinds(code)) for code in codes)
        )

    def _list_named(self, function: FunctionType, names: set[str]) -> Iterator[Any]:
        yield from (function.__closure__, function.__defaults__, function.__kwdefaults__, vars(function))
        namespaces, modules = [function.__globals__], set()
        for namespace in namespaces:
            for value in (namespace[name] for name in names if name in namespace):
                if not issubclass(type(value), ModuleType):
                    yield value
                elif value not in modules:
                    modules.add(value)
                    namespaces.append(vars(value))
        for name in names:
            yield from self._attributes.get(name, ())


def list_entry_points(instances: Iterable[Instance]) -> list[Any]:
    """Return the functions of the model that these call. A part of a formula has its own."""
    return list(dict.fromkeys(getattr(one.formula, "function", one.source) for one in instances))


def _list_members(cls: type) -> list[tuple[str, Any]]:
    if not is_model_code(cls.__module__):
        return []
    return [
        (name, member)
        for name, member in list_attributes(cls)
        if type(member) is FunctionType or not name.startswith(("__", "_abc_"))
    ]


def _list_parts(value: Any) -> Iterable[Any]:
    cls = type(value)
    if cls is Packed:
        return [value.thaw()]
    if cls is FunctionType:  # a decorator of Python or dscheck
        return [vars(value).get("__wrapped__")]
    if issubclass(cls, type):
        bases = () if issubclass(value, Model | Node) else value.__mro__
        return [member for base in bases for _, member in _list_members(base)]
    if issubclass(cls, (Model, Node, Layout, Variable, Param, ModuleType)):
        return ()
    parts = gc.get_referents(value)
    return [cls, *parts] if is_model_code(cls.__module__) else parts


@lru_cache(maxsize=1024)
def _find_syntax(code: CodeType) -> Function | None:
    source = read_source(code.co_filename)  # the warnings of mistakes parse the file anyway
    if definition := source and source.find_function(code):
        return definition
    found = source and find_definition(code)
    return found[0] if found else None


@lru_cache(maxsize=1024)
def _list_node_classes(code: CodeType) -> frozenset[type]:
    definition = _find_syntax(code)
    return frozenset(map(type, ast.walk(definition)) if definition else ())


def _imports(code: CodeType) -> bool:
    return not _list_node_classes(code).isdisjoint((ast.Import, ast.ImportFrom))


def _builds_set(code: CodeType) -> bool:
    classes, names = _list_node_classes(code), used_names(code)
    has_operator = not classes.isdisjoint((ast.Sub, ast.BitAnd, ast.BitOr, ast.BitXor))
    is_named = not names.isdisjoint(("set", "frozenset")) or (has_operator and not names.isdisjoint(_VIEWS))
    return is_named or not classes.isdisjoint((ast.Set, ast.SetComp))


@lru_cache(maxsize=1024)
def _list_site_kinds(code: CodeType) -> frozenset[str]:
    definition = _find_syntax(code)
    return list_site_kinds(definition) if definition else frozenset()
