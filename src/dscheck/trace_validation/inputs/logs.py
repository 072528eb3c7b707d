"""Splits a log of `follow` into records, each with its line number.

`RecordReader`, which `verify` uses too, reads JSON, tables and text. `Log` adds the formats that only
`follow` has: ITF, ShiViz, and a result that `explore` saved. It also handles JSON among other text:

    starting up                    left out, unless the mapping reads record["text"]
    INFO enter {"client": "c1"}    {"client": "c1"}, with record["prefix"] == "INFO enter"
    INFO enter client=c1           an error if it would be left out, since it looks like a step

`RecordReader.read` calls the methods that `Log` overrides. `head` is the first bytes of the file.

    _parse                  chooses the format; the inherited method tries the next three, in this order
      _find_header          returns a header if the file is a table
      _parse_json_lines     runs if the first lines have JSON, and calls, where a line needs it:
        _find_object        to find where the object begins,
        _add_prefix         if there is text before the object,
        _read_plain_line    if there is no object
      _parse_other_lines    runs otherwise; its `guess` of the format is "logfmt" or "text"
"""

import re
from collections.abc import Generator, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from itertools import chain, islice
from pathlib import Path
from typing import Any, Final

from dscheck.histories.errors import HistoryError
from dscheck.histories.normalize.objects import parse_json_object
from dscheck.histories.sources.records import ReadOptions, RecordReader
from dscheck.histories.sources.table_header import Header
from dscheck.histories.sources.table_records import Record
from dscheck.trace_validation.inputs.itf_states import is_itf, is_own_itf, list_itf_states
from dscheck.trace_validation.inputs.line_records import LineRecord
from dscheck.trace_validation.inputs.saved_trace import SAVED_RESULT, TraceRecord, list_saved_records
from dscheck.trace_validation.inputs.shiviz import is_shiviz, list_shiviz_records
from dscheck.trace_validation.readings import LogError
from dscheck.trace_validation.sources import Excerpt, Source

_WORD: Final = re.compile(r"\w++")
_ASSIGNED_WORD: Final = re.compile(r"(?<!\w)(\w++)=")
_MAX_DEPTH: Final = 100
_MAX_BANNER_LINES: Final = 100_000
_SHIVIZ_SAMPLE_LINES: Final = 40


class Log(RecordReader):
    """One pass over a log."""

    _keeps_plain_lines: bool | None = None
    """Whether the mapping gets the lines of text among JSON lines. It is decided at the first one."""
    skipped_steps: Mapping[str, int] = {}
    """For each step that is named in a line that was left out, the number of the first such line."""

    def is_saved_trace(self) -> bool:
        if not isinstance(self._source, Path):
            return any(type(record) is TraceRecord for record in self._source[:1])
        with self._open(self._source) as (head, _):
            return bool(SAVED_RESULT.match(head)) or (self._is_itf(head) and is_own_itf(head))

    def _is_itf(self, head: bytes) -> bool:
        """Return whether to read ITF, which gives one record for each item of the document's field `states`.

        If the user gives a path of records, or the mapping reads that field itself, the file is plain JSON.
        """
        if self._options.format is not None:
            return self._options.format == "itf"
        return self._options.records is None and is_itf(head) and not self._is_read("states", [])

    def _parse(self, head: bytes) -> Iterator[Record]:
        chosen = self._options.format
        if chosen in ("text", "logfmt"):
            return self._parse_text(self._lines, chosen)
        if self._is_itf(head):
            return self._number_steps(list_itf_states(self._parse_document("".join(self._lines))))
        if SAVED_RESULT.match(head):
            return self._number_steps(
                list_saved_records(self._parse_document("".join(self._lines)), self.name)
            )
        start = head.decode(errors="replace").split("\n", _SHIVIZ_SAMPLE_LINES)[:_SHIVIZ_SAMPLE_LINES]
        if chosen == "shiviz" or (chosen is None and is_shiviz(start)):
            return list_shiviz_records("".join(self._lines), self._report)
        return super()._parse(head)

    def _number_steps(self, steps: Iterator[Record]) -> Iterator[Record]:
        """Return the records of a JSON trace, and take the number of its last step as the count of lines."""
        records = list(steps)
        self._line_count = records[-1][0] if records else 0
        return iter(records)

    def _has_table_suffix(self) -> bool:
        chosen = self._options.format
        return super()._has_table_suffix() if chosen is None else chosen == "table"

    def _find_header(self, start: Sequence[str]) -> Header | None:
        """Find a table's header only in a file with a table's suffix. Other files are passed on as text."""
        return super()._find_header(start) if self._has_table_suffix() else None

    def _parse_other_lines(self, lines: Iterator[str], guess: str) -> Iterator[Record]:
        """Read a file whose first lines have no JSON.

        Those lines may be a long banner, so the file is read as JSON lines if an object follows. But if the
        mapping reads record["text"], the lines are taken as the records of a text log.
        """
        if self._options.format == "json":
            return self._parse_json_lines(enumerate(lines, 1))
        if guess != "text":
            return super()._parse_other_lines(lines, guess)
        banner: list[str] = []
        for line in islice(lines, _MAX_BANNER_LINES):
            banner.append(line)
            if not line.isspace() and self._wants_plain_lines(line):
                break
            if "{" in line and parse_json_object(line.encode()):
                return self._parse_json_lines(enumerate(chain(banner, lines), 1))
        return super()._parse_other_lines(chain(banner, lines), guess)

    def _find_object(self, line: str, number: int, previous: Any) -> int | None:
        """Also accept an empty object, as in `INFO tick {}`."""
        if line.rstrip().endswith(" {}") and line.count("{") == 1 and '":' not in line:
            return line.index("{")
        return super()._find_object(line, number, previous)

    def _add_prefix(self, record: dict[str, Any], prefix: str, line: str) -> dict[str, Any]:
        return LineRecord(record, prefix=prefix, text=line.strip())

    def _parse_json_lines(self, lines: Iterable[tuple[int, str]]) -> Iterator[Record]:
        """Parse JSON lines, after a look at the first object.

        A mapping that reads the field `text` also gets the lines without JSON. But if the objects have a
        field of that name, the mapping means that field, and such lines are left out.
        """
        start: list[tuple[int, str]] = []
        for number, line in islice(lines := iter(lines), _MAX_BANNER_LINES):
            start.append((number, line))
            if "{" in line and (first := parse_json_object(line.encode())):
                if "text" in first:
                    self._keeps_plain_lines = False
                break
        return super()._parse_json_lines(chain(start, lines))

    def _read_plain_line(self, line: str, number: int) -> dict[str, Any] | None:
        """Return the record for a line without JSON, or None if the line is left out.

        Leaving out a step could change the verdict. So if the model has the step `enter(client)`, the line
        `enter client=c1` is an error. `about to enter` may be mere prose, so it is only a doubt.
        """
        if self._wants_plain_lines(line):
            return LineRecord({"text": line.strip()}, prefix=line.strip())
        steps = self._options.step_parameters or {}
        for step in filter(steps.__contains__, _WORD.findall(line)):
            if not set(_ASSIGNED_WORD.findall(line)).isdisjoint(steps[step]):
                problem = f"the line has the step {step} with an argument, but is not JSON"
                fix = 'read record["text"] in a mapping, or skip such lines with {ignore_lines=REGEX}'
                raise HistoryError(problem, line=number, fix=fix)
            if step not in self.skipped_steps:
                self.skipped_steps = {**self.skipped_steps, step: number}
        return super()._read_plain_line(line, number)

    def _wants_plain_lines(self, line: str) -> bool:
        if self._keeps_plain_lines is None:
            self._keeps_plain_lines = self._is_read("text", line.strip())
        return self._keeps_plain_lines

    def _is_read(self, name: str, value: Any) -> bool:
        return self._options.reads_field is not None and self._options.reads_field(name, value)


class _ExcerptLog(Log):
    def __init__(self, name: str, excerpt: Excerpt, options: ReadOptions) -> None:
        super().__init__(name, (), options)
        self._records, self._line_count, self.skipped_steps = excerpt

    def read(self) -> Generator[Record]:
        yield from self._records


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
        level = []
        for container in containers:
            level += container.values() if isinstance(container, dict) else container
        if not level:
            return False
    return True
