"""Starts a system in the client program, and serves the program's requests for ports and servers."""

import os
import sys
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from inspect import getattr_static
from pathlib import Path
from tempfile import NamedTemporaryFile
from typing import Any, Final

from dscheck.common.launching.access import inherit_variables
from dscheck.common.option_names import current_formatter, format_flag
from dscheck.harness.plan import SECOND
from dscheck.harness.relocation import replace_paths
from dscheck.recording.processes import Server
from dscheck.recording.systems.programs import read_version
from dscheck.recording.systems.system import System
from dscheck.simulation.machines.program import Program
from dscheck.simulation.machines.server import Entry, replace_path
from dscheck.simulation.servers.client_program.choice import locate_class
from dscheck.simulation.servers.client_program.node import ClientNode
from dscheck.simulation.servers.client_program.proxies import CONTROL_HOST, is_plain
from dscheck.simulation.servers.client_program.search_path import SEARCH_PATH_VARIABLE
from dscheck.simulation.servers.files import list_changes
from dscheck.simulation.servers.runtime import SimulatedRuntime
from dscheck.simulation.servers.segments import format_host
from dscheck.simulation.servers.steps import check_deletion
from dscheck.simulation.servers.system import SimulatedSystem

with suppress(ImportError):  # Windows lacks it
    import pwd

_MAIN: Final = "dscheck.simulation.servers.client_program.main"
_LOAD_TIME: Final = SECOND // 10
"""When the program imports the class, however long the caller's environment took to read."""


@contextmanager
def start_in_program(runtime: SimulatedRuntime, target: SimulatedSystem, *, syncs: bool) -> Iterator[System]:
    """Yield a proxy of the started system. Call this in a task. The program ends with the run."""
    world, place = runtime.world, locate_class(target.system_class)
    assert place is not None
    with runtime.create_folder() as folder:
        folder.chmod(0o755)  # a setup command may run as another user
        runtime.folder.defers_results = True
        program = _build_program(place.file, is_isolated=world.machine_host.is_isolated)
        node = world.start_client_program(program, _Services(runtime))
        variables = inherit_variables() | dict(world.machine_host.access.variables)
        node.peer.call_root("adopt_environment", variables, os.path.expanduser("~"))
        world.tasks.wait(_LOAD_TIME - world.events.now % _LOAD_TIME)
        node.peer.call_root("load", place.module, place.name)
        if not isinstance(target.origin, str):
            node.peer.call_root("set_attributes", _list_attributes(target.system_class))
        # The time that loading takes depends on how the class was named, and must not shift the run.
        world.tasks.wait(SECOND - world.events.now % SECOND)
        addresses = [host.address for host in runtime.network.hosts]
        options = (
            addresses,
            world.settings.init_timeout / SECOND,
            target.level,
            target.list_options(syncs=syncs),
        )
        started = node.peer.call_root("start", *options, current_formatter() is format_flag)
        node.peer.call_root("collect_by_messages")
        yield started.__enter__()


def _list_attributes(system: type[System]) -> dict[str, Any]:
    """Return the plain attributes of a user's class, which the caller may have changed since its import."""
    own = (base for base in reversed(system.__mro__) if not base.__module__.startswith("dscheck."))
    names = (name for base in own for name in vars(base) if not name.startswith("__"))
    values = {name: getattr_static(system, name) for name in names}
    return {name: value for name, value in values.items() if is_plain(value)}


def _build_program(file: str | None, *, is_isolated: bool) -> Program:
    """Paths go into the command, which keeps them visible in /tmp, and lets a replay relocate them."""
    command = [
        sys.executable,
        "-P",
        "-B",
        "-u",
        "-m",
        _MAIN,
        format_host(CONTROL_HOST),
        os.getcwd(),
        file or "",
    ]
    own = f"{Path(os.__file__).parent}{os.pathsep}{Path(__file__).parents[4]}"  # Python's and dscheck's
    search_path = os.pathsep.join(dict.fromkeys(map(os.path.abspath, sys.path)))
    variables = {"PYTHONPATH": own, SEARCH_PATH_VARIABLE: search_path}
    temporary = {"TMPDIR": "/tmp"} if is_isolated else {}  # otherwise it gets the machine's folder
    return Program.resolve(command, variables | temporary)


class _Services:
    """What the program can call. Its paths are those of a node, and are translated to the real folder."""

    def __init__(self, runtime: SimulatedRuntime) -> None:
        self._runtime = runtime

    def find_free_port(self) -> int:
        return self._runtime.find_free_port()

    def read_version(self, program: Path) -> str:
        return self._runtime.read_version(Path(self._localise(program)), read_version)

    def check_deletion(self, path: Path) -> None:
        check_deletion(path)

    def report_direct_access(self, access: str) -> None:
        self._runtime.report_direct_access(access)

    def refuse_server_class(self, name: str) -> None:
        self._runtime.choose_server_class(type(name, (), {}))

    def create_server(
        self, command: Sequence[str], user: str | None, settings: Mapping[str, str], host: int | None
    ) -> Server:
        own_host = self._runtime.network.hosts[host - 1] if host else None
        return Server(self._localise(command), Path(os.devnull), user, own_host, self._localise(settings))

    def run_setup_command(
        self, command: Sequence[str], user: str | None, settings: Mapping[str, str], seconds: float
    ) -> tuple[int | None, bytes]:
        """Return its exit status and, if it has failed, its output. The program gets its files."""
        folder, node = self._runtime.folder, self._node
        before = folder.read()
        with NamedTemporaryFile(prefix="dscheck-", suffix=".log") as log:
            server = Server(self._localise(command), Path(log.name), user, None, self._localise(settings))
            status = server.run(seconds)
            owner = pwd.getpwnam(user) if user and os.geteuid() == 0 else None
            node.machine.write_files(
                list_changes(before, folder.read()), owner and (owner.pw_uid, owner.pw_gid)
            )
            node.machine.forget_changes()
            return status, b"" if status == 0 else log.read()

    def fetch_folder(self) -> None:
        """Copy the program's changes to the system's folder. Its supervisor finds them without a stop."""
        folder, machine = self._runtime.folder, self._node.machine
        changed, removed = machine.take_changes()
        folder.remove(removed)
        for name, (mode, content, owner) in changed.items():
            entry = Entry(mode, replace_path(content, machine.own_folder, machine.common_folder))
            folder.write({name: entry}, owner if os.geteuid() == 0 else None)

    def call_server(
        self, server: Server, name: str, arguments: Sequence[Any], options: Mapping[str, Any]
    ) -> Any:
        return getattr(server, name)(*self._localise(arguments), **self._localise(options))

    def _localise(self, value: Any) -> Any:
        if type(value) in (list, tuple):
            return type(value)(map(self._localise, value))
        if type(value) is dict:
            return {name: self._localise(item) for name, item in value.items()}
        if not isinstance(value, str | Path):
            return value
        machine = self._node.machine
        real_folders = {alias: real for real, alias in machine.aliases.items()}
        text = str(value).replace(machine.own_folder, machine.common_folder)
        return replace_paths(self._runtime.folder.localise(text), real_folders)

    @property
    def _node(self) -> ClientNode:
        assert self._runtime.world.client_node is not None
        return self._runtime.world.client_node
