"""Real file systems in image files, which can lose power."""

import os
import shutil
import subprocess
from contextlib import ExitStack, contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory

from dscheck.common.errors import DscheckError
from dscheck.recording.disks import private_disk, shut_down_image
from faults.simulation.file_systems.guard import require_own_image

FILE_SYSTEMS = ("ext4", "xfs")
_IMAGE_BYTES = {"ext4": 32 << 20, "xfs": 300 << 20}  # mkfs.xfs accepts no less
_MKFS_OPTIONS = {"ext4": ["-T", "default", "-b", "4096", "-m", "0"], "xfs": ["-b", "size=4096"]}


class UnavailableError(Exception):
    """This machine cannot mount the images."""


class Image:
    def __init__(self, folder, file_system):
        self.file_system = file_system
        self.root = folder / file_system
        self._path = folder / f"{file_system}.image"
        self._is_mounted = False
        self.root.mkdir()
        with self._path.open("xb") as file:
            file.truncate(_IMAGE_BYTES[file_system])
            self.status = os.fstat(file.fileno())
        _run(f"mkfs.{file_system}", "-q", *_MKFS_OPTIONS[file_system], self._path)

    def mount(self):
        """The kernel detaches the loop device when it is unmounted."""
        _run("mount", "-t", self.file_system, "-o", "loop", self._path, self.root)
        self._is_mounted = True

    def unmount(self):
        if self._is_mounted:
            _run("umount", self.root)
            self._is_mounted = False

    def lose_power(self):
        """Discard all that has not reached the image, and recover. No file of it may be open."""
        descriptor = os.open(self.root, os.O_RDONLY | os.O_DIRECTORY)
        try:
            require_own_image(descriptor, self.status)
            shut_down_image(self._path, Path(f"/proc/self/fd/{descriptor}"))  # the folder that was checked
        finally:
            os.close(descriptor)
        self.unmount()
        self.mount()


@contextmanager
def mount_image(file_system):
    """Yield a new, empty file system. It is in a mount namespace of its own, so it ends with the process.

    Run dscheck outside this block: a machine's copy of the namespace would keep the image mounted.
    """
    _require_tools(file_system)
    with ExitStack() as stack:
        folder = Path(stack.enter_context(TemporaryDirectory())).resolve()
        memory = folder / "memory"
        memory.mkdir()
        try:
            stack.enter_context(private_disk(folder))  # for its namespace
            _run("mount", "-t", "tmpfs", "tmpfs", memory)  # a sync in the image then waits for no disk
            stack.callback(_run, "umount", "--lazy", memory)  # the loop device is released asynchronously
            image = Image(memory, file_system)
            stack.callback(image.unmount)
            image.mount()
        except (DscheckError, subprocess.CalledProcessError) as error:
            raise UnavailableError(f"cannot mount an image of {file_system}: {error}") from error
        yield image


def _require_tools(file_system):
    if os.geteuid() != 0:
        raise UnavailableError("mounting an image needs root")
    if not os.path.exists("/dev/loop-control"):
        raise UnavailableError("this machine has no loop devices")
    if not shutil.which(f"mkfs.{file_system}"):
        raise UnavailableError(f"mkfs.{file_system} is not installed")


def _run(*command):
    subprocess.run(command, check=True)
