"""Read a log as a stream of records, for a mapping: a user's function in `verify` or `follow`.

A record is usually a dict. `RecordReader` detects from the first lines how the file holds them:

    format   line                          record
    json     {"op": "get", "key": 1}       {"op": "get", "key": 1}
    table    get,1  (below op,key)         {"op": "get", "key": "1"}
    logfmt   op=get key=1                  {"text": "op=get key=1", "op": "get", "key": "1"}
    text     get of key 1                  {"text": "get of key 1"}

Before the format is detected, the file is decompressed and decoded, the JSON in which Docker wraps each line
is removed, and the lines that match `ignore_lines` are made blank.

`follow` extends the class, and overrides some of its methods. That is why some have parameters that they do
not use.
"""

import json
import re
from collections.abc import Callable, Generator, Iterable, Iterator, Mapping, Sequence
from contextlib import closing, contextmanager
from io import StringIO
from itertools import chain, islice
from pathlib import Path
from typing import Any, Final, NamedTuple

from dscheck._engine import RecordParser
from dscheck.common.account import Account, Guess
from dscheck.histories.errors import HistoryError, WrongOption
from dscheck.histories.normalize.docker import is_docker_log, unwrap_docker_log
from dscheck.histories.normalize.lines import drop_matching, iter_blocks
from dscheck.histories.normalize.logfmt import find_pairs, parse_logfmt
from dscheck.histories.normalize.objects import parse_json_object
from dscheck.histories.normalize.raw_input import is_stream, read_decompressed
from dscheck.histories.normalize.report import NO_RECORD, Report, list_omissions
from dscheck.histories.normalize.text import is_binary, normalise_text
from dscheck.histories.sources.files import peek
from dscheck.histories.sources.json_paths import find_items, iter_fields, list_record_paths
from dscheck.histories.sources.table_header import Header, find_header, take_first_line
from dscheck.histories.sources.table_records import (
    SKIP_FIX,
    Record,
    detect_header,
    has_fixed_widths,
    is_w3c_log,
    iter_fixed_width_records,
    iter_loaded_records,
    iter_text_records,
    iter_w3c_records,
    load_binary_table,
)

_HEAD_BYTES: Final = 1 << 16
_SAMPLE_LINES: Final = 200
_OBJECT_START: Final = re.compile(r'\{\s*+"')
_OBJECT_PART: Final = re.compile(r'"\s*+:|^\s*+[{}]|[{}][\s,]*+$')
"""A sign that a line is a damaged JSON object."""
_ARRAY: Final = re.compile(rb"\s*+\[\s*+[{\]]")
"""The file is one JSON list of objects."""
_OPEN_OBJECT: Final = re.compile(rb'\s*+\{\s*+"[^\n]*[{\[,][ \t\r]*+\n')
"""The first line begins an object that the next line continues."""


class ReadOptions(NamedTuple):
    encoding: str | None = None
    ignore_lines: re.Pattern[str] | None = None
    truncated: bool = False
    """Whether to ignore an incomplete last line."""
    records: str | None = None
    """The path of the records in each JSON value, such as "hits.hits"."""
    table: str | None = None
    """The sheet of a workbook, or the table of a database."""
    for_history: bool = False
    """Whether the records are for `verify`, which gets more fields than `follow` does.

    These are the text before a JSON object, as "prefix"; `name=value` pairs with other words between them;
    and the cells of tables with columns of fixed width, and of W3C logs (web server logs with `#Fields:`).
    """
    format: str | None = None
    """For `follow`: the format, if it is not to be detected."""
    reads_field: Callable[[str, Any], bool] | None = None
    """For `follow`: returns whether the user's mapping looks at a field with this name and value."""
    step_parameters: Mapping[str, Sequence[str]] | None = None
    """For `follow`: the names of the model's steps and their parameters, to notice events in plain text."""


class RecordReader:
    """One pass over a file, or over records from Python.

    Each record has a number, which is normally its line. If one line or one JSON value holds several
    records, they get consecutive numbers, so that the numbers always increase.
    """

    def __init__(self, name: str, source: Path | Sequence[Any], options: ReadOptions) -> None:
        self.name, self._source, self._options = name, source, options
        self.format = "records"
        """Once reading has begun: json, table, w3c, logfmt or text; or records, if they come from Python."""
        self.other_fields: dict[str, Any] = {}
        """If the file is a single JSON object, and the option `records` is set: the object's other fields.

        For `{"run": 1, "ops": [...]}` with `records="ops"`, it is `{"run": 1}` once all records are read.
        """
        self._report = Report(Path(name))
        self._lines: Iterator[str] = iter(())
        self._line_count = 0

    def read(self) -> Generator[Record]:
        """Yield the records. Raises HistoryError, with the line, for a damaged one."""
        try:
            if isinstance(self._source, Path):
                with self._open(self._source) as (head, chunks):
                    yield from self._select(self._read_file(self._source, head, chunks))
            else:
                self._line_count = len(self._source)
                yield from self._select(enumerate(self._source, 1))
        except HistoryError as error:
            error.file = error.file or self.name
            raise

    def count_lines(self) -> int:
        """Return the number of lines. This skips the records that were not read yet."""
        for _ in self._lines:
            pass
        return self._line_count

    @property
    def account(self) -> Account:
        """The guesses and omissions so far."""
        omissions = (omission for omission in list_omissions(self._report) if omission.count)
        return Account(guesses=tuple(self._report.guesses), left_out=tuple(omissions))

    @contextmanager
    def _open(self, file: Path) -> Iterator[tuple[bytes, Iterator[bytes]]]:
        """Yield the start of the text, and all of it."""
        with closing(read_decompressed(file)) as raw:
            yield peek(normalise_text(raw, self._report, self._options.encoding), _HEAD_BYTES)

    def _read_file(self, file: Path, head: bytes, chunks: Iterator[bytes]) -> Iterator[Record]:
        rows = None if is_stream(file) else load_binary_table(file, head, self._options.table)
        if rows is not None:
            self.format, self._report = "table", rows.report
            self._line_count = rows.lines[-1] if len(rows.lines) else 0
            return iter_loaded_records(rows)
        if is_binary(head):
            raise HistoryError("the file is not text", fix="save the log as JSON lines")
        if self._options.table is not None:
            raise WrongOption("the file is not a workbook or a database", fix="omit {table=}")
        if is_docker_log(head):
            head, chunks = peek(unwrap_docker_log(chunks, head, self._report), _HEAD_BYTES)
        if self._options.ignore_lines:
            head, chunks = peek(drop_matching(chunks, self._options.ignore_lines, self._report), _HEAD_BYTES)
        self._lines = chain.from_iterable(map(self._split, iter_blocks(chunks)))
        return self._parse(head)

    def _split(self, block: bytes) -> Iterable[str]:
        self._report.check()  # raises an error that an earlier conversion, such as decoding, has recorded
        count = block.count(b"\n")
        if not block.endswith(b"\n"):
            count += 1
        self._line_count += count
        text = block.decode(errors="replace")
        lines = text.splitlines(keepends=True)  # faster, but it also splits at other characters
        return lines if len(lines) == count else StringIO(text, newline="\n")

    def _parse(self, head: bytes) -> Iterator[Record]:
        self.format = "json"
        if _ARRAY.match(head):
            records = self._parse_document("".join(self._lines))
            self._line_count = len(records)
            return enumerate(records, 1)
        start = list(islice(self._lines, _SAMPLE_LINES))
        lines = chain(start, self._lines)
        sample = [line for line in head.split(b"\n", _SAMPLE_LINES)[:_SAMPLE_LINES] if line.strip()]
        if self._options.for_history and is_w3c_log(start):
            self.format = "w3c"
            return iter_w3c_records(lines, self._report)
        if self._options.for_history and has_fixed_widths(start):
            self.format = "table"
            return iter_fixed_width_records(lines, self._report)
        if header := self._find_header(start):
            self.format = "table"
            return iter_text_records(start, lines, header, self._report)
        if sample and sample[0].rstrip() == b"{":  # indented objects, one after another
            return self._parse_json_lines(_join_objects(enumerate(lines, 1)))
        # A first line such as `{"ops": [` begins a single document. One such as `{"op": "get"},` does not: it
        # is taken for a whole object with a comma after it.
        if _OPEN_OBJECT.match(head) and not sample[0].rstrip().endswith(b"},"):
            return iter([(1, self._parse_document("".join(lines)))])
        if any(line.lstrip().startswith(b"{") or parse_json_object(line) for line in sample):
            return self._parse_json_lines(enumerate(lines, 1))
        logfmt_count = sum(bool(parse_logfmt(line.decode(errors="replace"))) for line in sample)
        return self._parse_other_lines(lines, "logfmt" if 2 * logfmt_count > len(sample) else "text")

    def _parse_other_lines(self, lines: Iterator[str], guess: str) -> Iterator[Record]:
        self._report.guesses.append(Guess("lines", guess))
        return self._parse_text(lines, guess)

    def _parse_text(self, lines: Iterable[str], text_format: str) -> Iterator[Record]:
        self.format = text_format
        texts = ((number, line.strip()) for number, line in enumerate(lines, 1) if not line.isspace())
        if text_format == "text":
            return ((number, {"text": text}) for number, text in texts)
        parse_pairs = find_pairs if self._options.for_history else parse_logfmt
        return ((number, {"text": text, **parse_pairs(text)}) for number, text in texts)

    def _find_header(self, start: Sequence[str]) -> Header | None:
        if self._has_table_suffix():
            return find_header(start, {}) or take_first_line(start)
        return detect_header(start)

    def _has_table_suffix(self) -> bool:
        return bool({".csv", ".tsv"} & {*Path(self.name.lower()).suffixes})

    def _parse_json_lines(self, lines: Iterable[tuple[int, str]]) -> Iterator[Record]:
        """Yield the object of each line.

        {"op": "get"}           a record
        12:00 {"op": "get"}     a record with a prefix
        server started          plain text, which is counted as left out
        "op": "get"}            an error, because skipping a damaged record could change the verdict
        """
        decode = json.JSONDecoder().raw_decode
        # The engine's parser is a faster `decode`, to which it passes the values that it does not handle.
        parse_strict = RecordParser(lambda value: decode(value)[0]).parse
        record: Any = {}
        for number, line in lines:
            # the engine parses a line that is exactly one object; any other line takes the slow path below
            if (parsed := parse_strict(line)) is not None:
                record = parsed
                yield number, record
                continue
            start = 0 if line[0] == "{" else self._find_object(line, number, record)
            if start is None:
                if not line.isspace() and (plain := self._read_plain_line(line, number)):
                    yield number, plain
                continue
            try:
                record, end = decode(line, start)
                if line[end:] != "\n" and line[end:].strip():
                    raise json.JSONDecodeError("Extra data", line, end)
            except (ValueError, RecursionError) as error:
                is_last = not line.endswith("\n")
                if is_last and self._options.truncated:
                    self._report.dropped["incomplete, at the end"] += 1
                    return
                problem = f"the line is not valid JSON ({getattr(error, 'msg', 'too deep or too long')})"
                cut_off = "if the log was cut off, ignore its last line with {truncated=True}"
                raise HistoryError(problem, line=number, fix=cut_off if is_last else SKIP_FIX) from None
            prefix = line[:start].strip()
            yield number, self._add_prefix(record, prefix, line) if prefix else record

    def _add_prefix(self, record: dict[str, Any], prefix: str, line: str) -> dict[str, Any]:
        if self._options.for_history:
            record.setdefault("prefix", prefix)
        return record

    def _read_plain_line(self, line: str, number: int) -> dict[str, Any] | None:
        """Return the record of a line of text among JSON lines, or count it as left out."""
        self._report.dropped[NO_RECORD] += 1
        return None

    def _find_object(self, line: str, number: int, previous: Any) -> int | None:
        """Return the offset of the object after a line's prefix, or None if the line is harmless text.

        Raises HistoryError if the line may be a damaged record. That is so if it has a part of an object
        before the object's start, or if it has no object but several `name=value` pairs whose names are
        fields of the `previous` record.
        """
        start = _OBJECT_START.search(line)
        if _OBJECT_PART.search(line, 0, start.start() if start else len(line)):
            raise HistoryError("the line is not a whole JSON object", line=number, fix=SKIP_FIX)
        if start:
            return start.start()
        if len(parse_logfmt(line).keys() & previous) > 1:
            problem = "the line has the fields of a record, but is not JSON"
            raise HistoryError(problem, line=number, fix=SKIP_FIX)
        return None

    def _parse_document(self, text: str) -> Any:
        try:
            return json.loads(text)
        except (ValueError, RecursionError) as error:
            line, problem = getattr(error, "lineno", None), getattr(error, "msg", "too deep or too long")
            raise HistoryError(f"the file is not valid JSON ({problem})", line=line) from None

    def _select(self, values: Iterator[Record]) -> Iterator[Record]:
        return values if self._options.records is None else self._iter_items(values, self._options.records)

    def _iter_items(self, values: Iterator[Record], path: str) -> Iterator[Record]:
        first_value: Any = None
        is_found, number, count = False, 0, 0
        for line, value in values:
            count += 1
            if count == 1:
                first_value = value
            # If there are no items and nothing is lacking, the path exists and its list is empty.
            items, lacking = find_items(value, path)
            is_found = is_found or bool(items) or not lacking
            if lacking:
                self._report.dropped[f"without {path}"] += 1
            start = max(line, number + 1)
            yield from enumerate(items, start)
            number = start + len(items) - 1
        self._line_count = max(self._line_count, number)
        if count == 1 and type(first_value) is dict:
            others = iter_fields(first_value, path)
            self.other_fields = {
                name: field for name, field in others if not f"{path}.".startswith(f"{name}.")
            }
        if count and not is_found:
            paths = ", ".join(list_record_paths(first_value))
            fix = f"the lists of objects are at {paths}" if paths else "omit records="
            raise HistoryError(f"the file has nothing at records={path!r}", fix=fix)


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
