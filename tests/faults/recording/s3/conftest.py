"""Made-up credentials, a mock store, and a network namespace with loopback alone."""

from __future__ import annotations

import os
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from click.testing import Result

from dscheck.common.launching.linux import call_libc
from faults.recording.conftest import TIMEOUT_SECONDS
from faults.recording.s3.mock_server import Store, serve
from support.command import dscheck

ACCESS_KEY, SECRET_KEY = "zebraaccess", "zebra/secret+"
PROFILE_KEYS = f"aws_access_key_id={ACCESS_KEY}\naws_secret_access_key={SECRET_KEY}\n"
USER_OBJECTS = {"0/0": b"mine", "app/data": b"mine", "dscheck_taken/0/0": b"mine"}
CLONE_NEWNET = 0x40000000


@pytest.fixture(autouse=True)
def environment(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Hide the developer's AWS settings. The files `config` and `credentials` are in the current folder."""
    pytest.importorskip("boto3")
    for name in [name for name in os.environ if name.startswith(("AWS_", "MINIO_"))]:
        monkeypatch.delenv(name)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("AWS_CONFIG_FILE", "config")
    monkeypatch.setenv("AWS_SHARED_CREDENTIALS_FILE", "credentials")
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")
    Path("credentials").write_text(f"[default]\n{PROFILE_KEYS}")
    monkeypatch.setattr("dscheck.recording.systems.s3.connection._TIMEOUT_SECONDS", TIMEOUT_SECONDS)
    monkeypatch.setattr("dscheck.harness.recovery._OPTIONAL_WAIT", 0)


@pytest.fixture
def store() -> Iterator[Store]:
    """A store with a user's objects. After the test it must have exactly those."""
    with serve(Store()) as store:
        store.objects.update(USER_OBJECTS)
        yield store
    assert store.objects == USER_OBJECTS


@pytest.fixture
def loopback_alone(has_network: None) -> Iterator[None]:
    """Move the test, with the threads and processes that it starts, to a new network namespace."""
    with open("/proc/thread-self/ns/net", "rb") as original:
        call_libc("unshare", CLONE_NEWNET)
        try:
            subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
            yield
        finally:
            call_libc("setns", original.fileno(), CLONE_NEWNET)


def record(endpoint: str, *options: object, url: str = "s3://bucket") -> Result:
    """Record briefly, and check that neither the output nor a file of the run has a credential."""
    result = dscheck("record", url, "--endpoint", endpoint, "--for", "0.01s", "--clients", 3, *options)
    for text in (result.output, *map(Path.read_text, Path().glob("s3-*/*"))):
        assert "zebra" not in text
    return result
