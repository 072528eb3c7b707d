"""Support for commands that take a model and have an option for each of its parameters.

In `dscheck explore raft --nodes 5`, the option `--nodes` exists only because `raft` has that parameter. So
`ModelCommand` first scans the raw arguments for the model, loads it and adds its options, and only then lets
click parse. The command gets the class from `get_model`, and the values from `pop_model_params`.
"""

from collections.abc import Iterator
from inspect import cleandoc
from itertools import pairwise
from pathlib import Path
from typing import Any, Final

import click

from dscheck.checker.notation.model import Model
from dscheck.checker.notation.parameters import Param, list_choices, reject_misspelt
from dscheck.checker.notation.printing import capturing_prints
from dscheck.cli.loading import is_in_catalogue, is_reference, load, mutant_of
from dscheck.cli.options.common import derive_option, integer_parser, request_options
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
from dscheck.cli.options.sections import Decorator, SectionedCommand, SectionedOption, stack
from dscheck.common.limits import LimitReached, enforce_limits
from dscheck.common.option_names import qualify_flag
from dscheck.common.shared_options import MUTANT
from dscheck.common.verdict import Verdict

PREFIX: Final = "model_"
"""Prepended to the names of model parameters, so that they cannot collide with arguments of the search."""
_NEGLIGIBLE_SETUP_RATIO: Final = 0.95
"""If this fraction of the time limit remains after set-up, the set-up time is not deducted."""
_MIN_SECONDS: Final = 0.05
"""The time limit that remains if set-up has used all of it: a limit must be above 0."""


def model_arguments(section: str, mutant_remark: str = "") -> Decorator:
    return stack(
        click.argument("model", shell_complete=complete_models),
        derive_option(
            "mutant", MUTANT.adapt(mutant_remark, section=section), shell_complete=complete_mutants
        ),
    )


def model_request_options(request_type: type) -> Decorator:
    return request_options(request_type, properties={"shell_complete": complete_properties})


def model_options(model: type[Model]) -> Iterator[SectionedOption]:
    """Yield an option for each parameter, including those that limit a fault, such as `--crashes`.

    A mutant's defaults are the values that expose its bug.
    """
    mutant_params = model.caught.params if model.caught else {}
    for name, param in model.parameters().items():
        flag = name.replace("_", "-")
        yield SectionedOption(
            [f"{PREFIX}{name}", f"--{flag}/--no-{flag}" if isinstance(param.default, bool) else f"--{flag}"],
            section="Faults" if param.fault else "Model parameters",
            default=mutant_params.get(name, param.default),
            show_default=True,
            help=param.help or None,
            **_get_type_attributes(param, list_choices(model, name, param.default)),
        )


def _get_type_attributes(param: Param, choices: list[Any]) -> dict[str, Any]:
    """Click must not limit the values to `choices`, since the models of a sweep may share an option."""
    if isinstance(param.default, bool):
        return {}
    listed = "|".join(map(str, choices))
    if isinstance(param.default, int):
        return {"type": integer_parser(param.least, param.most), "metavar": listed or "N"}
    return {"type": str, "metavar": listed or "TEXT"}


class ModelCommand(SectionedCommand):
    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        """Load the model before parsing, because its parameters are options.

        Shell completion must not run user code, so it loads only catalogue models.
        """
        is_completing = ctx.resilient_parsing
        reference, mutant = self._find_model_and_mutant(args, may_load=not is_completing)
        model = None
        if reference and (not is_completing or is_in_catalogue(reference)):
            model = load(reference)
            if mutant and not is_completing:
                model = mutant_of(model, mutant)
        ctx.meta[MODEL] = model
        ctx.meta[REFERENCE] = reference
        return super().parse_args(ctx, args)

    def load_model(self, args: list[str]) -> type[Model]:
        """Return the class of the model that the arguments name, and not that of its mutant."""
        reference, _ = self._find_model_and_mutant(args, may_load=True)
        return load(reference)

    def invoke(self, ctx: click.Context) -> Any:
        folder = ctx.params.get("checkpoint")
        is_stored = folder is not None and Path(folder, "search.json").exists()
        if (model := ctx.meta.get(MODEL)) is not None and not is_stored:
            reject_misspelt(model, {name: ctx.params.get(PREFIX + name) for name in model.parameters()})
        with capturing_prints():
            return super().invoke(ctx)

    def get_params(self, ctx: click.Context) -> list[click.Parameter]:
        command_params = super().get_params(ctx)
        model = ctx.meta.get(MODEL)
        model_params = [] if model is None else list(model_options(model))
        model_flags = {flag for param in model_params for flag in param.opts}
        if conflicts := model_flags & reserved(self):
            raise click.UsageError(
                f"{min(conflicts)} is an option of dscheck: "
                f"rename the parameter of {ctx.meta[MODEL].__name__}"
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
        else:
            formatter.write_paragraph()
            with formatter.indentation():
                formatter.write_text(
                    "Each parameter of MODEL is an option too. To list them, run "
                    f"`dscheck {self.name} MODEL --help`."
                )

    def _find_model_and_mutant(self, args: list[str], *, may_load: bool) -> tuple[str, str]:
        """Return the names of the model and the mutant in the arguments; each is empty if absent.

        The model's options are not known yet, so a bare word may be the model or the value of an option:

            --nodes 5 raft    both words are candidates, and the first that is a reference is the model
            --depth 5 raft    `5` is the value of one of dscheck's options, so `raft` is the only candidate
            --depth mine.py   there is no candidate, but mine.py is the model if its `depth` is a boolean

        To decide the last case, the model has to be loaded, which `may_load` permits.
        """
        options = [param for param in self.params if isinstance(param, click.Option) and not param.is_flag]
        flags = {flag for option in options for flag in (*option.opts, *getattr(option, "aliases", ()))}
        # A model may have a parameter with one of these flags. If that is a boolean, the flag takes no value.
        redefinable = flags - reserved(self)
        with_value = flags | set(map(qualify_flag, redefinable))
        words, mutant, word_after_flag = [], "", {}
        for previous, arg in pairwise(["", *args]):
            if previous == "--mutant" or arg.startswith("--mutant="):
                mutant = arg.removeprefix("--mutant=")
            elif previous in redefinable:
                word_after_flag[previous] = arg
            elif previous not in with_value and not arg.startswith("-"):
                words.append(arg)
        if reference := next(filter(is_reference, words), None):
            return reference, mutant
        # In `--flag WORD`, WORD is the model if that model redefines the flag as a boolean.
        for flag, word in word_after_flag.items():
            if may_load and _has_switch(word, flag):
                return word, mutant
        # No word names a model. Choose the likeliest one, for the error message.
        likeliest = [word for word in words if not word.isdigit()] or words
        return likeliest[0] if likeliest else "", mutant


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
) -> tuple[Model, float]:
    """Instantiate the model within the limits, and deduct the set-up time from `options["time"]`.

    Returns the model and that time. Exits as undecided if set-up reaches a limit.
    """
    time = options["time"]
    try:
        with enforce_limits(time, options["memory"]) as budget:
            instance = model(**params)
    except LimitReached as reached:
        click.echo(f"{model.__name__} is undecided: {reached} before its setup finished", err=True)
        ctx.exit(Verdict.UNDECIDED.exit_code)
    # A negligible set-up leaves the limit as the user gave it.
    if budget.seconds_left is not None and budget.seconds_left < _NEGLIGIBLE_SETUP_RATIO * time:
        options["time"] = max(budget.seconds_left, _MIN_SECONDS)
    return instance, budget.elapsed()
