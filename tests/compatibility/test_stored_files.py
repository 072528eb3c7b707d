"""Files that a release stored open with the answer that the release gave."""

from __future__ import annotations

import json
import shutil
import sys
from pathlib import Path

import pytest

from compatibility.stored_files import answer
from dscheck.simulation import replay
from dscheck.simulation.replay import replay_folder
from support.command import dscheck

RELEASES = Path(__file__).with_name("releases")
ANSWERS = {
    f"{file.parent.name}/files/{name}": expected
    for file in sorted(RELEASES.glob("*/answers.json"))
    for name, expected in json.loads(file.read_bytes()).items()
}
# These two files of release 0.1.0 are for subclasses of models that 0.2.0 corrected. The counterexample no
# longer replays, and is printed as it was saved. The search starts again.
ANSWERS["998f328/files/result-variant.json"]["exit_code"] = 3
ANSWERS["998f328/files/checkpoint-variant"] = ANSWERS["f25ede26/files/checkpoint-variant"]


@pytest.mark.slow
@pytest.mark.parametrize("name", ANSWERS)
def test_a_stored_file_gives_the_same_answer(name, request, monkeypatch):
    if name.endswith("/sweep"):
        monkeypatch.setattr("dscheck.common.version._VERSION", "later")
    if Path(name).name.startswith(("simulated", "simulation", "crash")):
        request.getfixturevalue("needs_supervisor")
    audits = request.config.getoption("thorough") or "containers" not in name
    expected = ANSWERS[name]
    if name.endswith("/sweep"):  # another version reuses no result, but must come to the same verdicts
        expected = [[verdict, False] for verdict, _ in expected]
    assert answer(RELEASES / name, audits=audits) == expected


@pytest.mark.slow
@pytest.mark.sampled(ci=4)
@pytest.mark.usefixtures("needs_supervisor")
@pytest.mark.parametrize("name", [name for name in ANSWERS if Path(name).name.startswith("simulated")])
def test_a_stored_plan_shows_its_failure(name, monkeypatch):
    results = []

    def replay_and_keep(*arguments, **options):
        results.append(replay_folder(*arguments, **options))
        return results[-1]

    monkeypatch.setattr(replay, "replay_folder", replay_and_keep)
    assert answer(RELEASES / name)["exit_code"] == 1
    saved = set(json.loads((RELEASES / name / "plan.json").read_bytes())["anomalies"])
    if saved == {"broken line"}:  # release 0.3.0 had no other name for a wrong echo
        saved = {"wrong result"}
    assert saved & results[0]._example.check.signature


@pytest.mark.slow
@pytest.mark.usefixtures("needs_supervisor")
@pytest.mark.parametrize(
    "folder", sorted(RELEASES.glob("*/files/interrupted-*")), ids=lambda path: str(path.relative_to(RELEASES))
)
def test_a_later_release_starts_an_interrupted_fault_test_again(folder, monkeypatch):
    monkeypatch.setattr("dscheck.common.version._VERSION", "later")
    assert answer(folder) == {"exit_code": 0}


@pytest.fixture(scope="module")  # so that it precedes the fixtures of a test, as earlier tests do
def folders_of_earlier_tests(tmp_path_factory):
    sys.path[:0] = [str(tmp_path_factory.mktemp(f"loaded-{n}", numbered=False)) for n in range(350)]


@pytest.mark.slow
@pytest.mark.usefixtures("needs_supervisor", "folders_of_earlier_tests")
def test_a_stored_plan_replays_after_other_tests_have_loaded_many_files():
    name = "fdc8d38d/files/simulated-servers"
    assert answer(RELEASES / name) == ANSWERS[name]


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("old", "new", "starts_again"),
    [("A small model for", "# Reworded.\n\nA lamp for", False), ('"white", "yellow"', '"yellow"', True)],
    ids=["reworded", "changed"],
)
def test_an_old_checkpoint_starts_again_only_if_the_model_behaves_differently(
    old, new, starts_again, tmp_path, monkeypatch
):
    files = RELEASES / "09ee6a74c" / "files"
    shutil.copytree(files / "checkpoint-own", tmp_path / "kept")
    (tmp_path / "lamp.py").write_text((files / "lamp.py").read_text("utf-8").replace(old, new), "utf-8")
    monkeypatch.chdir(tmp_path)
    done = dscheck("resume", "kept", "--states", 100)
    assert (done.exit_code, Path("kept", "restarted").exists()) == (0, starts_again)


@pytest.mark.slow
@pytest.mark.parametrize("service", ["postgres", "mariadb", "queue"])
def test_an_old_trace_does_not_differ_in_the_private_variables_of_a_service(service, tmp_path, monkeypatch):
    for name in (saved := f"result-services-{service}.json", "with_services.py"):
        shutil.copy(RELEASES / "ff8ef5e7d" / "files" / name, tmp_path)
    monkeypatch.chdir(tmp_path)
    done = dscheck("replay", saved)
    assert (done.exit_code, "The trace still applies" in done.output) == (1, True)
    assert "  changed  " not in done.output
