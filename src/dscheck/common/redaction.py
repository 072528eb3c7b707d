"""Removal of passwords from messages and from the command line of this process."""

from __future__ import annotations

import os
import re
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path
from typing import Final
from urllib.parse import unquote

_MASK: Final = "***"
_KEY: Final = r"(?i:password|passwd|pwd) {0,9}= {0,9}"
_IN_TEXT: Final = (
    re.compile(r"\w://?[^\s:/]{0,256}:(\S{1,1024})@"),
    re.compile(rf"""{_KEY}('(?:\\.|[^'\\\n]){{0,1024}}'|"[^"\n]{{0,1024}}"|[^\s&]+)"""),
)
"""Passwords within any text, where white space ends a URL.  Repeats are bounded to keep the time linear."""
_IN_ARGUMENT: Final = (
    # user:password@host, with or without a scheme; an @ in the value of a later parameter is not its end
    re.compile(r"^(?>[^@]*?://|[\w+=-]*:/)?+[^:]*+:(?!\d+/[^@?]*\?\w+=|//)(.+)@", re.DOTALL),
    re.compile(r"^[^@]*?://[^:/@\[]*+:(?!\d*(?:[/?,]|$))([^@]+)$"),  # the same with the host forgotten
    re.compile(rf"[?&]\w{{0,9}}{_KEY}(.+?)(?=&\w+=|\Z)", re.DOTALL),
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


def redact(text: str, arguments: Iterable[str] = ()) -> str:
    """Mask the passwords in `text`: in URLs, in `password=` pairs, and those that `arguments` contain.

    Parsers cut, decode and quote what they complain about, so each word of a known password is masked too,
    unless it is also a public part of its argument, as in `postgres:postgres@localhost`.
    """
    stored, secrets = {os.environ.get(name, "") for name in _VARIABLES}, set[str]()
    stored.add(os.environ.get("ETCDCTL_USER", "").partition(":")[2])
    for argument in arguments:
        stored = {secret for secret in stored if secret not in argument}
        if not (passwords := find_passwords(argument)):
            continue
        public = _masked(argument, _IN_ARGUMENT)
        # A message may quote the argument as it is, as its repr, or as a normalised path.
        for form in (str, lambda one: repr(one)[1:-1], lambda one: str(Path(one))):
            text = text.replace(form(argument), form(public))
        forms = {*passwords, *map(unquote, passwords)}
        words = {word for form in forms for word in re.findall(r"[^\W_]+", form)}
        secrets |= {secret for secret in forms | words if secret not in public}
    text = _masked(text, _IN_TEXT)
    for secret in sorted((one for one in secrets | stored if len(one) >= _SHORTEST), key=len, reverse=True):
        # The secret must be a whole word, which may follow an escape such as the two characters of `\n`.
        text = re.sub(rf"(?:(?<![^\W_])|(?<=\\[nrt])){re.escape(secret)}(?![^\W_])", _MASK, text)
    return text


def find_passwords(argument: str) -> list[str]:
    """Return the parts of an argument that are, or could be, passwords."""
    return [argument[start:end] for start, end in _spans(argument, _IN_ARGUMENT)]


def _spans(text: str, patterns: Iterable[re.Pattern[str]]) -> list[tuple[int, int]]:
    """Return the places of the passwords in order, overlapping ones merged."""
    merged: list[tuple[int, int]] = []
    for start, end in sorted(found.span(1) for pattern in patterns for found in pattern.finditer(text)):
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
        address = int(Path("/proc/self/stat").read_bytes().rpartition(b")")[2].split()[45])  # arg_start
        for argument in Path("/proc/self/cmdline").read_bytes().split(b"\0"):
            if argument == os.fsencode(url):
                for start, end in spans:
                    memory.seek(address + len(os.fsencode(url[:start])))
                    memory.write(b"*" * len(os.fsencode(url[start:end])))
            address += len(argument) + 1
