"""Python's functions. Each takes the evaluator first. A lazy one returns its items as a list."""

import copy
import dataclasses
import itertools
import typing
from collections.abc import Callable, Iterator, Mapping, Sequence
from enum import Enum
from types import UnionType
from typing import Any, Final

from dscheck.checker.proof.all_sizes.logic.terms import (
    BOOL,
    FALSE,
    INT,
    ONE,
    TRUE,
    ZERO,
    Op,
    Term,
    add,
    as_int,
    both,
    compute,
    constant,
    either,
    exists,
    index,
    ite,
    le,
    lt,
    make,
    neg,
    variable,
)
from dscheck.checker.proof.all_sizes.translation import containers
from dscheck.checker.proof.all_sizes.translation.attributes import Super, find_class, get_attribute
from dscheck.checker.proof.all_sizes.translation.constants import (
    lift,
    list_record_fields,
    lower,
    lower_count,
)
from dscheck.checker.proof.all_sizes.translation.counting import add_up, measure
from dscheck.checker.proof.all_sizes.translation.evaluator import Evaluator
from dscheck.checker.proof.all_sizes.translation.execution import Cell, Mode, View
from dscheck.checker.proof.all_sizes.translation.frames import Slot
from dscheck.checker.proof.all_sizes.translation.loops import find_least, in_any_order
from dscheck.checker.proof.all_sizes.translation.operators import is_less, is_node, is_number
from dscheck.checker.proof.all_sizes.translation.refusal import Unsupported
from dscheck.checker.proof.all_sizes.translation.values import (
    MODEL,
    NOTHING,
    Collection,
    Part,
    Record,
    Reference,
    Transient,
    Union,
    Value,
    cases,
    choice,
    contains,
    find_whole_sort,
    make_listed,
    make_tuple,
    map_items,
    pick,
    put,
    require_hashable,
    require_one_type,
    select,
    some,
    strip_counter,
    truth,
    walk,
)
from dscheck.checker.proof.all_sizes.translation.world import multiply
from dscheck.checker.rules.compiler import handlers
from dscheck.checker.rules.compiler.functions import format_field

_EMPTY: Final = make_tuple()
_MAX_NATIVE_ITEMS: Final = 200


def list_few(items: Iterator[Any]) -> list[Any]:
    listed = list(itertools.islice(items, _MAX_NATIVE_ITEMS + 1))
    if len(listed) > _MAX_NATIVE_ITEMS:
        raise Unsupported("a long sequence of constants")
    return listed


def call_method(
    run: Evaluator, owner: Value, name: str, arguments: Sequence[Value], keywords: Mapping[str, Value]
) -> Value:
    if type(owner) is str:
        if name.startswith("_") or not hasattr(str, name):
            raise Unsupported(f"the method `{name}` of a text")
        return run.call_natively(getattr(owner, name), arguments, keywords)
    if name == "_replace" and type(owner) is Record and not arguments:
        return replace_fields(run, owner, **keywords)
    return containers.call_method(run, owner, name, arguments, keywords)


def _convert_parts(run: Evaluator, items: Collection, convert: Callable[[Part], Part]) -> Collection:
    """Convert each part with its variables as binders. That must have no side effect."""
    parts, start = [], len(run.log)
    with in_any_order(run):
        for part in items.renamed():
            with run.under(part.condition, part.variables):
                if run.path is not FALSE:
                    parts.append(convert(part))
    for access in run.log[start:]:
        is_new = type(access.root) is Slot or (type(access.root) is Cell and access.root.time >= start)
        if access.mode is not Mode.READ and not is_new:
            raise Unsupported("a function with a side effect as an argument")
    return items.with_parts(parts, list)


def _convert_items(run: Evaluator, items: Collection, convert: Callable[[Value], Value]) -> Collection:
    depth = len(run.binders)
    return _convert_parts(
        run, items, lambda one: one._replace(value=run.take(convert(one.value), None, depth))
    )


def _select_items(run: Evaluator, items: Collection, test: Callable[[Value], Term]) -> Collection:
    return _convert_parts(
        run, items, lambda one: one._replace(condition=both(one.condition, test(one.value)))
    )


def _call_with(run: Evaluator, function: Value, item: Value) -> Value:
    return run.split(function, lambda one: item if one is None else run.call(one, [item], {}))


# -- tests and numbers


def _any(run: Evaluator, iterable: Value, /) -> Term:
    return some(_select_items(run, run.iterate(iterable, as_set=True), run.is_true))


def _all(run: Evaluator, iterable: Value, /) -> Term:
    items = run.iterate(iterable, as_set=True)
    return neg(some(_select_items(run, items, lambda one: neg(run.is_true(one)))))


def _len(run: Evaluator, sized: Value, /) -> Value:
    def measure_case(value: Value) -> Value:
        if type(value) is str:
            return constant(len(value))
        if type(value) is Record and value.is_tuple:
            return constant(len(value.values))
        if type(value) in (Reference, Collection) or (type(value) is View and value.depth is None):
            return measure(run.open(value))
        if value is None:
            return run.fail()
        raise Unsupported("the length of this value")

    return run.split(sized, measure_case)


def _to_number(run: Evaluator, value: Value) -> Term:
    """Return an int or a bool; an int if it can be either."""

    def convert(one: Value) -> Value:
        if one is None:
            return run.fail()
        if not is_number(one := strip_counter(one)):
            raise Unsupported("this value as a number")
        return one if len(cases(value)) == 1 else as_int(one)

    number = run.split(value, convert)
    return ZERO if number is NOTHING else number


def _sum(run: Evaluator, iterable: Value, /) -> Term:
    items = run.iterate(iterable)
    if any(type(one) is Record for part in items.parts for _, one in cases(part.value)):
        raise Unsupported("a sum of counters; add up their `.value`")
    return add_up(_convert_items(run, items, lambda one: _to_number(run, one)), lambda number: number)


def _abs(run: Evaluator, value: Value, /) -> Term:
    number = as_int(_to_number(run, value))
    return ite(lt(number, ZERO), compute(Op.SUB, ZERO, number), number)


def _int(run: Evaluator, value: Value = ZERO, /) -> Value:
    def convert(one: Value) -> Value:
        return run.call_natively(int, [one], {}) if type(one) is str else as_int(_to_number(run, one))

    return run.split(value, convert)


# -- first, least and greatest


def find_first(run: Evaluator, items: Collection) -> Value:
    """Return the first item, if there is one. If the order is unknown, a step may get any item."""
    if not (items.is_ordered or items.is_definite):
        if not run.is_step or run.unordered_loops or run.binders or run.lazy_depth:
            raise Unsupported("the first item of a set, in a property, a loop or a generator")
        with run.under(some(items)):
            return run.choose(items)
    first = NOTHING
    for part in reversed(list(items.renamed())):
        value = part.value
        if part.variables:
            value = put(value, {part.variables[0]: find_least(part.variables, part.condition)})
        first = choice(exists(part.variables, part.condition), value, first)
    return first


def _with_default(run: Evaluator, items: Collection, value: Value, default: Value) -> Value:
    if default is NOTHING:
        run.fail(neg(some(items)))
    return choice(some(items), value, default)


def _next(run: Evaluator, iterator: Value, default: Value = NOTHING, /) -> Value:
    if not isinstance(iterator, Transient) or (type(iterator) is View and iterator.depth is None):
        raise Unsupported("`next` of this value")
    items = run.iterate(iterator)
    return _with_default(run, items, find_first(run, items), default)


def _require_total_order(ranks: list[Value]) -> None:
    if any(type(one) is Collection for rank in ranks for one in walk(rank)):
        raise Unsupported("the least or greatest of sets or lists")
    require_one_type(ranks)


def _make_extreme(is_max: bool) -> Callable[..., Value]:
    def find_extreme(run: Evaluator, *arguments: Value, key: Value = None, default: Value = NOTHING) -> Value:
        if not arguments or (len(arguments) > 1 and default is not NOTHING):
            return run.fail()
        items = (
            run.iterate(arguments[0], as_set=True) if len(arguments) == 1 else make_listed(list, arguments)
        )
        ranked = _convert_items(
            run, items, lambda one: make_tuple(run.resolve(_call_with(run, key, one)), one)
        )
        _require_total_order([part.value.values[0] for part in ranked.parts])

        def beats(rank: Value, other: Value) -> Term:
            return is_less(run, other, rank) if is_max else is_less(run, rank, other)

        if key is None:
            if len(ranked.parts) > 1 and any(type(part.value.values[0]) is Record for part in ranked.parts):
                _select_unbeaten(run, ranked, beats)  # Python may compare any two tuples, and that may raise
            return _with_default(run, items, _fold_extreme(run, ranked, beats), default)
        best = map_items(_select_unbeaten(run, ranked, beats), lambda pair: pair.values[1])
        return _with_default(run, items, find_first(run, best), default)

    return find_extreme


def _select_unbeaten(run: Evaluator, ranked: Collection, beats: Callable[[Value, Value], Term]) -> Collection:
    def is_unbeaten(pair: Record) -> Term:
        return neg(some(_select_items(run, ranked, lambda other: beats(other.values[0], pair.values[0]))))

    return _select_items(run, ranked, is_unbeaten)


def _fold_extreme(run: Evaluator, ranked: Collection, beats: Callable[[Value, Value], Term]) -> Value:
    """Without a key, items that tie are equal, so their order does not matter."""
    best, has_best = NOTHING, FALSE
    for part in ranked.renamed():
        is_present, value = exists(part.variables, part.condition), part.value.values[1]
        if part.variables:
            unbeaten = _select_unbeaten(run, Collection(list, [part]), beats).parts
            value = pick(*unbeaten[0], is_present).values[1] if unbeaten else NOTHING
        with run.under(both(is_present, has_best)):
            is_better = FALSE if run.path is FALSE else beats(value, best)
        best = choice(both(is_present, either(neg(has_best), is_better)), value, best)
        has_best = either(has_best, is_present)
    return best


def _sorted(run: Evaluator, iterable: Value, /) -> Value:
    source = run.open(iterable) if type(iterable) is Reference else iterable
    is_set = type(source) is Collection and source.cls in (set, frozenset)
    items = run.iterate(source)
    values = [part.value for part in items.parts]
    if all(type(one) is Term and one.sort is not BOOL for one in values):
        sorts = {one.sort for one in values}
        is_distinct = is_set or (len(values) == 1 and items.parts[0].variables == (values[0],))
        if len(sorts) == 1 and is_distinct and not items.may_repeat:
            item = variable(sorts.pop())
            return run.create(Collection(list, [Part((item,), contains(items, item), item)], is_ordered=True))
        if len(sorts) == 1 and any(one.op is not Op.CONSTANT for one in values):
            return run.create(Collection(list, items.parts, may_repeat=items.may_repeat))
    if any(part.variables for part in items.parts):
        raise Unsupported("`sorted` of these items")
    ranks = [one.data if is_node(one) and one.op is Op.CONSTANT else lower(one) for one in values]
    try:
        order = sorted(range(len(ranks)), key=ranks.__getitem__)
    except TypeError:
        raise Unsupported("`sorted` of these items") from None
    if any(map(is_node, values)) and len({getattr(one, "sort", None) for one in values}) > 1:
        raise Unsupported("`sorted` of nodes of several classes")
    return run.create(Collection(list, [items.parts[at] for at in order], is_ordered=True))


# -- sequences


def _range(run: Evaluator, *arguments: Value) -> Value:
    numbers = [as_int(_to_number(run, one)) for one in arguments]
    if len(numbers) not in (1, 2) or all(one.op is Op.CONSTANT for one in numbers):
        return run.call_natively(range, numbers, {})
    low, high = [ZERO, *numbers][-2:]
    item = variable(INT)
    return Collection(range, [Part((item,), both(le(low, item), lt(item, high)), item)], is_ordered=True)


def _enumerate(run: Evaluator, iterable: Value, start: Value = ZERO) -> Collection:
    items, first = run.iterate(iterable), as_int(_to_number(run, start))
    if find_whole_sort(items) is not None:
        return map_items(items, lambda node: make_tuple(add(index(node), first), node))
    numbered = enumerate(items.list_items())
    return make_listed(list, [make_tuple(add(constant(at), first), one) for at, one in numbered])


def _zip(run: Evaluator, *iterables: Value, strict: Value = FALSE) -> Collection:
    columns = [run.iterate(one) for one in iterables]
    nodes = next((one for one in columns if find_whole_sort(one) is not None), None)
    if nodes is None:
        rows = [one.list_items() for one in columns]
        run.fail(both(run.is_true(strict), constant(len(set(map(len, rows))) > 1)))
        return make_listed(list, [make_tuple(*row) for row in zip(*rows, strict=False)])
    [part] = nodes.renamed()
    cells = [_find_by_position(column, part.value) for column in columns]
    for length, _ in cells:
        run.fail(both(run.is_true(strict), either(lt(length, cells[0][0]), lt(cells[0][0], length))))
    count = part.value.sort.count
    is_within = both(*(lt(index(part.value), length) for length, _ in cells if length is not count))
    return nodes.with_parts([Part(part.variables, is_within, make_tuple(*(item for _, item in cells)))], list)


def _find_by_position(items: Collection, node: Term) -> tuple[Term, Value]:
    """Return the length of a sequence, and its item at the position of a node."""
    if (sort := find_whole_sort(items)) is not None:
        assert sort.count is not None
        return sort.count, node if sort is node.sort else make(Op.AT, (index(node),), sort)
    match items.parts:
        case [Part((item,), Term(op=Op.AND, args=(one, other)), value)] if (
            items.cls is range and value is item
        ):
            lower_bound, upper_bound = (one, other) if one.op is Op.NOT else (other, one)
            low, high = lower_bound.args[0].args[1], upper_bound.args[1]
            return ite(lt(high, low), ZERO, compute(Op.SUB, high, low)), add(index(node), low)
    raise Unsupported("`zip` of nodes with these items")


def _reversed(run: Evaluator, sequence: Value, /) -> Collection:
    items = run.iterate(sequence)
    if isinstance(sequence, Transient | Union) or not items.is_ordered:
        raise Unsupported("`reversed` of something other than a sequence whose order is known")
    is_ordered = not any(part.variables for part in items.parts)
    return Collection(list, items.parts[::-1], is_ordered=is_ordered, may_repeat=items.may_repeat)


def _map(run: Evaluator, function: Value, iterable: Value, /) -> Collection:
    return _convert_items(run, run.iterate(iterable), lambda one: run.call(function, [one], {}))


def _filter(run: Evaluator, function: Value, iterable: Value, /) -> Collection:
    return _select_items(run, run.iterate(iterable), lambda one: run.is_true(_call_with(run, function, one)))


def _product(run: Evaluator, *iterables: Value, repeat: Value = ONE) -> Collection:
    factors = [run.iterate(one) for one in iterables] * lower_count(repeat)
    result = multiply(factors)
    result.is_ordered = all(one.is_definite for one in factors)
    return result


def list_combinations(run: Evaluator, iterable: Value, size: Value, /) -> Collection:
    items = run.iterate(iterable)
    if find_whole_sort(items) is not None and size is constant(2):
        return select(multiply([items, items]), lambda pair: lt(*map(index, pair.values)))
    chosen = list_few(itertools.combinations(items.list_items(), lower_count(size)))
    return make_listed(list, [make_tuple(*one) for one in chosen])


def _permutations(run: Evaluator, iterable: Value, size: Value = None, /) -> Collection:
    items = run.iterate(iterable).list_items()
    chosen = list_few(itertools.permutations(items, None if size is None else lower_count(size)))
    return make_listed(list, [make_tuple(*one) for one in chosen])


# -- dicts and records


def open_dict(run: Evaluator, value: Value) -> Collection:
    if type(value) not in (Reference, Collection) or value.cls is not dict:
        raise Unsupported("this value as a dict")
    content: Collection = run.open(value)
    return content


def list_keywords(run: Evaluator, value: Value) -> dict[str, Value]:
    parts = open_dict(run, value).parts
    if any(
        one.variables or one.condition is not TRUE or type(one.value.values[0]) is not str for one in parts
    ):
        raise Unsupported("`**` with keys that depend on the state")
    return dict(part.value.values for part in parts)


def _dict(run: Evaluator, source: Value = _EMPTY, /) -> Value:
    if getattr(source, "cls", None) is dict:
        return containers.copy_container(run, source)
    pairs = run.iterate(source)
    if not all(
        type(one.value) is Record and one.value.is_tuple and len(one.value.values) == 2 for one in pairs.parts
    ):
        raise Unsupported("`dict` of items that are no pairs")
    return containers.copy_container(run, containers.build_dict(pairs))


def _from_keys(run: Evaluator, keys: Value, value: Value = None, /) -> Value:
    pairs = map_items(run.iterate(keys), lambda key: make_tuple(key, value))
    pairs.is_ordered = True  # all values are the same
    return containers.copy_container(run, containers.build_dict(pairs))


def replace_fields(run: Evaluator, record: Value, /, **changes: Value) -> Value:
    def convert(one: Value) -> Value:
        if one is None:
            return run.fail()
        if type(one) is not Record or (fields := list_record_fields(one.cls)) is None:
            raise Unsupported("`replace` of this value")
        return run.call(one.cls, [], dict(zip(fields, one.values, strict=True)) | changes)

    return run.split(record, convert)


def _replace_dataclass(run: Evaluator, record: Value, /, **changes: Value) -> Value:
    if any(type(one) is Record and one.is_tuple for _, one in cases(record)):
        raise Unsupported("`replace` of a tuple")
    return replace_fields(run, record, **changes)


def _make_copy(is_deep: bool) -> Callable[..., Value]:
    def convert(run: Evaluator, value: Value) -> Value:
        if value is MODEL or is_node(value) or isinstance(value, Transient):
            raise Unsupported("a copy of a node, the model or a generator")
        if any(type(one) is object for one in walk(run.resolve(value) if is_deep else value)):
            raise Unsupported("a copy of an object")
        if not is_deep:
            is_container = type(value) in (Reference, Collection)
            return containers.copy_container(run, value) if is_container else value
        content = strip_counter(run.resolve(value))
        for one in itertools.islice(walk(content), 1, None):
            if type(one) is Collection or type(one) is Record or is_node(one):
                raise Unsupported("a deep copy of nested containers, records or nodes")
        return run.create(content) if type(content) is Collection else content

    return lambda run, value, /: run.split(value, lambda one: convert(run, one))


# -- classes


def is_instance(run: Evaluator, value: Value, classes: Value, /) -> Term:
    def lower_classes(one: Value) -> Any:
        if type(one) is Record and one.is_tuple:
            return tuple(map(lower_classes, one.values))
        is_protocol = getattr(one, "_is_protocol", False)
        if not isinstance(one, type | UnionType) or is_protocol:
            raise Unsupported("`isinstance` with something other than classes")
        return one

    def test(one: Value, wanted: Value) -> Term:
        try:
            return constant(issubclass(find_class(run, one), lower_classes(wanted)))
        except TypeError:  # such as for `list[int] | None`
            raise Unsupported("`isinstance` with something other than classes") from None

    return truth(run.split_pair(value, classes, test))


def _type(run: Evaluator, value: Value, /) -> Value:
    def convert(one: Value) -> Value:
        if type(one) in (Reference, Collection):
            raise Unsupported("the type of a container")
        return lift(find_class(run, one))

    return run.split(value, convert)


def _get_named(run: Evaluator, owner: Value, name: Value, /) -> Value:
    return run.split_pair(owner, name, lambda one, text: get_attribute(run, one, str(lower(text))))


def _lacks_key(run: Evaluator, holder: Value, key: Value, /) -> Value:
    def test(one: Value) -> Term:
        if getattr(one, "cls", None) is not dict or containers.find_table_keys(one) is not None:
            return FALSE
        require_hashable(plain := strip_counter(key))
        return neg(contains(run.open(one, plain), plain))

    return run.split(holder, test)


def _format(run: Evaluator, *arguments: Value) -> Value:
    if any(isinstance(one, Enum) for _, one in cases(arguments[0])):
        raise Unsupported("a member of an enum in an f-string")
    return run.call_natively(format_field, arguments, {})


FUNCTIONS: Final[dict[Any, Callable[..., Value]]] = {
    abs: _abs,
    all: _all,
    any: _any,
    bool: lambda run, value=FALSE, /: run.is_true(value),
    dict: _dict,
    enumerate: _enumerate,
    filter: _filter,
    frozenset: lambda run, iterable=_EMPTY, /: containers.make_set(run, frozenset, iterable),
    getattr: _get_named,
    int: _int,
    isinstance: is_instance,
    iter: lambda run, iterable, /: run.iterate(iterable),
    len: _len,
    list: lambda run, iterable=_EMPTY, /: containers.make_sequence(run, list, run.iterate(iterable)),
    map: _map,
    max: _make_extreme(is_max=True),
    min: _make_extreme(is_max=False),
    next: _next,
    print: lambda run, *values: None,
    range: _range,
    reversed: _reversed,
    set: lambda run, iterable=_EMPTY, /: containers.make_set(run, set, iterable),
    sorted: _sorted,
    sum: _sum,
    super: lambda run, cls, owner, /: Super(cls, owner),
    tuple: lambda run, iterable=_EMPTY, /: containers.make_sequence(run, tuple, run.iterate(iterable)),
    type: _type,
    zip: _zip,
    dict.fromkeys: _from_keys,
    itertools.chain: lambda run, *iterables: containers.concatenate(list(map(run.iterate, iterables))),
    itertools.combinations: list_combinations,
    itertools.permutations: _permutations,
    itertools.product: _product,
    copy.copy: _make_copy(is_deep=False),
    copy.deepcopy: _make_copy(is_deep=True),
    dataclasses.replace: _replace_dataclass,
    typing.cast: lambda run, _, value, /: value,
    format_field: _format,
    handlers.lacks_key: _lacks_key,
    handlers.lacks_index: lambda run, holder, position, /: FALSE,
}
"""Without `lacks_index`, the lookup itself fails, and the proof must show that it cannot."""
