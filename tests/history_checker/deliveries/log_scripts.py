"""A short notation for sequential histories of a log."""

from __future__ import annotations

import re
from typing import Any

from dscheck.histories.building import Builder
from dscheck.histories.history import FAIL, INFO, OK, History


def build(script: str) -> History:
    """Build a history in which each word is `process:call`, or `process:call@partition`.

        a, a3           a send of a, and one that returns the offset 3
        [a_c], (ac)     a poll of a from the offset 0 and c from the offset 2, and one without offsets
        subscribe=g     joins the group g
        commit=2        a call with an offset; for `committed`, that is the result
        crash           any longer word is a call without an argument or a key

    A call that ends in `?` times out, and one that ends in `!` fails.
    """
    builder = Builder()
    for word in script.split():
        process, call, key = [*re.split("[:@]", word), "t"][:3]
        outcome, call = {"?": INFO, "!": FAIL}.get(call[-1], OK), call.rstrip("?!")
        function, _, detail = call.partition("=")
        result: Any = None
        if call[0] in "[(":
            result = [(at if call[0] == "[" else None, x) for at, x in enumerate(call[1:-1]) if x != "_"]
            row = builder.invoke(process, "poll", None, key=key)
        elif len(call) <= 2:
            row, result = (
                builder.invoke(process, "send", call[0], key=key),
                int(call[1]) if call[1:] else None,
            )
        elif function == "committed":
            row, result = builder.invoke(process, function, key=key), int(detail) if detail else None
        elif not detail:
            row = builder.invoke(process, function)
        elif function == "subscribe":
            row = builder.invoke(process, function, {"group": detail})
        else:
            row = builder.invoke(process, function, int(detail), key=key)
        builder.respond(row, result if outcome == OK else None, outcome=outcome)
    return builder.build()
