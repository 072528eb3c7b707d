"""A snapshot that forgets to copy the rows. In Python the later write changes the snapshot too."""

from dataclasses import dataclass

from dscheck import Model, action, always, require, var


@dataclass(frozen=True)
class Snapshot:
    rows: dict


class Database(Model):
    tables: dict[str, dict] = var({})
    snapshot: Snapshot | None = var(None)

    @action
    def create(self):
        require(not self.tables)
        self.tables["t"] = {"k": 0}

    @action
    def begin(self):
        require(self.tables and self.snapshot is None)
        self.snapshot = Snapshot(self.tables["t"])

    @action
    def write(self):
        require(self.snapshot is not None)
        self.tables["t"]["k"] = 1

    @always
    def reads_repeat(self):
        return self.snapshot is None or self.snapshot.rows["k"] == 0
