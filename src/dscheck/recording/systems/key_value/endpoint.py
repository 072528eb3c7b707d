"""The address, login and TLS settings of a user's key-value server, parsed from its URL.

>>> first, second = parse_endpoints("redis://ann:secret@a,b:7000/2", default_port=6379, defaults={})
>>> first.host, first.port, second.port, second.user, second.database
('a', 6379, 7000, 'ann', '2')

The login and the path of the URL take precedence over parameters such as `?user=ann`, and those over the
environment.
"""

import os
import socket
import ssl
from dataclasses import dataclass, field
from typing import Final
from urllib.parse import unquote

from dscheck.common.errors import DscheckError
from dscheck.common.redaction import redact
from dscheck.recording.systems.system import NoEffect
from dscheck.recording.systems.urls import invalid_url_error, parse_url, split_nodes

_TIMEOUT_SECONDS: Final = 5.0
"""The time limit for connecting and for each reply. The server may be far away."""
_CLUSTER_TIMEOUT_SECONDS: Final = 2.0
"""The same if there are several nodes. It is shorter, so that a client gives up on a paused node while the
pause still lasts."""
_TLS_SCHEMES: Final = ("rediss", "valkeys", "etcds")
_TLS_PARAMETERS: Final = ("cacert", "cert", "key", "insecure")
_PARAMETERS: Final = ("user", "password", "db", "prefix", "may_fill", *_TLS_PARAMETERS)
_SYNONYMS: Final = {
    "username": "user",
    "ssl_ca_certs": "cacert",
    "ssl_certfile": "cert",
    "ssl_keyfile": "key",
}
"""The names that redis-py uses."""
_INSECURE_BY_CERT_REQS: Final = {"none": "true", "optional": "false", "required": "false"}
"""The value of `insecure` for each value of redis-py's parameter `ssl_cert_reqs`."""


@dataclass(frozen=True, slots=True)
class Endpoint:
    """A node of a user's server. An empty `user` or `password` means that none was given."""

    host: str
    port: int
    user: str
    password: str = field(repr=False)
    database: str
    prefix: str
    """A recording keeps its keys under a prefix of its own, which begins with this text. It is for accounts
    that may write only some keys."""
    may_fill: bool
    """Whether the user accepts that a run fills the server, at the cost of their own data."""
    tls: ssl.SSLContext | None
    timeout: float

    def connect(self) -> socket.socket:
        """Open a connection, with TLS if the URL demands it. Raises NoEffect on failure, since nothing was
        sent."""
        try:
            connection = socket.create_connection((self.host, self.port), self.timeout)
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        except (OSError, UnicodeError) as error:
            raise NoEffect(f"cannot connect: {error}") from error
        try:
            return self.tls.wrap_socket(connection, server_hostname=self.host) if self.tls else connection
        except ssl.SSLCertVerificationError as error:
            advice = "use the host name in the certificate, and name its authority with ?cacert=FILE"
            raise NoEffect(f"its certificate is not trusted ({error.verify_message}): {advice}") from error
        except OSError as error:
            raise NoEffect(f"the TLS handshake failed ({error}): {self.transport_advice}") from error

    @property
    def transport_advice(self) -> str:
        """The likely fix if the server hangs up, or replies in another protocol."""
        if self.tls:
            return (
                "check that the port uses TLS, and whether it needs a client certificate, ?cert=FILE&key=FILE"
            )
        return "check the port; if it uses TLS, add an s to the URL's scheme"


def parse_endpoints(url: str, default_port: int, defaults: dict[str, str]) -> list[Endpoint]:
    """Return a URL's nodes. `defaults` has values from the environment, by parameter. Raises DscheckError."""
    parts = parse_url(url)
    given: dict[str, str] = {}
    for pair in filter(None, parts.query.split("&")):
        name, _, value = pair.partition("=")
        given[_SYNONYMS.get(name, name)] = _decode(value)
    if (requirement := given.pop("ssl_cert_reqs", None)) is not None:
        if requirement.lower() not in _INSECURE_BY_CERT_REQS:
            raise invalid_url_error(url, "ssl_cert_reqs must be none, optional or required")
        given["insecure"] = _INSECURE_BY_CERT_REQS[requirement.lower()]
    if given.keys() - {*_PARAMETERS} or parts.fragment:
        raise invalid_url_error(url, f"its parameters must be among {', '.join(_PARAMETERS)}")
    if not parts.hostname:
        raise invalid_url_error(url, "it has no host")
    has_tls = parts.scheme in _TLS_SCHEMES
    if not has_tls and (names := sorted(given.keys() & {*_TLS_PARAMETERS})):
        raise DscheckError(f"{redact(url, [url])}: {names[0]} needs TLS: use {parts.scheme}s://")
    if parts.username:
        given["user"] = _decode(parts.username)
    if parts.password is not None:
        given["password"] = _decode(parts.password)
    if path := parts.path.strip("/"):
        given["db"] = path
    settings = {name: value for name, value in defaults.items() if value} | given
    # redis-cli reads the WORD in `redis://WORD@host` as a password. What is parsed here as the user may thus
    # be a secret, so this error must not show the URL.
    if parts.username and "password" not in settings:
        raise DscheckError(
            "the URL has a user but no password: write USER:PASSWORD@ or :PASSWORD@ before the host, "
            "or set the password's variable"
        )
    nodes = [parse_url(node) for node in split_nodes(url)]
    tls = _create_tls_context(settings) if has_tls else None
    return [
        Endpoint(
            host=node.hostname or "",
            port=default_port if node.port is None else node.port,
            user=settings.get("user", ""),
            password=settings.get("password", ""),
            database=settings.get("db", ""),
            prefix=settings.get("prefix", ""),
            may_fill=_parse_flag(settings, "may_fill"),
            tls=tls,
            timeout=_TIMEOUT_SECONDS if len(nodes) == 1 else _CLUSTER_TIMEOUT_SECONDS,
        )
        for node in nodes
    ]


def _decode(text: str) -> str:
    return unquote(text, errors="surrogateescape")


def _parse_flag(settings: dict[str, str], name: str) -> bool:
    if (value := settings.get(name, "false").lower()) not in ("true", "false", "1", "0"):
        raise DscheckError(f"the URL's parameter {name} must be true or false")
    return value in ("true", "1")


def _create_tls_context(settings: dict[str, str]) -> ssl.SSLContext:
    """Return a context that verifies the certificate and the host name, unless `insecure` is true."""
    authority, certificate, key = (
        os.path.expanduser(settings.get(name, "")) or None for name in ("cacert", "cert", "key")
    )
    is_insecure = _parse_flag(settings, "insecure")
    if key and not certificate:
        raise DscheckError(f"the key {key} needs its certificate: add cert=FILE to the URL")
    try:
        context = ssl.create_default_context(cafile=authority)
    except (OSError, ValueError) as error:
        raise DscheckError(f"cannot load the CA file {authority}: {error}; name a PEM file") from None
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT  # on since Python 3.13; it rejects most private CAs
    if is_insecure:
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    try:
        if certificate:
            context.load_cert_chain(certificate, key, password="")  # never prompt
    except (OSError, ValueError) as error:
        raise DscheckError(
            f"cannot load the certificate {certificate} with the key {key or certificate}: {error}; "
            "name PEM files, and a key without a passphrase"
        ) from None
    return context
