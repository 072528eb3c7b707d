"""Decide whether a line of a log that holds no record is harmless, or may be a damaged operation.

>>> words = OperationWords()
>>> words.resembles_operation("server started on port 80")
False
>>> words.resembles_operation("retrying put key=7"), words.resembles_operation('ey": 7, "value": 1}')
(True, True)

Dropping a read could hide a violation, and dropping a write could cause a false one. So a line that resembles
an operation is refused, not dropped.
"""

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import pairwise
from typing import Any, Final

from dscheck.histories.column_roles import ROLES, assign_roles
from dscheck.histories.normalize.report import NO_OPERATION, Report

IGNORE_FIX: Final = "repair it or, if it is no operation, skip such lines with {ignore_lines=REGEX}"
_COMMON_FUNCTIONS: Final = ("read", "write", "cas", "get", "put", "append", "enqueue", "dequeue", "txn")
_EVENT_TYPES: Final = {"invoke", "ok", "fail"}
_OPERAND_WORDS: Final = {"key", "value", "nil", "null", "->", *_EVENT_TYPES}
_DECISIVE_ROLES: Final = ("function", "key", "argument", "result", "value", "invoked", "returned", "micro")
"""The roles that only an operation has, unlike a time or a process."""
_WORD: Final = re.compile(r"""[^\s,;|=()\[\]{}"']+""")
_NUMBER: Final = re.compile(r"[-+]?\d+(\.\d+)?")
_FIELD: Final = re.compile(r"""(?<![\w.-])([\w.-]++)(?:["']\s*+:|=)|(?<![\w:]):([\w-]++)\s""")
"""A field name in JSON, Python, logfmt or EDN."""
_OBJECT_PART: Final = re.compile(r'"\s*+:\s*+["\d\[{tfn-]|^[^{]*\}[\s,]*+$|\{\s*+$|^[\s\d.]++$')
"""A field of a JSON object, the end or the beginning of a cut object, or a bare number."""
_MAX_EXAMINED: Final = 1 << 12


@dataclass(slots=True)
class OperationWords:
    """The lower-case words by which a file's operations are recognised: common ones, and the file's own."""

    functions: set[str] = field(default_factory=lambda: set(_COMMON_FUNCTIONS))
    operands: set[str] = field(default_factory=set)
    """Processes and keys."""
    fields: set[str] = field(
        default_factory=lambda: {name for role in _DECISIVE_ROLES for name in ROLES[role]}
    )

    def add(
        self, headers: Sequence[str], columns: Sequence[Iterable[Any]], user_roles: Mapping[str, str]
    ) -> None:
        """Add the words of a table."""
        present = {role: name for role, name in user_roles.items() if name in headers}
        for role, index in assign_roles(headers, present).columns.items():
            if role in _DECISIVE_ROLES:
                self.fields.add(headers[index].strip().lower())
            if role in ("function", "process", "key"):
                words = self.functions if role == "function" else self.operands
                words.update(_normalise_words(set(map(str, columns[index]))))

    def resembles_operation(self, line: str) -> bool:
        """Return whether a line may be an operation. Any one of these signs suffices:

            a part of a JSON object               ey": 7, "value": 1}
            two fields that operations have       key=7 value=1
            a function that is called             put(7)
            a function next to an operand         put 7, put x=1, ok put
            a function after a header for it      op put

        A function's name alone does not suffice, since `read` and `get` are also ordinary words.
        """
        line = line[:_MAX_EXAMINED]
        if _OBJECT_PART.search(line):
            return True
        field_names = {(quoted or keyword).lower() for quoted, keyword in _FIELD.findall(line)}
        if len(self.fields & field_names) > 1:
            return True
        called = re.findall(r"\b(\w++)\([^)]", line)  # as in `put(7)`
        if any(name.lower() in self.functions for name in called):
            return True
        words = list(_normalise_words(_WORD.findall(line)))
        if self.functions.isdisjoint(words):
            return False
        return any(
            (first in self.functions and (self._is_operand(second) or f"{second}=" in line.lower()))
            or (second in self.functions and (self._is_operand(first) or first in ROLES["function"]))
            for first, second in pairwise(words)
        )

    def _is_operand(self, word: str) -> bool:
        return word in self.operands or word in _OPERAND_WORDS or bool(_NUMBER.fullmatch(word))


def drop_other_line(line: str, number: int, words: OperationWords, report: Report) -> None:
    """Count a line that is no record, or refuse the file if the line resembles an operation."""
    if not report.error and words.resembles_operation(line):
        refuse_line(line, number, report)
    report.dropped[NO_OPERATION] += 1


def refuse_line(line: str, number: int, report: Report) -> None:
    problem = f"the line looks like a damaged or differently written operation: {line.strip()[:80]!r}"
    report.refuse(problem, line=number, fix=IGNORE_FIX)


def _normalise_words(words: Iterable[str]) -> Iterable[str]:
    return filter(None, (word.strip(" :").lower() for word in words))
