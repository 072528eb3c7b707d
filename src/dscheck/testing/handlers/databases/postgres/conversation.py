"""Divides the messages of a client that has logged in into requests.

Each statement is a request. Others can also run between a statement and its automatic commit, so that is one
too. In the extended protocol, the commit is the client's Sync. A simple query gets a hidden `BEGIN` and
`COMMIT`, if these do not change its meaning. A routine that commits has a pause after its last write instead.
"""

import re
from collections.abc import Generator, Sequence
from functools import partial
from math import inf
from typing import Final

from dscheck.common.errors import DscheckError
from dscheck.testing.handlers.databases.base import Trait
from dscheck.testing.handlers.databases.footprints import SNAPSHOT, UNKNOWN, Footprint
from dscheck.testing.handlers.databases.postgres.backend import HIDDEN_NAME, Backend
from dscheck.testing.handlers.databases.postgres.exchange import TRANSACTION_TIMEOUT, Exchange, read_timeout
from dscheck.testing.handlers.databases.postgres.footprints import Tracker
from dscheck.testing.handlers.databases.postgres.messages import (
    SYNC,
    Message,
    Reader,
    Reply,
    Sent,
    build_error,
    build_parse,
    build_query,
    encode,
    encode_texts,
    take_message,
)
from dscheck.testing.handlers.databases.postgres.prepared import (
    Definitions,
    Portal,
    Prepared,
    find_description,
)
from dscheck.testing.handlers.databases.postgres.server import Server
from dscheck.testing.handlers.databases.postgres.statements import (
    Kind,
    Statement,
    classify,
    is_server_wide,
    split,
)
from dscheck.testing.handlers.databases.postgres.transaction import Transaction

type Requests[T] = Generator[Exchange | None, None, T]
"""Yields each request, and resumes when that is complete. It yields None while it needs more input."""

_EXTENDED: Final = (Sent.PARSE, Sent.BIND, Sent.DESCRIBE, Sent.CLOSE, Sent.EXECUTE)
_COPY: Final = (Sent.COPY_DATA, Sent.COPY_DONE, Sent.COPY_FAIL)
_ENCODED_SYNC: Final = encode([SYNC])
_IDLE_ERROR: Final = build_error(
    "25P03", "terminating connection due to idle-in-transaction timeout", "FATAL"
)
_LOCKS_UNCOUNTED: Final = (
    r"^(truncate|lock)\b.*,|\bfor (no key |key )?(update|share)\b[^(]*\)|\( ?(update|delete)\b"
)
"""A statement whose count of rows does not show how much it locks."""
_TIMEOUTS: Final = re.compile(r"(?i)(lock|statement|transaction)_timeout")
_CUSTOM_SETTING: Final = re.compile(r"""(?i)(\bset\s+(local\s+|session\s+)?"?|set_config\s*\(\s*')\w+"?\.""")
"""Such a setting stays defined even after `DISCARD ALL`."""


def read_message(buffer: bytearray) -> Requests[Message]:
    while not (message := take_message(buffer)):
        yield None
    if message.kind == Sent.TERMINATE:
        raise EOFError
    return message


def _is_ordinary(statement: Statement) -> bool:
    return statement.kind in (Kind.QUERY, Kind.WRITE) and not statement.code.startswith("copy")


class Conversation:
    def __init__(self, server: Server, backend: Backend, buffer: bytearray) -> None:
        self.backend = backend
        self.definitions = Definitions()
        self.is_subscribed = False
        self._server, self._input = server, buffer
        self._output: list[Message] = []
        self._transaction = Transaction()
        self._tracker = Tracker(server.catalog, backend)
        self._is_ready = True
        """Whether the client has got a ReadyForQuery since its last request."""
        self._has_sent_sync = False
        """Whether the server already has the Sync that is the client's next message."""
        self._is_used = False
        self._has_advisory_locks = False

    def serve(self) -> Requests[None]:
        batch: list[Message] = []
        while True:
            message = yield from read_message(self._input)
            if message.kind in _EXTENDED:
                batch.append(message)
                if message.kind != Sent.EXECUTE:
                    continue
            if batch and not (yield from self._serve_batch(batch)):
                while message.kind != Sent.SYNC:
                    message = yield from read_message(self._input)
            batch = []
            if message.kind == Sent.SYNC:
                yield from self._serve_sync()
            elif message.kind == Sent.QUERY:
                yield from self._serve_query(Reader(message.body).read_text())
            elif message.kind == Sent.FUNCTION_CALL:
                yield from self._execute([message], Portal.from_statement(classify("FUNCTION CALL")))
            elif message.kind in (Sent.EXECUTE, Sent.FLUSH, *_COPY):
                continue
            else:
                raise DscheckError(
                    f"PostgreSQL's protocol has no message {chr(message.kind)!r}: fix the client"
                )
            self._transaction = self._transaction.follow_status(self.backend.status)
            self._output += [*self._take_announcements(), Message(Reply.READY, self.backend.status)]
            self._is_ready = True

    def _serve_batch(self, batch: Sequence[Message]) -> Requests[bool]:
        """Serve messages of the extended protocol up to an Execute, and return whether they succeeded."""
        portals = [portal for message in batch if (portal := self.definitions.follow(message))]
        for prepared in (portal.prepared for portal in portals):
            if prepared.is_stale and not (yield from self._prepare_again(prepared)):
                return False
        portal = portals[-1] if portals else Portal.from_statement(classify(""))
        if batch[-1].kind == Sent.EXECUTE:
            self._has_sent_sync = self._may_add_sync(portal.prepared.statement)
            exchange = yield from self._execute([*batch, SYNC] if self._has_sent_sync else batch, portal)
        elif any(message.kind == Sent.BIND for message in batch):  # a cursor, which takes its snapshot now
            exchange = yield from self._execute(batch, Portal(Prepared("", classify("DECLARE")), portal.text))
        else:
            exchange = yield from self._prepare(batch, portal.text)
            self._output += exchange.replies
        if description := find_description(exchange.replies):
            portal.prepared.description = description
        return not exchange.has_failed

    def _may_add_sync(self, statement: Statement) -> bool:
        """Return whether the client's next message is a Sync that commits nothing, and so can go along."""
        is_in_block = self._transaction.is_block and _is_ordinary(statement)
        return is_in_block and self._input.startswith(_ENCODED_SYNC)

    def _prepare(self, batch: Sequence[Message], text: str) -> Requests[Exchange]:
        """Send messages that execute nothing. An implicit transaction that they begin is ended at once."""
        messages = batch if self._transaction.has_statements else [*batch, SYNC]
        return (yield from self._perform(Exchange(self._server, self.backend, messages, text)))

    def _prepare_again(self, prepared: Prepared) -> Requests[bool]:
        """Replace a statement that may refer to dropped types, unless the client would misread its rows."""
        sql, types = prepared.statement.sql, prepared.declared_types
        describe = Message(Sent.DESCRIBE, b"S" + encode_texts(HIDDEN_NAME))
        exchange = yield from self._prepare([*build_parse(HIDDEN_NAME, sql, types), describe], sql)
        if not (description := find_description(exchange.replies)):
            self._output += [reply for reply in exchange.replies if reply.kind == Reply.ERROR]
            return False
        if not prepared.description or description.has_same_encoding(prepared.description):
            yield from self._prepare(build_parse(prepared.name, sql, types), sql)
        prepared.is_stale = False
        return True

    def _serve_sync(self) -> Requests[None]:
        if self._has_sent_sync:
            self._has_sent_sync = False
            return
        exchange = Exchange(self._server, self.backend, [SYNC], "COMMIT (automatic)")
        exchange.is_step = self._transaction.may_have_written and not self._transaction.is_block
        if self._transaction.is_block:
            yield from self._perform(exchange)
        else:
            yield from self._commit(exchange)
        self._output += exchange.replies

    def _commit(self, exchange: Exchange) -> Requests[None]:
        """Make an automatic commit. A view may hide a write, so even one that is no step has a footprint."""
        if self._transaction.has_steps:
            footprint = self._tracker.predict_commit()
            exchange.find_footprint = lambda _: footprint
            if not exchange.is_step:
                self._server.footprints.add(footprint)
        yield from self._perform(exchange)

    def _serve_query(self, sql: str) -> Requests[None]:
        if self._transaction.has_statements and not self._transaction.is_block:  # a pipeline without its Sync
            yield from self._execute([build_query(sql)], Portal.from_statement(classify(sql)))
            return
        parts = split(sql)
        if len(parts) < 2 or not self._can_split(sql):
            parts = [(0, classify(sql))]
        has_hidden_block = False
        for offset, statement in parts:
            needs_block = len(parts) > 1 or self._needs_block(statement)
            if needs_block and not self._transaction.is_block and statement.kind is not Kind.BEGIN:
                self.backend.query("BEGIN")
                has_hidden_block = self._transaction.is_block = True
            query = build_query(" " * offset + statement.sql)  # errors have a position in the whole text
            exchange = yield from self._execute([query], Portal.from_statement(statement))
            if exchange.has_failed:
                break
        if has_hidden_block:
            yield from self._end_hidden_block()

    def _needs_block(self, statement: Statement) -> bool:
        if statement.kind is Kind.OTHER or self._may_commit(statement):
            return False
        if self._is_observed(statement):  # its locks must outlast it
            return True
        return self._may_write(statement) or self._can_suspend_timeouts(statement, statement.sql)

    def _is_observed(self, statement: Statement) -> bool:
        """Return whether hidden statements may ask the server for the footprint of a statement."""
        return self._server.footprints.is_enabled and _is_ordinary(statement)

    def _may_commit(self, statement: Statement) -> bool:
        is_at_top = statement.kind is Kind.CALL and not self._transaction.is_block
        return is_at_top and self._server.routines.may_commit(statement)

    def _list_traits(self, statement: Statement) -> frozenset[Trait]:
        routines, may_write = self._server.routines, self._may_write(statement)
        calls_routine = may_write and statement.kind in (Kind.QUERY, Kind.CALL)
        conditions = {
            Trait.SEVERAL_STATEMENTS: statement.has(";")
            or routines.may_run_without_pauses(statement, may_write=may_write),
            Trait.OWN_COMMIT: statement.has(r"^(create|drop|alter|reindex)\b.*\bconcurrently\b"),
            Trait.SEVERAL_LOCKS: statement.has(_LOCKS_UNCOUNTED),
            Trait.CLOCK_IN_ROUTINE: calls_routine and routines.may_read_clock(statement.sql),
        }
        return frozenset(trait for trait, holds in conditions.items() if holds)

    def _can_split(self, sql: str) -> bool:
        """Return whether a text of several statements means the same if they are sent one by one."""
        is_block, is_implicit = self._transaction.is_block, False
        for _, statement in split(sql):
            if statement.has(r"\b(begin atomic|rule|and chain)\b"):
                return False
            if statement.kind in (Kind.BEGIN, Kind.END, Kind.SAVEPOINT, Kind.ROLLBACK_TO):
                if is_implicit or not (is_block or statement.kind is Kind.BEGIN):
                    return False
                is_block = statement.kind is not Kind.END
            else:
                is_implicit = not is_block
        return self._server.is_valid_script(sql)

    def _end_hidden_block(self) -> Requests[None]:
        """Commit, which rolls back after an error. A failed commit replaces the last statement's tag."""
        exchange = Exchange(self._server, self.backend, [build_query("COMMIT")], "COMMIT (automatic)")
        exchange.is_step = self._transaction.may_have_written and not self._transaction.has_failed
        last_reply = self._output.pop()
        yield from self._commit(exchange)
        self._output += [last_reply if reply.kind == Reply.COMPLETE else reply for reply in exchange.replies]

    def _execute(self, messages: Sequence[Message], portal: Portal) -> Requests[Exchange]:
        statement = portal.prepared.statement
        self._require_allowed(statement.sql)
        exchange = Exchange(self._server, self.backend, messages, portal.text.strip())
        exchange.columns, exchange.get_transaction_age = portal.columns, lambda: self._transaction.seconds
        if self._is_step(statement):
            exchange.is_step, exchange.traits = True, self._list_traits(statement)
            exchange.before = partial(self._begin_step, statement)
            exchange.find_footprint = partial(self._find_footprint, statement)
            exchange.may_write = self._may_write(statement)
            exchange.suspends_timeouts = self._can_suspend_timeouts(statement, portal.text)
        elif statement.kind is Kind.CONSTANT and (
            self._transaction.is_block or messages[-1].kind != Sent.QUERY
        ):
            self._server.footprints.add(SNAPSHOT)
        self._transaction.may_have_written |= self._may_write(statement)
        self._follow_session(statement, portal.text)
        yield from self._perform(exchange)
        self._output += exchange.replies
        while self.backend.is_copying:
            exchange = yield from self._copy()
        if not exchange.has_failed:
            self._transaction = self._transaction.follow(statement)
        return exchange

    def _begin_step(self, statement: Statement) -> None:
        if not self._transaction.has_steps:
            self._tracker.begin_transaction()
        self._transaction.begin_step(self.backend)
        if (log := self._server.footprints).has_begun:
            log.unknown_functions |= self._server.functions.list_unknown(statement.sql)
        if self._is_observed(statement):
            self._tracker.prepare()

    def _find_footprint(self, statement: Statement, exchange: Exchange) -> Footprint:
        if statement.kind in (Kind.END, Kind.ROLLBACK_TO):
            return self._tracker.predict_commit()
        if not self._is_observed(statement):
            return UNKNOWN
        return self._tracker.observe(
            is_suspended=any(one.kind == Reply.SUSPENDED for one in exchange.replies)
        )

    def _copy(self) -> Requests[Exchange]:
        """Send all data of a `COPY FROM STDIN` as one step."""
        messages: list[Message] = []
        while not messages or messages[-1].kind == Sent.COPY_DATA:
            message = yield from read_message(self._input)
            if message.kind not in (Sent.SYNC, Sent.FLUSH):  # the server ignores these during a copy
                messages.append(message)
        exchange = Exchange(self._server, self.backend, messages, "COPY (data)")
        exchange.is_step = True
        yield from self._perform(exchange)
        self._output += exchange.replies
        return exchange

    def _perform(self, exchange: Exchange) -> Requests[Exchange]:
        self._is_ready, self._is_used = False, True
        yield exchange
        while self.backend.is_paused:
            exchange.prepare_next_step()
            yield exchange
        if exchange.is_step and exchange.footprint.is_unknown:
            self._tracker.lose_track()
        if self.backend.is_closed:
            self._output += exchange.replies
            raise EOFError
        if exchange.has_failed:
            self._transaction = self._transaction.follow_status(self.backend.status)
        return exchange

    def _may_write(self, statement: Statement) -> bool:
        return statement.may_write(self._server.built_in_names)

    def _is_step(self, statement: Statement) -> bool:
        if statement.kind is Kind.CLEANUP:
            unlocks = self._has_advisory_locks and not statement.has("^unlisten")
            return unlocks or (self.is_subscribed and not statement.has("^select"))
        return self._transaction.is_step(statement)

    def _can_suspend_timeouts(self, statement: Statement, text: str) -> bool:
        """Return whether hidden statements may set the timeouts before a statement, and again after it."""
        if not self.backend.has_timeouts or _TIMEOUTS.search(text) or statement.has("^copy|;"):
            return False
        if statement.kind in (Kind.LOCK, Kind.OTHER):
            return self._transaction.is_block
        if statement.kind is Kind.CALL:
            return not self._may_commit(statement)
        return statement.kind in (Kind.QUERY, Kind.WRITE, Kind.DEFINITION)

    def _require_allowed(self, sql: str) -> None:
        for _, statement in split(sql):
            start = " ".join(statement.code.split()[:2]).upper()  # the rest may have a password
            if statement.has(r"^(prepare transaction|(commit|rollback) prepared) \?"):
                raise DscheckError(f"{start} is not supported, since it outlives a schedule: use COMMIT")
            if not self._server.is_private and is_server_wide(statement, self._server.database):
                raise DscheckError(
                    f"`{start} ...` could change your PostgreSQL server outside of dscheck's database: "
                    'remove it, or use a private server with database("postgres")'
                )

    def _follow_session(self, statement: Statement, text: str) -> None:
        """Note the effects of a statement that outlast its transaction."""
        if statement.kind is Kind.CLEANUP:
            self._has_advisory_locks &= statement.has("^unlisten")
            self.is_subscribed &= statement.has("^select")
        self._has_advisory_locks |= "advisory_lock" in statement.code
        self.is_subscribed |= statement.has(r"(^|; ?)listen\b")
        if _TIMEOUTS.search(text):
            self.backend.has_timeouts = True
        if _CUSTOM_SETTING.search(text):
            self.backend.is_reusable = False
        if re.search(r"(?i)\balter\s+(database|role|user|system)\b", text):
            self._server.has_new_defaults = True
            self._server.retire_backends()

    def _take_announcements(self) -> list[Message]:
        announcements, self.backend.announcements = self.backend.announcements, []
        return announcements

    def take_output(self) -> list[Message]:
        if self.is_subscribed and self._is_ready:
            self.backend.run([SYNC])  # the server sends pending notifications before its reply
        output, self._output = self._output, []
        return output + self._take_announcements() if self._is_ready else output

    def pass_time(self, seconds: float) -> None:
        if self._transaction.is_block or not self._is_ready:
            self._transaction.seconds += seconds

    def list_unknown_timeouts(self) -> list[str]:
        # A failed subtransaction lets the timer go on, but allows no statement that would show its setting.
        may_go_on = (
            self._transaction.has_failed and self._transaction.has_savepoint and self.backend.has_timeouts
        )
        if may_go_on and "transaction_timeout" in self._server.timeouts:
            return ["transaction_timeout"]
        return [name for name in self._server.unknown_timeouts if self._read_idle_timeout(name) < inf]

    def check_idle_time(self, seconds: float) -> bool:
        if not self._transaction.is_block:
            return self._read_idle_timeout("idle_session_timeout") <= seconds
        idle_left = self._read_idle_timeout("idle_in_transaction_session_timeout") - seconds
        total_left = self._read_idle_timeout("transaction_timeout") - self._transaction.seconds
        if min(idle_left, total_left) <= 0:
            self._output.append(_IDLE_ERROR if idle_left < total_left else TRANSACTION_TIMEOUT)
            raise EOFError
        return False

    def _read_idle_timeout(self, name: str) -> float:
        if not self._is_ready or self._transaction.has_failed:
            return inf
        seconds = read_timeout(self._server, self.backend, name)
        self.backend.run([SYNC])
        return seconds

    def note_close(self) -> None:
        self._server.footprints.add(
            self._tracker.predict_close(is_in_transaction=self._transaction.has_steps)
        )

    def abort(self) -> None:
        """Roll back. A client that is in a transaction block gets a new one, since it will send no BEGIN."""
        if not self._is_used:
            return
        if not self._is_ready and (self._transaction.has_steps or self.backend.is_copying):
            raise EOFError  # the rest of its pipeline would run without the beginning
        is_block = self._transaction.is_block
        rollback = ["ROLLBACK AND CHAIN"] if is_block else []
        self.backend.run_hidden(*rollback, "SELECT pg_advisory_unlock_all()", "DISCARD SEQUENCES", *rollback)
        self.backend.run([SYNC])
        self._transaction = Transaction(is_block)
        self._tracker = Tracker(self._server.catalog, self.backend)
        self._is_used = self._has_advisory_locks = False

    def forget_dropped_objects(self) -> None:
        """After `abort`, drop the temporary tables, and have each statement prepared again."""
        commit = ["COMMIT AND CHAIN"] if self._transaction.is_block else []
        self.backend.run_hidden("DISCARD TEMP", *commit)
        self.backend.run([SYNC])
        for prepared in self.definitions.statements.values():
            prepared.is_stale = True
