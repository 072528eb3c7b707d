"""Why each of the remaining tests passes on Linux, but not under the supervisor."""

from __future__ import annotations

from typing import Final

REASONS: Final[dict[str, tuple[str, ...]]] = {
    "multipath TCP falls back to plain TCP": ("TestMultiPathTCP",),
    "each thread has all four cores, whatever its id and its request": (
        ".test_sched_getaffinity",
        ".test_sched_setaffinity",
    ),
}
"""The tests for each reason, by the ends of their names."""


def find_reason(test: str) -> str | None:
    return next((reason for reason, tests in REASONS.items() if test.endswith(tests)), None)
