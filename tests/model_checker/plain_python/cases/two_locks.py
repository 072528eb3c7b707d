"""Two clients take two locks in opposite orders."""

from dscheck import Model, Node, action, require, var


class Client(Node): ...


class Locks(Model):
    owners: dict[str, Client] = var({})

    def setup(self):
        self.clients = self.make(Client, 2, "c")

    @action
    def take(self, c: Client):
        order = "ab" if c is self.clients[0] else "ba"
        wanted = next((name for name in order if self.owners.get(name) is not c), None)
        require(wanted is not None)
        require(wanted not in self.owners)
        self.owners[wanted] = c

    @action
    def release(self, c: Client):
        require(all(self.owners.get(name) is c for name in "ab"))
        self.owners.clear()
