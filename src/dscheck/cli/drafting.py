"""The option `--draft-mapping` of the commands that read a history."""

from __future__ import annotations

import shlex
from collections.abc import Callable, Mapping, Sequence
from functools import wraps
from pathlib import Path
from typing import Any, Final

import click

from dscheck.cli.console import show
from dscheck.cli.help_sections import option
from dscheck.cli.memory import default_memory_limit
from dscheck.cli.writing import check_output_path, is_stdout, write_text
from dscheck.common.formatting import plural
from dscheck.common.text import Line
from dscheck.histories.reading import build_read_options, open_files
from dscheck.histories.sources.size_limits import size_limits

_FLAG: Final = "--draft-mapping"
_TEXT_OPTIONS: Final = ("encoding", "ignore_lines", "truncated", "table")


def with_draft_option(command: Callable[..., Any], section: str) -> Callable[..., Any]:
    """Add the option to a command whose files are its argument `paths` or `source`."""

    @wraps(command)
    def run(*arguments: Any, draft_mapping: Path | None, **options: Any) -> Any:
        if draft_mapping is None:
            return command(*arguments, **options)
        return _write_draft(options.get("paths") or options["source"], draft_mapping, options)

    text = "Write a mapping for --mapping, with the best guesses and the open questions, and do nothing else."
    path_type = click.Path(dir_okay=False, allow_dash=True, path_type=Path)
    decorated: Callable[..., Any] = option(section, _FLAG, type=path_type, metavar="FILE", help=text)(run)
    return decorated


def _write_draft(paths: Sequence[Path], target: Path, options: Mapping[str, Any]) -> None:
    from dscheck.histories.mappings.draft.drafting import draft_mapping  # slow to import

    for name in ("mapping", "columns", "format"):
        if options[name] is not None:
            raise click.UsageError(f"{_FLAG} makes its own guesses; leave out --{name}")
    if target.suffix != ".py" and not is_stdout(target):
        raise click.BadParameter(f"{target} is not a Python file, such as ./mapping.py", param_hint=_FLAG)
    check_output_path(target, _FLAG, paths)
    read_options = build_read_options(**{name: options[name] for name in _TEXT_OPTIONS})
    with (
        default_memory_limit(),
        size_limits(options["max_line"], options["max_size"]),
        open_files(paths) as files,
    ):
        draft = draft_mapping(files, read_options)
    write_text(target, draft.source)
    if not is_stdout(target):
        command = shlex.join(["dscheck", "verify", *map(str, paths), "--mapping", str(target)])
        summary = (
            f"{target}: a draft with {plural(len(draft.questions), 'open question')}; nothing was checked"
        )
        questions = (Line("warning", f"  - {question}") for question in draft.questions)
        show([Line("plain", summary), *questions, Line("note", f"Read the draft, and then run: {command}")])
