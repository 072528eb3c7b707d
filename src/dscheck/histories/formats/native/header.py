"""Parse and validate the optional first line of the native format:

    {"dscheck": 1, "datatype": "queue", "hints": {"capacity": 3}}

`dscheck` is the version of the format. An unknown field is an error, unless it begins with `x-`. `hints`
holds further metadata, and may have any keys, except those that look like a misspelt hint.

A converted history must get the same verdict as its original. So its hints also store the original's account
and alternative readings:

* A reading that may explain a violation is [cause, remedy, keys, changes, name]: what is ambiguous, the
  option that settles it, the affected keys (null for all), how the reading differs, and what `--accept`
  takes. Without changes, anything may have happened on those keys.
* A change is [field, value, lines]. So `["result", null, [4, 9]]` means that the operations on lines 4 and 9
  returned nil. A number as the field is the index of a micro-operation whose key changes.
* The doubts are stored with a list of changes for each reading that must pass to clear them.

In a decoded hint, JSON's lists have become tuples.
"""

import json
from collections.abc import Iterable
from difflib import get_close_matches
from pathlib import Path
from typing import Any, Final

from dscheck.common.account import Account
from dscheck.common.stored import HISTORY
from dscheck.histories.assertion_names import ASSERTION_DOUBTS, REACHED_ASSERTIONS
from dscheck.histories.encoding import parse_fraction
from dscheck.histories.errors import HistoryError
from dscheck.histories.formats.json_names import scan_fields
from dscheck.histories.formats.native.settling import SETTLING_HINT
from dscheck.histories.formats.native.writing import ALTERNATIVES_HINT, DOUBTS_HINT, VERSION
from dscheck.histories.history import (
    EXCERPT,
    EXCERPT_SIGN,
    FINDINGS,
    FROM_JEPSEN,
    FROM_LINCHECK,
    MISSING_PARTS,
    NO_PROCESSES,
    NODE_FAILURES,
    WHOLE_FINAL_READS,
)
from dscheck.histories.sources.files import read_chunks
from dscheck.histories.stored_readings import VALUE_FIELDS, Change, StoredAlternative, StoredDoubts
from dscheck.histories.vocabulary import current_vocabulary

_FIELDS: Final[dict[str, type]] = {
    "dscheck": int,
    "datatype": str,
    "initial": object,
    "order": str,
    "exact": bool,
    "ordered_in_time": bool,
    "truncated": bool,
    "incomplete": bool,
    "clock": str,
    "hints": dict,
}
"""The fields of a header, and the type of each. This module checks their types, but does not apply them.

`exact` turns off the reader's guesses about values. `truncated` allows an incomplete last line, and
`incomplete` says that the recorder could not write everything. `clock` identifies the source of the times.
"""
REMARKS_HINT: Final = "warnings"
"""Sentences about the input, which are read as assumptions. A stored key; do not rename."""
_HINTS: Final = (
    "datatype",
    "initial",
    "order",
    "capacity",
    "rate",
    "versions",
    "tolerance",
    "late",
    "total",
    "negative_balances",
    *MISSING_PARTS,
    "notes",
    "account",
    ALTERNATIVES_HINT,
    DOUBTS_HINT,
    SETTLING_HINT,
    "values_as_arguments",
    "permits",
    "whole_final_polls",
    "one_group",
    WHOLE_FINAL_READS,
    "promised_level",
    "one_node",
    "container",
    "items",
    "missing",
    "maelstrom",
    "looks_like",
    REMARKS_HINT,
    FROM_JEPSEN,
    FROM_LINCHECK,
    EXCERPT,
    EXCERPT_SIGN,
    NO_PROCESSES,
    NODE_FAILURES,
    FINDINGS,
    REACHED_ASSERTIONS,
    ASSERTION_DOUBTS,
)
"""The known keys of `hints`. Those from `order` to `late` are options of data types."""
_MAX_HEADER_BYTES: Final = 1 << 24


def read_header(path: Path) -> dict[str, Any]:
    """Return the header's fields, or {} if there is no header. Raises HistoryError if it is invalid."""
    if not _has_header(path):
        return {}
    fields = _parse_first_line(path)
    if type(fields["dscheck"]) is int and fields["dscheck"] > VERSION:
        raise HistoryError(HISTORY.too_new(fields["dscheck"]), file=path, line=1)
    if fields["dscheck"] != VERSION or isinstance(fields["dscheck"], bool):
        problem = f"unknown format version {json.dumps(fields['dscheck'])}"
        raise HistoryError(problem, file=path, line=1, fix=f"dscheck reads version {VERSION}")
    for name, value in fields.items():
        if name not in _FIELDS and not name.startswith("x-") and name not in current_vocabulary().ignored:
            fix = _suggest(name, _FIELDS) or f"the fields are {', '.join(_FIELDS)}"
            raise HistoryError(f"unknown header field {name!r}", file=path, line=1, fix=fix)
        if not isinstance(value, _FIELDS.get(name, object)):
            raise HistoryError(
                f"the header field {name} cannot be {json.dumps(value):.40}", file=path, line=1
            )
    for name in list_unused_hints(fields):
        # `notes` changes no verdict, and resembles ordinary words.
        if suggestion := _suggest(name.lower(), (hint for hint in _HINTS if hint != "notes")):
            fix = f"{suggestion} If it is your own, begin its name with x-"
            raise HistoryError(f"unknown hint {name!r:.60}", file=path, line=1, fix=fix)
    for hint, shape in ((NODE_FAILURES, "[sentence, log]"), (FINDINGS, "[level, sentence]")):
        entries = fields.get("hints", {}).get(hint, [])
        if not isinstance(entries, list) or not all(map(_is_pair_of_strings, entries)):
            problem = f"the hint {hint} must be a list of {shape}"
            raise HistoryError(problem, file=path, line=1, fix="remove it from the hints")
    return fields


def _is_pair_of_strings(entry: Any) -> bool:
    return isinstance(entry, list) and list(map(type, entry)) == [str, str]


def parse_stored_account(fields: dict[str, Any], path: Path) -> Account:
    try:
        return Account.from_json(fields.get("hints", {}).get("account", {}))
    except ValueError as error:
        raise HistoryError(str(error), file=path, line=1, fix="remove it from the hints") from error


def parse_stored_alternatives(stored: Any, path: Path) -> list[StoredAlternative]:
    """Return the alternatives in this decoded hint. Raises HistoryError if it is malformed."""
    alternatives = []
    for entry in stored if isinstance(stored, tuple) else [stored]:
        match entry:
            case (str(cause), str(remedy), tuple() | None as keys, *rest) if _are_changes_and_name(rest):
                alternative = StoredAlternative(cause, remedy, keys, *rest)
                if alternative.changes is not None:
                    alternative = alternative._replace(changes=tuple(map(Change._make, alternative.changes)))
                alternatives.append(alternative)
            case _:
                problem = f"the hint {ALTERNATIVES_HINT} must be a list of [cause, remedy, keys, changes]"
                raise HistoryError(problem, file=path, line=1, fix="remove it from the hints")
    return alternatives


def parse_stored_doubts(stored: Any, path: Path) -> StoredDoubts | None:
    """Return the doubts, and the readings that clear them, in this decoded hint. Raises HistoryError."""
    match stored:
        case None:
            return None
        case (tuple(doubts), tuple(lists)) if all(map(_are_changes, lists)):
            return StoredDoubts(doubts, tuple(tuple(map(Change._make, changes)) for changes in lists))
    problem = f"the hint {DOUBTS_HINT} must be [doubts, lists of changes]"
    raise HistoryError(problem, file=path, line=1, fix="remove it from the hints")


def _are_changes_and_name(fields: list[Any]) -> bool:
    """These are the optional fields of a stored alternative."""
    match fields:
        case [changes] | [changes, str()]:
            return changes is None or _are_changes(changes)
    return not fields


def _are_changes(entries: Any) -> bool:
    return isinstance(entries, tuple) and all(map(_is_change, entries))


def _is_change(entry: Any) -> bool:
    match entry:
        case (field, _, tuple(lines)) if all(isinstance(line, int) for line in lines):
            is_step = isinstance(field, int) and 0 <= field < 2**31
            return is_step or field in ("outcome", *MISSING_PARTS, *VALUE_FIELDS)
    return False


def list_unused_hints(fields: dict[str, Any]) -> list[str]:
    return [name for name in fields.get("hints", {}) if name not in _HINTS and not name.startswith("x-")]


def _has_header(path: Path) -> bool:
    """Return whether the first object has the field `dscheck`, preceded only by other header fields."""
    for name in scan_fields(path):
        if name.text == "dscheck" or name.operation > 1:
            return name.operation == 1
        if name.text not in _FIELDS and not name.text.startswith("x-"):
            return False
    return False


def _parse_first_line(path: Path) -> dict[str, Any]:
    start = b""
    for chunk in read_chunks(path):
        start = (start + chunk).lstrip()
        if b"\n" in start:
            break
        if len(start) > _MAX_HEADER_BYTES:
            problem = f"the header is longer than {_MAX_HEADER_BYTES >> 20} MB"
            raise HistoryError(
                problem, file=path, line=1, fix="keep only metadata about the whole file in it"
            )
    try:
        fields: dict[str, Any] = json.loads(start.partition(b"\n")[0], parse_float=parse_fraction)
    except (ValueError, RecursionError) as error:
        raise HistoryError(f"invalid header: {error}", file=path, line=1) from error
    return fields


def _suggest(name: Any, choices: Iterable[str]) -> str | None:
    similar = get_close_matches(str(name), list(choices), n=1, cutoff=0.7)
    return f"did you mean {similar[0]}?" if similar else None
