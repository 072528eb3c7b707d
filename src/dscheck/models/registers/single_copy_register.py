"""An unreplicated register: linearizable with one server, but not with several.

After the example of the same name in Stateright (Nadal 2020). Every client writes its own letter, and then
reads. With two servers, a client may read from the one that lacks its write.
"""

from typing import ClassVar, Literal

from dscheck import (
    Count,
    Message,
    Model,
    Node,
    action,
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


class Put(Message):
    value: str


class PutDone(Message): ...


class Get(Message): ...


class Got(Message):
    value: str | None


class Server(Node):
    value: str | None = var(None)


class Client(Node):
    doing: Literal["nothing", "put", "get", "done"] = var("nothing")


class SingleCopyRegister(Model):
    """A single-copy register: linearizable as long as there is only one server."""

    server: ClassVar[type[Server]] = Server
    pinned: ClassVar = (Count({}, 104), Count({"clients": 3}, 3_758), Count({"clients": 4}, 251_408))
    servers: int = param(1, "servers, each with a copy of its own", least=1)
    clients: int = param(2, "clients", least=1, most=26)

    def setup(self) -> None:
        self.copies = self.make(self.server, self.servers, "s")
        self.users = self.make(Client, self.clients, "c")

    def server_for(self, c: Client, turn: int) -> Server:
        """Return the server for a client's request with this number."""
        return self.copies[(self.users.index(c) + turn) % self.servers]

    @action
    def put(self, c: Client) -> None:
        require(c.doing == "nothing")
        self.begin(c)

    def begin(self, c: Client) -> None:
        """Invoke a write of the client's own letter."""
        letter = chr(ord("A") + self.users.index(c))
        c.doing = "put"
        invoke(c, "write", letter)
        c.send(self.server_for(c, 0), Put(value=letter))

    @receive
    def on_put(self, s: Server, m: Put) -> None:
        self.apply_write(s, m.value)
        s.reply(m, PutDone())

    def apply_write(self, s: Server, value: str) -> None:
        """Apply a write."""
        s.value = value

    @receive
    def on_put_done(self, c: Client, m: PutDone) -> None:
        respond(c)
        c.doing = "get"
        invoke(c, "read")
        c.send(self.server_for(c, 1), Get())

    @receive
    def on_get(self, s: Server, m: Get) -> None:
        s.reply(m, Got(value=s.value))

    @receive
    def on_got(self, c: Client, m: Got) -> None:
        respond(c, m.value)
        c.doing = "done"

    @linearizable(Register())
    def atomic(self) -> None:
        """Linearizability: every operation takes effect at one point between invocation and response."""

    @sometimes
    def all_done(self) -> bool:
        return all(c.doing == "done" for c in self.users)


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=SingleCopyRegister, breaks="atomic", steps=5)
class ReadsFromOtherServer(SingleCopyRegister):
    """There are two servers, and a client reads from the one that it did not write to."""

    servers: int = param(2, "servers, each with a copy of its own", least=2)


class HastyServer(Server):
    """A server that buffers a write."""

    promised: str | None = var(None)
    """The write that it has acknowledged but not yet applied."""


@mutant(of=SingleCopyRegister, breaks="atomic", steps=5)
class AcksBeforeApplying(SingleCopyRegister):
    """The server acknowledges a write before it applies it."""

    server = HastyServer

    def apply_write(self, s: Server, value: str) -> None:
        assert isinstance(s, HastyServer)
        require(s.promised is None)
        s.promised = value

    @action
    def write(self, s: HastyServer) -> None:
        require(s.promised is not None)
        s.value, s.promised = s.promised, None
