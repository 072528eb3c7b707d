"""Searches one model for each line of input, within a limit on CPU time. It works with any version."""

from __future__ import annotations

import gc
import json
import signal
import sys
from time import process_time
from typing import Any

from dscheck import Verdict, explore


def search(reference: str, cpu_seconds: float, options: dict[str, Any]) -> tuple[int, str]:
    """Return the exit code, and the headline followed by a line of figures."""
    gc.collect()
    start = process_time()
    signal.setitimer(signal.ITIMER_PROF, cpu_seconds)
    try:
        result = explore(reference, workers=1, **options)
    except KeyboardInterrupt:
        return 3, f"interrupted\n{json.dumps({'seconds': cpu_seconds, 'steps': None})}"
    finally:
        signal.setitimer(signal.ITIMER_PROF, 0)
    figures = {"seconds": process_time() - start, "steps": result.trace and len(result.trace.steps)}
    code = 3 if result.verdict is Verdict.UNDECIDED else result.exit_code
    return code, f"{result.sentence()}\n{json.dumps(figures)}"


if __name__ == "__main__":
    signal.signal(signal.SIGPROF, signal.default_int_handler)
    for line in sys.stdin:
        reference, cpu_seconds, options = json.loads(line)
        print(json.dumps(search(reference, float(cpu_seconds), json.loads(options))), flush=True)
