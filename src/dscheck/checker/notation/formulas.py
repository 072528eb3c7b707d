"""Formulas of linear temporal logic without "next", and the operators that build them.

A @temporal method runs once, in no state, and returns a formula as a tree of objects:

    always(implies(lambda: j.started, taken(self.finish, j)))

    Compound("always", Compound("implies", Condition(<the lambda>), StepTest("taken", <finish, j>)))

A `Condition` is a function that the search calls in each state, and a `StepTest` is about the steps from that
state. So a formula is true or false at a position of an execution: a state, and the step after it.

In this file, `caller` is always the operator as the user wrote it, for error messages.

`always`, `eventually` and their combinations are also decorators, and are defined in properties.py.
"""

from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from inspect import ismethod
from types import FunctionType
from typing import TYPE_CHECKING, Any, Final, Literal, NoReturn
from weakref import WeakValueDictionary

from dscheck.checker.notation.closures import (
    freeze_closure,
    identify_closure,
    is_same_closure,
    needs_arguments,
)
from dscheck.checker.notation.conditions import describe_value
from dscheck.checker.notation.marks import Declared, mark_of
from dscheck.checker.notation.parameters import FAULTS
from dscheck.checker.notation.run import current_run
from dscheck.checker.notation.values import format_value, key
from dscheck.common.errors import ModelError

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model
    from dscheck.checker.notation.processes.instances import Process

MAX_DEPTH: Final = 50
MAX_OPERATORS: Final = 2_000
SPLIT_ADVICE: Final = "split it into several properties, or write a parameter instead of all_of(...)"
BOOLEAN_ADVICE: Final = (
    "write &, | and ~ for `and`, `or` and `not`, implies(...) for `if`, and all_of(...) or any_of(...) for "
    "all(...) or any(...)"
)
_BUDGET_OF_FAULT: Final = {fault: fault for fault in FAULTS} | {"heal": "partition"}
"""For each fault that `enabled` and `taken` accept: the budget that a model needs to have it."""

Operator = Literal["not", "and", "or", "implies", "always", "eventually", "until"]


class Formula:
    """A temporal formula. Combine formulas with `&`, `|` and `~`; a formula has no truth value in Python."""

    operands: tuple[Formula, ...] = ()
    depth = 0
    """The number of nested operators on the longest path to an atom."""
    operator_count = 0

    def __and__(self, other: Operand) -> Formula:
        return combine("and", "&", self, other)

    def __rand__(self, other: Operand) -> Formula:
        return combine("and", "&", other, self)

    def __or__(self, other: Operand) -> Formula:
        return combine("or", "|", self, other)

    def __ror__(self, other: Operand) -> Formula:
        return combine("or", "|", other, self)

    def __invert__(self) -> Formula:
        return combine("not", "~", self)

    def __bool__(self) -> NoReturn:
        raise ModelError(f"a temporal formula is used as True or False; {BOOLEAN_ADVICE}, outside any lambda")

    def __eq__(self, other: object) -> NoReturn:
        raise ModelError("temporal formulas cannot be compared; write implies(a, b) & implies(b, a)")

    def __rshift__(self, other: object) -> NoReturn:
        raise ModelError("formulas have no >>; write implies(f, g) or leads_to(f, g)")

    # This only improves the error for `f.implies(g)`. A type checker would take it to allow any attribute.
    if not TYPE_CHECKING:

        def __getattr__(self, name: str) -> NoReturn:
            raise AttributeError(f"a formula has no `{name}`; operators are functions, as in implies(f, g)")

    __hash__ = object.__hash__

    def __repr__(self) -> str:
        return "a temporal formula"

    def atoms(self) -> Iterator[Atom]:
        """Yield the conditions and the tests of steps, in order and with repetitions."""
        for operand in self.operands:
            yield from operand.atoms()


Operand = Formula | Callable[[], bool] | bool
"""A formula, a condition on the state such as ``lambda: s.up``, or a constant."""


class Atom(Formula):
    def atoms(self) -> Iterator[Atom]:
        yield self


@dataclass(frozen=True, eq=False, repr=False)
class Condition(Atom):
    function: Callable[[], object]


@dataclass(frozen=True, eq=False)
class StepPattern:
    """The steps of one action, handler or fault whose arguments start with `args`."""

    kind: str
    """action, receive or fault."""
    name: str
    args: tuple[Any, ...]
    others: tuple[tuple[str, str], ...] = ()
    """For a process: the kind and name of each of its steps."""

    @property
    def identity(self) -> Hashable:
        return self.kind, self.name, key(self.args)

    def matches(self, kind: str, name: str, args: Sequence[Any]) -> bool:
        is_named = (kind, name) == (self.kind, self.name) or (kind, name) in self.others
        return is_named and key(tuple(args[: len(self.args)])) == key(self.args)

    def __str__(self) -> str:
        return ", ".join([self.name, *map(format_value, self.args)])


@dataclass(frozen=True, eq=False, repr=False)
class StepTest(Atom):
    """A test of whether one of some steps is enabled, or is taken next."""

    test: Literal["enabled", "taken"]
    pattern: StepPattern


class Compound(Formula):
    """An operator with its operands. Without any, "and" is true and "or" is false."""

    def __init__(self, operator: Operator, *operands: Formula) -> None:
        self.operator, self.operands = operator, operands
        self.depth = 1 + max((operand.depth for operand in operands), default=0)
        self.operator_count = 1 + sum(operand.operator_count for operand in operands)


TRUE, FALSE = Compound("and"), Compound("or")


class FormulaScope:
    """The context in which a @temporal method builds its formula; `require_scope` returns the current one.

    While the method runs, the scope takes the place of the current `Run`. It makes equal atoms one object, so
    that the search evaluates each only once. `name` is that of the method.
    """

    def __init__(self, model: Model, name: str) -> None:
        self.model, self.name = model, name
        self._atoms: dict[Hashable, Atom] = {}
        self._originals: WeakValueDictionary[Hashable, FunctionType] = WeakValueDictionary()
        """The lambdas that the method has passed and still refers to, by `identify_closure`."""

    def intern(self, identity: Hashable, atom: Atom) -> Atom:
        return self._atoms.setdefault(identity, atom)

    def to_formula(self, value: object, caller: str) -> Formula:
        if isinstance(value, Formula):
            return value
        if type(value) is bool:
            return TRUE if value else FALSE
        if problem := _find_condition_problem(value):
            raise ModelError(f"{self.name}: {caller} was given {problem}")
        assert callable(value)
        if isinstance(value, FunctionType):
            self._reject_late_binding(value, caller)
        # The condition is called much later, so it must keep the present values of the enclosing variables.
        function = freeze_closure(value)
        return self.intern(identify_closure(function), Condition(function))

    def _reject_late_binding(self, function: FunctionType, caller: str) -> None:
        """Reject the lambdas of ``[lambda: j.done for j in jobs]``, which all see the last job.

        The list is complete before its first lambda is converted. So the second lambda finds the first in
        `_originals`, with the same code and values, and `is_same_closure` shows that they share the variable
        `j`. The lambdas of a generator share `j` too, but each is converted while `j` has its own value, and
        is then freed.
        """
        other = self._originals.setdefault(identify_closure(function), function)
        if other is not function and is_same_closure(other, function):
            raise ModelError(
                f"{self.name}: the lambdas given to {caller} all see the last value of their loop's "
                "variable; write a generator instead of a list, or now(lambda: ...) in the list"
            )


def _find_condition_problem(value: object) -> str:
    if not callable(value) or isinstance(value, type):
        return f"{describe_value(value)}; write a formula, or a condition such as `lambda: s.term > 0`"
    name = getattr(value, "__name__", "")
    if ismethod(value) and (mark := mark_of(value.__func__)) and mark.kind in ("action", "receive"):
        return f"the step {name}; write taken(self.{name}) or enabled(self.{name})"
    if needs_arguments(value):
        return (
            "a function with parameters; write `lambda: ...`, and quantify with a parameter of the method, "
            "all_of(...) or any_of(...)"
        )
    return ""


def require_scope(caller: str) -> FormulaScope:
    run = current_run()
    if isinstance(run, FormulaScope):
        return run
    name = getattr(run, "property", None)  # set if an ordinary property, such as an invariant, is running
    prefix = f"{name}: " if name else ""
    raise ModelError(
        f"{prefix}{caller} builds a temporal formula, which is not True or False in one "
        "state. Use it in a method marked @temporal, outside any lambda, as in `return "
        "always(implies(lambda: j.started, eventually(lambda: j.done)))`"
    )


def combine(operator: Operator, caller: str, *operands: object) -> Formula:
    scope = require_scope(caller)
    parts: list[Formula] = []
    for operand in operands:
        part = scope.to_formula(operand, caller)
        is_same_chain = operator in ("and", "or") and isinstance(part, Compound) and part.operator == operator
        parts += part.operands if is_same_chain else [part]  # (a & b) & c is one "and" of three
    formula = Compound(operator, *parts)
    if formula.depth > MAX_DEPTH or formula.operator_count > MAX_OPERATORS:
        raise ModelError(
            f"{scope.name}: the formula has more than {MAX_OPERATORS:,} operators or {MAX_DEPTH} levels; "
            f"{SPLIT_ADVICE}"
        )
    return formula


def now(condition: Callable[[], bool]) -> Formula:
    """Return a condition as a formula, so that `~`, `&` and `|` work on it; they do not on a lambda."""
    return require_scope("now(...)").to_formula(condition, "now(...)")


def implies(premise: Operand, conclusion: Operand) -> Formula:
    """Return the formula that the conclusion holds if the premise does. (TLA+: =>.)"""
    # Two Booleans outside a @temporal method mean that the user wants plain implication, as in an invariant.
    if type(premise) is type(conclusion) is bool and not isinstance(current_run(), FormulaScope):
        raise ModelError("implies(...) is for @temporal methods; between conditions, write `not a or b`")
    return combine("implies", "implies(...)", premise, conclusion)


def until(meanwhile: Operand, goal: Operand) -> Formula:
    """Return the formula that `goal` holds now or later, and `meanwhile` holds at every position before."""
    return combine("until", "until(...)", meanwhile, goal)


def all_of(operands: Iterable[Operand], *others: NoReturn) -> Formula:
    """Return the conjunction: ``all_of(eventually(lambda: j.done) for j in self.all(Job))``."""
    return combine("and", "all_of(...)", *_collect(operands, others, "all_of(...)"))


def any_of(operands: Iterable[Operand], *others: NoReturn) -> Formula:
    """Return the disjunction: ``any_of(always(lambda: s.up) for s in self.all(Server))``."""
    return combine("or", "any_of(...)", *_collect(operands, others, "any_of(...)"))


def _collect(operands: Iterable[Operand], others: tuple[object, ...], caller: str) -> list[Formula]:
    """Convert each operand as it is yielded, so that a lambda keeps the loop variable's current value.

    `others` are further arguments of the caller, which are a mistake.
    """
    scope = require_scope(caller)
    if others:
        raise ModelError(f"{scope.name}: {caller} takes one generator; join single formulas with & or |")
    if not isinstance(operands, Iterable):
        raise ModelError(
            f"{scope.name}: {caller} was given {describe_value(operands)}; write a generator of formulas, as "
            "in `eventually(lambda: j.done) for j in self.all(Job)`"
        )
    return [scope.to_formula(operand, caller) for operand in operands]


# -- formulas about steps


def enabled(step: Callable[..., None] | str, *args: Any) -> Formula:
    """Return the formula that a step can be taken, and would change the state. (TLA+: ENABLED <<A>>_vars.)

    Args:
        step: An action or handler, such as `self.vote`, or a fault, such as "crash".
        args: Its first arguments; the others may have any value. For a handler, the node that receives.
    """
    return _test_step("enabled", step, args)


def taken(step: Callable[..., None] | str, *args: Any) -> Formula:
    """Return the formula that the next step that changes the state is this one. (TLA+: <<A>>_vars.)

    The arguments are as for `enabled`.
    """
    return _test_step("taken", step, args)


def _test_step(test: Literal["enabled", "taken"], step: object, args: tuple[Any, ...]) -> Formula:
    scope = require_scope(f"{test}(...)")
    pattern = _resolve_step(scope.model, step, args, f"{scope.name}: {test}(...)")
    return scope.intern((test, pattern.identity), StepTest(test, pattern))


def _resolve_step(model: Model, step: object, args: tuple[Any, ...], caller: str) -> StepPattern:
    if ismethod(step) and step.__self__ in model.layout.nodes:
        args = (step.__self__, *args)
    # `candidates` are the argument lists that the step can have, and `args` must be the start of one. Of the
    # faults, only a crash and a restart can be selected by an argument, their node.
    if isinstance(step, str) and step in _BUDGET_OF_FAULT:
        if _BUDGET_OF_FAULT[step] not in model.layout.budgets:
            raise ModelError(
                f'{caller}: {model} has no {step}; declare budget("{_BUDGET_OF_FAULT[step]}", 1)'
            )
        pattern = StepPattern("fault", step, args)
        candidates = [(node,) for node in model.layout.nodes] if step in ("crash", "restart") else []
    elif process := next(
        (one for one in model.layout.processes if _is_method(model, one.declared, step)), None
    ):
        pattern = StepPattern("action", process.name, args, _list_steps(model, process, args, caller))
        candidates = list(process.instances)
    else:
        declared = _find_method(model, step, caller)
        pattern = StepPattern(declared.kind, declared.name, args)
        candidates = list(_list_arguments(model, declared))
    if not args:
        return pattern
    is_hashable = all(isinstance(arg, Hashable) for arg in args)
    matches = (pattern.matches(pattern.kind, pattern.name, candidate) for candidate in candidates)
    if not is_hashable or not any(matches):
        example = ", ".join(map(format_value, candidates[0])) if candidates else ""
        advice = f"write its first arguments, such as {example}, or none" if example else "write none"
        raise ModelError(
            f"{caller}: {pattern.name} never has the arguments {', '.join(map(format_value, args))}; {advice}"
        )
    return pattern


def _list_steps(
    model: Model, process: Process, args: tuple[Any, ...], caller: str
) -> tuple[tuple[str, str], ...]:
    methods = (*model.declared("action"), *model.declared("receive"))
    own = [method for method in methods if process in method.processes]
    for handler in (method for method in own if method.kind == "receive"):  # its steps have only the node
        if len(handler.processes) > 1 or len(args) > (process.node_index == 0):
            raise ModelError(
                f"{caller}: the step {handler.name} does not show which instance of {process.name} takes it; "
                "test a position with at(...)"
            )
    return tuple((method.kind, method.name) for method in own)


def _is_method(model: Model, declared: Declared, step: object) -> bool:
    if not ismethod(step):
        return False
    is_owner = (
        type(step.__self__) in declared.node_classes if declared.node_classes else step.__self__ is model
    )
    return is_owner and getattr(step.__self__, declared.attribute, None) == step


def _find_method(model: Model, step: object, caller: str) -> Declared:
    methods = [*model.declared("action"), *model.declared("receive")]
    matching = [method for method in methods if _is_method(model, method, step)]
    if len(matching) == 1:
        return matching[0]
    given = f"the method {step.__name__}" if ismethod(step) else describe_value(step)
    raise ModelError(
        f"{caller} was given {given}; write one action or handler of the model without calling it, such as "
        f'self.{methods[0].name}, or a fault, such as "crash"'
    )


def _list_arguments(model: Model, declared: Declared) -> Iterator[tuple[Any, ...]]:
    if declared.kind == "action":
        return model.instances_of(declared)
    return ((node,) for node in model._behaviour.list_receivers(declared.name))
