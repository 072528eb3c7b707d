"""Guess the data type if the functions fit several: a queue, a stack, a priority queue, or a Kafka log.

    op    data
    push  1
    push  2
    pop   1
    pop   2

By their names, these functions are a stack's. But the oldest element leaves first, so this may be a queue,
and checking it as a stack would be a false alarm. So the order in which elements leave is compared with the
type, and a mismatch becomes a question.
"""

from collections import Counter
from collections.abc import Sequence
from typing import Any

from dscheck.common.lexicon.headers import PRIORITY_WORDS
from dscheck.histories.mappings.draft.guesses import Guesses, Messages
from dscheck.histories.mappings.draft.sample import Field
from dscheck.histories.mappings.fields import parse_value
from dscheck.specifications.meanings import match_functions


def guess_queue(guesses: Guesses) -> None:
    """Decide between a queue and the other types that its functions fit.

        the functions also fit              decision
        a log, and a field is an offset     a log, if `_guess_log` finds its fields
        a log, without such a field         a queue, with a question
        a priority queue, but no stack      a queue; `check_queue_order` later looks at the data

    Otherwise nothing changes. The last case does not apply if a function is named `dequeue` already.
    """
    names = set(guesses.function_names.values())
    if not guesses.fits_type("queue"):
        return
    if guesses.fits_type("log"):
        if any("offset" in field.name_words for field in guesses.sample.fields):
            _guess_log(guesses)
            return
        guesses.questions.append("Are the FUNCTIONS those of a queue, rather than of a log with offsets?")
    elif guesses.fits_type("priority-queue") and not guesses.fits_type("stack") and "dequeue" not in names:
        guesses.may_have_priorities = True
    else:
        return
    _rename(guesses, "queue")


def check_queue_order(guesses: Guesses) -> None:
    """Add a question whether the queue is a priority queue.

    The question prevents a verdict if a field is named like a priority, or if the smallest or the largest
    element is taken more often than the oldest.
    """
    if not guesses.may_have_priorities or "dequeue" not in guesses.results:
        return
    taken = _count_orders(guesses, "dequeue")
    is_named = any(field.name_words & PRIORITY_WORDS for field in guesses.sample.fields)
    is_fifo = not is_named and taken["oldest"] >= max(taken["smallest"], taken["largest"])
    guesses.add_question(
        "Are the FUNCTIONS those of a queue, rather than of a priority queue?", is_evident=is_fifo
    )


def check_stack_order(guesses: Guesses) -> None:
    if guesses.fits_type("stack") and "pop" in guesses.results:
        taken = _count_orders(guesses, "pop")
        if taken["oldest"] > taken["newest"]:
            guesses.unanswered.append(
                "Are the FUNCTIONS those of a stack? If they are a queue's, name them enqueue and dequeue."
            )


def _count_orders(guesses: Guesses, take: str) -> Counter[str]:
    """Count how often a function takes the oldest, the newest, the smallest and the largest element.

    `take` is the function's name. After `push 2`, `push 1`, a `pop` of 2 counts as both oldest and largest.

    An element that no take ever returns is ignored. A call that timed out may have taken it, and it would
    otherwise seem to be the oldest forever.
    """
    results = guesses.results[take]
    taken = {
        results.texts[end]
        for name, end in zip(guesses.functions, guesses.return_rows, strict=True)
        if name == take
    }
    waiting: list[Any] = []
    counts = Counter[str]()
    for name, call, end in guesses.iter_operations():
        if isinstance(argument := guesses.arguments.get(name), Field) and argument.texts[call] in taken:
            waiting.append(_to_sortable(argument.texts[call]))
        elif name == take and (element := _to_sortable(results.texts[end])) in waiting:
            ends = {
                "oldest": waiting[0],
                "newest": waiting[-1],
                "smallest": min(waiting),
                "largest": max(waiting),
            }
            counts.update(order for order, candidate in ends.items() if candidate == element)
            waiting.remove(element)
    return counts


def _to_sortable(text: str) -> tuple[bool, Any]:
    value = parse_value(text)
    return (False, value) if isinstance(value, int | float) else (True, text)


def _rename(guesses: Guesses, datatype: str) -> None:
    """Give each function its own name in this data type, such as `enqueue` for `offer`."""
    functions = match_functions(guesses.function_names.values(), datatype)
    guesses.function_names = {text: functions[name].name for text, name in guesses.function_names.items()}
    guesses.meanings = {function.name: function for function in functions.values()}


def _guess_log(guesses: Guesses) -> None:
    """Find the value and the offset of a send, and the list of messages that a poll returns.

        op    value  offset  messages
        send  a      0
        poll                 [{"offset": 0, "data": "a"}]

    Here the field `value` and the name `data` in `messages` share the text "a". So `value` is the argument of
    `send`, and `messages` is the result of `poll`. If no such link is found, nothing changes.
    """
    functions = match_functions(guesses.function_names.values(), "log")
    is_send = [functions[name].name == "send" for name in guesses.functions]
    sends = [row for row, marked in zip(guesses.call_rows, is_send, strict=True) if marked]
    fields = [candidate for candidate in guesses.list_unassigned() if candidate.share_filled(sends)]
    offset = next((candidate for candidate in fields if "offset" in candidate.name_words), None)
    # Each link is (the number of shared texts, a field of the sends, a name within the polled messages). Sent
    # values are mostly distinct, so a field with many repetitions, such as a partition, is no candidate.
    links = [
        (len(values & {*field.texts_at(sends)}), field, Messages(messages, offset_name, name))
        for messages in guesses.list_unassigned()
        for offset_name, name, values in _list_message_values(messages)
        for field in fields
        if field is not offset and len(set(field.texts_at(sends))) > len(sends) / 2
    ]
    shared_count, argument, messages = max(links, key=lambda link: link[0], default=(0, None, None))
    # Separate records for calls and returns are not handled.
    if offset and shared_count and argument and messages and "event" not in guesses.roles:
        _rename(guesses, "log")
        guesses.arguments, guesses.results = {"send": argument}, {"send": offset, "poll": messages.field}
        guesses.messages = messages
        guesses.questions.append(f"Is {argument.name} the value that is sent, and {offset.name} its offset?")


def _list_message_values(field: Field) -> Sequence[tuple[str, str, set[str]]]:
    """For cells that are lists of objects with offsets, list (offset's name, another name, its values)."""
    items = [item for cell in field.cells if type(cell) is list for item in cell]
    if not items or not all(type(item) is dict and item.keys() == items[0].keys() for item in items):
        return []
    offset = next((name for name in items[0] if "offset" in name.lower()), None)
    names = [name for name in items[0] if name != offset]
    return [(offset, name, {str(item[name]) for item in items}) for name in names if offset]
