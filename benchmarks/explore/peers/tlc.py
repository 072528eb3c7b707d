"""Adapter for TLC: runs the modules in ../tla with a jar that the user supplies."""

from __future__ import annotations

import re
import shutil
import zipfile
from collections.abc import Sequence
from pathlib import Path
from typing import Final

from benchmarks.explore.comparison import Checker, SearchStats
from benchmarks.explore.spaces import Space
from benchmarks.process import ROOT, BenchmarkError

NAME: Final = "TLC"
ONE_WORKER: Final = f"{NAME}, 1 worker"
TWO_WORKERS: Final = f"{NAME}, 2 workers"

SOURCE: Final = ROOT / "benchmarks" / "explore" / "tla"

JAVA: Final = ("java", "-Xmx4g", "-XX:MaxDirectMemorySize=512m", "-XX:+UseParallelGC")
"""The garbage collector that TLC recommends, and little off-heap memory, which TLC clears at start-up."""


class Tlc:
    """Needs Java and tla2tools.jar."""

    name = NAME

    def __init__(self, folder: Path, jar: Path | None) -> None:
        self._folder = folder
        self._jar = jar

    def missing(self) -> str:
        if self._jar is None:
            return "no jar was given: --tlc tla2tools.jar"
        return "no java on the PATH" if shutil.which(JAVA[0]) is None else ""

    def version(self) -> str:
        """Read the version from the jar's manifest, because TLC does not always report it."""
        assert self._jar is not None
        with zipfile.ZipFile(self._jar) as jar:
            manifest = jar.read("META-INF/MANIFEST.MF").decode()
        fields = dict(line.split(": ", 1) for line in manifest.splitlines() if ": " in line)
        built = " ".join(fields[key] for key in ("Build-TimeStamp", "X-Git-ShortRevision") if key in fields)
        return f"built {built or 'at an unknown time'}, {' '.join(JAVA)}"

    def skip_reason(self, space: Space) -> str:
        return space.tla if isinstance(space.tla, str) else ""

    def build_checkers(self, space: Space) -> Sequence[Checker]:
        assert not isinstance(space.tla, str), space.tla
        return [
            self._build_checker(space, name, workers)
            for name, workers in ((ONE_WORKER, "1"), (TWO_WORKERS, "2"))
        ]

    def _build_checker(self, space: Space, name: str, workers: str) -> Checker:
        """Configure TLC in a new folder, because it refuses one that is in use."""
        model = space.tla
        assert not isinstance(model, str), model
        folder = self._folder / f"tlc-{space.name}-{workers}"
        folder.mkdir()
        config = folder / "model.cfg"
        constants = [f"CONSTANT {constant} = {value}" for constant, value in model.constants.items()]
        config.write_text("\n".join(["SPECIFICATION Spec", "INVARIANT Holds", *constants, ""]))
        # -deadlock turns deadlock checking off.
        options = [
            "-workers",
            workers,
            "-deadlock",
            "-metadir",
            str(folder / "states"),
            "-config",
            str(config),
        ]
        assert self._jar is not None
        command = [*prepare_program(self._jar, folder), *options, str(SOURCE / f"{model.module}.tla")]
        return Checker(name, command, parse_output)


def prepare_program(jar: Path, home: Path) -> list[str]:
    """Return the command that starts TLC. A file in `home` keeps it from reporting usage statistics."""
    (home / ".tlaplus").mkdir()
    (home / ".tlaplus" / "esc.txt").write_text("NO_STATISTICS\n")
    return [*JAVA, f"-Duser.home={home}", "-cp", str(jar), "tlc2.TLC"]


def parse_output(printed: str) -> SearchStats:
    """Parse TLC's statistics. Its generated states include the initial state."""
    if "Model checking completed. No error has been found." not in printed:
        raise BenchmarkError(f"TLC did not finish without errors:\n{printed[-2000:]}")
    match = re.search(r"(\d+) states generated, (\d+) distinct states found, 0 states left on queue", printed)
    if match is None:
        raise BenchmarkError(f"TLC printed no state count:\n{printed[-2000:]}")
    return SearchStats(int(match[2]), int(match[1]) - 1, before=0)
