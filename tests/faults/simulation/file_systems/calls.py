"""The steps of generated programs. Offsets and lengths count sectors, and each letter fills one sector.

As a script, it runs the steps in its arguments, and prints a dot after each:

    python calls.py "append('a', 'xx')" "fsync('a')"
"""

import ctypes
import mmap
import os
import sys

SECTOR = 512
SECTORS_PER_BLOCK = 8
_AT_FDCWD = -100
_RENAME_EXCHANGE = 2
_WRITE_AND_WAIT = 7
"""All three flags of `sync_file_range`."""
_libc = ctypes.CDLL(None, use_errno=True)


def _open(path, flags=os.O_RDWR):
    return open(os.open(path, flags, 0o644), "rb", buffering=0)


def _fill(letters):
    return b"".join(letter.encode() * SECTOR for letter in letters)


def _call_libc(name, *arguments):
    if getattr(_libc, name)(*arguments) != 0:
        raise OSError(ctypes.get_errno(), name)


def _write(path, flags, start, letters):
    with _open(path, os.O_WRONLY | flags) as file:
        assert os.pwrite(file.fileno(), _fill(letters), start * SECTOR) == len(letters) * SECTOR


def _sync(call, path):
    descriptor = os.open(path, os.O_RDONLY)
    try:
        call(descriptor)
    finally:
        os.close(descriptor)


def _store(path, start, letters, *, is_synced):
    """Change only the first byte of each sector, because each store is a point."""
    first, end = start * SECTOR, (start + len(letters)) * SECTOR
    with _open(path) as file, mmap.mmap(file.fileno(), 0) as mapping:
        for index, letter in enumerate(letters):
            mapping[first + index * SECTOR] = ord(letter)
        if is_synced:
            page = first - first % mmap.PAGESIZE
            mapping.flush(page, end - page)


def create(path, letters):
    """Create or truncate a file, and write to it."""
    _write(path, os.O_CREAT | os.O_TRUNC, 0, letters)


def append(path, letters):
    with _open(path, os.O_WRONLY | os.O_APPEND) as file:
        os.write(file.fileno(), _fill(letters))


def write(path, start, letters):
    _write(path, 0, start, letters)


def write_sync(path, start, letters):
    _write(path, os.O_SYNC, start, letters)


def write_dsync(path, start, letters):
    _write(path, os.O_DSYNC, start, letters)


def store(path, start, letters):
    _store(path, start, letters, is_synced=False)


def store_msync(path, start, letters):
    _store(path, start, letters, is_synced=True)


def truncate(path, length):
    os.truncate(path, length * SECTOR)


def allocate(path, length):
    with _open(path) as file:
        os.posix_fallocate(file.fileno(), 0, length * SECTOR)


def exchange(one, other):
    _call_libc("renameat2", _AT_FDCWD, one.encode(), _AT_FDCWD, other.encode(), _RENAME_EXCHANGE)


def fsync(path):
    _sync(os.fsync, path)


def fdatasync(path):
    _sync(os.fdatasync, path)


def syncfs():
    _sync(lambda descriptor: _call_libc("syncfs", descriptor), ".")


def sync_file_range(path, start, length):
    """A length of 0 reaches to the end of the file."""
    span = ctypes.c_long(start * SECTOR), ctypes.c_long(length * SECTOR)
    _sync(lambda descriptor: _call_libc("sync_file_range", descriptor, *span, _WRITE_AND_WAIT), path)


def commit_journal():
    """Do what the file system's timer does, by syncing a new file outside the folder."""
    create("../unrelated", "")
    fsync("../unrelated")
    os.unlink("../unrelated")


write_back = sync_file_range
rename, link, symlink, unlink, mkdir, rmdir = os.rename, os.link, os.symlink, os.unlink, os.mkdir, os.rmdir

if __name__ == "__main__":
    for step in sys.argv[1:]:
        eval(step)
        os.write(1, b".")
