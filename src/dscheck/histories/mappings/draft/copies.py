"""Find the unused fields that repeat a used one. They are tied to the operations, but say nothing new."""

from __future__ import annotations

from dscheck.histories.mappings.draft.guesses import Guesses
from dscheck.histories.mappings.draft.keys import is_crossed_by_values
from dscheck.histories.mappings.draft.sample import Field


def guess_copies(guesses: Guesses) -> None:
    """Find the fields that equal the function or the argument, or that are another name of the client."""
    rows, process = guesses.calls, guesses.roles.get("process")
    sources = [guesses.roles.get("function"), *guesses.arguments.values()]
    originals = [source.at(rows) for source in sources if isinstance(source, Field)]
    for field in guesses.list_free():
        texts = field.at(rows)
        if field.is_group or len(set(texts)) < 2 or not all(texts):
            continue
        if texts in originals or (
            process and _correspond(texts, process.at(rows)) and is_crossed_by_values(field, guesses)
        ):
            guesses.copies.append(field)


def _correspond(texts: list[str], others: list[str]) -> bool:
    """Return whether the two determine each other, and repeat too often for that to be chance."""
    return len(set(zip(texts, others, strict=True))) == len(set(texts)) == len(set(others)) <= len(texts) / 2
