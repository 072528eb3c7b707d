"""A key-value store with snapshot isolation, as nested dicts whose keys come and go.

A port of `KeyValueStore` by Andrew Helwer, in specifications/KeyValueStore of
https://github.com/tlaplus/Examples.
"""

from dscheck import Model, action, always, choose, param, require, var


class KeyValueStore(Model):
    key_count: int = param(2)
    value_count: int = param(4)
    transaction_count: int = param(2)

    store: dict[str, int] = var({})
    transactions: dict[str, dict] = var({})
    """The open transactions. Each has its snapshot, the keys that it wrote, and those that others wrote."""

    def setup(self):
        self.keys = tuple(f"k{i}" for i in range(self.key_count))
        self.values = range(self.value_count)
        self.ids = tuple(f"t{i}" for i in range(self.transaction_count))

    def choose_transaction(self):
        return self.transactions[choose(list(self.transactions))]

    @action
    def begin(self):
        tid = choose([tid for tid in self.ids if tid not in self.transactions])
        self.transactions[tid] = {"snapshot": dict(self.store), "written": set(), "missed": set()}

    @action
    def put(self):
        tx = self.choose_transaction()
        key, value = choose(self.keys), choose(self.values)
        require(tx["snapshot"].get(key) != value)
        tx["snapshot"][key] = value
        tx["written"].add(key)

    @action
    def delete(self):
        tx = self.choose_transaction()
        key = choose(list(tx["snapshot"]))
        del tx["snapshot"][key]
        tx["written"].add(key)

    @action
    def roll_back(self):
        del self.transactions[choose(list(self.transactions))]

    @action
    def commit(self):
        tx = self.transactions.pop(choose(list(self.transactions)))
        require(not tx["written"] & tx["missed"])
        for key in tx["written"]:
            if key in tx["snapshot"]:
                self.store[key] = tx["snapshot"][key]
            else:
                self.store.pop(key, None)
        for other in self.transactions.values():
            other["missed"] |= tx["written"]

    def is_store(self, data):
        return all(key in self.keys and value in self.values for key, value in data.items())

    @always
    def type_invariant(self):
        return self.is_store(self.store) and all(
            tid in self.ids
            and self.is_store(tx["snapshot"])
            and tx["written"] | tx["missed"] <= set(self.keys)
            for tid, tx in self.transactions.items()
        )

    @always
    def tx_lifecycle(self):
        """A snapshot differs from the store only by writes. A closed transaction has no data to check."""
        for tx in self.transactions.values():
            for key in self.keys:
                differs = tx["snapshot"].get(key) != self.store.get(key)
                if differs and key not in tx["written"] and key not in tx["missed"]:
                    return False
        return True
