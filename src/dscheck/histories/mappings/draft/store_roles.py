"""The roles that a field can have in the log of a key-value store, and the code that a draft has for each.

For a field with the role "version", a draft gets the statement `result["version"] = parse_tag(cell)`.
"""

from collections.abc import Iterable
from typing import Final, NamedTuple

from dscheck.common.lexicon.headers import MEASURE_WORDS
from dscheck.common.lexicon.roles import STORE_ROLE_BY_HEADER
from dscheck.common.lexicon.words import normalise_name
from dscheck.histories.mappings.draft.sample import Field


class _StoreRole(NamedTuple):
    meaning: str
    """What the field is, in the words of the draft's question about it."""
    functions: tuple[str, ...]
    """The functions that can have the field."""
    code: str
    """The statement that uses a `cell` which is not empty. The draft defines the names in it."""


WRITES: Final = ("put", "delete")
READS: Final = ("get", "head")
_LEASES: Final = ("grant", "renew", "revoke")
ALL_FUNCTIONS: Final = (*READS, *WRITES, "list", "expire", *_LEASES)
ROLE_USES: Final = {
    "if_absent": _StoreRole('the flag "only if absent"', WRITES, 'argument["if_absent"] = is_true(cell)'),
    "if_present": _StoreRole('the flag "only if present"', WRITES, 'argument["if_present"] = is_true(cell)'),
    "if_none_match": _StoreRole(
        'the condition "only if absent"', ("put",), 'argument["if_absent"] = cell == "*"'
    ),
    "if_value": _StoreRole(
        "the value that a write expects", WRITES, 'argument["if_value"] = parse_value(cell)'
    ),
    "if_match": _StoreRole(
        "the version that a write expects",
        WRITES,
        'argument |= {"if_present": True} if cell == "*" else {"if_version": parse_tag(cell)}',
    ),
    "ttl": _StoreRole(
        "the time to live", ("put", "expire", "grant", "renew"), 'argument["ttl"] = float(cell) * TTL_SECONDS'
    ),
    "lease": _StoreRole("the id of a lease", ("put", *_LEASES), 'argument["lease"] = parse_value(cell)'),
    "prefix": _StoreRole("the prefix of the keys", ("list", "delete"), 'argument["prefix"] = cell'),
    "limit": _StoreRole("the most keys that are listed", ("list",), 'argument["limit"] = int(cell)'),
    "succeeded": _StoreRole(
        "true exactly if a write was not refused",
        (*WRITES, "expire", *_LEASES),
        'result["succeeded"] = is_true(cell)',
    ),
    "version": _StoreRole(
        "the version of the entry after the call", (*READS, "put"), 'result["version"] = parse_tag(cell)'
    ),
    "revision": _StoreRole(
        "the store's revision after the call", ALL_FUNCTIONS, 'result["revision"] = int(cell)'
    ),
    "create_revision": _StoreRole(
        "the revision that created the entry", READS, 'result["created"] = int(cell)'
    ),
    "writes": _StoreRole("the number of writes to the entry", READS, 'result["writes"] = int(cell)'),
    "previous": _StoreRole("the value before a write", WRITES, 'result["previous"] = parse_value(cell)'),
    "count": _StoreRole("the number of deleted keys", ("delete",), 'result["count"] = int(cell)'),
    "keys": _StoreRole("the list of the keys that exist", ("list",), 'result["entries"] = parse_value(cell)'),
    "more": _StoreRole("true if a listing is incomplete", ("list",), 'result["more"] = is_true(cell)'),
}
VERSION_ROLES: Final = ("version", "mod_revision", "revision")
"""`mod_revision` is etcd's name for the version of an entry. `stores` gives it the role "version"."""
_MOSTLY: Final = 0.75
"""The share of the cells that must confirm a role. It allows for concurrency and for bugs."""


def is_version_name(field: Field) -> bool:
    return STORE_ROLE_BY_HEADER.get(simplify_name(field)) in VERSION_ROLES


def simplify_name(field: Field) -> str:
    """Return the last part of the field's name in normal form: `ifmatch` for `headers.If-Match`."""
    return normalise_name(str(field.path[-1]).rpartition(".")[2])


def is_minor(field: Field) -> bool:
    """Return whether the field is a group of other fields, or a measurement: no draft asks about those."""
    return field.is_group or bool(field.name_words & MEASURE_WORDS)


def strip_tag(tag: str) -> str:
    """Return a version without the quotes of an ETag, or the `.0` that pandas adds."""
    return tag.strip('"').removesuffix(".0")


def holds_mostly(tests: Iterable[bool]) -> bool:
    results = list(tests)
    return bool(results) and sum(results) >= _MOSTLY * len(results)
