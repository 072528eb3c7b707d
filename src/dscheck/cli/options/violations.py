"""The option `--violation`, which selects one counterexample in a result of `explore --keep-going`."""

from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from dscheck.cli.options.sections import Decorator, option
from dscheck.cli.output.console import show
from dscheck.common.formatting import join_with_and
from dscheck.common.lazy import LazyModule
from dscheck.common.stored import RESULT
from dscheck.common.text import Line

if TYPE_CHECKING:
    from dscheck.checker.traces import saved_results
else:
    saved_results = LazyModule("dscheck.checker.traces.saved_results")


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
    saved = saved_results.read_result(file)
    violations = saved_results.list_saved_violations(saved, file)
    if name is None:
        if others := list(violations)[1:]:
            note = f"{file} also has {join_with_and(others)}; select one with --violation NAME"
            show([Line("note", note)], err=True)
        return saved
    if name not in violations:
        raise click.UsageError(f"{file} has no violation {name!r}; it has {', '.join(violations) or 'none'}")
    selected: dict[str, Any] = violations[name]
    RESULT.validate(selected, file, saved_results.RESULT_SHAPE, saved_results.SAVE_AGAIN_HINT)
    return selected
