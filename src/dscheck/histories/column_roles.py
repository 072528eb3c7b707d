"""Assign roles (process, function, key, ...) to the columns of a table, by their headers.

`assign_roles` starts from the user's option `columns`, and recognises the other headers by the lists in
`lexicon/roles.py`:

>>> roles = assign_roles(["who", "Op", "request.key", "start_ms", "host"], parse_mapping("process=who"))
>>> roles.columns, roles.units
({'process': 0, 'function': 1, 'key': 2, 'invoked': 3}, {'invoked': 'ms'})

No cell is examined here; `inference/` adds the roles that depend on cells. A parameter `used` has the roles
that the reader of the table needed.
"""

import re
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Final

from dscheck.common.lexicon.roles import ROLE_HEADERS, STORE_ROLES
from dscheck.common.lexicon.words import normalise_name
from dscheck.histories.errors import HistoryError, WrongOption
from dscheck.histories.questions import OpenQuestions

ROLES: Final[dict[str, tuple[str, ...]]] = {
    **ROLE_HEADERS,
    "final": (),
    "echoed": (),
    **dict.fromkeys(STORE_ROLES, ()),
}
"""Each role, with the headers that imply it. Case and punctuation are ignored.

These are not obvious from their names:

    value                       the argument of a write and the result of a read, in one column
    invoked, returned           the times at which an operation began and ended
    time                        the time of an event, or a time not yet known to be the start or the end
    event                       whether the row is a call or a return
    call                        an id that pairs a call with its return, or that retries share
    transaction                 an id that the micro-operations of a transaction share
    micro                       all micro-operations of a transaction, in one cell
    begin_stamp, commit_stamp   the database's own timestamps of a transaction
    ttl                         the time to live of a written value
    final                       whether it is a final read
    echoed                      whether a result was cleared because it only repeated the argument
    STORE_ROLES                 the versions, conditions and so on in the log of a store such as etcd

No header implies the last three here.
"""

_DUPLICATES_FIX: Final = "in a mapping, all but the last are called NAME#POSITION: use {mapping=}"
"""`--columns` cannot choose between equal headers. The fix refers to a Python mapping, which can."""
_TIME_SUFFIX: Final = re.compile("(at|time|timestamp)$")
"""As in `started_at`."""
_SUFFICIENT_ROLES: Final = (
    {"function", "process"},
    {"function", "invoked"},
    {"function", "call", "time"},
    {"function", "transaction", "key"},
    {"micro", "process"},
)
"""A table with all roles of one of these sets counts as a history."""
_REQUEST_ROLES: Final = {
    **{name: role for role in ("function", "key", "process") for name in ROLES[role]},
    **{name: "argument" for role in ("argument", "value") for name in ROLES[role]},
    "type": "function",
    "kind": "function",
    "id": "call",
    **{name: "invoked" for role in ("time", "invoked") for name in ROLES[role]},
}
_RESPONSE_ROLES: Final = {
    **{name: "result" for role in ("result", "value") for name in ROLES[role]},
    **dict.fromkeys(ROLES["outcome"], "outcome"),
    **{name: "returned" for role in ("time", "returned") for name in ROLES[role]},
}
_ESSENTIAL_ROLES: Final = ("function", "key", "argument", "result", "value")
"""The roles for which `check_spelling` looks, because without one of them the check may test nothing."""
_AMBIGUOUS_WHEN_NESTED: Final = {"id", *ROLES["event"]}
"""`user.id` is not a call id, and `error.type` is not an event."""
_UNIT_SUFFIX: Final = re.compile(r"(?:[_ ([](ns|us|ms|s)[)\]]?|(?-i:(?<=[a-z])(Ns|Us|Ms)))$", re.IGNORECASE)
"""As in `start_ms`, `end [us]`, `startMs`."""
_UNIT_OPTION: Final = re.compile(r"(.*):(ns|us|ms|s)")
"""As in `duration=took:ms`."""
_TIME_ROLES: Final[tuple[str, ...]] = ("time", "invoked", "returned", "duration", "ttl")


@dataclass(frozen=True, slots=True)
class Roles:
    headers: Sequence[str]
    columns: dict[str, int]
    units: dict[str, str]
    conflicts: dict[str, list[int]]
    """For each inferred role that several headers match, all of those columns."""
    explicit: Mapping[str, str]
    """The headers of the roles that were assigned explicitly."""

    def check(self, used: Iterable[str]) -> None:
        questions = []
        for role in used:
            if role in self.conflicts:
                first, *_ = headers = [self.headers[index].strip() for index in self.conflicts[role]]
                has_duplicates = len(set(headers)) < len(headers)
                fix = _DUPLICATES_FIX if has_duplicates else f"choose one: {{columns={role}={first}}}"
                names = " and ".join(map(repr, headers))
                questions.append(HistoryError(f"{names} may both be the {role}", fix=fix))
        if questions:
            raise OpenQuestions(questions)

    def header(self, role: str) -> str:
        return self.headers[self.columns[role]].strip()

    def check_spelling(self) -> None:
        """Raise HistoryError if an unused header looks like a misspelling of an unassigned role.

        If `reslut` were ignored, no read would have a result, and the check could pass without testing
        anything. If other columns already hold the arguments and the results, no role for values is missing.
        Only the slips of `_is_typo` count, so `registry` is not taken for `register`, a header of the key.
        """
        valid_headers = {name for names in ROLES.values() for name in names}
        missing = {*_ESSENTIAL_ROLES} - self.columns.keys() - self.explicit.keys()
        if (
            "value" in self.columns
            or "micro" in self.columns
            or {"argument", "result"} <= self.columns.keys()
        ):
            missing -= {"argument", "result", "value"}
        questions = []
        for index, word in enumerate(map(_normalise_header, self.headers)):
            if index in self.columns.values() or word in valid_headers:
                continue
            for role in sorted(missing, key=_ESSENTIAL_ROLES.index):
                if any(_is_typo(word, name) for name in ROLES[role]):
                    header = self.headers[index].strip()
                    problem = f"no column is the {role}, but {header!r} looks like a misspelling of it"
                    fix = f"if it is, use {{columns={role}={header}}}; if not, use {{ignore={header}}}"
                    questions.append(HistoryError(problem, fix=fix))
        if questions:
            raise OpenQuestions(questions)

    def list_headers(self) -> str:
        return ", ".join(header.strip() for header in self.headers)[:200]

    def describe(self, used: Collection[str]) -> str:
        """Format the used roles, as in `client as process, op as function`."""
        assigned = sorted((index, role) for role, index in self.columns.items() if role in used)
        return ", ".join(f"{self.headers[index].strip()} as {role}" for index, role in assigned)

    def unused(self, used: Collection[str]) -> list[str]:
        return [self.headers[index].strip() for index in self.find_unused(used)]

    def find_unused(self, used: Collection[str]) -> list[int]:
        assigned = {index for role, index in self.columns.items() if role in used}
        # several columns of errors are no conflict: all of them are used
        assigned.update(self.conflicts.get("error", ()))
        return [index for index in range(len(self.headers)) if index not in assigned]


def parse_mapping(columns: str | Mapping[str, str] | None) -> dict[str, str]:
    """Parse `process=client,function=op` into a dict. `key=` declares that no column is the key.

    Raises WrongOption for bad syntax, an unknown role, or two columns for one role.
    """
    if columns is None:
        return {}
    if isinstance(columns, Mapping):
        pairs = list(columns.items())
    else:
        pairs = []
        for part in filter(None, (part.strip() for part in columns.split(","))):
            role, equals, name = part.partition("=")
            if not equals:
                raise WrongOption(
                    f"{part!r} is not a column mapping", fix="write role=column, such as process=client"
                )
            pairs.append((role.strip(), name.strip()))
    for role, name in pairs:
        if role not in ROLES:
            raise WrongOption(f"unknown role {role!r}", fix=f"the roles are {', '.join(ROLES)}")
        if name != dict(pairs)[role]:
            raise WrongOption(
                f"{name!r} and {dict(pairs)[role]!r} cannot both be the {role}", fix="choose one"
            )
    return dict(pairs)


def assign_roles(headers: Sequence[str], mapping: Mapping[str, str]) -> Roles:
    """Assign roles: first from `mapping`, then by header.

    If several headers suggest one role, the first gets it, and all are listed in `Roles.conflicts`. Raises
    WrongOption if a mapped column is missing.
    """
    names = strip_units(mapping, headers)
    columns = {role: _find_column(name, headers) for role, name in names.items() if name}
    meanings = {name: role for role, synonyms in ROLES.items() for name in synonyms}
    if _is_call_a_time(headers, columns, meanings):
        meanings["call"] = "invoked"
    unmapped = [
        (_infer_role(name, meanings), index)
        for index, name in enumerate(headers)
        if index not in columns.values()
    ]
    candidates = {
        role: [index for guess, index in unmapped if guess == role] for role in ROLES if role not in mapping
    }
    candidates |= _find_suffixed_times(headers, columns, candidates, unmapped)
    columns |= {role: indices[0] for role, indices in candidates.items() if indices}
    conflicts = {role: indices for role, indices in candidates.items() if len(indices) > 1}
    event_columns = [index for guess, index in unmapped if guess == "event"]
    # A header such as `type` normally marks calls and returns. But every history needs a function, so if no
    # other column has that role, this column gets it instead.
    if "function" not in columns and event_columns:
        columns["function"] = event_columns[0]
        if len(event_columns) > 1:
            conflicts["function"] = event_columns
        if "event" not in mapping:
            del columns["event"]
            conflicts.pop("event", None)
    # a unit in the option, as in `took:ms`, overrides one in the header
    units: dict[str, str] = {
        role: (unit[1] or unit[2]).lower()
        for role in _TIME_ROLES
        if role in columns and (unit := _UNIT_SUFFIX.search(headers[columns[role]].strip()))
    }
    units |= {role: mapping[role].rpartition(":")[2] for role in mapping if names[role] != mapping[role]}
    return Roles(headers, columns, units, conflicts, mapping)


def _is_call_a_time(headers: Sequence[str], mapped: Collection[str], meanings: Mapping[str, str]) -> bool:
    """Whether `call` is the start, as in dscheck's and Porcupine's formats, and not the function.

    It is beside `return`, and if the other columns have a function and an end, but no other time.
    """
    names = set(map(_normalise_header, headers))
    if "call" not in names or "return" in names:
        return "call" in names
    others = (header for header in headers if _normalise_header(header) != "call")
    roles = {*mapped, *(_infer_role(header, meanings) for header in others)}
    roles |= {meanings.get(_TIME_SUFFIX.sub("", name)) for name in names} & {"invoked", "returned"}
    has_function = not roles.isdisjoint(("function", "event", "micro"))
    return has_function and roles & {"time", "invoked", "returned", "duration"} == {"returned"}


def _find_column(name: str, headers: Sequence[str]) -> int:
    indices = [index for index, header in enumerate(headers) if header.strip() == name]
    if len(indices) != 1:
        problem = f"there is no column {name!r}" if not indices else f"two columns are called {name!r}"
        raise WrongOption(problem, fix=f"the columns are {', '.join(headers)[:200]}")
    return indices[0]


def strip_units(mapping: Mapping[str, str], headers: Sequence[str]) -> dict[str, str]:
    """Return the header for each role: `took` for `took:ms`, unless a column is really called `took:ms`."""
    present = {header.strip() for header in headers}
    names = dict(mapping)
    for role, name in mapping.items():
        if role in _TIME_ROLES and name not in present and (match := _UNIT_OPTION.fullmatch(name)):
            names[role] = match[1]
    return names


def _find_suffixed_times(
    headers: Sequence[str],
    mapped: Collection[str],
    candidates: Mapping[str, list[int]],
    unmapped: Sequence[tuple[str | None, int]],
) -> dict[str, list[int]]:
    """Return the columns such as `started_at` that may fill a missing role invoked or returned.

    They count only if the table then has two of invoked, returned and duration, which give an interval.

    Args:
        mapped: the roles to which the user has assigned a column.
        candidates: for each role that the user has not mentioned, the columns whose headers imply it.
        unmapped: the inferred role, or None, and the index of each column that the user has not assigned.
    """
    stems = {
        index: _TIME_SUFFIX.sub("", _normalise_header(headers[index]))
        for role, index in unmapped
        if role is None
    }
    suffixed = {
        role: [index for index, stem in stems.items() if stem in ROLES[role]]
        for role in ("invoked", "returned")
        if candidates.get(role) == []
    }
    roles = ("invoked", "returned", "duration")
    count = sum(bool(role in mapped or candidates.get(role) or suffixed.get(role)) for role in roles)
    return suffixed if count > 1 else {}


def is_history(headers: Sequence[str], mapping: Mapping[str, str]) -> bool:
    # If a mapped column is missing, `assign_roles` would raise. An empty name maps no column.
    has_all = set(strip_units(mapping, headers).values()) <= {*headers, ""}
    roles = assign_roles(headers, mapping).columns.keys() if has_all else set[str]()
    return any(required <= roles for required in _SUFFICIENT_ROLES)


def _is_typo(word: str, name: str) -> bool:
    """Return whether a word is the name with one slip. Names of one or two letters have none.

    Two adjacent letters after the first may be swapped (`vlaue`), an inner letter dropped (`vlue`), or any
    letter doubled (`valuee`).
    """
    inner = range(1, len(name) - 1)
    return (
        any(word == name[:at] + name[at + 1] + name[at] + name[at + 2 :] for at in inner)
        or any(word == name[:at] + name[at + 1 :] for at in inner)
        or (bool(inner) and any(word == name[: at + 1] + name[at:] for at in range(len(name))))
    )


def _normalise_header(header: str) -> str:
    return normalise_name(_UNIT_SUFFIX.sub("", header.strip()))


def _infer_role(header: str, meanings: Mapping[str, str]) -> str | None:
    """Infer a role from the whole header, or from its last components, as in `request.key`.

    Under a parent such as `request` or `response`, a name has another role: `request.value` is the argument,
    and `response.value` the result. The longest suffix that is known counts: `meta.client.id` is looked up as
    `metaclientid`, and then as `clientid`, which is the process. `meanings` has the role of each known
    header.
    """
    parts = [_normalise_header(part) for part in header.split(".")]
    suffixes = ["".join(parts[start:]) for start in range(len(parts))]
    if suffixes[0] in ("request", "response") and _UNIT_SUFFIX.search(header.strip()):
        return None  # `response_ms` is a latency, not a result
    if suffixes[0] in meanings:
        return meanings[suffixes[0]]
    # The headers of an argument (`request`, `input`) also mark a request, and those of a result a response.
    for part in parts[:-1]:
        if part in ROLES["argument"] or part in ROLES["result"]:
            meanings = _REQUEST_ROLES if part in ROLES["argument"] else _RESPONSE_ROLES
            break
    else:
        suffixes = [suffix for suffix in suffixes if suffix not in _AMBIGUOUS_WHEN_NESTED]
    return next((meanings[suffix] for suffix in suffixes if suffix in meanings), None)
