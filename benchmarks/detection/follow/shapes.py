"""The ways in which a log is written: the names of its fields, and its files."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable, Sequence
from pathlib import Path
from random import Random
from typing import TYPE_CHECKING, Any, Final

if TYPE_CHECKING:
    from benchmarks.detection.follow.reference import Event

Record = dict[str, Any]
Shape = Callable[[Sequence["Event"], Sequence["Event"], Path, Random], list[str]]
"""Writes a log into a folder, perhaps beside a true one, and returns the arguments after the model."""

_OWN: Final = ["--mapping", "none"]
_MAPPING: Final = """
from dscheck import Reading

NAMES = {names!r}


def read(record):
    def part(name):
        return {{NAMES[field]: value for field, value in record[name].items()}}

    return Reading(record["what"], part("in"), record["who"], receives=part("got") or None, after=part("now"))
"""


def _write(path: Path, records: Iterable[Record]) -> str:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text("".join(json.dumps(record) + "\n" for record in records))
    return str(path)


def _to_record(event: Event, keys: Sequence[str] = ("action", "args", "receives", "state")) -> Record:
    parts = zip(keys, (event.action, event.arguments, event.message, event.variables), strict=True)
    return {name: value for name, value in (*parts, ("node", event.node)) if value}


def _invent_names(events: Sequence[Event], random: Random) -> dict[str, str]:
    """Return a new name, without any similarity, for each field."""
    names = {name for one in events for name in (*one.arguments, *one.message, *one.variables)}
    return {name: "".join(random.choices("bdgjqwxz", k=6)) for name in sorted(names)}


def _add_noise(records: Iterable[Record], random: Random) -> list[Record]:
    """Add fields that are no part of the model. Their times rise."""
    field, time, noisy = random.choice(["ts", "time", "@timestamp", "logged"]), 1_800_000_000.0, []
    for number, record in enumerate(records, 1):
        time += random.uniform(0.001, 0.2)
        level = random.choice(["info", "info", "debug"])
        extras = {"level": level, "pid": 1, "line": number, "retries": random.choice([0, 0, 0, 1])}
        noisy.append({field: round(time, 4), **extras, "took_ms": random.randrange(20), **record})
    return noisy


def write_own_names(events: Sequence[Event], _: Sequence[Event], folder: Path, random: Random) -> list[str]:
    keys = ("event", "arguments", "msg", "vars")
    return [
        _write(folder / "run.jsonl", _add_noise((_to_record(one, keys) for one in events), random)),
        *_OWN,
    ]


def _write_renamed(part: str, key: str) -> Shape:
    def write(events: Sequence[Event], _: Sequence[Event], folder: Path, random: Random) -> list[str]:
        names, records = _invent_names(events, random), []
        for event in events:
            record = _to_record(event)
            record.pop(key, None)
            records.append(record | {names[name]: value for name, value in getattr(event, part).items()})
        return [_write(folder / "run.jsonl", _add_noise(records, random)), *_OWN]

    return write


def write_with_mapping(
    events: Sequence[Event], _: Sequence[Event], folder: Path, random: Random
) -> list[str]:
    names, records = _invent_names(events, random), []
    for event in events:
        parts = {"in": event.arguments, "got": event.message, "now": event.variables}
        renamed = {key: {names[name]: value for name, value in part.items()} for key, part in parts.items()}
        records.append({"what": event.action, "who": event.node, **renamed})
    log = _write(folder / "run.jsonl", _add_noise(records, random))
    (folder / "mapping.py").write_text(_MAPPING.format(names={new: old for old, new in names.items()}))
    return [log, "--mapping", str(folder / "mapping.py")]


def _write_by_node(*, is_ordered: bool) -> Shape:
    def write(events: Sequence[Event], _: Sequence[Event], folder: Path, random: Random) -> list[str]:
        records = _add_noise(map(_to_record, events), random)
        for node in {event.node for event in events}:
            _write(folder / f"{node}.jsonl", (record for record in records if record.get("node") == node))
        return [str(folder), *_OWN, *(["--order-by", next(iter(records[0]))] if is_ordered else [])]

    return write


def write_interleaved(
    events: Sequence[Event], other: Sequence[Event], folder: Path, random: Random
) -> list[str]:
    runs = {"a": iter(other), "b": iter(events)}
    turns = random.sample("ab", len(other) + len(events), counts=[len(other), len(events)])
    records = [{**_to_record(next(runs[run])), "case": run} for run in turns]
    return [_write(folder / "runs.jsonl", _add_noise(records, random)), *_OWN, "--each", "case"]


def write_separate(events: Sequence[Event], other: Sequence[Event], folder: Path, _: Random) -> list[str]:
    for name, run in (("a", other), ("b", events)):
        _write(folder / f"{name}.jsonl", map(_to_record, run))
    return [str(folder), *_OWN, "--separate"]


SHAPES: Final[dict[str, Shape]] = {
    "own_names": write_own_names,
    "mapping": write_with_mapping,
    "renamed_arguments": _write_renamed("arguments", "args"),
    "renamed_variables": _write_renamed("variables", "state"),
    "file_per_node": _write_by_node(is_ordered=False),
    "order_by": _write_by_node(is_ordered=True),
    "each": write_interleaved,
    "separate": write_separate,
}
