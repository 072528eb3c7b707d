"""Events: the records of the logs with their readings, in streams that each have a known order."""

from __future__ import annotations

import sys
import traceback
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from inspect import signature
from itertools import chain, takewhile
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from dscheck.checker.notation.revisions import find_needed_revision
from dscheck.common.errors import DscheckError
from dscheck.common.formatting import shorten
from dscheck.common.limits import raise_if_out_of_memory
from dscheck.common.mappings import get_options
from dscheck.common.option_names import format_option
from dscheck.common.user_frames import last_user_frame
from dscheck.trace_validation.default_mapping import DefaultMapping
from dscheck.trace_validation.matching import describe, describe_record
from dscheck.trace_validation.readings import LogError, Reading, Start
from dscheck.trace_validation.saved_trace import TraceRecord, read_trace_record
from dscheck.trace_validation.state import Location
from dscheck.trace_validation.steps import get_step_name

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model
    from dscheck.trace_validation.interpreter import Interpreter
    from dscheck.trace_validation.logs import Log

Clock = Mapping[Any, int]
_MAX_ERROR_WIDTH: Final = 1_000


class Event(NamedTuple):
    where: Location
    readings: Sequence[Reading]
    record: Any

    @property
    def clock(self) -> Clock | None:
        return self.readings[0].clock


class Restart(Exception):  # noqa: N818 - it is control flow
    """The log needs a model with other parameters, or a saved trace needs a former revision of it."""

    def __init__(self, params: dict[str, Any], where: Location, revision: int | None = None) -> None:
        super().__init__()
        self.params, self.where, self.revision = params, where, revision


def find_mapping(model: type[Model]) -> Callable[..., Any] | None:
    """Return the function marked @mapping in a model's class or module, or in those of a base class."""
    for cls in model.__mro__:
        for namespace in (vars(cls), getattr(sys.modules.get(cls.__module__), "__dict__", {})):
            marked = {value.__name__: value for value in namespace.values() if get_options(value)}
            if len(marked) > 1:
                problem = f"{cls.__name__} has several mappings, {', '.join(marked)}"
                raise LogError(f"{problem}; choose one with {format_option('mapping')}")
            if marked:
                function: Callable[..., Any] = next(iter(marked.values()))
                return function
    return None


def locate_error(error: BaseException, log: str, where: Location) -> LogError:
    """Return an error of the mapping or the model with its place in the log, and in the user's code."""
    raise_if_out_of_memory(error)
    text = (
        str(error) if isinstance(error, DscheckError) else traceback.format_exception_only(error)[-1].strip()
    )
    frame = None if isinstance(error, LogError) else last_user_frame(error)
    code = f"{frame.filename}, line {frame.lineno}, in {frame.name}: " if frame else ""
    if not isinstance(error, LogError):  # the user's code may quote a whole record
        text = shorten(text, _MAX_ERROR_WIDTH)
    located = LogError(f"{where.file or log}, line {where.line:,}: {code}{text}")
    located.is_located = True
    return located


class EventReader:
    """Applies a mapping to the records of logs, and counts what it sees."""

    def __init__(self, interpreter: Interpreter, mapping: Callable[..., Any] | None) -> None:
        self._interpreter, self._model = interpreter, interpreter.context.model
        self.default = DefaultMapping(interpreter)
        self._map = self._map_by_default if mapping is None else self._bind(mapping)
        self.event_count = self.passed_over = 0
        self.steps_named: Counter[str] = Counter()
        """How many readings name each step. A receipt without a handler's name counts as `receive`."""

    def _bind(self, mapping: Callable[..., Any]) -> Callable[[Any], Any]:
        model, notes = self._model, dict[Any, Any]()
        count = sum(one.default is one.empty for one in signature(mapping).parameters.values())
        if count not in (1, 2, 3):
            raise LogError("a mapping takes the model, a record, and optionally a dict for its notes")
        if count == 1:
            return mapping
        return (
            (lambda record: mapping(model, record))
            if count == 2
            else lambda record: mapping(model, record, notes)
        )

    def _map_by_default(self, record: Any) -> Reading | Start:
        return self.default(record)

    def read(self, log: Log, *, name_file: bool) -> Iterator[Event]:
        """Yield the events of a log. Raises LogError for an unknown record, and Restart."""
        file = log.name if name_file else ""
        for line, record in log.read():
            where = Location(file, line)
            try:
                readings = self._read_record(record, where)
            except (KeyboardInterrupt, Restart):
                raise
            except BaseException as error:
                raise locate_error(error, log.name, where) from error
            if readings:
                self.event_count += 1
                yield Event(where, readings, record)
            else:
                self.passed_over += 1

    def _read_record(self, record: Any, where: Location) -> Sequence[Reading]:
        result: Any
        if type(record) is TraceRecord:
            if revision := find_needed_revision(type(self._model), record.revision):
                raise Restart({}, where, revision)
            result = read_trace_record(self._model, self._interpreter.variables, record)
        else:
            result = self._map(record)
        if isinstance(result, Start):
            if result.params.items() - self._model.params.items():
                raise Restart(result.params, where)
            return ()
        if result is None:
            raise LogError(
                f"the mapping does not know the record {describe_record(record)}; "
                "return a Reading for it, or [] to pass over it"
            )
        readings: list[Reading] = result
        if type(result) is not list:
            is_many = isinstance(result, Iterable) and not isinstance(result, str | Mapping)
            readings = list(result) if is_many else [result]
        for reading in readings:
            self._note(reading)
        return readings

    def _note(self, reading: Any) -> None:
        if not isinstance(reading, Reading):
            raise LogError(f"the mapping returned {describe(reading)}, which is not a Reading")
        for facts in (reading.before, reading.after, reading.assign):
            if facts is not None and type(facts) is not dict and not isinstance(facts, Mapping):
                raise LogError(f"{describe(facts)} is not a dict of variables, such as {{'term': 2}}")
        if not isinstance(reading.choices, (tuple, list, dict)):
            raise LogError(f"the choices are {describe(reading.choices)}; write a list, or a dict by name")
        if reading.action is not None:
            if not isinstance(reading.action, str):
                reading.action = getattr(reading.action, "__name__", str(reading.action))
            self.steps_named[get_step_name(reading.action)] += 1
        elif reading.receives is not None:
            self.steps_named["receive"] += 1
        if reading.previous is not None:
            self._note(reading.previous)


class Stream:
    """Events in order. They are read on demand, and kept until `trim` drops them."""

    def __init__(self, events: Iterable[Event]) -> None:
        self.unread = iter(events)
        self._events: list[Event] = []
        self._offset = 0

    def get(self, index: int) -> Event | None:
        """Return an event, at most one beyond those read so far; None at the end."""
        if index - self._offset == len(self._events):
            if (event := next(self.unread, None)) is None:
                return None
            self._events.append(event)
        return self._events[index - self._offset]

    def trim(self, index: int) -> None:
        """Drop the events before `index`."""
        del self._events[: index - self._offset]
        self._offset = index


def open_streams(reader: EventReader, logs: Sequence[Log], until: int | None) -> tuple[list[Stream], bool]:
    """Return the streams of the logs, and whether vector clocks order them.

    With `until`, the first stream ends at that line of the first log.
    """
    sources = [reader.read(log, name_file=len(logs) > 1) for log in logs]
    firsts = [next(source, None) for source in sources]
    files: list[Iterable[Event]] = [
        chain([first], source) if first else () for first, source in zip(firsts, sources, strict=True)
    ]
    has_clocks = any(first and first.clock is not None for first in firsts)
    checked = [_check_clocks(events, log, has_clocks) for events, log in zip(files, logs, strict=True)]
    if not has_clocks:
        if until is not None:
            checked[0] = takewhile(lambda event: event.where.line <= until, checked[0])
        return [Stream(events) for events in checked], False
    loaded = [list(events) for events in checked]
    chains = _split_into_chains(chain.from_iterable(loaded))
    if until is not None:
        last = next((event for event in reversed(loaded[0]) if event.where.line <= until), None)
        home = next((events for events in chains if last in events), [])
        chains = [home[: home.index(last) + 1] if last else [], *(one for one in chains if one is not home)]
    return [Stream(events) for events in chains], True


def _check_clocks(events: Iterable[Event], log: Log, has_clocks: bool) -> Iterator[Event]:
    for event in events:
        clock = event.clock
        if (clock is not None) != has_clocks:
            problem = "only some events have a vector clock; give one to all or to none"
            raise locate_error(LogError(problem), log.name, event.where)
        if has_clocks and not (isinstance(clock, Mapping) and all(type(n) is int for n in clock.values())):
            problem = f'{describe(clock)} is not a vector clock; write counts by node, such as {{"s1": 2}}'
            raise locate_error(LogError(problem), log.name, event.where)
        yield event


def get_clock_sum(event: Event) -> int:
    return sum((event.clock or {}).values())


def is_before(first: Event, second: Event) -> bool:
    """Return whether the first event's vector clock is at most the second's."""
    later = second.clock or {}
    return all(count <= later.get(node, 0) for node, count in (first.clock or {}).items())


def _split_into_chains(events: Iterable[Event]) -> list[list[Event]]:
    """Partition the events into chains of the causal order, each as long as a greedy choice makes it."""
    chains: list[list[Event]] = []
    for event in sorted(events, key=get_clock_sum):
        fitting = [one for one in chains if is_before(one[-1], event)]
        if fitting:
            max(fitting, key=lambda one: get_clock_sum(one[-1])).append(event)
        else:
            chains.append([event])
    return chains
