"""Faults that are aimed at the points of an application."""

import json
from dataclasses import replace
from hashlib import sha1
from pathlib import Path

import pytest

from dscheck import Verdict, simulate_system
from dscheck.common.limits import Budget, Limits
from dscheck.common.stored import StoredFileError
from dscheck.harness.plan import ONE_CONNECTION, SECOND, CallStep, FaultStep, Plan
from dscheck.simulation.drawing.plan import draw_plan
from dscheck.simulation.drawing.points.aiming import Aiming
from dscheck.simulation.drawing.points.aims import Aim, sort_aims, sort_by_difference
from dscheck.simulation.drawing.points.coverage import Hit
from dscheck.simulation.drawing.points.discovery import Discovery, Novelty
from dscheck.simulation.drawing.points.episodes import AimedPlan, size_run
from dscheck.simulation.drawing.points.follow_ups import Feedback
from dscheck.simulation.drawing.points.messages import Conversation
from dscheck.simulation.drawing.points.survey import ANY_NODE, Point, Survey
from dscheck.simulation.search.series import Seeds
from dscheck.simulation.search.trial import open_runner
from dscheck.simulation.settings import Settings
from support.command import dscheck

JOBS = str(Path(__file__).with_name("job_queue.py"))
SETTINGS = Settings(
    roles=("db", "api", "api"), called_roles=("api",), faults=("pause:api",), drawn=("duration", "rate")
)
POINTS = [Point(role, f"before sending {n}", SECOND, True, True) for role in ("db", "api") for n in range(20)]
supervised = pytest.mark.usefixtures("needs_supervisor")


def redis(*words):
    return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%b\r\n" % (len(word), word) for word in words)


@pytest.mark.parametrize(
    ("data", "name"),
    [
        (redis(b"hset", b"job:dae6da57-abcd-4aba-9ea2-ae010cb45e52", b"x"), "`HSET job:*`"),
        (redis(b"MULTI") + redis(b"ZADD", b"started"), "`ZADD started`"),
        (redis(b"EVAL", b"return 1", b"0"), "`EVALSHA e0e1f9f`"),
        (redis(b"evalsha", sha1(b"return 1").hexdigest().encode()), "`EVALSHA e0e1f9f`"),
        (redis(b"AUTH", b"secret"), "`AUTH`"),
        (redis(b"GET", b"a\x1bb\n"), "`GET ab`"),
        (b"POST /orders/17?token=secret HTTP/1.1\r\n", "`POST /orders/*`"),
        (b"Q\0\0\0\x0bCOMMIT\0", "`COMMIT`"),
        (b'P\0\0\0\x41\0insert into "jobs" values ($1)\0', "`INSERT jobs`"),
        (b"\x20\0\0\0\x03UPDATE `jobs` SET done = 1", "`UPDATE jobs`"),
        (b'{"type": "vote", "term": 3}', "`type vote`"),
        (b"\x17\x03\x03\x00\x20\xffab cd", "under 16 bytes"),
    ],
)
def test_kinds_of_requests(data, name):
    assert Conversation().name_request(0, data) == name


def test_prepared_statement_keeps_its_name_and_is_one_message():
    sql, bind = Conversation(), b"B\0\0\0\x10\0s1\0"
    writes = [b"P\0\0\0\x20s1\0DELETE FROM jobs\0", bind, b"S\0\0\0\x04"]
    assert [sql.name_request(0, data) for data in writes] == ["`DELETE jobs`", "", ""]
    assert sql.name_reply(1, b"C\0\0\0\x0dDELETE 0\0") == "an empty reply to `DELETE jobs`"
    assert sql.name_request(2, bind) == sql.name_request(SECOND, bind) == "`DELETE jobs`"


def draw(seed, feedback=(), points=POINTS, **changes):
    settings, plan = Aiming(replace(SETTINGS, **changes), Survey(points, 1)).draw(seed, dict(feedback))
    plan.validate(settings)
    assert Plan.from_json(plan.to_json()).steps == plan.steps
    return plan


def draw_faults(seed, **changes):
    """Return the user's faults, without the holds."""
    plan = draw(seed, **changes)
    steps = [*plan.steps, *(step for chain in plan.episodes for step in chain)]
    return [step for step in steps if isinstance(step, FaultStep) and step.only != ONE_CONNECTION]


def test_each_point_of_the_role_gets_a_long_fault_and_then_a_short_one():
    faults = [fault for seed in (0, 1, 2, 4, 5, 6, 9) for fault in draw_faults(seed)][:40]
    assert len(faults) == len({(fault.point, fault.duration) for fault in faults}) == 40
    assert [fault.duration for fault in faults] == [90 * SECOND] * 20 + [20 * SECOND] * 20
    assert {tuple(sorted(fault.nodes)) for fault in faults} == {("api-1", "api-2")}


def test_options_set_the_durations():
    assert {fault.duration for fault in draw_faults(9, fault_duration=600 * SECOND)} == {600 * SECOND}
    last = draw_faults(1, drawn=("rate",), duration=3 * SECOND)[-1]
    assert last.time + last.wait + last.duration <= 3 * SECOND
    assert draw_faults(0, drawn=("duration",))[-1].duration == 90 * SECOND


def test_the_points_that_differ_most_come_first():
    requests = ("UPDATE jobs", "UPDATE locks", "DELETE jobs")
    names = [f"{side} sending `{request}` to db" for request in requests for side in ("before", "after")]
    aims = sort_by_difference(sort_aims([Aim("partition:api", Point("api", name)) for name in names]))
    order = [aim.point.name.split("`")[1] for aim in aims]
    assert sorted(order[:3]) == sorted(requests)
    assert "DELETE jobs" in order[:2]


def test_a_discovered_point_is_tried_again_after_other_faults_only_when_all_have_had_one():
    aim = Aim("pause:api", Point("api", "before sending `RETRY`", phase="error"))
    found = [Discovery(aim, (leader,), Novelty.NOWHERE) for leader in draw_faults(0)]
    feedback = {0: Feedback(found), 1: Feedback(hits={Hit.of_aim(aim)})}
    chains = [[one for one in draw(seed, feedback).episodes if len(one) > 1] for seed in (1, 2, 4, 5, 6)]
    assert list(map(len, chains)) == [1, 0, 0, 3, 0]
    assert [leader for own in chains for leader, _ in own] == [one.leaders[0] for one in found]
    assert {(last.point, last.trigger) for own in chains for _, last in own} == {
        (aim.point.name, "next-point")
    }


def test_points_that_any_restart_reaches_follow_only_the_less_promising_crashes():
    points = [*POINTS, Point("api", "after receiving 0"), Point("api", "after receiving 1")]
    options = {"points": points, "faults": ("kill:api",)}
    aims = [Aim("kill:api", Point("api", f"before sending {name}", phase="recovery")) for name in "abcdef"]
    found = [Discovery(aim, (draw_faults(0, **options)[0],), Novelty.IN_START) for aim in aims]
    episodes = [one for seed in (1, 2) for one in draw(seed, {0: Feedback(found)}, **options).episodes]
    followers = [step.point for chain in episodes for step in chain[1:]]
    assert sorted(followers) == [aim.point.name for aim in aims]
    episodes = draw(2, {0: Feedback()}, **options).episodes
    assert all(len(chain) == 1 for chain in episodes)
    options["points"] = [*POINTS[-4:], *points[-2:]]
    chains = [chain for chain in draw(1, {0: Feedback(found)}, **options).episodes if len(chain) > 1]
    assert [(chain[0].point[:15], len(chain)) for chain in chains] == [("after receiving", n) for n in (5, 3)]


def test_a_missed_point_of_the_first_start_gets_one_more_start():
    start = [Point("api", f"before sending {name}", phase="start") for name in "abc"]
    feedback = {0: Feedback(hits={Hit.of_aim(Aim("kill:api", point)) for point in start[:2]}), 1: Feedback()}
    runs = [draw(seed, feedback, [*POINTS, *start], faults=("kill:api",)).steps for seed in (1, 2, 4)]
    assert [[step.point for step in steps] for steps in runs] == [["before sending c"], [], []]


def test_the_last_points_of_the_first_start_get_short_runs_beyond_the_default_number():
    start = [Point("api", "after writing `log`", phase="start", occurrence=number) for number in range(2, 9)]
    aiming = Aiming(replace(SETTINGS, faults=("kill:api",)), Survey([POINTS[-1], *start], 1))
    plans = [aiming.draw(seed, {})[1] for seed in (1, 2, 4, 5, 6, 9, 10)]
    assert [bool(plan.episodes) for plan in plans] == [False] * 6 + [True]
    assert max(len(plan.steps) for plan in plans) <= 17
    assert aiming.further_runs == 8
    assert aiming.estimate_rest([0], 1, aiming.aims).runs == 9
    assert aiming.estimate_rest(range(10), 10, aiming.aims) is None


def test_points_of_the_first_start_share_a_run_unless_their_kind_repeats():
    start = [Point("api", f"before sending {name}", phase="start") for name in "abcd"]
    points = [*POINTS, *start, start[0]._replace(occurrence=2)]
    runs = [draw(seed, points=points, faults=("kill:api", "pause:api")).steps for seed in (0, 1, 2, 4)]
    assert sorted([step.trigger_count for step in steps] for steps in runs) == [[], [1], [1, 1, 1], [2]]
    assert {(step.fault, step.nodes) for steps in runs for step in steps} == {("kill:api", ("api-1",))}


@pytest.mark.parametrize(
    ("changes", "aimed"),
    [
        ({"faults": ("kill",)}, [0, 1, 2, 4, 5, 6]),
        ({"faults": ("kill", "drop")}, [1, 2, 4, 5, 6]),
        ({"faults": ()}, [1, 2, 5]),
        ({"faults": ("kill",), "roles": (), "aims_crashes": True}, [2, 6]),
        ({"faults": ("kill",), "roles": ()}, [6]),
        ({"faults": ("kill:leader",), "roles": ()}, []),
    ],
)
def test_some_seeds_keep_random_schedules(changes, aimed):
    settings = replace(SETTINGS, **changes)
    points = POINTS if settings.roles else [point._replace(role=ANY_NODE) for point in POINTS]
    seeds = Seeds(settings, range(9), varies=True, aiming=Aiming(settings, Survey(points, 1)))
    plans = []
    for draft in iter(seeds.take, None):
        plans.append(draft.plan)
        seeds.add(draft.plan.seed, None)
    assert [plan.seed for plan in plans if isinstance(plan, AimedPlan)] == aimed
    assert len(plans) == 9


@pytest.mark.parametrize("faults", [("kill:api", "kill:db"), ("pause", "power"), ("partition", "clock")])
def test_no_random_schedule_is_without_a_fault(faults):
    settings = replace(SETTINGS, faults=faults, aims_crashes=True)
    for seed in range(30):
        plan = draw_plan(settings, seed)
        assert any(rule.interval for rule in plan.rules) or any(
            isinstance(one, FaultStep) for one in plan.steps
        )


def test_a_stored_point_needs_its_trigger():
    step = FaultStep(0, "kill", 1, ("db",)).to_json() | {"point": "after syncing `log`"}
    with pytest.raises(StoredFileError, match=r"steps\[0\].*both a point and the trigger"):
        Plan.from_json({"seed": 0, "steps": [step]})


@pytest.fixture(scope="module")
def setups():
    return []


@pytest.fixture
def run_at(needs_supervisor, setups):
    """Return a function that runs one job, with a fault at a point."""
    if not setups:
        setups.append(simulate_system(JOBS, runs=1, seconds=0.1)._setup)

    def run(fault, point, duration):
        nodes = ("store",) if fault.endswith("store") else ("worker-1", "worker-2")
        step = FaultStep(SECOND, fault, int(duration * SECOND), nodes, "point", point=point, wait=5 * SECOND)
        with open_runner(setups[0]) as runner:
            return runner.attempt(Plan(0, (step, CallStep(2 * SECOND, "store", 0))), Budget(Limits())).run

    return run


def list_words(run, node, end):
    return b"".join(chunk.data for chunk in run.log_chunks[node] if chunk.time < end).decode().split()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("fault", "point", "store_has_paid", "worker_knows", "payments"),
    [
        ("kill:worker", "before sending `PAY` to store", False, False, 1),
        ("kill:worker", "after sending `PAY` to store", True, False, 2),
        ("kill:worker", "before receiving the reply to `PAY` from store", True, False, 2),
        ("kill:worker", "after receiving the reply to `PAY` from store", True, True, 2),
        ("pause:worker", "before sending `PAY` to store", False, False, 1),
        ("partition:worker", "before sending `PAY` to store", False, False, 1),
        ("partition:worker", "after sending `PAY` to store", True, False, 1),
    ],
)
def test_a_fault_begins_exactly_at_its_point(fault, point, store_has_paid, worker_knows, payments, run_at):
    run = run_at(fault, point, duration=0.2)
    [hit] = run.faults
    assert (hit.point, hit.has_struck) == (point, True)
    assert point in hit.position
    assert ("PAY" in list_words(run, "store", hit.end)) == store_has_paid
    assert ("paid" in list_words(run, hit.nodes[0], hit.end)) == worker_knows
    assert run.logs["store"].count(b"PAY 10\n") == payments
    # Only a crash discards a message that was held back, so that the job is taken again.
    taken = sum(log.count(b"took 10\n") for log in run.logs.values())
    assert taken == (2 if fault == "kill:worker" else 1)


@pytest.mark.slow
@pytest.mark.parametrize("side", ["before", "after"])
def test_data_is_durable_only_after_its_sync(side, run_at):
    run = run_at("power:store", f"{side} syncing `journal-*`", duration=0.2)
    assert list_words(run, "store", run.faults[0].end)[-2:] == ["ADD", "10"]
    assert run.files["store"]["project/journal-1"].startswith(b"10\n") == (side == "after")


@pytest.mark.slow
@supervised
@pytest.mark.parametrize("guess", ["worker-1", "worker-2"])
def test_a_point_of_recovery_is_not_hit_at_another_replica(guess):
    setup = simulate_system(JOBS, server_settings={"SAFE": "1"}, time=1e-9)._setup
    options = {"point": "before sending `PAY` to store", "wait": 60 * SECOND}
    first = FaultStep(0, "kill:worker", 5 * SECOND, ("worker-1", "worker-2"), "point", **options)
    episodes = [[first, replace(first, trigger="next-point", nodes=(guess,))]]
    with open_runner(setup) as runner:
        runner = runner.with_settings(size_run(setup.settings, episodes))
        run = runner.attempt(AimedPlan(0, (), episodes=episodes), Budget(Limits())).run
        assert runner.attempt(run.plan, Budget(Limits())).run.digest == run.digest
    crash, second = run.faults
    assert (second.nodes, second.begin > crash.end) == (crash.nodes, True)


@pytest.mark.slow
def test_a_point_that_does_not_come_is_not_covered(run_at):
    run = run_at("pause:worker", "before sending `REFUND` to store", duration=3)
    assert [(fault.nodes, fault.point) for fault in run.faults] == [(("worker-1",), "")]
    assert "its trigger did not come" in run.step_descriptions[0]


@pytest.mark.slow
@supervised
def test_the_first_run_outlasts_a_lease_and_the_report_names_the_point(tmp_path):
    result = simulate_system(JOBS, faults=["pause:worker"], runs=1, shrink=6, into=tmp_path / "run")
    assert result.verdict is Verdict.VIOLATED
    [hit] = result.to_json()["failure"]["positions"]
    assert "`PAY`" in hit["position"]
    report = str(result).partition(f"paused {hit['node']} after")[2].partition("Steps of")[0]
    assert "log: took" in report
    steps = str(result).partition("Steps of")[2]
    assert steps.index("ADD") < steps.index("pause worker")
    assert "it repeated exactly" in dscheck("replay", tmp_path / "run").output
    plan = tmp_path / "run/plan.json"
    plan.write_text(plan.read_text().replace("`PAY`", "`REFUND`").replace("`ACK`", "`REFUND`"))
    assert "store, which did not happen" in dscheck("replay", tmp_path / "run").output


@pytest.mark.slow
@supervised
@pytest.mark.parametrize("seed", [0, 3])
def test_pauses_of_a_given_duration_stay_within_the_lease(seed, tmp_path):
    options = ("--fault", "pause:worker", "--fault-duration", "3000ms", "--runs", "1", "--seed", str(seed))
    result = dscheck("record", JOBS, "--simulate", *options, "--into", tmp_path / "run")
    assert result.exit_code == 0, result.output
    assert f"paused worker at {0 if seed else 4} of" in result.output
    assert "longest pause 3.0 s" in result.output
    assert "untried" in result.output
    steps = json.loads((tmp_path / "run/plan.json").read_text())["plan"]["steps"]
    assert {step["duration"] for step in steps if "fault" in step} == {3 * SECOND}


@pytest.mark.exhaustive
@supervised
def test_a_correct_application_passes_at_all_points():
    faults = ["kill:worker", "pause:worker", "partition:worker"]
    result = simulate_system(JOBS, faults=faults, server_settings={"SAFE": "1"}, runs=6, workers=2)
    assert (result.verdict, result.differing) == (Verdict.HOLDS, ())
    points = result.to_json()["points"]
    assert {point["fault"] for point in points} == {*faults, "hold"}
    assert all(point["tried"] for point in points if point["phase"] == "normal" and point["fault"] != "hold")


@pytest.mark.slow
@supervised
@pytest.mark.parametrize("load", [{}, {"seconds": 2}, {"rate": 1}])
def test_a_failure_of_the_run_without_faults_is_reported(load):
    options = {"server_settings": {"LEASE": "0"}, "seed": 5, "runs": 1, "shrink": 0}
    result = simulate_system(JOBS, faults=["kill"], **options, **load)
    assert (result.verdict, result.failure.seed, result.failure.repeats) == (Verdict.VIOLATED, 5, True)
    assert not result.failure.run.faults
