"""Logs of etcd's raft and of EWD 998. Those in `logs/` come from `benchmarks/follow/driver`."""

from __future__ import annotations

import gzip
import json
from pathlib import Path

import pytest

from dscheck import Verdict, follow
from dscheck.cli.loading import load
from support.corpus import CORPUS

EtcdRaft = load("etcd_raft")


def read_log(length=None):
    """Return a log with pre-votes, snapshots, joint configurations, duplicates and restarts."""
    lines = gzip.decompress((Path(__file__).parent / "logs" / "etcd.ndjson.gz").read_bytes()).splitlines()
    return [json.loads(line) for line in lines[:length]]


@pytest.mark.slow
def test_log_with_all_features_fits():
    result = follow(EtcdRaft, read_log())
    assert result.verdict is Verdict.HOLDS
    assert "never taken" not in str(result)


@pytest.mark.sampled(4)
@pytest.mark.parametrize(
    ("name", "part", "field", "reason"),
    [
        ("Commit", "state", "commit", "after advance_commit"),
        ("BecomeCandidate", "state", "term", "after campaign"),
        ("SendAppendEntriesResponse", "msg", "index", "outbox"),
        ("ReceiveRequestVoteRequest", "msg", "logTerm", "is not in flight"),
    ],
)
def test_wrong_value_is_found_at_its_line(name, part, field, reason):
    log = read_log(300)
    line, event = next(
        (line, event)
        for line, event in enumerate((record["event"] for record in log), 1)
        if event["name"] == name and event.get("msg", {}).get("to") != event["nid"] * name.startswith("Send")
    )
    event[part][field] += 1
    result = follow(EtcdRaft, log)
    assert (result.verdict, result.line) == (Verdict.VIOLATED, line)
    assert reason in result.reasons[0]


@pytest.mark.slow
def test_one_file_for_each_server():
    log = read_log(600)
    files = [[record for record in log if record["event"]["nid"] == name] for name in "321"]
    assert follow(EtcdRaft, *files)
    wrong = [record for record in log if record["event"]["name"] == "Commit"][-1]
    wrong["event"]["state"]["commit"] += 1
    result = follow(EtcdRaft, *files)
    assert result.verdict is Verdict.VIOLATED
    assert files[int(result.file[-1]) - 1][result.line - 1] is wrong


@pytest.mark.slow
def test_log_without_receipts_is_undecided():
    log = [record for record in read_log(600) if not record["event"]["name"].startswith("Receive")]
    assert "the log shows no receipts" in follow(EtcdRaft, log).reasons[0]
    guessed = follow(EtcdRaft, log, hidden=["receive"], max_hidden=8, max_steps=2000)
    assert guessed.verdict is not Verdict.VIOLATED


@pytest.mark.sampled(8, ci=10)
@pytest.mark.parametrize(
    ("name", "line"),
    [
        ("ewd998", None),
        ("etcd-example", None),
        ("etcd-10k", None),
        ("etcd-dup", None),
        ("etcd-prevote", None),
        ("etcd-commit-alone", 2003),
        ("etcd-old-term", 4824),
        ("etcd-forget-vote", 2148),  # the first event after the restart that shows the vote
    ],
)
def test_corpus(name, line):
    file = CORPUS / "traces" / f"{name}.ndjson.gz"
    if not file.is_file():
        pytest.skip("the corpus of logs is not beside the repository (../shared/corpus, DSCHECK_CORPUS)")
    result = follow(load("ewd998") if name == "ewd998" else EtcdRaft, file)
    assert (result.verdict, result.line) == (Verdict.VIOLATED if line else Verdict.HOLDS, line)
