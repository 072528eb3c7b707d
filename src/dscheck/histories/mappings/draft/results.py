"""Check that the results of a draft have the same form as its arguments.

    op   key  data
    put  x    5
    get  x    Some(5)

The read returns a value that was never written, which would be reported as a violation. But it is more likely
that the draft should unwrap it. A real bug spoils only a few results, whereas a wrong guess spoils most. So
each such pattern becomes an unanswered question.
"""

import re
from collections import defaultdict
from collections.abc import Iterable, Mapping
from math import inf
from typing import Any, Final

from dscheck.common.formatting import shorten
from dscheck.histories.errors import shorten_input
from dscheck.histories.mappings.draft.guesses import Guesses
from dscheck.histories.mappings.draft.outcomes import is_unsuccessful
from dscheck.histories.mappings.draft.sample import Field
from dscheck.histories.mappings.fields import parse_value
from dscheck.specifications.functions import ArgumentKind, Effect, ResultKind

_MOST: Final = 0.75
"""If a greater share of the results is wrong in one way, the cause is a guess rather than a bug."""
_SEVERAL: Final = 4
"""Fewer values show no pattern."""
_MAX_QUOTED: Final = 60
_TOKEN: Final = re.compile(r"[\w.+-]+")
_COMPOUND_KINDS: Final = (ArgumentKind.OLD_AND_NEW, ArgumentKind.TRANSFER)
"""The arguments that are lists of separate values: those of a compare-and-set and of a bank's transfer."""


def check_results(guesses: Guesses) -> None:
    # These checks are not made if the results are a `poll`'s lists of messages, each with an offset.
    if guesses.messages is not None:
        return
    is_counter = guesses.fits_type("counter")
    arguments, results = set[str](), set[str]()
    for name, call, end in guesses.iter_operations():
        source, function = guesses.arguments.get(name), guesses.meanings.get(name)
        if function is None:
            continue
        for part in source if isinstance(source, tuple) else [source]:
            arguments.update(_read_cell(part, call, as_items=function.argument in _COMPOUND_KINDS))
        # Collect the results that are values, rather than acknowledgements. A counter's reads return a number
        # and never nil, so for a counter, this takes every function whose result matters. A read of a set
        # returns a list of elements, each of which should have been written.
        if function.needs_result if is_counter else function.may_find_nothing:
            results.update(_read_cell(guesses.results.get(name), end, as_items=guesses.fits_type("set")))
    # after `append`, a read rightly returns a text that no single call wrote
    joins_texts = guesses.fits_type("kv") and "append" in guesses.meanings
    if is_counter:
        # 0 is the count before any increment, so it is evidence for neither meaning of the argument.
        _check_amounts(guesses, arguments, results - {"0"})
    elif arguments and not joins_texts:
        _check_forms(guesses, arguments, results)
    _check_lists(guesses)
    _check_unread_replies(guesses)


def _check_unread_replies(guesses: Guesses) -> None:
    """Add a question if the field of the values varies for a function that does not use it.

    For example, a `delete` may have 0 or 1 in the field of the results of `get`. The mapping reads that
    field, so it would not be listed as unused.
    """
    if guesses.store is not None:  # a key-value store with versions or conditions has its own questions
        return
    for field in dict.fromkeys(guesses.iter_value_fields()):
        replies = defaultdict(set)
        for name, call, end in guesses.iter_operations():
            source = guesses.arguments.get(name) or ()
            parts = source.values() if isinstance(source, Mapping) else source
            operands = [parts] if isinstance(parts, Field) else list(parts)
            is_used = field is guesses.results.get(name) or field in operands
            # A reply that only repeats the call's argument says nothing new. Nor does the text of an error.
            is_echo = any(field.texts[end] == operand.texts[call] for operand in operands)
            if not (is_used or is_echo or has_failed(guesses, end)):
                replies[name].add(field.texts[end])
        for name, texts in replies.items():
            if len(texts) > 1 and not _are_lengths(name, texts, guesses):
                listed = shorten(", ".join(map(repr, sorted(texts))), _MAX_QUOTED)
                guesses.unanswered.append(
                    f"What does {field.name} mean for {name}? It is {listed}. If it says whether the call "
                    "changed something, give that as the result."
                )


def _are_lengths(name: str, texts: set[str], guesses: Guesses) -> bool:
    """Return whether the replies of an insertion into a list may be its new lengths, as in Redis.

    A length after an insertion is positive. It grows by one at a time, so most smaller lengths occur too.
    """
    function = guesses.meanings.get(name)
    is_list = any(map(guesses.fits_type, ("queue", "deque", "stack")))
    is_insertion = function is not None and function.result is ResultKind.ACKNOWLEDGEMENT
    return (
        is_list
        and is_insertion
        and all(text.isdecimal() and int(text) for text in texts)
        and _are_dense(texts)
    )


def _are_dense(numbers: set[str]) -> bool:
    return max(map(int, numbers)) <= 2 * len(numbers)


def _check_amounts(guesses: Guesses, amounts: set[str], counts: set[str]) -> None:
    """Add a question if the reads of a counter mostly return the arguments of its increments.

    For example, if `add 5`, `add 7` is followed by a read of 7 rather than 12, the log probably shows the new
    count. `amounts` are the distinct arguments, and `counts` are the distinct results.
    """
    if len(amounts) >= _SEVERAL and len(counts) > 1 and len(counts & amounts) > _MOST * len(counts):
        guesses.unanswered.append(
            "Is the argument of an increment its amount? Reads repeat it, so it may be the new count."
        )


def _check_forms(guesses: Guesses, arguments: set[str], results: set[str]) -> None:
    unwritten = results - arguments
    # The wrapper may be on either side: a write of 5 is read as `Some(5)`, or a write of `Put(5)` as 5.
    if wrapped := find_wrapped(unwritten, arguments) or find_wrapped(arguments - results, unwritten):
        outer, inner = (shorten(text, _MAX_QUOTED) for text in wrapped)
        guesses.unanswered.append(
            f"Are {outer!r} and {inner!r} the same value? Results that were never written differ from the "
            "arguments only by such a wrapper. If so, unwrap the value."
        )
    elif len(unwritten) > _MOST * len(results):
        guesses.unanswered.append(
            "Do the results have the form of the arguments? Most of them were never written. If the log "
            "begins in mid-run, use --initial unknown."
        )
    elif placeholder := _find_placeholder(guesses, unwritten):
        guesses.unanswered.append(
            f"Does the result {shorten_input(placeholder)!r} mean that nothing was found? It was never "
            "written. If so, return None for it; if it is an initial value, use --initial."
        )


def _find_placeholder(guesses: Guesses, unwritten: set[str]) -> str:
    """Return a result that was never written, such as -1, of a read whose key may have been absent; or "".

    A key is certainly present if a write to it ended before the read began, and no operation of the log may
    remove it. A function of unknown meaning may. For example:

        get x -> -1    x may be absent, so -1 may mean "not found"
        put x 5
        get x -> -2    x is present, so -2 is no placeholder, and is left for the checker to report
    """
    key = guesses.roles.get("key")
    keys = key.texts_at(guesses.call_rows) if key else [""] * len(guesses.call_rows)
    operations = list(zip(guesses.iter_operations(), keys, guesses.intervals, strict=True))
    first_write_ends: dict[str, float] = {}
    emptied_keys = set()
    for (name, _, _), key_text, (_, end) in operations:
        function = guesses.meanings.get(name)
        if function is None or function.effect is Effect.REMOVE or function.takes_element:
            emptied_keys.add(key_text)
        elif function.overwrites:
            first_write_ends[key_text] = min(first_write_ends.get(key_text, inf), end)
    for (name, _, row), key_text, (start, _) in operations:
        function = guesses.meanings.get(name)
        may_be_absent = key_text in emptied_keys or not first_write_ends.get(key_text, inf) < start
        if function and function.may_find_nothing and may_be_absent and not has_failed(guesses, row):
            for result in _read_cell(guesses.results.get(name), row, as_items=False):
                if result in unwritten:
                    return result
    return ""


def has_failed(guesses: Guesses, row: int) -> bool:
    if guesses.reply:
        return guesses.reply.marker.texts[row] in guesses.reply.failures
    outcome = guesses.roles.get("outcome")
    text = outcome.texts[row] if outcome else ""
    return is_unsuccessful(guesses.outcomes.get(text, text))


def find_wrapped(texts: Iterable[str], values: set[str]) -> tuple[str, str] | None:
    """Return one of the texts that has one of the values inside, and that value.

    Only whole tokens match, which are words and numbers. So "55" does not have "5" inside.

    >>> find_wrapped(["Some(5)", "55"], {"5"})
    ('Some(5)', '5')
    """
    by_tokens = {tuple(_TOKEN.findall(value)): value for value in sorted(values)}
    sizes = {len(tokens) for tokens in by_tokens if tokens}
    for text in sorted(texts):
        tokens = _TOKEN.findall(text)
        for size in sizes:
            for start in range(len(tokens) - size + 1):
                if value := by_tokens.get(tuple(tokens[start : start + size])):
                    return text, value
    return None


def _check_lists(guesses: Guesses) -> None:
    """Add a question if a log has no key, and its values are lists: `[k, v]` may be a key and a value."""
    if "key" in guesses.roles:
        return
    for name, call, _ in guesses.iter_operations():
        source, function = guesses.arguments.get(name), guesses.meanings.get(name)
        if function is None or function.argument in _COMPOUND_KINDS or not isinstance(source, Field):
            continue
        if len(_read_cell(source, call, as_items=True)) > 1:
            guesses.unanswered.append(
                f"Is the list in {source.name} one value? If it holds the key too, give that as key=."
            )
            return


def _read_cell(source: object, row: int, *, as_items: bool) -> list[str]:
    if not isinstance(source, Field) or not source.texts[row]:
        return []
    value: Any = parse_value(source.cells[row])
    parts = value if as_items and isinstance(value, list | tuple) else [value]
    # A log may spell the same number as 5 and as 5.0.
    return [str(part).removesuffix(".0") for part in parts if part is not None]
