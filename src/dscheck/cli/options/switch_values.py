"""The error for a value after a switch.

In `--early-ack false`, click takes `false` for a positional argument. The command then fails with an error
about an extra argument, an unknown model or a missing file. That error is replaced by "--early-ack takes no
value: write --early-ack or --no-early-ack".

A command that succeeds is not affected, because the word may really be the name of a file or a program.
"""

import os
import re
from collections.abc import Sequence
from itertools import pairwise
from typing import Final

import click

_BOOLEANS: Final = re.compile(r"(?:true|false|yes|no|on|off|1|0)(?:,.*)?", re.IGNORECASE)
"""A Boolean, or a list that begins with one, such as the `true,false` of a sweep."""


def explain_switch_value(ctx: click.Context, args: Sequence[str], error: str) -> str:
    """Return the better message; empty if the error has another cause."""
    for arg, following in pairwise([*args, ""]):
        typed, equals, _ = arg.partition("=")
        if not typed.startswith("--"):
            continue
        if equals:
            is_cause = _mentions(error, typed)
        elif _BOOLEANS.fullmatch(following) and not os.path.exists(following):
            is_cause = _mentions(error, following) or "extra argument" in error
            is_cause = is_cause or ("_" in typed and _mentions(error, typed))
        else:
            continue
        flag = typed.replace("_", "-")
        if is_cause and (fix := _suggest_fix(ctx, flag)):
            return f"{flag} takes no value: {fix}"
    return ""


def _mentions(error: str, word: str) -> bool:
    """Return whether the error is about this word: it quotes the word, or begins with it as a file name."""
    return f"'{word}'" in error or error.startswith(f"{word}:") or f"option: {word}" in error


def _suggest_fix(ctx: click.Context, flag: str) -> str:
    """Return how to write a switch; empty if the flag is not that of a switch."""
    for param in ctx.command.get_params(ctx):
        if isinstance(param, click.Option) and param.is_flag and flag in (*param.opts, *param.secondary_opts):
            if param.secondary_opts:
                return f"write {param.opts[0]} or {param.secondary_opts[0]}"
            return "write it alone, or leave it out"
    return ""
