"""Entry point of `python -m benchmarks.verify`."""

from __future__ import annotations

import argparse
import json
import os
import sys
import tempfile
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from benchmarks.process import BenchmarkError, describe_machine, measure
from benchmarks.verify import peers, report
from benchmarks.verify.jobs import JOBS, Job


def _parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="python -m benchmarks.verify", description="Measure the time and memory of history checks."
    )
    parser.add_argument("--runs", type=int, default=3, metavar="N", help="runs of each job [default: 3]")
    parser.add_argument("--only", action="append", default=[], metavar="NAME", help="prefix of job names")
    parser.add_argument("--logs", type=Path, metavar="DIR", help="Porcupine's folder test_data, to check too")
    parser.add_argument("--json", type=Path, metavar="FILE", help="write every figure of every run")
    return parser.parse_args()


def _run(job: Job, runs: int, program: Path | None, folder: Path) -> report.Figure:
    """Measure a job. Porcupine, if available, checks the same history once."""
    porcupine = ""
    measurements: list[dict[str, Any]] = []
    for _ in range(runs):
        printed, _cost = measure([sys.executable, "-m", "benchmarks.verify.child", job.name])
        measurements.append(json.loads(printed))
        if measurements[-1]["verdict"] != job.expected:
            raise BenchmarkError(
                f"{job.name}: the verdict is {measurements[-1]['verdict']}, but {job.expected} was expected"
            )
    if program is not None and job.porcupine:
        file = folder / f"{job.name}.rows"
        peers.export(job.name, file)
        output = peers.run_porcupine(program, "rows", [file])
        porcupine = f"{output['cpu']:.3f} s, {next(iter(output['verdicts'].values()))}"
    return report.Figure(
        name=job.name,
        what=job.description,
        verdict=job.expected,
        cpu=tuple(run["cpu"] for run in measurements),
        megabytes=max(run["bytes"] for run in measurements) / 1e6,
        porcupine=porcupine,
        load=os.getloadavg()[0],
    )


def _measure_logs(
    dataset: str, files: Sequence[Path], runs: int, program: Path | None
) -> report.Figure | None:
    """Measure Porcupine's own test logs, except for the empty one, which dscheck refuses."""
    files = [file for file in files if file.stat().st_size]
    if not files:
        return None
    dscheck_runs: list[dict[str, Any]] = []
    peer_runs: list[dict[str, Any]] = []
    for _ in range(runs):
        printed, _cost = measure([sys.executable, "-m", "benchmarks.verify.logs", *map(str, files)])
        dscheck_runs.append(json.loads(printed))
        if program is not None:
            peer_runs.append(peers.run_porcupine(program, dataset, files))
    if peer_runs:
        verdict_names = {"Ok": "holds", "Illegal": "violated"}  # it may also run out of time
        peer_verdicts = {
            path: verdict_names[verdict]
            for path, verdict in peer_runs[0]["verdicts"].items()
            if verdict in verdict_names
        }
        if not peer_verdicts.items() <= dscheck_runs[0]["verdicts"].items():
            raise BenchmarkError(f"Porcupine and dscheck disagree about the logs of {dataset}")
    middle = sorted(peer_runs, key=lambda run: float(run["cpu"]))[len(peer_runs) // 2] if peer_runs else None
    median_log = f"{middle['cpu']:.3f} s, median log {middle['median'] * 1000:.2f} ms" if middle else ""
    if peer_runs and len(peer_verdicts) < len(files):
        median_log += f", {len(files) - len(peer_verdicts)} undecided"
    median = sorted(run["median"] for run in dscheck_runs)[len(dscheck_runs) // 2]
    return report.Figure(
        name=f"{dataset}-{len(files)}-logs",
        what=f"{len(files)} logs of {dataset}, one after the other; median log {median * 1000:.2f} ms",
        verdict="same as Porcupine" if middle else "not compared",
        cpu=tuple(run["cpu"] for run in dscheck_runs),
        megabytes=0.0,
        porcupine=median_log,
        load=os.getloadavg()[0],
    )


def main() -> None:
    """Run all jobs, then print the results. An unexpected verdict ends the run."""
    args = _parse_arguments()
    jobs = [job for job in JOBS if not args.only or job.name.startswith(tuple(args.only))]
    figures = []
    try:
        with tempfile.TemporaryDirectory() as folder:
            program = peers.build(Path(folder))
            if args.logs and (not args.only or "etcd" in args.only):
                logs = {"etcd": args.logs.glob("jepsen/etcd_*.log"), "kv": args.logs.glob("kv/*.txt")}
                log_figures = (
                    _measure_logs(name, sorted(files), args.runs, program) for name, files in logs.items()
                )
                figures += filter(None, log_figures)
            for job in jobs:
                print(job.name, file=sys.stderr, flush=True)
                figures.append(_run(job, args.runs, program, Path(folder)))
    except BenchmarkError as error:
        sys.exit(str(error))
    environment = {**_machine(program), "runs": args.runs}
    if args.json is not None:
        args.json.write_text(json.dumps(report.to_json(environment, figures), indent=1) + "\n", "utf-8")
    print(*report.lines(environment, figures), sep="\n")


def _machine(program: Path | None) -> dict[str, Any]:
    peer = "Porcupine 1.3.1" if program else "without Porcupine: Go is missing, or the build failed"
    return {**describe_machine(), "peer": peer}


if __name__ == "__main__":
    main()
