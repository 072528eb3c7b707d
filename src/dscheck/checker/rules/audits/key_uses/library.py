"""What constructors, and the functions of Python and dscheck, do to summaries.

Functions are recognised by their identity, so neither an alias nor a shadowed name misleads it.
"""

from __future__ import annotations

import ast
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Callable, ItemsView, Iterator
from copy import copy, deepcopy
from dataclasses import MISSING, fields, is_dataclass, replace
from itertools import chain, combinations, combinations_with_replacement, pairwise, permutations, product
from typing import Any, Final, NewType

from dscheck.checker.notation.actions import choose, require
from dscheck.checker.notation.messages import Message
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.processes.declaration import at
from dscheck.checker.notation.properties import before
from dscheck.checker.rules.audits.key_uses.expressions import Call, Expressions
from dscheck.checker.rules.audits.key_uses.loops import Access, Exit, Loop, Mode
from dscheck.checker.rules.audits.key_uses.summaries import (
    ATOMS,
    BOOL,
    DICTS,
    INT,
    INTEGERS,
    NONE,
    NOTHING,
    NUMBERS,
    STR,
    Part,
    UnknownUseError,
    Value,
    are_all,
    is_record_class,
    only,
    select_iterators,
    unite,
)

_REPLACE_IN_TUPLE: Final = vars(Access)["_replace"].__code__
"""All named tuples share this code."""


def call_library(code: Expressions, function: Any, call: Call) -> Value:
    if function in _WITH_KEYWORDS:
        return _WITH_KEYWORDS[function](code, function, call)
    if function in _WITHOUT_KEYWORDS and not call.keywords:
        return _WITHOUT_KEYWORDS[function](code, function, call)
    if getattr(function, "__code__", None) is _REPLACE_IN_TUPLE:
        return _replace_in_tuple(code, call)
    if type(function) is NewType:
        return unite(call.arguments)
    if isinstance(function, type) and not code.heap.stored.is_library(function.__module__):
        return _construct(code, function, call)
    raise UnknownUseError


# -- scalars


def _measure(code: Expressions, function: Any, call: Call) -> Value:
    code.heap.read_size(given := unite(call.arguments))
    if function is len and not all(hasattr(one.cls, "__len__") for one in given):
        code.heap.fail()
    return INT if function is len else BOOL


def _convert(code: Expressions, function: Any, call: Call) -> Value:
    code.heap.observe_whole(given := unite(call.arguments))
    if not given <= INTEGERS or len(call.arguments) > 2:
        code.heap.fail()
    if function is abs:
        return INT if given <= INTEGERS else NUMBERS
    return STR if function is repr else ATOMS[function]


def _find_class(code: Expressions, _: Any, call: Call) -> Value:
    """Only for records and nodes. The summary of another object may stand for a subclass or a proxy."""
    classes = {one.cls for one in unite(call.arguments)}
    if len(call.arguments) != 1 or not all(is_record_class(cls) or issubclass(cls, Node) for cls in classes):
        raise UnknownUseError
    return code.heap.stored.summarize(classes)


def _sum(code: Expressions, _: Any, call: Call) -> Value:
    iterable = unite(call.arguments[:1])
    terms = code.heap.iterate(iterable) | unite(call.arguments[1:])
    if not terms <= NUMBERS | NONE | STR:
        raise UnknownUseError
    if not terms <= NUMBERS:
        code.heap.fail()
    if terms & ATOMS[float]:  # rounding depends on the order
        code.heap.observe(iterable)
        return NUMBERS
    return INT


def _sort(code: Expressions, function: Any, call: Call) -> Value:
    """Also for `min` and `max`. The order of the input decides ties."""
    heap, given = code.heap, unite(call.arguments)
    iterable = given if len(call.arguments) == 1 else heap.collect(call.node, tuple, given)
    ranks = items = heap.iterate(iterable)
    has_ties = False
    if key := call.keywords.get("key"):
        with heap.running(Loop(orders=heap.find_orders(iterable))) as loop:
            ranks = code.call(key, Call(_find_keyword(call, "key"), [items]))
        for summary, accesses in loop.accesses.items():
            if any(access.is_write for access in accesses):
                heap.note_change_between_items(summary, iterable)
        has_ties = not all(_keeps_item(one.constant, are_pairs=are_all(iterable, ItemsView)) for one in key)
    elif are_all(iterable, ItemsView):  # the keys differ, so no values are compared
        ranks = unite(heap.get(pair, 0) for pair in items)
    heap.compare(ranks | items)
    if has_ties or not heap.is_totally_ordered(ranks - NONE):  # a None raises in every order
        heap.observe(iterable)
    may_be_empty = function is not sorted and iterable is given and "default" not in call.keywords
    if may_be_empty or not heap.is_totally_ordered(ranks):
        heap.fail()
    if function is sorted:
        return heap.collect(call.node, list, items)
    return items | call.keywords.get("default", NOTHING)


def _find_keyword(call: Call, name: str) -> ast.AST:
    assert isinstance(call.node, ast.Call)
    return next(keyword for keyword in call.node.keywords if keyword.arg == name)


def _keeps_item(function: object, *, are_pairs: bool) -> bool:
    """Return whether a key function has its item in its result, as ``lambda n: (load[n], n)`` does."""
    match function:
        case ast.Lambda(ast.arguments([], [ast.arg(name)]), result):
            parts = set(map(ast.unparse, result.elts if isinstance(result, ast.Tuple) else [result]))
            return name in parts or (are_pairs and f"{name}[0]" in parts)
    return False


# -- containers and iterators


def _collect(code: Expressions, function: Any, call: Call) -> Value:
    if len(call.arguments) > 1 and function is not chain:
        raise UnknownUseError
    heap, given = code.heap, unite(call.arguments)
    cls = Iterator if function in (iter, reversed, chain) else function
    return heap.collect(call.node, cls, heap.iterate(given), heap.find_orders(given))


def _build_dict(code: Expressions, function: Any, call: Call) -> Value:
    heap, factory, given = code.heap, None, call.arguments
    if function is defaultdict and given:
        factories, *given = given
        factory = next(iter(factories)).constant if len(factories) == 1 else None
    result = heap.create(call.node, function, factory)
    for source in unite(given):
        if function is Counter and source.cls not in DICTS:
            heap.note_insertion(result, heap.iterate(only(source)), heap.find_orders(only(source)))
            heap.add(result, Part.ANY, INT)
        else:
            code.merge(result, only(source))
    code.merge(result, NOTHING, call.keywords)
    return only(result)


def _build_from_keys(code: Expressions, _: Any, call: Call) -> Value:
    heap, keys = code.heap, unite(call.arguments[:1])
    heap.note_insertion(result := heap.create(call.node, dict), heap.iterate(keys), heap.find_orders(keys))
    heap.add(result, Part.ANY, unite(call.arguments[1:] or [NONE]))
    return only(result)


def _pair_up(code: Expressions, function: Any, call: Call) -> Value:
    heap = code.heap
    if "iterable" in call.keywords:
        raise UnknownUseError
    iterables = call.arguments if function in (zip, product) else call.arguments[:1]
    heap.observe(unite(iterables))
    heap.fail()
    columns = list(map(heap.iterate, iterables))
    if function in (zip, enumerate):
        rows = heap.create_tuple(call.node, columns if function is zip else [INT, *columns])
    else:
        rows = heap.collect(call.node, tuple, unite(columns))
    return heap.collect(call.node, Iterator, rows)


def _apply_to_items(code: Expressions, function: Any, call: Call) -> Value:
    """`map` and `filter` are analysed like a generator expression."""
    if len(call.arguments) != 2 or not isinstance(call.node, ast.Call):
        raise UnknownUseError
    heap, (applied, iterable) = code.heap, call.arguments
    heap.observe(select_iterators(iterable))  # its code runs between the calls
    with heap.inside_iterator(), heap.running(Loop(orders=heap.find_orders(iterable))) as loop:
        items = heap.iterate(iterable)
        results = code.call(
            applied - NONE if function is filter else applied, Call(call.node.args[0], [items])
        )
        if function is filter:
            heap.read_size(results | items)
    return heap.collect(call.node, Iterator, items if function is filter else results, loop.orders)


def _take_first(code: Expressions, _: Any, call: Call) -> Value:
    code.heap.observe(iterator := unite(call.arguments[:1]))
    return code.heap.iterate(iterator) | unite(call.arguments[1:]) | code.heap.fail()


def _copy(code: Expressions, _: Any, call: Call) -> Value:
    """The summaries of the original stand for the copy too."""
    original = unite(call.arguments[:1])
    if any(issubclass(one.cls, Node | Model) for one in original):
        raise UnknownUseError
    code.heap.compare(original)
    return original


# -- records and objects


def _construct(code: Expressions, cls: Any, call: Call) -> Value:
    heap, stored = code.heap, code.heap.stored
    stored.check_class(cls)
    if cls.__class__.__call__ is not type.__call__ or issubclass(cls, Model | Node):
        raise UnknownUseError
    is_tuple = issubclass(cls, tuple)
    result = heap.create(call.node, cls, length=len(cls._fields) if is_tuple else None)
    if stored.is_written(cls.__init__, cls) and not is_tuple:
        code.call(code.bind(result, cls.__init__, call.node), call)
        return only(result)
    if not (is_tuple or _is_plain_record(cls)) or stored.is_written(cls.__init__, cls):
        raise UnknownUseError
    given = dict(zip(cls.__match_args__, call.arguments, strict=False)) | call.keywords
    for position, name in enumerate(cls._fields if is_tuple else [field.name for field in fields(cls)]):
        value = given[name] if name in given else _create_default(code, cls, name, call)
        heap.add(result, position if is_tuple else name, value)
    return only(result)


def _is_plain_record(cls: Any) -> bool:
    """Return whether its constructor only stores its arguments."""
    if not is_dataclass(cls) or hasattr(cls, "__post_init__"):
        return False
    positional = tuple(field.name for field in fields(cls) if field.init and not field.kw_only)
    has_setter = any(isinstance(getattr(cls, field.name, None), property) for field in fields(cls))
    return getattr(cls, "__match_args__", None) == positional and not has_setter


def _create_default(code: Expressions, cls: Any, name: str, call: Call) -> Value:
    heap = code.heap
    if issubclass(cls, tuple):
        return heap.summarize((cls, name), [cls._field_defaults.get(name, MISSING)])
    if issubclass(cls, Message) and name in ("src", "dst"):  # `send` fills these in
        return NONE | heap.stored.summarize(heap.stored.layout.nodes)
    field = cls.__dataclass_fields__[name]
    if field.default_factory is MISSING:
        return heap.summarize((cls, name), [field.default])
    return code.call(heap.stored.summarize([field.default_factory]), Call(call.node))


def _replace(code: Expressions, _: Any, call: Call) -> Value:
    results = NOTHING
    for record in unite(call.arguments):
        if not _is_plain_record(record.cls):
            raise UnknownUseError
        kept = {field.name: code.heap.read(record, field.name) for field in fields(record.cls) if field.init}
        results |= _construct(code, record.cls, Call(call.node, [], kept | call.keywords))
    return results


def _replace_in_tuple(code: Expressions, call: Call) -> Value:
    results = NOTHING
    for record in unite(call.arguments):
        names = enumerate(getattr(record.cls, "_fields", ()))
        kept = {name: code.heap.read(record, position) for position, name in names}
        if not call.keywords.keys() <= kept.keys():
            raise UnknownUseError
        results |= _construct(code, record.cls, Call(call.node, [], kept | call.keywords))
    return results


def _read_field(code: Expressions, function: Any, call: Call) -> Value:
    """For `getattr` and `hasattr` with a constant name, on records that may lack it."""
    match call.node:
        case ast.Call(_, [_, ast.Constant(str(name)), *_]):
            records, _, *default = call.arguments
        case _:
            raise UnknownUseError
    heap, found = code.heap, unite(default)
    for record in records:
        if not is_record_class(record.cls):
            raise UnknownUseError
        is_field = name in getattr(record.cls, "__dataclass_fields__", ())
        if is_field or hasattr(record.cls, name):
            if type(getattr(record.cls, name, None)) is property:  # its AttributeError would be caught
                raise UnknownUseError
            found |= code.read_attribute(record, name, call.node)
        elif not issubclass(record.cls, tuple):
            found |= heap.read(record, name)
    if function is getattr and not default:
        heap.fail()
    return found if function is getattr else BOOL


# -- the notation


def _guard(code: Expressions, function: Any, call: Call) -> Value:
    code.heap.read_size(given := unite(call.arguments))
    code.heap.leave_loops(Exit.DISABLED)
    return code.heap.iterate(given) if function is choose else NONE


def _evaluate_before(code: Expressions, _: Any, call: Call) -> Value:
    return code.call(unite(call.arguments), Call(call.node))


def _send(code: Expressions, _: Any, call: Call) -> Value:
    heap = code.heap
    # `reply` and `broadcast` use these two, which a class of nodes may override.
    for sender, name in product(call.arguments[0], ("send", "peers")):
        if getattr(sender.cls, name) is not vars(Node)[name]:
            raise UnknownUseError
    mode = Mode.ORDERED if heap.stored.layout.model.network == "fifo" else "add"
    heap.write(heap.network, Part.ANY, call.arguments[-1] | heap.fail(), mode)
    heap.note_insertion(heap.network)
    heap.compare(call.arguments[-1])
    return NONE


def _list_instances(code: Expressions, function: Any, call: Call) -> Value:
    heap = code.heap
    classes = tuple(one.constant for one in unite(call.arguments[1:]))
    if len(call.arguments) != 2 or not all(isinstance(cls, type) for cls in classes):
        raise UnknownUseError
    if function is Model.in_flight:
        heap.compare(unite(call.keywords.values()))
        heap.observe(only(heap.network))  # a loop may read the result while it sends
        messages = heap.stored.messages | heap.read(heap.network)
        return heap.collect(
            call.node, frozenset, frozenset(one for one in messages if issubclass(one.cls, classes))
        )
    nodes = heap.stored.summarize(node for node in heap.stored.layout.nodes if isinstance(node, classes))
    return heap.collect(
        call.node, list, heap.create_tuple(call.node, [nodes, nodes]) if function is Model.pairs else nodes
    )


_Rule = Callable[[Expressions, Any, Call], Value]
_WITH_KEYWORDS: Final[dict[Any, _Rule]] = {
    **dict.fromkeys((sorted, min, max), _sort),
    **dict.fromkeys((dict, defaultdict, Counter, OrderedDict), _build_dict),
    **dict.fromkeys((zip, enumerate, product, pairwise), _pair_up),
    **dict.fromkeys((combinations, combinations_with_replacement, permutations), _pair_up),
    **dict.fromkeys((Model.all, Model.pairs, Model.in_flight), _list_instances),
    replace: _replace,
}
_WITHOUT_KEYWORDS: Final[dict[Any, _Rule]] = {
    **dict.fromkeys((len, bool, isinstance, at, Model.is_majority), _measure),
    **dict.fromkeys((int, float, str, repr, abs, range), _convert),
    **dict.fromkeys((list, tuple, deque, set, frozenset, iter, reversed, chain), _collect),
    **dict.fromkeys((copy, deepcopy), _copy),
    **dict.fromkeys((require, choose), _guard),
    **dict.fromkeys((Node.send, Node.reply, Node.broadcast), _send),
    **dict.fromkeys((map, filter), _apply_to_items),
    **dict.fromkeys((getattr, hasattr), _read_field),
    type: _find_class,
    sum: _sum,
    next: _take_first,
    dict.fromkeys: _build_from_keys,
    before: _evaluate_before,
}
