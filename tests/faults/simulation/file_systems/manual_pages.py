"""The states that the manual pages allow after a power loss. It shares nothing with dscheck's disk model.

A sector, a file's length and an entry of a folder may each have any value that they have had since their last
sync, whatever the others have. A sector beyond the end of its file counts as zeros. So a rename is atomic for
its target, and `sync_file_range` promises nothing.
"""

from collections import defaultdict
from dataclasses import dataclass, field
from posixpath import join, split

from faults.simulation.file_systems.snapshots import MISSING

_MAX_DEPTH = 6
"""The unsynced entries of folders that were moved into each other can form a cycle."""


class InvalidStepError(Exception):
    """The system call would fail, or follow a symbolic link."""


@dataclass(eq=False)
class File:
    letters: str = ""
    possible: list[set[str]] = field(default_factory=list)
    """The letters that each sector may have. The file is no longer than this list."""
    min_length: int = 0

    def change(self, letters):
        self.letters, self.min_length = letters, min(self.min_length, len(letters))
        self.possible += [{"0"} for _ in letters[len(self.possible) :]]
        for sector, letter in zip(self.possible, letters.ljust(len(self.possible), "0"), strict=True):
            sector.add(letter)

    def write(self, start, letters):
        self.change(self.letters[:start].ljust(start, "0") + letters + self.letters[start + len(letters) :])

    def sync(self):
        self.possible, self.min_length = [{letter} for letter in self.letters], len(self.letters)

    def sync_written(self, start, letters):
        self.possible[start : start + len(letters)] = [{letter} for letter in letters]
        self.min_length = max(self.min_length, start + len(letters))

    def describe(self):
        return f"file {self.letters}"

    def build_pattern(self):
        sectors = [f"[{''.join(sorted(letters))}]" for letters in self.possible]
        optional = [f"({sector}|$)" for sector in sectors[self.min_length :]]
        return "file " + "".join(sectors[: self.min_length] + optional)


@dataclass(eq=False)
class Link:
    target: str

    def describe(self):
        return f"link {self.target}"

    build_pattern = describe


@dataclass(eq=False)
class Folder:
    entries: dict = field(default_factory=dict)
    possible: dict = field(default_factory=dict)
    """What each name may lead to. None stands for nothing."""

    def change(self, name, node):
        self.possible.setdefault(name, {None}).add(node)
        if node:
            self.entries[name] = node
        else:
            del self.entries[name]

    def sync(self):
        self.possible = {name: {node} for name, node in self.entries.items()}

    def describe(self):
        return "folder"

    build_pattern = describe


class Tree:
    """A step first makes its `change`, and then its `sync`. A power loss can come between them."""

    def __init__(self):
        self._root = Folder()

    def list_nodes(self):
        """Return what each path leads to now."""
        nodes, pending = {}, [("", self._root)]
        while pending:
            path, folder = pending.pop()
            children = {join(path, name): node for name, node in folder.entries.items()}
            nodes |= children
            pending += [(child, node) for child, node in children.items() if isinstance(node, Folder)]
        return nodes

    def take_snapshot(self):
        return {path: node.describe() for path, node in self.list_nodes().items()}

    def build_patterns(self):
        """Return a regular expression for each path that may exist after a power loss."""
        patterns, level = {}, {"": {self._root}}
        for _ in range(_MAX_DEPTH):
            children = defaultdict(set)
            for path, nodes in level.items():
                choices = [node.possible if isinstance(node, Folder) else {} for node in nodes]
                for name in set().union(*choices):
                    children[join(path, name)].update(*(choice.get(name, {None}) for choice in choices))
            for path, nodes in children.items():
                patterns[path] = "|".join(sorted({one.build_pattern() if one else MISSING for one in nodes}))
            level = children
        return patterns

    def change(self, step):
        """Raises InvalidStepError, and then changes nothing."""
        match step.call, *step.arguments:
            case "create", path, letters:
                if path not in self.list_nodes():
                    self._add(path, File())
                self._find(path, File).change("")
                self._find(path, File).change(letters)
            case "append", path, letters:
                file = self._find(path, File)
                file.write(len(file.letters), letters)
            case "write" | "write_sync" | "write_dsync", path, start, letters:
                self._find(path, File).write(start, letters)
            case "store" | "store_msync", path, start, letters:
                file = self._find(path, File)
                _require(start + len(letters) <= len(file.letters))
                file.write(start, letters)
            case "truncate", path, length:
                file = self._find(path, File)
                file.change(file.letters[:length].ljust(length, "0"))
            case "allocate", path, length:
                file = self._find(path, File)
                _require(length > 0)
                file.change(file.letters.ljust(length, "0"))
            case "sync_file_range" | "write_back", path, _, _:
                self._find(path, File)
            case "fsync" | "fdatasync", path:
                self._find(path, File | Folder)
            case _:
                self._change_names(step)

    def _change_names(self, step):
        match step.call, *step.arguments:
            case "mkdir", path:
                self._add(path, Folder())
            case "symlink", target, path:
                self._add(path, Link(target))
            case "link", source, path:
                self._add(path, self._find(source, File))
            case "unlink", path:
                self._find(path, File | Link)
                self._set(path, None)
            case "rmdir", path:
                _require(not self._find(path, Folder).entries)
                self._set(path, None)
            case "rename", source, target:
                node, replaced = self._find(source), self.list_nodes().get(target)
                _require(node is not replaced and not _are_nested(source, target))
                _require(not replaced or isinstance(node, Folder) == isinstance(replaced, Folder))
                _require(not (isinstance(replaced, Folder) and replaced.entries))
                self._set(target, node)
                self._set(source, None)
            case "exchange", one, other:
                first, second = self._find(one), self._find(other)
                _require(first is not second and not _are_nested(one, other))
                self._set(one, second)
                self._set(other, first)

    def sync(self, step):
        match step.call, *step.arguments:
            case "fsync" | "fdatasync", path:
                self._find(path).sync()
            case "write_sync" | "write_dsync" | "store_msync", path, start, letters:
                self._find(path).sync_written(start, letters)
            case ["syncfs"]:
                for node in self._root, *self.list_nodes().values():
                    if not isinstance(node, Link):
                        node.sync()

    def run(self, steps):
        for step in steps:
            self.change(step)
            self.sync(step)
        return self

    def _find(self, path, kind=File | Folder | Link):
        node = self._root if path in ("", ".") else self.list_nodes().get(path)
        _require(isinstance(node, kind))
        return node

    def _add(self, path, node):
        _require(path not in self.list_nodes())
        self._set(path, node)

    def _set(self, path, node):
        parent, name = split(path)
        self._find(parent, Folder).change(name, node)


def _require(condition):
    if not condition:
        raise InvalidStepError


def _are_nested(one, other):
    return one.startswith(f"{other}/") or other.startswith(f"{one}/")
