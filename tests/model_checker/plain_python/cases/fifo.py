"""A cache that must evict its oldest key."""

from typing import Literal

from dscheck import Model, action, require, var

Key = Literal["a", "b", "c"]


class Fifo(Model):
    cached: dict[Key, bool] = var({})

    @action
    def put(self, key: Key) -> None:
        require(key not in self.cached)
        self.cached[key] = True

    @action
    def evict(self, key: Key) -> None:
        require(key == next(iter(self.cached), None))
        del self.cached[key]
