"""The instances that take the place of an invariant's. The compiler translates this file like a model's."""

from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial
from itertools import islice
from types import FunctionType
from typing import TYPE_CHECKING, Any, cast

from dscheck.checker.notation.assertions import only_asserts
from dscheck.checker.notation.precision import CannotSplit, NeedsPrecision
from dscheck.checker.notation.run import running
from dscheck.checker.rules.conjunctions.splitting import MAX_CONJUNCTS, Context, Found, Splitter
from dscheck.checker.rules.instances import CONJUNCT, ConjunctOf, Instance, find_declared
from dscheck.checker.rules.plain_forms import simplify_body
from dscheck.checker.rules.purity import Purity
from dscheck.checker.rules.runs.read_only_runs import ReadOnlyRun
from dscheck.checker.rules.runs.tracked_run import TrackedRun, observe_state
from dscheck.checker.rules.slot import Observation, Observe, State, View
from dscheck.checker.rules.variants import Definition
from dscheck.common.errors import recording_raised
from dscheck.common.generated_code import fill
from dscheck.common.limits import raise_if_out_of_memory

if TYPE_CHECKING:
    from dscheck.checker.rules.compiled_model import CompiledModel


def list_conjuncts(system: CompiledModel, trees: Sequence[int], state: State) -> list[Instance]:
    """Split all instances of an invariant. Return nothing if that saves little in this state."""
    function = system.instances[trees[0]].source
    asserts = only_asserts(find_declared(system.model, system.instances[trees[0]]), system.model)
    if type(function) is not FunctionType or (plain := _simplify_if_pure(system, function, asserts)) is None:
        return []
    conjuncts: list[Instance] = []
    read_before = read_by_largest = 0
    definition = Definition(plain)
    for tree in trees:
        whole = system.instances[tree]
        splitter = Splitter(definition, partial(_run_trial, system, whole, state))
        parts = list(islice(splitter.split(Context(lambda one: cast(FunctionType, one))), MAX_CONJUNCTS + 1))
        if len(conjuncts) + len(parts) > MAX_CONJUNCTS:
            return []
        count = _count_reads(system, whole, state, function)
        read_before += count
        for context, code, narrowed in parts:
            part = context.complete(code)
            tracked = context.complete(narrowed) if narrowed and system.may_narrow else part
            reads = _count_reads(system, whole, state, tracked)
            read_by_largest += reads if 2 * reads > count else 0
            conjuncts.append(
                replace(
                    whole,
                    kind=CONJUNCT,
                    source=_join(part, function),
                    perform=partial(_evaluate, tracked, whole),
                    conjunct=ConjunctOf(tree, context.position, context.elements),
                )
            )
    return conjuncts if read_by_largest < read_before else []


def _simplify_if_pure(system: CompiledModel, function: FunctionType, asserts: bool) -> FunctionType | None:
    if (definition := Definition.find(function)) is not None:
        ending = fill("return True", definition.node.body[-1]) if asserts else []
        function = definition.compile([*simplify_body(definition), *ending])
    return function if Purity(system.model).is_pure(function) else None


def _join(part: FunctionType, whole: FunctionType) -> Callable[..., Any]:
    """Return the function for direct runs, which leave any exception to a tracked run."""

    def check(*arguments: Any) -> Any:
        return part(*arguments) is True or whole(*arguments)

    return check


def _evaluate(part: FunctionType, whole: Instance, run: TrackedRun) -> Any:
    result = _try_call(part, run.model, *whole.args)
    run.bindings.report_changes(run)
    if run.bindings.changes:  # as by reading a defaultdict, which the next conjunct would not see
        raise CannotSplit([whole.name])
    return result is True or whole.perform(run)


def _try_call(function: FunctionType, *arguments: Any) -> Any:
    """Return None if it raises."""
    try:
        with recording_raised([]):
            return function(*arguments)
    except NeedsPrecision:
        raise
    except Exception as error:
        raise_if_out_of_memory(error)
        return None


def _run(system: CompiledModel, whole: Instance, observe: Observe, function: FunctionType) -> ReadOnlyRun:
    run = ReadOnlyRun(system.encoding, observe, whole.name)
    run.has_part_proxies = run.chooses_members = True
    with run.layout.lock, running(run):
        _try_call(function, system.model, *whole.args)
    return run


def _count_reads(system: CompiledModel, whole: Instance, state: State, function: FunctionType) -> int:
    return len(_run(system, whole, observe_state(state), function).path)


def _run_trial(system: CompiledModel, whole: Instance, state: State, function: FunctionType) -> Any:
    def observe_markers(observation: Observation) -> int:
        slot = observation.subject.slot if isinstance(observation.subject, View) else observation.subject
        if getattr(slot, "place", None) not in system.encoding.slots.splits:
            raise Found(None)
        return observation.evaluate(state)

    try:
        _run(system, whole, observe_markers, function)
    except Found as found:
        return found.args[0]
    return None
