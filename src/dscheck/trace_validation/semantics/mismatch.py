"""Explains why a reading does not fit a state.

Each `explain_` function covers one way to fail:

    explain_missing_message    Vote(term=2) is not in flight
    explain_disabled           commit(tm1) requires self.may_commit(tm)
    explain_missing_entry      closed(41) needs user[41], which does not exist
    explain_fact               after timeout(s1), s1.term is 3, but the log has 2

A record may fail in many states and under several readings. The `Mismatch` with the highest `rank` is
reported, because the attempt that got furthest is probably the intended one.
"""

import linecache
import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from enum import IntEnum, auto
from itertools import islice
from pathlib import Path
from traceback import walk_tb
from typing import TYPE_CHECKING, Any, Final

from dscheck.checker.notation.model import Model
from dscheck.checker.notation.run import Collection, Disabled, Place
from dscheck.checker.traces.explain import explain_guard
from dscheck.common.new_builtins import DICT_TYPES
from dscheck.common.user_frames import is_dscheck
from dscheck.trace_validation.semantics.execution import Execution, NoSuchOption
from dscheck.trace_validation.semantics.matching import (
    MISSING,
    TableEntries,
    abridge,
    describe,
    find_difference,
    find_different_entry,
    get_field,
    parse_key,
)
from dscheck.trace_validation.semantics.state import Cell, decode, is_variable

if TYPE_CHECKING:
    from types import FrameType

    from dscheck.checker.notation.messages import Message
    from dscheck.checker.rules.instances import Instance
    from dscheck.checker.traces.finding import Finding, Reason
    from dscheck.trace_validation.readings import Reading
    from dscheck.trace_validation.semantics.facts import Accessor
    from dscheck.trace_validation.semantics.state import State

_MAX_LISTED: Final = 8
_METHOD_CALL: Final = re.compile(r"\bself\.(\w++)\(")


class Stage(IntEnum):
    """How far a reading got before it failed."""

    NO_MESSAGE = auto()
    """The message that it receives is not in flight."""
    BEFORE = auto()
    """A variable differs from the log before the step, or in a reading without a step."""
    NO_STEP = auto()
    """The model has no step with these arguments."""
    CHOICE = auto()
    """The step cannot make a logged choice."""
    GUARD = auto()
    """The step is not enabled."""
    SENDS = auto()
    """The step sends other messages than the log shows."""
    AFTER = auto()
    """A variable differs from the log after the step."""
    PROPERTY = auto()
    """The step fits the log, but violates a property."""


@dataclass(frozen=True, slots=True)
class Mismatch:
    stage: Stage
    text: str
    details: tuple[str, ...] = ()
    cells: Sequence[Cell] = ()
    """The variables and entries of dicts in question. The key of an entry may be as the log writes it."""
    finding: Finding | None = None
    state: State | None = None
    """The state to show; for a violated property, the one after the step."""
    reading: Reading | None = None
    step: Instance | None = None
    """The step that was tried for the reading; None if it failed before one was found."""
    matched: int = 0
    """How far it got within its stage: the facts or choices that matched, or the variables that were read."""

    @property
    def rank(self) -> tuple[int, int]:
        return self.stage, self.matched


def explain_fact(accessor: Accessor, actual: Any, logged: Any, when: str) -> tuple[str, Sequence[Cell]]:
    """Describe a variable that differs from the log, and return its cells. Of a dict, describe one entry.

    `actual` is the model's value. `when` begins the sentence, as in "after timeout(s1), ", and may be empty.
    """
    name, keys = accessor.text, [] if accessor.key is None else [parse_key(accessor.key)]
    while (
        isinstance(actual, DICT_TYPES)
        and not isinstance(actual, TableEntries)
        and isinstance(logged, Mapping)
    ):
        difference = find_different_entry(actual, logged)
        assert difference is not None
        key, actual, logged = difference
        name += f"[{describe(key)}]"
        keys.append(key)
    cells = accessor.cells
    # If the text is about an entry, return that entry's cell in place of the whole dict.
    if keys and len(cells) == 1 and _is_dict(whole := cells[0]):
        cells = (Place(whole.owner, whole.name, keys[0], whole),)
    shown = "no such entry" if logged is MISSING else describe(logged)
    if actual is MISSING:
        return f"{when}the model has no {name}, but the log has {shown}", cells
    # A value with `dst` is a message. Name the field that differs, unless the class ("type") does.
    if isinstance(logged, Mapping) and hasattr(actual, "dst"):
        field = find_difference(actual, logged)
        if field and field != "type":
            shown = f"{field}={describe(logged[field])} in {shown}"
    return f"{when}{name} is {describe(actual)}, but the log has {shown}", cells


def describe_reads(step: Instance, run: Execution, only: Iterable[Cell] = ()) -> tuple[str, ...]:
    variables = [cell for cell in only or run.reads or () if is_variable(cell)]
    cells = sorted(_narrow_to_entries(run, variables), key=str)
    values = [f"{abridge(cell)} = {describe(_read_earlier(run, cell))}" for cell in cells]
    return (f"{step.name} read {_join_some(values, 2 * _MAX_LISTED)}",) if values else ()


def _is_dict(cell: Cell) -> bool:
    return isinstance(cell, Collection) and cell.empty is not None


def _narrow_to_entries(run: Execution, cells: Iterable[Cell]) -> list[Cell]:
    """Replace each dict by the entries that a run has read, unless it has counted or listed them all."""
    read, narrowed = run.entries_read or set(), list[Cell]()
    for cell in cells:
        entries = [place for place in read if isinstance(place, Place) and place.within is cell]
        narrowed += entries if entries and cell not in read else [cell]
    return narrowed


def _read_earlier(run: Execution, cell: Cell) -> Any:
    if isinstance(cell, Place) and cell.within is not None:
        entry = run.old.get(cell.within, run.get(cell.within)).get(cell.key)
        return entry[0] if entry else MISSING  # a stored entry is a tuple that begins with the value
    return decode(cell, run.old.get(cell, run.get(cell)))


def abridge_values(reasons: Iterable[Reason]) -> tuple[Reason, ...]:
    """Shorten the values in an explanation, which may have grown along the log."""
    return tuple(
        replace(reason, values=tuple((name, abridge(value)) for name, value in reason.values))
        for reason in reasons
    )


def _find_user_frame(error: BaseException) -> tuple[FrameType, int] | None:
    traceback = walk_tb(error.__traceback__)
    frames = [(frame, line) for frame, line in traceback if not is_dscheck(frame.f_code.co_filename)]
    return frames[-1] if frames else None


def _format_place(frame: FrameType, line: int) -> str:
    return f"{Path(frame.f_code.co_filename).name}, line {line}"


def explain_missing_entry(step: Instance, run: Execution, entry: Place, error: KeyError) -> Mismatch:
    text = f"{step.label()} needs {abridge(entry)}, which does not exist"
    if place := _find_user_frame(error):
        text += f" ({_format_place(*place)})"
    return Mismatch(Stage.GUARD, text, cells=(entry,), matched=len(run.reads or ()))


def explain_disabled(step: Instance, run: Execution, disabled: Disabled) -> Mismatch:
    """Describe a failed guard or choice. Call this while `run` is still the current run."""
    if isinstance(disabled, NoSuchOption):
        return _explain_choice(step, run, disabled)
    if (place := _find_user_frame(disabled)) is None:
        return Mismatch(Stage.GUARD, f"{step.label()} is not enabled", describe_reads(step, run))
    return _explain_false_guard(step, run, *place)


def _explain_choice(step: Instance, run: Execution, refusal: NoSuchOption) -> Mismatch:
    choice = describe(refusal.logged)
    if refusal.name:
        choice = f"{refusal.name} = {choice}"
    options = refusal.options
    listed = _join_some(map(describe, islice(options, _MAX_LISTED + 1)), _MAX_LISTED) or "none"
    if type(options) is range and len(options) > _MAX_LISTED:
        listed = f"{options[0]} to {options[-1]}"
    text = f"{step.label()} cannot choose {choice}; its options are {listed}"
    return Mismatch(Stage.CHOICE, text, describe_reads(step, run), matched=len(run.picks))


def _explain_false_guard(step: Instance, run: Execution, frame: FrameType, line: int) -> Mismatch:
    # `explain_guard` evaluates the condition again, so `run.reads` then has what the condition reads.
    step_reads, run.reads = run.reads or set(), set()
    entries_read, run.entries_read = run.entries_read, None  # the explanation lists whole dicts
    reasons = abridge_values(explain_guard(frame, line))
    run.entries_read = entries_read
    # A run reads each entry only once, so the second evaluation may not have noted the dicts.
    run.reads.update(filter(_is_dict, step_reads))
    # A text in angle brackets is that of a function or an iterator, and says nothing.
    details = [f"{name} = {value}" for reason in reasons for name, value in reason.values if value[:1] != "<"]
    source = linecache.getline(frame.f_code.co_filename, line).strip()
    condition = " or ".join(reason.condition for reason in reasons)
    text = (
        f"{step.label()} requires {condition}"
        if reasons
        else f"{step.label()} is disabled by {source or 'a guard'}"
    )
    values: tuple[str, ...] = (_join_some(dict.fromkeys(details), _MAX_LISTED),) if details else ()
    # `details` has the values of the variables that appear in the condition's text, which are `named`. A
    # second line adds what that leaves out: the single entries that were read from those variables, and the
    # other variables (`unnamed`) if the condition calls a helper method or names no variable.
    named = [cell for cell in run.reads if is_variable(cell) and f".{cell.name}" in condition]
    if not named:  # a call or a local variable may depend on all that the step has read
        run.reads |= step_reads
    unnamed = [cell for cell in run.reads if is_variable(cell) and cell not in named]
    calls_helper = any(not hasattr(Model, name) for name in _METHOD_CALL.findall(condition))
    shown = [cell for cell in _narrow_to_entries(run, named) if cell not in named]
    if calls_helper or not named:
        shown += unnamed
    if shown:
        values += describe_reads(step, run, shown)
    return Mismatch(
        Stage.GUARD,
        f"{text} ({_format_place(frame, line)})",
        values,
        _narrow_to_entries(run, named or unnamed),
        matched=len(step_reads),
    )


def explain_missing_message(pattern: Mapping[str, Any], others: Sequence[Message], text: str) -> Mismatch:
    """Describe a logged message that is not in flight, and show the most similar one that is.

    `pattern` has the logged fields, `others` the messages in flight, and `text` the main sentence. A message
    with the right sender and receiver counts as more similar than any other.
    """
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
