"""The `convert` command: read a history in any format, and write it in another."""

from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING, Any

import click

from dscheck.cli.memory import default_memory_limit
from dscheck.cli.options.common import derive_option
from dscheck.cli.options.histories import format_account, options_as_flags, read_history, reading_options
from dscheck.cli.options.sections import SectionedCommand, option
from dscheck.cli.output.console import show, write_stream
from dscheck.cli.output.files import check_output_path, check_replaceable, is_stdout
from dscheck.common.files import back_up
from dscheck.common.formatting import plural
from dscheck.common.lazy import LazyModule
from dscheck.common.report.text import format_table
from dscheck.common.report.tree import Row, Table
from dscheck.common.shared_options import FORCE
from dscheck.common.text import Line
from dscheck.histories.history import History
from dscheck.histories.reading import formats
from dscheck.histories.writing import choose_output_format, choose_reading, write

if TYPE_CHECKING:
    from dscheck.consistency.workloads import recognition
else:
    recognition = LazyModule("dscheck.consistency.workloads.recognition")


def _list_formats(ctx: click.Context, _: click.Parameter, is_requested: bool) -> None:
    if is_requested:
        rows = []
        for format in formats():
            support = "read and written" if format.writes else "read"
            rows.append(Row([format.name, f"{format.summary} ({support})"]))
        show(format_table(Table((), rows), margin=""))
        ctx.exit()


@click.command(
    cls=SectionedCommand, no_args_is_help=True, main_options=("--to", "--format", "--mapping", "--lossy")
)
@click.argument(
    "source", nargs=-1, required=True, type=click.Path(exists=True, allow_dash=True, path_type=Path)
)
@click.argument("target", type=click.Path(dir_okay=False, path_type=Path))
@reading_options
@option("Output", "--to", metavar="FORMAT", help="Format of TARGET.  [default: from its file name]")
@option("Output", "--lossy", is_flag=True, help="Convert even if information is lost, and list the losses.")
@derive_option("force", FORCE.adapt("No backup is made."), default=False)
@option(
    "Output",
    "--formats",
    is_flag=True,
    is_eager=True,
    expose_value=False,
    callback=_list_formats,
    help="List the formats.",
)
def convert(
    source: tuple[Path, ...], target: Path, to: str | None, lossy: bool, force: bool, **options: Any
) -> None:
    """Convert the history in SOURCE (a file, several files or a folder) and write it to TARGET.

    Use `-` for standard input or output. A conversion that would lose information needs --lossy. If TARGET
    exists and looks like an earlier conversion, it is replaced and its old content is kept in a backup file.
    Replacing any other file needs --force.
    """
    check_output_path(target, "TARGET", source)
    # Refuse a target that does not look like an earlier conversion, before the time is spent on reading.
    if not force and target.is_file():
        with options_as_flags("--to"):
            check_replaceable(target, "TARGET", choose_output_format(target, to))
    with default_memory_limit():
        history = read_history(source, format_flag="--from", **options)
    with default_memory_limit(), options_as_flags("--to"):
        format = choose_output_format(target, to)
        history = choose_reading(history, format)
        losses = _write(history, target, to, lossy, force) + _list_lost_workload(history, format)
    summary = f"{target}: {plural(len(history), 'operation')} of {history.name} ({history.format})"
    lines = [
        Line("good", summary),
        *format_account(history),
        *(Line("warning", f"lost: {loss}") for loss in losses),
    ]
    show(lines, err=is_stdout(target))


def _list_lost_workload(history: History, format: str) -> list[str]:
    """A table does not show that it came from Jepsen, so `verify` recognises no workload in it."""
    found = recognition.recognise(history) if format == "csv" and history.is_from_jepsen else None
    if found is None:
        return []
    workload = found.workload
    if found.has_pairs or workload.rule_levels or workload.model or workload.translate:
        return [f"the workload: verify the copy with --workload {found.name}"]
    return []


def _back_up_target(target: Path, replacement: Path) -> None:
    """A target that looks like an earlier conversion may be an original history, which must not be lost."""
    if backup := back_up(target, replacement):
        show([Line("warning", f"{target} exists: its old content is kept in the backup {backup}")], err=True)


def _write(history: History, target: Path, to: str | None, lossy: bool, force: bool) -> list[str]:
    """Write the history, and return a description of each loss of information.

    `write` reads its file again to find what was lost. That is impossible with standard output, which
    therefore gets a copy of a temporary file.
    """
    if not is_stdout(target):
        make_backup = None if force else partial(_back_up_target, target)
        return write(history, target, to, lossy=lossy, before_replacing=make_backup)
    with TemporaryDirectory() as folder:
        copy = Path(folder, target.name)
        losses = write(history, copy, to, lossy=lossy)
        write_stream(copy.read_bytes())
    return losses
