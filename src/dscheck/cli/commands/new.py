"""The `new` command: copy a catalogue model to a file, and rename its class after that file."""

from __future__ import annotations

import io
import tokenize
from pathlib import Path

import click

from dscheck.checker.catalogue import class_name, find, format_path, module, names, text_of
from dscheck.cli.loading import load
from dscheck.cli.options.completion import complete_models
from dscheck.cli.options.sections import SectionedCommand, option
from dscheck.cli.output.console import show
from dscheck.cli.output.files import check_output_path, write_text
from dscheck.common.spelling import suggest
from dscheck.common.text import Line


@click.command(cls=SectionedCommand)
@click.argument("file", type=click.Path(path_type=Path))
@option(
    "Template",
    "--from",
    "source",
    metavar="NAME",
    shell_complete=complete_models,
    default="lease_lock",
    show_default=True,
    help="The catalogue model to copy.",
)
def new(file: Path, source: str) -> None:
    """Create FILE as a copy of a catalogue model, to start your own model from.

    `dscheck models` lists the available models.
    """
    if file.suffix != ".py" or not file.stem.isidentifier():
        fix = "use one such as my_protocol.py"
        if entry := find(str(file)):  # as in `dscheck new raft`
            meant, _ = entry
            fix = f"to copy the model {meant}, run dscheck new my_{meant}.py --from {meant}"
        raise click.BadParameter(f"{file} is not an importable file name; {fix}", param_hint="FILE")
    if file.exists():
        raise click.BadParameter(f"{file} already exists; nothing was written")
    entry = find(source)
    if entry is None:
        message = f"no model is called {source!r}. {suggest(source, names(), 'dscheck models')}"
        raise click.BadParameter(message, param_hint="--from")
    source, _ = entry
    check_output_path(file, "FILE")
    original = load(source)
    name = class_name(file.stem)
    if name != original.__name__ and hasattr(module(source), name):
        raise click.BadParameter(f"{source} already has a class {name}; choose a file name other than {file}")
    write_text(file, _rename(text_of(source), original.__name__, name))
    # A pinned search has a depth if the model is too large for a complete one.
    depth = original.pinned[-1].depth
    limit = f" --depth {depth}" if depth else ""
    hint = f"check it with dscheck explore {format_path(file)}{limit}"
    show([Line("plain", f"{file}: {name}, a copy of {source}; {hint}")])


def _rename(text: str, old: str, new: str) -> str:
    """Replace an identifier in the code, but not in comments and strings, where it names the protocol."""
    lines = text.split("\n")
    # Going backwards keeps the columns of the remaining tokens valid.
    for token in reversed(list(tokenize.generate_tokens(io.StringIO(text).readline))):
        if token.type == tokenize.NAME and token.string == old:
            (row, start), (_, end) = token.start, token.end
            lines[row - 1] = lines[row - 1][:start] + new + lines[row - 1][end:]
    return "\n".join(lines)
