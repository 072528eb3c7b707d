"""Says what is wrong with a call, in words that stay the same for other arguments and states.

    the call gave       a replay gave      symptom
    KeyError            4                  square() raises KeyError at `del self._values[oldest]`
    (4, "miss")         (4, "hit")         square()[1] is 'miss' instead of 'hit'
    7                   8                  count() is too low by 1
    None                "INV-0002"         find() is None instead of a str
    [1]                 [1, 2]             keys() lacks items
    a second Engine     the first one      engine() is a new object instead of an earlier one

A symptom names every part of the result that differs, so that accepting it hides no other difference. Users
keep these texts in `accept=`, so their wording must not change.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from math import inf
from typing import Final, NamedTuple

from dscheck.common.formatting import with_article
from dscheck.common.user_frames import last_user_frame
from dscheck.testing.concurrency.final_state import Unordered
from dscheck.testing.concurrency.objects.equivalence import are_equivalent, list_identities
from dscheck.testing.concurrency.objects.operations import CallRecord, Program, get_setup, split_call
from dscheck.testing.concurrency.objects.variations import ITEM, KEY, Path, Value, list_values

BLOCKS: Final = "blocks forever"
WAITS_IN_VAIN: Final = "waits in vain after an early timeout"
IGNORES_TIMEOUT: Final = "goes on after an early timeout"
_BACKGROUND: Final = "a thread or task of the object"
_RAISES: Final = r"raises \w+(?: at `.*`)?"
_PART: Final = (
    rf"[\w.]+\(\)(?:\.\w+|\[.*?\])* (?:{_RAISES}|{BLOCKS}|{WAITS_IN_VAIN}|{IGNORES_TIMEOUT}"
    r"|is too (?:low|high) by (?:more than |less than )?1|is .+? instead of .+?|is .+? against spec"
    r"|is another \S+|lacks items|has (?:extra|other|rearranged) items)"
)
SYMPTOM_PATTERN: Final = rf"{_BACKGROUND} {_RAISES}|{_PART}(?:, and {_PART})*?"
_NUMBERS: Final = ("builtins.int", "builtins.float")
_WORD: Final = re.compile(r"[A-Za-z_][A-Za-z_ -]{0,29}")


class Symptom(NamedTuple):
    text: str
    is_crash: bool
    """Whether it is an exception or a deadlock."""
    time: float = inf
    """The logical time at which the call completed."""
    needs_race: bool = True
    """If not, its outcome names no overlap."""


class Mismatch(NamedTuple):
    """A call whose result differs from that of its replay."""

    call: CallRecord
    replay: CallRecord
    earlier: Sequence[tuple[CallRecord, CallRecord]] = ()
    """The calls before it that agree with their replays, each with that."""

    @property
    def is_crash(self) -> bool:
        return self.call.error is not None or self.call.completed is None


def build_symptom(call: CallRecord, predicate: str, *, is_crash: bool) -> Symptom:
    return Symptom(f"{call.member}() {predicate}", is_crash, call.completed or inf)


def describe_background_error(error: BaseException, *, needs_race: bool = True) -> Symptom:
    return Symptom(f"{_BACKGROUND} {_describe_error(error)}", is_crash=True, needs_race=needs_race)


def describe_failed_assertion(call: CallRecord, error: AssertionError) -> Symptom:
    return Symptom(f"{call.member}() {_describe_error(error)}", is_crash=True, needs_race=False)


def describe_rejected(call: CallRecord, program: Program) -> Symptom:
    """Return the symptom of a call that a specification rejects, so that no right result is known."""
    result = _describe_result(call, _list_arguments(program))
    return _describe_crash(call) or build_symptom(call, f"is {result} against spec", is_crash=False)


def describe_mismatch(mismatch: Mismatch, program: Program) -> Symptom:
    call, replay, earlier = mismatch
    if crash := _describe_crash(call):
        return crash
    arguments = _list_arguments(program)
    if replay.error is not None or replay.completed is None:
        right = "blocking" if replay.error is None else f"raising {type(replay.error).__name__}"
        return build_symptom(
            call, f"is {_describe_result(call, arguments)} instead of {right}", is_crash=False
        )
    parts: list[str] = []
    if not are_equivalent([call.outcome], [replay.outcome]):
        parts += _describe_values(call, replay, arguments)
    origin = _describe_origin(call, [original for original, _ in earlier])
    right_origin = _describe_origin(replay, [replayed for _, replayed in earlier])
    if origin and right_origin and origin != right_origin:
        parts.append(f"{call.member}() is {origin} object instead of {right_origin} one")
    other = "is another object" if origin else "has rearranged items"
    return Symptom(", and ".join(parts) or f"{call.member}() {other}", False, call.completed or inf)


def list_result_values(call: CallRecord) -> dict[Path, list[Value]]:
    snapshot = call.outcome.snapshot if isinstance(call.outcome, Unordered) else call.outcome
    return list_values(call.member, snapshot)


def format_steps(path: Path) -> str:
    """Return the steps of a path into a result as Python code.

    >>> format_steps(("sell", "[0]", "Receipt.number"))
    '[0].number'
    """
    return "".join(step if step[0] in "[." else f".{step.rpartition('.')[2]}" for step in path[1:])


def _describe_crash(call: CallRecord) -> Symptom | None:
    if call.error is not None:
        return build_symptom(call, _describe_error(call.error), is_crash=True)
    return build_symptom(call, BLOCKS, is_crash=True) if call.completed is None else None


def _describe_error(error: BaseException) -> str:
    """Name the class and the line's source, which unlike its number survives edits elsewhere."""
    frame = last_user_frame(error)
    return f"raises {type(error).__name__}" + (f" at `{frame.line}`" if frame and frame.line else "")


def _describe_origin(call: CallRecord, earlier: Sequence[CallRecord]) -> str:
    """Return whether a result has an object or id of an earlier result, only new ones, or none at all."""
    if not (identities := list_identities(call.outcome)):
        return ""
    known = {key for other in earlier for key in list_identities(other.outcome)}
    return "a new" if known.isdisjoint(identities) else "an earlier"


def _describe_values(call: CallRecord, replay: CallRecord, arguments: set[str]) -> Iterator[str]:
    ours, theirs = list_result_values(call), list_result_values(replay)
    root: Path = (call.member,)
    if root not in ours or root not in theirs:  # an object whose data is not read
        wrong, right = _describe_result(call, arguments), _describe_result(replay, arguments)
        if wrong != right:
            yield f"{call.member}() is {wrong} instead of {right}"
        return
    described: set[Path] = set()
    changes: defaultdict[Path, set[str]] = defaultdict(set)  # by container
    for path in sorted({*ours, *theirs}):
        values, right_values = Counter(ours.get(path, ())), Counter(theirs.get(path, ()))
        if values == right_values or any(path[:length] in described for length in range(len(path))):
            continue
        item_steps = [position for position, step in enumerate(path) if step in (ITEM, KEY)]
        if not item_steps and values.total() == right_values.total() == 1:
            described.add(path)
            predicate = _compare(ours[path][0], theirs[path][0], arguments)
            yield f"{call.member}(){format_steps(path)} {predicate}"
            continue
        if not values or not right_values:
            described.add(path)
        container = path[: min(item_steps, default=len(path) - 1)] or root
        if values - right_values:
            changes[container].add("has extra items")
        if right_values - values:
            changes[container].add("lacks items")
    for container, texts in changes.items():
        predicate = min(texts) if len(texts) == 1 else "has other items"
        yield f"{call.member}(){format_steps(container)} {predicate}"


def _compare(value: Value, right: Value, arguments: set[str]) -> str:
    text, right_text = _describe_value(value, arguments), _describe_value(right, arguments)
    if text != right_text:
        return f"is {text} instead of {right_text}"
    if value.class_name in _NUMBERS and "nan" not in (value.plain, right.plain):
        distance = abs(value.plain - right.plain)
        size = "1" if distance == 1 else f"{'more' if distance > 1 else 'less'} than 1"
        return f"is too {'low' if value.plain < right.plain else 'high'} by {size}"
    return f"is another {value.class_name.rpartition('.')[2]}"


def _describe_result(call: CallRecord, arguments: set[str]) -> str:
    values = list_result_values(call).get((call.member,))
    return _describe_value(values[0], arguments) if values else with_article(type(call.result).__name__)


def _describe_value(value: Value, arguments: set[str]) -> str:
    """Return a constant (None, an enum member, a word that no call has passed), or else its class."""
    name, plain = value.class_name.rpartition(".")[2], value.plain
    if value.class_name in ("builtins.NoneType", "builtins.bool"):
        return repr(plain)
    if value.class_name in _NUMBERS:
        return "nan" if plain == "nan" else with_article(f"negative {name}" if plain < 0 else name)
    if isinstance(plain, str) and _WORD.fullmatch(plain) and plain not in arguments:
        return repr(plain) if name == "str" else f"{name}.{plain}"
    return with_article(name)


def _list_arguments(program: Program) -> set[str]:
    calls = (split_call(call) for calls in (*program, get_setup(program)) for call in calls)
    values = (value for _, arguments, keywords in calls for value in (*arguments, *keywords.values()))
    return {value for value in values if isinstance(value, str)}
