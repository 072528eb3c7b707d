"""A checkpoint of an earlier release that does not replay is searched again, and its counts are compared."""

from __future__ import annotations

import json
import shutil
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from compatibility import catalogue_checkpoints
from compatibility.distinct import list_distinct
from compatibility.stored_files import answer
from dscheck import explore, var
from dscheck._engine import ModelChanged, read_level_sizes
from dscheck.checker.search.checkpoint import _ENCODING, Checkpoint
from dscheck.common.cluster import Cluster
from model_checker.plain_python.cases.crash_resets_nested_dict import Caches
from model_checker.search.test_checkpoint import mark_as_earlier_release, read_files, truncate_journal
from model_checker.search.test_disk import search_on_disk
from support.command import dscheck

RELEASES = Path(__file__).with_name("releases")
FILES = RELEASES / "fc367ae2" / "files"
EARLIER = [RELEASES / name for name in ("2658974", "998f328", "ec7474ab", "f25ede26", "fc367ae2")]
"""The releases whose journals may not replay, because they numbered values in another way."""
REPEATED = "is repeated from the start"


def read_answer(path: Path) -> Any:
    return json.loads((path.parents[1] / "answers.json").read_bytes())[path.name]


def list_folders(pattern: str) -> Iterator[Any]:
    for folder in sorted(folder for release in EARLIER for folder in release.glob(pattern)):
        yield pytest.param(folder, id=f"{folder.parents[1].name}-{folder.name}")


@pytest.fixture
def no_old_journal_replays(monkeypatch: pytest.MonkeyPatch) -> None:
    engine_options = vars(Checkpoint)["engine_options"].fget

    def refuse_old(checkpoint: Checkpoint) -> Any:
        if checkpoint._manifest.get("encoding") != _ENCODING:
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
    assert caplog.text.count(REPEATED) == 1
    assert read_files(kept).items() > files.items()


@pytest.mark.slow
@pytest.mark.sampled(ci=6)
@pytest.mark.usefixtures("no_old_journal_replays")
@pytest.mark.parametrize("folder", list(list_folders("files/checkpoint-*")))
def test_a_repeated_search_gives_the_answer_of_the_release(
    folder: Path, caplog: pytest.LogCaptureFixture
) -> None:
    assert answer(folder) == read_answer(folder)
    assert caplog.text.count(REPEATED) == 1


@pytest.mark.slow
@pytest.mark.sampled(ci=66)
@pytest.mark.usefixtures("no_old_journal_replays")
@pytest.mark.parametrize(
    ("release", "name"),
    list_distinct(
        (release for release in EARLIER if (release / catalogue_checkpoints.ARCHIVE).exists()),
        catalogue_checkpoints.identify,
    ),
)
def test_the_counts_of_a_catalogue_model_are_confirmed(release: str, name: str, tmp_path: Path) -> None:
    folder = catalogue_checkpoints.extract(RELEASES / release, name, tmp_path)
    explore(name, states=2 * catalogue_checkpoints.STATES, checkpoint=folder, checkpoint_interval=0)
    former = read_level_sizes(folder / "journal")
    assert read_level_sizes(folder / "restarted" / "journal")[: len(former)] == former


def test_the_sizes_of_the_levels_are_read_from_a_journal() -> None:
    assert read_level_sizes(FILES / "checkpoint-containers-variables" / "journal") == [1, 3, 9, 21, 42, 82]
    assert sum(read_level_sizes(FILES / "checkpoint-containers-symmetry" / "journal")) == 230  # orbits


@pytest.mark.slow
def test_other_counts_are_refused_and_the_folder_is_left_alone(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    source = (FILES / "containers.py").read_text("utf-8")
    (tmp_path / "containers.py").write_text(source.replace("len(cart) < 2", "len(cart) < 1"), "utf-8")
    kept = shutil.copytree(FILES / "checkpoint-containers-variables", tmp_path / "kept")
    files = read_files(kept)
    monkeypatch.chdir(tmp_path)
    done = dscheck("resume", kept)
    output = " ".join(done.output.split())
    assert done.exit_code == 4
    assert "the checkpoint has 9 states at depth 2, but a new search has 7" in output
    assert output.endswith(f"--checkpoint {kept}-2")
    assert read_files(kept) == files
    assert not (kept / "restarted").exists()


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@pytest.mark.usefixtures("no_old_journal_replays")
@pytest.mark.parametrize("symmetry", ["on", "off"])
@pytest.mark.parametrize("storage", ["disk", "cluster"])
def test_a_search_on_disk_or_on_a_cluster_is_repeated(storage: str, symmetry: str, tmp_path: Path) -> None:
    folder = tmp_path / "kept"
    options = {"nodes": 4, "symmetry": symmetry, "checkpoint": folder, "checkpoint_interval": 0}

    def search(size: int) -> list[int]:
        if storage == "disk":
            return search_on_disk(size, tmp_path, "two_phase_commit", **options)["covered"]["levels"]
        return list(explore("two_phase_commit", cluster=Cluster(size), **options).levels)

    expected = search(2)
    truncate_journal(folder, 0.9)
    mark_as_earlier_release(folder)
    assert search(3) == expected
    former = read_level_sizes(folder / "journal")
    assert len(former) > 3
    assert read_level_sizes(folder / "restarted" / "journal")[: len(former)] == former


@pytest.mark.slow
@pytest.mark.parametrize("replays", [True, False])
def test_a_checkpoint_keeps_its_states_after_a_crash(replays, tmp_path, monkeypatch):
    """Release 0.5.0 counted a state of this model twice."""
    with monkeypatch.context() as patched:
        patched.setattr(Checkpoint, "merges_resets", False)
        former = explore(Caches(), checkpoint=tmp_path).states
    manifest = json.loads((tmp_path / "search.json").read_text())
    del manifest["merges_resets"], manifest["bytecode"]
    (tmp_path / "search.json").write_text(json.dumps(manifest))
    model = Caches if replays else type("Caches", (Caches,), {"unused": var(0)})
    assert explore(model(), checkpoint=tmp_path).states == former > explore(model()).states
    assert (tmp_path / "restarted").exists() is not replays
