"""The verb `resume`."""

from __future__ import annotations

import os
from pathlib import Path

import click

from dscheck.cli import begun
from dscheck.cli.explore import explore
from dscheck.cli.shared_flags import qualified


@click.command(no_args_is_help=True, context_settings={"ignore_unknown_options": True})
@click.argument("folder", metavar="DIR", type=click.Path(exists=True, file_okay=False, path_type=Path))
@click.argument("options", nargs=-1, type=click.UNPROCESSED)
@click.pass_context
def resume(ctx: click.Context, /, folder: Path, options: tuple[str, ...]) -> None:
    """Go on with a search that was begun with `dscheck explore MODEL --checkpoint DIR`.

    OPTIONS are those of explore, such as --time 8h or --memory 20G, and count more than those given then.
    """
    found = begun.find(folder)
    if found is None and (folder / "search.json").exists():
        raise click.UsageError(f"the search in {folder} was begun in Python: the same call goes on with it")
    if found is None:
        begin = f"dscheck explore MODEL --checkpoint {folder}"
        raise click.UsageError(f"{folder} keeps no search: begin one with {begin}")
    (place, arguments), here = found, str(folder.resolve())
    if not place.is_dir():
        begin = f"go where the model is now, and on with dscheck explore MODEL --checkpoint {here}"
        raise click.UsageError(f"{place}, where the search was begun, is not there any more: {begin}")
    os.chdir(place)
    arguments += [qualified("--checkpoint"), here, *options]
    with explore.make_context("explore", arguments, ctx.parent) as again:
        explore.invoke(again)
