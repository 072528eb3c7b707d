"""Crashes that follow the stall of one thread."""

import sys
from contextlib import closing
from dataclasses import replace
from pathlib import Path

import pytest

from dscheck import Verdict, simulate_system
from dscheck.harness.plan import SECOND, FaultStep
from dscheck.recording import JsonLinesSystem
from dscheck.simulation.drawing.styles import draw_rules
from dscheck.simulation.machines.program import Program
from dscheck.simulation.machines.supervised import SupervisedHost
from dscheck.simulation.settings import Settings
from support.command import dscheck

supervised = pytest.mark.usefixtures("needs_supervisor")


class Checkpoints(JsonLinesSystem):
    name = "checkpoints"
    has_leader = False
    default_workload = "set"

    def command(self, node):
        script, mode = Path(__file__).with_name("checkpoint_node.py"), self.server_settings.get("mode")
        return [sys.executable, "-IS", script, mode, self.folder / "data", self.clients[node]]


def search(mode, **options):
    return simulate_system(
        f"{__file__}:Checkpoints", server_settings={"mode": mode}, faults=["kill"], workers=1, **options
    )


@pytest.mark.slow
@supervised
def test_a_stall_shows_a_checkpoint_between_two_steps(tmp_path):
    result = search("early", seed=5, runs=1, seconds=4, rate=40, shrink=0, into=tmp_path / "run")
    assert "the checkpoint lacks an entry" in str(result)
    assert "it repeated exactly" in dscheck("replay", tmp_path / "run").output


@pytest.mark.exhaustive
@supervised
def test_the_other_styles_miss_that_bug_and_shrinking_keeps_the_stall():
    result = search("early", runs=6, seconds=4, rate=40)
    assert result.failure.seed == 5
    faults = [step for step in result.failure.plan.steps if isinstance(step, FaultStep)]
    assert [fault.trigger for fault in faults] == ["clock-stall"]
    assert "while a thread of n0 is stalled before clock read" in str(result)


@pytest.mark.exhaustive
@supervised
def test_a_correct_server_holds_and_repeats():
    result = search("atomic", seed=5, runs=1, seconds=4, rate=40)
    assert (result.verdict, result.repeated, result.differing) == (Verdict.HOLDS, 1, ())


COUNTING = """
import os, time
time.sleep(1)
for digit in b"1", b"2", b"3":
    time.monotonic(); time.time(); time.time(); os.write(1, digit)
"""


@pytest.mark.slow
@supervised
@pytest.mark.parametrize(
    ("at_clock", "count", "deadline", "early_output"),
    [(True, 3, 2, b"1"), (False, 3, 2, b"12"), (False, 4, 2, b"123"), (True, 1, 1, b"123")],
)
def test_a_thread_stalls_before_the_chosen_call(at_clock, count, deadline, early_output):
    with closing(SupervisedHost(Program.resolve([sys.executable, "-ISc", COUNTING]))) as host:
        machine = host.create_machine()
        machine.start(1)
        machine.run(0, SECOND // 2)
        has_stalled = machine.stall_thread(count, deadline * SECOND, 3 * SECOND, at_clock=at_clock)
        output = machine.run(SECOND // 2, 4 * SECOND).output
        assert has_stalled() == (early_output != b"123")
    assert b"".join(chunk.data for chunk in output if chunk.time < 3 * SECOND) == early_output
    assert b"".join(chunk.data for chunk in output) == b"123"


@pytest.mark.parametrize(("fault", "seeds"), [("kill", [5, 9, 13]), ("power", [5, 9, 13]), ("pause", [])])
def test_stalls_change_only_some_seeds_with_crashes(fault, seeds):
    plain = Settings(faults=(fault,), nodes=2)
    stalling = replace(plain, aims_crashes=True)
    assert [seed for seed in range(16) if draw_rules(plain, seed) != draw_rules(stalling, seed)] == seeds
