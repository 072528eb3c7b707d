"""The tables of options in docs/reference/command-line.md, from the declarations of the commands.

`python docs/generator/options.py` rewrites what stands between `<!-- options: NAME -->` and `<!-- end -->`.
NAME is a command, or `shared` for the options of several commands.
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
    def replace(found: re.Match[str]) -> str:
        table = _render_shared() if found[2] == "shared" else _render_command(found[2])
        return f"{found[1]}\n{table}\n\n{found[3]}"

    return _TABLE.sub(replace, page)


def _render_shared() -> str:
    rows = []
    for meaning, options in _find_shared().items():
        spelling = min((_spell(option) for option in options.values()), key=len)
        rows.append([spelling, _mark(meaning), _mark(_find_common_default(meaning)), ", ".join(options)])
    return _render_table(["option", "meaning", "default", "commands"], sorted(rows))


def _render_command(name: str) -> str:
    """Return a row for each option of which the shared table does not say everything, and list the others."""
    rows, others = [], []
    for option in _list_options(name):
        text, default = _describe(option)
        if text in _find_shared() and default == _find_common_default(text):
            others.append(f"`{option.opts[0]}`")
        else:
            rows.append([_spell(option), _mark(text), _mark(default)])
    parts = [_render_table(["option", "meaning", "default"], rows)] if rows else []
    parts += [f"[Shared options](#shared-options): {', '.join(others)}."] if others else []
    return "\n\n".join(parts)


def _render_table(header: list[str], rows: list[list[str]]) -> str:
    return "\n".join(f"| {' | '.join(row)} |" for row in [header, ["---"] * len(header), *rows])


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
def _find_shared() -> dict[str, dict[str, click.Option]]:
    """Return the options of several commands, by meaning and command."""
    users: dict[str, dict[str, click.Option]] = defaultdict(dict)
    for name in main.list_commands(click.Context(main)):
        for option in _list_options(name):
            users[_find_meaning(option)][name] = option
    return {meaning: options for meaning, options in users.items() if len(options) > 1}


def _find_common_default(meaning: str) -> str:
    defaults = {_describe(option)[1] for option in _find_shared()[meaning].values()}
    return defaults.pop() if len(defaults) == 1 else ""


def _describe(option: click.Option) -> tuple[str, str]:
    """Return the help and the default."""
    record = option.get_help_record(click.Context(main))
    assert record is not None
    text, _, default = record[1].partition("  [default: ")
    return text, re.sub(r"; \d+<=x.*", "", default.removesuffix("]"))


def _spell(option: click.Option) -> str:
    flags = ", ".join(f"`{flag}`" for flag in (*option.opts, *option.secondary_opts))
    if option.is_flag:
        return flags
    if isinstance(option.type, click.Choice) and not option.metavar:
        choices = ", ".join(f"`{choice}`" for choice in option.type.choices)
        return f"{flags}: {choices}"
    return f"{flags} {option.metavar or 'N'}"


def _mark(text: str) -> str:
    return _LITERAL.sub(lambda found: f"`{found[0].strip('`')}`", text).replace("|", r"\|")


if __name__ == "__main__":
    PAGE.write_text(update(PAGE.read_text("utf-8")), "utf-8")
