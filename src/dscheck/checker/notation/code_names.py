"""What a model's functions may use, as far as the names in their code objects show.

>>> def total(self):
...     return self.count() + BONUS
>>> sorted(used_names(total.__code__))
['BONUS', 'count']

Names are not resolved, so `count` stands for every function of that name.
"""

from collections.abc import Iterable
from itertools import takewhile
from types import CodeType, FunctionType

from dscheck.checker.notation.bytecode import may_catch, may_have_string, may_pass_keyword, once_per_code
from dscheck.checker.notation.marks import mark_of
from dscheck.common.user_frames import nested_codes

LOOKUPS = frozenset(("getattr", "attrgetter", "methodcaller", "vars", "globals", "__dict__"))
"""Code that uses one of these can reach an attribute or a global without naming it."""
_MODEL_MODULE = "dscheck.checker.notation.model"
_FREE_PREFIX = "free:"
"""Marks the name of an enclosing function's variable, to distinguish it from a global or attribute."""
REJECTIONS = frozenset(("TypeError", "AttributeError", "Exception", "BaseException"))
"""The classes that catch the error with which a library rejects a proxy."""
_INSPECTORS = frozenset(("JSONEncoder", "pformat", "saferepr", "PrettyPrinter", "Hashable", "dir"))
_IN_PLACE_OPERATORS = frozenset(("iadd", "iand", "ior", "isub", "ixor"))
"""A proxy cannot tell ``operator.ior(x, s.votes)``, which must change `x`, from ``x | s.votes``."""
_SERIALISERS = frozenset(("dump", "dumps", "packb"))


class CallGraph:
    """The names that each function uses. If `total` names `count`, and that names `votes`, both reach it."""

    def __init__(self) -> None:
        self._used: dict[str, set[str]] = {}

    def add(self, function: FunctionType, found_as: str) -> None:
        """`found_as` is the name of the variable or attribute that leads to the function."""
        # Other code may refer to it by its own name, as an attribute, or as an enclosing variable.
        for alias in (function.__name__, found_as, _FREE_PREFIX + found_as):
            self._used.setdefault(alias, set()).update(used_names(function.__code__))

    @staticmethod
    def is_named(function: FunctionType, names: set[str]) -> bool:
        return function.__name__ in names or _FREE_PREFIX + function.__name__ in names

    def reach(self, names: Iterable[str]) -> set[str]:
        return _close(names, self._used)

    def reach_backwards(self, names: Iterable[str]) -> set[str]:
        """Return the names that reach one of these."""
        users: dict[str, set[str]] = {}
        for user, used in self._used.items():
            for name in used:
                users.setdefault(name, set()).add(user)
        return _close(names, users)


def _close(names: Iterable[str], edges: dict[str, set[str]]) -> set[str]:
    reached = set(names)
    todo = list(reached)
    while todo:
        new = edges.get(todo.pop(), set()) - reached
        reached |= new
        todo += new
    return reached


@once_per_code
def used_names(code: CodeType) -> frozenset[str]:
    """Return the globals and attributes that a function names, and its free variables with a prefix."""
    names = frozenset(name for nested in nested_codes(code) for name in nested.co_names)
    return names | {_FREE_PREFIX + name for name in code.co_freevars}


def is_generated_method(function: FunctionType) -> bool:
    """Return whether it is a method of a dataclass or named tuple, which only stores and compares fields."""
    return function.__code__.co_filename == "<string>" and function.__name__.startswith("__")


def may_inspect_proxy(code: CodeType) -> bool:
    """Return whether a function might treat a proxy differently from a built-in container, without an error.

    >>> [may_inspect_proxy(compile(f"json.dumps(x, {x})", "", "eval")) for x in ("indent=1", "default=str")]
    [False, True]
    """
    names = used_names(code)
    is_serialised = not names.isdisjoint(_SERIALISERS) and may_pass_keyword(code, "default")
    is_inspected = may_have_string(code, "__dict__") or not names.isdisjoint(_INSPECTORS)
    return is_serialised or is_inspected or not names.isdisjoint(_IN_PLACE_OPERATORS)


def may_catch_rejection(code: CodeType) -> bool:
    """Return whether a function has a handler for the error with which a library rejects a proxy.

    >>> [may_catch_rejection(compile(f"try: f()\\nexcept {x}: pass", "", "exec")) for x in ("KeyError", "")]
    [False, True]
    """
    names = used_names(code)
    return ("suppress" in names and not names.isdisjoint(REJECTIONS)) or may_catch(code, REJECTIONS)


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
