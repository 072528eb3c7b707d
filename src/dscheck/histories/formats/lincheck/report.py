"""Parse the table of results in a report of Lincheck.

Current versions separate the parts by rules. Those before 2.20 have titles, and list the init and post parts:

    |    Thread 1    |      Thread 2       |         Init part:
    | ------------------------------------ |         [addLast(1): void]
    | addLast(1)     |                     |         Parallel part:
    | ------------------------------------ |         | pollFirst(): 1 | addFirst(0): void       |
    | pollFirst(): 1 | addFirst(0): void   |         |                | peekLast():  1    [0,1] |
    |                | peekLast(): 1 [0,1] |

The text before the table is skipped, and so is all after it, such as the interleaving.
"""

import re
from collections.abc import Iterator, Sequence
from itertools import dropwhile
from typing import Any, Final, NamedTuple

from dscheck.histories.errors import HistoryError
from dscheck.histories.formats.detection import LINCHECK_PREFIX, LINCHECK_TITLE
from dscheck.histories.formats.lincheck.separate_results import join_results

VOID: Final = "void"
_CALL: Final = re.compile(
    r"(?P<function>[\w$]+)\((?P<arguments>.*?)\)(?: \+ (?:prompt_)?cancel)?(?:\s*:\s*(?P<result>.*)|\s*)"
)
"""`+ cancel` marks a call that is cancelled if it suspends. Its result says whether it was."""
_CLOCK: Final = re.compile(r"\s\[((?:\d+|-)(?:,(?:\d+|-))+)\]$")
_RULE: Final = re.compile(r"\|[\s|-]*-[\s|-]*\|")
_THREADS: Final = re.compile(r"(\|\s*Thread \d+\s*)+\|")
_PART_TITLE: Final = re.compile(r"(Init|Parallel|Post) part:")
_LITERALS: Final = {"null": None, "true": True, "false": False}
_INTEGER: Final = re.compile(r"-?\d{1,20}")
_ELLIPSES: Final = ("...", "\N{HORIZONTAL ELLIPSIS}")
_FIX: Final = "give the table under `= Invalid execution results =` as Lincheck printed it"


class Call(NamedTuple):
    line: int
    thread: int
    """Counted from 0."""
    function: str
    arguments: tuple[Any, ...]
    result: str
    """As it was printed; VOID if there is none."""
    clock: tuple[int, ...]
    """Empty if none was printed."""


Part = list[Call]
"""The calls of each thread are in their order."""


def parse_scenario(lines: Sequence[str]) -> list[Part]:
    """Return the parts of the table of results, which test runners may repeat.

    Raises HistoryError if it is malformed, or if another table differs from it.
    """
    lines = [re.sub(f"^{LINCHECK_PREFIX}", "", line) for line in lines]
    lines = join_results(lines, _split_items)
    first, *others = [number for number, line in enumerate(lines) if LINCHECK_TITLE.search(line)] or [0]
    parts = _parse_table(lines, first)
    for start in others:
        if _without_lines(_parse_table(lines, start)) != _without_lines(parts):
            raise HistoryError("the results of a second scenario", line=start + 1, fix="check each alone")
    return parts


def _without_lines(parts: Sequence[Part]) -> list[Part]:
    return [[call._replace(line=0) for call in part] for part in parts]


def _parse_table(lines: Sequence[str], start: int) -> list[Part]:
    """Parse the first table from this index on."""
    numbered = enumerate(map(str.strip, lines[start:]), start + 1)
    parts: list[Part] = [[]]
    for number, line in dropwhile(lambda item: not _begins_table(item[1]), numbered):
        if _RULE.fullmatch(line) or _PART_TITLE.fullmatch(line) or _THREADS.fullmatch(line):
            parts.append([])
        elif line.startswith("|"):
            parts[-1] += _parse_row(line, number)
        elif line.startswith("[") and not parts[-1] and _PART_TITLE.fullmatch(lines[number - 2].strip()):
            parts[-1] += (_parse_call(text, number, 0) for text in _split_items(line[1:].removesuffix("]")))
        elif line:
            is_cut = line in _ELLIPSES and "):" in lines[number - 2] and not _has_titles(lines, start, number)
            if is_cut or _is_within_table(lines, number - 1):
                raise HistoryError(f"{line!r} interrupts the table", line=number, fix=_FIX)
            break
    if not any(call.result != VOID for part in parts for call in part):
        raise HistoryError("no call of the scenario has a result", fix=_FIX)
    return list(filter(None, parts))


def _has_titles(lines: Sequence[str], start: int, end: int) -> bool:
    """A table with titles has no closing rule, so an ellipsis after a row may stand for the other text."""
    return any(_PART_TITLE.fullmatch(line.strip()) for line in lines[start:end])


def _is_within_table(lines: Sequence[str], index: int) -> bool:
    """Return whether a row of calls with results follows this line, so that the rest would be lost."""
    following = next(filter(None, map(str.strip, lines[index + 1 :])), "")
    return following.endswith("|") and "):" in following and not lines[index].rstrip().endswith(":")


def _begins_table(line: str) -> bool:
    return bool(_THREADS.fullmatch(line) or _PART_TITLE.fullmatch(line))


def _parse_row(line: str, number: int) -> Iterator[Call]:
    if not line.endswith("|"):
        raise HistoryError("the row is incomplete", line=number, fix=_FIX)
    for thread, cell in enumerate(map(str.strip, line[1:-1].split("|"))):
        if cell and not cell.startswith("STATE:"):
            yield _parse_call(cell, number, thread)


def _parse_call(text: str, line: int, thread: int) -> Call:
    clock: tuple[int, ...] = ()
    if found := _CLOCK.search(text):
        clock = tuple(0 if count == "-" else int(count) for count in found[1].split(","))
        text = text[: found.start()]
    if not (call := _CALL.fullmatch(text)):
        raise HistoryError(f"{text!r} is not a call", line=line, fix=_FIX)
    arguments = tuple(map(parse_value, _split_items(call["arguments"])))
    return Call(line, thread, call["function"], arguments, (call["result"] or "").strip() or VOID, clock)


def parse_value(text: str) -> Any:
    """Return the value of which Java's `toString` gave this text. Any other object stays a string.

    >>> parse_value("[1, null, [a, true]]")
    (1, None, ('a', True))
    """
    if text.startswith("[") and text.endswith("]"):
        return tuple(map(parse_value, _split_items(text[1:-1])))
    return int(text) if _INTEGER.fullmatch(text) else _LITERALS.get(text, text)


def _split_items(text: str) -> list[str]:
    """Split a text at the commas outside brackets."""
    items, depth, start = [], 0, 0
    for position, character in enumerate(text):
        if character in "([{":
            depth += 1
        elif character in ")]}":
            depth -= 1
        elif character == "," and depth == 0:
            items.append(text[start:position].strip())
            start = position + 1
    return [*items, text[start:].strip()] if text.strip() else []
