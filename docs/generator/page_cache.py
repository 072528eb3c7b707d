"""Keeps generated pages between builds of the site, until a file that decides them changes."""

from __future__ import annotations

import hashlib
import json
from collections.abc import Callable, Iterable, Mapping
from pathlib import Path


def load_or_generate(
    folder: Path, inputs: Iterable[Path], generate: Callable[[], Mapping[str, str]]
) -> Mapping[str, str]:
    """Return the content of each page by its path. `folder` keeps only the latest result."""
    file = folder / f"{_compute_digest(inputs)}.json"
    if file.exists():
        stored: dict[str, str] = json.loads(file.read_bytes())
        return stored
    pages = generate()
    folder.mkdir(parents=True, exist_ok=True)
    for outdated in folder.glob("*.json"):
        outdated.unlink()
    unfinished = folder / "unfinished"  # so that an interrupted build leaves no partial result
    unfinished.write_text(json.dumps(dict(pages)), "utf-8")
    unfinished.replace(file)
    return pages


def _compute_digest(files: Iterable[Path]) -> str:
    digest = hashlib.sha256()
    for file in sorted(files):
        digest.update(bytes(file) + hashlib.sha256(file.read_bytes()).digest())
    return digest.hexdigest()
