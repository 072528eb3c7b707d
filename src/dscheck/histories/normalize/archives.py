"""Extract zip and tar archives, which are then read like folders.

An archive is untrusted input, and a small one can expand enormously. So the extracted size is limited,
relative to the archive's size on disk.
"""

import tempfile
import zlib
from collections.abc import Generator, Iterator
from contextlib import closing, contextmanager
from functools import partial
from pathlib import Path, PurePosixPath
from typing import IO, TYPE_CHECKING, Final

from dscheck.histories.errors import HistoryError
from dscheck.histories.normalize.raw_input import CHUNK_BYTES, read_decompressed
from dscheck.histories.normalize.size_limits import current_limits

if TYPE_CHECKING:
    from zipfile import ZipFile

ZIP_MAGIC: Final = (b"PK\x03\x04", b"PK\x05\x06")
_TAR_MAGIC: Final = (b"ustar\x0000", b"ustar  \x00")
_TAR_MAGIC_OFFSET: Final = 257
_MAX_MEMBERS: Final = 100_000
_WORKBOOK_PART: Final = "xl/workbook.xml"
_ENCRYPTED: Final = 0x1
"""The bit in the flags of a zip member."""
_FIX: Final = "extract it, and give dscheck the folder"


def has_archive_magic(head: bytes) -> bool:
    return head.startswith(ZIP_MAGIC) or head.startswith(_TAR_MAGIC, _TAR_MAGIC_OFFSET)


def is_workbook(path: Path) -> bool:
    try:
        with open_zip(path) as archive:
            return _WORKBOOK_PART in archive.namelist()
    except HistoryError:
        return False


@contextmanager
def open_zip(path: Path) -> Iterator[ZipFile]:
    """Open a zip file. Raises HistoryError, also from the block, if it is damaged."""
    from zipfile import BadZipFile, ZipFile  # slow to import

    try:
        with ZipFile(path) as archive:
            yield archive
    except (BadZipFile, EOFError, zlib.error, NotImplementedError, UnicodeDecodeError, OSError) as error:
        raise HistoryError(
            f"the zip file cannot be read ({error})", file=path, fix="copy it again"
        ) from error


def check_zip(archive: ZipFile, path: Path) -> None:
    """Raise HistoryError if the members exceed the size limit together, or cannot be read within it.

    The declared sizes can be used, because `zipfile` returns no more than a member declares. But with bzip2
    or LZMA it may first decompress much more in memory. So members must be uncompressed or use deflate.
    """
    from zipfile import ZIP_DEFLATED, ZIP_STORED  # slow to import

    members = archive.infolist()
    current_limits().check_size(path, sum(member.file_size for member in members), path.stat().st_size)
    for member in members:
        if member.flag_bits & _ENCRYPTED or member.compress_type not in (ZIP_STORED, ZIP_DEFLATED):
            problem = f"{member.filename!r} is encrypted, or not compressed with deflate"
            raise HistoryError(problem, file=path, fix=_FIX)


def extract(path: Path, folder: Path, *, is_zip: bool) -> None:
    """Extract the regular files into a new folder. The size limit applies to their sum."""
    folder.mkdir()
    size, stored = 0, path.stat().st_size
    with closing(_iter_zip(path) if is_zip else _iter_tar(path)) as members:
        for count, (name, member) in enumerate(members):
            if count >= _MAX_MEMBERS:
                raise HistoryError(f"the archive has over {_MAX_MEMBERS:,} files", file=path, fix=_FIX)
            # without "/", ".." and the colon of a drive, no member can be written outside the folder
            parts = [part for part in PurePosixPath(name.replace("\\", "/")).parts if part.strip("/.")]
            target = folder.joinpath(*(part.replace(":", "_") for part in parts))
            try:
                target.parent.mkdir(parents=True, exist_ok=True)
                with target.open("xb") as output:
                    for chunk in iter(partial(member.read, CHUNK_BYTES), b""):
                        current_limits().check_size(path, size := size + len(chunk), stored)
                        output.write(chunk)
            except _extraction_errors() as error:
                raise HistoryError(f"{name!r} cannot be extracted ({error})", file=path, fix=_FIX) from error


def _extraction_errors() -> tuple[type[Exception], ...]:
    from tarfile import TarError  # slow to import
    from zipfile import BadZipFile

    return (OSError, ValueError, EOFError, zlib.error, BadZipFile, TarError)


def _iter_zip(path: Path) -> Generator[tuple[str, IO[bytes]]]:
    with open_zip(path) as archive:
        check_zip(archive, path)
        for member in archive.infolist():
            if not member.is_dir():
                with archive.open(member) as file:
                    yield member.filename, file


def _iter_tar(path: Path) -> Generator[tuple[str, IO[bytes]]]:
    import tarfile  # slow to import

    with tempfile.TemporaryFile() as plain:
        plain.writelines(read_decompressed(path))
        plain.seek(0)
        try:
            with tarfile.open(fileobj=plain, mode="r:") as archive:
                for member in archive:
                    if member.isfile() and (file := archive.extractfile(member)):
                        yield member.name, file
        except tarfile.TarError as error:
            raise HistoryError(
                f"the tar file is damaged ({error})", file=path, fix="copy it again"
            ) from error
