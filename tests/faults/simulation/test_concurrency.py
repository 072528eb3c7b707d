"""The limit on the number of clients."""

from __future__ import annotations

import pytest

from dscheck.common.options import OptionError
from dscheck.harness.plan import MILLISECOND as MS
from dscheck.harness.plan import CallStep
from dscheck.simulation.search.request import SimulationRequest
from faults.simulation.fake_machines import Echo, FakeHost, Json


class Serial(Echo):
    """Answers one request every 300 ms."""

    interval = 300 * MS
    queue: tuple[Json, ...] = ()

    def on_echo(self, message: Json) -> None:
        self.queue += (message,)

    def tick(self) -> None:
        if self.queue:
            super().on_echo(self.queue[0])
            self.queue = self.queue[1:]


@pytest.mark.slow
def test_a_call_waits_for_a_client_and_is_skipped_after_a_second() -> None:
    calls = [CallStep(0, "n0", number) for number in range(20)]
    limited, unlimited = (FakeHost(Serial).run(*calls, nodes=1, concurrency=limit) for limit in (2, None))
    assert limited.outcomes["echo"] == {"ok": 5, "failed": 0, "unknown": 0}
    assert limited.step_descriptions[5:] == ["n0: call (skipped: no client was idle)"] * 15
    assert limited.skipped_calls == 15
    assert unlimited.outcomes["echo"]["unknown"]


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    ("concurrency", "first"), [(1, ["n0"]), (3, ["n0", "n1"]), (4, ["n0", "n0", "n1", "n1"])]
)
def test_clients_are_spread_over_the_nodes(concurrency: int, first: list[str]) -> None:
    calls = [CallStep(0, node, number) for number, node in enumerate(["n0"] * 3 + ["n1"] * 3)]
    run = FakeHost(Echo).run(*calls, concurrency=concurrency)
    assert [one.receiver for one in run.messages if one.sent == run.start_time] == first
    assert run.outcomes["echo"]["ok"] == 6


@pytest.mark.parametrize(("value", "clients"), [(7, 7), ("7", 7), ("2n", 10)])
def test_concurrency_may_be_a_multiple_of_the_nodes(value: int | str, clients: int) -> None:
    assert SimulationRequest(nodes=5, concurrency=value).build_settings().concurrency == clients


@pytest.mark.parametrize("value", [0, "0n", "n", -1, 1.5, True, "2 n"])
def test_invalid_concurrency(value: int | str) -> None:
    with pytest.raises(OptionError, match="such as 6, or 2n"):
        SimulationRequest(concurrency=value).build_settings()
