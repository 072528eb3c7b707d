"""Faults reach the first start, recovery and error paths, and no later fault hides what one has caused."""

import json
from pathlib import Path

import pytest

from dscheck import Verdict, simulate_system
from dscheck.common.limits import Budget, Limits
from dscheck.harness.plan import SECOND, CallStep, FaultStep, Plan
from dscheck.simulation.drawing.points.coverage import Coverage
from dscheck.simulation.drawing.points.episodes import AimedPlan, size_run
from dscheck.simulation.search.trial import open_runner
from support.command import dscheck

SYSTEMS = Path(__file__).with_name("phase_systems.py")
pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("needs_supervisor")]


def search(worker, *faults, fixed="", **options):
    return simulate_system(
        f"{SYSTEMS}:Office",
        f"{SYSTEMS}:Jobs",
        server_settings={"worker": worker, "fixed": fixed},
        faults=faults,
        **{"shrink": 0, "workers": 1, **options},
    )


def attempt(worker, plan, *, fixed=""):
    setup = search(worker, fixed=fixed, runs=1, seconds=0.1, time=1e-9)._setup
    with open_runner(setup) as runner:
        if isinstance(plan, AimedPlan):
            runner = runner.with_settings(size_run(setup.settings, plan.episodes))
        trial = runner.attempt(plan, Budget(Limits()))
        if isinstance(plan, AimedPlan):
            stored = Plan.from_json(json.loads(json.dumps(trial.run.plan.to_json())))
            assert runner.attempt(stored, Budget(Limits())).run.digest == trial.run.digest
        return trial


def kill(node, point, trigger="point"):
    return FaultStep(0, f"kill:{node}", SECOND // 5, (node,), trigger, point=point, wait=5 * SECOND)


MAIL_ERROR = kill("mail", "before sending the reply to `list mails` to worker")
HEARTBEAT = kill("worker", "before sending `add beats` to db")


@pytest.mark.parametrize("fixed", ["", "1"])
def test_a_fault_follows_only_after_progress(fixed):
    trial = attempt("hanging", AimedPlan(0, (), episodes=[[MAIL_ERROR], [HEARTBEAT]]), fixed=fixed)
    assert trial.status == ("passed" if fixed else "failed")
    assert len(trial.run.faults) == (2 if fixed else 1)
    if fixed:
        assert len(Coverage.of(trial.run).hits) == 2


def test_a_point_is_not_covered_if_a_later_fault_may_have_ended_a_hang():
    later = FaultStep(
        9 * SECOND, "kill:worker", SECOND, ("worker",), "point", point=HEARTBEAT.point, wait=SECOND
    )
    trial = attempt("hanging", Plan(0, (MAIL_ERROR, CallStep(SECOND, "db", 0), later)))
    assert (trial.status, [bool(fault.point) for fault in trial.run.faults]) == ("passed", [True, True])
    assert [hit.role for hit in Coverage.of(trial.run).hits] == ["worker"]


@pytest.mark.parametrize(("first", "status"), [("add done", "failed"), ("add active", "passed")])
def test_a_fault_at_a_point_of_recovery_waits_for_the_fault_before_it(first, status):
    second = kill("worker", "before sending `add jobs` to db", "next-point")
    plan = AimedPlan(0, (), episodes=[[kill("worker", f"before sending `{first}` to db"), second]])
    trial = attempt("requeuing", plan)
    assert trial.status == status
    # Before `add active`, the job has nothing to recover, so the second point does not come.
    assert len(trial.run.faults) == (2 if status == "failed" else 1)
    assert any("not injected" in text for text in trial.run.step_descriptions) == (status == "passed")


@pytest.mark.parametrize(("point", "status"), [("add version", "failed"), ("add dirty", "passed")])
def test_a_crash_in_the_first_start(point, status):
    step = kill("worker", f"before sending `{point}` to db", "start-point")
    trial = attempt("migrating", Plan(0, (step, CallStep(SECOND, "db", 0))))
    assert trial.status == status
    assert "in its first start" in trial.run.step_descriptions[0]


def test_the_first_start_ends_with_the_first_request():
    step = kill("db", "before sending the reply to `list dirty` to worker", "start-point")
    trial = attempt("migrating", Plan(0, (step, CallStep(SECOND, "db", 0))))
    assert (trial.status, trial.run.faults) == ("passed", [])


def test_recovery_allows_for_exponential_backoff():
    outage = FaultStep(SECOND, "partition:worker", 135 * SECOND, ("worker",))
    trial = attempt("backing_off", Plan(0, (outage, CallStep(2 * SECOND, "db", 0))))
    assert trial.status == "passed"
    assert trial.run.simulated_time - trial.run.recovery_time > 160 * SECOND
    assert trial.run.account.left_out == ()


def test_a_failure_in_the_first_start_is_saved_and_replayed(tmp_path):
    result = search("migrating", "kill:worker", runs=2, shrink=5, into=tmp_path / "run")
    assert result.verdict is Verdict.VIOLATED
    assert "the schema is dirty" in str(result)
    assert len(result.failure.plan.steps) == 1
    assert "it repeated exactly" in dscheck("replay", tmp_path / "run").output


def test_the_report_quotes_why_a_restarting_role_has_exited():
    options = {"faults": ["kill:mail"], "runs": 1, "shrink": 0, "fault_duration": 0.2}
    settings = {"worker": "exiting"}
    result = simulate_system(
        f"{SYSTEMS}:RestartingOffice", f"{SYSTEMS}:Jobs", server_settings=settings, **options
    )
    _, cause, *_ = str(result).partition("worker has exited")[2].splitlines()
    assert "log: Connection" in cause


BUGS = [
    ("migrating", ["kill:worker"], "the schema is dirty"),
    ("requeuing", ["kill:worker"], "never done"),
    ("retrying", ["kill:mail", "kill:worker"], "never done"),
    ("hanging", ["kill:mail", "kill:worker"], "the last error of worker"),
    ("filing", ["kill:worker"], "the file is empty"),
    ("claiming", [], "a job ran twice"),
]


@pytest.mark.exhaustive
@pytest.mark.parametrize(("worker", "faults", "message"), BUGS)
def test_a_few_runs_find_the_bug_and_pass_its_fix(worker, faults, message):
    result = search(worker, *faults, runs=3)
    assert (result.verdict, result.failure.repeats) == (Verdict.VIOLATED, True)
    assert message in str(result)
    fixed = search(worker, *faults, runs=3, fixed="1")
    assert (fixed.verdict, fixed.differing) == (Verdict.HOLDS, ())


@pytest.mark.exhaustive
def test_a_pass_counts_its_points_by_phase_for_any_number_of_workers():
    one, two = (search("requeuing", "kill:worker", fixed="1", runs=3, workers=count) for count in (1, 2))
    points = one.to_json()["points"]
    assert points == two.to_json()["points"]
    assert {point["phase"] for point in points if point["tried"]} == {"start", "normal", "recovery"}
    assert f"{one.to_json()['fault_depth']} faults deep" in str(one)


@pytest.mark.exhaustive
def test_a_server_without_roles_gets_a_long_pause():
    result = simulate_system(f"{SYSTEMS}:Desk", f"{SYSTEMS}:Visitors", faults=["pause"], runs=3, shrink=0)
    assert (result.failure.seed, result.failure.repeats) == (2, True)
