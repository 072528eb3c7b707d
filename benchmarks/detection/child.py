"""Runs dscheck's command line once for each line of input. It works with any installed version."""

from __future__ import annotations

import json
import sys

from click.testing import CliRunner

from dscheck.cli import main


def run(arguments: list[str]) -> tuple[int, str]:
    result = CliRunner().invoke(main, arguments)
    if result.exception is None or isinstance(result.exception, SystemExit):
        return result.exit_code, result.output
    return 70, repr(result.exception)


if __name__ == "__main__":
    for line in sys.stdin:
        print(json.dumps(run(json.loads(line))), flush=True)
