"""`TransitionSystem`: the initial states, the steps and the properties of a model, as terms.

The types of variables are inferred. All steps are translated from an arbitrary state of the known shapes,
repeatedly, until none writes a new kind of value. So every reachable state has these shapes.
"""

from collections.abc import Collection as Names
from collections.abc import Hashable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property, partial
from typing import TYPE_CHECKING, Any, Final

from dscheck.checker.notation.network import NETWORK_KINDS
from dscheck.checker.notation.ranges import Ranges
from dscheck.checker.proof.all_sizes.logic.terms import (
    BOOL,
    FALSE,
    INT,
    ONE,
    TRUE,
    ZERO,
    Op,
    Term,
    both,
    compute,
    constant,
    either,
    element,
    eq,
    forall,
    implies,
    le,
    list_subterms,
    lt,
    neg,
    symbol,
)
from dscheck.checker.proof.all_sizes.logic.work import Work
from dscheck.checker.proof.all_sizes.translation import notation, processes
from dscheck.checker.proof.all_sizes.translation.constants import lift
from dscheck.checker.proof.all_sizes.translation.evaluator import Program
from dscheck.checker.proof.all_sizes.translation.execution import Access, Mode
from dscheck.checker.proof.all_sizes.translation.interpreter import Interpreter
from dscheck.checker.proof.all_sizes.translation.refusal import Unsupported
from dscheck.checker.proof.all_sizes.translation.shapes import (
    Shape,
    restrict_members,
    to_identifier,
)
from dscheck.checker.proof.all_sizes.translation.values import (
    MODEL,
    Collection,
    Part,
    Value,
    cases,
    equal,
    find_free,
    list_terms,
    truth,
)
from dscheck.checker.proof.all_sizes.translation.world import (
    Channel,
    Nodes,
    StateVariable,
    World,
    list_any_of,
    multiply,
)

if TYPE_CHECKING:
    from dscheck.checker.notation.marks import Declared
    from dscheck.checker.notation.model import Model

Store = Mapping[Hashable, Value]
Root = StateVariable | Channel

_MAX_ROUNDS: Final = 40
_MAX_STEPS: Final = 400


@dataclass(frozen=True, eq=False)
class Step:
    name: str
    arguments: Sequence[Value]
    choices: Sequence[Term]
    """The variables on which it depends, besides the state."""
    guard: Term
    error: Term
    store: Store
    """The state after it."""


def name_parameter(name: str) -> str:
    return f"p.{name if name.isascii() else name.encode().hex()}"


class TransitionSystem:
    """A model in first-order logic. Its `free` parameters are symbols, and the others keep their values."""

    def __init__(self, model: Model, free: Names[str], work: Work) -> None:
        """Raises Unsupported."""
        self.model, self.free, self.world = model, tuple(free), World(model)
        self.program = Program(self.world, work)
        self.parameters = {name: symbol(name_parameter(name), (), INT) for name in free}
        self.ranges: dict[str, tuple[int, int | None]] = {}
        """The least and the greatest value of each free parameter."""
        self.shapes: dict[Root, Shape] = {}
        self.state: dict[Hashable, Value] = {}
        """An arbitrary state."""
        self._written: dict[Step, frozenset[str]] = {}
        setup = self._run_setup()
        self._at_start = setup.store
        self.steps: list[Step] = []
        self._absorb([setup])
        for _ in range(_MAX_ROUNDS):
            self.state = self._build_state(setup.store)
            self.steps = self._list_possible_steps()
            if not self._absorb(self.steps):
                break
        else:
            raise Unsupported("variables whose types keep growing")
        self.initial = replace(setup, store={**dict.fromkeys(self.state, Collection(set, ())), **setup.store})

    @cached_property
    def terms(self) -> list[Term]:
        """All terms of the steps."""
        values = (
            one
            for step in (self.initial, *self.steps)
            for one in (step.guard, step.error, *step.store.values())
        )
        return list_subterms(term for value in values for term in list_terms(value))

    @property
    def assumption(self) -> Term:
        return both(*self.world.assumptions)

    def list_written(self, step: Step) -> frozenset[str]:
        """Return the symbols of the roots that a step may change."""
        if step not in self._written:
            values = (self.state[root] for root in self.shapes if step.store[root] is not self.state[root])
            symbols = (term.symbols for value in values for term in list_terms(value))
            self._written[step] = frozenset().union(*symbols)
        return self._written[step]

    def list_fixed_ints(self) -> list[int]:
        """Return the constants that bound domains and the keys of tables."""
        keys = (variable.keys for variable in self.world.variables.values())
        terms = list_subterms(
            one for value in (*self.world.domains.values(), *keys) for one in list_terms(value)
        )
        return [term.data for term in terms if term.op is Op.CONSTANT and term.sort is INT]

    # -- the state

    def _run_setup(self) -> Step:
        world, run = self.world, Interpreter(self.program, {}, is_step=True)
        if self.model.layout.remote_nodes:
            raise Unsupported("remote calls", type(self.model.layout.remote_nodes[0]))
        for name, parameter in self.model.parameters().items():
            if parameter.fault is None:
                declared = world.variables[None, name] = StateVariable(None, name, is_constant=True)
                run.store[declared] = self.parameters.get(name) or lift(self.model.params[name])
            if name in self.parameters:
                least = min(1, self.model.params[name]) if parameter.least is None else parameter.least
                self.ranges[name] = least, parameter.most
                world.assumptions.append(le(constant(least), self.parameters[name]))
                if parameter.most is not None:
                    world.assumptions.append(le(self.parameters[name], constant(parameter.most)))
        notation.declare_variables(run, None)
        self._require_none(run, run.call_located(type(self.model).setup, [MODEL]))
        for process in self.model.layout.processes:
            processes.declare_process(run, process)
        for declared in world.variables.values():
            notation.finish_variable(run, declared)
            owners = {declared.nodes.owner} if declared.nodes else set()
            if declared.is_constant and find_free(run.store[declared]) - owners:
                raise Unsupported(f"the attribute `{declared.name}`, which depends on a choice")
        world.in_setup = False
        return _end_step(run, "setup", ())

    def _absorb(self, steps: Sequence[Step]) -> bool:
        has_grown = False
        for step in steps:
            for root, value in step.store.items():
                assert isinstance(root, Root)
                is_message = isinstance(root, Channel)
                is_unchanged = root in self.state and value is self.state[root]
                if is_unchanged or (isinstance(root, StateVariable) and root.is_constant):
                    continue
                name = root.cls.__name__ if isinstance(root, Channel) else root.name
                shape = self.shapes.setdefault(root, Shape(f"s{len(self.shapes)}.{to_identifier(name)}"))
                try:
                    has_grown |= shape.absorb(value, is_message=is_message)
                except Unsupported as error:
                    raise Unsupported(f"{error} in {name}", *self._locate(root)) from None
        return has_grown

    def _locate(self, root: Root) -> tuple[Any, ...]:
        if isinstance(root, Channel):
            return (root.cls,)
        if root.process:
            return (root.process.function,)
        return root.nodes.cls if root.nodes else type(self.model), root.name

    def _build_state(self, initial: Store) -> dict[Hashable, Value]:
        state: dict[Hashable, Value] = dict(initial)
        for root, shape in self.shapes.items():
            if isinstance(root, Channel):
                state[root] = shape.build([])
                continue
            owner = [root.nodes.owner] if root.nodes and root.nodes.sort.size != 1 else []
            value = shape.build(owner) if root.keys is None else shape.build_table(root.keys, owner)
            state[root] = value if root.universe is None else restrict_members(value, root.universe)
        return state

    # -- steps

    def _begin(self, part: Part) -> Interpreter:
        self.program.work.spend()
        run = Interpreter(self.program, self.state, is_step=True)
        run.choices += part.variables
        run.require(part.condition)
        return run

    def _require_none(self, run: Interpreter, result: Value) -> None:
        run.fail(either(*(condition for condition, one in cases(result) if one is not None)))

    def _list_possible_steps(self) -> list[Step]:
        steps = []
        for step in (*self._list_actions(), *self._list_deliveries(), *self._list_faults()):
            if step.guard is not FALSE or step.error is not FALSE:
                steps.append(step)
        return steps

    def list_instances(self, declared: Declared) -> list[Part]:
        """Return the arguments of a method, after the model."""
        annotations = Ranges(type(self.model), self.model.layout).resolve_annotations(declared)
        try:
            ranges = list(map(self.world.list_values, annotations.values()))
        except Unsupported as error:
            raise Unsupported(str(error), declared.method) from None
        if declared.node_classes:
            ranges[0] = list_any_of([one for one in self.world.groups if one.cls in declared.node_classes])
        if len(parts := multiply(ranges).parts) > _MAX_STEPS:
            raise Unsupported("so many combinations of arguments", declared.method)
        return parts

    def _list_actions(self) -> Iterator[Step]:
        for declared in self.model.declared("action"):
            if declared.processes:
                continue
            for part in self.list_instances(declared):
                run = self._begin(part)
                run.require(notation.is_up(run, part.value.values))
                self._require_none(run, run.call_located(declared.function, [MODEL, *part.value.values]))
                yield _end_step(run, declared.name, part.value.values)
        for variable in self.world.variables.values():
            if variable.process is not None:
                yield from self._list_process_steps(variable)

    def _list_process_steps(self, variable: StateVariable) -> Iterator[Step]:
        assert variable.process is not None
        variables, node = _choose_node(variable.nodes)
        for position in range(len(cases(self.state[variable]))):
            run = self._begin(Part(variables, TRUE, None))
            is_here, paused = cases(run.read(variable, node))[position]
            if paused.cls.position.may_step:
                run.require(both(is_here, notation.is_up(run, node)))
                processes.advance(run, variable, node, paused, None)
                yield _end_step(run, variable.process.name, node)

    def _list_deliveries(self) -> Iterator[Step]:
        for channel in [root for root in self.shapes if isinstance(root, Channel)]:
            handler = self.model._behaviour.find_handler(channel.cls, channel.destination.cls)
            assert handler is not None, "sending has failed otherwise"
            if handler.takes_several:
                raise Unsupported("a handler that takes a batch of messages", handler.method)
            for part in self.state[channel].renamed():
                yield from self._list_receipts(channel, part, handler, None)
                if self._can_happen("duplicate"):
                    yield from self._list_receipts(channel, part, handler, "duplicate")
                if self._can_happen("lose"):
                    run = self._begin(part)
                    self._spend(run, "lose")
                    self._remove_message(run, channel, part)
                    yield _end_step(run, "lose", [part.value])

    def _list_receipts(
        self, channel: Channel, part: Part, handler: Declared, fault: str | None
    ) -> Iterator[Step]:
        message, node = part.value, part.value.values[1]

        def begin() -> Interpreter:
            run = self._begin(part)
            run.require(notation.is_up(run, [node]))
            if fault is None:
                self._remove_message(run, channel, part)
            else:
                self._spend(run, fault)
            return run

        if not handler.processes:
            run = begin()
            self._require_none(run, run.call_located(handler.function, [MODEL, node, message]))
            yield _end_step(run, fault or handler.name, [node, message])
        for process in handler.processes:
            variable = self.world.variables[channel.destination, process.variable.name]
            for position in range(len(cases(self.state[variable]))):
                run = begin()
                is_here, paused = cases(run.read(variable, (node,)))[position]
                if issubclass(channel.cls, paused.cls.position.awaited):
                    run.require(is_here)
                    processes.advance(run, variable, (node,), paused, message)
                    yield _end_step(run, fault or handler.name, [node, message])

    def _remove_message(self, run: Interpreter, channel: Channel, part: Part) -> None:
        """Two entries may have equal fields. They are copies, unless the network merges equal messages."""
        kind = NETWORK_KINDS[self.model.network]
        if kind.removes_delivered:
            [other] = self.state[channel].renamed()
            is_merged = not (kind.counts_copies or self.shapes[channel].has_dict)
            is_same = (
                equal(other.value, part.value) if is_merged else eq(other.variables[0], part.variables[0])
            )
            run.store[channel] = Collection(
                set, [other._replace(condition=both(other.condition, neg(is_same)))]
            )

    def _find_budget(self, fault: str) -> StateVariable | None:
        place = self.model.layout.budgets.get(fault)
        return None if place is None else self.world.variables[None, place.name]

    def _can_happen(self, fault: str) -> bool:
        return (budget := self._find_budget(fault)) is not None and self._at_start[budget] is not ZERO

    def _spend(self, run: Interpreter, fault: str) -> None:
        budget = self._find_budget(fault)
        if type(left := run.store[budget]) is not Term or left.sort is not INT:
            raise Unsupported("a budget that is no int")
        run.require(lt(ZERO, left))
        run.store[budget] = compute(Op.SUB, left, ONE)

    def _list_faults(self) -> Iterator[Step]:
        if self._can_happen("crash"):
            for group in self.world.groups:
                yield self._crash(group)
                if self._can_happen("restart"):
                    variables, node = _choose_node(group)
                    run = self._begin(Part(variables, TRUE, None))
                    self._spend(run, "restart")
                    run.require(neg(notation.is_up(run, node)))
                    _overwrite(run, self.world.variables[group, notation.UP], node, TRUE)
                    yield _end_step(run, "restart", node)
        if self._can_happen("partition"):
            run = self._begin(Part((), TRUE, None))
            self._spend(run, "partition")
            yield _end_step(run, "partition", ())

    def _crash(self, group: Nodes) -> Step:
        variables, node = _choose_node(group)
        run = self._begin(Part(variables, TRUE, None))
        self._spend(run, "crash")
        run.require(notation.is_up(run, node))
        for variable in self.world.variables.values():
            if variable.nodes is not group or variable.is_constant:
                continue
            if variable.process is not None:
                _overwrite(run, variable, node, processes.find_start(variable.process))
            elif variable.declaration is None:
                _overwrite(run, variable, node, FALSE)  # `up`
            elif not variable.declaration.durable:
                _overwrite(run, variable, node, notation.find_initial(variable))
        return _end_step(run, "crash", node)

    # -- properties

    def evaluate_property(
        self, function: Any, instances: Sequence[Part], store: Store, *, only_asserts: bool = False
    ) -> Term:
        """Return whether a method of the model returns true, without raising, for all these arguments.

        With `only_asserts`, the result None is true.
        """
        results = []
        for part in instances:
            run = Interpreter(self.program, store, is_step=False)
            result = run.call_located(function, [MODEL, *part.value.values])
            holds = truth(run.split(result, partial(_to_bool, run, only_asserts)))
            results.append(forall(part.variables, implies(part.condition, both(holds, neg(run.error)))))
        return both(*results)


def _to_bool(run: Interpreter, only_asserts: bool, result: Value) -> Value:
    if result is None and only_asserts:
        return TRUE
    if type(result) is not Term or result.sort not in (INT, BOOL):
        return run.fail()
    return result if result.sort is BOOL else eq(result, ONE)


def _choose_node(group: Nodes | None) -> tuple[tuple[Term, ...], tuple[Term, ...]]:
    """Return the variables and the selector of any node of a group, or of the model."""
    if group is None:
        return (), ()
    variables, node = element(group.sort)
    return variables, (node,)


def _overwrite(run: Interpreter, variable: StateVariable, node: tuple[Term, ...], value: Value) -> None:
    run.write(Access(Mode.ASSIGN, variable, node), len(node), lambda old, scope: scope.assign(value, old))


def _end_step(run: Interpreter, name: str, arguments: Sequence[Value]) -> Step:
    store: Store = {root: value for root, value in run.store.items() if isinstance(root, Root)}
    return Step(name, arguments, run.choices, run.guard, run.error, store)
