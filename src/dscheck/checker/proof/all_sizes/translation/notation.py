"""dscheck's functions: those of `setup`, guards, choices and messages."""

import re
from collections.abc import Callable, Mapping, Sequence
from inspect import getattr_static
from typing import Any, Final, get_args

from dscheck._engine import NodeBase
from dscheck.checker.notation.actions import choose, require
from dscheck.checker.notation.annotations import resolve_variable
from dscheck.checker.notation.constants import VariableOwner
from dscheck.checker.notation.messages import Message
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.quantifiers import universe
from dscheck.checker.notation.tables import Each, each
from dscheck.checker.notation.variables import (
    CounterVariable,
    DictVariable,
    SequenceVariable,
    SetVariable,
    TableVariable,
    variables_of,
)
from dscheck.checker.proof.all_sizes.logic.terms import (
    BOOL,
    INT,
    ONE,
    TRUE,
    ZERO,
    Op,
    Sort,
    SortKind,
    Term,
    add,
    both,
    constant,
    either,
    eq,
    implies,
    lt,
    make,
    neg,
    variable,
)
from dscheck.checker.proof.all_sizes.translation.attributes import (
    coerce,
    fill_table,
    get_attribute,
)
from dscheck.checker.proof.all_sizes.translation.constants import lift, list_record_fields
from dscheck.checker.proof.all_sizes.translation.counting import list_distinct
from dscheck.checker.proof.all_sizes.translation.evaluator import Evaluator
from dscheck.checker.proof.all_sizes.translation.execution import Access, Mode, Scope
from dscheck.checker.proof.all_sizes.translation.library import list_combinations, replace_fields
from dscheck.checker.proof.all_sizes.translation.operators import is_node
from dscheck.checker.proof.all_sizes.translation.refusal import Unsupported
from dscheck.checker.proof.all_sizes.translation.values import (
    MODEL,
    NOTHING,
    UNBOUND,
    Collection,
    Part,
    Record,
    Reference,
    Transient,
    Value,
    cases,
    equal,
    find_free,
    list_keys,
    merge,
    require_hashable,
    select,
    strip_counter,
)
from dscheck.checker.proof.all_sizes.translation.world import Channel, Nodes, StateVariable
from dscheck.checker.rules.compiler.objects import is_compared_by_identity
from dscheck.common.annotations import unwrap
from dscheck.common.user_frames import is_service_class

TRANSLATED: Final = (Model.setup, Model.is_majority, Node.reply, Node.broadcast)
"""The functions of dscheck that are translated like a model's."""

UP: Final = "up"

_USED_BY_CHECKER: Final[dict[type, tuple[str, ...]]] = {
    Model: ("all", "in_setup", "declared", "instances_of", "handler"),
    Node: (UP, "name", "layout"),
}
"""The members that dscheck's own code reads, so that the translation would not notice an override."""


# -- declarations


def require_plain(cls: type) -> None:
    """Refuse a class of models or nodes that changes what dscheck's own code does."""
    special = ("__getattr__", "__getattribute__", "__setattr__")
    has_hook = any(getattr(cls, name, None) is not getattr(VariableOwner, name, None) for name in special)
    is_ordered = not issubclass(cls, Node) or all(
        getattr(cls, name) is getattr(NodeBase, name) for name in ("__lt__", "__le__", "__gt__", "__ge__")
    )
    if has_hook or not (is_ordered and is_compared_by_identity(cls)):
        raise Unsupported(f"the special methods of {cls.__name__}")
    if is_service_class(cls):
        raise Unsupported(f"the service {cls.__name__}")
    base = Node if issubclass(cls, Node) else Model
    for name in _USED_BY_CHECKER[base]:
        if getattr_static(cls, name, None) is not getattr_static(base, name, None):
            raise Unsupported(f"{cls.__name__}.{name}, which overrides a member of {base.__name__}", cls)


def declare_variables(run: Evaluator, group: Nodes | None) -> None:
    cls = group.cls if group else type(run.world.model)
    require_plain(cls)
    for name, declaration in variables_of(cls).items():
        entries = declaration.entries if isinstance(declaration, TableVariable) else declaration
        if isinstance(entries, SequenceVariable):
            raise Unsupported(f"the list {cls.__name__}.{name}", cls, name)
        is_counter = isinstance(entries, CounterVariable)
        declared = run.world.variables[group, name] = StateVariable(
            group, name, declaration, is_counter=is_counter
        )
        try:
            if isinstance(declaration, TableVariable):
                run.store[declared] = UNBOUND
            else:
                is_budget = group is None and name in run.world.budgets
                run.store[declared] = (
                    lift(run.world.model.params[name]) if is_budget else find_initial(declared)
                )
        except Unsupported as error:
            raise Unsupported(f"{error} in {cls.__name__}.{name}", cls, name) from None


def find_initial(declared: StateVariable) -> Value:
    """Return the declared initial value of a variable, to which a crash resets it."""
    declaration = declared.declaration
    assert declaration is not None
    if declaration.has_shared_initial or declaration.records:
        raise Unsupported("a shared or mutable object")
    if isinstance(declaration, DictVariable) and type(declaration.declared_as) is not dict:
        raise Unsupported(f"the class {type(declaration.declared_as).__name__}")
    value = lift(declaration.declared_as)
    if type(value) is Record and value.cls is Each:
        return fill_table(declared, value.values[0])
    if declared.is_counter and type(value) is Collection:
        raise Unsupported("a dict of counters")
    return strip_counter(value)


def _resolve_type(run: Evaluator, declared: StateVariable) -> Any:
    model = run.world.model
    cls = declared.nodes.cls if declared.nodes else type(model)
    return resolve_variable(cls, declared.name, type(model), model.layout.domains)


def prepare_table(run: Evaluator, declared: StateVariable) -> None:
    """List the keys of a table at its first use, since `setup` creates them after the variable."""
    table = declared.declaration
    if not isinstance(table, TableVariable) or declared.keys is not None:
        return
    if table.declared:
        keys = list_keys(lift(table.declared_as))
    else:
        keys = list_distinct(run.world.list_values(get_args(unwrap(_resolve_type(run, declared)))[0]))
        run.world.has_tables = True
    if keys.may_repeat:
        raise Unsupported(f"the keys of the table {declared.name}")
    declared.keys = Collection(list, keys.parts)
    run.store[declared] = find_initial(declared)


def _list_limits(annotation: Any) -> tuple[Any, ...]:
    """As in the layout, the type arguments behind an alias limit nothing."""
    return get_args(annotation) if unwrap(annotation) is annotation else ()


def finish_variable(run: Evaluator, declared: StateVariable) -> None:
    """After `setup`: find which members a set allows, and check its initial ones."""
    prepare_table(run, declared)
    table = declared.declaration if isinstance(declared.declaration, TableVariable) else None
    if not isinstance(table.entries if table else declared.declaration, SetVariable):
        return
    annotation = _resolve_type(run, declared)
    if table:
        arguments = _list_limits(annotation) if table.declared else get_args(unwrap(annotation))
        annotation = arguments[1] if len(arguments) > 1 else None
    arguments = _list_limits(annotation)
    if not arguments or universe(arguments[0], run.world.model.layout) is None:
        return
    declared.universe = run.world.list_values(arguments[0])
    with run.under(TRUE, [declared.nodes.owner] if declared.nodes else []):
        run.split(run.store[declared], lambda value: coerce(run, declared, declared.declaration, value))


def _require_plain_setup(run: Evaluator, owner: Value, name: str) -> None:
    is_unconditional = implies(both(*run.world.assumptions), run.path) is TRUE
    if owner is not MODEL or not run.world.in_setup or run.unordered_loops or not is_unconditional:
        raise Unsupported(f"`{name}` in a loop, or under a condition")
    if run.world.has_tables:
        raise Unsupported(f"`{name}` after the first use of a table")


def _make(run: Evaluator, owner: Value, kind: Value, count: Value, prefix: Value) -> Value:
    _require_plain_setup(run, owner, "make")
    is_count = type(count) is Term and count.sort is INT and not count.free and not count.depth
    if not (isinstance(kind, type) and issubclass(kind, Node) and is_count and type(prefix) is str):
        raise Unsupported("`make` with a number of nodes that depends on a choice or on other nodes")
    world = run.world
    if count is ZERO:
        return run.create(Collection(list, (), is_ordered=True))
    name = f"{re.sub(r'[^A-Za-z0-9]', '', kind.__name__) or 'Node'}_{len(world.groups)}"
    sort = Sort(name, SortKind.NODE, count.data if count.op is Op.CONSTANT else None, count)
    world.groups.append(group := Nodes(kind, prefix, sort, variable(sort)))
    world.assumptions.append(lt(ZERO, count))
    declare_variables(run, group)
    if "restart" in world.model.layout.budgets:
        world.variables[group, UP] = StateVariable(group, UP)
        run.store[world.variables[group, UP]] = TRUE
    return Collection(list, group.list_all(), is_ordered=True)


def _declare_domain(run: Evaluator, owner: Value, kind: Value, members: Value) -> None:
    _require_plain_setup(run, owner, "domain")
    values = Collection(set, run.iterate(members).parts)
    if find_free(values) or kind in run.world.domains or kind not in run.world.model.layout.domains:
        raise Unsupported("a domain that depends on a choice, or is declared twice")
    for part in values.parts:
        require_hashable(part.value)
    run.world.domains[kind] = values


# -- nodes


def _list_nodes(run: Evaluator, _: Value, kind: Value) -> Value:
    if not (isinstance(kind, type) and issubclass(kind, Node)):
        raise Unsupported("`all` of something other than a class of nodes")
    return run.world.list_nodes(kind)


def _list_pairs(run: Evaluator, owner: Value, kind: Value) -> Value:
    return list_combinations(run, _list_nodes(run, owner, kind), constant(2))


def _list_peers(run: Evaluator, node: Term) -> Value:
    classes = {group.cls for group in run.world.groups}
    cls = next(base for base in reversed(run.world.find_group(node.sort).cls.__mro__) if base in classes)
    return select(run.world.list_nodes(cls), lambda other: neg(equal(other, node)))


def is_up(run: Evaluator, values: Sequence[Value]) -> Term:
    """Return whether the nodes among some values are up."""
    nodes = [(condition, one) for value in values for condition, one in cases(value) if is_node(one)]
    return both(*(either(neg(condition), get_attribute(run, one, UP)) for condition, one in nodes))


# -- guards, choices and counters


def _require(run: Evaluator, condition: Value) -> None:
    def convert(one: Value) -> Term:
        is_variable = type(one) is Reference and type(one.root) is StateVariable
        is_tuple = type(one) is Record and one.cls is tuple
        is_container = type(one) in (Reference, Collection) and not is_variable
        items = run.iterate(one, as_set=True).parts if is_tuple or is_container else ()
        has_bool = any(getattr(item, "sort", None) is BOOL for part in items for _, item in cases(part.value))
        if has_bool or callable(one):  # `is_met` rejects these as mistakes
            raise Unsupported("a guard that may be true by mistake")
        if type(one) is Term and one.sort is INT:
            run.fail(either(eq(one, constant(-1)), eq(one, constant(-2))))
        return run.is_true(one)

    if not run.is_step:
        raise Unsupported("`require` in a property")
    run.require(run.is_true(run.split(condition, convert)))


def _choose(run: Evaluator, options: Value) -> Value:
    if not run.is_step or any(isinstance(one, str) for _, one in cases(options)):
        raise Unsupported("`choose` in a property, or among the letters of a text")
    return choose_item(run, run.iterate(options, as_set=True))


def choose_item(run: Evaluator, items: Collection) -> Value:
    parts = list(items.renamed())
    if run.binders:
        tests = _choose_for_each_node(run, parts)
    else:
        which = variable(run.world.find_choices(max(1, len(parts))))
        tests = [eq(which, constant(position, which.sort)) for position in range(len(parts))]
        run.choices += [which, *(one for part in parts for one in part.variables)]
    run.require(either(*(both(test, part.condition) for test, part in zip(tests, parts, strict=True))))
    return merge((test, part.value) for test, part in zip(tests, parts, strict=True))


def _choose_for_each_node(run: Evaluator, parts: list[Part]) -> list[Term]:
    """Each option but the last has a subset: the nodes that take it, unless they take an earlier one."""
    node = run.binders[0]
    if len(run.binders) > 1 or node.sort.kind is not SortKind.NODE or any(part.variables for part in parts):
        raise Unsupported("`choose` in a loop, unless that is over nodes and the options are listed")
    tests, is_open = [], TRUE
    for _ in parts[:-1]:
        run.choices.append(subset := variable(run.world.find_subsets(node.sort)))
        tests.append(both(is_open, make(Op.HAS, (subset, node), BOOL)))
        is_open = both(is_open, neg(tests[-1]))
    return [*tests, is_open][: len(parts)]


def change_counter(
    run: Evaluator, place: Any, method: str, arguments: Sequence[Value], keywords: Mapping[str, Value]
) -> None:
    amount = arguments[0] if arguments else ONE if method == "add" else ZERO
    is_int = type(amount) is Term and amount.sort is INT
    if method not in ("add", "reset") or keywords or len(arguments) > 1 or not is_int:
        raise Unsupported(f"this call of a counter's `{method}`")
    place.write(add(strip_counter(place.read()), amount) if method == "add" else amount)


# -- messages


def _send(run: Evaluator, node: Value, to: Value, m: Value) -> None:
    def send_case(destination: Value, message: Value) -> None:
        is_message = (
            type(message) is Record and isinstance(message.cls, type) and issubclass(message.cls, Message)
        )
        if not (is_node(node) and is_node(destination) and is_message):
            run.fail()
            return
        cls, group = message.cls, run.world.find_group(destination.sort)
        if cls._ignores_network_kind:
            raise Unsupported("a remote call")
        if run.world.model._behaviour.find_handler(cls, group.cls) is None:
            run.fail()
            return
        source = None if cls._is_anonymous else node
        sent = run.resolve(run.prune(replace_fields(run, message, src=source, dst=destination)))
        channel = Channel(cls, source and run.world.find_group(source.sort), group)
        run.store.setdefault(channel, Collection(set, ()))

        def add_message(old: Collection, scope: Scope) -> Collection:
            return Collection(set, [*old.parts, Part(scope.variables, scope.condition, sent)])

        if sent is not NOTHING:
            run.write(Access(Mode.ADD, channel), 0, add_message)

    run.split_pair(to, m, send_case)


def _list_in_flight(run: Evaluator, _: Value, kind: Value, /, **wanted: Value) -> Value:
    fields = list_record_fields(kind) if isinstance(kind, type) and issubclass(kind, Message) else None
    if fields is None or not wanted.keys() <= {*fields} or run.world.in_setup:
        raise Unsupported("this use of `in_flight`")
    for value in wanted.values():
        require_hashable(value)
    start = len(run.log)
    channels = [root for root in run.store if type(root) is Channel and issubclass(root.cls, kind)]
    run.log += [Access(Mode.READ, channel) for channel in channels]

    def matches(message: Record) -> Term:
        return both(*(equal(get_attribute(run, message, name), value) for name, value in wanted.items()))

    messages = Collection(set, [part for channel in channels for part in run.store[channel].parts])
    view = run.make_view(select(messages, matches), start, is_iterator=False)
    view.is_network = True
    return view


def _declare_each(run: Evaluator, value: Value) -> Record:
    if isinstance(value, Transient):
        raise Unsupported("`each` of a generator")
    return Record(Each, (value,))


FUNCTIONS: Final[dict[Any, Callable[..., Value]]] = {
    Model.make: _make,
    Model.domain: _declare_domain,
    Model.all: _list_nodes,
    Model.pairs: _list_pairs,
    Model.in_flight: _list_in_flight,
    Node.send: _send,
    vars(Node)["peers"].fget: _list_peers,
    vars(Node)[UP].fget: lambda run, node: TRUE,
    require: _require,
    choose: _choose,
    each: _declare_each,
}
"""If nodes can be down, `up` is a variable instead."""
