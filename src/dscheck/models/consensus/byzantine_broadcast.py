"""Bracha's Byzantine reliable broadcast: all correct processes deliver the same value, or none does.

Of n processes, up to t are Byzantine ("traitors"), and a faulty sender may send a different value to each
process. So every process broadcasts in two more rounds, ECHO and READY.

A process sends ECHO for the first value that it receives from the sender. It sends READY for a value after
more than (n + t) / 2 ECHOs, which only one value can get. It also does so after t + 1 READYs, since one of
those is from a correct process (amplification). It delivers the value after 2t + 1 READYs. All correct
processes then get t + 1, and follow.

This works if n > 3t (Bracha, "Asynchronous Byzantine Agreement Protocols", 1987). Asynchronous BFT protocols
such as HoneyBadgerBFT build on it.

Messages of correct processes arrive eventually. Faulty processes are not nodes: each threshold may be reached
with their messages, but need not be. Left out: the messages themselves (a process counts those sent so far),
and more than one broadcast.
"""

from typing import ClassVar, Literal

from dscheck import (
    Count,
    Model,
    Node,
    action,
    always,
    choose,
    each,
    eventually,
    leads_to,
    mutant,
    param,
    require,
    sometimes,
    var,
)

Value = Literal["A", "B"]


class Process(Node):
    """A correct process."""

    echoed: Value | None = var(None)
    vouched: Value | None = var(None)
    """The value of its READY."""
    delivered: Value | None = var(None)


class ByzantineBroadcast(Model):
    """Byzantine reliable broadcast (Bracha): correct processes deliver one value, despite faulty ones."""

    pinned: ClassVar = (
        Count({}, 665, 2_724),
        Count({"processes": 7, "traitors": 2}, 62_461),
    )
    processes: int = param(4, "processes", least=3)
    traitors: int = param(1, "Byzantine processes among them (t)", least=1)

    sent: Value | None = var(None)
    """The value of a correct sender; None if the sender is faulty."""
    echoes: dict[Value, set[Process]] = var(each(set()))
    """The correct processes that have sent ECHO for each value."""
    vouchers: dict[Value, set[Process]] = var(each(set()))
    """The correct processes that have sent READY for each value."""

    def setup(self) -> None:
        self.make(Process, self.processes - self.traitors, "p")
        self.sent = choose(("A", None))

    # -- steps of correct processes

    @action
    def echo(self, p: Process, v: Value) -> None:
        require(v == self.sent)
        self.send_echo(p, v)

    def send_echo(self, p: Process, v: Value) -> None:
        require(p.echoed is None)
        p.echoed = v
        self.echoes[v].add(p)

    @action
    def ready(self, p: Process, v: Value) -> None:
        """Send READY, counting only messages from correct processes."""
        self.send_ready(p, v, lies=0)

    def send_ready(self, p: Process, v: Value, lies: int) -> None:
        """Send READY if a threshold is reached. `lies` is the number of messages from faulty processes."""
        require(p.vouched is None)
        require(
            self.is_echo_quorum(len(self.echoes[v]) + lies)
            or self.is_amplification_quorum(len(self.vouchers[v]) + lies)
        )
        p.vouched = v
        self.vouchers[v].add(p)

    @action
    def deliver(self, p: Process, v: Value) -> None:
        self.accept(p, v, lies=0)

    def accept(self, p: Process, v: Value, lies: int) -> None:
        """Deliver the value if there are enough READYs, `lies` of them from faulty processes."""
        require(p.delivered is None and self.is_delivery_quorum(len(self.vouchers[v]) + lies))
        p.delivered = v

    def is_echo_quorum(self, echoes: int) -> bool:
        """Test for an ECHO quorum. Any two of them share a correct process."""
        return 2 * echoes > self.processes + self.traitors

    def is_amplification_quorum(self, vouchers: int) -> bool:
        """Test for t + 1 READYs, at least one of which is from a correct process."""
        return vouchers > self.traitors

    def is_delivery_quorum(self, vouchers: int) -> bool:
        """Test for 2t + 1 READYs, so that every correct process will get t + 1."""
        return vouchers > 2 * self.traitors

    # -- the same steps, counting messages from faulty processes

    @action(fair=False)
    def echo_a_traitor(self, p: Process, v: Value) -> None:
        """Echo any value, because a faulty sender may send a different one to each process."""
        require(self.sent is None)
        self.send_echo(p, v)

    @action(fair=False)
    def ready_with_traitors(self, p: Process, v: Value) -> None:
        self.send_ready(p, v, lies=self.traitors)

    @action(fair=False)
    def deliver_with_traitors(self, p: Process, v: Value) -> None:
        self.accept(p, v, lies=self.traitors)

    # -- properties

    @always
    def agreement(self, p: Process, q: Process) -> bool:
        return None in (p.delivered, q.delivered) or p.delivered == q.delivered

    @eventually
    def validity(self, p: Process) -> bool:
        """If the sender is correct, every correct process delivers its value."""
        return self.sent is None or p.delivered == self.sent

    @leads_to
    def totality(self, p: Process, q: Process) -> tuple[bool, bool]:
        """If one correct process delivers, all do."""
        return p.delivered is not None, q.delivered is not None

    @sometimes
    def delivers(self, v: Value) -> bool:
        return all(p.delivered == v for p in self.all(Process))

    @sometimes
    def traitors_take_effect(self, p: Process, v: Value) -> bool:
        """A faulty sender's value is delivered, although correct processes alone reach neither quorum."""
        has_quorum = self.is_echo_quorum(len(self.echoes[v])) or self.is_delivery_quorum(
            len(self.vouchers[v])
        )
        return self.sent is None and p.delivered == v and not has_quorum


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=ByzantineBroadcast, breaks="validity", steps=2)
class TooFewProcesses(ByzantineBroadcast):
    """n = 3t: if the faulty process is silent, the other two wait forever."""

    processes: int = param(3, "processes", least=3)


@mutant(of=ByzantineBroadcast, breaks="agreement", steps=6, params={"processes": 3})
class QuorumsOfTwo(ByzantineBroadcast):
    """With n = 3t, quorums shrink to two. The faulty process forms one with each correct process."""

    def is_echo_quorum(self, echoes: int) -> bool:
        return echoes >= 2

    def is_delivery_quorum(self, vouchers: int) -> bool:
        return vouchers >= 2


@mutant(of=ByzantineBroadcast, breaks="totality", steps=6)
class SmallEchoQuorum(ByzantineBroadcast):
    """The ECHO quorum is only n / 2, so correct processes send READY for different values."""

    def is_echo_quorum(self, echoes: int) -> bool:
        return 2 * echoes >= self.processes


@mutant(of=ByzantineBroadcast, breaks="validity", steps=6)
class SmallAmplificationQuorum(ByzantineBroadcast):
    """t READYs are amplified, although all of them may be from faulty processes."""

    def is_amplification_quorum(self, vouchers: int) -> bool:
        return vouchers >= self.traitors


@mutant(of=ByzantineBroadcast, breaks="totality", steps=5)
class NoAmplification(ByzantineBroadcast):
    """There is no READY amplification, so a process with too few ECHOs never delivers."""

    def is_amplification_quorum(self, vouchers: int) -> bool:
        return False


@mutant(of=ByzantineBroadcast, breaks="totality", steps=4)
class SmallDeliveryQuorum(ByzantineBroadcast):
    """A process delivers after 2t READYs, which may be too few for the others to follow."""

    def is_delivery_quorum(self, vouchers: int) -> bool:
        return vouchers >= 2 * self.traitors
