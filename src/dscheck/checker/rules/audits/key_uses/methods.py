"""Lists the methods of a model, and interprets one on all the arguments that it gets."""

from collections import defaultdict
from collections.abc import Collection, Iterator
from types import FunctionType
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from dscheck.checker.notation.marks import get_processes
from dscheck.checker.notation.precision import HolderName
from dscheck.checker.notation.properties import MONITORED, TEMPORAL
from dscheck.checker.notation.run import name_holder
from dscheck.checker.notation.views import VIEW
from dscheck.checker.rules.audits.key_uses.heap import Heap
from dscheck.checker.rules.audits.key_uses.statements import Interpreter
from dscheck.checker.rules.audits.key_uses.stored import Stored
from dscheck.checker.rules.audits.key_uses.summaries import SET_ORDER, UNKNOWN_SETS, UnboundedUseError, Value
from dscheck.checker.rules.instances import CONDITION, CONJUNCT, CONTINUATION, DERIVED, Instance
from dscheck.common.errors import ModelError

if TYPE_CHECKING:
    from dscheck.checker.notation.layout import Layout
    from dscheck.checker.notation.processes.instances import Process
    from dscheck.checker.rules.compiled_model import CompiledModel

_WITHOUT_OWN_CODE: Final = (CONJUNCT, CONTINUATION, *DERIVED, TEMPORAL, *MONITORED)


class Method(NamedTuple):
    """The instances of one function. A handler that serves several processes is one of these for each."""

    name: str
    instances: list[Instance]
    process: Process | None

    @property
    def kind(self) -> str:
        return self.instances[0].kind

    @property
    def function(self) -> Any:
        return self.process.function if self.process else self.instances[0].source

    def label_frames(self, layout: Layout) -> set[HolderName]:
        return {name_holder(place) for place, one in layout.processes.places.items() if one is self.process}


def list_methods(system: CompiledModel) -> Iterator[Method]:
    groups: defaultdict[tuple[str, Any], list[Instance]] = defaultdict(list)
    for instance in system.instances:
        if instance.kind not in _WITHOUT_OWN_CODE and not _is_built_in(instance.source):
            groups[instance.name, instance.source].append(instance)
    for (name, source), instances in groups.items():
        if processes := get_processes(source):
            yield from (Method(name, instances, process) for process in processes)
        else:
            yield Method(name, instances, None)


def _is_built_in(function: Any) -> bool:
    """Return whether it is a fault, or an implicit @ends, and so runs none of the model's code."""
    return str(function.__module__).startswith("dscheck.checker.")


def interpret(method: Method, heap: Heap) -> set[tuple[HolderName, HolderName]] | None:
    """Fill the heap. Return the labels from and to which it may copy an order; None if the analysis fails."""
    if method.kind in ("refines", CONDITION) or type(method.function) is not FunctionType:
        return None
    if any(map(heap.stored.list_packed, method.label_frames(heap.stored.layout))):
        return None
    interpreter = Interpreter(heap, method.function, is_invariant=method.kind == "always")
    use_result = heap.observe_whole if method.kind == VIEW else heap.compare
    try:
        interpreter.run(_summarize_arguments(method, heap), use_result)
        return set(heap.list_copies())
    except UnboundedUseError, RecursionError, ModelError:  # a message in flight may have no handler
        return None


def _summarize_arguments(method: Method, heap: Heap) -> list[Value]:
    stored, instances, process = heap.stored, method.instances, method.process
    model = stored.summarize([stored.layout.model])
    if process is not None:
        arguments = list(map(stored.summarize, zip(*process.instances, strict=True)))
        return arguments if process.is_of_node else [model, *arguments]
    if method.kind not in ("receive", "fault"):
        return [model, *map(stored.summarize, zip(*(one.args for one in instances), strict=True))]
    handler = stored.layout.model.handler
    messages = stored.summarize(one for one in stored.sent if handler(one).function is method.function)
    nodes = stored.summarize(one.delivery.dst if one.delivery else one.args[0] for one in instances)
    return [model, nodes, messages if instances[0].delivery else heap.collect("batch", tuple, messages)]


class SetOrderUses(NamedTuple):
    free: set[str]
    """The methods that neither observe the order of a set, nor copy it to a dict."""
    located: set[str]
    """The methods with a line that may do either. Others could not be interpreted, or call unknown code."""


def find_set_order_uses(system: CompiledModel, names: Collection[str]) -> SetOrderUses:
    precision = system.model.layout.precision
    if precision.keeps_sharing or precision.globals or precision.changed_singletons:
        # The summaries would miss that variables share objects, or that a constant changes.
        return SetOrderUses(set(), set())
    stored = Stored(system.encoding)
    free: set[str] = set()
    others: set[str] = set()
    located: set[str] = set()
    for method in list_methods(system):
        if method.name in names:
            copies = interpret(method, heap := Heap(stored, orders_sets=True))
            used = heap.observed.union(order for order, _ in copies or ())
            is_free = copies is not None and used.isdisjoint((SET_ORDER, UNKNOWN_SETS))
            (free if is_free else others).add(method.name)
            if SET_ORDER in used:
                located.add(method.name)
    return SetOrderUses(free - others, located)


def find_record_comparers(system: CompiledModel, names: Collection[str]) -> set[str]:
    """Return those of some methods that may apply `is` to records, or cannot be interpreted."""
    stored, found = Stored(system.encoding), set()
    for method in list_methods(system):
        if method.name in names and (
            interpret(method, heap := Heap(stored)) is None or heap.compares_records
        ):
            found.add(method.name)
    return found
