"""Finds the fast paths that a search has lost as a whole, and then asks methods.py for the others."""

from collections.abc import Iterator
from functools import partial
from typing import TYPE_CHECKING

from dscheck.checker.notation.messages import Message
from dscheck.checker.notation.precision import HolderName
from dscheck.checker.notation.processes.registry import hide_frames
from dscheck.checker.notation.run import Collection, Place, name_holder
from dscheck.checker.rules.profiler import list_costs
from dscheck.checker.search.diagnostics.fast_paths import lines, services
from dscheck.checker.search.diagnostics.fast_paths.lost_path import FastPath, LostPath
from dscheck.checker.search.diagnostics.fast_paths.methods import MethodDiagnosis
from dscheck.common.formatting import join_with_and

if TYPE_CHECKING:
    from dscheck.checker.rules.system import System
    from dscheck.checker.search.diagnostics.fast_paths.evidence import Evidence, OpenOrder, SearchSoFar
    from dscheck.checker.search.reduction.symmetry import SymmetryReduction


def find_lost_paths(search: SearchSoFar, evidence: Evidence) -> list[LostPath]:
    """Return the losses that have plausibly cost a part of the search's time, the greatest first."""
    system = search.system
    found = [*_explain_ordered_states(system, evidence), *services.explain_unmerged_steps(search)]
    names = {instance.name for instance in system.instances}  # the other costs are those of updates
    costs = [cost for cost in list_costs([("", system.profiler)]) if cost.name in names]
    methods = [MethodDiagnosis(system, cost, search.seconds, evidence.restarts) for cost in costs]
    if any(method.is_slow_in_python for method in methods):
        found += _explain_sharing(system)
        if not system.has_symmetry:
            found += _explain_tracked_runs(system, evidence)
    for method in methods:
        found += method.explain()
    found += _explain_asymmetry(system, search.reduction)
    if not any(lost.fast_path is FastPath.UNSHARED_STATES for lost in found):  # that makes any service costly
        slow = [cost for cost, method in zip(costs, methods, strict=True) if method.is_slow_in_python]
        found += services.explain_costly_services(system, slow)
    return [lost for lost in found if lines.is_editable((lost.file, lost.line))]


def explain_open_order(order: OpenOrder) -> Iterator[LostPath]:
    names = _name_variables(order.labels)
    if line := lines.find_ordered_use(order.lines, names):
        yield LostPath(
            FastPath.ORDER_ANALYSIS,
            *line,
            f"this may depend on the order of the keys in {join_with_and(names)}, so other orders "
            "are tested too",
            "iterate over sorted(...) of the dict",
        )


def _explain_ordered_states(system: System, evidence: Evidence) -> Iterator[LostPath]:
    for restart in evidence.restarts:
        names = _name_variables(restart.precision.ordered & system.model.layout.precision.ordered)
        if names and (line := lines.find_ordered_use(restart.lines, names)):
            yield LostPath(
                FastPath.UNORDERED_STATES,
                *line,
                f"this depends on the order of the keys in {join_with_and(names)}, so each order is "
                "another state",
                "iterate over sorted(...) of the dict, unless its order matters",
            )


def _explain_sharing(system: System) -> Iterator[LostPath]:
    layout = system.model.layout
    if not (layout.precision.keeps_sharing and layout.sharing.conflicts):
        return
    holders: list[Place | Collection] = [*layout.places, *layout.collections]
    names = {name_holder(holder): holder.name for holder in holders}
    _, first, second, _ = layout.sharing.conflicts[0]
    # A site is the label of a variable and a path in it, such as `Pool.queue[*].job`.
    in_variables = [site for site in (first, second) if hide_frames(site) == site]
    labels = (HolderName(".".join(site.partition("[")[0].split(".")[:2])) for site in in_variables)
    variables = sorted({names[label] for label in labels if label in names})
    functions = lines.list_functions(system)
    is_in_local = len(in_variables) < 2
    if is_in_local and (
        line := lines.find_line(functions, partial(lines.holds_in_pause, variables=variables))
    ):
        yield LostPath(
            FastPath.UNSHARED_STATES,
            *line,
            f"a process holds {join_with_and(variables)} while it pauses, so all methods run in Python and "
            "read whole variables",
            f"make the call in a statement of its own, and use {join_with_and(variables)} after that",
        )
    elif line := lines.find_line(functions, partial(lines.stores_reference, variables=variables)):
        yield LostPath(
            FastPath.UNSHARED_STATES,
            *line,
            f"an object is stored twice, in {join_with_and(variables)}, and changed later, so all methods "
            "run in Python and read whole variables",
            "store a deepcopy(...), unless both are meant to change",
        )


def _explain_tracked_runs(system: System, evidence: Evidence) -> Iterator[LostPath]:
    """Yield the reasons why no method can run directly."""
    layout, effect = system.model.layout, "so no method is compiled"
    name = evidence.identity_method
    if name and (line := lines.find_line(lines.list_functions(system, name), lines.compares_identity)):
        loss = f"{name} compares values by identity, {effect}"
        yield LostPath(FastPath.DIRECT_RUNS, *line, loss, "compare with == instead of `is`")
    if system.direct.policy.mode == "off":
        return
    cached = system.surroundings.cached if system.surroundings else {}
    for function in layout.code.functions:
        if id(function.__code__) in cached:
            loss = f"{function.__name__} is cached and may read a variable, {effect}"
            yield LostPath(FastPath.DIRECT_RUNS, *lines.locate_function(function), loss, "remove the cache")
    cls = _find_sealed_class(system) if layout.has_sealed_members else None
    if cls is not None and (line := lines.locate_class(cls)):
        loss = f"a set or dict holds a {cls.__name__} with a mutable container, {effect}"
        remedy = f"give {cls.__name__} tuples and frozensets instead of lists, sets and dicts"
        yield LostPath(FastPath.DIRECT_RUNS, *line, loss, remedy)


def _find_sealed_class(system: System) -> type | None:
    places = (slot.place for slot in system.encoding.slots.all())
    members = (place.key for place in places if not system.encoding.network.has(place))
    return next((type(one) for one in members if isinstance(one, Message) and one._packed), None)


def _explain_asymmetry(system: System, reduction: SymmetryReduction) -> Iterator[LostPath]:
    """A design such as a ring is asymmetric on purpose, so this needs a line that prefers some node."""
    if reduction.asymmetric is None or reduction.classes:
        return
    name = reduction.asymmetric.name
    if line := lines.find_line(lines.list_functions(system, name), lines.selects_by_order):
        yield LostPath(
            FastPath.SYMMETRY,
            *line,
            f"{name} treats equal nodes differently, so symmetry reduction is off",
            "select with choose(...) and not by order, if any node will do",
        )


def _name_variables(labels: frozenset[HolderName]) -> list[str]:
    return sorted({label.rpartition(".")[2] for label in labels})
