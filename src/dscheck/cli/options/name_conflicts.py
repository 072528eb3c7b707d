"""Flags that are both an option of dscheck and a parameter of a model.

Suppose that a model has a parameter `strict`, and a later release adds the option `--strict`. The model keeps
the flag, so that a new option never breaks a model. The option is then spelt `--dscheck-strict`, which is
always accepted too.

The exceptions are the reserved flags, such as `--depth`, which a command has had since its first release.
They always belong to dscheck.
"""

from collections.abc import Iterable, Sequence
from copy import copy
from itertools import zip_longest

import click

from dscheck.cli.options.sections import SectionedOption
from dscheck.common.option_names import RESERVED_FLAGS, qualify_flag


def reserved(command: click.Command) -> set[str]:
    """Return the flags that no model can take from a command."""
    return {"--help", *RESERVED_FLAGS.get(command.name or "", ())}


def merge_options(
    command: click.Command,
    command_params: Iterable[click.Parameter],
    model_options: Sequence[SectionedOption],
) -> list[click.Parameter]:
    """Return the options of the models and of the command, with conflicting flags renamed.

    A model's parameter with a reserved flag becomes `--param-NAME`. That happens only in `dscheck sweep`,
    because the other commands refuse such a model earlier.
    """
    reserved_flags = reserved(command)
    added = [copy(option) for option in model_options]
    for option in added:
        if reserved_flags.intersection(option.opts):
            option.opts = [f"--param-{flag[2:]}" for flag in option.opts]
            option.secondary_opts = [f"--no-{flag[2:]}" for flag in option.opts if option.secondary_opts]
    taken = {flag for option in added for flag in (*option.opts, *option.secondary_opts)} - reserved_flags
    return [
        *added,
        *(
            _yield_flags_to_model(param, taken, reserved_flags)
            if isinstance(param, SectionedOption)
            else param
            for param in command_params
        ),
    ]


def _yield_flags_to_model(
    option: SectionedOption, taken: set[str], reserved_flags: set[str]
) -> SectionedOption:
    """Return a copy of the option that also accepts `--dscheck-NAME`, and drops the flags in `taken`.

    `taken` has the models' flags. For a switch `--layers/--no-layers`:

                               listed in the help      added to the aliases
        neither flag is taken  --layers/--no-layers    both qualified flags
        one of them is taken   both qualified flags    nothing

    An option with only reserved flags cannot conflict, and is returned as it is.
    """
    if reserved_flags.issuperset([*option.opts, *option.aliases]):
        return option
    aliases = [alias for alias in option.aliases if taken.isdisjoint(alias.split("/"))]
    spellings = []
    for pair in zip_longest(option.opts, option.secondary_opts):
        flags = [flag for flag in pair if flag]  # `--name`, and `--no-name` for a switch
        qualified_flags = [qualify_flag(flag) for flag in flags]
        if taken.isdisjoint(flags):
            spellings.append(flags)
            aliases.append("/".join(qualified_flags))
        else:
            spellings.append(qualified_flags)
    option = copy(option)
    option.opts = [flags[0] for flags in spellings]
    option.secondary_opts = [flag for flags in spellings for flag in flags[1:]]
    option.aliases = aliases
    return option
