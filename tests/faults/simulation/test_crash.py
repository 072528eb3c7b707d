"""`dscheck crash`, on small shell scripts and on real programs."""

import json
import os
import shutil
import sqlite3
import sys
from contextlib import closing
from pathlib import Path

import pytest

from dscheck import DscheckError, Verdict, crash
from dscheck.simulation.crash.commands import CommandResolver
from dscheck.simulation.crash.folders import Folder
from dscheck.simulation.crash.machine import FolderHost
from dscheck.simulation.crash.power_losses import Unsynced
from dscheck.simulation.crash.runs import Effect, Operation, Point, Run
from dscheck.simulation.crash.selection import choose_points
from support.command import dscheck

slow = pytest.mark.slow
OLD_OR_NEW = "grep -qx -e old -e new a"
NEW_AFTER_SUCCESS = f'if test "$DSCHECK_STATUS" = 0; then grep -qx new a; else {OLD_OR_NEW}; fi'
SAFE = "echo new > b; sync b; mv b a; sync ."


@pytest.fixture
def folder(tmp_path, monkeypatch, needs_supervisor):
    monkeypatch.chdir(tmp_path)
    Path("data").mkdir()
    Path("data/a").write_text("old\n")
    return tmp_path / "data"


def run(script, check=OLD_OR_NEW, *faults, **options):
    return crash(["sh", "-ec", script], folder="data", check=check, faults=faults, workers=2, **options)


def run_python(code, check, *faults):
    return crash([sys.executable, "-ISc", code], folder="data", check=check, faults=faults, workers=2)


def get_failure(result):
    assert result.verdict is Verdict.VIOLATED, str(result)
    [fault] = result.to_json()["faults"]
    return fault["failure"]


@slow
def test_a_safe_replacement_holds_and_counts_its_points(folder):
    result = run(SAFE, NEW_AFTER_SUCCESS, strict=True).check()
    assert result.account.exercised[0].parts == {"kill": 7, "power": 8, "disk-full": 2, "sync-error": 1}
    assert [(path.name, path.read_text()) for path in folder.iterdir()] == [("a", "old\n")]


@slow
def test_a_change_of_the_mode_is_a_point(folder):
    script, check = "echo new > b; chmod 600 b; mv b a; chmod 640 a", 'test "$(stat -c %a a)" != 600'
    assert "set the mode before the file gets its name" in str(run(script, check, "kill"))
    assert "has the mode -rw-------" in str(run("chmod 600 a; chmod 640 a", check, "kill"))


@slow
@pytest.mark.parametrize(("between", "verdict"), [("pass", Verdict.VIOLATED), ("os.fsync(f)", Verdict.HOLDS)])
def test_a_commit_mark_can_overtake_the_data_before_it(folder, between, verdict):
    Path("data/a").write_text("." * 8192)
    code = f"import os; f = os.open('a', 2); os.pwrite(f, b'D', 0); {between}; os.pwrite(f, b'C', 4096)"
    result = run_python(code, "test -s a && { grep -q D a || ! grep -q C a; }", "power")
    assert result.verdict is verdict
    assert ("in any order" in str(result)) == (verdict is Verdict.VIOLATED)


@slow
def test_a_commit_mark_may_precede_its_data_in_the_file(folder):
    Path("data/a").write_text("." * 8192)
    code = "import os; f = os.open('a', 2); os.pwrite(f, b'D', 4096); os.pwrite(f, b'C', 0)"
    result = run_python(code, "test -s a && { grep -q D a || ! grep -q C a; }", "power")
    assert "in any order" in get_failure(result)["cause"]


CAUSES = {
    "in place": ("echo new > a", OLD_OR_NEW, "kill", "`a` is changed in place"),
    "two steps": (
        "echo new > b; rm a; mv b a",
        OLD_OR_NEW,
        "kill",
        "the deletion (operation 3) and the rename",
    ),
    "file": ("echo new > b; mv b a", OLD_OR_NEW, "power", "fsync `b` before the rename (operation 3)"),
    "folder": (
        "echo new > b; sync b; mv b a",
        NEW_AFTER_SUCCESS,
        "power",
        "fsync the folder `.` after the rename",
    ),
    "a later deletion": (
        ": > lock; echo new > b; sync b; mv b a; rm lock",
        NEW_AFTER_SUCCESS,
        "power",
        "fsync the folder `.` after the rename",
    ),
    "another folder": (
        "mkdir d; sync; echo new > b; sync b; mv b a; sync d",
        NEW_AFTER_SUCCESS,
        "power",
        "fsync the folder `.` after the rename",
    ),
    "another file system": (
        "echo new > b; sync b; mv b a; echo x > /tmp/x; sync /tmp/x; sync -f /tmp; rm /tmp/x",
        NEW_AFTER_SUCCESS,
        "power",
        "fsync the folder `.` after the rename",
    ),
    "deletion": ("rm a", 'test "$DSCHECK_STATUS" != 0 -o ! -e a', "power", "`.` after the deletion of `a`"),
    "mode": (
        "chmod 600 a",
        'test "$DSCHECK_STATUS" != 0 -o "$(stat -c %a a)" = 600',
        "power",
        "fsync `a` after the change of the mode",
    ),
    "length": (
        ": > a",
        'test "$DSCHECK_STATUS" != 0 -o ! -s a',
        "power",
        "`a` after the change of the length",
    ),
    "an overwrite before its name": (
        "echo new > b; sync b; mv b c; echo ref 1<> a",
        "grep -q old a || test -e c",
        "power",
        "after the rename of `b` to `c`, before the write",
    ),
    "ignored sync": (
        "echo new > b; sync b || true; mv b a",
        OLD_OR_NEW,
        "sync-error",
        "stop at a failed sync",
    ),
    "second sync": (
        "echo new > b; sync b || sync b; mv b a",
        OLD_OR_NEW,
        "sync-error",
        "despite operation 3",
    ),
    "hole": ("truncate -s 4 b; echo new 1<> b || true; mv b a", OLD_OR_NEW, "disk-full", "exits with 0"),
    "acknowledged": (
        "echo new >> a; echo saved; sync a",
        'test -z "$DSCHECK_OUTPUT" || grep -q new a',
        "power",
        "fsync `a` before the command reports success",
    ),
    "zeros": ("echo new >> a; sync a", "! grep -qPa '\\x00' a", "power", "a write to `a` is not atomic"),
    "ignored error": (
        "echo new > b || true; mv b a",
        OLD_OR_NEW,
        "disk-full",
        "exits with 0 despite operation 2",
    ),
    "deleted too early": (
        "rm a; echo new > a || true",
        OLD_OR_NEW,
        "disk-full",
        "`a` is already deleted when",
    ),
    "pipeline": ("echo new | cat > b || true; mv b a", OLD_OR_NEW, "disk-full", "exits with 0"),
    "copy": ("cp a b || true; mv b a", OLD_OR_NEW, "disk-full", "exits with 0"),
}


@slow
@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize("case", CAUSES)
def test_the_cause_is_named(folder, case):
    script, check, fault, cause = CAUSES[case]
    assert cause in get_failure(run(script, check, fault))["cause"]


@pytest.mark.exhaustive
def test_the_cause_is_found_among_many_unsynced_changes(folder):
    script = "mkdir d; sync; : > c; echo new > b; sync b; mv b a; mkdir $(seq -f d/%g 120); echo saved"
    failure = get_failure(run(script, 'test -z "$DSCHECK_OUTPUT" || grep -q new a', "power"))
    assert "fsync the folder `.` after the rename" in failure["cause"]


@slow
@pytest.mark.parametrize("size", [1 << 20, 64 << 20], ids=["copy", "overlay"])
@pytest.mark.parametrize(("offset", "verdict"), [(500_000, Verdict.VIOLATED), (0, Verdict.HOLDS)])
def test_a_hole_from_before_the_command_needs_space(folder, size, offset, verdict):
    os.truncate(folder / "a", size)
    code = (
        "import contextlib, os; f = os.open('a', os.O_WRONLY); os.mkdir('b')\n"
        f"with contextlib.suppress(OSError): os.pwrite(f, b'\\nnew\\n', {offset})\n"
        "print('saved')"
    )
    check = 'test -s a && { test -z "$DSCHECK_OUTPUT" || head -c 600000 a | grep -qax new; }'
    assert run_python(code, check, "disk-full").verdict is verdict


@slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize(("sync", "verdict"), [("pass", Verdict.VIOLATED), ("os.fsync(f)", Verdict.HOLDS)])
def test_truncated_data_can_come_back_when_the_file_grows(folder, sync, verdict):
    code = (
        f"import os; f = os.open('a', os.O_RDWR | os.O_SYNC); os.ftruncate(f, 1); {sync}\n"
        "os.pwrite(f, b'x', 5000)"
    )
    assert run_python(code, "test -s a && ! { grep -qa old a && grep -qa x a; }", "power").verdict is verdict


@slow
def test_reserved_blocks_need_no_space(folder):
    run("fallocate -l 4 b; echo new 1<> b || true; mv b a", OLD_OR_NEW, "disk-full").check()


@slow
@pytest.mark.parametrize(("sync", "verdict"), [("os.fsync(f)", Verdict.HOLDS), ("", Verdict.VIOLATED)])
def test_a_direct_write_needs_a_sync(folder, sync, verdict):
    code = (
        "import mmap, os; m = mmap.mmap(-1, 4096); m.write(b'new\\n' * 1024)\n"
        f"f = os.open('b', os.O_WRONLY | os.O_CREAT | os.O_DIRECT); os.write(f, m); {sync}\n"
        "os.rename('b', 'a')"
    )
    assert run_python(code, OLD_OR_NEW, "power").verdict is verdict


@slow
@pytest.mark.parametrize(("count", "is_sampled"), [(1, False), (3, True)])
def test_a_pass_says_whether_outcomes_were_sampled(folder, count, is_sampled):
    result = run(f"for n in $(seq {count}); do echo $n > b$n; done", OLD_OR_NEW, "power").check()
    assert ("only a sample was tried" in str(result)) == is_sampled
    assert result.sentence().endswith("in a sample of the outcomes") == is_sampled


@slow
def test_the_check_sees_only_standard_output(folder):
    check = 'case "$DSCHECK_OUTPUT" in ""|saved?) cat "$DSCHECK_OUTPUT_FILE" a;; *) false;; esac'
    run("echo note >&2; echo new >> a; echo saved", check, "kill", "disk-full").check()


@slow
def test_a_full_disk_can_cut_a_write_short(folder):
    code = "import os; os.write(os.open('a', os.O_WRONLY | os.O_APPEND), bytes(9996))"
    failure = get_failure(run_python(code, "stat -c %s a | grep -qx -e 4 -e 10000", "disk-full"))
    assert failure["operations"] == ["write of a wrote only 4092 of 9996 bytes", "exit 0"]


@slow
def test_overwrites_in_quick_succession_are_all_seen(folder):
    code = (
        "import os; f = os.open('a', os.O_WRONLY)\nfor data in b'new', b'bad', b'new': os.pwrite(f, data, 0)"
    )
    assert get_failure(run_python(code, OLD_OR_NEW, "kill"))["operation"] == 2


@slow
def test_the_names_of_one_file_lose_its_data_together(folder):
    run("echo new > b; ln b c", "test -e a && { test ! -e c || cmp b c; }", "power").check()


@slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize(
    "script",
    [
        "echo new > b; mv b a",
        "echo new > a; mkdir d; mv a d; mv d e",
        "truncate -s 1 a; ln a b",
        "ln a b; chmod 600 b; echo new 1<> b; rm a; mv b c; rm c",
        "mkdir d e; ln -s a l; sync; ln -sf d l; mv a d; mv -T d e; rm -r e",
    ],
)
def test_each_drawn_power_loss_is_among_the_listed_ones(folder, script):
    original = Folder.read(folder)
    program = CommandResolver(folder, ()).resolve_script(script)
    with closing(FolderHost(original, 10)) as host:
        for seed in range(12):
            with host.start(program, host.initial) as machine:
                state = Run(host, machine).finish()
                unsynced = Unsynced.parse(machine.describe_unsynced(), state.entries, [], is_final=True)
                machine.lose_power(seed)
                drawn = machine.read_folder(state.entries)
            assert drawn in [loss.entries for loss in unsynced.list_outcomes()]


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("setting", "is_consistent", "is_durable"),
    [("EXTRA", True, True), ("FULL", True, False), ("OFF", False, False)],
)
def test_sqlite_needs_its_syncs(folder, setting, is_consistent, is_durable):
    if not shutil.which("sqlite3"):
        pytest.skip("sqlite3 is not installed")
    with closing(sqlite3.connect(folder / "db")) as database:
        database.execute("create table t(x)")
    command = ["sqlite3", "db", f"pragma synchronous={setting}; insert into t values (randomblob(9000))"]
    consistency = "test -s db && sqlite3 db 'pragma integrity_check; select 1 from t limit 0' | grep -qx ok"
    durability = (
        """rows=$(sqlite3 db 'select count(*) from t') && test "$DSCHECK_STATUS" != 0 -o "$rows" = 1"""
    )
    for check, holds in (consistency, is_consistent), (durability, is_durable):
        verdict = crash(command, folder=folder, check=check).verdict
        assert verdict is (Verdict.HOLDS if holds else Verdict.VIOLATED)


@slow
def test_the_command_keeps_the_damaged_folder_and_never_touches_the_real_one(folder):
    Path("check.sh").write_text(f"grep -qx -e old -e new {folder}/a && rm {folder}/a")
    done = dscheck(
        *("crash", "--folder", "data", "--check", "sh check.sh", "--fault", "kill", "--json", "-"),
        *("--", "sh", "-c", "echo new > data/a"),
    )
    assert done.exit_code == 1, done.output
    assert "-- the command is killed --" in done.stderr
    kept = Path(json.loads(done.stdout)["faults"][0]["failure"]["kept_in"])
    assert (kept, (kept / "a").read_text(), (folder / "a").read_text()) == (Path("crash-1/kill"), "", "old\n")


ERRORS = {
    "the command exits with 3 without any fault": ("exit 3", OLD_OR_NEW),
    "the command hangs": ("sleep 1000", OLD_OR_NEW),
    "files outside the folder are read-only": ("echo new > ../b", OLD_OR_NEW),
    "after the command has run without any fault": ("echo bad > a", OLD_OR_NEW),
    "on the folder before the command": (SAFE, "grep -qx new a"),
}


@slow
@pytest.mark.parametrize("message", ERRORS)
def test_a_failure_without_a_fault_is_an_error(folder, message):
    with pytest.raises(DscheckError, match=message):
        run(*ERRORS[message])


DOUBTS = {
    "no call of the command changes the folder": ("cat a", OLD_OR_NEW),
    "files outside the folder are read-only": ("echo new > ../b || true; : > c", OLD_OR_NEW),
    "background processes": (": > c; sleep 5 &", OLD_OR_NEW),
    "the check does not end": (": > lock; rm lock", "while test -e lock; do sleep 100; done"),
}


@slow
@pytest.mark.parametrize("doubt", DOUBTS)
def test_what_was_not_followed_is_undecided(folder, doubt):
    result = run(*DOUBTS[doubt], "kill")
    assert result.verdict is Verdict.UNDECIDED
    assert doubt in str(result)


MAPPED = "import ctypes, mmap, os; f = os.open('a', os.O_RDWR); m = mmap.mmap(f, 0)\n"
FILL = """
code = mmap.mmap(-1, 4096, mmap.MAP_PRIVATE, mmap.PROT_READ | mmap.PROT_WRITE | mmap.PROT_EXEC)
code.write(bytes.fromhex("4889f1 b06e f3aa c3"))  # mov rcx, rsi; mov al, 110; rep stosb; ret
address = lambda mapping: ctypes.addressof(ctypes.c_char.from_buffer(mapping))
fill = ctypes.CFUNCTYPE(None, ctypes.c_void_p, ctypes.c_size_t)(address(code))
"""
"""Defines a function that has one long store. memset has that only on some CPUs."""


@slow
def test_there_is_a_point_between_two_stores_to_a_mapping(folder):
    failure = get_failure(run_python(MAPPED + "m[0] = 110; m[1:3] = b'ew'", OLD_OR_NEW, "kill"))
    assert (failure["operation"], failure["operations"][0]) == (1, "store a")
    assert "`a` is changed in place" in failure["cause"]


@slow
@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize(
    ("code", "verdict"),
    [
        ("m[0] = 110; m.flush()", Verdict.HOLDS),
        ("m[0] = 110", Verdict.VIOLATED),
        ("if not os.fork(): m[0] = 110; os._exit(0)\nos.wait(); os.fsync(f)", Verdict.HOLDS),
        pytest.param(
            FILL + "m.resize(1 << 20); fill(address(m), 1 << 16); m.flush()", Verdict.HOLDS, id="rep"
        ),
        ("m[0] = 110\ntry: m.flush()\nexcept OSError: m.flush()", Verdict.VIOLATED),
        ("m[0] = 110\ntry: m.flush()\nexcept OSError: m[0] = 110; m.flush()", Verdict.HOLDS),
    ],
)
def test_a_store_is_like_a_write(folder, code, verdict):
    check = 'head -c 1 a | grep -q n || { test "$DSCHECK_STATUS" != 0 && head -c 1 a | grep -q o; }'
    assert run_python(MAPPED + code, check).verdict is verdict


@slow
@pytest.mark.parametrize(
    "code",
    [
        "os.preadv(f, [m], 0); m[0] = 111",
        pytest.param("for _ in range(2001): m[0] = 111", marks=pytest.mark.exhaustive),
    ],
    ids=["a read", "too many"],
)
def test_stores_that_were_missed_leave_a_pass_undecided(folder, code):
    result = run_python(MAPPED + code, OLD_OR_NEW, "kill")
    assert result.verdict is Verdict.UNDECIDED
    assert "some points between the stores to a" in str(result)


@slow
def test_a_limit_on_points_cannot_be_accepted(folder):
    result = run(SAFE, OLD_OR_NEW, "kill", points=2, allow_vacuous=True)
    assert result.verdict is Verdict.UNDECIDED
    assert "5 of the 7 points of kill" in str(result)


@slow
def test_a_check_that_cannot_fail_is_a_doubt(folder):
    result = run("echo new > a", "true", "kill")
    assert (result.verdict, "passes even in an empty folder" in result.sentence()) == (
        Verdict.UNDECIDED,
        True,
    )
    assert run("echo new > a", "true", "kill", accept="weak-check")


@pytest.mark.slow
def test_a_check_may_allow_that_a_new_file_is_absent(folder):
    script = "echo new > b.tmp; mv b.tmp b"
    assert run(script, "test ! -e b || grep -q new b", "kill")
    assert [doubt.name for doubt in run(script, "test ! -e missing", "kill").account.doubts] == ["weak-check"]


def test_the_ends_of_a_long_loop_and_the_rare_operations_are_chosen():
    calls = ["openat", *["write"] * 1000, "fsync", "rename", "exit"]
    operations = [Operation(Effect.CHANGE, call, ("a",)) for call in calls]
    points = [Point(index) for index in range(len(calls))]
    chosen = choose_points(operations, points, range(len(points)), 9)
    assert chosen == [0, 1, 2, 500, 999, 1000, 1001, 1002, 1003]


def test_relative_paths_mean_the_folder_first(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name in ("check.py", "both.txt", "commit", "out.txt"):
        Path(name).touch()
    Path("data").mkdir()
    resolver = CommandResolver(Path("data").resolve(), ["both.txt"])
    resolver.resolve_script("python check.py commit both.txt --log=data/new 'out.txt' > out.txt")
    assert resolver.replaced == {name: os.path.abspath(name) for name in ("check.py", "data/new")}
