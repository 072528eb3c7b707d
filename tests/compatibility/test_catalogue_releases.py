"""The checkpoints and counterexamples that each release stored for the catalogue's models open."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from compatibility import catalogue_checkpoints as checkpoints
from compatibility import catalogue_counterexamples as counterexamples
from compatibility.distinct import list_distinct
from dscheck import Verdict, explore, follow, replay
from dscheck.checker.catalogue import model_class
from dscheck.checker.traces.saved_results import migrate_saved
from support.command import dscheck

RELEASES = Path(__file__).with_name("releases")
FIRST, BEFORE_RENAMES = RELEASES / "998f328", RELEASES / "f25ede26"
CORRECTED_AFTER_FIRST = ("idempotent_receiver", "raft", "truetime_commit_wait")
"""The models whose steps have other effects than in the first release."""
OUTDATED = (
    "idempotent_receiver:ForgetsTooSoon",
    "idempotent_receiver:RemembersInMemory",
    "truetime_commit_wait:WaitsByItsOwnClock",
    "truetime_commit_wait:TakesTheTimeOfItsClock",
    "truetime_commit_wait:AClockIsWorseThanItSays",
)
"""The counterexamples of the first release that the corrected models no longer have."""


def each(identify):
    releases = sorted(archive.parent for archive in RELEASES.glob(f"*/{checkpoints.ARCHIVE}"))
    return pytest.mark.parametrize(("release", "name"), list_distinct(releases, identify))


def load_model(name, saved):
    model = name.partition(":")[0]
    return model_class(f"{model}:{migrate_saved(saved, name)['model']['name']}")(**saved["model"]["params"])


@pytest.mark.slow
@pytest.mark.sampled(ci=224)
@each(checkpoints.identify)
def test_a_checkpoint_resumes_with_the_result_of_a_new_search(release, name, tmp_path):
    folder = checkpoints.extract(RELEASES / release, name, tmp_path)
    resumed = explore(name, states=2 * checkpoints.STATES, checkpoint=folder)
    new = explore(name, states=2 * checkpoints.STATES)
    assert (resumed.origin, resumed.properties) == (new.origin, new.properties)
    assert (resumed.verdict, resumed.levels, resumed.transitions) == (
        new.verdict,
        new.levels,
        new.transitions,
    )


@pytest.mark.slow
def test_a_checkpoint_with_blind_updates_resumes_twice(tmp_path):
    folder = checkpoints.extract(FIRST, "lamport_mutex", tmp_path)
    assert explore("lamport_mutex", states=2 * checkpoints.STATES, checkpoint=folder).stop == "states"
    assert explore("lamport_mutex", checkpoint=folder).levels == explore("lamport_mutex").levels


@pytest.mark.sampled(404, ci=140)
@each(counterexamples.identify)
def test_a_counterexample_replays_step_by_step(release, name):
    saved = counterexamples.read(RELEASES / release, name)
    outcome = replay(saved, load_model(name, saved))
    is_first = release == FIRST.name
    if is_first and name in OUTDATED:
        assert (outcome.verdict, len(outcome.saved.steps)) == (
            Verdict.UNDECIDED,
            len(saved["trace"]["steps"]),
        )
    else:
        assert (outcome.verdict, outcome.outdated) == (Verdict.VIOLATED, None)
    assert (outcome.finding or outcome.outdated).name == migrate_saved(saved, name)["finding"]["name"]
    if not (is_first and name.partition(":")[0] in CORRECTED_AFTER_FIRST):
        assert outcome.differences == ()


@pytest.mark.slow
def test_the_trace_of_a_model_that_was_corrected_since_is_printed_as_it_was_saved(tmp_path):
    saved = counterexamples.read(FIRST, "idempotent_receiver:RemembersInMemory")
    (tmp_path / "bug.json").write_text(json.dumps(saved), "utf-8")
    done = dscheck("replay", tmp_path / "bug.json", "--html", tmp_path / "page.html")
    assert done.exit_code == 3
    shown = done.output.partition("another release saved this trace")[2]
    assert [step["name"] for step in saved["trace"]["steps"] if step["name"] not in shown] == []
    assert "another release saved this trace" in (tmp_path / "page.html").read_text("utf-8")


@pytest.mark.sampled(49)
@pytest.mark.parametrize("name", counterexamples.list_names(BEFORE_RENAMES))
def test_a_counterexample_with_former_names_is_followed_to_its_end(name, tmp_path):
    saved = counterexamples.read(BEFORE_RENAMES, name)
    file = tmp_path / "saved.json"
    file.write_text(json.dumps(saved))
    result = follow(load_model(name, saved), file, properties=[], allow_vacuous=True)
    assert result.verdict is Verdict.HOLDS, str(result)
