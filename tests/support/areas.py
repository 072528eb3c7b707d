"""The areas of the repository, and the files on which the result of a test depends.

An area owns some source and its tests. The *inputs* of a test file are the files of its area, of the areas
that this uses, and of no area. Other test files and pages of the manual count only if it names them.
"""

from __future__ import annotations

import re
from functools import cache
from hashlib import sha256
from pathlib import PurePath
from typing import NamedTuple

from support.source_tree import ROOT, list_files


class Area(NamedTuple):
    paths: tuple[str, ...]
    """The prefixes of its files, apart from its folder in tests/. The longest matching prefix decides."""
    uses: tuple[str, ...] = ()


def _packages(*names: str) -> tuple[str, ...]:
    return tuple(f"src/dscheck/{name}/" for name in names)


_CHECKERS = ("model_checker", "history_checker")
_ALL_SOURCE = (*_CHECKERS, "faults", "implementations")

AREAS = {
    "model_checker": Area((*_packages("checker", "models", "sweep"), "engine/model/")),
    "history_checker": Area((*_packages("histories", "consistency"), "engine/history/")),
    "faults": Area(
        (
            *_packages("harness", "recording", "simulation"),
            "engine/supervisor/",
            "examples/",
            ".ci/kafka.xml",
        ),
        uses=("history_checker",),
    ),
    "implementations": Area(_packages("testing", "trace_validation"), uses=_CHECKERS),
    "compatibility": Area((), uses=_ALL_SOURCE),
    "product": Area((), uses=_ALL_SOURCE),
    "manual": Area(
        ("docs/", "mkdocs.yml", "README.md", "CONTRIBUTING.md", ".ci/", ".github/"),
        uses=(*_ALL_SOURCE, "compatibility"),
    ),
    "structure": Area(("tests/budgets.toml",)),
}

ALWAYS_RUNS = "structure"
"""Its tests read every file."""

_OWNERS: dict[str, str | None] = {
    **{prefix: name for name, area in AREAS.items() for prefix in (f"tests/{name}/", *area.paths)},
    # Every run of pytest loads dscheck's plugin.
    "src/dscheck/testing/__init__.py": None,
    "src/dscheck/testing/plugin.py": None,
    "src/dscheck/testing/summaries.py": None,
}


@cache
def find_area(file: str) -> str | None:
    """Return the area that owns a file, whose path is relative to the repository."""
    prefix = max(filter(file.startswith, _OWNERS), key=len, default="")
    return _OWNERS.get(prefix)


def may_use(area: str, file: str) -> bool:
    return find_area(file) in (None, area, *AREAS[area].uses)


def is_test_file(file: str) -> bool:
    return re.fullmatch(r"tests/(.*/)?test_\w+\.py", file) is not None


class Inputs:
    """The digests of the inputs of an area's test files, from one reading of the repository."""

    def __init__(self, area: str) -> None:
        self._contents = {path.relative_to(ROOT).as_posix(): path.read_bytes() for path in list_files("")}
        self.test_files = [file for file in self._contents if is_test_file(file) and find_area(file) == area]
        self._pages = [file for file in self._contents if file.endswith(".md")]
        shared = {file for file in self._contents if may_use(area, file) and not is_test_file(file)}
        helpers = {file for file in shared if file.startswith("tests/") and file.endswith(".py")}
        self._shared_digest = self._hash(shared | self._add_imported_tests(helpers))
        self.repository_digest = self._hash(set(self._contents))

    def compute_digest(self, test_file: str) -> str:
        tests = self._add_imported_tests({test_file})
        text = b"".join(self._contents[file] for file in tests)
        pages = {page for page in self._pages if PurePath(page).name.encode() in text}
        return self._shared_digest + self._hash(tests | pages)

    def _add_imported_tests(self, files: set[str]) -> set[str]:
        """Return these files, and the test files that they import, directly or not."""
        found, todo = set(files), list(files)
        while todo:
            text = self._contents[todo.pop()].decode()
            statements = re.findall(r"(?:from \S+ )?\bimport (?:\([^)]*|.*)", text)
            for name in set(re.findall(r"\btest_\w+", " ".join(statements))):
                imported = {file for file in self._contents if file.endswith(f"/{name}.py")} - found
                found |= imported
                todo += imported
        return found

    def _hash(self, files: set[str]) -> str:
        digest = sha256()
        for file in sorted(files):
            digest.update(f"{file}\0{len(self._contents[file])}\0".encode())
            digest.update(self._contents[file])
        return digest.hexdigest()
