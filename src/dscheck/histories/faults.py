"""Pair the fault records of a history into intervals, which diagrams show as bands.

The native format marks the beginning and the end of a fault (`pair_marked_faults`). In Jepsen's formats, the
process that injects faults, called the nemesis, logs each of its actions twice: when it invokes the action,
and when that completes. Only the names show which action stops which (`pair_nemesis_faults`):

>>> actions = [("start-partition", 2), ("start-partition", 3), ("stop-partition", 8), ("stop-partition", 9)]
>>> pair_nemesis_faults(Note(0, "info", name, None, position, 0) for name, position in actions)
(Event(name='start-partition', begin=2, end=9, detail=''),)
"""

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any, NamedTuple

from dscheck.histories.errors import HistoryError
from dscheck.histories.history import NEVER, Event


class Note(NamedTuple):
    """A record of a fault or another system event, as the engine returns it."""

    line: int
    phase: str
    """begin, end or note. In a Jepsen history, the operation's type: info, invoke, ..."""
    name: str
    detail: Any
    position: int
    """The number of invocations and completions before it."""
    time: int


@dataclass(slots=True)
class _OpenFault:
    name: str
    begin: int
    details: list[str]

    def close(self, end: int, *details: Any) -> Event:
        self.details += _format_details(details)
        return Event(self.name, self.begin, end, "; ".join(dict.fromkeys(self.details)))


def pair_marked_faults(notes: Iterable[Note]) -> tuple[Event, ...]:
    """Pair explicit begin and end records. Raises HistoryError for an end without a beginning.

    An end closes the latest open fault of its name. Any other record becomes an event without duration.
    """
    events: list[Event] = []
    open_faults: dict[str, list[_OpenFault]] = {}
    for note in notes:
        if note.phase == "begin":
            open_faults.setdefault(note.name, []).append(
                _OpenFault(note.name, note.position, _format_details([note.detail]))
            )
        elif note.phase == "end":
            if not open_faults.get(note.name):
                raise HistoryError(f"the fault {note.name} ends here but never began", line=note.line)
            events.append(open_faults[note.name].pop().close(note.position, note.detail))
        else:
            events.append(_OpenFault(note.name, note.position, []).close(note.position, note.detail))
    return _close_and_sort(events, [fault for faults in open_faults.values() for fault in faults])


def pair_nemesis_faults(notes: Iterable[Note]) -> tuple[Event, ...]:
    """Derive faults from the actions of Jepsen's nemesis.

    A fault lasts from the invocation of the action that starts it to the completion of the one that stops it.
    Any other action becomes an event of its own duration.
    """
    events: list[Event] = []
    open_faults: list[_OpenFault] = []
    action: _OpenFault | None = None
    for note in notes:
        # Two consecutive records with the same name are the invocation and the completion of one action.
        if action is None or action.name != note.name:
            if action is not None:  # it was logged only once
                _finish_action(action, action.begin, events, open_faults)
            action = _OpenFault(note.name, note.position, _format_details([note.detail]))
            continue
        action.details += _format_details([note.detail])
        _finish_action(action, note.position, events, open_faults)
        action = None
    if action is not None:
        _finish_action(action, NEVER, events, open_faults)
    return _close_and_sort(events, open_faults)


def _finish_action(action: _OpenFault, end: int, events: list[Event], open_faults: list[_OpenFault]) -> None:
    for fault in reversed(open_faults):
        if _is_stop_action(action.name, fault.name):
            open_faults.remove(fault)
            events.append(fault.close(end, *action.details))
            return
    if get_stop_action(action.name):
        open_faults.append(action)
    else:
        events.append(action.close(end))


def get_stop_action(fault: str) -> str | None:
    """Return the usual name of the nemesis action that stops a fault, or None if the fault needs none."""
    if fault.startswith("start"):
        return "stop" + fault.removeprefix("start")
    names = {"partition": "heal", "kill": "restart", "pause": "resume"}
    return next((stop for name, stop in names.items() if fault.startswith(name)), None)


def _is_stop_action(name: str, fault: str) -> bool:
    """Return whether the action `name` stops the fault, by Jepsen's naming conventions.

        action           stops a fault whose name
        stop-x           is start-x
        stop             begins with start, partition or pause
        heal             begins with partition or start-partition
        resume           begins with pause or start-pause
        start, restart   begins with kill or start-kill

    So `start` has two meanings: it restarts killed nodes if a kill is open, and otherwise begins a fault.
    """
    if name.startswith("stop") and fault.startswith("start"):
        return name.removeprefix("stop") in ("", fault.removeprefix("start"))
    if name == "stop":
        return fault.startswith(("partition", "pause"))
    stopped = {"heal": "partition", "resume": "pause", "start": "kill", "restart": "kill"}
    return name in stopped and fault.startswith((stopped[name], f"start-{stopped[name]}"))


def _close_and_sort(events: list[Event], open_faults: list[_OpenFault]) -> tuple[Event, ...]:
    events += [fault.close(NEVER) for fault in open_faults]
    return tuple(sorted(events, key=lambda event: (event.begin, event.end)))


def _format_details(details: Iterable[Any]) -> list[str]:
    return [str(detail) for detail in details if detail not in (None, "")]
