"""A boto3 client that sends each request once, only to the endpoint, and keeps credentials out of errors.

By default boto3 retries requests and follows redirects. A hidden retry could apply a write twice, which would
look like an anomaly of the server. boto3 may also contact other hosts than the user has named, depending on
its configuration. `Connection` switches all of that off.

The caller decides from a `ReplyError`'s status and code whether the request may have taken effect.
"""

from functools import cache
from threading import Lock
from typing import Any, Final

from dscheck.common.errors import DscheckError
from dscheck.recording.systems.s3.settings import Settings
from dscheck.recording.systems.system import NoEffect

_TIMEOUT_SECONDS: Final = 5.0
"""The time limit for connecting and for each reply."""
_SESSION_LOCK: Final = Lock()
"""A boto3 session is not thread-safe, although its clients are."""


class ReplyError(OSError):
    """A reply with a status of 300 or more. `code` is S3's name for the error, such as NoSuchKey."""

    def __init__(self, message: str, status: int, code: str) -> None:
        super().__init__(message)
        self.status, self.code = status, code


@cache
def _get_session() -> Any:
    """Return a boto3 session without the user's profiles, and without client-side monitoring."""
    import boto3
    from botocore.session import Session

    fixed = {"profile": None, "config_file": "", "credentials_file": "", "csm_enabled": False}
    # botocore describes each setting by its key in a profile, its environment variable, its default and a
    # converter. Without the first two, only the default is left, so the user's configuration has no effect.
    variables = {name: (None, None, value, None) for name, value in fixed.items()}
    return boto3.Session(botocore_session=Session(variables))


class Connection:
    """Sends requests for one bucket. It connects on demand, also after `close`."""

    def __init__(self, settings: Settings) -> None:
        """Raises DscheckError if boto3 is too old or rejects the settings."""
        from botocore.config import Config
        from botocore.exceptions import BotoCoreError

        if "request_checksum_calculation" not in Config.OPTION_DEFAULTS:
            raise DscheckError("s3 needs boto3 1.36 or later: `pip install --upgrade boto3`")
        self._settings = settings
        config = Config(
            retries={"mode": "standard", "total_max_attempts": 1},
            connect_timeout=_TIMEOUT_SECONDS,
            read_timeout=_TIMEOUT_SECONDS,
            defaults_mode="legacy",  # `auto` gets the region from the instance metadata service
            proxies={},
            s3={"addressing_style": "path"},  # otherwise the bucket is a part of the host name
            use_dualstack_endpoint=False,
            use_fips_endpoint=False,
            signature_version="s3v4",
            request_checksum_calculation="when_required",  # not all servers accept the newer checksums
            response_checksum_validation="when_required",
        )
        try:
            with _SESSION_LOCK:
                self._client = _get_session().client(
                    "s3",
                    endpoint_url=settings.endpoint,
                    region_name=settings.region,
                    verify=settings.ca_file,
                    aws_access_key_id=settings.credentials.access_key,
                    aws_secret_access_key=settings.credentials.secret_key,
                    aws_session_token=settings.credentials.token or None,
                    config=config,
                )
        except (BotoCoreError, ValueError) as error:
            raise DscheckError(f"boto3 rejects the endpoint or region: {self._summarize(error)}") from None
        self._client.meta.events.register("before-send.s3", self._prepare_request)
        self._client.meta.events.register_first("needs-retry.s3", self._raise_for_status)

    def request(self, method: str, **parameters: Any) -> dict[str, Any]:
        """Call a method of the client, such as `get_object`. The `Body` of the reply is read into bytes.

        Raises:
            NoEffect: If no connection could be opened.
            ReplyError: If the server replied with an error or a redirect.
            OSError: If there was no valid reply.
        """
        from botocore.exceptions import ConnectTimeoutError, EndpointConnectionError

        try:
            reply: dict[str, Any] = getattr(self._client, method)(Bucket=self._settings.bucket, **parameters)
            if "Body" in reply:
                reply["Body"] = reply["Body"].read()
        except ReplyError, DscheckError:
            # A server that refuses a write may leave its body unread, and then hang up during the next
            # request. So that request gets a new connection.
            if "Body" in parameters:
                self.close()
            raise
        except ConnectTimeoutError:
            raise NoEffect("cannot connect: timed out") from None
        except EndpointConnectionError as error:
            cause = error.kwargs["error"]
            raise NoEffect(f"cannot connect: {self._summarize(cause.__context__ or cause)}") from None
        except Exception as error:  # a malformed reply causes errors of many types in botocore's parser
            raise OSError(self._summarize(error)) from None
        return reply

    def close(self) -> None:
        self._client.close()

    def _prepare_request(self, request: Any, **_: object) -> None:
        """Called by boto3 before each request. Raises DscheckError if it would not go to the endpoint."""
        if not request.url.lower().startswith(f"{self._settings.endpoint.lower()}/"):
            raise DscheckError(
                f"boto3 would not send requests for {self._settings.bucket} to the endpoint: "
                "name a general purpose bucket"
            )
        # With `Expect: 100-continue`, the body of a refused write is never sent. A server that still waits
        # for it would read the next request as that body.
        request.headers.pop("Expect", None)

    def _raise_for_status(self, response: tuple[Any, dict[str, Any]] | None, **_: object) -> None:
        """Raise ReplyError before botocore follows a region redirect, which it does even with retries off."""
        if response is None:  # there was no reply, and `request` handles the exception
            return
        http, reply = response
        if http.status_code < 300:
            return
        error = reply.get("Error", {})
        code = error.get("Code") or ""
        # A reply to HEAD has no body, and so no name for its error: botocore gives the status as the code.
        # The header shows that the 404 comes from S3, and not from a proxy.
        if code == "404" and "x-amz-request-id" in http.headers and not http.content:
            code = "NoSuchKey"
        name = "" if code.isdigit() else code
        message = f"HTTP {http.status_code} {name}".strip() + f": {error.get('Message') or 'no message'}"
        region = error.get("Region") or http.headers.get("x-amz-bucket-region")
        if region and region != self._settings.region:
            message += f" (the bucket's region is {region})"
        raise ReplyError(self._summarize(message), http.status_code, code)

    def _summarize(self, error: object) -> str:
        """Return the first line of an error, without the credentials and with control characters escaped."""
        line = self._settings.credentials.redact(str(error)).strip().partition("\n")[0].rstrip(".")
        return line if line.isprintable() else ascii(line)
