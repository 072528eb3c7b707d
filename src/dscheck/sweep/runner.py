"""Running the searches of a sweep as separate processes, locally or on a cluster.

With a process of its own, each search has its own time and memory limits, and a crash affects no other.
"""

import json
import signal
import subprocess
import sys
from contextlib import closing
from dataclasses import dataclass, replace
from hashlib import sha256
from pathlib import Path
from tempfile import TemporaryDirectory
from threading import Lock
from typing import Any, Final

from dscheck.common.cluster import Cluster
from dscheck.common.errors import DscheckError
from dscheck.common.jobs import Sources
from dscheck.common.parent import exit_with_parent
from dscheck.common.resources import default_memory, default_workers
from dscheck.common.version import version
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
"""Runs the command line, and saves the list of its inputs under the path in its first argument.

It exits when standard input closes, so that it never outlives even a killed parent.
"""
_COMMAND: Final = (sys.executable, "-P", "-c", _CHILD_SCRIPT)


class NoResultError(DscheckError):
    """A search ended without a result. The message is the last line of its standard error."""


class KilledError(NoResultError):
    """A signal has ended a search, which is no fault of the model."""

    def __init__(self, number: int) -> None:
        super().__init__(number)
        self.number = number

    def __str__(self) -> str:
        name = signal.strsignal(self.number) or f"signal {self.number}"
        return f"the search was ended by the system ({name}), perhaps for its use of memory or CPU time"


@dataclass(frozen=True)
class Job:
    arguments: list[str]
    """The arguments of `dscheck explore`. The first one names the model."""
    sources: Sources
    """The model's source files, which a cluster needs."""

    @property
    def digest(self) -> str:
        """Part of the name of the result's file. Another version may decide by other rules, so it differs."""
        text = repr((version(), self.arguments, self.sources.contents))
        return sha256(text.encode()).hexdigest()[:12]


class LocalRunner:
    """Runs searches on this machine, dividing its cores and memory among them."""

    def __init__(self, parallelism: int) -> None:
        self._resource_flags = [f"--workers={max(1, default_workers() // parallelism)}", "--no-progress"]
        if (memory := default_memory()) is not None:
            self._resource_flags.append(f"--memory={memory // parallelism}")
        self._running: set[subprocess.Popen[str]] = set()
        self._is_closed, self._lock = False, Lock()

    def run(self, job: Job) -> dict[str, Any]:
        """Return the job's result as JSON data, with the `inputs` that it read. Raises NoResultError."""
        model, *flags = job.arguments  # its flags follow the resource flags, and so override them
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
                if process.returncode < 0:
                    raise KilledError(-process.returncode)
                last_line = stderr.strip().rpartition("\n")[2]
                raise NoResultError(last_line or f"the search exited with status {process.returncode}")
            result_data = json.loads(result.read_bytes())
            home = Path(result_data["model"]["file"] or job.sources.file).parent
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
        with self._lock:
            self._is_closed = True
            for process in self._running:
                process.kill()


class ClusterRunner:
    """Runs searches on a cluster, with one core each."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster

    def run(self, job: Job) -> dict[str, Any]:
        [result] = self._cluster.map(_run_on_worker, [job])
        return result

    def close(self) -> None:
        self._cluster.cancel()


def _run_on_worker(job: Job) -> dict[str, Any]:
    """Run a job on a machine that has none of the user's files."""
    model, *flags = job.arguments
    # The runner divides the machine among as many searches as it has cores, so this one gets one core.
    with job.sources.unpack() as (root, file), closing(LocalRunner(default_workers())) as runner:
        # A model is a name from the catalogue, or a path or dotted name, which must become the unpacked file.
        if "." in model:
            _, colon, class_name = model.rpartition(".")[2].partition(":")
            model = f"{file}{colon}{class_name}"
        result = runner.run(replace(job, arguments=[model, *flags]))
    # A replay of the trace needs the paths of the user's machine.
    text = json.dumps(result).replace(_escape_json(root), _escape_json(job.sources.root))
    return dict(json.loads(text))


def _escape_json(path: Path) -> str:
    return json.dumps(str(path))[1:-1]
