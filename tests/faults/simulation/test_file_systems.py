"""`dscheck crash` against ext4 and XFS: each state that they leave is one that dscheck tries or covers.

Generated programs print after each step, and a *point* is what they have printed. A real state is *tried* if
dscheck gives exactly that folder to the check, at that point. The states are too many to try them all, so a
real state is *covered* if, among the states that dscheck tries at that point,

* one has exactly its names, with the same kinds and the same targets of symbolic links;
* for each sector of each of its files, one has the same bytes at that path and offset; and
* for each of its files, one has a file at that path that is no longer.

So a check that fails on the real state for its names, for one wrong sector, or for a short file, also fails
in dscheck. A check that fails only on a combination, such as a new index with old data, may pass.
"""

import errno
import json
import os
import shlex
import subprocess
from contextlib import chdir, suppress
from unittest.mock import patch

import pytest

from dscheck import Verdict, crash
from dscheck.simulation.crash.checks import Checker
from faults.simulation.file_systems import calls, snapshots
from faults.simulation.file_systems.comparison import Match, compare, find_match, list_patterns
from faults.simulation.file_systems.guard import ForeignFileSystemError, require_own_image
from faults.simulation.file_systems.images import FILE_SYSTEMS, UnavailableError, mount_image
from faults.simulation.file_systems.observation import (
    PYTHON,
    list_tried_states,
    prepare_folder,
    prepare_real_folder,
    run_crash,
)
from faults.simulation.file_systems.programs import generate, generate_careful, step

pytestmark = [pytest.mark.exhaustive, pytest.mark.usefixtures("needs_supervisor")]


@pytest.fixture(scope="module", params=FILE_SYSTEMS)
def file_system(request):
    try:
        with mount_image(request.param):
            return request.param
    except UnavailableError as error:
        pytest.skip(str(error))


def check_guard(path, image_status):
    descriptor = os.open(path, os.O_RDONLY)
    try:
        require_own_image(descriptor, image_status)
    finally:
        os.close(descriptor)


@pytest.mark.parametrize("path", ["/", __file__, "/proc"], ids=["root", "repository", "proc"])
def test_the_guard_refuses_the_file_systems_of_the_host(path):
    with pytest.raises(ForeignFileSystemError):
        check_guard(path, os.stat(__file__))


def test_the_guard_accepts_only_the_mounted_image(file_system):
    with mount_image(file_system) as image:
        check_guard(image.root, image.status)
        with pytest.raises(ForeignFileSystemError, match="has another image"):
            check_guard(image.root, os.stat(__file__))
        image.unmount()
        with pytest.raises(ForeignFileSystemError, match="is not a loop device"):
            check_guard(image.root, image.status)


@pytest.mark.parametrize(
    ("snapshot", "match"),
    [
        ({"a": "file xx", "b": "file o"}, Match.TRIED),
        ({"a": "file xx", "b": "file yy"}, Match.FILES),
        ({"a": "file ox", "b": "file o"}, Match.SECTORS),
        ({"a": "file xx"}, Match.OTHER_NAMES),
        ({"a": "file xx", "b": "link a"}, Match.OTHER_NAMES),
        ({"a": "file x0", "b": "file o"}, Match.OTHER_SECTOR),
        ({"a": "file x", "b": "file o"}, Match.OTHER_SECTOR),
        ({"a": "file xxx", "b": "file o"}, Match.OTHER_SECTOR),
    ],
)
def test_what_is_covered(snapshot, match):
    assert find_match(snapshot, [{"a": "file xx", "b": "file o"}, {"a": "file oo", "b": "file yy"}]) is match


@pytest.mark.parametrize(("family", "count"), [(generate, 60), (generate_careful, 15)])
def test_each_real_state_is_covered_and_no_state_is_forbidden(file_system, family, count):
    comparison = compare(map(family, range(count)), [file_system])
    differences = comparison.forbidden + comparison.uncovered
    assert not differences, "\n".join(map(str, differences))
    assert comparison.matches[Match.TRIED] > 0.8 * comparison.matches.total()


RARE_STATES = {
    "the version of a file before many stores": (
        step("create", "c", "x" * 8),
        step("write_back", "c", 0, 0),
        step("commit_journal"),
        step("store", "c", 0, "y" * 8),
    ),
    "truncated data that comes back": (step("truncate", "b", 2), step("write_sync", "b", 27, "x")),
    "an overwrite of unsynced data, without its new length": (
        step("create", "c", "x"),
        step("write_back", "c", 0, 0),
        step("commit_journal"),
        step("rename", "c", "f"),
        step("write", "f", 0, "y" * 9),
        step("write_back", "f", 0, 0),
    ),
}


@pytest.mark.parametrize("case", RARE_STATES)
def test_a_rare_state_is_covered(file_system, case):
    assert not compare([RARE_STATES[case]], [file_system]).uncovered


def write_check(program, folder):
    """Return a check that fails unless all that the program has synced is durable."""
    patterns = folder / "patterns.json"
    patterns.write_text(json.dumps(list_patterns(program)))
    return shlex.join([*PYTHON, snapshots.__file__, str(patterns)])


@pytest.mark.parametrize("seed", range(8))
def test_a_program_that_follows_the_manual_pages_passes(seed, tmp_path):
    program = generate_careful(seed)
    run_crash(program, write_check(program, tmp_path)).check()


def test_that_check_notices_a_missing_sync(tmp_path):
    check = write_check([step("unlink", "b"), step("fsync", ".")], tmp_path)
    result = run_crash([step("unlink", "b"), step("fsync", "a")], check)
    assert result.verdict is Verdict.VIOLATED


def test_the_listed_states_are_those_that_a_check_sees(tmp_path):
    program = step("create", "d/b", "x" * 9), step("rename", "d/b", "l"), step("symlink", "b", "c")
    seen, run_check = [], Checker.check

    def record(checker, state):
        answer = run_check(checker, state)
        seen.append((len(state.output), json.loads(answer.output)))
        return answer

    with patch.object(Checker, "check", record):
        run_crash(program, write_check(program, tmp_path)).check()
    listed = [(count, one) for count, states in list_tried_states(program).items() for one in states]
    assert all(state in seen for state in listed)
    assert all((count, snapshot) in listed for count, snapshot in seen)


SQLITE = """
import os, sqlite3, sys
database = sqlite3.connect("db", isolation_level=None)
if sys.argv[1] == "create":
    database.execute("CREATE TABLE numbers (number, padding)")
elif sys.argv[1] in ("FULL", "EXTRA"):
    database.execute(f"PRAGMA synchronous = {sys.argv[1]}")
    for number in range(2):
        database.execute("INSERT INTO numbers VALUES (?, zeroblob(5000))", [number])
        os.write(1, b".")
else:
    assert database.execute("PRAGMA integrity_check").fetchall() == [("ok",)]
    numbers = [number for number, in database.execute("SELECT number FROM numbers")]
    assert numbers == list(range(len(numbers)))
    lost = len(os.environ["DSCHECK_OUTPUT"]) - len(numbers)
    assert lost <= int(sys.argv[1]), f"lost commits: {lost}"
"""
"""Its argument is "create", a setting with which it commits twice, or how many commits may be lost."""
SQLITE_CASES = [("FULL", 1, True), ("FULL", 0, False), ("EXTRA", 0, True)]


def sqlite(argument):
    return [*PYTHON, "-c", SQLITE, str(argument)]


@pytest.mark.parametrize(("setting", "may_lose", "passes"), SQLITE_CASES)
def test_sqlite_on_a_real_file_system(file_system, setting, may_lose, passes):
    with mount_image(file_system) as image, prepare_real_folder(image) as folder:
        subprocess.run(sqlite("create"), cwd=folder, check=True)
        with chdir(folder):
            calls.syncfs()
        environment = os.environ | {"DSCHECK_OUTPUT": subprocess.check_output(sqlite(setting), cwd=folder)}
        image.lose_power()
        check = subprocess.run(sqlite(may_lose), cwd=folder, env=environment, capture_output=True, text=True)
    assert (check.returncode == 0) == passes, check.stderr
    assert passes or "lost commits: 1" in check.stderr


@pytest.mark.parametrize(("setting", "may_lose", "passes"), SQLITE_CASES)
def test_sqlite_in_dscheck(tmp_path, setting, may_lose, passes):
    subprocess.run(sqlite("create"), cwd=tmp_path, check=True)
    result = crash(sqlite(setting), folder=tmp_path, check=shlex.join(sqlite(may_lose)), faults=["power"])
    assert result.verdict is (Verdict.HOLDS if passes else Verdict.VIOLATED), str(result)
    assert passes or "lost commits: 1" in str(result)


FULL_DISKS = {
    "a hole at the end": ([step("truncate", "b", 24)], step("write", "b", 16, "x"), True),
    "a file that is one hole": (
        [step("create", "c", ""), step("truncate", "c", 1)],
        step("write", "c", 0, "x"),
        True,
    ),
    "a hole between data": ([step("write", "b", 16, "x")], step("write", "b", 8, "y"), True),
    "data after a hole": ([step("write", "b", 16, "x")], step("write", "b", 16, "y"), False),
    "data before a hole": ([step("truncate", "b", 24)], step("write", "b", 0, "x"), False),
    "a hole that was allocated": (
        [step("truncate", "b", 24), step("allocate", "b", 24)],
        step("write", "b", 16, "x"),
        False,
    ),
    "an allocation of a hole": ([step("truncate", "b", 24)], step("allocate", "b", 24), True),
}
"""The steps before the disk is full, the step after that, and whether it fails."""


def fill_file_system(path):
    """Allocating is faster than writing, and takes no memory."""
    with path.open("wb", buffering=0) as file:
        for size in 1 << 24, 1 << 18, 1 << 12:
            with suppress(OSError):
                while True:
                    os.posix_fallocate(file.fileno(), os.fstat(file.fileno()).st_size, size)


@pytest.mark.parametrize("case", FULL_DISKS)
def test_a_real_full_disk(file_system, case):
    before, last, fails = FULL_DISKS[case]
    with mount_image(file_system) as image, prepare_real_folder(image) as folder, chdir(folder):
        for one in *before, step("syncfs"):
            one.run()
        fill_file_system(image.root / "filler")
        if fails:
            with pytest.raises(OSError, match=os.strerror(errno.ENOSPC)):
                last.run()
        else:
            last.run()


@pytest.mark.parametrize("case", FULL_DISKS)
def test_a_full_disk_in_dscheck(tmp_path, case):
    before, last, fails = FULL_DISKS[case]
    command = [*PYTHON, calls.__file__, *map(str, [*before, last])]
    check = f"test ${{#DSCHECK_OUTPUT}} != {len(before)}"  # it fails if only the last step has failed
    folder = prepare_folder(tmp_path / "data")
    result = crash(command, folder=folder, check=check, faults=["disk-full"], accept=["weak-check"])
    assert result.verdict is (Verdict.VIOLATED if fails else Verdict.HOLDS), str(result)
    assert not fails or "ENOSPC" in str(result)
