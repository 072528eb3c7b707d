"""A shape: how one tool writes a history to a file."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from random import Random
from typing import Any, Final, NamedTuple

from benchmarks.detection.verify.files import Writer
from benchmarks.detection.verify.rows import IRRELEVANT, Row, Time
from benchmarks.detection.verify.simulation import Call

_EPOCH: Final = 1_741_944_413 * 10**9
"""When every run begins: 14 March 2025."""


class Event(NamedTuple):
    """One of a call's several records, which stands in the file at its own time."""

    time: Time
    record: Any


def pascal_case(name: str) -> str:
    return name.title().replace("_", "")


def camel_case(name: str) -> str:
    return name[0] + pascal_case(name)[1:]


@dataclass(frozen=True)
class Shape:
    render: Callable[[Row], Any]
    """Returns the call's record, or a list of its events."""
    workloads: Sequence[str]
    suffix: str
    write: Writer
    functions: Mapping[str, str] = field(default_factory=dict)
    """The spellings that differ from the stores' own."""
    field_case: Callable[[str], str] = str
    """The style of the irrelevant fields' names."""
    order: str = "end"
    """The file is sorted by `end`, `start`, or `newest` end first."""
    slowdown: int = 1
    """A factor for all durations; 1,000 for a clock with whole seconds."""

    @property
    def name(self) -> str:
        return self.render.__name__

    @property
    def mapping(self) -> Path:
        return Path(__file__).with_name("mappings") / f"{self.name}.py"

    def export(self, calls: Sequence[Call], extras: Sequence[str], seed: str) -> bytes:
        """Return the file, with the irrelevant fields that `extras` names."""
        random = Random(seed)
        events = []
        ordered = sorted(calls, key=lambda call: call.start if self.order == "start" else call.end)
        for number, call in enumerate(ordered, 1):
            start, end = (Time(_EPOCH + time * self.slowdown) for time in (call.start, call.end))
            fields = {self.field_case(name): IRRELEVANT[name](random, number) for name in extras}
            function = self.functions.get(call.function, call.function)
            record = self.render(Row(call, number, function, start, end, fields, Random(random.random())))
            time = start if self.order == "start" else end
            events += record if isinstance(record, list) else [Event(time, record)]
        events.sort(key=lambda event: event.time.ns, reverse=self.order == "newest")
        content = self.write([event.record for event in events])
        return content.encode() if isinstance(content, str) else content


def shape(
    workloads: str, suffix: str, write: Writer, **options: Any
) -> Callable[[Callable[[Row], Any]], Shape]:
    """Make a shape from the function that renders a row. `workloads` are separated by spaces."""
    return lambda render: Shape(render, workloads.split(), suffix, write, **options)
