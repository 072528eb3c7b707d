"""Values of options, and the options that a model adds."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Any, Final

import click

from dscheck.cli.help_sections import Option, option

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model
    from dscheck.checker.notation.parameters import Param

PREFIX: Final = "model_"
"""Before the name of a model's parameter, so that none is mistaken for an argument of the search."""

_MOST: Final = 2**63 - 1
"""No number may be larger: the engine counts so far, and nobody waits for more."""
_LONGEST: Final = 10**9
"""Seconds: thirty years."""


def number(least: int | None = None, most: int | None = None) -> Callable[[str | int], int]:
    """The type of an option: a whole number within limits."""
    least, most = -_MOST if least is None else least, _MOST if most is None else most

    def convert(text: str | int) -> int:
        try:
            value = int(text)
        except ValueError:
            raise click.BadParameter(f"{text!r} is not a whole number") from None
        if value < least:
            raise click.BadParameter(f"{value} is too small: write {least} or more")
        if value > most:
            raise click.BadParameter(f"{value} is too large: write {most} or less")
        return value

    return convert


def seconds(text: str) -> float:
    """The type of an option: a time such as 90, 90s, 5m or 2h."""
    units = {"": 1, "s": 1, "m": 60, "min": 60, "h": 3600}
    return _quantity(text, units, "a time such as 90, 90s, 5m or 2h", _LONGEST)


def size(text: str) -> int:
    """The type of an option: a number of bytes such as 500M or 2G."""
    prefixes = {prefix: 1024**power for power, prefix in enumerate(["", "k", "m", "g", "t"])}
    units = {f"{prefix}{unit}": factor for prefix, factor in prefixes.items() for unit in ("", "b", "ib")}
    return max(1, int(_quantity(text, units, "an amount such as 500M or 2G", _MOST // 2)))


def _quantity(text: str, units: dict[str, int], advice: str, most: int) -> float:
    match = re.fullmatch(r"(\d+(?:\.\d+)?)\s*([a-z]*)", text.strip().lower())
    if match is None or match[2] not in units or float(match[1]) == 0:
        raise click.BadParameter(f"{text!r}: write {advice}")
    value = float(match[1]) * units[match[2]]
    if value > most:
        raise click.BadParameter(f"{text!r} is too much: write {advice}")
    return value


def model_options(model: type[Model]) -> Iterator[Option]:
    """One option for each parameter and budget of a model; for a mutant, set to show its mistake."""
    caught = model.caught.params if model.caught else {}
    for name, param in model.parameters().items():
        flag = name.replace("_", "-")
        yield Option(
            [f"{PREFIX}{name}", f"--{flag}/--no-{flag}" if isinstance(param.default, bool) else f"--{flag}"],
            section="Faults" if param.fault else "Parameters of the model",
            default=caught.get(name, param.default),
            show_default=True,
            help=param.help or None,
            **_type(param),
        )


def _type(param: Param) -> dict[str, Any]:
    if isinstance(param.default, bool):
        return {}
    if isinstance(param.default, int):
        return {"type": number(param.least, param.most), "metavar": "N"}
    return {"type": str, "metavar": "TEXT"}


def allow_vacuous(section: str) -> Callable[[Any], Any]:
    """A decorator: the option that accepts a run despite the doubts in its account."""
    text = "Report holds even if nothing could have failed, or omitted input may hide a violation."
    return option(section, "--allow-vacuous", is_flag=True, help=text)


def on_cluster(section: str) -> Callable[[Any], Any]:
    """A decorator: the option that shares work among machines."""
    told = "Work on a Ray cluster: auto, local, or HOST:PORT."
    return option(section, "--cluster", metavar="WHERE", help=told)
