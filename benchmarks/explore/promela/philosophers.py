"""Dining philosophers, after Dijkstra (1971)."""

from __future__ import annotations

from typing import Final

from benchmarks.explore.promela import format_options

_TEXT: Final = """\
/* {nodes} philosophers, each with a fork to the left of the same number. */

mtype = {{ think, wait, eat }};

mtype does[{nodes}] = think;
bool taken[{nodes}];

active proctype table() {{
end:
    do
{options}
    od
}}
"""

_OPTIONS: Final = (
    "does[{p}] == think && !taken[{left}] -> does[{p}] = wait; taken[{left}] = true",
    "does[{p}] == wait && !taken[{right}] -> does[{p}] = eat; taken[{right}] = true; "
    "assert(does[{before}] != eat && does[{after}] != eat)",
    "does[{p}] == eat -> does[{p}] = think; taken[{left}] = false; taken[{right}] = false",
)


def text(nodes: int) -> str:
    steps = []
    for p in range(nodes):
        before, after = (p - 1) % nodes, (p + 1) % nodes
        steps += [option.format(p=p, left=p, right=before, before=before, after=after) for option in _OPTIONS]
    return _TEXT.format(nodes=nodes, options=format_options(steps))
