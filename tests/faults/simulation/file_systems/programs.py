"""Generates programs: lists of steps, each of which calls a function of `calls`.

A *background* step is something that the kernel may do at any time, but seldom does within a short test:
it writes back data, or commits the journal. Only real file systems run it.
"""

from posixpath import dirname, join
from random import Random
from typing import NamedTuple

from faults.simulation.file_systems import calls
from faults.simulation.file_systems.calls import SECTORS_PER_BLOCK
from faults.simulation.file_systems.manual_pages import File, Folder, InvalidStepError, Tree


class Step(NamedTuple):
    call: str
    arguments: tuple

    def __str__(self):
        return f"{self.call}({', '.join(map(repr, self.arguments))})"

    @property
    def is_background(self):
        return self.call in ("write_back", "commit_journal")

    def run(self):
        getattr(calls, self.call)(*self.arguments)


def step(call, *arguments):
    return Step(call, arguments)


PREPARATION = (
    step("create", "a", "A" * 20),
    step("create", "b", "B" * 3),
    step("mkdir", "d"),
    step("create", "d/a", "C" * 8),
    step("mkdir", "e"),
    step("symlink", "a", "l"),
)
"""It makes the folder in which each program starts."""

_NAMES = "abcdel"
_DATA_WEIGHTS = {
    "create": 6,
    "append": 4,
    "write": 5,
    "write_sync": 1,
    "write_dsync": 1,
    "store": 1,
    "store_msync": 1,
    "truncate": 3,
    "allocate": 1,
}
_NAME_WEIGHTS = {"rename": 7, "exchange": 2, "link": 2, "symlink": 2, "unlink": 3, "mkdir": 2, "rmdir": 1}
_SYNC_WEIGHTS = {"fsync": 6, "fdatasync": 4, "sync_file_range": 1, "syncfs": 0.5}
_STEPS = 8
_CAREFUL_CHANGES = 4


def prepare_tree():
    return Tree().run([*PREPARATION, step("syncfs")])


def drop_background(steps):
    return [one for one in steps if not one.is_background]


def generate(seed):
    """Return a program that syncs at random, with background steps."""
    generator = _Generator(seed)
    for _ in range(_STEPS):
        generator.add_any(_DATA_WEIGHTS | _NAME_WEIGHTS | _SYNC_WEIGHTS)
        generator.add_background()
    return generator.steps


def generate_careful(seed):
    """Return a program that follows the manual pages: after a change it syncs the file, then its folder."""
    generator = _Generator(seed)
    for _ in range(_CAREFUL_CHANGES):
        generator.add_durable_change()
    return generator.steps


class _Generator:
    def __init__(self, seed):
        self.steps = []
        self._random, self._tree = Random(seed), prepare_tree()
        self._letters = iter("abcdefghijklmnopqrstuvwxyz")
        self._recent = None

    def add_any(self, weights):
        letter = next(self._letters)
        while True:
            [call] = self._random.choices(list(weights), list(weights.values()))
            for _ in range(5):
                try:
                    return self._add(call, *self._draw_arguments(call, letter))
                except InvalidStepError:
                    continue

    def add_background(self):
        for path in self._list_paths(File):
            if self._random.random() < 0.15:
                self._add("write_back", path, *self._draw_range())
        if self._random.random() < 0.4:
            self._add("commit_journal")

    def add_durable_change(self):
        before = self._tree.list_nodes()
        change = self.add_any(_DATA_WEIGHTS | _NAME_WEIGHTS)
        if change.call in _DATA_WEIGHTS and not change.call.endswith("sync"):
            self._add(self._random.choice(["fsync", "fdatasync"]), change.arguments[0])
        if change.call == "create" and self._random.random() < 0.6:
            self.add_any({"rename": 1})
        after = self._tree.list_nodes()
        changed = [path for path in before | after if before.get(path) is not after.get(path)]
        for folder in sorted({dirname(path) or "." for path in changed}):
            if folder == "." or isinstance(after.get(folder), Folder):
                self._add("fsync", folder)

    def _add(self, call, *arguments):
        new = Step(call, arguments)
        self._tree.run([new])
        self.steps.append(new)
        if not new.is_background:
            paths = [one for one in arguments if one in self._tree.list_nodes()]
            self._recent = paths[-1] if paths else None
        return new

    def _draw_arguments(self, call, letter):
        choose = self._random.choice
        letters = letter * choose([1, 2, 5, 8, 11, 18])
        match call:
            case "create":
                return self._draw_name(), choose([letters, letters, letters, ""])
            case "append":
                return self._draw_path(File), letters
            case "write" | "write_sync" | "write_dsync" | "store" | "store_msync":
                return self._draw_path(File), choose([0, 0, 1, 6, 8, 16, 27]), letters
            case "truncate" | "allocate":
                return self._draw_path(File), choose([0, 2, 8, 13, 24])
            case "rename" | "link":
                return self._draw_path(object), self._draw_name()
            case "exchange":
                return self._draw_path(object), self._draw_path(object)
            case "symlink":
                return letter, self._draw_name()
            case "unlink" | "rmdir":
                return [self._draw_path(object)]
            case "mkdir":
                return [self._draw_name()]
            case "fsync" | "fdatasync":
                return [choose([self._draw_path(File), self._draw_path(File), self._draw_folder() or "."])]
            case "sync_file_range":
                return self._draw_path(File), *self._draw_range()
        return []

    def _list_paths(self, kind):
        return sorted(path for path, node in self._tree.list_nodes().items() if isinstance(node, kind))

    def _draw_path(self, kind):
        """Prefer the path of the last step, since steps on one file interact most."""
        paths = self._list_paths(kind)
        if self._recent in paths and self._random.random() < 0.5:
            return self._recent
        return self._random.choice(paths or ["a"])

    def _draw_folder(self):
        return self._random.choice(["", "", *(path for path in self._list_paths(Folder) if "/" not in path)])

    def _draw_name(self):
        return join(self._draw_folder(), self._random.choice(_NAMES))

    def _draw_range(self):
        block = self._random.randrange(3) * SECTORS_PER_BLOCK
        return self._random.choice([(0, 0), (block, SECTORS_PER_BLOCK)])
