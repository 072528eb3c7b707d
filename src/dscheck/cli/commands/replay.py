"""The `replay` command: repeat a saved failure. What it does depends on FILE.

* A result of `explore --json`: the steps of its counterexample are run again on the model.
* The folder of a simulated run: its plan is simulated again.
* The folder of a real run: `record` is called again with the same faults.
"""

import shlex
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import click

from dscheck.cli.model_errors import located_errors
from dscheck.cli.options.common import derive_option
from dscheck.cli.options.programs import access_options
from dscheck.cli.options.sections import SectionedCommand, option
from dscheck.cli.options.violations import read_violation, violation_option
from dscheck.cli.output.console import show
from dscheck.cli.output.files import STDOUT, write_text
from dscheck.cli.output.formats import DIAGRAMS, Outputs
from dscheck.common.errors import DscheckError
from dscheck.common.lazy import LazyModule
from dscheck.common.options import OptionError
from dscheck.common.platforms import require_posix
from dscheck.common.shared_options import ALL_STEPS, CONSISTENCY, HIDE, INTO, REAL_TIME, VERBOSE, WORKLOAD
from dscheck.common.stored import RECORDING_PLAN
from dscheck.common.text import Line
from dscheck.common.verdict import Verdict

if TYPE_CHECKING:
    from dscheck.checker.notation import printing
    from dscheck.checker.notation.model import Model
    from dscheck.checker.traces import debugger, regression, saved_results
    from dscheck.checker.traces import replay as replays
    from dscheck.cli import loading
    from dscheck.cli.options import completion
    from dscheck.cli.output import trace_pager
    from dscheck.harness import plan, relocation
else:  # a counterexample needs only the model checker, and a run only the harness
    printing = LazyModule("dscheck.checker.notation.printing")
    debugger = LazyModule("dscheck.checker.traces.debugger")
    regression = LazyModule("dscheck.checker.traces.regression")
    replays = LazyModule("dscheck.checker.traces.replay")
    saved_results = LazyModule("dscheck.checker.traces.saved_results")
    loading = LazyModule("dscheck.cli.loading")
    completion = LazyModule("dscheck.cli.options.completion")
    trace_pager = LazyModule("dscheck.cli.output.trace_pager")
    plan = LazyModule("dscheck.harness.plan")
    relocation = LazyModule("dscheck.harness.relocation")

_outputs: Final = Outputs(*DIAGRAMS)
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
    shell_complete=lambda *arguments: completion.complete_models(*arguments),
    help="The model to replay against.  [default: the one named in FILE]",
)
@violation_option("Replay")
@option("Replay", "--step", is_flag=True, help="Step through the trace interactively.")
@option("Replay", "--as-test", is_flag=True, help="Print a pytest regression test instead of the trace.")
@option(
    "Replay",
    "--debug",
    type=click.IntRange(min=1),
    metavar="STEP",
    help="Stop in pdb at the first line of this step.",
)
@derive_option(
    "workload",
    WORKLOAD.adapt(
        "It replaces the saved one, and may be a file such as ./mine.py.", section="Simulated runs"
    ),
)
@derive_option("into", INTO.adapt("It must be new.", section="Simulated runs"))
@derive_option("real_time", REAL_TIME.adapt(section="Simulated runs"), default=False)
@derive_option("consistency", CONSISTENCY.adapt("It is only for a run in real time.", section="Replay"))
@_outputs
@derive_option("verbose", VERBOSE.adapt(no_effect=_NO_REPORT), default=False)
@derive_option("all_steps", ALL_STEPS.adapt(no_effect=_NO_REPORT), default=False)
@derive_option("hide", HIDE)
@access_options
@click.pass_context
def replay(
    ctx: click.Context, /, file: Path, model: str | None, step: bool, as_test: bool, **options: Any
) -> None:
    """Replay a counterexample saved by `dscheck explore --json FILE` against the current model.

    FILE can also be a folder that `dscheck simulate` saved. Its plan is run with the command that is stored
    there, so replay only folders that you trust. To try a fixed program, add `-- COMMAND`. The folder of a
    real run is recorded again with the same faults, as by `dscheck record SYSTEM --plan FILE`.

    A folder from another checkout runs with the files of the current one. For a folder of `dscheck record`,
    `-- ./FILE.py` names the system's file.

    The exit code is 1 if the violation still occurs. Otherwise it is 3 (undecided), because one trace does
    not prove the model correct.
    """
    simulation_options = {name: options.pop(name) for name in ("command", "workload", "into", "real_time")}
    verbose, all_steps = options.pop("verbose"), options.pop("all_steps")
    levels, violation = options.pop("consistency"), options.pop("violation")
    debug, hide = options.pop("debug"), options.pop("hide")
    if levels and not (file.is_dir() and _is_recorded(file)):
        raise click.UsageError("--consistency is only for the folder of a run in real time; leave it out")
    if file.is_dir() or any(simulation_options.values()):
        output_files = _outputs.pop_files(options, inputs=[file])
        if (
            model
            or violation
            or step
            or as_test
            or all_steps
            or debug
            or hide
            or output_files.keys() - {"html"}
        ):
            raise click.UsageError(
                "a simulated run takes only --workload, --into, --html, --verbose and -- COMMAND"
            )
        ctx.exit(_replay_run(ctx, file, output_files, simulation_options, levels, verbose=verbose))
    if step and as_test:
        raise click.UsageError("--step and --as-test cannot be combined; choose one")
    if debug and (step or as_test):
        raise click.UsageError("--debug cannot be combined with --step or --as-test; choose one")
    saved = read_violation(file, violation)
    origin = saved["model"]
    model_class = _load_class(model, origin["name"]) if model else loading.load_saved_model(file, origin)
    saved = dict(saved_results.migrate_saved(saved, file, model_class))
    output_files = _outputs.pop_files(options, inputs=[file])
    with located_errors(model_class), printing.capturing_prints():
        instance = model_class(**origin["params"])
        outcome = replace(
            replays.replay_saved(saved, instance, file), shows_states=verbose, folds_rounds=not all_steps
        )
    try:
        outcome = replace(outcome, trace=outcome.trace.hide(hide or ()))
    except OptionError as error:
        raise click.UsageError(str(error)) from None
    _outputs.write(outcome, output_files)
    if as_test:
        _print_test(saved, outcome)
        return
    if step:
        trace_pager.step_through(outcome)
    else:
        show(outcome.lines(), err=_outputs.uses_stdout(output_files))
    if debug:
        trace, finding = saved_results.read_saved_trace(saved, file)
        debugger.debug_step(instance, trace, finding, debug)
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
    del options["real_time"]  # it is in real time anyway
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
    arguments = ["URL" if saved.has_url else system, "--plan", str(folder)]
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
    from dscheck.simulation.replay import replay_folder  # lazily: the history checker loads slowly

    if folder.is_file():
        raise click.UsageError(
            f"COMMAND, --workload and --into need the folder of a simulated run, not {folder}"
        )
    result = replay_folder(folder, lambda text: show([Line("note", text)], err=True), **options)
    show(result.lines(verbose=verbose), err=_outputs.uses_stdout(output_files))
    _outputs.write(result, output_files)
    return result.exit_code


def _print_test(saved: dict[str, Any], outcome: replays.Replay) -> None:
    if outcome.finding is None:
        raise DscheckError(f"there is nothing to test: {outcome.sentence()}")
    sentence = str(saved.get("sentence"))
    write_text(STDOUT, regression.generate_test(saved["model"], sentence, outcome.finding, outcome.trace))


def _load_class(reference: str, name: str) -> type[Model]:
    """Load the model that `--model` names. Without a `:Class` part, the class is `name`, the saved one."""
    has_class_name = ":" in reference and not reference.endswith(".py")
    return loading.load(reference if has_class_name else f"{reference}:{name}")
