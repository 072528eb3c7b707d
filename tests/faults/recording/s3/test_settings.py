"""Where the endpoint and credentials come from, and that nothing but the endpoint is contacted."""

from __future__ import annotations

import socket
from pathlib import Path
from urllib.parse import urlsplit

import pytest

from dscheck.recording.systems.s3 import connection
from dscheck.recording.systems.s3.settings import Credentials, read_settings
from faults.recording.s3.conftest import ACCESS_KEY, PROFILE_KEYS, SECRET_KEY, record
from faults.recording.s3.mock_server import Store, error, serve
from support.command import dscheck


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ("s3", "needs a bucket"),
        ("s3:// --endpoint {}", "needs a bucket"),
        ("s3://bucket:9000 --endpoint {}", "needs a bucket"),
        ("s3://bucket", "has no endpoint"),
        ("s3://zebra:zebra2@bucket --endpoint {}", "takes no credentials"),
        ("s3://zebra:zebra2/3@bucket --endpoint {}", "takes no credentials"),
        ("s3://bucket?secret=zebra --endpoint {}", "must be among"),
        ("s3://bucket/a/.. --endpoint {}", "cannot contain"),
        ("s3://bucket?endpoint={0} --endpoint {0}", "given twice"),
        ("s3://bucket --endpoint zebra:zebra2@{}", "without a login"),
        ("s3://bucket?region=a/b --endpoint {}", "rejects the endpoint or region"),
        ("s3://bucket --endpoint {} --workload cas", "--workload conditional-writes"),
        ("sqlite --endpoint {}", "only for s3://"),
    ],
)
def test_a_bad_request_is_refused_before_connecting(store: Store, arguments: str, message: str) -> None:
    result = dscheck("record", *arguments.format(store.endpoint).split())
    assert result.exit_code in (2, 4)
    assert message in result.output
    assert "zebra" not in result.output
    assert not store.requests


@pytest.mark.parametrize(
    ("lines", "message"),
    [
        ("", "no credentials"),
        ("aws_access_key_id=zebra", "incomplete"),
        ("aws_secret_access_key zebra", "Unable to parse"),
        (f"{PROFILE_KEYS}aws_session_token=zebra\n  zebra", "line break"),
    ],
)
def test_bad_credentials_are_not_quoted(store: Store, lines: str, message: str) -> None:
    Path("credentials").write_text(f"[default]\n{lines}\n")
    assert message in record(store.endpoint).output


@pytest.mark.slow
def test_the_environment_overrides_the_profile(store: Store, monkeypatch) -> None:
    Path("config").write_text(f"[profile mine]\nregion=one\nendpoint_url={store.endpoint}\n{PROFILE_KEYS}")
    monkeypatch.setenv("AWS_PROFILE", "mine")
    settings = read_settings("s3://bucket")
    assert (settings.endpoint, settings.region) == (store.endpoint, "one")
    assert settings.credentials == Credentials(ACCESS_KEY, SECRET_KEY, "")
    assert "zebra" not in repr(settings)
    for name in ("AWS_REGION", "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"):
        monkeypatch.setenv(name, "two")
    settings = read_settings("s3://bucket")
    assert (settings.region, settings.credentials) == ("two", Credentials("two", "two", ""))
    assert read_settings("s3://bucket?region=three").region == "three"


@pytest.mark.parametrize("header", ["Host", "If-Match"], ids=["at the start", "during the run"])
def test_credentials_in_a_reply_are_masked(store: Store, header: str) -> None:
    def echo(request):
        message = f"{request.headers['X-Amz-Security-Token']} {SECRET_KEY} {request.headers['Authorization']}"
        return error(403, "AccessDenied", message) if header in request.headers else None

    Path("credentials").write_text(f"[default]\n{PROFILE_KEYS}aws_session_token=zebratoken\n")
    store.intercept = echo
    assert "*** *** AWS4-HMAC-SHA256 Credential=***/" in record(store.endpoint).output


@pytest.mark.server
@pytest.mark.usefixtures("loopback_alone")
@pytest.mark.parametrize("has_keys", [True, False])
@pytest.mark.parametrize(
    "profile",
    [
        "s3=\n  addressing_style=virtual\n  use_accelerate_endpoint=true",
        "role_arn=arn:aws:iam::123456789012:role/test\ncredential_source=Ec2InstanceMetadata",
        "sso_start_url={}\nsso_region=us-east-1\nsso_account_id=1\nsso_role_name=test",
        "credential_process=touch ran",
    ],
    ids=["host names", "role", "sso", "process"],
)
def test_only_the_endpoint_is_contacted(profile: str, has_keys: bool, monkeypatch) -> None:
    """Every other service is set to a second mock, and sockets are stopped before they reach even that."""
    addresses = set()

    def watch(owner, name: str, get_address) -> None:
        original = getattr(owner, name)

        def watched(*arguments, **options):
            addresses.add(get_address(arguments))
            assert addresses == {endpoint}
            return original(*arguments, **options)

        monkeypatch.setattr(owner, name, watched)

    with serve(Store()) as store, serve(Store()) as other:
        endpoint = ("127.0.0.1", urlsplit(store.endpoint).port)
        services = "AWS_EC2_METADATA_SERVICE_ENDPOINT AWS_CONTAINER_CREDENTIALS_FULL_URI AWS_ENDPOINT_URL"
        variables = {
            **dict.fromkeys([*services.split(), "http_proxy"], other.endpoint),
            "no_proxy": "",
            "AWS_EC2_METADATA_DISABLED": "false",
            "AWS_DEFAULTS_MODE": "auto",
            "AWS_USE_FIPS_ENDPOINT": "true",
            "AWS_CSM_ENABLED": "true",
            "AWS_CSM_PORT": str(urlsplit(other.endpoint).port),
            "AWS_PROFILE": "mine",
        }
        for name, value in variables.items():
            monkeypatch.setenv(name, value)
        Path("config").write_text(f"[profile mine]\n{profile.format(other.endpoint)}\n")
        Path("credentials").write_text(f"[mine]\n{PROFILE_KEYS}" if has_keys else "")
        connection._get_session.cache_clear()
        watch(socket, "getaddrinfo", lambda arguments: arguments[:2])
        for name in ("connect", "connect_ex", "sendto"):
            watch(socket.socket, name, lambda arguments: arguments[-1])
        result = record(store.endpoint)
    assert ("recorded:" if has_keys else "no credentials") in result.output
    assert addresses == ({endpoint} if has_keys else set())
    assert not Path("ran").exists()
