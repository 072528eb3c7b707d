"""The logs of `follow` as streams of records. A saved result of `explore` is a log too."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Final, NamedTuple

from dscheck.histories.sources.records import ReadOptions, RecordReader
from dscheck.histories.sources.rows import Header
from dscheck.histories.sources.table_records import Record
from dscheck.trace_validation.readings import LogError
from dscheck.trace_validation.saved_trace import SAVED_RESULT, TraceRecord, list_saved_records

_MAX_DEPTH: Final = 100


class Log(RecordReader):
    """One pass over a log."""

    def is_saved_trace(self) -> bool:
        """Return whether it is a result of `explore`."""
        if not isinstance(self._source, Path):
            return any(type(record) is TraceRecord for record in self._source[:1])
        with self._open(self._source) as (head, _):
            return bool(SAVED_RESULT.match(head))

    def _parse(self, head: bytes) -> Iterator[Record]:
        if not SAVED_RESULT.match(head):
            return super()._parse(head)
        records = list(list_saved_records(self._parse_document("".join(self._lines)), self.name))
        self._line_count = records[-1][0] if records else 0
        return iter(records)

    def _find_header(self, start: Sequence[str]) -> Header | None:
        """Go by the suffix alone: mappings for `follow` get the lines of other tables as text."""
        return super()._find_header(start) if self._has_table_suffix() else None


class Excerpt(NamedTuple):
    """Some records of a log, each with its line."""

    records: Sequence[Record]
    line_count: int
    """That of the whole log."""


class _ExcerptLog(Log):
    def __init__(self, name: str, excerpt: Excerpt, options: ReadOptions) -> None:
        super().__init__(name, (), options)
        self._records, self._line_count = excerpt

    def read(self) -> Iterator[Record]:
        return iter(self._records)


Source = Path | Sequence[Any] | Excerpt


def open_log(name: str, source: Source, options: ReadOptions) -> Log:
    return _ExcerptLog(name, source, options) if isinstance(source, Excerpt) else Log(name, source, options)


@contextmanager
def explain_deep_records(
    sources: Sequence[tuple[str, Path | Sequence[Any]]], options: ReadOptions
) -> Iterator[None]:
    """Replace a RecursionError in the block, or an error caused by one, if a record is nested very deeply.

    Records are measured only then, so the check costs nothing, and a deep field that is not used is harmless.
    """
    try:
        yield
    except (RecursionError, LogError) as error:
        if isinstance(error, RecursionError) or isinstance(error.__cause__, RecursionError):
            for name, source in sources:
                for line, record in Log(name, source, options).read():
                    if _is_too_deep(record):
                        problem = f"the record is nested too deeply (over {_MAX_DEPTH} levels)"
                        fix = "flatten its values, or leave them out in a mapping"
                        raise LogError(f"{name}, line {line:,}: {problem}; {fix}") from None
        raise


def _is_too_deep(record: Any) -> bool:
    level = [record]
    for _ in range(_MAX_DEPTH):
        containers = {id(value): value for value in level if isinstance(value, dict | list | tuple)}.values()
        level = [part for one in containers for part in (one.values() if isinstance(one, dict) else one)]
        if not level:
            return False
    return True
