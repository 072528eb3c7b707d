"""Stored files name the revision of a catalogue model, and a refused checkpoint is left as it was."""

from __future__ import annotations

import json
import runpy
import shlex
import shutil
from pathlib import Path

import pytest

from compatibility import catalogue_counterexamples as counterexamples
from compatibility.catalogue_checkpoints import extract
from dscheck import Model, ModelError, Verdict, explore, models, replay
from dscheck.checker.catalogue import model_class
from dscheck.checker.notation.marks import declared_in
from dscheck.checker.search.checkpoint import CheckpointError
from dscheck.models import at_revision
from dscheck.models._revisions import CHANGES
from dscheck.models.consensus.raft import Raft
from dscheck.models.messaging.idempotent_receiver import IdempotentReceiver, RemembersInMemory
from support.command import dscheck

FIRST = Path(__file__).with_name("releases") / "998f328"
SECOND = FIRST.with_name("f25ede26")
NOTE = "this is revision 1 of the catalogue's idempotent_receiver, and a corrected one exists"


def read_folder(folder):
    return {file.name: file.read_bytes() for file in folder.iterdir()}


def update_manifest(folder, **fields):
    manifest = json.loads((folder / "search.json").read_bytes())
    (folder / "search.json").write_text(json.dumps(manifest | fields), "utf-8")


def test_each_change_names_properties_of_its_model():
    assert set(CHANGES) <= set(models.names())
    for name, changes in CHANGES.items():
        declared = {method.name for method in declared_in(model_class(name))}
        assert {new for change in changes for new in change.new_properties} <= declared, name


@pytest.mark.slow
def test_an_old_checkpoint_resumes_against_the_model_as_it_was(tmp_path):
    folder = extract(FIRST, "idempotent_receiver", tmp_path)
    for _ in range(2):
        resumed = explore("idempotent_receiver", checkpoint=folder)
        assert (resumed.verdict, resumed.states, resumed.origin.revision) == (Verdict.HOLDS, 44, 1)
        assert [omission.what for omission in resumed.account.left_out] == ["within_window"]
        assert any(text.startswith(NOTE) for text in resumed.account.assumptions)
    assert json.loads((folder / "search.json").read_bytes())["schema"] == "dscheck.checkpoint/2"


@pytest.mark.slow
@pytest.mark.parametrize(("revision", "states"), [(1, 44), (2, 2_236)])
def test_checkpoints_and_results_name_their_revision(revision, states, tmp_path):
    first = explore(at_revision(IdempotentReceiver, revision), states=20, checkpoint=tmp_path)
    assert first.to_json()["model"]["revision"] == revision
    assert json.loads((tmp_path / "search.json").read_bytes())["revision"] == revision
    resumed = explore("idempotent_receiver", checkpoint=tmp_path)
    assert (resumed.states, NOTE in str(resumed)) == (states, revision == 1)


def test_a_parameter_that_the_revision_lacks_is_not_ignored(tmp_path):
    folder = extract(FIRST, "idempotent_receiver", tmp_path)
    with pytest.raises(CheckpointError, match=r"with revision 1 of the model .* no parameter `losses`"):
        explore("idempotent_receiver", losses=2, checkpoint=folder)


def test_a_revision_of_a_later_release_is_refused(tmp_path):
    explore("bulkhead", states=20, checkpoint=tmp_path)
    update_manifest(tmp_path, revision=9)
    with pytest.raises(CheckpointError, match="no revision 9; its latest is 2"):
        explore("bulkhead", checkpoint=tmp_path)


@pytest.mark.parametrize(("model", "revision"), [(Raft, 0), (Raft, 3), (Raft, "1"), (Model, 1), ("raft", 1)])
def test_a_revision_that_does_not_exist_is_an_error(model, revision):
    with pytest.raises(ModelError, match=r"has no revision|pass a catalogue model's class"):
        at_revision(model, revision)


@pytest.mark.slow
@pytest.mark.parametrize("release", [FIRST, SECOND], ids=lambda path: path.name)
@pytest.mark.parametrize("command", ["resume kept", "explore ./lamp.py:Lamp --checkpoint kept"])
def test_the_checkpoint_of_a_changed_model_is_left_as_it_was(release, command, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    kept = shutil.copytree(release / "files" / "checkpoint-own", tmp_path / "kept")
    if command.startswith("explore"):  # as Python writes it
        (kept / "command.json").unlink()
        (kept / "lock").unlink()
    with (kept / "journal").open("ab") as journal:
        journal.write(b"a torn write")
    source = (release / "files" / "lamp.py").read_text()
    Path("lamp.py").write_text(source.replace("+= 1", "+= 2").replace('"yellow"', '"yellow", "red"'))
    before = read_folder(kept)
    refused = dscheck(*command.split())
    assert (refused.exit_code, "Lamp has changed since" in refused.output) == (4, True)
    assert read_folder(kept) == before
    offered = shlex.split(refused.output.rpartition("dscheck explore")[2])
    assert offered[-2:] == ["--checkpoint", str(kept.resolve().with_name("kept-2"))]
    assert dscheck("explore", *offered, "--states", 100).exit_code == 1


@pytest.mark.slow
@pytest.mark.parametrize("arguments", ["raft --nodes 2", "raft --depth 3", "paxos"])
def test_the_checkpoint_of_another_search_is_left_as_it_was(arguments, tmp_path):
    folder = extract(FIRST, "raft", tmp_path)
    before = read_folder(folder)
    refused = dscheck("explore", *arguments.split(), "--checkpoint", folder)
    assert (refused.exit_code, "belongs to another search" in refused.output) == (4, True)
    assert read_folder(folder) == before


@pytest.fixture
def old_counterexample(tmp_path):
    saved = counterexamples.read(FIRST, "idempotent_receiver:RemembersInMemory")
    (tmp_path / "bug.json").write_text(json.dumps(saved), "utf-8")
    return tmp_path / "bug.json"


@pytest.mark.slow
def test_an_old_counterexample_replays_with_a_note(old_counterexample):
    done = dscheck("replay", old_counterexample, "--html", old_counterexample.with_name("page.html"))
    assert (done.exit_code, NOTE in done.output) == (1, True)
    assert "a corrected one exists" in old_counterexample.with_name("page.html").read_text("utf-8")
    fixed = dscheck("replay", old_counterexample, "--model", "idempotent_receiver:IdempotentReceiver")
    assert (fixed.exit_code, "the violation no longer occurs" in fixed.output) == (3, True)


@pytest.mark.slow
def test_the_regression_test_of_an_old_counterexample_fails(old_counterexample, tmp_path):
    (tmp_path / "generated.py").write_text(dscheck("replay", old_counterexample, "--as-test").stdout, "utf-8")
    [test] = (value for name, value in runpy.run_path(tmp_path / "generated.py").items() if "test_" in name)
    with pytest.raises(AssertionError, match="no_duplicates still fails"):
        test()


@pytest.mark.slow
@pytest.mark.parametrize("revision", [1, 2])
def test_a_new_counterexample_replays_against_its_revision(revision):
    saved = explore(at_revision(RemembersInMemory, revision)).to_json()
    outcome = replay(saved, RemembersInMemory())
    assert (outcome.verdict, outcome.differences) == (Verdict.VIOLATED, ())
    assert (NOTE in str(outcome)) == (revision == 1)


def test_an_old_counterexample_is_followed_in_its_revision(old_counterexample):
    mutant = ("idempotent_receiver", "--mutant", "RemembersInMemory")
    done = dscheck("follow", *mutant, old_counterexample, "--property", "nothing_lost")
    assert (done.exit_code, NOTE in done.output) == (0, True), done.output
    assert "violates no_duplicates" in dscheck("follow", *mutant, old_counterexample).output
