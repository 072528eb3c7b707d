"""What the replies of a store mean, and which stores are linearizable."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import closing
from random import Random

import pytest

from dscheck.recording.systems.findings import LostDataError, ProtocolError
from dscheck.recording.systems.s3.bucket import S3, S3Session
from dscheck.recording.systems.system import NoEffect
from faults.recording.s3.conftest import record
from faults.recording.s3.mock_server import Reply, Store, error

each_condition = pytest.mark.parametrize("header", ["If-None-Match", "If-Match"])


@pytest.fixture
def session(store: Store) -> Iterator[S3Session]:
    with S3.started(url=f"s3://bucket?endpoint={store.endpoint}") as system, closing(system.session()) as one:
        store.requests.clear()
        yield one
        store.intercept = lambda _: None


@pytest.mark.slow
def test_refusals_are_results(session: S3Session) -> None:
    assert session.put("a", "1", if_version="x") == {"succeeded": False, "previous": None}
    assert (session.get("a"), session.head("a")) == ({"value": None}, {"exists": False})
    version = session.put("a", "2", if_absent=True)["version"]
    assert session.put("a", "3", if_absent=True) == {"succeeded": False}
    assert session.put("a", "4", if_version="x") == {"succeeded": False}
    assert session.get("a") == {"value": "2", "version": version}
    assert session.list_objects("", 1) == {"entries": [{"key": "a", "version": version}], "more": False}


@pytest.mark.slow
@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize(
    ("reply", "outcome"),
    [
        (error(409, "ConditionalRequestConflict"), NoEffect),
        (error(500, "InternalError"), OSError),
        (error(503, "SlowDown"), OSError),
        (error(400, "RequestTimeout"), OSError),
        (error(301, "PermanentRedirect", headers={"x-amz-bucket-region": "eu-west-1"}), OSError),
        (error(307, "TemporaryRedirect", headers={"Location": "/bucket/other"}), OSError),
        (error(200, "InternalError"), OSError),
        (Reply(404, b"a proxy has no route"), OSError),
        (Reply(200, b"<html></html>"), OSError),
        (Reply(0), OSError),
    ],
)
def test_a_failed_request_is_sent_once(store: Store, session: S3Session, reply: Reply, outcome) -> None:
    store.intercept = lambda _: reply
    for request in (session.get, session.head, lambda key: session.put(key, "1", if_version="x")):
        with pytest.raises(outcome):
            request("a")
    with pytest.raises(OSError, match=r"HTTP|listing|closed"):
        session.list_objects("", 1)
    assert len(store.requests) == 4


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize(
    ("pages", "problem"),
    [
        ([("a", "1"), ("", "2"), ("bc", "2"), ("", None)], None),
        ([("a", "")], "no continuation token"),
        ([("a", "1"), ("", "2"), ("", "1")], "form a loop"),
        ([("ab", "1"), ("bc", None)], "b' twice"),
        ([("b", "1"), ("a", None)], "out of order"),
        ([("abc", None)], "max-keys is 2"),
    ],
)
def test_pages_are_checked(store: Store, session: S3Session, pages, problem: str | None) -> None:
    for key in "abc":
        session.put(key, key)
    replies = iter(pages)

    def reply(request):
        keys, token = next(replies)
        return store.format_page([request.query["prefix"] + key for key in keys], token)

    store.intercept = reply
    if problem is None:
        assert [entry["key"] for entry in session.list_all("", 2)] == ["a", "b", "c"]
    else:
        with pytest.raises(ProtocolError, match=problem):
            session.list_all("", 2)


@pytest.mark.slow
@pytest.mark.parametrize(("continuation", "status"), [("works", 0), ("skips a key", 1), ("fails", 3)])
def test_every_run_continues_a_listing(store: Store, continuation: str, status: int) -> None:
    def intercept(request):
        token = request.query.get("continuation-token", "")
        if token and continuation == "skips a key":
            request.query["continuation-token"] = token.replace(".a", ".b")
        return error(500, "InternalError") if token and continuation == "fails" else None

    store.intercept = intercept
    result = record(store.endpoint, "--verify", "--clients", 1)
    assert result.exit_code == status, result.output


@pytest.mark.slow
def test_a_missing_bucket_is_lost_data(store: Store, session: S3Session, monkeypatch) -> None:
    monkeypatch.setattr("dscheck.recording.systems.findings.GRACE_SECONDS", 0)
    store.intercept = lambda _: error(404, "NoSuchBucket")
    with pytest.raises(LostDataError, match="the bucket is gone"), session.transaction():
        session.get("a")


def test_a_truncated_body_is_not_a_value(store: Store, session: S3Session) -> None:
    store.intercept = lambda _: Reply(200, b"v1", {"ETag": '"x"', "Content-Length": "3"})
    with pytest.raises(OSError, match="expected"):
        session.get("a")


@pytest.mark.slow
def test_errors_cause_no_false_alarm(store: Store, require_steps) -> None:
    random = Random(0)

    def fail_sometimes(request):
        if request.key.count("/") < 2 or "opening" in request.key or random.random() > 0.1:
            return None
        if random.random() < 0.5:
            return random.choice([error(409, "OperationAborted"), error(503, "SlowDown")])
        store.handle(request)
        return random.choice([error(500, "InternalError"), Reply(0)])

    store.intercept = fail_sometimes
    require_steps(200)
    result = record(store.endpoint, "--verify")
    assert result.exit_code == 0, result.output


@pytest.mark.slow
@each_condition
def test_an_ignored_condition_is_a_violation(store: Store, header: str) -> None:
    store.intercept = lambda request: request.headers.__delitem__(header)
    assert record(store.endpoint, "--verify", "--clients", 1).exit_code == 1


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize(("header", "other"), [("If-None-Match", "if-match"), ("If-Match", "if-none-match")])
def test_an_unimplemented_condition_ends_the_run(store: Store, header: str, other: str) -> None:
    store.intercept = lambda request: error(501, "NotImplemented") if header in request.headers else None
    result = record(store.endpoint, "--verify")
    assert result.exit_code == 4
    assert f"does not implement PUT with {header}" in result.output
    for workload in (other, "read-after-write"):
        assert f"--workload {workload}" in result.output
        assert record(store.endpoint, "--verify", "--workload", workload).exit_code == 0


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@each_condition
def test_a_condition_that_always_fails_is_undecided(store: Store, header: str) -> None:
    store.intercept = lambda request: error(409, "Conflict") if header in request.headers else None
    result = record(store.endpoint, "--verify")
    assert result.exit_code == 3
    assert f"no put with {header} succeeded" in result.output
