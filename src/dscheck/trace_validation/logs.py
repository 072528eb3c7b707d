"""Logs as streams of records: JSON lines, a JSON array, CSV, logfmt or plain text.

Compression, encodings, Docker's wrapper and `ignore_lines` are handled by the same steps as for histories.
"""

from __future__ import annotations

import csv
import json
import re
from collections.abc import Iterable, Iterator, Sequence
from contextlib import closing, contextmanager
from io import StringIO
from itertools import chain
from pathlib import Path
from typing import Any, Final

from dscheck.common.account import Account, Guess
from dscheck.histories.errors import HistoryError
from dscheck.histories.files import peek, read_decompressed
from dscheck.histories.normalize.docker import is_docker_log, unwrap_docker_log
from dscheck.histories.normalize.lines import drop_matching, iter_blocks
from dscheck.histories.normalize.logfmt import parse_logfmt
from dscheck.histories.normalize.objects import parse_json_object
from dscheck.histories.normalize.report import Report, list_omissions
from dscheck.histories.normalize.text import is_binary, normalise_text
from dscheck.trace_validation.readings import LogError
from dscheck.trace_validation.request import ReadOptions
from dscheck.trace_validation.saved_trace import SAVED_RESULT, TraceRecord, list_saved_records

_HEAD_BYTES: Final = 1 << 16
_SAMPLE_LINES: Final = 200
_MAX_DEPTH: Final = 100
_OBJECT_START: Final = re.compile(r'\{\s*+"')
_OBJECT_PART: Final = re.compile(r'"\s*+:|^\s*+[{}]|[{}][\s,]*+$')
"""A sign that a line is a damaged JSON object."""
_ARRAY: Final = re.compile(rb"\s*+\[\s*+[{\]]")
_SKIP: Final = "repair it, or skip such lines with {ignore_lines=REGEX}"
_NO_RECORD: Final = "without a record"

Record = tuple[int, Any]
"""A line number and its record."""


class Log:
    """One pass over a file, or over records from Python."""

    def __init__(self, name: str, source: Path | Sequence[Any], options: ReadOptions) -> None:
        self.name, self._source, self._options = name, source, options
        self._report = Report(Path(name))
        self._lines: Iterator[str] = iter(())
        self._line_count = 0

    def read(self) -> Iterator[Record]:
        """Yield the records. Raises HistoryError, with the place, for a damaged one."""
        if not isinstance(self._source, Path):
            self._line_count = len(self._source)
            yield from enumerate(self._source, 1)
            return
        with self._open(self._source) as (head, chunks):
            if is_binary(head):
                raise HistoryError("the file is not text", file=self.name, fix="save the log as JSON lines")
            if is_docker_log(head):
                head, chunks = peek(unwrap_docker_log(chunks, head, self._report), _HEAD_BYTES)
            if self._options.ignore_lines:
                head, chunks = peek(
                    drop_matching(chunks, self._options.ignore_lines, self._report), _HEAD_BYTES
                )
            self._lines = chain.from_iterable(map(self._split, iter_blocks(chunks)))
            yield from self._parse(head)

    @contextmanager
    def _open(self, file: Path) -> Iterator[tuple[bytes, Iterator[bytes]]]:
        """Yield the start of the text, and all of it."""
        with closing(read_decompressed(file)) as raw:
            yield peek(normalise_text(raw, self._report, self._options.encoding), _HEAD_BYTES)

    def is_saved_trace(self) -> bool:
        """Return whether it is a result of `explore`."""
        if not isinstance(self._source, Path):
            return any(type(record) is TraceRecord for record in self._source[:1])
        with self._open(self._source) as (head, _):
            return bool(SAVED_RESULT.match(head))

    def _split(self, block: bytes) -> Iterable[str]:
        self._report.check()
        self._line_count += block.count(b"\n") + (not block.endswith(b"\n"))
        return StringIO(block.decode(errors="replace"), newline="\n")

    def count_lines(self) -> int:
        """Return the number of lines. This skips the records that were not read yet."""
        for _ in self._lines:
            pass
        return self._line_count

    @property
    def account(self) -> Account:
        omissions = (one for one in list_omissions(self._report) if one.count)
        return Account(guesses=tuple(self._report.guesses), left_out=tuple(omissions))

    def _parse(self, head: bytes) -> Iterator[Record]:
        sample = [line for line in head.split(b"\n", _SAMPLE_LINES)[:_SAMPLE_LINES] if line.strip()]
        if _ARRAY.match(head) or SAVED_RESULT.match(head):
            return self._parse_document()
        if {".csv", ".tsv"} & {*Path(self.name.lower()).suffixes}:
            return self._parse_table(sample[0].decode(errors="replace") if sample else "")
        if sample and sample[0].rstrip() == b"{":
            return self._parse_json_lines(_join_objects(enumerate(self._lines, 1)))
        if any(line.lstrip().startswith(b"{") or parse_json_object(line) for line in sample):
            return self._parse_json_lines(enumerate(self._lines, 1))
        is_logfmt = 2 * sum(bool(parse_logfmt(line.decode(errors="replace"))) for line in sample) > len(
            sample
        )
        self._report.guesses.append(Guess("lines", "logfmt" if is_logfmt else "text"))
        texts = ((number, line.strip()) for number, line in enumerate(self._lines, 1) if not line.isspace())
        return (
            (number, {"text": text, **(parse_logfmt(text) if is_logfmt else {})}) for number, text in texts
        )

    def _parse_json_lines(self, lines: Iterable[tuple[int, str]]) -> Iterator[Record]:
        record: Any = {}
        for number, line in lines:
            start = 0
            if line[0] != "{":
                found = _OBJECT_START.search(line)
                start = found.start() if found else len(line)
                if _OBJECT_PART.search(line, 0, start):
                    raise HistoryError(
                        "the line is not a whole JSON object", file=self.name, line=number, fix=_SKIP
                    )
                if not found and isinstance(record, dict) and len(parse_logfmt(line).keys() & record) > 1:
                    problem = "the line has the fields of a record, but is not JSON"
                    raise HistoryError(problem, file=self.name, line=number, fix=_SKIP)
                if not found:
                    self._report.dropped[_NO_RECORD] += not line.isspace()
                    continue
            try:
                record = json.loads(line[start:] if start else line)
            except (ValueError, RecursionError) as error:
                is_last = not line.endswith("\n")
                if is_last and self._options.truncated:
                    self._report.dropped["incomplete, at the end"] += 1
                    return
                problem = f"the line is not valid JSON ({getattr(error, 'msg', 'too deep or too long')})"
                fix = (
                    "if the log was cut off, ignore its last line with {truncated=True}" if is_last else _SKIP
                )
                raise HistoryError(problem, file=self.name, line=number, fix=fix) from None
            yield number, record

    def _parse_document(self) -> Iterator[Record]:
        """Parse one JSON value. Its records are numbered instead of its lines."""
        try:
            document = json.loads("".join(self._lines))
        except (ValueError, RecursionError) as error:
            line, problem = getattr(error, "lineno", None), getattr(error, "msg", "too deep or too long")
            raise HistoryError(f"the file is not valid JSON ({problem})", file=self.name, line=line) from None
        records = list(
            enumerate(document, 1) if type(document) is list else list_saved_records(document, self.name)
        )
        self._line_count = records[-1][0] if records else 0
        return iter(records)

    def _parse_table(self, header: str) -> Iterator[Record]:
        rows = csv.reader(self._lines, delimiter=max(",;\t|", key=header.count), strict=True)
        filled = (row for row in rows if "".join(row).strip() and not row[0].startswith("sep="))
        try:
            names = [name.strip() for name in next(filled, [])]
            for row in filled:
                if len(row) != len(names):
                    problem = f"the row has {len(row)} cells, but the header has {len(names)}"
                    raise HistoryError(problem, file=self.name, line=rows.line_num, fix=_SKIP)
                yield (
                    rows.line_num,
                    {n: cell.strip() for n, cell in zip(names, row, strict=True) if cell.strip()},
                )
        except csv.Error as error:
            raise HistoryError(f"the row is damaged ({error})", file=self.name, line=rows.line_num) from None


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


def _join_objects(lines: Iterator[tuple[int, str]]) -> Iterator[tuple[int, str]]:
    """Join the lines of each indented JSON object, as from `jq`, under the number of the first."""
    for number, line in lines:
        parts = [line]
        if line.rstrip() == "{":
            for _, following in lines:
                parts.append(following)
                if following.startswith("}"):
                    break
        yield number, "".join(parts)
