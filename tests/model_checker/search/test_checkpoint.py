"""A search that is stopped or killed, and then resumed, gives the same result as an uninterrupted one."""

from __future__ import annotations

import json
import resource
import signal
import sys
from functools import cache
from pathlib import Path
from random import Random
from subprocess import Popen
from tempfile import TemporaryDirectory
from time import sleep
from types import SimpleNamespace
from typing import Any
from unittest.mock import patch

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from dscheck import Model, Node, Result, Verdict, action, always, explore, refines, require, var
from dscheck.checker.search.checkpoint import CheckpointError, OutdatedCheckpointError
from dscheck.common.checkpoints import acquire_lock
from model_checker.differential.agreement import DIRECT_MODES, without_measurements
from model_checker.differential.machine import Program, build
from model_checker.differential.strategies import programs
from support.command import dscheck, popen
from support.sampling import scale_count

SEARCHES: list[tuple[str, dict[str, Any]]] = [
    ("two_phase_commit", {"nodes": 4}),
    ("two_phase_commit", {"nodes": 4, "symmetry": "on"}),
    ("raft", {"depth": 8}),
    ("raft", {"depth": 8, "symmetry": "on"}),
    ("paxos", {}),  # it refines voting
    ("peterson", {}),  # it has a liveness property
    ("abd_register", {"depth": 9}),  # it has a monitor
    ("percolator", {"depth": 9}),
    ("raft", {"depth": 4, "direct": "on"}),
    ("peterson", {"direct": "on"}),
]


def search_with_checkpoint(folder: Path, model: Model | str, **options: Any) -> dict[str, Any]:
    """Search with a checkpoint after every window, and return the result without timings."""
    return without_measurements(explore(model, checkpoint=folder, checkpoint_interval=0, **options))


def truncate_journal(folder: Path, fraction: float) -> None:
    """Keep only the first part of the journal, as after a power cut."""
    journal = folder / "journal"
    written = journal.read_bytes()
    journal.write_bytes(written[: int(len(written) * fraction)])


@pytest.mark.slow
@pytest.mark.sampled(ci=10)
@pytest.mark.parametrize(("model", "options"), SEARCHES)
def test_resumes_from_a_journal_truncated_anywhere(
    model: str, options: dict[str, Any], tmp_path: Path
) -> None:
    expected = without_measurements(explore(model, **options))
    assert search_with_checkpoint(tmp_path, model, **options) == expected
    for fraction in (1, 0.99, 0.7, 0.4, 0.1, 0):
        truncate_journal(tmp_path, fraction)
        assert search_with_checkpoint(tmp_path, model, **options) == expected, fraction


def choose_depth(program: Program) -> int:
    """Return the greatest depth up to 4 within which the model is small, since some are very large."""
    for depth in (4, 3, 2):
        if explore(build(program), depth=depth, states=500, deadlock=program.deadlock).stop != "states":
            return depth
    return 1


@pytest.mark.slow
@settings(
    suppress_health_check=[HealthCheck.too_slow, HealthCheck.data_too_large], max_examples=scale_count(100)
)
@given(programs(), st.floats(0, 1), st.sampled_from(DIRECT_MODES))
def test_random_models_resume_with_the_same_result(program: Program, fraction: float, direct: str) -> None:
    options = {"depth": choose_depth(program), "deadlock": program.deadlock, "direct": direct}
    expected = without_measurements(explore(build(program), **options))
    with TemporaryDirectory() as folder:
        assert search_with_checkpoint(Path(folder), build(program), **options) == expected
        truncate_journal(Path(folder), fraction)
        assert search_with_checkpoint(Path(folder), build(program), **options) == expected


@pytest.mark.exhaustive
def test_states_past_a_state_limit_are_found_on_resume(tmp_path: Path) -> None:
    expected = without_measurements(explore("two_phase_commit", nodes=4, symmetry="off"))
    for states in range(100, 1_500, 100):
        result = explore("two_phase_commit", nodes=4, symmetry="off", states=states, checkpoint=tmp_path)
        assert (result.stop, result.states) == ("states", states)
    assert search_with_checkpoint(tmp_path, "two_phase_commit", nodes=4, symmetry="off") == expected


def wait_for_a_change(file: Path, process: Popen[str]) -> None:
    """Wait until the process starts writing the file, or ends, as it may if its search was complete."""
    initial = file.stat() if file.exists() else None
    while process.poll() is None and (not file.exists() or file.stat() == initial):
        sleep(0.01)


@cache
def run_uninterrupted(*command: str) -> Any:
    return json.loads(dscheck(*command, "--json", "-").stdout)


@pytest.mark.exhaustive
@pytest.mark.parametrize("seed", range(scale_count(20)))
def test_resumes_after_being_killed_at_random_times(seed: int, tmp_path: Path) -> None:
    """Kill five processes in turn, and let the sixth finish."""
    search = ["explore", "raft", "--depth", "11", "--symmetry", "off", "--workers", "1"]
    expected, random = run_uninterrupted(*search), Random(seed)
    folder = tmp_path / "kept"
    for _ in range(5):
        process = popen(*search, "--checkpoint", folder, "--checkpoint-interval", "0.02")
        wait_for_a_change(folder / "journal", process)
        sleep(random.uniform(0, expected["cost"]["seconds"] / 4))
        process.kill()
        process.communicate()
    resumed = json.loads(dscheck("resume", folder, "--json", "-").stdout)
    assert resumed["covered"] == expected["covered"]
    assert resumed["cost"]["python_calls"] == expected["cost"]["python_calls"]


def create_counter(step: int = 1, last: int = 50, extra_property: bool = False) -> Model:
    """Return a counter model. The arguments simulate edits of its source between two searches."""

    class Counting(Model):
        total: int = var(0)

        @action
        def count(self) -> None:
            require(self.total < last)
            self.total += step

        @always
        def is_small(self) -> bool:
            return self.total < 100

        if extra_property:

            @always
            def is_no_negative_number(self) -> bool:
                return self.total >= 0

    return Counting()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("changed", "reason"),
    [({"last": 10}, r"count\(\) behaves differently"), ({"extra_property": True}, "its variables, actions")],
)
def test_a_changed_model_is_refused(changed: dict[str, Any], reason: str, tmp_path: Path) -> None:
    explore(create_counter(), states=20, checkpoint=tmp_path)
    with pytest.raises(CheckpointError, match=rf"Counting has changed since this search began: {reason}"):
        explore(create_counter(**changed), checkpoint=tmp_path)
    assert explore(create_counter(), checkpoint=tmp_path).states == 51


class Counter(Node):
    total: int = var(0)


def create_refining_model(counters: int = 3, limit: int = 100) -> Model:
    """Return a model of several counters, whose abstract model allows a total of `limit`."""

    class Limited(Model):
        total: int = var(0)

        @action
        def count(self) -> None:
            require(self.total < limit)
            self.total += 1

    class Counters(Model):
        def setup(self) -> None:
            self.make(Counter, counters, "c")

        @action
        def count(self, c: Counter) -> None:
            require(c.total < 9)
            c.total += 1

        @refines(lambda _: Limited())
        def counts(self, spec: Limited) -> None:
            spec.total = sum(counter.total for counter in self.all(Counter))

    return Counters()


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize("symmetry", ["on", "off"])
@pytest.mark.parametrize("changed", [{"limit": 10}, {"counters": 2}, {"counters": 4}])
def test_a_changed_abstract_model_or_node_count_is_refused(
    changed: dict[str, int], symmetry: str, tmp_path: Path
) -> None:
    """No query about a state reveals these changes."""
    assert explore(create_refining_model(), symmetry=symmetry, checkpoint=tmp_path).verdict is Verdict.HOLDS
    with pytest.raises(CheckpointError, match="Counters has changed since this search began"):
        explore(create_refining_model(**changed), symmetry=symmetry, checkpoint=tmp_path)


@pytest.mark.slow
def test_a_change_outside_the_covered_states_is_accepted(tmp_path: Path) -> None:
    """The result is that of the changed model."""
    explore(create_counter(last=50), states=20, checkpoint=tmp_path)
    assert explore(create_counter(last=30), checkpoint=tmp_path).states == 31


@pytest.mark.slow
def test_a_folder_belongs_to_one_search_and_process(tmp_path: Path) -> None:
    explore(create_counter(), depth=3, checkpoint=tmp_path)
    with pytest.raises(CheckpointError, match="belongs to another search, with depth 3 instead of 4"):
        explore(create_counter(), depth=4, checkpoint=tmp_path)
    busy = popen("explore", "raft", "--checkpoint", tmp_path / "busy")
    wait_for_a_change(tmp_path / "busy" / "journal", busy)
    assert "another process is searching" in dscheck("resume", tmp_path / "busy").output
    busy.send_signal(signal.SIGINT)
    assert f"dscheck resume {tmp_path / 'busy'}" in busy.communicate()[0]


@pytest.mark.slow
def test_a_full_disk_ends_the_checkpoint_and_not_the_search(tmp_path: Path) -> None:
    original = resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.setrlimit(resource.RLIMIT_FSIZE, (100_000, original[1]))
    try:
        result: Result = explore(
            "raft", depth=9, symmetry="off", checkpoint=tmp_path, accept="unreached:follower_commits"
        )
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, original)
    assert result.verdict is Verdict.HOLDS
    assert result.checkpoint_error


@pytest.mark.slow
def test_a_full_disk_is_reported_while_the_search_runs(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    warnings_seen = []

    class Counts(Model):
        total: int = var(0)

        @action
        def count(self) -> None:
            warnings_seen.append(len(caplog.records))
            require(self.total < 200)
            self.total += 1

    original = resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.setrlimit(resource.RLIMIT_FSIZE, (2_000, original[1]))
    try:
        result = explore(Counts(), checkpoint=tmp_path, checkpoint_interval=0, audit="none")
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, original)
    assert result.states == 201
    assert (warnings_seen[0], warnings_seen[100], warnings_seen[-1]) == (0, 1, 1)
    assert f"cannot write the checkpoint in {tmp_path}: File too large" in caplog.text


@pytest.mark.slow
def test_warns_if_time_runs_out_while_loading(tmp_path: Path) -> None:
    class Slow(Model):
        total: int = var(0)

        @action
        def count(self) -> None:
            sleep(0.01)
            require(self.total < 50)
            self.total += 1

    explore(Slow(), checkpoint=tmp_path)
    result = explore(Slow(), checkpoint=tmp_path, time=0.2)
    assert (result.verdict, result.states, result.levels) == (Verdict.UNDECIDED, 0, ())
    assert any("allow more time" in warning for warning in result.notes)
    assert explore(Slow(), checkpoint=tmp_path).states == 51


@pytest.mark.slow
def test_options_that_conflict_with_saved_symmetry_are_refused(tmp_path: Path) -> None:
    with patch("dscheck.checker.search.reduction.symmetry.AUTO_THRESHOLD_STATES", 100):
        assert explore("two_phase_commit", nodes=4, checkpoint=tmp_path).symmetry is not None
    with pytest.raises(
        CheckpointError, match="uses symmetry reduction, but it does not support a state limit"
    ):
        explore("two_phase_commit", nodes=4, checkpoint=tmp_path, states=500)


@pytest.mark.slow
def test_empty_files_are_reported_as_damaged(tmp_path: Path) -> None:
    dscheck("explore", "two_phase_commit", "--checkpoint", tmp_path)
    for name in ("search.json", "command.json"):
        (tmp_path / name).write_text("")
        assert f"{name} is damaged: start a new search" in dscheck("resume", tmp_path).output


def test_unusable_folders_and_options_are_refused(tmp_path: Path) -> None:
    assert "contains no search; start one with" in dscheck("resume", tmp_path).output
    walks = dscheck("explore", "raft", "--walks", 10, "--checkpoint", tmp_path)
    assert "--checkpoint needs an exhaustive explicit search" in walks.output
    (tmp_path / "file").touch()
    nowhere = dscheck("explore", "raft", "--checkpoint", tmp_path / "file" / "kept")
    assert f"cannot write a checkpoint in {tmp_path / 'file' / 'kept'}: " in nowhere.output


@pytest.mark.slow
def test_a_moved_model_gives_a_hint(tmp_path: Path) -> None:
    dscheck("explore", "two_phase_commit", "--checkpoint", tmp_path)
    command = json.loads((tmp_path / "command.json").read_text())
    (tmp_path / "command.json").write_text(json.dumps({**command, "folder": str(tmp_path / "gone")}))
    hint = f"repeat dscheck explore in the project's folder, with --checkpoint {tmp_path}"
    assert hint in " ".join(dscheck("resume", tmp_path).output.split())


@pytest.mark.sampled(4)
@pytest.mark.parametrize("name", ["journal", "search.json", "command.json", "lock"])
def test_unrelated_files_are_left_unchanged(name: str, tmp_path: Path) -> None:
    (tmp_path / name).write_text("[]")
    assert dscheck("explore", "peterson", "--checkpoint", tmp_path).exit_code in (0, 4)
    assert dscheck("resume", tmp_path).exit_code in (0, 2, 4)
    assert (tmp_path / name).read_text() == "[]"


@pytest.mark.slow
def test_a_refused_command_is_not_saved_for_resume(tmp_path: Path) -> None:
    explore("two_phase_commit", states=50, checkpoint=tmp_path)
    assert "belongs to another search" in dscheck("explore", "peterson", "--checkpoint", tmp_path).output
    assert "was started from Python" in dscheck("resume", tmp_path).output


def test_a_lock_file_that_is_removed_meanwhile_is_locked_again(tmp_path: Path, monkeypatch: Any) -> None:
    fcntl = pytest.importorskip("fcntl")
    file, flock, removals = tmp_path / "lock", fcntl.flock, [True]

    def remove_then_lock(lock: Any, operation: int) -> None:
        if removals and removals.pop():
            file.unlink()  # as a refused search does, between another one's `open` and `flock`
        flock(lock, operation)

    monkeypatch.setattr(fcntl, "flock", remove_then_lock)
    with acquire_lock(file), pytest.raises(CheckpointError, match="another process is searching"):
        acquire_lock(file)


def test_a_checkpoint_is_locked_on_windows_too(tmp_path: Path, monkeypatch: Any) -> None:
    fcntl = pytest.importorskip("fcntl")
    msvcrt = SimpleNamespace(
        LK_NBLCK=fcntl.LOCK_EX | fcntl.LOCK_NB, locking=lambda fd, mode, _: fcntl.flock(fd, mode)
    )
    monkeypatch.setitem(sys.modules, "msvcrt", msvcrt)
    monkeypatch.setitem(sys.modules, "fcntl", None)
    monkeypatch.setattr("dscheck.common.checkpoints.sys", SimpleNamespace(platform="win32"))
    with (
        acquire_lock(tmp_path / "lock"),
        pytest.raises(CheckpointError, match="another process is searching"),
    ):
        acquire_lock(tmp_path / "lock")


def test_the_command_for_a_new_search_has_each_option_once(tmp_path: Path, monkeypatch: Any) -> None:
    monkeypatch.chdir(tmp_path)
    Path("up.py").write_text(
        "import os\nfrom dscheck.checker.notation import *\n"
        "class Up(Model):\n n: int = var(0)\n"
        " def setup(self): self.n = int(os.environ['START'])\n @action\n def up(self): self.n += self.n"
    )
    monkeypatch.setenv("START", "1")
    dscheck("explore", "./up.py", "--states", 5, "--checkpoint", "saved")
    monkeypatch.setenv("START", "0")
    output = dscheck("resume", "saved", "--limit=9").output
    assert output.rstrip().endswith(f"dscheck explore ./up.py --limit=9 --checkpoint {tmp_path / 'saved-2'}")


def create_grid(*, is_reordered: bool = False, width: int = 9, limit: int = 100) -> Model:
    """Return a model of two counters. Their order changes the numbering, but not the counts."""

    class Grid(Model):
        if is_reordered:
            y: int = var(10)
            x: int = var(0)
        else:
            x: int = var(0)
            y: int = var(10)

        @action
        def right(self) -> None:
            require(self.x < width)
            self.x += 1

        @action
        def up(self) -> None:
            require(self.y < 19)
            self.y += 1

        @always
        def is_near(self) -> bool:
            return self.x < limit

    return Grid()


def mark_as_earlier_release(folder: Path) -> dict[Path, bytes]:
    """Let the checkpoint name an earlier release, and return the contents of its files."""
    file = folder / "search.json"
    manifest = json.loads(file.read_text())
    manifest["search"]["dscheck"] = "0.9.0"
    file.write_text(json.dumps(manifest))
    return read_files(folder)


def read_files(folder: Path) -> dict[Path, bytes]:
    return {file: file.read_bytes() for file in folder.rglob("*") if file.is_file()}


@pytest.fixture
def old_files(tmp_path: Path) -> dict[Path, bytes]:
    """The files of an earlier release's checkpoint in `tmp_path`, with 60 of the grid's 100 states."""
    search_with_checkpoint(tmp_path, create_grid(), states=60)
    return mark_as_earlier_release(tmp_path)


@pytest.mark.slow
def test_another_numbering_is_refused_within_a_release(tmp_path: Path) -> None:
    search_with_checkpoint(tmp_path, create_grid(), states=60)
    with pytest.raises(OutdatedCheckpointError, match="Grid has changed since this search began"):
        explore(create_grid(is_reordered=True), checkpoint=tmp_path)
    assert not (tmp_path / "restarted").exists()


@pytest.mark.slow
@pytest.mark.usefixtures("old_files")
def test_an_old_checkpoint_that_replays_does_not_start_again(tmp_path: Path) -> None:
    assert explore(create_grid(), checkpoint=tmp_path).states == 100
    assert not (tmp_path / "restarted").exists()


@pytest.mark.slow
def test_a_search_that_started_again_resumes(
    old_files: dict[Path, bytes], tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    for states in (10, 30, 80):
        result = explore(
            create_grid(is_reordered=True), states=states, checkpoint=tmp_path, checkpoint_interval=0
        )
        assert result.states == states
    truncate_journal(tmp_path / "restarted", 0.3)
    expected = without_measurements(explore(create_grid(is_reordered=True)))
    assert search_with_checkpoint(tmp_path, create_grid(is_reordered=True)) == expected
    assert caplog.text.count("starts again") == 1
    assert read_files(tmp_path).items() > old_files.items()


@pytest.mark.slow
@pytest.mark.usefixtures("old_files")
def test_an_edit_after_the_new_start_is_refused(tmp_path: Path) -> None:
    search_with_checkpoint(tmp_path, create_grid(is_reordered=True), states=80)
    files = read_files(tmp_path)
    with pytest.raises(OutdatedCheckpointError, match=r"right\(\) behaves differently"):
        explore(create_grid(is_reordered=True, width=4), checkpoint=tmp_path)
    assert read_files(tmp_path) == files


@pytest.mark.slow
@pytest.mark.usefixtures("old_files")
def test_a_later_release_starts_again_once_more(tmp_path: Path) -> None:
    search_with_checkpoint(tmp_path, create_grid(is_reordered=True), states=80)
    files = mark_as_earlier_release(tmp_path / "restarted")
    assert explore(create_grid(), checkpoint=tmp_path).states == 100
    assert read_files(tmp_path / "restarted").items() > files.items()


@pytest.mark.slow
def test_an_old_checkpoint_keeps_its_files_when_symmetry_reduction_begins(tmp_path: Path) -> None:
    search_with_checkpoint(tmp_path, create_refining_model(), states=50)
    files = mark_as_earlier_release(tmp_path)
    assert "exchanges" not in json.loads(files[tmp_path / "search.json"])
    del files[tmp_path / "journal"]  # the resumed search adds to it
    with patch("dscheck.checker.search.reduction.symmetry.AUTO_THRESHOLD_STATES", 100):
        expected = explore(create_refining_model(), checkpoint=tmp_path / "new")
        for _ in range(2):
            resumed = explore(create_refining_model(), checkpoint=tmp_path)
            assert (resumed.symmetry, resumed.levels) == (expected.symmetry, expected.levels)
    assert expected.symmetry is not None
    assert (tmp_path / "journal").exists()
    assert read_files(tmp_path).items() > files.items()
