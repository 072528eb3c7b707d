"""Termination detection on a ring (Safra's algorithm), with a mapping for the log of a public implementation.

An active node may send payloads, the messages of the computation, and an idle node becomes active when it
receives one. The computation has terminated when all nodes are idle and no payload is in flight.

To detect that, the initiator sends a token round the ring. A node passes it on when it is idle, and adds its
count of payloads sent minus payloads received. A sum of zero is not enough, since a node may become active
behind the token. So a receipt makes a node black, and a black node makes the token black. The initiator
announces termination only after a white round with the sum zero, and otherwise starts another.

After Dijkstra, "Shmuel Safra's version of termination detection" (EWD 998), as specified by EWD998Chan.tla in
the TLA+ examples. `read_event` translates the log that comes with that specification into steps, for
`dscheck follow`.
"""

from typing import Any, ClassVar, Literal

from dscheck import (
    Count,
    Message,
    Model,
    Node,
    Reading,
    Start,
    action,
    always,
    bound,
    mapping,
    mutant,
    param,
    receive,
    require,
    sometimes,
    var,
)

Color = Literal["white", "black"]


class Payload(Message): ...


class Token(Message):
    """The token. `q` is the sum of the counters of the nodes that it has passed in this round."""

    q: int
    color: Color


class Process(Node):
    active: bool = var(True)
    color: Color = var("white")
    counter: int = var(0)
    """Payloads sent minus payloads received."""
    token: tuple[int, Color] | None = var(None)
    """The `q` and color of the token, while this node holds it."""


class Ewd998(Model):
    """The initiator announces termination only if all nodes are idle and no payload is in flight."""

    pinned: ClassVar = (Count({"nodes": 2, "payloads": 2}, 3_095, 11_555), Count({}, 23_369, 134_100))
    nodes: int = param(3, "nodes in the ring", least=2)
    payloads: int = param(1, "bound: payloads in flight, and the size of a counter")
    network = "bag"
    announced: bool = var(False)

    def setup(self) -> None:
        self.ring = self.make(Process, self.nodes, "p")
        # The first node is the initiator. A black token makes it start a round.
        self.ring[0].token = 0, "black"

    @action
    def send_payload(self, p: Process, to: Process) -> None:
        require(p.active and to is not p)
        p.counter += 1
        p.send(to, Payload())

    @receive
    def on_payload(self, p: Process, m: Payload) -> None:
        p.active, p.color, p.counter = True, "black", p.counter - 1

    @action
    def deactivate(self, p: Process) -> None:
        require(p.active)
        p.active = False

    @receive
    def on_token(self, p: Process, m: Token) -> None:
        p.token = m.q, m.color

    @action
    def pass_token(self, p: Process) -> None:
        """An idle node adds its counter and color. The initiator starts a new round if this one failed."""
        require(p.token is not None)
        if p is self.ring[0]:
            require(not self.is_conclusive(p))
            token = Token(q=0, color="white")
        else:
            require(not p.active)
            token = self.update_token(p)
        p.token, p.color = None, "white"
        p.send(self.ring[self.ring.index(p) - 1], token)

    def update_token(self, p: Process) -> Token:
        q, color = p.token or (0, "white")
        return Token(q=q + p.counter, color="black" if p.color == "black" else color)

    def is_conclusive(self, p: Process) -> bool:
        """Return whether the token and the initiator are white, and all counters add up to zero."""
        return p.token == (-p.counter, "white") and p.color == "white"

    @action
    def announce(self) -> None:
        require(not self.announced and not self.ring[0].active and self.is_conclusive(self.ring[0]))
        self.announced = True

    @always
    def announces_only_termination(self) -> bool:
        return not self.announced or not (any(p.active for p in self.ring) or self.in_flight(Payload))

    @sometimes
    def announces(self) -> bool:
        return self.announced

    @sometimes
    def announces_after_a_payload(self) -> bool:
        """Termination is detected after a payload between two nodes, if the bound allows one."""
        return (self.announced and any(p.counter for p in self.ring)) or self.payloads == 0

    @bound
    def is_small(self) -> bool:
        counters = [p.counter for p in self.ring]
        # The sum of the counters is the number of payloads in flight.
        return max(sum(counters), *map(abs, counters)) <= self.payloads

    @mapping(complete_sends=True)
    def read_event(self, record: Any) -> Reading | list[Reading] | Start | None:
        """Read a send (`>`), a receipt (`<`) or a deactivation (`d`).

        A message is a token (`tok`), a payload (`pl`) or the announcement (`trm`). `vc` is a vector clock.
        The record with `N` gives the number of nodes.
        """
        if "N" in record:
            return Start(nodes=record["N"])
        p, packet = self.ring[record["node"]], record["pkt"]
        clock, fields = packet["vc"], dict(packet.get("msg", {}))
        if record["event"] == "d":
            return Reading("deactivate", [p], clock=clock)
        kind, src, dst = fields.pop("type"), self.ring[packet["snd"]], self.ring[packet["rcv"]]
        if kind == "trm":  # the initiator sends this to itself first, and then to the others
            return Reading("announce", clock=clock) if record["event"] == ">" and src is dst else []
        message = {"type": {"tok": Token, "pl": Payload}[kind], "src": src, "dst": dst, **fields}
        if record["event"] == ">":
            step = ("pass_token", [p]) if kind == "tok" else ("send_payload", [p, dst])
            return Reading(*step, sends=message, clock=clock)
        if record["event"] != "<":
            return None
        readings = [Reading(receives=message, clock=clock)]
        if kind == "tok":  # an active node puts the token back into its inbox, and logs it again
            readings.append(Reading(node=p, before={"token": (fields["q"], fields["color"])}, clock=clock))
        return readings


@mutant(of=Ewd998, breaks="announces_only_termination", steps=14)
class StaysWhite(Ewd998):
    """A receipt does not make a node black, so the token misses a node that became active behind it."""

    def on_payload(self, p: Process, m: Payload) -> None:
        p.active, p.counter = True, p.counter - 1


@mutant(of=Ewd998, breaks="announces_only_termination", steps=11)
class IgnoresMessageCount(Ewd998):
    """The initiator ignores the sum, and so the payloads that are still in flight."""

    def is_conclusive(self, p: Process) -> bool:
        return p.token is not None and p.token[1] == p.color == "white"
