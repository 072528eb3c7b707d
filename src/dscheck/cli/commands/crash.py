"""The `crash` command: check a command's files after a kill, a power loss or a full disk at any point."""

import os
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final

import click

from dscheck.cli.options.checkpoints import offer_new_search, store_command
from dscheck.cli.options.common import derive_option, request_options
from dscheck.cli.options.programs import access_options
from dscheck.cli.options.sections import SectionedCommand
from dscheck.cli.output.console import show
from dscheck.cli.output.formats import HTML, JSON, Output, Outputs
from dscheck.cli.output.progress import progress_line, progress_option
from dscheck.common import shared_options
from dscheck.common.formatting import format_duration, plural
from dscheck.common.options import Option, OptionError
from dscheck.simulation.crash.crash import crash as test_crashes
from dscheck.simulation.crash.crash import require_outside
from dscheck.simulation.crash.request import CrashRequest

_outputs: Final = Outputs(
    Output(shared_options.JSON, JSON),
    Output(shared_options.HTML, HTML),
    Output(shared_options.JUNIT, "to_junit"),
)
_FOLDER: Final = Option("Checks", "folder", "The files before the command, which runs in a copy of DIR.")
_CHECK: Final = Option(
    "Checks",
    "text",
    "Shell command that runs in each damaged folder, and exits with 0 if that is intact.",
    metavar="COMMAND",
)
_INTO: Final = shared_options.INTO.adapt(
    "It must be new, and gets the damaged folder of each fault.", default_text="crash-N; none for a pass"
)


@click.command(cls=SectionedCommand, no_args_is_help=True, main_options=("--folder", "--check", "--fault"))
@click.argument("command", nargs=-1, metavar="-- COMMAND...")
@derive_option("folder", _FOLDER)
@derive_option("check", _CHECK)
@request_options(CrashRequest)
@derive_option("into", _INTO)
@_outputs
@progress_option
@access_options
@click.pass_context
def crash(
    ctx: click.Context,
    /,
    command: tuple[str, ...],
    folder: Path | None,
    check: str | None,
    progress: bool | None,
    **options: Any,
) -> None:
    """Check that COMMAND keeps its files intact if it is killed, the power fails or the disk is full.

    Each fault is tried at each of its file operations, on copies of the folder. The check gets the standard
    output so far in $DSCHECK_OUTPUT, and the exit status, if there is one, in $DSCHECK_STATUS.
    Standard input is empty. For a pipeline, write -- sh -c 'a | b > c'.

    \b
    For example:
      dscheck crash --folder data --check 'python3 check.py' -- black app.py
    """
    if not command or folder is None or check is None:
        raise click.UsageError(
            "name a folder, a check and a command, as in "
            "dscheck crash --folder data --check ./check.sh -- ./save"
        )
    files = _outputs.pop_files(options, inputs=map(Path, filter(os.path.isfile, command)))
    checkpoint = options["checkpoint"]
    require_outside(checkpoint, folder)
    try:
        with (
            offer_new_search(ctx, checkpoint),
            store_command(ctx, checkpoint),
            progress_line(progress, _format_progress) as on_progress,
        ):
            result = test_crashes(command, folder=folder, check=check, progress=on_progress, **options)
    except OptionError as error:
        raise click.UsageError(str(error)) from None
    if options["into"] is None:
        result = result.save()
    show(result.lines(), err=_outputs.uses_stdout(files))
    _outputs.write(result, files)
    ctx.exit(result.exit_code)


def _format_progress(counters: Mapping[str, float]) -> str:
    return f"{plural(int(counters['points']), 'point')}  {format_duration(counters['seconds'])}"
