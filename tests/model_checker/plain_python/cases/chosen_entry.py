"""A step chooses one of the lists in a table, and changes it."""

from typing import Literal

from dscheck import Model, action, always, choose, each, var


class Shards(Model):
    shards: dict[Literal["a", "b"], list[int]] = var(each([]))

    @action
    def append(self) -> None:
        choose(list(self.shards.values())).append(1)

    @always
    def is_short(self) -> bool:
        return len(self.shards["b"]) < 2
