r"""Finds the line of a log that says why its program has ended.

The last line that mentions an error often does not: it may be a stack frame, or come from the shutdown.

>>> quote_fatal_error("panic: no schema\nerror: cannot flush metrics\n")
'panic: no schema (its last line: error: cannot flush metrics)'
>>> quote_fatal_error("error: cache miss\nthe port is taken\n")
'error: cache miss (its last line: the port is taken)'
"""

import re
from collections.abc import Sequence
from typing import Final

from dscheck.common.account import Doubt
from dscheck.common.text import remove_colours
from dscheck.histories.setup_doubts import MISSING_PACKAGE

_FATAL: Final = re.compile(
    r"\b(FATAL|PANIC|CRITICAL|EMERG)\b|(?i:^(fatal|panic)\b|\[(fatal|panic)\]|level\W+(fatal|panic)\b)"
    r"|panicked at|Segmentation fault|\bSIG(SEGV|BUS|ILL|FPE|ABRT)\b"
)
"""A fatal level of logging, or a crash."""
_EXCEPTION: Final = re.compile(r'Exception in thread "main"|[\w.$]*(Error|Exception)( \[\w+\])?(:|$)')
"""The headline of an exception. It may have been handled, so it counts only near the end of a log."""
_ERROR: Final = re.compile("error|fatal", re.IGNORECASE)
_FRAME: Final = re.compile(r"\s+at ")
"""A stack frame of Java or Node.js."""
_IGNORED_EXCEPTION: Final = "Exception ignored "
"""With this, Python begins the traceback of an error in a destructor or an exit handler."""
_MISSING_CODE: Final = re.compile(
    r"^ModuleNotFoundError: |^Error( \[ERR_MODULE_NOT_FOUND\])?: Cannot find (module|package) "
    r"|^Error: Could not find or load main class |java\.lang\.NoClassDefFoundError: (?!Could not initialize)"
    r"|cannot load such file -- |error while loading shared libraries: "
)
"""The words of Python, Node.js, Java, Ruby and the dynamic linker."""
_LINES_AFTER_FATAL: Final = 200
"""A program that has logged so many lines since a fatal error has survived it. Indented ones do not count."""
_LINES_AFTER_EXCEPTION: Final = 10


def doubt_missing_package(program: str, log: str) -> Doubt | None:
    """Return a doubt if the fatal error of a log says that a package is not installed, which is no anomaly.

    >>> doubt_missing_package("api", "ModuleNotFoundError: No module named 'redis'").reason
    "api lacks a package (ModuleNotFoundError: No module named 'redis')"
    >>> doubt_missing_package("api", "ModuleNotFoundError: No module named 'ujson'\\nKeyError: 7")
    """
    lines = remove_colours(log).splitlines()
    fatal = find_fatal_line(lines)
    line = lines[-1 if fatal is None else fatal] if lines else ""
    if not _MISSING_CODE.search(line):
        return None
    remedy = "install that package where the program looks for it"
    return Doubt(f"{program} lacks a package ({line.strip()})", remedy, name=MISSING_PACKAGE)


def find_error_line(output: str, *, last: bool = False) -> str:
    """Return the first (or `last`) line of an output that mentions an error, or else its last line."""
    lines = _split_lines(output)
    errors = [line for line in lines if _ERROR.search(line)] or lines[-1:]
    return errors[-1 if last else 0]


def find_fatal_line(lines: Sequence[str]) -> int | None:
    """Return the index of the last recent line that has the form of a fatal error."""
    heads = [index for index, line in enumerate(lines) if line[:1].strip()]
    found, is_ignored = None, False
    for index in heads[-_LINES_AFTER_FATAL:]:
        line = lines[index]
        if line.startswith(_IGNORED_EXCEPTION):
            is_ignored = True
        elif _FATAL.search(line):
            found = index
        elif _EXCEPTION.match(line):
            if not is_ignored and index in heads[-_LINES_AFTER_EXCEPTION:]:
                found = index
            is_ignored = False
    return found


def quote_fatal_error(log: str) -> str:
    """Return the likely cause of an exit. That is a guess, so the last line is added."""
    lines = _split_lines(log)
    index = find_fatal_line(lines)
    cause = find_error_line(log, last=True) if index is None else lines[index]
    return cause if cause == lines[-1] else f"{cause} (its last line: {lines[-1]})"


def _split_lines(output: str) -> list[str]:
    lines = remove_colours(output).strip().splitlines()
    return [line for line in lines if not _FRAME.match(line)] or ["it printed nothing"]
