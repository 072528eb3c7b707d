"""Explanations of why a reading does not fit a state."""

from __future__ import annotations

import linecache
import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from enum import IntEnum, auto
from itertools import islice
from pathlib import Path
from traceback import walk_tb
from typing import TYPE_CHECKING, Any, Final

from dscheck.checker.notation.model import Model
from dscheck.checker.notation.run import Collection, Disabled, Place
from dscheck.checker.traces.explain import explain_guard
from dscheck.common.user_frames import is_dscheck
from dscheck.trace_validation.semantics.execution import Execution, NoSuchOption
from dscheck.trace_validation.semantics.matching import MISSING, describe, find_difference, get_field
from dscheck.trace_validation.semantics.state import Cell, decode, is_variable

if TYPE_CHECKING:
    from dscheck.checker.notation.messages import Message
    from dscheck.checker.rules.instances import Instance
    from dscheck.checker.traces.finding import Finding
    from dscheck.trace_validation.readings import Reading
    from dscheck.trace_validation.semantics.facts import Accessor
    from dscheck.trace_validation.semantics.state import State

_MAX_LISTED: Final = 8
_METHOD_CALL: Final = re.compile(r"\bself\.(\w++)\(")


class Stage(IntEnum):
    """How far a reading got before it failed. The reading that got furthest is reported."""

    NO_MESSAGE = auto()
    BEFORE = auto()
    NO_STEP = auto()
    CHOICE = auto()
    GUARD = auto()
    SENDS = auto()
    AFTER = auto()
    PROPERTY = auto()


@dataclass(frozen=True, slots=True)
class Mismatch:
    """The reason why one reading failed in one state."""

    stage: Stage
    text: str
    details: tuple[str, ...] = ()
    cells: Sequence[Cell] = ()
    """The variables in question."""
    finding: Finding | None = None
    state: State | None = None
    """The state to show; for a violated property, the one after the step."""
    reading: Reading | None = None
    step: Instance | None = None
    """The step that was tried for the reading; None if it failed before one was found."""
    matched: int = 0
    """The number of facts that did match."""

    @property
    def rank(self) -> tuple[int, int]:
        return self.stage, self.matched


def explain_fact(accessor: Accessor, actual: Any, logged: Any, when: str) -> str:
    """Describe a variable that differs from the log."""
    if actual is MISSING:
        return f"{when}the model has no {accessor.text}, but the log has {describe(logged)}"
    if isinstance(logged, Mapping) and hasattr(actual, "dst") and (name := find_difference(actual, logged)):
        detail = "" if name == "type" else f"{name}={describe(logged[name])} in "
        return f"{when}{accessor.text} is {describe(actual)}, but the log has {detail}{describe(logged)}"
    return f"{when}{accessor.text} is {describe(actual)}, but the log has {describe(logged)}"


def describe_reads(step: Instance, run: Execution, only: Iterable[Cell] = ()) -> tuple[str, ...]:
    """Describe the values that a step read, or `only` some, in the state before it."""
    cells = sorted(
        (cell for cell in only or run.reads or () if isinstance(cell, Place | Collection)), key=str
    )
    values = [f"{cell} = {describe(decode(cell, run.old.get(cell, run.get(cell))))}" for cell in cells]
    return (f"{step.name} read {_join_some(values, 2 * _MAX_LISTED)}",) if values else ()


def explain_disabled(step: Instance, run: Execution, disabled: Disabled) -> Mismatch:
    """Describe a failed guard or choice. Call this while `run` is still the current run."""
    if isinstance(disabled, NoSuchOption):
        choice = describe(disabled.logged)
        if disabled.name:
            choice = f"{disabled.name} = {choice}"
        options = disabled.options
        listed = _join_some(map(describe, islice(options, _MAX_LISTED + 1)), _MAX_LISTED) or "none"
        if type(options) is range and len(options) > _MAX_LISTED:
            listed = f"{options[0]} to {options[-1]}"
        text = f"{step.label()} cannot choose {choice}; its options are {listed}"
        return Mismatch(Stage.CHOICE, text, describe_reads(step, run), matched=len(run.picks))
    frames = [
        (frame, line)
        for frame, line in walk_tb(disabled.__traceback__)
        if not is_dscheck(frame.f_code.co_filename)
    ]
    if not frames:
        return Mismatch(Stage.GUARD, f"{step.label()} is not enabled", describe_reads(step, run))
    frame, line = frames[-1]
    step_reads, run.reads = run.reads or set(), set()
    reasons = explain_guard(frame, line)
    details = [f"{name} = {value}" for reason in reasons for name, value in reason.values if value[:1] != "<"]
    source = linecache.getline(frame.f_code.co_filename, line).strip()
    place = f"{Path(frame.f_code.co_filename).name}, line {line}"
    condition = " or ".join(reason.condition for reason in reasons)
    text = (
        f"{step.label()} requires {condition}"
        if reasons
        else f"{step.label()} is disabled by {source or 'a guard'}"
    )
    values: tuple[str, ...] = (_join_some(dict.fromkeys(details), _MAX_LISTED),) if details else ()
    named = [cell for cell in run.reads if is_variable(cell) and f".{cell.name}" in condition]
    if not named:  # a call or a local variable may depend on all that the step has read
        run.reads |= step_reads
    unnamed = [cell for cell in run.reads if is_variable(cell) and cell not in named]
    calls_helper = any(not hasattr(Model, name) for name in _METHOD_CALL.findall(condition))
    if unnamed and (calls_helper or not named):
        values += describe_reads(step, run, unnamed)
    return Mismatch(
        Stage.GUARD,
        f"{text} ({place})",
        values,
        named or tuple(filter(is_variable, run.reads)),
        matched=len(step_reads),
    )


def explain_missing_message(pattern: Mapping[str, Any], others: Sequence[Message], text: str) -> Mismatch:
    """Describe a message that is not among `others`, with the most similar one."""
    if not others:
        return Mismatch(Stage.NO_MESSAGE, text)

    def list_differences(message: Message) -> list[str]:
        return [name for name, value in pattern.items() if find_difference(message, {name: value})]

    def measure_distance(message: Message) -> tuple[int, int]:
        names = list_differences(message)
        return len({"src", "dst"}.intersection(names)), len(names)

    nearest = min(others, key=measure_distance)
    differences = [
        f"{name} is {describe(get_field(nearest, name))}, not {describe(pattern[name])}"
        for name in list_differences(nearest)
        if name != "type"
    ]
    suffix = f": its {'; '.join(differences)}" if differences else ""
    return Mismatch(Stage.NO_MESSAGE, text, (f"the most similar is {describe(nearest)}{suffix}",))


def _join_some(texts: Iterable[str], limit: int) -> str:
    listed = list(texts)
    if len(listed) > limit:
        listed[limit:] = ["..."]
    return ", ".join(listed)
