"""The `mutate` command."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Any

import click

from dscheck.checker.mutation.mutate import mutate as mutate_model
from dscheck.checker.search.reduction.symmetry import NotSymmetric
from dscheck.cli.commands.explore import check_engine, check_options, engine_options
from dscheck.cli.loading import resolve_properties
from dscheck.cli.model_errors import located_errors
from dscheck.cli.options.common import cluster_option, integer_parser
from dscheck.cli.options.models import (
    ModelCommand,
    get_model,
    instantiate_model,
    limit_options,
    model_arguments,
    pop_model_params,
)
from dscheck.cli.options.sections import option
from dscheck.cli.output.console import show
from dscheck.cli.output.formats import HTML, JSON, Output, Outputs
from dscheck.cli.output.progress import format_search_progress, progress_line, progress_option
from dscheck.cli.size_advice import warn_if_too_large
from dscheck.common.formatting import format_duration

_outputs = Outputs(
    Output("json", "Write all mutants and their results as JSON.", JSON),
    Output("html", "Write an HTML page of the source, with the survivors marked.", HTML),
)


@click.command(cls=ModelCommand, no_args_is_help=True)
@model_arguments("Checks")
@check_options
@option(
    "Checks",
    "--only",
    metavar="TEXT",
    multiple=True,
    help="Check only the mutants whose class, method or description contains TEXT; repeatable.",
)
@engine_options(symmetry="off")
@option(
    "Limits", "--depth", type=integer_parser(minimum=0), metavar="N", help="Maximum search depth, in steps."
)
@option(
    "Limits",
    "--states",
    type=integer_parser(minimum=1),
    metavar="N",
    help="Stop each search as undecided after N states.  "
    "[default: 10 times the states of the unchanged model, plus 1,000]",
)
@limit_options
@option(
    "Limits",
    "--workers",
    aliases=["--jobs"],
    type=integer_parser(minimum=1, maximum=1024),
    metavar="N",
    help="Number of parallel searches.  [default: one per core]",
)
@option(
    "Limits",
    "--disk",
    type=click.Path(file_okay=False, path_type=Path),
    metavar="DIR",
    help="Keep the states that do not fit in memory in temporary files in DIR.",
)
@cluster_option("Limits")
@_outputs
@option("Output", "--verbose", is_flag=True, help="List every mutant, and the changes in each step of a run.")
@progress_option
@click.pass_context
def mutate(
    ctx: click.Context, /, progress: bool | None, verbose: bool, only: tuple[str, ...], **options: Any
) -> None:
    """Put small bugs into MODEL, one at a time, and list those that no property catches.

    A mutant drops a guard, an assignment or a send, flips a comparison, shifts a bound by one, or makes a
    durable variable volatile. The limits apply to each search, and no file is changed. The exit status is 1
    if a mutant survives, unless its line has a comment `# survives: REASON`.
    """
    model, params = get_model(ctx), pop_model_params(options)
    options["properties"] = resolve_properties(model, options["properties"])
    output_files = _outputs.pop_files(options)
    check_engine(model, {**options, "walks": None, "checkpoint": None, "cluster": None})
    warn_if_too_large("mutate", model, params, options)
    select = (lambda mutation: any(text in mutation.key for text in only)) if only else None
    try:
        with located_errors(model), progress_line(progress, _format_progress) as on_progress:
            instance = instantiate_model(ctx, model, params, dict(options))
            report = mutate_model(instance, select=select, progress=on_progress, **options)
    except NotSymmetric as error:
        raise click.UsageError(f"--symmetry on: {error}") from None
    show(report.lines(verbose=verbose), err=_outputs.uses_stdout(output_files))
    _outputs.write(report, output_files)
    ctx.exit(report.exit_code)


def _format_progress(counters: Mapping[str, float]) -> str:
    if "mutants" not in counters:
        return f"the original: {format_search_progress(counters)}"
    parts = [
        f"{counters['checked']:,.0f} of {counters['mutants']:,.0f} mutants",
        f"{counters['survived']:,.0f} survive",
    ]
    if counters["checked"] == counters["mutants"]:
        parts.append("finding properties that catch nothing")
    return "  ".join([*parts, format_duration(counters["seconds"])])
