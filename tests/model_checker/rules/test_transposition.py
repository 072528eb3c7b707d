"""Symmetry swaps two nodes in every kind of value that a variable or a message may hold."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any, NamedTuple

import pytest

from dscheck import Message, Model, Node, action, explore, receive, require, var


class Peer(Node):
    has_sent: bool = var(False)
    kept: Any = var(None)


class Note(Message):
    content: Any


class Pair(NamedTuple):
    number: int
    peer: Peer


@dataclass(frozen=True)
class Record:
    peer: Peer


CONTENTS = {
    "list": lambda peer: [peer, 1],
    "dict": lambda peer: {peer: {peer}},
    "tuples": lambda peer: (Pair(1, peer), frozenset({peer}), peer.name),
    "record": Record,
}


@pytest.mark.parametrize(("content", "network"), list(zip(CONTENTS, ["set", "fifo"] * 2, strict=True)))
def test_states_that_differ_by_a_swap_are_one_orbit(content, network):
    class Notes(Model):
        def setup(self):
            self.make(Peer, 2, "p")

        @action
        def send(self, peer: Peer):
            require(not peer.has_sent)
            peer.has_sent = True
            peer.send(peer, Note(content=CONTENTS[content](peer)))

        @receive
        def keep(self, peer: Peer, note: Note):
            peer.kept = note.content

    result = explore(type("Variant", (Notes,), {"network": network})(), symmetry="on", audit="none")
    assert (result.states, result.symmetry.visited) == (9, 6)
