"""The usual names of the commands and columns in the log of a key-value store."""

from __future__ import annotations

import re
from collections import defaultdict
from dataclasses import replace
from typing import Any, Final

import numpy as np

from dscheck.histories.formats.columns.fields import Field
from dscheck.histories.formats.columns.functions import returns_value
from dscheck.histories.formats.columns.mapping import STORE_ROLES, assign_roles, list_words
from dscheck.histories.formats.columns.status.meanings import split_words
from dscheck.histories.formats.columns.table import Table
from dscheck.histories.sources.column import Mask

COMMANDS: Final = {
    "get": "get read r load lookup find getobject",
    "head": "head exists headobject",
    "put": "put set write w store putobject setnx putifabsent setex psetex",
    "cas": "cas compareandset compareandswap",
    "delete": "delete del remove deleteobject",
    "list": "list range listobjects listobjectsv2",
    "expire": "expire redisexpire pexpire touch persist",
    "grant": "grant leasegrant",
    "renew": "renew keepalive leasekeepalive",
    "revoke": "revoke leaserevoke",
    "watch": "watch watchevent",
}
FUNCTIONS: Final = {name: function for function, names in COMMANDS.items() for name in names.split()}
"""The function of each command."""
TTL_UNITS: Final = {
    **dict.fromkeys(("s", "sec", "secs", "seconds", "ex"), "s"),
    **dict.fromkeys(("ms", "millis", "milliseconds", "px"), "ms"),
    "us": "us",
    "ns": "ns",
}
"""The unit that the last word of a header implies."""
REPLY_ROLES: Final = split_words(
    "version mod_revision create_revision writes revision succeeded previous count keys more change"
)

_ROLES: Final = {name: role for role, names in STORE_ROLES.items() for name in names.split()}
_TTL: Final = re.compile(rf"ex|px|(ttl|timetolive|expires?(in|after))({'|'.join(TTL_UNITS)})?")
_REQUESTS: Final = {"request", "req", "input", "args", "params", "options", "opts"}
_REPLIES: Final = {"response", "resp", "reply", "output", "result"}
_WRAPPERS: Final = {"header", "headers", "grpc", "attributes", "fields"}


def simplify(name: Any) -> str:
    """Drop case and punctuation."""
    return re.sub(r"[\W_]+", "", str(name).lower())


def find_candidates(table: Table) -> dict[str, list[Field]]:
    """Return the columns that the user has named for each role, or else those whose headers suggest it."""
    candidates = defaultdict(list)
    for role in (*STORE_ROLES, "ttl"):
        if table.named.get(role):
            candidates[role].append(table.fields[role])
    taken = table.roles.columns.keys() - ({"ttl", "event"} - table.named.keys())
    for index in table.roles.find_unused(taken):
        column = table.all_fields[index]
        role = _guess_role(column.header)
        if role and role not in table.named and column.filled.any():
            candidates[role].append(column)
    if "succeeded" in candidates and "succeeded" not in table.named:
        is_of_reads = (candidates["succeeded"][0].filled & table.calls.mark(returns_value)).any()
        if is_of_reads or len(candidates) == 1:  # then it is an outcome like any other
            del candidates["succeeded"]
    return dict(candidates)


def with_value_columns(table: Table) -> Table:
    """Take `body` as the value and `reply` as the result, if most reads then return what was written."""
    functions = table.calls.names.recode(lambda name: FUNCTIONS.get(simplify(name), ""))
    is_get, is_put = (functions.map(name.__eq__, np.bool_) for name in ("get", "put"))
    for index in table.roles.find_unused(table.roles.columns):
        column = table.all_fields[index]
        role = {"body": "value", "reply": "result"}.get(simplify(column.header))
        if role is None or table.has(role) or role in table.named:
            continue
        written = set(map(str, (table.argument_field or column).cells.take(is_put).distinct))
        found = column.cells.take(is_get & column.filled).recode(str).map(written.__contains__, np.bool_)
        if 2 * found.sum() > len(found) or (role == "value" and _has_only_uploads(table, column, is_get)):
            explicit = {**table.roles.explicit, role: column.header}
            table = replace(table, roles=assign_roles(table.roles.headers, explicit))
    return table


def _has_only_uploads(table: Table, column: Field, is_get: Mask) -> bool:
    """Return whether exactly the calls of PutObject fill the column, and no read finds an object."""
    is_upload = table.calls.names.map(lambda name: simplify(name) == "putobject", np.bool_)
    if not table.has("outcome") or not is_upload.any() or (column.filled != is_upload).any():
        return False
    return set(table.fields["outcome"].words.take(is_get).distinct) <= {"404"}


def _guess_role(header: str) -> str:
    """Return the role of a header such as `response.etag`; "" for others, such as `app.version`."""
    parents, _, name = header.rpartition(".")
    role = "ttl" if _TTL.fullmatch(simplify(name)) else _ROLES.get(simplify(name), "")
    allowed = _WRAPPERS | (_REPLIES if role in REPLY_ROLES else _REQUESTS)
    return role if allowed.issuperset(list_words(parents)) else ""
