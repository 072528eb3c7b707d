"""The `explore` command: check a model's properties, and print the result with advice on what to try next."""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import replace
from itertools import pairwise
from typing import Any, Final

import click

from dscheck.checker.notation.model import Model
from dscheck.checker.rules import phases
from dscheck.checker.search.checkpoint import CheckpointError, require_resumable
from dscheck.checker.search.diagnostics.coverage import Goal, GoalRun
from dscheck.checker.search.diagnostics.profile import tabulate_phases
from dscheck.checker.search.explore import explore as search
from dscheck.checker.search.reduction.symmetry import NotSymmetric
from dscheck.checker.search.request import UNLIMITED_WALKS, DeferredModel, Request, RunOptions, build_request
from dscheck.checker.search.result import Result
from dscheck.cli.loading import is_reference, resolve_properties
from dscheck.cli.model_errors import located_errors
from dscheck.cli.options.checkpoints import is_resumed, offer_new_search, store_command
from dscheck.cli.options.common import request_options
from dscheck.cli.options.models import (
    ModelCommand,
    get_model,
    model_arguments,
    model_request_options,
    pop_model_params,
)
from dscheck.cli.output.console import show
from dscheck.cli.output.formats import DIAGRAMS, JSON, Output, Outputs
from dscheck.cli.output.progress import progress_line, progress_option
from dscheck.cli.size_advice import advise_larger_sizes, advise_walks, warn_if_too_large
from dscheck.common import shared_options
from dscheck.common.formatting import join_with_and
from dscheck.common.options import Option, OptionError
from dscheck.common.phases import Phase, read_cpu_seconds
from dscheck.common.report.text import format_table
from dscheck.common.text import Line

_outputs = Outputs(
    Output(shared_options.JSON, JSON),
    *DIAGRAMS,
    Output(
        Option("Output", "file", "Write a SARIF report.", flags=("--sarif",)),
        "dscheck.checker.search.sarif:render_sarif",
    ),
    Output(shared_options.JUNIT, "dscheck.checker.search.junit:render_junit"),
)
_SINGLE_TRACE_FORMATS: Final = ("svg", "mermaid", "itf", "dot")
_MAX_GOAL_STATES: Final = 5_000_000
"""The limit of the search for a run to a goal."""


class _ExploreCommand(ModelCommand):
    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        """Give a `--walks` without a number the value for an unlimited number of random walks.

        In `--walks raft`, click would otherwise take the model's name for the number. The added "--" covers a
        `--walks` at the end.
        """
        completed = list(args)
        for position, (arg, following) in enumerate(pairwise([*args, "--"])):
            if arg == "--walks" and (following.startswith("--") or is_reference(following)):
                completed[position] = f"--walks={UNLIMITED_WALKS}"
        return super().parse_args(ctx, completed)


@click.command(
    cls=_ExploreCommand,
    no_args_is_help=True,
    main_options=("--depth", "--time", "--property", "--walks", "--html", "--verbose"),
)
@model_arguments("Checks")
@model_request_options(Request)
@_outputs
@request_options(RunOptions)
@progress_option
@click.pass_context
def explore(ctx: click.Context, /, progress: bool | None, **options: Any) -> None:
    """Check the properties of MODEL in every reachable state.

    MODEL is a name from the catalogue, such as raft, or a file, such as ./mine.py or ./mine.py:Mine. If a
    property is violated, a counterexample is printed; for an invariant it is a shortest one. The search ends
    there, unless --keep-going is given. With --property GOAL, outputs such as --itf get a run to that goal.
    """
    start_up = read_cpu_seconds()
    model, params = get_model(ctx), pop_model_params(options)
    options["properties"] = resolve_properties(model, options["properties"])
    output_files = _outputs.pop_files(options)
    _check_options(model, options)
    warn_if_too_large("explore", model, params, options)
    with (
        usage_errors(),
        offer_new_search(ctx, options["checkpoint"]),
        store_command(ctx, options["checkpoint"]),
        located_errors(model),
        progress_line(progress) as on_progress,
    ):
        # The search creates the model itself, so that the limits cover its set-up. The public signature of
        # `search` omits this type, hence `Any`.
        deferred: Any = DeferredModel(model, params)
        result = search(deferred, progress=on_progress, **options)
    if is_resumed(ctx):
        result = _with_full_paths(result)
    use_stderr = _outputs.uses_stdout(output_files)
    with Phase(phases.REPORT) as printing:
        show(replace(result, phases={}).lines(), err=use_stderr)  # the table of phases must come last
        if result and result.stop == "exhausted":  # it holds in all reachable states
            show(advise_larger_sizes(model, params, ctx.params["model"]), err=use_stderr)
        show(advise_walks(result, model, ctx.params), err=use_stderr)
    result = _add_phases(result, {phases.START_UP: start_up, **printing.seconds})
    with Phase(phases.REPORT) as writing:
        if result.finding is None and any(name in output_files for name in ("json", *_SINGLE_TRACE_FORMATS)):
            with located_errors(model):
                result = replace(result, goal_run=_find_goal_run(result, deferred, options["workers"]))
        _outputs.write(result, output_files)
    if result.shows_profile:
        for table in tabulate_phases(_add_phases(result, writing.seconds).phases, result.parallel_phases):
            show([Line("plain", ""), *format_table(table)], err=use_stderr)
    diagrams = [str(output_files[name]) for name in _SINGLE_TRACE_FORMATS if name in output_files]
    if diagrams and len(result.violations) > 1 and result.trace is not None:
        fix = "for another, save the result with --json FILE, and use dscheck replay FILE --violation NAME"
        show([Line("note", f"only the first violation is in {join_with_and(diagrams)}; {fix}")], err=True)
    elif diagrams and result.goal_run is not None:
        show([Line("note", f"a run to {result.goal_run.name} is in {join_with_and(diagrams)}")], err=True)
    elif diagrams and result.finding is None and (goals := _list_traceable_goals(result)):
        show([Line("note", f"for a run to a goal, give --property {goals[0].name}")], err=True)
    if (
        "html" in output_files
        and options["properties"]
        and result.finding is None
        and _list_traceable_goals(result)
    ):
        show(
            [Line("note", f"{output_files['html']} has no run to a goal; for one, give --svg FILE")], err=True
        )
    ctx.exit(result.exit_code)


def _list_traceable_goals(result: Result) -> list[Goal]:
    return [goal for goal in result.goals if goal.reached and not (result.walks or goal.is_only_walked)]


def _find_goal_run(result: Result, model: Any, workers: int | None) -> GoalRun | None:
    """Return a run to the first goal that was reached, if the user has selected properties or coverage."""
    request, goals = result.request, _list_traceable_goals(result)
    if not goals or not (request.properties or request.coverage):
        return None
    goal, coverage = goals[0], result.coverage
    if coverage is None or goal.name not in coverage.goals:
        # A reduced search may have no path to the goal, so one without reductions goes to its depth.
        coverage = search(
            model,
            properties=[goal.name],
            depth=None if result.has_merged_steps else goal.depth,
            coverage=True,
            symmetry="off",
            deadlock=False,
            auto_walks=False,
            audit=request.audit,
            direct=request.direct,
            compile=request.compile,
            workers=workers,
            states=_MAX_GOAL_STATES,
            time=request.time,
            memory=request.memory,
        ).coverage
    trace = None if coverage is None else coverage.goals.get(goal.name)
    return None if trace is None else GoalRun(goal.name, trace)


def _add_phases(result: Result, added: Mapping[str, float]) -> Result:
    """Add phases of the command. What is left of the process's CPU time so far is in the phase "other"."""
    seconds = {name: spent for name, spent in result.phases.items() if name != phases.OTHER}
    for name, spent in added.items():
        seconds[name] = seconds.get(name, 0.0) + spent
    seconds[phases.OTHER] = max(read_cpu_seconds() - sum(seconds.values()), 0.0)
    return replace(result, phases=seconds)


def _with_full_paths(result: Result) -> Result:
    """`resume` has changed the working directory, so the command that repeats a search needs full paths."""
    if result.remainder is not None:
        result = replace(result, remainder=_with_full_paths(result.remainder))
    if result.invocation is None:
        return result
    found = tuple(map(_with_full_paths, result.found))
    return replace(result, invocation=replace(result.invocation, folder=None), found=found)


def _check_options(model: type[Model], options: dict[str, Any]) -> None:
    """Refuse conflicting options before the model is set up, and before a checkpoint folder is created."""
    with usage_errors(), located_errors(model):
        request = build_request(model, options)
    if options["checkpoint"] is not None:
        try:
            require_resumable(request)
        except CheckpointError as error:
            raise click.UsageError(str(error)) from None


@contextmanager
def usage_errors() -> Iterator[None]:
    try:
        yield
    except OptionError as error:
        raise click.UsageError(str(error)) from None
    except NotSymmetric as error:
        raise click.UsageError(f"--symmetry on: {error}") from None
