"""Running the searches of a sweep as separate processes, locally or on a cluster.

Each search thus has its own time and memory limits, and a crash affects no other search.
"""

from __future__ import annotations

import json
import subprocess
import sys
from contextlib import closing
from dataclasses import dataclass, replace
from hashlib import sha256
from pathlib import Path
from tempfile import TemporaryDirectory
from threading import Lock
from typing import Any, Final

from dscheck.checker.notation.model import Model
from dscheck.common.cluster import Cluster
from dscheck.common.errors import DscheckError
from dscheck.common.importing import read_sibling_sources
from dscheck.common.parent import exit_with_parent
from dscheck.common.resources import default_memory, default_workers
from dscheck.sweep import dependencies

_CHILD_SCRIPT: Final = f"""
import sys
from dscheck.cli import main
from dscheck.sweep import dependencies
from {exit_with_parent.__module__} import {exit_with_parent.__name__}
{exit_with_parent.__name__}(sys.stdin.fileno())
with dependencies.{dependencies.record_inputs.__name__}(sys.argv.pop(1)):
    main(prog_name="dscheck")
"""
"""Runs dscheck and exits when standard input closes, so that it never outlives even a killed parent."""
_COMMAND: Final = (sys.executable, "-P", "-c", _CHILD_SCRIPT)
_FOLDER_VERSION: Final = "0.1.0"
"""Part of the file names in a sweep folder: the first release whose results are still reused.

It does not follow the package version.  Change it only if stored results must all be computed again.
"""


class NoResultError(DscheckError):
    """A search ended without a result. The message is the last line of its standard error."""


@dataclass(frozen=True)
class Job:
    """One search, with everything that determines its result."""

    arguments: list[str]
    """The arguments of `dscheck explore`. The first one names the model."""
    file: Path
    """The file that defines the model."""
    sources: dict[str, bytes]
    """The contents of the modules beside that file and of those imported from subfolders, by relative path.
    """

    @classmethod
    def from_model(cls, model: type[Model], arguments: list[str]) -> Job:
        return cls(arguments, Path(sys.modules[model.__module__].__file__ or ""), read_sibling_sources(model))

    @property
    def digest(self) -> str:
        """A hash of the arguments and the source code."""
        return sha256(repr((_FOLDER_VERSION, self.arguments, self.sources)).encode()).hexdigest()[:12]


class LocalRunner:
    """Runs searches on this machine, dividing its cores and memory among them."""

    def __init__(self, parallelism: int) -> None:
        total_memory = default_memory()
        memory = [] if total_memory is None else [f"--memory={total_memory // parallelism}"]
        self._resource_flags = [
            f"--workers={max(1, default_workers() // parallelism)}",
            "--no-progress",
            *memory,
        ]
        self._running: set[subprocess.Popen[str]] = set()
        self._is_closed, self._lock = False, Lock()

    def run(self, job: Job) -> dict[str, Any]:
        """Return the job's result as JSON data, with the `inputs` that it read. Raises NoResultError."""
        model, *flags = job.arguments  # these come later, so they override the resource flags
        with TemporaryDirectory(prefix="dscheck-") as folder:
            result, inputs = Path(folder) / "result.json", Path(folder) / "inputs.json"
            command = [
                *_COMMAND,
                str(inputs),
                "explore",
                model,
                *self._resource_flags,
                *flags,
                f"--json={result}",
            ]
            with self._start(command) as process:
                stderr = "".join(process.stderr or ())
                process.wait()
            with self._lock:
                self._running.discard(process)
            if not (result.exists() and inputs.exists()):
                last_line = stderr.strip().rpartition("\n")[2]
                raise NoResultError(last_line or f"the search exited with status {process.returncode}")
            result_data = json.loads(result.read_bytes())
            home = Path(result_data["model"]["file"] or job.file).parent
            return {**result_data, "inputs": dependencies.describe_inputs(inputs, home)}

    def _start(self, command: list[str]) -> subprocess.Popen[str]:
        with self._lock:
            if self._is_closed:
                raise NoResultError("the search was not started")
            process = subprocess.Popen(
                command,
                stdin=subprocess.PIPE,
                stdout=subprocess.DEVNULL,
                stderr=subprocess.PIPE,
                text=True,
                errors="replace",
                start_new_session=True,  # only the parent handles Ctrl-C
            )
            self._running.add(process)
            return process

    def close(self) -> None:
        """Kill the running searches and refuse to start new ones."""
        with self._lock:
            self._is_closed = True
            for process in self._running:
                process.kill()


Here = LocalRunner
"""The former name."""


class ClusterRunner:
    """Runs searches on a cluster, with one core each."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster

    def run(self, job: Job) -> dict[str, Any]:
        """Return the job's result, like `LocalRunner.run`."""
        [result] = self._cluster.map(_run_on_worker, [job])
        return result

    def close(self) -> None:
        """Cancel the pending searches."""
        self._cluster.cancel()


def _run_on_worker(job: Job) -> dict[str, Any]:
    """Run a job on a machine that has none of the user's files."""
    model, *flags = job.arguments
    with TemporaryDirectory(prefix="dscheck-") as scratch, closing(LocalRunner(default_workers())) as runner:
        home = Path(scratch).resolve()
        if ".py" in model:
            model = f"{home / job.file.name}{model.rpartition('.py')[2]}"
            for name, source in job.sources.items():
                (home / name).parent.mkdir(parents=True, exist_ok=True)
                (home / name).write_bytes(source)
        result = runner.run(replace(job, arguments=[model, *flags]))
    remote_path, local_path = (json.dumps(str(folder))[1:-1] for folder in (home, job.file.parent))
    # restore local paths, so that the trace can be replayed
    return dict(json.loads(json.dumps(result).replace(remote_path, local_path)))
