"""The mechanisms of the two disk faults, `slow-disk` and `power`.

For a slow disk, `delay_syncs` attaches strace to the servers, which delays each `fsync` and similar call.

Killing a server loses no data that it has written, because the kernel's page cache survives. So for a power
loss, the data is on a file system of its own (`private_disk`): ext4 in an image file. `Disk.lose_power` shuts
that down without flushing it, and mounts it again.
"""

import os
import re
import signal
import struct
import subprocess
import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from tempfile import NamedTemporaryFile
from typing import Final

from dscheck.common.errors import DscheckError
from dscheck.common.launching.linux import call_libc
from dscheck.recording.processes import create_tool, find_program, run_tool, wait_until

with suppress(ImportError):  # Windows lacks it
    import fcntl

_CLONE_NEWNS: Final = 0x00020000
"""The flag of `unshare` and `setns` for a mount namespace."""
_CLONE_FS: Final = 0x00000200
"""The flag of `unshare` that gives a thread its own root and working directory.

A thread shares those with the threads that it starts, and `setns` refuses to change the mount namespace while
they are shared.
"""
_FS_IOC_SHUTDOWN: Final = 0x8004587D
"""ext4 and XFS share this ioctl."""
_NOLOGFLUSH: Final = 2
"""Shut down without writing anything more, not even the journal."""
_IMAGE_BYTES: Final = 4 << 30
"""The image is a sparse file, so only the used part takes up space."""
_UNMOUNT_TIMEOUT_SECONDS: Final = 10.0
_SYNC_CALLS: Final = "fsync,fdatasync,msync,sync_file_range"
_SYNC_DELAY: Final = "200ms"


@contextmanager
def delay_syncs(processes: Sequence[int], log: Path) -> Iterator[None]:
    """Delay every sync system call of these processes during the block, and log each one to `log`.

    Raises DscheckError if strace is not installed or not permitted.
    """
    options = (
        "-f",
        f"--trace={_SYNC_CALLS}",
        "--signal=none",
        f"--inject={_SYNC_CALLS}:delay_enter={_SYNC_DELAY}",
    )
    tracer = create_tool(
        [find_program("strace", package="strace"), *options, *(f"-p{pid}" for pid in processes)], log
    )
    # The log may have the "attached" lines of an earlier fault, so only its new part is searched.
    log_offset = log.stat().st_size if log.exists() else 0
    tracer.start()
    try:
        tracer.wait_until(lambda: b" attached" in log.read_bytes()[log_offset:])
        yield
    finally:
        tracer.stop(signal.SIGTERM)


def count_delayed_syncs(log: Path) -> int:
    calls = "|".join(_SYNC_CALLS.split(",")).encode()
    return len(re.findall(rb"\b(?:%s)\(" % calls, log.read_bytes())) if log.exists() else 0


def require_strace() -> None:
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as idle, NamedTemporaryFile() as log:
        try:
            with delay_syncs([idle.pid], Path(log.name)):
                pass
        except DscheckError as error:
            raise DscheckError(
                "a slow disk needs strace, and on most machines root "
                f"(in Docker, `docker run --cap-add SYS_PTRACE`): {error}"
            ) from error


def shut_down_image(image: Path, folder: Path) -> None:
    """Stop the file system that is mounted from an image, and discard all that it has not written.

    Raises DscheckError if the folder is on any other. After a failed mount, that would be the host's.
    """
    descriptor = os.open(folder, os.O_RDONLY | os.O_DIRECTORY)
    try:
        if not _is_on_image(descriptor, image):
            raise DscheckError(f"cannot cut the power of {folder}: the image {image} is not mounted there")
        fcntl.ioctl(descriptor, _FS_IOC_SHUTDOWN, struct.pack("I", _NOLOGFLUSH))
    finally:
        os.close(descriptor)


def _is_on_image(descriptor: int, image: Path) -> bool:
    device = os.fstat(descriptor).st_dev
    attribute = Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/loop/backing_file")
    try:
        return image.samefile(os.fsdecode(attribute.read_bytes().removesuffix(b"\n")))
    except OSError:  # it is no loop device, or its file has been deleted
        return False


class Disk:
    """A file system for all of a system's data. Only synced writes are certain to survive a power loss."""

    def __init__(self, image: Path, folder: Path) -> None:
        self._image, self.folder = image, folder
        with image.open("wb") as file:
            file.truncate(_IMAGE_BYTES)
        run_tool(
            [find_program("mkfs.ext4", "usr/sbin", package="e2fsprogs"), "-q", "-F", "-m", "0", image]
        )  # quiet, on a plain file, and with no blocks reserved for root
        self._mount()
        folder.chmod(0o755)  # servers may run as another user

    def _mount(self) -> None:
        run_tool(["mount", "-o", "loop", self._image, self.folder])

    def sync(self) -> None:
        run_tool(["sync", "-f", self.folder])

    def lose_power(self) -> None:
        """Discard unsynced writes and remount. The servers must already be dead."""
        shut_down_image(self._image, self.folder)
        self.close()
        self._mount()

    def close(self) -> None:
        """Unmount the disk, retrying until the servers' last process has exited."""

        def try_unmount() -> bool:
            subprocess.run(["umount", self.folder], capture_output=True)
            return not self.folder.is_mount()

        if not wait_until(try_unmount, _UNMOUNT_TIMEOUT_SECONDS):
            raise DscheckError(f"the disk at {self.folder} is still in use")


@contextmanager
def private_disk(folder: Path) -> Iterator[Disk]:
    """Mount a disk on `folder/data`, visible only to this thread and the processes that it starts.

    The mount namespace is private, so the kernel removes the mount however dscheck exits. Raises DscheckError
    if that is not permitted.
    """
    if sys.platform != "linux":
        raise DscheckError("a disk that loses power needs Linux")
    cwd, original_namespace = Path.cwd(), os.open("/proc/thread-self/ns/mnt", os.O_RDONLY)
    try:
        call_libc("unshare", _CLONE_NEWNS)
    except OSError as error:
        os.close(original_namespace)
        raise DscheckError(
            f"a disk that loses power needs root ({error}); in Docker, use `docker run --privileged`"
        ) from error
    try:
        # Otherwise new mounts could propagate back to the original namespace.
        run_tool(["mount", "--make-rprivate", "/"])
        (folder / "data").mkdir()
        disk = Disk(folder / "disk", folder / "data")
        try:
            yield disk
        finally:
            disk.close()
    finally:
        call_libc("unshare", _CLONE_FS)
        call_libc("setns", original_namespace, _CLONE_NEWNS)
        os.close(original_namespace)
        os.chdir(cwd)  # `setns` has reset the working directory
