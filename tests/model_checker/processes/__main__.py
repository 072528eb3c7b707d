import sys
import tempfile
import traceback
from pathlib import Path

from model_checker.processes.oracle import compare
from model_checker.processes.programs import write_program

first, count = map(int, sys.argv[1:3])
failed = []
with tempfile.TemporaryDirectory() as folder:
    for seed in range(first, first + count):
        try:
            options = {"direct": "on", "compile": "check"} if seed % 2 else {}
            compare(write_program(seed), Path(folder) / f"seed{seed}.py", **options)
        except Exception:
            print(f"seed {seed}: {traceback.format_exc(limit=-1)}", flush=True)
            failed.append(seed)
print(f"{count - len(failed)} of {count} agree")
sys.exit(bool(failed))
