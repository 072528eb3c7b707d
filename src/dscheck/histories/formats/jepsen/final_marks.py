"""Write and find the marks of final reads, in the Jepsen histories that dscheck writes.

The invocation of a final read is marked like this:

    {:type :invoke, :f :read, :value nil, :process 0, :index 8, :final? true, :final true}

`:final?` is for Jepsen's checkers. But it has other meanings in other workloads, so dscheck takes a read as
final only if the line ends with both fields. The engine skips them, so they are found here.
"""

import re
from pathlib import Path
from typing import Final

from dscheck.histories.sources.files import read_chunks

FIELDS: Final = {"final?": "true", "final": "true"}
_MARK: Final = re.compile(
    rb'(?::final\? true, :final true|"final\?":true,"final":true)\}[],]?\r?$', re.MULTILINE
)


def find_marked_lines(path: Path) -> list[int]:
    marked, line, rest = [], 1, b""  # `rest` is the incomplete last line of the previous chunk
    for chunk in read_chunks(path):
        text, newline, rest = (rest + chunk).rpartition(b"\n")
        start = 0
        for match in _MARK.finditer(text):
            line += text.count(b"\n", start, match.start())
            start = match.start()
            marked.append(line)
        line += text.count(b"\n", start) + len(newline)
    return marked
