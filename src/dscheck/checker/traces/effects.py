"""A conservative test of whether code may change anything that outlives it.

An explanation evaluates parts of a condition a second time, which shows true values only for code without
such effects:

>>> has_effects(ast.parse("queue.pop() > 1")), has_effects(ast.parse("len(queue) > 1"))
(True, False)
"""

import ast
from collections import Counter
from collections.abc import Container
from typing import Final

_CHANGING_CALLS: Final = frozenset(
    "add append appendleft clear difference_update discard extend extendleft insert intersection_update "  # noqa: SIM905
    "move_to_end pop popitem popleft remove reverse rotate setdefault sort subtract "
    "symmetric_difference_update update heapify heappop heappush heappushpop heapreplace insort insort_left "
    "insort_right heapify_max heappop_max heappush_max heappushpop_max heapreplace_max setattr delattr "
    "choose send broadcast invoke respond".split()
)
_CONSTRUCTORS: Final = frozenset({"list", "set", "dict", "sorted", "deque", "Counter", "defaultdict"})


def list_changing_helpers(module: ast.AST) -> frozenset[str]:
    """Return the names of the undecorated functions that have effects, or that call such a function."""
    functions = (node for node in ast.walk(module) if isinstance(node, ast.FunctionDef))
    helpers = [node for node in functions if not node.decorator_list and not node.name.startswith("__")]
    names: frozenset[str] = frozenset()
    while more := {node.name for node in helpers if node.name not in names and has_effects(node, names)}:
        names |= more
    return names


def has_effects(code: ast.AST, helpers: Container[str] = ()) -> bool:
    """`code` is an expression or a function. A function may change the containers that it has created.

    `helpers` are the names of further functions with effects.
    """
    created = _list_created(code)

    def is_created(node: ast.expr) -> bool:
        return isinstance(node, ast.Name) and node.id in created

    for part in ast.walk(code):
        match part:
            case (
                ast.Attribute(value=changed, ctx=ast.Store() | ast.Del())
                | ast.Subscript(value=changed, ctx=ast.Store() | ast.Del())
                | ast.AugAssign(target=ast.Name() as changed)
            ) if not is_created(changed):
                return True
            case ast.Call(func=ast.Attribute(value=changed, attr=name)) if name in _CHANGING_CALLS:
                if not is_created(changed):
                    return True
            case ast.Call(func=ast.Name(id=name)) if name in _CHANGING_CALLS:
                return True
            case ast.Call(func=ast.Name(id=name) | ast.Attribute(attr=name)) if name in helpers:
                return True
            case ast.Global() | ast.Nonlocal():
                return True
            case ast.NamedExpr() if isinstance(code, ast.expr) and _replaces_a_read_value(part, code):
                return True
    return False


def _list_created(code: ast.AST) -> set[str]:
    """Return the local variables that only ever hold a constant or a new container."""
    other_bindings = Counter[str]()
    for part in ast.walk(code):
        match part:
            case ast.Name(id=name, ctx=ast.Store()) | ast.arg(arg=name):
                other_bindings[name] += 1
            case ast.AugAssign(target=ast.Name(id=name)):
                other_bindings[name] -= 1
    created = set()
    for part in ast.walk(code):
        match part:
            case (
                ast.Assign(targets=[ast.Name(id=name)], value=value)
                | ast.AnnAssign(target=ast.Name(id=name), value=ast.expr() as value)
            ) if _is_new(value):
                other_bindings[name] -= 1
                created.add(name)
    return {name for name in created if not other_bindings[name]}


def _is_new(node: ast.expr) -> bool:
    if isinstance(node, ast.Call):
        return isinstance(node.func, ast.Name) and node.func.id in _CONSTRUCTORS
    displays = ast.Constant | ast.List | ast.Set | ast.Dict | ast.ListComp | ast.SetComp | ast.DictComp
    return isinstance(node, displays)


def _replaces_a_read_value(assignment: ast.NamedExpr, expression: ast.expr) -> bool:
    """Match `(n := n + 1)` and `n < (n := 2)`, but not `(n := len(log)) < 2 * n`."""
    end = (assignment.end_lineno or 0, assignment.end_col_offset or 0)
    return any(
        isinstance(part, ast.Name)
        and part.id == assignment.target.id
        and part is not assignment.target
        and (part.lineno, part.col_offset) < end
        for part in ast.walk(expression)
    )
