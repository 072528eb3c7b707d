"""Click options that are derived from the fields of a request, and the parsers of their values.

`request_options` turns the field

    time: Annotated[float | None, Option("Limits", "duration", "Time limit.")] = None

into the option `--time T`, which the help lists under "Limits", and which parses `5m` as 300 seconds.
"""

import re
from collections.abc import Callable, Mapping
from dataclasses import fields
from pathlib import Path
from typing import Annotated, Any, Final, get_args, get_origin, get_type_hints

import click

from dscheck.cli.options.sections import Decorator, option, stack
from dscheck.common.options import Option
from dscheck.common.shared_options import ACCEPT, ALLOW_VACUOUS, STRICT

_MAX_INTEGER: Final = 2**63 - 1
"""The largest number that the engine accepts."""
_MAX_SECONDS: Final = 10**9
"""About thirty years."""


class OppositeFlagsError(click.UsageError):
    """Both `--strict` and `--allow-vacuous` were given."""


def request_options(request_type: type, **attributes: Mapping[str, Any]) -> Decorator:
    """`attributes` has further arguments of `click.option`, such as a callback, by field name."""
    hints = get_type_hints(request_type, include_extras=True)
    options = []
    for field in fields(request_type):
        if get_origin(hints[field.name]) is Annotated:
            value_type, declaration = get_args(hints[field.name])
            further = attributes.get(field.name, {})
            options.append(derive_option(field.name, declaration, field.default, value_type, **further))
    return stack(*options)


def derive_option(
    name: str, declaration: Option, default: Any = None, value_type: object = None, **attributes: Any
) -> Decorator:
    """Return a decorator that adds the click option for a declaration.

    `value_type` is the field's type, from whose `Literal` a choice takes its values. `attributes` override
    the derived arguments of `click.option`.
    """
    flag = name.replace("_", "-")
    flags = declaration.flags or (f"--{flag}",)
    derived: dict[str, Any] = {"default": default, "help": declaration.help}
    derived.update(no_effect=declaration.no_effect, disables=declaration.disables)
    match declaration.kind:
        case "flag":
            derived.update(is_flag=True)
        case "switch":
            flags = (f"--{flag}/--no-{flag}",)
            # Unless a switch is on by default, it is None if neither spelling is given.
            derived.update(default=default or None)
        case "choice":
            derived.update(type=click.Choice(declaration.choices or get_args(value_type)), show_default=True)
        case "integer":
            parser = integer_parser(declaration.minimum, declaration.maximum)
            derived.update(type=parser, metavar="N", show_default=True)
        case "number":
            derived.update(type=parse_positive, metavar="N")
        case "duration":
            derived.update(type=parse_seconds, metavar="T", show_default=True)
            derived.update(default=None if default is None else f"{default:g}s")
        case "size":
            derived.update(type=parse_size, metavar="B")
        case "file":
            derived.update(type=click.Path(dir_okay=False, path_type=Path), metavar="FILE")
        case "folder":
            derived.update(type=click.Path(file_okay=False, path_type=Path), metavar="DIR")
        case "text":
            derived.update(metavar="NAME")
    if declaration.default_text:
        derived.update(help=f"{declaration.help}  [default: {declaration.default_text}]", show_default=False)
    if declaration.metavar:
        derived.update(metavar=declaration.metavar)
    if declaration.is_repeatable:
        derived.update(multiple=True, default=(), show_default=False)
    if name in ("strict", "allow_vacuous"):
        derived.update(callback=_refuse_opposite_flags)
    return option(declaration.section, name, *flags, **derived | attributes)


def _refuse_opposite_flags(ctx: click.Context, _: click.Parameter, is_set: bool) -> bool:
    """Refuse the second of `--strict` and `--allow-vacuous`; the first is in `ctx.params` by then."""
    if is_set and (ctx.params.get("strict") or ctx.params.get("allow_vacuous")):
        raise OppositeFlagsError("--strict and --allow-vacuous are opposites; use only one of them")
    return is_set


def strictness_options(section: str) -> Decorator:
    return stack(
        derive_option("accept", ACCEPT.adapt(section=section)),
        derive_option("allow_vacuous", ALLOW_VACUOUS.adapt(section=section), default=False),
        derive_option("strict", STRICT.adapt(section=section), default=False),
    )


def integer_parser(minimum: int | None = None, maximum: int | None = None) -> Callable[[str | int], int]:
    minimum = -_MAX_INTEGER if minimum is None else minimum
    maximum = _MAX_INTEGER if maximum is None else maximum

    def convert(text: str | int) -> int:
        try:
            value = int(text)
        except ValueError:
            raise click.BadParameter(f"{text!r} is not an integer") from None
        if value < minimum:
            raise click.BadParameter(f"{value} is too small; use {minimum} or more")
        if value > maximum:
            raise click.BadParameter(f"{value} is too large; use {maximum} or less")
        return value

    return convert


def parse_positive(text: str | float) -> float:
    try:
        if float(text) > 0:
            return float(text)
    except ValueError:
        pass
    raise click.BadParameter(f"{text!r} is not valid; use a number above 0")


def parse_seconds(text: str) -> float:
    units = {"": 1, "ms": 0.001, "s": 1, "m": 60, "min": 60, "h": 3600}
    return _parse_quantity(text, units, "a time such as 90, 90s, 5m or 2h", _MAX_SECONDS)


def parse_size(text: str) -> int:
    prefixes = {prefix: 1024**power for power, prefix in enumerate(["", "k", "m", "g", "t"])}
    units = {f"{prefix}{unit}": factor for prefix, factor in prefixes.items() for unit in ("", "b", "ib")}
    return max(1, int(_parse_quantity(text, units, "a size such as 500M or 2G", _MAX_INTEGER // 2)))


def _parse_quantity(text: str, units: dict[str, float], expected: str, maximum: int) -> float:
    """`units` has the factor of each unit, and `expected` describes a valid value in errors."""
    match = re.fullmatch(r"(?P<number>\d+(?:\.\d+)?)\s*(?P<unit>[a-z]*)", text.strip().lower())
    if match is None or match["unit"] not in units or float(match["number"]) == 0:
        raise click.BadParameter(f"{text!r} is not valid; use {expected}")
    value = float(match["number"]) * units[match["unit"]]
    if value > maximum:
        raise click.BadParameter(f"{text!r} is too large; use {expected}")
    return value


def text_options(section: str) -> Decorator:
    size_help = "Maximum decompressed size of a file.  [default: the larger of 1G and 100 times its size]"
    return stack(
        option(section, "--truncated", is_flag=True, default=None, help="Ignore an incomplete last line."),
        option(section, "--ignore-lines", metavar="REGEX", help="Skip lines that contain a match of REGEX."),
        option(section, "--encoding", metavar="NAME", help="Text encoding.  [default: detected]"),
        option(
            section, "--max-line", type=parse_size, metavar="B", help="Maximum line length.  [default: 1G]"
        ),
        option(section, "--max-size", type=parse_size, metavar="B", help=size_help),
    )
