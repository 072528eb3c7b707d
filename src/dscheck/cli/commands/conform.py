"""The `conform` command: model-based testing of a program.

The user's adapter performs runs that together take every action, path or transition of the model, and reports
the implementation's state, which must match the model's. Random walks follow. With `--itf`, the covering runs
are written to files instead, for another test driver.
"""

from contextlib import closing
from dataclasses import dataclass, replace
from functools import partial
from os.path import isfile
from pathlib import Path
from random import Random
from typing import Annotated, Any, Final

import click

from dscheck.checker.notation.model import Model
from dscheck.checker.notation.precision import Precision, with_precision
from dscheck.checker.rules.audits.surroundings import run_precisely
from dscheck.checker.search.invocation import quote_word
from dscheck.cli.model_errors import located_errors
from dscheck.cli.options.common import request_options
from dscheck.cli.options.models import (
    ModelCommand,
    get_model,
    model_arguments,
    pop_model_params,
)
from dscheck.cli.options.programs import access_options
from dscheck.cli.output.console import show
from dscheck.cli.output.files import FORCE
from dscheck.cli.output.formats import HTML, JSON, Output, Outputs
from dscheck.cli.output.signatures import may_be_own_output
from dscheck.common import shared_options
from dscheck.common.account import Account
from dscheck.common.options import Option, from_arguments
from dscheck.common.redaction import redact
from dscheck.common.shared_options import ACCEPT, ALLOW_VACUOUS, DEPTH, FAULT, SEED, STRICT, WALKS
from dscheck.testing.model_based.accounting import list_possible_faults
from dscheck.testing.model_based.check import Compare, check_conformance
from dscheck.testing.model_based.cover import CoverKind, CoverOptions
from dscheck.testing.model_based.driver import Mismatch
from dscheck.testing.model_based.export import RUN_FILE, export_runs
from dscheck.testing.model_based.program_driver import ProgramDriver
from dscheck.testing.model_based.result import Conformance
from dscheck.testing.model_based.walker import FAULTS, Guard, ModelWalker

_PROGRAM: Final = "dscheck.program"
"""The key in `Context.meta` of the words after `--`."""
_WORDS: Final = "dscheck.conform_words"
"""The key of all words after `conform`."""
_outputs = Outputs(
    Output(shared_options.JSON, JSON),
    Output(shared_options.HTML, HTML),
    other_outputs=["itf"],
)


@dataclass(frozen=True, kw_only=True)
class ConformRequest:
    cover: Annotated[
        CoverKind,
        Option("Runs", "choice", "Take every action, every path through each method, or every transition."),
    ] = "transitions"
    budget: Annotated[
        int,
        Option(
            "Runs",
            "integer",
            "Steps of all covering runs together. Paths beyond it leave the verdict undecided.",
        ),
    ] = 20_000
    depth: Annotated[int | None, DEPTH.adapt(section="Runs", minimum=1)] = None
    walks: Annotated[int, WALKS.adapt("They follow the cover.", section="Runs", minimum=0)] = 100
    seed: Annotated[
        int,
        SEED.adapt(minimum=None, no_effect=({"walks": ("0",)},)),
    ] = 0
    faults: Annotated[
        tuple[str, ...],
        FAULT.adapt(
            f"It is a step of the model, and one of: {', '.join(FAULTS)}.", section="Runs", choices=FAULTS
        ),
    ] = ()
    accept: Annotated[tuple[str, ...], ACCEPT.adapt(section="Runs")] = ()
    allow_vacuous: Annotated[bool, ALLOW_VACUOUS.adapt(section="Runs")] = False
    strict: Annotated[bool, STRICT.adapt(section="Runs")] = False
    allows: Annotated[
        bool,
        Option("Adapter", "flag", "After each step, ask PROGRAM which actions and messages it would accept."),
    ] = False
    allows_choices: Annotated[
        bool, Option("Adapter", "flag", "Also ask it about the choices that the model refuses.")
    ] = False
    timeout: Annotated[float, Option("Adapter", "duration", "Time that PROGRAM has for each reply.")] = 30
    itf: Annotated[
        Path | None,
        Option(
            "Output",
            "folder",
            "Instead of testing a program, write each run to this folder in the Informal Trace Format.",
            disables=("Adapter", "walks", "seed"),
        ),
    ] = None

    @property
    def guards(self) -> list[Guard]:
        """The kinds of step for which the adapter must report what it would accept (`--allows`)."""
        if self.allows_choices:
            return ["action", "receive", "choice"]
        return ["action", "receive"] if self.allows else []


class ConformCommand(ModelCommand):
    """A model command whose words after `--` belong to another program."""

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        end = args.index("--") if "--" in args else len(args)
        ctx.meta[_PROGRAM], ctx.meta[_WORDS] = args[end + 1 :], tuple(args)
        return super().parse_args(ctx, args[:end])

    def collect_usage_pieces(self, ctx: click.Context) -> list[str]:
        return [*super().collect_usage_pieces(ctx), "[-- PROGRAM [ARG]...]"]


@click.command(
    cls=ConformCommand,
    no_args_is_help=True,
    main_options=("--fault", "--allows", "--budget", "--html"),
    context_settings={"allow_extra_args": True},
)
@model_arguments("Runs")
@request_options(ConformRequest, seed={"show_default": False})
@_outputs
@access_options
@click.pass_context
def conform(ctx: click.Context, /, **options: Any) -> None:
    """Test a program with runs that cover MODEL (model-based testing).

    PROGRAM is an adapter in any language. It replies to each line of JSON on its standard input with one on
    its standard output:

    \b
      {"op": "reset", "state": {...}}   {}
      {"op": "step", "name": "...", "args": {...}, "choices": []}
                                        {} or {"error": "..."}
      {"op": "state"}                   {"state": {...}}

    The exit code is 1 if it differs from the model or crashes; then a short run that shows it is printed.
    """
    request = from_arguments(ConformRequest, options)
    program, itf = ctx.meta[_PROGRAM], request.itf
    if ctx.args:
        raise click.UsageError(f"unexpected argument {ctx.args[0]!r}; write -- before the program")
    if not program and itf is None:
        raise click.UsageError("give either -- PROGRAM or --itf DIR")
    if program and itf is not None:
        raise click.UsageError("give either -- PROGRAM or --itf DIR, not both")
    if itf is not None and not options[FORCE]:
        _check_folder(itf)
    model, params = get_model(ctx), pop_model_params(options)
    # Files that the program names count as inputs, which an output must not overwrite.
    output_files = _outputs.pop_files(options, inputs=[Path(word) for word in program if isfile(word)])
    cover = CoverOptions(kind=request.cover, budget=request.budget, depth=request.depth)
    strictness = Account(accepted=request.accept, allow_vacuous=request.allow_vacuous, strict=request.strict)

    def check(instance: Model) -> Conformance:
        if itf is not None:  # no implementation is compared, so the runs themselves must be Python's
            instance = with_precision(instance, Precision(keeps_all_orders=True))
        walker = ModelWalker(instance, request.faults)
        _check_faults(walker)
        if itf is not None:
            return export_runs(walker, cover, itf, strictness)
        search = partial(_search_mismatch, count=request.walks, random=Random(request.seed))
        with closing(ProgramDriver(walker, program, request.timeout, request.guards)) as driver:
            return check_conformance(walker, driver, cover, search, strictness)

    with located_errors(model):
        result = run_precisely(check, model(**params))
    words = (quote_word(redact(word, [word])) for word in ctx.meta[_WORDS])
    result = replace(result, repeat=f"dscheck conform {' '.join(words)}")
    show(result.lines(), err=_outputs.uses_stdout(output_files))
    _outputs.write(result, output_files)
    ctx.exit(result.exit_code)


def _check_faults(walker: ModelWalker) -> None:
    """Refuse a `--fault` that could never happen, because the model declares no budget for it.

    A fault's budget is the number of times that it may occur in a run, and is unrelated to `--budget`.
    """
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
        # Each number selects one of the steps that are enabled at that point of the walk.
        numbers = [random.getrandbits(16) for _ in range(steps)]
        if mismatch := compare(walker.walk(random.randrange(len(walker.initial)), numbers)):
            return mismatch
    return None
