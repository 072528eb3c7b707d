"""`Request`: the options of `verify`, as the command and the Python function pass them on."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from dscheck.common.account import Account, check_strictness
from dscheck.common.cluster import Cluster
from dscheck.histories.reading import Source
from dscheck.specifications.specification import Specification


@dataclass(frozen=True, slots=True, kw_only=True)
class Request:
    """What to check, and within which limits. `verify` describes the fields."""

    model: str | Specification | None = None
    consistency: Sequence[str] = ()
    initial: Any = None
    time: float | None = None
    memory: int | None = None
    disk: Source | None = None
    cluster: str | Cluster | None = None
    allow_vacuous: bool = False
    strict: bool = False
    reader_options: Mapping[str, Any] = field(default_factory=dict)
    """The options of `read` that were given."""

    def __post_init__(self) -> None:
        check_strictness(strict=self.strict, allow_vacuous=self.allow_vacuous)

    @property
    def is_partitioned(self) -> bool:
        """Whether the history is checked out of core."""
        return self.disk is not None or self.cluster is not None

    @property
    def account(self) -> Account:
        """The part of the account that says which doubts count."""
        return Account(allow_vacuous=self.allow_vacuous, strict=self.strict)
