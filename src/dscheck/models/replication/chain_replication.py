"""Chain replication: updates flow from the head to the tail, which replies and serves all queries.

After van Renesse and Schneider, "Chain Replication for Supporting High Throughput and Availability", OSDI
2004. Every server has all updates that the tail has, so no failure can undo an acknowledged or observed
write. A master removes a failed server from the chain, and its predecessor resends what may have been lost.

As in the paper, servers are fail-stop, links are FIFO, and the master never fails (the paper's prototype
replicates it with Paxos). Here all servers and clients see a new chain at once. Left out: acknowledgements
and the Sent lists, so a predecessor resends its whole history; extending the chain; and retries of clients.
"""

from typing import ClassVar, Literal

from dscheck import (
    Count,
    Message,
    Model,
    Node,
    action,
    always,
    invoke,
    linearizable,
    mutant,
    param,
    receive,
    require,
    respond,
    sometimes,
    var,
)
from dscheck.specifications import Register


class Client(Node):
    """A client that writes its name once, and reads any number of times."""

    writes: Literal["not yet", "now", "done"] = var("not yet")
    """The progress of its write: "now" lasts from the invocation to the tail's reply."""


class Update(Message):
    """An update with its sequence number. The client that wrote it stands for the value."""

    number: int
    write: Client


class Server(Node):
    log: tuple[Client, ...] = var(())
    """The applied updates, in order: Hist in the paper."""


class ChainReplication(Model):
    """Chain replication: the servers implement a linearizable register despite fail-stop failures."""

    network = "fifo"
    pinned: ClassVar = (Count({"clients": 1}, 24, 43), Count({}, 248), Count({"clients": 3}, 3_238))
    servers: int = param(3, "servers", least=1)
    clients: int = param(2, "clients", least=1)
    failures: int = param(1, "servers that fail", least=0)

    chain: tuple[Server, ...] = var(())
    """The servers that have not failed, from head to tail."""

    def setup(self) -> None:
        self.make(Client, self.clients, "c")
        self.chain = tuple(self.make(Server, self.servers, "s"))

    # -- clients

    @action
    def write(self, c: Client) -> None:
        require(c.writes == "not yet")
        c.writes = "now"
        invoke(c, "write", c.name)
        self.apply_update(self.chain[0], c)

    @action
    def read(self, c: Client, s: Server) -> None:
        require(c.writes != "now" and self.may_read(s))
        invoke(c, "read")
        respond(c, s.log[-1].name if s.log else None)

    def may_read(self, s: Server) -> bool:
        return s is self.chain[-1]

    # -- the chain

    def apply_update(self, s: Server, write: Client) -> None:
        """Apply an update, and forward it. The tail replies to the client instead."""
        s.log += (write,)
        self.forward(s, len(s.log))

    def forward(self, s: Server, number: int) -> None:
        """Send an update to the successor. The tail has none, and replies to the client."""
        write = s.log[number - 1]
        if s is not self.chain[-1]:
            s.send(self.chain[self.chain.index(s) + 1], Update(number=number, write=write))
        elif write.writes == "now":
            write.writes = "done"
            respond(write)

    @receive
    def on_update(self, s: Server, m: Update) -> None:
        require(s in self.chain)
        if m.number > len(s.log):  # not a duplicate
            self.apply_update(s, m.write)

    @action
    def fail(self, s: Server) -> None:
        """Remove a failed server from the chain, as the master does."""
        require(s in self.chain and len(self.chain) > max(1, self.servers - self.failures))
        at = self.chain.index(s)
        self.chain = tuple(other for other in self.chain if other is not s)
        if at > 0:
            self.repair(self.chain[at - 1])

    def repair(self, s: Server) -> None:
        """Resend all updates to the new successor, or reply to their clients if `s` is the new tail."""
        for number in range(1, len(s.log) + 1):
            self.forward(s, number)

    # -- properties

    @linearizable(Register())
    def linearizability(self) -> None:
        """Each operation takes effect at one point between invocation and response."""

    @always
    def update_propagation(self, a: Server, b: Server) -> bool:
        """The Update Propagation Invariant: a server's history is a prefix of its predecessors'."""
        if a not in self.chain or b not in self.chain or self.chain.index(a) > self.chain.index(b):
            return True
        return a.log[: len(b.log)] == b.log

    @always
    def answered(self, c: Client) -> bool:
        """Every write that the tail has applied is acknowledged."""
        return c.writes == "done" or c not in self.chain[-1].log

    @sometimes
    def all_written(self) -> bool:
        return all(c.writes == "done" for c in self.all(Client))


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=ChainReplication, breaks="linearizability", steps=3)
class ReadsFromAnyServer(ChainReplication):
    """Any server answers queries, so a client can read a new value and then the old one."""

    def may_read(self, s: Server) -> bool:
        return s in self.chain


@mutant(of=ChainReplication, breaks="linearizability", steps=4)
class ReadsFromOldTail(ChainReplication):
    """The master removes a tail that is only slow, and clients with a stale view still read from it."""

    def may_read(self, s: Server) -> bool:
        return s in (self.chain[-1], self.all(Server)[-1])


@mutant(of=ChainReplication, breaks="update_propagation", steps=4)
class NoResend(ChainReplication):
    """Updates that a failed middle server had not forwarded are not resent."""

    def repair(self, s: Server) -> None:
        if s is self.chain[-1]:
            super().repair(s)


@mutant(of=ChainReplication, breaks="answered", steps=3)
class NoReplyFromNewTail(ChainReplication):
    """A new tail does not reply to the updates that it had forwarded to the old one."""

    def repair(self, s: Server) -> None:
        if s is not self.chain[-1]:
            super().repair(s)
