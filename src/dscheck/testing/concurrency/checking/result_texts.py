"""Rewrites the texts of results for a report, so that two different results never print alike.

    what differs                   the run                                its replay
    identity, with an address      <Connection #2>                        <Connection #1>
    identity, with a custom repr   Engine(memory) (object #2)             Engine(memory) (object #1)
    data that the repr omits       Price(2.50) (.amount is 2.5001)        Price(2.50) (.amount is 2.5)
    the class                      1 (it is of class shop.Level)          1 (it is of class builtins.int)

Every run has its own objects. An object of a replay gets the number of the one that the same call returned in
the run, unless the replay has already given that number to another object.
"""

import re
from collections import defaultdict
from collections.abc import Hashable, Iterator, Sequence
from dataclasses import replace
from itertools import count, zip_longest
from typing import Any, Final

from dscheck.testing.concurrency.checking.symptoms import format_steps, list_result_values
from dscheck.testing.concurrency.objects.equivalence import are_equivalent, list_identities
from dscheck.testing.concurrency.objects.operations import CallRecord
from dscheck.testing.concurrency.objects.snapshots import CustomValue, name_class, represent
from dscheck.testing.concurrency.objects.variations import Value
from dscheck.testing.scheduling.introspection import get_attributes

_ADDRESS: Final = re.compile(r"0x[0-9a-f]{6,}")
_EXCERPT_LENGTH: Final = 60

_Run = Sequence[CallRecord]
_Numbers = dict[Hashable, int]
"""The number of each object or id in the results of one run."""


def distinguish(operations: _Run, replays: Sequence[_Run]) -> list[list[CallRecord]]:
    """Return copies of a run and of its replays, in this order, with new `outcome_text`s."""
    runs = [list(map(replace, run)) for run in (operations, *replays)]
    by_text: defaultdict[str, list[CallRecord]] = defaultdict(list)
    for run in runs:
        for call in run:
            if call.completed is not None and not call.was_cancelled:
                by_text[_ADDRESS.sub("", call.outcome_text)].append(call)
    for alike in by_text.values():
        _add_data(alike)
    _add_numbers(runs)
    return runs


def _add_data(alike: _Run) -> None:
    """Add to results with the same text what tells them apart, other than identity."""
    variants: list[list[CallRecord]] = []
    for call in alike:
        same = next((calls for calls in variants if are_equivalent([calls[0].outcome], [call.outcome])), None)
        if same is None:
            variants.append([call])
        else:
            same.append(call)
    if len(variants) == 1:
        return
    facts = [dict(_list_facts(calls[0])) for calls in variants]
    notes: list[list[str]] = [[] for _ in variants]
    for subject in dict.fromkeys(subject for known in facts for subject in known):
        texts = [known.get(subject, "absent") for known in facts]
        groups = len(set(map(tuple, notes)))
        if len({(*note, text) for note, text in zip(notes, texts, strict=True)}) > groups:
            start = next((n for n, chars in enumerate(zip_longest(*texts)) if len(set(chars)) > 1), 0)
            for note, text in zip(notes, texts, strict=True):
                note.append(f"{subject} {_excerpt(text, start)}")
    are_distinct = len(set(map(tuple, notes))) == len(notes)
    for number, (calls, note) in enumerate(zip(variants, notes, strict=True), 1):
        text = ", ".join(note if are_distinct else [*note, f"unequal value {number} of {len(notes)}"])
        for call in calls:
            call.outcome_text += f" ({text})"


def _list_facts(call: CallRecord) -> Iterator[tuple[str, str]]:
    """Yield the classes and values of a result's parts, each as the beginning and the end of a sentence."""
    if call.error is not None:
        yield "it is of class", name_class(call.error)
    for path, values in sorted(list_result_values(call).items()):
        part = format_steps(path) or "it"
        yield f"{part} is of class", ", ".join(sorted({value.class_name for value in values}))
        yield f"{part} is", ", ".join(map(_format_value, values))
        if values and isinstance(values[0].plain, CustomValue):
            for name, item in get_attributes(values[0].plain.value).items():
                yield f"{format_steps(path)}.{name} is", _ADDRESS.sub("...", represent(item))


def _format_value(value: Value) -> str:
    plain: Any = value.plain.value if isinstance(value.plain, CustomValue) else value.plain
    return "..." if plain is ... else _ADDRESS.sub("...", represent(plain))


def _excerpt(text: str, position: int) -> str:
    start = max(position - _EXCERPT_LENGTH // 2, 0) if len(text) > _EXCERPT_LENGTH else 0
    end = start + _EXCERPT_LENGTH
    return f"{'...' if start else ''}{text[start:end]}{'...' if end < len(text) else ''}"


def _add_numbers(runs: Sequence[_Run]) -> None:
    """Replace addresses by numbers. If results still print alike, add the numbers that they do not show."""
    original, *replays = runs
    by_client = sorted(original, key=lambda call: (call.client, call.invoked))
    keys = dict.fromkeys(key for call in by_client for key in list_identities(call.outcome))
    numbers: _Numbers = dict(zip(keys, count(1)))
    all_numbers = [numbers, *(_number_replay(replay, original, numbers) for replay in replays)]
    hidden: defaultdict[str, list[tuple[CallRecord, tuple[int, ...]]]] = defaultdict(list)
    for run, run_numbers in zip(runs, all_numbers, strict=True):
        for call in run:
            unshown = []
            for key in list_identities(call.outcome):
                if isinstance(key, int) and f"{key:#x}" in call.outcome_text:
                    call.outcome_text = call.outcome_text.replace(f"{key:#x}", f"#{run_numbers[key]}")
                else:
                    unshown.append(run_numbers[key])
            if unshown:
                hidden[call.outcome_text].append((call, tuple(unshown)))
    for alike in hidden.values():
        if len({unshown for _, unshown in alike}) > 1:
            for call, objects in alike:
                call.outcome_text += f" (object {', '.join(f'#{number}' for number in objects)})"


def _number_replay(replay: _Run, original: _Run, original_numbers: _Numbers) -> _Numbers:
    originals = {call.replay_key[:3]: call for call in original}
    numbers: _Numbers = {}
    unused = count(len(original_numbers) + 1)
    for call in replay:
        partner = originals.get(call.replay_key[:3])
        partner_keys = list_identities(partner.outcome) if partner else []
        for key, partner_key in zip_longest(list_identities(call.outcome), partner_keys):
            if key is not None and key not in numbers:
                number = original_numbers.get(partner_key)
                numbers[key] = next(unused) if number is None or number in numbers.values() else number
    return numbers
