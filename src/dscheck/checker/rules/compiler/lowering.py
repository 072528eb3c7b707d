"""Translates a function's syntax tree into the engine's syntax.

A global or a variable of the function's closure becomes a constant. Whatever has no translation becomes the
operation `Unsupported`, so that only the runs that reach it fall back. Any exception ends a compiled run, so
`raise` is such a statement.
"""

import ast
import builtins
import contextlib
import functools
import inspect
import sys
from collections.abc import Sequence
from types import FunctionType, ModuleType
from typing import Any, Final

from dscheck._engine import NotCompiled
from dscheck.checker.notation.code_index.libraries import is_standard
from dscheck.checker.notation.processes.declaration import at
from dscheck.checker.notation.processes.generators import Unstarted, find_reference
from dscheck.checker.notation.properties import before
from dscheck.checker.notation.type_calls import restore_builtin
from dscheck.checker.rules.compiler.code import (
    ASSERTION_FAILS,
    RAISES,
    Function,
    Locations,
    Node,
    NodeOp,
    call,
    constant,
)
from dscheck.checker.rules.compiler.functions import format_field, is_at
from dscheck.checker.rules.compiler.handlers import Handler, add_final, add_handlers, list_classes
from dscheck.checker.rules.compiler.patterns import Pattern
from dscheck.checker.rules.compiler.scopes import Comprehension, Scope
from dscheck.checker.rules.compiler.substitutes import bind_arguments, bind_method, find_operation
from dscheck.checker.rules.loop_helpers import as_comprehension
from dscheck.checker.rules.python_functions import find_behavior
from dscheck.common.generated_code import fill, map_children, redefine
from dscheck.common.syntax import find_definition, list_bound_names, list_parameters

_MAX_NESTING: Final = 60
"""The interpreter is recursive, and runs on a thread's small stack."""
_ASYNCHRONOUS: Final = inspect.CO_COROUTINE | inspect.CO_ASYNC_GENERATOR
_UNTRANSLATED: Final = (ast.Global, ast.Nonlocal, ast.Yield, ast.YieldFrom)
"""They change the meaning of a whole function."""
_COMPREHENSIONS: Final = {
    ast.ListComp: NodeOp.LIST_OF,
    ast.SetComp: NodeOp.SET_OF,
    ast.DictComp: NodeOp.DICT_OF,
    ast.GeneratorExp: NodeOp.GENERATOR,
}


def lower_function(function: FunctionType, locations: Locations) -> Function:
    """Raises NotCompiled if no run of the function can be compiled."""
    if function.__code__.co_flags & _ASYNCHRONOUS:
        raise NotCompiled(f"{function.__qualname__} is a coroutine")
    definition, class_name = _find_definition(function)
    if inspect.isgeneratorfunction(function):
        # The interpreter falls back if anything changes before the items of a generator are used.
        if not isinstance(definition, ast.FunctionDef):
            raise NotCompiled("a lambda is a generator")
        rewritten = as_comprehension(definition)
        definition = _collect_yielded(definition) if rewritten is definition else rewritten
    return _Lowering(function, class_name, locations).lower_function(definition, _list_defaults(function))


def _collect_yielded(definition: ast.FunctionDef) -> ast.FunctionDef:
    """Return a function whose generator expression lists the items of a generator function at once.

    The generator could change an item after it has yielded it, so each must be hashable.
    """

    def convert(node: ast.AST) -> ast.AST | list[ast.stmt]:
        match node:
            case ast.Expr(ast.Yield(ast.expr() as item)):
                return fill("_ITEMS_.append(ITEM); {_ITEMS_[-1]}", node, ITEM=item)
            case ast.Expr(ast.YieldFrom(items)):
                return fill("for _ITEM_ in ITEMS: _ITEMS_.append(_ITEM_); {_ITEM_}", node, ITEMS=items)
            case ast.While(ast.Constant()):
                raise NotCompiled("a generator may be endless")
            case ast.Return(None):
                return fill("return _ITEMS_", node)
            case ast.Return():
                raise NotCompiled("a generator returns a value")
        return node if isinstance(node, ast.FunctionDef) else map_children(node, convert)

    names = ", ".join(list_parameters(definition))
    template = f"""
def _COLLECT_({names}):
    _ITEMS_ = []
    BODY
    return _ITEMS_
return (_ITEM_ for _ITEM_ in _COLLECT_({names}))
"""
    body = fill(template, definition, BODY=map_children(definition, convert).body)
    return redefine(definition, definition.args, body)


def lower_generator_call(function: FunctionType, locations: Locations) -> Function:
    """Return the function that gives an `Unstarted`, which only a process can use without a fallback."""
    definition, class_name = _find_definition(function)
    if not isinstance(definition, ast.FunctionDef):
        raise NotCompiled("a lambda is a generator")
    names = list_parameters(definition)
    start = f"_FIND(_FUNCTION, _TYPE({next(iter(names), None)})), (0, {', '.join(names)})"
    parts = {"_UNSTARTED": Unstarted, "_FIND": find_reference, "_FUNCTION": function, "_TYPE": type}
    body = fill(f"return _UNSTARTED(lambda: ({start}))", definition, **parts)
    lowering = _Lowering(function, class_name, locations)
    return lowering.lower_function(redefine(definition, definition.args, body), _list_defaults(function))


def _find_definition(function: FunctionType) -> tuple[ast.FunctionDef | ast.Lambda, str]:
    definition, class_name = find_definition(function.__code__) or (None, "")
    if not isinstance(definition, ast.FunctionDef | ast.Lambda):
        raise NotCompiled(f"the source of {function.__qualname__} is not available")
    return definition, class_name


def _list_defaults(function: FunctionType) -> dict[str, Any]:
    positional = reversed(function.__code__.co_varnames[: function.__code__.co_argcount])
    defaults = dict(zip(positional, reversed(function.__defaults__ or ()), strict=False))
    return defaults | (function.__kwdefaults__ or {})


class _Lowering:
    def __init__(self, function: FunctionType, class_name: str, locations: Locations) -> None:
        self._function, self._class_name, self._locations = function, class_name, locations
        self._closure = dict(zip(function.__code__.co_freevars, function.__closure__ or (), strict=True))
        self._scope = Scope(None, ())
        self._nesting = 0

    def lower_function(
        self, node: ast.FunctionDef | ast.Lambda, defaults: dict[str, Any], *, is_dropped: bool = False
    ) -> Function:
        arguments, enclosing = node.args, self._scope
        positional = [argument.arg for argument in (*arguments.posonlyargs, *arguments.args)]
        parameters = [*positional, *(argument.arg for argument in arguments.kwonlyargs)]
        body: list[ast.stmt] = (
            node.body
            if isinstance(node, ast.FunctionDef)
            else [ast.copy_location(ast.Return(node.body), node)]
        )
        if any(isinstance(one, _UNTRANSLATED) for one in ast.walk(ast.Module(body, []))):
            raise NotCompiled("a function has `yield`, `global` or `nonlocal`")
        for name in parameters:
            self._check_name(name)
        rest = [argument.arg for argument in (arguments.vararg, arguments.kwarg) if argument]
        self._scope = scope = Scope(enclosing, [*parameters, *rest, *list_bound_names(body)])
        scope.may_outlive_call = not is_dropped
        try:
            block = self._lower_block(body)
        finally:
            self._scope = enclosing
        counts = len(arguments.posonlyargs), len(positional)
        has_rest = bool(arguments.vararg), bool(arguments.kwarg)
        return Function(parameters, *counts, defaults, scope.frame.size, block, *has_rest)

    def _locate(self, node: ast.stmt | ast.expr) -> int:
        if self._function.__globals__.get("__package__") == __package__:
            return 0  # a fallback in a substitute is reported at the model's method
        return self._locations.number(self._function.__code__.co_filename, node.lineno)

    def _lower(self, node: ast.stmt | ast.expr) -> Node:
        self._nesting += 1
        try:
            if self._nesting > _MAX_NESTING:
                raise NotCompiled("the code is nested deeply")
            if isinstance(node, ast.expr):
                return self._lower_expression(node)
            lowered = self._lower_statement(node)
            lowered.location = lowered.location or self._locate(node)
            return lowered
        except NotCompiled as error:
            return Node(NodeOp.UNSUPPORTED, (), str(error), self._locate(node))
        finally:
            self._nesting -= 1

    def _lower_all(self, nodes: Sequence[ast.expr | None]) -> list[Node]:
        return [constant(None) if node is None else self._lower(node) for node in nodes]

    # -- statements

    def _lower_block(self, statements: Sequence[ast.stmt]) -> Node:
        lowered = [self._lower(statement) for statement in statements]
        return lowered[0] if len(lowered) == 1 else Node(NodeOp.BLOCK, lowered)

    def _lower_statement(self, node: ast.stmt) -> Node:
        block = self._lower_block
        match node:
            case ast.Pass() | ast.Expr(value=ast.Constant()) | ast.AnnAssign(target=ast.Name(), value=None):
                return Node(NodeOp.BLOCK)
            case ast.Expr(
                ast.Call(ast.Name() as function, [owner, ast.Name() as name, ast.Name() as value], [])
            ) if attribute := self._find_set_attribute(function, name):
                return Node(
                    NodeOp.ASSIGN,
                    [self._lower(value), Node(NodeOp.ATTRIBUTE, [self._lower(owner)], attribute)],
                )
            case ast.Expr(value=value):
                return Node(NodeOp.ASSIGN, [self._lower(value)])
            case ast.Assign(targets=targets, value=value):
                return Node(NodeOp.ASSIGN, [self._lower(value), *map(self._lower_target, targets)])
            case ast.AnnAssign(target=target, value=ast.expr() as value):
                return Node(NodeOp.ASSIGN, [self._lower(value), self._lower_target(target)])
            case ast.AugAssign():
                return self._lower_augmented(node)
            case ast.If(test=test, body=body, orelse=otherwise):
                return Node(NodeOp.IF, [self._lower(test), block(body), block(otherwise)])
            case ast.For(target=target, iter=iterable, body=body, orelse=otherwise):
                return Node(
                    NodeOp.FOR,
                    [self._lower_target(target), self._lower(iterable), block(body), block(otherwise)],
                )
            case ast.While(test=test, body=body, orelse=otherwise):
                return Node(NodeOp.WHILE, [self._lower(test), block(body), block(otherwise)])
            case ast.Return(value=value):
                return Node(NodeOp.RETURN, self._lower_all([value]))
            case ast.Break() | ast.Continue():
                return Node(NodeOp(type(node).__name__))
            case ast.Delete(targets=targets):
                return Node(
                    NodeOp.BLOCK, [Node(NodeOp.DELETE, [self._lower_target(target)]) for target in targets]
                )
            case ast.Assert(test=test) if __debug__:
                failed = Node(NodeOp.UNSUPPORTED, (), ASSERTION_FAILS, self._locate(node))
                return Node(NodeOp.IF, [self._lower(test), Node(NodeOp.BLOCK), failed])
            case ast.Try():
                return self._lower_try(node)
            case ast.With(items=[ast.withitem(ast.Call(manager, arguments, []), None)], body=body) if (
                self._lower(manager).argument is contextlib.suppress
            ):
                handler = Handler(list_classes(self._lower_all(arguments)), Node(NodeOp.BLOCK))
                return add_handlers(block(body), [handler], Node(NodeOp.BLOCK), self._scope)
            case ast.Import(names=names) | ast.ImportFrom(names=names, level=0):
                return Node(NodeOp.BLOCK, [self._lower_import(node, alias) for alias in names])
            case ast.Match():
                return self._lower_match(node)
            case ast.FunctionDef(name=name, decorator_list=[]):
                return Node(NodeOp.ASSIGN, [self._lower_closure(node), self._scope.write(name)])
            case ast.Raise():
                raise NotCompiled(RAISES)
        raise NotCompiled(f"this `{type(node).__name__.lower()}` statement is not compiled")

    def _lower_try(self, node: ast.Try) -> Node:
        result = self._lower_block(node.body)
        if node.handlers:
            handlers = [
                Handler(
                    list_classes([self._lower(one.type)]) if one.type else (BaseException,),
                    None if one.name else self._lower_block(one.body),
                )
                for one in node.handlers
            ]
            result = add_handlers(result, handlers, self._lower_block(node.orelse), self._scope)
        return add_final(result, self._lower_block(node.finalbody), self._scope) if node.finalbody else result

    def _lower_import(self, node: ast.Import | ast.ImportFrom, alias: ast.alias) -> Node:
        """A tracked run has loaded the module, unless this is the first run to get there."""
        name = alias.name if isinstance(node, ast.Import) else node.module or ""
        value: Any = sys.modules.get(name) if is_standard(name) and "." not in name else None
        if isinstance(node, ast.ImportFrom):
            value = getattr(value, "__dict__", {}).get(alias.name)
        if value is None:
            raise NotCompiled("this `import` statement is not compiled")
        return Node(
            NodeOp.ASSIGN, [constant(value), self._scope.write(self._check_name(alias.asname or alias.name))]
        )

    def _find_set_attribute(self, function: ast.Name, name: ast.Name) -> str:
        """For a call of `setattr` with a constant name, return that name."""
        if function.id != "setattr" or self._lower(function).argument is not setattr:
            return ""
        lowered = self._lower(name)
        return lowered.argument if lowered.op == NodeOp.CONSTANT and type(lowered.argument) is str else ""

    def _lower_target(self, node: ast.expr) -> Node:
        match node:
            case ast.Name(id=name):
                return self._scope.write(self._check_name(name))
            case ast.Tuple(elts=targets) | ast.List(elts=targets):
                return Node(NodeOp.TUPLE, [self._lower_target(target) for target in targets])
            case ast.Starred(value=target):
                return Node(NodeOp.STAR, [self._lower_target(target)])
        return self._lower(node)

    def _lower_augmented(self, node: ast.AugAssign) -> Node:
        """In `a[i] += 1`, the parts `a` and `i` are evaluated once."""
        target = self._lower_target(node.target)
        if isinstance(node.target, ast.Name):
            old = self._read_name(node.target.id)
        else:
            parts = [self._scope.add_temporary(child) for child in target.children]
            old = Node(target.op, [first for first, _ in parts], target.argument)
            target.children = [again for _, again in parts]
        operation = Node(_name_operator(node.op), [old, self._lower(node.value)])
        return Node(NodeOp.ASSIGN, [Node(NodeOp.IN_PLACE, [operation]), target])

    def _lower_match(self, node: ast.Match) -> Node:
        """Each case is tried while no earlier one has matched, so that the cases are not nested."""
        keep, subject = self._scope.add_temporary(self._lower(node.subject))
        begin, is_open = self._scope.add_temporary(constant(True))
        close = Node(NodeOp.ASSIGN, [constant(False), is_open])
        statements = [Node(NodeOp.ASSIGN, [keep]), Node(NodeOp.ASSIGN, [begin])]
        for case in node.cases:
            pattern = Pattern(self._scope, self._lower)
            matches = Node(NodeOp.AND, [is_open, pattern.test(case.pattern, subject)])
            guard = self._lower(case.guard) if case.guard else constant(True)
            guarded = Node(
                NodeOp.IF,
                [guard, Node(NodeOp.BLOCK, [close, self._lower_block(case.body)]), Node(NodeOp.BLOCK)],
            )
            statements.append(
                Node(
                    NodeOp.IF, [matches, Node(NodeOp.BLOCK, [*pattern.captures, guarded]), Node(NodeOp.BLOCK)]
                )
            )
        return Node(NodeOp.BLOCK, statements)

    # -- expressions

    def _lower_expression(self, node: ast.expr) -> Node:
        lower_all = self._lower_all
        match node:
            case ast.Constant(value=value):
                return constant(value)
            case ast.Name(id=name):
                return self._read_name(name)
            case ast.Attribute(value=owner, attr=name):
                return _get_attribute(self._lower(owner), self._check_name(name))
            case ast.Subscript(value=holder, slice=ast.Slice(lower=start, upper=stop, step=step)):
                return Node(NodeOp.SLICE, lower_all([holder, start, stop, step]))
            case ast.Subscript(value=holder, slice=index):
                return Node(NodeOp.ITEM, lower_all([holder, index]))
            case ast.UnaryOp(op=op, operand=operand):
                return Node(_name_operator(op), [self._lower(operand)])
            case ast.BinOp(left=left, op=op, right=right):
                return Node(_name_operator(op), lower_all([left, right]))
            case ast.BoolOp(op=op, values=operands):
                return Node(_name_operator(op), lower_all(operands))
            case ast.Compare():
                return self._lower_comparison(node)
            case ast.IfExp(test=test, body=then, orelse=otherwise):
                return Node(NodeOp.IF, lower_all([test, then, otherwise]))
            case ast.NamedExpr(target=ast.Name(id=name), value=value):
                target = self._scope.find_function().write(self._check_name(name))
                return Node(NodeOp.WALRUS, [self._lower(value)], target.argument)
            case ast.Tuple(elts=items) if all(isinstance(item, ast.Constant) for item in items):
                return constant(ast.literal_eval(node))
            case ast.Tuple(elts=items) | ast.List(elts=items) | ast.Set(elts=items):
                return Node(NodeOp(type(node).__name__), lower_all(items))
            case ast.Starred(value=iterable):
                return Node(NodeOp.STAR, [self._lower(iterable)])
            case ast.Dict(keys=keys, values=values):
                pairs = zip(keys, values, strict=True)
                entries = [
                    Node(NodeOp.TUPLE, lower_all([k, v])) if k else Node(NodeOp.STAR, lower_all([v]))
                    for k, v in pairs
                ]
                return Node(NodeOp.DICT, entries)
            case ast.ListComp() | ast.SetComp() | ast.DictComp() | ast.GeneratorExp():
                return self._lower_comprehension(node)
            case ast.Call():
                return self._lower_call(node)
            case ast.Lambda():
                return self._lower_closure(node)
            case ast.JoinedStr(values=parts):
                return Node(NodeOp.CALL_METHOD, [constant(""), Node(NodeOp.TUPLE, lower_all(parts))], "join")
            case ast.FormattedValue(value=value, conversion=conversion, format_spec=spec):
                return call(format_field, self._lower(value), constant(conversion), *lower_all([spec]))
        raise NotCompiled("this kind of expression is not compiled")

    def _check_name(self, name: str) -> str:
        if self._class_name and name.startswith("__") and not name.endswith("__"):
            raise NotCompiled(f"the name {name} is private to its class")
        return name

    def _read_name(self, name: str) -> Node:
        if local := self._scope.read(self._check_name(name)):
            return local
        function: Any = self._function
        try:
            if name in self._closure:
                return constant(self._closure[name].cell_contents)
            holder = function.__globals__ if name in function.__globals__ else function.__builtins__
            return constant(restore_builtin(holder[name]))
        except KeyError, ValueError:
            raise NotCompiled(f"{name} is not defined") from None

    def _lower_comparison(self, node: ast.Compare) -> Node:
        left, comparisons = self._lower(node.left), []
        for op, operand in zip(node.ops[:-1], node.comparators, strict=False):
            right, again = self._scope.add_temporary(self._lower(operand))
            comparisons.append(Node(_name_operator(op), [left, right]))
            left = again
        last = Node(_name_operator(node.ops[-1]), [left, self._lower(node.comparators[-1])])
        return Node(NodeOp.AND, [*comparisons, last]) if comparisons else last

    def _lower_comprehension(self, node: Comprehension, *, is_consumed: bool = False) -> Node:
        """With `is_consumed`, a generator is used up before any variable that it reads can be assigned."""
        enclosing, clauses = self._scope, node.generators
        if any(clause.is_async for clause in clauses) or isinstance(getattr(node, "elt", None), ast.Starred):
            raise NotCompiled("this kind of comprehension is not compiled")
        first = self._lower(clauses[0].iter)
        names = list_bound_names(clause.target for clause in clauses)
        is_lazy = isinstance(node, ast.GeneratorExp) and not is_consumed
        self._scope = Scope(enclosing, names, enclosing.frame, is_lazy=is_lazy)
        try:
            headers = []
            for clause in clauses:
                iterable = first if clause is clauses[0] else self._lower(clause.iter)
                headers.append((NodeOp.FOR, [self._lower_target(clause.target), iterable]))
                headers += [(NodeOp.IF, [self._lower(test)]) for test in clause.ifs]
            if not isinstance(node, ast.DictComp):
                item = self._lower(node.elt)
            elif node.value is None:
                raise NotCompiled("this kind of comprehension is not compiled")
            else:
                item = Node(NodeOp.TUPLE, self._lower_all([node.key, node.value]))
        finally:
            self._scope = enclosing
        body = Node(NodeOp.YIELD, [item])
        for op, children in reversed(headers):
            body = Node(op, [*children, body])
        return Node(_COMPREHENSIONS[type(node)], [body])

    def _lower_closure(self, node: ast.FunctionDef | ast.Lambda, *, is_dropped: bool = False) -> Node:
        arguments = node.args
        count = len(arguments.posonlyargs) + len(arguments.args)
        defaults = enumerate(
            [*arguments.defaults, *arguments.kw_defaults], 1 + count - len(arguments.defaults)
        )
        children = [part for at, value in defaults if value for part in (constant(at), self._lower(value))]
        return Node(NodeOp.LAMBDA, children, self.lower_function(node, {}, is_dropped=is_dropped))

    def _lower_call(self, node: ast.Call) -> Node:
        function = self._lower(node.func)
        known = function.argument if function.op == NodeOp.CONSTANT else None
        if known is builtins.super and not node.args:
            return self._lower_super()
        if known is at and len(node.args) > 1 and isinstance(method := node.args[1], ast.Attribute):
            position, model, *rest = self._lower_all([node.args[0], method.value, *node.args[2:]])
            return call(is_at, position, model, constant(method.attr), *rest)
        has_star = any(isinstance(argument, ast.Starred) for argument in node.args)
        if has_star and not all(isinstance(one.value, ast.Constant | ast.Name) for one in node.keywords):
            raise NotCompiled(
                "it passes *arguments before a computed keyword"
            )  # CPython may unpack them later
        behavior = find_behavior(known)
        # The engine calls these at once, also for a lazy function, and keeps none of them.
        called = (0,) if known is before else behavior.calls if behavior else ()
        dropped = [one for position, one in enumerate(node.args) if position in called and not has_star]
        dropped += [one.value for one in node.keywords if one.arg in called]
        is_consumer = len(node.args) == 1 and behavior is not None and behavior.consumes_first

        def lower(argument: ast.expr) -> Node:
            if argument in dropped and isinstance(argument, ast.Lambda):
                return self._lower_closure(argument, is_dropped=True)
            if is_consumer and argument is node.args[0] and isinstance(argument, ast.GeneratorExp):
                return self._lower_comprehension(argument, is_consumed=True)
            return self._lower(argument)

        arguments = [lower(argument) for argument in node.args]
        for one in node.keywords:
            arguments.append(Node(NodeOp.KEYWORD, [lower(one.value)], one.arg and self._check_name(one.arg)))
        if function.op == NodeOp.ATTRIBUTE:
            return Node(NodeOp.CALL_METHOD, [*function.children, *arguments], function.argument)
        if known is functools.partial and arguments:
            first, *rest = arguments
            if first.op == NodeOp.LAMBDA:
                return call(bind_arguments, *arguments)
            if first.op == NodeOp.ATTRIBUTE and first.children[0].op != NodeOp.CONSTANT:
                return call(bind_method, *first.children, constant(first.argument), *rest)
        operation = None if has_star or node.keywords else find_operation(known)
        if operation is not None and operation[1] == len(arguments):
            return Node(operation[0], arguments)
        return Node(NodeOp.CALL, [function, *arguments]) if known is None else call(known, *arguments)

    def _lower_super(self) -> Node:
        code = self._function.__code__
        is_in_method = self._scope.parent is not None and self._scope.parent.parent is None
        if not (is_in_method and code.co_argcount and "__class__" in self._closure):
            raise NotCompiled("it calls super() outside a method")
        return call(super, self._read_name("__class__"), self._read_name(code.co_varnames[0]))


def _get_attribute(owner: Node, name: str) -> Node:
    """A function of a standard module becomes a constant, like one that is imported by name."""
    module = owner.argument if owner.op == NodeOp.CONSTANT else None
    if type(module) is ModuleType and is_standard(module.__name__) and callable(vars(module).get(name)):
        return constant(restore_builtin(vars(module)[name]))
    return Node(NodeOp.ATTRIBUTE, [owner], name)


def _name_operator(op: ast.AST) -> NodeOp:
    if isinstance(op, ast.MatMult):
        raise NotCompiled("the operator @ is not compiled")
    return NodeOp(type(op).__name__)
