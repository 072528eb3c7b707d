"""The alternative reading in which a history with a sign of an excerpt begins in an unknown state."""

from collections.abc import Iterator
from dataclasses import replace
from typing import TYPE_CHECKING

from dscheck.common.lazy import LazyModule
from dscheck.common.option_names import format_option
from dscheck.consistency.interpret import Interpretation
from dscheck.consistency.interpretation.excerpts import has_initial_state
from dscheck.consistency.interpretation.initial_values import UNKNOWN_INITIAL, supports_unknown_initial
from dscheck.consistency.readings import AlternativeReading

if TYPE_CHECKING:
    from dscheck.consistency.unknown_initial import missing_writes
else:
    missing_writes = LazyModule("dscheck.consistency.unknown_initial.missing_writes")


def iter_excerpt_readings(interpretation: Interpretation) -> Iterator[AlternativeReading]:
    decisions, metadata = interpretation.decisions, interpretation.history.metadata
    is_settled = metadata.is_excerpt or decisions.initial is not None or has_initial_state(decisions.model)
    # A bank is checked with any initial balances that fit.
    if not metadata.excerpt_sign or is_settled or decisions.datatype == "bank":
        return
    option = format_option("initial", UNKNOWN_INITIAL) if _may_be_unknown(interpretation) else "the whole run"
    yield AlternativeReading(
        f"the state before this file, which seems to be an excerpt, since {metadata.excerpt_sign}",
        f"if it is one, use {option}",
        _from_unknown_state,
        name="excerpt",
    )


def _may_be_unknown(interpretation: Interpretation) -> bool:
    decisions = interpretation.decisions
    return supports_unknown_initial(interpretation.history, decisions.specification, decisions.datatype)


def _from_unknown_state(interpretation: Interpretation) -> list[Interpretation]:
    """Return the variants that `--initial unknown` would check; none if the data type lacks that option."""
    if not _may_be_unknown(interpretation):
        return []
    decisions = replace(
        interpretation.decisions, initial=UNKNOWN_INITIAL, names=None, datatype="", specification=None
    )
    return list(missing_writes.MISSING_WRITES.interpret(decisions.apply_to(interpretation.source)))
