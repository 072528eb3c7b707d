"""A table gets its order of keys from a dict variable."""

from typing import Literal

from dscheck import Model, action, always, each, var


class Ranks(Model):
    draft: dict[str, int] = var({"a": 0, "b": 0}, fixed_keys=False)
    ranks: dict[Literal["a", "b"], int] = var(each(0))

    @action
    def reorder(self) -> None:
        self.draft = {"b": 0, "a": 0}

    @action
    def publish(self) -> None:
        self.ranks = dict(self.draft)

    @always
    def a_is_first(self) -> bool:
        return next(iter(self.ranks)) == "a"
