"""Terminal output of a proof: headline, statistics, and the counterexample to induction."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from dscheck.checker.traces.terminal import format_finding, format_start, format_step
from dscheck.common.formatting import format_duration, plural
from dscheck.common.text import Line
from dscheck.common.verdict import Verdict

if TYPE_CHECKING:
    from dscheck.checker.search.proof.proof import Cti, Proof


def format_headline(proof: Proof) -> str:
    """Return the verdict in one line."""
    if proof.verdict is Verdict.HOLDS:
        claim = f"{_join_names(proof.properties)} {_conjugate_hold(proof)} in every state"
        return f"{proof.model} is proved: {claim}{_format_scope(proof)}"
    if proof.cti is not None:
        return f"{proof.model} is not proved: {_summarize_cti(proof.cti)}"
    if proof.finding is not None:
        return _format_violation(proof)
    return f"{proof.model} is undecided: {_format_stop(proof)}"


def format_warnings(proof: Proof) -> Iterator[str]:
    """Yield the caveats that weaken the verdict."""
    if not proof.is_closed:
        yield (
            "the proof covers only the values seen in the base case: "
            "limit unbounded variables with a @lemma or a @bound"
        )
    yield from proof.mistakes
    if proof.revision_note:
        yield proof.revision_note


def _join_names(names: tuple[str, ...]) -> str:
    *others, last = names
    return f"{', '.join(others)} and {last}" if others else last


def _conjugate_hold(proof: Proof) -> str:
    return "holds" if len(proof.properties) == 1 else "hold"


def _format_scope(proof: Proof) -> str:
    return " within its bound" if proof.is_bounded else ""


def _summarize_cti(cti: Cti) -> str:
    finding = cti.finding
    suffix = f" for {finding.arguments_text}" if finding.arguments_text else ""
    if finding.kind == "fault":
        raised = finding.failure.kind if finding.failure else "an exception"
        return f"in a state that satisfies all invariants, {cti.label} raises {raised} in {finding.name}"
    kind = "lemma " if finding.kind == "lemma" else ""
    return f"a step violates {kind}{finding.name}{suffix}"


def _format_violation(proof: Proof) -> str:
    finding, trace = proof.finding, proof.trace
    assert finding is not None
    steps = len(trace.steps) if trace is not None else 0
    after = f"after {plural(steps, 'step')}" if steps else "at the start"
    if finding.kind == "fault":
        raised = finding.failure.kind if finding.failure else "an exception"
        return f"{proof.model} is invalid: the model raised {raised} in {finding.name}, {after}"
    kind = "lemma " if finding.kind == "lemma" else ""
    suffix = f" for {finding.arguments_text}" if finding.arguments_text else ""
    return f"{proof.model} violates {kind}{finding.name}{suffix}, {after}"


def _format_stop(proof: Proof) -> str:
    match proof.stop:
        case "domains":
            assert proof.base_case is not None, "domains come from a search"
            seen = f"the values seen in {plural(proof.base_case.states, 'state')}"
            return (
                f"some variables are unbounded; from {seen}, no step violates {_join_names(proof.properties)}"
            )
        case "proved" if proof.account.exercised:
            return proof.account.obstacle
        case "proved":
            return "no initial state is within its bound"
        case "time":
            return f"the time limit of {format_duration(proof.request.time or 0)} was reached"
        case "memory":
            return "the memory limit was reached"
        case "interrupted":
            return "it was interrupted"
    return f"Z3 gave up: {proof.stop}"


def format_summary(proof: Proof) -> Iterator[tuple[str, str]]:
    """Yield the statistics as (label, text) rows."""
    if proof.lemmas:
        yield "with", f"lemma{'s' if len(proof.lemmas) > 1 else ''} {', '.join(proof.lemmas)}"
    if proof.dropped:
        yield "dropped", f"{', '.join(proof.dropped)}: not inductive"
    covered = proof.covered
    if not covered.footprints and proof.base_case is not None:  # the base case was enough
        yield "searched", f"{plural(proof.base_case.states, 'state')}; the inductive step was not run"
    prefix = "" if proof.verdict is Verdict.HOLDS else f"{covered.checked:,} of "
    rules = f"{prefix}{plural(covered.rules, 'rule')}"
    rules += f" by {proof.request.k}-induction" if proof.request.k > 1 else ""
    places = f"{plural(covered.slots, 'slot')} with {plural(covered.values, 'value')}"
    if covered.footprints:
        yield "covered", f"{plural(covered.footprints, 'footprint')}, {rules}; {places}"
    if proof.cti is not None:
        yield "reachable", _format_reachability(proof)
    if proof.unchecked_properties:
        yield "unchecked", ", ".join(f"{name} ({kind})" for name, kind in proof.unchecked_properties)
    cost = f"{format_duration(proof.seconds)}, {plural(proof.python_calls, 'Python call')}"
    yield "cost", f"{cost}, {plural(proof.solver_queries, 'Z3 call')}"


def _format_reachability(proof: Proof) -> str:
    """Describe whether the first state of the CTI is reachable."""
    base_case = proof.base_case
    assert base_case is not None, "the base case precedes any CTI"
    states = plural(base_case.states, "state")
    if base_case.is_complete:
        return f"no: the trace's first state is not among the model's {states}"
    return f"unknown: the trace's first state is not among the {states} searched (depth {base_case.depth})"


def format_cti(cti: Cti) -> Iterator[Line]:
    """Yield the first state of a CTI, its steps, and the violation after the last."""
    yield Line("plain", "")
    yield Line("step", "     before")
    yield from format_start(cti.trace)
    yield from (Line("sent", f"       in flight: {message}") for message in cti.in_flight)
    for number, step in enumerate(cti.trace.steps, 1):
        yield Line("step" if step.is_needed else "note", f"{number:3}  {step.label}")
        yield from format_step(step)
    if cti.finding.kind == "fault":
        yield Line("step", f"{len(cti.trace.steps) + 1:3}  {cti.label}")
    yield from format_finding(cti.finding)
