"""A crash must lose no acknowledged write, even at a level without real time."""

from __future__ import annotations

import pytest

from dscheck.common.limits import Budget, Limits
from dscheck.harness.plan import SECOND, CallStep, FaultStep, Plan
from dscheck.simulation.execution.workloads import find_workload
from dscheck.simulation.machines.program import Program
from dscheck.simulation.search.trial import Runner, Setup, Trial
from dscheck.simulation.settings import Settings
from faults.simulation.fake_machines import Echo, FakeHost, Json
from faults.simulation.servers import Server

pytestmark = pytest.mark.slow


class Volatile(Echo):
    """Each node keeps its own lists, and never replicates them."""

    def on_init(self, message: Json) -> None:
        super().on_init(message)
        self.server = Server("txn-list-append")

    def on_txn(self, message: Json) -> None:
        self.reply(message, txn=self.server(self.name, message["body"])["txn"])


class Durable(Volatile):
    def on_init(self, message: Json) -> None:
        super().on_init(message)
        self.server = self.machine.programs[0].server


def attempt(node: type[Echo], fault: str, level: str, nodes: int = 3) -> Trial:
    calls = [CallStep(number, "n0", number) for number in range(4)]
    plan = Plan(0, (*calls, FaultStep(SECOND, fault, SECOND, ("n0",))))
    setup = Setup(
        program=Program.__new__(Program),  # a fake host runs none
        variables={},
        workload=find_workload("txn-list-append"),
        settings=Settings(nodes=nodes),
        consistency=(level,),
        real_time=False,
    )
    return Runner(setup, FakeHost(node), "").attempt(plan, Budget(Limits()))


@pytest.mark.parametrize(
    ("node", "fault", "anomalies"),
    [(Volatile, "kill", {"lost write"}), (Durable, "kill", set()), (Volatile, "pause", set())],
)
def test_a_crash_must_not_lose_a_write(node: type[Echo], fault: str, anomalies: set[str]) -> None:
    trial = attempt(node, fault, "read-uncommitted")
    assert (trial.status, trial.check.signature) == ("failed" if anomalies else "passed", anomalies)


@pytest.mark.parametrize(("node", "status"), [(Volatile, "failed"), (Durable, "passed")])
def test_durable_can_be_requested_alone(node: type[Echo], status: str) -> None:
    assert attempt(node, "kill", "durable", nodes=1).status == status
