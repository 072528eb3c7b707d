"""The `verify` command: check a history against consistency levels.

It rejects misspelt names before the history is read, and adds advice after the report: to draft a mapping if
a table may have been misread, and to use `--disk` if memory ran out.
"""

import json
from collections.abc import Callable, Sequence
from dataclasses import fields, replace
from itertools import chain
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import click
from click.shell_completion import CompletionItem

from dscheck.cli.model_errors import located_errors
from dscheck.cli.options.common import derive_option, request_options
from dscheck.cli.options.histories import options_as_flags, reading_options
from dscheck.cli.options.sections import SectionedCommand, option
from dscheck.cli.output.console import show
from dscheck.cli.output.formats import HTML, JSON, VERIFICATION_JUNIT, Output, Outputs
from dscheck.common import shared_options
from dscheck.common.errors import DscheckError
from dscheck.common.lazy import LazyModule
from dscheck.common.limits import Budget, LimitReached, Limits, enforce_limits
from dscheck.common.options import from_arguments
from dscheck.common.packages import expand_dotted_name
from dscheck.common.report.text import format_facts, format_table
from dscheck.common.report.tree import Fact, Row, Table
from dscheck.common.resources import default_memory_to_check
from dscheck.common.shared_options import VERBOSE
from dscheck.common.text import Line
from dscheck.common.verdict import Verdict
from dscheck.consistency.definitions.databases import DATABASES, list_names
from dscheck.consistency.interpretation.datatypes import TRANSACTIONS
from dscheck.consistency.interpretation.initial_values import UNKNOWN_INITIAL
from dscheck.consistency.level_result import MEMORY_LIMIT_REASON
from dscheck.consistency.levels import NAMES, split_levels
from dscheck.consistency.request import Request
from dscheck.consistency.verification import Verification
from dscheck.consistency.verify import run
from dscheck.histories.encoding import from_json, parse_fraction
from dscheck.histories.errors import advise_draft
from dscheck.histories.history import History
from dscheck.histories.remedies import StatusRemedy
from dscheck.specifications.catalogue import ALIASES, SPECIFICATIONS, by_name

if TYPE_CHECKING:
    from dscheck.consistency.out_of_core import plan as out_of_core
    from dscheck.consistency.workloads import recognition
else:
    recognition = LazyModule("dscheck.consistency.workloads.recognition")
    out_of_core = LazyModule("dscheck.consistency.out_of_core.plan")

_outputs: Final = Outputs(
    Output(shared_options.HTML, HTML),
    Output(shared_options.JSON, JSON),
    Output(shared_options.JUNIT, VERIFICATION_JUNIT),
)


def _list_levels(ctx: click.Context, _: click.Parameter, is_requested: bool) -> None:
    if not is_requested:
        return
    for family, names in NAMES.items():
        show([Line("heading", family.value), *(Line("plain", f"  {name}") for name in names)])
    for prefix, database in DATABASES.items():
        show([Line("heading", f"{database.name} (its manual: {database.page})")])
        rows = [
            Row([f"{prefix}:{name}", level, database.remarks.get(name, "")])
            for name, level in database.levels.items()
        ]
        show(format_table(Table((), rows)))
    ctx.exit()


def _complete_levels(_: click.Context, __: click.Parameter, prefix: str) -> list[CompletionItem[str]]:
    names = (*chain.from_iterable(NAMES.values()), *list_names())
    return [CompletionItem(name) for name in names if name.startswith(prefix)]


def _parse_initial(_: click.Context, __: click.Parameter, text: str | None) -> Any:
    """Parse `--initial`: the word `unknown`, or the initial value as JSON."""
    if text in (None, UNKNOWN_INITIAL):
        return text
    try:
        value = from_json(json.loads(str(text), parse_float=parse_fraction))
    except (ValueError, RecursionError) as error:
        examples = """0, '"gold"' or '[1, 2]'"""
        raise click.BadParameter(f"{text!r} is neither unknown nor JSON, such as {examples}") from error
    # The JSON `null` would be taken for a missing option, and the JSON string "unknown" for the word.
    if value in (None, UNKNOWN_INITIAL):
        raise click.BadParameter(
            f"for the value {text}, use --model with it, as in register:initial={value!r}"
        )
    return value


@click.command(
    cls=SectionedCommand,
    no_args_is_help=True,
    main_options=("--consistency", "--model", "--initial", "--mapping", "--html", "--verbose"),
)
@click.argument("paths", metavar="FILE...", nargs=-1, required=True, type=click.Path(path_type=Path))
@request_options(
    Request, consistency={"shell_complete": _complete_levels}, initial={"callback": _parse_initial}
)
@option(
    "Checks",
    "--levels",
    is_flag=True,
    is_eager=True,
    expose_value=False,
    callback=_list_levels,
    help="List the consistency levels, and what each database calls them.",
)
@reading_options
@derive_option("verbose", VERBOSE.adapt("They include all levels, with their witnesses."), default=False)
@_outputs
@click.pass_context
def verify(ctx: click.Context, /, paths: tuple[Path, ...], verbose: bool, **options: Any) -> None:
    """Check the history in FILE (or in several files of one run) against consistency levels.

    The format and the data type are detected. For a violation, the report shows the operations that prove it.
    """
    # The data type: a name, or the user's file with a specification.
    model = options["model"] = options["model"] and expand_dotted_name(options["model"])
    specification_files = [Path(f"{model.partition('.py')[0]}.py")] if model and ".py" in model else []
    output_files = _outputs.pop_files(options, inputs=[*paths, *specification_files])
    request = _build_request(options)
    budget = Budget(Limits(seconds=request.time))
    draft_advice = ""

    def on_read(history: History) -> None:
        nonlocal draft_advice
        if history.is_foreign and "mapping" not in request.reader_options:
            draft_advice = draft_advice or f"If the log was misread, {advise_draft()}."

    with located_errors(), options_as_flags("--format"):
        try:
            result = _check(paths, request, on_read)
        except DscheckError as error:
            if draft_advice and not specification_files:
                raise DscheckError(f"{str(error).removesuffix('.')}. {draft_advice}") from error
            raise
    try:
        with enforce_limits(budget.seconds_left):  # no memory limit: reporting the verdict needs little
            show(result.lines(verbose=verbose), err=_outputs.uses_stdout(output_files))
            if result.verdict is Verdict.VIOLATED and not (verbose or output_files):
                do_others_hold = set(result.strongest_satisfied) - set(result.requested_levels)
                others = ", or --verbose to see which levels hold" if do_others_hold else ""
                show(format_facts([Fact("next", f"add --html FILE to draw the violation{others}", "note")]))
            _outputs.write(result, output_files)
    except LimitReached as reached:
        click.echo(f"{reached} before the report was complete", err=True)
    if not request.is_partitioned and _may_succeed_out_of_core(result):
        click.echo("use --disk DIR to check linearizability in partitions that fit in memory", err=True)
    if draft_advice and _may_be_misread(result):
        show([Line("plain", draft_advice)], err=True)
    ctx.exit(result.exit_code)


def _may_be_misread(result: Verification) -> bool:
    """Return whether the input is ambiguous, and the verdict is not "holds".

    A doubt does not count if its remedy is a complete `--outcomes` option, which is simpler than a mapping.
    """
    doubts = [doubt for doubt in result.account.open_doubts if not isinstance(doubt.remedy, StatusRemedy)]
    is_ambiguous = bool(doubts) or any(level.question for level in result.level_results)
    return is_ambiguous and result.verdict is not Verdict.HOLDS


def _may_succeed_out_of_core(result: Verification) -> bool:
    """Return whether the check ran out of memory and could be done with `--disk` instead."""
    is_out_of_memory = result.abort_cause == MEMORY_LIMIT_REASON or any(
        level.out_of_memory for level in result.filter_by_verdict(Verdict.UNDECIDED)
    )
    if result.verdict is not Verdict.UNDECIDED or not is_out_of_memory:
        return False
    # Only linearizability can be checked in partitions, and only without transactions.
    return set(result.requested_levels) <= {out_of_core.LEVEL} and result.history.micro is None


def _check(paths: Sequence[Path], request: Request, on_read: Callable[[History], None]) -> Verification:
    """Unless the request names its own, the folder of a run is checked at the level of that run."""
    is_run = len(paths) == 1 and any((paths[0] / name).is_file() for name in ("run.json", "plan.json"))
    if not is_run or request.consistency or request.workload or request.is_partitioned:
        return run(paths, request, on_read=on_read)
    from dscheck.cli.run_level import check_folder  # lazily: it loads the systems

    return check_folder(paths[0], request, on_read)


def _build_request(options: dict[str, Any]) -> Request:
    """Return the validated request. The options that are not among its fields are for the reader."""
    field_names = {field.name for field in fields(Request)}
    reader_options = {
        name: value for name, value in options.items() if name not in field_names and value is not None
    }
    levels = _split_levels(options["consistency"])
    request = from_arguments(Request, options, consistency=levels, reader_options=reader_options)
    if isinstance(request.model, str):
        _check_model(request.model)
    if request.workload is not None:
        try:
            recognition.resolve_workload(request.workload)
        except DscheckError as error:
            raise click.BadParameter(str(error), param_hint="--workload") from error
    if request.memory is None and not request.is_partitioned:
        # The command enforces the default memory limit even for a small file, unlike the function `verify`.
        return replace(request, memory=default_memory_to_check())
    return request


def _split_levels(texts: Sequence[str]) -> tuple[str, ...]:
    try:
        return split_levels(texts)
    except DscheckError as error:
        message = f"{error} (a data type needs --model)"
        raise click.BadParameter(message, param_hint="--consistency") from error


def _check_model(name: str) -> None:
    """A user's `.py` file is not checked here."""
    normalised = name.partition(":")[0].strip().lower().replace("_", "-")
    if ".py" in name or normalised in {*SPECIFICATIONS, *ALIASES, *TRANSACTIONS}:
        return
    try:
        by_name(name)
    except DscheckError as error:
        raise click.BadParameter(f"{error} (a level needs --consistency)", param_hint="--model") from error
