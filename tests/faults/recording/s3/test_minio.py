"""A real server, which runs only in a network namespace with loopback alone."""

from __future__ import annotations

import subprocess
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest

from dscheck.recording.processes import Server, limit_starts
from dscheck.recording.systems.s3.connection import Connection
from dscheck.recording.systems.s3.settings import read_settings
from dscheck.recording.systems.system import NoEffect
from faults.recording.available import system_param
from faults.recording.conftest import TIMEOUT_SECONDS
from faults.recording.s3.conftest import ACCESS_KEY, SECRET_KEY, USER_OBJECTS, record

ADDRESS = "127.0.0.1:9000"
ENDPOINT = f"http://{ADDRESS}"


@pytest.fixture(params=[system_param("s3")])
def bucket(loopback_alone: None, tmp_path: Path) -> Iterator[Connection]:
    """A bucket with a user's objects. After the test it must have exactly the same versions."""
    settings = {"HOME": tmp_path, "MINIO_ROOT_USER": ACCESS_KEY, "MINIO_ROOT_PASSWORD": SECRET_KEY}
    settings |= dict.fromkeys(("MINIO_UPDATE", "MINIO_BROWSER", "MINIO_CALLHOME_ENABLE"), "off")
    command = ["minio", "server", "--quiet", "--address", ADDRESS, tmp_path / "data"]
    server = Server(command, tmp_path / "minio.log", settings=settings)
    bucket = connect("bucket")

    def try_create() -> bool:
        try:
            return bool(bucket.request("create_bucket"))
        except NoEffect, OSError:
            return False

    server.start()
    try:
        with limit_starts(TIMEOUT_SECONDS):
            server.wait_until(try_create)
        for key, body in USER_OBJECTS.items():
            bucket.request("put_object", Key=key, Body=body)
        before = list_versions(bucket)
        yield bucket
        assert list_versions(bucket) == before
    finally:
        bucket.close()
        server.kill()


def connect(name: str) -> Connection:
    return Connection(read_settings(f"s3://{name}?endpoint={ENDPOINT}"))


def list_versions(bucket: Connection) -> list[dict]:
    page = bucket.request("list_object_versions")
    return [*page.get("Versions", ()), *page.get("DeleteMarkers", ())]


@pytest.mark.parametrize("workload", ["if-none-match", "if-match"])
def test_no_false_alarm(bucket: Connection, workload: str, require_steps) -> None:
    require_steps(100)
    result = record(ENDPOINT, "--verify", "--workload", workload)
    assert result.exit_code == 0, result.output


def test_if_match_on_an_absent_key_is_found(bucket: Connection) -> None:
    if "2025-01-20" not in subprocess.check_output(["minio", "--version"], text=True):
        pytest.skip("the bug is known of MinIO 2025-01-20")
    result = record(ENDPOINT, "--verify", "--clients", 1)
    assert result.exit_code == 1, result.output


def test_versions_and_delete_markers_are_removed(bucket: Connection) -> None:
    for status in ("Enabled", "Suspended"):
        bucket.request("put_bucket_versioning", VersioningConfiguration={"Status": status})
        assert record(ENDPOINT, "--workload", "if-none-match", url="s3://bucket/a%20b+é").exit_code == 0
        assert len(list_versions(bucket)) == len(USER_OBJECTS)


def test_an_unusable_bucket_is_explained(bucket: Connection) -> None:
    assert "name an existing bucket" in record(ENDPOINT, url="s3://missing").output
    with closing(connect("locked")) as locked:
        locked.request("create_bucket", ObjectLockEnabledForBucket=True)
        lock = {
            "ObjectLockEnabled": "Enabled",
            "Rule": {"DefaultRetention": {"Mode": "GOVERNANCE", "Days": 1}},
        }
        locked.request("put_object_lock_configuration", ObjectLockConfiguration=lock)
        assert "default retention" in record(ENDPOINT, url="s3://locked").output
        assert not list_versions(locked)
    Path("credentials").write_text("[default]\naws_access_key_id=zebra1\naws_secret_access_key=zebra2\n")
    assert "set AWS_ACCESS_KEY_ID" in record(ENDPOINT).output
