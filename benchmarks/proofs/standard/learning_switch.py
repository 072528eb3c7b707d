"""Switches in any topology learn routes from the packets that they see, and the routes never form a loop.
With --bug, each packet overwrites the route to its source.
After protocols/switch/switch.ivy in VeriGu/DistAI."""

from __future__ import annotations

from dscheck import Message, Model, Node, action, always, choose, param, receive, require, var


class Switch(Node):
    neighbours: set[Switch] = var(set())
    next_hop: dict[Switch, Switch] = var({})


class Packet(Message):
    source: Switch
    target: Switch


class LearningSwitch(Model):
    nodes: int = param(3, "switches", least=2)
    packets: int = param(2, "packets that enter the network", least=1)
    bug: bool = param(False, "overwrite routes that are already known")

    injected: int = var(0)

    def setup(self) -> None:
        self.make(Switch, self.nodes, "s")
        for a, b in self.pairs(Switch):
            if choose([False, True]):
                a.neighbours.add(b)
                b.neighbours.add(a)

    def forward(self, s: Switch, source: Switch, target: Switch, came_from: Switch | None) -> None:
        if target in s.next_hop:
            s.send(s.next_hop[target], Packet(source=source, target=target))
            return
        for neighbour in s.neighbours:
            if neighbour is not came_from:
                s.send(neighbour, Packet(source=source, target=target))

    @action
    def inject(self, s: Switch, target: Switch) -> None:
        require(s is not target and self.injected < self.packets)
        self.injected += 1
        self.forward(s, s, target, None)

    @receive
    def on_packet(self, s: Switch, m: Packet) -> None:
        if s is not m.source and (self.bug or m.source not in s.next_hop):
            s.next_hop[m.source] = m.src
        if s is not m.target:
            self.forward(s, m.source, m.target, m.src)

    @always
    def loop_free(self, s: Switch, target: Switch) -> bool:
        for _ in range(self.nodes):
            if target not in s.next_hop:
                return True
            s = s.next_hop[target]
        return False
