"""The usual names of the commands and columns in the log of a key-value store."""

from __future__ import annotations

import re
from collections import defaultdict
from typing import Any, Final

from dscheck.histories.formats.columns.fields import Field
from dscheck.histories.formats.columns.mapping import STORE_ROLES, list_words
from dscheck.histories.formats.columns.status.meanings import split_words
from dscheck.histories.formats.columns.table import Table

COMMANDS: Final = {
    "get": "get read r load lookup find getobject",
    "head": "head exists headobject",
    "put": "put set write w store putobject setnx putifabsent setex psetex",
    "cas": "cas compareandset compareandswap",
    "delete": "delete del remove deleteobject",
    "list": "list range listobjects listobjectsv2",
    "expire": "expire pexpire",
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
    "version mod_revision create_revision writes revision previous count keys more change"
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
    return dict(candidates)


def _guess_role(header: str) -> str:
    """Return the role of a header such as `response.etag`; "" for others, such as `app.version`."""
    parents, _, name = header.rpartition(".")
    role = "ttl" if _TTL.fullmatch(simplify(name)) else _ROLES.get(simplify(name), "")
    allowed = _WRAPPERS | (_REPLIES if role in REPLY_ROLES else _REQUESTS)
    return role if allowed.issuperset(list_words(parents)) else ""
