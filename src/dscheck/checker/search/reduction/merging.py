"""Decides whether a search merges local steps (rules/reduction/local_steps.py).

With `merge_steps="auto"`, a model with remote calls starts unmerged, and starts again after
`AUTO_THRESHOLD_STATES` states, if a sample of them has local steps. So a small search has the counts of all
its states, and a shortest trace. A search with a checkpoint does not start again, since that would discard
what it has stored.
"""

from typing import TYPE_CHECKING, Final

from dscheck.checker.notation.bytecode import list_bound_names, may_have_string
from dscheck.checker.notation.formulas import StepTest
from dscheck.checker.notation.views import VIEW
from dscheck.checker.search.forecast import forecast_states
from dscheck.common.option_names import format_option
from dscheck.common.options import OptionError

if TYPE_CHECKING:
    from dscheck._engine import Report, Search
    from dscheck.checker.notation.layout import Layout
    from dscheck.checker.rules.instances import Instance
    from dscheck.checker.rules.system import System
    from dscheck.checker.search.request import Request

AUTO_THRESHOLD_STATES: Final = 1_000_000
USUAL_FACTOR: Final = 10
"""By about this factor, the merging divides the states."""
RETRY_FACTOR: Final = 4
"""If it does not pay yet, as before the last crash, it is tried again with this many times the states."""
_MIN_GROWTH: Final = 2
_SAMPLE_SIZE: Final = 32
_MIN_SHARE: Final = 0.25
_OPTIONS: Final = ("depth", "states", "walks", "coverage", "cluster")
"""These count every step or state, or have a search of their own."""


def plan_merging(system: System, request: Request, *, has_checkpoint: bool) -> int | None:
    """Return the number of states after which a search should merge local steps; None if it should not.

    Raises:
        OptionError: The request demands it, but it is not possible.
    """
    layout, is_required = system.model.layout, request.merge_steps == "on"
    may_restart = request.merge_steps == "auto" and not has_checkpoint
    if not (is_required or (may_restart and layout.processes and layout.remote_nodes)):
        return None
    obstacle = _find_obstacle(system, request)
    if obstacle and is_required:
        raise OptionError(f"{format_option('merge_steps', 'on')} does not work with {obstacle}; leave it out")
    if obstacle:
        return None
    return 0 if is_required else AUTO_THRESHOLD_STATES


def is_worth_merging(system: System, search: Search, report: Report) -> bool:
    """Return whether a paused search is far from its end, and its last complete level has local steps."""
    if forecast_states(report.stored[:-1]) < _MIN_GROWTH * sum(report.stored):
        return False
    start, size = sum(report.stored[:-2]), report.stored[-2:][0]
    sample = (search.state(start + size * part // _SAMPLE_SIZE) for part in range(_SAMPLE_SIZE))
    return system.count_with_local_steps(sample) >= _MIN_SHARE * _SAMPLE_SIZE


def find_only_obstacle(system: System, request: Request, states: int) -> Instance | None:
    """Return a property of steps, if a search with so many states would try the merging without such."""
    layout = system.model.layout
    is_due = request.merge_steps == "auto" and states >= AUTO_THRESHOLD_STATES and not system.has_symmetry
    if not is_due or not layout.remote_nodes or _find_other_obstacle(system, request):
        return None
    return _find_step_property(system)


def _find_obstacle(system: System, request: Request) -> str:
    """Return what rules out the merging; empty if nothing does."""
    if obstacle := _find_other_obstacle(system, request):
        return obstacle
    if (instance := _find_step_property(system)) is None:
        return ""
    if instance.formula is not None:
        return f"the test of a step in {instance.name}"
    return f"@{instance.kind} {instance.name}"


def _find_step_property(system: System) -> Instance | None:
    for instance in system.instances:
        atoms = () if instance.formula is None else instance.formula.atoms()
        if instance.kind in ("every_step", "refines") or any(isinstance(one, StepTest) for one in atoms):
            return instance
    return None


def _find_other_obstacle(system: System, request: Request) -> str:
    for name in _OPTIONS:
        if (value := getattr(request, name)) is not None and value is not False:
            return format_option(name)
    if request.engine != "explicit":
        return format_option("engine", request.engine)
    if not system.model.layout.processes:
        return "a model without a @process"
    if system.model.declared(VIEW):
        return "a @view"
    if _may_assign_crashes(system.model.layout):
        return f"an assignment to `{system.model.layout.budgets['crash']}`"
    return ""


def _may_assign_crashes(layout: Layout) -> bool:
    """Return whether the model's code may raise a spent budget for crashes again."""
    if not layout.can_happen("crash"):
        return False
    name = layout.budgets["crash"].name
    codes = (function.__code__ for function in layout.code.list_functions(layout.code.with_setup))
    return any(name in list_bound_names(code, "attribute") or may_have_string(code, name) for code in codes)
