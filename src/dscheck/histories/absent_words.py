"""Find the words that stand for nil in the results of any format, as in `read() -> :not-found`.

A word that the user has declared, by `--outcomes not-found=absent`, becomes nil while the history is read.
Any other stays a value, and only gives an alternative reading, which is tried after a violation.

A word that some call stored is always a value. The expected value of a compare-and-set is not stored, and is
treated like a result: `cas([:nil 1])` expects nil.
"""

import re
from collections.abc import Callable, Collection, Mapping
from dataclasses import replace
from functools import partial
from typing import Any, Final

import numpy as np

from dscheck.common.account import Account, Omission, name_doubt
from dscheck.common.lexicon.cells import EMPTY_QUEUE_PATTERN, NULL_PATTERN
from dscheck.common.option_names import format_option
from dscheck.histories.accesses import get_stored, iter_scalars, list_comparisons, mark_calls
from dscheck.histories.alternatives import Mask
from dscheck.histories.errors import shorten_input
from dscheck.histories.history import OK, READ, Alternative, History
from dscheck.histories.not_found import is_not_found_error
from dscheck.histories.values import ATOM, COMPOUND, MAP, NIL, Codes
from dscheck.histories.vocabulary import Vocabulary
from dscheck.specifications.functions import ArgumentKind, ResultKind
from dscheck.specifications.meanings import match_functions, meanings

Words = Mapping[int, str]
"""The text of some results, by their value codes."""

_NULL: Final = re.compile(rf"{NULL_PATTERN}|")
_EMPTY_QUEUE: Final = re.compile(EMPTY_QUEUE_PATTERN)
_MAX_LENGTH: Final = 60
"""A longer text is data, even if it contains a phrase such as "not found"."""
_SUMMANDS: Final = (ArgumentKind.AMOUNT, ArgumentKind.ID_AND_AMOUNT, ArgumentKind.TRANSFER)


def apply_declared_words(history: History, vocabulary: Vocabulary, *, is_own_type: bool = False) -> History:
    """Replace the results that `outcomes` declares absent by nil. List declared words that remain."""
    if not vocabulary.outcomes:
        return history

    def find_meaning(result: Any) -> str:
        return vocabulary.lookup_outcome(_normalise(str(result)))

    # A declared number, such as the status 404, may also be a correct sum, or a result of a user's type.
    takes_numbers = not (is_own_type or adds_up_arguments(history))
    absent = _select_unwritten(
        history, lambda result: (takes_numbers or type(result) is str) and find_meaning(result) == "absent"
    )
    history = replace_by_nil(absent, history)
    results = _list_results(history)
    remaining = _select(
        history,
        results[results >= ATOM],
        # A pattern such as `5*` is meant for statuses, and may match any number of values.
        lambda result: type(result) is str and vocabulary.outcomes.get(_normalise(result), "ok") != "ok",
    )
    unused = (
        Omission(
            f"{format_option('outcomes')} for the result {shorten_input(word)}",
            1,
            "it was also written"
            if find_meaning(word) == "absent"
            else "a result can only be declared absent",
            name=name_doubt("unused-outcome", word),
        )
        for word in remaining.values()
    )
    return replace(history, account=history.account + Account(left_out=tuple(unused)))


def guess_absent_words(history: History) -> Alternative | None:
    """Return the reading in which the unwritten results that look like placeholders are nil, if any do.

    Those are false, the usual words for nil and "not found", and any text if no text was written. A queue or
    a stack has a few more, such as -1. Any other number is left to the option `initial`. A history in which
    some call has returned nil needs no such number, and no false.
    """
    if history.micro is None and not mark_calls(history, lambda function: function.may_find_nothing).any():
        return None  # such as a generator of ids
    is_queue, has_nil = _is_queue(history), NIL in _list_results(history)

    def is_candidate(result: Any) -> bool:
        if type(result) is str:
            return len(result) <= _MAX_LENGTH
        return not has_nil and (result is False or (is_queue and _means_empty(str(result))))

    if not (texts := _select_unwritten(history, is_candidate)):
        return None
    written = _decode_stored(history)
    has_own_type = bool(written) and not any(isinstance(value, str) for value in written)
    words = {
        code: text
        for code, text in texts.items()
        if has_own_type
        or means_nothing(text)
        or history.values.value(code) is False
        or (is_queue and _means_empty(text))
    }
    return build_reading(words) if words else None


def build_reading(words: Words, keys: frozenset[int] | None = None) -> Alternative:
    """Return the alternative reading in which these results mean that nothing was found."""
    listed = shorten_input(" or ".join(word or '""' for word in words.values()))
    cause = f"the result {listed}, which was never written and may mean that nothing was found"
    # The option `outcomes` cannot name an empty text.
    pairs = ",".join(f"{word}=absent" for word in words.values())
    fix = f"use {format_option('outcomes', shorten_input(pairs))}" if all(words.values()) else "record nil"
    remedy = f"if it does, {fix}; if it is an initial value, use {format_option('initial', 'VALUE')}"
    return Alternative(cause, remedy, keys, partial(replace_by_nil, words), name="absent-words")


def replace_by_nil(words: Collection[int], history: History) -> History:
    """Replace these codes in the results of reads, and in the expected values of compare-and-sets."""
    if not words:
        return history
    # A store that is declared to start with the empty string returns that for a missing key.
    nothing = history.values.code("") if history.metadata.initial == "" else NIL
    if (micro := history.micro) is not None:
        is_word = (micro.kind == READ) & np.isin(micro.value, list(words))
        return replace(history, micro=replace(micro, value=np.where(is_word, nothing, micro.value)))
    is_word = _mark_reads(history) & np.isin(history.result, list(words))
    argument, values = history.argument.copy(), history.values
    for row, (expected, new) in list_comparisons(history).items():
        if expected in words:
            argument[row] = values.code((values.value(nothing), values.value(new)))
    return replace(history, argument=argument, result=np.where(is_word, nothing, history.result))


def adds_up_arguments(history: History) -> bool:
    """Whether a read may return a sum, which no call needs to have written."""
    declared = meanings(history.functions)
    if len(of_counter := match_functions(declared, "counter")) == len(declared):
        declared = of_counter  # a set has `add` and `read` too
    return any(function.argument in _SUMMANDS for function in declared.values())


def _normalise(text: str) -> str:
    return text.strip().lower().removeprefix(":")


def means_nothing(text: str) -> bool:
    word = _normalise(text)
    return bool(_NULL.fullmatch(word)) or (is_not_found_error(word) and not word.isdigit())


def _means_empty(text: str) -> bool:
    return bool(_EMPTY_QUEUE.fullmatch(_normalise(text)))


def _is_queue(history: History) -> bool:
    """Whether some function removes and returns an element, as that of a queue or a stack does."""
    return any(function.takes_element for function in meanings(history.functions).values())


def _select_unwritten(history: History, is_wanted: Callable[[Any], bool]) -> Words:
    """Return the wanted results that are neither a written or initial value, nor a part of one."""
    unwritten = np.setdiff1d(_list_results(history), _list_stored(history))
    if not (words := _select(history, unwritten, is_wanted)):
        return {}
    written = set(map(str, [*_decode_stored(history), *iter_scalars(history.metadata.initial)]))
    # A read may also return several appended strings.
    lengths = set(map(len, written)) - {0} if "append" in history.functions else set()
    return {
        code: word
        for code, word in words.items()
        if word not in written and not any(word[:length] in written for length in lengths)
    }


def _select(history: History, codes: Codes, is_wanted: Callable[[Any], bool]) -> Words:
    """Return the wanted scalars. A map may stand for one, as {"value": "null", "version": 0} does.

    The empty list or map of a queue counts as the text "[]" or "{}".
    """
    values = history.values
    decoded = (
        (code, get_stored(values.value(code)))
        for code in codes.tolist()
        if not COMPOUND <= code < ATOM or values.kinds[code - COMPOUND] == MAP
    )
    empty = {values.code(()): "[]", values.code({}): "{}"} if _is_queue(history) else {}
    results = dict(decoded) | {code: text for code, text in empty.items() if code in codes}
    return {
        code: str(result)
        for code, result in results.items()
        if isinstance(result, str | int | float) and is_wanted(result)
    }


def _list_results(history: History) -> Codes:
    """Return the distinct results of successful reads, and the atoms that compare-and-sets expect."""
    is_ok = history.outcome == OK
    if (micro := history.micro) is not None:
        return np.unique(micro.value[(micro.kind == READ) & is_ok[micro.owners()]])
    expected = [old for old, _ in list_comparisons(history).values() if old >= ATOM]
    return np.union1d(history.result[_mark_reads(history) & is_ok], np.array(expected, np.int64))


def _list_stored(history: History) -> Codes:
    """Return the distinct arguments that may have been stored."""
    if (micro := history.micro) is not None:
        return np.unique(micro.value[micro.kind != READ])
    # The argument of a read is its key, or a copy of its result.
    codes = np.where(mark_calls(history, lambda function: function.value_is_result), NIL, history.argument)
    for row, (_, new) in list_comparisons(history).items():
        codes[row] = new
    return np.unique(codes)


def _decode_stored(history: History) -> list[Any]:
    values = map(history.values.value, _list_stored(history).tolist())
    return [scalar for value in values for scalar in iter_scalars(value)]


def _mark_reads(history: History) -> Mask:
    """Mark the calls whose result may stand for nil.

    If a function is unknown, or returns something like a size or a set, only an atom such as a text does.
    """
    returning = (ResultKind.VALUE, ResultKind.VALUE_OR_NIL)
    may_return_value = ~mark_calls(history, lambda function: function.result not in returning)
    may_find_nothing = mark_calls(history, lambda function: function.may_find_nothing)
    return may_find_nothing | (may_return_value & (history.result >= ATOM))
