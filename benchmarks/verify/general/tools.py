"""Runs dscheck and Porcupine as whole commands, under a limit on CPU time."""

from __future__ import annotations

import re
import signal
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from enum import Enum
from pathlib import Path
from statistics import median
from typing import Final, NamedTuple

from benchmarks.process import BenchmarkError, measure
from benchmarks.verify.general.suite import DataType

LONGEST_REPEATED: Final = 3.0
"""A command that takes more CPU seconds is run only once."""


class Ending(Enum):
    HOLDS = "holds"
    VIOLATED = "violated"
    UNDECIDED = "undecided"
    OVER_LIMIT = "over"
    KILLED = "killed"
    """Killed before the limit, as when the machine runs out of memory."""


@dataclass(frozen=True)
class Outcome:
    ending: Ending
    cpu: float
    peak: int

    @property
    def is_decided(self) -> bool:
        return self.ending in (Ending.HOLDS, Ending.VIOLATED)


class Command(NamedTuple):
    words: list[str]
    limit: int
    """CPU seconds. Neither tool has a limit of its own on wall time."""


def make_dscheck_command(program: Sequence[str], data_type: DataType, file: Path, limit: int) -> Command:
    options = ["--consistency", "linearizable", *data_type.list_options()]
    return Command([*program, "verify", str(file), *options], limit)


def make_porcupine_command(program: Path, data_type: DataType, file: Path, limit: int) -> Command:
    return Command([str(program), "general", data_type.class_name, str(file)], limit)


def run_once(command: Command) -> Outcome:
    # ulimit sets the hard limit too, which Linux enforces with SIGKILL. Go programs ignore SIGXCPU.
    limited = ["sh", "-c", f'ulimit -t {command.limit} && exec "$@"', "sh", *command.words]
    printed, cost = measure(limited, exit_codes=(0, 1, 3, -signal.SIGKILL))
    if cost.exit_code == -signal.SIGKILL:
        # The kernel's two accounts of CPU time differ a little.
        ending = Ending.OVER_LIMIT if cost.cpu > 0.8 * command.limit else Ending.KILLED
    elif cost.exit_code == 3:
        ending = Ending.UNDECIDED
    elif printed == "Illegal\n" or (cost.exit_code == 1 and re.match(r".* (is not|violates|has) ", printed)):
        ending = Ending.VIOLATED
    elif printed == "Ok\n" or (cost.exit_code == 0 and re.match(r".* (is|satisfies|has) ", printed)):
        ending = Ending.HOLDS
    else:
        raise BenchmarkError(f"{' '.join(command.words)}: no verdict, exit code {cost.exit_code}\n{printed}")
    return Outcome(ending, cost.cpu, cost.peak)


def run_in_alternation(commands: Mapping[str, Command], runs: int) -> dict[str, Outcome]:
    """Return the median CPU time of each command. Alternation lets background load affect all alike."""
    outcomes = {label: [run_once(command)] for label, command in commands.items()}
    for _ in range(runs - 1):
        for label, command in commands.items():
            last = outcomes[label][-1]
            if last.is_decided and last.cpu <= LONGEST_REPEATED:
                outcomes[label].append(run_once(command))
    return {label: replace(each[-1], cpu=median(one.cpu for one in each)) for label, each in outcomes.items()}
