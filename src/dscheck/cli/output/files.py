"""Writing output files, and checking beforehand that a path is writable and holds no user data.

A slip such as `dscheck verify --json *.json` makes the first history the output file. Two checks prevent such
a loss. `check_output_path` refuses a path that is an input of the command. `check_replaceable` refuses an
existing file that does not look like an earlier output of the same option, unless `--force` is given.
"""

import os
import sys
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Final

import click

from dscheck.cli.output.console import write_stream
from dscheck.cli.output.signatures import find_writer, may_be_own_output
from dscheck.common.errors import DscheckError
from dscheck.common.files import atomic_write, check_writable, is_stream
from dscheck.common.redaction import mask
from dscheck.common.text import escape_lines

STDOUT: Final = Path("-")
FORCE: Final = "output_force"
"""The argument name of the option `--force`."""
FileId = tuple[int, int]
"""The device and inode numbers, which identify a file under any name."""


def is_stdout(file: Path) -> bool:
    """Return whether the file is standard output, as `-` or under another name."""
    if file == STDOUT:
        return True
    try:
        status = os.stat(file)
        # If standard output is discarded, `/dev/null` is the same file, but does not mean standard output.
        return os.path.samestat(status, os.fstat(1)) and not os.path.samestat(status, os.stat(os.devnull))
    except OSError:
        return False


def check_output_path(file: Path, hint: str, inputs: Iterable[Path] = ()) -> None:
    """Raise BadParameter if the path is unwritable or is an input. Call this before a long search.

    `inputs` are the files that the user named. All imported Python modules count as inputs too. `hint` is the
    option or argument that the error names.
    """
    if is_stdout(file):
        return
    try:
        problem = _find_problem(file, inputs)
    except (OSError, RuntimeError) as error:  # RuntimeError: a symlink loop
        problem = f"cannot write {file}: {getattr(error, 'strerror', None) or error}"
    if problem:
        raise click.BadParameter(problem, param_hint=hint)


def check_replaceable(file: Path, hint: str, kind: str) -> None:
    """Raise BadParameter if the file exists, and does not begin like this command's output of this kind.

    `kind` is a format such as "json", and `hint` is the option or argument that the error names.
    """
    if is_stdout(file) or not file.is_file():
        return
    command = click.get_current_context().command.name or ""
    try:
        if may_be_own_output(file, kind, command):
            return
        if writer := find_writer(file, kind):
            problem = f"is --{kind} output of dscheck {writer}, not of dscheck {command}"
        else:
            problem = f"is not {kind} output of dscheck"
    except OSError as error:
        problem = f"cannot be read ({error.strerror})"
    fix = f"Name another output file, or use {_get_force_flag()} to replace it."
    raise click.BadParameter(f"{file} exists and {problem}; nothing was written. {fix}", param_hint=hint)


def _get_force_flag() -> str:
    """Return the spelling of `--force` in this command: a model parameter may have taken that name."""
    ctx = click.get_current_context()
    return next((param.opts[0] for param in ctx.command.get_params(ctx) if param.name == FORCE), "--force")


def _find_problem(file: Path, inputs: Iterable[Path]) -> str:
    """Return why the file must not be written, or an empty string."""
    if not file.parent.is_dir():
        return f"there is no folder {file.parent}"
    # A pipe or a device has no content that could be lost.
    if is_stream(file):
        return ""
    input_ids = set(_iter_file_ids(inputs))
    if file.exists():
        input_ids.update(_iter_imported_file_ids())
    # The file must neither be an input, nor lie in a folder that is one.
    if not input_ids.isdisjoint(_iter_file_ids([file, *file.resolve().parents], recursive=False)):
        return f"{file} is an input; write to another file"
    if file.exists() and file.resolve().suffix == ".py":  # it may be imported later
        return f"{file} is Python code; write to another file"
    if file.exists() and not os.access(file, os.W_OK):
        return f"{file} cannot be written to"
    check_writable(file)
    return ""


def _iter_file_ids(paths: Iterable[Path], *, recursive: bool = True) -> Iterator[FileId]:
    """With `recursive`, folders include their contents. `-` is standard input."""
    for path in paths:
        try:
            status = os.stat(0 if path == STDOUT else path)
        except OSError:
            continue
        yield status.st_dev, status.st_ino
        if recursive and path.is_dir():
            yield from _iter_file_ids(path.rglob("*"), recursive=False)


def _iter_imported_file_ids() -> Iterator[FileId]:
    for module in list(sys.modules.values()):
        if isinstance(file := getattr(module, "__file__", None), str):
            try:
                status = os.stat(file)  # there are thousands, for which `Path` is slow
            except OSError:
                continue
            yield status.st_dev, status.st_ino


def write_text(file: Path, text: str) -> None:
    """Write text to a file or standard output, with secrets masked and unprintable characters escaped."""
    content = escape_lines(mask(text)).encode("utf-8")
    if is_stdout(file):
        write_stream(content)
        return
    try:
        with atomic_write(file) as temporary:
            temporary.write_bytes(content)
    except OSError as error:
        raise DscheckError(f"cannot write {file}: {error.strerror}") from error
