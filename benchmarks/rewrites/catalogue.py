"""The rewrites. Each keeps the meaning of the benchmark's models, which the comparison checks."""

from __future__ import annotations

import ast
from collections.abc import Callable
from typing import Any, Final

from benchmarks.rewrites.editing import Edit, Place, Rewrite, show, show_block, show_clauses
from dscheck.common.generated_code import replace_fields

REWRITES: Final[dict[str, Rewrite]] = {}

_CONSUMERS: Final = ("all", "any", "sum", "min", "max", "sorted", "list", "tuple", "set", "frozenset")
_MARKS: Final = ("action", "receive", "process", "always", "bound", "sometimes")
_ARITHMETIC: Final = {ast.Add: "add", ast.Sub: "sub", ast.Mult: "mul", ast.Mod: "mod", ast.BitOr: "or_"}
_COMPARISONS: Final = {
    ast.Eq: "eq",
    ast.NotEq: "ne",
    ast.Lt: "lt",
    ast.LtE: "le",
    ast.Gt: "gt",
    ast.GtE: "ge",
}
_LOGGER: Final = "import logging\nlogger = logging.getLogger('model')"


def _rewrite(prelude: str = "") -> Callable[[Edit], Edit]:
    def register(edit: Edit) -> Edit:
        REWRITES[edit.__name__] = Rewrite(edit, prelude)
        return edit

    return register


def _is_call(node: ast.AST, *names: str) -> bool:
    return isinstance(node, ast.Call) and isinstance(node.func, ast.Name) and node.func.id in names


def _is_marked(node: ast.AST, place: Place) -> bool:
    decorators = [getattr(one, "func", one) for one in place.function.decorator_list]
    return node is place.function and any(ast.unparse(one) in _MARKS for one in decorators)


def _is_iterated(node: ast.AST, place: Place) -> bool:
    return isinstance(place.parent, ast.For | ast.comprehension) and place.parent.iter is node


def _has(node: ast.AST, *classes: type) -> bool:
    return any(isinstance(part, classes) for part in ast.walk(node))


def _can_move(node: ast.AST) -> bool:
    """Return whether code means the same in another function."""
    is_bound_to_frame = _has(node, ast.Yield, ast.YieldFrom, ast.Await, ast.NamedExpr)
    return not is_bound_to_frame and not any(_is_call(part, "super") for part in ast.walk(node))


def _list_names(node: ast.AST) -> set[str]:
    return {part.id for part in ast.walk(node) if isinstance(part, ast.Name)}


def _find_guard(node: ast.AST) -> ast.expr | None:
    match node:
        case ast.Expr(ast.Call(ast.Name("require"), [condition], [])) if _can_move(condition):
            return condition
    return None


def _show_items(node: ast.ListComp | ast.SetComp | ast.GeneratorExp) -> str:
    return show(node.elt) + show_clauses(node.generators)


def _with_body(function: Any, text: str) -> str:
    return ast.unparse(replace_fields(function, body=ast.parse(text).body))


def _add_line(name: str, line: str, prelude: str = "") -> None:
    """Add a rewrite that begins each action, handler and property with a line.

    In a process, the line follows each pause. At the start, it would be a step of its own.
    """

    def edit(node: Any, place: Place) -> str | None:
        if isinstance(node, ast.Expr) and isinstance(node.value, ast.Yield):
            return f"{show(node)}\n{line}" if _is_marked(place.function, place) else None
        if _is_marked(node, place) and not _has(node, ast.Yield, ast.YieldFrom):
            return _with_body(node, f"{line}\n{show_block(node.body)}")
        return None

    REWRITES[name] = Rewrite(edit, prelude)


def _wrap_body(name: str, header: str, footer: str = "", prelude: str = "") -> None:
    """Add a rewrite that puts the body of each action, handler and property into a block."""

    def edit(node: Any, place: Place) -> str | None:
        if not _is_marked(node, place) or _has(node, ast.Yield, ast.Await):
            return None
        return _with_body(node, f"{header}\n{show_block(node.body, 1)}\n{footer}")

    REWRITES[name] = Rewrite(edit, prelude)


def _wrap_iterables(name: str, template: str, prelude: str = "") -> None:
    REWRITES[name] = Rewrite(
        lambda node, place: template.format(show(node)) if _is_iterated(node, place) else None, prelude
    )


def _wrap_lengths(name: str, template: str, prelude: str = "") -> None:
    REWRITES[name] = Rewrite(
        lambda node, _: template.format(show(node)) if _is_call(node, "len") else None, prelude
    )


def _wrap_guards(name: str, template: str, prelude: str = "") -> None:
    def edit(node: Any, place: Place) -> str | None:
        condition = _find_guard(node)
        return condition and template.format(condition=show(condition), name=place.fresh)

    REWRITES[name] = Rewrite(edit, prelude)


# -- generators, lists and iterators


@_rewrite()
def generator_for_list(node: Any, place: Place) -> str | None:
    is_returned_by_helper = isinstance(place.parent, ast.Return) and place.function.name == "receivable"
    if isinstance(node, ast.ListComp) and (
        _is_call(place.parent, *_CONSUMERS, "choose") or is_returned_by_helper
    ):
        return f"({_show_items(node)})"
    return None


@_rewrite()
def list_for_generator(node: Any, place: Place) -> str | None:
    is_consumed = isinstance(node, ast.GeneratorExp) and _is_call(place.parent, *_CONSUMERS, "choose")
    return f"[{_show_items(node)}]" if is_consumed else None


@_rewrite()
def constructor_for_comprehension(node: Any, _: Place) -> str | None:
    match node:
        case ast.ListComp():
            return f"list({_show_items(node)})"
        case ast.SetComp():
            return f"set({_show_items(node)})"
        case ast.DictComp(key, value, clauses):
            return f"dict(({show(key)}, {show(value)}){show_clauses(clauses)})"
    return None


@_rewrite()
def generator_in_local(node: Any, place: Place) -> str | None:
    match node:
        case ast.Return(call) | ast.Assign(_, call) | ast.Expr(ast.Call(ast.Name("require"), [call])):
            match call:
                case ast.Call(ast.Name(name), [ast.GeneratorExp() as generator, *_]) if name in _CONSUMERS:
                    call.args[0] = ast.Name(place.fresh)
                    return f"{place.fresh} = {show(generator)}\n{show(node)}"
    return None


@_rewrite()
def iterator_in_local(node: Any, place: Place) -> str | None:
    if not isinstance(node, ast.For):
        return None
    return (
        f"{place.fresh} = iter({show(node.iter)})\n{show(replace_fields(node, iter=ast.Name(place.fresh)))}"
    )


@_rewrite()
def options_in_local(node: Any, place: Place) -> str | None:
    match node:
        case ast.Assign([target], ast.Call(ast.Name("choose"), [options], [])):
            return f"{place.fresh} = {show(options)}\n{show(target)} = choose({place.fresh})"
    return None


@_rewrite()
def filter_with_lambda(node: Any, _: Place) -> str | None:
    return _move_test(node, "filter(lambda {name}: {test}, {items})")


@_rewrite("import itertools")
def itertools_filterfalse(node: Any, _: Place) -> str | None:
    return _move_test(node, "itertools.filterfalse(lambda {name}: not {test}, {items})")


def _move_test(node: Any, template: str) -> str | None:
    match getattr(node, "generators", None):
        case [ast.comprehension(ast.Name(name), items, [test]) as clause] if _can_move(test):
            text = template.format(name=name, test=show(test), items=show(items))
            clause.iter, clause.ifs = ast.parse(text, mode="eval").body, []
            return show(node)
    return None


@_rewrite()
def map_with_lambda(node: Any, _: Place) -> str | None:
    match node:
        case ast.GeneratorExp(item, [ast.comprehension(ast.Name(name), items, [])]) if _can_move(item):
            return f"map(lambda {name}: {show(item)}, {show(items)})"
    return None


@_rewrite()
def loop_with_append(node: Any, place: Place) -> str | None:
    match node:
        case ast.Assign(_, ast.ListComp() as items) | ast.Return(ast.ListComp() as items):
            if loop := _write_loop(items, f"{place.fresh}.append({show(items.elt)})", place):
                rest = replace_fields(node, value=ast.Name(place.fresh))
                return f"{place.fresh} = []\n{loop}\n{show(rest)}"
    return None


@_rewrite()
def loop_for_all(node: Any, place: Place) -> str | None:
    match node:
        case ast.Return(ast.Call(ast.Name("all"), [ast.GeneratorExp() as items])):
            if loop := _write_loop(items, f"if not {show(items.elt)}: return False", place):
                return f"{loop}\nreturn True"
    return None


def _write_loop(items: ast.ListComp | ast.GeneratorExp, statement: str, place: Place) -> str | None:
    """Return None if the function uses the name of a target for something else."""
    targets = {name for clause in items.generators for name in _list_names(clause.target)}
    others = set(ast.walk(place.function)) - set(ast.walk(items))
    if any(getattr(one, "id", getattr(one, "arg", None)) in targets for one in others):
        return None
    lines = []
    for clause in items.generators:
        lines.append(f"for {show(clause.target)} in {show(clause.iter)}:")
        lines += [f"if {show(test)}:" for test in clause.ifs]
    return "\n".join("    " * depth + line for depth, line in enumerate([*lines, statement]))


@_rewrite()
def any_for_all(node: Any, _: Place) -> str | None:
    match node:
        case ast.Call(ast.Name("all"), [ast.GeneratorExp(item, clauses)]):
            return f"not any(not {show(item)}{show_clauses(clauses)})"
    return None


_wrap_iterables("loop_over_list", "list({})")
_add_line(
    "generator_of_constants", "sizes = (n for n in SIZES if n > 1)\nsize = min(sizes)", "SIZES = (1, 2, 3)"
)

# -- itertools and functools

_wrap_iterables("itertools_chain", "itertools.chain({})", "import itertools")
_wrap_iterables("itertools_islice", "itertools.islice({}, None)", "import itertools")
_add_line(
    "itertools_accumulate", "total = max(itertools.accumulate(SIZES))", "import itertools\nSIZES = (1, 2)"
)


@_rewrite("import itertools")
def itertools_product(node: Any, _: Place) -> str | None:
    match getattr(node, "generators", None):
        case [ast.comprehension(first, outer, []), ast.comprehension(second, inner) as clause, *rest]:
            if _list_names(first).isdisjoint(_list_names(inner)):
                pairs = ast.parse(f"itertools.product({show(outer)}, {show(inner)})", mode="eval").body
                joined = replace_fields(clause, target=ast.Tuple([first, second]), iter=pairs)
                return show(replace_fields(node, generators=[joined, *rest]))
    return None


@_rewrite("import functools, operator")
def functools_reduce(node: Any, _: Place) -> str | None:
    match node:
        case ast.Call(ast.Name("sum"), [items], []):
            return f"functools.reduce(operator.add, {show(items)}, 0)"
        case ast.Call(ast.Name("min" | "max" as name), [first, second], []):
            return f"functools.reduce({name}, ({show(first)}, {show(second)}))"
    return None


@_rewrite("import functools")
def functools_partial(node: Any, _: Place) -> str | None:
    match node:
        case ast.Call(ast.Attribute(ast.Name("self"), name), [first, *others], []) if name != "all":
            if not _has(node, ast.Starred):
                return f"functools.partial(self.{name}, {show(first)})({', '.join(map(show, others))})"
    return None


_wrap_lengths("functools_cache", "same({})", "import functools\n@functools.cache\ndef same(n): return n")

# -- operator


@_rewrite("import operator")
def operator_arithmetic(node: Any, _: Place) -> str | None:
    if isinstance(node, ast.BinOp) and type(node.op) in _ARITHMETIC:
        return f"operator.{_ARITHMETIC[type(node.op)]}({show(node.left)}, {show(node.right)})"
    return None


@_rewrite("import operator")
def operator_comparison(node: Any, _: Place) -> str | None:
    match node:
        case ast.Compare(left, [op], [right]) if type(op) in _COMPARISONS:
            return f"operator.{_COMPARISONS[type(op)]}({show(left)}, {show(right)})"
    return None


@_rewrite("import operator")
def operator_contains(node: Any, _: Place) -> str | None:
    match node:
        case ast.Compare(item, [ast.In()], [container]):
            return f"operator.contains({show(container)}, {show(item)})"
    return None


@_rewrite("import operator")
def operator_itemgetter(node: Any, _: Place) -> str | None:
    match node:
        case ast.Subscript(holder, ast.Constant() | ast.Name() as index, ast.Load()):
            return f"operator.itemgetter({show(index)})({show(holder)})"
    return None


@_rewrite("import operator")
def operator_attrgetter(node: Any, _: Place) -> str | None:
    match node:
        case ast.GeneratorExp(
            ast.Attribute(ast.Name(owner), name), [ast.comprehension(ast.Name(target), items, [])]
        ):
            if owner == target:
                return f"map(operator.attrgetter({name!r}), {show(items)})"
    return None


# -- numbers


@_rewrite()
def builtin_divmod(node: Any, _: Place) -> str | None:
    match node:
        case ast.BinOp(left, ast.FloorDiv() | ast.Mod() as op, right):
            return f"divmod({show(left)}, {show(right)})[{int(isinstance(op, ast.Mod))}]"
        case ast.Call(ast.Name("len")):
            return f"divmod({show(node)}, 1)[0]"
    return None


_wrap_lengths("builtin_round", "round({} / 1)")
_wrap_lengths("math_floor", "math.floor({} + 0.5)", "import math")
_wrap_lengths("math_prod", "math.prod([{}, 1])", "import math")
_wrap_lengths("math_inf", "min({}, math.inf)", "import math")
_wrap_lengths("number_through_text", "int(str({}))")
_add_line("math_of_constants", "size = math.ceil(math.log2(len(SIZES)))", "import math\nSIZES = (1, 2, 3)")
_add_line("import_in_function", "import math\nsize = math.isqrt(9)")
_add_line(
    "statistics_of_constants", "size = statistics.median(SIZES)", "import statistics\nSIZES = (1, 2, 3)"
)

# -- helpers

_wrap_guards("guard_in_local", "{name} = {condition}\nrequire({name})")
_wrap_guards("guard_in_closure", "def {name}():\n    return {condition}\nrequire({name}())")
_wrap_guards("guard_through_helper", "check({condition})", "def check(condition):\n    require(condition)")
_wrap_iterables("iterable_through_helper", "same({})", "def same(items):\n    return items")
_wrap_iterables("generator_function", "each_of({})", "def each_of(items):\n    yield from items")


@_rewrite()
def body_in_method(node: Any, place: Place) -> str | None:
    if not _is_marked(node, place) or not _can_move(node) or isinstance(node, ast.AsyncFunctionDef):
        return None
    name, arguments = f"do_{node.name}", ", ".join(one.arg for one in node.args.args[1:])
    helper = replace_fields(node, name=name, decorator_list=[])
    return f"{_with_body(node, f'return self.{name}({arguments})')}\n{show(helper)}"


@_rewrite("""
import functools
def traced(function):
    @functools.wraps(function)
    def wrapper(*args, **kwargs):
        return function(*args, **kwargs)
    return wrapper
""")
def decorated_helpers(node: Any, place: Place) -> str | None:
    is_helper = node is place.function and not node.decorator_list and _can_move(node)
    return f"@traced\n{show(node)}" if is_helper else None


# -- try and with

_wrap_body("try_other_error", "try:", "except ZeroDivisionError:\n    raise ValueError('no divisor')")
_wrap_body("try_and_log", "try:", "except Exception:\n    logger.exception('failed')\n    raise", _LOGGER)
_wrap_body("try_finally", "try:", "finally:\n    done = True")
_wrap_body("with_suppress", "with contextlib.suppress(ZeroDivisionError):", prelude="import contextlib")
_add_line(
    "try_around_library", "try:\n    heapq.heapify([2, 1])\nexcept TypeError:\n    pass", "import heapq"
)


@_rewrite("def get(mapping, key, default):\n  try: return mapping[key]\n  except KeyError: return default")
def try_for_get(node: Any, _: Place) -> str | None:
    match node:
        case ast.Call(ast.Attribute(mapping, "get"), [key, *default], []):
            return f"get({show(mapping)}, {show(key)}, {show(default[0]) if default else None})"
    return None


# -- logging and assertions

_add_line("log_constant", "logger.debug('a step of %s', 'the model')", _LOGGER)
_add_line("log_if_enabled", "if logger.isEnabledFor(logging.DEBUG):\n    logger.debug('a step')", _LOGGER)
_wrap_guards(
    "log_guard", "{name} = bool({condition})\nlogger.debug(f'guard: {{{name}}}')\nrequire({name})", _LOGGER
)
_add_line("assertion", "assert self is not None, 'no model'")

# -- tuples and records

_wrap_guards("guard_in_tuple", "{name}, _ = {condition}, 'guard'\nrequire({name})")
_wrap_guards("guard_in_dict", "{name} = {{'holds': bool({condition})}}\nrequire({name}['holds'])")
_wrap_guards(
    "guard_in_named_tuple",
    "require(Guard(bool({condition})).holds)",
    "import typing\nclass Guard(typing.NamedTuple):\n    holds: bool",
)
_wrap_guards(
    "guard_in_dataclass",
    "require(Guard(bool({condition})).holds)",
    "import dataclasses\n@dataclasses.dataclass\nclass Guard:\n    holds: bool",
)


@_rewrite()
def set_for_tuple(node: Any, _: Place) -> str | None:
    match node:
        case ast.Compare(_, [ast.In() | ast.NotIn()], [ast.Tuple(items)]) if items:
            if all(isinstance(item, ast.Constant) for item in items):
                return show(replace_fields(node, comparators=[ast.Set(items)]))
    return None


# -- other statements


@_rewrite()
def plain_for_augmented(node: Any, _: Place) -> str | None:
    match node:
        case ast.AugAssign(target, op, ast.Constant() as value):
            return f"{ast.unparse(target)} = {show(ast.BinOp(target, op, value))}"
    return None


@_rewrite()
def separate_guards(node: Any, _: Place) -> str | None:
    match _find_guard(node):
        case ast.BoolOp(ast.And(), conditions):
            return "\n".join(f"require({show(one)})" for one in conditions)
    return None


@_rewrite()
def result_in_local(node: Any, place: Place) -> str | None:
    if isinstance(node, ast.Return) and node.value:
        return f"{place.fresh} = {show(node.value)}\nreturn {place.fresh}"
    return None
