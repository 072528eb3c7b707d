"""Guess what the reply to a change means: yes or no in a system's own words, a token, or a counter's value.

    op       key  result
    trylock  a    granted
    trylock  a    busy

`trylock` returns true or false. `guess_flags` fills the draft's table RESULTS with True for `granted`. It
does not know `busy`, so that becomes an unanswered question. `guess_token` and `guess_counts` find results
that make the check stricter.
"""

from collections import Counter
from typing import Final

from dscheck.common.lexicon.cells import ALL_BOOLEANS, FLAG_CELLS
from dscheck.common.lexicon.commands import COUNTING_COMMANDS
from dscheck.common.lexicon.outcomes import OK_STATUSES, SUCCESS_WORDS
from dscheck.histories.errors import shorten_input
from dscheck.histories.mappings.draft.guesses import Guesses
from dscheck.histories.mappings.draft.results import has_failed
from dscheck.histories.mappings.draft.sample import Field
from dscheck.histories.mappings.draft.values import FLAG_KINDS
from dscheck.specifications.functions import ArgumentKind, ResultKind
from dscheck.specifications.meanings import match_functions, meanings

_MAX_FLAG_WORDS: Final = 4
"""A result with more distinct words is no yes or no."""
_MOSTLY: Final = 0.75
"""The share of a counter's replies that must continue another. Timeouts and bugs leave gaps."""
_ENOUGH: Final = 8
"""Fewer replies may continue each other by chance."""


def guess_flags(guesses: Guesses) -> None:
    if guesses.store is not None:  # the log of a store with versions is drafted by other rules
        return
    unclear = []
    for name, field in guesses.results.items():
        function = guesses.meanings[name]
        if function.result not in FLAG_KINDS and function.name != "acquire":  # try_lock may return a token
            continue
        ends = (end for other, _, end in guesses.iter_operations() if other == name)
        words = dict.fromkeys(
            filter(None, field.texts_at(end for end in ends if not has_failed(guesses, end)))
        )
        # Numbers normally need no entry in RESULTS. But for a set's add or remove, 0 and 1 may say whether
        # the set changed. That is evident for commands such as Redis's SADD, which return such a count.
        if function.result is ResultKind.CHANGED and words.keys() == {"0", "1"} and guesses.fits_type("set"):
            texts = (text.lower() for text, other in guesses.function_names.items() if other == name)
            question = f"Does {name} return 1 exactly if it changed the set? See RESULTS."
            guesses.add_question(question, is_evident=COUNTING_COMMANDS.issuperset(texts))
        elif len(words) > _MAX_FLAG_WORDS or all(word in ALL_BOOLEANS or word.isdigit() for word in words):
            continue
        guesses.flag_functions.append(name)
        for word in words:
            is_success = word.lower() in OK_STATUSES | SUCCESS_WORDS | {"granted"}
            # A known spelling, such as `t`, has its own value. A word of success is True, and so is a word
            # that all calls return, although that needs a question. Any other word is None: unknown.
            guesses.flags[word] = FLAG_CELLS.get(word.lower(), is_success or len(words) == 1 or None)
            if not (is_success or word.lower() in FLAG_CELLS):
                unclear.append(word)
    if unclear:
        listed = shorten_input(", ".join(map(repr, dict.fromkeys(unclear))))
        guesses.unanswered.append(f"What does the result {listed} mean? See RESULTS.")


def guess_token(guesses: Guesses) -> None:
    """Find the fencing token of a lock: a number that only the acquisitions return."""
    names = [name for name, function in guesses.meanings.items() if function.name == "acquire"]
    if len(names) != 1 or not guesses.fits_type("lock"):
        return
    ends = [end for name, _, end in guesses.iter_operations() if name in names]
    for field in guesses.list_unassigned():
        texts, is_named = set(field.texts_at(ends)) - {""}, bool(field.name_words & {"fence", "fencing"})
        if (is_named or "token" in field.name_words) and len(texts) > 1 and all(map(str.isdigit, texts)):
            guesses.token = names[0], field
            question = f"Is {field.name} a fencing token, which must rise? If not, remove it from the result."
            guesses.add_question(question, is_evident=is_named)
            return


def guess_counts(guesses: Guesses) -> None:
    """Name an increment `add_and_get` or `get_and_add`, if its replies are the counts after it or before.

    The result of a plain increment is only an acknowledgement, and is not checked. Its count is looked for in
    the first field that holds another function's result, such as that of the reads.
    """
    count = next(iter(guesses.results.values()), None)
    functions = match_functions(guesses.function_names.values(), "counter")
    if count is None or not guesses.fits_type("counter") or guesses.datatype not in (None, "counter"):
        return
    for name, function in functions.items():
        amount = guesses.arguments.get(name)
        is_increment = function.argument is ArgumentKind.AMOUNT and function.name != "dec"
        if not is_increment or function.result is not ResultKind.ACKNOWLEDGEMENT:
            continue
        if isinstance(amount, Field) and (new := _choose_increment(guesses, name, amount, count)):
            guesses.function_names = {
                text: new if old == name else old for text, old in guesses.function_names.items()
            }
            guesses.arguments[new], guesses.results[new] = guesses.arguments.pop(name), count
            guesses.datatype = "counter"
            guesses.meanings = meanings(guesses.function_names.values(), "counter")
            guesses.questions.append(f"Is {name} {new}? Its replies in {count.name} suggest that.")


def _choose_increment(guesses: Guesses, name: str, amount: Field, count: Field) -> str:
    """Return `add_and_get` or `get_and_add` if the replies clearly fit only one of them, and else "".

    Suppose that increments by 5, 2 and 4 return 5, 7 and 11. A reply *continues* another if the two differ by
    the amount of its call. Here 7 - 2 = 5 and 11 - 4 = 7, so the replies are the counts after each increment:
    `add_and_get`. With `get_and_add`, the replies would be 0, 5 and 7, where 0 + 5 = 5 and 5 + 2 = 7.
    """
    key = guesses.roles.get("key")
    try:
        calls = [
            (key.texts[call] if key else "", int(amount.texts[call]), int(count.texts[end]))
            for other, call, end in guesses.iter_operations()
            if other == name and count.texts[end] and not has_failed(guesses, end)
        ]
    except ValueError:
        return ""
    replies = {(key, reply) for key, _, reply in calls}
    continued = Counter(
        {
            function: sum((key, reply + sign * step) in replies for key, step, reply in calls)
            for function, sign in (("add_and_get", -1), ("get_and_add", 1))
        }
    )
    (best, most), (_, fewer) = continued.most_common()
    is_clear = most >= max(_MOSTLY * len(calls), _ENOUGH) and fewer < _MOSTLY * most
    return best if is_clear and amount is not count else ""
