"""Finds the user's files when a saved plan is run in another checkout, as when its folder comes from CI.

A plan names files by absolute paths, and stores its `place`: the working folder and the Python environment of
the test run. A *move* maps a folder of that time to the one that now has its files:

>>> replace_paths("/ci/db/system.py:Db /ci/db2/log", {"/ci/db": "/laptop/db"})
'/laptop/db/system.py:Db /ci/db2/log'

The working folder has moved to the first of these that has the most of the plan's files at the same relative
paths: the current folder; the one that lies relative to the plan as it did before; and itself.
"""

import os
import re
import sys
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final

from dscheck.common.migration import infer_moves

PLACE_SHAPE: Final = {"place?": {"working_folder": str, "from_plan": str, "python": str}}
"""The optional field of a saved plan. `from_plan` is the relative path from its folder to the working one."""
_SEPARATORS: Final = r"""\s:;,="'"""
"""What may surround a path in an argument or a variable."""


def describe_place(folder: Path, working_folder: str = "") -> dict[str, Any]:
    """Return the field for a plan that is saved in `folder`. The working folder is by default the current."""
    working = os.path.abspath(working_folder)
    relative = os.path.relpath(working, folder.resolve())
    return {"place": {"working_folder": working, "from_plan": relative, "python": sys.prefix}}


def replace_paths(
    text: str, moves: Mapping[str, str], is_wanted: Callable[[str, str], bool] = lambda _old, _new: True
) -> str:
    """Replace the folders at the start of each path in a text, if `is_wanted(old path, new path)`."""

    def move(match: re.Match[str]) -> str:
        new = moves[match[1]] + match[2]
        return new if is_wanted(match[0], new) else match[0]

    folders = "|".join(map(re.escape, sorted(moves, key=len, reverse=True)))
    pattern = rf"(?<![^{_SEPARATORS}])({folders})(/[^{_SEPARATORS}]*|(?![^{_SEPARATORS}]))"
    return re.sub(pattern, move, text) if moves else text


@dataclass(frozen=True)
class Relocation:
    moves: Mapping[str, str] = field(default_factory=dict)
    """The new path of each folder, by its saved one."""
    working_folder: str = ""
    """Where the relative paths of the plan begin; empty for the current folder."""

    def apply(self, text: str) -> str:
        """Return the text with new paths. A file that exists only at its saved path keeps that."""
        return replace_paths(
            text, self.moves, lambda old, new: os.path.exists(new) or not os.path.exists(old)
        )


@dataclass(frozen=True)
class Place:
    """Where a plan is now, and its stored `place` if it has one."""

    folder: Path
    stored: Mapping[str, str] | None

    def locate(self, sources: Iterable[str], replacement: str = "") -> Relocation:
        """Find the files of a plan. `sources` are its words that may be absolute paths, or `file.py:Class`.

        `replacement` is the file that the user has named instead of the first of them.
        """
        files = [_get_file(source) for source in sources]
        named = {}
        if replacement and files[0].is_absolute():
            named = _compare_folders(files[0].parent, _get_file(replacement).resolve().parent)
        files = [file for file in files if file.is_absolute()]
        moves, working = self._follow(self.stored, files) if self.stored else infer_moves(self.folder, files)
        if named and working == Path.cwd():
            moves |= named
        elif named:  # the current folder is no checkout, so the named file alone decides
            moves, working = named, self._move_working_folder(named)
        found = {str(old): str(new) for old, new in moves.items() if old != new and old.name and new.name}
        if self.stored and sys.prefix != sys.base_prefix:
            python = self.stored["python"]
            if os.path.isabs(python) and not os.path.exists(Relocation(found).apply(python)):
                found[python] = sys.prefix
        return Relocation(found, str(working or ""))

    def _move_working_folder(self, moves: Mapping[Path, Path]) -> Path | None:
        saved = Path(self.stored["working_folder"] if self.stored else "")
        moved = (new / saved.relative_to(old) for old, new in moves.items() if saved.is_relative_to(old))
        return next(filter(os.path.isdir, moved), None)

    def _follow(
        self, stored: Mapping[str, str], files: Sequence[Path]
    ) -> tuple[dict[Path, Path], Path | None]:
        """Return the moves and the new working folder, which is None if no candidate has any of the files."""
        saved = Path(stored["working_folder"])
        candidates = Path.cwd(), Path(os.path.realpath(self.folder / stored["from_plan"])), saved
        matches = {one: list(_match_files(files, saved, one)) for one in candidates if os.path.isdir(one)}
        working = max(matches, key=lambda candidate: len(matches[candidate]))
        return ({**dict(matches[working]), saved: working}, working) if matches[working] else ({}, None)


def keep_class_name(source: str, saved: str) -> str:
    """Return `file.py:Class` with the class of the saved source, unless it names one itself."""
    return source + saved.rpartition(".py")[2] if source.endswith(".py") and ".py" in saved else source


def _match_files(files: Iterable[Path], saved: Path, working: Path) -> Iterator[tuple[Path, Path]]:
    """Yield a move for each file that exists relative to `working` as it did to `saved`.

    A file may be outside those folders, as `../system.py` is. One that shares only the root with them, such
    as `/usr/bin/python3`, is not the user's.
    """
    levels = list(zip((saved, *saved.parents), (working, *working.parents), strict=False))
    for file in files:
        level = next(((old, new) for old, new in levels if old.name and old in file.parents), None)
        if level and os.path.exists(level[1] / file.relative_to(level[0])):
            yield level


def _get_file(source: str) -> Path:
    return Path(re.sub(r"(?<=\.py):\w*$", "", source))


def _compare_folders(old: Path, new: Path) -> dict[Path, Path]:
    """Return the move that explains two paths of a folder: that of the parts before their common end."""
    while old.name == new.name and old.parent.name and new.parent.name:
        old, new = old.parent, new.parent
    return {old: new}
