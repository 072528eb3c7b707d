"""The command line that a checkpoint stores for `dscheck resume`.

`explore raft --depth 30 --checkpoint saved` writes `saved/command.json`, with those arguments and the working
directory. The search itself writes `saved/search.json` and its work, also if it is started from Python.
"""

import json
import shlex
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from itertools import chain, count, islice
from pathlib import Path
from typing import Final, NamedTuple

import click

from dscheck.cli.options.sections import ARGUMENTS, SectionedOption
from dscheck.common.checkpoints import OutdatedCheckpointError, read_checkpoint_file, wrap_write_errors
from dscheck.common.errors import DscheckError
from dscheck.common.files import atomic_write
from dscheck.common.redaction import mask_json, restore
from dscheck.common.stored import COMMAND

_COMMAND_FILE: Final = "command.json"


class StoredCommand(NamedTuple):
    name: str
    """Such as `explore`."""
    arguments: list[str]
    working_directory: Path
    release: str | None
    """The version of dscheck that stored it, if the file states that."""


@contextmanager
def store_command(ctx: click.Context, folder: Path | None) -> Iterator[None]:
    """Store the command line in the checkpoint folder, unless one is stored there already.

    The block runs the search. If that raises DscheckError, the new file is removed again in two cases. If the
    folder had other files before, the search may have refused them, and the command must not be attached to
    them. If the file is the only one in the folder, the search has saved nothing that could be resumed.
    """
    if folder is None:
        yield
        return
    file = folder / _COMMAND_FILE
    if file.exists():
        # Without a search beside it, the file may be an unrelated one of the same name, on which `resume`
        # would fail later. `read_command` raises an error in that case.
        if not (folder / "search.json").exists():
            read_command(folder)
        yield
        return
    command = {
        **COMMAND.header(),
        "command": ctx.command.name,
        "folder": str(Path.cwd()),
        "arguments": ctx.meta[ARGUMENTS],
    }
    with wrap_write_errors(folder):
        folder.mkdir(parents=True, exist_ok=True)
        was_used = any(folder.iterdir())
        with atomic_write(file) as temporary:
            temporary.write_text(mask_json(json.dumps(command, indent=2)), "utf-8")
    try:
        yield
    except DscheckError:
        if was_used or list(folder.iterdir()) == [file]:
            file.unlink()
        raise


def is_resumed(ctx: click.Context) -> bool:
    return ctx.parent is not None and ctx.parent.invoked_subcommand == "resume"


@contextmanager
def offer_new_search(ctx: click.Context, folder: Path | None) -> Iterator[None]:
    """If the checkpoint is outdated, add to the error a command that starts again in an unused folder.

    A checkpoint is outdated if what it tests has changed. For the folder `saved`, the command uses `saved-2`.
    """
    try:
        yield
    except OutdatedCheckpointError as error:
        assert folder is not None
        used = folder.resolve()
        candidates = (used.with_name(f"{used.name}-{number}") for number in count(2))
        unused = next(path for path in candidates if not path.exists())
        words = ["dscheck", str(ctx.command.name), *_replace_checkpoint(ctx, unused)]
        # `resume` has changed to the directory of the stored command, to which its paths are relative.
        prefix = f"cd {shlex.quote(str(Path.cwd()))} && " if is_resumed(ctx) else ""
        raise OutdatedCheckpointError(f"{error}: {prefix}{shlex.join(words)}") from None


def _replace_checkpoint(ctx: click.Context, folder: Path) -> list[str]:
    """Return the command's arguments with `folder` as the checkpoint, and without overridden options.

    `raft --depth 30 --checkpoint saved --depth 40` becomes `raft --depth 40 --checkpoint FOLDER`.
    """
    options = [param for param in ctx.command.get_params(ctx) if isinstance(param, SectionedOption)]
    single_valued = {
        flag: option
        for option in options
        if not (option.is_flag or option.multiple)
        for flag in (*option.opts, *option.aliases)
    }
    # An option with one value is stored by its name, so that a later use replaces an earlier one. Any other
    # word is stored by its position.
    kept: dict[object, list[str]] = {}
    own_words, program = split_off_program(ctx.meta[ARGUMENTS])
    words = iter(own_words)
    for position, word in enumerate(words):
        option = single_valued.get(word.partition("=")[0])
        if option is None:
            kept[position] = [word]
        elif "=" in word:
            kept[option.name] = [word]
        else:
            kept[option.name] = [word, *islice(words, 1)]  # the next word is its value
    kept.pop("checkpoint", None)
    flag = next(option.opts[0] for option in options if option.name == "checkpoint")
    return [*chain.from_iterable(kept.values()), flag, str(folder), *program]


def split_off_program(arguments: Sequence[str]) -> tuple[list[str], list[str]]:
    """Return the arguments before `--`, and the rest, after which no option can be added."""
    end = arguments.index("--") if "--" in arguments else len(arguments)
    return list(arguments[:end]), list(arguments[end:])


def read_command(folder: Path) -> StoredCommand | None:
    """Return None if no command is stored."""
    shape = {"dscheck?": str, "command?": str, "folder": str, "arguments": [str]}
    stored = read_checkpoint_file(folder / _COMMAND_FILE, COMMAND, shape)
    if stored is None:
        return None
    stored = restore(stored, folder / _COMMAND_FILE)
    name = stored.get("command", "explore")
    return StoredCommand(name, stored["arguments"], Path(stored["folder"]), stored.get("dscheck"))
