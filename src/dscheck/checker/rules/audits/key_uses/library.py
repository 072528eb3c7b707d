"""What constructors, and the functions of Python and dscheck, do to summaries.

A function has a rule here if that computes more than its row in the table of Python's functions does.
Functions are recognised by their identity, so neither an alias nor a shadowed name misleads it.
"""

import ast
import logging
import math
from abc import ABCMeta
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Callable, Iterator
from contextlib import nullcontext, suppress
from copy import copy, deepcopy
from dataclasses import MISSING, fields, is_dataclass, replace
from enum import EnumType
from fractions import Fraction
from functools import partial, reduce
from heapq import nlargest, nsmallest
from itertools import (
    accumulate,
    chain,
    combinations,
    combinations_with_replacement,
    filterfalse,
    islice,
    pairwise,
    permutations,
    product,
    starmap,
)
from operator import add, attrgetter, itemgetter, methodcaller
from types import BuiltinFunctionType, FunctionType, MethodDescriptorType, MethodType
from typing import Any, Final, NewType

from dscheck.checker.notation.actions import choose, require
from dscheck.checker.notation.messages import Message
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.processes.declaration import at
from dscheck.checker.notation.properties import before
from dscheck.checker.notation.run import Disabled
from dscheck.checker.notation.tables import each
from dscheck.checker.rules.audits.key_uses.behaviors import apply_behavior
from dscheck.checker.rules.audits.key_uses.equivalents import GET_ITEM, describe_getter, find_equivalent
from dscheck.checker.rules.audits.key_uses.expressions import Call, Expressions
from dscheck.checker.rules.audits.key_uses.loops import Access, Basic, Calls, Exit, Loop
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
    Distinct,
    Part,
    Summary,
    UnboundedUseError,
    Unknown,
    UnknownUseError,
    Value,
    are_classes,
    has_unknown,
    is_record_class,
    only,
    select_iterators,
    unite,
)
from dscheck.common.errors import ModelError

_REPLACE_IN_TUPLE: Final = vars(Access)["_replace"].__code__
"""All named tuples share this code."""


def call_library(code: Expressions, function: Any, call: Call) -> Value:
    heap = code.heap
    if type(function) is partial:
        return _call_stored_partial(code, function, call)
    if equivalent := find_equivalent(function):
        return code.call(code.define(equivalent), call)
    if isinstance(function, type) and not heap.stored.is_library(function.__module__):
        return _construct(code, function, call)
    call.reject_further()
    if type(function) in (type, ABCMeta, FunctionType, BuiltinFunctionType):
        if function in _WITH_KEYWORDS:
            return _WITH_KEYWORDS[function](code, function, call)
        if function in _WITHOUT_KEYWORDS:
            if call.keywords:
                raise UnknownUseError
            return _WITHOUT_KEYWORDS[function](code, function, call)
    if type(function) is FunctionType and function.__code__ is _REPLACE_IN_TUPLE:
        return _replace_in_tuple(code, call)
    if type(function) is MethodDescriptorType and call.arguments:  # as in `map(str.lower, names)`
        return _call_unbound(code, function, call)
    if type(function) is NewType:
        return unite(call.arguments)
    return apply_behavior(code, function, call)


# -- functions as values


def _call_unbound(code: Expressions, function: MethodDescriptorType, call: Call) -> Value:
    receivers, *arguments = call.arguments
    if any(one.cls is not function.__objclass__ for one in receivers):
        raise UnknownUseError
    methods = unite(code.heap.wrap(call.site, MethodType, one, function.__name__) for one in receivers)
    return code.call(methods, Call(call.site, arguments, call.keywords))


def _create_getter(code: Expressions, function: Any, call: Call) -> Value:
    """For `itemgetter` and its like."""
    constants = list(map(call.get_constant, range(len(call.arguments))))
    if function is itemgetter and len(constants) == 1 and type(constants[0]) not in (int, str):
        return _create_partial(code, partial, Call(call.site, [code.define(GET_ITEM), *call.arguments]))
    if not constants or not all(type(one) in (int, str) for one in constants):
        raise UnknownUseError
    if (equivalent := describe_getter(function, tuple(constants))) is None:
        raise UnknownUseError
    return code.define(equivalent)


def _create_partial(code: Expressions, _: Any, call: Call) -> Value:
    """Its constant has the positions and keywords of its parts. The function is the first."""
    wrapper = code.heap.create(call.site, partial, (len(call.arguments), tuple(call.keywords)))
    for name, value in call.index_arguments().items():
        code.heap.add(wrapper, name, value)
    return only(wrapper)


def call_partial(code: Expressions, wrapper: Summary, call: Call) -> Value:
    count, names = wrapper.constant
    if not count:
        raise UnknownUseError
    function, *arguments = (code.heap.get(wrapper, position) for position in range(count))
    keywords = {name: code.heap.get(wrapper, name) for name in names} | call.keywords
    if any(one.cls is partial for one in function):
        raise UnknownUseError
    return code.call(function, replace(call.prepend(*arguments), keywords=keywords))


def _call_stored_partial(code: Expressions, wrapper: partial[Any], call: Call) -> Value:
    def summarize(value: Any) -> Value:
        return code.heap.summarize(id(value), [value])

    keywords = {name: summarize(value) for name, value in wrapper.keywords.items()} | call.keywords
    return code.call(
        summarize(wrapper.func), replace(call.prepend(*map(summarize, wrapper.args)), keywords=keywords)
    )


def _create_manager(code: Expressions, function: Any, call: Call) -> Value:
    """For `suppress`, whose part is the tuple of its classes, and `nullcontext`."""
    heap = code.heap
    is_suppress = function is suppress
    content = heap.create_tuple(call.site, call.arguments) if is_suppress else unite(call.arguments or [NONE])
    return heap.collect(call.site, function, content)


def _get_logger(code: Expressions, _: Any, call: Call) -> Value:
    if not call.given <= STR | NONE:
        raise UnknownUseError
    return code.heap.stored.summarize([logging.root])


# -- scalars


def _measure(code: Expressions, function: Any, call: Call) -> Value:
    given = unite(call.arguments)
    if function is not isinstance:
        code.heap.read_size(given)
    elif code.heap.stored.may_test_by_code(code.heap.list_reachable(unite(call.arguments[1:]))):
        raise UnknownUseError
    if function in (at, Model.is_majority) and has_unknown(given):
        raise UnknownUseError
    if function is len and not all(hasattr(one.cls, "__len__") for one in given):
        code.heap.fail(TypeError)
    return INT if function is len else BOOL


def _convert(code: Expressions, function: Any, call: Call) -> Value:
    heap, given = code.heap, unite(call.arguments)
    if has_unknown(given):
        raise UnknownUseError
    if function in (str, repr):
        code.format(given, call.site)
    if not given <= INTEGERS or len(call.arguments) > 2 or function is Fraction:
        heap.fail()
    if function is round:
        return INT if given <= INTEGERS or len(call.arguments) == 1 else NUMBERS
    return STR if function is repr else ATOMS[float if function is Fraction else function]


def _find_class(code: Expressions, _: Any, call: Call) -> Value:
    """Only for records and nodes. The summary of another object may stand for a subclass or a proxy."""
    classes = {one.cls for one in unite(call.arguments)}
    if len(call.arguments) != 1 or not all(is_record_class(cls) or issubclass(cls, Node) for cls in classes):
        raise UnknownUseError
    return code.heap.stored.summarize(classes)


def _sum(code: Expressions, _: Any, call: Call) -> Value:
    """Also for `math.prod`."""
    heap, iterable = code.heap, unite(call.arguments[:1])
    terms = heap.iterate(iterable) | unite((*call.arguments[1:], *call.keywords.values()))
    if terms and all(one.cls in (list, tuple) for one in terms) and len(call.arguments) == 2:
        heap.observe(iterable | terms)
        return code.operate(call.site, ast.Add(), terms, terms) | call.arguments[1]
    if not terms <= NUMBERS | NONE:
        raise UnknownUseError
    if not terms <= NUMBERS:
        heap.fail(TypeError)
    if terms & ATOMS[float]:  # rounding depends on the order
        heap.observe(iterable)
        return NUMBERS
    return INTEGERS if terms & BOOL and call.given != iterable else INT


def _reduce(code: Expressions, function: Any, call: Call) -> Value:
    """Also for `accumulate`."""
    heap = code.heap
    if function is reduce and 2 <= len(call.arguments) <= 3 and not call.keywords:
        combine, iterable, *start = call.arguments
    elif function is accumulate and 1 <= len(call.arguments) <= 2 and call.keywords.keys() <= {"initial"}:
        iterable, combine = [*call.arguments, heap.stored.summarize([add])][:2]
        start = list(call.keywords.values())
    else:
        raise UnknownUseError
    with heap.creating_iterator(call.site) as results:
        items = heap.iterate(iterable)
        heap.add(results, Part.ANY, items | unite(start))
        heap.note_distinct(results, Distinct.NOTHING)
        step = Call((call.site, function), [heap.get(results), items])
        heap.add(results, Part.ANY, code.call(combine, step))
    totals = heap.get(results)
    if function is accumulate or not _is_commutative(combine, totals):
        heap.observe(iterable)
    if function is reduce and not start:
        heap.fail(TypeError)
    return totals if function is reduce else only(results)


def _is_commutative(function: Value, operands: Value) -> bool:
    """Return whether a function of two operands is also associative, and changes neither."""
    if len(function) != 1:
        return False
    operation = next(iter(function)).constant
    match find_equivalent(operation) or operation:
        case ast.Lambda(
            ast.arguments([], [ast.arg(first), ast.arg(second)]),
            ast.BinOp(ast.Name(left), kind, ast.Name(right)),
        ) if {first, second} == {left, right}:
            is_bitwise = isinstance(kind, ast.BitOr | ast.BitAnd | ast.BitXor)
            if operands <= INT:
                return is_bitwise or isinstance(kind, ast.Add | ast.Mult)
            return is_bitwise and (operands <= BOOL or {one.cls for one in operands} in ({set}, {frozenset}))
    return operands <= INT and any(operation is one for one in (min, max, math.gcd, math.lcm))


def _sort(code: Expressions, function: Any, call: Call) -> Value:
    """Also for `min` and `max`. The order of the input decides ties."""
    heap, given = code.heap, unite(call.arguments)
    iterable = given if len(call.arguments) == 1 else heap.collect(call.site, tuple, given)
    heap.read_size(call.keywords.get("reverse", NOTHING))
    if function is not sorted and iterable is given and "default" not in call.keywords:
        heap.fail(ValueError)  # it is empty in every order
    ranks = items = heap.iterate(iterable)
    has_ties, are_pairs = False, heap.find_distinct(iterable) is Distinct.FIRST
    if key := call.keywords.get("key", NOTHING) - NONE:
        with heap.running(Loop(orders=heap.find_orders(iterable))) as loop:
            ranks = code.call(key, Call((call.site, "key"), [items]))
        if call.keywords["key"] & NONE:
            ranks |= items
        for summary, accesses in loop.accesses.items():
            if any(access.is_write for access in accesses):
                heap.note_change_between_items(summary, iterable)
        has_ties = not all(_keeps_item(one.constant, are_pairs=are_pairs) for one in key)
    elif are_pairs:  # the keys differ, so no values are compared
        ranks = unite(heap.get(pair, 0) for pair in items)
    heap.compare(ranks | items)
    if has_ties or not heap.is_totally_ordered(ranks - NONE):  # a None raises in every order
        heap.observe(iterable)
    if not heap.is_totally_ordered(ranks):
        heap.fail(TypeError)
    if function is sorted:
        return heap.collect(call.site, list, items)
    return items | call.keywords.get("default", NOTHING)


def _select_smallest(code: Expressions, _: Any, call: Call) -> Value:
    if len(call.arguments) != 2 or not call.arguments[0] <= INTEGERS:
        raise UnknownUseError
    return _sort(code, sorted, Call(call.site, call.arguments[1:], call.keywords))


def _keeps_item(function: object, *, are_pairs: bool) -> bool:
    """Return whether a key function has its item in its result, as ``lambda n: (load[n], n)`` does."""
    match find_equivalent(function) or function:
        case ast.Lambda(ast.arguments([], [ast.arg(name)]), result):
            parts = set(map(ast.unparse, result.elts if isinstance(result, ast.Tuple) else [result]))
            return name in parts or (are_pairs and f"{name}[0]" in parts)
    return False


# -- containers and iterators


def _collect(code: Expressions, function: Any, call: Call) -> Value:
    if len(call.arguments) > 1:
        raise UnknownUseError
    heap, given = code.heap, unite(call.arguments)
    return heap.collect(
        call.site, function, heap.iterate(given), heap.find_orders(given), heap.find_distinct(given)
    )


def _chain(code: Expressions, function: Any, call: Call) -> Value:
    """Also for the other functions that give all items of their arguments."""
    if len(call.arguments) > 1 and function is not chain:
        raise UnknownUseError
    heap, sources = code.heap, unite(call.arguments)
    with heap.creating_iterator(call.site) as result:
        if function == chain.from_iterable:
            heap.add_orders(result, heap.find_orders(sources))
            sources = heap.iterate(sources)
        heap.add(result, Part.ANY, heap.iterate(sources))
        heap.add_orders(result, heap.find_orders(sources))
        is_single = len(call.arguments) == 1 and function != chain.from_iterable
        heap.note_distinct(result, heap.find_distinct(sources) if is_single else Distinct.NOTHING)
    return only(result)


def _take_some(code: Expressions, function: Any, call: Call) -> Value:
    if len(call.arguments) == 2 and call.arguments[1] == NONE:
        return _chain(code, function, Call(call.site, call.arguments[:1]))
    return apply_behavior(code, function, call)


def _build_dict(code: Expressions, function: Any, call: Call) -> Value:
    heap, factory, given = code.heap, None, call.arguments
    if function is defaultdict and given:
        factories, *given = given
        factory = next(iter(factories)).constant if len(factories) == 1 and are_classes(factories) else None
        if factory is None:
            raise UnknownUseError
    result = heap.create(call.site, function, factory)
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
    heap.note_insertion(result := heap.create(call.site, dict), heap.iterate(keys), heap.find_orders(keys))
    heap.add(result, Part.ANY, unite(call.arguments[1:] or [NONE]))
    return only(result)


def _pair_up(code: Expressions, function: Any, call: Call) -> Value:
    """The rows of `product` and `permutations` are the same for all orders, apart from their own order."""
    heap = code.heap
    iterables = call.arguments if function in (zip, product) else call.arguments[:1]
    if not unite((*call.arguments[len(iterables) :], *call.keywords.values())) <= INTEGERS | NONE:
        raise UnknownUseError
    with heap.creating_iterator(call.site) as result:
        columns = list(map(heap.iterate, iterables))
        if function in (zip, enumerate) or (function is product and not call.keywords):
            rows = heap.create_tuple(call.site, [INT, *columns] if function is enumerate else columns)
        elif call.get_constant(1) == 2:
            rows = heap.create_tuple(call.site, columns * 2)
        else:
            rows = heap.collect(call.site, tuple, unite(columns))
        heap.add(result, Part.ANY, rows)
        heap.note_distinct(result, Distinct.NOTHING)
        if "strict" in call.keywords:
            heap.fail(ValueError)
    heap.fail(TypeError, ValueError)
    if function in (product, permutations):
        heap.add_orders(result, heap.find_orders(unite(iterables)))
    else:
        heap.observe(unite(iterables))
    return only(result)


def _apply_to_items(code: Expressions, function: Any, call: Call) -> Value:
    """`map` and `filter` are analysed like a generator expression."""
    if len(call.arguments) < 2:
        raise UnknownUseError
    heap, (applied, *iterables) = code.heap, call.arguments
    sources, is_filter = unite(iterables), function in (filter, filterfalse)
    if len(iterables) > 1:
        heap.observe(sources)
    with heap.creating_iterator(call.site) as result, heap.running(Loop()) as loop:
        columns = list(map(heap.iterate, iterables))
        heap.start_iterations(loop, sources, unite(columns))
        inner = Call((call.site, function), columns)
        if function is starmap:
            inner.arguments = []
            code.spread(inner, columns[0])
        results = code.call(applied - NONE if is_filter else applied, inner)
        if is_filter:
            heap.read_size(results | columns[0])
        heap.add(result, Part.ANY, columns[0] if is_filter else results)
        heap.add_orders(result, loop.orders)
        heap.note_distinct(result, heap.find_distinct(sources) if is_filter else Distinct.NOTHING)
        if StopIteration in loop.raised:  # it ends the iterator
            loop.exits.add(Exit.ORDERED)
    return only(result)


def _take_first(code: Expressions, _: Any, call: Call) -> Value:
    code.heap.observe(iterator := unite(call.arguments[:1]))
    if iterator != select_iterators(iterator):
        code.heap.fail(TypeError)
    default = unite(call.arguments[1:]) if call.arguments[1:] else code.heap.fail(StopIteration)
    return code.heap.iterate(iterator) | default


def _copy(code: Expressions, _: Any, call: Call) -> Value:
    """The summaries of the original stand for the copy too."""
    original = unite(call.arguments[:1])
    if len(call.arguments) != 1 or any(issubclass(one.cls, Node | Model | Iterator) for one in original):
        raise UnknownUseError
    if not code.heap.network_views.isdisjoint(original):  # the copy is a built-in set
        raise UnknownUseError
    code.heap.compare(original)
    return original


# -- records and objects


def _construct(code: Expressions, cls: Any, call: Call) -> Value:
    heap, stored = code.heap, code.heap.stored
    if isinstance(cls, EnumType) and stored.is_known_class(cls) and "_missing_" not in vars(cls):
        heap.compare(call.given)
        return heap.summarize(cls, cls) | heap.fail()
    is_plain = type(cls).__call__ is type.__call__ and stored.is_known_class(cls)
    if not is_plain or issubclass(cls, Model | Node):
        raise UnknownUseError
    is_tuple = issubclass(cls, tuple)
    result = heap.create(call.site, cls, length=len(cls._fields) if is_tuple else None)
    if stored.is_written(cls.__init__, cls) and not is_tuple:
        code.call(code.bind(result, cls.__init__, call.site), call)
        return only(result)
    if not (is_tuple or _is_plain_record(cls)) or stored.is_written(cls.__init__, cls):
        raise UnknownUseError
    given = dict(zip(cls.__match_args__, call.arguments, strict=False)) | call.keywords
    for position, name in enumerate(cls._fields if is_tuple else [field.name for field in fields(cls)]):
        further = (call.further or NOTHING) | (call.further_keywords or NOTHING)
        value = given[name] if name in given else further | _create_default(code, cls, name, call)
        heap.add(result, position if is_tuple else name, value)
    if finish := stored.list_members(cls).get("__post_init__"):
        code.call(code.bind(result, finish, call.site), Call((call.site, cls)))
    return only(result)


def _is_plain_record(cls: Any) -> bool:
    """Return whether its constructor only stores its arguments, and calls any `__post_init__`."""
    if not is_dataclass(cls):
        return False
    positional = tuple(field.name for field in fields(cls) if field.init and not field.kw_only)
    has_setter = any(isinstance(getattr(cls, field.name, None), property) for field in fields(cls))
    return getattr(cls, "__match_args__", None) == positional and not has_setter


def _create_default(code: Expressions, cls: Any, name: str, call: Call) -> Value:
    heap = code.heap
    if issubclass(cls, tuple):
        defaults = cls._field_defaults
        return heap.summarize((cls, name), [defaults[name]]) if name in defaults else heap.fail(TypeError)
    if issubclass(cls, Message) and name in ("src", "dst"):  # `send` fills these in
        return NONE | heap.stored.summarize(heap.stored.layout.nodes)
    field = cls.__dataclass_fields__[name]
    if field.default_factory is MISSING:
        return (
            heap.fail(TypeError) if field.default is MISSING else heap.summarize((cls, name), [field.default])
        )
    return code.call(heap.stored.summarize([field.default_factory]), Call((call.site, name)))


def _replace(code: Expressions, _: Any, call: Call) -> Value:
    results = NOTHING
    for record in unite(call.arguments):
        if not _is_plain_record(record.cls):
            raise UnknownUseError
        kept = {field.name: code.heap.read(record, field.name) for field in fields(record.cls) if field.init}
        results |= _construct(code, record.cls, Call(call.site, [], kept | call.keywords))
    return results


def _replace_in_tuple(code: Expressions, call: Call) -> Value:
    results = NOTHING
    for record in unite(call.arguments):
        names = enumerate(getattr(record.cls, "_fields", ()))
        kept = {name: code.heap.read(record, position) for position, name in names}
        if not call.keywords.keys() <= kept.keys():
            raise UnknownUseError
        results |= _construct(code, record.cls, Call(call.site, [], kept | call.keywords))
    return results


def _read_field(code: Expressions, function: Any, call: Call) -> Value:
    """For `getattr` and `hasattr` with a constant name, on records that may lack it."""
    if type(name := call.get_constant(1)) is not str:
        raise UnknownUseError
    records, _, *default = call.arguments
    heap, found = code.heap, unite(default)
    for record in records:
        if function is getattr and not default:
            found |= code.read_attribute(record, name, call.site)
            continue
        if not is_record_class(record.cls):
            raise UnknownUseError
        is_field = name in getattr(record.cls, "__dataclass_fields__", ())
        if is_field or hasattr(record.cls, name):
            if type(getattr(record.cls, name, None)) is property:  # its AttributeError would be caught
                raise UnknownUseError
            found |= code.read_attribute(record, name, call.site)
        elif not issubclass(record.cls, tuple):
            found |= heap.read(record, name)
    return found if function is getattr else BOOL


# -- the notation


def _guard(code: Expressions, function: Any, call: Call) -> Value:
    code.heap.read_size(given := unite(call.arguments))
    code.heap.fail(Disabled)
    return code.heap.iterate(given) if function is choose else NONE


def _evaluate_before(code: Expressions, _: Any, call: Call) -> Value:
    return code.call(unite(call.arguments), Call(call.site))


def _send(code: Expressions, _: Any, call: Call) -> Value:
    heap = code.heap
    if len(call.arguments) < 2 or has_unknown(call.given):
        raise UnboundedUseError
    # `reply` and `broadcast` use these two, which a class of nodes may override.
    for sender, name in product(call.arguments[0], ("send", "peers")):
        if getattr(sender.cls, name, None) is not vars(Node)[name]:
            raise UnknownUseError
    mode = Basic.ORDERED if heap.stored.layout.model.network == "fifo" else Calls("add")
    heap.write(
        heap.network, Part.ANY, call.arguments[-1] | heap.fail(TypeError, AttributeError, ModelError), mode
    )
    heap.note_insertion(heap.network)
    heap.compare(call.arguments[-1])
    return NONE


def _fill_table(code: Expressions, _: Any, call: Call) -> Value:
    """The table that it is assigned to has the keys."""
    code.heap.add(table := code.heap.create(call.site, dict), Part.ANY, unite(call.arguments))
    return only(table)


def _list_instances(code: Expressions, function: Any, call: Call) -> Value:
    heap = code.heap
    classes = tuple(one.constant for one in unite(call.arguments[1:]))
    if len(call.arguments) != 2 or not are_classes(call.arguments[1]):
        raise UnknownUseError
    if function is Model.in_flight:
        heap.compare(unite(call.keywords.values()))
        heap.observe(only(heap.network))  # a loop may read the result while it sends
        messages = heap.stored.messages | heap.read(heap.network)
        matching = frozenset(one for one in messages if issubclass(one.cls, (*classes, Unknown)))
        heap.include(heap.network_views, view := heap.collect(call.site, frozenset, matching))
        return view
    nodes = heap.stored.summarize(node for node in heap.stored.layout.nodes if isinstance(node, classes))
    return heap.collect(
        call.site, list, heap.create_tuple(call.site, [nodes, nodes]) if function is Model.pairs else nodes
    )


_Rule = Callable[[Expressions, Any, Call], Value]
_WITH_KEYWORDS: Final[dict[Any, _Rule]] = {
    **dict.fromkeys((sorted, min, max), _sort),
    **dict.fromkeys((nsmallest, nlargest), _select_smallest),
    **dict.fromkeys((sum, math.prod), _sum),
    **dict.fromkeys((reduce, accumulate), _reduce),
    **dict.fromkeys((dict, defaultdict, Counter, OrderedDict), _build_dict),
    **dict.fromkeys((zip, enumerate, product, pairwise), _pair_up),
    **dict.fromkeys((combinations, combinations_with_replacement, permutations), _pair_up),
    **dict.fromkeys((Model.all, Model.pairs, Model.in_flight), _list_instances),
    replace: _replace,
    partial: _create_partial,
}
_WITHOUT_KEYWORDS: Final[dict[Any, _Rule]] = {
    **dict.fromkeys((len, bool, isinstance, at, Model.is_majority), _measure),
    **dict.fromkeys((int, float, str, repr, round, range, Fraction), _convert),
    **dict.fromkeys((list, tuple, deque, set, frozenset), _collect),
    **dict.fromkeys((iter, reversed, chain, chain.from_iterable), _chain),
    **dict.fromkeys((copy, deepcopy), _copy),
    each: _fill_table,
    **dict.fromkeys((require, choose), _guard),
    **dict.fromkeys((Node.send, Node.reply, Node.broadcast), _send),
    **dict.fromkeys((map, starmap, filter, filterfalse), _apply_to_items),
    **dict.fromkeys((getattr, hasattr), _read_field),
    **dict.fromkeys((itemgetter, attrgetter, methodcaller), _create_getter),
    **dict.fromkeys((suppress, nullcontext), _create_manager),
    logging.getLogger: _get_logger,
    type: _find_class,
    next: _take_first,
    islice: _take_some,
    dict.fromkeys: _build_from_keys,
    before: _evaluate_before,
}
