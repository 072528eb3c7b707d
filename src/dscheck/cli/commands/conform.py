"""The `conform` command."""

from __future__ import annotations

from contextlib import closing
from functools import partial
from os.path import isfile
from pathlib import Path
from random import Random
from typing import Any, Final

import click

from dscheck.cli.model_errors import located_errors
from dscheck.cli.options.common import (
    integer_parser,
    parse_seconds,
    strictness_options,
)
from dscheck.cli.options.models import (
    ModelCommand,
    get_model,
    model_arguments,
    pop_model_params,
)
from dscheck.cli.options.sections import option, stack
from dscheck.cli.output.console import show
from dscheck.cli.output.files import FORCE
from dscheck.cli.output.formats import HTML, JSON, Output, Outputs
from dscheck.cli.output.signatures import may_be_own_output
from dscheck.common.account import Account
from dscheck.testing.model_based.accounting import list_possible_faults
from dscheck.testing.model_based.check import Compare, check_conformance
from dscheck.testing.model_based.cover import COVER_KINDS, CoverOptions
from dscheck.testing.model_based.driver import Mismatch
from dscheck.testing.model_based.export import RUN_FILE, export_runs
from dscheck.testing.model_based.program_driver import ProgramDriver
from dscheck.testing.model_based.walker import FAULTS, Guard, ModelWalker

_PROGRAM: Final = "dscheck.program"
"""The key in `Context.meta` of the words after `--`."""
_run_option = partial(option, "Runs")
_adapter_option = partial(option, "Adapter")
_outputs = Outputs(
    Output("json", "Write the full result as JSON.", JSON),
    Output("html", "Write an HTML page, with a sequence diagram of a failure.", HTML),
)
_RUN_OPTIONS = (
    _run_option(
        "--cover",
        type=click.Choice(COVER_KINDS),
        default="transitions",
        show_default=True,
        help="Take every action, every path through each method, or every transition.",
    ),
    _run_option(
        "--budget",
        type=integer_parser(minimum=1),
        metavar="N",
        default=20_000,
        show_default=True,
        help="Steps of all covering runs together. Beyond it, the covered share is reported.",
    ),
    _run_option("--depth", type=integer_parser(minimum=1), metavar="N", help="Maximum length of a run."),
    _run_option(
        "--walks",
        type=integer_parser(minimum=0),
        metavar="N",
        default=100,
        show_default=True,
        help="Random runs of PROGRAM after the cover.",
    ),
    _run_option("--seed", type=integer_parser(), metavar="N", default=0, help="Seed of the random runs."),
    _run_option(
        "--fault",
        "faults",
        type=click.Choice(FAULTS),
        metavar="NAME",
        multiple=True,
        help=f"Take this fault of the model as a step; repeatable. One of {', '.join(FAULTS)}.",
    ),
)


class ConformCommand(ModelCommand):
    """A model command whose words after `--` belong to another program."""

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        end = args.index("--") if "--" in args else len(args)
        ctx.meta[_PROGRAM] = args[end + 1 :]
        return super().parse_args(ctx, args[:end])

    def collect_usage_pieces(self, ctx: click.Context) -> list[str]:
        return [*super().collect_usage_pieces(ctx), "[-- PROGRAM [ARG]...]"]


@click.command(cls=ConformCommand, no_args_is_help=True, context_settings={"allow_extra_args": True})
@model_arguments("Runs")
@stack(*_RUN_OPTIONS)
@strictness_options("Runs")
@_adapter_option(
    "--allows", is_flag=True, help="After each step, ask PROGRAM which actions and messages it would accept."
)
@_adapter_option(
    "--allows-choices", is_flag=True, help="Also ask it about the choices that the model refuses."
)
@_adapter_option(
    "--timeout",
    type=parse_seconds,
    metavar="T",
    default="30s",
    show_default=True,
    help="Time that PROGRAM has for each reply.",
)
@option(
    "Output",
    "--itf",
    type=click.Path(file_okay=False, path_type=Path),
    metavar="DIR",
    help="Instead of testing a program, write each run to this folder in the Informal Trace Format.",
)
@_outputs
@click.pass_context
def conform(ctx: click.Context, /, itf: Path | None, faults: tuple[str, ...], **options: Any) -> None:
    """Test a program with runs that cover MODEL (model-based testing).

    PROGRAM is an adapter in any language. It replies to each line of JSON on its standard input with one on
    its standard output:

    \b
      {"op": "reset", "state": {...}}                               {}
      {"op": "step", "name": "...", "args": {...}, "choices": []}   {} or {"error": "..."}
      {"op": "state"}                                               {"state": {...}}

    The exit code is 1 if it differs from the model or crashes; then a short run that shows it is printed.
    """
    program = ctx.meta[_PROGRAM]
    if ctx.args:
        raise click.UsageError(f"unexpected argument {ctx.args[0]!r}; write -- before the program")
    if not program and itf is None:
        raise click.UsageError("give either -- PROGRAM or --itf DIR")
    if program and itf is not None:
        raise click.UsageError("give either -- PROGRAM or --itf DIR, not both")
    if itf is not None and not options[FORCE]:
        _check_folder(itf)
    model, params = get_model(ctx), pop_model_params(options)
    output_files = _outputs.pop_files(options, inputs=[Path(word) for word in program if isfile(word)])
    cover = CoverOptions(kind=options["cover"], budget=options["budget"], depth=options["depth"])
    strictness = Account(allow_vacuous=options["allow_vacuous"], strict=options["strict"])
    with located_errors(model):
        walker = ModelWalker(model(**params), faults)
        _check_faults(walker)
        if itf is not None:
            result = export_runs(walker, cover, itf, strictness)
        else:
            search = partial(_search_mismatch, count=options["walks"], random=Random(options["seed"]))
            with closing(ProgramDriver(walker, program, options["timeout"], _list_guards(options))) as driver:
                result = check_conformance(walker, driver, cover, search, strictness)
    show(result.lines(), err=_outputs.uses_stdout(output_files))
    _outputs.write(result, output_files)
    ctx.exit(result.exit_code)


def _list_guards(options: dict[str, Any]) -> list[Guard]:
    if options["allows_choices"]:
        return ["action", "receive", "choice"]
    return ["action", "receive"] if options["allows"] else []


def _check_faults(walker: ModelWalker) -> None:
    possible = list_possible_faults(walker)
    if impossible := [fault for fault in walker.faults if fault not in possible]:
        problem = (
            f"{walker.model} has no budget for {impossible[0]}; it has {', '.join(possible) or 'no faults'}"
        )
        raise click.BadParameter(problem, param_hint="--fault")


def _check_folder(folder: Path) -> None:
    """Refuse a folder in which runs would replace files that dscheck did not write."""
    for file in sorted(folder.glob("run-*")):
        if RUN_FILE.fullmatch(file.name) and not may_be_own_output(file, "itf", "conform"):
            problem = (
                f"{file} is not ITF output of dscheck; name another folder, or use --force to replace it"
            )
            raise click.BadParameter(problem, param_hint="--itf")


def _search_mismatch(
    walker: ModelWalker, steps: int, compare: Compare, *, count: int, random: Random
) -> Mismatch | None:
    """Compare `count` random walks of at most `steps` steps, and return the first mismatch, or None."""
    for _ in range(count):
        numbers = [random.getrandbits(16) for _ in range(steps)]
        if mismatch := compare(walker.walk(random.randrange(len(walker.initial)), numbers)):
            return mismatch
    return None
