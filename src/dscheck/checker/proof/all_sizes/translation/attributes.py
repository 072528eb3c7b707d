"""Attributes and items."""

import inspect
import operator
from dataclasses import dataclass
from enum import Enum, EnumType
from functools import cached_property
from types import FunctionType, ModuleType
from typing import Any, Final

from dscheck.checker.notation.counters import Counter
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.tables import Each
from dscheck.checker.notation.variables import DictVariable, SetVariable, TableVariable, Variable
from dscheck.checker.proof.all_sizes.logic.terms import (
    INT,
    TRUE,
    ZERO,
    Op,
    Term,
    add,
    as_int,
    both,
    constant,
    either,
    eq,
    index,
    ite,
    le,
    lt,
    make,
    neg,
)
from dscheck.checker.proof.all_sizes.translation.constants import lift, list_record_fields, lower
from dscheck.checker.proof.all_sizes.translation.containers import (
    check_members,
    make_sequence,
)
from dscheck.checker.proof.all_sizes.translation.evaluator import Evaluator
from dscheck.checker.proof.all_sizes.translation.execution import Access, Mode
from dscheck.checker.proof.all_sizes.translation.operators import is_node, is_number
from dscheck.checker.proof.all_sizes.translation.refusal import Unsupported
from dscheck.checker.proof.all_sizes.translation.values import (
    MODEL,
    SEQUENCES,
    SETS,
    UNBOUND,
    Collection,
    NodeName,
    Record,
    Reference,
    Site,
    Transient,
    Value,
    find_whole_sort,
    is_subset,
    list_keys,
    look_up,
    make_listed,
    make_tuple,
    map_items,
    merge,
    require_hashable,
    select,
    strip_counter,
    walk,
)
from dscheck.checker.proof.all_sizes.translation.world import Nodes, StateVariable

_MISSING: Final = object()
_PUBLIC_CONSTANTS: Final = ("network", "_is_anonymous")
"""The attributes of dscheck's base classes that are plain constants."""


@dataclass(eq=False)
class Bound(Transient):
    function: Any
    """A function, or the name of a built-in method."""
    owner: Value


@dataclass(eq=False)
class Super(Transient):
    cls: type
    owner: Value


def find_class(run: Evaluator, value: Value) -> type:
    match value:
        case Term() if is_node(value):
            return run.world.find_group(value.sort).cls
        case Term():
            return int if value.sort is INT else bool
        case Record(cls=cls) if cls is NodeName:
            return str
        case Record(cls=cls) | Collection(cls=cls) | Reference(cls=cls) if isinstance(cls, type):
            if cls not in (Counter, Each):
                return cls
        case _ if value is MODEL:
            return type(run.world.model)
        case _ if not isinstance(value, Transient | Record):
            return type(value)
    raise Unsupported("the class of a counter, an iterator or a function, or a loop over one that pauses")


# -- reading


def get_attribute(run: Evaluator, owner: Value, name: str) -> Value:
    match owner:
        case None:
            return run.fail()
        case Super():
            bases = find_class(run, owner.owner).__mro__
            if owner.cls not in bases:
                raise Unsupported("`super` in a class method")
            return _get_from_class(run, bases[bases.index(owner.cls) + 1 :], owner.owner, name)
        case Record():
            return _get_from_record(run, owner, name)
        case Reference() | Collection() | str() if not isinstance(owner, Enum):
            if not inspect.isroutine(getattr(find_class(run, owner), name, None)):
                raise Unsupported(f"the attribute `{name}` of a text or a container")
            return Bound(name, owner)
        case ModuleType():
            return lift(vars(owner)[name]) if name in vars(owner) else run.fail()
        case type():
            return _get_of_class(run, owner, name)
        case Enum():
            is_builtin = name in ("name", "value") and not any(name in vars(one) for one in _list_own(owner))
            return (
                lift(getattr(owner, name))
                if is_builtin
                else _get_from_class(run, _list_own(owner), owner, name)
            )
        case _ if owner is MODEL or is_node(owner):
            return _get_from_owner(run, owner, name)
    raise Unsupported(f"the attribute `{name}` of this value")


def _list_own(member: Enum) -> list[type]:
    return [base for base in type(member).__mro__ if base.__module__ not in ("enum", "builtins")]


def _locate(run: Evaluator, owner: Value) -> tuple[Nodes | None, tuple[Value, ...]]:
    return (None, ()) if owner is MODEL else (run.world.find_group(owner.sort), (owner,))


def _get_from_owner(run: Evaluator, owner: Value, name: str) -> Value:
    group, selector = _locate(run, owner)
    if (variable := run.world.variables.get((group, name))) is not None:
        run.prepare_table(variable)
        return run.split(run.read(variable, selector), lambda one: run.fail() if one is UNBOUND else one)
    if group is not None and name == "name":
        run.world.uses_names = True
        return Record(NodeName, (owner,))
    return _get_from_class(run, find_class(run, owner).__mro__, owner, name)


def _get_from_record(run: Evaluator, record: Record, name: str) -> Value:
    cls = record.cls
    if type(cls) is Site:
        if name in cls.names:
            return record.values[cls.names.index(name)]
        return constant(cls.line) if name == "line" else run.fail()
    if cls is Counter and name == "value":
        return record.values[0]
    if name in (fields := list_record_fields(cls) or ()):
        return record.values[fields.index(name)]
    is_inherited = inspect.getattr_static(cls, name, None) is getattr(tuple, name, _MISSING)
    if record.is_tuple and (is_inherited or name == "_replace"):
        return Bound(name, record)
    if list_record_fields(cls) is None:
        raise Unsupported(f"the attribute `{name}` of this value")
    return _get_from_class(run, cls.__mro__, record, name)


def _get_from_class(run: Evaluator, bases: Any, owner: Value, name: str) -> Value:
    holder = next((base for base in bases if name in vars(base)), None)
    if holder is None:
        raise Unsupported(f"the attribute `{name}`")
    match found := vars(holder)[name]:
        case property(fget=FunctionType() as getter) if type(found) is property:
            return run.call(getter, [owner], {})
        case cached_property() if (
            type(owner) is Record and holder.__module__ != "dscheck.checker.notation.messages"
        ):
            return run.call(found.func, [owner], {})
        case staticmethod():
            return lift(found.__func__)
        case classmethod():
            return Bound(lift(found.__func__), find_class(run, owner))
        case FunctionType():
            return Bound(found, owner)
    if holder.__module__.startswith("dscheck.checker") and name not in _PUBLIC_CONSTANTS:
        raise Unsupported(f"the attribute `{name}`")
    return lift(found)


def _get_of_class(run: Evaluator, cls: type, name: str) -> Value:
    if isinstance(cls, EnumType) and name in cls.__members__:
        return lift(cls.__members__[name])
    if cls.__module__ in ("builtins", "itertools") or name == "__name__":
        return lift(getattr(cls, name)) if hasattr(cls, name) else run.fail()
    match found := inspect.getattr_static(cls, name, _MISSING):
        case staticmethod():
            return lift(found.__func__)
        case classmethod():
            return Bound(lift(found.__func__), cls)
    return run.fail() if found is _MISSING else lift(found)


def get_item(run: Evaluator, holder: Value, key: Value) -> Value:
    if holder is None:
        return run.fail()
    key = strip_counter(key)
    if type(holder) in (Reference, Collection) and holder.cls is dict:
        require_hashable(key)
        is_present, value = look_up(run.open(holder, key), key)
        run.fail(neg(is_present))
        return value
    if type(holder) is str:
        return run.call_natively(operator.getitem, [holder, key], {})
    items = _open_sequence(run, holder)
    return run.split(key, lambda one: _get_at(run, items, as_int(one)) if is_number(one) else run.fail())


def _open_sequence(run: Evaluator, holder: Value) -> Collection:
    if type(holder) is Record and holder.is_tuple:
        return make_listed(tuple, holder.values)
    if type(holder) not in (Reference, Collection) or holder.cls not in SEQUENCES:
        raise Unsupported("an item or a slice of this value")
    items: Collection = run.open(holder)
    return items


def _get_at(run: Evaluator, items: Collection, position: Term) -> Value:
    if (sort := find_whole_sort(items)) is not None:
        assert sort.count is not None
        position = ite(lt(position, ZERO), add(sort.count, position), position)
        run.fail(either(lt(position, ZERO), le(sort.count, position)))
        return make(Op.AT, (position,), sort)
    values = items.list_items()
    run.fail(either(lt(position, constant(-len(values))), le(constant(len(values)), position)))
    return merge(
        (either(eq(position, constant(at)), eq(position, constant(at - len(values)))), value)
        for at, value in enumerate(values)
    )


def get_slice(run: Evaluator, holder: Value, start: Value, stop: Value, step: Value) -> Value:
    if holder is None:
        return run.fail()
    if type(holder) is str:
        return holder[_lower_slice(start, stop, step)]
    items = _open_sequence(run, holder)
    if items.cls is range:
        raise Unsupported("a slice of a range")
    sort, limits = find_whole_sort(items), [strip_counter(start), strip_counter(stop)]
    if sort is None or step is not None or not all(one is None or is_number(one) for one in limits):
        values = items.list_items()[_lower_slice(start, stop, step)]
        return make_sequence(run, items.cls, make_listed(list, values))
    count = sort.count
    assert count is not None

    def find_position(limit: Term) -> Term:
        limit = as_int(limit)
        return limit if limit is count else ite(lt(limit, ZERO), add(count, limit), limit)

    def is_within(node: Term) -> Term:
        is_after_start = TRUE if start is None else le(find_position(limits[0]), index(node))
        return both(is_after_start, TRUE if stop is None else lt(index(node), find_position(limits[1])))

    return make_sequence(run, items.cls, select(items, is_within))


def _lower_slice(*limits: Value) -> slice:
    start, stop, step = lowered = [lower(strip_counter(one)) for one in limits]
    if step == 0 or not all(one is None or isinstance(one, int) for one in lowered):
        raise Unsupported("a slice with these limits")
    return slice(start, stop, step)


# -- writing


def set_attribute(run: Evaluator, owner: Value, name: str, value: Value) -> None:
    if owner is None:
        run.fail()
        return
    if owner is not MODEL and not is_node(owner):
        raise Unsupported("an assignment to an attribute of a record or an object")
    group, selector = _locate(run, owner)
    variable = run.world.variables.get((group, name))
    base = Model if group is None else Node
    if variable is None and (hasattr(base, name) or name in inspect.get_annotations(base)):
        raise Unsupported(f"an assignment to `{name}`, which is a member of {base.__name__}")
    if variable is None and run.world.in_setup:
        variable = run.world.variables[group, name] = StateVariable(group, name, is_constant=True)
        default = inspect.getattr_static(find_class(run, owner), name, _MISSING)
        run.store[variable] = UNBOUND if default is _MISSING else lift(default)
    is_parameter = group is None and name in run.world.model.params
    is_setting = variable is not None and variable.is_constant and run.world.in_setup and not is_parameter
    if variable is None or not (variable.declaration or is_setting):
        raise Unsupported(f"an assignment to `{name}`, which is no variable")
    run.prepare_table(variable)
    assign_variable(run, variable, selector, value)


def assign_variable(
    run: Evaluator, variable: StateVariable, selector: tuple[Value, ...], value: Value
) -> None:
    """Assign a variable, or an entry of a table."""
    if run.is_held_at(value, variable, selector):
        return
    declaration = variable.declaration
    if isinstance(declaration, TableVariable) and len(selector) > (variable.nodes is not None):
        declaration = declaration.entries
    if type(value) is Record and value.cls is Each and isinstance(declaration, TableVariable):
        held = fill_table(variable, run.resolve(value.values[0]))
    else:
        held = run.take(strip_counter(value) if variable.is_counter else value, variable)
    held = run.split(held, lambda one: coerce(run, variable, declaration, one))
    run.write(
        Access(Mode.ASSIGN, variable, selector, held), len(selector), lambda old, to: to.assign(held, old)
    )


def fill_table(variable: StateVariable, entry: Value) -> Collection:
    assert variable.keys is not None
    return map_items(variable.keys, lambda key: make_tuple(key, strip_counter(entry)), dict)


def coerce(run: Evaluator, variable: StateVariable, declaration: Variable | None, value: Value) -> Value:
    """Return what a variable or an entry holds after an assignment, as `Variable.coerce` does."""
    cls = value.cls if type(value) is Collection else None
    if not variable.is_counter:
        _require_value(value, may_be_model=variable.is_constant)
    if isinstance(declaration, TableVariable) and cls is dict:
        return _coerce_table(run, variable, declaration, value)
    if isinstance(declaration, SetVariable) and cls in SETS:
        check_members(run, variable, value)
        return Collection(set, value.parts)
    if variable.is_counter and not isinstance(declaration, TableVariable):
        value = strip_counter(value)
        return value if type(value) is Term and value.sort is INT else run.fail()
    is_container = isinstance(declaration, TableVariable | SetVariable | DictVariable)
    return (
        run.fail() if is_container and not (isinstance(declaration, DictVariable) and cls is dict) else value
    )


def _require_value(value: Value, *, may_be_model: bool) -> None:
    for one in walk(value):
        if (type(one) is Record and one.cls in (Counter, Each)) or (one is MODEL and not may_be_model):
            raise Unsupported("a counter, each(...) or the model as the value of a variable")


def _coerce_table(
    run: Evaluator, variable: StateVariable, table: TableVariable, entries: Collection
) -> Value:
    keys = variable.keys
    assert keys is not None
    run.fail(neg(both(is_subset(keys, list_keys(entries)), is_subset(list_keys(entries), keys))))
    parts = []
    for part in keys.renamed():
        with run.under(part.condition, part.variables):
            _, entry = look_up(entries, part.value)
            held = run.split(entry, lambda one: coerce(run, variable, table.entries, one))
        parts.append(part._replace(value=make_tuple(part.value, held)))
    return Collection(dict, parts)
