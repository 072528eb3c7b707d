"""Advice on a model's size: it may be too large to finish, or too small to show some bugs.

A model that holds with three servers may fail with four. Each mutant declares the parameters with which it is
caught. If those exceed the defaults, a pass at the default size is followed by:

    next      to rule out a bug like StaleQuorumSize: dscheck explore split_brain --servers 4
"""

import shlex
from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final

from dscheck.cli.output.console import show
from dscheck.common.formatting import join_with_and
from dscheck.common.option_names import qualify_flag
from dscheck.common.text import Line

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model
    from dscheck.checker.search.result import Result

FEASIBLE: Final = {
    "dscheck.models.consensus.raft.Raft": {
        "explore": ("raft --depth 12", "raft --nodes 2", "raft --terms 1 --engine symbolic"),
        "mutate": ("raft --nodes 2 --crashes 0",),
    }
}
"""For each model whose default size is too large, and each command: arguments with which it finishes."""
_LIMITS: Final = ("depth", "states", "time", "walks")
"""The options that end a search early."""


def format_feasible_options(model: type[Model]) -> str:
    """Return the options, after a space, with which `explore` finishes; empty if it needs none."""
    if (feasible := _find_feasible(model)) is None:
        return ""
    _, _, options = feasible["explore"][0].partition(" ")
    return f" {options}"


def _find_feasible(model: type[Model]) -> Mapping[str, Sequence[str]] | None:
    return FEASIBLE.get(f"{model.__module__}.{model.__qualname__}")


def warn_if_too_large(
    command: str, model: type[Model], params: Mapping[str, Any], options: Mapping[str, Any]
) -> None:
    """Print commands that finish, if the parameters are the defaults and no option ends the search.

    `command` is "explore" or "mutate", and `options` are its parsed options. The advice is about the default
    engine, "explicit", so the choice of another engine suppresses it, as a limit does.
    """
    feasible = _find_feasible(model)
    has_limit = options["engine"] != "explicit" or any(options.get(name) is not None for name in _LIMITS)
    is_default_size = all(params[name] == param.default for name, param in model.parameters().items())
    if not feasible or has_limit or not is_default_size:
        return
    text = f"{model.__name__} has too many states at its default size: the search will not finish. These do:"
    commands = (Line("note", f"  dscheck {command} {arguments}") for arguments in feasible[command])
    show([Line("warning", text), *commands], err=True)


def advise_larger_sizes(model: type[Model], params: Mapping[str, Any], reference: str) -> Iterator[Line]:
    """If `params` are the defaults, suggest the other sizes that the model's mutants need to be caught.

    `reference` is the model's name or file, as the user typed it.
    """
    defaults = {name: param.default for name, param in model.parameters().items()}
    if params != defaults:
        return
    mutants_by_flags: dict[str, list[str]] = {}
    for mutant in model.mutants:
        assert mutant.caught is not None
        needed = mutant.caught.params
        # A parameter that only the mutant has is left out.
        changed = {name: value for name, value in needed.items() if value != defaults.get(name, value)}
        # A changed flag or text has no order, and counts as larger.
        is_larger = any(type(value) is not int or value > defaults[name] for name, value in changed.items())
        # A bug that is caught at a smaller size normally shows at the default size too, and needs no advice.
        # `needs_params` marks the exceptions: bugs that show only with the declared values.
        if is_larger or (changed and mutant.caught.needs_params):
            flags = " ".join(_format_flag(name, changed[name]) for name in defaults if name in changed)
            mutants_by_flags.setdefault(flags, []).append(mutant.__name__)
    for flags, names in mutants_by_flags.items():
        command = f"dscheck explore {shlex.quote(reference)} {flags}"
        yield Line("note", f"  next      to rule out a bug like {join_with_and(names)}: {command}")


def advise_walks(result: Result, model: type[Model], arguments: Mapping[str, Any]) -> Iterator[Line]:
    """If a limit has stopped an exhaustive search, suggest random walks with the same model and checks.

    `arguments` are the parsed command line.
    """
    last = result if result.remainder is None else result.remainder
    if (
        last.stop not in ("states", "time", "memory")
        or result.request.walks
        or not last.states
        or last.finding
    ):
        return
    words = [shlex.quote(arguments["model"])]
    if arguments["mutant"]:
        words.append(_format_flag("mutant", arguments["mutant"]))
    defaults = {name: param.default for name, param in model.parameters().items()}
    # With --mutant, the defaults on the command line are the values with which that mutant is caught.
    if model.caught:
        defaults.update(model.caught.params)
    words += (_format_flag(name, value) for name, value in result.params.items() if value != defaults[name])
    words += (_format_flag("property", name) for name in result.request.properties or ())
    if arguments["deadlock"] is not None:
        words.append(_format_flag("deadlock", arguments["deadlock"]))
    if result.request.keep_going:
        words.append(qualify_flag("--keep-going") if "keep_going" in defaults else "--keep-going")
    yield Line("note", f"  next      to look deeper: dscheck explore {' '.join(words)} --walks --time 1m")


def _format_flag(name: str, value: object) -> str:
    flag = name.replace("_", "-")
    if isinstance(value, bool):
        return f"--{flag}" if value else f"--no-{flag}"
    return f"--{flag} {shlex.quote(str(value))}"
