r"""Recognises a denied write in a program's log, so that the failure which follows is taken for no anomaly.

Linux does not report such a write to dscheck, unless the program runs in simulated time.

>>> find_denied_write("ready\nopen /srv/data: read-only file system\n", has_namespace=True)
'open /srv/data: read-only file system'
>>> find_denied_write("ERROR: permission denied for table orders\n", has_namespace=False)
''
"""

import re
from typing import Final

from dscheck.common.formatting import shorten
from dscheck.common.option_names import format_option
from dscheck.common.redaction import redact
from dscheck.common.text import escape_unprintable, remove_colours

_READ_ONLY: Final = r"[Rr]ead-only file system|\bEROFS\b|attempt to write a readonly database"
_BY_MOUNT: Final = re.compile(rf"{_READ_ONLY}|[Vv]alue too large for defined data type")
"""The last is an overlay's error for a file whose owner or group a user namespace lacks."""
_BY_LANDLOCK: Final = re.compile(
    rf"{_READ_ONLY}|\bEACCES\b|file\.AccessDeniedException|[:(\]\"] ?Permission denied"
    r"|(open|mkdir|remove|rename) \S+( \S+)?: permission denied"
)
"""The forms of C, Python, Rust, Node.js, Java, Go and SQLite."""


def find_denied_write(log: str, *, has_namespace: bool) -> str:
    """Return the last such line. In a namespace the error is EROFS, and with Landlock alone EACCES."""
    pattern = _BY_MOUNT if has_namespace else _BY_LANDLOCK
    matches = list(pattern.finditer(log))
    if not matches:
        return ""
    start = log.rfind("\n", 0, matches[-1].start()) + 1
    line = remove_colours(log[start:].partition("\n")[0]).strip()
    return shorten(escape_unprintable(redact(line)), 300)


def explain_denied_write(name: str, line: str) -> str:
    """`name` is that of the program or its node."""
    return f"{name} tried to write outside its own folders, which is denied ({line}); {advise_on_writes()}"


def advise_on_writes() -> str:
    return f"make it write in its working folder, or allow that path with {format_option('writable')}"
