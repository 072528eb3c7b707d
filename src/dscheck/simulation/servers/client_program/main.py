"""The client program itself. Its main thread passes each message to the thread of the message's channel.

Its arguments are the address of the control connection, the user's current folder, and the class's file.
"""

import gc
import os
import socket
import subprocess
import sys
import threading
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, ExitStack, contextmanager, suppress
from contextvars import ContextVar
from importlib import import_module
from importlib.machinery import PathFinder
from itertools import count
from pathlib import Path
from queue import SimpleQueue
from typing import Any, Final, NamedTuple, cast

from dscheck.common.importing import import_file
from dscheck.common.option_names import format_flag, use_formatter
from dscheck.harness.relocation import replace_paths
from dscheck.recording.network.hosts import Host, Network
from dscheck.recording.processes import Server, build_user_options, limit_starts
from dscheck.recording.runtime import Runtime, set_default_runtime
from dscheck.recording.systems.system import System
from dscheck.simulation.servers.client_program.garbage import GarbageCollector
from dscheck.simulation.servers.client_program.proxies import Channel, Peer, encode_frame, take_frames
from dscheck.simulation.servers.client_program.search_path import SEARCH_PATH_VARIABLE, CallersModules
from dscheck.simulation.servers.refusals import watch_deletions

_READING_METHODS: Final = (
    "wait_until",
    "read_log",
    "is_started",
    "_adopt_role",
    "_run_on_node",
    "_wait_for_completion",
)
"""The methods of a `Server` that need no current copy of the folder."""
_RECEIVE_BYTES: Final = 1 << 16
_client_channel: Final = ContextVar[Channel]("client_channel")
"""The channel whose call a thread serves. Threads that copy their context inherit it."""


class _ThreadChannel(Channel):
    def __init__(self, dscheck: _Dscheck, number: int) -> None:
        self._dscheck, self.number, self.inbox = dscheck, number, SimpleQueue[bytes]()

    def send(self, message: bytes) -> None:
        self._dscheck.write(encode_frame(self.number, message))

    def receive(self) -> bytes:
        message = self.inbox.get()
        if self._dscheck.collector:
            self._dscheck.collector.count_message()
        return message


class _Dscheck(Peer):
    """dscheck's process. Its channels have positive numbers, and those that a thread opens negative ones."""

    def __init__(self, root: object, address: str) -> None:
        super().__init__(root)
        self._socket, self._lock = socket.socket(), threading.RLock()
        self._socket.connect((address, 1))
        self._channels: dict[int, _ThreadChannel] = {}
        self._thread, self._own_numbers = threading.local(), count(-1, -1)
        self.collector: GarbageCollector | None = None

    def write(self, data: bytes) -> None:
        with self._lock:
            self._socket.sendall(data)

    def get_channel(self) -> Channel:
        if not hasattr(self._thread, "channel"):
            self._thread.channel = self._add_channel(next(self._own_numbers))
        return cast("Channel", self._thread.channel)

    def _add_channel(self, number: int) -> _ThreadChannel:
        channel = self._channels[number] = _ThreadChannel(self, number)
        return channel

    def announce_connection(self, event: str, _: object) -> None:
        """An audit hook, by which the diagram can show a connection as that of the right client."""
        if event == "socket.connect" and (channel := _client_channel.get(None)):
            channel.send(b"")

    def dispatch(self) -> None:
        buffer = bytearray()
        while data := self._socket.recv(_RECEIVE_BYTES):
            buffer += data
            for number, message in take_frames(buffer):
                if number not in self._channels:
                    threading.Thread(target=self._work, args=[self._add_channel(number)]).start()
                self._channels[number].inbox.put(message)

    def _work(self, channel: _ThreadChannel) -> None:
        self._thread.channel = channel
        _client_channel.set(channel)
        try:
            while True:
                self.serve(channel)
        except BaseException:  # otherwise dscheck would hang on this thread's reply
            sys.excepthook(*sys.exc_info())
            os._exit(1)


class _NodeHost(Host):
    def __init__(self, number: int, address: str) -> None:
        self.number, self.address = number, address


class _Command(NamedTuple):
    words: list[str]
    user: str | None
    settings: dict[str, str]


class _Program(Runtime):
    """The runtime of all threads, and the object that dscheck calls first."""

    is_simulated = True

    def __init__(self, address: str) -> None:
        self.dscheck, self._folder = _Dscheck(self, address), Path.cwd()
        self._contexts, self._has_servers = ExitStack(), False

    def adopt_environment(self, variables: Mapping[str, str], home: str) -> None:
        """Take the caller's variables and search path. XDG folders move from its `home` to the node's."""
        gc.disable()  # until `collect_by_messages`
        for name, value in variables.items():
            moves = {home: os.environ["HOME"]} if name.startswith("XDG_") else {}
            os.environ.setdefault(name, replace_paths(value, moves))
        search_path = os.environ["PYTHONPATH"] = os.environ.pop(SEARCH_PATH_VARIABLE)  # for subprocesses
        sys.meta_path.insert(sys.meta_path.index(PathFinder), CallersModules(search_path.split(os.pathsep)))

    def collect_by_messages(self) -> None:
        """Make the moments of garbage collection independent of what has been allocated so far."""
        gc.freeze()
        gc.collect()
        gc.enable()
        self.dscheck.collector = GarbageCollector()

    def load(self, module: str, name: str) -> None:
        """Import the system's class, in the user's current folder."""
        folder, file = sys.argv[2:]
        if os.path.isdir(folder):
            os.chdir(folder)
        self._class: type[System] = getattr(
            import_file(Path(file), module) if file else import_module(module), name
        )

    def set_attributes(self, attributes: Mapping[str, Any]) -> None:
        for name, value in attributes.items():
            setattr(self._class, name, value)

    def report_direct_access(self, access: str) -> None:
        self.dscheck.call_root("report_direct_access", access)

    def check_deletion(self, path: Path) -> None:
        if self._has_servers and path.is_relative_to(self._folder):
            self.dscheck.call_root("check_deletion", path)

    def start(
        self,
        addresses: Sequence[str],
        seconds: float,
        level: str,
        options: Mapping[str, Any],
        has_flags: bool,
    ) -> AbstractContextManager[System]:
        """Return the context of the started system. `seconds` is the time limit of a server's start."""
        self._contexts.enter_context(limit_starts(seconds))
        if has_flags:
            self._contexts.enter_context(use_formatter(format_flag))
        network = Network(0)
        network.hosts = [_NodeHost(number, address) for number, address in enumerate(addresses, 1)]
        return self._class.started(level, "", None, network, **options)

    def find_free_port(self) -> int:
        port: int = self.dscheck.call_root("find_free_port")
        return port

    @contextmanager
    def create_folder(self) -> Iterator[Path]:
        yield self._folder

    def read_version(self, program: Path, read: Callable[[Path], str]) -> str:
        return str(self.dscheck.call_root("read_version", program))

    def choose_server_class(self, requested: type) -> type:
        if requested is not Server:
            self.dscheck.call_root("refuse_server_class", requested.__name__)
        return _ForwardingServer

    def call_server(self, server: Any, name: str, /, *arguments: Any, **options: Any) -> Any:
        """Call a method of a server in dscheck's process, which first gets the changes to the folder."""
        if name not in _READING_METHODS:
            self.dscheck.call_root("fetch_folder")
        self._has_servers |= name == "start"
        return self.dscheck.call_root("call_server", server, name, arguments, options)

    def run_command(self, command: _Command, log: Path, seconds: float) -> int | None:
        """Run a setup command: in real time before the first server, and later here, as a client."""
        with log.open("ab") as output:
            if self._has_servers:
                options = {"env": os.environ | command.settings, **build_user_options(command.user)}
                with suppress(subprocess.TimeoutExpired):
                    return subprocess.call(
                        command.words, stdout=output, stderr=output, timeout=seconds, **options
                    )
                return None
            self.dscheck.call_root("fetch_folder")
            status, error_output = self.dscheck.call_root("run_setup_command", *command, seconds)
            output.write(error_output)
        return cast("int | None", status)


class _ForwardingServer(Server):
    """Passes each use on to a simulated server in dscheck's process."""

    def __init__(
        self,
        command: Sequence[str | Path],
        log: Path,
        user: str | None = None,
        host: Host | None = None,
        settings: Mapping[str, object] | None = None,
    ) -> None:
        texts = {name: str(value) for name, value in (settings or {}).items()}
        described = _Command([str(part) for part in command], user, texts)
        self._remote = _program.dscheck.call_root("create_server", *described, getattr(host, "number", None))
        vars(self)["run"] = lambda seconds: _program.run_command(described, log, seconds)

    def __getattribute__(self, name: str) -> Any:
        own = super().__getattribute__("__dict__")
        if name in own or name.startswith("__"):
            return super().__getattribute__(name)
        if callable(getattr(Server, name, None)):
            return lambda *arguments, **options: _program.call_server(
                own["_remote"], name, *arguments, **options
            )
        return getattr(own["_remote"], name)


if __name__ == "__main__":
    _program = _Program(sys.argv[1])
    set_default_runtime(_program)
    sys.addaudithook(_program.dscheck.announce_connection)
    watch_deletions(_program.check_deletion)
    _program.dscheck.dispatch()
