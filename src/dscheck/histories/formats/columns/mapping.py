"""Which column of a table plays which role."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass
from difflib import get_close_matches
from typing import Final

from dscheck.histories.errors import HistoryError, WrongOption

ROLES: Final[dict[str, tuple[str, ...]]] = {
    "process": (
        "process",
        "client",
        "clientid",
        "thread",
        "threadid",
        "session",
        "sessionid",
        "worker",
        "sid",
        "user",
        "userid",
    ),
    "function": ("function", "f", "op", "operation", "operationname", "method", "command", "cmd", "call"),
    "key": ("key", "k", "object", "register", "variable"),
    "argument": ("argument", "arg", "args", "input", "request", "parameter"),
    "result": ("result", "output", "returnvalue", "retval", "response", "ret"),
    "value": ("value", "v", "val"),
    "outcome": ("outcome", "status", "statuscode", "httpstatus", "ok", "success"),
    "error": ("error", "err", "exception", "errortype", "errormessage", "errorcode", "errmsg"),
    "event": ("type", "event", "phase"),
    "time": ("time", "timestamp", "ts", "at"),
    "invoked": (
        "invoked",
        "invoke",
        "invoketime",
        "start",
        "starttime",
        "started",
        "begin",
        "begintime",
        "calltime",
    ),
    "returned": (
        "returned",
        "return",
        "returntime",
        "end",
        "endtime",
        "ended",
        "finish",
        "finished",
        "completed",
    ),
    "duration": ("duration", "dur", "latency", "elapsed", "took"),
    "call": (
        "id",
        "callid",
        "requestid",
        "reqid",
        "operationid",
        "opid",
        "correlationid",
        "spanid",
    ),
    "transaction": ("transaction", "transactionid", "txn", "txnid", "tid"),
    "micro": ("micro", "ops", "operations", "microoperations"),
    "begin_stamp": ("beginstamp", "sts", "startts", "begints"),
    "commit_stamp": ("commitstamp", "cts", "committs"),
}
"""What a column can say, and the headers that say so untold; case and punctuation do not count."""

_OURS: Final = {"call": "invoked", "return": "returned"}
"""What dscheck's own lines call times.  Where a table has both, `call` is no function."""
_ENOUGH: Final = (
    {"function", "process"},
    {"function", "invoked"},
    {"function", "call", "time"},
    {"function", "transaction", "key"},
    {"micro", "process"},
)
_OF_REQUESTS: Final = {
    **{name: role for role in ("function", "key", "process") for name in ROLES[role]},
    **{name: "argument" for role in ("argument", "value") for name in ROLES[role]},
    "type": "function",
    "kind": "function",
    "id": "call",
    **{name: "invoked" for role in ("time", "invoked") for name in ROLES[role]},
}
"""What a name means in a part that says what was asked, as in `request.key`."""
_OF_RESPONSES: Final = {
    **{name: "result" for role in ("result", "value") for name in ROLES[role]},
    **dict.fromkeys(ROLES["outcome"], "outcome"),
    **{name: "returned" for role in ("time", "returned") for name in ROLES[role]},
}
"""The same of what was told, as in `response.value`."""
_TELLING: Final = ("function", "key", "argument", "result", "value")
"""Roles without which a verdict means less."""
_NEAR: Final = 0.8
"""How alike a misspelt name is: one letter of five is wrong, or two have changed places."""
_VAGUE: Final = {"id", "type", "event", "phase"}
"""What means nothing in other parts: `user.id` is no call, and `error.type` no event."""
_UNIT: Final = re.compile(r"(?:[_ ([](ns|us|ms|s)[)\]]?|(?-i:(?<=[a-z])(Ns|Us|Ms)))$", re.IGNORECASE)
"""As in `start_ms`, `end [us]`, `startMs`."""
_TIMES: Final[tuple[str, ...]] = ("time", "invoked", "returned", "duration")


@dataclass(frozen=True, slots=True)
class Roles:
    """The column of each role that has one, and the unit of each time that its header names."""

    headers: Sequence[str]
    columns: dict[str, int]
    units: dict[str, str]
    rivals: dict[str, list[int]]
    """Of roles that were not told: all the columns whose headers say so, where there are several."""
    told: Mapping[str, str]
    """The headers that somebody named."""

    def check(self, used: Iterable[str]) -> None:
        """Raises HistoryError where several columns claim a role that is used."""
        for role in used:
            if role in self.rivals:
                first, *_ = several = [self.headers[at].strip() for at in self.rivals[role]]
                same = len(set(several)) < len(several)
                fix = "rename one of them" if same else f"say which it is: {{columns={role}={first}}}"
                names = " and ".join(map(repr, several))
                raise HistoryError(f"{names} may both be the {role}", fix=fix)

    def header(self, role: str) -> str:
        """The name of the column that plays a role."""
        return self.headers[self.columns[role]].strip()

    def check_spelling(self) -> None:
        """Raises HistoryError for a column whose header is nearly that of a role that no column has.

        Without it, nothing that was read there could be wrong.  A header that means something else, or
        that only contains the name of a role, is no misspelling.
        """
        known = {name for names in ROLES.values() for name in names}
        missing = [role for role in _TELLING if role not in self.columns and role not in self.told]
        for at, word in enumerate(map(_word, self.headers)):
            if at in self.columns.values() or word in known:
                continue
            for role in missing:
                names = [name for name in ROLES[role] if abs(len(name) - len(word)) < 2]
                if near := get_close_matches(word, names, 1, _NEAR):
                    header = self.headers[at].strip()
                    what = f"a column {header!r}, and none is the {role}"
                    fix = f"if it is, rename it to {near[0]}, or say so: {{columns={role}={header}}}"
                    raise HistoryError(what, fix=f"{fix}; if no column is, {{columns={role}=}}")

    def listed(self) -> str:
        """All columns, for messages."""
        return ", ".join(header.strip() for header in self.headers)[:200]

    def described(self, used: Collection[str]) -> str:
        """`client as process, op as function`."""
        taken = sorted((at, role) for role, at in self.columns.items() if role in used)
        return ", ".join(f"{self.headers[at].strip()} as {role}" for at, role in taken)

    def unused(self, used: Collection[str]) -> list[str]:
        """The headers of the columns that play none of these roles."""
        return [self.headers[at].strip() for at in self.free(used)]

    def free(self, used: Collection[str]) -> list[int]:
        """The columns that play none of these roles."""
        taken = {at for role, at in self.columns.items() if role in used}
        taken.update(self.rivals.get("error", ()))
        return [at for at in range(len(self.headers)) if at not in taken]


def parse(columns: str | Mapping[str, str] | None) -> dict[str, str]:
    """`process=client,function=op` as a dictionary; after `key=`, no column is the key.

    Raises HistoryError for what is none.
    """
    if columns is None:
        return {}
    if isinstance(columns, Mapping):
        pairs = [(role, name) for role, name in columns.items()]
    else:
        pairs = []
        for part in filter(None, (part.strip() for part in columns.split(","))):
            role, equals, name = part.partition("=")
            if not equals:
                raise WrongOption(
                    f"{part!r} names no column", fix="write role=column, such as process=client"
                )
            pairs.append((role.strip(), name.strip()))
    for role, name in pairs:
        if role not in ROLES:
            raise WrongOption(f"no column can be a {role!r}", fix=f"the roles are {', '.join(ROLES)}")
        if name != dict(pairs)[role]:
            raise WrongOption(f"{name!r} and {dict(pairs)[role]!r} cannot both be the {role}", fix="name one")
    return dict(pairs)


def assign(headers: Sequence[str], wanted: Mapping[str, str]) -> Roles:
    """Who plays what: as wanted, then by the headers.  Raises HistoryError for missing columns."""
    columns: dict[str, int] = {}
    for role, name in wanted.items():
        if not name:
            continue
        places = [at for at, header in enumerate(headers) if header.strip() == name]
        if len(places) != 1:
            what = f"there is no column {name!r}" if not places else f"two columns are called {name!r}"
            raise WrongOption(what, fix=f"the columns are {', '.join(headers)[:200]}")
        columns[role] = places[0]
    meanings = {name: role for role, names in ROLES.items() for name in names}
    if _OURS.keys() <= set(map(_word, headers)):
        meanings |= _OURS
    free = [(_role(name, meanings), at) for at, name in enumerate(headers) if at not in columns.values()]
    found = {role: [at for of, at in free if of == role] for role in ROLES if role not in wanted}
    columns |= {role: places[0] for role, places in found.items() if places}
    rivals = {role: places for role, places in found.items() if len(places) > 1}
    happened = [at for of, at in free if of == "event"]
    if "function" not in columns and happened:
        columns["function"] = happened[0]
        if len(happened) > 1:
            rivals["function"] = happened
        if "event" not in wanted:
            del columns["event"]
            rivals.pop("event", None)
    units: dict[str, str] = {
        role: unit[unit.lastindex or 0].lower()
        for role in _TIMES
        if role in columns and (unit := _UNIT.search(headers[columns[role]].strip()))
    }
    return Roles(headers, columns, units, rivals, wanted)


def is_history(headers: Sequence[str], wanted: Mapping[str, str]) -> bool:
    """Whether a table with these columns says what was asked, and by whom or when."""
    has_all = set(wanted.values()) <= {*headers, ""}
    known = assign(headers, wanted).columns.keys() if has_all else set[str]()
    return any(enough <= known for enough in _ENOUGH)


def words_in(header: str) -> set[str]:
    """Split a header into lower-case words: `httpStatus` and `http_status` give the same."""
    return {word.lower() for word in re.findall("[A-Z]?[a-z]+|[A-Z]+(?![a-z])", header)}


def _word(header: str) -> str:
    """A header without its unit, case and punctuation."""
    return re.sub(r"[\W_]+", "", _UNIT.sub("", header.strip()).lower())


def _role(header: str, meanings: Mapping[str, str]) -> str | None:
    """What a column says by its header: as a whole, or by its last parts, as in `request.key`."""
    parts = [_word(part) for part in header.split(".")]
    ends = ["".join(parts[at:]) for at in range(len(parts))]
    if ends[0] in ("request", "response") and _UNIT.search(header.strip()):
        return None  # `response_ms` is a latency, not a result
    if ends[0] in meanings:
        return meanings[ends[0]]
    for part in parts[:-1]:
        if part in ROLES["argument"] or part in ROLES["result"]:
            meanings = _OF_REQUESTS if part in ROLES["argument"] else _OF_RESPONSES
            break
    else:
        ends = [end for end in ends if end not in _VAGUE]
    return next((meanings[end] for end in ends if end in meanings), None)


__all__ = ["ROLES", "Roles", "assign", "is_history", "parse", "words_in"]
