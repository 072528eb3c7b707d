"""The smallest models for parts of a run and of its audits that the catalogue and generated models miss."""

from __future__ import annotations

from copy import deepcopy
from operator import eq, ge
from typing import Any

import pytest

from dscheck import (
    Counter,
    Message,
    Model,
    ModelError,
    Node,
    Verdict,
    action,
    always,
    before,
    bound,
    counter,
    each,
    every_step,
    explore,
    receive,
    refines,
    require,
    var,
    view,
)
from dscheck.checker.rules.slot import Slot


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


class Tally(Model):
    total: Counter = var(counter(0))

    @action
    def count(self):
        require(self.total < 3)
        self.total.add(1)


class Alarm(Model):
    rings: bool = var(False)

    @action
    def ring(self):
        self.rings = True


@pytest.mark.sampled(3)
@pytest.mark.parametrize("direct", ["off", "on"])
@pytest.mark.parametrize(("compare", "verdict"), [(ge, Verdict.HOLDS), (eq, Verdict.VIOLATED)])
def test_a_mapping_may_compare_a_counter(direct, compare, verdict):
    class Mapped(Tally):
        @refines(lambda self: Alarm())
        def is_an_alarm(self, spec):
            spec.rings = compare(self.total, 2)

    assert explore(Mapped(), deadlock=False, direct=direct).verdict is verdict


def test_a_run_reads_the_whole_value_if_a_slot_has_stopped_applying_its_views(monkeypatch):
    def create_limited(slot, *arguments, create=Slot.__init__, **options):
        create(slot, *arguments, **options)
        slot.view_limit = 1

    monkeypatch.setattr(Slot, "__init__", create_limited)
    assert explore(Tally(), deadlock=False, direct="off").states == 4


def test_a_step_property_that_changes_the_state_is_refused_by_its_name():
    class Meddling(Alarm):
        @every_step
        def meddles(self):
            self.rings = before(lambda: self.rings)
            return True

    with pytest.raises(ModelError, match=r"meddles \w+ .*must only read"):
        explore(Meddling(), deadlock=False, direct="off")


def test_a_deep_copy_of_a_table_uses_the_callers_memo():
    class Renaming(Model):
        owners: dict[range(2), Peer | None] = var(each(None))

        def setup(self):
            self.a, self.b = self.make(Peer, 2, "p")

        @action
        def claim(self):
            self.owners[0] = self.a

        @always
        def is_renamed(self):
            return deepcopy(self.owners, {id(self.a): self.b})[0] is not self.a

    assert explore(Renaming(), deadlock=False, direct="off").verdict is Verdict.HOLDS
