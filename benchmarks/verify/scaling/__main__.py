"""Times `dscheck verify` on every data type and family of levels, with and without timeouts, at two lengths.

A cell is named TYPE/VALUES/LEVEL/TIMEOUTS/RESULT/CALLS, such as queue/unique/default/bursts/wrong/10000.
It misses its target if it has no verdict, if timeouts make it cost over 3 times the CPU or the memory, or if
ten times the calls cost over 12 times as much. The exit code is 1 after a wrong verdict.
"""

from __future__ import annotations

import argparse
import re
import sys
import tempfile
from collections.abc import Mapping, Sequence
from concurrent.futures import ProcessPoolExecutor
from itertools import product, starmap
from pathlib import Path
from typing import Final

from benchmarks.process import BenchmarkError, format_row
from benchmarks.verify.general.tools import Command, Ending, Outcome, run_once
from benchmarks.verify.scaling.runs import TIMEOUTS, write_runs
from benchmarks.verify.scaling.suite import ROWS, Cell

WRONG_VERDICT: Final = "WRONG VERDICT"
_WIDTHS: Final = (72, 7, 7, 11)


def _shorten(cell: Cell) -> Cell:
    return cell._replace(length=cell.length // 10)


def list_misses(cell: Cell, outcomes: Mapping[Cell, Outcome]) -> list[str]:
    outcome = outcomes[cell]
    if not outcome.is_decided:
        return ["no verdict"]
    if (outcome.ending is Ending.VIOLATED) != cell.is_wrong:
        return [WRONG_VERDICT]
    misses = []
    for cause, other, allowed in (
        ("timeouts", cell._replace(timeouts="none"), 3),
        ("length", _shorten(cell), 12),
    ):
        if base := outcomes.get(other):
            ratios = {"CPU": outcome.cpu / base.cpu, "memory": outcome.peak / base.peak}
            misses += [f"{cause}: {ratio:.1f} x {name}" for name, ratio in ratios.items() if ratio > allowed]
    return misses


def _write(cell: Cell, folder: Path, seed: int) -> Path:
    correct, wrong = (cell._replace(is_wrong=each).get_file(folder, seed) for each in (False, True))
    if not wrong.exists():
        with ProcessPoolExecutor(1) as child:  # this process must stay small: see `Cost.peak`
            child.submit(
                write_runs, correct, wrong, cell.row.setup, cell.timeouts, cell.length, seed
            ).result()
    return wrong if cell.is_wrong else correct


def _run(cells: Sequence[Cell], args: argparse.Namespace, folder: Path) -> None:
    folder.mkdir(parents=True, exist_ok=True)
    program = [args.program] if args.program else [sys.executable, "-m", "dscheck"]
    print(format_row(["cell", "CPU s", "MB", "verdict"], _WIDTHS))
    outcomes: dict[Cell, Outcome] = {}
    for cell in cells:
        if (short := outcomes.get(_shorten(cell))) and not short.is_decided:
            print(format_row([cell.name, "", "", "skipped"], _WIDTHS))
            continue
        words = [*program, "verify", str(_write(cell, folder, args.seed)), *cell.row.list_options()]
        limit = args.limit if cell.length == args.calls else 3 * args.limit
        outcome = outcomes[cell] = run_once(Command([*words, "--memory", "4G"], limit))
        figures = [f"{outcome.cpu:.2f}", f"{outcome.peak / 1e6:.0f}", outcome.ending.value]
        print(format_row([cell.name, *figures], _WIDTHS), *list_misses(cell, outcomes), sep="  ", flush=True)
    met = sum(not list_misses(cell, outcomes) for cell in outcomes)
    print(f"{met} of {len(cells)} cells meet their targets")
    if wrong := [cell.name for cell in outcomes if WRONG_VERDICT in list_misses(cell, outcomes)]:
        raise BenchmarkError(f"wrong verdicts: {', '.join(wrong)}")


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m benchmarks.verify.scaling", description=__doc__)
    add = parser.add_argument
    add("--only", default="", metavar="REGEX", help="only the cells whose names contain a match")
    add("--list", action="store_true", help="only print the names of the cells")
    add("--calls", type=int, default=10_000, metavar="N", help="in a short run [default: 10000]")
    add("--limit", type=int, default=3, metavar="S", help="CPU seconds, tripled for a long run [default: 3]")
    add("--seed", type=int, default=1, metavar="N", help="[default: 1]")
    add("--keep", type=Path, metavar="DIR", help="keep the histories here, and reuse those that it has")
    add("--program", help="another dscheck to measure")
    args = parser.parse_args()
    if min(args.calls, args.limit) < 1:
        parser.error("--calls and --limit must be at least 1")
    every_cell = starmap(Cell, product(ROWS, TIMEOUTS, (False, True), (args.calls, 10 * args.calls)))
    try:
        cells = [cell for cell in every_cell if re.search(args.only, cell.name)]
    except re.error as error:
        parser.error(f"--only: {error}")
    if not cells:
        parser.error(f"--only: no cell matches {args.only!r}; --list prints their names")
    if args.list:
        print(*(cell.name for cell in cells), sep="\n")
        return
    with tempfile.TemporaryDirectory() as temporary:
        try:
            _run(cells, args, Path(args.keep or temporary).absolute())
        except (BenchmarkError, OSError) as error:
            sys.exit(str(error))


if __name__ == "__main__":
    main()
