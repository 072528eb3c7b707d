"""The isolation levels that a database's own timestamps decide. `isolation.timestamps` checks them."""

from typing import Final

IMPLICATIONS: Final = {
    "strong-timestamped-serializable": ("strict-serializable", "strong-session-timestamped-serializable"),
    "strong-session-timestamped-serializable": ("strong-session-serializable", "timestamped-serializable"),
    "timestamped-serializable": ("serializable",),
    "strong-timestamped-snapshot-isolation": (
        "strong-snapshot-isolation",
        "strong-session-timestamped-snapshot-isolation",
    ),
    "strong-session-timestamped-snapshot-isolation": (
        "strong-session-snapshot-isolation",
        "timestamped-snapshot-isolation",
    ),
    "timestamped-snapshot-isolation": ("snapshot-isolation",),
}
LEVELS: Final = tuple(IMPLICATIONS)
"""The timestamped levels, strongest variant first."""
