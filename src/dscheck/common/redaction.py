"""Removal of passwords from messages and from the command line of this process.

A password is recognised by its position in a URL, or after `password=`:

>>> redact("cannot connect to postgresql://ann:s3cret@db/test")
'cannot connect to postgresql://ann:***@db/test'

A library's error may also quote a password, or a part of one, on its own. So `redact` takes the command's
arguments, finds the passwords in them, and masks those wherever they appear:

>>> redact("invalid port 'open'", ["postgresql://ann:open/sesame@db/test"])
"invalid port '***'"

In each pattern below, group 1 is the password.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterable, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Final
from urllib.parse import unquote

_MASK: Final = "***"
_KEY: Final = r"(?i:password|passwd|pwd) {0,9}= {0,9}"
_IN_TEXT: Final = (
    # scheme://user:PASSWORD@
    re.compile(r"\w://?[^\s:/]{0,256}:(\S{1,1024})@"),
    # password=PASSWORD, in quotes or up to white space or &
    re.compile(rf"""{_KEY}('(?:\\.|[^'\\\n]){{0,1024}}'|"[^"\n]{{0,1024}}"|[^\s&]+)"""),
)
"""Passwords within any text, where white space ends a URL.  Repeats are bounded to keep the time linear."""
_IN_ARGUMENT: Final = (
    # user:PASSWORD@host, with or without a scheme; but not host:5432/db?name=a@b, which has no password.
    # The parts are: an optional scheme, which may lack a slash; the user and a colon; a lookahead that rules
    # out a port with a query, and a scheme's `//`; and the password, up to the last @.
    re.compile(r"^(?>[^@]*?://|[\w+=-]*:/)?+[^:]*+:(?!\d+/[^@?]*\?\w+=|//)(.+)@", re.DOTALL),
    # scheme://user:PASSWORD, where the host was forgotten; but not scheme://host:5432
    re.compile(r"^[^@]*?://[^:/@\[]*+:(?!\d*(?:[/?,]|$))([^@]+)$"),
    # ?password=PASSWORD or &sslpassword=PASSWORD in a URL, up to the next parameter
    re.compile(rf"[?&]\w{{0,9}}{_KEY}(.+?)(?=&\w+=|\Z)", re.DOTALL),
    # password=PASSWORD in a connection string, in quotes or up to the next `name=`
    re.compile(rf"{_KEY}('(?:\\.|[^'\\])*+'?|.+?(?=[\s;&]\w+ ?=|\Z))", re.DOTALL),
)
"""Passwords within one argument, which may have any character in them."""
_VARIABLES: Final = (
    "PGPASSWORD",
    "MYSQL_PWD",
    "REDISCLI_AUTH",
    "VALKEYCLI_AUTH",
    "ETCDCTL_PASSWORD",
    "AWS_ACCESS_KEY_ID",
    "AWS_SECRET_ACCESS_KEY",
    "AWS_SESSION_TOKEN",
)
"""The environment variables that hold passwords."""
_SHORTEST: Final = 3
"""A shorter password, or word of one, is masked only within its URL or `password=` pair."""

_passed: Final[dict[str, str]] = {}
"""The name of each variable that was passed to a program, by its value."""


def register_passed(variables: Mapping[str, str]) -> None:
    """Note the variables that a program under test gets from the user, so that their secrets are masked."""
    _passed.update({value: name for name, value in variables.items()})


def redact(text: str, arguments: Iterable[str] = ()) -> str:
    """Mask the passwords in `text`: in URLs, in `password=` pairs, and those that `arguments` contain.

    Parsers cut, decode and quote what they complain about, so each word of a known password is masked too,
    unless it is also a public part of its argument, as in `postgres:postgres@localhost`. Masking the user
    name there would reveal that the password equals it. The passwords in `_VARIABLES` are masked as well.

    For the argument `db://ann:open%2Fsesame@host`, `public` is `db://ann:***@host`. The `forms` are
    `open%2Fsesame` and `open/sesame`, and their `words` are `open`, `2Fsesame` and `sesame`.
    """
    from_environment = {os.environ.get(name, "") for name in _VARIABLES}
    from_environment.add(os.environ.get("ETCDCTL_USER", "").partition(":")[2])  # user:password
    secrets = set[str]()
    for argument in arguments:
        # The same exception holds for a password from the environment that occurs in an argument, for example
        # as the user name. If it occurs there as the password, it is added to `secrets` below.
        from_environment = {secret for secret in from_environment if secret not in argument}
        if not (passwords := find_passwords(argument)):
            continue
        public = _masked(argument, _IN_ARGUMENT)
        # A message may quote the argument as it is, as its repr, or as a normalised path.
        for spell in (str, lambda raw: repr(raw)[1:-1], lambda raw: str(Path(raw))):
            text = text.replace(spell(argument), spell(public))
        forms = {*passwords, *map(unquote, passwords)}
        words = {word for form in forms for word in re.findall(r"[^\W_]+", form)}
        secrets |= {secret for secret in forms | words if secret not in public}
    text = _masked(text, _IN_TEXT)
    long_enough = (secret for secret in secrets | from_environment if len(secret) >= _SHORTEST)
    for secret in sorted(long_enough, key=len, reverse=True):  # a whole password before its words
        # The secret must be a whole word, which may follow an escape such as the two characters of `\n`.
        # `[^\W_]` is a letter or a digit.
        text = re.sub(rf"(?:(?<![^\W_])|(?<=\\[nrt])){re.escape(secret)}(?![^\W_])", _MASK, text)
    return text


def contains_password(text: str) -> bool:
    """Return whether free text has a URL with a password, or a `password=` pair.

    >>> contains_password("db://ann:s3cret@host"), contains_password("error: why does @always fail?")
    (True, False)
    """
    return bool(_spans(text, _IN_TEXT))


def find_passwords(argument: str) -> list[str]:
    """Return the parts of an argument that are, or could be, passwords."""
    return [argument[start:end] for start, end in _spans(argument, _IN_ARGUMENT)]


def _spans(text: str, patterns: Iterable[re.Pattern[str]]) -> list[tuple[int, int]]:
    """Return the start and end of each password, in order. Overlapping ones are merged."""
    merged: list[tuple[int, int]] = []
    for start, end in sorted(match.span(1) for pattern in patterns for match in pattern.finditer(text)):
        if merged and start <= merged[-1][1]:
            merged[-1] = merged[-1][0], max(end, merged[-1][1])
        else:
            merged.append((start, end))
    return merged


def _masked(text: str, patterns: Iterable[re.Pattern[str]]) -> str:
    edges = [0, *(edge for span in _spans(text, patterns) for edge in span), len(text)]
    return _MASK.join(text[start:end] for start, end in zip(edges[::2], edges[1::2], strict=True))


def redact_command_line(url: str) -> None:
    """Overwrite the password of an argument in what `ps` shows of this process and its forks (Linux only)."""
    if not (spans := _spans(url, _IN_ARGUMENT)):
        return
    with suppress(OSError, IndexError), open("/proc/self/mem", "r+b", buffering=0) as memory:
        fields_after_name = Path("/proc/self/stat").read_bytes().rpartition(b")")[2].split()
        # This is field 48 in proc(5), arg_start: the address of the arguments, each of which ends with NUL.
        address = int(fields_after_name[45])
        for argument in Path("/proc/self/cmdline").read_bytes().split(b"\0"):
            if argument == os.fsencode(url):
                for start, end in spans:
                    memory.seek(address + len(os.fsencode(url[:start])))
                    memory.write(b"*" * len(os.fsencode(url[start:end])))
            address += len(argument) + 1
