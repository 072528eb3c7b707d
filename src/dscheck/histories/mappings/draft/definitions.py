"""Write the tables and the helper functions that precede a draft mapping, and that the user may edit.

FUNCTIONS = {
    "Set": "set",
}
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from dscheck.histories.mappings.draft.expressions import format_comment, quote, quote_all
from dscheck.histories.mappings.draft.guesses import Guesses, Store
from dscheck.histories.mappings.draft.sample import Field

_HELPERS: Final = {
    "parse_tag": """parse_value(str(cell).strip('"'))""",
    "is_true": 'str(cell).lower() not in ("0", "false", "f", "no")',
}
"""The functions of a `cell` that the statements for a store use."""


def iter_definitions(guesses: Guesses, nulls: Sequence[str]) -> Iterator[str]:
    """Yield the tables and the helper functions. `nulls` are the log's own spellings of nil."""
    yield from _iter_functions(guesses)
    if guesses.skipped:
        yield from _iter_skipped(guesses.roles["function"], guesses.skipped)
    if guesses.outcomes:
        yield from _iter_outcomes(guesses)
    if guesses.flags:
        yield from _iter_flags(guesses.flags)
    if guesses.reply:
        yield from (f"FAILURES = {quote_all(guesses.reply.failures)}", "")
    if guesses.store:
        yield from _iter_store_helpers(guesses.store)
    if nulls:
        yield from ("", "def parse(text):")
        yield from (f"    return None if text in {quote_all(nulls)} else parse_value(text)", "")


def _iter_functions(guesses: Guesses) -> Iterator[str]:
    yield "FUNCTIONS = {"
    for text, name in guesses.function_names.items():
        if text in guesses.choices:  # a doubtful name, with a comment on what it may mean
            yield from format_comment(guesses.choices[text], "    # ", "    # ")
        yield f"    {quote(text)}: {quote(name)},"
    yield from ("}", "")


def _iter_skipped(field: Field, rows: Sequence[int]) -> Iterator[str]:
    texts = dict.fromkeys(field.cells[row] if field.is_text else str(field.cells[row]) for row in rows)
    yield "# The records that are passed over. None of them may be an operation."
    yield from ("SKIPPED = [", *(f"    {quote(text)}," for text in texts), "]", "")


def _iter_outcomes(guesses: Guesses) -> Iterator[str]:
    yield "# ok; fail (no effect); unknown (may have taken effect); absent (nothing was found)."
    yield '# "failure" must pass both as fail and as unknown; "false" also as absent.'
    if guesses.store or guesses.condition or "cas" in guesses.meanings:
        yield '# A write whose condition was false is "refused".'
    yield "OUTCOMES = {"
    yield from (f"    {quote(text)}: {quote(meant)}," for text, meant in guesses.outcomes.items())
    for text in dict.fromkeys(guesses.roles["outcome"].texts_at(guesses.skipped)):
        if text and text not in guesses.outcomes:
            yield f"    # {quote(text)}: ...,  # only records in SKIPPED have it"
    yield from ("}", "")


def _iter_flags(flags: Mapping[str, bool | None]) -> Iterator[str]:
    yield "# Whether a call with this result succeeded, found its element, or changed something."
    yield "RESULTS = {"
    for text, meant in flags.items():
        yield f"    {quote(text)}: " + ("...,  # True or False?" if meant is None else f"{meant},")
    yield from ("}", "")


def _iter_store_helpers(store: Store) -> Iterator[str]:
    if "ttl" in store.fields:
        yield from (f"TTL_SECONDS = {store.ttl_seconds:g}  # the unit of the time to live", "")
    for name, code in _HELPERS.items():
        if any(name in statement.code for statement in store.statements):
            yield from ("", f"def {name}(cell):", f"    return {code}", "")
