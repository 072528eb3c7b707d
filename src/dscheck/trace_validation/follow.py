"""`follow`, the entry point of trace validation: checks that a log is a run of a model.

    follow("two_phase_commit", [{"node": "rm1", "action": "prepare"}, {"node": "tm1", "action": "commit"}])

This log does not fit, because the coordinator commits before it has the votes. Its records use the model's
names, so they need no mapping.

This module checks the options, opens the logs and builds a `Request`.
"""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal

from dscheck.checker.notation.model import Model
from dscheck.checker.search.request import resolve_model
from dscheck.common.account import check_strictness, parse_accepted
from dscheck.common.annotations import read_signature
from dscheck.common.errors import DscheckError
from dscheck.common.limits import Progress, enforce_limits
from dscheck.common.mappings import MappingOptions, get_options
from dscheck.common.option_names import format_option
from dscheck.common.options import from_arguments
from dscheck.common.spelling import suggest
from dscheck.histories.normalize.folders import extract_archives, list_files
from dscheck.histories.normalize.raw_input import STANDARD_INPUT
from dscheck.histories.normalize.size_limits import size_limits
from dscheck.histories.normalize.text import check_encoding
from dscheck.histories.sources.records import ReadOptions
from dscheck.histories.sources.streams import as_regular_files
from dscheck.trace_validation.following.follower import follow_logs
from dscheck.trace_validation.following.runs import follow_runs
from dscheck.trace_validation.inputs.events import bind_mapping, find_mapping
from dscheck.trace_validation.inputs.line_records import reads_field
from dscheck.trace_validation.inputs.logs import Log, explain_deep_records
from dscheck.trace_validation.inputs.time_zones import parse_zone
from dscheck.trace_validation.request import DEFAULT_MAX_HIDDEN, DEFAULT_MAX_STEPS, FollowOptions, Request
from dscheck.trace_validation.semantics.invariants import (
    CHECKED_KINDS,
    SELECTABLE_KINDS,
    memoize_derived_sets,
)
from dscheck.trace_validation.semantics.matching import abridge, quote
from dscheck.trace_validation.semantics.steps import describe_unknown_step, list_step_names
from dscheck.trace_validation.sources import FORMATS, Source

if TYPE_CHECKING:
    from dscheck.trace_validation.result import Validation

LogSource = str | os.PathLike[str] | Iterable[Any]


def follow(
    model: Model | type[Model] | str,
    *logs: LogSource,
    story: str | None = None,
    mapping: Callable[..., Any] | Literal["none"] | None = None,
    properties: Collection[str] | None = None,
    hidden: Collection[str] | None = None,
    max_hidden: int = DEFAULT_MAX_HIDDEN,
    complete_sends: bool | None = None,
    order_by: str | None = None,
    time_zone: str | None = None,
    each: str | None = None,
    separate: bool = False,
    max_steps: int = DEFAULT_MAX_STEPS,
    until: int | None = None,
    depth: int | None = None,
    keep_run: bool = False,
    format: str | None = None,
    encoding: str | None = None,
    ignore_lines: str | None = None,
    truncated: bool = False,
    max_line: int | None = None,
    max_size: int | None = None,
    accept: str | Iterable[str] = (),
    allow_vacuous: bool = False,
    strict: bool = False,
    time: float | None = None,
    memory: int | None = None,
    progress: Progress | None = None,
) -> Validation:
    """Check that a log is a run of a model, or find a shortest run with the steps of a story.

    Args:
        model: The model; for the default parameters, also its class or its name in the catalogue.
        *logs: Files, folders, archives, or iterables of records. The order between two logs is unknown.
        story: Instead of logs: steps as traces print them, separated by `;`, with `...` for any steps.
        mapping: The function from a record to its readings. The default is the one that is marked `@mapping`
            in the model's class or module; without one, or with "none", records use the model's names.
        properties: The invariants and step properties to check along the run. The default is all.
        hidden: The steps that the log does not show; "receive" stands for all handlers.
        max_hidden: The largest number of hidden steps between two events.
        complete_sends: Whether the log shows every message that is sent.
        order_by: The field with the time stamps by which the events are sorted, such as "ts" or "meta.time".
            With "none", the logs are one run in an unknown order, whatever their fields and nodes suggest.
        time_zone: The zone of the time stamps that have none: "UTC", or an offset such as "+02:00".
        each: The field whose values distinguish the runs in the logs, such as a transaction's id.
        separate: Whether each log is a run of its own; for a single folder, each file or folder in it.
        max_steps: Give up after trying this many steps without getting further in the log.
        until: Stop at this line of the first log, and list the possible states.
        depth: The maximum number of steps of a story's run.
        keep_run: Keep the whole run in the result's trace, instead of its last steps.
        format: "json", "table", "logfmt", "text", "shiviz" or "itf". The default is to detect it.
        encoding: The encoding of the files. The default is to detect it.
        ignore_lines: A regular expression; the lines in which it is found are skipped.
        truncated: Whether to ignore an incomplete last line.
        max_line: The maximum length of a line, in bytes. The default is 1 GiB.
        max_size: The maximum decompressed size of a file, in bytes. The default is the larger of 1 GiB and
            100 times its size.
        accept: The names of the doubts despite which a log fits, as the report gives them.
        allow_vacuous: Accept all doubts, even that the log shows no step.
        strict: Whether a log is undecided if a line or field of it was neither used nor explicitly ignored.
        time: The time limit in seconds.
        memory: The memory limit in bytes.
        progress: Called a few times per second with counters.

    Returns:
        The result: HOLDS if the log fits, VIOLATED if it does not, UNDECIDED at a limit or after Ctrl-C.

    Raises:
        TypeError: `model` is not a model.
        DscheckError: An argument is invalid, a line is damaged, a record is unknown, or the mapping or the
            model raised an exception. The message has the place.
    """
    check_strictness(strict=strict, allow_vacuous=allow_vacuous)
    model = resolve_model(model, {}, follow)
    if bool(logs) == (story is not None):
        raise DscheckError("follow needs either a log or a story")
    if story is not None:
        from dscheck.trace_validation.story import find_story

        return find_story(model, story, depth=depth, time=time, memory=memory, progress=progress)
    options = FollowOptions(
        story=story,
        properties=properties,
        accept=parse_accepted(accept),
        allow_vacuous=allow_vacuous,
        strict=strict,
        mapping=mapping,
        hidden=hidden,
        max_hidden=max_hidden,
        complete_sends=complete_sends,
        order_by=order_by,
        time_zone=time_zone,
        each=each,
        separate=separate,
        until=until,
        format=format,
        max_steps=max_steps,
        depth=depth,
        time=time,
        memory=memory,
    )
    _check_options(options)
    read_options = _check_read_options(format, encoding, ignore_lines, truncated)
    function, read_options = _select_mapping(model, mapping, read_options)
    with (
        size_limits(max_line, max_size),
        _open_sources(logs) as sources,
        enforce_limits(time, memory) as budget,
        explain_deep_records(sources, read_options),
        memoize_derived_sets(model),
    ):
        # The arguments of `follow` take precedence over the defaults that `@mapping` declares. A trace that
        # dscheck saved shows every step, so these defaults do not apply to it.
        is_saved = any(Log(name, source, read_options).is_saved_trace() for name, source in sources)
        declared = MappingOptions() if is_saved else get_options(function) or MappingOptions()
        if hidden is None and declared.hidden:
            hidden = declared.hidden
        request = from_arguments(
            Request,
            vars(options),
            sources=sources,
            read_options=read_options._replace(records=declared.records),
            mapping=function,
            properties=_select_properties(model, properties),
            hidden=_expand_hidden(model, hidden),
            complete_sends=declared.complete_sends if complete_sends is None else complete_sends,
            order_by="" if order_by == "none" else order_by,
            each=each or "",
            keep_run=keep_run,
            progress=progress,
        )
        groups = _group_logs(logs, sources) if separate else None
        if groups or each:
            return follow_runs(model, request, budget, groups)
        return follow_logs(model, request, budget)


def _select_mapping(
    model: Model, mapping: Callable[..., Any] | str | None, options: ReadOptions
) -> tuple[Callable[..., Any] | None, ReadOptions]:
    """Return the mapping, if any, and `options` with two additions for the reader of the logs.

    The reader must decide what to do with a line that has no JSON. `step_parameters` lets it notice that such
    a line names a step. `reads_field` lets it test whether the mapping looks at such lines.
    """
    # The only string that `_check_options` allows is "none".
    function = None if isinstance(mapping, str) else mapping or find_mapping(type(model))
    methods = [*model.declared("action"), *model.declared("receive")]
    parameters = {method.name: list(read_signature(method.function).parameters)[1:] for method in methods}
    options = options._replace(step_parameters=parameters)
    if function is None:
        return None, options
    return function, options._replace(reads_field=partial(reads_field, bind_mapping(function, model)))


def _check_options(options: FollowOptions) -> None:
    mapping, until, each = options.mapping, options.until, options.each
    if options.max_hidden < 0 or options.max_steps < 1 or (until is not None and until < 0):
        raise DscheckError("max_hidden and until must not be negative, and max_steps must be positive")
    if not (mapping in (None, "none") or callable(mapping)):
        raise DscheckError(f"mapping={mapping!r} is not a function; pass the function itself")
    for option, field in (("order_by", options.order_by), ("each", each)):
        if field is not None and not (isinstance(field, str) and field):
            raise DscheckError(f"{format_option(option)} needs the name of a field, not {quote(field)}")
    if options.time_zone is not None:
        parse_zone(options.time_zone)
    if until is not None and (each or options.separate):
        option = format_option("each") if each else format_option("separate", "True")
        raise DscheckError(f"{format_option('until')} shows the states of one run; leave out {option}")


def _group_logs(logs: Sequence[LogSource], sources: Sequence[tuple[str, Source]]) -> dict[str, list[str]]:
    """Return the file names of each run, for `separate`.

    Each log is one run. If the only log is a folder or an archive, each of its entries is one run.

        logs        sources                                     runs
        a, b        a/n1.log, a/n2.log, b/n1.log                a, b
        all         all/a/n1.log, all/b.log                     all/a, all/b.log
        all.zip     all.zip/top/a/n1.log, all.zip/top/b.log     all.zip/top/a, all.zip/top/b.log

    The last line shows that an archive with a single entry, here `top`, counts as that folder.
    """
    roots = [Path(log) for log in logs if isinstance(log, str | os.PathLike)]
    depth = 1  # the number of path components below the only log that name a run
    if len(logs) == len(roots) == 1 and roots[0].is_file():  # an archive, which may hold just one folder
        entries = {Path(name).parts[len(roots[0].parts) :][:1] for name, _ in sources}
        depth = 2 if len(entries) == 1 else 1
    runs: dict[str, list[str]] = {}
    for name, _ in sources:
        run = next((root for root in roots if Path(name).is_relative_to(root)), Path(name))
        if len(logs) == 1:
            run = run.joinpath(*Path(name).relative_to(run).parts[:depth])
        runs.setdefault(str(run), []).append(name)
    return runs


@contextmanager
def _open_sources(logs: Sequence[LogSource]) -> Iterator[list[tuple[str, Path | Sequence[Any]]]]:
    """Yield each log's name and a source that can be read several times."""
    sources: list[tuple[str, Path | Sequence[Any]]] = []
    with ExitStack() as stack:
        for number, log in enumerate(logs, 1):
            if isinstance(log, str | os.PathLike):
                # The search may make several passes, so a pipe is copied to a file. An archive is unpacked to
                # a temporary folder, but its files are named after the path that the user gave.
                copies = stack.enter_context(as_regular_files([path := Path(log)]))
                [root] = stack.enter_context(extract_archives(copies))
                name = Path("standard input") if path == STANDARD_INPUT else path
                sources += [(str(name / file.relative_to(root)), file) for file in list_files([root])]
            elif isinstance(log, list | tuple) and log and all(isinstance(item, os.PathLike) for item in log):
                raise DscheckError(
                    "a list is a log of records; for several files, write follow(model, *paths)"
                )
            elif isinstance(log, Iterable) and not isinstance(log, Mapping | bytes):
                sources.append((f"log {number}" if len(logs) > 1 else "the log", list(log)))
            else:
                raise DscheckError(f"{log!r:.80} is not a log; pass a file name or a list of records")
        names = [name for name, _ in sources]
        if repeated := [name for name in names if names.count(name) > 1]:
            raise DscheckError(f"{repeated[0]} is listed twice; list it once")
        yield sources


def _check_read_options(
    format: str | None, encoding: str | None, ignore_lines: str | None, truncated: bool
) -> ReadOptions:
    if format not in (None, *FORMATS):
        raise DscheckError(f"{quote(format)} is not a format of logs; choose one of {', '.join(FORMATS)}")
    if encoding is not None:
        check_encoding(encoding)
    try:
        pattern = None if ignore_lines is None else re.compile(ignore_lines)
        return ReadOptions(encoding, pattern, truncated, format=format)
    except (re.error, RecursionError, OverflowError) as error:
        problem = f"{quote(ignore_lines)} is not a regular expression ({abridge(error)})"
        raise DscheckError(f"{problem}; correct {format_option('ignore_lines')}") from None


def _select_properties(model: Model, names: Collection[str] | None) -> list[str]:
    """Return the names of the properties to check: the given ones, or all that are checked by default."""
    kinds = {member.name: member.kind for member in model.layout.declared}
    if names is None:
        return [name for name, kind in kinds.items() if kind in CHECKED_KINDS]
    available = [name for name, kind in kinds.items() if kind in SELECTABLE_KINDS]
    names = [names] if isinstance(names, str) else names
    for name in names:
        if name not in available:
            raise DscheckError(
                f"{quote(name)} is no property that can be checked along a log. {suggest(name, available)}"
            )
    return list(dict.fromkeys(names))


def _expand_hidden(model: Model, names: Collection[str] | None) -> list[str] | None:
    if names is None:
        return None
    available, expanded = list_step_names(model), []
    for name in [names] if isinstance(names, str) else names:
        if name in available:
            expanded.append(name)
        elif name == "receive":
            expanded += [handler.name for handler in model.declared("receive")]
        elif name != "none":
            raise DscheckError(f"{format_option('hidden')}: {describe_unknown_step(model, name)}")
    return list(dict.fromkeys(expanded))
