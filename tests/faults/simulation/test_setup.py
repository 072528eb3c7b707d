"""The order of `init`, `topology` and messages between nodes, at the first start and after a restart."""

from __future__ import annotations

import pytest

from dscheck.harness.plan import MILLISECOND as MS
from dscheck.harness.plan import SECOND, CallStep, FaultStep
from faults.simulation.fake_machines import Echo, FakeHost, Json
from faults.simulation.test_run import ALL, Gossip, assert_failure, between


def list_types(program: Echo) -> list[str]:
    return [message["body"]["type"] for message in program.received]


def create_handshake(request: str) -> type[Gossip]:
    """Return a node that answers a setup request only after all its peers have answered it."""

    class Handshake(Gossip):
        interval = 0

        def ask_peers(self, message: Json) -> None:
            self.request, self.missing = message, set(self.peers)
            for peer in self.peers:
                self.send(peer, "hello")

        def on_hello(self, message: Json) -> None:
            self.send(message["src"], "welcome")

        def on_welcome(self, message: Json) -> None:
            self.missing.remove(message["src"])
            if not self.missing:
                self.reply(self.request)

    return type("Handshake", (Handshake,), {f"on_{request}": Handshake.ask_peers})


@pytest.mark.slow
def test_a_message_waits_for_the_first_start() -> None:
    run = FakeHost(Gossip).run(workload="broadcast", latency=0, settle=0)
    assert between(run, "n0", "n2")[0].fate == "delivered"


def test_topology_follows_every_init_and_does_not_hold_up_peers() -> None:
    host = FakeHost(Gossip)
    run = host.run(workload="broadcast", latency=0, settle=0)
    assert max(between(run, node, "c0")[0].sent for node in ALL) < between(run, "c0", "n0")[1].sent
    assert list_types(host.machines[1].programs[0])[:2] == ["init", "gossip"]


@pytest.mark.slow
@pytest.mark.parametrize("setup", ["init", "topology"])
def test_a_node_may_need_its_peers_for_any_setup(setup: str) -> None:
    kills = FaultStep(0, "kill", MS, ("n1",)), FaultStep(SECOND, "kill", MS, ALL)
    run = FakeHost(create_handshake(setup)).run(*kills, workload="broadcast", latency=20 * MS, settle=0)
    waits = [one.received - one.sent for one in run.messages if one.received]
    assert run.failure is None
    assert max(waits) < 40 * MS


def test_a_restarted_node_gets_no_gossip_before_its_topology() -> None:
    class Restoring(Gossip):
        interval = 20 * MS

        def on_init(self, message: Json) -> None:
            self.send("lin-tso", "ts", msg_id=1)

        def on_ts_ok(self, message: Json) -> None:
            self.reply(self.received[0])

        def tick(self) -> None:
            if self.name != "n1":
                super().tick()

    host = FakeHost(Restoring)
    host.run(FaultStep(0, "kill", MS, ("n1",)), workload="broadcast", latency=50 * MS, settle=0)
    first, restarted = map(list_types, host.machines[1].programs)
    assert first[:2] == ["init", "gossip"]
    assert restarted[:4] == ["init", "ts_ok", "topology", "gossip"]


@pytest.mark.parametrize("start", [1, 2])
def test_only_a_restarted_node_may_refuse_its_topology_at_first(start: int) -> None:
    class Refusing(Gossip):
        def on_topology(self, message: Json) -> None:
            if len(self.machine.programs) == start and list_types(self).count("topology") == 1:
                self.send("c0", "error", code=11, in_reply_to=message["body"]["msg_id"])
            else:
                self.reply(message)

    steps = FaultStep(0, "kill", MS, ("n1",)), CallStep(2 * SECOND, "n1", 0)
    run = FakeHost(Refusing).run(*steps, workload="broadcast", settle=0)
    if start == 1:
        assert_failure(run, "broken line", "with topology_ok")
    else:
        assert (run.failure, run.outcomes["add"]["ok"]) == (None, 1)


def test_the_node_that_holds_up_the_topology_is_the_one_that_hangs() -> None:
    class Late(Gossip):
        interval = 0

        def on_init(self, message: Json) -> None:
            if self.name != "n2":
                self.reply(message)

    assert_failure(FakeHost(Late).run(workload="broadcast"), "hang", "n2 did not answer init")
