"""What a model's functions may use, as far as the names in their bytecode show.

>>> def total(self):
...     return self.count() + BONUS
>>> sorted(used_names(total.__code__))
['BONUS', 'count']

Names are not resolved, so `count` stands for every function of that name.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dis import get_instructions, opmap
from itertools import pairwise, takewhile
from types import CodeType, FunctionType

from dscheck.checker.notation.marks import mark_of
from dscheck.common.user_frames import nested_codes

_MODEL_MODULE = "dscheck.checker.notation.model"
_FREE_PREFIX = "free:"
"""Marks the name of an enclosing function's variable, to distinguish it from a global or attribute."""
_REJECTIONS = frozenset(("TypeError", "AttributeError", "Exception", "BaseException"))
_INSPECTORS = frozenset(("JSONEncoder", "pformat", "saferepr", "PrettyPrinter", "Hashable", "dir"))
_SERIALISERS = frozenset(("dump", "dumps", "packb"))


class CallGraph:
    """The names that each function uses. If `total` names `count`, and that names `votes`, both reach it."""

    def __init__(self) -> None:
        self._used: dict[str, set[str]] = {}

    def add(self, function: FunctionType, found_as: str, names: set[str]) -> None:
        """Note that a function uses these names. `found_as` is its path, such as `Bank.total`."""
        # Other code may refer to it by its own name, as an attribute, or as an enclosing variable.
        for alias in (function.__name__, found_as.rpartition(".")[2], _FREE_PREFIX + found_as):
            self._used.setdefault(alias, set()).update(names)

    def reach(self, names: Iterable[str]) -> set[str]:
        reached, todo = set(names), list(names)
        while todo:
            new = self._used.get(todo.pop(), set()) - reached
            reached |= new
            todo += new
        return reached


def used_names(code: CodeType) -> set[str]:
    """Return the globals and attributes that a function names, and its free variables with a prefix."""
    names = {name for nested in nested_codes(code) for name in nested.co_names}
    return names | {_FREE_PREFIX + name for name in code.co_freevars}


def drop_free_prefix(name: str) -> str:
    return name.removeprefix(_FREE_PREFIX)


def codes_with(code: CodeType, operation: str) -> Iterator[CodeType]:
    """Yield the nested code objects that contain the opcode. Each instruction has two bytes, opcode first."""
    return (nested for nested in nested_codes(code) if opmap[operation] in nested.co_code[::2])


def calls_type(code: CodeType) -> bool:
    """Return whether a function uses the built-in `type`, other than as `type(self)`.

    >>> [calls_type(compile(f"lambda self: {x}", "", "eval")) for x in ("type(self)", "type(self.log)")]
    [False, True]
    """
    for nested in nested_codes(code):
        steps = list(get_instructions(nested))
        for one, argument, call in zip(steps, steps[1:], steps[2:], strict=False):
            is_of_self = argument.argval == "self" and call.opname in ("PRECALL", "CALL")
            if one.opname == "LOAD_GLOBAL" and one.argval == "type" and not is_of_self:
                return True
    return False


def may_inspect_proxy(code: CodeType) -> bool:
    """Return whether a function might treat a proxy differently from a built-in container, without an error.

    >>> [may_inspect_proxy(compile(f"json.dumps(x, {x})", "", "eval")) for x in ("indent=1", "default=str")]
    [False, True]
    """
    names = used_names(code)
    constants = [constant for nested in nested_codes(code) for constant in nested.co_consts]
    has_fallback = any(type(one) is tuple and "default" in one for one in constants)  # names of arguments
    is_serialised = has_fallback and not names.isdisjoint(_SERIALISERS)
    return is_serialised or "__dict__" in constants or not names.isdisjoint(_INSPECTORS)


def needs_builtin_classes(code: CodeType) -> bool:
    """Return whether a function imports a module, or uses `vars` or an unbound method such as `list.sort`.

    >>> [needs_builtin_classes(compile(x, "", "exec")) for x in ("list(x)", "list.sort(x)", "import heapq")]
    [False, True, True]
    """
    steps = (step for nested in nested_codes(code) for step in get_instructions(nested))
    return any(
        step.opname == "IMPORT_NAME"
        or (step.opname == "LOAD_GLOBAL" and step.argval == "vars")
        or (step.argval in ("list", "dict", "set", "deque") and after.opname in ("LOAD_ATTR", "LOAD_METHOD"))
        for step, after in pairwise(steps)
    )


def may_catch_rejection(code: CodeType) -> bool:
    """Return whether a function has a handler for the error with which a library rejects a proxy.

    >>> [may_catch_rejection(compile(f"try: f()\\nexcept {x}: pass", "", "exec")) for x in ("KeyError", "")]
    [False, True]
    """
    names = used_names(code)
    if "suppress" in names and not names.isdisjoint(_REJECTIONS):
        return True
    for nested in codes_with(code, "PUSH_EXC_INFO"):
        operations = [step.opname for step in get_instructions(nested)]
        has_bare_except = ("PUSH_EXC_INFO", "POP_TOP") in pairwise(operations)
        if has_bare_except or not _REJECTIONS.isdisjoint(nested.co_names):
            return True
    return False


def bound_names(code: CodeType, operation: str) -> set[str]:
    return {
        instruction.argval
        for nested in codes_with(code, operation)
        for instruction in get_instructions(nested)
        if instruction.opname == operation
    }


def find_setup_methods(cls: type) -> dict[str, list[FunctionType]]:
    """Return `setup` and the methods that it calls, with the definitions of each name in all classes.

    They have run before the search, and may use random numbers, for example. A marked method also runs during
    the search, and is therefore left out.
    """
    methods: dict[str, list[FunctionType]] = {}
    for base in takewhile(lambda base: base.__module__ != _MODEL_MODULE, cls.__mro__):
        for name, member in vars(base).items():
            if isinstance(function := getattr(member, "__func__", member), FunctionType):
                methods.setdefault(name, []).append(function)
    setup_methods, todo = {}, ["setup"]
    while todo:
        if (name := todo.pop()) in methods:
            setup_methods[name] = methods.pop(name)
            todo += [used for function in setup_methods[name] for used in used_names(function.__code__)]
    return {name: functions for name, functions in setup_methods.items() if not any(map(mark_of, functions))}
