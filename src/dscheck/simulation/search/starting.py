"""Report a program or a server that cannot be started, and quote the end of a node's log."""

import re
from collections.abc import Mapping, Sequence
from itertools import groupby
from typing import Final, NamedTuple

from dscheck.common.errors import DscheckError
from dscheck.common.formatting import join_first, plural, shorten
from dscheck.common.launching.access import check_variables, check_words
from dscheck.common.launching.denials import advise_on_writes
from dscheck.common.option_names import format_option
from dscheck.common.text import escape_unprintable, remove_colours
from dscheck.recording.log_errors import find_fatal_line
from dscheck.simulation.trace import Message, Run

_QUOTED_LINES: Final = 20
_EMPTY_LOG: Final = "  its log is empty"
_DUMP_LINE: Final = re.compile(r"\s|#\d+ |\w+ +0x")
"""The start of a stack frame, or of a line of a register dump."""
_CAUSE: Final = re.compile(
    r"Segmentation fault|\bSIG(SEGV|BUS|ILL|FPE|ABRT)\b|Assertion|panicked at|^(panic|fatal error): "
    r"|\w(Exception|Error)(:|$)"
)
"""What a line says that names the cause of a crash."""


def check_process_arguments(command: Sequence[str], variables: Mapping[str, str]) -> None:
    """Raise DscheckError unless the operating system can pass these to a process."""
    if not command:
        raise DscheckError("the node's command is empty")
    check_words(command)
    check_variables(variables)


class FailedStart(NamedTuple):
    """What the nodes had done when their start failed. The fields after `name` are as in a `Run`."""

    name: str
    """The system or workload, with which the default name of the folder begins."""
    logs: Mapping[str, bytes]
    messages: Sequence[Message]
    files: Mapping[str, Mapping[str, bytes]]


class StartError(DscheckError):
    """The program cannot start. Each argument is a line of the message."""

    def __init__(self, *lines: str, unsaved: FailedStart | None = None) -> None:
        super().__init__(*lines)
        self.unsaved = unsaved
        """What can be saved for the user; None if that has been done."""

    def format_lines(self) -> list[str]:
        return list(self.args)

    def __str__(self) -> str:
        return "\n".join(map(escape_unprintable, self.args))


def require_start(run: Run, name: str) -> None:
    """Raise StartError if a node exited before any node had written a message. `name` is the workload."""
    failure, nodes = run.failure, run.settings.node_names
    has_begun = run.faults or any(message.sender in nodes for message in run.messages)
    if failure and failure.kind == "exit" and not has_begun:
        outside = join_first(sorted(run.caveats.outside_files))
        raise StartError(
            f"the program cannot start: {failure.text}",
            *quote_log(run, failure.node),
            *(
                [f"It tried to write outside its own folders ({outside}): {advise_on_writes()}."]
                if outside
                else []
            ),
            "Each node starts in an empty folder, with its own /tmp and few environment variables. "
            f"Name files by their paths, and set variables with {format_option('env')}.",
            "Instead of `go run`, `cargo run` or the like, build the program first, and name the result.",
            unsaved=FailedStart(name, run.logs, run.messages, run.files),
        )


def quote_log(run: Run, node: str) -> list[str]:
    return quote_lines(run.logs.get(node, b""))


def quote_lines(log: bytes) -> list[str]:
    """Return the end of a log. The excerpt begins earlier if the cause of a crash precedes that."""
    lines = _split_log(log)
    if (cause := _find_earlier_cause(lines)) is None:
        return quote_end(log, _QUOTED_LINES)
    half = _QUOTED_LINES // 2
    lines = lines[max(0, cause - 1) :]  # the line before it often says what the program was doing
    gap = f"  {plural(len(lines) - 2 * half, 'line')} not shown"
    return [*_quote(lines[:half]), gap, *_quote(lines[-half:])]


def quote_end(log: bytes, count: int) -> list[str]:
    """Return the last `count` lines of a log, indented."""
    return _quote(_split_log(log)[-count:]) or [_EMPTY_LOG]


def _split_log(log: bytes) -> list[str]:
    """Return the lines of a log, with equal ones in a row counted. The frames of a dump stay as they are."""
    lines: list[str] = []
    for line, group in groupby(remove_colours(log.decode(errors="replace")).splitlines()):
        count = len(list(group))
        is_folded = count > 2 and line and not _DUMP_LINE.match(line)
        lines += [f"{line} ({count:,} times)"] if is_folded else [line] * count
    return lines


def _find_earlier_cause(lines: Sequence[str]) -> int | None:
    """If a fatal error or the cause of a dump precedes the usual excerpt, return the index of that line."""
    index = _find_cause_of_dump(lines)
    if index is None:
        index = find_fatal_line(lines)
    return index if index is not None and index < len(lines) - _QUOTED_LINES else None


def _find_cause_of_dump(lines: Sequence[str]) -> int | None:
    if sum(bool(_DUMP_LINE.match(line)) for line in lines[-_QUOTED_LINES:]) < _QUOTED_LINES // 4:
        return None
    for index in reversed(range(len(lines))):
        if _CAUSE.search(lines[index]) and not _DUMP_LINE.match(lines[index]):
            return index
    return None


def _quote(lines: Sequence[str]) -> list[str]:
    return [f"  log: {shorten(line.expandtabs(4), 300)}" for line in lines]
