"""Each catalogue model stays as a release had it: for its checkpoints, counterexamples and subclasses."""

from __future__ import annotations

from dataclasses import asdict
from pathlib import Path

import pytest

from compatibility import catalogue_checkpoints as checkpoints
from compatibility import catalogue_counterexamples as counterexamples
from compatibility import catalogue_subclasses as subclasses
from compatibility.distinct import list_distinct
from dscheck import Verdict, explore, replay
from dscheck._compat.catalogue import list_renamed_methods
from dscheck.checker.catalogue import model_class
from dscheck.checker.notation.revisions import find_revision
from dscheck.models import at_revision

RELEASES = Path(__file__).with_name("releases")
LATEST_REVISION = {
    "998f328": 1,
    "f25ede26": 2,
    "ec7474ab": 2,
    "fc367ae2": 2,
    "fdc8d38d": 2,
    "5d55dcdb": 2,
    "b97c86de": 2,
    "ff8ef5e7d": 2,
    "09ee6a74c": 2,
}
RECORDS = {release: subclasses.read(RELEASES / release) for release in LATEST_REVISION}


def each(identify):
    cases = list_distinct((RELEASES / release for release in LATEST_REVISION), identify)
    return pytest.mark.parametrize(("release", "name"), cases)


def identify_records(folder):
    """Equal records are different cases if they are of different revisions."""
    return {
        name: (repr(record), find_released_revision(model_class(name), folder.name))
        for name, record in RECORDS[folder.name].items()
    }


def find_released_revision(model, release):
    return min(LATEST_REVISION[release], find_revision(model))


def as_released(model, release):
    return at_revision(model, find_released_revision(model, release))


@pytest.mark.slow
@pytest.mark.sampled(ci=224)
@each(checkpoints.identify)
def test_a_checkpoint_resumes_with_the_result_of_a_new_search(release, name, tmp_path):
    folder = checkpoints.extract(RELEASES / release, name, tmp_path)
    resumed = explore(name, states=2 * checkpoints.STATES, checkpoint=folder)
    new = explore(as_released(model_class(name), release), states=2 * checkpoints.STATES)
    assert (resumed.origin, resumed.properties) == (new.origin, new.properties)
    assert (resumed.verdict, resumed.levels, resumed.transitions) == (
        new.verdict,
        new.levels,
        new.transitions,
    )


@pytest.mark.slow
def test_a_checkpoint_with_blind_updates_resumes_twice(tmp_path):
    folder = checkpoints.extract(RELEASES / "998f328", "lamport_mutex", tmp_path)
    assert explore("lamport_mutex", states=2 * checkpoints.STATES, checkpoint=folder).stop == "states"
    assert explore("lamport_mutex", checkpoint=folder).levels == explore("lamport_mutex").levels


@pytest.mark.sampled(404, ci=140)
@each(counterexamples.identify)
def test_a_counterexample_replays_step_by_step(release, name):
    saved = counterexamples.read(RELEASES / release, name)
    outcome = replay(saved, model_class(name)(**saved["model"]["params"]))
    assert (outcome.verdict, outcome.differences) == (Verdict.VIOLATED, ())
    assert outcome.finding.name == saved["finding"]["name"]


@pytest.mark.slow
@pytest.mark.sampled(ci=216)
@each(identify_records)
def test_a_subclass_has_the_same_states_and_its_overrides_are_called(release, name, tmp_path):
    record = RECORDS[release][name]
    subclass = subclasses.define(name, record["methods"], tmp_path)
    # The subclass overrides a renamed method under both names, and only one of them can be called.
    namesakes = [f"namesake:{current}" for current in list_renamed_methods(subclass).values()]
    result, called = subclasses.search(as_released(subclass, release), accept=namesakes)
    assert (str(result.verdict), list(result.levels)) == (record["verdict"], record["levels"])
    assert [checked.name for checked in result.properties] == record["properties"].split()
    assert called == record["called"].split()
    if find_revision(subclass) > LATEST_REVISION[release]:
        result, called = subclasses.search(subclass)
        assert (result.finding, result.account.left_out) == (None, ())
        assert set(called) >= set(record["called"].split())


def is_latest(release, name):
    return find_revision(model_class(name)) <= LATEST_REVISION[release]


@pytest.mark.slow
def test_the_counts_of_a_released_revision_stay_pinned():
    """tests/model_checker/models/test_catalogue.py searches them."""
    latest = [(release, name) for release in RECORDS for name in RECORDS[release] if is_latest(release, name)]
    assert len(latest) > len(RECORDS["f25ede26"])
    for release, name in latest:
        pinned = [asdict(count) for count in model_class(name).pinned]
        assert [count for count in RECORDS[release][name]["pinned"] if count not in pinned] == [], name


def identify_revised(folder):
    return {
        name: record for name, record in identify_records(folder).items() if not is_latest(folder.name, name)
    }


@pytest.mark.slow
@pytest.mark.sampled(ci=42)
@each(identify_revised)
def test_a_former_revision_has_the_counts_of_its_release(release, name):
    counts = sorted(RECORDS[release][name]["pinned"], key=lambda count: count["states"])
    for count in [counts[0], *(count for count in counts[1:] if count["states"] < 70_000)]:
        model = as_released(model_class(name), release)(**count["params"])
        result = explore(model, depth=count["depth"], symmetry="off")
        assert (result.finding, result.states) == (None, count["states"])
        assert count["transitions"] in (None, result.transitions)
