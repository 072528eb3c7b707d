"""Options in messages: keywords when dscheck is called from Python, flags when it runs as a command.

A message names an option with `format_option`, and the command line selects the other spelling:

>>> format_option("order", "time")
'order="time"'
>>> with use_formatter(format_flag):
...     format_option("order", "time")
'--order time'
"""

import shlex
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Final

OptionFormatter = Callable[[str, str], str]

_LIST_OPTIONS: Final = {"accept", "consistency"}
"""The options whose value is a list in Python."""
_RESERVED: Final = {
    "explore": "mutant property deadlock no-deadlock audit coverage engine layers no-layers depth states "
    "time memory workers walks length seed json html svg mermaid dot sarif junit progress no-progress",
    "graph": "mutant depth limit svg dot graphml",
    "mutate": "mutant",
    "prove": "mutant property k houdini search time memory json html progress no-progress",
    "step": "mutant",
    "sweep": "mutants depth time memory jobs into json",
}
RESERVED_FLAGS: Final = {
    command: frozenset(f"--{name}" for name in f"help {names}".split())
    for command, names in _RESERVED.items()
}
"""By command, the flags that a model's parameter cannot have. Never add one: that would break existing models
with a parameter of that name."""


def format_keyword(name: str, value: str) -> str:
    """Format an option as a keyword argument: `order="time"`, `truncated=True`, `columns`."""
    if not value:
        return name
    if value in ("True", "False"):
        return f"{name}={value}"
    return f'{name}=["{value}"]' if name in _LIST_OPTIONS else f'{name}="{value}"'


def format_flag(name: str, value: str) -> str:
    """Format an option as it is typed in a shell: `--order time`, `--truncated`, `--no-layers`."""
    flag = f"--{name.replace('_', '-')}"
    if value == "False":
        return f"--no-{flag[2:]}"
    return flag if value in ("", "True") else f"{flag} {shlex.quote(value)}"


def qualify_flag(flag: str) -> str:
    """Return the spelling of a flag that works even if the model has a parameter of the same name."""
    return f"--dscheck-{flag.removeprefix('--')}"


_formatter: ContextVar[OptionFormatter] = ContextVar("option formatter", default=format_keyword)


def current_formatter() -> OptionFormatter:
    return _formatter.get()


@contextmanager
def use_formatter(formatter: OptionFormatter) -> Iterator[None]:
    """Select how the messages that are created in this block name options."""
    token = _formatter.set(formatter)
    try:
        yield
    finally:
        _formatter.reset(token)


def format_option(name: str, value: str = "") -> str:
    return _formatter.get()(name, value)


def format_repeated_option(name: str, values: Iterable[str]) -> str:
    """Format an option with several values: `accept=["a", "b"]`, or `--accept a --accept b`."""
    if current_formatter() is format_keyword:
        return format_keyword(name, '", "'.join(values))
    return " ".join(format_option(name, value) for value in values)
