"""The JSON from which page.js draws a position. All its strings are plain text, except the diagram's SVG.

Explanations are slow to compute, so the view has only those of the sections that are open. The page names the
sections that the user has opened or closed, as in {"disabled s1": true, "property safe": false}.
"""

import linecache
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from dscheck.checker.rules.instances import STEPS
from dscheck.checker.stepping.browser.listing import list_process_code
from dscheck.checker.stepping.moves import MAX_OUTCOMES
from dscheck.checker.stepping.statuses import describe_moment
from dscheck.checker.traces.from_engine import format_variables
from dscheck.checker.traces.listings import Listings
from dscheck.checker.traces.pictures import sequence
from dscheck.checker.traces.pictures.page import build_tables
from dscheck.checker.traces.terminal import format_finding, format_step, list_facts
from dscheck.checker.traces.trace import format_shown
from dscheck.common.formatting import join_first

if TYPE_CHECKING:
    from dscheck.checker.stepping.inspection import Inspection
    from dscheck.checker.stepping.positions import Position
    from dscheck.checker.stepping.statuses import Case, PropertyStatus
    from dscheck.checker.traces.finding import DisabledStep, Finding, Location, Reason
    from dscheck.checker.traces.trace import Shown, Step
    from dscheck.common.text import Line

Json = dict[str, Any]

_FEW_STEPS: Final = 12
"""In a model with up to this many steps, and without messages, the disabled ones are explained at once."""
_MAX_CASES: Final = 9
_DRAWN_AHEAD: Final = 100
"""The diagram has at most this many steps after the current one."""


def describe_state(position: Position) -> Json:
    """Return the parts of the view that run none of the model's methods."""
    trace, step, repeated = position.build_trace(), position.step, position.find_repeated()
    return {
        "position": position.number,
        "length": position.find_end().number,
        "repeats": "" if repeated is None else f"same as {describe_moment(repeated.number)}",
        "code": list_process_code(position),
        "tables": list(build_tables((name, format_shown(one)) for name, one in trace.shown_state().items())),
        "last": None if step is None else describe_step(step, trace.shown_state(position.number - 1)),
        "inFlight": [str(message) for message in trace.in_flight_at_end],
        "hasMessages": bool(position.system.model.declared("receive")),
    }


def describe_step(step: Step, before: Mapping[str, Shown]) -> Json:
    """`before` is the state in which it is taken, as reports show that."""
    values = {change.variable: change.before for change in step.changes if change.variable in before}
    listings = {change.name: format_shown(before.get(change.name)) for change in step.listings}
    return {
        "label": step.label,
        "effects": _describe_lines(format_step(step)),
        "before": values | listings,
        "sent": [str(message) for message in step.sent],
    }


def describe_initial_states(position: Position, limit: int) -> Iterator[str]:
    """Yield for each of the first initial states that in which they differ."""
    system, trace = position.system, position.build_trace()
    for state in system.initial[:limit]:
        listings = Listings.of_state(system, state).to_dict()
        start = replace(trace, start=format_variables(system, state), listings=listings)
        yield ", ".join(f"{name} = {format_shown(value, '; ')}" for name, value in start.shown_setup.items())


def draw_run(position: Position, finding: Finding | None = None, loop: int | None = None) -> str:
    """Draw the steps before and after a position. `finding` and `loop` are those of its violation."""
    end = position.find_end()
    if end.number > position.number + _DRAWN_AHEAD:
        return sequence.draw(end.list_history()[position.number + _DRAWN_AHEAD].build_trace())
    if end.replay is not None:  # its trace also shows which steps matter
        return sequence.draw(end.replay.trace, end.replay.finding)
    if end is position:
        return sequence.draw(replace(end.build_trace(), loop=loop), finding)
    return sequence.draw(end.build_trace())


# -- steps


def describe_groups(current: Inspection, opened: Mapping[str, bool]) -> list[Json]:
    """Return the steps by node. The steps of the model and of the network come last."""
    position, moves = current.position, current.moves
    actors = (*position.build_trace().nodes, "")
    counts = {actor: moves.count_disabled(actor) for actor in actors}
    enabled: dict[str, list[Json]] = {actor: [] for actor in actors}
    for index, step in enumerate(moves.enabled):
        child = position.children.get((step.tree, step.picks))
        enabled[step.actor].append(
            {
                "index": index,
                "label": step.label,
                "chosen": ", ".join(step.chosen),
                "kind": step.kind,
                "isStuttering": step.is_stuttering,
                "visit": "" if child is None else "next" if child is position.following else "visited",
            }
        )
    system, groups = position.system, []
    is_small = len(system.trees(*STEPS)) <= _FEW_STEPS and not system.model.declared("receive")
    for actor in actors:
        key = f"disabled {actor}"
        is_open = opened.get(key, is_small or moves.is_terminal)
        disabled = list(map(_describe_disabled, moves.explain_disabled(actor))) if is_open else None
        raising = list(moves.describe_raising(actor))
        if enabled[actor] or raising or counts[actor]:
            groups.append(
                {
                    "actor": actor,
                    "enabled": enabled[actor],
                    "raising": raising,
                    "key": key,
                    "count": counts[actor],
                    "disabled": disabled,
                }
            )
    return groups


def _describe_disabled(step: DisabledStep) -> Json:
    place, source = step.location and _format_location(step.location), ""
    if step.location is not None:
        source = linecache.getline(*step.location).strip()
    return {"label": step.label, "reasons": _describe_reasons(step.reasons), "place": place, "source": source}


def list_remarks(current: Inspection) -> Iterator[str]:
    """Yield what is special about a state, apart from its violations."""
    position, moves = current.position, current.moves
    beyond = next((earlier for earlier in position.list_history() if not earlier.is_within_bounds), None)
    if beyond is position:
        yield "This state is beyond a @bound: explore checks its properties, but takes no step from it."
    elif beyond is not None:
        yield f"This run has left a @bound {describe_moment(beyond.number)}, where explore stops."
    if moves.is_terminal and current.may_end:
        yield "No step is enabled, and @ends allows the run to end here."
    elif moves.is_terminal and not current.checks_deadlock and not current.violations:
        yield "No step is enabled. That is no violation, since deadlocks are not checked."
    if moves.unlisted:
        yield f"Only the first {MAX_OUTCOMES:,} outcomes of {join_first(moves.unlisted)} were tried."


# -- properties


def describe_properties(statuses: Sequence[PropertyStatus], opened: Mapping[str, bool]) -> list[Json]:
    described = []
    for status in statuses:
        key = f"property {status.name}"
        described.append(
            {
                "key": key,
                "name": status.name,
                "kind": status.kind,
                "holds": status.holds,
                "isViolated": status.is_violated,
                "text": status.text,
                "description": status.description,
                "place": _format_location(status.location),
                "cases": list(map(_describe_case, status.cases[:_MAX_CASES])) if opened.get(key) else None,
                "moreCases": len(status.cases[_MAX_CASES:]),
            }
        )
    return described


def _describe_case(case: Case) -> Json:
    reasons = (
        replace(reason, values=tuple(pair for pair in reason.values if pair not in case.arguments))
        for reason in case.explain()
    )
    return {"arguments": case.arguments_text, "text": case.text, "reasons": _describe_reasons(reasons)}


def describe_violation(headline: str, finding: Finding) -> Json:
    facts = [f"{fact.label}: {fact.text}" for fact in list_facts(finding)]
    lines = _describe_lines(format_finding(replace(finding, disabled=())), keeps_indent=True)
    return {"headline": headline, "lines": lines, "facts": facts}


def _describe_reasons(reasons: Iterable[Reason]) -> list[Json]:
    return [{"condition": reason.condition, "values": reason.values} for reason in reasons]


def _describe_lines(lines: Iterable[Line], *, keeps_indent: bool = False) -> list[Json]:
    """A terminal indents these lines by five spaces or more."""
    return [
        {"role": line.role, "text": line.text[5:] if keeps_indent else line.text.strip()} for line in lines
    ]


def _format_location(location: Location) -> str:
    return f"{Path(location.file).name}:{location.line}"
