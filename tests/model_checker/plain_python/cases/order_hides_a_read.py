"""With the keys in their declared order, the invariant does not read `count`."""

from dscheck import Model, action, always, require, var


class Queue(Model):
    waiting: dict[str, int] = var({"a": 0, "b": 0}, fixed_keys=False)
    count: int = var(0)

    @action
    def reorder(self) -> None:
        self.waiting = {"b": 0, "a": 0}

    @action
    def tick(self) -> None:
        require(self.count < 2)
        self.count += 1

    @always
    def a_is_first_at_last(self) -> bool:
        return next(iter(self.waiting)) == "a" or self.count < 2
