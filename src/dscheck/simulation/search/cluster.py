"""Runs seeds on a cluster.

The cluster's machines need not have the user's program or workload, so each batch of seeds carries their
files. For the command `python /project/raft/node.py`, those are `node.py` and all other code below its
folder. A machine that does not have identical files at the same paths unpacks them into a temporary folder,
and runs `python /tmp/dscheck-1234/project/raft/node.py`. The interpreter must be installed there.
"""

import os
import shutil
import sys
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, replace
from itertools import islice
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

from dscheck.common.cluster import Cluster, ClusterError
from dscheck.common.formatting import format_size
from dscheck.common.jobs import Sources, require_importable, temporary_imports
from dscheck.common.limits import Budget, Limits
from dscheck.common.option_names import (
    OptionFormatter,
    current_formatter,
    format_flag,
    format_keyword,
    use_formatter,
)
from dscheck.simulation.execution.workloads import WorkloadFactory
from dscheck.simulation.machines.program import Program
from dscheck.simulation.search.seeds import Summaries, run_draft
from dscheck.simulation.search.series import Draft, Seeds
from dscheck.simulation.search.tally import Summary
from dscheck.simulation.search.trial import Runner, Setup, open_runner

_BATCH_SEEDS: Final = 8
"""The seeds in one batch. Each batch has a fixed cost, since it carries the files and opens a runner."""
_MAX_BYTES: Final = 256 << 20
_CODE_SUFFIXES: Final = (".py", ".js", ".mjs", ".cjs", ".ts", ".rb", ".clj", ".sh", ".java", ".class", ".jar")
_CODE_PATHS: Final = ("PYTHONPATH", "NODE_PATH", "CLASSPATH")
"""The environment variables that list folders with code."""


@dataclass(frozen=True)
class ProgramFiles:
    """The files that a command names, and the code in the folders of its scripts and search paths."""

    program: Program
    contents: Mapping[Path, bytes]

    @classmethod
    def read(cls, program: Program) -> ProgramFiles:
        executable, *words = program.command
        if not _is_installed(executable):
            words.append(executable)
        words += [program.environment.get(name, "") for name in _CODE_PATHS]
        # The paths in a `Program` have been made absolute, so other words are no files.
        paths = {Path(part) for word in words for part in word.split(os.pathsep) if os.path.isabs(part)}
        files = {path for path in paths if path.is_file()}
        # A script may import the code beside it. Any other path is searched if it is a folder.
        for folder in {path.parent if path.suffix in _CODE_SUFFIXES else path for path in paths}:
            files.update(_find_code(folder))
        if (size := sum(file.stat().st_size for file in files)) > _MAX_BYTES:
            raise ClusterError(
                f"the program and the code beside it have {format_size(size)}, but a cluster gets at most "
                f"{format_size(_MAX_BYTES)}: move it to a folder of its own, or install it on each PATH"
            )
        return cls(program, {file: file.read_bytes() for file in files})

    @contextmanager
    def unpack(self) -> Iterator[Program]:
        """Yield the program for this machine. Paths affect a run, so identical files are used in place."""
        if all(
            os.access(file, os.R_OK) and file.read_bytes() == data for file, data in self.contents.items()
        ):
            yield self._relocate("")
            return
        with TemporaryDirectory(prefix="dscheck-") as root:
            for file, data in self.contents.items():
                copy = Path(root + os.path.normpath(file))
                copy.parent.mkdir(parents=True, exist_ok=True)
                copy.write_bytes(data)
                copy.chmod(0o755)
            yield self._relocate(root)

    def _relocate(self, root: str) -> Program:
        """Return the program with `root` in front of each path that was shipped."""
        shipped = {str(path) for file in self.contents for path in (file, *file.parents)}

        def move(word: str) -> str:
            return os.pathsep.join(
                root + part if part in shipped else part for part in word.split(os.pathsep)
            )

        executable, *arguments = map(move, self.program.command)
        # An interpreter is not shipped, and may have another path on this machine.
        installed = shutil.which(executable) or shutil.which(Path(executable).name)
        if installed is None:
            raise ClusterError(f"a machine of the cluster has no {Path(executable).name}: install it there")
        environment = {
            name: move(value) if name in _CODE_PATHS else value
            for name, value in self.program.environment.items()
        }
        return Program((installed, *arguments), environment)


def _is_installed(executable: str) -> bool:
    """Return whether it is an interpreter or the like, which does not work without its installation."""
    folder = Path(executable).parent
    return (
        executable == sys.executable
        or str(folder) in os.get_exec_path()
        or _is_virtual_environment(folder.parent)
    )


def _is_virtual_environment(folder: Path) -> bool:
    return os.path.exists(folder / "pyvenv.cfg")


def _find_code(folder: Path) -> Iterator[Path]:
    """Yield the code below a folder, except in hidden folders and virtual environments."""
    for parent, folders, names in os.walk(folder):
        folders[:] = [
            name
            for name in folders
            if not (name.startswith(".") or _is_virtual_environment(Path(parent, name)))
        ]
        files = (Path(parent, name) for name in names if name.endswith((*_CODE_SUFFIXES, "package.json")))
        yield from filter(Path.is_file, files)


@dataclass(frozen=True)
class _Batch:
    setup: Setup
    files: ProgramFiles
    sources: Sources | None
    """The code of a user's workload. The setup then has only the name of its class."""
    formatter: OptionFormatter
    """The formatter writes the name of an option as a flag or as a keyword."""
    first_seed: int
    """The first seed of the whole search."""
    drafts: list[Draft]
    limits: Limits


def run_on_cluster(runner: Runner, budget: Budget, cluster: Cluster, seeds: Seeds) -> Summaries:
    """Yield the summary of each seed's run, in any order."""
    setup = runner.setup
    workload_class, sources = setup.workload.workload_class, None
    if not workload_class.__module__.startswith("dscheck."):
        require_importable(workload_class)
        sources = Sources.read(workload_class)
        setup = replace(setup, workload=WorkloadFactory(workload_class.__name__))
    files = ProgramFiles.read(setup.program)
    # The formatter is sent with each batch, so it is reduced to one of two plain functions.
    formatter = format_keyword if current_formatter() is format_keyword else format_flag

    def generate_batches() -> Iterator[_Batch]:
        size = 1 if setup.real_time else _BATCH_SEEDS
        while drafts := list(islice(iter(seeds.take, None), size)):
            yield _Batch(setup, files, sources, formatter, seeds.range.start, drafts, budget.remaining())

    # Some seeds vary an earlier run, and must wait for its end. If only those are left, `take` returns None,
    # and the batches run out. Once the running batches have ended, the next pass hands those seeds out.
    while True:
        for summaries in cluster.map(_run_batch, generate_batches()):
            yield from summaries
        if not seeds.is_waiting:
            return


def _run_batch(batch: _Batch) -> list[Summary]:
    """This runs on a machine of the cluster."""
    budget, summaries = Budget(batch.limits), []
    with ExitStack() as stack, use_formatter(batch.formatter):
        setup = replace(batch.setup, program=stack.enter_context(batch.files.unpack()))
        if batch.sources:
            root, file = stack.enter_context(batch.sources.unpack())
            stack.enter_context(temporary_imports(root))
            setup = replace(setup, workload=WorkloadFactory(f"{file}:{setup.workload.source}"))
        runner = stack.enter_context(open_runner(setup))
        stack.enter_context(runner.pinned())
        for draft in batch.drafts:
            summaries.append(run_draft(runner, budget, batch.first_seed, draft))
    return summaries
