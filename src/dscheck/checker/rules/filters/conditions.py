"""The test of a loop, compiled to a function that evaluates it on plain values or gives up.

For ``for m in self.sent if m[0] == kind``:

>>> target, test = (ast.parse(text, mode="eval").body for text in ("m", "m[0] == kind"))
>>> condition = Condition(target, test, is_builtin=lambda name: True)
>>> condition.rejects(("ack", 1), ["vote"]), condition.rejects(("vote", 1), ["vote"])
(True, False)

An element may be skipped only if Python would find its test false, without any effect or exception. Where
that is not certain, the function gives up, and the element is kept:

>>> condition.rejects((), ["vote"]), condition.rejects(("ack", 1), [UNKNOWN])
(False, False)

Symmetry reduction renames interchangeable nodes or strings. So if a filter keeps an element, then with
renamed operands it must keep the renamed element. `m[0] == kind` does so, but `m[0] < kind` does not, since a
renaming may reverse the order. The function therefore gives up on whatever distinguishes two nodes or two
strings other than by equality. For the same reason a string literal is an operand, so that it can be renamed
too.
"""

import ast
import operator
from collections.abc import Callable, Hashable, Sequence
from enum import Enum
from functools import cached_property
from types import UnionType
from typing import Any, Final

from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.values import key
from dscheck.checker.rules.filters.operands import UNKNOWN, Operand, compile_operand, is_plain, list_fields

Evaluate = Callable[[Any, Sequence[Any]], Any]
"""From an element and the operands to the value of an expression."""


class _Undecided(Exception):  # noqa: N818 - it is no error
    """The value of the expression cannot be determined here."""


class _Either(_Undecided):
    """A test of a count may be true or false, but has no effect and raises nothing."""


class Condition:
    def __init__(self, target: ast.expr, test: ast.expr, is_builtin: Callable[[str], bool]) -> None:
        """`target` is a name, or nested tuples of names.

        `is_builtin` says whether a name such as `len` means the built-in function where the loop is.
        """
        self.operands: list[Operand] = []
        """String literals are among them."""
        self._is_builtin = is_builtin
        self._names: dict[str, tuple[int, ...]] = {}
        """For each name in the target: the indices that lead to it in an element."""
        self._lengths: list[tuple[tuple[int, ...], int]] = []
        """For each tuple in the target: the indices that lead to it, and its length."""
        self._bind(target, ())
        self.tests_value = False
        """Whether a part of the test only compares the second item of the element, as in `count > 0`."""
        self._test, results = self._compile_test(test)
        self.can_reject = False in results
        """Whether the test can be found false for any element. If not, a filter is useless."""

    def rejects(self, element: Any, operands: Sequence[Any]) -> bool:
        """Return whether the test is certainly false. The element is plain; an operand may be UNKNOWN."""
        try:
            for path, length in self._lengths:
                if len(_sequence(_descend(element, path))) != length:
                    return False  # unpacking it would raise
            return not _truth(self._test(element, operands))
        except _Undecided, LookupError, ArithmeticError, TypeError, AttributeError:
            return False

    def _bind(self, target: ast.expr, path: tuple[int, ...]) -> None:
        if isinstance(target, ast.Name):
            self._names[target.id] = path
            return
        assert isinstance(target, ast.Tuple | ast.List), "the caller has checked the target"
        self._lengths.append((path, len(target.elts)))
        for index, part in enumerate(target.elts):
            self._bind(part, (*path, index))

    def _compile_test(self, node: ast.expr) -> tuple[Evaluate, set[bool]]:
        """Compile an expression of which only the truth matters.

        Also return the truth values that the function can give without giving up. Below, the call `a(m)`
        cannot be compiled, and may have an effect, so the function gives up whenever it gets there:

            m[0] == 1             {False, True}
            m[0] == 1 and a(m)    {False}         the first part can end the evaluation
            m[0] == 1 or a(m)     {True}          so it can reject no element
            a(m) and m[0] == 1    {}              the call always comes first
        """
        match node:
            case ast.UnaryOp(op=ast.Not()):
                inner, results = self._compile_test(node.operand)
                return _call(lambda value: not _truth(value), [inner]), {not result for result in results}
            case ast.BoolOp():
                decisive = isinstance(node.op, ast.Or)  # the truth value at which the evaluation stops
                parts: list[Evaluate] = []
                possible: set[bool] = set()
                for value in node.values:
                    part, results = self._compile_test(value)
                    parts.append(part)
                    possible |= results & {decisive}
                    if results <= {decisive}:  # this part ends the evaluation, or gives up
                        break
                else:  # the evaluation can pass through all parts
                    possible.add(not decisive)
                return _short_circuit(parts, decisive), possible
            case ast.IfExp(body=ast.Constant(value=1), orelse=ast.Constant(value=0)):  # 1 if test else 0
                return self._compile_test(node.test)
        count = len(self.operands)
        try:
            return self._compile_value_test(node) or self._compile(node), {False, True}
        except _Undecided:
            del self.operands[count:]  # those of the abandoned expression need not be read
            return _give_up, set()

    def _compile_value_test(self, node: ast.expr) -> Evaluate | None:
        """Return None unless it is that item, alone or compared with a number."""
        match node:
            case ast.Name(name):
                limit: ast.expr = ast.Constant(0)
            case ast.Compare(ast.Name(name), [comparison], [limit]) if isinstance(comparison, _OF_NUMBERS):
                pass
            case _:
                return None
        if self._names.get(name) != (1,):
            return None
        whole, evaluate_limit = self._compile(node), self._compile(limit)
        self.tests_value = True

        def evaluate(element: Any, operands: Sequence[Any]) -> Any:
            if type(element) is not _CountedItem:
                return whole(element, operands)
            _number(evaluate_limit(element, operands))
            raise _Either

        return evaluate

    def _compile(self, node: ast.expr, is_container: bool = False) -> Evaluate:
        """Compile an expression, or raise `_Undecided` if its form is not supported.

        `is_container` means that it is the right side of `in`. Only its members matter then, so a list or set
        can be replaced by a tuple or frozenset.
        """
        if isinstance(node, ast.Constant) and type(constant := node.value) in (type(None), bool, int, float):
            return lambda element, operands: constant
        if operand := compile_operand(node, self._names, is_container):
            index = len(self.operands)
            self.operands.append(operand)
            return lambda element, operands: _known(operands[index])
        match node:
            case ast.Name(id=name) if name in self._names:
                path = self._names[name]
                return lambda element, operands: _known(_descend(element, path))
            # Inside a class, Python mangles a name that starts with two underscores.
            case ast.Attribute(attr=name) if not name.startswith("__"):
                return self._apply(lambda record: _read_field(record, name), node.value)
            case ast.Subscript():
                return self._apply(lambda items, index: _sequence(items)[index], node.value, node.slice)
            case ast.Slice(step=None):
                return self._apply(slice, node.lower or ast.Constant(None), node.upper or ast.Constant(None))
            case ast.Tuple() | ast.List() if is_container or isinstance(node, ast.Tuple):
                return self._apply(lambda *items: items, *node.elts)
            case ast.Set() if is_container:
                return self._apply(lambda *items: frozenset(items), *node.elts)
            case ast.UnaryOp(op=ast.USub()):
                return self._apply(lambda number: -_number(number), node.operand)
            case ast.BinOp(op=op) if type(op) in _ARITHMETIC:
                compute = _ARITHMETIC[type(op)]
                return self._apply(lambda a, b: compute(_number(a), _number(b)), node.left, node.right)
            case ast.BinOp(op=ast.BitOr()):
                return self._apply(lambda a, b: _class(a) | _class(b), node.left, node.right)
            case ast.Compare():
                return self._compile_comparison(node)
            case ast.Call(func=ast.Name(id=name), keywords=[]) if name in _CALLS and name not in self._names:
                if self._is_builtin(name):
                    return self._apply(_CALLS[name], *node.args)
        raise _Undecided

    def _apply(self, function: Callable[..., Any], *arguments: ast.expr) -> Evaluate:
        return _call(function, [self._compile(argument) for argument in arguments])

    def _compile_comparison(self, node: ast.Compare) -> Evaluate:
        sides = [self._compile(side) for side in (node.left, *node.comparators[:-1])]
        sides.append(self._compile(node.comparators[-1], isinstance(node.ops[-1], ast.In | ast.NotIn)))
        links = [_call(_COMPARISONS[type(op)], sides[i : i + 2]) for i, op in enumerate(node.ops)]
        return links[0] if len(links) == 1 else _short_circuit(links, False)


def identify(operands: Sequence[Any]) -> Hashable:
    """Return a key that is equal only for operands that no test can distinguish, not even `type(x)`."""
    return tuple([None if value is UNKNOWN else key(value) for value in operands])


class Filter:
    """A condition with the values of its operands. It depends on nothing else, so any run can apply it."""

    def __init__(self, condition: Condition, operands: Sequence[Any]) -> None:
        self._condition, self._operands = condition, tuple(operands)
        self.identity: Hashable = condition, identify(operands)

    def keeps(self, element: Any) -> bool:
        return not (is_plain(element) and self._condition.rejects(element, self._operands))

    def keeps_key(self, table_key: Any) -> bool:
        """Return whether a table's item with this key may have an effect, with some value.

        In a loop over a table's items, this avoids reading the values of those that the key alone rules out.
        """
        return self.for_keys.keeps(table_key)

    @cached_property
    def for_keys(self) -> Filter:
        return _KeyFilter(self._condition, self._operands, _Item)

    @cached_property
    def for_counted_keys(self) -> Filter:
        """Like `for_keys`, for a dict whose values are integers."""
        return _KeyFilter(self._condition, self._operands, _CountedItem)

    def map_operands(self, function: Callable[[Any], Any]) -> Filter:
        return Filter(
            self._condition, [value if value is UNKNOWN else function(value) for value in self._operands]
        )


class _KeyFilter(Filter):
    """Selects the keys of a dict, for a loop over its items."""

    def __init__(self, condition: Condition, operands: Sequence[Any], item_class: type[_Item]) -> None:
        super().__init__(condition, operands)
        self._item_class = item_class

    def keeps(self, element: Any) -> bool:
        return not (
            is_plain(element) and self._condition.rejects(self._item_class((element,)), self._operands)
        )

    def map_operands(self, function: Callable[[Any], Any]) -> Filter:
        return _KeyFilter(self._condition, super().map_operands(function)._operands, self._item_class)


class _Item(tuple[Any, ...]):
    """A (key, value) pair of which only the key is known.

    It has the length 2, so it fits a target such as `k, v`, but it holds only the key. A test that uses the
    value raises IndexError, and one that uses the whole pair gives up in `_known`. Either keeps the item.
    """

    def __len__(self) -> int:
        return 2


class _CountedItem(_Item):
    """One whose value is known to be an integer."""


def _call(function: Callable[..., Any], parts: Sequence[Evaluate]) -> Evaluate:
    if len(parts) == 2:
        first, second = parts
        return lambda element, operands: function(first(element, operands), second(element, operands))
    return lambda element, operands: function(*[part(element, operands) for part in parts])


def _short_circuit(parts: Sequence[Evaluate], decisive: bool) -> Evaluate:
    def evaluate(element: Any, operands: Sequence[Any]) -> bool:
        is_open = False
        for part in parts:
            try:
                if _truth(part(element, operands)) is decisive:
                    return decisive
            except _Either:
                is_open = True
        if is_open:
            raise _Either
        return not decisive

    return evaluate


def _give_up(*_: Any) -> Any:
    raise _Undecided


def _descend(element: Any, path: Sequence[int]) -> Any:
    for index in path:
        element = element[index]
    return element


# The next seven functions give up unless their argument is safe to use in the way that their name says.


def _known(value: Any) -> Any:
    return _give_up() if value is UNKNOWN or isinstance(value, _Item) else value


def _truth(value: Any) -> bool:
    return _give_up() if type(value) is str else bool(value)  # this would distinguish "" from other strings


def _sequence(value: Any) -> Any:
    return value if isinstance(value, tuple) else _give_up()


def _container(value: Any) -> Any:
    return value if isinstance(value, tuple | frozenset) else _give_up()


def _number(value: Any) -> Any:
    return value if type(value) in (int, bool, float) else _give_up()


def _class(value: Any) -> Any:
    return value if type(value) in (type, UnionType) else _give_up()


def _ordered(value: Any) -> Any:
    """Allow `<` on numbers, on tuples of such values, and on frozensets, where it is the subset test."""
    if type(value) is tuple:
        return tuple(map(_ordered, value))
    return value if type(value) is frozenset else _number(value)


def _read_field(record: Any, name: str) -> Any:
    cls: Any = type(record)
    return getattr(record, name) if name in (list_fields(cls) or ()) else _give_up()


def _is_identical(a: Any, b: Any) -> bool:
    """Evaluate `is`, if one side is the only object with its value."""
    is_unique = any(side is None or isinstance(side, bool | type | Node | Enum) for side in (a, b))
    return a is b if is_unique else _give_up()


def _ordering(compare: Callable[[Any, Any], Any]) -> Callable[[Any, Any], Any]:
    return lambda a, b: compare(_ordered(a), _ordered(b))


_OF_NUMBERS: Final = (ast.Eq, ast.NotEq, ast.Lt, ast.LtE, ast.Gt, ast.GtE)
_ARITHMETIC: Final[dict[type, Callable[[Any, Any], Any]]] = {
    ast.Add: operator.add,
    ast.Sub: operator.sub,
    ast.Mult: operator.mul,
    ast.FloorDiv: operator.floordiv,
    ast.Mod: operator.mod,
}
_COMPARISONS: Final[dict[type, Callable[[Any, Any], Any]]] = {
    ast.Eq: operator.eq,
    ast.NotEq: operator.ne,
    ast.Is: _is_identical,
    ast.IsNot: lambda a, b: not _is_identical(a, b),
    ast.In: lambda a, b: a in _container(b),
    ast.NotIn: lambda a, b: a not in _container(b),
    ast.Lt: _ordering(operator.lt),
    ast.LtE: _ordering(operator.le),
    ast.Gt: _ordering(operator.gt),
    ast.GtE: _ordering(operator.ge),
}
_CALLS: Final[dict[str, Callable[..., Any]]] = {
    "isinstance": isinstance,
    "len": lambda items: len(_container(items)),
    "type": lambda value: type(value),
}
