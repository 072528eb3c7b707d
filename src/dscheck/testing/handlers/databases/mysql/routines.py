"""Adds pauses to stored routines, and lets a session pass them. The list of sessions shows who is at one."""

import re
from collections.abc import Callable
from itertools import pairwise
from typing import Final

from dscheck.testing.handlers.databases.base import SERVER_TIME
from dscheck.testing.handlers.databases.mysql.statements import Statement, mask
from dscheck.testing.handlers.databases.routines import MYSQL, add_pauses, find_statement_end

_FIRST, _SECOND = "CONCAT('dscheck_first_', {id})", "CONCAT('dscheck_second_', {id})"
_FOREVER: Final = 1_000_000
_MARK: Final = "DO 'dscheck', X'"
_PAUSE: Final = (
    f"IF IS_USED_LOCK({_FIRST}) THEN {_MARK}{{text}}', GET_LOCK({_FIRST}, {_FOREVER}), "
    f"RELEASE_LOCK({_FIRST}); DO GET_LOCK({_SECOND}, {_FOREVER}), RELEASE_LOCK({_SECOND}); END IF; "
)
_DEFINITION: Final = re.compile(
    r"(?:^|(?<=;))\s*(?:BEGIN\s+NOT\s+ATOMIC\b|CREATE\b(?!\s+(?:TABLE|VIEW|EVENT|PACKAGE)\b)[^(;]*?"
    r"\b(?P<kind>PROCEDURE|FUNCTION|TRIGGER)\s+(?:IF NOT EXISTS\s+)?(?:[\w`]+\.)?(?P<name>[\w`$]+))"
)
_SHORT_TRIGGER: Final = re.compile(
    r"[^;]*?\bFOR\s+EACH\s+ROW\s+(?:(?:FOLLOWS|PRECEDES)\s+\S+\s+)?"
    r"(?=(?:INSERT|UPDATE|DELETE|REPLACE|CALL|IF|CASE|LOOP|WHILE|REPEAT|FOR)\b)"
)
"""The head of a trigger whose body needs a block for its pauses."""
_CALL: Final = re.compile(r"\bcall\s+(?:[\w$`]+\.)?`?([\w$]+)|(?<![\w$])([\w$]+)`?\s*\(")
_WRITE: Final = r"\b(INSERT|UPDATE|DELETE|REPLACE)\b"
_MORE_THAN_A_STATEMENT: Final = (
    r"\b(TRANSACTION|COMMIT|ROLLBACK|AUTOCOMMIT|CALL|EXECUTE|LOOP|WHILE|REPEAT|IF|CASE|HANDLER|CREATE|ALTER"
    r"|DROP|TRUNCATE|FOR)\b|;.*;"
)


class Routines:
    """`run` executes a statement on the connection that holds the pauses' locks."""

    def __init__(self, run: Callable[[str], object]) -> None:
        self.have_pauses = False
        self._run = run
        self._bodies: dict[str, str] = {}
        """The code after the name of each routine, by that name in lower case."""

    def rewrite(self, text: str) -> str:
        """Add pauses to the routines and compound statements in a client's query."""
        if not re.search(r"(?i)\b(create|atomic)\b", text) or _MARK in text:
            return text
        definitions = list(_DEFINITION.finditer(mask(text)))
        starts = [definition.start() for definition in definitions]
        parts = [text[start:end] for start, end in pairwise([0, *starts, len(text)])]
        for definition, part in zip(definitions, parts[1:], strict=True):
            if definition["kind"] in ("PROCEDURE", "FUNCTION"):
                name = text[slice(*definition.span("name"))].strip("`").lower()
                self._bodies[name] = Statement(part[definition.end() - definition.start() :]).code
        new = parts[0] + "".join(map(self._add_pauses, parts[1:]))
        self.have_pauses |= new != text
        return new

    def _add_pauses(self, text: str) -> str:
        if short := _SHORT_TRIGGER.match(mask(text)):
            start, end = short.end(), find_statement_end(mask(text).lower(), short.end())
            text = f"{text[:start]}BEGIN {text[start:end]}; END{text[end:]}"
        code = mask(text).lower()
        if ";" in re.split(r"\bbegin\b", code)[0]:  # the block is no part of this routine
            return text
        build_pause = _build_pause_before_write if "row_count" in code else _build_pause
        return add_pauses(text, code, MYSQL, self._bodies.keys(), build_pause)

    def list_called(self, statement: Statement) -> list[str]:
        """Return the bodies of the routines that a statement calls, directly or not."""
        called: dict[str, str] = {}
        texts = [statement.text] if self._bodies else []
        for text in texts:
            for procedure, function in _CALL.findall(text.lower()):
                if (name := function or procedure) in self._bodies and name not in called:
                    called[name] = self._bodies[name]
                    texts.append(called[name])
        return list(called.values())

    def may_write(self, statement: Statement) -> bool:
        """Return whether a statement calls a routine that writes or locks rows."""
        return any(re.search(rf"{_WRITE}|\bSHARE\b", body) for body in self.list_called(statement))

    def is_single_write(self, statement: Statement) -> bool:
        """Return whether a `CALL` has the same meaning in a transaction of its own."""
        bodies = self.list_called(statement)
        has_one_write = len(bodies) == 1 and re.search(_WRITE, bodies[0])
        return bool(has_one_write) and not re.search(_MORE_THAN_A_STATEMENT, bodies[0])

    def may_commit_a_write(self, statement: Statement) -> bool:
        """Return whether a routine may write outside of a transaction, if its caller has none."""
        bodies = self.list_called(statement) if statement.verb == "CALL" else [statement.code]
        outside = (re.sub(r"\bSTART TRANSACTION\b.*?\bCOMMIT\b", "", body) for body in bodies)
        return not bodies or any(re.search(rf"{_WRITE}|\b(CALL|EXECUTE)\b", code) for code in outside)

    def may_set_timeout(self, statement: Statement) -> bool:
        return any("LOCK_WAIT_TIMEOUT" in body for body in self.list_called(statement))

    def may_read_clock(self, statement: Statement) -> bool:
        return any(re.search(SERVER_TIME, body.lower()) for body in self.list_called(statement))

    def skips_pauses(self, statement: Statement) -> bool:
        """Return whether a statement calls a routine in which only writes have pauses."""
        return any("ROW_COUNT" in body and "SELECT" in body for body in self.list_called(statement))

    def enable_pauses(self, session_id: int) -> None:
        self._run(f"DO GET_LOCK({_FIRST}, {_FOREVER})".format(id=session_id))

    def disable_pauses(self, session_id: int) -> None:
        self._run(f"DO RELEASE_LOCK({_FIRST})".format(id=session_id))

    def resume(self, session_id: int) -> None:
        self._run(
            f"DO GET_LOCK({_SECOND}, {_FOREVER}), RELEASE_LOCK({_FIRST}), "
            f"GET_LOCK({_FIRST}, {_FOREVER}), RELEASE_LOCK({_SECOND})".format(id=session_id)
        )


def read_pause(running: str) -> str:
    """Return the statement after a pause, or "" if the statement that a session runs is no pause."""
    return bytes.fromhex(running.split("'")[3]).decode(errors="replace") if running.startswith(_MARK) else ""


def is_leaving_pause(running: str) -> bool:
    return "'dscheck_second_'" in running


def _build_pause_before_write(statement: str) -> str:
    """A pause resets `ROW_COUNT()`, which does no harm before a statement that sets it."""
    sets_count = re.match(r"(?i)(insert|update|delete|replace|commit|rollback)\b", statement)
    return _build_pause(statement) if sets_count and "row_count" not in statement.lower() else ""


def _build_pause(statement: str) -> str:
    return _PAUSE.format(id="CONNECTION_ID()", text=statement.encode(errors="replace").hex())
