"""Conversion of a counterexample to induction (CTI) to a trace, whose first state need not be reachable.

    cti.states      s0        s1
    cti.rules           r0        r1       r1 is the failing step
    cti.violated                      the invariants that fail after r1; empty if r1 itself has raised

The state after the failing step is not stored, and is computed here.
"""

from dataclasses import replace
from typing import TYPE_CHECKING

from dscheck.checker.traces.evidence import describe_failure, explain_state, format_arguments
from dscheck.checker.traces.finding import Finding
from dscheck.checker.traces.from_engine import build_trace, count_messages, format_variables
from dscheck.checker.traces.trace import Step, Trace, TraceMessage

if TYPE_CHECKING:
    from dscheck._engine import Step as EngineStep
    from dscheck.checker.proof.one_size.induction import EncodedCti
    from dscheck.checker.proof.one_size.known_footprints import KnownFootprints
    from dscheck.checker.rules.slot import State
    from dscheck.checker.rules.system import System


def build_cti_trace(
    footprints: KnownFootprints, cti: EncodedCti, prefix: list[EngineStep] | None = None
) -> Trace:
    """Return the steps of a CTI, including the last unless it raised.

    `prefix` is a path from an initial state to the CTI. Without one, the trace starts in the CTI's first
    state.
    """
    system = footprints.system
    path: list[EngineStep] = list(prefix) if prefix is not None else [(-1, [], list(cti.states[0]))]
    following = list(cti.states[1:])
    if cti.violated:
        following.append(compute_last_state(system, cti))
    for rule, state in zip(cti.rules, following, strict=False):
        path.append((rule.tree, list(rule.picks), list(state)))
    if _is_plain_violation(footprints, cti):
        trace = build_trace(system, path, ("always", cti.violated[0], []))
    else:
        trace = build_trace(system, path)
    if prefix is not None:
        return trace
    # Of the first state, a report shows only the variables in `free`. This state need not be an initial one,
    # so the reader needs every variable in which it differs from one.
    return replace(trace, free=_find_changed_variables(system, cti.states[0]))


def _is_plain_violation(footprints: KnownFootprints, cti: EncodedCti) -> bool:
    """Return whether an invariant evaluated to false, and nothing raised."""
    if not cti.violated:
        return False
    case = footprints.find_or_learn(cti.violated[0], compute_last_state(footprints.system, cti))
    return case.rules[0].error is None


def compute_last_state(system: System, cti: EncodedCti) -> list[int]:
    rule = cti.rules[-1]
    written = list(rule.writes.items())
    return system.encoding.slots.apply(cti.states[-1], written, list(rule.operators))


def build_cti_finding(footprints: KnownFootprints, cti: EncodedCti) -> Finding:
    system = footprints.system
    if not cti.violated:
        rule = cti.rules[-1]
        assert rule.error is not None, "a CTI without a violated invariant has raised"
        label = system.instances[rule.tree].label()
        return Finding("fault", label, failure=describe_failure(rule.error), raising_step=Step(label))
    target = compute_last_state(system, cti)
    instance = system.instances[cti.violated[0]]
    error = footprints.find_or_learn(cti.violated[0], target).rules[0].error
    if error is not None:
        return Finding("fault", instance.label(), format_arguments(instance), failure=describe_failure(error))
    return explain_state(system, instance, target)


def list_in_flight(system: System, state: State) -> tuple[TraceMessage, ...]:
    return tuple(count_messages(system, state).elements())


def _find_changed_variables(system: System, state: State) -> tuple[str, ...]:
    start = format_variables(system, system.initial[0])
    return tuple(name for name, value in format_variables(system, state).items() if value != start[name])
