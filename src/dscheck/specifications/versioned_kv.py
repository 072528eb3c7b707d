"""The key-value store with conditions, versions and ranges. docs/reference/versioned-kv.md defines it."""

from __future__ import annotations

from math import inf
from typing import Any, Final

from dscheck.common.errors import DscheckError
from dscheck.specifications.functions import ArgumentKind, Effect, Function, ResultKind
from dscheck.specifications.numbers import is_number
from dscheck.specifications.register import CAS
from dscheck.specifications.specification import Specification, format_literal

VERSIONS: Final = ("tags", "reusable", "revisions", "consecutive")


def _declare(effect: Effect, name: str, *synonyms: Any, result: ResultKind = ResultKind.FIELDS) -> Function:
    return Function(name, synonyms, argument=ArgumentKind.FIELDS, result=result, effect=effect)


class VersionedKeyValue(Specification):
    """A whole store, such as etcd or S3. Arguments and results are maps."""

    name = "versioned-kv"
    declarations = (
        _declare(Effect.READ, "get", "read", "r", "load", "lookup", "find", result=ResultKind.VALUE_OR_NIL),
        _declare(Effect.WRITE, "put", "set", "write", "w", "store"),
        _declare(Effect.WRITE, "cas", *CAS.synonyms),
        _declare(Effect.REMOVE, "delete", "del", "remove"),
        _declare(Effect.READ, "range", "list", "scan", result=ResultKind.VALUE),
        _declare(Effect.UPDATE, "txn"),
        _declare(Effect.UPDATE, "expire"),
        _declare(Effect.UPDATE, "grant", "lease_grant"),
        _declare(Effect.UPDATE, "renew", "keep_alive", "lease_keep_alive"),
        _declare(Effect.REMOVE, "revoke", "lease_revoke"),
        _declare(Effect.UPDATE, "compact"),
        _declare(Effect.READ, "watch", result=ResultKind.VALUE),
    )
    keyed = False

    def __init__(
        self,
        initial: Any = None,
        versions: str | None = None,
        tolerance: float | str = 1.0,
        late: float | str | None = None,
    ) -> None:
        if initial is not None:
            raise DscheckError(
                f"a versioned-kv is empty at first, so it cannot have the initial value "
                f"{format_literal(initial)}: record a put of each key as the first operations"
            )
        if versions is not None and versions not in VERSIONS:
            raise DscheckError(
                f"the option versions must be one of {', '.join(VERSIONS)}, not {format_literal(versions)}"
            )
        self.beginning = initial
        self.versions = versions
        self.tolerance = _parse_seconds("tolerance", tolerance)
        self.late = self.tolerance if late is None else _parse_seconds("late", late)


def _parse_seconds(option: str, value: Any) -> float:
    if value in ("inf", inf) or (is_number(value) and value >= 0):
        return float(value)
    raise DscheckError(f"the option {option} must be 0 or more seconds, or inf, not {format_literal(value)}")
