"""The wording that the checks with unknown initial values share."""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from dscheck.consistency.level_result import Witness

UNSEEN: Final = "<initial value>"
"""Stands for an initial value that differs from all values in the history."""
_DECLARE_ADVICE: Final = " is the initial value, "


def conclude(witness: Witness) -> Witness:
    """Replace a checker's advice to declare an initial value."""
    details = [text for text in witness.details if _DECLARE_ADVICE not in text]
    return replace(witness, details=(*details, "no other initial values make the level hold"))
