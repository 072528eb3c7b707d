"""`record --plan`: the options that a saved run supplies.

This injects the faults of an earlier test run again, with two clients, and takes the seed and all other
options from its plan:

    dscheck record redis --plan redis-cas-1 --clients 2
"""

from pathlib import Path
from typing import Any, Final

import click
from click.core import ParameterSource

from dscheck.common.errors import DscheckError
from dscheck.common.launching.access import get_access
from dscheck.recording.faults import list_faults
from dscheck.recording.plan_file import read_plan
from dscheck.recording.systems import format_system_source
from dscheck.recording.systems.steps import list_step_variants
from dscheck.recording.systems.system import System

_TIMES: Final = click.FloatRange(0, 10**9)
"""In seconds."""


def apply_plan(
    ctx: click.Context, path: Path, system: type[System], options: dict[str, Any]
) -> dict[str, Any]:
    """Return `options` with the plan's faults, and its values for the options that were not given.

    The plan's `load_options` apply to any system. Its `system_options` apply only to the system that it was
    saved for, except the number of nodes, which always applies. Server settings on the command line are added
    to the plan's.
    """
    saved = read_plan(path, format_system_source(system))
    if options["faults"]:
        raise click.UsageError(f"--plan names the faults: remove --fault, or edit the steps in {path}")
    planned = set(saved.faults)
    given_commands = {name for name, _inject, _heal in options["fault_commands"]}
    if missing := planned.intersection(saved.commands) - given_commands:
        raise DscheckError(
            "a plan stores no commands, since they may have passwords: "
            f"add `--fault-command {min(missing)} INJECT HEAL`"
        )
    if extra := given_commands - planned:
        raise DscheckError(f"the plan has no step of the fault {min(extra)}: remove that `--fault-command`")
    # The keys are the names of the command's parameters; `name` is that of the workload.
    stored = {**saved.load_options, "name": saved.workload, "seed": saved.plan.seed}
    stored["node_names"] = ",".join(saved.node_names) if saved.node_names and given_commands else None
    is_same_system = format_system_source(system) == saved.system
    stored |= saved.system_options if is_same_system else {"nodes": saved.system_options["nodes"]}
    stored["nodes"] = stored["nodes"] or None  # 0 stands for the system's default
    values = {
        name: value
        for name, value in stored.items()
        if ctx.get_parameter_source(name) is ParameterSource.DEFAULT
    }
    _check_ranges(ctx, values, path)
    values["server_settings"] = {**stored.get("server_settings", {}), **options["server_settings"]}
    # The option `faults` has built-in faults and the system's steps. A command of the same name replaces one.
    known = (*list_faults(system), *list_step_variants(system))
    faults = tuple(name for name in saved.faults if name in known and name not in given_commands)
    values["env"] = {**saved.variables, **get_access().variables}
    return {**options, **values, "faults": faults, "plan": saved.plan}


def _check_ranges(ctx: click.Context, values: dict[str, Any], path: Path) -> None:
    """A plan may have been edited, so check its numbers as if they had been typed."""
    for option in ctx.command.params:
        value = values.get(option.name or "")
        if isinstance(value, int | float) and option.name != "seed":
            is_duration = option.metavar == "T"  # its parser takes only text
            try:
                (_TIMES if is_duration else option.type).convert(value, option, ctx)
            except click.BadParameter as error:
                raise DscheckError(f"{path} has an invalid {option.name}: {error.message}") from None
