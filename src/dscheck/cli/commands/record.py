"""The `record` command: run a workload against a real system, with faults, and save the history.

It has two modes. By default there is one run in real time, which is then checked. With `--simulate`,
the same servers run many times in simulated time, and every run is checked. Some options belong to one mode
only.
"""

import shlex
from collections.abc import Callable, Collection, Mapping
from dataclasses import replace
from functools import partial
from inspect import signature
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final
from urllib.parse import quote

import click
from click.core import ParameterSource

from dscheck.cli.options.checkpoints import offer_new_search, store_command
from dscheck.cli.options.common import derive_option, parse_seconds, strictness_options
from dscheck.cli.options.programs import access_options
from dscheck.cli.options.saved_plan import apply_plan
from dscheck.cli.options.sections import SectionedCommand, option, stack
from dscheck.cli.options.server_settings import parse_server_settings
from dscheck.cli.output.console import show
from dscheck.cli.output.files import write_text
from dscheck.cli.output.formats import JSON, VERIFICATION_JUNIT, Output, Outputs, render_json
from dscheck.cli.output.progress import progress_option
from dscheck.common import shared_options
from dscheck.common.account import Account
from dscheck.common.importing import errors_located_in
from dscheck.common.option_names import format_flag, use_formatter
from dscheck.common.options import OptionError, from_arguments
from dscheck.common.platforms import require_posix
from dscheck.common.shared_options import (
    CHECKPOINT,
    CONSISTENCY,
    DATA_TYPE,
    DURATION,
    FAULT,
    INTO,
    ISOLATION,
    NODES,
    PROGRAM,
    RATE,
    RECOVERY_TIMEOUT,
    RUNS,
    SEED,
    SHRINK,
    TIME,
    VERBOSE,
    WORKERS,
    WORKLOAD,
)
from dscheck.common.stored import RUN
from dscheck.common.text import Line
from dscheck.common.verdict import Verdict
from dscheck.histories.history import FINDINGS, NODE_FAILURES
from dscheck.histories.setup_doubts import find_setup_doubt
from dscheck.recording.command_faults import CommandFault
from dscheck.recording.faults import FAULTS, list_faults
from dscheck.recording.lookup import parse_file_path
from dscheck.recording.run import Run
from dscheck.recording.systems import resolve_system
from dscheck.recording.systems.steps import select_steps
from dscheck.recording.workloads import (
    WORKLOADS,
    choose_default_workload,
    get_workload_name,
    list_workloads_beside,
    load_workload_class,
)
from dscheck.simulation.settings import FAULTS as SIMULATED_FAULTS

if TYPE_CHECKING:
    from dscheck.consistency.verification import Verification
    from dscheck.recording.systems.system import System

_system_option: Final = partial(option, "System")
_fault_option: Final = partial(option, "Faults by commands", show_default=True)
_workload_option: Final = partial(option, "Workload", show_default=True)
_simulation_option: Final = partial(option, "Simulated time")
_outputs: Final = Outputs(
    Output(
        shared_options.JSON.adapt("Without FILE, print it."),
        JSON,
        is_file_optional=True,
    ),
    Output(shared_options.JUNIT, VERIFICATION_JUNIT),
)

_ONLY_SIMULATED_FAULTS: Final = tuple(fault for fault in SIMULATED_FAULTS if fault not in FAULTS)
_ONLY_SIMULATED_OPTIONS: Final = ("runs", "shrink", "workers", "checkpoint", "progress")
_ONLY_REAL_OPTIONS: Final = ("endpoint", "plan", "fault_commands", "node_names", "processes")
_CHECK_OPTIONS: Final = ("consistency", "strict", "output_json", "output_junit", "simulate")
"""These contradict `--no-verify`."""
_UNCHECKED: Final = ({"verify": False},)


class _FaultChoice(click.Choice):  # type: ignore[type-arg]
    """Offers the built-in faults for completion. Any other name may be a system's `@step`, checked later."""

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        return value


_OPTIONS: Final = (
    derive_option(
        "level",
        ISOLATION.adapt(
            "That is an isolation level, a read mode, or a mode of acknowledgement or persistence.",
            flags=("--isolation", "--reads", "--acks"),
            default_text="depends on the system",
        ),
        default="",
    ),
    derive_option("nodes", NODES.adapt(default_text="depends on the system")),
    derive_option("program", PROGRAM),
    _system_option(
        "--setting",
        "server_settings",
        metavar="NAME=VALUE",
        multiple=True,
        callback=parse_server_settings,
        help="A setting of the servers that dscheck starts, such as fsync=off; repeatable.",
    ),
    _system_option(
        "--endpoint",
        "--endpoint-url",
        "endpoint",
        metavar="URL",
        help="The server of s3://BUCKET, such as http://localhost:9000.  [default: AWS_ENDPOINT_URL]",
    ),
    derive_option(
        "faults",
        FAULT.adapt(
            f"One of: {', '.join(FAULTS)}. With --simulate also: {', '.join(_ONLY_SIMULATED_FAULTS)}. "
            "Or a method of your system that is marked with @step. In an application, kill:ROLE and the like "
            "aim at a role.",
            section="System",
        ),
        type=_FaultChoice([*FAULTS, *_ONLY_SIMULATED_FAULTS]),
    ),
    _system_option(
        "--plan",
        type=click.Path(path_type=Path),
        metavar="DIR",
        help="The folder of an earlier run, whose faults are injected again. It also supplies the workload "
        "and the options that are not given.",
    ),
    _system_option(
        "--start-timeout",
        type=parse_seconds,
        metavar="T",
        help="Time limit for a server to start or restart.  [default: 60s]",
    ),
    derive_option("recovery_timeout", RECOVERY_TIMEOUT.adapt(section="System", default_text="30s")),
    _fault_option(
        "--fault-command",
        "fault_commands",
        nargs=3,
        multiple=True,
        metavar="NAME INJECT HEAL",
        help="A fault that your commands inject and heal, also for a URL; repeatable. {node} in a command "
        "is one random node, or the targets of NAME:leader, NAME:minority, NAME:majority or NAME:all.",
    ),
    _fault_option(
        "--node-names",
        metavar="A,B,C",
        help="The names for {node}, in the order of the nodes.  [default: the URL's hosts, or 1,2,3]",
    ),
    _system_option(
        "--fault-duration",
        type=parse_seconds,
        metavar="T",
        default="5s",
        help="How long each fault of --simulate or --fault-command lasts.  [default: 5s for a command; in a "
        "simulation it varies, up to 90s for an application]",
        no_effect=[{"fault_commands": False, "simulate": False}, {"faults": False, "simulate": True}],
    ),
    _fault_option(
        "--command-timeout",
        type=parse_seconds,
        metavar="T",
        default="60s",
        help="Time limit for a command.",
        no_effect=[{"fault_commands": False}],
    ),
    derive_option(
        "name",
        WORKLOAD.adapt(
            "Among the names are append, bank, queue and lock; an unknown one prints the list. It may also "
            "be a file, such as ./mine.py.",
            default_text="append, cas, queue, log or conditional-writes, depending on the system",
        ),
    ),
    derive_option("seconds", DURATION.adapt(section="Workload"), default=Run.seconds),
    _workload_option(
        "--clients", type=click.IntRange(1, 1000), default=Run.clients, help="Number of concurrent clients."
    ),
    _workload_option(
        "--processes",
        type=click.IntRange(1, 100),
        default=Run.processes,
        help="Number of OS processes that run the clients. Use more to saturate a fast server.",
    ),
    derive_option("rate", RATE.adapt(section="Workload", default_text="unlimited")),
    _workload_option(
        "--keys",
        type=click.IntRange(2, 1000),
        default=8,
        help="Number of keys; fewer keys cause more contention. With --simulate, the default is 3.",
    ),
    _workload_option(
        "--skew",
        type=click.FloatRange(0, 10),
        default=0.0,
        metavar="S",
        help="Zipf exponent of the key distribution; 0 is uniform.",
    ),
    _workload_option(
        "--max-txn-length",
        "longest",
        type=click.IntRange(1, 100),
        default=4,
        metavar="N",
        help="Maximum number of reads and writes per transaction.",
        no_effect=[{"name": tuple(name for name in WORKLOADS if name not in ("append", "registers"))}],
    ),
    derive_option(
        "seed",
        SEED.adapt("With --simulate, it is that of the first run.", section="Workload", minimum=None),
        default=Run.seed,
    ),
    _simulation_option(
        "--simulate",
        is_flag=True,
        help="Run the servers in simulated time, many times, and check each run. A failure is shrunk, "
        "and repeats exactly. Each run draws --for and --rate, unless they are given.",
    ),
    derive_option(
        "runs", RUNS.adapt(section="Simulated time", default_text="20 to 50; no limit with --time")
    ),
    derive_option("shrink", SHRINK.adapt(section="Simulated time", default_text="200")),
    derive_option("workers", WORKERS.adapt(section="Simulated time", maximum=None)),
    derive_option("checkpoint", CHECKPOINT.adapt(section="Simulated time")),
    option(
        "Checks",
        "--verify/--no-verify",
        default=True,
        help="Check the history and write an HTML report. With --no-verify, only record it; the exit code is "
        "then 3, or 1 if an assertion or a node fails.  [default: --verify]",
    ),
    derive_option("consistency", CONSISTENCY.adapt(default_text="the one that the system promises")),
    derive_option("model", DATA_TYPE.adapt(default_text="the workload's")),
    derive_option(
        "check_seconds",
        TIME.adapt(
            "It covers the check; with --simulate, the whole search.",
            section="Checks",
            default_text="30s of counted work, and 1s for every 100 operations; none with --simulate",
            no_effect=_UNCHECKED,
        ),
    ),
    strictness_options("Checks"),
    derive_option(
        "into", INTO.adapt("It must be new.", default_text="SYSTEM-WORKLOAD-N, with the first unused number")
    ),
    derive_option("verbose", VERBOSE.adapt(no_effect=_UNCHECKED), default=False),
    progress_option,
)


@click.command(
    cls=SectionedCommand,
    no_args_is_help=True,
    main_options=("--workload", "--isolation", "--nodes", "--fault", "--for", "--simulate"),
)
@click.argument("target", metavar="SYSTEM")
@stack(*_OPTIONS)
@_outputs
@access_options
@click.pass_context
def record(ctx: click.Context, /, target: str, into: Path | None, **options: Any) -> None:
    """Test an application, a server or a database under faults: record its clients' calls, and check them.

    For your own application, in any language, SYSTEM is a short Python file such as ./shop.py. It says how to
    start the services, and what must hold: see `dscheck guide first-application`.

    The built-in systems are sqlite, duckdb, postgres, postgres-replica, mariadb, mysql, etcd, zookeeper,
    redis, redis-sentinel, valkey, memcached, nats, rabbitmq and kafka. dscheck starts and stops the servers.

    SYSTEM can also be the URL of your own server, such as postgresql://me@localhost/test, redis://localhost
    or etcd://a:2379,b:2379. dscheck uses its own schema or keys there, and removes them afterwards.

    s3://BUCKET with --endpoint tests an object store's conditional writes, reads after writes and listings.
    Credentials come from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or from the files in ~/.aws.

    \b
    With --simulate, a failure repeats and is shrunk:
      dscheck record ./shop.py --fault kill:api --simulate
      dscheck record redis --nodes 3 --fault failover --simulate
      dscheck replay redis-0
    """
    require_posix("recording")
    given = [name for name in options if ctx.get_parameter_source(name) is ParameterSource.COMMANDLINE]
    _refuse_other_mode(ctx, given, options)
    if options["simulate"]:
        with offer_new_search(ctx, options["checkpoint"]), store_command(ctx, options["checkpoint"]):
            status = _simulate(target, into, given, options)
        ctx.exit(status)
    system, url = resolve_system(target)  # there is a URL only for the user's own server
    if options["endpoint"] is not None:
        url = _add_endpoint(url, options["endpoint"])
    system = system.identify(url)  # the server there may be a related product, with a class of its own
    try:
        select_steps(system, options["faults"], list_faults(system))
    except OptionError as error:
        raise click.BadParameter(str(error), param_hint="'--fault'") from None
    if options["plan"]:
        options = apply_plan(ctx, options["plan"], system, options)
    if not options["name"]:
        _mention_unused_workloads(system)
    workload_name = options.pop("name") or choose_default_workload(system)
    workload_class = load_workload_class(workload_name)
    workload = workload_class(options["keys"], skew=options["skew"], longest=options["longest"])
    faults = (*options["faults"], *_build_command_faults(options))
    # The other fields of `Run` come from the options of the same names. 0 nodes means the system's default.
    run = from_arguments(
        Run, options, database=system, url=url, workload=workload, faults=faults, nodes=options["nodes"] or 0
    )
    files = _outputs.pop_files(options, inputs=filter(None, map(parse_file_path, (target, workload_name))))
    check = _prepare_check(run, options) if options["verify"] else None
    with errors_located_in(parse_file_path(target)), errors_located_in(parse_file_path(workload_name)):
        history = run.record(
            into or Path(f"{system.name}-{get_workload_name(run.workload)}"),
            lambda text: show([Line("note", text)], err=True),
            numbered=into is None,
            raise_on_violation=False,
        )
    show([Line("note", f"recorded: {history}")], err=True)
    ctx.exit(_report_run(history, check, files, levels=options["consistency"], verbose=options["verbose"]))


def _refuse_other_mode(ctx: click.Context, given: Collection[str], options: Mapping[str, Any]) -> None:
    """`given` has the names of the options on the command line."""
    flags = {param.name: param.opts[0] for param in ctx.command.params} | {"workers": "--workers or --jobs"}
    if not options["verify"] and (wrong := [flags[name] for name in _CHECK_OPTIONS if name in given]):
        raise click.UsageError(f"{wrong[0]} cannot be combined with --no-verify; remove one of them")
    if options["simulate"]:
        if wrong := [flags[name] for name in _ONLY_REAL_OPTIONS if name in given]:
            raise click.UsageError(f"{wrong[0]} cannot be combined with --simulate; remove one of them")
        return
    wrong = [flags[name] for name in _ONLY_SIMULATED_OPTIONS if name in given and options[name] is not False]
    wrong += [f"--fault {fault}" for fault in options["faults"] if fault in _ONLY_SIMULATED_FAULTS]
    if wrong:
        advice = ""
        if "partition" in wrong[0]:
            advice = "; real partitions have a shape, as in partition:leader"
        elif wrong[0] == flags["workers"]:
            advice = ", since only simulated runs are made in parallel; for more load, use --clients"
        raise click.UsageError(f"{wrong[0]} needs --simulate{advice}")


def _simulate(target: str, into: Path | None, given: Collection[str], options: dict[str, Any]) -> int:
    """Run `record --simulate`, and return the exit status.

    A simulation has its own defaults, so it gets only the options that the user has given.
    """
    from dscheck.cli.commands.simulate import run_simulation  # lazily: the checkers load slowly
    from dscheck.simulation.servers.simulate import simulate_system

    files = _outputs.pop_files(options, inputs=map(parse_file_path, (target, options["name"] or "")))
    names = signature(simulate_system).parameters.keys() - {"progress"}
    arguments = {name: options[name] for name in given if name in names}
    arguments |= {"into": into, "time": options["check_seconds"], "workload": options["name"]}
    with use_formatter(format_flag):  # so that no advice names an option as `dscheck verify --NAME`
        if not options["name"] and parse_file_path(target):
            _mention_unused_workloads(resolve_system(target)[0])
        return run_simulation(
            partial(simulate_system, target),
            arguments,
            files,
            progress=options["progress"],
            verbose=options["verbose"],
        )


def _mention_unused_workloads(system: type[System]) -> None:
    if (default := choose_default_workload(system)) in WORKLOADS and (own := list_workloads_beside(system)):
        name = own[0].__name__
        text = f"running the workload {default}, and not {name}; for that, add --workload FILE.py:{name}"
        show([Line("note", text)], err=True)


def _add_endpoint(url: str, endpoint: str) -> str:
    if not url.lower().startswith("s3://"):
        raise click.UsageError("--endpoint is only for s3://BUCKET: name a bucket, or remove the endpoint")
    return f"{url}{'&' if '?' in url else '?'}endpoint={quote(endpoint, errors='replace')}"


def _build_command_faults(options: dict[str, Any]) -> list[CommandFault]:
    commands, names = options["fault_commands"], options["node_names"]
    seconds, timeout = options["fault_duration"], options["command_timeout"]
    if names is not None and not commands:
        raise click.UsageError("--node-names is only for --fault-command: add one, or remove the names")
    nodes = () if names is None else tuple(name.strip() for name in names.split(","))
    return [CommandFault(*words, nodes=nodes, seconds=seconds, timeout=timeout) for words in commands]


def _prepare_check(run: Run, options: Mapping[str, Any]) -> Callable[[Path, str], Verification]:
    """Reject misspelt level names before the run, and return a function that checks a run's folder.

    That function takes the level that the system claims. The user's levels are checked instead, or else the
    workload's, if there are any.
    """
    from dscheck.consistency.levels import split_levels  # lazily: the checkers load slowly
    from dscheck.simulation.verdict.recorded_check import (
        check_run,
        validate_level_names,
        validate_model,
    )

    validate_level_names(run.database, run.workload.verify_level)
    validate_model(run.model)
    levels = split_levels(options["consistency"]) or run.workload.verify_level

    def check(folder: Path, level: str) -> Verification:
        result = check_run(folder, run.database, level, levels, options["check_seconds"], run.model)
        return replace(result, account=result.account + Account(strict=options["strict"]))

    return check


def _report_run(
    history: Path,
    check: Callable[[Path, str], Verification] | None,
    files: Mapping[str, Path],
    *,
    levels: Collection[str],
    verbose: bool,
) -> int:
    """Report on a recorded run, and return the exit status. Without `check`, show only its account."""
    fields = {"system": str, "level": str, "account": dict, "last_error": str}
    run_info = RUN.read(history.with_name("run.json"), fields, "record again")
    errors = [Line("note", f"last error: {run_info['last_error']}")] if run_info["last_error"] else []
    folder = shlex.quote(str(history.parent))
    if check is None:  # otherwise the account is part of the result
        account = Account.from_json(run_info["account"])
        # A crashed node, or a wrong result that the workload itself noticed, is a violation without a check.
        has_failed = run_info.get(NODE_FAILURES) or run_info.get(FINDINGS)
        verdict = Verdict.VIOLATED if has_failed and not find_setup_doubt(account) else None
        check_later = Line("note", f"the history was not checked; to check it: dscheck verify {folder}")
        show([*account.lines(verdict), *errors, check_later], err=True)
        return (verdict or Verdict.UNDECIDED).exit_code
    result = check(history.parent, run_info["level"])
    write_text(history.with_name("verdict.json"), render_json(result))
    page = history.with_name("page.html")
    write_text(page, result.to_html(timeline=False))
    # The run chose the format and the data type itself, so the user has no guess to correct.
    shown = result if verbose else replace(result, account=replace(result.account, guesses=()))
    show(shown.lines(verbose=verbose), err=_outputs.uses_stdout(files))
    _outputs.write(result, files)
    if verbose or not result or result.account.doubts:
        show(errors, err=True)
    show([Line("note", f"report: {page}")], err=True)
    if result.verdict is Verdict.VIOLATED:
        show(
            [Line("warning", f"this may be the cause: {text}") for text in run_info["denied_writes"]],
            err=True,
        )
        if run_info["level"] not in ("", "default", *result.requested_levels):
            show([Line("note", f"{run_info['system']} ran in the mode {run_info['level']}")], err=True)
        what = "faults" if result.history.events else "workload"
        # A plan does not store the levels to check.
        again = f"dscheck replay {folder}" + "".join(f" {format_flag('consistency', one)}" for one in levels)
        show([Line("note", f"to run the same {what} again: {again}")], err=True)
    return result.exit_code
