"""What the checkpoints of all commands share: their errors, their JSON files and their lock."""

import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import IO, Any

from dscheck.common.errors import DscheckError
from dscheck.common.stored import JOURNAL, Format, Shape, StoredFileError


class CheckpointError(DscheckError):
    """A checkpoint cannot be written, or belongs to another search."""


class OutdatedCheckpointError(CheckpointError):
    """What is tested has changed, so the work in a checkpoint is of no use."""


def read_checkpoint_file(file: Path, stored: Format, shape: Shape) -> dict[str, Any] | None:
    """Read a JSON file of a checkpoint; None if there is no such file.

    Raises CheckpointError if it is damaged, as after a power cut, or if it or the journal that it describes
    is from a newer release.
    """
    if not file.exists():
        return None
    try:
        data = stored.read(file, shape, "start a new search in another folder")
        JOURNAL.check(data.get("journal"), file.with_name("journal"))
    except StoredFileError as error:
        raise CheckpointError(str(error)) from None
    return data


@contextmanager
def wrap_write_errors(folder: Path) -> Iterator[None]:
    try:
        yield
    except OSError as error:
        raise CheckpointError(f"cannot write a checkpoint in {folder}: {error}") from None


def acquire_lock(file: Path) -> IO[str]:
    while True:
        lock = file.open("a")
        try:
            _lock_exclusively(lock)
        except OSError:
            lock.close()
            raise CheckpointError(
                f"another process is searching with this checkpoint: {file} is locked"
            ) from None
        with suppress(FileNotFoundError):
            if os.path.samestat(os.fstat(lock.fileno()), file.stat()):
                return lock
        lock.close()  # its last holder removed the file after it was opened here


def _lock_exclusively(file: IO[str]) -> None:
    """Raise OSError if the file is locked already."""
    if sys.platform == "win32":
        import msvcrt

        msvcrt.locking(file.fileno(), msvcrt.LK_NBLCK, 1)
    else:
        import fcntl

        fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
