"""The fixes for mistakes on the command line: an unknown command or option, or a file for another command.

They only change the text of an error, so a command that succeeds never imports this module.
"""

import os
import shlex
from collections.abc import Iterable, Iterator, Sequence
from difflib import get_close_matches
from itertools import pairwise, takewhile
from pathlib import Path
from typing import Final

import click

from dscheck.checker.catalogue import find
from dscheck.cli.options.switch_values import explain_switch_value
from dscheck.common.errors import DscheckError
from dscheck.common.spelling import suggest

_FOREIGN_COMMANDS: Final = {
    "explore MODEL": "check run test tlc mc spin pan search typecheck parse compile lint",
    "explore MODEL --walks": "run walk fuzz",
    "verify HISTORY": "check analyze analyse elle knossos validate",
    "simulate WORKLOAD -- ./node": "test maelstrom",
    "record SYSTEM": "test test-all jepsen",
    "step MODEL": "repl serve debug",
    "new FILE": "init create",
    "guide": "help doc docs man",
    "--version": "version",
}
"""What to run instead of the commands of TLC, Apalache, Quint, SPIN, Maelstrom, Jepsen and elle-cli."""
_FOREIGN_OPTIONS: Final = {
    "--property": "invariant invariants inv temporal ltl N",
    "--depth": "max-steps max-depth dfid m",
    "--walks": "simulate generate max-samples n-traces",
    "--keep-going": "continue c e",
    "--no-deadlock": "deadlock E",
    "--workers": "threads n-threads j",
    "--checkpoint": "recover metadir",
    "--verbose": "verbosity v",
    "--json": "out output dumpTrace o",
    "--html": "out output directory plot-format o d",
    "--consistency": "consistency-models anomalies level isolation c",
    "--model": "m workload type",
    "--fault": "nemesis",
    "--for": "time-limit duration",
    "--time": "timeout",
    "--nodes": "node-count n",
    "--clients": "concurrency",
    "--runs": "test-count",
}
"""Likewise for their options, unless the spelling already suggests that of dscheck."""
_EXPLORE: Final = "To check a model, run dscheck explore {0}"
_HISTORY_COMMANDS: Final = ("verify", "stats", "convert")
_MODEL_COMMANDS: Final = ("explore", "step", "graph", "sweep", "prove", "mutate", "follow", "conform")


def suggest_command(typed: str, commands: Iterable[str]) -> str:
    meant = [f"`dscheck {ours}`" for ours, theirs in _FOREIGN_COMMANDS.items() if typed in theirs.split()]
    if meant:
        return f"Did you mean {' or '.join(meant)}?"
    return _redirect("", typed) or suggest(typed, commands, "dscheck -h")


def explain_error(
    error: click.UsageError | DscheckError, ctx: click.Context, typed: Sequence[str]
) -> Exception:
    """Return the error, or one that has the fix and the same exit code."""
    own_context = getattr(error, "ctx", None)
    args = list(takewhile(lambda arg: arg != "--", typed))
    original = str(error) if isinstance(error, DscheckError) else error.format_message()
    text = explain_switch_value(own_context or ctx, args, original)
    if not text and isinstance(error, click.NoSuchOption):
        text = _explain_unknown_option(own_context or ctx, error.option_name, typed)
    if (text or not isinstance(ctx.command, click.Group)) and (fix := _explain_arguments(ctx.command, args)):
        # The errors of these commands would advise how to repair the file.
        if ctx.command.name in (*_HISTORY_COMMANDS, "replay", "resume"):
            text = f"dscheck {ctx.command.name} does not take this kind of input"
        text = f"{(text or original).removesuffix('.')}. {fix}".replace("?. ", "? ")
    if not text and ctx.command.name == "record" and "--" in typed and isinstance(error, click.UsageError):
        text = f"{original}. To test a node program, run dscheck simulate WORKLOAD -- ./node"
    if not text:
        return error
    return DscheckError(text) if isinstance(error, DscheckError) else click.UsageError(text, own_context)


def _explain_unknown_option(ctx: click.Context, flag: str, args: Sequence[str]) -> str:
    options = [one for one in ctx.command.get_params(ctx) if isinstance(one, click.Option)]
    flags = [name for one in options for name in (*one.opts, *one.secondary_opts) if name.startswith("--")]
    # Of `-workers`, click reports only one letter. For a database, the rest may be a password: `-psecret`.
    if not flag.startswith("--") and flag not in args and ctx.command.name not in ("record", "matrix"):
        flag = next((arg for arg in args if arg.startswith((flag, f"-h{flag[1]}"))), flag)
    name = flag.partition("=")[0].lstrip("-").rstrip("0123456789")
    synonyms = {one: _FOREIGN_OPTIONS.get(one, "").split() for one in flags}
    meant = (
        [one for one in flags if name in synonyms[one]]
        or [one for one in flags if name and one.startswith(f"--{name}")]
        or get_close_matches(f"--{name.lower()}", flags, n=1, cutoff=0.8)
        or [one for one in flags if one[2:] in name.split("-")]
        or [one for one in flags if name.rpartition("-")[2] in synonyms[one]]
    )
    text = f"No such option {flag!r}."
    if meant:
        text += f" Did you mean {' or '.join(map(repr, meant))}?"
    elif ctx.command.name in _MODEL_COMMANDS:
        own = [one.opts[0] for one in options if str(one.name).startswith("model_")]
        text += f" The model's parameters: {', '.join(own) or 'none; declare one with param(...)'}."
    if ctx.command.name in ("simulate", "conform", "crash", "replay") and "--" not in args:
        text += " If it is an option of your program, put -- before the program."
    return text


def _explain_arguments(command: click.Command, args: Sequence[str]) -> str:
    """Return the fix if an argument is meant for another command, or as an option; empty otherwise."""
    switches = [flag for one in command.params if getattr(one, "is_flag", False) for flag in one.opts]
    for previous, word in pairwise(["", *args]):
        is_value = previous.startswith("-") and "=" not in previous and previous not in switches
        if (isinstance(command, click.Group) or not is_value) and not word.startswith("-"):
            name, _, value = word.partition("=")
            if value and name.isidentifier() and command.name in _MODEL_COMMANDS:
                return f"A parameter is an option: write --{name.replace('_', '-')} {value}"
            fix = _redirect(str(command.name), word)
            # The other commands take further arguments, of other kinds.
            if fix or command.name not in ("main", "explore", "prove", "mutate"):
                return fix
    return ""


def _redirect(command: str, word: str) -> str:
    uses = list(_list_uses(word))
    if not uses or command in ("new", "models", "guide") or any(command in takers for takers, _ in uses):
        return ""
    _, advice = uses[0]
    return advice.format(shlex.quote(word))


def _list_uses(word: str) -> Iterator[tuple[Sequence[str], str]]:
    """For each kind of input that an argument may be, yield the commands that take it, and advice."""
    suffix, text = Path(word.removesuffix(".gz")).suffix.partition(":")[0], b""
    if os.path.isfile(word) and os.access(word, os.R_OK):  # never a pipe
        with open(word, "rb") as file:
            text = file.read(100_000)
    if suffix in (".tla", ".cfg", ".qnt", ".pml"):
        yield (), "Models are written in Python; to translate {0}, see `dscheck guide from-tla`"
    is_system = suffix == ".py" and (b"System):" in text or b"(Application):" in text)
    if is_system:
        yield ("record", "matrix"), "To test a system, run dscheck record {0}"
    if suffix == ".py" and b"(Model):" in text:
        yield _MODEL_COMMANDS, _EXPLORE
    elif (suffix == ".py" and not is_system) or (not os.path.exists(word) and find(word)):
        yield (*_MODEL_COMMANDS, "record", "matrix", "simulate"), _EXPLORE
    if os.path.exists(Path(word, "search.json")):
        yield ("resume",), "To continue a search, run dscheck resume {0}"
    if os.path.exists(Path(word, "plan.json")):
        yield ("replay", *_HISTORY_COMMANDS), "For a saved run, use dscheck verify {0} or dscheck replay {0}"
    if b'"dscheck.result/' in text[:100]:
        yield ("replay", "step"), "To replay a counterexample, run dscheck replay {0}"
    elif suffix in (".jsonl", ".json", ".edn", ".csv", ".log"):
        takers = (*_HISTORY_COMMANDS, "replay", "step") if suffix == ".json" else _HISTORY_COMMANDS
        advice = "To check a history, run dscheck verify {0}; for a log of steps, dscheck follow MODEL {0}"
        yield takers, advice
