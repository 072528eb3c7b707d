"""Turns the records of a log into events, by applying a mapping to each.

    record                          the mapping returns                  result
    {"text": "s1 timed out"}        Reading("timeout", ["s1"])           an event
    {"text": "listening on 80"}     []                                   skipped, and counted
    {"text": "cluster of 5"}        Start(nodes=5)                       `Restart`, unless nodes is 5
    {"text": "something else"}      None                                 LogError

The reader also reads the time stamps, and collects what the verdict needs to know about the log as a whole,
such as which nodes act in which file.
"""

import re
import sys
import traceback
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import partial
from types import MappingProxyType
from typing import TYPE_CHECKING, Any, Final, NamedTuple, cast

from dscheck.checker.notation.nodes import Node
from dscheck.common.annotations import read_signature
from dscheck.common.errors import DscheckError
from dscheck.common.formatting import shorten
from dscheck.common.limits import raise_if_out_of_memory
from dscheck.common.mappings import get_options
from dscheck.common.option_names import format_option
from dscheck.common.user_frames import last_user_frame
from dscheck.trace_validation.inputs.default_mapping import DefaultMapping
from dscheck.trace_validation.inputs.itf_states import ItfMapping, ItfState
from dscheck.trace_validation.inputs.saved_trace import TraceRecord, read_trace_record
from dscheck.trace_validation.inputs.shiviz import ShiVizRecord
from dscheck.trace_validation.inputs.time_fields import Descents, get_first, get_path
from dscheck.trace_validation.inputs.time_stamps import Time, have_different_units, read_time
from dscheck.trace_validation.inputs.time_zones import TimeZones
from dscheck.trace_validation.readings import LogError, Reading, Start
from dscheck.trace_validation.semantics.matching import describe, describe_record
from dscheck.trace_validation.semantics.state import Location
from dscheck.trace_validation.semantics.steps import get_step_name

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model
    from dscheck.trace_validation.inputs.logs import Log
    from dscheck.trace_validation.request import Request
    from dscheck.trace_validation.semantics.interpreter import Interpreter

Clock = Mapping[Any, int]
_MAX_ERROR_WIDTH: Final = 1_000
_NODE_FAULTS: Final = ("crash", "restart", "partition", "heal")
_LABEL_ARGUMENT: Final = re.compile(r"\w++\(([^,)]*+)")


class Event(NamedTuple):
    where: Location
    readings: Sequence[Reading]
    record: Any
    time: Time | None = None
    ignored: Mapping[str, Any] = MappingProxyType({})
    """The fields that the default mapping did not understand."""

    @property
    def clock(self) -> Clock | None:
        return self.readings[0].clock


class Restart(Exception):  # noqa: N818 - it is control flow
    """The log needs a model with other parameters.

    The caller creates that model, and follows the log again from its first line.
    """

    def __init__(self, params: dict[str, Any], where: Location) -> None:
        super().__init__()
        self.params, self.where = params, where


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


def bind_mapping(mapping: Callable[..., Any], model: Model) -> Callable[[Any], Any]:
    """Return a mapping as a function of the record alone.

    A mapping takes (record), (model, record) or (model, record, notes). `notes` is a dict in which it can
    keep data from one record to the next, and starts empty.
    """
    required_count = sum(
        parameter.default is parameter.empty for parameter in read_signature(mapping).parameters.values()
    )
    if required_count not in (1, 2, 3):
        raise LogError("a mapping takes the model, a record, and optionally a dict for its notes")
    if required_count == 3:
        notes: dict[Any, Any] = {}
        return lambda record: mapping(model, record, notes)
    return mapping if required_count == 1 else partial(mapping, model)


def locate_error(error: BaseException, log: str, where: Location) -> LogError:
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
    def __init__(self, interpreter: Interpreter, request: Request) -> None:
        self._request, mapping = request, request.mapping
        self._interpreter, self._model = interpreter, interpreter.context.model
        # These fields have a meaning already, so the default mapping need not understand them.
        used_fields = [field for field in (*request.time_field.split(","), request.each) if field]
        self.default = DefaultMapping(interpreter, used_fields)
        self._map = self._map_by_default if mapping is None else bind_mapping(mapping, self._model)
        self._map_itf = ItfMapping(interpreter, self.default)
        self.event_count = self.skipped_count = 0
        self.steps_named: Counter[str] = Counter()
        """How many readings name each step. A receipt without a handler's name counts as `receive`."""
        self.has_inline_sends = self.has_separate_sends = False
        """Whether some reading has both a step and the messages that it sent, and whether some reading has
        sent messages without a step. Those belong to the node's previous step.
        """
        self.files_by_actor: dict[str, dict[str, None]] = {}
        """With several logs or vector clocks: for each node, the logs with its steps, as an ordered set."""
        self._first_times: dict[str, Time] = {}
        self.zones = TimeZones(request.time_zone)
        self.unit_conflict = ""
        """Describes two logs whose time stamps cannot be compared, if there are any."""
        self.first_late_line: Location | None = None
        """With several logs and a detected time field: the first line whose time stamp goes back."""
        self.hosts: set[str] = set()
        """The hosts of a ShiViz log (one with vector clocks), also if the mapping skips their events."""
        self.descents: Descents | None = None
        """Notes where time stamps go back, if a single log is followed in the order of its lines."""

    def _map_by_default(self, record: Any) -> Reading | Start:
        return self.default(record)

    def read(self, log: Log, *, name_file: bool) -> Iterator[Event]:
        """Yield the events of a log. With `name_file`, their locations include its name.

        Raises LogError for an unknown record, and Restart.
        """
        file = log.name if name_file else ""
        request, time = self._request, cast("Time | None", None)
        for line, record in log.read():
            where = Location(file, line)
            try:
                readings = self._read_record(record, where)
                if readings and request.time_field:
                    time = self._read_time(record, time, where)
                if readings and request.each:
                    self._check_has_run(record, readings)
            except KeyboardInterrupt, Restart:
                raise
            except BaseException as error:
                raise locate_error(error, log.name, where) from error
            if not readings:
                self.skipped_count += 1
                continue
            self.event_count += 1
            # The first event shows whether the log has time stamps. `descents` then notes the later ones.
            if self.descents:
                self.descents.note(record, line)
            elif self.event_count == 1 and not name_file and request.order_by is None:
                self.descents = Descents.find(record, self._interpreter.list_names())
            if (name_file or readings[0].clock) and (actor := self._find_actor(readings[0])):
                self.files_by_actor.setdefault(actor, {})[file] = None
            yield Event(where, readings, record, time, self.default.ignored)

    def _read_time(self, record: Any, previous: Time | None, where: Location) -> Time | None:
        """Return the time of an event.

        If `order_by` names the field, every event must have it. If the field was detected, an event whose
        time is missing or goes back gets `previous`, the time of the event before it. So a detected field
        never changes the order of the events within one log.
        """
        field = self._request.time_field
        time = read_time(value := get_first(record, field))
        if time is not None:
            time = self.zones.to_utc(value, time)
        if previous is None and time is not None:
            self._check_unit(time, where.file)
        if not self._request.order_by:
            if time is not None and previous is not None and time < previous:
                self.first_late_line = self.first_late_line or where
            return max((known for known in (time, previous) if known is not None), default=None)
        if time is None:
            problem = f"the record has no field {field}" if value is None else f"{field} is {describe(value)}"
            option = format_option("order_by")
            raise LogError(f"{problem}; {option} needs a number, or a date such as 2026-11-24T01:35:00Z")
        return time

    def _check_unit(self, time: Time, file: str) -> None:
        for other, first in self._first_times.items():
            if have_different_units(time, first):
                self.unit_conflict = f"the time stamps of {other} and {file} have different units"
        self._first_times[file] = time
        if self.unit_conflict and self._request.order_by:
            raise LogError(f"{self.unit_conflict}; convert them to one unit")

    def _check_has_run(self, record: Any, readings: Sequence[Reading]) -> None:
        """Raise LogError if an event lacks the field `each`, unless it is a fault, which all runs share."""
        field = self._request.each
        if get_path(record, field) is None and get_step_name(readings[0].action or "") not in _NODE_FAULTS:
            problem = f"the record has no field {field}, so {format_option('each')} cannot find its run"
            raise LogError(f"{problem}; log the field, or pass over the record in a mapping")

    def _find_actor(self, reading: Reading) -> str | None:
        """Return the name of the node that takes a reading's step; None for a fault, or if it names no node.

        That is the first name of a node among the reading's `node`, its arguments, the destination of the
        message that it receives, and the first argument in a label such as `vote(s1, s2)`.
        """
        action, args = reading.action or "", reading.args
        if get_step_name(action) in (*_NODE_FAULTS, "lose") or not (action or reading.receives):
            return None
        if isinstance(args, Mapping):
            args = list(args.values())
        names = [reading.node, *args] if isinstance(args, list | tuple) else [reading.node, args]
        if isinstance(reading.receives, Mapping):
            names.append(reading.receives.get("dst"))
        if label := _LABEL_ARGUMENT.match(action):
            names.append(label[1])
        nodes = self._interpreter.variables.nodes
        return next(
            (str(name) for name in names if isinstance(name, str | Node) and str(name) in nodes), None
        )

    def _read_record(self, record: Any, where: Location) -> Sequence[Reading]:
        result: Any
        # An ITF trace that dscheck wrote has the model's own names, so the user's mapping is not applied.
        if type(record) is TraceRecord:
            result = read_trace_record(self._model, self._interpreter, record)
        elif type(record) is ItfState and (record.is_own or self._request.mapping is None):
            result = self._map_itf(record)
        else:
            result = self._map(record)
        if isinstance(result, Start):
            # The model is created again only if one of the parameters has another value.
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
            self._check_and_count(reading)
        if type(record) is ShiVizRecord:
            self.hosts.add(str(record["host"]))
            return record.add_clock(readings, is_split=bool(self._request.each))
        return readings

    def _check_and_count(self, reading: Any) -> None:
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
        if reading.sends or type(reading.sends) is list:  # an empty list says that nothing is sent
            has_step = reading.action is not None or reading.receives is not None
            self.has_inline_sends |= has_step
            self.has_separate_sends |= not has_step and bool(reading.sends)
        if reading.previous is not None:
            self._check_and_count(reading.previous)
