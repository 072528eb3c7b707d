"""A dict variable is assigned a table, and so shares it."""

from typing import Literal

from dscheck import Model, action, always, each, var


class Votes(Model):
    votes: dict[Literal["a", "b"], int] = var(each(0))
    saved: dict[str, int] = var({})

    @action
    def save(self) -> None:
        if not self.votes["a"]:
            self.saved = self.votes

    @action
    def vote(self) -> None:
        self.votes["a"] = 1

    @always
    def saved_is_zero(self) -> bool:
        return not any(self.saved.values())
