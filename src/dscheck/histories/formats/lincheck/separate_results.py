"""Rewrite a report of Lincheck 2.0 or earlier, which lists the calls and their results apart.

    Execution scenario (parallel part):
    | add(4) | remove(4) |
    Execution results (parallel part):         becomes  Parallel part:
    | true   | false     |                     becomes  | add(4): true | remove(4): false |

A log may have the scenarios of earlier iterations too. The results belong to the last one before them.
"""

import re
from collections.abc import Callable, Iterator, Sequence
from itertools import takewhile
from typing import Final

from dscheck.histories.errors import HistoryError

_TITLE: Final = re.compile(r"Execution (?P<kind>scenario|results) \((?P<part>init|parallel|post) part\):")

Split = Callable[[str], list[str]]


def join_results(lines: Sequence[str], split_list: Split) -> list[str]:
    """Return the lines with the calls beside their results. Raises HistoryError if the two do not match.

    Args:
        split_list: returns the items of a list without its brackets.
    """
    joined, calls = list(lines), dict[str, list[str]]()
    for index, line in enumerate(lines):
        if not (title := _TITLE.fullmatch(line.strip())):
            continue
        rows = list(takewhile(_is_row, map(str.strip, lines[index + 1 :])))
        if title["kind"] == "scenario":
            calls[title["part"]] = rows
            continue
        try:
            pairs = zip(calls.get(title["part"], ()), rows, strict=True)
            rows = [_join_row(*pair, split_list) for pair in pairs]
        except ValueError:
            problem, fix = (
                "the results do not match a scenario",
                "give the `Execution scenario` before them too",
            )
            raise HistoryError(problem, line=index + 1, fix=fix) from None
        joined[index : index + 1 + len(rows)] = [f"{title['part'].capitalize()} part:", *rows]
    return joined


def _is_row(line: str) -> bool:
    return (line[:1], line[-1:]) in (("[", "]"), ("|", "|"))


def _join_row(calls: str, results: str, split_list: Split) -> str:
    if calls.startswith("["):
        return f"[{', '.join(_join_cells(split_list(calls[1:-1]), split_list(results[1:-1])))}]"
    return f"| {' | '.join(_join_cells(calls[1:-1].split('|'), results[1:-1].split('|')))} |"


def _join_cells(calls: Sequence[str], results: Sequence[str]) -> Iterator[str]:
    for call, result in zip(map(str.strip, calls), map(str.strip, results), strict=True):
        if bool(call) != bool(result):
            raise ValueError
        yield f"{call}: {result}" if call else ""
