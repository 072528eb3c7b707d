"""Lists the steps that a reading may stand for in a state.

    Reading("timeout")                    timeout(s1), timeout(s2), timeout(s3)
    Reading(receives={"type": "Vote"})    a step of the handler for each `Vote` that can be delivered

A step that is not fixed receives, loses or duplicates the message that is its last argument. If the model
allows duplicates, a receipt may *repeat* a message that was delivered earlier.
"""

from collections.abc import Collection, Sequence
from dataclasses import fields
from typing import TYPE_CHECKING, cast

from dscheck.trace_validation.readings import Facts, LogError, Reading
from dscheck.trace_validation.semantics.execution import Context, Execution
from dscheck.trace_validation.semantics.facts import Variables
from dscheck.trace_validation.semantics.matching import (
    abridge,
    describe,
    matches,
)
from dscheck.trace_validation.semantics.mismatch import (
    Mismatch,
    Stage,
    explain_missing_message,
)
from dscheck.trace_validation.semantics.observer import Observer
from dscheck.trace_validation.semantics.state import State
from dscheck.trace_validation.semantics.steps import (
    MESSAGE_FAULTS,
    Steps,
    fits_label,
    get_step_name,
)

if TYPE_CHECKING:
    from dscheck.checker.notation.messages import Message
    from dscheck.checker.notation.nodes import Node
    from dscheck.checker.rules.instances import Instance


class SavedStep(Reading):
    """A step, or the initial state, of a trace that dscheck itself has saved.

    Its facts show all messages in flight, so it does not list the messages that the step sends.
    If the model has no step of that name, that is a mismatch and not an error.
    """


class StepFinder:
    def __init__(self, context: Context, variables: Variables, steps: Steps, observer: Observer) -> None:
        self._context, self._variables, self._steps, self._observer = context, variables, steps, observer
        self.defers_repeats = False
        """If true, a receipt that fits a message in flight is not also tried as a repeat."""
        self.has_deferred_repeats = False
        """Set when a repeat was thus left untried. The search clears it."""

    def find_steps(self, state: State, reading: Reading, node: Node | None) -> Collection[Instance]:
        action, steps = reading.action, self._steps
        name = None if action is None else get_step_name(action)
        if name is not None and name not in steps.names and isinstance(reading, SavedStep):
            candidates: Collection[Instance] = ()
        elif name in steps.fixed and reading.receives is None:
            candidates = steps.select(str(action), reading.args, node)
        else:
            return self._find_deliveries(state, reading, name, node)
        # `action` may be a label such as `timeout(s1)`, which restricts the arguments too.
        if action != name:
            candidates = [step for step in candidates if fits_label(step.label(), str(action))]
        if not candidates and self._observer.mismatches is not None:
            arguments = steps.order_arguments(name, reading.args) if name in steps.fixed else ()
            label = f"{name}({', '.join(map(describe, arguments))})" if action == name else abridge(action)
            text = f"the model has no step {label}"
            if name in steps.fixed and (cause := steps.explain_arguments(str(action), reading.args)):
                text += f": {cause}"
            self._observer.reject(state, Mismatch(Stage.NO_STEP, text))
        return candidates

    def _find_deliveries(
        self, state: State, reading: Reading, name: str | None, node: Node | None
    ) -> Sequence[Instance]:
        steps, pattern = self._steps, cast("Facts", reading.receives or {})
        if name is not None:
            steps.check_name(name)
            if name not in steps.handlers and name not in MESSAGE_FAULTS:
                raise LogError(f"{name} is no handler, so it receives no message")
            node = node or next(iter(steps.order_arguments(name, reading.args)), None)
        classes = steps.resolve_pattern(pattern)
        # The node of a receipt or a duplication is the message's destination. No node takes a loss.
        if node not in (None, ...) and name != "lose":
            if not matches(receiver := self._variables.get_node(node), pattern.get("dst", ...)):
                raise LogError(f"the node is {receiver}, but the message is for {abridge(pattern['dst'])}")
            pattern = {**pattern, "dst": receiver}
        view = Execution(self._context, state.delta)
        candidates = list(steps.list_deliveries(view, name, classes, pattern))
        if reading.action != name:
            candidates = [step for step in candidates if fits_label(step.label(), str(reading.action))]
        if self.defers_repeats and len(candidates) > 1 and self._context.network.may_duplicate:
            network = self._context.network
            # the steps whose message has a copy in flight; the others are repeats
            fresh = [step for step in candidates if network.count(view, network.intern(step.args[-1]))]
            if 0 < len(fresh) < len(candidates):
                self.has_deferred_repeats, candidates = True, fresh
        if (dependencies := self._observer.dependencies) is not None:
            dependencies.lacks_message |= not candidates
            dependencies.has_open_receipt |= any(_is_open(step.args[-1], pattern) for step in candidates)
        if not candidates and self._observer.mismatches is not None:
            others = [step.args[-1] for step in steps.list_deliveries(view, name, classes, {})]
            handler = abridge(reading.action or "any handler")
            subject = describe(pattern) if "type" in pattern else f"a message for {handler}"
            suffix = f" to {abridge(pattern['dst'])}" if "type" not in pattern and "dst" in pattern else ""
            place = " at the head of a channel" if self._context.network.kind.is_ordered else ""
            text = f"{subject}{suffix} is not in flight{place}"
            self._observer.reject(state, explain_missing_message(pattern, others, text))
        return candidates


def _is_open(message: Message, pattern: Facts) -> bool:
    """Return whether a pattern says nothing about some field of a message."""
    return "type" not in pattern or any(
        pattern.get(field.name, pattern.get(f"len({field.name})", ...)) is ... for field in fields(message)
    )
