"""The `resume` command: continue a search from its checkpoint.

The checkpoint has the working directory and the arguments of the original command. That is run
again there, with the new options appended, so that they override the stored ones.
"""

import os
from functools import partial
from pathlib import Path

import click

from dscheck.cli.options.checkpoints import read_command, split_off_program
from dscheck.cli.options.common import OppositeFlagsError
from dscheck.common.checkpoints import CheckpointError
from dscheck.common.migration import migrate_arguments
from dscheck.common.option_names import qualify_flag


@click.command(no_args_is_help=True, context_settings={"ignore_unknown_options": True})
@click.argument("folder", metavar="DIR", type=click.Path(exists=True, file_okay=False, path_type=Path))
@click.argument("options", metavar="[OPTIONS]...", nargs=-1, type=click.UNPROCESSED)
@click.pass_context
def resume(ctx: click.Context, /, folder: Path, options: tuple[str, ...]) -> None:
    """Resume a search that was started with `--checkpoint DIR`, as by `dscheck explore MODEL`.

    Further OPTIONS, such as --time 8h or --memory 20G, override the original options.
    """
    command = read_command(folder)
    # Every checkpoint has `search.json`, but only one that the command line started has a command.
    if command is None and (folder / "search.json").exists():
        raise click.UsageError(
            f"the search in {folder} was started from Python; repeat that call to resume it"
        )
    if command is None:
        fix = f"start one with dscheck explore MODEL --checkpoint {folder}"
        raise click.UsageError(f"{folder} contains no search; {fix}")
    original, working_directory = _find_command(ctx, command.name, folder), command.working_directory
    checkpoint = str(folder.resolve())
    if not working_directory.is_dir():
        fix = f"repeat dscheck {command.name} in the project's folder, with --checkpoint {checkpoint}"
        raise click.UsageError(f"{working_directory}, where the search was started, no longer exists; {fix}")
    os.chdir(working_directory)
    # The qualified flag works even if the model has a parameter `checkpoint`.
    flag = qualify_flag("--checkpoint") if command.name == "explore" else "--checkpoint"
    arguments, program = split_off_program(command.arguments)
    arguments = migrate_arguments(arguments, command.release, partial(_load_model, original))
    added = [flag, checkpoint, *options, *program]
    try:
        context = original.make_context(command.name, [*arguments, *added], ctx.parent)
    except OppositeFlagsError:  # one of --strict and --allow-vacuous is stored, and the other is given
        context = original.make_context(command.name, [*_drop_strictness(arguments), *added], ctx.parent)
    with context:
        original.invoke(context)


def _find_command(ctx: click.Context, name: str, folder: Path) -> click.Command:
    group = ctx.find_root().command
    assert isinstance(group, click.Group)
    command = group.get_command(ctx, name)
    if command is None or all(param.name != "checkpoint" for param in command.params):
        raise CheckpointError(f"{folder} is a checkpoint of {name!r:.40}, which has none: upgrade dscheck")
    return command


def _load_model(command: click.Command, arguments: list[str]) -> type | None:
    """Return the class of the model that the arguments name; None if the command takes no model."""
    if command.name != "explore":
        return None
    from dscheck.cli.options.models import ModelCommand  # lazily: a fault test needs no model checker

    assert isinstance(command, ModelCommand)
    return command.load_model(arguments)


def _drop_strictness(arguments: list[str]) -> list[str]:
    """Remove the stored `--strict` or `--allow-vacuous`, so that the newly given opposite applies."""
    # A plain `--strict` may be a parameter of the model, so it is tried last.
    flags = (qualify_flag("--strict"), qualify_flag("--allow-vacuous"), "--allow-vacuous", "--strict")
    stored = next((flag for flag in flags if flag in arguments), None)
    return [argument for argument in arguments if argument != stored]
