"""A chat room: everybody reads the messages in one order, and no answer before its question.

The network may deliver an answer before the question, and the clocks of phones differ.  So the server numbers
the messages of a room, and a phone shows them by these numbers, without gaps: what comes too early must wait.
Who does not see an own message in the room sends it again; it has an id, by which the server knows it.

A message on its way may be late or repeated.  `complete` assumes that none is lost forever: phones and the
server resend a message until it is accepted, which the persistent network stands for.  Everybody writes
once, and the author stands for the message and its id.
"""

from __future__ import annotations

from typing import ClassVar

from dscheck import (
    Count,
    Message,
    Model,
    Node,
    action,
    always,
    eventually_always,
    mutant,
    param,
    receive,
    require,
    sometimes,
    var,
)


class Say(Message): ...


class Said(Message):
    number: int
    author: Phone


class Phone(Node):
    shown: list[Phone] = var([])
    """Whose messages one reads on it, from above."""
    answers: Phone | None = var(None)
    """What was the last message when this one was written."""
    wrote: bool = var(False)


class Room(Node):
    """What the server has of it."""

    log: list[Phone] = var([])


class ChatOrdering(Model):
    """All see the same, as far as they see it."""

    pinned: ClassVar = (Count({"phones": 1}, 4, 3), Count({"phones": 2}, 54, 84), Count({}, 2_480, 6_027))
    network = "persistent"
    phones: int = param(3, "phones in the room", least=1)

    def setup(self) -> None:
        self.make(Phone, self.phones, "p")
        [self.room] = self.make(Room, 1, "room")

    @action(fair=False)
    def write(self, p: Phone) -> None:
        require(not p.wrote)
        p.wrote = True
        p.answers = p.shown[-1] if p.shown else None
        p.send(self.room, Say())

    @receive
    def on_say(self, r: Room, m: Say) -> None:
        require(self.is_new(r, m))
        r.log.append(m.src)
        for p in self.all(Phone):
            r.send(p, Said(number=len(r.log), author=m.src))

    def is_new(self, r: Room, m: Say) -> bool:
        return m.src not in r.log

    @receive
    def on_said(self, p: Phone, m: Said) -> None:
        require(self.is_next(p, m))
        self.show(p, m.author)

    def is_next(self, p: Phone, m: Said) -> bool:
        return m.number == len(p.shown) + 1

    def show(self, p: Phone, author: Phone) -> None:
        p.shown.append(author)

    # -- what must hold

    @always
    def question_before_answer(self, p: Phone, author: Phone) -> bool:
        if author not in p.shown or author.answers is None:
            return True
        return author.answers in p.shown[: p.shown.index(author)]

    @always
    def one_order(self, a: Phone, b: Phone) -> bool:
        both = min(len(a.shown), len(b.shown))
        return a.shown[:both] == b.shown[:both]

    @always
    def nothing_twice(self, p: Phone, author: Phone) -> bool:
        return p.shown.count(author) <= 1

    @eventually_always
    def complete(self, p: Phone, author: Phone) -> bool:
        return author.wrote == (author in p.shown)

    @sometimes
    def full(self, p: Phone) -> bool:
        return len(p.shown) == self.phones


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=ChatOrdering, breaks="one_order", steps=6)
class ShowsWhatComes(ChatOrdering):
    """A phone shows messages in the order in which they arrive."""

    def is_next(self, p: Phone, m: Said) -> bool:
        return m.author not in p.shown


@mutant(of=ChatOrdering, breaks="question_before_answer", steps=6)
class SortsByTheClock(ChatOrdering):
    """Messages are sorted by the clocks of the phones, and the clock of p2 is behind that of p1."""

    def show(self, p: Phone, author: Phone) -> None:
        p.shown = sorted([*p.shown, author], reverse=True)


@mutant(of=ChatOrdering, breaks="nothing_twice", steps=5)
class TakesARepetitionForNew(ChatOrdering):
    """The server does not look at the id of a message."""

    def is_new(self, r: Room, m: Say) -> bool:
        return len(r.log) < 2 * self.phones  # else there is no end of them
