"""Runs `@linearizable` on the module that each line of input names. It works with any installed version."""

from __future__ import annotations

import io
import json
import sys
from contextlib import redirect_stdout
from importlib.util import module_from_spec, spec_from_file_location
from pathlib import Path
from time import process_time

from hypothesis import settings

from dscheck import DscheckError
from dscheck.testing import linearizable


def run(path: Path) -> tuple[int, str]:
    """Return an exit code as the command line would, and the output, whose last line is the CPU time."""
    specification = spec_from_file_location(path.stem, path)
    module = sys.modules[path.stem] = module_from_spec(specification)
    specification.loader.exec_module(module)
    start = process_time()
    try:
        with redirect_stdout(io.StringIO()) as account:
            linearizable(module.create, **getattr(module, "OPTIONS", {}))()
        code, output = 0, account.getvalue()
    except AssertionError as failure:
        code, output = 1, str(failure)
    except DscheckError as error:
        code, output = 3, str(error)
    except Exception as error:
        code, output = 70, repr(error)
    del sys.modules[path.stem]
    return code, f"{output.strip()}\n{process_time() - start:.2f}"


if __name__ == "__main__":
    # Each run must search by itself, and is timed until its first failure.
    settings.register_profile("no database", database=None, report_multiple_bugs=False)
    settings.load_profile("no database")
    for line in sys.stdin:
        print(json.dumps(run(Path(*json.loads(line)))), flush=True)
