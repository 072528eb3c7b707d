"""The doubts of single runs, and those that only all runs together have."""

from __future__ import annotations

import sys
from pathlib import Path
from typing import Any

import pytest

from dscheck import Simulation, Verdict, simulate, verify
from dscheck.simulation.execution.workloads.objects import Echo as EchoWorkload
from dscheck.simulation.search import trial
from faults.simulation.fake_machines import Echo, FakeHost, Json

pytestmark = pytest.mark.slow


class Deaf(Echo):
    count = 0

    def on_echo(self, message: Json) -> None:
        self.count += 1
        if self.count not in (2, 3, 4):
            super().on_echo(message)


class SyncsUnseen(Echo):
    def on_init(self, message: Json) -> None:
        self.machine.caveats.syncs.add("io_submit")
        super().on_init(message)


@pytest.fixture
def run(monkeypatch: pytest.MonkeyPatch):
    def run(program: type[Echo], workload: Any = "echo", **options: Any) -> Simulation:
        monkeypatch.setattr(trial, "SupervisedHost", lambda _: FakeHost(program))
        defaults = {"workers": 1, "nodes": 1, "seconds": 8, "rate": 3, "runs": 2}
        return simulate(workload, [sys.executable], **defaults | options)

    return run


def list_names(result: Simulation) -> list[str]:
    return [doubt.name for doubt in result.account.open_doubts]


def test_requests_that_time_out_without_a_fault_are_a_doubt(run) -> None:
    result = run(Deaf)
    assert (result.verdict, list_names(result)) == (Verdict.UNDECIDED, ["timeouts:echo"])
    assert "accept=" in str(result)


@pytest.mark.parametrize("options", [{"accept": "timeouts:echo"}, {"allow_vacuous": True}])
def test_a_run_passes_with_an_accepted_doubt(run, options: dict[str, Any], tmp_path: Path) -> None:
    result = run(Deaf, into=tmp_path / "run", **options)
    assert (result.verdict, result.runs, "time out" in str(result)) == (Verdict.HOLDS, 2, True)
    assert verify(tmp_path / "run" / "history.jsonl", model=EchoWorkload.specification)


def test_another_name_accepts_nothing(run) -> None:
    assert list_names(run(Deaf, accept="timeouts:read")) == ["timeouts:echo"]


@pytest.mark.parametrize(("is_reached", "names"), [(True, []), (False, ["never-reached:client.next"])])
def test_one_run_that_reaches_an_assertion_is_enough(run, is_reached: bool, names: list[str]) -> None:
    runs = []

    class Checked(EchoWorkload):
        def prepare(self, session):
            runs.append(self)

        def act(self, client):
            super().act(client)
            if is_reached and len(runs) > 2:  # the first seed runs twice
                assert client.next()

    assert list_names(run(Echo, Checked)) == names


def test_a_workload_accepts_a_doubt_in_its_source(run) -> None:
    class WithoutFinish(EchoWorkload):
        pass

    class Stateless(EchoWorkload):
        accepted_doubts = ("no-final-read",)

    assert list_names(run(Echo, WithoutFinish, faults=["kill"], runs=5)) == ["no-final-read"]
    assert run(Echo, Stateless, faults=["kill"], runs=5)


@pytest.mark.parametrize(("fault", "is_doubt"), [("kill", False), ("power", True)])
def test_a_sync_that_is_not_modelled_matters_only_to_a_power_loss(run, fault: str, is_doubt: bool) -> None:
    assert ("unmodelled-sync" in list_names(run(SyncsUnseen, faults=[fault], runs=5))) == is_doubt
