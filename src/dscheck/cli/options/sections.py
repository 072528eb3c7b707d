"""Commands whose help shows their options under headings, and that list the options without effect."""

from collections.abc import Callable, Mapping, Sequence
from copy import copy
from typing import Any, Final

import click

from dscheck.cli.options.ineffective import describe_ineffective_options
from dscheck.cli.output.console import show
from dscheck.common.options import Case
from dscheck.common.text import Line, escape_lines

Decorator = Callable[[Any], Any]

ARGUMENTS: Final = "dscheck.arguments"
"""The key in `Context.meta` of the command's arguments."""
MAIN_SECTION: Final = "Main options"
_LAST_SECTIONS: Final = ("Limits", "Long searches", "Random walks", "Output", "Help")
"""The help shows these after the sections that are special to a command."""


class SectionedOption(click.Option):
    """An option that the help lists under a section heading.

    Its `aliases` are flags that are accepted, but not listed. `no_effect` and `disables` are as in `Option`.
    """

    def __init__(
        self,
        *args: Any,
        section: str,
        aliases: Sequence[str] = (),
        no_effect: Sequence[Case] = (),
        disables: Sequence[str] = (),
        **attributes: Any,
    ) -> None:
        super().__init__(*args, **attributes)
        self.section, self.aliases, self.no_effect, self.disables = section, aliases, no_effect, disables

    def add_to_parser(self, parser: Any, ctx: click.Context) -> None:
        """Register the aliases too, on a copy, because the help lists the flags of the original."""
        with_aliases = copy(self) if self.aliases else self
        # The alias of a switch has the form `--name/--no-name`.
        pairs = [alias.partition("/") for alias in self.aliases]
        with_aliases.opts = [*self.opts, *(on for on, _, _ in pairs)]
        with_aliases.secondary_opts = [*self.secondary_opts, *(off for _, _, off in pairs if off)]
        click.Option.add_to_parser(with_aliases, parser, ctx)


class SectionedCommand(click.Command):
    """The base class of dscheck's commands."""

    def __init__(self, *args: Any, main_options: Sequence[str] = (), **attributes: Any) -> None:
        """`main_options` are the flags that most users need, with which the help begins."""
        super().__init__(*args, **attributes)
        self.main_options = main_options

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        ctx.meta[ARGUMENTS] = list(args)
        return super().parse_args(ctx, args)

    def invoke(self, ctx: click.Context) -> Any:
        unused = list(describe_ineffective_options(ctx, self.resolve_options(ctx)))
        if unused and ctx.params.get("strict"):
            raise click.UsageError(f"{unused[0]}, and a strict check refuses unused input; leave it out")
        show((Line("note", f"unused: {text}") for text in unused), err=True)
        return super().invoke(ctx)

    def resolve_options(self, ctx: click.Context) -> Mapping[str, Any]:
        """Return the values of all options, which decide whether one has an effect.

        A subclass may add values from other sources, as `follow` adds a mapping from the model's own file.
        """
        return ctx.params

    def get_help(self, ctx: click.Context) -> str:
        """Return the help, escaped because parts of it come from the model."""
        return escape_lines(super().get_help(ctx))

    def group_options(self, ctx: click.Context) -> dict[str, list[click.Option]]:
        """Return the options that the help lists, by heading and in its order."""
        listed = [one for one in self.get_params(ctx) if isinstance(one, click.Option) and not one.hidden]
        # By name, since a parameter of the model may have taken an option's flag.
        names = {flag: param.name for param in self.params for flag in param.opts}
        main = [one for flag in self.main_options for one in listed if one.name == names[flag]]
        sections = {MAIN_SECTION: main} if main else {}
        for one in listed:
            if one not in main:
                sections.setdefault(getattr(one, "section", "Help"), []).append(one)
        last = {title: sections.pop(title) for title in _LAST_SECTIONS if title in sections}
        return sections | last

    def format_options(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        for title, options in self.group_options(ctx).items():
            with formatter.section(title):
                formatter.write_dl([record for one in options if (record := one.get_help_record(ctx))])


def option(section: str, *names: str, **attributes: Any) -> Decorator:
    return click.option(*names, cls=SectionedOption, section=section, **attributes)


def stack(*decorators: Decorator) -> Decorator:
    """Combine decorators into one, as if they were written above a function in this order."""

    def apply(function: Any) -> Any:
        for decorator in reversed(decorators):
            function = decorator(function)
        return function

    return apply
