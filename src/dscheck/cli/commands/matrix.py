"""The `matrix` command: a table of the anomalies that each isolation level of a database permits.

Each row is a database at one level, and each column a schedule that provokes one anomaly.

`--models` adds rows for the catalogue's model `isolation`, which are computed here. That model has a mutant
for each of several anomalies. A cell checks the property that the mutant breaks, with the parameters of its
known counterexample, but at the row's level.

The exit code comes from the sum of the cells' accounts, so an anomaly that a level permits is not a failure
of the command.
"""

from collections.abc import Iterator, Sequence
from contextlib import closing
from itertools import groupby, product, tee
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import click

from dscheck.cli.options.common import derive_option, strictness_options
from dscheck.cli.options.programs import access_options
from dscheck.cli.options.sections import SectionedCommand, option
from dscheck.cli.output.console import show
from dscheck.cli.output.formats import HTML, JSON, Output, Outputs
from dscheck.common import shared_options
from dscheck.common.account import Account, Doubt, Exercise
from dscheck.common.lazy import LazyModule
from dscheck.common.shared_options import ISOLATION, PROGRAM
from dscheck.common.verdict import Verdict
from dscheck.recording.matrix.cells import Cell, Row, sum_accounts
from dscheck.recording.matrix.report import format_footer, format_system
from dscheck.recording.matrix.schedules import SCHEDULES, Schedule
from dscheck.recording.matrix.table import Table, compute_rows
from dscheck.recording.systems import resolve_database

if TYPE_CHECKING:
    from dscheck.checker.search import explore as search
    from dscheck.models.transactions import isolation as isolation_model
else:  # only for `--models`
    search = LazyModule("dscheck.checker.search.explore")
    isolation_model = LazyModule("dscheck.models.transactions.isolation")

_outputs: Final = Outputs(
    Output(shared_options.HTML, HTML),
    Output(shared_options.JSON, JSON),
)


@click.command(cls=SectionedCommand, no_args_is_help=True, main_options=("--isolation", "--models", "--html"))
@click.argument("systems", metavar="SYSTEM...", nargs=-1)
@option(
    "Tests",
    "--models",
    is_flag=True,
    help="Also show the anomalies that the catalogue's model of each level permits.",
)
@derive_option(
    "levels",
    ISOLATION.adapt("Repeatable.", section="Tests", is_repeatable=True, default_text="each of its levels"),
)
@option(
    "Tests",
    "--times",
    type=click.IntRange(1, 100),
    default=3,
    show_default=True,
    help="Runs per test.",
    no_effect=[{"systems": False}],
)
@derive_option("program", PROGRAM.adapt(section="Tests"))
@strictness_options("Tests")
@_outputs
@access_options
def matrix(
    systems: tuple[str, ...],
    models: bool,
    levels: tuple[str, ...],
    times: int,
    program: str | None,
    accept: tuple[str, ...],
    allow_vacuous: bool,
    strict: bool,
    **options: Any,
) -> None:
    """Run the Hermitage tests on real databases, and show which anomalies each isolation level permits.

    SYSTEM is sqlite, duckdb, postgres, mariadb or mysql, which dscheck starts and stops. It can also be the
    URL of your own database, such as postgresql://me@localhost/test. dscheck uses its own schema there,
    and removes it afterwards.
    """
    if not systems and not models:
        raise click.UsageError("specify a SYSTEM, or use --models")
    if program and len(systems) != 1:
        raise click.UsageError("--program needs exactly one SYSTEM")
    output_files = _outputs.pop_files(options)
    use_stderr = _outputs.uses_stdout(output_files)
    databases = [(database.identify(url), url) for database, url in map(resolve_database, systems)]
    for (database, _), level in product(databases, levels):
        database(Path(), level)  # rejects an unsupported level before any test runs
    table = Table()
    if models:
        table.rows.extend(_show_rows(compute_model_rows(levels), err=use_stderr))
    for database, url in databases:
        rows = compute_rows(
            database,
            times,
            levels,
            url,
            accept=accept,
            allow_vacuous=allow_vacuous,
            strict=strict,
            program=program,
        )
        with closing(rows):  # cleans up the server even if printing fails
            table.rows.extend(_show_rows(rows, err=use_stderr))
    show(format_footer(table.rows), err=use_stderr)
    _outputs.write(table, output_files)
    click.get_current_context().exit(sum_accounts(table.rows).verdict(complete=True).exit_code)


def _show_rows(rows: Iterator[Row], *, err: bool) -> list[Row]:
    """Print the rows as they are computed, under the name of their system, and return them."""
    rows_to_print, rows_to_keep = tee(rows)
    for system, system_rows in groupby(rows_to_print, lambda row: row.system):
        show(format_system(system, system_rows), err=err)
    return list(rows_to_keep)


def compute_model_rows(levels: Sequence[str] = ()) -> Iterator[Row]:
    schedules = [schedule for schedule in SCHEDULES if schedule.mutant]
    for level in levels or isolation_model.LEVELS:
        yield Row(
            "isolation, a model", level, tuple(_compute_cell(schedule, level) for schedule in schedules)
        )


def _compute_cell(schedule: Schedule, level: str) -> Cell:
    mutants = {mutant.__name__: mutant for mutant in isolation_model.Isolation.mutants}
    mutant = mutants[schedule.mutant]
    assert mutant.caught is not None
    assert mutant.breaks is not None
    params = mutant(**mutant.caught.params).params
    model = isolation_model.Isolation(**{**params, "level": level})
    result = search.explore(model, properties=[mutant.breaks])
    steps = len(result.trace.steps) if result.trace else None
    # "X5": the anomaly occurs in 5 steps. "v": the level prevents it. "?": undecided.
    mark = {Verdict.VIOLATED: f"X{steps}", Verdict.HOLDS: "v"}.get(result.verdict, "?")
    options = [f"--{name} {value}" for name, value in model.params.items()]
    command = " ".join(["isolation", *options, f"--property {mutant.breaks}"])
    doubts = (Doubt(result.sentence(), name="undecided-model"),) if mark == "?" else ()
    account = Account(exercised=(Exercise("model", 1), Exercise("state", result.states)), untested=doubts)
    return Cell(
        schedule, mark, result.sentence(), {"steps": steps, "states": result.states}, command, account
    )
