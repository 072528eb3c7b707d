"""Support for commands that take a model and have an option for each of its parameters."""

from __future__ import annotations

from collections.abc import Callable
from inspect import cleandoc
from itertools import chain, filterfalse, pairwise
from typing import Any, Final

import click

from dscheck.checker.notation.model import Model
from dscheck.cli.loading import is_in_catalogue, is_reference, load, mutant_of
from dscheck.cli.options.common import PREFIX, model_options, parse_seconds, parse_size
from dscheck.cli.options.completion import (
    MODEL,
    REFERENCE,
    Completions,
    complete_models,
    complete_mutants,
    complete_parameters,
    complete_properties,
)
from dscheck.cli.options.name_conflicts import merge_options, reserved
from dscheck.cli.options.sections import SectionedCommand, option
from dscheck.common.limits import LimitReached, enforce_limits
from dscheck.common.option_names import qualify_flag
from dscheck.common.verdict import Verdict

ARGUMENTS: Final = "dscheck.arguments"
"""The key in `Context.meta` of the arguments after the command name."""
_NEGLIGIBLE_SETUP_RATIO: Final = 0.95
"""If this fraction of the time limit remains after set-up, the set-up time is not deducted."""


def model_arguments(section: str) -> Callable[[Any], Any]:
    """Return a decorator that adds the argument MODEL and the option `--mutant`."""
    help_text = "Use this mutant (a variant of the model with a deliberate bug)."
    mutant = option(section, "--mutant", metavar="NAME", shell_complete=complete_mutants, help=help_text)
    model = click.argument("model", shell_complete=complete_models)
    return lambda function: model(mutant(function))


def property_option(section: str, help_text: str) -> Callable[[Any], Any]:
    """Return a decorator that adds the option `--property`."""
    return option(
        section,
        "--property",
        "properties",
        metavar="NAME",
        multiple=True,
        shell_complete=complete_properties,
        help=help_text,
    )


def limit_options(function: Any) -> Any:
    """Add the options `--time` and `--memory` to a command."""
    memory_help = "Memory limit, such as 500M or 2G.  [default: 80% of free memory]"
    memory = option("Limits", "--memory", type=parse_size, metavar="B", help=memory_help)
    time_help = "Time limit, such as 90s, 5m or 2h. Reaching it makes the verdict undecided."
    return option("Limits", "--time", type=parse_seconds, metavar="T", help=time_help)(memory(function))


class ModelCommand(SectionedCommand):
    """A command with the options of the model that its arguments name."""

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        """Load the model before parsing, because its parameters are options.

        Shell completion must not run user code, so it loads only catalogue models.
        """
        is_completing = ctx.resilient_parsing
        reference, mutant = self._find_model_and_mutant(args, may_load=not is_completing)
        model = load(reference) if reference and (not is_completing or is_in_catalogue(reference)) else None
        ctx.meta[MODEL] = mutant_of(model, mutant) if model and mutant and not is_completing else model
        ctx.meta[REFERENCE] = reference
        ctx.meta[ARGUMENTS] = list(args)
        return super().parse_args(ctx, args)

    def get_params(self, ctx: click.Context) -> list[click.Parameter]:
        command_params = super().get_params(ctx)
        model = ctx.meta.get(MODEL)
        model_params = [] if model is None else list(model_options(model))
        for flag in sorted(
            reserved(self).intersection(flag for param in model_params for flag in param.opts)
        ):
            raise click.UsageError(
                f"{flag} is an option of dscheck: rename the parameter of {ctx.meta[MODEL].__name__}"
            )
        return merge_options(self, command_params, model_params)

    def shell_complete(self, ctx: click.Context, incomplete: str) -> Completions:
        """Also complete the parameters of a model file, without importing it."""
        return [*complete_parameters(ctx, incomplete), *super().shell_complete(ctx, incomplete)]

    def format_help_text(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        super().format_help_text(ctx, formatter)
        if model := ctx.meta.get(MODEL):
            with formatter.section(model.__name__):
                formatter.write_text(cleandoc(model.__doc__ or ""))

    def _find_model_and_mutant(self, args: list[str], *, may_load: bool) -> tuple[str, str]:
        """Return the names of the model and the mutant in the arguments; each is empty if absent."""
        options = [param for param in self.params if isinstance(param, click.Option) and not param.is_flag]
        flags = {flag for option in options for flag in (*option.opts, *getattr(option, "aliases", ()))}
        shared = flags - reserved(self)  # in a model, these may be switches, which take no value
        with_value = flags | set(map(qualify_flag, shared))
        words, mutant, after_shared = [], "", {}
        for before, arg in pairwise(["", *args]):
            if before == "--mutant" or arg.startswith("--mutant="):
                mutant = arg.removeprefix("--mutant=")
            elif before in shared:
                after_shared[before] = arg
            elif before not in with_value and not arg.startswith("-"):
                words.append(arg)
        after_switch = (arg for flag, arg in after_shared.items() if may_load and _has_switch(arg, flag))
        candidates = chain(filter(is_reference, words), after_switch, filterfalse(str.isdigit, words), words)
        return next(candidates, ""), mutant


def _has_switch(reference: str, flag: str) -> bool:
    """Return whether the text names a model that has a boolean parameter with this flag."""
    options = model_options(load(reference)) if is_reference(reference) else ()
    return any(option.is_flag and flag in option.opts for option in options)


def get_model(ctx: click.Context) -> type[Model]:
    """Return the class of the command's model or mutant."""
    model: type[Model] | None = ctx.meta[MODEL]
    if model is None:  # the argument looks like an option
        raise click.BadParameter(f"{ctx.params['model']!r} is not a model name", param_hint="MODEL")
    return model


def pop_model_params(options: dict[str, Any]) -> dict[str, Any]:
    """Remove the model's name, mutant and parameters from `options`, and return the parameters."""
    del options["model"], options["mutant"]
    keys = [name for name in options if name.startswith(PREFIX)]
    return {name.removeprefix(PREFIX): options.pop(name) for name in keys}


def instantiate_model(
    ctx: click.Context, model: type[Model], params: dict[str, Any], options: dict[str, Any]
) -> Model:
    """Instantiate the model within the limits, and deduct the set-up time from `options["time"]`.

    Exits as undecided if set-up reaches a limit.
    """
    time = options["time"]
    try:
        with enforce_limits(time, options["memory"]) as limit:
            instance = model(**params)
    except LimitReached as reached:
        click.echo(f"{model.__name__} is undecided: {reached} before its setup finished", err=True)
        ctx.exit(Verdict.UNDECIDED.exit_code)
    if limit.seconds_left is not None and limit.seconds_left < _NEGLIGIBLE_SETUP_RATIO * time:
        options["time"] = max(limit.seconds_left, 1 - _NEGLIGIBLE_SETUP_RATIO)
    return instance
