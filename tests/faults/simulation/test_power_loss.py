"""What the files of a supervised machine are after a power loss."""

import sys
from contextlib import closing, contextmanager
from itertools import count, groupby

import pytest

from dscheck import Verdict, simulate
from dscheck.common.launching.access import grant
from dscheck.simulation.machines.program import Program
from dscheck.simulation.machines.supervised import SupervisedHost

pytestmark = [pytest.mark.usefixtures("needs_supervisor"), pytest.mark.slow]

FOREVER = 10**14
LOSES_ALL = 9
"""A seed with which nothing unsynced survives."""
PRELUDE = """
import ctypes, mmap, os, sys
RWF_HIPRI, RWF_DSYNC = 1, 2
def pwritev2(file, data, offset, flags):
    vector = (ctypes.c_char_p * 2)(data, len(data))
    assert ctypes.CDLL(None).pwritev2(file, vector, 1, ctypes.c_long(offset), flags) == len(data)
"""
"""Not every build of Python has these flags for `os.pwritev`."""


def shell(script):
    return ["sh", "-ec", script]


def python(code):
    return [sys.executable, "-ISuc", PRELUDE + code]


@contextmanager
def open_host(command, *, isolate=True):
    with closing(SupervisedHost(Program.resolve(command), isolate=isolate)) as host:
        yield host


def run_to_end(machine):
    machine.start(1)
    turn = machine.run(0, FOREVER)
    assert turn.exit_status == 0, b"".join(chunk.data for chunk in turn.log).decode()
    return b"".join(chunk.data for chunk in turn.output).decode().strip()


def describe_files(machine):
    """Return a text such as `a=old b=x*512,y*100`."""

    def describe(data):
        runs = [f"{chr(byte or 48)}*{len(list(run))}" for byte, run in groupby(data)]
        return data.decode().strip() if len(data) < 20 else ",".join(runs)

    files = sorted(machine.read_files().items())
    return " ".join(f"{name.removeprefix('data/')}={describe(data)}" for name, data in files)


def list_outcomes(script, *, seeds=range(24), isolate=True):
    outcomes = set()
    with open_host(shell(script), isolate=isolate) as host:
        for seed in seeds:
            with closing(host.create_machine()) as machine:
                run_to_end(machine)
                machine.lose_power(seed)
                outcome = describe_files(machine)
                assert (machine.lose_power(LOSES_ALL), describe_files(machine)) == (0, outcome)
                outcomes.add(outcome)
    return outcomes


OLD = "echo old > a; sync a; "
FILL = "fill() { printf %$2s | tr ' ' $1; }; "
OUTCOMES = {
    "creation": ("echo new > a", {"", "a=", "a=new"}),
    "creation and a sync of the folder": ("echo new > a; sync .", {"a=", "a=new"}),
    "safe replacement": (OLD + "echo new > b; sync b; mv b a; sync .", {"a=new"}),
    "replacement without a sync of the folder": (
        OLD + "echo new > b; sync b; mv b a",
        {"a=old b=new", "a=new"},
    ),
    "replacement without a sync of the file": (OLD + "echo new > b; mv b a; sync .", {"a=", "a=new"}),
    "renames keep their order": (OLD + "mv a b; mv b c", {"a=old", "b=old", "c=old"}),
    "a folder": (OLD + "mkdir d; mv a d; mv d e", {"a=old", "d/a=old", "e/a=old"}),
    "a link": (OLD + "ln a b", {"a=old", "a=old b=old"}),
    "a synchronous write commits": (
        OLD + "exec 3> log; mv a b; echo x | dd of=log oflag=dsync",
        {"b=old log=x"},
    ),
    "truncation": (OLD + "echo new > a", {"a=old", "a=", "a=new"}),
    "truncation is in order": (OLD + ": > b; sync; truncate -s 1 a; mv b c; sync .", {"a=o c="}),
    "an append follows a rename": (OLD + "mv a b; printf x >> b", {"a=old", "b=old", "b=old\nx"}),
    "an append is torn at a block": (
        FILL + "fill x 100 > a; sync a; fill y 5000 >> a",
        {"a=x*100", "a=x*100,y*3996", "a=x*100,y*5000"},
    ),
    "an overwrite is torn at a sector": (
        FILL + "fill x 1000 > a; sync a; fill y 600 1<> a",
        {"a=x*1000", "a=y*512,x*488", "a=y*600,x*400"},
    ),
    "a hole is filled by whole blocks": (
        FILL + "truncate -s 8192 a; sync a; fill y 5000 1<> a",
        {"a=0*8192", "a=y*4096,0*4096", "a=y*5000,0*3192"},
    ),
}


@pytest.mark.sampled(ci=18)
@pytest.mark.parametrize("case", OUTCOMES)
def test_the_possible_outcomes(case):
    script, outcomes = OUTCOMES[case]
    assert list_outcomes(script) == outcomes


EXCHANGE = f"{sys.executable} -ISc \"import ctypes; ctypes.CDLL(None).renameat2(-100, b'a', -100, b'b', 2)\""
LIMITED_SYNCS = {
    "a deletion": (OLD + "mv a b; rm b", {"a=old", "b=old", ""}),
    "a deletion and a sync of the folder": (OLD + "rm a; sync .", {""}),
    "a deleted folder": (OLD + "mkdir d; mv a d; sync; rm -r d", {"d/a=old", ""}),
    "a deleted link": (OLD + "ln a b; sync; rm a", {"a=old b=old", "b=old"}),
    "a rename over a link": (OLD + "ln a b; : > c; sync; mv c b", {"a=old b=old c=", "a=old b="}),
    "a rename over a folder": (OLD + "mkdir d e; mv a d; sync; mv -T d e", {"d/a=old", "e/a=old"}),
    "an exchange": (OLD + f": > b; sync; {EXCHANGE}", {"a=old b=", "a= b=old"}),
    "a sync of the renamed file": (OLD + "mv a b; sync b", {"b=old"}),
    "a sync of only its data": (OLD + "mv a b; sync -d b", {"a=old", "b=old"}),
    "a sync of a clean file": (OLD + ": > log; sync; mv a b; sync log", {"a=old log=", "b=old log="}),
    "a sync of a later append": (OLD + ": > log; sync; mv a b; echo x >> log; sync -d log", {"b=old log=x"}),
    "an overwrite overtakes a rename": (OLD + "mv a b; echo new 1<> b", {"a=old", "a=new", "b=old", "b=new"}),
}


@pytest.mark.sampled(ci=6)
@pytest.mark.parametrize("case", LIMITED_SYNCS)
def test_a_sync_commits_only_what_it_must(case):
    script, outcomes = LIMITED_SYNCS[case]
    assert list_outcomes(script, seeds=range(40)) == outcomes


def test_a_deleted_link_is_restored_as_a_link():
    script = "if test -e a; then stat -c %h b; readlink c; else : > a; ln a b; ln -s a c; sync; rm b c; fi"
    with open_host(shell(script)) as host, closing(host.create_machine()) as machine:
        run_to_end(machine)
        machine.lose_power(LOSES_ALL)
        assert run_to_end(machine).split() == ["2", "a"]


def test_an_append_may_keep_only_its_length():
    script = FILL + "fill x 100 > a; sync a; fill y 50 >> a"
    assert list_outcomes(script, seeds=range(60)) == {"a=x*100", "a=x*100,y*50", "a=x*100,0*50"}


def test_a_rename_is_undone_without_isolation():
    assert list_outcomes(OLD + "echo new > b; mv b a", seeds=[LOSES_ALL], isolate=False) == {"a=old"}


def test_files_that_were_there_before_the_program_are_durable(tmp_path, monkeypatch):
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    with open_host(shell("echo new > a; echo new >> b; mv c d"), isolate=False) as host:
        machine = host.create_machine()
        (folder,) = tmp_path.glob("*/dscheck-node")
        for name in "abcde":
            (folder / name).write_text(name)
        (folder / "d").chmod(0o440)
        run_to_end(machine)
        machine.lose_power(LOSES_ALL)
        assert describe_files(machine) == "a=a b=b c=c d=d e=e"
        assert (folder / "d").stat().st_mode & 0o777 == 0o440


WRITER = """
if os.path.exists("data"): print(open("data").read().replace("\\0", "")); sys.exit()
g = os.open("source", os.O_RDWR | os.O_CREAT); os.write(g, b"new")
f = os.open("data", os.O_RDWR | os.O_CREAT); os.write(f, b"old"); os.ftruncate(f, 10**4); os.fsync(f)
os.lseek(f, 0, 0); libc = ctypes.CDLL(None)
"""


@pytest.mark.sampled(ci=11)
@pytest.mark.parametrize("isolate", [True, False])
@pytest.mark.parametrize(
    ("code", "survivor"),
    [
        ("os.write(f, b'new')", "old"),
        ("os.write(f, b'new'); os.fsync(f)", "new"),
        ("os.pwrite(f, b'new', 0); os.fdatasync(f)", "new"),
        ("os.pwrite(f, b'new', 4095); os.fsync(f)", "oldnew"),
        ("pwritev2(f, b'new', -1, RWF_HIPRI); os.fsync(f)", "new"),
        ("os.pwrite(os.open('data', os.O_WRONLY | os.O_APPEND), b'new', 0); os.fsync(f)", "oldnew"),
        ("os.sendfile(f, g, 0, 3); os.fsync(f)", "new"),
        ("os.lseek(g, 0, 0); libc.copy_file_range(g, None, f, None, 3, 0); os.fsync(f)", "new"),
        ("os.truncate('data', 1); os.truncate('data', 10**4); os.fsync(f)", "o"),
        ("libc.fallocate(f, 3, 1, 5000); os.fsync(f)", "o"),
        ("os.write(f, b'new'); os.fsync(os.open('data', os.O_RDONLY))", "new"),
        ("os.write(f, b'new'); os.fsync(os.open('.', os.O_RDONLY))", "old"),
        ("os.write(f, b'new'); os.sync()", "new"),
        ("os.write(os.open('data', os.O_WRONLY | os.O_SYNC), b'new')", "new"),
        ("os.write(os.open('data', os.O_WRONLY | os.O_DSYNC), b'new')", "new"),
        ("pwritev2(f, b'new', 0, RWF_DSYNC)", "new"),
        ("m = mmap.mmap(f, 3); m[:] = b'new'", "old"),
        ("m = mmap.mmap(f, 3); m[:] = b'new'; m.flush()", "new"),
        ("m = mmap.mmap(f, 3); os.fsync(f); m[:] = b'new'; m.close(); os.fsync(f)", "new"),
        ("os.pwrite(f, b'far', 10**6); os.fsync(f); os.ftruncate(f, 1)", "oldfar"),
    ],
)
def test_what_was_synced_survives(code, survivor, isolate):
    with open_host(python(WRITER + code), isolate=isolate) as host:
        machine = host.create_machine()
        run_to_end(machine)
        machine.lose_power(LOSES_ALL)
        assert run_to_end(machine) == survivor
        assert machine.caveats.syncs | machine.caveats.system_calls == set()


def test_nothing_is_lost_after_a_sync_that_is_not_modelled():
    io_submit = 209
    with open_host(python(WRITER + f"os.write(f, b'new'); libc.syscall({io_submit}, 0, 0, 0)")) as host:
        machine = host.create_machine()
        run_to_end(machine)
        assert machine.lose_power(LOSES_ALL) == 0
        assert machine.caveats.syncs == {"io_submit"}


@pytest.mark.parametrize("link", ["ln", "ln -s"])
def test_the_users_files_are_left_alone(tmp_path, link):
    (tmp_path / "notes").write_text("mine")
    script = f"{link} {tmp_path}/notes a; sync .; mkdir d; ln -s {tmp_path} d/b; printf , >> a"
    with grant(writable=[tmp_path]):
        list_outcomes(script, seeds=[LOSES_ALL], isolate=False)
    assert (tmp_path / "notes").read_text() == "mine,"


SQLITE = """
import sqlite3
db = sqlite3.connect("db", isolation_level=None)
db.executescript("PRAGMA wal_autocheckpoint = 9; {}; CREATE TABLE IF NOT EXISTS t (data)")
assert db.execute("PRAGMA integrity_check").fetchall() == [("ok",)]
while True:
    os.write(1, b"%d\\n" % db.execute("SELECT count(*) FROM t").fetchone())
    db.execute("INSERT INTO t VALUES (randomblob(5000))")
"""


SYNCED_FILE = """
file = os.open("a", os.O_CREAT | os.O_RDWR)
os.write(file, b"x" * 4000)
os.fsync(file)
"""


@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize(
    ("code", "is_at_risk"),
    [
        ("print()", False),
        ("os.write(file, b'y'); print()", True),
        ("os.write(file, b'y'); print(file=sys.stderr)", False),
        ("os.write(file, b'y'); os.fsync(file); print()", False),
        ("os.rename('a', 'b'); print()", True),
        ("os.write(os.open('b', os.O_CREAT | os.O_RDWR | os.O_SYNC), b'y' * 4000); print()", False),
        ("os.write(os.open('b', os.O_CREAT | os.O_RDWR | os.O_SYNC), b'y' * 5000)", True),
        ("os.write(file, b'y' * 96)", False),
        ("os.write(file, b'y' * 97)", True),
        ("os.pwrite(file, b'yy', 510)", False),
        ("os.pwrite(file, b'yy', 511)", True),
    ],
)
def test_data_is_at_risk_at_output_before_a_sync_and_at_a_write_that_can_be_torn(code, is_at_risk):
    with open_host(python(SYNCED_FILE + code)) as host, closing(host.create_machine()) as machine:
        machine.start(1)
        turn = machine.run(0, FOREVER)
        assert (turn.exit_status, turn.has_data_at_risk) == (0, is_at_risk)


def test_a_turn_can_end_between_a_write_that_can_be_torn_and_its_sync():
    lengths = set()
    with open_host(python(SYNCED_FILE + "os.write(file, b'y' * 200); os.fsync(file)")) as host:
        for seed in range(12):
            with closing(host.create_machine()) as machine:
                machine.stops_at_tearable_write = True
                machine.start(1)
                assert machine.run(0, FOREVER).exit_status is None
                machine.lose_power(seed)
                lengths.add(len(machine.read_files()["data/a"]))
    assert {4000, 4096} <= lengths


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("pragma", "is_safe"),
    [
        ("", False),
        ("PRAGMA synchronous = EXTRA", True),
        ("PRAGMA journal_mode = TRUNCATE", True),
        ("PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL", True),
        ("PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL", False),
        ("PRAGMA synchronous = OFF", False),
    ],
)
def test_sqlite_keeps_its_commits_only_with_safe_settings(pragma, is_safe):
    def keeps_commits(machine):
        """Lose power after 1, 2, 3 and more file changes, and in every other round at the next output."""
        acknowledged = 0
        for seed in range(60):
            machine.start(seed)
            for changes in count(1):
                turn = machine.run(0, FOREVER, stop_at_file_change=True, stop_at_output=True)
                rows = [int(chunk.data) for chunk in turn.output]
                if turn.exit_status is not None or any(number < acknowledged for number in rows):
                    return False
                acknowledged = max([acknowledged, *rows])
                if changes > seed and (rows or seed % 2):
                    break
            machine.lose_power(seed)
        return acknowledged > 20

    with open_host(python(SQLITE.format(pragma))) as host:
        assert keeps_commits(host.create_machine()) == is_safe


def test_a_pass_names_the_files_that_the_model_has_spared():
    code = """
import json
source = os.open("source", os.O_RDWR | os.O_CREAT); os.write(source, b"data")
os.sendfile(os.open("copy", os.O_RDWR | os.O_CREAT | os.O_DSYNC), source, 0, 4)
for message in map(json.loads, sys.stdin):
    body = message["body"]
    body |= {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}))
"""
    result = simulate("echo", python(code), nodes=1, faults=["power"], runs=1, seconds=1, workers=1)
    assert result.verdict is Verdict.UNDECIDED
    assert list(result.to_json()["caveats"]["spared_files"]) == ["copy"]
    assert tuple(map(str, result.account.doubts)) == (
        "a real disk might have lost more of copy: a copy through a synchronous descriptor is not followed",
    )
