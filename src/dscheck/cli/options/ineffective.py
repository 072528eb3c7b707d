"""Finds the options that have no effect, such as `--length` without `--walks`.

If `--length` declares the `Case` `{"walks": False}`, the text is "--length has no effect without --walks".
"""

from collections.abc import Iterator, Mapping
from typing import Any

import click
from click.core import ParameterSource

from dscheck.common.formatting import join_with_or
from dscheck.common.options import Case


def list_cases(command: click.Command, option: click.Parameter) -> Iterator[Case]:
    """Yield the cases in which an option has no effect: its own, and one for each option that disables it."""
    yield from getattr(option, "no_effect", ())
    names = {option.name, getattr(option, "section", None)}
    for other in command.params:
        if other is not option and not names.isdisjoint(getattr(other, "disables", ())):
            yield {str(other.name): True}


def describe_ineffective_options(ctx: click.Context, values: Mapping[str, Any]) -> Iterator[str]:
    """Yield a text for each given option that has no effect. `values` has all options by name."""
    params = {str(param.name): param for param in ctx.command.get_params(ctx)}
    for option in ctx.command.params:
        if ctx.get_parameter_source(str(option.name)) is not ParameterSource.COMMANDLINE:
            continue
        for case in list_cases(ctx.command, option):
            if all(_matches(values[name], wanted) for name, wanted in case.items()):
                yield f"{_spell(params[str(option.name)])} has no effect {_describe(case, params, values)}"
                break


def _matches(value: Any, wanted: bool | tuple[str, ...]) -> bool:
    if isinstance(wanted, bool):
        is_given = value is not None and value is not False and value != ()
        return is_given == wanted
    return str(value) in wanted


def _describe(case: Case, params: Mapping[str, click.Parameter], values: Mapping[str, Any]) -> str:
    """Return a phrase such as `with --audit none and without --walks`."""
    given = [
        _spell(params[name]) if wanted is True else f"{_spell(params[name])} {values[name]}"
        for name, wanted in case.items()
        if wanted is not False
    ]
    absent = [_spell(params[name]) for name, wanted in case.items() if wanted is False]
    phrases = {"with": " and ".join(given), "without": join_with_or(absent)}
    return " and ".join(f"{word} {text}" for word, text in phrases.items() if text)


def _spell(param: click.Parameter) -> str:
    """Return the flag of an option, or the placeholder of an argument, such as SYSTEM."""
    return param.opts[0] if isinstance(param, click.Option) else param.human_readable_name.rstrip(".")
