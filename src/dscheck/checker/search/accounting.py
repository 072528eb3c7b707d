"""The account of a search or a proof: what it covered, left out and assumed.

For example, a model with `losses=0` gets the assumption "no losses", and a search with `--property` lists the
other properties as left out. The doubts come from reports/caveats.py, lint/ and the audits.
"""

from collections.abc import Collection, Iterator, Mapping
from typing import TYPE_CHECKING

from dscheck.checker.notation.properties import LIVENESS, NEED_FAIRNESS, PROPERTIES
from dscheck.checker.notation.usage import describe_simplifications
from dscheck.checker.notation.variables import variables_of
from dscheck.checker.notation.views import name_views
from dscheck.checker.rules.instances import UNFAIR
from dscheck.checker.search.lint.service_uses import review_service_uses
from dscheck.checker.search.reports.caveats import find_coverage_doubts
from dscheck.common.account import Account, Exercise, Omission
from dscheck.common.formatting import join_first, join_with_and
from dscheck.common.option_names import format_option

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model
    from dscheck.checker.rules.system import System
    from dscheck.checker.search.result import Result


def build_account(system: System, result: Result) -> Account:
    """`result` need not have its verdict yet."""
    model, request = system.model, result.request
    counts = {"state": result.states, "transition": result.transitions}
    of_search = Account(
        exercised=tuple(
            Exercise(unit, count) for unit, count in counts.items() if result.states and count is not None
        ),
        left_out=tuple(_find_omissions(system, result)),
        assumptions=tuple(_list_assumptions(model, result)),
        # Only a finished search knows that an accepted doubt does not arise.
        accepted=request.accept if result.is_finished else (),
        declared=() if result.is_finished else request.accept,
        allow_vacuous=request.allow_vacuous,
        strict=request.strict and result.finding is None,
    )
    of_model = describe_model(model) + Account(assumptions=tuple(_describe_missing_faults(model)))
    coverage = Account(untested=tuple(find_coverage_doubts(result)))
    return of_search + of_model + result.audit_account + result.lint_account + coverage


def describe_model(model: Model) -> Account:
    """Return what every check of a model assumes, and the doubts that the model accepts."""
    assumptions = (
        *describe_zero_budgets(model),
        *describe_simplifications(model).assumptions,
        *review_service_uses(model).assumptions,
    )
    return Account(assumptions=assumptions, declared=model.accepted_doubts)


def _list_assumptions(model: Model, result: Result) -> Iterator[str]:
    kinds = {checked.kind for checked in result.properties}
    yield from _describe_liveness_assumptions(model, kinds, result.actions)
    if result.pruned:
        yield from describe_bounds(model)
    if result.merged:
        yield f"states with the same {name_views(model)} behave alike"
    if result.stop == "depth":
        yield f"depth at most {result.depth}"
    liveness = [name for name in result.unchecked_liveness if name not in result.safety_formulas]
    if result.walks is not None and liveness:
        yield f"liveness was checked only on walks that got stuck or repeated states: {join_first(liveness)}"


def _describe_missing_faults(model: Model) -> Iterator[str]:
    layout = model.layout
    has_crashes = layout.can_happen("crash")
    if layout.remote_nodes and layout.processes and "lose" not in layout.budgets:
        yield f'no call times out{", even at a crash" if has_crashes else ""} (add budget("lose", 1))'
    if has_crashes and (names := [one.name for one in layout.processes if one.node_index is None]):
        yield f"no crash of {' or '.join(names)} (add a node as a parameter)"
    if not has_crashes and (durable := _list_durable(model)):
        yield f"no node crashes, so durable(...) has no effect on {join_first(durable)}"


def describe_bounds(model: Model) -> Iterator[str]:
    if names := [declared.name for declared in model.declared("bound")]:
        yield f"runs stay within @bound {', '.join(names)}"


def describe_zero_budgets(model: Model) -> Iterator[str]:
    layout = model.layout
    if names := [place.name for fault, place in layout.budgets.items() if not layout.can_happen(fault)]:
        yield join_with_and(f"no {name}" for name in names)


def _list_durable(model: Model) -> tuple[str, ...]:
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
    if names := [name for name in declared if name not in checked]:
        yield Omission(", ".join(names), len(names), "not selected", "leave out --property", ignored=True)
    if system.model.layout.processes and not result.request.stuck:
        option = format_option("deadlock", "False")
        yield Omission("stuck processes", 1, "not selected", f"leave out {option}", ignored=True)
    if system.spec is not None:
        spec = system.spec.model
        if names := [entry.name for kind in LIVENESS for entry in spec.declared(kind)]:
            reason = "@refines does not check the liveness of the abstract model"
            qualified_names = ", ".join(f"{spec}.{name}" for name in names)
            remedy = f"state it in {system.model} too"
            yield Omission(qualified_names, len(names), reason, remedy, ignored=True)
