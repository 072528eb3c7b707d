"""The faults: `reverted.toml` undoes fixes of the git history, and `written.toml` has model-written slips."""

from __future__ import annotations

import tomllib
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from benchmarks.process import BenchmarkError

_AREAS: Final = {
    "engine/model/src/": "model_checker",
    "engine/history/src/": "history_checker",
    "engine/supervisor/src/": "faults/simulation",
}
"""The folders of `tests/` that are most likely to catch a fault in a part of the source."""


@dataclass(frozen=True)
class Edit:
    """A replacement of text that occurs once in a file."""

    file: str
    old: str
    new: str


@dataclass(frozen=True)
class Fault:
    name: str
    edits: tuple[Edit, ...]

    @property
    def areas(self) -> list[str]:
        """The folders of tests to run first."""
        prefixes = (prefix for prefix in _AREAS if self.edits[0].file.startswith(prefix))
        return [f"tests/{area}" for prefix in prefixes for area in _AREAS[prefix].split()]

    def build_files(self, root: Path) -> dict[str, str]:
        """Return the text of each changed file, by its path under `root`."""
        texts = {edit.file: (root / edit.file).read_text("utf-8") for edit in self.edits}
        for edit in self.edits:
            if (count := texts[edit.file].count(edit.old)) != 1:
                raise BenchmarkError(
                    f"the text that {self.name} replaces occurs {count} times in {edit.file}; "
                    "adapt the fault to the source"
                )
            texts[edit.file] = texts[edit.file].replace(edit.old, edit.new)
        return texts


def read_faults() -> list[Fault]:
    return [
        Fault(fault["name"], tuple(Edit(**edit) for edit in fault["edit"]))
        for file in sorted(Path(__file__).parent.glob("*.toml"))
        for fault in tomllib.loads(file.read_text("utf-8"))["fault"]
    ]
