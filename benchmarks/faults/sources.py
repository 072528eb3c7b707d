"""Copies of the package with one fault, which tests import through PYTHONPATH. The checkout is unchanged."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
import sysconfig
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from threading import Lock
from typing import Final

from benchmarks.faults.faults import Fault
from benchmarks.process import ROOT, BenchmarkError, call

_LIBRARY: Final = "src/dscheck/_engine.abi3.so"


class Sources:
    """A copy of the source in `folder`, where the engine is compiled incrementally."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._engine_lock = Lock()
        self.correct = folder / "src"
        """The PYTHONPATH of the package without a fault."""
        for name in ("src", "engine"):
            shutil.copytree(ROOT / name, folder / name, ignore=shutil.ignore_patterns("target", "*.so"))
        self._build_engine(folder / _LIBRARY)
        call([sys.executable, "-m", "compileall", "-q", str(self.correct)])

    @contextmanager
    def with_fault(self, fault: Fault) -> Iterator[Path]:
        """Yield the PYTHONPATH of a package with the fault."""
        with TemporaryDirectory(dir=self._folder) as name:
            copy = Path(name)
            shutil.copytree(self.correct, copy / "src")
            with self._engine_with(fault):
                self._build_engine(copy / _LIBRARY)
            yield copy / "src"

    def passes_engine_tests(self, fault: Fault) -> bool:
        with self._engine_with(fault):
            self._require_cargo("test", "--workspace", "--no-run")
            return self._run_cargo("test", "--workspace").returncode == 0

    @contextmanager
    def _engine_with(self, fault: Fault) -> Iterator[None]:
        with self._engine_lock:
            originals = {edit.file: (self._folder / edit.file).read_text("utf-8") for edit in fault.edits}
            _write_files(self._folder, fault.build_files(self._folder))
            try:
                yield
            finally:
                _write_files(self._folder, originals)

    def _build_engine(self, library: Path) -> None:
        self._require_cargo("build", "--features=pyo3/extension-module")
        shutil.copy(self._folder / "engine/target/debug/libdscheck_engine.so", library)

    def _require_cargo(self, *arguments: str) -> None:
        if (done := self._run_cargo(*arguments)).returncode:
            raise BenchmarkError(f"the engine does not compile:\n{done.stderr}")

    def _run_cargo(self, *arguments: str) -> subprocess.CompletedProcess[str]:
        environment = os.environ | {
            "CARGO_TARGET_DIR": "target",
            "PYO3_PYTHON": sys.executable,
            "LD_LIBRARY_PATH": sysconfig.get_config_var("LIBDIR"),
        }
        command = ["cargo", *arguments, "--locked"]
        return subprocess.run(
            command, cwd=self._folder / "engine", env=environment, capture_output=True, text=True, check=False
        )


def _write_files(root: Path, texts: dict[str, str]) -> None:
    for file, text in texts.items():
        (root / file).write_text(text, "utf-8")
