"""Parsing of levels with bounds on staleness, such as `bounded-staleness:k=2,t=100ms` or `eventual(t=5s)`.

The bounds say how old the result of a read may be: `k` in versions, and `t` in time.

>>> parse("bounded-staleness:k=2,t=100ms")
BoundedLevel(name='bounded-staleness', versions=2, time=100000000)
>>> str(parse("eventual(t=5000ms)"))
'eventual:t=5s'
"""

import re
from dataclasses import dataclass
from fractions import Fraction
from typing import Final

from dscheck.common.errors import DscheckError

_UNITS: Final = {"ns": 1, "us": 10**3, "ms": 10**6, "s": 10**9, "min": 60 * 10**9, "h": 3600 * 10**9}
_MAX_NANOSECONDS: Final = 2**62
"""Small enough that adding it to a timestamp cannot overflow."""
_ABBREVIATIONS: Final = {
    "cc": "causal-consistency",
    "ccv": "causal-convergence",
    "cm": "causal-memory",
    "eventual-consistency": "eventual",
}


@dataclass(frozen=True, slots=True)
class BoundedLevel:
    name: str
    versions: int | None = None
    """k: a read returns one of the k latest versions."""
    time: int | None = None
    """t in nanoseconds: a read returns a value that was current within the last t."""

    def __str__(self) -> str:
        bounds = []
        if self.versions is not None:
            bounds.append(f"k={self.versions}")
        if self.time is not None:
            bounds.append(f"t={_format_exact(self.time)}")
        return f"{self.name}:{','.join(bounds)}" if bounds else self.name


def parse_name(level: str) -> str:
    """Return a level's name without its bounds, with abbreviations expanded."""
    name = re.split(r"[:(]", level.strip(), maxsplit=1)[0]
    return _ABBREVIATIONS.get(name, name)


def parse(level: str) -> BoundedLevel:
    syntax = re.fullmatch(r"([\w-]+)(?::(.*)|\((.*)\))?", level.strip())
    if not syntax:
        raise DscheckError(
            f"invalid level {level!r}. Write a name with optional bounds, "
            "as in `bounded-staleness:k=2,t=100ms`"
        )
    after_colon, in_parentheses = syntax[2], syntax[3]
    versions = time = None
    for part in filter(None, re.split(r"[,;\s]+", after_colon or in_parentheses or "")):
        name, _, value = part.partition("=")
        if {"k": versions, "t": time}.get(name) is not None:
            raise DscheckError(f"{level}: {name} is given twice")
        if name == "k" and re.fullmatch(r"\d{1,12}", value) and int(value) > 0:
            versions = int(value)
        elif name == "t" and (duration := re.fullmatch(r"(\d{1,19}(?:\.\d{1,9})?)(ns|us|ms|s|min|h)", value)):
            number, unit = duration.groups()
            exact = Fraction(number) * _UNITS[unit]
            if exact.denominator != 1:
                raise DscheckError(f"{level}: {part} is not a whole number of nanoseconds")
            if exact >= _MAX_NANOSECONDS:
                raise DscheckError(f"{level}: {part} is too large")
            time = int(exact)
        else:
            raise DscheckError(
                f"{level}: invalid bound {part!r}. Write k=2 for versions (k=1 is the latest), "
                f"or t=100ms for time (units: {', '.join(_UNITS)})"
            )
    level_name = parse_name(level)
    # Eventual consistency, also that of Azure Cosmos DB, sets no limit on the versions that a read may miss.
    if versions is not None and level_name in ("eventual", "cosmos-eventual"):
        raise DscheckError(f"{level}: {level_name} takes a time bound t, but no version bound k")
    return BoundedLevel(level_name, versions, time)


def _format_exact(nanoseconds: int) -> str:
    short = format_span(nanoseconds)
    parsed = re.fullmatch(r"(\d+(?:\.\d+)?)([a-z]+)", short)
    is_exact = parsed is not None and Fraction(parsed[1]) * _UNITS[parsed[2]] == nanoseconds
    return short if is_exact else f"{nanoseconds}ns"


def format_span(nanoseconds: int) -> str:
    """Format nanoseconds in the syntax of `parse`: `100ms`, `2.5s`."""
    for unit in ("min", "s", "ms", "us"):
        if nanoseconds >= _UNITS[unit] or (unit == "us" and nanoseconds > 0 and nanoseconds % 1000 == 0):
            return f"{nanoseconds / _UNITS[unit]:.6g}{unit}"
    return f"{nanoseconds}ns"
