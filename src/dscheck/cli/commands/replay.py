"""The `replay` command: repeat a saved failure. What it does depends on FILE.

* A result of `explore --json`: the steps of its counterexample are run again on the model.
* The folder of a simulated run: its plan is simulated again.
* The folder of a real run: `record` is called again with the same faults.
"""

from __future__ import annotations

import shlex
import sys
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import click

from dscheck.checker.notation.model import Model
from dscheck.checker.notation.revisions import find_needed_revision
from dscheck.checker.traces.pictures.arrows import iter_in_flight
from dscheck.checker.traces.regression import generate_test
from dscheck.checker.traces.replay import Replay, replay_saved
from dscheck.checker.traces.saved_results import read_saved_revision
from dscheck.checker.traces.terminal import format_finding, format_step
from dscheck.checker.traces.trace import Trace
from dscheck.cli.loading import load, load_saved_model
from dscheck.cli.model_errors import located_errors
from dscheck.cli.options.common import derive_option
from dscheck.cli.options.completion import complete_models
from dscheck.cli.options.sections import SectionedCommand, option
from dscheck.cli.options.violations import read_violation, violation_option
from dscheck.cli.output.console import show
from dscheck.cli.output.files import STDOUT, write_text
from dscheck.cli.output.formats import DIAGRAMS, Outputs
from dscheck.common.errors import DscheckError
from dscheck.common.lazy import LazyModule
from dscheck.common.platforms import require_posix
from dscheck.common.report.text import format_table
from dscheck.common.report.tree import Row, Table
from dscheck.common.shared_options import ALL_STEPS, CONSISTENCY, INTO, VERBOSE, WORKLOAD
from dscheck.common.stored import RECORDING_PLAN
from dscheck.common.text import Line
from dscheck.common.verdict import Verdict

if TYPE_CHECKING:
    from dscheck.harness import plan, relocation
else:
    plan = LazyModule("dscheck.harness.plan")
    relocation = LazyModule("dscheck.harness.relocation")

_outputs: Final = Outputs(*DIAGRAMS)
_KEYS: Final = {
    **dict.fromkeys(("", "\r", "\n", " ", "n", "\x1b[C", "\x1b[B"), 1),
    **dict.fromkeys(("b", "p", "\x7f", "\x1b[D", "\x1b[A"), -1),
}
"""The number of steps by which each key moves in `--step`. The escape sequences are the arrow keys."""
_HELP: Final = "Enter: next step   b: back   s: show state   q: quit"
_STATE_MARGIN: Final = " " * 7
_NO_REPORT: Final = ({"step": True, "output_html": False}, {"as_test": True, "output_html": False})
"""The combinations of options in which `--verbose` and `--all-steps` have no effect.

With `--step` or `--as-test`, and without `--html`, the trace is neither printed whole nor written as a page.
"""


@click.command(cls=SectionedCommand, no_args_is_help=True, main_options=("--step", "--as-test", "--html"))
@click.argument("file", type=click.Path(path_type=Path))
@click.argument("command", nargs=-1, metavar="[-- COMMAND...]")
@option(
    "Replay",
    "--model",
    metavar="MODEL",
    shell_complete=complete_models,
    help="The model to replay against.  [default: the one named in FILE]",
)
@violation_option("Replay")
@option("Replay", "--step", is_flag=True, help="Step through the trace interactively.")
@option("Replay", "--as-test", is_flag=True, help="Print a pytest regression test instead of the trace.")
@derive_option("workload", WORKLOAD.adapt("It replaces the saved one.", section="Simulated runs"))
@derive_option("into", INTO.adapt("It must be new.", section="Simulated runs"))
@derive_option("consistency", CONSISTENCY.adapt("It is only for a run in real time.", section="Replay"))
@_outputs
@derive_option("verbose", VERBOSE.adapt(no_effect=_NO_REPORT), default=False)
@derive_option("all_steps", ALL_STEPS.adapt(no_effect=_NO_REPORT), default=False)
@click.pass_context
def replay(
    ctx: click.Context, /, file: Path, model: str | None, step: bool, as_test: bool, **options: Any
) -> None:
    """Replay a counterexample saved by `dscheck explore --json FILE` against the current model.

    If the catalogue's model has been corrected since FILE was saved, its revision of that time is used.

    FILE can also be a folder that `dscheck simulate` saved. Its plan is run with the command that is stored
    there, so replay only folders that you trust. To try a fixed program, add `-- COMMAND`. The folder of a
    real run is recorded again with the same faults, as by `dscheck record SYSTEM --plan FILE --verify`.

    A folder from another checkout runs with the files of the current one. For a folder of `dscheck record`,
    `-- ./FILE.py` names the system's file.

    The exit code is 1 if the violation still occurs. Otherwise it is 3 (undecided), because one trace does
    not prove the model correct.
    """
    simulation_options = {name: options.pop(name) for name in ("command", "workload", "into")}
    verbose, all_steps = options.pop("verbose"), options.pop("all_steps")
    levels, violation = options.pop("consistency"), options.pop("violation")
    if levels and not (file.is_dir() and _is_recorded(file)):
        raise click.UsageError("--consistency is only for the folder of a run in real time; leave it out")
    if file.is_dir() or any(simulation_options.values()):
        output_files = _outputs.pop_files(options, inputs=[file])
        if model or violation or step or as_test or all_steps or output_files.keys() - {"html"}:
            raise click.UsageError(
                "a simulated run takes only --workload, --into, --html, --verbose and -- COMMAND"
            )
        ctx.exit(_replay_run(ctx, file, output_files, simulation_options, levels, verbose=verbose))
    if step and as_test:
        raise click.UsageError("--step and --as-test cannot be combined; choose one")
    saved = read_violation(file, violation)
    origin = saved["model"]
    model_class = _load_class(model, origin["name"]) if model else load_saved_model(file, origin)
    output_files = _outputs.pop_files(options, inputs=[file])
    with located_errors(model_class):
        instance = model_class(**origin["params"])
        outcome = replace(
            replay_saved(saved, instance, file), shows_states=verbose, folds_rounds=not all_steps
        )
    _outputs.write(outcome, output_files)
    # The test must name the revision of a catalogue model that has been corrected since.
    if as_test:
        _print_test(saved, outcome, find_needed_revision(type(instance), read_saved_revision(saved)))
        return
    if step:
        _step_through(outcome)
    else:
        show(outcome.lines(), err=_outputs.uses_stdout(output_files))
    ctx.exit(outcome.verdict.exit_code)


def _replay_run(
    ctx: click.Context,
    folder: Path,
    output_files: dict[str, Path],
    options: dict[str, Any],
    levels: Sequence[str],
    *,
    verbose: bool,
) -> int:
    """Repeat the simulated or real run that is saved in a folder, and return the exit status."""
    if not (folder.is_dir() and _is_recorded(folder)):
        return _replay_simulation(folder, output_files, options, verbose=verbose)
    command = options["command"]
    if output_files or len(command) > 1 or not all(".py" in word for word in command):
        raise click.UsageError(
            "a recorded run takes only --into, --workload, --consistency, --verbose and -- ./FILE.py; "
            "for more, use `dscheck record --plan`"
        )
    return _record_again(ctx, folder, levels=levels, verbose=verbose, **options)


def _is_recorded(folder: Path) -> bool:
    """Whether the folder is that of a real run. If that was interrupted, it has a plan but no `run.json`."""
    with suppress(OSError):
        if (folder / "run.json").exists():
            return True
        start_of_plan = (folder / plan.PLAN_FILE).read_bytes()[:100]  # the schema is its first field
        return RECORDING_PLAN.name.encode() in start_of_plan
    return False


def _record_again(
    ctx: click.Context,
    folder: Path,
    command: Sequence[str],
    workload: str | None,
    into: Path | None,
    *,
    levels: Sequence[str],
    verbose: bool,
) -> int:
    """Record and check the plan of a real run, and return the exit status. `command` may name its system."""
    require_posix("recording")
    from dscheck.cli.commands.record import record  # lazily: the systems load slowly
    from dscheck.recording.plan_file import read_plan

    saved = read_plan(folder)
    system = relocation.keep_class_name(command[0], saved.system) if command else saved.system
    arguments = ["URL" if saved.has_url else system, "--plan", str(folder), "--verify"]
    arguments += ["--workload", workload] if workload else []
    arguments += [word for level in levels for word in ("--consistency", level)]
    if saved.has_url or saved.commands:
        arguments += [word for name in saved.commands for word in ("--fault-command", name, "INJECT", "HEAL")]
        raise DscheckError(
            "a plan stores no URL and no commands, since they may have passwords: "
            f"give them again, as in `dscheck record {shlex.join(arguments)}`"
        )
    arguments += ["--into", str(into)] if into else []
    arguments += ["--verbose"] if verbose else []
    show([Line("note", f"running: dscheck record {shlex.join(arguments)}")], err=True)
    try:
        with record.make_context("record", arguments, parent=ctx.parent) as record_ctx:
            record.invoke(record_ctx)
    except click.exceptions.Exit as end:
        # A status other than 0 is passed on. The status 0, "holds", becomes "undecided" below.
        if end.exit_code:
            return end.exit_code
    show([Line("note", "real runs do not repeat exactly, so one that passes leaves the verdict undecided")])
    return Verdict.UNDECIDED.exit_code


def _replay_simulation(
    folder: Path, output_files: dict[str, Path], options: dict[str, Any], *, verbose: bool
) -> int:
    from dscheck.simulation.search.replay import replay_folder  # lazily: the history checker loads slowly

    if folder.is_file():
        raise click.UsageError(
            f"COMMAND, --workload and --into need the folder of a simulated run, not {folder}"
        )
    result = replay_folder(folder, lambda text: show([Line("note", text)], err=True), **options)
    show(result.lines(verbose=verbose), err=_outputs.uses_stdout(output_files))
    _outputs.write(result, output_files)
    return result.exit_code


def _print_test(saved: dict[str, Any], outcome: Replay, revision: int | None) -> None:
    if outcome.finding is None:
        raise DscheckError(f"there is nothing to test: {outcome.sentence()}")
    sentence = str(saved.get("sentence"))
    write_text(STDOUT, generate_test(saved["model"], sentence, outcome.finding, outcome.trace, revision))


def _load_class(reference: str, name: str) -> type[Model]:
    """Load the model that `--model` names. Without a `:Class` part, the class is `name`, the saved one."""
    has_class_name = ":" in reference and not reference.endswith(".py")
    return load(reference if has_class_name else f"{reference}:{name}")


def _step_through(outcome: Replay) -> None:
    """Show one step per key press, or per input line if standard input is not a terminal."""
    trace = outcome.trace
    show([Line("note", _HELP)])
    position = 0
    while (key := _read_key()) not in ("q", None):
        if key == "s":
            show(_format_state(trace, position))
        elif direction := _KEYS.get(key):
            if position + direction > len(trace.steps):
                show(_format_end(outcome))
            else:
                position = max(position + direction, 0)
                show(_format_position(trace, position))
        else:
            show([Line("note", _HELP)])


def _read_key() -> str | None:
    """Return the next key or line, or None at the end of the input."""
    if sys.stdin.isatty():
        return click.getchar()
    line = sys.stdin.readline()
    return line.strip() if line else None


def _format_position(trace: Trace, position: int) -> Iterator[Line]:
    if position == 0:
        yield Line("step", "  0  initial state")
        return
    step = trace.steps[position - 1]
    yield Line("step", f"{position:3}  {step.label}")
    yield from format_step(step)


def _format_end(outcome: Replay) -> Iterator[Line]:
    """Yield the violation after the last step, or the reason why the trace cannot continue."""
    yield Line("bad" if outcome.finding is not None else "warning", outcome.sentence())
    if outcome.obstacle is not None:
        yield Line("note", f"  step {len(outcome.trace.steps) + 1}: {outcome.obstacle}")
    if outcome.finding is not None:
        yield from format_finding(outcome.finding)


def _format_state(trace: Trace, position: int) -> Iterator[Line]:
    state = list(trace.states())[position]
    rows = [Row([name, str(value)]) for name, value in state.items()]
    yield from format_table(Table((), rows), _STATE_MARGIN)
    in_flight = list(iter_in_flight(trace))[position]
    yield from (Line("sent", f"{_STATE_MARGIN}{message}") for message in in_flight)
