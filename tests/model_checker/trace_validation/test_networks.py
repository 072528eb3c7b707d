"""`follow` and `explore` agree on what each kind of network can do."""

from __future__ import annotations

from itertools import product

import pytest

from dscheck import Message, Model, Node, action, always, budget, explore, follow, receive, require, var
from dscheck.checker.notation.network import NETWORK_KINDS

pytestmark = pytest.mark.slow

EVENTS = [(name, number) for name in ("send", "on_item") for number in (0, 1)]
LENGTH = 4
"""By symmetry, only the logs that begin with the first event are compared."""


class Item(Message):
    number: int


class End(Node): ...


def make_model(kind, fault, histories):
    """Return a model that remembers its events. Its invariant adds those of each state to `histories`."""

    class Channel(Model):
        network = kind
        events: tuple = var(())

        def setup(self):
            self.left, self.right = self.make(End, 2, "e")

        def note(self, name, number):
            require(len(self.events) < LENGTH)
            self.events += ((name, number),)

        @action
        def send(self, number: range(2)):
            self.note("send", number)
            self.left.send(self.right, Item(number=number))

        @receive
        def on_item(self, end: End, m: Item):
            self.note("on_item", m.number)

        @always
        def is_collected(self):
            return histories.add(self.events) is None

    if not fault:
        return Channel

    class Faulty(Channel):
        faults: int = budget(fault, LENGTH)

    return Faulty


def explore_histories(kind, fault):
    explore(make_model(kind, fault, histories := set()))
    return {events for events in histories if len(events) == LENGTH and events[0] == EVENTS[0]}


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("kind", "fault"),
    [
        (kind, fault)
        for kind, rules in NETWORK_KINDS.items()
        for fault in ("", "lose", "duplicate")
        if rules.removes_delivered or not fault
    ],
)
def test_a_log_fits_exactly_if_explore_reaches_it(kind, fault):
    model, fitting, unmerged = make_model(kind, fault, set())(), set(), set()
    for rest in product(EVENTS, repeat=LENGTH - 1):
        events = (EVENTS[0], *rest)
        log = [{"action": name, "number": number} for name, number in events]
        if result := follow(model, log, properties=(), hidden=()):
            (unmerged if result.liberties["unmerged_messages"] else fitting).add(events)
    assert fitting == explore_histories(kind, fault)
    assert unmerged == (explore_histories("bag", fault) - fitting if kind == "set" else set())
