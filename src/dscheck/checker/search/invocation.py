"""The command, or else the Python call, that repeats a search and finds the same counterexample.

A report prints it in its row `repeat`, with only the arguments that differ from their defaults:

    dscheck explore single_copy_register --mutant ReadsFromOtherServer
    explore(Likes())

The second form is for a search that the command line cannot express, as of a class in a notebook.
"""

import os
import shlex
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, fields
from pathlib import Path
from typing import Any, Final

from dscheck.checker.catalogue import Reference, find_reference, format_path
from dscheck.checker.notation.model import Model
from dscheck.checker.search.request import UNLIMITED_WALKS, Request, checks_deadlock
from dscheck.common.files import find_working_directory
from dscheck.common.option_names import RESERVED_FLAGS, qualify_flag

_OMITTED: Final = ("time", "memory", "disk", "cluster", "stuck")
"""These fields of a request are specific to a machine, or internal. They do not affect the counterexample."""


@dataclass(frozen=True, slots=True)
class Invocation:
    """The arguments of a search that differ from their defaults."""

    model: str
    """The name of its class."""
    reference: Reference | None
    """How the command line names the model; None if it cannot run this search."""
    params: Mapping[str, Any]
    options: Mapping[str, Any]
    param_flags: frozenset[str]
    """The flags of the model's parameters. An option with the same flag is spelt as in `--dscheck-symmetry`.
    """
    folder: Path | None
    """The working directory. A file within it is named by a relative path; with None, no file is."""

    def __str__(self) -> str:
        return self._format_call() if self.reference is None else " ".join(self._list_words(self.reference))

    def _format_call(self) -> str:
        params = ", ".join(f"{name}={value!r}" for name, value in self.params.items())
        options = "".join(f", {name}={value!r}" for name, value in self.options.items())
        return f"explore({self.model}({params}){options})"

    def _list_words(self, reference: Reference) -> Iterator[str]:
        yield "dscheck explore"
        file = reference.file
        if self.folder is not None and Path(file).is_relative_to(self.folder):
            file = format_path(Path(file).relative_to(self.folder))
        yield quote_word(f"{file}:{reference.name}" if reference.name else file)
        if reference.mutant:
            yield _format_option("--mutant", reference.mutant)
        yield from (_format_option(_to_flag(name, value), value) for name, value in self.params.items())
        for name, value in self.options.items():
            if name == "properties":
                yield from (_format_option("--property", selected) for selected in value)
            elif name == "accept":
                flag = qualify_flag("--accept") if "--accept" in self.param_flags else "--accept"
                yield from (_format_option(flag, accepted) for accepted in value)
            elif name == "walks" and value == UNLIMITED_WALKS:
                yield "--walks"
            else:
                flag = _to_flag(name, value)
                yield _format_option(
                    qualify_flag(flag) if _to_flag(name) in self.param_flags else flag, value
                )


def build_invocation(model: Model, request: Request, engine: str) -> Invocation:
    """Describe a search. `engine` has found the counterexample; another one may find a different one."""
    cls = type(model)
    values = {field.name: getattr(request, field.name) for field in fields(request)}
    values.update(engine=engine)
    if engine == "explicit":
        values.update(layers=None)
    defaults = {field.name: field.default for field in fields(request)} | {"deadlock": checks_deadlock(cls)}
    options = {
        name: value for name, value in values.items() if name not in _OMITTED and value != defaults[name]
    }
    if not request.stuck and model.layout.processes:
        options["deadlock"] = False
    flags = frozenset(map(_to_flag, cls.parameters()))
    reference = find_reference(cls)
    # The command line cannot express a parameter whose flag always belongs to dscheck, such as `--depth`, or
    # an empty selection of properties.
    if flags & RESERVED_FLAGS["explore"] or options.get("properties") == ():
        reference = None
    default_params = {name: param.default for name, param in cls.parameters().items()}
    # A mutant's `caught` has the parameters that expose its bug. With `--mutant`, those are the defaults.
    if reference is not None and cls.caught:
        default_params.update(cls.caught.params)
    params = {name: value for name, value in model.params.items() if value != default_params.get(name, value)}
    return Invocation(cls.__name__, reference, params, options, flags, find_working_directory())


def _to_flag(name: str, value: object = True) -> str:
    """Return the flag of a keyword: `--accept-walks`, or `--no-deadlock` for the value False."""
    return f"--{'no-' if value is False else ''}{name.replace('_', '-')}"


def _format_option(flag: str, value: object) -> str:
    if isinstance(value, bool):
        return flag
    text = str(value)
    return f"{flag}{'=' if text.startswith('-') else ' '}{quote_word(text)}"


def quote_word(word: str) -> str:
    """Quote a word for a shell. Reports escape unprintable characters, so these need `$'...'`."""
    if word.isprintable():
        return shlex.quote(word)
    plain = (
        chr(byte) if 32 <= byte < 127 and byte not in b"'\\" else f"\\{byte:03o}"
        for byte in os.fsencode(word)
    )
    return f"$'{''.join(plain)}'"
