"""The whole commands of dscheck and TLC for one case, and the parsers of their output."""

from __future__ import annotations

import re
import shutil
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Final

from benchmarks.explore.comparison import Checker, SearchStats
from benchmarks.explore.peers import tlc
from benchmarks.process import BenchmarkError
from benchmarks.specifications.suite import OWN_MODULES, Case, Size

DSCHECK: Final = (sys.executable, "-c", "from dscheck.cli import main; main()")
"""What the installed script does."""
WITHOUT_NETWORK: Final = ("unshare", "--map-root-user", "--net")


def build_dscheck(case: Case, size: Size, program: Sequence[str]) -> Checker:
    command = [*program, "explore", str(case.model), "--workers", "1"]
    for name, value in size.params.items():
        command += [f"--{name.replace('_', '-')}", str(value)]
    return Checker("dscheck", command, parse_dscheck, reduces=True)


def parse_dscheck(printed: str) -> SearchStats:
    """Parse the number of states, and the number of visited states if symmetry made that smaller."""
    covered = re.search(r"^ +covered +([\d,]+) states", printed, re.MULTILINE)
    if covered is None:
        raise BenchmarkError(f"dscheck printed no state count:\n{printed[-2000:]}")
    visited = re.search(r"^ +visited +([\d,]+) of them", printed, re.MULTILINE)
    return SearchStats(
        int(covered[1].replace(",", "")), visited=int(visited[1].replace(",", "")) if visited else None
    )


def build_tlc(case: Case, size: Size, jar: Path, module: Path, folder: Path) -> Checker:
    if case.wrapper:
        # TLC looks for an extended module beside the one that it checks.
        shutil.copy(module, folder)
        module = Path(shutil.copy(OWN_MODULES / case.wrapper, folder))
    command = build_tlc_command(jar, module, case.configure(**size.params), folder)
    return Checker(tlc.NAME, command, parse_tlc)


def build_tlc_command(jar: Path, module: Path, configuration: str, folder: Path) -> list[str]:
    """Configure TLC in a new folder."""
    config = folder / "model.cfg"
    config.write_text(configuration)
    program = [*WITHOUT_NETWORK, *tlc.prepare_program(jar, folder)]
    # -deadlock turns deadlock checking off. Without -noGenerateSpecTE, an error would write to the checkout.
    options = ["-workers", "1", "-deadlock", "-noGenerateSpecTE"]
    return [*program, *options, "-metadir", str(folder / "states"), "-config", str(config), str(module)]


def parse_tlc(printed: str) -> SearchStats:
    """Leave out the transitions, because a port may reach the same successor in fewer or more ways."""
    return SearchStats(tlc.parse_output(printed).states)
