"""Results that only say that a call succeeded."""

from __future__ import annotations

from typing import Any, Final

_ACKNOWLEDGEMENTS: Final = frozenset({"ok", "done", "success", "succeeded", "stored", "acknowledged", "ack"})


def is_acknowledgement(value: Any) -> bool:
    return isinstance(value, bool) or (
        isinstance(value, str) and value.lower().strip(":+ ") in _ACKNOWLEDGEMENTS
    )
