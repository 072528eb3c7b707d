"""The command that checks the catalogue's survivors against their reasons."""

from __future__ import annotations

import json
import sys
import time
from collections import Counter

import click

from dscheck.checker import catalogue
from dscheck.checker.traces.terminal import format_trace
from dscheck.common.outcome import CheckFailed
from model_checker.models.survivors import Findings, check_model, read_entry


def print_findings(name: str, findings: Findings, runs: bool, toml: bool) -> None:
    if toml and findings.unexplained:
        print(f'\n[[{name}.accepted]]\nreason = ""\nmutants = [')
        for mutant in findings.unexplained:
            print(f"    {json.dumps(mutant.mutation.key)},  # {mutant.status}: {mutant.explanation}")
        print("]\n")
    for mutant in () if toml else findings.unexplained:
        mutation = mutant.mutation
        print(f"  {mutant.status:<9} line {mutation.line}  {mutation.key}\n{'':12}{mutant.explanation}")
        for line in format_trace(mutant.trace) if runs and mutant.trace else ():
            print(f"{'':12}{line.text}")
    for pattern in findings.stale:
        print(f"  stale     {pattern}")


@click.command()
@click.argument(
    "names", nargs=-1, type=click.Choice([*catalogue.names(), *catalogue.topics()]), metavar="NAME"
)
@click.option("--runs", is_flag=True, help="Print a shortest run that only each survivor has.")
@click.option("--toml", is_flag=True, help="Print entries for the mutants that lack a reason.")
@click.option("--only", default="", help="Check only the mutants whose key contains this text.")
@click.option("--jobs", default=1, help="Number of parallel searches.")
def main(names: tuple[str, ...], runs: bool, toml: bool, only: str, jobs: int) -> None:
    """Check that no mutant of these catalogue models or folders survives without a reason."""
    has_failed = False
    for name in [model for one in names or catalogue.names() for model in catalogue.topics().get(one, [one])]:
        start = time.process_time()
        try:
            findings = check_model(name, read_entry(name), (lambda m: only in m.key) if only else None, jobs)
        except CheckFailed as failure:
            print(f"{name}: {failure.outcome.sentence()}", flush=True)
            has_failed = True
            continue
        counts = Counter(mutant.status for mutant in findings.mutants)
        seconds = time.process_time() - start
        parts = ", ".join(f"{count} {status}" for status, count in counts.most_common())
        print(f"{name}: {parts}; {len(findings.unexplained)} without a reason ({seconds:.1f} s)")
        print_findings(name, findings, runs, toml)
        sys.stdout.flush()
        has_failed |= bool(findings.unexplained or findings.stale)
    sys.exit(has_failed)


main()
