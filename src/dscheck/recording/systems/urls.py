"""URLs of database servers: their nodes, their validation, and the credentials for MariaDB.

A URL may name several nodes, which share the scheme, the login and the path:

>>> split_nodes("etcd://me@a:2379,b:2379/x")
['etcd://me@a:2379/x', 'etcd://me@b:2379/x']

A URL may also contain a password, so every error here masks it, and none is chained to a parser's error.
"""

import configparser
import os
import re
from collections.abc import Sequence
from pathlib import Path
from typing import Final
from urllib.parse import SplitResult, unquote, unquote_to_bytes, urlsplit

from dscheck.common.errors import DscheckError
from dscheck.common.redaction import find_passwords, redact

_AUTHORITY: Final = re.compile(r"(?P<start>[^:/]*://(?:[^/?#]*@)?)(?P<nodes>[^/?#]*)(?P<end>.*)", re.DOTALL)
"""Splits a URL into its scheme and login, its list of nodes, and the rest."""
_UNESCAPED: Final = re.compile(r"[@/?#&\[\]\s]|%(?![0-9A-Fa-f]{2})")
"""A character that a password in a URL must escape."""
_TLS: Final = re.compile("(?i)ssl|tls|usessl|requiressl")
"""Matches the start of a URL parameter that concerns TLS."""
_OPTIONAL_TLS: Final = ("disabled", "disable", "preferred", "prefer", "false", "0")
"""The values of such a parameter that allow a connection without TLS."""
_GROUPS: Final = ("client", "client-server", "client-mariadb")
"""The groups of an option file that every client of MariaDB reads."""


def invalid_url_error(url: str, reason: str) -> DscheckError:
    """Return the error for a malformed URL.  Never pass a parser's message: those quote the password."""
    message = f"{redact(url, [url])} is not a valid URL: {reason}"
    if any(map(_UNESCAPED.search, find_passwords(url))):
        message += (
            "; in a password, write @ / ? # & % [ ] and space as %40 %2F %3F %23 %26 %25 %5B %5D and %20"
        )
    return DscheckError(message)


def format_login(user: str, password: str) -> str:
    """Return what precedes the host in the URL of a private server, whose password needs no escapes."""
    return f"{user}:{password}@" if password else f"{user}@"


def split_nodes(url: str) -> list[str]:
    if not (parts := _AUTHORITY.fullmatch(url)):
        return [url]
    return [f"{parts['start']}{node}{parts['end']}" for node in parts["nodes"].split(",")]


def select_nodes(url: str, nodes: Sequence[int]) -> str:
    if not (parts := _AUTHORITY.fullmatch(url)):
        return url
    addresses = parts["nodes"].split(",")
    return f"{parts['start']}{','.join(addresses[node] for node in nodes)}{parts['end']}"


def parse_url(url: str) -> SplitResult:
    """Check all nodes of a URL, and return the parts of the first.

    Raises DscheckError if it is malformed, or a part of its password could be taken for a host, port or path.
    """
    if re.match(r"[^/]*://[^/?#]*,\w+://", url):  # as in etcd://a:2379,etcd://b:2379
        raise invalid_url_error(url, "write the scheme and the login once, then HOST:PORT,HOST:PORT")
    nodes = [_parse_node(node, url) for node in split_nodes(url)]
    if len(nodes) > 1 and not all(node.hostname for node in nodes):
        raise invalid_url_error(url, "one of its nodes has no host")
    if len({(node.hostname, node.port) for node in nodes}) < len(nodes):
        raise invalid_url_error(url, "it names a node twice")
    return nodes[0]


def _parse_node(node: str, url: str) -> SplitResult:
    """Return the parts of the URL of one node. Errors show the whole `url`."""
    try:
        parts = urlsplit(node)
        parts.port  # noqa: B018 - reading it raises ValueError if it is malformed
    except ValueError:
        parts = None  # raise outside this block, so that the error is not chained
    if parts is None:
        raise invalid_url_error(url, "its host or port cannot be parsed")
    # In `redis://me:12/34@host`, the password 12/34 would be taken for a port and a path. The sign of that
    # is a colon before any @ in the authority, and an @ after the authority. An @ in a parameter's value, as
    # in `?user=me@corp`, is legitimate, so only the names of the parameters are searched.
    keys = "".join(pair.partition("=")[0] for pair in parts.query.split("&"))
    if re.match(r"[^@]*:", parts.netloc) and "@" in parts.path + keys + parts.fragment:
        raise invalid_url_error(url, "it has an @ after the host")
    return parts


def list_addresses(url: str) -> list[str]:
    """Return each node of a URL as it is written there: `HOST` or `HOST:PORT`."""
    return [parse_url(node).netloc.rpartition("@")[2] for node in split_nodes(url)]


def find_mariadb_login(url: str) -> tuple[str, bytes]:
    """Return user and password: from the URL, else from ~/.my.cnf, else root and MYSQL_PWD.

    Raises DscheckError if the URL requires TLS, since the password might otherwise be sent without it.
    """
    parts = parse_url(url)
    query = dict(pair.partition("=")[::2] for pair in parts.query.split("&"))
    if tls_options := [
        name for name in query if _TLS.match(name) and query[name].lower() not in _OPTIONAL_TLS
    ]:
        raise DscheckError(
            f"{redact(url, [url])}: dscheck cannot enforce TLS for MariaDB and MySQL, which "
            f"{tls_options[0]} requires; remove it, and use a tunnel if the network is not trusted"
        )
    user = parts.username or query.get("user")
    # `root:@host` gives an empty password, which is used as it is. Only None leads to the fallbacks.
    password = query.get("password") if parts.password is None else parts.password
    has_full_login = user and password is not None
    file = {} if has_full_login else _read_client_options(Path(os.path.expanduser("~/.my.cnf")))
    fallback = os.fsencode(file.get("password", os.environ.get("MYSQL_PWD", "")))
    name = unquote(user) if user else file.get("user", "root")
    return name, fallback if password is None else unquote_to_bytes(os.fsencode(password))


def _read_client_options(path: Path) -> dict[str, str]:
    """Read the options for clients from an option file; none if it is missing or unreadable."""
    parser = configparser.RawConfigParser(
        allow_no_value=True, strict=False, delimiters="=", comment_prefixes=("#", ";", "!")
    )
    try:
        parser.read_file(line.strip() for line in os.fsdecode(path.read_bytes()).splitlines())
    except OSError:
        return {}
    except configparser.Error:
        raise DscheckError(f"{path} cannot be read: it must have [groups] and `name = value` lines") from None
    groups = (parser[name] for name in parser.sections() if name in _GROUPS)
    return {
        name: _unquote_option(value) for group in groups for name, value in group.items() if value is not None
    }


def _unquote_option(value: str) -> str:
    """Return a value of an option file without its quotes, its escapes or a trailing comment."""
    # Group 1 is the opening quote, and group 2 the text up to the next unescaped quote of that kind.
    quoted = re.match(r"""(["'])((?:\\.|(?!\1).)*+)\1""", value)
    return re.sub(r"""\\([\\"'])""", r"\1", quoted[2] if quoted else value.partition("#")[0].strip())
