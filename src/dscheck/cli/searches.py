"""Many searches side by side, and the table of what came of them."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import closing
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from queue import SimpleQueue
from typing import Any, Final

from dscheck.checker.amounts import duration, listed
from dscheck.checker.cluster import connected
from dscheck.checker.files import whole
from dscheck.checker.line import Line
from dscheck.checker.notation.model import Model
from dscheck.checker.resources import default_workers
from dscheck.checker.stored import RESULT, SWEEP
from dscheck.checker.verdict import Verdict
from dscheck.checker.version import version
from dscheck.cli.jobs import Elsewhere, Here, Job, NoResultError

_ROLES: Final = {Verdict.HOLDS: "good", Verdict.UNDECIDED: "warning"}
_ROW: Final = {"verdict": {verdict.value for verdict in Verdict}, "sentence": str, "cost": {"seconds": float}}
"""The part of a stored result that the table uses."""


@dataclass(frozen=True)
class Cell:
    """One search of a sweep."""

    reference: str
    """How the user named the model."""
    model: type[Model]
    variant: type[Model]
    """The model, or a mutant of it."""
    params: dict[str, Any]
    """Those that the user chose."""

    @property
    def is_mutant(self) -> bool:
        """Whether it has to be caught."""
        return self.variant is not self.model

    @property
    def name(self) -> str:
        """For a file."""
        readable = "-".join(
            [self.variant.__name__, *(f"{name}-{value}" for name, value in self.params.items())]
        )
        return "".join(one if one.isalnum() else "-" for one in readable)[:80]

    @property
    def arguments(self) -> list[str]:
        """Of `dscheck explore`; a mutant has the parameters with which it is caught, and those chosen."""
        caught = self.variant.caught if self.is_mutant else None
        params = {**(caught.params if caught else {}), **self.params}
        mutant = [f"--mutant={self.variant.__name__}"] if self.is_mutant else []
        return [self.reference, *mutant, *(_argument(name, value) for name, value in params.items())]


def _argument(name: str, value: Any) -> str:
    flag = name.replace("_", "-")
    return f"--{'' if value else 'no-'}{flag}" if isinstance(value, bool) else f"--{flag}={value}"


class Table:
    """What came of all searches of a sweep."""

    def __init__(self, cells: Sequence[Cell]) -> None:
        self.cells = cells
        self.results: list[dict[str, Any]] = []
        """Of each cell that is done the result, as `dscheck explore --json` has it."""
        names = dict.fromkeys(name for cell in cells for name in cell.params)
        values = {name: {str(cell.params.get(name, "")) for cell in cells} for name in names}
        self._widths = {
            name: 2 + max(map(len, (name, *found))) for name, found in values.items() if len(found) > 1
        }
        """Of the columns: parameters with several values."""

    def heading(self) -> Line:
        """The names of the columns."""
        return self._line("heading", {name: name for name in self._widths}, "verdict")

    def _line(self, role: str, values: dict[str, Any], told: str) -> Line:
        columns = (f"{values.get(name, '')!s:<{width}}" for name, width in self._widths.items())
        return Line(role, "".join(columns) + told)

    def add(self, result: dict[str, Any]) -> Line:
        """The result of the next cell, in one line."""
        cell = self.cells[len(self.results)]
        self.results.append(result)
        verdict = Verdict(result["verdict"])
        role = _ROLES.get(verdict, "bad")
        if cell.is_mutant:
            role = "good" if verdict is Verdict.VIOLATED else "plain"
        took = result.get("cost", {}).get("seconds", 0.0)
        return self._line(role, cell.params, f"{result['sentence']}  ({duration(took)})")

    def _verdicts(self, variant: type[Model]) -> set[Verdict]:
        done = zip(self.cells, self.results, strict=False)
        return {Verdict(found["verdict"]) for cell, found in done if cell.variant is variant}

    @property
    def _missed(self) -> list[str]:
        """Mutants that no search has caught."""
        mutants = dict.fromkeys(cell.variant for cell in self.cells if cell.is_mutant)
        return [mutant.__name__ for mutant in mutants if Verdict.VIOLATED not in self._verdicts(mutant)]

    @property
    def exit_code(self) -> int:
        """As of one search: what weighs most counts, and a mutant that nobody has caught is a violation."""
        found = {verdict for cell in self.cells for verdict in self._verdicts(cell.model)}
        if self._missed:
            found.add(Verdict.VIOLATED)
        order = (Verdict.AT_FAULT, Verdict.VIOLATED, Verdict.UNDECIDED)
        return next((verdict.exit_code for verdict in order if verdict in found), Verdict.HOLDS.exit_code)

    def ending(self) -> Iterator[Line]:
        """What there is to say of all together."""
        if self._missed:
            yield Line("bad", f"not caught: {listed(self._missed)}")

    def to_json(self) -> dict[str, Any]:
        """The table as data: of each search its arguments, and the result as `explore --json` has it."""
        done = zip(self.cells, self.results, strict=True)
        searches = [{"arguments": cell.arguments, "result": result} for cell, result in done]
        return {"schema": SWEEP.schema, "dscheck": version(), "searches": searches}


def searched(
    table: Table,
    *,
    depth: int | None,
    time: float | None,
    memory: int | None,
    jobs: int | None,
    cluster: str | None,
    into: Path | None,
) -> Iterator[Line]:
    """Do all searches of a table, and tell of each in its order; `into` keeps their results."""
    limits = {"depth": depth, "time": time, "memory": memory}
    asked = [f"--{name}={value}" for name, value in limits.items() if value is not None]
    if into is not None:
        into.mkdir(parents=True, exist_ok=True)
    with connected(cluster) as machines:
        jobs = min(jobs or (machines.cores if machines else default_workers()), len(table.cells))
        searches = Elsewhere(machines) if machines else Here(jobs)
        yield table.heading()
        with ThreadPoolExecutor(jobs) as pool, closing(searches):
            try:
                yield from map(
                    table.add, _in_order(pool, partial(_result, searches, asked, into), table.cells)
                )
            finally:
                pool.shutdown(wait=False, cancel_futures=True)


def _in_order(
    pool: ThreadPoolExecutor, search: Callable[[Cell], Any], cells: Sequence[Cell]
) -> Iterator[Any]:
    """As `pool.map`, but safe to interrupt.

    Ctrl-C while waiting for a future can leave its lock held, which blocks its worker forever.  So the caller
    waits on a SimpleQueue, and touches a future only after its worker is done with it.
    """
    finished: list[SimpleQueue[Future[Any]]] = [SimpleQueue() for _ in cells]
    for cell, queue in zip(cells, finished, strict=True):
        pool.submit(search, cell).add_done_callback(queue.put)
    return (queue.get().result() for queue in finished)


def _result(searches: Here | Elsewhere, asked: Sequence[str], into: Path | None, cell: Cell) -> Any:
    """The result of one search, which may be there from an earlier sweep."""
    job = Job.of(cell.model, [*cell.arguments, *asked])
    file = into and into / f"{cell.name}-{job.digest}.json"
    if file and file.exists():
        return RESULT.read(file, _ROW, "remove it, and the sweep repeats that search")
    try:
        result = searches.run(job)
    except NoResultError as error:
        return {"verdict": Verdict.AT_FAULT.value, "sentence": str(error)}
    found = json.loads(result)
    if file and found["stop"] != "interrupted":  # as when its machine was shut down
        with whole(file) as draft:
            draft.write_text(result, "utf-8")
    return found
