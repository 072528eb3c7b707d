"""The files in which real servers report their assertions, for `assertions/programs`.

Each start gets a new file, since some SDKs empty theirs. None is on the disk that the fault `power` hits.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from dataclasses import dataclass
from itertools import count
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

OUTPUT_VARIABLE: Final = "ANTITHESIS_SDK_LOCAL_OUTPUT"
EXIT_EVENT: Final = "dscheck_exit"
"""The event by which the loop around a role with `restarts` reports an exit, in the same file."""


@dataclass
class _File:
    node: str
    path: Path
    content: bytes = b""


class AssertionFiles:
    def __init__(self, folder: Path) -> None:
        self._folder, self._numbers = folder, count()
        self._files: list[_File] = []

    def create(self, node: str) -> Path:
        path = self._folder / f"{next(self._numbers)}.jsonl"
        path.touch()
        self._files.append(_File(node, path))
        return path

    def read(self) -> Iterator[tuple[str, bytes, Path]]:
        """Yield the node, the new bytes and the path of each file that has changed since the last call."""
        for file in list(self._files):
            with suppress(FileNotFoundError):
                if file.path.stat().st_size != len(file.content):
                    # Another process of the node may have emptied it, so it is read from its beginning.
                    known, file.content = file.content, file.path.read_bytes()
                    yield file.node, file.content.removeprefix(known), file.path


current_files: Final = ContextVar[AssertionFiles | None]("assertion_files", default=None)


@contextmanager
def collect_assertions() -> Iterator[AssertionFiles]:
    """Give a file to each server that is started within the block."""
    with TemporaryDirectory(prefix="dscheck-") as name:
        Path(name).chmod(0o755)  # servers may run as another user
        files = AssertionFiles(Path(name))
        token = current_files.set(files)
        try:
            yield files
        finally:
            current_files.reset(token)
