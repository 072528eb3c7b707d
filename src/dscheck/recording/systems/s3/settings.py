"""The bucket, endpoint and credentials of a run, from its URL, the environment and the user's AWS files.

For `s3://data/tests?endpoint=http://127.0.0.1:9000`, the bucket is `data`, and the run's objects go below
`tests/`. A parameter that the URL lacks is taken from the environment, or else from the AWS profile.
Credentials never come from the URL.

boto3's credential chain is not used, because it contacts metadata services, STS and SSO, and runs programs.
"""

import os
import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final
from urllib.parse import quote, unquote, urlsplit

from dscheck.common.errors import DscheckError

_PARAMETERS: Final = ("endpoint", "region", "cacert")
_ENDPOINT: Final = re.compile(r"https?://([\w.-]+|\[[\da-fA-F:.]+\])(:\d{1,5})?(/[\w.~/-]*)?", re.ASCII)
_CREDENTIAL_NAMES: Final = ("aws_access_key_id", "aws_secret_access_key", "aws_session_token")
CREDENTIALS_ADVICE: Final = (
    "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or put the keys in ~/.aws/credentials"
)


@dataclass(frozen=True, repr=False)
class Credentials:
    """AWS keys, which `repr` does not show. `token` is empty unless they are temporary."""

    access_key: str
    secret_key: str
    token: str

    def redact(self, text: str) -> str:
        """Mask the credentials in a text from the server or from boto3."""
        secrets = filter(None, (self.access_key, self.secret_key, self.token))
        # The longest comes first, because one secret may contain another. Each is also masked in its
        # URL-encoded form.
        for secret in sorted(secrets, key=len, reverse=True):
            text = text.replace(secret, "***").replace(quote(secret, safe=""), "***")
        return text


@dataclass(frozen=True)
class Settings:
    bucket: str
    folder: str
    """The start of the run's prefix: empty, or a path that ends with a slash."""
    endpoint: str
    region: str
    ca_file: str | None
    """The file of certificates with which to verify an https endpoint; None for the default ones."""
    credentials: Credentials


def read_settings(url: str) -> Settings:
    """Return the settings for `s3://BUCKET/FOLDER?endpoint=URL`, without using the network.

    Raises DscheckError. Its message does not quote the URL, in case a key was put there.
    """
    if re.match(r"\w+://([^/?]*|[^/?]*:.*)@", url):  # KEY@ or KEY:SECRET@, where the secret may have a slash
        raise DscheckError(f"an s3:// URL takes no credentials: {CREDENTIALS_ADVICE}")
    if not re.fullmatch(r"(?a)(?i:s3)://\w[\w.-]*([/?][^#]*)?", url):
        raise DscheckError("s3 needs a bucket and its server: use `s3://BUCKET --endpoint http://HOST:PORT`")
    parts = urlsplit(url)
    folders = [name for name in unquote(parts.path).split("/") if name]
    if "." in folders or ".." in folders:
        raise DscheckError("the path of an s3:// URL cannot contain . or ..: give the folder's full name")
    given, profile = _parse_parameters(parts.query), _read_profile()

    def choose(parameter: str, variables: list[str], profile_key: str) -> str:
        """Return the first value that is set: in the URL, the environment or the profile; else ""."""
        values = (given.get(parameter), *map(os.environ.get, variables), profile.get(profile_key))
        return next(filter(None, values), "")

    endpoint = choose("endpoint", ["AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"], "endpoint_url")
    if not endpoint:
        raise DscheckError(
            f"s3://{parts.netloc} has no endpoint: add `--endpoint http://HOST:PORT`, or set AWS_ENDPOINT_URL"
        )
    if not _ENDPOINT.fullmatch(endpoint):
        raise DscheckError("the endpoint must be http://HOST[:PORT] or https://HOST[:PORT], without a login")
    return Settings(
        bucket=parts.netloc,
        folder="".join(f"{name}/" for name in folders),
        endpoint=endpoint.rstrip("/"),
        region=choose("region", ["AWS_REGION", "AWS_DEFAULT_REGION"], "region") or "us-east-1",
        ca_file=os.path.expanduser(choose("cacert", ["AWS_CA_BUNDLE"], "ca_bundle")) or None,
        credentials=_find_credentials(profile),
    )


def _parse_parameters(query: str) -> dict[str, str]:
    parameters: dict[str, str] = {}
    for pair in filter(None, query.split("&")):
        name, _, value = pair.partition("=")
        if name not in _PARAMETERS:
            raise DscheckError(f"the parameters of an s3:// URL must be among {', '.join(_PARAMETERS)}")
        if name in parameters or not value:
            raise DscheckError(f"the {name} is empty or given twice: give one value")
        parameters[name] = unquote(value)
    return parameters


def _read_profile() -> dict[str, str]:
    """Return the selected profile, merged from the user's config and credentials files."""
    from botocore.exceptions import BotoCoreError
    from botocore.session import Session

    try:
        return {key: value for key, value in Session().get_scoped_config().items() if isinstance(value, str)}
    except BotoCoreError as error:  # not chained, because its cause quotes lines of the file
        raise DscheckError(f"{error}: check AWS_PROFILE and the files in ~/.aws") from None


def _find_credentials(profile: Mapping[str, str]) -> Credentials:
    """Return the keys in the environment or, if it has none, in the profile. Raises DscheckError."""
    source, values = "the environment", [os.environ.get(name.upper(), "") for name in _CREDENTIAL_NAMES]
    if not any(values):
        source, values = "the AWS profile", [profile.get(name, "") for name in _CREDENTIAL_NAMES]
    if not any(values):
        raise DscheckError(
            f"no credentials for S3: {CREDENTIALS_ADVICE}. dscheck contacts only the endpoint, so it uses no "
            "role, SSO or credential_process; `aws configure export-credentials` prints keys for those"
        )
    credentials = Credentials(*values)
    if not credentials.access_key or not credentials.secret_key:
        raise DscheckError(f"the credentials in {source} are incomplete: {CREDENTIALS_ADVICE}")
    if not all(value.isprintable() for value in values):  # an error would quote them in escaped form
        raise DscheckError(f"the credentials in {source} have a line break or control character: remove it")
    return credentials
