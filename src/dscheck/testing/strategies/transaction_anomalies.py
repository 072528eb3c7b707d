"""Minimal examples of the classic isolation anomalies, for insertion into generated histories.

An example has a string for each transaction. In `("a= a+1", "a= a+2", "a=12")`, two transactions each find
the key `a` empty and then append to it, and a third reads [1, 2]. That is a lost update.

The examples use the keys a and b, and generated transactions use others. So a history has exactly the anomaly
that was inserted.
"""

from collections.abc import Sequence
from typing import Final

from dscheck.consistency.levels import list_implied
from dscheck.histories.building import Micro
from dscheck.histories.history import FAIL, OK
from dscheck.testing.strategies.simulation import Handling, Request

EXAMPLES: Final = {
    "dirty-write": ("a+1 b+1", "a+2 b+2", "a=12 b=21"),
    "aborted-read": ("!a+1", "a=1"),
    "intermediate-read": ("a+1 a+2", "a=1"),
    "circular-information-flow": ("a+1 b=2", "b+2 a=1"),
    "non-repeatable-read": ("a+1", "a= a=1"),
    "fractured-read": ("a+1 b+2", "a= b=2"),
    "lost-update": ("a= a+1", "a= a+2", "a=12"),
    "long-fork": ("a+1", "b+2", "a=1 b=", "a= b=2"),
    "write-skew": ("a= b= a+1", "a= b= b+2", "a=1 b=2"),
}
"""The transactions of each anomaly, under its name in `verify`, from the weakest level up.

`a+1` writes or appends 1 to key a. `a=12` reads the list [1, 2], or its last element from a register. A
leading `!` aborts the transaction.
"""
MAX_EXAMPLE_TRANSACTIONS: Final = max(map(len, EXAMPLES.values()))
VIOLATED_LEVELS: Final = {
    "dirty-write": {"read-uncommitted"},
    "aborted-read": {"read-committed"},
    "intermediate-read": {"read-committed"},
    "circular-information-flow": {"read-committed"},
    "non-repeatable-read": {"read-atomic"},
    "fractured-read": {"read-atomic"},
    "lost-update": {"repeatable-read", "snapshot-isolation", "parallel-snapshot"},
    "long-fork": {"repeatable-read", "snapshot-isolation", "prefix"},
    "write-skew": {"repeatable-read"},
}
"""The weakest levels that forbid each anomaly."""
ALIASES: Final = {
    "G0": "dirty-write",
    "G1a": "aborted-read",
    "G1b": "intermediate-read",
    "G1c": "circular-information-flow",
    "G-single": "fractured-read",
    "read-skew": "fractured-read",
    "G2-item": "write-skew",
}
"""Other names of the anomalies, mostly Adya's."""
UNOBSERVABLE_EXAMPLES: Final = {"dirty-write": ("rw-register",)}
"""The data types whose reads cannot reveal an anomaly.

A dirty write shows as two keys with opposite orders of writes. Only the read of a list returns that order.
"""


def list_allowed_examples(level: str, datatype: str) -> list[str]:
    """Return the examples that a level allows, regardless of their clients and timing.

    A level forbids an example if it is one of the example's `VIOLATED_LEVELS`, or implies one of them.
    """
    # These levels also constrain the order in real time or in sessions. Whether they allow an example may
    # thus depend on where it is inserted.
    if level.startswith(("strict-", "strong-")):
        return []
    unobservable = [name for name, datatypes in UNOBSERVABLE_EXAMPLES.items() if datatype in datatypes]
    return [
        name
        for name in EXAMPLES
        if name not in unobservable and not VIOLATED_LEVELS[name] & (list_implied(level) | {level})
    ]


def insert_example(
    datatype: str, anomaly: str, requests: Sequence[Request], positions: Sequence[int]
) -> list[Request]:
    """Insert an example's transactions among the requests, with separate keys and clients.

    `positions` are indices in `requests`, at least one for each transaction. The example gets the first
    client numbers, and those of the other requests are shifted.

    The store is correct, and would not produce the anomaly. So the example's requests are not executed
    (`effects=0`), and their results are dictated (`forced_result`).
    """
    texts = EXAMPLES[anomaly]
    mixed = [request._replace(client=request.client + len(texts)) for request in requests]
    # Insert from the back, so that the earlier positions stay valid.
    for number, position in reversed(list(zip(range(len(texts)), sorted(positions), strict=False))):
        steps = [_parse_step(word, datatype == "list-append") for word in texts[number].strip("!").split()]
        values_read = tuple(value for kind, _, value in steps if kind == "r")
        handling = Handling(
            FAIL if texts[number].startswith("!") else OK, effects=0, forced_result=values_read
        )
        argument = tuple((kind, key, None if kind == "r" else value) for kind, key, value in steps)
        # The lead and lag let the example's transactions overlap.
        overlap = len(texts)
        request = Request("txn", argument, client=number, handling=handling, lead=overlap, lag=overlap)
        mixed.insert(position, request)
    return mixed


def _parse_step(word: str, is_list: bool) -> Micro:
    """Parse one word of an example into a micro-operation: (kind, key, value).

    >>> _parse_step("a+1", is_list=True), _parse_step("a=12", is_list=False)
    (('append', 'a', 1), ('r', 'a', 2))
    """
    key, values = word[0], tuple(map(int, word[2:]))
    if word[1] == "+":
        return "append" if is_list else "w", key, values[0]
    return "r", key, values if is_list else next(reversed(values), None)
