"""The account of a search or a proof: what it covered, left out and assumed.

"Holds" is only as strong as the search behind it. For example, a model with `losses=0` gets the assumption
"no losses", and a search with `--property` lists the other properties as left out. These entries are printed
with the verdict. A `Doubt` goes further, and turns "holds" into "undecided", as when no property could fail.

`build_account` is the entry point for a search. `prove` builds its account from the other public functions.

An `Account` has what was `exercised` (counts), `left_out` (each an `Omission`), its `assumptions`, and in
`untested` the doubts. An omission is `ignored` if it is left out on purpose; a strict check accepts no other.

Terms:

* `result.stop` is why the search ended. The search is *finished* if that is "exhausted" or "depth". A
  finished search is *partial* if `--depth` or a @bound, which is a state constraint, cut off some runs.
* `result.finding` is the violation, or None. `result.undecided` maps each property that the search could not
  decide to the reason.
* A property is *vacuous* if it could not have failed in this search. `result.vacuous` pairs the name of each
  such property with the reason.
* A *goal* is a @sometimes property, which some state must satisfy.
* A property is *advisory* if a later revision added it to a catalogue model, and a user's subclass of that
  model need not satisfy it.
* A fault's *budget* is the number of times that it may happen in a run.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from typing import TYPE_CHECKING

from dscheck.checker.notation.properties import LIVENESS, NEED_FAIRNESS, PROPERTIES
from dscheck.checker.notation.revisions import find_revision, list_missing_properties
from dscheck.checker.notation.variables import variables_of
from dscheck.checker.notation.views import name_views
from dscheck.checker.rules.faults import can_happen
from dscheck.checker.rules.instances import UNFAIR
from dscheck.checker.search.diagnostics.properties import NO_OPERATION
from dscheck.checker.search.omissions import FAILED_ADVISORY
from dscheck.common.account import Account, Doubt, Exercise, Omission
from dscheck.common.formatting import join_with_and

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model
    from dscheck.checker.rules.system import System
    from dscheck.checker.search.result import Result


def build_account(system: System, result: Result) -> Account:
    """Return the account of a search; `result` need not have its verdict yet."""
    model = system.model
    counts = {"state": result.states, "transition": result.transitions}
    return Account(
        exercised=tuple(
            Exercise(unit, count) for unit, count in counts.items() if result.states and count is not None
        ),
        left_out=tuple(_find_omissions(system, result)),
        assumptions=(*_list_assumptions(model, result), *system.list_assumptions()),
        untested=tuple(_find_untested(result)),
        allow_vacuous=result.request.allow_vacuous,
    )


def _list_assumptions(model: Model, result: Result) -> Iterator[str]:
    kinds = {checked.kind for checked in result.properties}
    yield from _describe_liveness_assumptions(model, kinds, result.actions)
    if result.pruned:  # some states exceeded a @bound, and were not expanded
        yield from describe_bounds(model)
    if result.merged:  # some states were not expanded, because an earlier one had the same @view
        yield f"states with the same {name_views(model)} behave alike"
    if result.stop == "depth":
        yield f"depth at most {result.depth}"
    yield from describe_zero_budgets(model)


def describe_bounds(model: Model) -> Iterator[str]:
    """Yield the assumption that runs stay within the model's bounds, if it has any."""
    if names := [declared.name for declared in model.declared("bound")]:
        yield f"runs stay within @bound {', '.join(names)}"


def describe_zero_budgets(model: Model) -> Iterator[str]:
    """Yield the assumption that faults with a budget of 0 never happen, if there are any."""
    layout = model.layout
    if names := [place.name for fault, place in layout.budgets.items() if not can_happen(layout, fault)]:
        yield join_with_and(f"no {name}" for name in names)


def find_revision_omissions(model: Model) -> Iterator[Omission]:
    """Yield the properties that only a later revision of a catalogue model has, if there are any."""
    if names := list_missing_properties(type(model)):
        reason = f"newer than revision {find_revision(type(model))} of the model"
        yield Omission(", ".join(names), len(names), reason, "check the latest revision")


def find_untested_durable(model: Model) -> tuple[str, ...]:
    """Return the variables declared with `durable(...)`, if no node can crash.

    Such a variable survives a crash, so without crashes the declaration is never tested.
    """
    if can_happen(model.layout, "crash"):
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
    """Yield the assumptions of the checked liveness properties.

    `kinds` are the decorators of the checked properties, and `taken` counts the transitions of each action.
    All fair actions are listed, however many, since the user may have overlooked any of them: an action such
    as a timeout or an attack should often not be assumed to happen.
    """
    if not any(kind in kinds for kind in LIVENESS):
        return
    from dscheck.checker.traces.fairness import group_by_strength, list_fairness

    fairness = list_fairness(model)
    # An action that was never taken needs no assumption. A count of None means at least once.
    fair = {name: fairness[name] for name, count in taken.items() if count != 0 and name in fairness}
    fair = {name: strength for name, strength in fair.items() if strength != UNFAIR}
    # All liveness properties are about fair runs, except for @recoverable. That only requires that some run
    # from each state leads to the desired one.
    needs_fairness = any(kind in kinds for kind in NEED_FAIRNESS)
    if needs_fairness and fair:
        assumption = group_by_strength(fair).format_assumption()
        yield f"{assumption} (write fair=False on an action that need never happen)"
    # On a persistent network, a message stays deliverable forever. That is an assumption if a property relies
    # on a delivery: either @recoverable may use one, or the fairness of a handler forces one.
    handlers = [method.name for method in model.declared("receive") if taken.get(method.name) != 0]
    needs_delivery = "recoverable" in kinds or (needs_fairness and not fair.keys().isdisjoint(handlers))
    if model.network == "persistent" and handlers and needs_delivery:
        yield 'no message is lost forever (network = "persistent")'


def _find_omissions(system: System, result: Result) -> Iterator[Omission]:
    """Yield the properties that the verdict does not cover, each group with the reason."""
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
    if system.spec is not None:  # the abstract model that this one refines
        spec = system.spec.model
        if names := [entry.name for kind in LIVENESS for entry in spec.declared(kind)]:
            reason = "@refines does not check the liveness of the abstract model"
            qualified_names = ", ".join(f"{spec}.{name}" for name in names)
            remedy = f"state it in {system.model} too"
            yield Omission(qualified_names, len(names), reason, remedy, ignored=True)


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
    # NO_OPERATION is the reason for a property such as @linearizable if no run recorded a client's operation.
    # The limit may have cut the runs off before their first one, so this case has its own remedy.
    if result.is_partial and are_vacuous and NO_OPERATION in vacuous.values():
        limit = "--depth" if result.stop == "depth" else "the @bound"
        yield Doubt.of_vacuity(f"{NO_OPERATION} within {limit}", f"raise {limit}")
    elif result.is_vacuous:
        remedy = "correct the properties, or choose parameters and limits that exercise them"
        yield Doubt.of_vacuity("every property is vacuous", remedy)
