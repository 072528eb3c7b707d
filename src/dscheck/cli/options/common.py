"""Parsers of option values, shared options, and the options for a model's parameters."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Any, Final

import click

from dscheck.cli.options.sections import Option, option, stack

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model
    from dscheck.checker.notation.parameters import Param

PREFIX: Final = "model_"
"""Prepended to the names of model parameters, so that they cannot collide with arguments of the search."""

_MAX_INTEGER: Final = 2**63 - 1
"""The largest number that the engine accepts."""
_MAX_SECONDS: Final = 10**9
"""About thirty years."""


def integer_parser(minimum: int | None = None, maximum: int | None = None) -> Callable[[str | int], int]:
    """Return a parser of integers within the inclusive bounds."""
    minimum, maximum = (
        -_MAX_INTEGER if minimum is None else minimum,
        _MAX_INTEGER if maximum is None else maximum,
    )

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


def parse_seconds(text: str) -> float:
    """Parse a duration such as 90, 90s, 5m or 2h."""
    units = {"": 1, "s": 1, "m": 60, "min": 60, "h": 3600}
    return _parse_quantity(text, units, "a time such as 90, 90s, 5m or 2h", _MAX_SECONDS)


def parse_size(text: str) -> int:
    """Parse a number of bytes such as 500M or 2G."""
    prefixes = {prefix: 1024**power for power, prefix in enumerate(["", "k", "m", "g", "t"])}
    units = {f"{prefix}{unit}": factor for prefix, factor in prefixes.items() for unit in ("", "b", "ib")}
    return max(1, int(_parse_quantity(text, units, "a size such as 500M or 2G", _MAX_INTEGER // 2)))


def _parse_quantity(text: str, units: dict[str, int], expected: str, maximum: int) -> float:
    match = re.fullmatch(r"(\d+(?:\.\d+)?)\s*([a-z]*)", text.strip().lower())
    if match is None or match[2] not in units or float(match[1]) == 0:
        raise click.BadParameter(f"{text!r} is not valid; use {expected}")
    value = float(match[1]) * units[match[2]]
    if value > maximum:
        raise click.BadParameter(f"{text!r} is too large; use {expected}")
    return value


def model_options(model: type[Model]) -> Iterator[Option]:
    """Yield an option for each parameter and fault budget.

    A mutant's defaults are those that expose its bug.
    """
    caught = model.caught.params if model.caught else {}
    for name, param in model.parameters().items():
        flag = name.replace("_", "-")
        yield Option(
            [f"{PREFIX}{name}", f"--{flag}/--no-{flag}" if isinstance(param.default, bool) else f"--{flag}"],
            section="Faults" if param.fault else "Model parameters",
            default=caught.get(name, param.default),
            show_default=True,
            help=param.help or None,
            **_get_type_attributes(param),
        )


def _get_type_attributes(param: Param) -> dict[str, Any]:
    if isinstance(param.default, bool):
        return {}
    if isinstance(param.default, int):
        return {"type": integer_parser(param.least, param.most), "metavar": "N"}
    return {"type": str, "metavar": "TEXT"}


def allow_vacuous(section: str) -> Callable[[Any], Any]:
    """Return a decorator that adds `--allow-vacuous`, which accepts a run despite its account's doubts."""
    text = (
        "Report 'holds' instead of 'undecided' when the run tested nothing, or when ignored input "
        "could hide a violation."
    )
    return option(section, "--allow-vacuous", is_flag=True, is_eager=True, help=text)


def strict_option(section: str) -> Callable[[Any], Any]:
    """Return a decorator that adds `--strict`, the opposite of `--allow-vacuous`."""
    text = (
        "Report 'undecided' instead of 'holds' after any warning, or if any input was neither used nor "
        "explicitly ignored."
    )
    return option(section, "--strict", is_flag=True, callback=_refuse_with_allow_vacuous, help=text)


class OppositeFlagsError(click.UsageError):
    """Both `--strict` and `--allow-vacuous` were given."""


def _refuse_with_allow_vacuous(context: click.Context, _: click.Parameter, strict: bool) -> bool:
    if strict and context.params.get("allow_vacuous"):  # known by now, because that option is eager
        raise OppositeFlagsError("--strict and --allow-vacuous are opposites; use only one of them")
    return strict


def cluster_option(section: str) -> Callable[[Any], Any]:
    """Return a decorator that adds `--cluster`."""
    help_text = (
        "Run on a Ray cluster: HOST:PORT of its head, auto (the running one) or local (start one on "
        "this machine)."
    )
    return option(section, "--cluster", metavar="ADDRESS", help=help_text)


def text_options(section: str) -> Callable[[Any], Any]:
    """Return a decorator that adds the options for decompressing a file and splitting it into lines."""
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
