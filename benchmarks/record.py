"""The throughput of `dscheck record` with one and with several client processes.

python -m benchmarks.record redis postgres etcd
"""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from typing import Final

from benchmarks.process import BenchmarkError

_SECONDS: Final = 4
_RUNS: Final = 3
_PROCESSES: Final = (1, 2, 4)


def _measure_rate(system: str, processes: int) -> float:
    """Return the successful operations per second of eight clients with the system's default workload."""
    with TemporaryDirectory() as scratch:
        folder = Path(scratch) / "run"
        load = f"--for={_SECONDS}s", f"--processes={processes}", f"--into={folder}"
        command = [sys.executable, "-m", "dscheck", "record", system, "--no-verify", *load]
        if (done := subprocess.run(command, capture_output=True, text=True)).returncode != 3:  # unchecked
            raise BenchmarkError(done.stderr)
        return (folder / "history.jsonl").read_bytes().count(b'"type":"ok"') / _SECONDS


if __name__ == "__main__":
    print("processes", *_PROCESSES, sep="\t")
    for name in sys.argv[1:] or ["redis"]:
        runs = [[_measure_rate(name, processes) for processes in _PROCESSES] for _ in range(_RUNS)]
        print(f"{name:9}", *(f"{median(rates):,.0f}" for rates in zip(*runs, strict=True)), sep="\t")
