"""What an earlier release stored under former names is read under today's."""

from __future__ import annotations

import json
import runpy
from pathlib import Path

import pytest

from compatibility import catalogue_counterexamples as counterexamples
from dscheck import Model, ModelError, Verdict, explore, follow, models, param, replay, retrace
from dscheck.common import migration
from dscheck.common.migration import migrate_arguments
from dscheck.common.version import version
from dscheck.models.messaging.webhook_delivery import NoVersionCheck
from dscheck.models.services.bulkhead import Bulkhead
from support.command import dscheck


class Limited(Model):
    limit: int = param(1)
    states: int = param(1)
    workers: int = param(1)


@pytest.mark.parametrize(
    ("model", "stored", "current"),
    [
        (
            Bulkhead,
            "bulkhead --every 5 --jobs=2 --dscheck-limit 9",
            "bulkhead --checkpoint-interval 5 --workers=2 --states 9",
        ),
        (
            Bulkhead,
            "bulkhead --mutant loses-a-place --property=free_again --accept vacuous:spared",
            "bulkhead --mutant LeaksSlot --property=pool_can_drain --accept vacuous:bounded_review_calls",
        ),
        (Bulkhead, "Bulkhead:LosesAPlace", "bulkhead:LeaksSlot"),
        (Bulkhead, "LosesAPlace", "bulkhead:LeaksSlot"),
        (
            Limited,
            "./mine.py --limit 2 --kind Ask --jobs 1",
            "./mine.py --limit 2 --kind Ask --dscheck-workers 1",
        ),
        (None, "rabbitmq --jobs transient --longest 3", "rabbitmq --isolation transient --max-txn-length 3"),
    ],
)
def test_a_stored_command_gets_the_current_flags_and_names(model, stored, current):
    assert migrate_arguments(stored.split(), None, lambda _: model) == current.split()
    assert migrate_arguments(stored.split(), "0.10.0", lambda _: model) == stored.split()


def test_the_table_leads_from_a_former_name_to_a_current_one():
    table = json.loads(Path(migration.__file__).with_name("former_names.json").read_bytes())
    assert set(table) <= set(models.names())
    assert [name for renames in table.values() for name in renames.values() if name in renames] == []


@pytest.fixture
def old_result():
    release = Path(__file__).with_name("releases") / "f25ede26"
    return counterexamples.read(release, "webhook_delivery:BelievesTheLastToCome")


@pytest.mark.slow
def test_the_regression_test_of_an_old_result_has_the_current_names(old_result, tmp_path):
    (tmp_path / "bug.json").write_text(json.dumps(old_result), "utf-8")
    (tmp_path / "generated.py").write_text(dscheck("replay", tmp_path / "bug.json", "--as-test").stdout)
    [test] = (value for name, value in runpy.run_path(tmp_path / "generated.py").items() if "test_" in name)
    with pytest.raises(AssertionError, match="still fails"):
        test()


@pytest.mark.slow
def test_the_result_of_a_users_subclass_is_migrated(old_result, tmp_path):
    class Mine(NoVersionCheck):
        pass

    old_result["model"] |= {"name": "Mine", "module": "mine"}
    assert replay(old_result, Mine()).verdict is Verdict.VIOLATED
    (tmp_path / "bug.json").write_text(json.dumps(old_result), "utf-8")
    assert follow(Mine, tmp_path / "bug.json", properties=[], allow_vacuous=True).verdict is Verdict.HOLDS


@pytest.mark.slow
@pytest.mark.parametrize("keep_going", [False, True])
def test_a_violation_beyond_the_depth_is_replayed(keep_going, old_result, tmp_path):
    outer = {**old_result, "finding": None, "trace": None}
    deeper = {"beyond_depth": old_result}
    outer |= {"verdicts": [], "violations": [], "remainder": deeper} if keep_going else deeper
    (tmp_path / "bug.json").write_text(json.dumps(outer), "utf-8")
    name = explore(NoVersionCheck).finding.name
    assert dscheck("replay", tmp_path / "bug.json").exit_code == 1
    assert dscheck("replay", tmp_path / "bug.json", "--violation", name).exit_code == 1


@pytest.mark.slow
def test_a_checkpoint_with_former_names_resumes(tmp_path):
    current = "webhook_delivery --mutant NoVersionCheck --property converges"
    dscheck("explore", *current.split(), "--states", 50, "--checkpoint", tmp_path)
    for file in (tmp_path / "search.json", tmp_path / "command.json"):
        text = file.read_text().replace("NoVersionCheck", "BelievesTheLastToCome")
        text = text.replace("converges", "in_step").replace("--states", "--limit")
        file.write_text(text.replace(version(), "0.2.0"))
    resumed = json.loads(dscheck("resume", tmp_path, "--states", 10_000, "--json", "-").stdout)
    assert resumed["covered"]["states"] == explore(NoVersionCheck, properties=["converges"]).states
    assert not (tmp_path / "restarted").exists()


@pytest.mark.parametrize(
    ("step", "breaks", "message"),
    [
        ("tell(service1, 1)", "converges", r"`tell\(service1, 1\)` is now `\w+\(service1, 1\)`"),
        ("change(service1)", "in_step", "`in_step` is now `converges`"),
    ],
)
def test_a_regression_test_with_a_former_name_does_not_pass(step, breaks, message):
    with pytest.raises(ModelError, match=message):
        retrace(NoVersionCheck(), step, breaks=breaks)
