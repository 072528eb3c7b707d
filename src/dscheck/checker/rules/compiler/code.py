"""The syntax that the engine interprets. `Op` in engine/model/src/compiled/code.rs lists the operations."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, Final, NamedTuple

RAISES: Final = "it raises an exception"
ASSERTION_FAILS: Final = "an assertion fails"
"""The arguments of `Unsupported` for the statements that always end a run."""


@dataclass(slots=True)
class Node:
    op: str
    children: Sequence[Node] = ()
    argument: Any = None
    location: int = 0
    """For a statement: the number of its line in `Locations`."""


class Function(NamedTuple):
    parameters: Sequence[str]
    """Without `*args` and `**keywords`."""
    positional_only: int
    positional: int
    defaults: dict[str, Any]
    frame_size: int
    body: Node
    has_star: bool = False
    has_keywords: bool = False


def constant(value: Any) -> Node:
    return Node("Constant", (), value)


def call(function: Any, *arguments: Node) -> Node:
    if (
        function is isinstance
        and len(arguments) == 2
        and not {"Star", "Keyword"} & {one.op for one in arguments}
    ):
        return Node("IsInstance", arguments)
    return Node("Call", (constant(function), *arguments))


class Locations:
    """Numbers the lines of compiled code, from 1."""

    def __init__(self) -> None:
        self.lines: list[tuple[str, int]] = [("", 0)]
        self._numbers: dict[tuple[str, int], int] = {}

    def number(self, file: str, line: int) -> int:
        number = self._numbers.setdefault((file, line), len(self.lines))
        if number == len(self.lines):
            self.lines.append((file, line))
        return number
