"""`LostPath`: a fast path that a search has lost, and how to regain it."""

from dataclasses import dataclass
from enum import StrEnum
from pathlib import PurePath

from dscheck.common.text import escape_unprintable


class FastPath(StrEnum):
    PROXIES = "proxies"
    """A run reads only a part of a set, list or dict."""
    SPLIT_VALUES = "split values"
    """Each part of a nested value has a slot."""
    LOOP_FILTERS = "loop filters"
    MEMBER_CHOICES = "member choices"
    CONJUNCTS = "conjuncts"
    DIRECT_RUNS = "direct runs"
    COMPILED_RUNS = "compiled runs"
    ORDER_ANALYSIS = "analysis of key order"
    """The source shows that the order of keys does not matter, so no audit or second search must."""
    UNORDERED_STATES = "states without key order"
    UNSHARED_STATES = "states without sharing"
    SYMMETRY = "symmetry"
    MERGED_STEPS = "merged steps"
    SERVICE_FOOTPRINTS = "footprints of a service"
    """A service has so few states that the runs of its calls and steps are reused."""


@dataclass(frozen=True, slots=True)
class LostPath:
    fast_path: FastPath
    file: str
    line: int
    """The user's line that has caused the loss."""
    loss: str
    """What the search does instead, and why."""
    remedy: str
    """An instruction that makes sense without `loss`, since the progress line has no room for both."""

    @property
    def location(self) -> str:
        return escape_unprintable(f"{PurePath(self.file).name}:{self.line}")

    def __str__(self) -> str:
        return f"{self.location}: {escape_unprintable(self.loss)}; {escape_unprintable(self.remedy)}"
