"""Find the columns of a key-value store's log that may hold versions, conditions or expiry, by their headers.

>>> [_guess_role(header) for header in ("If-Match", "response.etag", "ttl_ms", "app.version")]
['if_match', 'version', 'ttl', '']

These are only candidates. Other modules decide by the cells whether a column really has the role.
"""

import re
from collections import defaultdict
from dataclasses import replace
from typing import Final

import numpy as np

from dscheck.common.lexicon.commands import STORE_FUNCTIONS
from dscheck.common.lexicon.roles import (
    NEUTRAL_GROUPS,
    REPLY_GROUPS,
    REQUEST_GROUPS,
    STORE_ROLE_BY_HEADER,
    STORE_ROLES,
    TTL_HEADER,
)
from dscheck.common.lexicon.words import normalise_name, split_name
from dscheck.histories.column_roles import assign_roles
from dscheck.histories.formats.columns.functions import returns_value
from dscheck.histories.formats.columns.table import Table
from dscheck.histories.sources.column import Mask
from dscheck.histories.tables.fields import Field

REPLY_ROLES: Final = {
    "version",
    "mod_revision",
    "create_revision",
    "writes",
    "revision",
    "succeeded",
    "previous",
    "count",
    "keys",
    "more",
    "change",
}
"""The roles that belong to the store's reply. All others belong to the request."""

_TTL: Final = re.compile(TTL_HEADER)


def find_candidates(table: Table) -> dict[str, list[Field]]:
    """Return the columns that the user has named for each role, or else those whose headers suggest it."""
    candidates = defaultdict(list)
    for role in (*STORE_ROLES, "ttl"):
        if table.named.get(role):
            candidates[role].append(table.fields[role])
    # A column that has a role is taken. The exceptions are `ttl` and `event`, if the general reader has only
    # guessed them. For example, it takes `type` for the event (call or return), but in a store's log that may
    # be the kind of change that a watch reports.
    taken = table.roles.columns.keys() - ({"ttl", "event"} - table.named.keys())
    for index in table.roles.find_unused(taken):
        column = table.all_fields[index]
        role = _guess_role(column.header)
        if role and role not in table.named and column.filled.any():
            candidates[role].append(column)
    # The role `succeeded` says whether the condition of a write was true. A column of that name may instead
    # be the ordinary outcome of each call. That is assumed if reads fill it too, since they have no
    # condition, or if there is no other candidate that could hold a condition.
    if "succeeded" in candidates and "succeeded" not in table.named:
        is_of_reads = (candidates["succeeded"][0].filled & table.calls.mark(returns_value)).any()
        if is_of_reads or len(candidates) == 1:
            del candidates["succeeded"]
    return dict(candidates)


def with_value_columns(table: Table) -> Table:
    """Give an unused column `body` the role `value`, and `reply` the role `result`, if their cells fit.

    These headers alone prove little: a body may also be an error page. So more than half of the gets that
    fill the column must have a cell there that some put wrote. What the puts wrote is in the column of
    arguments or, if there is none yet, in this same column, since `value` holds both arguments and results.
    """
    functions = table.calls.names.recode(lambda name: STORE_FUNCTIONS.get(normalise_name(name), ""))
    is_get, is_put = (functions.map(name.__eq__, np.bool_) for name in ("get", "put"))
    for index in table.roles.find_unused(table.roles.columns):
        column = table.all_fields[index]
        role = {"body": "value", "reply": "result"}.get(normalise_name(column.header))
        if role is None or table.has(role) or role in table.named:
            continue
        written = set(map(str, (table.argument_field or column).cells.take(is_put).distinct))
        was_written = (
            column.cells.take(is_get & column.filled).recode(str).map(written.__contains__, np.bool_)
        )
        if 2 * was_written.sum() > len(was_written) or (
            role == "value" and _has_only_uploads(table, column, is_get)
        ):
            explicit = {**table.roles.explicit, role: column.header}
            table = replace(table, roles=assign_roles(table.roles.headers, explicit))
    return table


def _has_only_uploads(table: Table, column: Field, is_get: Mask) -> bool:
    """Return whether exactly the calls of S3's PutObject fill the column, and no read finds an object.

    In such a log, no get has a body that could be compared with the puts, but the column is still the value.
    """
    is_upload = table.calls.names.map(lambda name: normalise_name(name) == "putobject", np.bool_)
    if not table.has("outcome") or not is_upload.any() or (column.filled != is_upload).any():
        return False
    return set(table.fields["outcome"].words.take(is_get).distinct) <= {"404"}


def _guess_role(header: str) -> str:
    """Return the role of a header such as `response.etag`; "" for others, such as `app.version`."""
    # The parents of a nested field must fit its role. A role of the reply may be under `response`, one of the
    # request under `request`, and either under a neutral word such as `headers`.
    parents, _, name = header.rpartition(".")
    name = normalise_name(name)
    role = "ttl" if _TTL.fullmatch(name) else STORE_ROLE_BY_HEADER.get(name, "")
    allowed = NEUTRAL_GROUPS | (REPLY_GROUPS if role in REPLY_ROLES else REQUEST_GROUPS)
    return role if allowed.issuperset(split_name(parents)) else ""
