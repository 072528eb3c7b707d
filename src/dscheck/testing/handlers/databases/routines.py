"""Finds the places in a stored routine at which others may run: before each statement that uses data.

The relay adds a *pause* there when a client defines the routine. A pause takes and releases two locks that
belong to the session. They are free unless the session's request is a step. Then dscheck holds the first, and
lets the routine go on to its next pause like this:

    take the second; release the first; take the first, once the routine has passed it; release the second

>>> body = "begin x := 1; if x > 0 then update t set n = x; end if; end"
>>> add_pauses(body, body, PLPGSQL, set(), lambda text: f"<{text}> ")
'begin x := 1; if x > 0 then <update t set n = x> update t set n = x; end if; end'
"""

import re
from collections.abc import Callable, Iterator, Mapping, Set
from typing import Final, NamedTuple

MAX_PAUSES: Final = 20
"""In one request. A trigger may run for each of many rows."""
MIN_SLEEP_SECONDS: Final = 0.1
"""Others run during a statement's sleep if it is this long. A shorter one could end before it is noticed."""
_USES_DATA: Final = re.compile(
    r"\b(select|insert|update|delete|merge|truncate|perform|execute|call|open|commit|rollback|nextval|setval"
    r"|\w+_lock|\w+_advisory_\w+)\b|^(lock|replace)\b"
)
_BEGIN: Final = r"(?<![.\w])begin\b(?!\s*[=,;])(\s+not\s+atomic\b)?"
_START: Final = re.compile(r"\s*((?:<<[^>]*>>\s*|\w+\s*:(?!=)\s*)?(\w+|\S))")
"""The first word of a statement, after any label."""
_NO_STATEMENTS: Final = ("declare", "end", "else", "elsif", "elseif", "when", "exception", "until")
"""The parts that begin with these words get no pause, even if they use data."""


class Dialect(NamedTuple):
    heads: Mapping[str, str]
    """For the first word of each part that is not a simple statement, the pattern at which the part ends."""
    pauses_before_commit: bool
    """Whether a routine that controls transactions needs a pause after its last write."""


_HEADS: Final = {
    **dict.fromkeys(("loop", "else", "exception"), ""),
    **dict.fromkeys(("if", "elsif", "elseif", "case", "when"), r"\bthen\b"),
    "begin": r"(\s+not\s+atomic\b)?",
}
PLPGSQL: Final = Dialect(
    {**_HEADS, **dict.fromkeys(("while", "for", "foreach"), r"\bloop\b"), "declare": _BEGIN}, True
)
MYSQL: Final = Dialect(
    {**_HEADS, **dict.fromkeys(("while", "for"), r"\b(do|loop)\b"), "declare": f";|{_BEGIN}", "repeat": ""},
    False,
)


class _Part(NamedTuple):
    """A simple statement, or the head of a compound one, such as `IF ... THEN`."""

    word: str
    start: int
    end: int


def add_pauses(
    body: str, code: str, dialect: Dialect, routines: Set[str], build_pause: Callable[[str], str]
) -> str:
    """Return the body with pauses.

    Args:
        code: The body in lower case, with blanks or placeholders for what is not code.
        routines: The names of the user's routines.
        build_pause: Returns a pause, given the text for the report.
    """
    may_commit = dialect.pauses_before_commit and re.search(r"\b(commit|rollback|call)\b", code)
    pauses: dict[int, str] = {}
    follows_write = False
    for part in _list_parts(code, dialect):
        text = code[part.start : part.end]
        uses_data = _USES_DATA.search(text) or not routines.isdisjoint(re.findall(r"\b(\w+)\s*\(", text))
        has_pause = bool(uses_data) and part.word not in _NO_STATEMENTS
        if has_pause:
            pauses[part.start] = " ".join(body[part.start : part.end].split()).rstrip(";")
        elif follows_write and may_commit:
            pauses[part.start] = "go on"
        follows_write = has_pause and part.word not in (*dialect.heads, "commit", "rollback")
    for position in reversed(pauses):
        body = body[:position] + build_pause(pauses[position]) + body[position:]
    return body


def find_statement_end(code: str, start: int) -> int:
    """Return where a simple or compound statement of MySQL ends, before its semicolon."""
    depth, position = 0, start
    while word := _START.match(code, position):
        position = _find_end(code, word.end(), MYSQL.heads.get(word[2], ";"))
        if word[2] in ("begin", "if", "case", "loop", "while", "repeat", "for"):
            depth += 1
        elif word[2] in ("end", "until"):
            depth -= 1
        if not depth:
            break
    return len(code[:position].rstrip().removesuffix(";").rstrip())


def describe_pause(text: str, number: int) -> str:
    return f"{text} (routine, step {number})"


def find_sleep(text: str) -> float | None:
    """Return the seconds for which a statement sleeps, if they are a literal, and not too few."""
    call = re.search(r"(?i)\b(?:pg_)?sleep\s*\(\s*'?(\d*\.?\d+)'?\s*(?:::[\w ]+)?\)", text)
    return float(call[1]) if call and float(call[1]) >= MIN_SLEEP_SECONDS else None


def _list_parts(code: str, dialect: Dialect) -> Iterator[_Part]:
    """Yield the parts of the first block."""
    position, depth = _find_end(code, 0, _BEGIN), 1
    while depth and (start := _START.match(code, position)):
        word = start[2]
        position = start.end() if word == ";" else _find_end(code, start.end(), dialect.heads.get(word, ";"))
        yield _Part(word, start.start(1), position)
        text = code[start.start(2) : position]
        if word == "begin" or (word == "declare" and not text.endswith(";")):
            depth += 1
        elif word == "end" and not re.match(r"end\s+(if|case|loop|while|repeat|for)\b", text):
            depth -= 1


def _find_end(code: str, start: int, pattern: str) -> int:
    """Return the end of the first match that is outside of parentheses."""
    depth = 0
    for match in re.compile(rf"{pattern}|[()]").finditer(code, start):
        if match[0] in ("(", ")"):
            depth += 1 if match[0] == "(" else -1
        elif not depth:
            return match.end()
    return len(code)
