"""Select and chain the conversions that turn a saved log into the clean input of a reader.

For each file, `Stage` converts the text to UTF-8, unwraps Docker's entries, and drops the lines that the user
wants ignored. It then detects the `Form` of the file from its first lines, and extracts the records:

    12:00:01 INFO {"op": "get"}      JSON_LINES: the prefix is stripped
    client=ann op=get                LOGFMT: the line is rewritten as JSON
    client,op                        UNCHANGED: the table reader handles the rest

The readers know nothing of this. Inside `Stage.activate`, every file that they open through
`sources/files.py` is converted. The caller runs a reader there through `Stage.read`, which adds what was
guessed or dropped to the account.

A file may be opened several times, for example to detect its format and then to read it. Each such pass has
its own `Report`.
"""

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import replace
from enum import Enum, auto
from itertools import islice
from pathlib import Path
from typing import Final

from dscheck.common.account import Omission
from dscheck.common.option_names import format_option
from dscheck.histories.accounting import with_account
from dscheck.histories.errors import HistoryError, WrongOption
from dscheck.histories.formats import detection
from dscheck.histories.history import History
from dscheck.histories.normalize.clojure import extract_definition, is_clojure_source
from dscheck.histories.normalize.docker import is_docker_log, unwrap_docker_log
from dscheck.histories.normalize.lines import drop_matching
from dscheck.histories.normalize.logfmt import convert_logfmt, parse_logfmt
from dscheck.histories.normalize.loggers import (
    drop_titles,
    has_line_numbers,
    rename_logger,
    strip_line_numbers,
)
from dscheck.histories.normalize.objects import EDN, JSON, ObjectExtractor, parse_json_object
from dscheck.histories.normalize.pasted import has_markup, remove_markup
from dscheck.histories.normalize.report import Report, list_omissions
from dscheck.histories.normalize.text import check_encoding, is_binary, normalise_text
from dscheck.histories.sources.files import normalised_by, peek
from dscheck.histories.sources.table_header import find_header, is_header

_HEAD_BYTES: Final = 1 << 16
_SAMPLE_LINES: Final = 1000
_OWN_SYNTAX: Final = (
    detection.score_plume,
    detection.score_awdit,
    detection.score_limo,
    detection.score_polylin,
    detection.score_lincheck,
    detection.score_jepsen_cycles,
)
"""These recognise the text formats whose lines must reach their readers unchanged."""
_JSON_START: Final = re.compile(rb'\s*+(\[\s*+)?+\{\s*+["}]')
_OBJECT_LINES: Final = re.compile(rb"\s*+(?:[{#].*\}[ \t\r]*+(?:\n\s*+|\Z)){1,3}+(?=[{#]|\Z)")
"""Matches if the first lines, up to three, are each a whole object, and another object or the end follows."""


class Form(Enum):
    UNCHANGED = auto()
    """Binary, a table, a JSON or EDN document or a format with its own syntax: the reader gets all lines."""
    JSON_LINES = auto()
    """JSON objects, which may be among other text."""
    EDN_LINES = auto()
    """The same with maps in EDN."""
    CLOJURE = auto()
    """Source code that defines a history."""
    JEPSEN_LOG = auto()
    """Jepsen's text log, with the events among other messages."""
    LOGFMT = auto()


def compile_ignore_lines(pattern: str | None) -> re.Pattern[str] | None:
    try:
        return None if pattern is None else re.compile(pattern)
    except (re.error, TypeError, RecursionError, OverflowError) as error:
        problem = f"{pattern!r} is not a regular expression: {error}"
        raise WrongOption(problem, fix="correct {ignore_lines=}") from None


class Stage:
    """The normalisation of the files of one history. Raises WrongOption for an invalid option."""

    def __init__(self, user_roles: Mapping[str, str], encoding: str | None, ignore_lines: str | None) -> None:
        if encoding is not None:
            check_encoding(encoding)
        self._ignored = compile_ignore_lines(ignore_lines)
        self._user_roles, self._encoding = user_roles, encoding
        self._forms: dict[Path, Form] = {}
        self._passes: dict[Path, list[Report]] = {}
        """The report of each pass over each file, including passes that read only its start."""
        self._complete: dict[Path, Report] = {}
        """The report of the last pass that reached the end of each file."""
        self._normalised: set[Path] = set()

    @contextmanager
    def activate(self) -> Iterator[None]:
        with normalised_by(self._normalise):
            yield

    def skip(self, path: Path) -> None:
        """Mark a file as normalised already, such as a copy of normalised text."""
        self._normalised.add(path)

    def read(self, paths: Sequence[Path], read: Callable[[], History]) -> History:
        """Call a reader, and add the guesses and omissions of normalising its files to the account.

        Raises HistoryError. If both normalising and the reader fail, the error of normalising is raised,
        because it may be the cause of the other.
        """
        try:
            history = read()
        except HistoryError:
            self._check(paths)
            raise
        self._check(paths)
        reports = [self._complete[path] for path in paths if path in self._complete]
        guesses = [guess for report in reports for guess in report.guesses]
        for report in reports:
            if report.hints:
                history = replace(history, hints={**history.hints, **report.hints})
        left_out = list_omissions(*reports)
        if not history.ordered_in_time and any(report.has_time_in_prefix for report in reports):
            option = format_option("draft_mapping", "FILE")
            reason = f"not read; to check real-time order, read it in a mapping: see {option}"
            left_out.append(Omission("the time at the start of each line", 1, reason, name="unread-times"))
        return with_account(history, guesses=guesses, left_out=left_out)

    def _check(self, paths: Sequence[Path]) -> None:
        for path in paths:
            for report in self._passes.get(path, ()):
                report.check()

    def _normalise(self, path: Path, chunks: Iterator[bytes]) -> Iterator[bytes]:
        if path in self._normalised:
            yield from chunks
            return
        report = Report(path)
        self._passes.setdefault(path, []).append(report)
        head, chunks = peek(normalise_text(chunks, report, self._encoding), _HEAD_BYTES)
        if not is_binary(head):
            if is_docker_log(head):
                head, chunks = peek(unwrap_docker_log(chunks, head, report), _HEAD_BYTES)
            if has_line_numbers(head):
                head, chunks = peek(strip_line_numbers(chunks, head, report), _HEAD_BYTES)
            if self._ignored:
                head, chunks = peek(drop_matching(chunks, self._ignored, report), _HEAD_BYTES)
            if len(head) < _HEAD_BYTES and has_markup(head):
                head, chunks = peek(iter([remove_markup(b"".join(chunks), report)]), _HEAD_BYTES)
            if path not in self._forms:
                self._forms[path] = _detect_form(head, path, self._user_roles)
            chunks = self._extract_records(self._forms[path], head, chunks, report)
        yield from filter(None, chunks)
        self._complete[path] = report

    def _extract_records(
        self, form: Form, head: bytes, chunks: Iterator[bytes], report: Report
    ) -> Iterator[bytes]:
        match form:
            case Form.JSON_LINES:
                return ObjectExtractor(JSON, head, self._user_roles, report).extract(chunks)
            case Form.EDN_LINES:
                return ObjectExtractor(EDN, head, self._user_roles, report).extract(chunks)
            case Form.CLOJURE:
                return extract_definition(chunks, report)
            case Form.JEPSEN_LOG:
                return rename_logger(drop_titles(chunks, report))
            case Form.LOGFMT:
                return convert_logfmt(chunks, head, self._user_roles, report)
            case Form.UNCHANGED:
                return chunks


def _detect_form(head: bytes, path: Path, user_roles: Mapping[str, str]) -> Form:
    """Return the form of a file from its first bytes. The cheap and certain tests come first."""
    if len(head) >= _HEAD_BYTES and b"\n" not in head.strip():  # one line may be the whole file
        return Form.UNCHANGED
    if is_clojure_source(head):
        return Form.CLOJURE
    is_edn = bool(detection.score_jepsen_edn(head, path))
    if is_edn or _JSON_START.match(head):
        first = head.lstrip().partition(b"\n")[0].rstrip()
        if first.startswith((b"[", b"(", b";")) or not first.endswith(b"}"):
            # The file begins with a list or an EDN comment, or with an object of several lines. Its reader
            # parses it as one document.
            return Form.UNCHANGED
        if is_edn or _OBJECT_LINES.match(head):
            return Form.EDN_LINES if is_edn else Form.JSON_LINES
    lines = list(islice(filter(bytes.strip, head.split(b"\n")), _SAMPLE_LINES))
    texts = [line.decode(errors="replace") for line in lines]
    if (header := find_header(texts, user_roles)) and header.is_certain:  # a table with a history's columns
        return Form.UNCHANGED
    if any(score(head, path) for score in _OWN_SYNTAX):
        return Form.UNCHANGED
    if not _JSON_START.match(head) and detection.score_jepsen_log(head, path):
        return Form.JEPSEN_LOG
    return _detect_record_lines(lines, texts, user_roles)


def _detect_record_lines(lines: Sequence[bytes], texts: Sequence[str], user_roles: Mapping[str, str]) -> Form:
    """Return the notation that most of the first records have. `texts` are the `lines`, decoded.

    A line counts as JSON if it has an object with several fields, or is only an opening bracket. It counts as
    logfmt only if its names would do as the header of a history, such as `client` and `op`. If no line counts
    as anything, the form is UNCHANGED, unless some line begins like a JSON object.
    """
    name_lists = [tuple(fields) for fields in map(parse_logfmt, texts) if fields]
    operation_names = {names for names in set(name_lists) if is_header(names, user_roles)}
    counts = {
        Form.UNCHANGED: 0,  # it is first, so `max` returns it if all counts are 0
        Form.JSON_LINES: sum(
            line.strip() in (b"{", b"[") or len(parse_json_object(line)) > 1 for line in lines
        ),
        Form.EDN_LINES: sum(bool(EDN.start.search(line)) for line in lines),
        Form.LOGFMT: sum(names in operation_names for names in name_lists),
    }
    form = max(counts, key=counts.__getitem__)
    return Form.JSON_LINES if form is Form.UNCHANGED and any(map(_JSON_START.match, lines)) else form
