"""The decorators that mark a model's properties, and the evaluation of a property in one state.

A decorator only marks the method. The constants below group the kinds by how a search checks them.

`always`, `eventually`, `leads_to` and their combinations are also operators of temporal formulas:

    @always                                  a decorator: it is applied while the class is defined
    def safe(self) -> bool: ...

    @temporal
    def ends_well(self) -> Formula:
        return always(lambda: self.ok)       an operator: it is called while a method runs

A *fair run* is an infinite behaviour that meets the model's fairness assumptions, and has nothing to do with
the class `Run`.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Mapping, Sequence
from functools import partial
from inspect import isfunction, unwrap
from typing import TYPE_CHECKING, Any, Concatenate, NoReturn, overload

from dscheck.checker.notation.closures import can_call, needs_arguments
from dscheck.checker.notation.conditions import describe_value, to_bool
from dscheck.checker.notation.formulas import Formula, FormulaScope, Operand, combine
from dscheck.checker.notation.held_objects import Target
from dscheck.checker.notation.marks import Declared, declared_in, mark
from dscheck.checker.notation.pinned import PinnedCounterexample
from dscheck.checker.notation.run import Collection, Disabled, Place, Run, current_run, require_run
from dscheck.common.errors import ModelError, user_code

if TYPE_CHECKING:
    from dscheck.checker.notation.layout import Layout
    from dscheck.checker.notation.messages import Message
    from dscheck.checker.notation.model import Model
    from dscheck.checker.notation.operations import Event
    from dscheck.specifications.specification import Specification

Params = Mapping[str, Any]

MONITORED = ("linearizable", "sequentially_consistent")
"""The kinds of properties about the client operations that `invoke` and `respond` record."""
TEMPORAL = "temporal"
LIVENESS = ("recoverable", "eventually", "leads_to", "always_eventually", "eventually_always", TEMPORAL)
NEED_FAIRNESS = tuple(kind for kind in LIVENESS if kind != "recoverable")
"""The kinds of properties that quantify over fair runs."""
PROPERTIES = ("always", "every_step", "sometimes", "refines", *MONITORED, *LIVENESS)
SAFETY = ("always", "every_step", "refines", *MONITORED)
"""The kinds that a finite trace can violate."""
LEMMAS = ("lemma",)
"""The kinds that support a proof. A search checks them only if they are selected by name."""
COUNTED = "counted"
"""The kind of state predicates that are counted instead of checked."""
SELECTABLE = (*PROPERTIES, COUNTED, *LEMMAS)
_CHANGE_ADVICE = "change it in a method marked @action or @receive, or compute with a local variable"


def _is_operand(value: Any) -> bool:
    """Return whether `always` or the like is called as an operator of a formula, and not as a decorator.

    It is an operator if its argument is a formula, or if a @temporal method is executing. It is a decorator
    if no method is executing, as while a class is defined.
    """
    run = current_run()
    if isinstance(value, Formula) or isinstance(run, FormulaScope):
        return True
    # Within any other method, both uses are mistakes, and the intended one is guessed. A condition of a
    # formula has no parameters, so a function with parameters was probably meant as a method to decorate.
    return run is not None and not (callable(value) and needs_arguments(value))


def temporal[Temporal: Callable[..., Formula | bool]](function: Temporal) -> Temporal:
    """Mark a property whose method returns a formula of linear temporal logic, for every fair run.

    The method runs once for each combination of its arguments, and reads variables only inside lambdas:
    ``return always(implies(lambda: j.started, eventually(lambda: j.done)))``.
    """
    return mark(function, TEMPORAL)


# A property's method takes at least `self`, whereas a condition of a formula takes nothing.
@overload
def always[Method: Callable[Concatenate[Any, ...], bool]](function: Method) -> Method: ...
@overload
def always(function: Operand) -> Formula: ...
def always(function: Any) -> Any:
    """Mark an invariant: it must return True in every reachable state, for all its arguments. (TLA+: [].)

    As for all properties, the annotations of the method's parameters give their ranges. The method must
    return a bool or `assert` its conditions, and change nothing; otherwise the check raises ModelError.

    In a @temporal method, `always(f)` is the formula that `f` holds now and at all later positions.
    """
    if _is_operand(function):
        return combine("always", "always(...)", function)
    return mark(function, "always")


def every_step[Property: Callable[..., bool]](function: Property) -> Property:
    """Mark a step property: it must return True for every transition, for all its arguments.

    The method reads the state after the step, and with `before` the state before it.
    """
    return mark(function, "every_step")


def before[T](look: Callable[[], T]) -> T:
    """Evaluate a function in the state before the step, in an @every_step method: ``before(lambda: s.term)``.

    Args:
        look: A function without arguments that reads variables.

    Returns:
        A deep copy of its result.

    Raises:
        ModelError: `look` is not callable or returns something lazy, or the caller is not marked @every_step.
    """
    if not callable(look):
        raise ModelError(
            f"before({look!r}) was given a value from the state after the step; write before(lambda: ...) "
            "around it"
        )
    result: T = require_run("before(...)").evaluate_before(look)
    return result


def lemma[Property: Callable[..., bool]](function: Property) -> Property:
    """Mark an auxiliary invariant that strengthens the induction hypothesis.

    `prove` assumes and proves all lemmas. `explore` checks one only if it is selected by name.
    """
    return mark(function, "lemma")


def sometimes[Property: Callable[..., bool]](function: Property) -> Property:
    """Mark a reachability goal: it must return True in some reachable state, for some arguments."""
    return mark(function, "sometimes")


def counted[Property: Callable[..., bool]](function: Property) -> Property:
    """Mark a predicate to count: the search reports in how many states it holds for some arguments."""
    return mark(function, COUNTED)


def recoverable[Property: Callable[..., bool]](function: Property) -> Property:
    """Mark a goal that must stay reachable from every reachable state. (CTL: AG EF.)"""
    return mark(function, "recoverable")


@overload
def eventually[Method: Callable[Concatenate[Any, ...], bool]](function: Method) -> Method: ...
@overload
def eventually(function: Operand) -> Formula: ...
def eventually(function: Any) -> Any:
    """Mark a liveness property: every fair run reaches a state where it holds. (TLA+: <>.)

    In a @temporal method, `eventually(f)` is the formula that `f` holds now or later.
    """
    if _is_operand(function):
        return combine("eventually", "eventually(...)", function)
    return mark(function, "eventually")


@overload
def leads_to[Response: Callable[..., tuple[bool, bool]]](function: Response) -> Response: ...
@overload
def leads_to(function: Operand, goal: Operand) -> Formula: ...
def leads_to(function: Any, goal: Any = None) -> Any:
    """Mark a liveness property whose method returns two conditions. (TLA+: ~>.)

    In every fair run, whenever the first holds, the second holds in that state or a later one.

    In a @temporal method, `leads_to(f, g)` is the formula `always(implies(f, eventually(g)))`.
    """
    if goal is None and not _is_operand(function):
        return mark(function, "leads_to")
    caller = "leads_to(...)"
    return always(combine("implies", caller, function, combine("eventually", caller, goal)))


@overload
def always_eventually[Method: Callable[Concatenate[Any, ...], bool]](function: Method) -> Method: ...
@overload
def always_eventually(function: Operand) -> Formula: ...
def always_eventually(function: Any) -> Any:
    """Mark a liveness property: in every fair run, it holds infinitely often. (TLA+: []<>.)

    In a @temporal method, `always_eventually(f)` is the formula `always(eventually(f))`.
    """
    if _is_operand(function):
        return always(combine("eventually", "always_eventually(...)", function))
    return mark(function, "always_eventually")


@overload
def eventually_always[Method: Callable[Concatenate[Any, ...], bool]](function: Method) -> Method: ...
@overload
def eventually_always(function: Operand) -> Formula: ...
def eventually_always(function: Any) -> Any:
    """Mark a liveness property: in every fair run, it holds forever from some point on. (TLA+: <>[].)

    In a @temporal method, `eventually_always(f)` is the formula `eventually(always(f))`.
    """
    if _is_operand(function):
        return eventually(combine("always", "eventually_always(...)", function))
    return mark(function, "eventually_always")


def bound[Property: Callable[..., bool]](function: Property) -> Property:
    """Mark a state constraint: a state is expanded only if this method returns True for all its arguments."""
    return mark(function, "bound")


def ends[Property: Callable[..., bool]](function: Property) -> Property:
    """Mark valid terminal states.

    A state without an enabled action is a deadlock unless this method returns True for all its arguments.
    """
    return mark(function, "ends")


def refines[Abstraction: Callable[..., None]](
    spec: Callable[[Any], Model],
) -> Callable[[Abstraction], Abstraction]:
    """Mark a refinement mapping: every step must map to a step of the abstract model, or to stuttering.

    The method's first parameter after `self` is the abstract model, whose variables it assigns. It is called
    for all values of any further parameters, and each call assigns its own part of the variables.

    Args:
        spec: A function that takes this model and returns an instance of the abstract model, such as
            ``lambda self: Consensus(values=self.values)``.
    """
    return partial(mark, kind="refines", spec=spec)


type Spec = Specification | type[Specification] | Callable[[Any], Specification]
"""A specification, a specification class, or a function from the model to a specification."""


def linearizable[Operations: Callable[..., None]](spec: Spec) -> Callable[[Operations], Operations]:
    """Mark a linearizability property of the operations that `invoke` and `respond` record.

    The method supplies only a name and a docstring. If it has a parameter, the property is checked for each
    of its values, on the operations recorded with that value as `on`; otherwise on those without `on`.

    Args:
        spec: The sequential specification: an instance, a class, or a function of the model that returns one.
    """
    return partial(mark, kind="linearizable", spec=spec)


def sequentially_consistent[Operations: Callable[..., None]](
    spec: Spec,
) -> Callable[[Operations], Operations]:
    """Mark a sequential consistency property: the operations have a legal order that keeps each client's.

    The method and `spec` are as for `linearizable`.
    """
    return partial(mark, kind="sequentially_consistent", spec=spec)


def specification_of(declared: Declared, model: Model) -> Specification:
    spec: Any = declared.options["spec"]
    from dscheck.specifications.specification import Specification

    with user_code(declared):
        specification = spec() if isinstance(spec, type) and can_call(spec) else spec
        is_function = callable(specification) and not isinstance(specification, Specification | type)
        if is_function and can_call(specification, model):
            specification = specification(model)
    if not isinstance(specification, Specification):
        given = getattr(spec if isinstance(spec, type) else specification, "__name__", repr(specification))
        if isinstance(specification, type) and issubclass(specification, Specification):
            raise ModelError(f"{declared}: pass an instance, as in @{declared.kind}({given}(...))")
        raise ModelError(
            f"{declared}: {given} is not a specification; pass one, as in "
            f"@{declared.kind}(Register()), or a function of the model that returns one"
        )
    return specification


def mutant[M: Model](
    of: type[Model],
    breaks: str,
    *,
    steps: int | None = None,
    params: Params | None = None,
    needs_params: bool = False,
) -> Callable[[type[M]], type[M]]:
    """Register a subclass as a deliberately wrong variant of a model.

    Args:
        of: The correct model.
        breaks: The name of the property that the mutant must violate, or "deadlock".
        steps: The length of a shortest counterexample.
        params: The parameters of that counterexample, where they differ from the defaults. The command line
            uses them unless it is given others. If one exceeds its default, the default size may be too small
            to show such a bug. So a plain `dscheck explore` of the correct model then suggests the command
            for the larger size.
        needs_params: Suggest that command even if no parameter exceeds its default. Set it if the bug shows
            only with `params`.

    Raises:
        ModelError: The class is not a subclass of `of`, or has no property `breaks`.
    """

    def register(cls: type[M]) -> type[M]:
        if not (isinstance(cls, type) and issubclass(cls, of)):
            name = getattr(cls, "__name__", "Wrong")
            raise ModelError(f"@mutant(of={of.__name__}) on {name}: write `class {name}({of.__name__})`")
        properties = [declared.name for declared in declared_in(cls) if declared.kind in PROPERTIES]
        if breaks not in (*properties, "deadlock"):
            raise ModelError(
                f"{cls.__name__} cannot break {breaks!r}, which is not a property of {of.__name__}; "
                f"write one of {', '.join([*properties, 'deadlock'])}"
            )
        of.mutants.append(cls)
        cls.breaks = breaks
        cls.caught = PinnedCounterexample(params or {}, steps, needs_params)
        return cls

    return register


def evaluate_property(declared: Declared, model: Model, args: Sequence[Any]) -> int:
    """Evaluate a property in the current `Run`, and return 1 if it holds and 0 if not.

    A @leads_to method returns two conditions, so its result has two bits: 2 for the first condition, and 1
    for the second.
    """
    try:
        result = declared.call(model, *args)
    except Disabled:
        raise ModelError(
            f"{declared}: require(...) is for actions; in a property, write `return not condition or ...`"
        ) from None
    except AssertionError as error:
        from dscheck.checker.notation import assertions

        if declared.kind in assertions.MAY_ASSERT and assertions.is_failed_assert(error, declared):
            return 0
        assertions.reject_misplaced_asserts(declared)
        raise
    if result is None:
        from dscheck.checker.notation import assertions

        if assertions.only_asserts(declared, model):
            return 1
        assertions.reject_unchecked_path(declared, model)
    if declared.kind != "leads_to":
        return result if type(result) is bool else to_bool(result, _locate(declared))
    if not isinstance(result, tuple) or len(result) != 2:
        raise ModelError(
            f"{_locate(declared)} returned {describe_value(result)}; @leads_to needs two conditions, as in "
            "`return c.requested, c.served`"
        )
    if all(map(isfunction, result)):
        raise ModelError(
            f"{declared} returned two functions; leave out `lambda:`, or mark it @temporal and return "
            "leads_to(lambda: ..., lambda: ...)"
        )
    premise, goal = (to_bool(part, declared) for part in result)
    return 2 * premise + goal


def _locate(declared: Declared) -> str:
    code = unwrap(declared.method).__code__
    return f"{code.co_filename}, line {code.co_firstlineno}: {declared}"


class ReadOnly(Run):
    """A mixin that rejects all changes. List it first: ``class ReadOnlyRun(ReadOnly, TrackedRun)``."""

    property: str
    """The name of the running property, for error messages."""

    def _reject(self, attempt: str, advice: str) -> NoReturn:
        raise ModelError(f"{self.property} {attempt}, but a property must only read the state; {advice}")

    def is_read_only(self, layout: Layout) -> bool:
        return True

    def check_assignment(self, target: Target) -> None:
        self._reject(f"changes {target}", _CHANGE_ADVICE)

    def write(self, place: Place, value: Hashable) -> None:
        self._reject(f"assigns {place}", _CHANGE_ADVICE)

    def operate(self, place: Place, name: Hashable, function: Callable[[Any], Hashable]) -> None:
        self._reject(f"changes {place}", _CHANGE_ADVICE)

    def put(self, collection: Collection, element: Hashable, member: bool) -> None:
        self._reject(f"changes {collection.owner}.{collection.name}", _CHANGE_ADVICE)

    def choose(self, options: Sequence[Any]) -> Any:
        self._reject(
            "calls choose(...)",
            "write any(...) or all(...) over the options, or a parameter, as in `(self, s: Server)`",
        )

    def send(self, message: Message) -> None:
        self._reject(f"sends {message!r}", "send it in a method marked @action or @receive")

    def record(self, event: Event) -> None:
        self._reject(f"records that {event}", "record it in a method marked @action or @receive")
