"""Adds pauses to PL/pgSQL, and lets a backend pass them. A pause announces itself with a notice."""

import json
import re
from collections.abc import Sequence
from typing import Final

from dscheck.testing.handlers.databases.base import SERVER_TIME
from dscheck.testing.handlers.databases.postgres.backend import Backend
from dscheck.testing.handlers.databases.postgres.messages import (
    FIRST_USER_OID,
    Message,
    Reader,
    Reply,
    Sent,
    encode_texts,
    read_error,
)
from dscheck.testing.handlers.databases.postgres.statements import Statement, mask, split
from dscheck.testing.handlers.databases.postgres.values import quote
from dscheck.testing.handlers.databases.routines import PLPGSQL, add_pauses

_FIRST, _SECOND = 1685283688, 1685283689
"""The keys of the advisory locks, each together with the backend's process id."""
_CODE: Final = "DSCHK"
_PAUSE: Final = " ".join(
    f"""
    IF NOT (
        pg_try_advisory_lock_shared({_FIRST}, pg_backend_pid())
        AND pg_advisory_unlock_shared({_FIRST}, pg_backend_pid())
    ) THEN DECLARE dscheck_timeout text := current_setting('lock_timeout'); BEGIN
        RAISE INFO USING ERRCODE = '{_CODE}', MESSAGE = %s;
        dscheck_timeout := concat(
            set_config('lock_timeout', '0', true),
            pg_advisory_lock_shared({_FIRST}, pg_backend_pid()),
            pg_advisory_unlock_shared({_FIRST}, pg_backend_pid()),
            pg_advisory_lock_shared({_SECOND}, pg_backend_pid()),
            pg_advisory_unlock_shared({_SECOND}, pg_backend_pid()),
            set_config('lock_timeout', dscheck_timeout, true)
        );
    END; END IF;
    """.split()
)
"""A pause has no `PERFORM`, which would change `FOUND`, and no line of its own."""
_DEFINITION: Final = r"^create( or replace)? (function|procedure)\b"
_HAS_NO_PAUSES: Final = r"\b(immutable|stable|parallel safe)\b|\blanguage (?!plpgsql\b|[?_])"
_BODY: Final = re.compile(r"(?P<tag>\$\w*\$)(?P<raw>.*?)(?P=tag)|'(?P<quoted>(?:[^']|'')*+)'", re.DOTALL)
_ACCESS: Final = r"\m(select|insert|update|delete|merge|perform|execute|call)\M"
_NAME: Final = "CASE WHEN prorettype = 'trigger'::regtype THEN '' ELSE proname END"
"""What a statement must contain to call a routine directly."""
_SELECT_WITH_TIMEOUTS: Final = f"""
    SELECT {_NAME} FROM pg_proc WHERE oid >= {FIRST_USER_OID}
    AND concat(proconfig, regexp_replace(prosrc, '{_CODE}.*?END IF;', '', 'g'))
        ~* '(?<!current_setting\\(.)(lock|statement|transaction)_timeout'"""
_CLOCK: Final = SERVER_TIME.replace(r"\b", r"\y")
_SELECT_WITH_CLOCK: Final = f"""
    SELECT proname FROM pg_proc WHERE oid >= {FIRST_USER_OID} AND probin IS NULL
    AND coalesce(pg_get_function_sqlbody(oid), prosrc) ~* '{_CLOCK}'"""
_SELECT_WITHOUT_PAUSES: Final = f"""
    SELECT {_NAME}
    FROM pg_proc p JOIN pg_language l ON l.oid = prolang
    WHERE p.oid >= {FIRST_USER_OID} AND provolatile = 'v' AND lanname NOT IN ('c', 'internal')
    AND prosrc !~ '{_CODE}' AND (
        lanname NOT IN ('sql', 'plpgsql')
        OR coalesce(pg_get_function_sqlbody(p.oid), prosrc) ~* '{_ACCESS}.*;.*{_ACCESS}'
    )"""
_SELECT_PROCEDURES: Final = f"""
    SELECT json_build_array(lower(proname), CASE WHEN probin IS NULL THEN prosrc ELSE 'commit' END)
    FROM pg_proc WHERE oid >= {FIRST_USER_OID} AND prokind = 'p'"""
"""The source of each. One in C may do anything."""


class Routines:
    def __init__(self, admin: Backend) -> None:
        self.have_pauses = False
        self._admin = admin
        self._names: set[str] = set()

    def rewrite(self, message: Message) -> Message:
        """Add pauses to the routines and `DO` blocks in a client's message."""
        if message.kind not in (Sent.QUERY, Sent.PARSE) or b"begin" not in message.body.lower():
            return message
        reader = Reader(message.body)
        name = [reader.read_text()] if message.kind == Sent.PARSE else []
        sql = reader.read_text()
        for offset, statement in reversed(split(sql)):
            sql = sql[:offset] + self._add_pauses(statement) + sql[offset + len(statement.sql) :]
        return Message(message.kind, encode_texts(*name, sql) + reader.read(len(message.body)))

    def _add_pauses(self, statement: Statement) -> str:
        sql = statement.sql
        if not statement.has(rf"^do\b|{_DEFINITION}") or _CODE in sql:
            return sql
        self._names.update(re.findall(r"(?:function|procedure) (?:\w+\.)?(\w+)", statement.code))
        if statement.has(_HAS_NO_PAUSES) or not (statement.has("^do") or "plpgsql" in sql.lower()):
            return sql
        start = re.search(r"(?i)\b(as|do|language\s+\w+)\s*\?", mask(sql))
        # The placeholder of a string is at its second character.
        if not start or not (body := _BODY.match(sql, start.end() - 2)):
            return sql
        old = body["raw"] if body["tag"] else body["quoted"].replace("''", "'")
        new = add_pauses(
            old, mask(old).lower(), PLPGSQL, self._names, lambda text: _PAUSE % quote(text) + " "
        )
        self.have_pauses |= new != old
        literal = body["tag"] + new + body["tag"] if body["tag"] else quote(new)
        return sql[: body.start()] + literal + sql[body.end() :]

    def may_commit(self, statement: Statement) -> bool:
        """Return whether a `CALL` or `DO` may end its transaction, which it cannot do in a block."""
        sources = list(map(json.loads, self._admin.query_prepared(_SELECT_PROCEDURES)))
        words = _split_words(statement.sql)
        while called := [source for source in sources if _split_words(source[0]) <= words]:
            sources = [source for source in sources if source not in called]
            words.update(*(_split_words(source) for _, source in called))
        return not words.isdisjoint(("commit", "rollback"))

    def may_run_without_pauses(self, statement: Statement, *, may_write: bool) -> bool:
        """Return whether a statement may run a routine that has several statements, and no pauses."""
        if statement.has(r"^do\b.*\blanguage (?!plpgsql\b)|^do e \?"):
            return True
        return may_write and self._names_any(statement.sql, _SELECT_WITHOUT_PAUSES)

    def may_set_timeout(self, sql: str) -> bool:
        return self._names_any(sql, _SELECT_WITH_TIMEOUTS)

    def may_read_clock(self, sql: str) -> bool:
        return self._names_any(sql, _SELECT_WITH_CLOCK)

    def _names_any(self, sql: str, query: str) -> bool:
        return any(_split_words(name) <= _split_words(sql) for name in self._admin.query_prepared(query))

    def enable_pauses(self, pid: int) -> None:
        self._admin.query(f"SELECT pg_advisory_lock({_FIRST}, {pid})")

    def disable_pauses(self, pid: int) -> None:
        self._admin.query(f"SELECT pg_advisory_unlock({_FIRST}, {pid})")

    def wait_until_paused(self, backend: Backend) -> None:
        query = f"SELECT {self._admin.pid} = ANY(pg_blocking_pids({backend.pid}))"
        while not backend.wait(0) and self._admin.query(query) != ["t"]:
            pass

    def resume(self, pid: int) -> None:
        steps = ("lock", _SECOND), ("unlock", _FIRST), ("lock", _FIRST), ("unlock", _SECOND)
        self._admin.query(*(f"SELECT pg_advisory_{action}({key}, {pid})" for action, key in steps))


def find_pause(replies: Sequence[Message]) -> Message | None:
    """Return the notice of a pause. Its text is the next statement."""
    notices = (reply for reply in replies if reply.kind == Reply.NOTICE)
    return next((notice for notice in notices if read_error(notice).get("C") == _CODE), None)


def _split_words(text: str) -> set[str]:
    return set(re.findall(r"\w+", text.lower()))
