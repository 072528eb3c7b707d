"""The doubts about what a search has covered, and the notes on a result that is no pass.

For example, a model may hold only because a wrong guard keeps an action from ever being enabled. That is a
doubt after a finished search. After one that a limit has cut short it is only a note, since the result is
undecided anyway, and a longer search may enable the action.
"""

from collections.abc import Iterator
from typing import Final

from dscheck.checker.search.diagnostics.properties import NO_OPERATION
from dscheck.checker.search.reports.headline import checks_nothing, describe_depth_limit, format_range
from dscheck.checker.search.search_outcome import NO_PROPERTY, SearchOutcome
from dscheck.common.account import Doubt, name_doubt
from dscheck.common.formatting import join_first
from dscheck.common.option_names import format_option

_BOUND_REMEDY: Final = (
    "raise the @bound or, if it limits a counter or a log that grows forever, replace it by a @view"
)


def find_coverage_doubts(result: SearchOutcome) -> Iterator[Doubt]:
    """A violation is real however little else was tested, so it has none. Nor has an empty search."""
    if result.finding is not None or not _may_pass(result) or not result.states:
        return
    if checks_nothing(result):
        remedy = "mark one with @always, @sometimes or @eventually"
        yield Doubt.of_vacuity("no property was checked", remedy, name=NO_PROPERTY)
    elif result.walks and not result.transitions:
        yield Doubt.of_vacuity("no walk took a step", name="no-step")
    yield from find_property_doubts(result)
    for name in result.never_enabled:
        yield Doubt(_describe_never_enabled(result, name), name=name_doubt("never-enabled", name))
    yield from _describe_stored_copies(result)
    yield from find_walk_doubts(result)


def find_walk_doubts(result: SearchOutcome) -> Iterator[Doubt]:
    """A search of all states has covered whatever its walks would have."""
    stats = result.auto_walks
    if stats is not None and stats.is_error_suspect and result.stop != "exhausted":
        yield Doubt(f"deeper random walks were stopped: {stats.error}", name="walks-stopped")


def find_property_doubts(result: SearchOutcome) -> Iterator[Doubt]:
    """Yield the doubts that each concern only one property."""
    limit = "the depth" if result.stop == "depth" else "the @bound"
    advice = f"raise {limit}" if result.is_partial else ""
    create = Doubt.of_vacuity if result.is_vacuous else Doubt
    for name, reason in result.vacuous:
        # A limit may have cut the runs off before their first client operation.
        remedy = advice if reason == NO_OPERATION else ""
        remedy = remedy or "correct it, or choose parameters and limits that exercise it"
        yield create(f"{name} is vacuous: {reason}", remedy, name=name_doubt("vacuous", name))
    # The verdict up to a depth rests on the states within it, whatever walks have reached.
    for name in result.unreached_by_search:
        yield Doubt(_describe_unreached(result, name), advice, name=name_doubt("unreached", name))
    for name, reason in result.undecided.items():
        if result.stop == "depth":
            reason = describe_depth_limit(result, name)
            remedy = (
                f"leave out {format_option('depth')}, or select the others with {format_option('property')}"
            )
        else:
            remedy = _BOUND_REMEDY
        yield Doubt(reason, remedy, name=name_doubt("liveness", name))


def list_notes(result: SearchOutcome) -> Iterator[str]:
    """A search that may pass has none."""
    if result.finding is not None or not _may_pass(result):
        yield from map(str, _describe_stored_copies(result))
    if result.finding is None and not _may_pass(result):
        yield from (_describe_unreached(result, name) for name in result.unreached)
        if result.never_enabled:
            yield _describe_never_enabled(result, ", ".join(result.never_enabled))
        if result.python_calls:  # before any method has run, each property seems vacuous
            yield from (f"{name} is vacuous: {reason}" for name, reason in result.vacuous)
    if result.finding is None and result.walks is None:
        if result.unchecked_liveness:
            names = join_first(result.unchecked_liveness)
            yield f"not checked: {names}; liveness {_explain_unchecked(result)}"
        if result.growing:
            yield (
                f"{join_first(result.growing)} kept growing and may be unbounded: "
                "add a require(...) or a @bound, or pass --depth N"
            )
        if result.checkpoint_error and not result.is_finished:
            yield f"the checkpoint {result.checkpoint} is out of date: {result.checkpoint_error}"
    if result.trace_unminimized and result.trace is None:
        yield "a violation exists, but the search stopped before finding its trace: raise the limits"
    elif result.trace_unminimized:
        yield "the trace was not minimised: no time was left"
    # A resumed search that has no states yet was still loading its checkpoint.
    if result.checkpoint and not result.states and result.stop in ("time", "memory"):
        yield f"the limit was reached while loading {result.checkpoint}: allow more {result.stop}"


def _may_pass(result: SearchOutcome) -> bool:
    return result.is_finished or (result.has_all_walks and result.request.accept_walks)


def _describe_unreached(result: SearchOutcome, goal: str) -> str:
    return f"the goal {goal} was not reached{format_range(result)}"


def _describe_never_enabled(result: SearchOutcome, actions: str) -> str:
    return f"never {'enabled' if result.walks is None else 'taken'}{format_range(result)}: {actions}"


def _describe_stored_copies(result: SearchOutcome) -> Iterator[Doubt]:
    for holder in result.stored_copies:
        yield Doubt(
            f"a copy of a node is stored in {holder}, where it is the node itself and changes with it",
            "store its values instead or, as a name, the node without a copy",
            name=name_doubt("stored-copy", holder),
        )


def _explain_unchecked(result: SearchOutcome) -> str:
    if result.merged and result.is_finished:
        return "needs a view that keeps what the steps depend on"
    return "needs a finished search"
