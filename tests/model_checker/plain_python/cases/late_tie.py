"""The newest write wins. Stamps tie once the clock saturates; in Python the replicas then disagree."""

from typing import Literal

from dscheck import Model, action, always, require, var


class Replicas(Model):
    clock: int = var(0)
    left: dict[str, int] = var({})
    right: dict[str, int] = var({})
    agree: bool = var(True)

    @action
    def tick(self):
        require(self.clock < 30 and not self.left and not self.right)
        self.clock += 1

    @action
    def deliver(self, to_left: bool, writer: Literal["x", "y"]):
        stamps = self.left if to_left else self.right
        stamps[writer] = min(self.clock + (writer == "y"), 30)

    @action
    def read(self):
        require(len(self.left) == len(self.right) == 2)
        self.agree = max(self.left, key=self.left.get) == max(self.right, key=self.right.get)

    @always
    def converge(self):
        return self.agree
