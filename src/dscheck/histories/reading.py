r"""Read a history from files. `read` is the entry point, and the first stage of `dscheck verify`.

>>> _ = Path("run.txt").write_text("0 :invoke :write 5\n0 :ok :write 5\n1 :invoke :read nil\n")
>>> history = read("run.txt")
>>> history.format, len(history), history.functions
('jepsen-log', 2, ('write', 'read'))

`read` takes these steps:

1. It copies pipes, extracts archives, and selects the files of the history from a folder.
2. Unless the user names the format, every entry of `FORMATS_BY_NAME` scores the start of the file, and the
   highest score wins.
3. Its module reads the file. The bytes reach it through a `Stage`, which has converted them to UTF-8 and
   removed log prefixes.
4. The history is validated. All that was guessed or skipped on the way is listed in its `account`.

A mapping takes the place of the format. `parse_mapping` is unrelated to it: it parses the option `columns`.
`open_streaming` is the variant for `--disk`, which passes over the file only once.
"""

import inspect
import os
import re
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from functools import partial
from importlib import import_module
from pathlib import Path
from types import ModuleType
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from dscheck.common.lazy import LazyModule
from dscheck.histories.absent_words import apply_declared_words
from dscheck.histories.accounting import with_account
from dscheck.histories.column_roles import parse_mapping
from dscheck.histories.errors import HistoryError, WrongOption, advise_draft, advise_draft_instead
from dscheck.histories.formats import detection
from dscheck.histories.formats.engine_columns import Parse
from dscheck.histories.formats.jepsen.maelstrom import with_workload, with_workload_of_sample
from dscheck.histories.history import History
from dscheck.histories.keyed_triples import split_keyed_triples
from dscheck.histories.normalize.archives import has_archive_magic
from dscheck.histories.normalize.folders import (
    extract_archives,
    list_files,
    report_skipped_files,
    split_history_files,
)
from dscheck.histories.normalize.logfmt import parse_logfmt
from dscheck.histories.normalize.raw_input import is_stream
from dscheck.histories.normalize.size_limits import size_limits
from dscheck.histories.normalize.text import check_encoding
from dscheck.histories.normalizing import Stage, compile_ignore_lines
from dscheck.histories.questions import OpenQuestions
from dscheck.histories.simultaneous_calls import doubt_order_of_instants
from dscheck.histories.sources.files import read_head
from dscheck.histories.sources.streams import as_regular_files, open_stream
from dscheck.histories.validation import validate
from dscheck.histories.vocabulary import (
    Names,
    Pairs,
    Vocabulary,
    has_own_functions,
    has_usual_functions,
    use_vocabulary,
)

if TYPE_CHECKING:
    from dscheck.common import mappings
    from dscheck.histories.formats.columns import reading as table_reading
    from dscheck.histories.formats.etcd import reading as etcd
    from dscheck.histories.mappings import reading as mapped_reading
    from dscheck.histories.sources import records as log_records
else:
    log_records = LazyModule("dscheck.histories.sources.records")
    mappings = LazyModule("dscheck.common.mappings")
    mapped_reading = LazyModule("dscheck.histories.mappings.reading")
    etcd = LazyModule("dscheck.histories.formats.etcd.reading")
    table_reading = LazyModule("dscheck.histories.formats.columns.reading")

Source = str | os.PathLike[str]
"""The path of a file or folder, or "-" for standard input."""

_SAMPLE_LINES: Final = 20
_PYTHON_DICT: Final = re.compile(rb"\A[^{]*+\{'\w++': ")
"""Matches a line such as `{'op': 'get'}`, which is what `print` makes of a dict."""


class _Entry(NamedTuple):
    module: str
    score: Callable[[bytes, Path], int]


FORMATS_BY_NAME: Final = {
    "jsonl": _Entry("dscheck.histories.formats.native", detection.score_native),
    "jepsen-edn": _Entry("dscheck.histories.formats.jepsen.edn", detection.score_jepsen_edn),
    "jepsen-json": _Entry("dscheck.histories.formats.jepsen.json", detection.score_jepsen_json),
    "jepsen-log": _Entry("dscheck.histories.formats.jepsen.log", detection.score_jepsen_log),
    "jepsen-cycles": _Entry("dscheck.histories.formats.jepsen.cycles", detection.score_jepsen_cycles),
    "etcd": _Entry("dscheck.histories.formats.etcd.reading", detection.score_etcd),
    "lincheck": _Entry("dscheck.histories.formats.lincheck.reading", detection.score_lincheck),
    "dbcop": _Entry("dscheck.histories.formats.academic.dbcop", detection.score_dbcop),
    "cobra": _Entry("dscheck.histories.formats.academic.cobra", detection.score_cobra),
    "plume": _Entry("dscheck.histories.formats.academic.plume", detection.score_plume),
    "awdit": _Entry("dscheck.histories.formats.academic.awdit", detection.score_awdit),
    "limo": _Entry("dscheck.histories.formats.academic.limo", detection.score_limo),
    "polylin": _Entry("dscheck.histories.formats.academic.polylin", detection.score_polylin),
    "timekiller": _Entry("dscheck.histories.formats.academic.timekiller", detection.score_timekiller),
    "csv": _Entry("dscheck.histories.formats.columns.readers.comma_separated", detection.score_csv),
    "json": _Entry("dscheck.histories.formats.columns.readers.json_rows", detection.score_json_rows),
    "otel": _Entry("dscheck.histories.formats.columns.readers.spans", detection.score_spans),
    "xlsx": _Entry("dscheck.histories.formats.columns.readers.workbook", detection.score_workbook),
    "parquet": _Entry("dscheck.histories.formats.columns.readers.parquet", detection.score_parquet),
    "sqlite": _Entry("dscheck.histories.formats.columns.readers.sqlite", detection.score_sqlite),
    "duckdb": _Entry("dscheck.histories.formats.columns.readers.duckdb", detection.score_duckdb),
}
"""The formats by name. A module is imported only when its format is used, and defines:

- `NAME` and `SUMMARY`.
- `read(path: Path, **options) -> History`. If it takes a second argument, `parse`, it supports `--disk`:
  the caller then passes a parser that stores the operations on disk.
- Optionally `read_many(paths: Sequence[Path], **options) -> History`, for a history in several files.
- Optionally `load_rows(path: Path, **options) -> Rows`, for a table that may be one of several files.
- Optionally `write(history: History, file: IO[str]) -> None`, and `BINARY = True` if it writes bytes.
- Optionally `CHECKED = True`, if the reader enforces the rules of `validation` itself.
"""

_TABLES: Final = ("csv", "json", "xlsx", "parquet", "sqlite", "duckdb", "otel")
"""The formats whose rows may have been sorted, so that their order says nothing about the calls."""
_UNMAPPED_TABLE_SCORE: Final = 1
"""The score of a table whose headers are not recognised, so that the user has to name its columns."""
_JSON_EVENT_FORMATS: Final = ("jsonl", "jepsen-json")
"""The formats that also claim a JSON log of an unknown kind, because they accept almost any object."""


class Format(NamedTuple):
    name: str
    summary: str
    writes: bool
    several: bool
    """Whether a history may be spread over several files."""


def formats() -> list[Format]:
    """Return the formats that dscheck can read. This imports all of them."""
    return [
        Format(module.NAME, module.SUMMARY, hasattr(module, "write"), _reads_several(module))
        for module in map(format_module, FORMATS_BY_NAME)
    ]


def format_module(name: str) -> ModuleType:
    """Return the module of the named format. Raises WrongOption if there is none."""
    if name not in FORMATS_BY_NAME:
        raise WrongOption(f"there is no format {name!r}", fix=f"the formats are {', '.join(FORMATS_BY_NAME)}")
    return import_module(FORMATS_BY_NAME[name].module)


def read(
    source: Source | Sequence[Source],
    format: str | None = None,
    *,
    mapping: mappings.MappingSource | None = None,
    max_line: int | None = None,
    max_size: int | None = None,
    functions: Pairs = None,
    outcomes: Pairs = None,
    decimal: str | None = None,
    ignore: Names = None,
    encoding: str | None = None,
    ignore_lines: str | None = None,
    **options: Any,
) -> History:
    """Read a history.

    Args:
        source: a file, several files of one history, a folder or archive of such files, or "-" for standard
            input. Compression is detected, and a pipe is copied to a temporary file first.
        format: the name of a format (see `formats`). By default it is detected from the content.
        mapping: a function from a record of the files to operations, or the Python file that has it. See
            `dscheck.mapping`.
        max_line: the limit on the bytes of a line (default: 1 GiB).
        max_size: the limit on the decompressed bytes of a file (default: 1 GiB or 100 times its stored size,
            whichever is more).
        functions: new names for recorded functions: `{"publish": "enqueue"}` or `"publish=enqueue,0=get"`.
        outcomes: the meanings of statuses and errors, each ok, fail, unknown or absent: `{404: "absent"}`.
            A result that is declared absent becomes nil.
        decimal: the decimal separator in a table, "point" or "comma". By default it is detected.
        ignore: columns or fields that do not affect the verdict: `["level", "host"]` or `"level,host"`.
        encoding: the text encoding. By default UTF-8, UTF-16 and cp1252 are detected.
        ignore_lines: a regular expression. Lines in which it is found are skipped and counted.
        **options: options of the format's reader, such as `order`, `truncated` or `columns`.

    Returns:
        The history. Its `account` lists the reader's guesses, omissions and assumptions.

    Raises:
        HistoryError: the input is unreadable, has an unknown format, exceeds a limit, or is not a well-formed
            history; or an option is invalid.
    """
    stage = Stage(parse_mapping(options.get("columns")), encoding, ignore_lines)
    with (
        size_limits(max_line, max_size),
        use_vocabulary(functions, outcomes, decimal, ignore) as vocabulary,
        as_regular_files(_list_sources(source)) as regular,
        extract_archives(regular) as sources,
    ):
        if mapping is not None:
            files = {path: path for path in list_files(sources)}
            read_options = build_read_options(encoding, ignore_lines, format=format, **options)
            history = mapped_reading.read_mapped(mapping, files, read_options)
            return finish_reading(doubt_order_of_instants(history, may_be_reordered=True), vocabulary)
        with stage.activate():
            paths, others = _select_files(sources)
            with _explain_python_dicts(paths[0]):
                history = stage.read(paths, partial(_read_files, paths, format, options))
            history = doubt_order_of_instants(history, may_be_reordered=history.format in _TABLES)
            left_out = list(report_skipped_files(others, paths[0], _score_file))
        return finish_reading(with_account(with_workload(history, paths[0]), left_out=left_out), vocabulary)


def finish_reading(history: History, vocabulary: Vocabulary) -> History:
    """Take the last steps of reading, which are the same for every source."""
    history = vocabulary.finish(history)
    if has_usual_functions():
        history = split_keyed_triples(history)
    return apply_declared_words(history, vocabulary, is_own_type=has_own_functions())


@contextmanager
def open_files(source: Source | Sequence[Source]) -> Iterator[list[Path]]:
    """Yield the files of a source as regular files, with its folders and archives expanded."""
    with as_regular_files(_list_sources(source)) as regular, extract_archives(regular) as sources:
        yield list_files(sources)


def build_read_options(
    encoding: str | None = None,
    ignore_lines: str | None = None,
    truncated: bool | None = None,
    table: str | None = None,
    **others: Any,
) -> log_records.ReadOptions:
    """Return the options for reading the records of a mapping. Raises WrongOption for any other option."""
    if unused := [name for name, value in others.items() if value is not None]:
        raise WrongOption("a mapping says how its records are read", fix=f"omit {{{unused[0]}=}}")
    if encoding is not None:
        check_encoding(encoding)
    return log_records.ReadOptions(encoding, compile_ignore_lines(ignore_lines), bool(truncated), table=table)


@contextmanager
def open_streaming(
    source: Source | Sequence[Source], folder: Path, format: str | None, options: dict[str, Any]
) -> Iterator[tuple[Callable[[Parse], History], Iterator[bytes]]]:
    """Open a history for a single pass, with a copy of its beginning in the new `folder`.

    Yields a function and an iterator, which the caller uses as follows:

    1. The iterator gives the whole content in chunks, after the `Stage` has converted it. The caller builds a
       parser that consumes these chunks, and stores the operations on disk.
    2. The caller passes that parser to the function, which runs the format's reader.
    3. The reader opens only the copy, from which it takes the header. It calls the parser for the rest, and
       returns a history with just a sample of the operations.

    Raises HistoryError like `read`, or if the history cannot be streamed.
    """
    options = dict(options)
    user_roles = parse_mapping(options.get("columns"))
    stage = Stage(user_roles, options.pop("encoding", None), options.pop("ignore_lines", None))
    with stage.activate(), extract_archives(_list_sources(source)) as sources:
        path = only_file(sources)
        left_out = list(report_skipped_files(_select_files(sources)[1], path, _score_file))
        with open_stream(path, folder) as (head_file, chunks):
            stage.skip(head_file)  # the copy has been converted already
            if has_archive_magic(read_head(head_file)) and is_stream(path):
                problem = "an archive from a pipe cannot be checked out of core"
                raise HistoryError(problem, fix="save it as a file")

            def read_with(parse: Parse) -> History:
                history: History = streaming_format(head_file, format, options).read(
                    head_file, parse, **options
                )
                return with_account(with_workload_of_sample(history, path), left_out=left_out)

            yield lambda parse: stage.read([path], partial(read_with, parse)), chunks


@contextmanager
def _explain_python_dicts(path: Path) -> Iterator[None]:
    """If reading fails and the first lines are printed Python dicts, raise an error that says so."""
    try:
        yield
    except HistoryError:
        lines = []
        with suppress(HistoryError):
            lines = read_head(path).splitlines()[:_SAMPLE_LINES] if path.is_file() else []
        if not lines or not all(map(_PYTHON_DICT.match, lines)):
            raise
        problem, fix = "the lines are Python dicts, not JSON", "write each record with json.dumps(...)"
        raise HistoryError(problem, file=path, line=1, fix=fix) from None


def _list_sources(source: Source | Sequence[Source]) -> list[Path]:
    return list(map(Path, [source] if isinstance(source, str | os.PathLike) else source))


def _select_files(sources: Sequence[Path]) -> tuple[Sequence[Path], Sequence[Path]]:
    """Return the files of the history, and the other files in its folders."""
    files = list_files(sources)
    if not any(map(os.path.isdir, sources)):
        return files, []
    if report := etcd.select_report_files(files):
        return report, [path for path in files if path not in report]
    return split_history_files(files, _score_file)


def _read_files(paths: Sequence[Path], format: str | None, options: dict[str, Any]) -> History:
    is_split = len(paths) > 1
    first = next(filter(read_head, paths), paths[0]) if is_split else paths[0]
    module = _select_format(first, format, options, is_split=is_split)
    try:
        if is_split and hasattr(module, "load_rows"):
            history = _read_tables(list(filter(read_head, paths)) or paths, format, options)
        else:
            history = _run_reader(module, paths, options)
        if not getattr(module, "CHECKED", False):
            validate(history)
    except HistoryError as error:
        _suggest_mapping(error, module, is_detected=format is None)
        raise error.with_file(paths[0]) from error.__cause__
    except RecursionError as error:
        raise HistoryError("values are nested too deeply", file=paths[0]) from error
    return history


def _suggest_mapping(error: HistoryError, module: ModuleType, *, is_detected: bool) -> None:
    """Add the advice to draft a mapping, if the error may mean that the log has an unknown shape."""
    # The three cases: a table is ambiguous in ways that the user must settle; a lenient JSON format was
    # detected, but fails at the very first line; a row of a table fails, and no other fix is known.
    if isinstance(error, OpenQuestions):
        error.advice = advise_draft_instead()
    elif is_detected and error.line == 1 and not error.fix and module.NAME in _JSON_EVENT_FORMATS:
        error.fix = f"if it is another kind of log, {advise_draft()}"
    elif not error.fix and error.line and hasattr(module, "load_rows"):
        error.fix = f"if the row is as it should be, {advise_draft()}"


def _read_tables(paths: Sequence[Path], format: str | None, options: dict[str, Any]) -> History:
    modules = [_select_format(path, format, options, is_split=True) for path in paths]
    parts = []
    for path, module in zip(paths, modules, strict=True):
        try:
            if not hasattr(module, "load_rows"):
                problem = f"the file is {module.NAME}, but {paths[0].name} is {modules[0].NAME}"
                raise HistoryError(problem, fix="list only the files of one history")
            parts.append(module.load_rows(path, **options))
        except HistoryError as error:
            raise error.with_file(path) from error.__cause__
    return table_reading.read_rows(parts, modules[0].NAME, options.get("columns"))


def only_file(source: Source | Sequence[Source]) -> Path:
    """Return the single file of a history that is to be streamed.

    Raises HistoryError if there are several.
    """
    first, *others = _select_files(_list_sources(source))[0]
    if others:
        fix = "if they share a clock, concatenate them under one header and use {order=time}"
        raise HistoryError(f"out-of-core checking needs a single file, but got {1 + len(others):,}", fix=fix)
    return first


def streaming_format(path: Path, format: str | None, options: dict[str, Any]) -> ModuleType:
    """Return the module of a file's format. Raises HistoryError if the format does not support streaming."""
    module = _select_format(path, format, options)
    if "parse" not in inspect.signature(module.read).parameters:
        fix = (
            "run `dscheck convert FILE run.jsonl` with the same input options and check that, or omit {disk=}"
        )
        raise HistoryError(f"the format {module.NAME} cannot be checked out of core", file=path, fix=fix)
    return module


def _select_format(
    path: Path, format: str | None, options: dict[str, Any], *, is_split: bool = False
) -> ModuleType:
    """Return the module of the named or detected format. `is_split` is for one of several files."""
    module = _detect_format(path, is_table="columns" in options) if format is None else format_module(format)
    # Several JSON files without processes are presumably one for each process. Only the reader of tables
    # ("json") can take the process from the name of a file.
    if is_split and format is None and module.NAME in _JSON_EVENT_FORMATS and _lacks_processes(path):
        module = format_module("json")
    _check_options(module, options)
    return module


def _lacks_processes(path: Path) -> bool:
    head = read_head(path)
    return b'"process"' not in head and b'"dscheck"' not in head


def _reads_several(module: ModuleType) -> bool:
    return hasattr(module, "read_many") or hasattr(module, "load_rows")


def _run_reader(module: ModuleType, paths: Sequence[Path], options: dict[str, Any]) -> History:
    if len(paths) > 1 and not hasattr(module, "read_many"):
        problem = f"a history in the format {module.NAME} must be a single file, but got {len(paths):,}"
        fix = "check separate runs one at a time; concatenate the parts of one run in the order of time"
        raise HistoryError(
            problem, fix="put all rows into one file" if "columns" in _list_options(module) else fix
        )
    is_split = len(paths) > 1
    history: History = module.read_many(paths, **options) if is_split else module.read(paths[0], **options)
    return history


def _score_file(path: Path) -> int:
    return max(_score_formats(path).values())


def _score_formats(path: Path) -> dict[str, int]:
    start = read_head(path)
    return {name: entry.score(start, path) for name, entry in FORMATS_BY_NAME.items()}


def _detect_format(path: Path, *, is_table: bool) -> ModuleType:
    """Return the format with the highest score. `is_table` means that the user has named columns."""
    if not read_head(path).strip():
        raise HistoryError("the file is empty: a history has at least one line", file=path)
    scores = _score_formats(path)
    candidates = list(scores)
    if is_table:
        tables = [name for name in scores if scores[name] and "columns" in _list_options(format_module(name))]
        candidates = tables or candidates
    top_score = max(scores[name] for name in candidates)
    best = [name for name in candidates if scores[name] == top_score]
    # A table whose headers are not recognised is enough only if the user has named its columns.
    if top_score <= (0 if is_table else _UNMAPPED_TABLE_SCORE):
        raise _explain_unknown_format(path)
    if len(best) > 1:
        names = " or ".join(best)
        raise HistoryError(f"the format is ambiguous: {names}", file=path, fix="choose one with {format=}")
    return format_module(best[0])


def _explain_unknown_format(path: Path) -> HistoryError:
    head = read_head(path)
    # With no more NUL bytes than lines, the file is more likely damaged text than binary.
    if 0 < head.count(b"\0") <= head.count(b"\n"):
        line = head.count(b"\n", 0, head.index(b"\0")) + 1
        problem = "the format is not recognised, and there is a NUL byte"
        return HistoryError(problem, file=path, line=line, fix="if the file is text, remove its NUL bytes")
    lines = head.decode(errors="replace").splitlines()
    records = list(filter(None, map(parse_logfmt, lines)))
    if 2 * len(records) > len(lines):
        listed = ", ".join({name: None for record in records for name in record})
        fix = f"{advise_draft()}, or name them with {{columns=process=...,function=...}}"
        problem = f"the lines are logfmt, but the roles of {listed} are not recognised"
        return HistoryError(problem, file=path, fix=fix)
    fix = (
        f"{advise_draft()}, name a table's columns with {{columns=process=...,function=...}}, "
        "or set {format=} to one that `dscheck convert --formats` lists"
    )
    return HistoryError("the format is not recognised", file=path, fix=fix)


def _list_options(module: ModuleType) -> list[str]:
    """Return the options of a format, which are the keyword-only parameters of its `read`."""
    parameters = inspect.signature(module.read).parameters.values()
    return [parameter.name for parameter in parameters if parameter.kind == parameter.KEYWORD_ONLY]


def _check_options(module: ModuleType, options: dict[str, Any]) -> None:
    options_taken = _list_options(module)
    for name in options:
        if name not in options_taken:
            listed = ", ".join(f"{{{option}=}}" for option in options_taken) or "none"
            raise WrongOption(
                f"the {module.NAME} reader has no such option",
                fix=f"omit {{{name}=}} (its options: {listed})",
            )
