"""The key-value store with conditions, versions and ranges. docs/reference/versioned-kv.md defines it.

This is the definition that models and the general search use. The linearizability of a history has a faster
checker in the engine.

    maps        `Fields`, the immutable maps that models use
    calls       expands and validates a call; it lists the functions
    store       the state
    choices     the finitely many choices that are tried where the store is free to choose
    execution   runs a call on a store

Terms, besides those that `VersionedKeyValue` defines with its rules for versions:

- An *entry* is what the store has for one key. Each write gives it a version, which is a tag or a revision.
- A *tag* is a version without an order, such as an ETag.
- A *store revision*, or revision, is a value of the counter of changes to the whole store. A read with `at`
  reads an earlier one, unless compaction has discarded it.
- A *refusal* is the result `{"succeeded": false}`: the call ran, but changed nothing, as when its condition
  was false.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Sequence
from copy import copy
from functools import cached_property
from math import inf
from typing import TYPE_CHECKING, Any, Final

from dscheck.common.errors import DscheckError
from dscheck.specifications.functions import ArgumentKind, Effect, Function, ResultKind
from dscheck.specifications.numbers import is_number
from dscheck.specifications.register import CAS
from dscheck.specifications.specification import REFUSED, Call, OneOf, Specification, format_literal
from dscheck.specifications.versioned_kv.maps import Fields, fields

if TYPE_CHECKING:  # most runs only need the declarations
    from dscheck.specifications.versioned_kv.calls import ParsedCall
    from dscheck.specifications.versioned_kv.choices import Choices

VERSIONS: Final = ("tags", "reusable", "revisions", "consecutive")
"""The values of the option `versions`. With the last two, a version is a store revision."""


def _declare(effect: Effect, name: str, *synonyms: Any, result: ResultKind = ResultKind.FIELDS) -> Function:
    return Function(name, synonyms, argument=ArgumentKind.FIELDS, result=result, effect=effect)


class VersionedKeyValue(Specification):
    """A store with conditional writes, versions, ranges, transactions and leases, such as etcd or S3.

    Its functions are `get`, `put`, `cas`, `delete`, `range`, `txn`, `expire`, `grant`, `renew`, `revoke`,
    `compact` and `watch`. Arguments and results are maps: dicts, or `fields` in a model. For example, `put`
    may take `{"key": "k", "value": 1, "if_absent": True}`, and return `{"succeeded": True, "version": 7}`.

    `verify` checks the linearizability of all these. Models and weaker levels use `step`, which raises
    DscheckError for watches and non-atomic ranges, since those are not sequential. It has no clock, so it
    accepts a `ttl` only with `tolerance="inf"`, where expiry may come at any moment, or never.

    On the command line, it is `--model versioned-kv`.

    Args:
        initial: Only None: the store is empty at first.
        versions: The rule for versions. With "tags", a version never stands for two values of a key. With
            "reusable", a write that changes the value must change the version, but an old one may return.
            With "revisions", each change gets a greater integer, and with "consecutive" the next one. For a
            history, the default is inferred.
        tolerance: The seconds by which a key or a lease may expire early.
        late: The seconds by which it may expire late; by default, `tolerance`.
        known_versions: For a model, all versions that its calls can mention.
    """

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
    keyed = False  # ranges, transactions and revisions span keys, so the keys cannot be checked separately

    def __init__(
        self,
        initial: Any = None,
        versions: str | None = None,
        tolerance: float | str = 1.0,
        late: float | str | None = None,
        *,
        known_versions: Iterable[Hashable] = (),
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
        self._known_versions = tuple(known_versions)
        if self._known_versions and versions is None:
            raise DscheckError(f"known_versions needs the option versions: one of {', '.join(VERSIONS)}")

    @cached_property
    def choices(self) -> Choices:
        """The choices of the store that `step` tries. `for_history` replaces this attribute."""
        from dscheck.specifications.versioned_kv.choices import Choices

        return Choices.for_model(self.versions or "tags", self._known_versions)

    def for_history(self, calls: Sequence[ParsedCall]) -> VersionedKeyValue:
        """Return a copy whose `step` tries all the choices that these calls can distinguish."""
        from dscheck.specifications.versioned_kv.choices import Choices

        fitted = copy(self)
        fitted.choices = Choices.for_history(self.versions, calls)
        return fitted

    def initial(self) -> Hashable:
        from dscheck.specifications.versioned_kv.store import OTHER, Store

        # An absent key has the version 0 with revisions, and otherwise OTHER, a tag that no call mentions.
        # `is_new` means that the revision at which the store starts is yet to be chosen.
        return Store(
            absent_version=0 if self.choices.has_revisions else OTHER, is_new=self.versions == "consecutive"
        )

    def step(self, state: Any, call: Call) -> Any:
        """Return the state after a call with its recorded result; `OneOf` several if the store has a choice.

        The result is REFUSED if the call is impossible in this state. That is not the same as a write whose
        condition is false, which is a possible call with the result `{"succeeded": False}`.
        """
        from dscheck.specifications.versioned_kv.execution import Execution

        stores = Execution(self._parse(call), self.choices).list_successors(state)
        if len(stores) > 1:
            return OneOf(stores)
        return stores[0] if stores else REFUSED

    def validate_call(self, call: Call) -> str | None:
        if call.function in VersionedKeyValue.functions:
            try:
                self._parse(call)
            except DscheckError as error:
                return str(error)
        return None

    def is_pure(self, call: Call) -> bool:
        """Return whether a call never changes the state, which lets the search skip some orders.

        `self.pure` are the functions that only read. But a step also includes what the store did by itself
        before the call: its revision may rise, and with an infinite tolerance a key may expire. So a read is
        pure only if neither can happen. With a finite tolerance nothing expires, since `_parse` rejects every
        `ttl`.
        """
        return call.function in self.pure and not self.choices.has_revisions and self.tolerance < inf

    def describe(self, state: Any) -> str:
        return str(state.describe())

    def _parse(self, call: Call) -> ParsedCall:
        from dscheck.specifications.versioned_kv.calls import ParsedCall

        parsed = ParsedCall(call)
        self.choices.check(parsed)
        if parsed.list_values("ttl") and min(self.tolerance, self.late) < inf:
            raise DscheckError(
                f"{call.function} has a ttl, but this check has no clock: to allow expiry at any moment, set "
                "the options tolerance and late of versioned-kv to inf"
            )
        return parsed


def _parse_seconds(option: str, value: Any) -> float:
    if value in ("inf", inf) or (is_number(value) and value >= 0):
        return float(value)
    raise DscheckError(f"the option {option} must be 0 or more seconds, or inf, not {format_literal(value)}")


__all__ = ["Fields", "VersionedKeyValue", "fields"]
