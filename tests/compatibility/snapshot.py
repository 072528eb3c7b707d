"""Record the public surface and the stored files of a release, for the tests in this folder.

With that release installed in a virtual environment, and its source in CHECKOUT, run in `tests/`:

    env -i PATH=/usr/bin:/bin /path/to/python -m compatibility.snapshot CHECKOUT compatibility/releases/NAME

The environment is cleared because the plan of a simulated run stores it. Then add the release to
`LATEST_REVISION` in `test_catalogue_releases.py`.
"""

from __future__ import annotations

import json
import sys
from collections import defaultdict
from collections.abc import Iterable
from pathlib import Path

from compatibility import (
    catalogue_checkpoints,
    catalogue_counterexamples,
    catalogue_subclasses,
    other_surface,
    python_surface,
    stored_files,
)


def grouped(entries: Iterable[str]) -> list[str]:
    """Entries `subject: word`, with all words of a subject in one line."""
    words = defaultdict(set)
    for entry in entries:
        subject, _, word = entry.rpartition(": ")
        words[subject].add(word)
    return [f"{subject}: {' '.join(sorted(words[subject]))}" for subject in sorted(words)]


def ungrouped(lines: Iterable[str]) -> set[str]:
    """The inverse of `grouped`."""
    parts = (line.rpartition(": ") for line in lines)
    return {f"{subject}: {word}" for subject, _, words in parts for word in words.split()}


def main(checkout: Path, release: Path) -> None:
    """Write the snapshot into a new folder."""
    release.mkdir(parents=True)
    fields = (entry for kind in other_surface.JSON_COMMANDS for entry in other_surface.json_fields(kind))
    lists = {
        "python": python_surface.entries(checkout),
        "commands": grouped(other_surface.commands()),
        "catalogue": grouped(other_surface.catalogue()),
        "names": grouped(other_surface.names()),
        "json": grouped(fields),
    }
    for name, lines in lists.items():
        (release / f"{name}.txt").write_text("".join(f"{line}\n" for line in lines), "utf-8")
    stored_files.write(release / "files")
    catalogue_checkpoints.write(release)
    catalogue_counterexamples.write(release)
    catalogue_subclasses.write(release)
    answers = stored_files.answers(release / "files")
    (release / "answers.json").write_text(json.dumps(answers, indent=1) + "\n", "utf-8")


if __name__ == "__main__":
    main(*(Path(argument).resolve() for argument in sys.argv[1:]))
