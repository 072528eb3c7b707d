"""The short help, and the text of usage errors."""

from io import StringIO

import click

from dscheck.common.text import escape_unprintable


def list_usual_options(ctx: click.Context) -> list[tuple[str, str]]:
    """Return the rows of `-h`: the main options, or else all, each with the first sentence of its help."""
    main_flags = getattr(ctx.command, "main_options", ())
    names = {one.name for one in ctx.command.params if not main_flags or one.opts[0] in main_flags}
    params = ctx.command.get_params(ctx)
    options = [one for one in params if isinstance(one, click.Option) and one.expose_value]
    records = filter(None, (one.get_help_record(ctx) for one in options if one.name in names))
    rows = [(flags, text.partition(". ")[0].removesuffix(".") + ".") for flags, text in records]
    if of_model := [one.opts[0] for one in options if str(one.name).startswith("model_")]:
        rows.append(("--PARAMETER VALUE", f"The model has {', '.join(of_model)}."))
    return rows


def format_usage_error(error: click.ClickException) -> str:
    """Return the text of a click error. Its message may quote the input, so it is escaped to one line."""
    buffer = StringIO()
    error.show(buffer)
    message = error.format_message()
    return buffer.getvalue().replace(message, escape_unprintable(message))
