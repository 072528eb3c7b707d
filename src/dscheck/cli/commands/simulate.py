"""The `simulate` command: run a node program under faults, in simulated time.

It also accepts the command lines of Maelstrom, Jepsen's workbench for such programs. These two are
equivalent:

    dscheck simulate lin-kv --nodes 3 --fault partition -- ./node
    dscheck simulate test -w lin-kv --node-count 3 --nemesis partition --bin ./node
"""

import os
from collections.abc import Callable, Mapping
from functools import partial
from pathlib import Path
from typing import Any, Final

import click

from dscheck.cli.options.common import derive_option, request_options
from dscheck.cli.options.programs import access_options
from dscheck.cli.options.sections import SectionedCommand, stack
from dscheck.cli.output.console import show
from dscheck.cli.output.formats import HTML, JSON, Output, Outputs
from dscheck.cli.output.progress import progress_line, progress_option
from dscheck.common import shared_options
from dscheck.common.formatting import format_duration, plural
from dscheck.common.options import OptionError
from dscheck.common.shared_options import INTO, VERBOSE
from dscheck.common.spelling import suggest
from dscheck.simulation.execution.workloads import WORKLOADS
from dscheck.simulation.search.folder import save_run, saving_failed_start
from dscheck.simulation.search.maelstrom_options import explain_maelstrom_option
from dscheck.simulation.search.request import SimulationRequest
from dscheck.simulation.search.result import Simulation
from dscheck.simulation.search.simulate import simulate as simulate_program
from dscheck.simulation.settings import FAULTS

_outputs: Final = Outputs(
    Output(shared_options.HTML, HTML),
    Output(shared_options.JSON, JSON),
    Output(shared_options.JUNIT, "dscheck.simulation.search.result:render_junit"),
)


def _parse_milliseconds(text: str) -> float:
    try:
        return float(text.removesuffix("ms"))
    except ValueError:
        raise click.BadParameter(f"{text!r} is not valid; use milliseconds, such as 100 or 0.5ms") from None


def _parse_nemesis(text: str) -> list[str]:
    names = [name.strip() for name in text.split(",")]
    if unknown := [name for name in names if name not in FAULTS]:
        raise click.BadParameter(f"there is no fault {unknown[0]!r}. {suggest(unknown[0], FAULTS)}")
    return names


_maelstrom_options: Final = stack(
    click.option("-w", "--workload", "named_workload", hidden=True),
    click.option("--bin", "program", hidden=True),
    click.option("--nemesis", type=_parse_nemesis, multiple=True, hidden=True),
    click.option("--availability", hidden=True),
)
"""The options of Maelstrom that need a translation. Its others are aliases of dscheck's options."""


def _translate_maelstrom_options(values: dict[str, Any], program_words: int) -> None:
    """Replace Maelstrom's options in the parsed `values` by their equivalents.

    Click takes the first positional word as the workload, and the others as the command. With `-w` or `--bin`
    that is wrong, so the words are distributed again. For `test -w lin-kv --bin node -- -v`:

                    workload    command
        before      "test"      ("-v",)
        after       "lin-kv"    ("node", "-v")

    `program_words` is the number of words after `--`, here 1.
    """
    words = [word for word in (values["workload"], *values["command"]) if word is not None]
    workload, program = values.pop("named_workload"), values.pop("program")
    if words[:1] == ["test"] and (workload or program):  # Maelstrom's subcommand
        del words[0]
    if workload is None and words:
        workload = words.pop(0)
    if program is not None:
        # The remaining words become the arguments of the program, so all must come after `--`. One before it
        # is a mistake, such as an option with an en dash, as copied from a web page.
        if len(words) > program_words:
            raise click.UsageError(
                f"{words[0]!r} is not an option: correct it, or put -- before the arguments of your program"
            )
        words.insert(0, os.path.abspath(program) if os.path.isfile(program) else program)
    values.update(workload=workload, command=tuple(words))
    values["faults"] += tuple(name for names in values.pop("nemesis") for name in names)
    if (share := values.pop("availability")) is not None:
        values["consistency"] += (f"available:{share}",)


class _SimulateCommand(SectionedCommand):
    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        """Parse, and explain an unknown option if it is Maelstrom's."""
        program_words = len(args) - args.index("--") - 1 if "--" in args else 0
        try:
            rest = super().parse_args(ctx, args)
        except click.NoSuchOption as error:
            name = error.option_name
            # Maelstrom spells its options with dashes, but the advice is looked up with underscores.
            if "_" not in name and (advice := explain_maelstrom_option(name.lstrip("-").replace("-", "_"))):
                raise click.UsageError(f"dscheck does not have Maelstrom's {name}: {advice}", ctx) from None
            raise
        if not ctx.resilient_parsing:
            _translate_maelstrom_options(ctx.params, program_words)
        return rest


@click.command(
    cls=_SimulateCommand,
    no_args_is_help=True,
    main_options=("--nodes", "--fault", "--time", "--consistency", "--html"),
)
@click.argument("workload", required=False, metavar="WORKLOAD")
@click.argument("command", nargs=-1, metavar="-- COMMAND...")
@request_options(
    SimulationRequest,
    nodes={"aliases": ["--node-count"]},
    seconds={"aliases": ["--time-limit"]},
    runs={"aliases": ["--test-count"]},
    consistency={"aliases": ["--consistency-models"]},
    latency={"type": _parse_milliseconds},
    topology={"no_effect": [{"workload": tuple(name for name in WORKLOADS if name != "broadcast")}]},
    concurrency={"show_default": True},
)
@derive_option(
    "into",
    INTO.adapt(
        "It must be new, and gets the failure, or one run of a pass.",
        default_text="WORKLOAD-RUN; none for a pass",
    ),
)
@_maelstrom_options
@_outputs
@derive_option("verbose", VERBOSE, default=False)
@progress_option
@access_options
@click.pass_context
def simulate(
    ctx: click.Context, /, workload: str, command: tuple[str, ...], progress: bool | None, **options: Any
) -> None:
    """Run the node program COMMAND under faults in simulated time, and shrink the first run that fails.

    The program can be in any language, and speaks Maelstrom's protocol on its standard streams. WORKLOAD is
    echo, unique-ids, broadcast, g-set, g-counter, pn-counter, lin-kv, txn-list-append, txn-rw-register,
    kafka, or a file such as ./mine.py. Most of Maelstrom's options, such as -w and --bin, work too.

    \b
    For example:
      dscheck simulate lin-kv --fault partition --fault power -- ./node
      dscheck replay lin-kv-17
    """
    if not (workload and command):
        raise click.UsageError(
            "name a workload and the node's command, as in dscheck simulate echo -- ./node; "
            "for a database server, use dscheck record SYSTEM --simulate"
        )
    files = _outputs.pop_files(options, inputs=map(Path, filter(os.path.isfile, command)))
    start, verbose = partial(simulate_program, workload, command), options.pop("verbose")
    ctx.exit(run_simulation(start, options, files, progress=progress, verbose=verbose))


def run_simulation(
    start: Callable[..., Simulation],
    options: Mapping[str, Any],
    files: Mapping[str, Path],
    *,
    progress: bool | None,
    verbose: bool,
) -> int:
    """Call `start` with `options` as keywords, report its result, and return the exit status."""
    try:
        with saving_failed_start(None), progress_line(progress, _format_progress) as on_progress:
            result = start(progress=on_progress, **options)
    except OptionError as error:
        raise click.UsageError(str(error)) from None
    # Unless the result holds, a run is saved for the user to inspect, with one exception: the time limit or
    # Ctrl-C ended the search, and no run has failed or is undecided. With `--into`, the simulation has saved
    # a run already.
    needs_logs = not result and (result.failure or result.undecided or not result.stop)
    if needs_logs and options["into"] is None:
        result = save_run(result)
    show(result.lines(verbose=verbose), err=_outputs.uses_stdout(files))
    _outputs.write(result, files)
    return result.exit_code


def _format_progress(counters: Mapping[str, float]) -> str:
    parts = [plural(int(counters["runs"]), "run")]
    if "steps" in counters:
        parts.append(f"shrinking a failure: {plural(int(counters['steps']), 'step')}")
    return "  ".join([*parts, format_duration(counters["seconds"])])
