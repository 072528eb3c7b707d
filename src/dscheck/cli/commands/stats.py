"""The `stats` command: describe a history, without checking it."""

from pathlib import Path
from typing import Any, Final

import click

from dscheck.cli.memory import default_memory_limit
from dscheck.cli.options.histories import format_account, read_history, reading_options
from dscheck.cli.options.sections import SectionedCommand
from dscheck.cli.output.console import show
from dscheck.cli.output.formats import JSON, Output, Outputs
from dscheck.common import shared_options
from dscheck.common.report.text import render_lines
from dscheck.common.text import Line
from dscheck.histories.statistics.measuring import measure
from dscheck.histories.statistics.report import build_report

_outputs: Final = Outputs(
    Output(shared_options.HTML, "dscheck.histories.statistics.report:render_page"),
    Output(shared_options.JSON, JSON),
)


@click.command(cls=SectionedCommand, no_args_is_help=True, main_options=("--mapping", "--html"))
@click.argument(
    "source", nargs=-1, required=True, type=click.Path(exists=True, allow_dash=True, path_type=Path)
)
@reading_options
@_outputs
def stats(source: tuple[Path, ...], **options: Any) -> None:
    """Show statistics of a history: operations by outcome, latency, throughput, concurrency and keys.

    SOURCE is a file, several files or a folder.
    """
    output_files = _outputs.pop_files(options, inputs=source)
    with default_memory_limit():
        history = read_history(source, **options)
        statistics = measure(history)
    lines = list(render_lines(build_report(statistics)))
    if account := format_account(history):
        lines += [Line("plain", ""), *account]
    show(lines, err=_outputs.uses_stdout(output_files))
    _outputs.write(statistics, output_files)
