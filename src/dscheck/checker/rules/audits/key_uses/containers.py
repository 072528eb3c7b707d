"""What the methods of built-in containers and strings do to summaries."""

import ast
from collections import Counter
from collections.abc import ItemsView, Iterator, KeysView, ValuesView
from typing import Final

from dscheck.checker.rules.audits.key_uses.behaviors import apply_behavior
from dscheck.checker.rules.audits.key_uses.expressions import Call, Expressions, select_part
from dscheck.checker.rules.audits.key_uses.heap import Heap
from dscheck.checker.rules.audits.key_uses.loops import Basic, Calls, Loop
from dscheck.checker.rules.audits.key_uses.summaries import (
    ATOMS,
    BOOL,
    DICTS,
    INT,
    INTEGERS,
    NONE,
    NOTHING,
    SETS,
    Part,
    Summary,
    UnknownUseError,
    Value,
    only,
    select_iterators,
    unite,
)

_VIEWS: Final[dict[str, type]] = {"keys": KeysView, "values": ValuesView, "items": ItemsView}
_APPLY_EACH_ITEM: Final = ("update", "difference_update", "subtract", "extend")


def call_method(code: Expressions, receiver: Summary, name: str, call: Call) -> Value:
    heap = code.heap
    call.reject_further()
    if receiver.cls in ATOMS:
        return _call_on_atom(code, receiver, name, call)
    if call.keywords and name not in ("update", "sort"):
        raise UnknownUseError
    if name == "sort":
        heap.read_size(call.given)
        key = call.keywords.get("key", NOTHING) - NONE
        with heap.running(Loop(orders=heap.find_orders(only(receiver)))):
            heap.compare(code.call(key, Call((call.site, "key"), [heap.read(receiver)])))
    if name in _APPLY_EACH_ITEM:
        heap.note_change_between_items(receiver, unite(call.arguments))
    if name == "clear":
        heap.write(receiver, Part.ANY, NOTHING, Calls(name))
        heap.note_removal(receiver)
        return NONE
    if receiver.cls in DICTS:
        return _call_on_dict(code, receiver, name, call)
    if receiver.cls in (*SETS, KeysView):
        return _call_on_set(heap, receiver, name, call)
    if receiver.is_sequence:
        return _call_on_sequence(heap, receiver, name, call)
    raise UnknownUseError


def _call_on_atom(code: Expressions, receiver: Summary, name: str, call: Call) -> Value:
    match call.site:
        case ast.Call(ast.Attribute(ast.Constant(str(text)), "format")) if _has_only_plain_fields(text):
            return code.format(call.given, call.site) | code.heap.fail()
    return apply_behavior(code, getattr(receiver.cls, name, None), call.prepend(only(receiver)))


def _has_only_plain_fields(template: str) -> bool:
    """A field such as `{0.term}` reads an attribute."""
    return not any("." in piece.partition("}")[0].partition(":")[0] for piece in template.split("{")[1:])


def _call_on_dict(code: Expressions, receiver: Summary, name: str, call: Call) -> Value:
    heap = code.heap
    match name, call.arguments:
        case "keys" | "values" | "items", []:
            return heap.wrap(call.site, _VIEWS[name], receiver)
        case "get" | "pop" | "setdefault", [keys, *given]:
            key = call.nodes[0] if call.nodes else None
            part, default = select_part(receiver, key), unite(given) if given else NONE
            heap.hash(keys)
            if name == "setdefault":
                heap.write(receiver, part, default, Basic.ORDERED, key)
                heap.note_insertion(receiver, keys)
            elif name == "pop":
                heap.write(receiver, part, NOTHING, Basic.ORDERED, key)
                heap.note_removal(receiver)
                default = default if given else heap.fail(KeyError)
            return heap.read(receiver, part, key) | default
        case "update", sources if receiver.cls is not Counter:
            heap.write(receiver, Part.ANY, NOTHING, Basic.ORDERED)
            code.merge(receiver, unite(sources), call.keywords)
            return NONE
        case "update" | "subtract", [sources] if receiver.cls is Counter and not call.keywords:
            code.add_counts(receiver, sources)
            return NONE
        case "elements", [] if receiver.cls is Counter and heap.read(receiver) <= INTEGERS:
            return heap.collect(
                call.site, Iterator, heap.iterate(only(receiver)), heap.find_orders(only(receiver))
            )
        case "copy", []:
            code.merge(result := heap.create(call.site, receiver.cls, receiver.constant), only(receiver))
            return only(result)
        case "most_common" | "popitem", _:
            heap.observe(only(receiver))
            heap.compare(values := heap.read(receiver) | call.given)
            pair = heap.create_tuple(call.site, [heap.iterate(only(receiver)), values]) | heap.fail()
            if name == "most_common":
                return heap.collect(call.site, list, pair)
            heap.write(receiver, Part.ANY, NOTHING, Basic.ORDERED)
            heap.note_removal(receiver)
            return pair
        case "total", [] if heap.read(receiver) <= INTEGERS:
            return INT
    raise UnknownUseError


def _call_on_set(heap: Heap, receiver: Summary, name: str, call: Call) -> Value:
    given = unite(call.arguments)
    members = given if name in ("add", "discard", "remove") else heap.iterate(given)
    heap.hash(members)
    if name in ("isdisjoint", "issuperset", "issubset", "intersection", "intersection_update"):
        heap.observe(select_iterators(given))  # these may stop early
    match name:
        case "add" | "update":
            heap.write(receiver, Part.ANY, members, Calls("add"))
        case "discard" | "difference_update" | "intersection_update":
            heap.write(receiver, Part.ANY, NOTHING, Calls("discard"))
        case "remove":
            heap.write(receiver, Part.ANY, heap.fail(), Calls(name))
        case "pop":
            heap.observe(only(receiver))
            heap.write(receiver, Part.ANY, heap.fail(KeyError), Basic.ORDERED)
            return heap.read(receiver)
        case "copy" | "union" | "intersection" | "difference" | "symmetric_difference":
            return heap.collect(call.site, receiver.cls, members | heap.read(receiver))
        case "isdisjoint" | "issubset" | "issuperset":
            heap.read_size(only(receiver))
            return BOOL
        case _:
            raise UnknownUseError
    return NONE


def _call_on_sequence(heap: Heap, receiver: Summary, name: str, call: Call) -> Value:
    match name, call.arguments:
        case "append" | "appendleft", [item]:
            heap.write(receiver, Part.ANY, item, Calls("append"))
            heap.note_insertion(receiver)
            return NONE
        case "extend", [items]:
            heap.write(receiver, Part.ANY, heap.iterate(items), Calls("append"))
            heap.note_insertion(receiver, orders=heap.find_orders(items))
            return NONE
        case "copy", []:
            return _copy_sequence(heap, receiver, call)
        case "count", [item]:
            heap.compare(item | heap.read(receiver))
            return INT
        case "index" | "insert" | "pop" | "popleft" | "remove" | "reverse" | "sort", given:
            heap.compare(only(receiver) | unite(given))
            heap.fail()
            if name == "index":
                return INT
            heap.write(receiver, Part.ANY, unite(given[1:]), Basic.ORDERED)
            return heap.read(receiver) if name in ("pop", "popleft") else NONE
    raise UnknownUseError


def _copy_sequence(heap: Heap, original: Summary, call: Call) -> Value:
    if any(getattr(sample, "maxlen", None) for sample in original.samples):  # it would keep the last items
        raise UnknownUseError
    return heap.collect(call.site, original.cls, heap.read(original), heap.find_orders(only(original)))
