"""The option `--violation`, which selects one counterexample in a result of `explore --keep-going`."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import click

from dscheck.checker.traces.saved_results import (
    RESULT_SHAPE,
    SAVE_AGAIN_HINT,
    list_saved_violations,
    read_result,
)
from dscheck.cli.options.sections import Decorator, option
from dscheck.cli.output.console import show
from dscheck.common.formatting import join_with_and
from dscheck.common.stored import RESULT
from dscheck.common.text import Line


def violation_option(section: str) -> Decorator:
    return option(
        section,
        "--violation",
        metavar="NAME",
        help="The property whose counterexample to replay, if FILE is from `explore --keep-going`.  "
        "[default: the first that was found]",
    )


def read_violation(file: Path, name: str | None) -> dict[str, Any]:
    """Return the saved result of the violation with this name, or else of the first."""
    saved = read_result(file)
    violations = list_saved_violations(saved, file)
    if name is None:
        if others := list(violations)[1:]:
            note = f"{file} also has {join_with_and(others)}; select one with --violation NAME"
            show([Line("note", note)], err=True)
        return saved
    if name not in violations:
        raise click.UsageError(f"{file} has no violation {name!r}; it has {', '.join(violations) or 'none'}")
    selected: dict[str, Any] = violations[name]
    RESULT.validate(selected, file, RESULT_SHAPE, SAVE_AGAIN_HINT)
    return selected
