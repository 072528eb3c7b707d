"""The operation in progress is an ordinary dataclass."""

from dataclasses import dataclass

from dscheck import Model, action, always, require, var


@dataclass
class Operation:
    key: str
    phase: str = "read"


class Writer(Model):
    op: Operation | None = var(None)

    @action
    def begin(self):
        require(self.op is None)
        self.op = Operation("k")

    @action
    def read(self):
        require(self.op is not None)
        self.op.phase = "write"

    @always
    def has_key(self):
        return self.op is None or self.op.key == "k"
