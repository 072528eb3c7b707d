"""A checkpoint of an earlier release that does not replay keeps its files, and is searched again."""

from __future__ import annotations

import json
import shlex
import shutil
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from compatibility import catalogue_checkpoints
from compatibility.stored_files import answer
from compatibility.test_stored_files import ANSWERS
from dscheck import explore
from dscheck._engine import ModelChanged
from dscheck.checker.search.checkpoint import Checkpoint
from dscheck.common.cluster import Cluster
from dscheck.common.version import version
from model_checker.search.test_checkpoint import mark_as_earlier_release, read_files, truncate_journal
from model_checker.search.test_disk import search_on_disk
from support.command import dscheck

RELEASES = Path(__file__).with_name("releases")
EARLIER = [RELEASES / name for name in ("2658974", "998f328", "ec7474ab", "f25ede26", "fc367ae2")]
"""The releases whose journals may not replay, because they numbered values in another way."""
STARTS_AGAIN = "starts again"
FIRST = RELEASES / "998f328"


def read_answer(path: Path) -> Any:
    return ANSWERS[path.relative_to(RELEASES).as_posix()]


def list_folders(pattern: str) -> Iterator[Any]:
    for folder in sorted(folder for release in EARLIER for folder in release.glob(pattern)):
        yield pytest.param(folder, id=f"{folder.parents[1].name}-{folder.name}")


@pytest.fixture
def no_old_journal_replays(monkeypatch: pytest.MonkeyPatch) -> None:
    engine_options = vars(Checkpoint)["engine_options"].fget

    def refuse_old(checkpoint: Checkpoint) -> Any:
        if checkpoint._manifest["search"]["dscheck"] != version():
            raise ModelChanged(None, "")
        return engine_options(checkpoint)

    monkeypatch.setattr(Checkpoint, "engine_options", property(refuse_old))


@pytest.mark.exhaustive
@pytest.mark.parametrize("folder", list(list_folders("files/checkpoint-containers-*")))
def test_another_numbering_gives_the_same_counts(
    folder: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    source = folder.with_name("containers.py").read_text("utf-8")
    source = source.replace("(Model):\n", "(Model):\n    unused: int = var(0)\n")
    (tmp_path / "containers.py").write_text(source, "utf-8")
    kept = shutil.copytree(folder, tmp_path / "kept")
    files, expected = read_files(kept), read_answer(folder)
    monkeypatch.chdir(tmp_path)
    limit = () if "symmetry" in folder.name else ("--states", 10_000)
    for _ in range(2):
        covered = json.loads(dscheck("resume", kept, *limit, "--json", "-").stdout)["covered"]
        assert {name: covered[name] for name in expected} == expected
    assert caplog.text.count(STARTS_AGAIN) == 1
    assert read_files(kept).items() > files.items()


@pytest.mark.slow
@pytest.mark.sampled(ci=6)
@pytest.mark.usefixtures("no_old_journal_replays")
@pytest.mark.parametrize("folder", list(list_folders("files/checkpoint-*")))
def test_a_new_start_gives_the_answer_of_the_release(folder: Path, caplog: pytest.LogCaptureFixture) -> None:
    assert answer(folder) == read_answer(folder)
    assert caplog.text.count(STARTS_AGAIN) == 1


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@pytest.mark.usefixtures("no_old_journal_replays")
@pytest.mark.parametrize("symmetry", ["on", "off"])
@pytest.mark.parametrize("storage", ["disk", "cluster"])
def test_a_search_on_disk_or_on_a_cluster_starts_again(storage: str, symmetry: str, tmp_path: Path) -> None:
    folder = tmp_path / "kept"
    options = {"nodes": 4, "symmetry": symmetry, "checkpoint": folder, "checkpoint_interval": 0}

    def search(size: int) -> list[int]:
        if storage == "disk":
            return search_on_disk(size, tmp_path, "two_phase_commit", **options)["covered"]["levels"]
        return list(explore("two_phase_commit", cluster=Cluster(size), **options).levels)

    expected = search(2)
    truncate_journal(folder, 0.9)
    files = mark_as_earlier_release(folder)
    assert search(3) == expected
    assert read_files(folder).items() > files.items()


@pytest.mark.slow
def test_a_corrected_model_with_more_parameters_is_searched_again(tmp_path: Path) -> None:
    folder = catalogue_checkpoints.extract(FIRST, "idempotent_receiver", tmp_path)
    files = read_files(folder)
    for _ in range(2):
        assert explore("idempotent_receiver", checkpoint=folder).states == 2_236
    assert read_files(folder).items() > files.items()


@pytest.mark.slow
def test_a_search_that_went_on_without_a_violated_property_starts_again(tmp_path: Path) -> None:
    explore("bulkhead", states=20, checkpoint=tmp_path)
    mark_as_earlier_release(tmp_path)
    file = tmp_path / "search.json"
    file.write_text(json.dumps(json.loads(file.read_text()) | {"failed_properties": ["within_size"]}))
    assert explore("bulkhead", checkpoint=tmp_path).levels == explore("bulkhead").levels
    assert (tmp_path / "restarted" / "journal").exists()


@pytest.mark.slow
@pytest.mark.parametrize("arguments", ["raft --nodes 2", "raft --depth 3", "paxos"])
def test_the_checkpoint_of_another_search_is_left_as_it_was(arguments: str, tmp_path: Path) -> None:
    folder = catalogue_checkpoints.extract(FIRST, "raft", tmp_path)
    before = read_files(folder)
    refused = dscheck("explore", *arguments.split(), "--checkpoint", folder)
    assert (refused.exit_code, "belongs to another search" in refused.output) == (4, True)
    assert read_files(folder) == before


@pytest.mark.slow
@pytest.mark.parametrize("command", ["resume kept", "explore ./lamp.py:Lamp --checkpoint kept"])
def test_the_checkpoint_of_a_changed_model_is_left_as_it_was(
    command: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    source, kept = (FIRST / "files" / "lamp.py").read_text(), tmp_path / "kept"
    Path("lamp.py").write_text(source)
    dscheck("explore", "./lamp.py:Lamp", "--states", 7, "--checkpoint", "kept")
    with (kept / "journal").open("ab") as journal:
        journal.write(b"a torn write")
    Path("lamp.py").write_text(source.replace("+= 1", "+= 2").replace('"yellow"', '"yellow", "red"'))
    before = read_files(kept)
    refused = dscheck(*command.split())
    assert (refused.exit_code, "Lamp has changed since" in refused.output) == (4, True)
    assert read_files(kept) == before
    offered = shlex.split(refused.output.rpartition("dscheck explore")[2])
    assert offered[-2:] == ["--checkpoint", str(kept.resolve().with_name("kept-2"))]
    assert dscheck("explore", *offered, "--states", 100).exit_code == 1
