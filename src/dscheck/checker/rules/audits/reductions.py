"""Finds the loops of a function whose order a reduction discards, so that the audit of sets can skip them.

    logs = (self.log, *self.old_logs)                 `old_logs` may be unpacked in any order,
    return {entry for log in logs for entry in log}   since `logs` only feeds a set

A *reduction* builds a set, or calls a function such as `sum`. A *loop* is a comprehension or a `*`.

The order of such a loop still shows if its body has an effect, or if `any` or `all` stops before a member
that raises an exception. A step can have effects on variables, and a property only on its locals.
"""

import ast
import builtins
from collections import Counter
from enum import Enum, auto
from itertools import pairwise
from typing import Final, NamedTuple

from dscheck.checker.rules import python_functions
from dscheck.checker.rules.audits.operands import Operands
from dscheck.checker.rules.python_functions import find_behavior
from dscheck.common.syntax import Function, walk_unrepeated

_REDUCTIONS: Final = {
    name: behavior
    for name, function in vars(builtins).items()
    if (behavior := find_behavior(function))
    if function is len or (behavior.consumes_first and behavior.order is not python_functions.Order.ALWAYS)
}
"""With one argument, these give the same result for any order of it."""
_MAY_HAVE_EFFECT: Final = ast.Call | ast.Attribute | ast.Subscript
"""An attribute may be a `@property`, and a subscript may fill a `defaultdict`."""
COMPREHENSIONS: Final = (ast.ListComp, ast.SetComp, ast.DictComp, ast.GeneratorExp)


class Order(Enum):
    """How the order of a loop can show."""

    NEVER = auto()
    IN_EFFECTS = auto()
    """Only through effects on variables, as in ``sum(self.try_send(p) for p in peers)``."""
    IN_RESULT = auto()


class Names(NamedTuple):
    """What the names in a function stand for."""

    shadowed: frozenset[str]
    """The names of reductions that stand for something else."""
    own: frozenset[str]
    """Its locals and free variables, other than those for the model or a node."""


def find_names(operands: Operands) -> Names:
    shadowed = frozenset(name for name in _REDUCTIONS if not operands.is_builtin(name))
    return Names(shadowed, operands.list_locals())


class Reductions:
    def __init__(self, function: Function, names: Names) -> None:
        self._names = names
        self._orders: dict[ast.AST, Order] = {}
        nodes = list(ast.walk(function))
        self._temporaries = _find_temporaries(nodes)
        for node in nodes:
            match node:
                case ast.Call() if self.is_reduction(node) and not self._may_stop_early(node):
                    self._reduce(node.args[0], Order.NEVER)
                case ast.SetComp():
                    self._reduce_comprehension(node, Order.NEVER)
                case ast.Set(items):
                    self._reduce_items(items, Order.NEVER)

    def is_reduction(self, call: ast.Call) -> bool:
        match call:
            case ast.Call(ast.Name(name), [_], []):
                return name in _REDUCTIONS and name not in self._names.shadowed
        return False

    def get_order(self, loop: ast.AST) -> Order:
        return self._orders.get(loop, Order.IN_RESULT)

    def _may_stop_early(self, call: ast.Call) -> bool:
        argument = self._temporaries.get(call.args[0], call.args[0])
        return _REDUCTIONS[ast.unparse(call.func)].may_stop_early and isinstance(argument, ast.GeneratorExp)

    def _reduce(self, node: ast.AST, order: Order) -> None:
        """Note the loops that build a value whose own order shows only in this way."""
        match node:
            case ast.GeneratorExp() | ast.ListComp():
                self._reduce_comprehension(node, order)
            case ast.Tuple(items) | ast.List(items):
                self._reduce_items(items, order)
            case ast.Name() if node in self._temporaries:
                self._reduce(self._temporaries[node], order)

    def _reduce_items(self, items: list[ast.expr], order: Order) -> None:
        for item in items:
            if isinstance(item, ast.Starred):
                self._orders[item] = order
                self._reduce(item.value, order)

    def _reduce_comprehension(
        self, node: ast.GeneratorExp | ast.ListComp | ast.SetComp, order: Order
    ) -> None:
        body = set(ast.walk(node)).difference(ast.walk(node.generators[0].iter))
        if self._uses_local(node, body):
            return
        if any(isinstance(part, _MAY_HAVE_EFFECT) for part in body):
            order = Order.IN_EFFECTS
        self._orders[node] = order
        for generator in node.generators:
            self._reduce(generator.iter, order)

    def _uses_local(self, comprehension: ast.AST, body: set[ast.AST]) -> bool:
        """Return whether the body names a local that outlasts one iteration, and so may be changed by it."""
        targets = [one.target for one in ast.walk(comprehension) if isinstance(one, ast.comprehension)]
        loop_variables = {
            one.id for target in targets for one in ast.walk(target) if isinstance(one, ast.Name)
        }
        names = {one.id for one in body if isinstance(one, ast.Name)}
        return not self._names.own.isdisjoint(names - loop_variables)


def _find_temporaries(nodes: list[ast.AST]) -> dict[ast.AST, ast.expr]:
    """Return the assigned value for each use of a local that only the next statement reads, and only once.

    A second reading would show the order of a generator, which goes on where the first has stopped.
    """
    uses = Counter(node.id for node in nodes if isinstance(node, ast.Name))
    shared = {name for node in nodes if isinstance(node, ast.Global | ast.Nonlocal) for name in node.names}
    temporaries: dict[ast.AST, ast.expr] = {}
    for block in (node.body for node in nodes if isinstance(node, ast.FunctionDef | ast.If | ast.For)):
        for statement, following in pairwise(block):
            match statement:
                case ast.Assign([ast.Name(name)], value) if uses[name] == 2 and name not in shared:
                    names = (one for one in walk_unrepeated([following]) if isinstance(one, ast.Name))
                    temporaries.update((use, value) for use in names if use.id == name)
    return temporaries
