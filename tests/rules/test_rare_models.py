"""The smallest models for parts of a run and of its audits that the catalogue and generated models miss."""

from __future__ import annotations

from typing import Any

import pytest

from dscheck import (
    Message,
    Model,
    Node,
    Verdict,
    action,
    always,
    before,
    bound,
    every_step,
    explore,
    receive,
    require,
    var,
    view,
)


class Peer(Node):
    pass


class Ping(Message):
    number: int


class Pinging(Model):
    sent: int = var(0)

    def setup(self):
        self.a, self.b = self.make(Peer, 2, "p")

    @action
    def ping(self):
        require(self.sent < 2)
        self.sent += 1
        self.a.send(self.b, Ping(number=self.sent))

    @receive
    def on_ping(self, peer: Peer, ping: Ping):
        pass


def test_a_view_of_messages_alone_keeps_every_variable():
    class Hidden(Pinging):
        @view
        def nothing(self, ping: Ping):
            return None

    assert explore(Hidden(), audit="none").states == 3


def test_the_first_direct_run_finds_the_messages_of_setup():
    class Started(Pinging):
        def setup(self):
            super().setup()
            self.a.send(self.b, Ping(number=0))

        ping = None

        @action
        def notice(self):
            require(not self.sent)
            self.sent = len(self.in_flight(Ping))

    assert explore(Started(), direct="on", audit="none").states == 4


class Nested(Model):
    """The only dict is part of a value, and is stored with its keys in either order."""

    held: Any = var(None)
    steps: int = var(0)

    @action
    def store(self, first: range(2)):
        require(self.held is None)
        self.held = ({first: 0, 1 - first: 0},)

    @action
    def wait(self):
        require(self.held is not None)
        self.steps += 1

    @bound
    def is_short(self):
        return self.steps < 2


class CheckedState(Nested):
    @always
    def begins_with_zero(self):
        return self.steps == 0 or next(iter(self.held[0])) == 0


class CheckedStep(Nested):
    @every_step
    def began_with_zero(self):
        return before(lambda: self.steps == 0 or next(iter(self.held[0])) == 0)


@pytest.mark.parametrize("model", [CheckedState, CheckedStep])
def test_a_property_that_depends_on_the_order_of_a_nested_dict_is_checked_in_both_orders(model):
    assert explore(model()).verdict is Verdict.VIOLATED
