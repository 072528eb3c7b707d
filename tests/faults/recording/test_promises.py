"""For each promise of each workload, a system that breaks only that promise is caught.

The promises are those of docs/reference/workloads.md and docs/faults/running-servers.md.
"""

from __future__ import annotations

from typing import NamedTuple

import pytest

from dscheck.common.verdict import Verdict
from dscheck.recording.run import build_header
from dscheck.recording.systems import load_system_class
from dscheck.recording.systems.findings import FindingError
from dscheck.recording.workloads import WORKLOADS, load_workload_class
from faults.recording.fakes import buckets, etcd, sql
from faults.recording.fakes.running import FakeSystem, record

MAX_RUNS = 20
CORRECT = (sql.Sql, buckets.Bucket, etcd.Etcd)

TRANSACTIONS = "append registers"
BUCKETS = "conditional-writes if-none-match if-match read-after-write"
OBJECTS = "cas counter read-write read-your-writes set sorted-set"
MESSAGES = "queue outbox log"
ANOMALIES = "lost-update write-skew phantom long-fork"


class Broken(NamedTuple):
    """A system, the workloads that must catch it, and an anomaly that they must report."""

    system: type[FakeSystem]
    workloads: str
    anomaly: str = "not linearizable"


BROKEN = [
    # isolation
    Broken(sql.LostUpdates, "registers lost-update", "lost update"),
    Broken(sql.LostUpdates, "append", "G-single"),
    Broken(sql.LostUpdates, "bank", "wrong total"),
    Broken(sql.LostUpdates, "cas counter unique-ids sorted-set lock rate-limiter payments"),
    Broken(sql.LostUpdates, "queue outbox", "duplicate"),
    Broken(sql.LostUpdates, "log", "inconsistent-offsets"),
    Broken(sql.WriteSkew, f"{TRANSACTIONS} write-skew", "G2-item"),
    Broken(sql.Phantoms, "phantom", "G2-item"),
    Broken(sql.Phantoms, "payments"),
    Broken(sql.ReadSkew, TRANSACTIONS, "G-single"),
    Broken(sql.ReadSkew, "bank", "wrong total"),
    Broken(sql.PartialCommits, TRANSACTIONS, "G1b"),
    Broken(sql.PartialCommits, "bank", "wrong total"),
    Broken(sql.AbortedReads, TRANSACTIONS, "G1a"),
    Broken(sql.LongForks, f"{TRANSACTIONS} long-fork", "G-nonadjacent"),
    # replicas
    Broken(sql.LongForks, OBJECTS),
    Broken(sql.StaleReads, TRANSACTIONS, "G-single-session"),
    Broken(sql.StaleReads, "cas read-write read-your-writes", "read-your-writes"),
    Broken(sql.StaleForOtherConnections, "read-your-writes", "read-your-writes"),
    Broken(sql.StaleFollowers, f"{TRANSACTIONS} long-fork", "G-single-realtime"),
    Broken(sql.StaleFollowers, f"{OBJECTS} bank payments"),
    # outcomes of calls
    Broken(sql.CommitsDespiteError, f"{TRANSACTIONS} log", "G1a"),
    Broken(sql.CommitsDespiteError, "cas counter set"),
    Broken(sql.CommitsDespiteError, "queue outbox", "unexpected"),
    Broken(sql.DropsCommits, TRANSACTIONS, "lost write"),
    Broken(sql.DropsCommits, "counter sorted-set set unique-ids payments"),
    Broken(sql.DropsCommits, "queue outbox", "lost"),
    Broken(sql.DropsCommits, "log", "lost-write"),
    # final reads
    Broken(sql.LosesLastCommit, f"{TRANSACTIONS} {ANOMALIES}", "G-single-realtime"),
    Broken(sql.LosesLastCommit, f"{OBJECTS} bank payments unique-ids"),
    Broken(sql.LosesLastCommit, "queue outbox", "lost"),
    Broken(sql.LosesLastCommit, "log", "lost-write"),
    Broken(sql.LosesAllCommits, "lock rate-limiter"),
    # single functions
    Broken(sql.CasAlwaysWrites, "cas"),
    Broken(sql.CasNeverWrites, "cas"),
    Broken(sql.LosesAbandonedJobs, "queue", "lost"),
    Broken(sql.LeasesExpireEarly, "lease"),
    Broken(sql.LeasesRace, "lease"),
    Broken(sql.HidesNewestRecord, "log", "lost-write"),
    Broken(sql.StallsAtNewestRecord, "log", "lost-write"),
    Broken(sql.HidesOneRecord, "log", "lost-write"),
    Broken(sql.PollsSkipOne, "log", "poll-skip"),
    Broken(sql.PollsLoop, "log", "protocol"),
    Broken(sql.SendsTwice, "log", "duplicate"),
    # S3
    Broken(buckets.StaleGet, BUCKETS),
    Broken(buckets.StaleHead, BUCKETS),
    Broken(buckets.StaleListing, BUCKETS),
    Broken(buckets.SecondPageSkipsAKey, BUCKETS),
    Broken(buckets.LosesLastPut, BUCKETS),
    Broken(buckets.IgnoresDelete, "conditional-writes if-none-match read-after-write"),
    Broken(buckets.IgnoresIfNoneMatch, "conditional-writes if-none-match"),
    Broken(buckets.IfNoneMatchRaces, "conditional-writes if-none-match"),
    Broken(buckets.IgnoresIfMatch, "conditional-writes if-match"),
    Broken(buckets.IfMatchRaces, "conditional-writes if-match"),
    Broken(buckets.IfMatchCreates, "conditional-writes"),
    # etcd
    Broken(etcd.StaleRanges, "revisions"),
    Broken(etcd.WrongCreateRevision, "revisions"),
    Broken(etcd.SkipsRevisions, "revisions"),
    Broken(etcd.IgnoresComparisons, "revisions"),
    Broken(etcd.IgnoresPastRevisions, "revisions"),
    Broken(etcd.CountsOnlyThePage, "revisions"),
    Broken(etcd.CompactsTooMuch, "revisions"),
    Broken(etcd.IgnoresCompaction, "revisions"),
    Broken(etcd.ExpiresEarly, "revisions"),
    Broken(etcd.NeverExpires, "revisions"),
    Broken(etcd.IgnoresRenewals, "revisions"),
    Broken(etcd.KeepsKeysOfEndedLeases, "revisions"),
    Broken(etcd.LosesDeletions, "revisions"),
    Broken(etcd.RepeatsEvents, "revisions"),
    Broken(etcd.ResumesTooLate, "revisions"),
    Broken(etcd.CancelsWatches, "revisions", "protocol"),
    Broken(etcd.WatchesFallSilent, "revisions", "protocol"),
]


@pytest.fixture(autouse=True)
def short_runs(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("dscheck.recording.workloads.workload._FILL_BATCH_ROWS", 100)
    monkeypatch.setattr("dscheck.harness.recovery._OPTIONAL_WAIT", 0)


def list_anomalies(system: type[FakeSystem], workload: str, seed: int, **options: object) -> set[str]:
    """Return the names of a run's anomalies, or none if it has no violation."""
    try:
        result = record(system, workload, seed, **options)
    except FindingError as error:
        return {error.level}
    violated = result.filter_by_verdict(Verdict.VIOLATED) if result.verdict is Verdict.VIOLATED else ()
    return {anomaly.name for level in violated for anomaly in level.anomalies}


@pytest.mark.parametrize(("url", "has_one_node"), [("", True), ("sqlite:///test.db", False)])
def test_only_a_server_that_dscheck_starts_is_known_to_be_one_node(url, has_one_node, tmp_path) -> None:
    system, workload = load_system_class("sqlite")(tmp_path, url=url), load_workload_class("cas")(keys=1)
    assert build_header(system, workload, has_faults=True)["hints"]["one_node"] is has_one_node


def test_every_workload_has_a_broken_system() -> None:
    assert {workload for broken in BROKEN for workload in broken.workloads.split()} == set(WORKLOADS)


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize(
    ("broken", "workload"),
    [
        pytest.param(broken, workload, id=f"{workload}-{broken.system.__name__}")
        for broken in BROKEN
        for workload in broken.workloads.split()
    ],
)
def test_broken_system_is_caught(broken: Broken, workload: str) -> None:
    assert any(broken.anomaly in list_anomalies(broken.system, workload, seed) for seed in range(MAX_RUNS))


@pytest.mark.slow
@pytest.mark.parametrize("workload", WORKLOADS)
def test_correct_system_passes(workload: str) -> None:
    [system] = (system for system in CORRECT if load_workload_class(workload).needs in system.offers)
    result = record(system, workload, 0)
    assert result.verdict is Verdict.HOLDS, str(result)


@pytest.mark.slow
@pytest.mark.sampled(ci=7)
@pytest.mark.parametrize("simulate", [False, True])
@pytest.mark.parametrize("system", [sql.RedirectsWrites, sql.RedirectsAll])
@pytest.mark.parametrize("workload", f"{TRANSACTIONS} {OBJECTS} {MESSAGES} bank rate-limiter".split())
def test_followers_may_redirect(workload: str, system: type[FakeSystem], simulate: bool) -> None:
    result = record(system, workload, 0, simulate=simulate)
    assert result.verdict is Verdict.HOLDS, str(result)


@pytest.mark.sampled(4)
@pytest.mark.parametrize(
    ("system", "workload", "anomaly"),
    [
        (sql.StaleFollowers, "read-your-writes", "not linearizable"),
        (sql.StallsAtNewestRecord, "log", "lost-write"),
        (sql.ReadSkew, "bank", "wrong total"),
        (sql.LosesAllCommits, "rate-limiter", "not linearizable"),
    ],
)
def test_simulated_clients_make_the_reads_that_a_promise_needs(
    system: type[FakeSystem], workload: str, anomaly: str
) -> None:
    assert anomaly in list_anomalies(system, workload, 0, simulate=True)
