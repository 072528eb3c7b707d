"""The `follow` command."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import partial
from pathlib import Path
from typing import Any

import click

from dscheck.checker.search.request import PROPERTIES
from dscheck.cli.loading import resolve_properties
from dscheck.cli.model_errors import located_errors
from dscheck.cli.options.common import (
    derive_option,
    integer_parser,
    strictness_options,
    text_options,
)
from dscheck.cli.options.completion import complete_properties
from dscheck.cli.options.models import (
    ModelCommand,
    get_model,
    instantiate_model,
    model_arguments,
    pop_model_params,
)
from dscheck.cli.options.sections import option, stack
from dscheck.cli.output.console import show
from dscheck.cli.output.formats import HTML, JSON, Output, Outputs
from dscheck.cli.output.progress import format_search_progress, progress_line, progress_option
from dscheck.common.formatting import format_duration
from dscheck.common.mappings import load_mapping, split_reference
from dscheck.common.options import DEPTH, MEMORY, TIME
from dscheck.trace_validation.follow import follow as follow_model
from dscheck.trace_validation.inputs.logs import FORMATS
from dscheck.trace_validation.request import DEFAULT_MAX_HIDDEN, DEFAULT_MAX_STEPS
from dscheck.trace_validation.result import Validation

_log_option = partial(option, "Logs")
_outputs = Outputs(
    Output("json", "Write the full result as JSON.", JSON),
    Output("html", "Write an HTML page with a sequence diagram of the last steps.", HTML),
    Output("junit", "Write a JUnit XML report.", "dscheck.cli.commands.follow:render_junit"),
    Output(
        "itf", "Write the whole run in the Informal Trace Format.", "dscheck.cli.commands.follow:render_itf"
    ),
)
_LOG_OPTIONS = (
    _log_option(
        "--mapping",
        metavar="FILE",
        help="Python file with a @mapping function, which translates log records to model steps.",
    ),
    _log_option(
        "--hidden",
        metavar="STEP",
        multiple=True,
        help="A step that the log does not show; repeatable. 'receive' means all handlers.",
    ),
    _log_option(
        "--max-hidden",
        type=integer_parser(minimum=0),
        metavar="N",
        default=DEFAULT_MAX_HIDDEN,
        show_default=True,
        help="Maximum number of hidden steps between two events.",
    ),
    _log_option(
        "--complete-sends", is_flag=True, default=None, help="The log shows every message that is sent."
    ),
    _log_option(
        "--order-by",
        metavar="FIELD",
        help="Sort the events of all logs by this time stamp. With 'none', the logs are one run in an "
        "unknown order.",
    ),
    _log_option(
        "--each", metavar="FIELD", help="Check the records with each value of this field as a separate run."
    ),
    _log_option(
        "--separate", is_flag=True, help="Check each LOG, or each entry of one folder, as a separate run."
    ),
    _log_option(
        "--until",
        type=integer_parser(minimum=0),
        metavar="LINE",
        help="Stop after this line of the log, and show the states that the model may be in.",
    ),
    _log_option(
        "--format", "--from", type=click.Choice(FORMATS), help="Format of the logs.  [default: detected]"
    ),
    text_options("Logs"),
)


@click.command(cls=ModelCommand, no_args_is_help=True)
@model_arguments("Checks")
@click.argument("logs", metavar="[LOG]...", nargs=-1, type=click.Path(path_type=Path))
@option(
    "Checks",
    "--story",
    metavar="STEPS",
    help="Search for a run with these steps instead of checking a log. Separate the steps with ';', or "
    "with '...' to allow any steps in between.",
)
@derive_option(
    "properties",
    PROPERTIES._replace(help="Check only this invariant along the log; repeatable."),
    shell_complete=complete_properties,
)
@strictness_options("Checks")
@stack(*_LOG_OPTIONS)
@option(
    "Limits",
    "--max-steps",
    type=integer_parser(minimum=1),
    metavar="N",
    default=DEFAULT_MAX_STEPS,
    show_default=True,
    help="Stop as undecided after trying N steps without getting further in the log.",
)
@derive_option("depth", DEPTH._replace(help="Maximum length of a story's run."))
@derive_option("time", TIME)
@derive_option("memory", MEMORY)
@_outputs
@progress_option
@click.pass_context
def follow(ctx: click.Context, /, logs: tuple[Path, ...], progress: bool | None, **options: Any) -> None:
    """Check that the log of an implementation is a run of MODEL (trace validation).

    LOG is a file, a folder, or one file for each node. The exit code is 0 if it fits, and 1 if it does not;
    then the first line that does not fit is printed, with the reason.

    With --story, search for a shortest run that has the given steps.
    """
    if not logs and options["story"] is None:
        raise click.UsageError("give either a LOG or --story")
    if logs and options["story"] is not None:
        raise click.UsageError("give either a LOG or --story, not both")
    model, params = get_model(ctx), pop_model_params(options)
    options["properties"] = resolve_properties(model, options["properties"])
    options["hidden"] = [name.strip() for text in options["hidden"] for name in text.split(",")] or None
    options["truncated"] = bool(options["truncated"])
    if options["mapping"] not in (None, "none"):
        options["mapping"] = _load_mapping(options["mapping"])
    output_files = _outputs.pop_files(options, inputs=logs)
    with located_errors(model):
        instance = instantiate_model(ctx, model, params, options)
    with progress_line(progress, _format_progress) as on_progress:
        result = follow_model(
            instance, *logs, keep_run="itf" in output_files, progress=on_progress, **options
        )
    show(result.lines(), err=_outputs.uses_stdout(output_files))
    _outputs.write(result, output_files)
    ctx.exit(result.exit_code)


def _load_mapping(reference: str) -> Callable[..., Any]:
    """Return the function that `FILE:NAME` names, or else the file's marked or only public function."""
    if split_reference(reference)[0].suffix != ".py":
        raise click.BadParameter(
            f"{reference} is not a Python file, such as ./mapping.py", param_hint="--mapping"
        )
    return load_mapping(reference)


def _format_progress(counters: Mapping[str, float]) -> str:
    if "events" not in counters:
        return format_search_progress(counters)
    parts = [f"{counters['events']:,.0f} events", f"{counters['steps']:,.0f} steps tried"]
    return "  ".join([*parts, format_duration(counters["seconds"])])


def render_junit(result: Validation) -> str:
    return result.to_junit()


def render_itf(result: Validation) -> str | None:
    return result.to_itf()
