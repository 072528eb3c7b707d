"""`python -m benchmarks.mutants [--seed N] [--count N] [--files PATTERN...]`, on Linux.

It needs `pip install mutmut==3.10.0`, and about 15 CPU minutes. The checkout is not changed.
"""

from __future__ import annotations

import argparse
import json
import sys
from dataclasses import asdict
from pathlib import Path
from tempfile import TemporaryDirectory

from benchmarks.mutants.judging import Judge
from benchmarks.mutants.mutants import Mutant, apply_mutants
from benchmarks.mutants.runner import Runner
from benchmarks.mutants.sample import AREAS, Area, draw_sample
from benchmarks.process import BenchmarkError


def print_survivor(mutant: Mutant, text: str, tests: int) -> None:
    print(f"\n{mutant.file}:{mutant.line} survives; {tests} tests reach it")
    for sign, version, part in (("-", text, mutant.old), ("+", apply_mutants(text, [mutant]), mutant.new)):
        for line in version.split("\n")[mutant.line - 1 : mutant.line + part.count("\n")]:
            print(sign, line)


def main() -> None:
    parser = argparse.ArgumentParser(description="Report which random mutants the quick tests catch.")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--count", type=int, default=300, help="the number of mutants")
    parser.add_argument("--files", nargs="+", metavar="PATTERN", help="what to mutate, such as 'sweep/*.py'")
    parser.add_argument("--json", type=Path, help="write each mutant and its failing test to this file")
    options = parser.parse_args()
    areas = {"files": Area(1, options.files)} if options.files else AREAS

    with TemporaryDirectory() as folder:
        runner = Runner(Path(folder))
        mutants = draw_sample(runner.package, areas, options.count, options.seed)
        judge = Judge(runner, mutants)
        failures = judge.find_failures()
        for mutant in sorted(set(mutants) - failures.keys(), key=lambda each: (each.file, each.offset)):
            print_survivor(mutant, runner.read(mutant.file), judge.count_reaching_tests(mutant))
    if options.json:
        options.json.write_text(json.dumps([asdict(each) | {"test": failures.get(each)} for each in mutants]))
    print("\n| area | mutants | caught |", "|---|--:|--:|", sep="\n")
    for area in areas:
        drawn = [mutant for mutant in mutants if mutant.area == area]
        print(f"| {area} | {len(drawn)} | {sum(mutant in failures for mutant in drawn)} |")
    print(f"| all | {len(mutants)} | {len(failures)} |")


if __name__ == "__main__":
    try:
        main()
    except BenchmarkError as error:
        sys.exit(str(error))
