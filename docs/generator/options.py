"""The sections that the site adds to docs/reference/command-line.md, from the help of the commands."""

from __future__ import annotations

import re
from inspect import cleandoc
from textwrap import dedent
from typing import Final

import click

from dscheck.cli import main
from dscheck.cli.options.sections import SectionedCommand

_LITERAL: Final = re.compile(r"`[^`]*`|(?<![\w-])(?:--[a-z][a-z-]*|@\w+|\./[\w.:]*\w|\*(?= ))")
"""What a page shows as code: flags, decorators, paths, a wildcard, and what the help already marks."""


def render() -> str:
    return "\n\n".join(_render_command(name) for name in main.list_commands(click.Context(main)))


def _render_command(name: str) -> str:
    command = main.get_command(click.Context(main), name)
    assert command is not None
    ctx = click.Context(command, info_name=f"dscheck {name}")
    parts = [f"## dscheck {name}", f"```text\n{command.get_usage(ctx)}\n```"]
    for text in filter(None, (command.help, command.epilog)):
        parts += map(_render_paragraph, cleandoc(text).split("\n\n"))
    listed = [one for one in command.params if isinstance(one, click.Option) and not one.hidden]
    sections = command.group_options(ctx) if isinstance(command, SectionedCommand) else {"Options": listed}
    for title, options in sections.items():
        if options and title != "Help":
            rows = [[_spell(option), *map(_mark, _describe(option))] for option in options]
            parts.append(_render_table([title, "meaning", "default"], rows))
    return "\n\n".join(parts)


def _render_paragraph(text: str) -> str:
    """Click keeps the lines of a paragraph that begins with a backspace."""
    return f"```text{dedent(text[1:])}\n```" if text.startswith("\b") else _mark(text)


def _render_table(header: list[str], rows: list[list[str]]) -> str:
    return "\n".join(f"| {' | '.join(row)} |" for row in [header, ["---"] * len(header), *rows])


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
