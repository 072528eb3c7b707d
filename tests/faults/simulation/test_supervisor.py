"""The supervisor, tested with small Python programs that make one kind of system call each."""

import ctypes
import os
import select
import socket
import subprocess
import sys
from contextlib import ExitStack, closing, suppress
from pathlib import Path
from textwrap import dedent

import pytest

from dscheck.common.errors import DscheckError
from dscheck.harness.plan import CallStep, FaultStep, Plan
from dscheck.simulation.execution.run import execute
from dscheck.simulation.execution.workloads import find_workload
from dscheck.simulation.machines import launcher, supervised
from dscheck.simulation.machines.machine import Caveats
from dscheck.simulation.machines.program import Program
from dscheck.simulation.machines.supervised import SupervisedHost
from dscheck.simulation.settings import Settings

pytestmark = pytest.mark.usefixtures("needs_supervisor")

SECOND = 10**9
NO_CAVEATS = [
    Caveats(withheld=probe | read) for probe in (set(), {"rseq"}) for read in (set(), {"epoll on /proc"})
]
"""Newer releases of glibc probe for `rseq`, and newer Pythons read /proc/self/maps to find their stack."""
PRELUDE = "import ctypes, fcntl, mmap, os, select, signal, sys, threading, time\nlibc = ctypes.CDLL(None)\n"


@pytest.fixture
def boot():
    """Return a function that starts Python code, or a command, on a new machine."""
    with ExitStack() as stack:

        def start(code, *, seed=1, isolate=None):
            command = [sys.executable, "-ISuc", PRELUDE + dedent(code)] if isinstance(code, str) else code
            host = SupervisedHost(Program.resolve(command), isolate=isolate is not False)
            stack.enter_context(closing(host))
            if isolate and not host.is_isolated:
                pytest.skip("the kernel allows no namespaces")
            machine = host.create_machine()
            machine.start(seed)
            return machine

        yield start


def finish(machine, data=b""):
    """Run a program to its successful end, and return its output."""
    turn = machine.run(0, 10**5 * SECOND, data)
    assert turn.exit_status == 0, b"".join(chunk.data for chunk in turn.log).decode()
    return b"".join(chunk.data for chunk in turn.output).decode().strip()


INTERRUPTED = """
signal.signal(signal.SIGALRM, signal.default_int_handler); signal.alarm(1000)
try: {}
except KeyboardInterrupt: pass
"""
HELD_BY_CHILD = """
if not os.fork(): file = open("lock", "w"); {0}; time.sleep(1000); os._exit(0)
time.sleep(999.9); file = open("lock", "w"); {0}
"""
CHILD = "if not (child := os.fork()): time.sleep(1000); os._exit(7)\n"
IN_1000_SECONDS = "(ctypes.c_long * 4)(0, 0, 1000, 0)"
WAITS = {
    "sleep": "time.sleep(1000)",
    "futex": "assert not threading.Event().wait(1000)",
    "select": "assert select.select([0], [], [], 1000) == ([], [], [])",
    "poll": "p = select.poll(); p.register(0); assert not p.poll(10**6)",
    "epoll": "p = select.epoll(); p.register(0); assert not p.poll(1000)",
    "join": "t = threading.Timer(1000, int); t.start(); t.join()",
    "pipe": "r, w = os.pipe(); threading.Timer(1000, os.close, [w]).start(); os.read(r, 1)",
    "full pipe": "r, w = os.pipe(); threading.Timer(1000, open(r, 'rb').read, [10**6]).start()\n"
    "assert os.write(w, bytes(10**6)) == 10**6",
    "socket timeout": "import _socket as s; a, b = s.socketpair()\n"
    "a.setsockopt(s.SOL_SOCKET, s.SO_RCVTIMEO, (ctypes.c_long * 2)(1000, 0))\n"
    "assert libc.read(a.fileno(), b'.', 1) == -1",
    "wait4": CHILD + "assert os.wait() == (child, 7 << 8)",
    "waitid": CHILD + "assert os.waitid(os.P_ALL, 0, os.WEXITED).si_status == 7",
    "SIGCHLD": "signal.signal(signal.SIGCHLD, lambda *_: 0)\n" + CHILD + "signal.pause()",
    "SIGKILL": CHILD + "os.kill(child, 9); assert os.waitpid(child, os.WNOHANG)[1] == 9; time.sleep(1000)",
    "SIGTERM": CHILD + "time.sleep(1); os.kill(child, 15); assert os.wait()[1] == 15; time.sleep(999)",
    "vfork": "import subprocess; subprocess.run(['sleep', '1000'], check=True)",
    "shell": "assert os.system('sleep 1000 | cat & wait') == 0",
    "flock": HELD_BY_CHILD.format("fcntl.flock(file, fcntl.LOCK_EX)"),
    "lockf": HELD_BY_CHILD.format("fcntl.lockf(file, fcntl.LOCK_EX)"),
    "interrupted sleep": INTERRUPTED.format("time.sleep(5000)"),
    "interrupted read": INTERRUPTED.format("os.read(0, 1)"),
    "interrupted select": INTERRUPTED.format("select.select([0], [], [])"),
    "interrupted lock": INTERRUPTED.format("threading.Event().wait()"),
    "interrupted timed lock": INTERRUPTED.format("threading.Event().wait(5000)"),
    "setitimer": "signal.pthread_sigmask(signal.SIG_BLOCK, [14]); signal.setitimer(0, 400, 600)\n"
    "signal.sigwait([14]); signal.sigwait([14])",
    "sigtimedwait": "assert signal.sigtimedwait([14], 1000) is None",
    "timerfd": f"t = libc.timerfd_create(1, 0); libc.timerfd_settime(t, 0, {IN_1000_SECONDS}, None)\n"
    "assert os.read(t, 8)[0] == 1",
    "POSIX timer": "rt, t = ctypes.CDLL('librt.so.1'), ctypes.c_long()\n"
    "rt.timer_create(1, None, ctypes.byref(t))\n"
    f"signal.signal(14, lambda *_: 0); rt.timer_settime(t, 0, {IN_1000_SECONDS}, None); signal.pause()",
}


@pytest.mark.slow
@pytest.mark.sampled(ci=10)
@pytest.mark.parametrize("name", WAITS)
def test_a_wait_takes_virtual_time(boot, name):
    machine = boot(f"start = time.monotonic()\n{WAITS[name]}\nprint(round(time.monotonic() - start))")
    assert finish(machine) == "1000"
    assert machine.caveats in NO_CAVEATS


@pytest.mark.slow
def test_the_seed_decides_entropy_addresses_and_schedule(boot):
    code = """
        order = []
        def work(name):
            for _ in range(20): order.append(name); os.write(2, b".")
        threads = [threading.Thread(target=work, args=[name]) for name in "abc"]
        for thread in threads: thread.start()
        for thread in threads: thread.join()
        print(id(order), "".join(order), os.urandom(8).hex(), open("/dev/urandom", "rb").read(8).hex())
        print(hash("a"), os.getpid(), time.monotonic_ns())
    """
    first, again, other = (finish(boot(code, seed=seed, isolate=True)).split() for seed in (1, 1, 2))
    assert first == again
    assert all(one != two for one, two in zip(first[1:], other[1:], strict=True))


@pytest.mark.slow
def test_an_offset_moves_only_the_wall_clock(boot):
    machine = boot("""
        wall, monotonic = time.time(), time.monotonic()
        input()
        print(round(time.time() - wall), round(time.monotonic() - monotonic))
    """)
    assert machine.run(0, SECOND).wake_time is None
    machine.clock_offset = -60 * SECOND
    assert finish(machine, b"\n") == "-60 0"


@pytest.mark.slow
def test_input_and_output_may_exceed_a_pipe(boot):
    assert finish(boot(["sh", "-c", "head -n 1 | cat"]), b"x" * 500_000 + b"\n") == "x" * 500_000


def test_a_turn_may_fill_its_packets_exactly(boot):
    machine = boot(["cat"])
    for index, size in enumerate(range(launcher._PACKET_BYTES - 64, launcher._PACKET_BYTES)):
        data = bytes([index]) * size
        turn = machine.run(index * SECOND, (index + 1) * SECOND, data)
        assert b"".join(chunk.data for chunk in turn.output) == data


def test_endless_output_ends_the_turn(boot):
    turn = boot(["yes"]).run(0, 10**5 * SECOND)
    assert turn.wake_time is not None
    assert 2**20 < sum(len(chunk.data) for chunk in turn.output) < 2**21


@pytest.mark.slow
def test_a_kill_can_come_between_a_reply_and_the_next_call(boot):
    machine = boot("print(os.listdir()); open('data', 'w')")
    assert machine.run(0, SECOND, stop_at_output=True).output
    machine.start(2)
    assert finish(machine) == "[]"
    machine.start(3)
    assert finish(machine) == "['data']"


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize(
    ("code", "status"),
    [
        ("os._exit(3)", 3),
        ("os.abort()", -6),
        ("ctypes.string_at(0)", -11),
        ("os.kill(os.getpid(), 9)", -9),
        ("os.execv('/bin/sh', ['sh', '-c', 'exit 4'])", 4),
    ],
)
@pytest.mark.parametrize("main", ["time.sleep(9)", "libc.pthread_exit(0)"])
def test_any_thread_can_end_the_program(boot, code, status, main):
    machine = boot(f"threading.Timer(1, lambda: (print(), {code})).start(); {main}")
    assert machine.run(0, 5 * SECOND).exit_status == status


@pytest.mark.slow
def test_a_loop_that_polls_the_clock_ends_without_preemption(boot):
    machine = boot("end = time.time() + 1\nwhile time.time() < end: pass")
    finish(machine)
    assert machine.caveats in NO_CAVEATS


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize(
    "code",
    [
        "done = []; threading.Timer(0.05, done.append, [1]).start()\nwhile not done: sum(range(999))",
        "r, w = os.pipe(); threading.Timer(0.05, os.close, [w]).start(); byte = ctypes.c_char()\n"
        "libc.preadv2(r, (ctypes.c_long * 2)(ctypes.addressof(byte), 1), 1, ctypes.c_long(-1), 0)",
    ],
)
def test_a_thread_that_waits_in_an_unknown_way_is_preempted(boot, code):
    machine = boot(code)
    finish(machine)
    assert machine.caveats.was_preempted


@pytest.mark.slow
def test_time_passes_in_an_endless_loop_of_calls(boot):
    turn = boot("while True: os.write(2, b'.')").run(0, SECOND)
    assert turn.wake_time > SECOND
    assert len(turn.log) < 30_000


@pytest.mark.slow
@pytest.mark.parametrize("isolate", [True, False])
def test_a_file_is_modified_at_the_virtual_time(boot, isolate):
    code = """
        f = os.open("data", os.O_RDWR | os.O_CREAT)
        for change in "0", "os.write(f, b'.')", "os.pwrite(f, b'.', 0)", "os.utime('data')":
            eval(change); time.sleep(5); print(round(time.time() - os.stat("data").st_mtime))
    """
    assert finish(boot(code, isolate=isolate)).split() == ["5"] * 4


@pytest.mark.slow
def test_a_spin_lock_repeats_exactly(boot):
    code = """
        lock = ctypes.byref(ctypes.c_int())
        libc.pthread_spin_init(lock, 0); libc.pthread_spin_lock(lock)
        for _ in range(5):
            threading.Timer(0.1, libc.pthread_spin_unlock, [lock]).start()
            libc.pthread_spin_lock(lock); print(time.time_ns())
    """
    first, second = boot(code), boot(code)
    assert finish(first) == finish(second)
    assert first.caveats in NO_CAVEATS


@pytest.mark.slow
def test_a_search_for_a_cycle_leaves_no_trace(boot):
    code = "sum(range({})); print(time.time_ns(), os.urandom(4))"
    assert finish(boot(code.format("5 * 10**6"))) == finish(boot(code.format("5 * 10**0")))


@pytest.mark.slow
def test_a_kill_can_come_between_a_truncation_and_the_write(boot):
    machine = boot(["sh", "-c", "test -f data && echo [$(cat data)]; echo new > data"])
    assert machine.run(0, SECOND, stop_at_file_change=True).has_changed_file
    machine.start(2)
    assert finish(machine) == "[]"


COUNTER = """
import json, pathlib, sys
for message in map(json.loads, sys.stdin):
    request, file = message["body"], pathlib.Path("count")
    count = int(file.read_text()) if file.exists() else 0
    file.write_text(str(count + 1))
    body = {"type": request["type"] + "_ok", "in_reply_to": request["msg_id"], "id": count}
    print(json.dumps({"src": "n0", "dest": message["src"], "body": body}), flush=True)
"""


@pytest.mark.slow
@pytest.mark.parametrize(("trigger", "is_corrupted"), [("write", True), ("reply", False)])
def test_a_planned_kill_waits_for_a_change_of_a_file(trigger, is_corrupted):
    plan = Plan(0, (FaultStep(SECOND, "kill", SECOND, ("n0",), trigger), CallStep(SECOND, "n0", 0)))
    with closing(SupervisedHost(Program.resolve([sys.executable, "-ISc", COUNTER]))) as host:
        run = execute(host, find_workload("unique-ids"), Settings(nodes=1), plan)
    assert (b"ValueError" in run.logs["n0"]) == is_corrupted


COMPACTOR = """
import json, os, pathlib, sys
print(*sorted(os.listdir()), file=sys.stderr)
for message in map(json.loads, sys.stdin):
    request = message["body"]
    if request["type"] == "echo":
        open("log", "w").close(); open("new", "w").close()
        pathlib.Path("missing").unlink(missing_ok=True)
        os.rename("new", "snapshot"); os.remove("log"); open("done", "w").close()
    body = {**request, "type": request["type"] + "_ok", "in_reply_to": request["msg_id"]}
    print(json.dumps({"src": "n0", "dest": message["src"], "body": body}), flush=True)
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("trigger", "count", "files"),
    [
        ("write", 2, b"log new"),
        ("write", 3, b"log snapshot"),
        ("rename", 1, b"log snapshot"),
        ("rename", 2, b"snapshot"),
    ],
)
def test_a_kill_can_follow_each_change_that_a_handler_makes(trigger, count, files):
    kill = FaultStep(SECOND, "kill", SECOND, ("n0",), trigger, trigger_count=count)
    plan = Plan(0, (kill, CallStep(SECOND, "n0", 0)))
    with closing(SupervisedHost(Program.resolve([sys.executable, "-ISc", COMPACTOR]))) as host:
        run = execute(host, find_workload("echo"), Settings(nodes=1), plan)
    assert run.logs["n0"].strip() == files


@pytest.mark.slow
def test_unknown_calls_are_listed(boot):
    machine = boot("assert libc.inotify_init1(0) > 0; libc.syscall(999)")
    finish(machine)
    assert machine.caveats.system_calls == {"inotify_init1", "number 999"}


@pytest.mark.slow
@pytest.mark.parametrize("isolate", [True, False])
def test_a_write_outside_the_nodes_folders_is_listed(boot, tmp_path, isolate):
    machine = boot(["sh", "-c", f"echo > own; echo > /dev/null; echo > {tmp_path}/state"], isolate=isolate)
    machine.run(0, SECOND)
    assert machine.caveats.outside_files == {f"{tmp_path}/state"}
    assert not (tmp_path / "state").exists()


@pytest.mark.slow
def test_a_refused_write_to_a_cache_folder_is_listed(boot, tmp_path):
    machine = boot(["mkdir", f"{tmp_path}/.cache"], isolate=True)
    assert machine.run(0, SECOND).exit_status == 1
    assert machine.caveats.outside_files == {f"{tmp_path}/.cache"}


@pytest.mark.slow
def test_isolated_machines_share_no_temporary_folder(boot):
    command = ["sh", "-c", "cd $TMPDIR; echo a >> shared-by-nodes; cat shared-by-nodes"]
    assert [finish(boot(command, isolate=True)) for _ in range(2)] == ["a", "a"]


@pytest.mark.slow
@pytest.mark.parametrize("isolate", [True, False])
def test_a_node_cannot_reach_the_hosts_network(boot, isolate):
    with socket.create_server(("127.0.0.1", 0)) as server:
        connect = f"_socket.socket().connect({server.getsockname()})"
        code = f"import _socket\ntry: {connect}\nexcept OSError: print('no')"
        machine = boot(code, isolate=isolate)
        assert finish(machine) == "no"
    assert machine.caveats.system_calls == {"connect" if isolate else "socket"}


def test_a_script_without_an_interpreter_is_an_error(boot, tmp_path):
    (tmp_path / "node").write_text("print(1)\n")
    (tmp_path / "node").chmod(0o755)
    with pytest.raises(DscheckError, match=r"cannot start .*node: execve failed: Exec format error.*#!"):
        boot([str(tmp_path / "node")])


def list_descendants(pid):
    parents = {}
    for stat in Path("/proc").glob("[0-9]*/stat"):
        with suppress(OSError):
            parents[int(stat.parent.name)] = int(stat.read_bytes().rpartition(b")")[2].split()[1])
    found = [pid]
    for parent in found:
        found += [child for child in parents if parents[child] == parent]
    return found[1:]


def open_pidfd(pid):
    """Some builds of Python lack `os.pidfd_open`."""
    descriptor = ctypes.CDLL(None).syscall(434, pid, 0)
    assert descriptor >= 0
    return descriptor


HOLDER = """
import sys
from dscheck.simulation.machines.program import Program
from dscheck.simulation.machines.supervised import SupervisedHost
host = SupervisedHost(Program.resolve(["sh", "-c", "setsid sleep 1000 & cat"]), isolate={})
machine = host.create_machine()
machine.start(0)
machine.run(0, 10**9)
print(flush=True)
sys.stdin.read()
"""


@pytest.mark.slow
@pytest.mark.parametrize("isolate", [True, False])
def test_nothing_outlives_a_killed_dscheck(tmp_path, isolate):
    command, environment = (
        [sys.executable, "-c", HOLDER.format(isolate)],
        os.environ | {"TMPDIR": str(tmp_path)},
    )
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, env=environment) as holder:
        holder.stdout.readline()
        descendants = [open_pidfd(pid) for pid in list_descendants(holder.pid)]
        holder.kill()
    assert len(descendants) >= 4
    for descriptor in descendants:
        select.select([descriptor], [], [])  # a pidfd is readable once its process has ended
        os.close(descriptor)
    assert not list(tmp_path.iterdir())


AS_NOBODY = """
import ctypes, os, sys, array, tempfile
from dscheck.simulation.machines import launcher
engine = launcher._load_engine(sys.argv[1])
os.setgid(65534); os.setuid(65534)
ctypes.CDLL(None).prctl(4, 1)  # PR_SET_DUMPABLE, as in a process that this user started
launcher._launch_machines(engine)
"""


@pytest.mark.slow
@pytest.mark.skipif(os.geteuid() != 0, reason="all other tests already run without privileges")
@pytest.mark.parametrize("isolate", [True, False])
def test_root_is_not_needed(boot, monkeypatch, isolate):
    command = [sys.executable, "-c", AS_NOBODY]
    monkeypatch.setattr(supervised, "build_script_command", lambda _, engine: [*command, engine])
    machine = boot(["sh", "-c", "id -u > data; sleep 1000; cat data"], isolate=isolate)
    assert finish(machine) == "65534"
    assert machine.lose_power(9)  # with this seed, nothing unsynced survives
