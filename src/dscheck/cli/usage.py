"""Usage errors, with the same text and exit code under every supported version of click."""

from __future__ import annotations

from io import StringIO

import click

from dscheck.cli.output.console import show
from dscheck.common.spelling import similar_names
from dscheck.common.text import Line, escape_unprintable


class UsageCommand(click.Command):
    """A command for which `no_args_is_help` is an error. Click 8.1 would exit with 0, which means "holds"."""

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        if not args and self.no_args_is_help and not ctx.resilient_parsing:
            show([Line("plain", line) for line in ctx.get_help().split("\n")], err=True)
            ctx.exit(click.UsageError.exit_code)
        return super().parse_args(ctx, args)


def format_usage_error(error: click.ClickException) -> str:
    """Return the text of a click error, with better suggestions for an unknown option.

    Its message may quote the input, so it is escaped to a single line.
    """
    if isinstance(error, click.NoSuchOption):
        similar = " or ".join(map(repr, similar_names(error.option_name, error.possibilities or ())))
        suggestion = f" Did you mean {similar}?" if similar else ""
        error = click.UsageError(f"No such option {error.option_name!r}.{suggestion}", error.ctx)
    buffer = StringIO()
    error.show(buffer)
    message = error.format_message()
    return buffer.getvalue().replace(message, escape_unprintable(message))
