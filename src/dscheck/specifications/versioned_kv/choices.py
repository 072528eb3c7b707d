"""The finitely many choices that stand for all that a store may make.

If a `put` times out, the store may have given it any version. But if the calls of the history mention only
the versions "a" and "b", three cases are enough: "a", "b", and one that no call mentions. The same holds for
the id of a lease that the store chooses, and for a `put` whose value was not recorded.

A history shows which values its calls mention, and a model must list its versions in `known_versions`.
"""

import re
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Any, Final

from dscheck.common.errors import DscheckError
from dscheck.specifications.equality import same, typed_key
from dscheck.specifications.specification import format_literal
from dscheck.specifications.versioned_kv.calls import ParsedCall

_MIN_OPAQUE_TAG_LENGTH: Final = 8
"""A shorter version is taken for a counter, and not for a hash such as an ETag."""
_WITH_REVISIONS: Final = ("revisions", "consecutive")
_REVISION_FIELDS: Final = ("revision", "created", "at")
"""The store's revision after a call, that at which a key was created, and the past one that a call reads."""
_VERSION_FIELDS: Final = ("version", "if_version", *_REVISION_FIELDS)


@dataclass(frozen=True, kw_only=True)
class Choices:
    """What the calls of one history or model can distinguish."""

    rule: str
    versions: tuple[Any, ...]
    """The versions that calls mention."""
    values: tuple[Any, ...] | None = None
    """The values that calls mention; None in a model, whose values are not known in advance."""
    leases: tuple[Any, ...] = ()
    """The ids that an unanswered grant may have chosen: those that no successful one has."""
    max_changes: int
    """A bound on the number of changes, and so on how far below a mentioned revision the store began."""
    max_writes: int
    """The greatest count of a key's writes that calls mention. All greater counts are alike."""
    reads_past: bool
    """Whether a call may read an old revision, so that states must keep the old entries."""

    @classmethod
    def for_model(cls, rule: str, versions: tuple[Any, ...]) -> Choices:
        """Return the choices for a model, whose calls are not known in advance.

        With revisions, a call may mention any from 0 to the greatest of `versions`, and may read the past.
        """
        if rule not in _WITH_REVISIONS:
            return cls(rule=rule, versions=versions, max_changes=0, max_writes=0, reads_past=False)
        last = max(map(_require_revision, versions), default=0)
        return cls(
            rule=rule, versions=tuple(range(last + 1)), max_changes=last, max_writes=last, reads_past=True
        )

    @classmethod
    def for_history(cls, rule: str | None, calls: Sequence[ParsedCall]) -> Choices:
        def collect(*names: str) -> tuple[Any, ...]:
            return deduplicate(value for call in calls for value in call.list_values(*names))

        # The id of a lease is in the argument if the client chose it, and in the result if the store did.
        grants = (call.argument | call.result for call in calls if call.function == "grant" and call.result)
        granted = {typed_key(grant["lease"]) for grant in grants if grant["succeeded"]}
        versions = collect(*_VERSION_FIELDS)
        if rule is None and collect(*_REVISION_FIELDS):
            rule = "revisions"
        elif rule is None:
            # A counter may restart after a deletion, so versions that all look like counters may return.
            rule = "tags" if any(map(_is_opaque, versions)) else "reusable"
        return cls(
            rule=rule,
            versions=versions,
            values=collect("value", "if_value"),
            leases=tuple(lease for lease in collect("lease") if typed_key(lease) not in granted),
            # Each call makes at most one change, and each time to live causes at most one expiry.
            max_changes=len(calls) + sum(len(call.list_values("ttl")) for call in calls),
            max_writes=max(collect("writes"), default=0),
            reads_past=bool(collect("at")),
        )

    @property
    def has_revisions(self) -> bool:
        return self.rule in _WITH_REVISIONS

    @cached_property
    def last_revision(self) -> int:
        """One more than the greatest mentioned revision. It stands for all later ones too."""
        return max(self.versions, default=0) + 1 if self.has_revisions else 0

    def list_revisions(self, distance: int) -> list[int]:
        """Return 0, the mentioned revisions, and those at most `distance` below one of them.

        These are the revisions from which `distance` changes can reach a mentioned one. If 5 and 9 are
        mentioned, the distance 1 gives [0, 4, 5, 8, 9].
        """
        revisions = [0]
        for mentioned in sorted(self.versions):
            revisions += range(max(mentioned - distance, revisions[-1] + 1), mentioned + 1)
        return revisions

    def check(self, call: ParsedCall) -> None:
        """Raise DscheckError if the call does not fit the rule, or needs other choices."""
        # The field `if` has the comparisons of a transaction. Only revisions can be compared by order.
        orders_versions = any(
            name == "version" and relation in ("<", ">")
            for _, name, relation, _ in call.argument.get("if", ())
        )
        if not self.has_revisions and (orders_versions or call.list_values(*_REVISION_FIELDS)):
            raise DscheckError(
                f"this {call.function} needs revisions: set versions to revisions or consecutive"
            )
        for version in call.list_values(*_VERSION_FIELDS):
            if self.has_revisions:
                _require_revision(version)
            if not any(same(version, known) for known in self.versions):
                raise DscheckError(
                    f"{call.function} has the version {format_literal(version)}, which is not in "
                    "known_versions: list all that occur, as in "
                    'VersionedKeyValue(versions="revisions", known_versions=range(5))'
                )
        if (writes := max(call.list_values("writes"), default=0)) > self.max_writes:
            raise DscheckError(f"counting {writes} writes needs revisions, and known_versions up to {writes}")


def _is_opaque(tag: Any) -> bool:
    """Whether a version looks like a hash, such as `9bb58f26`, and not like a counter, such as `W/"v3"`.

    The engine's `survey.rs` has the same rule.
    """
    text = re.sub("[^A-Za-z0-9]", "", tag) if isinstance(tag, str) else ""
    return len(text) >= _MIN_OPAQUE_TAG_LENGTH and not re.fullmatch("[A-Za-z]*[0-9]+", text)


def _require_revision(version: Any) -> int:
    if type(version) is not int or version < 0:
        raise DscheckError(f"a revision must be an integer of 0 or more, not {format_literal(version)}")
    return version


def deduplicate[T](values: Iterable[T]) -> tuple[T, ...]:
    return tuple({typed_key(value): value for value in values}.values())
