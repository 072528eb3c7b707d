"""A crash restores a declared dict, which equals an earlier one that has its keys in another order."""

from dscheck import Model, Node, action, budget, var, volatile


class Peer(Node):
    cache: dict = volatile({"hits": 0, "entry": {"size": 1, "age": 0}})


class Caches(Model):
    stored: dict = var({"count": 1, "entry": {"age": 0, "size": 1}})
    crashes: int = budget("crash", 1)

    def setup(self):
        self.make(Peer, 1, "p")

    @action
    def fetch(self, p: Peer):
        p.cache["entry"] = dict(self.stored["entry"])
