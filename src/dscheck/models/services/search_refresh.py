"""A near-real-time search index that follows a database, with external versions and refreshes.

The service sends each change of a document to the index, where it may arrive late, twice or out of order. The
index ignores a change whose database version is not newer than its own. A deleted document leaves a
tombstone, because an older change may still be in flight. An indexed change becomes searchable only at the
next refresh, so read-your-writes must wait for it.

In Elasticsearch these are external versioning, `index.gc_deletes` (60 seconds) and `refresh=wait_for`. There
is one document, no change is lost, and a tombstone stays until no change is in flight. A real index uses a
timer instead; `EarlyTombstoneRemoval` shows a change that outlasts it.
"""

from typing import ClassVar

from dscheck import (
    Count,
    Message,
    Model,
    Node,
    action,
    always,
    before,
    budget,
    eventually_always,
    every_step,
    mutant,
    param,
    receive,
    require,
    sometimes,
    var,
)


class Change(Message):
    """A new version of the document, or its deletion."""

    version: int
    exists: bool


class Service(Node):
    """The owner of the database."""

    version: int = var(0)
    exists: bool = var(False)
    told: int = var(0)
    """The last version reported to a user as searchable; 0 after a deletion."""


class Index(Node):
    version: int = var(0)
    """The version of the document or its tombstone; 0 if there is neither."""
    exists: bool = var(False)
    found: int = var(0)
    """The version that searches return; 0 if none."""


class SearchRefresh(Model):
    """Search index with refreshes: it converges to the database, and users find their own changes."""

    pinned: ClassVar = (
        Count({"repeats": 0}, 26, 55),
        Count({}, 72, 180),
        Count({"changes": 4}, 1_104, 4_323),
    )
    changes: int = param(2, "how often the document is changed or deleted", least=2)
    repeats: int = budget("duplicate", 1)

    def setup(self) -> None:
        [self.service] = self.make(Service, 1, "service")
        [self.index] = self.make(Index, 1, "index")

    # -- the service

    @action(fair=False)
    def save(self, s: Service) -> None:
        self.change(s, True)

    @action(fair=False)
    def delete(self, s: Service) -> None:
        require(s.exists)
        s.told = 0
        self.change(s, False)

    def change(self, s: Service, exists: bool) -> None:
        require(s.version < self.changes)
        s.version, s.exists = s.version + 1, exists
        s.send(self.index, Change(version=s.version, exists=exists))

    @action
    def acknowledge(self, s: Service) -> None:
        """Report to the user that the saved change is searchable."""
        require(s.exists and s.told < s.version and self.is_searchable(s.version))
        s.told = s.version

    def is_searchable(self, version: int) -> bool:
        return self.index.found == version

    # -- the index

    @receive
    def on_change(self, i: Index, m: Change) -> None:
        if self.is_newer(i, m):
            i.version, i.exists = m.version, m.exists

    def is_newer(self, i: Index, m: Change) -> bool:
        return m.version > i.version

    @action
    def refresh(self, i: Index) -> None:
        i.found = i.version if i.exists else 0

    @action(fair=False)
    def remove_tombstone(self, i: Index) -> None:
        """Remove the tombstone, once no older change can arrive."""
        require(i.version and not i.exists and self.is_settled())
        i.version = 0

    def is_settled(self) -> bool:
        """Return whether no change is in flight."""
        return not self.in_flight(Change)

    # -- properties

    @every_step
    def monotonic_reads(self, i: Index) -> bool:
        return not i.found or i.found >= before(lambda: i.found)

    @always
    def read_your_writes(self, s: Service, i: Index) -> bool:
        return i.found >= s.told

    @eventually_always
    def converges(self, s: Service, i: Index) -> bool:
        return i.found == (s.version if s.exists else 0)

    @sometimes
    def acknowledges(self, s: Service) -> bool:
        return s.told == self.changes


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=SearchRefresh, breaks="monotonic_reads", steps=6)
class NoVersionCheck(SearchRefresh):
    """The index ignores external versions, so the last change to arrive wins."""

    def is_newer(self, i: Index, m: Change) -> bool:
        return True


@mutant(of=SearchRefresh, breaks="converges", steps=6)
class EarlyTombstoneRemoval(SearchRefresh):
    """The tombstone is removed too early, and a late change resurrects the document permanently."""

    def is_settled(self) -> bool:
        return True


@mutant(of=SearchRefresh, breaks="read_your_writes", steps=3)
class AcksBeforeRefresh(SearchRefresh):
    """Success is reported before the refresh, so the user's next search misses the change."""

    def is_searchable(self, version: int) -> bool:
        return self.index.version == version
