"""A register on one server: every client writes its own letter, and then reads."""

from __future__ import annotations

from typing import Final

from benchmarks.explore.promela import format_options

_TEXT: Final = """\
/* {clients} clients.  Each has one message in flight, to or from it, until it is done.  A client's
   letter is its number plus 1, and 0 is what the server holds at first. */

mtype = {{ put, put_done, get, got, done }};

byte value;
mtype message[{clients}] = put;
byte content[{clients}];              /* of a message `got` */

active proctype system() {{
end:
    do
{options}
    od
}}
"""

_OPTIONS: Final = (
    "message[{c}] == put -> value = {c} + 1; message[{c}] = put_done",
    "message[{c}] == put_done -> message[{c}] = get",
    "message[{c}] == get -> message[{c}] = got; content[{c}] = value",
    "message[{c}] == got -> assert(content[{c}] > 0); message[{c}] = done; content[{c}] = 0",
)
"""The assertion keeps `content` in the state: SPIN drops variables that are never read."""


def text(clients: int) -> str:
    steps = (option.format(c=c) for c in range(clients) for option in _OPTIONS)
    return _TEXT.format(clients=clients, options=format_options(steps))
