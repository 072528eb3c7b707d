"""Runs one job in a subprocess and prints its cost as JSON: `python -m benchmarks.verify.child NAME [FILE]`.

Generating the history is not measured. With FILE, the history is only written there: as `.jsonl` for
the command `dscheck verify`, or else for Porcupine.
"""

from __future__ import annotations

import json
import resource
import sys
from pathlib import Path
from time import perf_counter, process_time

from benchmarks.explore.child import read_resident_bytes
from benchmarks.verify.jobs import JOBS, format_rows
from dscheck.histories.writing import write


def main() -> None:
    job = next(job for job in JOBS if job.name == sys.argv[1])
    history, check = job.prepare()
    if len(sys.argv) > 2:
        file = Path(sys.argv[2])
        if file.suffix == ".jsonl":
            write(history, file)
        else:
            file.write_text("\n".join(format_rows(history)) + "\n", "utf-8")
        return
    before = read_resident_bytes()
    cpu, wall = process_time(), perf_counter()
    verdict = check()
    spent = {"cpu": process_time() - cpu, "wall": perf_counter() - wall}
    peak = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * 1024
    print(json.dumps({"verdict": verdict, **spent, "bytes": max(peak - before, 0), "peak": peak}))


if __name__ == "__main__":
    main()
