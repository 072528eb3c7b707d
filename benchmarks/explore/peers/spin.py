"""Adapter for SPIN, which translates Promela into a verifier in C."""

from __future__ import annotations

import re
import shutil
from collections.abc import Sequence
from pathlib import Path
from typing import Final

from benchmarks.explore.comparison import Checker, SearchStats
from benchmarks.explore.spaces import Space
from benchmarks.process import BenchmarkError, call

NAME: Final = "SPIN"

COMPILER: Final = "cc"
FLAGS: Final = ("-O2", "-DSAFETY", "-DMEMLIM=65536")
"""Exact storage."""


class Spin:
    """Needs `spin` and a C compiler on the PATH. Searches with one thread."""

    name = NAME

    def __init__(self, folder: Path) -> None:
        self._folder = folder

    def missing(self) -> str:
        missing_tools = [tool for tool in ("spin", COMPILER) if shutil.which(tool) is None]
        return f"no {' and no '.join(missing_tools)} on the PATH" if missing_tools else ""

    def version(self) -> str:
        compiler = call([COMPILER, "--version"]).splitlines()[0]
        return f"{call(['spin', '-V'])}, {compiler}, {' '.join(FLAGS)}"

    def skip_reason(self, space: Space) -> str:
        return space.promela if isinstance(space.promela, str) else ""

    def build_checkers(self, space: Space) -> Sequence[Checker]:
        """Generate and compile the verifier in its own folder."""
        model = space.promela
        assert not isinstance(model, str), model
        folder = self._folder / f"spin-{space.name}"
        folder.mkdir()
        (folder / "model.pml").write_text(model.text)
        call(["spin", "-a", "model.pml"], folder)
        breadth_first = () if space.depth_first else ("-DBFS",)
        no_reduction = () if model.stored_with_reduction else ("-DNOREDUCE",)
        call([COMPILER, *FLAGS, *no_reduction, *breadth_first, "-w", "-o", "pan", "pan.c"], folder)
        # Tuned for SPIN: clearing an oversized stack wastes time, and a hash table with more slots than
        # states keeps the chains short.
        stored = model.stored_with_reduction or space.states
        stack, table = f"-m{model.longest + 10}", f"-w{stored.bit_length() + 1}"
        return [Checker(NAME, [str(folder / "pan"), stack, table], parse_output)]


def parse_output(printed: str) -> SearchStats:
    """Parse SPIN's statistics. Unlike dscheck, it counts the initial state as a transition."""
    if _parse_number(r"errors: (\S+)", printed) != 0 or "search depth too small" in printed:
        raise BenchmarkError(f"SPIN reported an error or an incomplete search:\n{printed}")
    states = _parse_number(r"(\S+) states, stored", printed)
    transitions = _parse_number(r"(\S+) transitions", printed)
    if states is None:
        raise BenchmarkError(f"SPIN printed no exact state count:\n{printed}")
    return SearchStats(states, None if transitions is None else transitions - 1, before=0)


def _parse_number(pattern: str, printed: str) -> int | None:
    """Return the matched number, or None if SPIN rounded it (beyond eight digits)."""
    match = re.search(pattern, printed)
    if match is None:
        raise BenchmarkError(f"SPIN's output does not match {pattern!r}:\n{printed}")
    return int(match[1]) if match[1].isdecimal() else None
