"""What a program sees of its host (file times, /proc, `rdrand`) is as in Linux, and the same in each run."""

import json
import os
import re
import shutil
import subprocess
import sys
from contextlib import closing
from pathlib import Path

import pytest

from dscheck import simulate
from dscheck.simulation.machines.program import Program
from dscheck.simulation.machines.supervised import SupervisedHost
from dscheck.simulation.replay import replay_folder
from faults.simulation.test_supervisor import SECOND, finish

pytestmark = pytest.mark.usefixtures("needs_supervisor")
needs_compiler = pytest.mark.skipif(not shutil.which("cc"), reason="there is no C compiler")
needs_rdrand = pytest.mark.skipif(
    sys.platform != "linux" or not {"rdrand", "rdseed"} <= set(Path("/proc/cpuinfo").read_text().split()),
    reason="the processor lacks rdrand or rdseed",
)


def python(code):
    return [sys.executable, "-ISc", code]


def open_host(command, *, isolate=True):
    host = SupervisedHost(Program.resolve(command), isolate=isolate)
    if isolate and not host.is_isolated:
        host.close()
        pytest.skip("the kernel allows no namespaces")
    return closing(host)


def supervise(command, *seeds, isolate=True):
    """Return the output for each seed. All machines exist at once, so the kernel numbers them differently."""
    with open_host(command, isolate=isolate) as host:
        machines = [host.create_machine() for _ in seeds]
        for machine, seed in zip(machines, seeds, strict=True):
            machine.start(seed)
        return [finish(machine) for machine in machines]


def run_natively(command, folder):
    return subprocess.run(command, cwd=folder, check=True, capture_output=True, text=True).stdout.strip()


# For each step, it prints which times of which files have changed, and whether they show the present.
FILE_TIMES = """
import ctypes, os, socket, time
libc, file = ctypes.CDLL(None), os.open("first", os.O_RDWR | os.O_CREAT)
def read_times(path):
    result = (ctypes.c_long * 32)()
    if libc.statx(-100, path.encode(), 0x100, 0xfff, result): return {}
    times = dict(zip("abcm", (result[index] * 10**9 + result[index + 1] for index in range(8, 16, 2))))
    found = os.lstat(path)
    assert [found.st_atime_ns, found.st_ctime_ns, found.st_mtime_ns] == [times[kind] for kind in "acm"]
    if not result[0] & 0x800: del times["b"]
    if os.statvfs(".").f_flag & os.ST_RELATIME == 0 or os.path.islink(path): del times["a"]
    return {(path, kind): value for kind, value in times.items()}
def read_all():
    return {key: value for path in ". a b a/f b/g a/l".split() for key, value in read_times(path).items()}
def tick():
    start = time.time_ns()
    while time.clock_gettime_ns(5) <= start: time.sleep(0.001)  # the coarse clock, which stamps files
    return start
def step(code):
    before, start = read_all(), tick()
    try: exec(code)
    except OSError as error: print(error.strerror)
    end = tick()
    for key, value in read_all().items():
        if value == before.get(key): continue
        print(code, *key, "now" if start < value <= end else value if value < 10 else "earlier")
for code in '''
os.mkdir("a")
os.mkdir("b")
os.mkdir("a")
file = os.open("a/f", os.O_RDWR | os.O_CREAT); globals()["file"] = file
os.close(os.open("a/f", os.O_RDWR | os.O_CREAT))
os.pwrite(file, b"data", 0)
os.read(file, 1)
os.read(file, 1)
os.chmod("a/f", 0o600)
os.fchown(file, os.getuid(), os.getgid())
os.link("a/f", "b/g")
os.unlink("b/g")
os.symlink("f", "a/l")
os.utime("a/l", ns=(5, 7))
os.utime("a/l", ns=(8, 9), follow_symlinks=False)
os.utime(file)
libc.futimens(file, (ctypes.c_long * 4)(0, 2**30 - 2, 0, 2**30 - 1))
libc.futimens(file, (ctypes.c_long * 4)(0, 2**30 - 2, 0, 2**30 - 2))
os.truncate("a/f", 2)
os.ftruncate(file, 1)
os.close(os.open("a/f", os.O_WRONLY | os.O_TRUNC))
os.rename("a/f", "b/g")
os.rmdir("b")
os.unlink("l", dir_fd=os.open("a", os.O_RDONLY))
os.mkfifo("a/f")
'''.strip().splitlines(): step(code)
"""


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize("isolate", [True, False])
def test_the_times_of_files_change_as_in_linux(tmp_path, isolate):
    expected = run_natively(python(FILE_TIMES), tmp_path).splitlines()
    assert 'os.rename("a/f", "b/g") b m now' in expected
    (output,) = supervise(python(FILE_TIMES), 1, isolate=isolate)
    # File systems differ in whether they keep the times of access and birth.
    both = {kind for kind in "abcm" if f". {kind} " in output or f"a {kind} now" in output}
    both &= {line.split()[-2] for line in expected}

    def keep_comparable(lines):
        return [
            line for line in lines if line.split()[-2] in both or not line.startswith(("os", "file", "libc"))
        ]

    assert both >= {"c", "m"}
    assert keep_comparable(output.splitlines()) == keep_comparable(expected)


@pytest.mark.slow
def test_a_power_loss_keeps_the_order_of_file_times_and_changes_the_boot_id():
    code = """
import os, time
print(open("/proc/sys/kernel/random/boot_id").read())
if not os.listdir():
    for name in "old", "new":
        with open(name, "w") as file: file.write("synced"); file.flush(); os.fsync(file); file.write("lost")
        time.sleep(1)
print(os.stat("new").st_mtime_ns, os.stat("old").st_mtime_ns)
"""
    with open_host(python(code)) as host:
        machine, outputs = host.create_machine(), []
        for seed in range(3):
            if seed == 2:
                assert machine.lose_power(0)
            machine.start(seed)
            outputs.append(finish(machine).split())
    first, after_kill, after_power_loss = outputs
    assert first == after_kill
    assert after_power_loss[0] != first[0]
    assert after_power_loss[1:] == first[1:]


PROC_FILES = """
import json, os, time
time.sleep(2)
names = '''stat meminfo cpuinfo loadavg uptime vmstat sys/kernel/random/uuid sys/fs/file-nr self/stat
self/statm self/status self/mountinfo self/maps self/smaps thread-self/stat
../sys/devices/system/cpu/online'''.split()
folder = os.open("/proc", os.O_RDONLY)
texts = {name: open(os.open(name, os.O_RDONLY, dir_fd=folder)).read() for name in names}
with open("/proc/sys/kernel/random/uuid", "rb", 0) as file:
    assert file.read() != (file.seek(0), file.read())[1]
assert int(texts["self/stat"].split()[0]) == os.getpid()
assert 0 < int(texts["self/stat"].split()[23]) * 4096 <= int(texts["self/stat"].split()[22])
assert abs(float(texts["uptime"].split()[0]) - time.clock_gettime(time.CLOCK_BOOTTIME)) < 60
assert texts["cpuinfo"].count("processor\\t") == texts["stat"].count("cpu") - 1 == os.cpu_count()
texts["status"] = [[*os.stat(file), os.stat(file).st_ctime_ns] for file in (0, ".", "/proc/self")]
texts["space"] = [[*os.statvfs(path), os.statvfs(path).f_fsid] for path in "./"]
print(json.dumps(texts))
"""


def list_shapes(text):
    """Return the forms of the lines, without their numbers and the widths of their columns."""
    return {" ".join(re.sub(r"-?\b[0-9a-f]+\b", "0", line).split()) for line in text.splitlines()}


@pytest.mark.slow
def test_proc_has_the_format_of_linux_and_repeats(tmp_path):
    real = json.loads(run_natively(python(PROC_FILES.replace("sleep(2)", "sleep(0)")), tmp_path))
    first, again, other = map(json.loads, supervise(python(PROC_FILES), 1, 1, 2))
    assert first == again
    assert first["sys/kernel/random/uuid"] != other["sys/kernel/random/uuid"]
    assert 200 <= int(first["self/stat"].split()[13]) < 300  # the CPU time, in hundredths of a second
    for name in (
        "meminfo",
        "loadavg",
        "uptime",
        "vmstat",
        "sys/kernel/random/uuid",
        "self/stat",
        "self/statm",
    ):
        assert list_shapes(first[name]) == list_shapes(real[name]), name
    for name in ("self/status", "cpuinfo"):
        assert set(re.findall("(?m)^.*?:", first[name])) == set(re.findall("(?m)^.*?:", real[name]))


@pytest.mark.exhaustive
def test_the_mounts_of_other_programs_do_not_show():
    if subprocess.run(["unshare", "-m", "test", "-d", "/mnt"], check=False).returncode:
        pytest.skip("it needs root, and the folder /mnt")
    code = """
import subprocess
from faults.simulation.test_host import supervise
command = ["cat", "/proc/mounts", "/proc/self/mountinfo"]
before = supervise(command, 1)
subprocess.run(["mount", "-t", "tmpfs", "none", "/mnt"], check=True)
assert " /tmp " in before[0] and supervise(command, 1) == before
"""
    subprocess.run(["unshare", "-m", sys.executable, "-c", code], cwd=Path(__file__).parents[2], check=True)


# The last function has the bytes of `rdrand` inside another instruction, and after its end.
RDRAND = r"""
#include <stdio.h>
#define SHOW(code) { register unsigned long value asm("r9") = -1; unsigned char ok; \
    do asm volatile("clc;" code "; setc %1" : "+r"(value), "=q"(ok) :: "rax", "cc"); while (!ok); \
    printf("%016lx\n", value); }
extern unsigned decoy(void), table;
int show(void) {
    SHOW("rdrand %%r9") SHOW("rdseed %%r9") SHOW("rdrand %%r9d") SHOW("rdseed %%r9w")
    SHOW("rdseed %%eax; mov %%rax, %%r9")
    return printf("%x %x\n", decoy(), table) < 0;
}
asm(".text; .hidden decoy, table; decoy: .cfi_startproc; mov $0x90f0c70f, %eax; ret; .cfi_endproc;"
    "table: .long 0x90f0c70f");
"""


@needs_rdrand
@pytest.mark.slow
@needs_compiler
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize("place", ["program", "library"])
def test_rdrand_and_rdseed_are_seeded(tmp_path, place):
    binary = str(tmp_path / "binary")
    options = ["-shared", "-fPIC"] if place == "library" else ["-Dshow=main"]
    subprocess.run(["cc", *options, "-o", binary, "-xc", "-"], input=RDRAND, text=True, check=True)
    command = [binary] if place == "program" else python(f"import ctypes; ctypes.CDLL('{binary}').show()")
    first, again, other = supervise(command, 1, 1, 2)
    assert first == again
    assert all(one != two for one, two in zip(first.split()[:5], other.split()[:5], strict=True))
    for output in (first, run_natively(command, tmp_path)):
        assert re.fullmatch(r"(\w{16}\n){2}0{8}\w{8}\nf{12}\w{4}\n0{8}\w{8}\n90f0c70f 90f0c70f", output)


# The inner loop changes no register, so it looks like a thread that spins. It takes some microseconds.
SHORT_LOOPS = r"""
#include <stdio.h>
#include <time.h>
long counter;
int main(void) {
    struct timespec start, end;
    clock_gettime(CLOCK_MONOTONIC, &start);
    for (long round = 0; round < 5000; round++)
        asm volatile("movq $20000, %0; 1: decq %0; jnz 1b" : "=m"(counter) : "r"(round) : "cc");
    clock_gettime(CLOCK_MONOTONIC, &end);
    printf("%ld", (end.tv_sec - start.tv_sec) * 1000000 + (end.tv_nsec - start.tv_nsec) / 1000);
}
"""


@pytest.mark.slow
@needs_compiler
def test_a_loop_that_ends_by_itself_takes_no_virtual_time(tmp_path):
    subprocess.run(["cc", "-o", tmp_path / "loops", "-xc", "-"], input=SHORT_LOOPS, text=True, check=True)
    assert supervise([str(tmp_path / "loops")], 1) == ["1"]


ECHO = """
import json, sys
{prelude}
for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    reply = {{"type": body["type"] + "_ok", "in_reply_to": body["msg_id"], "echo": body.get("echo")}}
    if body["type"] == "echo": {statement}
    print(json.dumps({{"src": message["dest"], "dest": message["src"], "body": reply}}), flush=True)
"""
# Code that a program generates is not patched.
GENERATED_RDRAND = """
import ctypes, mmap
memory = mmap.mmap(-1, 4096, mmap.MAP_PRIVATE, 7)
memory.write(bytes.fromhex("480fc7f073fac3"))
draw = ctypes.CFUNCTYPE(ctypes.c_ulong)(ctypes.addressof(ctypes.c_char.from_buffer(memory)))
open("/proc/version").close()
"""


def simulate_echo(statement, prelude="", **options):
    command = python(ECHO.format(prelude=prelude, statement=statement))
    return simulate("echo", command, nodes=1, runs=1, seconds=1, rate=5, workers=1, **options)


@needs_rdrand
@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize("field", ["id", "echo"])
def test_the_first_system_call_that_differs_is_reported(field):
    statement = f"reply['{field}'] = drawn = draw(); print('drew', drawn, file=sys.stderr)"
    result = simulate_echo(statement, GENERATED_RDRAND, shrink=0)
    difference = result.to_json()["difference"]
    assert result.failure.repeats is False if field == "echo" else result.differing == (0,)
    assert (difference["kind"], difference["node"], difference["host_file"]) == (
        "system call",
        "n0",
        "/proc/version",
    )
    assert difference["first"] != difference["second"]
    assert re.match(r'thread 0: write\(2, \d+ bytes "drew \d+', difference["first"])
    assert f"first in a system call of n0 at {difference['time'] / SECOND:.6f} s" in str(result)


@pytest.mark.exhaustive
def test_a_replay_reports_the_first_difference_from_the_saved_files(tmp_path):
    def replay(statement):
        command = python(ECHO.format(prelude="", statement=statement))
        return replay_folder(tmp_path / "run", lambda _: None, command=command, workload=None, into=None)

    assert simulate_echo("print('one', file=sys.stderr)", into=tmp_path / "run").difference is None
    assert replay("print('one', file=sys.stderr)").difference is None
    difference = replay("print('two', file=sys.stderr); reply['id'] = 2").difference
    assert (difference.kind, difference.node, difference.first, difference.second) == (
        "log line",
        "n0",
        "one",
        "two",
    )
    result = replay("print('one', file=sys.stderr); reply['id'] = 2")
    assert (result.difference.kind, result.difference.node) == ("message", "n0")
    assert '"id":2' in result.difference.second
    assert "from the saved run, first in a message from n0" in str(result)
    os.remove(tmp_path / "run" / "messages.jsonl")
    assert replay("reply['id'] = 2").difference is None
