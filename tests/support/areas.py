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
    reads: tuple[str, ...] = ()
    """Single files of other areas that its tests depend on."""


def _in(folder: str, names: str) -> tuple[str, ...]:
    return tuple(f"{folder}/{name}" for name in names.split())


_ALL_SOURCE = ("model_checker", "history_checker", "faults", "concurrency", "handlers", "services")

_SPANNING_TESTS = (
    *_in("tests/model_checker/notation", "test_annotations.py test_new_builtins.py"),
    *_in("tests/model_checker/search", "test_interrupts.py test_model_exceptions.py"),
    *_in("tests/faults/recording", "test_matrix.py test_passwords.py"),
)
"""Some tests of each of these files need an area that their folder's does not use."""

AREAS = {
    "model_checker": Area(
        (
            *_in("src/dscheck", "checker/ models/ sweep/ trace_validation/"),
            *_in("src/dscheck/testing", "model_based/ conformance.py model_runs.py"),
            "engine/model/",
        )
    ),
    "history_checker": Area(
        (*_in("src/dscheck", "histories/ consistency/ testing/strategies/"), "engine/history/")
    ),
    "faults": Area(
        (
            *_in("src/dscheck", "harness/ recording/ simulation/"),
            "engine/supervisor/",
            "examples/",
            ".ci/kafka.xml",
        ),
        uses=("history_checker",),
    ),
    "concurrency": Area(_in("src/dscheck/testing", "scheduling/ concurrency/"), uses=("history_checker",)),
    "handlers": Area(("src/dscheck/testing/handlers/",), uses=("concurrency", "faults", "history_checker")),
    "services": Area(
        ("src/dscheck/services/",),
        uses=("model_checker", "handlers", "concurrency", "faults", "history_checker"),
    ),
    "compatibility": Area((), uses=_ALL_SOURCE),
    "product": Area(
        (*_SPANNING_TESTS, "benchmarks/mutants/"),
        uses=(*_ALL_SOURCE, "compatibility"),
        reads=("docs/guide.md", "tests/budgets.toml"),
    ),
    "manual": Area(
        ("docs/", "mkdocs.yml", "README.md", "history.edn", "CONTRIBUTING.md", ".ci/", ".github/"),
        uses=_ALL_SOURCE,
    ),
    "structure": Area(("tests/budgets.toml",)),
}

ALWAYS_RUNS = "structure"
"""Its tests read every file."""

_LOG_READING = (
    *_in("src/dscheck/histories", "__init__.py sources/ normalize/ accounting.py alternatives.py errors.py"),
    *_in("src/dscheck/histories", "history.py not_found.py remedies.py values.py vocabulary.py"),
    *_in("src/dscheck/histories", "column_roles.py encoding.py function_table.py questions.py"),
    *_in("src/dscheck/histories", "tables/ watched_calls.py"),
    *_in("src/dscheck/histories/mappings", "__init__.py fields.py splitting.py"),
    "engine/history/src/reading/",
)
"""`follow` shares these with the history checker, so they are in no area."""

_OWNERS: dict[str, str | None] = {
    **{prefix: name for name, area in AREAS.items() for prefix in (f"tests/{name}/", *area.paths)},
    **dict.fromkeys(_LOG_READING),
}


@cache
def find_area(file: str) -> str | None:
    """Return the area that owns a file, whose path is relative to the repository."""
    prefix = max(filter(file.startswith, _OWNERS), key=len, default="")
    return _OWNERS.get(prefix)


def may_use(area: str, file: str) -> bool:
    return find_area(file) in (None, area, *AREAS[area].uses) or file in AREAS[area].reads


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
        self._area_digests: dict[str, str] = {}

    def compute_digest(self, test_file: str) -> str:
        tests = self._add_imported_tests({test_file})
        text = b"".join(self._contents[file] for file in tests)
        pages = {page for page in self._pages if PurePath(page).name.encode() in text}
        return self._shared_digest + self._hash(tests | pages)

    def compute_area_digest(self, area: str) -> str:
        """Return the digest of the source and the test helpers of another area."""
        if area not in self._area_digests:
            files = {file for file in self._contents if find_area(file) == area and not is_test_file(file)}
            self._area_digests[area] = self._hash(files)
        return self._area_digests[area]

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
