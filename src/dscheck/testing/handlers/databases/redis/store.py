"""A private Redis server, or one numbered database of a user's server."""

import socket
from contextlib import ExitStack, closing, suppress
from functools import partial
from shutil import which

from dscheck.common.errors import DscheckError
from dscheck.common.platforms import require_posix
from dscheck.common.resp import encode
from dscheck.common.simplifications import simplification
from dscheck.recording.systems.connecting import find_advice
from dscheck.recording.systems.effects import NoEffect
from dscheck.recording.systems.key_value.redis import Redis, Valkey
from dscheck.recording.systems.key_value.redis_keys import RedisKeys, watch_memory
from dscheck.recording.systems.launching import launch
from dscheck.recording.systems.programs import require_supported
from dscheck.testing.handlers.databases.base import RelayedStore, Table, Trait
from dscheck.testing.handlers.databases.peers import is_own_user
from dscheck.testing.handlers.databases.redis.footprints import Commands
from dscheck.testing.handlers.databases.redis.guard import Guard
from dscheck.testing.handlers.databases.redis.keys import Keys
from dscheck.testing.handlers.databases.redis.known import ScriptCalls
from dscheck.testing.handlers.databases.redis.protocol import Connection
from dscheck.testing.handlers.databases.redis.session import RedisSession, Server
from dscheck.testing.handlers.databases.relay import HOST, get_relay


class RedisStore(RelayedStore):
    name = "redis"
    follows_virtual_time = True

    def open(self, cleanup: ExitStack) -> str:
        self._server = self._open_server(cleanup)
        guard = self._server.guard
        self._keys = Keys(self._server.admin, [guard.number] if guard else range(16))
        self._saved: list[bytes] = []
        self._saved_timers: set[str] = set()
        self._script_calls = ScriptCalls(self._server.admin)
        self._pending_milliseconds = 0.0
        port = get_relay().listen(self, self._create_session, cleanup)
        return f"redis://:{self._server.password}@{HOST}:{port}/{guard.number if guard else 0}"

    def save(self) -> None:
        for session in self._list_sessions():
            session.save()
        self._server.clock.has_shown_real_time = False
        self._saved, self._saved_timers = self._keys.dump(), self._list_unknown_timers()
        if not self._server.guard:
            with suppress(DscheckError):  # Redis 6 has no functions
                functions = self._server.admin.call("FUNCTION", "DUMP")
                self._saved.append(encode(["FUNCTION", "RESTORE", functions, "FLUSH"]))

    def restore(self) -> None:
        get_relay().abort_sessions(self)
        if guard := self._server.guard:
            guard.require_own_keys()
        self._server.admin.call_all([encode(["FLUSHDB" if guard else "FLUSHALL"]), *self._saved])
        if self._server.clock.offset:
            for name in self._saved_timers | self._list_unknown_timers():
                self.note(Trait.UNKNOWN_TIMER, name)
        self._server.clock.reset()
        self._pending_milliseconds = 0.0

    def _list_unknown_timers(self) -> set[str]:
        clock, of_scripts = self._server.clock, self._script_calls.take_unknown_timers()
        return clock.unknown_timers | (of_scripts if clock.has_run_script else set())

    def read(self) -> list[Table]:
        return [self._keys.read()]

    def pass_time(self, seconds: float) -> None:
        self._pending_milliseconds += 1000 * seconds
        if not (milliseconds := round(self._pending_milliseconds)):
            return
        self._pending_milliseconds -= milliseconds
        if self._server.guard:
            self._server.guard.require_own_keys()
        if any(session.follows_keys for session in self._list_sessions()):
            self.note(Trait.EXPIRY_EVENTS)
            self._keys.expire_with_events(milliseconds)
        else:
            self._keys.expire(milliseconds)
        watchers = [session for session in self._list_sessions() if session.has_intact_watch()]
        self._keys.age(milliseconds)
        self._server.clock.offset += milliseconds
        for session in watchers:
            session.renew_watch()

    @simplification(
        "a request read a clock of Redis that did not follow the sleeps",
        remedy="use EVAL in place of FCALL, and ask for idle times with a command of their own",
        is_doubt=True,
    )
    def _shows_real_time(self) -> bool:
        """Sleeps also advance the clock for functions and `XINFO STREAM FULL`, and the idle times of keys and
        consumers that a script or transaction reads."""
        return self._server.clock.has_shown_real_time

    @simplification("subscribers ignore extra `expire` events, and need `expired` only once a wait has ended")
    def _delays_expiry_events(self) -> bool:
        """A key's `expired` event can come during a wait, and the passing of time causes no other event."""
        return Trait.EXPIRY_EVENTS in self.traits

    _has_stopped_clock = None  # type: ignore[assignment]

    def _open_server(self, cleanup: ExitStack) -> Server:
        private_url = "" if self.server_url else _start_private_server(cleanup)
        try:
            keys = RedisKeys(self.server_url or private_url, "")
        except DscheckError as error:
            raise error.with_traceback(None) from None  # pytest would print the URL as an argument
        self._endpoint, *others = keys.endpoints
        try:
            admin = cleanup.enter_context(closing(self._connect()))
        except DscheckError as error:
            raise DscheckError(f"{keys.label}: {error}") from None
        if self.server_url and not self._endpoint.may_fill:  # first, since even large replies evict keys
            watch_memory(keys.room, partial(_request_info, admin))
        try:
            hello = admin.call("HELLO", 2)
            info = dict(zip(hello[::2], hello[1::2], strict=True))
            require_supported(f"Redis {info[b'version'].decode()}")
            if others or info[b"mode"] != b"standalone" or info[b"role"] != b"master":
                raise DscheckError("name one primary, and no cluster, sentinel or replica")
            guard = Guard(admin, int(self._endpoint.database or 0), keys.room) if self.server_url else None
        except DscheckError as error:
            raise DscheckError(f"{keys.label}: {error}") from None
        if guard:
            cleanup.callback(guard.remove_own_keys)
        return Server(admin, guard, self.footprints, Commands(admin))

    def _connect(self) -> Connection:
        endpoint = self._endpoint
        try:
            connection = Connection(endpoint.connect())
        except NoEffect as error:
            raise DscheckError("; ".join(filter(None, [str(error), find_advice(str(error))]))) from None
        try:
            if endpoint.user or endpoint.password:
                connection.call("AUTH", endpoint.user or "default", endpoint.password)
            else:
                connection.call("PING")
        except DscheckError as error:
            connection.close()
            reason = str(error).replace(endpoint.password, "***") if endpoint.password else error
            raise DscheckError(
                f"{reason}; check the login in the URL, and {endpoint.transport_advice}"
            ) from None
        connection.socket.settimeout(None)
        return connection

    def _create_session(self, client: socket.socket) -> RedisSession:
        connection = self._connect()
        if self._server.guard:
            connection.call("SELECT", self._server.guard.number)
        return RedisSession(
            self._server, connection, is_logged_in=not self.server_url and is_own_user(client)
        )

    def _list_sessions(self) -> list[RedisSession]:
        sessions = [link.session for link in get_relay().links if link.store is self]
        return [session for session in sessions if isinstance(session, RedisSession)]


def _start_private_server(cleanup: ExitStack) -> str:
    require_posix("a private Redis server")
    if not (which("redis-server") or which("valkey-server")):
        raise DscheckError('database("redis") needs a server: install redis-server, or give the URL of one')
    launcher = Redis if which("redis-server") else Valkey
    system = launch(launcher, cleanup, settings={"appendonly": "no", "save": ""})
    return f"redis://:{system._private_password}@{HOST}:{system.ports[0]}"


def _request_info(admin: Connection) -> str:
    try:
        return str(admin.call("INFO").decode(errors="replace"))
    except DscheckError as error:
        raise NoEffect(str(error)) from None
