"""Models with lists, dicts and records inside their variables and messages, for stored checkpoints."""

from dataclasses import dataclass

from dscheck import Message, Model, Node, action, always, choose, receive, require, var


@dataclass(frozen=True)
class Item:
    name: str
    amount: int


class Orders(Model):
    carts: dict[str, list[Item]] = var({})
    tags: dict[str, set[int]] = var({})
    shipped: list[dict[str, int]] = var([])

    @action
    def add(self) -> None:
        customer = choose(["ann", "bob"])
        cart = self.carts.setdefault(customer, [])
        require(len(cart) < 2)
        cart.append(Item("tea", len(cart) + 1))

    @action
    def tag(self) -> None:
        self.tags.setdefault("gift", set()).add(len(self.carts))

    @action
    def ship(self) -> None:
        require(self.carts and len(self.shipped) < 2)
        customer = choose(sorted(self.carts))
        self.shipped.append({customer: sum(item.amount for item in self.carts.pop(customer))})

    @always
    def parcels_are_small(self) -> bool:
        return all(sum(parcel.values()) <= 3 for parcel in self.shipped)


class Update(Message):
    entries: dict[str, int]


class Replica(Node):
    entries: dict[str, int] = var({})
    has_sent: bool = var(False)


class Gossip(Model):
    def setup(self) -> None:
        self.replicas = self.make(Replica, 3, "r")

    @action
    def write(self, r: Replica) -> None:
        require(not r.entries)
        r.entries[choose(["x", "y"])] = 1

    @action
    def share(self, r: Replica, to: Replica) -> None:
        require(r is not to and r.entries and not r.has_sent)
        r.has_sent = True
        r.send(to, Update(entries=dict(r.entries)))

    @receive
    def merge(self, r: Replica, m: Update) -> None:
        r.entries.update(m.entries)

    @always
    def senders_have_entries(self, r: Replica) -> bool:
        return bool(r.entries) or not r.has_sent


class Cache(Model):
    """Depends on the order of keys, and changes a list that two variables share."""

    entries: dict[str, list[int]] = var({})
    newest: list[int] = var([])

    @action
    def insert(self) -> None:
        key = choose(["a", "b", "c"])
        require(key not in self.entries)
        self.newest = self.entries[key] = []

    @action
    def touch(self) -> None:
        require(len(self.newest) < 2)
        self.newest.append(len(self.entries))

    @action
    def evict(self) -> None:
        require(len(self.entries) > 1)
        del self.entries[next(iter(self.entries))]

    @always
    def entries_are_short(self) -> bool:
        return all(len(entry) <= 2 for entry in self.entries.values())
