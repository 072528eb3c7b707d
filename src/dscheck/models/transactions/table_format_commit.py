"""Commits of a lakehouse table format: optimistic concurrency by compare-and-swap of a metadata pointer.

A job writes a data file to the object store, reads the current snapshot, and builds a new one with its file.
It then swaps the pointer if that is unchanged, and otherwise retries. Apache Iceberg does this; Delta Lake
creates the next log file with put-if-absent. The swap must be atomic, in a catalog or in the store: Amazon S3
has had conditional writes only since 2024.

Failed jobs leave orphan files. Garbage collection can distinguish them from uncommitted files only by age, so
its retention period must exceed the longest job. Left out: deletes, compaction and snapshot expiry.
"""

from typing import ClassVar, Literal

from dscheck import (
    Count,
    Model,
    Node,
    action,
    always,
    before,
    ends,
    eventually,
    every_step,
    mutant,
    param,
    require,
    sometimes,
    var,
)


class Job(Node):
    """A job that appends one data file, and also stands for that file."""

    state: Literal["writing", "ready", "committed", "failed"] = var("writing")
    base: int | None = var(None)
    """The version of the snapshot that it has read."""
    listed: set[Job] = var(set())
    """The files of that snapshot."""


class TableFormatCommit(Model):
    """Table commits as in Iceberg and Delta Lake: no committed file is lost or deleted."""

    pinned: ClassVar = (Count({}, 71, 134), Count({"jobs": 3}, 745, 1_938))
    jobs: int = param(2, "jobs that each add a file", least=1)

    version: int = var(0)
    """The metadata pointer."""
    listed: set[Job] = var(set())
    """The files of the current snapshot."""
    stored: set[Job] = var(set())
    """The files in the object store."""

    def setup(self) -> None:
        self.make(Job, self.jobs, "j")

    @action
    def write_file(self, j: Job) -> None:
        require(j.state == "writing")
        j.state = "ready"
        self.stored.add(j)

    @action
    def read_table(self, j: Job) -> None:
        require(j.state == "ready" and j.base is None)
        j.base, j.listed = self.version, set(self.listed)

    @action
    def swap(self, j: Job) -> None:
        require(j.state == "ready" and j.base is not None)
        if self.is_current(j):
            self.version, self.listed = self.version + 1, j.listed | {j}
            j.state = "committed"
        else:
            self.retry(j)

    def is_current(self, j: Job) -> bool:
        return j.base == self.version

    def retry(self, j: Job) -> None:
        j.base = None

    @action(fair=False)
    def fail(self, j: Job) -> None:
        require(j.state in ("writing", "ready"))
        j.state = "failed"

    @action
    def clean_up(self, file: Job) -> None:
        """Garbage-collect an orphan file."""
        require(file in self.stored and file not in self.listed and self.is_old(file))
        self.stored.discard(file)

    def is_old(self, file: Job) -> bool:
        """Return whether an unlisted file is past the retention period, which outlasts any running job."""
        return file.state == "failed"

    # -- properties

    @always
    def nothing_lost(self, j: Job) -> bool:
        return j.state != "committed" or j in self.listed

    @always
    def listed_files_exist(self, file: Job) -> bool:
        """Every listed file exists; otherwise every query of the table fails."""
        return file not in self.listed or file in self.stored

    @ends
    def no_orphan_files(self, file: Job) -> bool:
        return file not in self.stored or file in self.listed

    @sometimes
    def all_committed(self) -> bool:
        return len(self.listed) == self.jobs

    @always
    def lists_only_commits(self, j: Job) -> bool:
        """A job whose file is in the table has committed."""
        return j not in self.listed or j.state == "committed"

    @every_step
    def outcome_is_final(self, j: Job) -> bool:
        return before(lambda: j.state) in ("writing", "ready", j.state)

    @eventually
    def terminates(self, j: Job) -> bool:
        """A job that does not fail commits, after conflicts too."""
        return j.state in ("committed", "failed")

    @sometimes
    def collects_an_orphan(self, j: Job) -> bool:
        # A job with a base has written its file, so a missing file was garbage-collected.
        return j.base is not None and j not in self.stored


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=TableFormatCommit, breaks="nothing_lost", steps=6)
class NoCompareAndSwap(TableFormatCommit):
    """The pointer is overwritten unconditionally, so the last writer wins."""

    def is_current(self, j: Job) -> bool:
        return True


@mutant(of=TableFormatCommit, breaks="nothing_lost", steps=7)
class RetriesWithStaleSnapshot(TableFormatCommit):
    """After a conflict, a job retries with the new version but its old list of files."""

    def retry(self, j: Job) -> None:
        j.base = self.version


@mutant(of=TableFormatCommit, breaks="listed_files_exist", steps=4)
class NoRetentionPeriod(TableFormatCommit):
    """There is no retention period, so the file of a job that is about to commit is deleted."""

    def is_old(self, file: Job) -> bool:
        return True
