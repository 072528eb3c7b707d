"""The `explore` command."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any

import click

from dscheck.checker.notation.marks import declared_in
from dscheck.checker.notation.model import Model
from dscheck.checker.search.explore import explore as search
from dscheck.checker.search.reduction.symmetry import NotSymmetric
from dscheck.cli.loading import resolve_properties
from dscheck.cli.model_errors import located_errors
from dscheck.cli.options.checkpoints import long_search_options, offer_new_search, store_command
from dscheck.cli.options.common import allow_vacuous, integer_parser, strict_option
from dscheck.cli.options.models import (
    ARGUMENTS,
    ModelCommand,
    get_model,
    instantiate_model,
    limit_options,
    model_arguments,
    pop_model_params,
    property_option,
)
from dscheck.cli.options.sections import option, stack
from dscheck.cli.output.console import show
from dscheck.cli.output.formats import DIAGRAMS, JSON, Output, Outputs
from dscheck.cli.output.progress import progress_line, progress_option
from dscheck.cli.size_advice import advise_larger_sizes, warn_if_too_large

_limit = partial(option, "Limits")
_walk = partial(option, "Random walks")
_engine = partial(option, "Engines")
_check = partial(option, "Checks")
_outputs = Outputs(
    Output("json", "Write the full result as JSON.", JSON),
    *DIAGRAMS,
    Output("sarif", "Write a SARIF report.", "dscheck.checker.search.reports.sarif:render_sarif"),
    Output("junit", "Write a JUnit XML report.", "dscheck.checker.search.reports.junit:render_junit"),
)


def engine_options(*, symmetry: str) -> Callable[[Any], Any]:
    """Return a decorator that adds the options that select an engine; `symmetry` is the default."""
    return stack(
        _engine(
            "--engine",
            type=click.Choice(["explicit", "symbolic", "auto"]),
            default="explicit",
            show_default=True,
            help="Explicit-state search, symbolic search (decision diagrams), or both in parallel (auto).",
        ),
        _engine(
            "--layers/--no-layers",
            default=None,
            help="With the symbolic engine, search breadth-first instead of using the saturation "
            "algorithm.  [default: on with --depth]",
        ),
        _engine(
            "--symmetry",
            type=click.Choice(["on", "off", "auto"]),
            default=symmetry,
            show_default=True,
            help="Symmetry reduction over interchangeable nodes.",
        ),
    )


check_options = stack(
    property_option("Checks", "Check only this property; repeatable."),
    _check(
        "--deadlock/--no-deadlock",
        default=None,
        help="Report a state with no enabled action as a deadlock, unless an @ends method marks it as "
        "terminal.  [default: on if the model has an @ends method]",
    ),
    _check(
        "--audit",
        type=click.Choice(["sample", "all", "none"]),
        default="sample",
        show_default=True,
        help="How many of the model's method calls to repeat, to detect undeclared state and nondeterminism.",
    ),
    allow_vacuous("Checks"),
    strict_option("Checks"),
)


@click.command(cls=ModelCommand, no_args_is_help=True)
@model_arguments("Checks")
@check_options
@_check(
    "--coverage",
    is_flag=True,
    help="Report how often each action was taken, and which values each variable had.",
)
@engine_options(symmetry="auto")
@_engine(
    "--direct",
    type=click.Choice(["on", "off", "auto"]),
    default="auto",
    show_default=True,
    help="Run the model's methods in every state instead of caching their results by the values that they "
    "read (footprints); auto does so where the cache rarely hits.",
)
@_limit("--depth", type=integer_parser(minimum=0), metavar="N", help="Maximum search depth, in steps.")
@_limit("--states", type=integer_parser(minimum=1), metavar="N", help="Stop as undecided after N states.")
@limit_options
@_limit(
    "--workers",
    type=integer_parser(minimum=1, maximum=1024),
    metavar="N",
    help="Worker threads.  [default: all cores]",
)
@long_search_options
@_walk(
    "--walks",
    type=integer_parser(minimum=1),
    metavar="N",
    help="Simulate N random walks instead of searching exhaustively.",
)
@_walk(
    "--length",
    type=integer_parser(minimum=1),
    metavar="N",
    default=100,
    show_default=True,
    help="Steps per walk.",
)
@_walk(
    "--seed", type=integer_parser(minimum=0), metavar="N", default=0, show_default=True, help="Random seed."
)
@_outputs
@option("Output", "--profile", is_flag=True, help="Print the time that each method of the model took.")
@progress_option
@click.pass_context
def explore(ctx: click.Context, /, progress: bool | None, **options: Any) -> None:
    """Check the properties of MODEL in every reachable state.

    MODEL is a name from the catalogue, such as raft, or a file, such as ./mine.py or ./mine.py:Mine. If a
    property is violated, a counterexample is printed; for an invariant it is a shortest one.
    """
    model, params = get_model(ctx), pop_model_params(options)
    options["properties"] = resolve_properties(model, options["properties"])
    output_files = _outputs.pop_files(options)
    check_engine(model, options)
    warn_if_too_large("explore", model, params, options)
    stored_command = store_command(options["checkpoint"], ctx.meta[ARGUMENTS])
    offer = offer_new_search(ctx, options["checkpoint"])
    try:
        with offer, stored_command, located_errors(model), progress_line(progress) as on_progress:
            result = search(instantiate_model(ctx, model, params, options), progress=on_progress, **options)
    except NotSymmetric as error:
        raise click.UsageError(f"--symmetry on: {error}") from None
    show(result.lines(), err=_outputs.uses_stdout(output_files))
    if result and result.stop == "exhausted":
        show(advise_larger_sizes(model, params, ctx.params["model"]), err=_outputs.uses_stdout(output_files))
    _outputs.write(result, output_files)
    ctx.exit(result.exit_code)


def check_engine(model: type[Model], options: dict[str, Any]) -> None:
    """Raise UsageError for options that cannot be combined."""
    engine, layers = options["engine"], options["layers"]
    if options["walks"] and (options["depth"] is not None or options["states"]):
        raise click.UsageError("--walks cannot be used with --depth or --states; use --length or --time")
    if options["walks"] and engine != "explicit":
        raise click.UsageError(f"--walks needs the explicit engine; omit --engine {engine}")
    if (options["checkpoint"] or options["disk"]) and (options["walks"] or engine != "explicit"):
        raise click.UsageError("--checkpoint and --disk need an explicit search; omit --engine and --walks")
    if options["cluster"] is not None and (options["states"] or engine != "explicit"):
        raise click.UsageError("--cluster cannot be used with --states or --engine; use --depth or --time")
    if layers is not None and engine == "explicit":
        raise click.UsageError("--layers and --no-layers need --engine symbolic or auto")
    if layers is False and options["depth"] is not None:
        raise click.UsageError("--depth needs a breadth-first search; omit --no-layers")
    if layers is False and options["states"] is not None:
        raise click.UsageError("--states needs a breadth-first search; omit --no-layers")
    if layers is False and any(method.kind == "bound" for method in declared_in(model)):
        raise click.UsageError(
            f"{model.__name__} has a @bound, which needs a breadth-first search; omit --no-layers"
        )
