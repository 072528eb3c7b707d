"""The account of a search or a proof: what it covered, left out and assumed.

For example, a model with `losses=0` gets the assumption "no losses", and a search with `--property` lists the
other properties as left out. If no property could fail, a doubt turns "holds" into "undecided".
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from typing import TYPE_CHECKING

from dscheck.checker.notation.properties import LIVENESS, NEED_FAIRNESS, PROPERTIES
from dscheck.checker.notation.revisions import find_revision, list_missing_properties
from dscheck.checker.notation.usage import describe_simplifications
from dscheck.checker.notation.variables import variables_of
from dscheck.checker.notation.views import name_views
from dscheck.checker.rules.instances import UNFAIR
from dscheck.checker.search.diagnostics.properties import NO_OPERATION
from dscheck.checker.search.lint.service_uses import review_service_uses
from dscheck.checker.search.omissions import FAILED_ADVISORY
from dscheck.common.account import Account, Doubt, Exercise, Omission
from dscheck.common.formatting import join_with_and
from dscheck.common.option_names import format_option

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model
    from dscheck.checker.rules.system import System
    from dscheck.checker.search.result import Result


def build_account(system: System, result: Result) -> Account:
    """`result` need not have its verdict yet."""
    model = system.model
    must_be_audited = result.request.strict and result.finding is None and result.is_finished
    counts = {"state": result.states, "transition": result.transitions}
    return Account(
        exercised=tuple(
            Exercise(unit, count) for unit, count in counts.items() if result.states and count is not None
        ),
        left_out=tuple(_find_omissions(system, result)),
        assumptions=(*_list_assumptions(model, result), *system.list_assumptions()),
        untested=(
            *_find_untested(result),
            *_find_unaudited_changes(system, result),
            *(find_unaudited(system) if must_be_audited else ()),
        ),
        allow_vacuous=result.request.allow_vacuous,
    )


def _list_assumptions(model: Model, result: Result) -> Iterator[str]:
    kinds = {checked.kind for checked in result.properties}
    yield from _describe_liveness_assumptions(model, kinds, result.actions)
    if result.pruned:
        yield from describe_bounds(model)
    if result.merged:
        yield f"states with the same {name_views(model)} behave alike"
    if result.stop == "depth":
        yield f"depth at most {result.depth}"
    yield from describe_zero_budgets(model)
    yield from _describe_missing_faults(model)
    yield from describe_simplifications(model).assumptions
    yield from (remark.text for remark in review_service_uses(model) if not remark.is_warning)


def _describe_missing_faults(model: Model) -> Iterator[str]:
    layout = model.layout
    has_crashes = layout.can_happen("crash")
    if layout.remote_nodes and layout.processes and "lose" not in layout.budgets:
        yield f'no call times out{", even at a crash" if has_crashes else ""} (add budget("lose", 1))'
    if has_crashes and (names := [one.name for one in layout.processes if one.node_index is None]):
        yield f"no crash of {' or '.join(names)} (add a node as a parameter)"


def describe_bounds(model: Model) -> Iterator[str]:
    if names := [declared.name for declared in model.declared("bound")]:
        yield f"runs stay within @bound {', '.join(names)}"


def describe_zero_budgets(model: Model) -> Iterator[str]:
    layout = model.layout
    if names := [place.name for fault, place in layout.budgets.items() if not layout.can_happen(fault)]:
        yield join_with_and(f"no {name}" for name in names)


def find_revision_omissions(model: Model) -> Iterator[Omission]:
    if names := list_missing_properties(type(model)):
        reason = f"newer than revision {find_revision(type(model))} of the model"
        yield Omission(", ".join(names), len(names), reason, "check the latest revision")


def find_untested_durable(model: Model) -> tuple[str, ...]:
    """Return the variables declared with `durable(...)`, if no node can crash, so that the declaration is
    untested."""
    if model.layout.can_happen("crash"):
        return ()
    return tuple(
        f"{cls.__name__}.{name}"
        for cls in dict.fromkeys(map(type, model.layout.nodes))
        for name, variable in variables_of(cls).items()
        if variable.is_declared_durable
    )


def _describe_liveness_assumptions(
    model: Model, kinds: Collection[str], taken: Mapping[str, int | None]
) -> Iterator[str]:
    """All fair actions are listed, however many, since the user may have overlooked any of them: an action
    such as a timeout or an attack should often not be assumed to happen."""
    if not any(kind in kinds for kind in LIVENESS):
        return
    from dscheck.checker.traces.fairness import group_by_strength, list_fairness

    fairness = list_fairness(model)
    # An action that was never taken needs no assumption. A count of None means at least once.
    fair = {name: fairness[name] for name, count in taken.items() if count != 0 and name in fairness}
    fair = {name: strength for name, strength in fair.items() if strength != UNFAIR}
    needs_fairness = any(kind in kinds for kind in NEED_FAIRNESS)
    if needs_fairness and fair:
        assumption = group_by_strength(fair).format_assumption()
        yield f"{assumption} (write fair=False on an action that need never happen)"
    if "restart" in fair and (needs_fairness or "recoverable" in kinds):
        name = model.layout.budgets["restart"].name
        yield f"a crashed node restarts if the budget allows (set {name} to 0 to keep it down)"
    # On a persistent network, a message stays deliverable forever. That is an assumption if a property relies
    # on a delivery: either @recoverable may use one, or the fairness of a handler forces one.
    handlers = [method.name for method in model.declared("receive") if taken.get(method.name) != 0]
    needs_delivery = "recoverable" in kinds or (needs_fairness and not fair.keys().isdisjoint(handlers))
    if model.network == "persistent" and handlers and needs_delivery:
        yield 'no message is lost forever (network = "persistent")'


def _find_omissions(system: System, result: Result) -> Iterator[Omission]:
    checked = {entry.name for entry in result.properties}
    declared = (entry.name for kind in PROPERTIES for entry in system.model.declared(kind))
    # The request has an omission if dscheck itself has dropped properties from the selection. Otherwise an
    # unchecked property is one that the user did not select.
    if result.request.omission is not None:
        yield result.request.omission
    elif names := [name for name in declared if name not in checked]:
        yield Omission(", ".join(names), len(names), "not selected", "leave out --property", ignored=True)
    # A goal that a complete search has missed is a violation, unless it is advisory. There is no violation
    # here, so the missed goals are advisory.
    if result.finding is None and result.stop == "exhausted" and (names := list(result.unreached)):
        yield Omission(", ".join(names), len(names), FAILED_ADVISORY)
    yield from find_revision_omissions(system.model)
    if names := list(result.undecided_by_depth):
        reason = "liveness, which --depth cannot decide"
        yield Omission(", ".join(names), len(names), reason, "leave out --depth")
    if system.spec is not None:
        spec = system.spec.model
        if names := [entry.name for kind in LIVENESS for entry in spec.declared(kind)]:
            reason = "@refines does not check the liveness of the abstract model"
            qualified_names = ", ".join(f"{spec}.{name}" for name in names)
            remedy = f"state it in {system.model} too"
            yield Omission(qualified_names, len(names), reason, remedy, ignored=True)


def find_unaudited(system: System) -> Iterator[Doubt]:
    """Yield what `--strict` does not accept of the audits of keys and sets."""
    remedy = f"use an OrderedDict or a smaller model; or {format_option('audit', 'all')} allows more runs"
    for audited in filter(None, (system, system.spec)):
        for assumption in audited.dict_order_audit.describe_assumption():
            yield Doubt(f"it is only assumed that {assumption}", remedy)
    if methods := system.set_order_undecided:
        yield Doubt(
            f"it is only assumed that the order of sets does not matter to {join_with_and(methods)}",
            f"iterate over sorted(...), or test every state with {format_option('audit', 'all')}",
        )


def _find_unaudited_changes(system: System, result: Result) -> Iterator[Doubt]:
    """Yield a doubt if steps have changed a global, and a limit has ended the test whether that matters."""
    if result.finding is not None or not result.is_finished or result.audit_is_complete:
        return
    for audited in filter(None, (system, system.spec)):
        surroundings = audited.surroundings
        if surroundings is not None and surroundings.changed and not surroundings.are_changes_audited:
            yield Doubt(
                f"the audit stopped before testing whether the changes to {surroundings.changed} matter",
                "raise the limits, or keep what changes in a variable",
            )


def _find_untested(result: Result) -> Iterator[Doubt]:
    """Yield the reasons why the properties of a finished search could not fail."""
    if result.finding is not None or not result.is_finished:
        return
    # A property that a @bound left undecided is a doubt. One that `--depth` left undecided is only an
    # omission, which `_find_omissions` reports.
    if result.is_partial and not result.undecided_by_depth:
        remedy = (
            "raise the @bound or, if it limits a counter or a log that grows forever, replace it by a @view"
        )
        yield from (Doubt(reason, remedy) for reason in result.undecided.values())
    vacuous = dict(result.vacuous)
    are_vacuous = all(checked.name in vacuous for checked in result.properties)
    # The limit may have cut the behaviours off before their first client operation, which has its own remedy.
    if result.is_partial and are_vacuous and NO_OPERATION in vacuous.values():
        limit = "--depth" if result.stop == "depth" else "the @bound"
        yield Doubt.of_vacuity(f"{NO_OPERATION} within {limit}", f"raise {limit}")
    elif result.is_vacuous:
        remedy = "correct the properties, or choose parameters and limits that exercise them"
        yield Doubt.of_vacuity("every property is vacuous", remedy)
