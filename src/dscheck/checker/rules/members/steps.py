"""Narrows the argument of each `choose` in an action, and in the helpers that it calls."""

import ast
from collections.abc import Sequence
from dataclasses import replace
from functools import cached_property
from inspect import isgeneratorfunction
from typing import TYPE_CHECKING, Any, Final

from dscheck.checker.notation.actions import choose, require
from dscheck.checker.notation.precision import CannotSplit
from dscheck.checker.rules.instances import action_step
from dscheck.checker.rules.members.iterables import reject_exception, reject_iterators
from dscheck.checker.rules.members.narrowing import Narrower, Variants
from dscheck.checker.rules.plain_forms import Simplifier
from dscheck.checker.rules.purity import Purity
from dscheck.checker.rules.runs.tracked_run import observe_state
from dscheck.checker.rules.slot import State
from dscheck.checker.rules.variants import Definition
from dscheck.common.generated_code import fill, fill_expression, map_children, replace_fields

if TYPE_CHECKING:
    from dscheck.checker.rules.compiled_model import CompiledModel

_MAX_TRIAL_RUNS: Final = 4
_HANDLERS: Final = (ast.Try, ast.TryStar, ast.With)
"""These might catch an exception that only another member causes, so one in their body ends the narrowing."""
_SCOPES: Final = (
    *(ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef, ast.Lambda),
    *(ast.GeneratorExp, ast.ListComp, ast.SetComp, ast.DictComp),
)
"""These stay as they are, since they have other locals."""


class ActionNarrower:
    def __init__(self, system: CompiledModel) -> None:
        self._system, self._model = system, system.model
        self._narrower, self._variants = Narrower(), Variants(self._rewrite)

    @cached_property
    def _purity(self) -> Purity:
        return Purity(self._model)

    def try_narrowing(self, trees: Sequence[int], tried: int, state: State) -> bool:
        """Add the trees of an action to `narrowed`, if one of them then chooses a member in this state."""
        system, instance = self._system, self._system.instances[tried]
        original = next(one for one in self._model.declared("action") if one.name == instance.name)
        is_of_node = bool(original.node_classes) and not instance.processes
        if Definition.find(method := original.method if is_of_node else instance.source) is None:
            return False
        variant = self._variants(method)
        function = (lambda _, *arguments: variant(*arguments)) if is_of_node else variant
        declared = replace(original, function=function)
        for tree in trees:
            system.narrowed[tree] = action_step(self._model, declared, system.instances[tree].args).perform
        if self._chooses_member(tried, state):
            return True
        for tree in trees:
            del system.narrowed[tree]
        return False

    def _chooses_member(self, tree: int, state: State) -> bool:
        picks: list[int] = []
        for _ in range(_MAX_TRIAL_RUNS):
            footprint = self._system.run_narrowed(tree, observe_state(state), picks)
            if footprint.run.has_chosen_member:
                return True
            if (following := footprint.next_picks(0)) is None:
                break
            picks = following
        return False

    def find_plain_picks(self, tree: int, state: State, picks: Sequence[int]) -> list[int]:
        """Return the picks with which an action as it was written takes the step of a narrowed run."""
        system, slots = self._system, self._system.encoding.slots
        narrowed = system.run_narrowed(tree, observe_state(state), picks)
        for plain in system.runs(tree, state):
            if plain.leaf >= 0 and slots.apply(state, *plain.effects) == slots.apply(
                state, *narrowed.effects
            ):
                return plain.run.picks
        raise CannotSplit([system.instances[tree].name])

    def _rewrite(self, definition: Definition) -> list[ast.stmt] | None:
        function = definition.function
        if isgeneratorfunction(function):
            return None
        if any(isinstance(node, ast.Global | ast.Nonlocal) for node in ast.walk(definition.node)):
            return None
        if "choose" not in self._model.layout.code.calls.reach(function.__code__.co_names):
            return None
        options = _list_options(definition)
        simplifier = Simplifier(definition)

        def convert(node: ast.AST) -> ast.AST:
            if isinstance(node, ast.expr) and node in options:
                plain = simplifier.convert(node)
                if self._may_narrow(plain, definition):
                    return self._narrow_options(plain, definition)
            if isinstance(node, _SCOPES):
                return node
            if isinstance(node, _HANDLERS):
                template = "try: BODY\nexcept ERROR: REJECT(); raise"
                body = [convert(statement) for statement in node.body]
                watched = fill(template, node, BODY=body, ERROR=Exception, REJECT=reject_exception)
                return replace_fields(node, body=watched)
            node = map_children(node, convert)
            return (
                self._variants.redirect(node)
                if isinstance(node, ast.Call) and self._may_choose(node)
                else node
            )

        return map_children(definition.node, convert).body

    def _may_narrow(self, options: ast.expr, definition: Definition) -> bool:
        """An attribute is evaluated before its members are listed, so it need not be pure."""
        return isinstance(options, ast.Attribute) or self._purity.is_pure_part(options, definition)

    def _may_choose(self, call: ast.Call) -> bool:
        match call.func:
            case ast.Name(name) | ast.Attribute(attr=name) if name != "choose":
                return "choose" in self._model.layout.code.calls.reach([name])
        return False

    def _narrow_options(self, node: ast.expr, definition: Definition) -> ast.expr:
        if (narrowed := self._narrower.narrow(node, definition)) is node:
            return node
        names = [name for name in ast.walk(node) if isinstance(name, ast.Name) and name is not node]
        targets = {name.id for name in names if isinstance(name.ctx, ast.Store)}
        targets |= {parameter.arg for parameter in ast.walk(node) if isinstance(parameter, ast.arg)}
        used = sorted({name.id for name in names if not definition.is_global(name.id)} - targets)
        template = f"(_CHECK_({', '.join(used)}), _OPTIONS_)[1]"
        return fill_expression(template, node, _CHECK_=reject_iterators, _OPTIONS_=narrowed)


def _list_options(definition: Definition) -> set[ast.expr]:
    """Return the expressions whose values only a `choose` uses."""
    options = set()
    for node in ast.walk(definition.node):
        if argument := _find_argument(node, choose, definition):
            options.add(argument)
        for _, block in ast.iter_fields(node):
            if isinstance(block, list):
                assigned = (_find_assigned_options(block[start:], definition) for start in range(len(block)))
                options.update(filter(None, assigned))
    return options


def _find_assigned_options(statements: list[Any], definition: Definition) -> ast.expr | None:
    """Match `found = [...]`, perhaps `require(found)`, and `m = choose(found)`, if that is all its uses."""
    match statements:
        case [
            ast.Assign([ast.Name() as target], ast.ListComp() | ast.SetComp() as value),
            ast.Expr(guard),
            ast.Assign(_, choice),
            *_,
        ]:
            uses = {
                target,
                _find_argument(guard, require, definition),
                _find_argument(choice, choose, definition),
            }
        case [ast.Assign([ast.Name() as target], value), ast.Assign(_, choice), *_]:
            uses = {target, _find_argument(choice, choose, definition)}
        case _:
            return None
    mentions = {
        node for node in ast.walk(definition.node) if isinstance(node, ast.Name) and node.id == target.id
    }
    return value if mentions == uses else None


def _find_argument(node: ast.AST, function: object, definition: Definition) -> ast.expr | None:
    """Return the only argument, if the node is a call of this function."""
    namespace = definition.function.__globals__
    match node:
        case ast.Call(ast.Name(name), [argument], []) if definition.is_global(name):
            return argument if namespace.get(name) is function else None
        case ast.Call(ast.Attribute(ast.Name(module), name), [argument], []) if definition.is_global(module):
            return argument if getattr(namespace.get(module), "__dict__", {}).get(name) is function else None
    return None
