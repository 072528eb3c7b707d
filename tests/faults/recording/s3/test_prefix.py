"""A run removes its own objects and no others, which the fixture `store` checks."""

from __future__ import annotations

import re
import signal

import pytest

from dscheck.recording.processes import wait_until
from faults.recording.conftest import TIMEOUT_SECONDS
from faults.recording.s3.conftest import USER_OBJECTS, record
from faults.recording.s3.mock_server import Store, error
from support.command import popen

pytestmark = pytest.mark.slow


def test_requests_stay_below_the_folder(store: Store) -> None:
    assert record(store.endpoint, url="s3://bucket/app").exit_code == 0
    for request in store.requests:
        name = request.key or request.query.get("prefix")
        assert request.method == "GET" if name is None else re.match(r"app/dscheck_[0-9a-f]{8}/", name)


@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize("processes", [1, 2])
def test_ctrl_c_removes_the_objects(store: Store, processes: int) -> None:
    options = ("--for", "1h", "--processes", processes)
    with popen("record", "s3://bucket", *options, AWS_ENDPOINT_URL=store.endpoint) as process:
        wait_until(lambda: len(store.objects) > 12 or process.poll() is not None, TIMEOUT_SECONDS)
        process.send_signal(signal.SIGINT)
        assert "partial history" in process.communicate()[1]


def test_a_prefix_in_use_is_left_alone(store: Store, monkeypatch) -> None:
    monkeypatch.setattr("dscheck.recording.systems.system.token_hex", lambda _: "taken")
    assert "dscheck_taken/ is in use" in record(store.endpoint).output


def test_a_listing_that_ignores_the_prefix_deletes_nothing_else(store: Store) -> None:
    store.intercept = lambda request: request.query.update({"prefix": ""})
    assert record(store.endpoint).exit_code == 1  # the listing is wrong


def test_nothing_is_written_without_the_right_to_delete(store: Store) -> None:
    store.intercept = lambda request: error(403, "AccessDenied") if request.method == "DELETE" else None
    assert "a run must list, read, write and delete" in record(store.endpoint).output
    assert all(request.method != "PUT" for request in store.requests)


def test_a_failed_removal_names_the_prefix(store: Store, monkeypatch) -> None:
    def fail_deletes(request):
        return error(503, "SlowDown") if request.method == "DELETE" and "probe" not in request.key else None

    monkeypatch.setattr("dscheck.recording.systems.s3.prefix._REMOVAL_TIMEOUT_SECONDS", 0)
    store.intercept = fail_deletes
    [prefix] = re.findall(r"under (\S+) are left behind", record(store.endpoint).output)
    assert store.objects != USER_OBJECTS
    store.objects = {key: body for key, body in store.objects.items() if not key.startswith(prefix)}
