"""The `new` command: write a skeleton or a copy of a catalogue model, with a class named after the file."""

import io
import keyword
import tokenize
from pathlib import Path
from typing import Final

import click

from dscheck.checker.catalogue import class_name, find, format_path, module, names, text_of
from dscheck.cli.loading import load
from dscheck.cli.options.completion import complete_models
from dscheck.cli.options.sections import SectionedCommand, option
from dscheck.cli.output.console import show
from dscheck.cli.output.files import check_output_path, write_text
from dscheck.cli.size_advice import format_feasible_options
from dscheck.common.spelling import suggest
from dscheck.common.text import Line

_SKELETON: Final = """\
# `dscheck explore` checks this model, and `dscheck guide` explains the notation.
from dscheck import Model, Node, action, always, param, require, sometimes, var


class Worker(Node):
    is_done: bool = var(False)  # declare all that changes with var


class {name}(Model):
    nodes: int = param(2)  # the option --nodes
    total: int = var(0)

    def setup(self) -> None:
        self.make(Worker, self.nodes, "w")

    @action  # one atomic step, which any worker may take at any time
    def work(self, w: Worker) -> None:
        require(not w.is_done)
        w.is_done = True
        self.total += 1

    @always  # must be true in every state
    def total_is_right(self) -> bool:
        return self.total == sum(w.is_done for w in self.all(Worker))

    @sometimes  # must be true in some state
    def all_finish(self) -> bool:
        return self.total == self.nodes
"""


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
@option("Template", "--empty", is_flag=True, help="Write a short skeleton instead.")
@click.pass_context
def new(ctx: click.Context, file: Path, source: str, empty: bool) -> None:
    """Create FILE as a copy of a catalogue model, to start your own model from.

    `dscheck models` lists the available models. With --empty, FILE has only one node class, one action and
    two properties.
    """
    if empty and ctx.get_parameter_source("source") is not click.core.ParameterSource.DEFAULT:
        raise click.UsageError("--empty and --from exclude each other; leave one out")
    if file.suffix != ".py" or not file.stem.isidentifier():
        fix = "use one such as my_protocol.py"
        if entry := find(str(file)):  # as in `dscheck new raft`
            meant, _ = entry
            fix = f"to copy the model {meant}, run dscheck new my_{meant}.py --from {meant}"
        elif not file.suffix and file.stem.isidentifier():
            fix = f"`.py` is missing: write {file}.py"
        raise click.BadParameter(f"{file} is not an importable file name; {fix}", param_hint="FILE")
    if file.exists():
        raise click.BadParameter(f"{file} already exists; nothing was written")
    if empty:
        _write_skeleton(file)
    else:
        _copy_model(file, source)


def _write_skeleton(file: Path) -> None:
    check_output_path(file, "FILE")
    name = class_name(file.stem)
    if name in ("Model", "Node", "Worker") or not name.isidentifier() or keyword.iskeyword(name):
        name = f"My{name}"
    write_text(file, _SKELETON.format(name=name))
    show([Line("plain", f"{file}: {name}; check it with dscheck explore {format_path(file)}")])


def _copy_model(file: Path, source: str) -> None:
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
    hint = f"check it with dscheck explore {format_path(file)}{format_feasible_options(original)}"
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
