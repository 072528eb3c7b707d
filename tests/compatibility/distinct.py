"""Releases often store the same case. It is tested once, under the name of the first release that has it."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Mapping
from pathlib import Path


def list_distinct(
    releases: Iterable[Path], identify: Callable[[Path], Mapping[str, Hashable]]
) -> list[tuple[str, str]]:
    """Return (release, name) for each case. `identify` gives, by name, all that a test reads of a case."""
    first: dict[tuple[str, Hashable], tuple[str, str]] = {}
    for release in releases:
        for name, identity in identify(release).items():
            first.setdefault((name, identity), (release.name, name))
    return list(first.values())
