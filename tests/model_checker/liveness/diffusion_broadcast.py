"""Reliable broadcast by message diffusion, in which one process may crash.

Follows bcastFolklore.tla (Konnov, Tran and Widder, TLA+ Examples) step by step. It is published with four
processes.
"""

from __future__ import annotations

from typing import Literal

from dscheck import (
    Formula,
    Model,
    Node,
    action,
    always,
    any_of,
    choose,
    eventually,
    eventually_always,
    implies,
    leads_to,
    param,
    require,
    temporal,
    var,
)


class Process(Node):
    status: Literal["idle", "informed", "accepted", "crashed"] = var("idle")
    has_echoed: bool = var(False)
    received: set[Process] = var(set())


class DiffusionBroadcast(Model):
    """No run has a cycle, so fairness of each process is the same as fairness of all together."""

    processes: int = param(3)

    def setup(self) -> None:
        for p in self.make(Process, self.processes, "p"):
            p.status = choose(("idle", "informed"))

    def correct(self) -> list[Process]:
        return [p for p in self.all(Process) if p.status != "crashed"]

    def receive_some(self, p: Process) -> None:
        require(p.status != "crashed")
        for sender in self.all(Process):
            if sender.has_echoed and sender not in p.received and choose((False, True)):
                p.received.add(sender)

    @action
    def step(self, p: Process) -> None:
        self.receive_some(p)
        if (p.status == "informed" or (p.status == "idle" and p.received)) and choose((False, True)):
            p.status, p.has_echoed = "accepted", True

    @action(fair=False)
    def stop(self, p: Process) -> None:
        require(len(self.correct()) == self.processes)
        self.receive_some(p)
        p.status = "crashed"

    def all_are(self, status: str) -> bool:
        return all(p.status == status for p in self.correct())

    def some_accepted(self) -> bool:
        return any(p.status == "accepted" for p in self.correct())

    @temporal
    def unforgeable(self) -> Formula:
        return implies(lambda: self.all_are("idle"), always(lambda: not self.some_accepted()))

    @temporal
    def accepts(self) -> Formula:
        return implies(lambda: self.all_are("informed"), eventually(self.some_accepted))

    @temporal
    def relays(self) -> Formula:
        return leads_to(self.some_accepted, lambda: self.all_are("accepted"))

    @temporal
    def channel_is_reliable(self) -> Formula:
        def arrives(sender: Process) -> Formula:
            everywhere = eventually_always(lambda: all(sender in p.received for p in self.correct()))
            return implies(lambda: sender.has_echoed, everywhere)

        return always(any_of(map(arrives, self.all(Process))))
