"""Serves one client of Redis, with a connection of its own to the server."""

import re
from contextlib import closing, nullcontext
from dataclasses import dataclass, field
from secrets import compare_digest, token_hex
from typing import Any, Final

from dscheck.common.errors import DscheckError
from dscheck.common.redaction import create_password
from dscheck.common.resp import Error
from dscheck.testing.handlers.databases.base import Trait
from dscheck.testing.handlers.databases.footprints import UNKNOWN, Footprint, FootprintLog
from dscheck.testing.handlers.databases.redis import commands
from dscheck.testing.handlers.databases.redis.clock import Clock
from dscheck.testing.handlers.databases.redis.footprints import Commands
from dscheck.testing.handlers.databases.redis.guard import Guard
from dscheck.testing.handlers.databases.redis.known import ON_CONNECTION
from dscheck.testing.handlers.databases.redis.protocol import Connection, Message, take_message
from dscheck.testing.handlers.databases.sessions import Request, Session

_MISSING_SCRIPT: Final = b"0" * 40
_MARKER: Final = token_hex(8).encode()
_NOT_QUEUED: Final = ("EXEC", "DISCARD", "MULTI", "WATCH", "RESET", "QUIT")
_BLOCKED: Final = b"b"
_WATCHED_KEY_CHANGED: Final = b"d"


@dataclass
class Server:
    """What the sessions of a store share."""

    admin: Connection
    guard: Guard | None
    footprints: FootprintLog
    commands: Commands
    password: str = field(default_factory=create_password, repr=False)
    """For the clients of the relay."""
    clock: Clock = field(default_factory=Clock)
    scripts: dict[bytes, bytes] = field(default_factory=dict)
    """The source of the clients' scripts, by hash."""


class RedisSession(Session):
    def __init__(self, server: Server, connection: Connection, *, is_logged_in: bool) -> None:
        self.server, self.connection = server, connection
        self.id: int = connection.call("CLIENT", "ID")
        self.queue: list[_Command] | None = None
        """The commands since MULTI."""
        self.is_blocked = False
        self._input, self._output = bytearray(), bytearray()
        self._is_logged_in = is_logged_in
        self._watched_keys: list[bytes] = []
        self._channels: set[tuple[bytes, bytes]] = set()
        self._saved_channels: set[tuple[bytes, bytes]] = set()

    def receive(self, data: bytes) -> None:
        self._input += data

    def count_unread(self) -> int:
        return len(self._input)

    def take_request(self) -> Request | None:
        while words := self._take_words():
            name = commands.get_name(words)
            if reply := self._check_login(name, words):
                self._output += reply
            elif name in commands.UNSUPPORTED or (name in commands.SUBSCRIPTIONS and self.queue is not None):
                place = "" if self.queue is None else " in a transaction"
                raise DscheckError(f"dscheck does not support {name} of Redis{place}: test without it")
            else:
                return _Command(self, self._resolve_scripts(name, words))
        return None

    def take_output(self) -> bytes:
        if self.is_subscribed and self.queue is None and not self.is_blocked:
            self.forward_pending()
        output, self._output = self._output, bytearray()
        return bytes(output)

    def abort(self) -> None:
        if self._channels - self._saved_channels:
            raise EOFError  # this disconnects the subscriber, which would get the next schedule's messages
        self._discard_transaction()
        self.queue, self._watched_keys = None, []

    def close(self) -> None:
        with closing(self.connection):
            if self.is_blocked or self.is_subscribed:
                self.server.admin.call("CLIENT", "KILL", "ID", self.id)

    def save(self) -> None:
        if self.queue:
            raise DscheckError("a client of Redis has an open transaction: send EXEC before the test begins")
        self._saved_channels = set(self._channels)

    @property
    def follows_keys(self) -> bool:
        return any(channel.startswith(b"__key") for _, channel in self._channels)

    def read_flags(self) -> bytes:
        flags = re.search(rb" flags=(\w+)", self.server.admin.call("CLIENT", "LIST", "ID", self.id))
        return flags[1] if flags else b""

    def has_intact_watch(self) -> bool:
        return bool(self._watched_keys) and _WATCHED_KEY_CHANGED not in self.read_flags()

    def find_footprint(self, command: _Command) -> Footprint:
        """Call this before the command is sent."""
        if not self.server.footprints.is_enabled:
            return UNKNOWN
        if self.queue is None:
            return self.server.commands.find_footprint(command.words)
        footprint = Footprint(reads=frozenset(self._watched_keys))
        for queued in self.queue:
            footprint |= self.server.commands.find_footprint(queued.words)
        return footprint

    def renew_watch(self) -> None:
        """Make the server forget that dscheck has touched the watched keys."""
        if self.is_blocked:
            return
        self._discard_transaction()
        self._run_unseen([b"WATCH", *self._watched_keys])
        if self.queue is not None:
            self._run_unseen([b"MULTI"])
            for command in self.queue:
                self._run_unseen(command.sent_words)

    def forward(self, message: Message) -> Any:
        """Pass a message on to the client, and return the value that the client gets."""
        if self.server.guard and (data := self.server.guard.translate_reply(message.data)) != message.data:
            message = take_message(bytearray(data)) or message
        self._output += message.data
        return message.value

    def forward_pending(self) -> None:
        """Pass on all that the server has for a subscriber, which ends at the reply to a ping."""
        self.connection.send(["PING", _MARKER])
        while _MARKER not in (message := self.connection.read()).data:
            match self.forward(message):
                case [b"subscribe" | b"psubscribe" | b"ssubscribe" as kind, channel, int()]:
                    self._channels.add((kind, channel))
                case [b"unsubscribe" | b"punsubscribe" | b"sunsubscribe" as kind, channel, int()]:
                    self._channels.discard((kind.replace(b"un", b""), channel))
        self.is_subscribed = bool(self._channels)

    def is_push(self, message: Message) -> bool:
        match message.value:
            case [b"message" | b"pmessage" | b"smessage", _, _, *_] if self.is_subscribed:
                return True
        return message.data.startswith(b">")

    def record(self, command: _Command, reply: object) -> None:
        """Follow the state of the connection and the server's scripts."""
        name, words, error = command.name, command.words, reply.message if isinstance(reply, Error) else ""
        if self.queue is not None and name not in _NOT_QUEUED:
            self.queue.append(command)
        elif name == "RESET" or (self.queue is not None and name in ("EXEC", "DISCARD")):
            self.queue, self._watched_keys = None, []
        elif name == "UNWATCH":
            self._watched_keys = []
        match name:
            case "MULTI" if not error:
                self.queue = []
            case "WATCH" if not error:
                self._watched_keys += words[1:]
            case "SCRIPT LOAD" if not error:
                self.server.scripts[commands.hash_script(words[2])] = words[2]
            case "EVAL" | "EVAL_RO" if len(words) > 2 and "Error compiling" not in error:
                self.server.scripts[commands.hash_script(words[1])] = words[1]
            case "SCRIPT FLUSH" if not error:
                self.server.scripts.clear()
            case "RESET":
                self._channels.clear()
            case "QUIT":
                self.is_subscribed = False
                raise EOFError

    def _take_words(self) -> list[bytes]:
        if self._input and not self._input.startswith(b"*"):
            raise DscheckError("a client of Redis sent TLS or an inline command: connect a driver to db.url")
        message = take_message(self._input)
        return message.value if message else []

    def _check_login(self, name: str, words: list[bytes]) -> bytes:
        """Remove the relay's password from a command. Return the relay's own reply, if it has one."""
        password = None
        if name == "AUTH":
            password = words[-1]
        elif name == "HELLO" and b"AUTH" in (options := [word.upper() for word in words[:-2]]):
            start = options.index(b"AUTH")
            password = words[start + 2]
            del words[start : start + 3]
        if password is None:
            return b"" if self._is_logged_in else b"-NOAUTH Authentication required: give db.password\r\n"
        if not compare_digest(password, self.server.password.encode()):
            return b"-WRONGPASS invalid username-password pair: give db.password\r\n"
        self._is_logged_in = True
        return b"+OK\r\n" if name == "AUTH" else b""

    def _resolve_scripts(self, name: str, words: list[bytes]) -> list[bytes]:
        """Turn EVALSHA into EVAL, so that both are the same step, and hide the scripts of other programs."""
        scripts = self.server.scripts
        if name in commands.EVALSHA and len(words) > 1:
            if (source := scripts.get(words[1].lower())) is not None:
                return [name.replace("SHA", "").encode(), source, *words[2:]]
            return [words[0], _MISSING_SCRIPT, *words[2:]]
        if name == "SCRIPT EXISTS":
            return [*words[:2], *(word if word.lower() in scripts else _MISSING_SCRIPT for word in words[2:])]
        return words

    def _discard_transaction(self) -> None:
        if self.queue is not None:
            self._run_unseen([b"DISCARD"])
        elif self._watched_keys:
            self._run_unseen([b"UNWATCH"])

    def _run_unseen(self, words: list[bytes]) -> None:
        self.connection.send(words)
        while self.is_push(message := self.connection.read()):
            self.forward(message)


class _Command(Request):
    def __init__(self, session: RedisSession, words: list[bytes]) -> None:
        self.name, self.words = commands.get_name(words), words
        self.sent_words = list(session.server.guard.confine(words) if session.server.guard else words)
        self.text = commands.describe_command(words)
        self._session = session
        if commands.sets_time_to_live(words):
            self.traits = frozenset({Trait.DEADLINE})
        self._can_block = self._runs_script = self._is_complete = False
        if session.queue is None:
            # EVALSHA remains only for a missing script, which the client will load.
            self.is_step = commands.is_step(self.name) and self.name not in commands.EVALSHA
            self._runs_script = self.name in commands.EVAL
            seconds = commands.remove_timeout(self.sent_words)
            self._can_block, self.timeout = seconds is not None, seconds or None
        elif self.name == "EXEC":
            self.is_step, self.traits = True, frozenset().union(*(one.traits for one in session.queue))
            self._runs_script = any(command.name in commands.EVAL for command in session.queue)
            self.text = "; ".join(["MULTI", *(command.text for command in session.queue), "EXEC"])

    def send(self) -> None:
        session, guard = self._session, self._session.server.guard
        if self.is_step:
            self.footprint = session.find_footprint(self)
        elif session.queue is None and self.name not in ON_CONNECTION:
            session.server.footprints.add(UNKNOWN)
        self.sent_words = session.server.clock.translate(self.sent_words, is_queued=session.queue is not None)
        with guard.adopt_new_keys() if guard and self._runs_script else nullcontext():
            session.connection.send(self.sent_words)
            if self.name in commands.SUBSCRIPTIONS:
                session.forward_pending()
                self._is_complete = True
            elif not self._can_block:
                self._wait_for_reply()

    def poll(self) -> bool:
        session = self._session
        while not self._is_complete:
            if _BLOCKED in session.read_flags():
                break
            if message := session.connection.try_read():
                self._handle(message)
        session.is_blocked = not self._is_complete
        return self._is_complete

    def expire(self) -> None:
        self._session.server.admin.call("CLIENT", "UNBLOCK", self._session.id, "TIMEOUT")
        self._session.is_blocked = False
        self._wait_for_reply()

    def _wait_for_reply(self) -> None:
        while not self._is_complete:
            self._handle(self._session.connection.read())

    def _handle(self, message: Message) -> None:
        if (data := self._session.server.clock.translate_reply(self.words, message.data)) != message.data:
            message = take_message(bytearray(data)) or message
        value = self._session.forward(message)
        if not self._session.is_push(message):
            self._is_complete = True
            self.result = "" if value == "OK" else commands.describe_reply(value)
            self._session.record(self, value)
