"""A pass of `record --simulate` is continued from its checkpoint, but only for the same system."""

import os
import pickle
import shutil
import sys
from dataclasses import replace
from pathlib import Path

import pytest

from dscheck import Verdict, simulate_system
from dscheck.common.checkpoints import CheckpointError, OutdatedCheckpointError
from dscheck.simulation.search import checkpoint, seeds
from dscheck.simulation.search.checkpoint import Checkpoint
from support.command import dscheck

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("needs_supervisor")]
SOURCE = """
import os
from pathlib import Path
from dscheck.recording import Application, Role, Workload

class Box(Application):
    roles, election_seconds, settle_seconds = {"box": Role(serves_clients=True)}, 0.1, 0.01

    def read(self, node, name):
        return self.run_command(node, ["cat", name])

class Users(Workload):
    def act(self, client):
        name = os.environ.get("BOX_FILE", "early") if client.next() < 10**6 else "late"
        assert client.run("read", name) == "ok"

    def finish(self, client):
        assert client.run("read", "early") == "ok"
"""
SMALL = {"seconds": 0.3, "rate": 10, "shrink": 0, "workers": 1, "checkpoint": "saved"}


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("box.py").write_text(SOURCE)
    for name in ("early", "late"):
        Path(name).write_text("ok")


@pytest.fixture
def executed(monkeypatch):
    """The seeds that have run so far."""
    numbers, run_draft = [], seeds.run_draft

    def run_and_note(runner, budget, first_seed, draft, **options):
        numbers.append(draft.plan.seed)
        return run_draft(runner, budget, first_seed, draft, **options)

    monkeypatch.setattr(seeds, "run_draft", run_and_note)
    return numbers


def search(**options):
    return simulate_system("./box.py", **{"runs": 1, **SMALL, **options})


@pytest.mark.exhaustive
def test_a_pass_in_parts_equals_one_in_a_piece(executed):
    systems = Path(__file__).with_name("phase_systems.py")
    options = {"faults": ["kill:worker"], "server_settings": {"worker": "requeuing", "fixed": "1"}}

    def run(**further):
        return simulate_system(f"{systems}:Office", f"{systems}:Jobs", **options, **further)

    first = run(runs=1, workers=1, checkpoint="saved")
    assert "would take about" in str(first)
    assert first.to_json()["runs_for_rest"] >= 1
    run(runs=3, workers=1, checkpoint="saved")
    parts = run(runs=1, workers=1, checkpoint="saved").to_json()
    assert (executed, parts["resumed_runs"]) == ([0, 1, 2, 3, 4], 4)
    whole = run(runs=5, workers=2).to_json()
    for name in ("verdict", "runs", "points", "account"):
        assert parts[name] == whole[name]


def test_resume_repeats_the_command_with_further_runs():
    options = ("--simulate", "--for", "0.3s", "--rate", "10", "--workers", "1", "--runs", "1")
    assert dscheck("record", "./box.py", *options, "--checkpoint", "saved").exit_code == 0
    resumed = dscheck("resume", "saved", "--runs", "2", "--into", "run")
    assert (resumed.exit_code, resumed.output.count("no violation in 3 runs")) == (0, 1)
    assert "run 1 with its logs" in resumed.output
    refused = dscheck("resume", "saved", "--fault", "kill")
    assert (refused.exit_code, "it has faults [], and not ['kill']" in refused.output) == (4, True)
    assert "dscheck record ./box.py" in refused.output


@pytest.mark.sampled(4, ci=4)
@pytest.mark.parametrize(
    ("change", "message"),
    [
        (lambda _: Path("box.py").write_text(SOURCE + "# edited"), "box.py has changed"),
        (lambda _: Path("early").write_text("no"), "early has changed"),
        (lambda patch: patch.setenv("NODE_PATH", "/other"), "the environment of box has changed"),
        (lambda patch: patch.setenv("BOX_FILE", "late"), "the calls of the run without faults have changed"),
    ],
)
def test_a_changed_system_is_refused(change, message, monkeypatch):
    search()
    change(monkeypatch)
    with pytest.raises(OutdatedCheckpointError, match=message):
        search()


@pytest.mark.exhaustive
def test_a_checkpoint_of_another_release_starts_again(executed, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(checkpoint, "version", lambda: "0.0.1")
        search()
    assert (search().runs, search().runs, executed) == (1, 2, [0, 0, 1])


@pytest.mark.exhaustive
def test_a_module_without_a_cache_of_its_bytecode_counts():
    command = [sys.executable, "-S", "-c", "import rules; print(rules.TEXT, end='')"]
    Path("box.py").write_text(SOURCE.replace('["cat", name]', repr(command)))
    Path("rules.py").write_text("TEXT = 'ok'\n")
    assert search().verdict is Verdict.HOLDS
    Path("rules.py").write_text("TEXT = 'ok'  # edited\n")
    with pytest.raises(OutdatedCheckpointError, match=r"rules\.py has changed"):
        search()


@pytest.mark.exhaustive
def test_a_file_that_is_edited_during_the_search_is_not_trusted():
    with pytest.raises(OutdatedCheckpointError, match="early has changed"):  # noqa: PT012
        search(progress=lambda counters: counters["runs"] or Path("early").write_text("ok"))
        search()


@pytest.mark.exhaustive
@pytest.mark.parametrize("status", ["undecided", "unfinished"])
def test_a_run_without_a_result_is_executed_again(status, executed, monkeypatch):
    run_draft = seeds.run_draft

    def spoil_second(*arguments, **options):
        summary = run_draft(*arguments, **options)
        spoiled = replace(summary, status=status, doubt=seeds.Doubt("it did not recover", name="no-recovery"))
        return spoiled if summary.seed == 1 else summary

    with monkeypatch.context() as patch:
        patch.setattr(seeds, "run_draft", spoil_second)
        assert search(runs=2).verdict is Verdict.UNDECIDED
    assert (search().runs, executed) == (2, [0, 1, 1])


@pytest.mark.exhaustive
def test_a_damaged_or_foreign_summary_does_not_count(executed):
    search(checkpoint="other")
    search(runs=3)
    shutil.copy("other/runs/0", "saved/runs/0")
    os.truncate("saved/runs/1", 100)
    assert (search().runs, executed[4:]) == (4, [0, 1, 3])


@pytest.mark.exhaustive
def test_reading_a_summary_creates_no_other_objects():
    checkpoint, content = Checkpoint(Path("saved"), search()._setup), pickle.dumps(Path("file"))
    Path("saved/runs/0").write_bytes(checkpoint._compute_checksum(0, content) + content)
    with pytest.raises(CheckpointError, match="is no part of a summary; delete it"):
        search()
