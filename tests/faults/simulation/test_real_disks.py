"""The simulated disk against ext4 and XFS: the same program must leave the same file on them."""

import fcntl
import os
import shutil
import struct
import subprocess
from contextlib import closing, suppress

import pytest

from dscheck.common.errors import DscheckError
from dscheck.recording.disks import private_disk, shut_down_image
from dscheck.simulation.machines.machine import NO_ERRORS, ErrorRates
from faults.simulation.test_power_loss import FOREVER, LOSES_ALL, open_host, python, run_to_end

pytestmark = [pytest.mark.usefixtures("needs_supervisor"), pytest.mark.slow]

BLOCK = 4096
PROGRAM = """
def block(letter): return letter.encode() * 4096
def show():
    data = open("a", "rb").read()
    print(bytes(data[start] or 48 for start in range(0, len(data), 4096)).decode(), end=" ")
def attempt(call, *arguments):
    try: call(*arguments); print("ok", end=" ")
    except OSError as error: print("error" if error.errno in (5, 28) else error, end=" ")
    if os.path.exists(os.environ.get("FILLER", "")): os.unlink(os.environ["FILLER"])
if not os.path.exists("a"):
    with open("a", "wb", 0) as file:
        for _ in range(3): file.write(block("o"))
    os.sync(); sys.exit()
if os.path.exists("done"): show(); sys.exit()
open("done", "w").close(); os.sync()
f, g, s = (os.open("a", os.O_RDWR | flag) for flag in (0, 0, os.O_DSYNC))
"""
"""Its first start creates a file of three blocks, the second runs a case, and the third shows the blocks."""

POWER_LOSSES = {
    "an unused synchronous descriptor": ("os.write(f, block('x'))", "ooo"),
    "a synchronous write": ("os.write(f, block('x')); os.pwrite(s, block('y'), 8192)", "ooy"),
    "it syncs the whole block": ("os.write(f, b'x'); os.pwrite(s, b'y', 4000)", "xoo"),
    "RWF_DSYNC": ("pwritev2(f, block('y'), 4096, RWF_DSYNC); os.write(f, block('x'))", "oyo"),
    "a synchronous append leaves a hole": (
        "os.pwrite(f, block('x'), 3 * 4096)\n"
        "os.pwrite(os.open('a', os.O_RDWR | os.O_SYNC | os.O_APPEND), b'y', 0)",
        "ooo0y",
    ),
    "a later append is not synced": ("os.write(s, block('y')); os.pwrite(f, block('x'), 3 * 4096)", "yoo"),
    "a change of length does not sync an overwrite": (
        "os.write(f, block('x')); os.ftruncate(f, 4 * 4096); os.pwrite(s, block('y'), 8192)",
        "ooy0",
    ),
    "O_DIRECT": (
        "m = mmap.mmap(-1, 4096); m[:] = block('y'); os.write(f, block('x'))\n"
        "os.pwrite(os.open('a', os.O_RDWR | os.O_DIRECT), m, 8192)",
        "ooy",
    ),
    "msync": ("m = mmap.mmap(f, 0); m[:] = block('x') * 3; m.flush(4096, 1)", "oxo"),
    "msync of a mapping with an offset": (
        "m = mmap.mmap(f, 8192, offset=4096); m[:] = block('x') * 2; m.flush(4096, 4096)",
        "oox",
    ),
    "msync of a private mapping": (
        "os.write(f, block('x')); m = mmap.mmap(f, 0, mmap.MAP_PRIVATE)\n"
        "ctypes.CDLL(None).msync(ctypes.byref(ctypes.c_char.from_buffer(m)), 4096, 4)",
        "ooo",
    ),
    "sync_file_range without flags": (
        "os.write(f, block('x')); ctypes.CDLL(None).sync_file_range(f, 0, 0, 0)",
        "ooo",
    ),
    "sync_file_range beyond the end": (
        "os.ftruncate(f, 4096); os.fsync(f); ctypes.CDLL(None).sync_file_range(f, 8192, 4096, 7)",
        "o",
    ),
    "a sync of another file flushes a direct write": (
        "m = mmap.mmap(-1, 4096); m[:] = block('y'); os.write(f, block('x'))\n"
        "os.pwrite(os.open('a', os.O_RDWR | os.O_DIRECT), m, 8192); os.fsync(os.open('done', 0))",
        "ooy",
    ),
    "sync_file_range that waits": (
        "os.write(f, block('x')); os.pwrite(f, block('y'), 8192)\n"
        "ctypes.CDLL(None).sync_file_range(f, 8192, 4096, 7)",
        "ooy",
    ),
}
ONLY_IN_DISK_CACHE = {"O_DIRECT", "sync_file_range that waits"}
"""A disk's volatile cache would lose these writes. An image has none."""
FAILED_SYNCS = {
    "a second sync succeeds, and reads see the data": (
        "os.write(f, block('x')); attempt(os.fsync, f); attempt(os.fsync, f); show()",
        "error ok xoo | ooo",
    ),
    "each open descriptor reports it once": (
        "os.write(f, block('x'))\nfor one in f, g, g: attempt(os.fsync, one)\n"
        "attempt(os.fsync, os.open('a', os.O_RDWR))",
        "error error ok ok | ooo",
    ),
    "a later sync writes only other blocks": (
        "os.write(f, block('x')); attempt(os.fsync, f); os.write(f, block('y')); attempt(os.fsync, f)",
        "error ok | oyo",
    ),
    "writing the same data again repairs it": (
        "os.write(f, block('x')); attempt(os.fsync, f); os.pwrite(f, b'x', 9); attempt(os.fsync, f)",
        "error ok | xoo",
    ),
    "a synchronous write": (
        "attempt(os.write, s, block('x')); print(os.lseek(s, 0, os.SEEK_CUR), end=' '); show()",
        "error 0 xoo | ooo",
    ),
    "an append": ("os.pwrite(f, block('x'), 3 * 4096); attempt(os.fsync, f); show()", "error ooox | ooo"),
    "an append before another": (
        "os.lseek(f, 0, 2); os.write(f, block('x')); attempt(os.fsync, f)\n"
        "os.write(f, block('y')); os.fsync(f)",
        "error | ooo0y",
    ),
}
ONLY_XFS = {"an append"}
"""ext4 keeps the new length, with zeros."""


@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize("case", POWER_LOSSES)
def test_a_simulated_power_loss(case):
    code, blocks = POWER_LOSSES[case]
    with open_host(python(PROGRAM + code)) as host, closing(host.create_machine()) as machine:
        run_to_end(machine)
        run_to_end(machine)
        machine.lose_power(LOSES_ALL)
        assert run_to_end(machine) == ("ooo" if case in ONLY_IN_DISK_CACHE else blocks)
        assert not machine.caveats.spared_files


@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize("case", FAILED_SYNCS)
def test_a_simulated_failed_sync(case):
    code, expected = FAILED_SYNCS[case]
    with open_host(python(PROGRAM + code)) as host, closing(host.create_machine()) as machine:
        run_to_end(machine)
        machine.start(1)
        machine.error_rates = ErrorRates(writes=0, syncs=100)
        assert " of a failed with E" in machine.run(0, FOREVER).disk_error
        machine.error_rates = NO_ERRORS
        output = b"".join(chunk.data for chunk in machine.run(0, FOREVER).output).decode()
        assert f"{output}| {run_to_end(machine)}" == expected


class RealDisk:
    """A file system in an image on a tmpfs. While that is full, writes to holes of the image fail."""

    def __init__(self, folder, file_system):
        self._backing, self._folder = folder / "backing", folder / "mounted"
        self._image, self._filler = self._backing / "image", self._backing / "filler"
        self._backing.mkdir()
        self._folder.mkdir()
        size = {"ext4": 16, "xfs": 300}[file_system]  # MiB; mkfs.xfs accepts no less
        subprocess.run(
            ["mount", "-t", "tmpfs", "-o", f"size={size + 1}m", "tmpfs", self._backing], check=True
        )
        self._image.touch()
        os.truncate(self._image, size << 20)
        block_size = {"ext4": "4096", "xfs": "size=4096"}[file_system]
        subprocess.run([f"mkfs.{file_system}", "-q", "-b", block_size, self._image], check=True)
        self._mount()

    def _mount(self):
        subprocess.run(["mount", "-o", "loop", self._image, self._folder], check=True)

    def run(self, code):
        command = python(PROGRAM.replace("os.sync()", "ctypes.CDLL(None).syncfs(os.open('.', 0))") + code)
        return subprocess.check_output(command, cwd=self._folder, env={"FILLER": self._filler}, text=True)

    def reboot(self):
        subprocess.run(["umount", self._folder], check=True)
        self._mount()

    def lose_power(self):
        shut_down_image(self._image, self._folder)
        self.reboot()

    def break_blocks(self):
        """Fail writes to the file's blocks and to those after them. Returns a function that restores them."""
        with open(self._folder / "a", "rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_RANDOM)
            file.read()  # the page cache keeps the data that the holes replace
            [first] = struct.unpack("i", fcntl.ioctl(file, 1, bytes(4)))  # FIBMAP
        subprocess.run(["fallocate", "-l", str(self._image.stat().st_size), self._image], check=True)
        subprocess.run(
            ["fallocate", "-p", "-o", str(first * BLOCK), "-l", str(4 * BLOCK), self._image], check=True
        )
        with open(self._filler, "wb", 0) as filler, suppress(OSError):
            while True:
                filler.write(bytes(BLOCK))

        def restore():
            with open(self._image, "r+b", 0) as image:
                for index in range(first, first + 3):
                    if not any(os.pread(image.fileno(), BLOCK, index * BLOCK)):
                        os.pwrite(image.fileno(), b"o" * BLOCK, index * BLOCK)

        return restore

    def close(self):
        subprocess.run(["umount", self._folder, self._backing], check=True)


@pytest.fixture(params=["ext4", "xfs"])
def file_system(request):
    return request.param


@pytest.fixture
def real_disk(file_system, tmp_path):
    if not shutil.which(f"mkfs.{file_system}"):
        pytest.skip(f"mkfs.{file_system} is not installed")
    try:
        # `private_disk` provides a mount namespace, which ends with the test.
        with private_disk(tmp_path), closing(RealDisk(tmp_path, file_system)) as disk:
            disk.run("")
            disk.reboot()  # the page cache may hold a new file in one large page
            yield disk
    except (DscheckError, subprocess.CalledProcessError) as error:
        pytest.skip(f"cannot mount {file_system}: {error}")


@pytest.mark.exhaustive
@pytest.mark.parametrize("case", POWER_LOSSES)
def test_a_real_power_loss(case, real_disk):
    code, blocks = POWER_LOSSES[case]
    real_disk.run(code)
    real_disk.lose_power()
    assert real_disk.run("").strip() == blocks


@pytest.mark.exhaustive
@pytest.mark.parametrize("case", FAILED_SYNCS)
def test_a_real_failed_sync(case, real_disk, file_system):
    code, expected = FAILED_SYNCS[case]
    restore = real_disk.break_blocks()
    output = real_disk.run(code)
    restore()
    real_disk.reboot()
    if case in ONLY_XFS and file_system == "ext4":
        expected += "0"
    assert f"{output}| {real_disk.run('').strip()}" == expected
