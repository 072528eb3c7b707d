"""The `follow` command: check that a log is a run of a model (trace validation)."""

from collections.abc import Callable, Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any

import click

from dscheck.cli.loading import resolve_properties
from dscheck.cli.model_errors import located_errors
from dscheck.cli.options.common import text_options
from dscheck.cli.options.models import (
    ModelCommand,
    get_model,
    instantiate_model,
    model_arguments,
    model_request_options,
    pop_model_params,
)
from dscheck.cli.output.console import show
from dscheck.cli.output.formats import HTML, JSON, Output, Outputs
from dscheck.cli.output.progress import format_search_progress, progress_line, progress_option
from dscheck.common import shared_options
from dscheck.common.formatting import format_duration
from dscheck.common.mappings import load_mapping, split_reference
from dscheck.common.report.text import format_facts
from dscheck.common.report.tree import Fact
from dscheck.common.text import Line
from dscheck.common.verdict import Verdict
from dscheck.trace_validation.follow import follow as follow_model
from dscheck.trace_validation.inputs.events import find_mapping
from dscheck.trace_validation.request import FollowOptions

_outputs = Outputs(
    Output(shared_options.JSON, JSON),
    Output(shared_options.HTML, HTML),
    Output(shared_options.JUNIT, "to_junit"),
    Output(shared_options.ITF, "to_itf"),
)


class _FollowCommand(ModelCommand):
    def resolve_options(self, ctx: click.Context) -> Mapping[str, Any]:
        """Count a mapping in the model's own file as a given `--mapping`, when unused options are listed.

        A mapping may declare hidden steps, so with one, the options on hidden steps may have an effect.
        """
        has_neither = ctx.params["mapping"] is None and ctx.params["story"] is None
        return {**ctx.params, "mapping": find_mapping(get_model(ctx))} if has_neither else ctx.params


@click.command(
    cls=_FollowCommand,
    no_args_is_help=True,
    main_options=("--mapping", "--hidden", "--order-by", "--story", "--html"),
)
@model_arguments("Checks")
@click.argument("logs", metavar="[LOG]...", nargs=-1, type=click.Path(path_type=Path))
@model_request_options(FollowOptions)
@text_options("Logs")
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
    # `--hidden` may be repeated, and each value may list several steps. None means that it was not given.
    options["hidden"] = [name.strip() for text in options["hidden"] for name in text.split(",")] or None
    options["truncated"] = bool(options["truncated"])
    # With None, a mapping in the model's own file is used, if there is one. With "none", no mapping is used.
    if options["mapping"] not in (None, "none"):
        options["mapping"] = _load_mapping(options["mapping"])
    output_files = _outputs.pop_files(options, inputs=logs)
    with located_errors(model):
        instance, setup_seconds = instantiate_model(ctx, model, params, options)
    with progress_line(progress, _format_progress) as on_progress:
        result = follow_model(
            instance, *logs, keep_run="itf" in output_files, progress=on_progress, **options
        )
    result = replace(result, seconds=setup_seconds + result.seconds)
    show(result.lines(), err=_outputs.uses_stdout(output_files))
    if logs and result.verdict is Verdict.VIOLATED and not output_files:
        states = "" if result.runs else ", or --until LINE to see the model's state at an earlier line"
        step = Fact("next", f"add --html FILE to draw the run{states}", "note")
        show([Line("plain", ""), *format_facts([step])])
    _outputs.write(result, output_files)
    ctx.exit(result.exit_code)


def _load_mapping(reference: str) -> Callable[..., Any]:
    if split_reference(reference)[0].suffix != ".py":
        raise click.BadParameter(
            f"{reference} is not a Python file, such as ./mapping.py", param_hint="--mapping"
        )
    return load_mapping(reference)


def _format_progress(counters: Mapping[str, float]) -> str:
    if "events" not in counters:  # a story is found by an ordinary search
        return format_search_progress(counters)
    parts = [f"{counters['events']:,.0f} events", f"{counters['steps']:,.0f} steps tried"]
    parts.append(format_duration(counters["seconds"]))
    if slowest := getattr(counters, "slowest", ""):
        parts.insert(1, f"slow: {slowest}")  # early, since a terminal cuts off the line's end
    return "  ".join(parts)
