"""Reads the assertions that programs report with the Antithesis SDKs.

An SDK writes lines of JSON to the file that `OUTPUT_VARIABLE` names. It reports an assertion when that is
first true, and when it is first false. An entry without `hit` only declares one.

>>> reader = ProgramAssertions()
>>> reader.add("api", b'{"antithesis_assert": {"assert_type": "always", "message": "paid", "hit": true, ')
>>> reader.add("api", b'"must_hit": true, "condition": false, "details": {"order": 7}}}\\n')
>>> print(reader.failure)
always "paid" failed
details: {"order": 7}
in api
"""

import json
from collections import defaultdict
from collections.abc import Hashable, Iterator, Mapping
from pathlib import PurePath
from typing import Any, Final

from dscheck.common.account import Account, Doubt
from dscheck.common.formatting import shorten
from dscheck.common.stored import find_mismatch
from dscheck.recording.assertion_files import EXIT_EVENT, LOSS_EVENT, OUTPUT_VARIABLE
from dscheck.recording.assertions.results import AssertionCounts, FailedAssertionError, Label

_SHAPE: Final = {
    "assert_type": {"always", "sometimes", "reachability"},
    "message": str,
    **dict.fromkeys(("hit", "must_hit", "condition"), bool),
    "location?": (dict, None),
}
_ABOUT_THE_BUILD: Final = "Go application under test compiled with CGO enabled"
"""Go's SDK itself reports this `always` as false in a program that was built without cgo."""


class ProgramAssertions:
    """The reports of all nodes of one run."""

    def __init__(self) -> None:
        self.counts = AssertionCounts()
        self.failure: FailedAssertionError | None = None
        """The first one."""
        self.account = Account()
        """The account has a doubt if a line was not understood."""
        self._unfinished = defaultdict[Hashable, bytes](bytes)

    def add(self, node: str, data: bytes, writer: Hashable = None) -> None:
        """Take what a node has written. `writer` distinguishes its starts, since a kill may cut a line."""
        *lines, rest = (self._unfinished[node, writer] + data).split(b"\n")
        if _parse(rest) is not None:  # its line break may never come
            lines, rest = [*lines, rest], b""
        self._unfinished[node, writer] = rest
        for line in filter(bytes.strip, lines):
            event = _parse(line)
            if event is not None and EXIT_EVENT in event:
                self.counts.exits[node] = self.counts.exits.get(node, 0) + 1
            if event is not None and LOSS_EVENT in event:
                reason = f"the processes of {node} may have overwritten each other's assertions"
                doubt = Doubt(reason, "use an SDK that appends, or simulate", name="overwritten-assertions")
                self.account += Account(untested=(doubt,))
            if event is not None and "antithesis_assert" not in event:
                continue  # the SDK's version, guidance, or an event of the user's
            if event is None or find_mismatch(event["antithesis_assert"], _SHAPE, "assertion"):
                text = shorten(line.decode(errors="replace"), 100)
                reason = f"{node} reported an assertion that cannot be read: {text}"
                remedy = f"let only an Antithesis SDK write to the file in {OUTPUT_VARIABLE}"
                doubt = Doubt(reason, remedy, name="unreadable-assertion")
                if all(one.name != doubt.name for one in self.account.untested):
                    self.account += Account(untested=(doubt,))
            elif event["antithesis_assert"].get("id") != _ABOUT_THE_BUILD:
                self._add_entry(node, event["antithesis_assert"])

    def _add_entry(self, node: str, entry: Mapping[str, Any]) -> None:
        kind, is_hit, holds = entry["assert_type"], entry["hit"], entry["condition"]
        if kind == "reachability":
            holds = entry["must_hit"]
            kind = "reachable" if holds else "unreachable"
        label = Label(f"{kind} {_format(entry['message'])}", entry["message"])
        if kind in ("sometimes", "reachable"):
            self.counts.goals[label] = self.counts.goals.get(label, 0) + (is_hit and holds)
        elif is_hit or entry["must_hit"]:
            self.counts.invariants[label] = self.counts.invariants.get(label, 0) + is_hit
            if is_hit and not holds and self.failure is None:
                self.failure = FailedAssertionError(f"{label.text} failed", *_describe(node, entry))


def _parse(line: bytes) -> dict[str, Any] | None:
    try:
        event = json.loads(line.decode("utf-8-sig", errors="replace"))
    except ValueError, RecursionError:
        return None
    match event:
        # Python's SDK tests the truth of any value, and writes it unconverted. The text "false" is ambiguous.
        case {"antithesis_assert": {"condition": condition}} if condition != "false":
            event["antithesis_assert"]["condition"] = bool(condition)
    return event if isinstance(event, dict) else None


def _format(value: object) -> str:
    return shorten(json.dumps(value, ensure_ascii=False).encode(errors="backslashreplace").decode(), 400)


def _describe(node: str, entry: Mapping[str, Any]) -> Iterator[str]:
    if entry.get("details"):
        yield f"details: {_format(entry['details'])}"
    location = entry.get("location") or {}
    file = PurePath(str(location.get("file") or "")).name
    yield f"in {node}, at {file}, line {location.get('begin_line')}" if file else f"in {node}"
