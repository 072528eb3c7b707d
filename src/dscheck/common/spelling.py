"""Tolerant matching of names that users type, and "Did you mean" suggestions.

>>> models = ["raft", "paxos", "two_phase_commit"]
>>> resolve_name("Two-Phase-Commit", models)
'two_phase_commit'
>>> suggest("paxso", models)
'Did you mean paxos?'
"""

from collections.abc import Iterable
from typing import Final

_MAX_SUGGESTIONS: Final = 3
_MIN_SUBSTRING: Final = 3


def resolve_name(typed: str, names: Iterable[str]) -> str | None:
    """Return the name that equals `typed`, or the only one that does ignoring case and separators."""
    known = list(names)
    if typed in known:
        return typed
    wanted = _normalize(typed)
    same = [name for name in known if _normalize(name) == wanted]
    return same[0] if len(same) == 1 else None


def similar_names(typed: str, names: Iterable[str]) -> list[str]:
    """Return the few names that start with or contain `typed`, or else the closest match."""
    known = {_normalize(name): name for name in names}
    wanted = _normalize(typed)
    for matches in (str.startswith, str.__contains__):
        candidates = [name for normalized, name in known.items() if matches(normalized, wanted)]
        if len(wanted) >= _MIN_SUBSTRING and 0 < len(candidates) <= _MAX_SUGGESTIONS:
            return candidates
    from difflib import get_close_matches

    return [known[normalized] for normalized in get_close_matches(wanted, known, n=1)]


def suggest(typed: str, names: Iterable[str], list_command: str = "") -> str:
    """Return the end of a message about an unknown name: `Did you mean raft?`, or else what is available."""
    known = list(names)
    if similar := similar_names(typed, known):
        return f"Did you mean {' or '.join(similar)}?"
    if list_command:
        return f"`{list_command}` lists them."
    return f"Available: {', '.join(known)}." if known else "None is available."


def _normalize(name: str) -> str:
    return name.replace("-", "").replace("_", "").replace(" ", "").lower()
