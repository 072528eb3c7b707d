"""The `sweep` command: check models with every combination of some parameter values.

Each parameter of the named models becomes an option that takes a list. So `--nodes 3,5 --terms 1..3` makes
six searches, each of which is a cell of the resulting table.
"""

import re
from collections.abc import Callable, Mapping
from typing import Any, Final

import click

from dscheck.checker.notation.model import Model
from dscheck.cli.loading import is_reference, load
from dscheck.cli.options.common import request_options
from dscheck.cli.options.completion import complete_models
from dscheck.cli.options.models import PREFIX, model_options
from dscheck.cli.options.name_conflicts import merge_options
from dscheck.cli.options.sections import SectionedCommand, SectionedOption
from dscheck.cli.output.console import show
from dscheck.cli.output.formats import JSON, Output, Outputs
from dscheck.common import shared_options
from dscheck.common.options import from_arguments
from dscheck.common.text import Line
from dscheck.sweep.searches import SweepRequest, build_cells, run_searches
from dscheck.sweep.table import SweepTable

_MODELS: Final = "dscheck.models"
"""The key in `Context.meta` of the model classes, by their names as typed."""
_MAX_RANGE_LENGTH: Final = 10_000
_outputs: Final = Outputs(Output(shared_options.JSON, JSON))


class SweepCommand(SectionedCommand):
    """A command with the parameters of all models that its arguments name; each takes several values.

    The options depend on the models, so those are loaded before click parses the arguments, except during
    shell completion.
    """

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        references = list(filter(is_reference, args))
        if not references:  # the first word may be a misspelt model, which `load` reports
            references = [arg for arg in args if arg[:1].isalpha()][:1]
        ctx.meta[_MODELS] = {} if ctx.resilient_parsing else {name: load(name) for name in references}
        return super().parse_args(ctx, args)

    def get_params(self, ctx: click.Context) -> list[click.Parameter]:
        classes: Mapping[str, type[Model]] = ctx.meta.get(_MODELS, {})
        added = {
            option.name: _accept_value_list(option)
            for model in classes.values()
            for option in model_options(model)
        }
        return merge_options(self, super().get_params(ctx), list(added.values()))


def _accept_value_list(model_option: SectionedOption) -> SectionedOption:
    """Make a parameter's option take a list of values. If it is omitted, each model uses its own default."""
    model_option.default, model_option.show_default = None, False
    if not model_option.is_flag:
        model_option.type = click.types.FuncParamType(_make_list_parser(model_option.type))
        model_option.metavar = f"{model_option.metavar},.."
    return model_option


def _make_list_parser(value_type: click.ParamType[Any]) -> Callable[[str], list[Any]]:
    """Return a parser of lists such as `3,5` and ranges such as `1..4`."""

    def convert(text: str) -> list[Any]:
        values: list[Any] = []
        for part in text.split(","):
            values += [value_type.convert(item, None, None) for item in _expand_range(part.strip())]
        if not values:
            raise click.BadParameter(f"{text!r} has no values; use a list or range such as 3,5 or 1..4")
        return list(dict.fromkeys(values))

    return convert


def _expand_range(text: str) -> list[str]:
    """Return the numbers of a range such as `1..4`. Any other text is a single value."""
    match = re.fullmatch(r"(\d+)\.\.(\d+)", text)
    if match is None:
        return [text]
    first, last = int(match[1]), int(match[2])
    if last - first > _MAX_RANGE_LENGTH:
        raise click.BadParameter(f"{text} has more than {_MAX_RANGE_LENGTH:,} values")
    return [str(number) for number in range(first, last + 1)]


@click.command(
    cls=SweepCommand, no_args_is_help=True, main_options=("--depth", "--time", "--mutants", "--into")
)
@click.argument("names", metavar="MODEL...", nargs=-1, required=True, shell_complete=complete_models)
@request_options(SweepRequest)
@_outputs
@click.pass_context
def sweep(ctx: click.Context, /, names: tuple[str, ...], **options: Any) -> None:
    """Check each MODEL with all combinations of the given parameter values, such as --nodes 3,5 --terms 1..3.

    The verdicts are printed as a table. Each model must hold in every combination, and each mutant must be
    caught in at least one.
    """
    output_files = _outputs.pop_files(options)
    request = from_arguments(SweepRequest, options)
    classes: Mapping[str, type[Model]] = ctx.meta[_MODELS]
    for name in names:
        if name not in classes:
            load(name)  # raises the error for this name
    param_keys = [name for name in options if name.startswith(PREFIX)]
    params = {name.removeprefix(PREFIX): options.pop(name) for name in param_keys}
    value_lists = {name: _as_list(values) for name, values in params.items() if values is not None}
    table = SweepTable(
        [cell for name in names for cell in build_cells(name, classes[name], value_lists, request.mutants)]
    )
    use_stderr = _outputs.uses_stdout(output_files)
    try:
        for row in run_searches(table, request):
            show([row], err=use_stderr)
    except KeyboardInterrupt:
        advice = "repeat the command to resume" if request.into else "use `--into DIR` to make it resumable"
        show([Line("note", f"searches done: {len(table.results)} of {len(table.cells)}; {advice}")], err=True)
        raise
    show(table.format_footer(), err=use_stderr)
    _outputs.write(table, output_files)
    ctx.exit(table.verdict.exit_code)


def _as_list(value: Any) -> list[Any]:
    """A switch has a single value, and any other option a list."""
    return value if isinstance(value, list) else [value]
