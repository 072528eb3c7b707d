"""The properties that a search checked: their source locations, and which of them are vacuous.

A property is vacuous if it reads no variable, if its parameter ranges over an empty set, or if it is a
@leads_to whose trigger never holds. The evidence comes from the search's footprints.
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from dscheck.checker.notation.formulas import StepTest
from dscheck.checker.notation.properties import LEMMAS, LIVENESS, MONITORED, SAFETY
from dscheck.checker.rules.instances import TRIGGER

if TYPE_CHECKING:
    from dscheck.checker.notation.marks import Declared
    from dscheck.checker.rules.instances import Instance
    from dscheck.checker.rules.system import System
    from dscheck.checker.search.temporal.liveness import LivenessResult

EMPTY_RANGE: Final = "its parameters have an empty range"
NO_OPERATION: Final = "no operation was recorded"


@dataclass(frozen=True, slots=True)
class CheckedProperty:
    """A property that was checked, or an @ends method."""

    name: str
    kind: str
    """Its decorator: always, sometimes, eventually, ... A lemma is checked only if it was selected."""
    file: str
    line: int
    """The first line of its method, including decorators."""


def list_checked_properties(system: System, selected: Collection[str] | None) -> tuple[CheckedProperty, ...]:
    kinds = [*SAFETY, *LIVENESS, "sometimes"]
    if selected is not None:
        kinds += LEMMAS
    declared = [method for kind in kinds for method in system.model.declared(kind)]
    return tuple(
        CheckedProperty(method.name, method.kind, *_locate(method))
        for method in declared
        if selected is None or method.name in selected
    )


def _locate(method: Declared) -> tuple[str, int]:
    code = method.function.__code__
    return code.co_filename, code.co_firstlineno


def find_vacuous(
    system: System,
    properties: Collection[CheckedProperty],
    terminal_states: int | None,
    liveness: LivenessResult | None,
) -> tuple[tuple[str, str], ...]:
    """Return (name, reason) for each property that could not fail, and each @ends that was never needed.

    `terminal_states` is None if the search did not check for deadlocks.
    """
    reasons = {checked.name: _explain_vacuity(system, checked) for checked in properties}
    if liveness is not None:
        reasons |= liveness.vacuous
    # An @ends method that reads nothing, such as `return False`, describes no particular end. The absence of
    # terminal states is then no surprise, so it is not reported.
    if terminal_states == 0 and not any(end.is_implicit for end in system.model.declared("ends")):
        ends = (system.instances[tree].name for tree in system.trees("ends") if _reads_state(system, [tree]))
        reasons |= dict.fromkeys(ends, "there is no terminal state")
    return tuple((name, reason) for name, reason in reasons.items() if reason)


def _explain_vacuity(system: System, checked: CheckedProperty) -> str:
    """Return the reason why a property could not fail; empty if it could."""
    trees = [tree for tree, instance in enumerate(system.instances) if instance.name == checked.name]
    if checked.kind == "sometimes":  # unreached goals are reported separately
        return ""
    if not trees:
        return EMPTY_RANGE
    # If a monitor has had only its initial value, there was no operation.
    if checked.kind in MONITORED:
        monitored = system.encoding.monitored
        monitors = (entry.monitor for entry in monitored if entry.declared.name == checked.name)
        return "" if any(len(monitor.values) > 1 for monitor in monitors) else NO_OPERATION
    if checked.kind == "leads_to" and not _has_trigger(system, trees):
        return "its trigger (the first condition) never holds"
    # A formula about steps depends on the run, even if it reads no variable.
    if _reads_state(system, trees) or any(_tests_steps(system.instances[tree]) for tree in trees):
        return ""
    # Such a property runs for each step, so it has no footprint only if there was none.
    if checked.kind == "every_step" and not any(system.rules.footprints(tree) for tree in trees):
        return "no step was taken"
    is_mapping = checked.kind == "refines"
    return "all states map to the same abstract state" if is_mapping else "it reads no variable"


def _tests_steps(instance: Instance) -> bool:
    return instance.formula is not None and any(
        isinstance(atom, StepTest) for atom in instance.formula.atoms()
    )


def _has_trigger(system: System, trees: Sequence[int]) -> bool:
    results = (result for tree in trees for _, result in system.rules.footprints(tree))
    if any(result >= TRIGGER for result in results):  # a result is a bit mask, and TRIGGER its highest bit
        return True
    # A direct run leaves no footprint. For those runs, one flag covers all instances of the method.
    return system.direct.policy.method_of(trees[0]).has_trigger


def _reads_state(system: System, trees: Collection[int]) -> bool:
    return any(reads for tree in trees for reads, _ in system.rules.footprints(tree))
