"""A step assigns to a field of a frozen dataclass, which raises."""

from dataclasses import dataclass

from dscheck import Model, action, always, require, var


@dataclass(frozen=True)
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
