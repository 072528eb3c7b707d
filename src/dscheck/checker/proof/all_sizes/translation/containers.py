"""The methods of sets, dicts and lists."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from itertools import combinations
from typing import Any, Final

from dscheck.checker.proof.all_sizes.logic.terms import (
    FALSE,
    ONE,
    TRUE,
    both,
    constant,
    either,
    exists,
    index,
    neg,
    substitute,
)
from dscheck.checker.proof.all_sizes.translation.counting import add_up
from dscheck.checker.proof.all_sizes.translation.evaluator import Evaluator
from dscheck.checker.proof.all_sizes.translation.execution import (
    ORDER_MATTERS,
    Cell,
    Mode,
    Scope,
    View,
)
from dscheck.checker.proof.all_sizes.translation.refusal import Unsupported
from dscheck.checker.proof.all_sizes.translation.values import (
    NOTHING,
    SEQUENCES,
    SETS,
    Collection,
    Part,
    Reference,
    Transient,
    Value,
    cases,
    choice,
    contains,
    equal,
    find_free,
    find_whole_sort,
    is_subset,
    list_key_variables,
    list_keys,
    list_part_values,
    look_up,
    make_listed,
    make_tuple,
    map_items,
    merge,
    require_hashable,
    require_one_type,
    select,
    some,
    strip_counter,
)
from dscheck.checker.proof.all_sizes.translation.world import StateVariable
from dscheck.checker.rules.compiler.code import NodeOp


def find_table_keys(value: Value) -> Collection | None:
    if type(value) is Reference and type(root := value.root) is StateVariable:
        return root.keys if len(value.selector) == (root.nodes is not None) else None
    return None


def _list_members(run: Evaluator, iterable: Value) -> Collection:
    members = Collection(set, run.iterate(iterable, as_set=True).parts)
    require_hashable(make_tuple(*(part.value for part in members.parts)))
    return members


# -- creation


def make_set(run: Evaluator, cls: type, iterable: Value) -> Value:
    return run.create(Collection(cls, _list_members(run, iterable).parts))


def make_sequence(run: Evaluator, cls: type, items: Collection) -> Value:
    if cls is tuple:
        return make_tuple(*items.list_items()) if items.is_definite else items.with_parts(items.parts, tuple)
    return run.create(_hold(run, items.with_parts(items.parts, list)))


def _hold(run: Evaluator, content: Collection) -> Collection:
    """Return the content of a new container, whose items stay those of another."""
    return map_items(content, lambda item: run.take(item, None, len(run.binders)), content.cls)


def concatenate(sequences: Sequence[Collection]) -> Collection:
    return Collection(
        list,
        [part for one in sequences for part in one.renamed()],
        is_ordered=all(one.is_ordered or one.is_definite for one in sequences),
        may_repeat=any(one.may_repeat for one in sequences),
    )


def build_dict(entries: Collection) -> Collection:
    """Return the dict with some pairs of a key and a value."""
    parts = list(entries.renamed())
    if not entries.is_ordered:
        for first, second in combinations(parts, 2):
            is_same_key = equal(first.value.values[0], second.value.values[0])
            if both(first.condition, second.condition, is_same_key) is not FALSE:
                raise Unsupported(ORDER_MATTERS)
    result = Collection(dict, ())
    for part in parts:
        result = _put_entry(result, Scope(part.variables, part.condition), *part.value.values)
    return result


def _put_entry(old: Collection, scope: Scope, key: Value, value: Value) -> Collection:
    require_hashable(key)
    require_one_type([key, *list_part_values(list_keys(old))])
    key, value = scope.put(key), scope.put(value)
    kept = tuple(one for one in scope.variables if one in list_key_variables(key))
    others = [one for one in scope.variables if one not in kept]
    if not (find_free(key) | find_free(value)).isdisjoint(others):
        raise Unsupported("a dict whose keys are computed from the items of a loop")
    remaining = select(old, lambda entry: neg(scope.close(equal(entry.values[0], key))))
    added = Part(kept, exists(others, scope.condition), make_tuple(key, value))
    return Collection(dict, [*remaining.parts, added])


def combine(run: Evaluator, op: NodeOp, left: Value, right: Value) -> Value:
    """Return the result of an operator on two containers."""
    if any(type(one) is View and one.depth is not None for one in (left, right)):
        raise Unsupported("this operation on a generator")
    one, other = run.open(left), run.open(right)
    if one.cls in SETS and other.cls in SETS and op in _SET_OPERATIONS:
        if any(type(each) is View and each.is_network for each in (left, right)):
            raise Unsupported("this operation on the messages in flight; write set(...) around them")
        cls = set if type(right) is View else one.cls
        return run.create(Collection(cls, _SET_OPERATIONS[op](one, other)))
    if View not in (type(left), type(right)) and one.cls is other.cls:
        if one.cls in (list, tuple) and op == NodeOp.ADD:
            return make_sequence(run, one.cls, concatenate([one, other]))
        if one.cls is dict and op == NodeOp.BIT_OR:
            return run.create(_hold(run, update_dict(one, other)))
    raise Unsupported("this operation on containers")


def update_dict(old: Collection, new: Collection) -> Collection:
    require_one_type(list_part_values(list_keys(old), list_keys(new)))
    return Collection(dict, select(old, lambda entry: neg(contains(new, entry.values[0]))).parts + new.parts)


def _subtract(left: Collection, right: Collection) -> list[Part]:
    return select(left, lambda one: neg(contains(right, one))).parts


def _intersect(left: Collection, right: Collection) -> list[Part]:
    require_one_type(list_part_values(left, right))
    return select(left, lambda one: contains(right, one)).parts


_SET_OPERATIONS: Final[dict[str, Callable[[Collection, Collection], list[Part]]]] = {
    NodeOp.BIT_OR: lambda left, right: left.parts + right.parts,
    NodeOp.BIT_AND: _intersect,
    NodeOp.SUB: _subtract,
    NodeOp.BIT_XOR: lambda left, right: _subtract(left, right) + _subtract(right, left),
}


# -- changes


def check_members(run: Evaluator, root: object, members: Collection) -> None:
    """A set variable raises for a member that its annotation does not allow."""
    if type(root) is StateVariable and (universe := root.universe) is not None:
        require_one_type(list_part_values(members, universe))
        run.fail(neg(is_subset(members, universe)))


def _extend(run: Evaluator, target: Reference, items: Collection, *member: Value) -> None:
    def add_parts(old: Collection, scope: Scope) -> Collection:
        added = [
            Part(
                (*scope.variables, *part.variables),
                both(scope.condition, substitute(part.condition, scope.solved)),
                scope.put(part.value),
            )
            for part in items.renamed()
        ]
        if old.cls is set:
            return Collection(set, [*old.parts, *map(_drop_unused_variables, added)])
        is_ordered = (items.is_ordered or items.is_definite) and not run.unordered_loops
        may_repeat = items.may_repeat or run.is_repeating
        return concatenate([old, Collection(list, added, is_ordered=is_ordered, may_repeat=may_repeat)])

    check_members(run, target.root, items)
    run.change(target, Mode.ADD, add_parts, *member)


def _drop_unused_variables(part: Part) -> Part:
    used = find_free(part.value)
    unused = [one for one in part.variables if one not in used]
    return Part(
        tuple(one for one in part.variables if one in used), exists(unused, part.condition), part.value
    )


def _remove(run: Evaluator, target: Reference, test: Callable[[Value, Scope], Any], *member: Value) -> None:
    if find_table_keys(target) is not None:
        raise Unsupported("the removal of a key from a table")

    def remove_items(old: Collection, scope: Scope) -> Collection:
        def is_kept(item: Value) -> Any:
            return neg(scope.close(test(item.values[0] if old.cls is dict else item, scope)))

        return select(old, is_kept)

    run.change(target, Mode.REMOVE, remove_items, *member)


def set_item(run: Evaluator, target: Value, key: Value, value: Value) -> None:
    if type(target) is not Reference or target.cls is not dict:
        raise Unsupported("an assignment to an item of a list, or of a container that cannot change")
    require_hashable(key := strip_counter(key))
    root = target.root
    if (keys := find_table_keys(target)) is not None:
        assert type(root) is StateVariable
        run.fail(neg(contains(keys, key)))
        run.peek(target)  # the reference must still be valid
        run.assign_variable(root, (*target.selector, key), value)
        return
    if run.is_held_at(value, root, (*target.selector, key)):
        return
    held = run.take(value, root, root.depth if type(root) is Cell else -1)
    run.change(target, Mode.ASSIGN, lambda old, scope: _put_entry(old, scope, key, held), key, value=held)


def _add(run: Evaluator, target: Reference, member: Value) -> None:
    require_hashable(member)
    _extend(run, target, make_listed(set, [run.prune(member)]), member)


def _discard(run: Evaluator, target: Reference, member: Value) -> None:
    require_hashable(member)
    _remove(run, target, lambda item, scope: equal(item, scope.put(member)), member)


def _remove_member(run: Evaluator, target: Reference, member: Value) -> None:
    require_hashable(member)
    run.fail(neg(contains(run.open(target, member), member)))
    _discard(run, target, member)


def _pop_member(run: Evaluator, target: Reference) -> Value:
    members = run.iterate(target)
    run.fail(neg(some(members)))
    member = run.find_first(members)
    _discard(run, target, member)
    return member


def _clear(run: Evaluator, target: Reference) -> None:
    if target.cls is list:
        raise Unsupported("the method `clear` of a list")
    _remove(run, target, lambda *_: TRUE)


@contextmanager
def _consuming(run: Evaluator, target: Reference, iterable: Value) -> Iterator[None]:
    """Python changes the target after each item, so an iterator that reads it would see those changes."""
    start = len(run.log)
    yield
    is_lazy = any(isinstance(one, Transient) for _, one in cases(iterable))
    if is_lazy and any(access.root is target.root for access in run.log[start:]):
        raise Unsupported("a generator that reads the container that it fills or empties; write a list")


def _list_argument(run: Evaluator, target: Reference, iterable: Value) -> Collection:
    with _consuming(run, target, iterable):
        return _list_members(run, iterable)


def _update_set(run: Evaluator, target: Reference, iterable: Value) -> None:
    _extend(run, target, _list_argument(run, target, iterable))


def _subtract_in_place(run: Evaluator, target: Reference, iterable: Value) -> None:
    members = _list_argument(run, target, iterable)
    _remove(run, target, lambda item, scope: contains(scope.put(members), item))


def _intersect_in_place(run: Evaluator, target: Reference, iterable: Value) -> None:
    members = _list_argument(run, target, iterable)
    require_one_type(list_part_values(run.peek(target), members))
    _remove(run, target, lambda item, scope: neg(contains(scope.put(members), item)))


def _extend_list(run: Evaluator, target: Reference, iterable: Value) -> None:
    if type(cell := target.root) is not Cell:
        raise Unsupported("a list in the state")
    with _consuming(run, target, iterable):
        items = run.iterate(iterable)
    _extend(run, target, map_items(items, lambda item: run.take(item, cell, cell.depth)))


def _append(run: Evaluator, target: Reference, item: Value) -> None:
    _extend_list(run, target, make_tuple(item))


def _update_dict(run: Evaluator, target: Reference, other: Value) -> None:
    if getattr(other, "cls", None) is not dict:
        raise Unsupported("`update` with something other than a dict")
    for part in run.open(other).renamed():
        with run.under(part.condition, part.variables):
            set_item(run, target, *part.value.values)


def _pop_key(run: Evaluator, target: Reference, key: Value, default: Value = NOTHING) -> Value:
    require_hashable(key := strip_counter(key))
    is_present, value = look_up(run.open(target, key), key)
    if default is NOTHING:
        run.fail(neg(is_present))
    _discard(run, target, key)
    return choice(is_present, value, default)


def _set_default(run: Evaluator, target: Reference, key: Value, default: Value = None) -> Value:
    require_hashable(key := strip_counter(key))
    with run.under(neg(contains(run.open(target, key), key))):
        if run.path is not FALSE:
            set_item(run, target, key, default)
    return look_up(run.open(target, key), key)[1]


# -- queries


def _get(run: Evaluator, holder: Value, key: Value, default: Value = None) -> Value:
    require_hashable(key := strip_counter(key))
    is_present, value = look_up(run.open(holder, key), key)
    return choice(is_present, value, default)


def _view_keys(run: Evaluator, holder: Value) -> View:
    start = len(run.log)
    return run.make_view(Collection(set, list_keys(run.open(holder)).parts), start, is_iterator=False)


def _view_values(run: Evaluator, holder: Value) -> View:
    start = len(run.log)
    return run.make_view(map_items(run.open(holder), lambda entry: entry.values[1]), start, is_iterator=False)


def _view_items(run: Evaluator, holder: Value) -> View:
    start = len(run.log)
    view = run.make_view(Collection(list, run.open(holder).parts), start, is_iterator=False)
    view.has_entries = True
    return view


def copy_container(run: Evaluator, holder: Value) -> Value:
    return run.create(_hold(run, run.open(holder)))


def _make_set_method(op: NodeOp) -> Callable[..., Value]:
    def method(run: Evaluator, holder: Value, *others: Value) -> Value:
        result = run.open(holder)
        for other in others:
            result = Collection(result.cls, _SET_OPERATIONS[op](result, _list_members(run, other)))
        return run.create(result)

    return method


def _find_index(run: Evaluator, holder: Value, item: Value) -> Value:
    items, item = run.resolve(run.iterate(holder)), run.resolve(item)
    run.fail(neg(contains(items, item)))
    if (sort := find_whole_sort(items)) is not None:
        return run.split(item, lambda one: index(one) if getattr(one, "sort", None) is sort else NOTHING)
    options, is_earlier = [], FALSE
    for position, one in enumerate(items.list_items()):
        options.append((both(neg(is_earlier), equal(one, item)), constant(position)))
        is_earlier = either(is_earlier, equal(one, item))
    return merge(options)


def _count(run: Evaluator, holder: Value, item: Value) -> Value:
    item = run.resolve(item)
    return add_up(select(run.resolve(run.iterate(holder)), lambda one: equal(one, item)), lambda _: ONE)


type _Methods = Mapping[str, Callable[..., Value]]

_SET_CHANGES: Final[_Methods] = {
    "add": _add,
    "discard": _discard,
    "remove": _remove_member,
    "pop": _pop_member,
    "clear": _clear,
    "update": _update_set,
    "difference_update": _subtract_in_place,
    "intersection_update": _intersect_in_place,
}
_DICT_CHANGES: Final[_Methods] = {
    "pop": _pop_key,
    "setdefault": _set_default,
    "update": _update_dict,
    "clear": _clear,
}
_CHANGES: Final[Mapping[type, _Methods]] = {
    set: _SET_CHANGES,
    dict: _DICT_CHANGES,
    list: {"append": _append, "extend": _extend_list},
}
_OF_SETS: Final[_Methods] = {
    "copy": copy_container,
    "union": _make_set_method(NodeOp.BIT_OR),
    "intersection": _make_set_method(NodeOp.BIT_AND),
    "difference": _make_set_method(NodeOp.SUB),
    "issubset": lambda run, holder, other: is_subset(run.open(holder), _list_members(run, other)),
    "issuperset": lambda run, holder, other: is_subset(_list_members(run, other), run.open(holder)),
    "isdisjoint": lambda run, holder, other: neg(
        some(Collection(set, _SET_OPERATIONS[NodeOp.BIT_AND](run.open(holder), _list_members(run, other))))
    ),
}
_OF_DICTS: Final[_Methods] = {
    "get": _get,
    "keys": _view_keys,
    "values": _view_values,
    "items": _view_items,
    "copy": copy_container,
}
_QUERIES: Final[Mapping[type, _Methods]] = {
    **dict.fromkeys(SETS, _OF_SETS),
    **{cls: {"index": _find_index, "count": _count} for cls in SEQUENCES},
    dict: _OF_DICTS,
}


def call_method(
    run: Evaluator, holder: Value, name: str, arguments: Sequence[Value], keywords: Mapping[str, Value]
) -> Value:
    """`holder` is a reference, a collection or a tuple."""
    cls = tuple if issubclass(holder.cls, tuple) else holder.cls
    method = _QUERIES[cls].get(name) or _CHANGES.get(cls, {}).get(name)
    if method is None or keywords:
        raise Unsupported(f"the method `{name}` of a {cls.__name__}")
    if name not in _QUERIES[cls] and type(holder) is not Reference:
        raise Unsupported(f"a change of a {cls.__name__} that is a constant, or part of a message")
    return run.apply(method, name, [holder, *arguments], {})
