"""The files that are prepared for simulated servers, such as configurations and data folders.

A system writes them to a real folder, and the machine of each node gets a copy. The real folder has another
path in each run, which would make runs differ. So on the machines the folder always has the same path, which
replaces the real one in commands and in text files:

>>> folder = SystemFolder(Path("/tmp/run-123"), "/tmp/dscheck-node", results={})
>>> folder.translate("dir /tmp/run-123/data")
'dir /tmp/dscheck-node/data'
"""

import os
import stat
from collections.abc import Callable, Container, Iterable, Iterator, Sequence
from pathlib import Path
from shutil import rmtree

from dscheck.simulation.machines.launcher import write_files
from dscheck.simulation.machines.server import Entries, Entry, User, replace_path

SetupResults = dict[tuple[str, ...], Entries]
"""A cache of setup commands: the entries that one has created or changed.

The key has the words of that command and of all before it, since its effect depends on those.
"""


class SystemFolder:
    """The folder of one run. All runs share `results`, since a command like `initdb` is slower than a run."""

    def __init__(self, real: Path, simulated: str, results: SetupResults) -> None:
        self._real, self._simulated, self._results = str(real), simulated, results
        self._setup_words: tuple[str, ...] = ()
        self._written: dict[str, tuple[tuple[int, ...], bytes]] = {}
        """The version and the content of each entry from `write`, which `read` need not read again."""
        self.defers_results = False
        """Whether the system has its own copy of the folder, so that only a command needs the real files."""
        self._deferred: dict[str, Entry] = {}
        """The cached results that `read` includes, but that have not been written."""

    def translate(self, text: str) -> str:
        return text.replace(self._real, self._simulated)

    def localise(self, text: str) -> str:
        """Reverse `translate`."""
        return text.replace(self._simulated, self._real)

    def write(self, entries: Entries, owner: User | None) -> None:
        """Write entries, as a machine has them, to the real folder."""
        self.remove(name for name, entry in entries.items() if not stat.S_ISDIR(entry.mode))
        entries = _replace_path(entries, self._simulated, self._real)
        write_files(self._real, entries, owner)
        for name, entry in entries.items():
            self._written[name] = _identify(os.lstat(f"{self._real}/{name}")), entry.content

    def remove(self, names: Iterable[str]) -> None:
        for name in names:
            self._deferred.pop(name, None)
            if not os.path.lexists(f"{self._real}/{name}"):
                continue
            path = Path(self._real, name)
            if path.is_dir() and not path.is_symlink():
                rmtree(path)
            else:
                path.unlink(missing_ok=True)

    def read(self, skipped: Container[str] = ()) -> Entries:
        """Return the folder itself and all entries but the `skipped` ones, as a machine gets them."""
        real = _replace_path(dict(self._walk(".", skipped)), self._real, self._simulated)
        deferred = {name: entry for name, entry in self._deferred.items() if name.rpartition("/")[0] in real}
        return dict(sorted({**deferred, **real}.items(), key=lambda item: item[0].split("/")))

    def _walk(self, name: str, skipped: Container[str]) -> Iterator[tuple[str, Entry]]:
        if name in skipped:
            return
        status = os.lstat(path := f"{self._real}/{name}")
        mode = status.st_mode
        if stat.S_ISDIR(mode):
            yield name, Entry(mode, b"")
            for child in os.listdir(path):
                yield from self._walk(f"{name}/{child}", skipped)
        elif stat.S_ISLNK(mode):
            yield name, Entry(mode, os.fsencode(os.readlink(path)))
        elif stat.S_ISREG(mode):
            version, content = self._written.get(name, ((), b""))
            yield name, Entry(mode, content if version == _identify(status) else Path(path).read_bytes())

    def run_once(self, command: Sequence[str], run: Callable[[], int | None]) -> int | None:
        """Carry out a setup command, and return its exit status.

        If an earlier run has cached the command's changes, they are written to the real folder. Otherwise
        `run` executes the command, and its changes are cached if it succeeds.
        """
        self._setup_words += tuple(map(self.translate, command))
        if (changes := self._results.get(self._setup_words)) is not None:
            self._repeat(changes)
            return 0
        self.write(dict(self._deferred), None)
        before = self.read()
        if (status := run()) == 0:
            after = self.read()
            # The cache cannot express a deletion, so a command that deletes something is run every time.
            if before.keys() <= after.keys():
                self._results[self._setup_words] = _share_contents(list_changes(before, after))
        return status

    def _repeat(self, changes: Entries) -> None:
        """Apply a command's cached changes. A server's command may need its folders, links and programs."""
        data = {name: entry for name, entry in changes.items() if self.defers_results and _is_data(entry)}
        self.write({name: entry for name, entry in changes.items() if name not in data}, None)
        self.remove(data)
        self._deferred |= data


def list_changes(before: Entries, after: Entries) -> Entries:
    return {name: entry for name, entry in after.items() if before.get(name) != entry}


def _identify(status: os.stat_result) -> tuple[int, ...]:
    """`write_files` sets a fixed time, so even a change within the same tick of the clock shows here."""
    return status.st_ino, status.st_size, status.st_mtime_ns, status.st_ctime_ns


def _is_data(entry: Entry) -> bool:
    return stat.S_ISREG(entry.mode) and not entry.mode & stat.S_IXUSR


def _share_contents(entries: Entries) -> Entries:
    """Make equal contents one object, which a message to a supervisor then has only once."""
    shared: dict[bytes, bytes] = {}
    return {
        name: Entry(mode, shared.setdefault(content, content)) for name, (mode, content) in entries.items()
    }


def _replace_path(entries: Entries, old: str, new: str) -> Entries:
    return {name: Entry(mode, replace_path(content, old, new)) for name, (mode, content) in entries.items()}
