"""Writing to standard output and standard error, with colours and word wrap on a terminal."""

import os
import sys
from collections.abc import Iterable
from contextlib import suppress
from typing import Any, Final, TextIO

import click

from dscheck.common.errors import DscheckError
from dscheck.common.redaction import mask
from dscheck.common.text import Line

_STYLES: Final[dict[str, dict[str, Any]]] = {
    "good": {"fg": "green", "bold": True},
    "bad": {"fg": "red", "bold": True},
    "warning": {"fg": "yellow"},
    "heading": {"bold": True},
    "step": {"bold": True},
    "sent": {"fg": "green"},
    "gone": {"dim": True},
    "note": {"dim": True},
}
"""The arguments of `click.style` for each text style (`Line.role`). Others are plain."""

_MIN_WIDTH: Final = 20


def prepare_streams() -> None:
    """Ensure that the standard streams exist and can encode any text.

    If one of them was closed, the next file to be opened would otherwise take its descriptor.
    """
    for descriptor in range(3):
        try:
            os.fstat(descriptor)
        except OSError:
            os.open(os.devnull, os.O_RDWR)  # takes the lowest free descriptor
    sys.stdin = sys.stdin or os.fdopen(0, encoding="utf-8")
    sys.stdout = sys.stdout or os.fdopen(1, "w", encoding="utf-8")
    sys.stderr = sys.stderr or os.fdopen(2, "w", encoding="utf-8")
    if hasattr(sys.stdout, "reconfigure"):
        sys.stdout.reconfigure(errors="backslashreplace")  # as standard error does


def show(lines: Iterable[Line], *, err: bool = False) -> None:
    width = _get_width(sys.stderr if err else sys.stdout)
    for line in lines:
        text = "\n".join(line.wrap(width)) if width else line.text
        write_stream(f"{click.style(text, **_STYLES.get(line.role, {}))}\n", err=err)


def _get_width(stream: TextIO) -> int:
    """Return the width to wrap to: that of the variable COLUMNS, or else of the terminal.

    Return 0 if there is neither, so that in a pipe or a file each fact stays on one line for `grep`.
    """
    if stream.isatty() or os.environ.get("COLUMNS"):
        from shutil import get_terminal_size

        return max(get_terminal_size().columns, _MIN_WIDTH)
    return 0


def write_stream(text: str | bytes, *, err: bool = False) -> None:
    """Write to standard output or standard error. Secrets are masked in a text, while bytes stay as they are.

    Raises DscheckError if standard output fails, because the verdict was then not delivered. A broken pipe
    (as with `head`) is ignored.
    """
    try:
        click.echo(mask(text) if isinstance(text, str) else text, nl=False, err=err)
    except OSError as error:
        silence(sys.stderr if err else sys.stdout)
        if not err and not isinstance(error, BrokenPipeError):
            raise DscheckError(f"cannot write to standard output: {error.strerror}") from error


def silence(stream: TextIO) -> None:
    """Redirect a failed stream to /dev/null, so that later writes and Python's final flush succeed."""
    with suppress(OSError):  # the stream may have no descriptor, as in notebooks
        os.dup2(os.open(os.devnull, os.O_WRONLY), stream.fileno())
