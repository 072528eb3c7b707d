"""The marks of final reads in the Jepsen histories that dscheck writes.

A marked invocation ends with `:final? true, :final true`. The first field is for Jepsen's checkers. dscheck
reads only the second as a mark, because in other files `:final?` follows the rules of the workload.
"""

from __future__ import annotations

import re
from pathlib import Path
from typing import Final

from dscheck.histories.sources.files import read_chunks

FIELDS: Final = {"final?": "true", "final": "true"}
_MARK: Final = re.compile(
    rb'(?::final\? true, :final true|"final\?":true,"final":true)\}[],]?\r?$', re.MULTILINE
)


def find_marked_lines(path: Path) -> list[int]:
    """Return the numbers of the lines that end with a mark."""
    marked, line, rest = [], 1, b""
    for chunk in read_chunks(path):
        text, newline, rest = (rest + chunk).rpartition(b"\n")
        start = 0
        for match in _MARK.finditer(text):
            line += text.count(b"\n", start, match.start())
            start = match.start()
            marked.append(line)
        line += text.count(b"\n", start) + len(newline)
    return marked
