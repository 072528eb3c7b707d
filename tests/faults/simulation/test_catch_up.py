"""Crashes of a node that is catching up."""

from dataclasses import replace

import pytest

from dscheck import Verdict, simulate_system
from dscheck.harness.plan import SECOND, CallStep, FaultStep
from dscheck.simulation.drawing.plan import draw_plan
from dscheck.simulation.settings import Settings
from faults.recording.available import system_param

SERVERS = Settings(faults=("kill",), aims_crashes=True, duration=30 * SECOND)


def list_faults(settings, seed):
    return [step for step in draw_plan(settings, seed).steps if isinstance(step, FaultStep)]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("changes", "seeds"),
    [
        ({}, [3, 11]),
        ({"faults": ("pause", "power")}, [3, 11]),
        ({"faults": ("kill:leader",)}, []),
        ({"nodes": 2}, []),
        ({"roles": ("db", "api", "api"), "called_roles": ("api",)}, []),
        ({"aims_crashes": False}, []),
    ],
)
def test_only_like_servers_that_may_all_crash_get_episodes(changes, seeds):
    assert [seed for seed in range(16) if list_faults(replace(SERVERS, **changes), seed)] == seeds


@pytest.mark.parametrize("nodes", [3, 4, 5])
def test_a_node_restarts_into_a_majority_and_crashes_again(nodes):
    faults = list_faults(replace(SERVERS, nodes=nodes), 3)
    triggered = [step for step in faults if step.trigger != "time"]
    assert len(triggered) > 1
    for step in triggered:
        down = {node for one in faults if 0 < step.time - one.time <= one.duration for node in one.nodes}
        restarted = [one.nodes for one in faults if 0 < step.time - one.time - one.duration < SECOND // 100]
        assert (restarted, step.nodes[0] in down, 2 * len(down) < nodes) == ([step.nodes], False, True)


@pytest.mark.parametrize("duration", [SECOND // 1000, SECOND, 30 * SECOND])
def test_a_run_of_any_length_has_a_crash_before_its_last_call(duration):
    settings = replace(SERVERS, duration=duration)
    plan = draw_plan(settings, 3)
    plan.validate(settings)
    assert (list_faults(settings, 3)[0].nodes, type(plan.steps[-1])) == (settings.node_names, CallStep)


@pytest.mark.usefixtures("needs_supervisor")
@pytest.mark.parametrize("system", [system_param("etcd")])
def test_a_correct_cluster_holds_and_repeats(system):
    result = simulate_system(system, nodes=3, faults=["kill"], seed=3, runs=1, seconds=15)
    assert (result.verdict, result.repeated, result.differing) == (Verdict.HOLDS, 1, ()), str(result)
