"""Atomic file writes, backups of the files that they replace, and new folders."""

import os
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from itertools import count
from pathlib import Path
from typing import Final

from dscheck.common.errors import DscheckError

_LONGEST_STEM: Final = 240
"""Bytes of a file's name that the name of its backup keeps: most file systems allow 255 in all."""


def find_working_directory() -> Path | None:
    """Return the working directory; None if it has been deleted."""
    try:
        return Path.cwd()
    except OSError:
        return None


def make_relative(file: str) -> str:
    path, folder = Path(file), find_working_directory()
    return (path.relative_to(folder) if folder and path.is_relative_to(folder) else path).as_posix()


def is_stream(file: Path) -> bool:
    """Whether the path is a device or a pipe, which cannot be replaced by a rename."""
    return file.exists() and not file.is_file()


@contextmanager
def atomic_write(file: Path) -> Iterator[Path]:
    """Yield a temporary file that replaces `file` on success and is removed on failure.

    Symbolic links and permissions are preserved. A device or a pipe receives the temporary file's content.
    """
    target = file.resolve()
    temp = _create_temp(_temp_folder() if is_stream(file) else target.parent, target.suffix)
    try:
        yield temp
        if is_stream(file):
            with file.open("wb") as stream:
                stream.write(temp.read_bytes())
            return
        if target.exists():
            temp.chmod(target.stat().st_mode & 0o777)
        os.replace(temp, target)
    finally:
        temp.unlink(missing_ok=True)


def back_up(file: Path, replacement: Path | None = None) -> Path | None:
    """Copy a file that is about to be replaced to `.NAME.N.bak` beside it, and return the copy.

    Returns None if no content would be lost.  An earlier backup is reused if it is identical, and is never
    overwritten.  The name is hidden so that shell patterns and readers of the folder skip it.
    """
    import filecmp  # rarely needed
    import shutil

    target = file.resolve()
    filecmp.clear_cache()  # it trusts sizes and times
    if not target.is_file() or not target.stat().st_size:
        return None
    if replacement and filecmp.cmp(target, replacement, shallow=False):
        return None
    stem = os.fsencode(target.name)[:_LONGEST_STEM].decode(errors="ignore")
    for number in count(1):
        backup = target.with_name(f".{stem}.{number}.bak")
        try:
            backup.touch(0o600, exist_ok=False)
            break
        except FileExistsError:
            if backup.is_file() and not backup.is_symlink() and filecmp.cmp(target, backup, shallow=False):
                return backup
    try:
        shutil.copy2(target, backup)
    except BaseException:
        backup.unlink()
        raise
    return backup


def back_up_foreign(file: Path, own_start: bytes) -> None:
    """Before a file is replaced, back it up and say so, unless it begins like the writer's own files."""
    if not file.is_file():
        return
    with file.open("rb") as stream:
        is_own = stream.read(len(own_start)) == own_start
    if not is_own and (backup := back_up(file)):
        import logging  # rarely needed; without a configured handler it prints to stderr

        logging.getLogger("dscheck").warning(
            "%s exists: its old content is kept in the backup %s", file, backup
        )


def check_writable(file: Path) -> None:
    """Raise OSError unless a file can be created and written in the folder of `file`."""
    with suppress(FileNotFoundError):
        file.stat()  # fails for a loop of symbolic links, which `resolve` accepts since Python 3.13
    temp = _create_temp(file.resolve().parent, file.suffix)
    try:
        temp.write_bytes(bytes(4096))  # a full disk still allows creating empty files
    finally:
        temp.unlink()


@contextmanager
def create_folder(path: Path, numbered: bool) -> Iterator[Path]:
    """Create a new folder, and remove it after the block if it is still empty.

    If `numbered`, the folder is the first of `PATH-1`, `PATH-2`, ... that does not exist. Raises DscheckError
    if it cannot be created.
    """
    names = (path.with_name(f"{path.name}-{number}") for number in count(1)) if numbered else [path]
    for folder in names:
        try:
            folder.mkdir(parents=True)
            break
        except FileExistsError:
            continue
        except OSError as error:
            raise DscheckError(f"cannot write to {folder}: {error.strerror or error}") from error
    else:
        raise DscheckError(f"{path} already exists: name a new folder")
    try:
        yield folder
    finally:
        with suppress(OSError):  # not empty
            folder.rmdir()


def _temp_folder() -> Path:
    from tempfile import gettempdir  # rarely needed, and slow to import

    return Path(gettempdir())


def _create_temp(folder: Path, suffix: str) -> Path:
    """Create an empty file with a random name; the user's umask sets its permissions."""
    temp = folder / f".dscheck-{os.urandom(6).hex()}{suffix}"
    temp.touch(exist_ok=False)
    return temp
