"""What a log may be given as, and the names of its formats."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, Final, NamedTuple

from dscheck.histories.sources.table_records import Record

FORMATS: Final = ("json", "table", "logfmt", "text", "shiviz", "itf")


class Excerpt(NamedTuple):
    """The records of one run, each with its line, from a log that holds several independent runs."""

    records: Sequence[Record]
    line_count: int
    skipped_steps: Mapping[str, int]
    """Those of the whole log, since a line without a record may belong to any run."""


Source = Path | Sequence[Any] | Excerpt
