"""A key-value store whose servers hand keys to each other, and in which no two servers store the same key.
With --bug, a server that hands a key over goes on accepting writes to it.
After protocols/sharded_key_value_store/sharded_key_value_store.ivy in VeriGu/DuoAI."""

from typing import NewType

from dscheck import Message, Model, Node, action, always, choose, param, receive, require, var

Key = NewType("Key", str)
Value = NewType("Value", str)


class Handover(Message):
    key: Key
    value: Value


class Server(Node):
    owned: set[Key] = var(set())
    store: dict[Key, Value] = var({})


class ShardedKv(Model):
    nodes: int = param(3, "servers", least=1)
    keys: int = param(2, "keys", least=1)
    values: int = param(2, "values", least=1)
    bug: bool = param(False, "keep the ownership of a key after handing it over")

    def setup(self) -> None:
        servers = self.make(Server, self.nodes, "s")
        keys = [Key(f"k{i + 1}") for i in range(self.keys)]
        self.domain(Key, keys)
        self.domain(Value, [Value(f"v{i + 1}") for i in range(self.values)])
        for key in keys:
            choose(servers).owned.add(key)

    @action
    def write(self, s: Server, key: Key, value: Value) -> None:
        require(key in s.owned)
        s.store[key] = value

    @action
    def migrate(self, s: Server, key: Key, to: Server) -> None:
        require(key in s.store)
        s.send(to, Handover(key=key, value=s.store.pop(key)))
        if not self.bug:
            s.owned.discard(key)

    @receive
    def on_handover(self, s: Server, m: Handover) -> None:
        s.owned.add(m.key)
        s.store[m.key] = m.value

    @always
    def stored_once(self, a: Server, b: Server, key: Key) -> bool:
        return a is b or not (key in a.store and key in b.store)
