"""A small process that forks one supervisor for each machine.

    dscheck ── launcher ─┬─ supervisor ── the program of n0
                         └─ supervisor ── the program of n1

Forking the launcher costs a tenth of starting an interpreter, and unlike dscheck's own process it has no
threads. It runs in a bare interpreter, with the engine's path as its argument, and loads little else of
dscheck. dscheck also imports this file, for the definitions that both sides share.

Its standard input is a Unix socket, over which it receives one connection per machine. On each connection:

    1. The first message is the machine's configuration.
    2. Each further one names a method of the engine's `Supervisor` or of a class of this file, or a
       function, with its arguments. The reply is a pair: an error or None, and the result. An error is
       its message, the system call that failed if that is known, and its errno.
    3. Requests for turns are frequent, so the engine's `serve_turns` answers them itself, in its own format.
       It returns at the first message of another kind.

Every process here ends when its socket is closed.

An isolated machine runs in Linux namespaces of its own, where folders such as /tmp are private and empty. The
entries of the real folders that the program needs, such as /tmp/raft, are mounted into them. Any other
machine is confined to its own folder by Landlock.

Each program is started anew, which for an interpreter is most of a run's cost. Forking one that has already
started would be faster. But the copy would keep the times and random bytes that the original had read, so ids
made from them would repeat, which is a false alarm. Forking before those reads would save little, since
CPython draws its hash seed first of all.
"""

import _imp
import errno
import marshal
import os
import shutil
import socket
import stat
import struct
import sys
import warnings
from collections import deque
from collections.abc import Callable, Collection, Iterator, Mapping
from contextlib import suppress
from copy import copy
from functools import partial
from importlib.machinery import ExtensionFileLoader, ModuleSpec
from importlib.util import MAGIC_NUMBER, source_from_cache, source_hash
from itertools import islice
from tempfile import NamedTemporaryFile, TemporaryDirectory
from types import ModuleType
from typing import Any, Final

from dscheck.common.launching.confinement import deny_other_writes, mount_writable, open_handles
from dscheck.common.launching.copies import HOME, HOST_HOME, create_home, leads_into

with suppress(ImportError):  # Windows lacks it
    import resource

WORKING_FOLDER: Final = "dscheck-node"
PROJECT_FOLDER: Final = "dscheck-project"
_HOST_PROJECT: Final = "dscheck-host-project"
_OPAQUE: Final = "user.overlay.opaque"
"""This attribute marks a folder of an overlay's upper layer that hides the lower one of its name."""
_MAX_SETTINGS_BYTES: Final = 1 << 16
_PACKET_BYTES: Final = 1 << 14
START_SECONDS: Final = 1_893_456_000
"""The wall clock at the start of a run, 2030-01-01. It equals the engine's `EPOCH`."""
# The limits of `read_files`, which copies a node's files for the user to inspect.
_MAX_ENTRIES: Final = 200
_MAX_FILE_BYTES: Final = 1 << 20
_MAX_TOTAL_BYTES: Final = 4 << 20

_bytecode_folder = -1
"""A descriptor of the cache of `_provide_bytecode`, by which it stays writable in all namespaces."""


class Connection:
    """Sends and receives messages over a socket of the type `SOCK_SEQPACKET`.

    A message ends with the first packet that is not full, which may be empty. A stream socket would need more
    system calls for each message. Also, reading a request from a stream would needlessly wake its sender,
    which is waiting for the reply.
    """

    def __init__(self, stream: socket.socket) -> None:
        self._stream, self.descriptor = stream, stream.fileno()

    def send(self, message: bytes) -> None:
        if len(message) < _PACKET_BYTES:
            self._stream.send(message, socket.MSG_NOSIGNAL)
            return
        for start in range(0, len(message) + 1, _PACKET_BYTES):
            self._stream.send(message[start : start + _PACKET_BYTES], socket.MSG_NOSIGNAL)

    def receive(self) -> bytes:
        """Return the next message. It is empty or incomplete if the peer has closed the connection."""
        first = self._stream.recv(_PACKET_BYTES)
        if len(first) < _PACKET_BYTES:
            return first
        packets = [first]
        while len(packets[-1]) == _PACKET_BYTES:
            packets.append(self._stream.recv(_PACKET_BYTES))
        return b"".join(packets)

    def reply(self, result: Any) -> None:
        self.send(marshal.dumps((None, result)))

    def reply_with_error(self, error: Exception) -> None:
        self.send(marshal.dumps(((str(error), getattr(error, "call", ""), getattr(error, "errno", 0)), None)))

    def close(self) -> None:
        """Close the connection, once the peer has done so in response."""
        with self._stream, suppress(OSError):
            self._stream.shutdown(socket.SHUT_WR)
            while self.receive():
                pass


FolderChanges = tuple[dict[str, tuple[int, bytes, tuple[int, int]]], list[str]]
"""The mode, the content and the owner of each changed entry, and the names of those that are gone."""


class WatchedFolder:
    """Finds what the client program has changed in the system's folder."""

    def __init__(self, path: str) -> None:
        self.path = path
        self._known: dict[str, tuple[int, ...]] = {}

    def refresh(self) -> tuple[list[str], list[str]]:
        """Return the entries that have changed since the last call, and those that are gone."""
        old, self._known = self._known, dict(self._walk("."))
        changed = [name for name, status in self._known.items() if old.get(name) != status]
        return changed, [name for name in old if name not in self._known]

    def take_changes(self, written: Collection[str] = (), max_bytes: int | None = None) -> FolderChanges:
        """`written` names files that may have changed within one tick of the clock that stamps them."""
        changed, removed = self.refresh()
        if max_bytes and sum(os.lstat(f"{self.path}/{name}").st_size for name in changed) >= max_bytes:
            raise _NoSpaceError(errno.ENOSPC, os.strerror(errno.ENOSPC))  # a sparse file can be so large
        statuses = {self._known[name] for name in written if name in self._known}
        changed += [name for name, status in self._known.items() if status in statuses]
        return {name: self._read(name) for name in changed}, removed

    def _read(self, name: str) -> tuple[int, bytes, tuple[int, int]]:
        """Return the mode, the content and the owner of an entry."""
        (mode, user, group, *_), path = self._known[name], f"{self.path}/{name}"
        if stat.S_ISLNK(mode):
            return mode, os.fsencode(os.readlink(path)), (user, group)
        if not stat.S_ISREG(mode):
            return mode, b"", (user, group)
        with open(path, "rb") as file:
            return mode, file.read(), (user, group)

    def _walk(self, name: str) -> Iterator[tuple[str, tuple[int, ...]]]:
        status = os.lstat(path := f"{self.path}/{name}")
        head = status.st_mode, status.st_uid, status.st_gid
        if stat.S_ISDIR(status.st_mode):
            yield name, head
            for child in sorted(os.listdir(path)):
                yield from self._walk(f"{name}/{child}")
        elif stat.S_ISREG(status.st_mode) or stat.S_ISLNK(status.st_mode):
            yield name, (*head, status.st_size, status.st_mtime_ns, status.st_ino)


class _ChownError(OSError):
    call = "chown"


class _NoSpaceError(OSError):
    """The same error as the supervisor's, when a crash test has filled the machine's own disk."""

    call = "write"


EntryChanges = Mapping[str, tuple[int, bytes] | None]
"""The mode and the content of each entry, or None if it is gone."""


class CrashFolders:
    """The folders whose content a crash test sets and reads: the tested one, and the private home.

    The machine's version of the tested folder is in memory. It is either a whole copy, or the upper layer of
    an overlay over the real folder.
    """

    def __init__(self, engine: ModuleType, supervisor: Any, homes: str) -> None:
        self._engine, self._supervisor, self._homes = engine, supervisor, homes
        self._memory = os.getcwd()
        self._upper = WatchedFolder(f"{self._memory}/upper")
        self._home = WatchedFolder(f"{homes}/{HOME}")
        self._capacity = 0

    def mount_folder(self, path: str, capacity: int, lower_file: str | None) -> None:
        """Make `path` the working directory. With the name of any file in it, that becomes an overlay."""
        self._capacity, upper, work = capacity, self._upper.path, f"{self._memory}/work"
        self._engine.mount_memory(self._memory, capacity)
        os.mkdir(upper)
        overlay = None
        if lower_file is None:
            self._engine.mount_aliases([(upper, path)])
        else:
            os.mkdir(work)
            os.setxattr(work, _OPAQUE, b"y")  # before Linux 6.6 this fails, and so would the overlay later
            self._engine.mount_overlay(path, upper, work)
            with NamedTemporaryFile(dir=path) as upper_file:
                samples = path, f"{path}/{lower_file}", upper_file.name
                overlay = upper, [os.lstat(sample).st_dev for sample in samples]
        os.chdir(path)
        self._supervisor.add_folder(path, overlay)

    def fill_folder(
        self,
        removed: Collection[str],
        changes: EntryChanges,
        sparse: Mapping[str, Collection[tuple[int, int]]],
        links: Mapping[str, str],
        times: Mapping[str, int],
    ) -> None:
        """Remove some entries, make the changes, add hard links, and set modification times, in that order.

        `sparse` has the start and end of the data in each file with holes, since filling those needs space.
        `links` has the existing name for each new one. The times are in nanoseconds.
        """
        _write_changes(".", dict.fromkeys(removed))
        _write_changes(".", changes)
        for name, parts in sparse.items():
            _keep_only(name, parts)
        for name, existing in links.items():
            os.link(existing, name, follow_symlinks=False)
        for name, time in times.items():
            os.utime(name, ns=(time, time), follow_symlinks=False)

    def fill_home(self, real_home: str, changes: EntryChanges) -> str:
        """Create the home folder, and return its path."""
        home = create_home(self._homes, real_home, shared=os.getcwd())
        for name in os.listdir(home):
            if name.startswith(".") and not leads_into(f"{home}/{name}", os.getcwd()):
                _copy_settings(f"{home}/{name}")
        self._home.refresh()
        _write_changes(home, changes)
        return home

    def list_hiding(self) -> list[str]:
        """Return the names at which the upper layer hides all that the lower one has."""
        upper = self._upper.path
        paths = []
        for folder, subfolders, files in os.walk(upper):
            paths += [f"{folder}/{name}" for name in files]  # a deletion leaves a device file
            for path in (f"{folder}/{name}" for name in subfolders):
                if os.path.islink(path) or _OPAQUE in os.listxattr(path):
                    paths.append(path)
        return [path.removeprefix(f"{upper}/") for path in paths]

    def read_folder(self, written: Collection[str]) -> FolderChanges:
        """Return the changes of the copy or the upper layer since the last call, which are all at first."""
        return self._upper.take_changes(written, self._capacity)

    def read_home(self) -> FolderChanges:
        """Return how the home folder differs from a new one."""
        return copy(self._home).take_changes((), self._capacity)


def _copy_settings(link: str) -> None:
    """Replace a link to a small file by a copy. Some programs, such as git, would write beside its target."""
    with suppress(OSError):
        status, target = os.stat(link), os.readlink(link)
        if (
            stat.S_ISREG(status.st_mode)
            and status.st_size <= _MAX_SETTINGS_BYTES
            and os.access(link, os.R_OK)
        ):
            os.unlink(link)
            shutil.copy2(target, link)


def _write_changes(root: str, changes: EntryChanges) -> None:
    """A folder that stays a folder keeps its content. Each other entry is recreated."""
    # All removals come first. Later, a name below a removed folder could lead through a new link.
    for name, entry in sorted(changes.items()):
        path = f"{root}/{name}"
        if os.path.islink(path) or not os.path.isdir(path):
            with suppress(FileNotFoundError):
                os.unlink(path)
        elif entry is None or not stat.S_ISDIR(entry[0]):
            shutil.rmtree(path)
    write_files(root, {name: entry for name, entry in sorted(changes.items()) if entry}, None)


def read_files(
    roots: Mapping[str, str], mounted: Collection[str] = ()
) -> tuple[dict[str, bytes], dict[str, str]]:
    """Read the regular files below some folders, breadth first, up to the limits.

    `roots` maps a name to each folder, and `mounted` has paths to skip. Of a large file, only the end is
    read, as NAME.tail. Returns the contents by names such as `data/log`, and the reason for each entry left
    out.
    """
    files: dict[str, bytes] = {}
    unread: dict[str, str] = {}
    bytes_left = _MAX_TOTAL_BYTES
    # One root may lie inside another, as `data` does in `tmp`. It is read only under its own name.
    queue, skipped = deque(roots.items()), {*roots.values(), *mounted}
    for _ in range(_MAX_ENTRIES):
        if not queue or not bytes_left:
            break
        name, path = queue.popleft()
        try:
            status = os.lstat(path)
            if stat.S_ISDIR(status.st_mode):
                children = (child for child in sorted(os.listdir(path)) if f"{path}/{child}" not in skipped)
                queue.extend((f"{name}/{child}", f"{path}/{child}") for child in children)
            elif stat.S_ISREG(status.st_mode):
                limit = min(bytes_left, _MAX_FILE_BYTES)
                start = max(0, status.st_size - limit)
                if start and os.path.lexists(f"{path}.tail"):
                    unread[name] = "it is too large, and the name for its end is taken"
                    continue
                with open(path, "rb") as file:
                    file.seek(start)
                    files[f"{name}.tail" if start else name] = data = file.read(limit)
                bytes_left -= len(data)
            else:
                unread[name] = "it is not a regular file"
        except OSError as error:
            unread[name] = str(error.strerror)
    reason = f"a node's limit is {_MAX_ENTRIES} entries and {_MAX_TOTAL_BYTES >> 20} MiB"
    return files, unread | {name: reason for name, _ in islice(queue, _MAX_ENTRIES)}


def write_files(root: str, entries: Mapping[str, tuple[int, bytes]], owner: tuple[int, int] | None) -> None:
    """Create or replace entries below a folder. Each has a mode, and a content or the target of a link.

    `owner` is the user and group to give them, if any. Their times are set to the start of the run, so that
    they do not depend on the real clock.
    """
    for name, (mode, content) in entries.items():
        path = f"{root}/{name}"
        if stat.S_ISLNK(mode):
            os.symlink(content, path)
            continue
        if stat.S_ISDIR(mode):
            os.makedirs(path, exist_ok=True)
        else:
            _write_file(path, content)
        os.chmod(path, stat.S_IMODE(mode))
        os.utime(path, (START_SECONDS, START_SECONDS))
        if owner:
            _change_owner(path, owner)


def create_project(parent: str, real_project: str) -> str:
    """Create a node's project folder, with links to the entries of the user's, and return its path.

    The supervisor hides the links, and replaces them as in the home folder; see its `calls/project.rs`.
    """
    project, original = f"{parent}/{PROJECT_FOLDER}", f"{parent}/{_HOST_PROJECT}"
    names: list[str] = []
    with suppress(OSError):
        names = sorted(os.listdir(real_project))
    os.symlink(real_project, original)
    os.mkdir(project)
    os.chmod(project, 0o777)  # a server may run as another user
    # Python gets its bytecode from the supervisor only for a path outside the node's disk.
    os.symlink(os.devnull, f"{project}/__pycache__")
    for name in names:
        is_own = real_project == parent and name.startswith("dscheck-")
        is_saved_run = os.path.exists(f"{original}/{name}/host-files.json")
        if not (is_own or is_saved_run or name in ("__pycache__", ".pytest_cache")):
            os.symlink(f"{original}/{name}", f"{project}/{name}")
    return project


def _list_written_files(project: str) -> dict[str, str]:
    """Return the path of each file in a node's project folder that is no link, by a name for `read_files`."""
    paths = (f"{folder}/{name}" for folder, _, names in os.walk(project) for name in names)
    return {
        f"project{path.removeprefix(project)}": path for path in sorted(paths) if not os.path.islink(path)
    }


def _write_file(path: str, content: bytes) -> None:
    """`open` would make twice as many system calls, and a data folder may have thousands of files."""
    descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o666)
    try:
        while content:
            content = content[os.write(descriptor, content) :]
    finally:
        os.close(descriptor)


def _keep_only(path: str, parts: Collection[tuple[int, int]]) -> None:
    """Turn the rest of a file into holes."""
    mode = os.stat(path).st_mode
    os.chmod(path, 0o600)
    with open(path, "r+b") as file:
        content = file.read()
        file.truncate(0)
        file.truncate(len(content))
        for start, end in parts:
            file.seek(start)
            file.write(content[start:end])
    os.chmod(path, stat.S_IMODE(mode))


def _change_owner(path: str, owner: tuple[int, int]) -> None:
    try:
        os.chown(path, *owner)
    except OSError as error:
        raise _ChownError(error.errno, error.strerror, path) from error


def _provide_bytecode(path: str) -> bytes | None:
    """Return the content for a `.pyc` file. After None or an error, the node gets the real file, if any.

    It depends only on the source. If a node compiled that itself, or read another encoding of the same code,
    its objects would have other addresses, and its garbage would be collected at other moments.
    """
    _, tag, *level, _ = os.path.basename(path).split(".")
    is_standard = path.startswith(os.path.dirname(os.__file__)) and "-packages/" not in path
    if tag != sys.implementation.cache_tag or (is_standard and os.path.exists(path)):
        return None
    status = os.stat(source := source_from_cache(path))
    header = MAGIC_NUMBER + struct.pack("<III", 0, int(status.st_mtime), status.st_size)
    name = source_hash(os.fsencode(f"{path} {status.st_ino} {status.st_ctime_ns}")).hex()
    opener = partial(os.open, dir_fd=_bytecode_folder)
    with suppress(OSError), open(name, "rb", buffering=0, opener=opener) as cached:
        return cached.read()
    code = _load_code(path, header, int(level[0].removeprefix("opt-")) if level else 0)
    _imp._fix_co_filename(code, source)  # type: ignore[attr-defined]
    content, unfinished = header + marshal.dumps(code), os.urandom(8).hex()
    with suppress(OSError):
        with open(unfinished, "wb", opener=opener) as file:
            file.write(content)
        os.rename(unfinished, name, src_dir_fd=_bytecode_folder, dst_dir_fd=_bytecode_folder)
    return content


def _load_code(path: str, header: bytes, optimize: int) -> Any:
    """Its encoding shows reference counts and interned characters, so both must not depend on its origin."""
    for character in range(256):
        sys.intern(chr(character))
    with suppress(OSError), open(path, "rb") as file:
        if file.read(len(header)) == header:
            return marshal.loads(file.read())
    with open(source_from_cache(path), "rb") as source, warnings.catch_warnings(action="ignore"):
        code = compile(source.read(), source.name, "exec", dont_inherit=True, optimize=optimize)
    return marshal.loads(marshal.dumps(code))


def _launch_machines(engine: ModuleType) -> None:
    engine.share_code_searches()
    control = socket.socket(fileno=0)
    while descriptors := socket.recv_fds(control, 1, 1)[1]:
        with socket.socket(fileno=descriptors[0]) as stream:
            stream.set_inheritable(False)
            _fork(_run_machine, engine, stream)
        with suppress(ChildProcessError):
            # Reap the children that have ended, without waiting for the others.
            while os.waitpid(-1, os.WNOHANG)[0]:
                pass
    with suppress(ChildProcessError):
        while True:
            os.wait()


def _fork(function: Callable[..., None], *arguments: object) -> int:
    """Call a function in a child process, and return the child's id."""
    if child := os.fork():
        return child
    try:
        function(*arguments)
    finally:
        os._exit(0)


def _run_machine(engine: ModuleType, stream: socket.socket) -> None:
    """Read a machine's configuration, and supervise it. An isolated one gets its own namespaces.

    `cores` are the processors that it may use. `folders` are the node's writable folders, and `visible` the
    entries to mount into them. A machine that is not isolated gets a new folder inside the first instead.
    `aliases` has a second path for some folders. `writable` has the user's paths that it may change, and is
    None if it need not be confined.
    """
    connection = Connection(stream)
    cores, is_isolated, folders, visible, aliases, writable = marshal.loads(connection.receive())
    try:
        os.sched_setaffinity(0, cores)
        if is_isolated:
            engine.enter_namespaces()
            # Only a child enters the new namespace of process ids.
            os.waitpid(_fork(_supervise, engine, connection, True, folders, visible, aliases, writable), 0)
        else:
            with TemporaryDirectory(prefix="dscheck-", dir=folders[0], ignore_cleanup_errors=True) as folder:
                # A confined process could not remove the folder.
                os.waitpid(_fork(_supervise, engine, connection, False, [folder], [], {}, writable), 0)
    except OSError as error:
        connection.reply_with_error(error)


def _supervise(
    engine: ModuleType,
    connection: Connection,
    is_isolated: bool,
    folders: list[str],
    visible: list[str],
    aliases: dict[str, str],
    writable: list[str] | None,
) -> None:
    """Reply with the node's folder, and then serve requests until the connection ends or one fails."""
    try:
        if is_isolated:
            with open_handles(writable or ()) as handles:
                engine.set_up_namespaces(folders, visible)
                mount_writable(handles)
        elif writable is not None:
            deny_other_writes([*folders, *writable, "/proc", f"/proc/self/fd/{_bytecode_folder}"])
        if aliases:
            engine.mount_aliases(list(aliases.items()))
        os.chdir(folders[0])
        os.mkdir(WORKING_FOLDER)
        os.chdir(WORKING_FOLDER)
        supervisor = engine.Supervisor(folders, is_isolated)
        roots = {"data": os.getcwd(), "tmp": folders[0], **{path.lstrip("/"): path for path in folders[1:]}}
        watched = WatchedFolder(os.getcwd())
        # On a file system of its own, the home's links do not shift the inode numbers of the node's data.
        homes = folders[1] if len(folders) > 1 else folders[0]
        crash_folders = CrashFolders(engine, supervisor, homes)
        unsaved = [*visible, *(writable or ()), *aliases.values(), f"{homes}/{HOME}", f"{homes}/{HOST_HOME}"]
        project = f"{folders[0]}/{PROJECT_FOLDER}"
        unsaved += [project, f"{folders[0]}/{_HOST_PROJECT}"]
        connection.reply(folders[0])
        try:
            while True:
                method, arguments = marshal.loads(supervisor.serve_turns(connection.descriptor))
                if method == "read_files":
                    connection.reply(read_files(roots | _list_written_files(project), unsaved))
                elif method == "set_compiler":
                    connection.reply(supervisor.set_compiler(_provide_bytecode))
                elif method == "create_home":
                    connection.reply(create_home(homes, *arguments))
                elif method == "create_project":
                    connection.reply(supervisor.set_project_folder(create_project(folders[0], *arguments)))
                elif method in ("take_changes", "refresh"):
                    connection.reply(getattr(watched, method)(*arguments))
                elif hasattr(CrashFolders, method):
                    connection.reply(getattr(crash_folders, method)(*arguments))
                elif method == "write_files":
                    entries, owner = arguments
                    write_files(".", entries, owner)
                    if owner and not is_isolated:  # only its owner can enter a temporary folder
                        _change_owner(folders[0], owner)
                    connection.reply(None)
                else:
                    connection.reply(getattr(supervisor, method)(*arguments))
        finally:
            supervisor.kill()
    except (OSError, ValueError) as error:
        connection.reply_with_error(error)


def _load_engine(path: str) -> ModuleType:
    loader = ExtensionFileLoader("_engine", path)
    engine = loader.create_module(ModuleSpec("_engine", loader, origin=path))
    loader.exec_module(engine)
    return engine


def _set_limits() -> None:
    """Make the limits that affect addresses and descriptors independent of the user's shell."""
    for kind, wanted in ((resource.RLIMIT_STACK, 8 << 20), (resource.RLIMIT_NOFILE, 1 << 14)):
        _, hard = resource.getrlimit(kind)
        resource.setrlimit(kind, (wanted if hard == resource.RLIM_INFINITY else min(wanted, hard), hard))


def main() -> None:
    global _bytecode_folder
    _set_limits()
    with TemporaryDirectory(prefix="dscheck-") as path:
        _bytecode_folder = os.open(path, os.O_RDONLY)
        _launch_machines(_load_engine(sys.argv[1]))
