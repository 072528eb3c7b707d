"""Message ordering in a chat room: a sequencer gives total order and causal order.

The network can deliver a reply before its question, and the clocks of phones are skewed. So the server
assigns sequence numbers, and each phone shows messages in that order, holding back any that arrive early. A
phone resends its message until it appears in the room, and the server deduplicates by message id.

Messages may be delayed or duplicated. `complete` assumes that none is lost forever: the persistent network
stands for retransmission. Each phone writes once, so the author represents both the message and its id.
"""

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


class Post(Message):
    """A new chat message, from its author to the server."""


class Deliver(Message):
    """A chat message with its sequence number, from the server to a phone."""

    number: int
    author: Phone


class Phone(Node):
    shown: list[Phone] = var([])
    """The authors of the displayed messages, in order."""
    answers: Phone | None = var(None)
    """The author of the last message that was displayed when this phone wrote."""
    wrote: bool = var(False)


class Room(Node):
    """The server, which is the sequencer of the room."""

    log: list[Phone] = var([])
    """The authors of the messages, in the order of their sequence numbers."""


class ChatOrdering(Model):
    """Chat with a sequencer: all phones show one total order, with no reply before its question."""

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
        p.send(self.room, Post())

    @receive
    def on_post(self, r: Room, m: Post) -> None:
        require(self.is_new(r, m))
        r.log.append(m.src)
        for p in self.all(Phone):
            r.send(p, Deliver(number=len(r.log), author=m.src))

    def is_new(self, r: Room, m: Post) -> bool:
        return m.src not in r.log

    @receive
    def on_deliver(self, p: Phone, m: Deliver) -> None:
        require(self.is_next(p, m))
        self.show(p, m.author)

    def is_next(self, p: Phone, m: Deliver) -> bool:
        return m.number == len(p.shown) + 1

    def show(self, p: Phone, author: Phone) -> None:
        p.shown.append(author)

    # -- properties

    @always
    def causal_order(self, p: Phone, author: Phone) -> bool:
        """A reply is shown only after the message that it answers."""
        if author not in p.shown or author.answers is None:
            return True
        return author.answers in p.shown[: p.shown.index(author)]

    @always
    def total_order(self, a: Phone, b: Phone) -> bool:
        both = min(len(a.shown), len(b.shown))
        return a.shown[:both] == b.shown[:both]

    @always
    def no_duplicates(self, p: Phone, author: Phone) -> bool:
        return p.shown.count(author) <= 1

    @eventually_always
    def complete(self, p: Phone, author: Phone) -> bool:
        """Eventually every phone shows every message."""
        return author.wrote == (author in p.shown)

    @sometimes
    def all_shown(self, p: Phone) -> bool:
        return len(p.shown) == self.phones


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=ChatOrdering, breaks="total_order", steps=6)
class ArrivalOrder(ChatOrdering):
    """A phone shows messages in order of arrival."""

    def is_next(self, p: Phone, m: Deliver) -> bool:
        return m.author not in p.shown


@mutant(of=ChatOrdering, breaks="causal_order", steps=6)
class WallClockOrder(ChatOrdering):
    """Messages are sorted by the senders' clocks, and the clock of p2 is behind that of p1."""

    def show(self, p: Phone, author: Phone) -> None:
        p.shown = sorted([*p.shown, author], reverse=True)


@mutant(of=ChatOrdering, breaks="no_duplicates", steps=5)
class NoDeduplication(ChatOrdering):
    """The server does not deduplicate by message id."""

    def is_new(self, r: Room, m: Post) -> bool:
        return len(r.log) < 2 * self.phones  # keeps the log finite
