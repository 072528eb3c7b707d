"""Checks that a descriptor belongs to the file system in a given image, before that is shut down.

A shutdown of any other file system would lose the host's data. That could happen if a mount has failed,
because the mount point is then an ordinary folder. `shut_down_image` has a similar check, but the host's
safety must not depend on code under test. This module only reads, so its tests are harmless.
"""

import os
import tempfile
from pathlib import Path

LOOP_MAJOR = 7


class ForeignFileSystemError(Exception):
    pass


def require_own_image(descriptor: int, image: os.stat_result) -> None:
    """Raise unless the descriptor is on a loop device that is backed by the file with the status `image`."""
    device = os.fstat(descriptor).st_dev
    number = f"{os.major(device)}:{os.minor(device)}"
    for folder in ("/", Path(__file__).parent, tempfile.gettempdir()):
        if os.stat(folder).st_dev == device:
            raise ForeignFileSystemError(f"device {number} holds {folder}")
    if os.major(device) != LOOP_MAJOR:
        raise ForeignFileSystemError(f"device {number} is not a loop device")
    try:
        backing_file = Path(f"/sys/dev/block/{number}/loop/backing_file").read_text().removesuffix("\n")
        backing = os.stat(backing_file)
    except OSError as error:
        raise ForeignFileSystemError(f"the image of device {number} is unknown: {error}") from error
    if not os.path.samestat(backing, image):
        raise ForeignFileSystemError(f"device {number} has another image, {backing_file}")
