"""Options, reading and error messages shared by `verify`, `stats` and `convert`, which read a history.

With `--draft-mapping`, the command does not do its usual work. It writes a first version of a mapping, from
guesses about the log:

    dscheck verify app.log --draft-mapping app_mapping.py      # writes the draft, and checks nothing
    dscheck verify app.log --mapping app_mapping.py
"""

import os
import re
import shlex
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import wraps
from itertools import count
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import click

from dscheck.cli.memory import default_memory_limit
from dscheck.cli.options.common import derive_option, text_options
from dscheck.cli.options.sections import option, stack
from dscheck.cli.output.console import show
from dscheck.cli.output.files import check_output_path, is_stdout, write_text
from dscheck.common import option_names
from dscheck.common.formatting import plural
from dscheck.common.lazy import LazyModule
from dscheck.common.report.text import format_facts
from dscheck.common.report.tree import Fact
from dscheck.common.shared_options import FORMAT, MAPPING
from dscheck.common.text import Line
from dscheck.histories.errors import WrongOption, use_draft_command
from dscheck.histories.history import History
from dscheck.histories.normalize.size_limits import size_limits
from dscheck.histories.reading import FORMATS_BY_NAME, build_read_options, open_files, read
from dscheck.histories.vocabulary import DECIMALS, use_vocabulary

if TYPE_CHECKING:
    from dscheck.common import mappings
    from dscheck.histories.mappings.draft.drafting import Draft
else:
    mappings = LazyModule("dscheck.common.mappings")

_SECTION: Final = "Input"
_DRAFT_FLAG: Final = "--draft-mapping"
_TEXT_OPTIONS: Final = ("encoding", "ignore_lines", "truncated", "table")
"""The options that decide how a file is split into records. A draft is made with them too."""
_UNUSED_BY_DRAFT: Final = (
    "consistency",
    "initial",
    "accept",
    "allow_vacuous",
    "strict",
    "Limits",
    "Output",
    "ignore",
    "outcomes",
    "decimal",
    "order",
)
"""The options, and whole sections of the help, that have no effect with `--draft-mapping`."""


def reading_options(command: Callable[..., Any]) -> Any:
    """Add the options of `read_history`, and `--draft-mapping`, which runs instead of the command."""
    add_options = stack(
        derive_option("format", FORMAT.adapt(choices=tuple(sorted(FORMATS_BY_NAME)), metavar="NAME")),
        derive_option("mapping", MAPPING.adapt("It returns operations."), callback=_load_mapping),
        option(
            _SECTION,
            "--table",
            metavar="NAME",
            help="The table to read from SQLite or DuckDB, or the sheet of an xlsx file.",
        ),
        option(
            _SECTION,
            "--columns",
            metavar="ROLE=COLUMN,...",
            callback=_parse_columns,
            help="Which column of a table (CSV, JSON, ...) has which role, such as "
            "process=client,function=op. Write ROLE= if no column has the role.",
        ),
        option(
            _SECTION,
            "--ignore",
            metavar="COLUMN,...",
            multiple=True,
            callback=lambda _context, _option, texts: ",".join(texts) or None,
            help="Columns or fields that do not affect the verdict, such as level,host.",
        ),
        option(
            _SECTION,
            "--functions",
            metavar="OLD=NEW,...",
            help="Rename the functions of operations (Jepsen's :f), such as publish=enqueue,0=get.",
        ),
        option(
            _SECTION,
            "--outcomes",
            metavar="STATUS=MEANING,...",
            help="What each status or error means, such as 404=absent,503=unknown. MEANING is ok, "
            "fail (no effect), unknown (may have taken effect), absent (nothing was found) or refused (the "
            "condition was false). A * in STATUS stands for any text. A result that is declared absent "
            "becomes nil.",
        ),
        option(
            _SECTION,
            "--decimal",
            type=click.Choice(DECIMALS),
            help="Decimal separator of the numbers in a table.  [default: detected]",
        ),
        option(
            _SECTION,
            "--order",
            type=click.Choice(["line", "time"]),
            help="Whether to trust line order or timestamps where they disagree.",
        ),
        text_options(_SECTION),
    )
    return add_options(_with_draft_option(command))


def read_history(
    paths: Sequence[Path], *, format: str | None, format_flag: str = "--format", **options: Any
) -> History:
    """Read a history from one or more files."""
    reader_options = {name: value for name, value in options.items() if value is not None}
    with options_as_flags(format_flag):
        return read(paths[0] if len(paths) == 1 else list(paths), format=format, **reader_options)


def format_account(history: History) -> list[Line]:
    """Return what the reader guessed and left out, for the commands that give no verdict."""
    return list(format_facts([Fact(title, text, "note") for title, text in history.account.rows()]))


@contextmanager
def options_as_flags(format_flag: str) -> Iterator[None]:
    """Make errors within the block name options as flags, and not as Python keywords.

    `format_flag` is the command's flag for the format of the input, such as `--format` or `--from`.
    """

    def format_option(name: str, value: str) -> str:
        return option_names.format_flag(format_flag[2:] if name == "format" else name, value)

    try:
        with option_names.use_formatter(format_option):
            yield
    except WrongOption as error:
        raise click.UsageError(str(error)) from error


def _load_mapping(_: click.Context, __: click.Parameter, reference: str | None) -> Callable[..., Any] | None:
    """Import the mapping while the options are parsed.

    Its file then counts as an input by the time that `check_output_path` refuses to overwrite the inputs.
    """
    return None if reference is None else mappings.load_mapping(reference)


def _parse_columns(_: click.Context, __: click.Parameter, text: str | None) -> dict[str, str] | None:
    if text is None:
        return None
    pairs = [part.partition("=") for part in text.split(",")]
    for role, equals, _column in pairs:
        if not role or not equals:
            raise click.BadParameter(f"{text!r} is not valid; use pairs such as process=client,function=op")
    if len({role.strip() for role, _equals, _column in pairs}) < len(pairs):
        raise click.BadParameter(f"{text!r} repeats a role; give one column for each role")
    return {role.strip(): column.strip() for role, _equals, column in pairs}


def _with_draft_option(command: Callable[..., Any]) -> Callable[..., Any]:
    """Add `--draft-mapping` to a command whose files are its argument `paths` or `source`."""

    @wraps(command)
    def run(*arguments: Any, draft_mapping: Path | None, **options: Any) -> Any:
        paths = options.get("paths") or options.get("source") or ()
        if draft_mapping is None:
            with use_draft_command(_format_draft_command(paths, options)):
                return command(*arguments, **options)
        with options_as_flags("--format"):
            return _write_draft(paths, draft_mapping, options)

    text = "Write a mapping for --mapping, with the best guesses and the open questions, and do nothing else."
    path_type = click.Path(dir_okay=False, allow_dash=True, path_type=Path)
    decorated: Callable[..., Any] = option(
        _SECTION, _DRAFT_FLAG, type=path_type, metavar="FILE", help=text, disables=_UNUSED_BY_DRAFT
    )(run)
    return decorated


def _format_draft_command(paths: Sequence[Path], options: Mapping[str, Any]) -> str:
    """Return the command that would draft a mapping for the files, which error messages suggest."""
    flags = _format_flags(options, (*_TEXT_OPTIONS, "functions", "model"))
    stem = re.sub(r"\W+", "_", paths[0].stem, flags=re.ASCII).strip("_")[:60] if paths else ""
    names = (f"{stem or 'log'}_mapping{number or ''}.py" for number in count())
    target = next(name for name in names if not os.path.lexists(name))  # a draft replaces no file
    return " ".join([shlex.join(["dscheck", "verify", *map(str, paths)]), *flags, _DRAFT_FLAG, target])


def _format_flags(options: Mapping[str, Any], names: Sequence[str]) -> list[str]:
    """Return these options as they are typed, if they are set. A repeatable one gives a flag per value."""
    flags: list[str] = []
    for name in names:
        if given := options.get(name):
            values = given if isinstance(given, tuple | list) else [given]
            flags += [option_names.format_flag(name, str(value)) for value in values]
    return flags


def _write_draft(paths: Sequence[Path], target: Path, options: Mapping[str, Any]) -> None:
    # slow to import
    from dscheck.consistency.interpret import interpret
    from dscheck.consistency.request import Request
    from dscheck.histories.mappings.draft.drafting import draft_mapping
    from dscheck.specifications.catalogue import ALIASES, SPECIFICATIONS

    for name in ("mapping", "columns", "format"):
        if options[name] is not None:
            raise click.UsageError(f"{_DRAFT_FLAG} makes its own guesses; leave out --{name}")
    if target.suffix != ".py" and not is_stdout(target):
        raise click.BadParameter(
            f"{target} is not a Python file, such as ./mapping.py", param_hint=_DRAFT_FLAG
        )
    check_output_path(target, _DRAFT_FLAG, paths)
    read_options = build_read_options(**{name: options[name] for name in _TEXT_OPTIONS})
    model = options.get("model") or ""  # the data type, with any arguments: `register:initial=0`
    name = model.partition(":")[0].strip().lower().replace("_", "-")
    name = ALIASES.get(name, name)
    datatype = name if name in SPECIFICATIONS else None

    def prepare(history: History) -> History:
        """Decide the data type and the functions of the history that the draft yields, as `verify` would."""
        if model and not datatype:  # the user's own class, which is not loaded for a draft
            return history
        return interpret(history, Request(model=model or None)).recorded

    with (
        use_vocabulary(options["functions"]),
        default_memory_limit(),
        size_limits(options["max_line"], options["max_size"]),
        open_files(paths) as files,
    ):
        draft = draft_mapping(files, read_options, datatype, prepare)
    write_text(target, draft.source)
    if not is_stdout(target):
        words = ["dscheck", "verify", *map(str, paths), "--mapping", str(target)]
        # The draft states a built-in data type itself. Any other `--model` must be given again.
        flags = _format_flags(options, _TEXT_OPTIONS if model == datatype else (*_TEXT_OPTIONS, "model"))
        show(_iter_summary(target, draft, " ".join([shlex.join(words), *flags])))


def _iter_summary(target: Path, draft: Draft, command: str) -> Iterator[Line]:
    """Yield the open questions: first those that prevent a verdict, and then the mere guesses."""
    questions = plural(len(draft.questions), "open question")
    yield Line("plain", f"{target}: a draft with {questions}; nothing was checked")
    obstacles, guesses = draft.questions[: draft.obstacles], draft.questions[draft.obstacles :]
    if obstacles:
        yield Line("plain", "Settle these in the draft, and remove its unanswered= if it has one:")
    yield from (Line("warning", f"  - {question}") for question in obstacles)
    if obstacles and guesses:
        yield Line("plain", "Confirm these guesses:")
    yield from (Line("warning", f"  - {question}") for question in guesses)
    yield Line("note", f"Read the draft, and then run: {command}")
