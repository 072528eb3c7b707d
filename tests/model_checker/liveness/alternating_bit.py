"""The alternating bit protocol: a sender retransmits until acknowledged, and one bit marks new values.

After Bartlett, Scantlebury and Wilkinson, "A Note on Reliable Full-duplex Transmission over Half-duplex
Links" (1969). Follows AlternatingBit.tla (Lamport, "Specifying Systems") step by step.
"""

from __future__ import annotations

from typing import Literal

from dscheck import Model, action, bound, choose, leads_to, require, var

Datum = Literal["a", "b"]


class AlternatingBit(Model):
    """Both channels are lossy FIFOs, and receiving is strongly fair."""

    messages: tuple[tuple[bool, Datum], ...] = var(())
    acks: tuple[bool, ...] = var(())
    bit: bool = var(False)
    acked: bool = var(False)
    last: bool = var(False)
    """The bit that the receiver saw last."""
    sent: Datum = var("a")
    received: Datum = var("a")

    def setup(self) -> None:
        self.bit = self.acked = self.last = choose((False, True))
        self.sent, self.received = choose(("a", "b")), choose(("a", "b"))

    @action(fair=False)
    def send(self, value: Datum) -> None:
        require(self.acked == self.bit)
        self.sent, self.bit = value, not self.bit
        self.messages += ((self.bit, value),)

    @action
    def send_again(self) -> None:
        require(self.acked != self.bit)
        self.messages += ((self.bit, self.sent),)

    @action(fair="strong")
    def receive(self) -> None:
        require(len(self.messages) > 0)
        (self.last, self.received), *rest = self.messages
        self.messages = tuple(rest)

    @action
    def acknowledge(self) -> None:
        self.acks += (self.last,)

    @action(fair="strong")
    def receive_ack(self) -> None:
        require(len(self.acks) > 0)
        self.acked, *rest = self.acks
        self.acks = tuple(rest)

    @action(fair=False)
    def lose_message(self) -> None:
        at = choose(range(len(self.messages)))
        self.messages = self.messages[:at] + self.messages[at + 1 :]

    @action(fair=False)
    def lose_ack(self) -> None:
        at = choose(range(len(self.acks)))
        self.acks = self.acks[:at] + self.acks[at + 1 :]

    @bound
    def channels_are_short(self) -> bool:
        return len(self.messages) <= 2 and len(self.acks) <= 2

    @leads_to
    def arrives(self, value: Datum) -> tuple[bool, bool]:
        return self.sent == value and self.bit != self.acked, self.received == value


class WeaklyFairBit(AlternatingBit):
    """With only weak fairness, every message may be lost before it is received."""

    @action(fair="weak")
    def receive(self) -> None:
        super().receive()

    @action(fair="weak")
    def receive_ack(self) -> None:
        super().receive_ack()
