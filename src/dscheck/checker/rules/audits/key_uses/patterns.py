"""Executes `match`."""

import ast
from functools import partial

from dscheck.checker.rules.audits.key_uses.expressions import Expressions, select_part
from dscheck.checker.rules.audits.key_uses.summaries import (
    ATOMS,
    DICTS,
    NOTHING,
    Unknown,
    Value,
    are_classes,
    has_unknown,
    only,
    select_iterators,
    unite,
)
from dscheck.checker.rules.audits.key_uses.syntax import find_bound


def execute_match(code: Expressions, node: ast.Match) -> None:
    code.heap.observe(select_iterators(subject := code.evaluate(node.subject)))  # several names may get it
    # A case that fails may have assigned some locals.
    code.forget(find_bound(*(part for case in node.cases for part in (case.pattern, case.guard) if part)))
    code.branch([*(partial(_execute_case, code, case, subject) for case in node.cases), lambda: None])


def _execute_case(code: Expressions, case: ast.match_case, subject: Value) -> None:
    if _match(code, case.pattern, subject):
        if case.guard:
            code.test(case.guard)
            code.assume(case.guard, True)
        code.execute_all(case.body)


def _match(code: Expressions, pattern: ast.pattern, value: Value) -> bool:
    """Return whether it may match."""
    match pattern:
        case ast.MatchValue(expected):
            code.heap.compare(value | code.evaluate(expected))
        case ast.MatchAs(inner, name):
            if inner and not _match(code, inner, value):
                return False
            if name:
                code.assign(ast.Name(name), _select_matching(code, inner, value))
        case ast.MatchOr(options):
            code.branch([partial(_match, code, option, value) for option in options])
        case ast.MatchSequence(parts):
            _match_sequence(code, parts, _select_matching(code, pattern, value))
        case ast.MatchMapping():
            _match_mapping(code, pattern, _select_matching(code, pattern, value))
        case ast.MatchClass():
            _match_class(code, pattern, value := _select_matching(code, pattern, value))
    return bool(value)


def _select_matching(code: Expressions, pattern: ast.pattern | None, value: Value) -> Value:
    match pattern:
        case ast.MatchSequence():
            return frozenset(one for one in value if one.is_sequence or one.cls in (range, Unknown))
        case ast.MatchMapping():
            return frozenset(one for one in value if one.cls in (*DICTS, Unknown))
        case ast.MatchClass(named) if are_classes(classes := code.evaluate(named)):
            wanted = tuple(one.constant for one in classes)
            if all(
                hasattr(cls, "__match_args__") for cls in wanted
            ):  # other summaries may stand for subclasses
                return frozenset(one for one in value if issubclass(one.cls, (*wanted, Unknown)))
    return value


def _match_sequence(code: Expressions, parts: list[ast.pattern], value: Value) -> None:
    heap = code.heap
    heap.observe(value)
    has_star = any(isinstance(part, ast.MatchStar) for part in parts)
    fitting = frozenset(one for one in value if one.length == len(parts) and not has_star)
    items = heap.iterate(frozenset(one for one in value if one.length is None or has_star))
    for position, part in enumerate(parts):
        if not isinstance(part, ast.MatchStar):
            _match(code, part, items | unite(heap.read(one, position) for one in fitting))
        elif part.name:
            code.assign(ast.Name(part.name), heap.collect(part, list, items))


def _match_mapping(code: Expressions, pattern: ast.MatchMapping, value: Value) -> None:
    heap = code.heap
    keys = unite(map(code.evaluate, pattern.keys))
    heap.hash(keys)
    unknown = heap.escape(value | keys) if has_unknown(value) else NOTHING
    heap.read_size(value)
    for key, part in zip(pattern.keys, pattern.patterns, strict=True):
        _match(code, part, unknown | unite(heap.read(one, select_part(one, key)) for one in value))
    if pattern.rest:
        code.merge(rest := heap.create(pattern, dict), value)
        code.assign(ast.Name(pattern.rest), only(rest))


def _match_class(code: Expressions, pattern: ast.MatchClass, value: Value) -> None:
    classes = code.evaluate(pattern.cls)
    if code.heap.stored.may_test_by_code(classes):
        code.heap.escape(value | classes)
    for name, part in zip(pattern.kwd_attrs, pattern.kwd_patterns, strict=True):
        _match(code, part, unite(code.read_attribute(one, name, part) for one in value))
    for position, part in enumerate(pattern.patterns):
        _match(
            code, part, unite(_read_positional(code, cls.constant, position, value, part) for cls in classes)
        )


def _read_positional(code: Expressions, cls: object, position: int, value: Value, site: ast.AST) -> Value:
    if any(cls is builtin for builtin in (*ATOMS, *DICTS, list, tuple, set, frozenset)):
        return value
    names = getattr(cls, "__match_args__", ()) if isinstance(cls, type) else ()
    if position >= len(names):
        return code.heap.escape(value)
    return unite(code.read_attribute(one, names[position], site) for one in value)
