"""Recognise that only a part of an etcd report was given, such as the files of one client.

Without the writes of the other clients, a correct etcd seems to return values that were never written. There
are three signs of that:

1. The report's folder has files of a client that were not read.
2. A response has an entry that no known request can have written.
3. There is one client, and it saw a higher revision than its own writes can explain.

With such a sign, the history gets an `Alternative`, because of which a violation is reported as undecided.
"""

from collections.abc import Sequence
from itertools import pairwise
from pathlib import Path
from typing import Final

from dscheck.histories.formats.etcd.calls import Call
from dscheck.histories.history import Alternative

_WRITES: Final = ("put", "delete", "revoke")


def list_missing_clients(paths: Sequence[Path], calls: Sequence[Call]) -> tuple[Alternative, ...]:
    sign = _find_unread_client(paths) or _find_foreign_write(calls) or _find_lone_client(calls)
    remedy = "give the report's folder, with the files of all clients"
    return (Alternative(f"writes that are missing: {sign}", remedy, name="missing-clients"),) if sign else ()


def _find_unread_client(paths: Sequence[Path]) -> str | None:
    given = {path.resolve() for path in paths}
    for report in {path.parent.parent for path in given if path.parent.name.startswith("client-")}:
        for path in sorted(report.glob("client-*/operations.json")):
            if path.resolve() not in given:
                return f"{path.relative_to(report)} was not read"
    return None


def _find_foreign_write(calls: Sequence[Call]) -> str | None:
    """Find an entry of which neither the value nor the revision belongs to a known write.

    Both must be unknown. A write without a response has a known value but no known revision. And an unknown
    value at the revision of a known write cannot come from another client.
    """
    steps = [step for call in calls for step in call.list_steps()]
    values = {str(step.argument["value"]) for step in steps if step.function == "put"}
    revisions = {_get_revision(call) for call in calls if _may_write(call)}
    for result in (step.result for step in steps if step.result):
        # A range returns entries, and a watch returns events. Any other result is itself the entry.
        for entry in result.get("entries") or result.get("events") or [result]:
            value, version = entry.get("value"), entry.get("version")
            if version and version not in revisions and value is not None and str(value) not in values:
                return f"no request wrote the value of revision {version:,}"
    return None


def _find_lone_client(calls: Sequence[Call]) -> str | None:
    """Recognise a single client that saw more revisions than it made.

    A client takes a new id after an error, so only a change of id after a response shows a second client.
    """
    if any(
        call.process != following.process and call.request.result is not None
        for call, following in pairwise(calls)
    ):
        return None
    newest = max(map(_get_revision, calls))
    if newest <= 1 + sum(map(_may_write, calls)):  # an empty etcd is at revision 1
        return None
    return f"the only client made too few writes to reach revision {newest:,}"


def _may_write(call: Call) -> bool:
    return any(step.function in _WRITES for step in call.list_steps())


def _get_revision(call: Call) -> int:
    return int((call.request.result or {}).get("revision", 0))
