"""The tables of options in docs/reference/command-line.md, from the declarations of the commands.

`python docs/generator/options.py` rewrites what stands between `<!-- options: NAME -->` and `<!-- end -->`.
NAME is a command, or `shared` for the options of several commands, whose meaning is given only there.
"""

from __future__ import annotations

import re
from collections import defaultdict
from functools import cache
from pathlib import Path
from typing import Final

import click

from dscheck.cli import main
from dscheck.common import shared_options
from dscheck.common.options import Option

PAGE: Final = Path(__file__).parents[1] / "reference" / "command-line.md"
_TABLE: Final = re.compile(r"(<!-- options: (\w+) -->\n).*?(<!-- end -->)", re.DOTALL)
_LITERAL: Final = re.compile(r"`[^`]*`|(?<![\w-])(?:--[a-z][a-z-]*|@\w+|\./[\w.:]*\w|\*(?= ))")
"""What a page shows as code: flags, decorators, paths, a wildcard, and what the help already marks."""


def update(page: str) -> str:
    return _TABLE.sub(lambda found: f"{found[1]}\n{_render(found[2])}\n\n{found[3]}", page)


def _render(name: str) -> str:
    rows = []
    if name == "shared":
        for meaning, (option, commands) in _find_shared().items():
            rows.append(f"| {_spell(option, has_choices=False)} | {_mark(meaning)} | {', '.join(commands)} |")
        return "\n".join(["| option | meaning | commands |", "|---|---|---|", *sorted(rows)])
    unchanged = []
    for option in _list_options(name):
        text, default = _describe(option)
        meaning = _find_meaning(option)
        if meaning in _find_shared():
            text = text.removeprefix(meaning).strip()
            if not text and not default:
                unchanged.append(f"`{option.opts[0]}`")
                continue
            text = f"[Shared](#shared-options). {text}".strip()
        rows.append(f"| {_spell(option)} | {_mark(text)} | {_mark(default)} |")
    parts = ["\n".join(["| option | meaning | default |", "|---|---|---|", *rows])] if rows else []
    parts += [f"[Shared options](#shared-options): {', '.join(unchanged)}."] if unchanged else []
    return "\n\n".join(parts)


def _list_options(name: str) -> list[click.Option]:
    command = main.get_command(click.Context(main), name)
    assert command is not None, f"there is no command {name}"
    return [one for one in command.params if isinstance(one, click.Option) and not one.hidden]


def _find_meaning(option: click.Option) -> str:
    """Return an option's help without what one command adds to a shared declaration."""
    text, _ = _describe(option)
    declared = (one.help for one in vars(shared_options).values() if isinstance(one, Option))
    return next(filter(text.startswith, declared), text)


@cache
def _find_shared() -> dict[str, tuple[click.Option, list[str]]]:
    """Return, by its meaning, each option of several commands, with those commands."""
    users: dict[str, dict[str, click.Option]] = defaultdict(dict)
    for name in main.list_commands(click.Context(main)):
        for option in _list_options(name):
            users[_find_meaning(option)][name] = option
    return {
        meaning: (min(options.values(), key=lambda option: len(_spell(option))), list(options))
        for meaning, options in users.items()
        if len(options) > 1
    }


def _describe(option: click.Option) -> tuple[str, str]:
    """Return the help and the default."""
    record = option.get_help_record(click.Context(main))
    assert record is not None
    text, _, default = record[1].partition("  [default: ")
    return text, re.sub(r"; \d+<=x.*", "", default.removesuffix("]"))


def _spell(option: click.Option, *, has_choices: bool = True) -> str:
    flags = ", ".join(f"`{flag}`" for flag in (*option.opts, *option.secondary_opts))
    if option.is_flag:
        return flags
    if isinstance(option.type, click.Choice) and not option.metavar:
        choices = ", ".join(f"`{choice}`" for choice in option.type.choices)
        return f"{flags}: {choices}" if has_choices or len(option.type.choices) < 5 else f"{flags} NAME"
    return f"{flags} {option.metavar or 'N'}"


def _mark(text: str) -> str:
    return _LITERAL.sub(lambda found: f"`{found[0].strip('`')}`", text).replace("|", r"\|")


if __name__ == "__main__":
    PAGE.write_text(update(PAGE.read_text("utf-8")), "utf-8")
