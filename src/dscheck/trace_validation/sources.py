"""What a log may be given as, and the names of its formats."""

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
    """The steps that the whole log names in lines without a record, since such a line may be of any run."""


Source = Path | Sequence[Any] | Excerpt
