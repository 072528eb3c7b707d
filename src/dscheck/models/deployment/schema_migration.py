"""Online schema migration by expand and contract (parallel change), during rolling deployments.

A column is replaced over four versions of a service. Version 0 uses only the old column. Version 1 writes
both, and reads the old one. Version 2 writes both, and reads the new one. Version 3 uses only the new column.

Only adjacent versions are compatible, so a version is deployed only when all servers run the previous one.
Before version 2, a backfill copies the old column to the new one, once all servers write both. The old column
is dropped when no server uses it (Rae et al., "Online, Asynchronous Schema Change in F1", VLDB 2013; Sato,
"Parallel Change", 2014).

There is one row, and the model tracks only whether each column has the latest value. Left out: F1's
delete-only state, which deletes and indexes need, its schema leases, and rollbacks.
"""

from typing import ClassVar, Literal

from dscheck import Count, Model, Node, action, always, mutant, param, recoverable, require, sometimes, var

WRITES_BOTH, READS_NEW, WRITES_NEW = 1, 2, 3
"""The versions of the service after the first one, 0."""


class Server(Node):
    version: int = var(0)


class SchemaMigration(Model):
    """Expand-and-contract schema migration: servers of every version read the latest value."""

    pinned: ClassVar = (Count({}, 18, 57), Count({"servers": 4}, 78, 469))
    servers: int = param(2, "servers", least=2)

    old: bool = var(True)
    """Whether the old column has the latest value."""
    new: bool = var(False)
    """Whether the new column has the latest value."""
    is_copied: bool = var(False)
    """Whether the backfill has run."""
    is_dropped: bool = var(False)

    def setup(self) -> None:
        self.make(Server, self.servers, "s")

    @action
    def write(self, s: Server) -> None:
        self.old = s.version < WRITES_NEW
        self.new = s.version >= WRITES_BOTH

    @action
    def backfill(self) -> None:
        """Backfill the new column from the old one, atomically."""
        require(self.may_backfill() and not self.is_copied)
        self.new, self.is_copied = self.old, True

    def may_backfill(self) -> bool:
        return self.all_run_at_least(WRITES_BOTH)

    @action
    def upgrade(self, s: Server) -> None:
        require(s.version < WRITES_NEW and self.may_upgrade(s.version + 1))
        s.version += 1

    def may_upgrade(self, version: int) -> bool:
        return self.all_run_at_least(version - 1) and (self.is_copied or version < READS_NEW)

    @action
    def drop(self) -> None:
        """Drop the old column."""
        require(self.may_drop())
        self.old, self.is_dropped = False, True

    def may_drop(self) -> bool:
        return self.all_run_at_least(WRITES_NEW)

    def all_run_at_least(self, version: int) -> bool:
        return all(s.version >= version for s in self.all(Server))

    # -- properties

    @always
    def reads_the_last_value(self, s: Server) -> bool:
        return self.new if s.version >= READS_NEW else self.old

    @always
    def dropped_column_is_unused(self, s: Server) -> bool:
        """No server writes a dropped column."""
        return not self.is_dropped or s.version == WRITES_NEW

    @recoverable
    def migration_can_complete(self) -> bool:
        return self.is_dropped

    @always
    def stays_dropped(self) -> bool:
        """The dropped column holds no value."""
        return not (self.is_dropped and self.old)

    @sometimes
    def versions_coexist(self, a: Server, b: Server) -> bool:
        return a.version == READS_NEW and b.version == WRITES_NEW


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=SchemaMigration, breaks="reads_the_last_value", steps=5)
class EarlyBackfill(SchemaMigration):
    """The backfill runs while a server still writes only the old column."""

    def may_backfill(self) -> bool:
        return any(s.version >= WRITES_BOTH for s in self.all(Server))


@mutant(of=SchemaMigration, breaks="reads_the_last_value", steps=6)
class NonAtomicBackfill(SchemaMigration):
    """The backfill reads and writes in separate steps, and overwrites a concurrent write."""

    script: Literal["idle", "has the last value", "has an old value"] = var("idle")
    """What the backfill script has read from the old column."""

    @action
    def read_old_column(self) -> None:
        require(self.may_backfill())
        self.script = "has the last value"

    def write(self, s: Server) -> None:
        super().write(s)
        if self.script != "idle":
            self.script = "has an old value"

    def backfill(self) -> None:
        require(self.script != "idle")
        super().backfill()
        self.new = self.script == "has the last value"


@mutant(of=SchemaMigration, breaks="reads_the_last_value", steps=3)
class NoBackfill(SchemaMigration):
    """There is no backfill, so old rows lack the new column."""

    def may_upgrade(self, version: int) -> bool:
        return self.all_run_at_least(version - 1)


@mutant(of=SchemaMigration, breaks="reads_the_last_value", steps=6)
class SkipsAVersion(SchemaMigration):
    """Servers are two versions apart: one writes only the new column, and one reads the old."""

    def may_upgrade(self, version: int) -> bool:
        return self.is_copied or version < READS_NEW


@mutant(of=SchemaMigration, breaks="dropped_column_is_unused", steps=6)
class DropsTooEarly(SchemaMigration):
    """The old column is dropped once no server reads it, although some still write it."""

    def may_drop(self) -> bool:
        return self.all_run_at_least(READS_NEW)
