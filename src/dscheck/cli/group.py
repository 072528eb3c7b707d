"""The `dscheck` program: it loads the requested command, and turns errors into exit codes.

The exit code is a verdict (see common/verdict.py), and 1 means "violated". Python and click would also exit
with 1 after an uncaught exception or Ctrl-C, so `_report_errors` catches everything.
"""

import os
import sys
import traceback
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, nullcontext
from functools import partial
from importlib import import_module
from typing import Any, Final

import click
from click.shell_completion import CompletionItem

from dscheck.cli.import_guard import default_sigint
from dscheck.cli.memory import memory_guard
from dscheck.cli.output.console import prepare_streams, show, silence, write_stream
from dscheck.cli.usage import format_usage_error, list_usual_options
from dscheck.common.errors import DscheckError
from dscheck.common.interrupts import preserve_interrupts, sigterm_as_interrupt
from dscheck.common.option_names import format_flag, qualify_flag, use_formatter
from dscheck.common.resources import exempt_from_collection, skip_final_collection
from dscheck.common.spelling import resolve_name
from dscheck.common.text import Line, escape_lines
from dscheck.common.verdict import EXIT_BUG, Verdict
from dscheck.common.version import version

_ARGUMENTS: Final = "dscheck.typed_arguments"
"""The key in `Context.meta` of the typed arguments: those after the command's name once that is known."""
_COMMANDS_BY_TASK: Final = {
    "Check a design": {
        "models": ("List the models of the catalogue, or describe one.", "raft"),
        "new": ("Create a model file from a model of the catalogue.", "mine.py --from raft"),
        "explore": ("Check the properties of a model in all reachable states.", "raft --nodes 3 --depth 12"),
        "step": ("Choose the steps of a model yourself, in a browser.", "./mine.py"),
        "resume": ("Resume a search from its checkpoint.", "saved --time 8h"),
        "replay": ("Replay a saved counterexample or simulated run.", "bug.json --html bug.html"),
        "graph": ("Render the state graph of a small model.", "./mine.py --svg states.svg"),
        "sweep": ("Check models over a range of parameter values.", "raft --nodes 2..3 --depth 12"),
        "prove": ("Prove the invariants of a model by induction.", "two_phase_commit --nodes 5"),
        "mutate": ("Put small bugs into a model, and list those that go undetected.", "./mine.py"),
    },
    "Check a history of operations": {
        "verify": ("Check a history for linearizability or another consistency level.", "run.jsonl"),
        "stats": ("Show the throughput and latencies of a history.", "run.jsonl"),
        "convert": ("Convert a history to another format.", "history.edn run.jsonl"),
    },
    "Test a running application, server or database": {
        "record": (
            "Run an application or a database under faults, and record it.",
            "etcd --fault kill",
        ),
        "matrix": ("Show which anomalies each isolation level of a database permits.", "sqlite"),
    },
    "Test a node that speaks Maelstrom's protocol": {
        "simulate": ("Run node programs under faults, in simulated time.", "lin-kv --fault kill -- ./node"),
    },
    "Test a program that writes files": {
        "crash": (
            "Check a command's files after a kill, a power loss or a full disk.",
            "--folder data --check ./check.sh -- ./save",
        ),
    },
    "Compare an implementation with its model": {
        "follow": ("Check that the log of an implementation is a run of a model.", "./mine.py log.jsonl"),
        "conform": ("Test a program with runs that cover a model.", "./mine.py -- python3 adapter.py"),
    },
    "Get instructions": {
        "guide": ("Print a one-page guide or a page of the manual, or search it.", "liveness"),
        "skill": ("Copy instructions for coding assistants into a project.", ".claude/skills"),
    },
}
"""The headings of the help, and under each the commands with their summaries and example arguments."""
_COMMANDS: Final = dict(sorted(item for commands in _COMMANDS_BY_TASK.values() for item in commands.items()))


class LazyGroup(click.Group):
    """A command group that imports a command only when it is used, to keep start-up fast."""

    _owns_process = False
    """Whether the process ends with the command, so that what it imports need never be garbage-collected."""

    def __call__(self, *args: Any, **kwargs: Any) -> Any:
        """Run as the `dscheck` program. A test runner calls `main` instead."""
        self._owns_process = True
        return super().__call__(*args, **kwargs)

    def list_commands(self, ctx: click.Context) -> list[str]:
        return list(_COMMANDS)

    def shell_complete(self, ctx: click.Context, incomplete: str) -> list[CompletionItem[str]]:
        """Complete command names from `_COMMANDS`. Click's own method would import every command."""
        commands = [
            CompletionItem(name, help=summary)
            for name, (summary, _) in _COMMANDS.items()
            if name.startswith(incomplete)
        ]
        return [*commands, *click.Command.shell_complete(self, ctx, incomplete)]

    def get_command(self, ctx: click.Context, cmd_name: str) -> click.Command | None:
        if cmd_name not in _COMMANDS:
            return None
        # OpenBLAS, which numpy loads but dscheck does not use, would start a thread per core.
        os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")
        # During the import, Ctrl-C ends the process instead of raising KeyboardInterrupt.
        with default_sigint():
            command: click.Command = getattr(import_module(f"dscheck.cli.commands.{cmd_name}"), cmd_name)
        if _SHORT_HELP not in command.params:
            command.params.append(_SHORT_HELP)
        return command

    def resolve_command(
        self, ctx: click.Context, args: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        typed, *rest = args
        name = resolve_name(typed, _COMMANDS)
        # `resilient_parsing` is set during tab completion, which must not fail.
        if name is None and not ctx.resilient_parsing:
            from dscheck.cli.slips import suggest_command

            raise click.UsageError(f"there is no command {typed!r}. {suggest_command(typed, _COMMANDS)}", ctx)
        ctx.meta[_ARGUMENTS] = tuple(rest)
        # Other commands run code with effects, whose objects may need their finalizers.
        if self._owns_process and name == "explore":
            ctx.with_resource(skip_final_collection())
        with exempt_from_collection() if self._owns_process else nullcontext():
            return super().resolve_command(ctx, [name or typed, *rest])

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        for task, commands in _COMMANDS_BY_TASK.items():
            with formatter.section(task):
                formatter.write_dl([(name, summary) for name, (summary, _) in commands.items()])

    def main(  # type: ignore[override]
        self, args: Sequence[str] | None = None, *, standalone_mode: bool = True, **extra: Any
    ) -> Any:
        """Run the command. An early or late Ctrl-C exits as undecided, not with click's 1 ("violated")."""
        try:
            status = super().main(args, standalone_mode=False, **extra)
        except click.Abort, KeyboardInterrupt:
            status = Verdict.UNDECIDED.exit_code
        return sys.exit(status) if standalone_mode else status

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        prepare_streams()
        ctx.meta[_ARGUMENTS] = tuple(args)
        with _report_errors(ctx):
            return super().parse_args(ctx, args)

    def invoke(self, ctx: click.Context) -> Any:
        ctx.color = _get_colour_setting()
        # `_report_errors` encloses the guards of memory and interrupts, so that it also reports what they
        # raise.
        with (
            use_formatter(partial(self._format_option, ctx)),
            _report_errors(ctx),
            memory_guard(),
            preserve_interrupts(),
            sigterm_as_interrupt(),
        ):
            return super().invoke(ctx)

    def _format_option(self, ctx: click.Context, name: str, value: str) -> str:
        """Spell an option for a message as the user must type it in the running command.

        `record` also checks its history, but lacks some options of `verify`, so for those the text names that
        command.
        """
        command = self.get_command(ctx, ctx.invoked_subcommand or "")
        flags = {flag for param in command.get_params(ctx) for flag in param.opts} if command else set()
        flag, text = format_flag(name, ""), format_flag(name, value)
        if qualify_flag(flag) in flags:  # a parameter of the model has taken the flag
            return qualify_flag(text)
        if ctx.invoked_subcommand == "record" and flag not in flags:
            return f"dscheck verify {text}"
        return text


@contextmanager
def _report_errors(ctx: click.Context) -> Iterator[None]:
    try:
        try:
            yield
        except click.exceptions.NoArgsIsHelpError as error:
            show([Line("plain", line) for line in error.message.split("\n")], err=True)
            ctx.exit(error.exit_code)
        except (click.UsageError, DscheckError) as error:
            from dscheck.cli.slips import explain_error

            command = main.get_command(ctx, ctx.invoked_subcommand or "") or main
            raise explain_error(error, click.Context(command, ctx), ctx.meta[_ARGUMENTS]) from None
    except click.exceptions.Exit:
        raise
    except click.ClickException as error:
        text = _redact(ctx, format_usage_error(error)).rstrip("\n")
        show([Line("plain", line) for line in text.split("\n")], err=True)
        ctx.exit(error.exit_code)
    except DscheckError as error:
        show([Line("bad", _redact(ctx, line)) for line in error.format_lines()], err=True)
        ctx.exit(Verdict.INVALID.exit_code)
    except KeyboardInterrupt, click.Abort:
        show([Line("plain", "interrupted")], err=True)
        ctx.exit(Verdict.UNDECIDED.exit_code)
    except OSError as error:  # a closed pipe while printing the help, or a full disk
        silence(sys.stdout)
        if isinstance(error, BrokenPipeError):
            ctx.exit()
        show([Line("bad", _redact(ctx, str(error)))], err=True)
        ctx.exit(Verdict.INVALID.exit_code)
    except BaseException:
        _report_bug(ctx)
        ctx.exit(EXIT_BUG)


def _redact(ctx: click.Context, text: str) -> str:
    from dscheck.common.redaction import redact

    return redact(text, (*ctx.meta.get(_ARGUMENTS, ()), *sys.argv[1:]))


def _get_colour_setting() -> bool | None:
    """None leaves the decision to click. For NO_COLOR, see no-color.org."""
    return False if os.environ.get("NO_COLOR") else None


def _report_bug(ctx: click.Context) -> None:
    import platform

    write_stream(escape_lines(_redact(ctx, traceback.format_exc())), err=True)
    python = f"Python {platform.python_version()}, {platform.platform()}"
    command = _redact(ctx, " ".join(sys.argv))
    lines = [
        Line("plain", ""),
        Line("bad", "This is a bug in dscheck, not in your model."),
        Line("plain", "Please report it to its maintainers, with the text above, the model, and this:"),
        Line("plain", f"  dscheck {version()}, {python}"),
        Line("plain", f"  {command}"),
    ]
    show(lines, err=True)


def _show_version(ctx: click.Context, _: click.Parameter, is_requested: bool) -> None:
    if is_requested:
        show([Line("plain", f"dscheck {version()}")])
        ctx.exit()


def _show_short_help(ctx: click.Context, _: click.Parameter, is_requested: bool) -> None:
    # Click also finds -h among the letters of a mistake such as -depth.
    if not is_requested or ctx.resilient_parsing or "-h" not in ctx.meta[_ARGUMENTS]:
        return
    command, page = ctx.command, ctx.make_formatter()
    name = "explore" if command is main else str(command.name)
    summary, example = _COMMANDS[name]
    command.format_usage(ctx, page)
    if command is main:
        rows = [(one, text) for task in _COMMANDS_BY_TASK.values() for one, (text, _) in task.items()]
    else:
        page.write(f"\n{summary}\n")
        page.write_paragraph()
        rows = list_usual_options(ctx)
    with page.indentation():
        page.write_dl([*rows, ("--help", "Show the full help.")])
    if command is not main:  # the list of commands leaves no room on a screen of 24 lines
        page.write_paragraph()
    write_stream(escape_lines(f"{page.getvalue()}Example: dscheck {name} {example}\n"))
    ctx.exit()


_SHORT_HELP: Final = click.Option(
    ["-h"], is_flag=True, is_eager=True, expose_value=False, callback=_show_short_help, help="Show a summary."
)


@click.group(
    cls=LazyGroup,
    params=[_SHORT_HELP],
    epilog="Exit codes: 0 holds, 1 violated, 2 usage error, 3 undecided, 4 invalid model or input, "
    "70 a bug in dscheck.\n\n\b\n"
    "To enable tab completion (for zsh, use zsh_source):\n"
    '  eval "$(_DSCHECK_COMPLETE=bash_source dscheck)"',
)
@click.option(
    "--version",
    is_flag=True,
    is_eager=True,
    expose_value=False,
    callback=_show_version,
    help="Show the version and exit.",
)
def main() -> None:
    """A model checker and history checker for distributed systems.

    \b
    Where to start:
      dscheck explore two_phase_commit   check a model of the catalogue
      dscheck new my_protocol.py         write a model of your own
      dscheck verify run.jsonl           check a history that you have
      dscheck guide first-application    test your application under faults
      dscheck guide first-race           find a race between request handlers
      dscheck guide code-to-test         get from your code to a failing test
    """
