"""Flags that are both an option of dscheck and a parameter of a model.

The model gets the flag, so that a new option never breaks a model.  The option is always available as
`--dscheck-NAME`.  Only the flags that a command has had from its start are reserved for it.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from copy import copy
from typing import Final

import click

from dscheck.cli.help_sections import Option

_RESERVED: Final = {
    "explore": "mutant property deadlock no-deadlock audit coverage engine layers no-layers depth states "
    "time memory workers walks length seed json html svg mermaid dot sarif junit progress no-progress",
    "graph": "mutant depth limit svg dot graphml",
    "prove": "mutant property k houdini search time memory json html progress no-progress",
    "sweep": "mutants depth time memory jobs into json",
}
"""By command.  Never add a flag: that would break models with a parameter of its name."""


def reserved(command: click.Command) -> set[str]:
    """The flags that no model can take from a command."""
    return {f"--{name}" for name in f"help {_RESERVED.get(command.name or '', '')}".split()}


def qualified(flag: str) -> str:
    """The spelling of an option of dscheck that works with every model."""
    return f"--dscheck-{flag.removeprefix('--')}"


def merged(
    command: click.Command, own: Iterable[click.Parameter], of_models: Sequence[Option]
) -> list[click.Parameter]:
    """The options of the models and of the command, each with flags of its own.

    A parameter with a reserved flag becomes `--param-NAME`.
    """
    fixed = reserved(command)
    added = [copy(option) for option in of_models]
    for option in added:
        if fixed.intersection(option.opts):
            option.opts = [f"--param-{flag[2:]}" for flag in option.opts]
            option.secondary_opts = [f"--no-{flag[2:]}" for flag in option.opts if option.secondary_opts]
    taken = {flag for option in added for flag in (*option.opts, *option.secondary_opts)} - fixed
    return [*added, *(_giving_way(one, taken, fixed) if isinstance(one, Option) else one for one in own)]


def _giving_way(option: Option, taken: set[str], fixed: set[str]) -> Option:
    """A copy of the option that accepts its qualified flags, and none of those that a model has taken."""
    flags = (option.opts, option.secondary_opts)
    if fixed.issuperset([*option.opts, *option.aliases]):
        return option
    option = copy(option)
    aliases = [alias for alias in option.aliases if taken.isdisjoint(alias.split("/"))]
    if taken.isdisjoint([*option.opts, *option.secondary_opts]):
        aliases.append("/".join(qualified(max(side, key=len)) for side in flags if side))
    else:
        option.opts, option.secondary_opts = ([qualified(flag) for flag in side] for side in flags)
    option.aliases = aliases
    return option
