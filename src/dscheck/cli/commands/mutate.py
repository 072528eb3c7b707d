"""The `mutate` command: mutation testing, which shows whether a model's properties would notice a bug."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

import click

from dscheck.checker.mutation.mutate import MutationRequest
from dscheck.checker.mutation.mutate import mutate as mutate_model
from dscheck.cli.commands.explore import usage_errors
from dscheck.cli.loading import resolve_properties
from dscheck.cli.model_errors import located_errors
from dscheck.cli.options.common import derive_option
from dscheck.cli.options.models import (
    ModelCommand,
    get_model,
    instantiate_model,
    model_arguments,
    model_request_options,
    pop_model_params,
)
from dscheck.cli.options.sections import option
from dscheck.cli.output.console import show
from dscheck.cli.output.formats import HTML, JSON, Output, Outputs
from dscheck.cli.output.progress import format_search_progress, progress_line, progress_option
from dscheck.cli.size_advice import warn_if_too_large
from dscheck.common import shared_options
from dscheck.common.formatting import format_duration
from dscheck.common.shared_options import VERBOSE

_outputs = Outputs(
    Output(shared_options.JSON, JSON),
    Output(shared_options.HTML.adapt("It has the source, with the survivors marked."), HTML),
)


@click.command(
    cls=ModelCommand, no_args_is_help=True, main_options=("--only", "--time", "--html", "--verbose")
)
@model_arguments("Checks", "The bugs are put into it. To select bugs, use --only.")
@model_request_options(MutationRequest)
@option(
    "Checks",
    "--only",
    metavar="TEXT",
    multiple=True,
    help="Check only the mutants whose class, method or description contains TEXT; repeatable.",
)
@_outputs
@derive_option(
    "verbose", VERBOSE.adapt("They include every mutant, and the changes in each step."), default=False
)
@progress_option
@click.pass_context
def mutate(
    ctx: click.Context, /, progress: bool | None, verbose: bool, only: tuple[str, ...], **options: Any
) -> None:
    """Put small bugs into MODEL, one at a time, and list those that no property catches.

    Each bug gives one mutant: a copy of MODEL that drops a guard, an assignment or a send, flips a
    comparison, shifts a bound by one, or makes a durable variable volatile. The limits apply to each search,
    and no file is changed. The exit code is 1 if a mutant survives, unless its line has a comment
    `# survives: REASON`.
    """
    model, params = get_model(ctx), pop_model_params(options)
    options["properties"] = resolve_properties(model, options["properties"])
    output_files = _outputs.pop_files(options)
    warn_if_too_large("mutate", model, params, options)
    select = (lambda mutation: any(text in mutation.key for text in only)) if only else None
    with usage_errors(), located_errors(model), progress_line(progress, _format_progress) as on_progress:
        instance, setup_seconds = instantiate_model(ctx, model, params, dict(options))
        report = mutate_model(instance, select=select, progress=on_progress, **options)
    report = replace(report, seconds=setup_seconds + report.seconds)
    show(report.lines(verbose=verbose), err=_outputs.uses_stdout(output_files))
    _outputs.write(report, output_files)
    ctx.exit(report.exit_code)


def _format_progress(counters: Mapping[str, float]) -> str:
    if "mutants" not in counters:  # the unchanged model is checked first
        return f"the original: {format_search_progress(counters)}"
    parts = [
        f"{counters['checked']:,.0f} of {counters['mutants']:,.0f} mutants",
        f"{counters['survived']:,.0f} survive",
    ]
    # After the last mutant, the search goes on to find the properties that caught none.
    if counters["checked"] == counters["mutants"]:
        parts.append("finding properties that catch nothing")
    return "  ".join([*parts, format_duration(counters["seconds"])])
