"""Runs the check in a state of the folder, once for each distinct state.

The check learns from its environment what the command had reported before the fault:

    DSCHECK_OUTPUT         its standard output; of a long text, the last lines
    DSCHECK_OUTPUT_FILE    the path of a file with all of that
    DSCHECK_STATUS         its exit status; empty if it had not ended
"""

import os
import stat
from hashlib import sha256
from typing import Final, NamedTuple

from dscheck.simulation.crash.contents import compute_digest
from dscheck.simulation.crash.machine import FolderHost
from dscheck.simulation.crash.runs import State
from dscheck.simulation.machines.machine import Caveats
from dscheck.simulation.machines.program import Program
from dscheck.simulation.machines.server import Entry

_OUTPUT_FILE: Final = "dscheck-output"
_MAX_VARIABLE_BYTES: Final = 100_000
"""Linux allows 128 KiB."""
_SEED: Final = 1
"""The check's seed differs from the command's, so that it gets other process ids and temporary names."""


class Answer(NamedTuple):
    exit_status: int | None
    """None if the check hangs."""
    output: str
    caveats: Caveats
    copied: frozenset[str] = frozenset()
    """The entries of an overlay that had to be copied for it."""

    @property
    def has_passed(self) -> bool:
        return self.exit_status == 0


class Checker:
    def __init__(self, host: FolderHost, program: Program) -> None:
        self._host, self._program = host, program
        self._answers: dict[str, Answer] = {}
        self.needless_files: set[str] = set()
        """The files outside the folder that the check cannot write, and passes without."""
        self.copied: frozenset[str] = frozenset()
        """The entries that the check changes without a fault; see `FolderHost.copied`."""

    def identify(self, state: State) -> str:
        """Return a small value that is equal only for equal states."""
        digests = state.entries.digest + compute_digest(state.home)
        return sha256(b"%b%r\0%b" % (digests, state.exit_status, state.output)).hexdigest()

    def check(self, state: State) -> Answer:
        key = self.identify(state)
        answer = self._answers.get(key) or self.run(state)
        if not self._host.is_cancelled.is_set():
            self._answers[key] = answer
        return answer

    def run(self, state: State) -> Answer:
        """As `check`, but the answer is not kept, and the state may be of another folder."""
        copied = self.copied
        while True:
            answer = self._run_once(state, copied)
            if answer.copied == copied:
                return answer
            copied = answer.copied

    def _run_once(self, state: State, copied: frozenset[str]) -> Answer:
        variables = {
            "DSCHECK_OUTPUT": os.fsdecode(_fit_in_variable(state.output)),
            "DSCHECK_OUTPUT_FILE": f"{os.path.dirname(self._host.working_folder)}/{_OUTPUT_FILE}",
            "DSCHECK_STATUS": "" if state.exit_status is None else str(state.exit_status),
        }
        files = {_OUTPUT_FILE: Entry(stat.S_IFREG | 0o644, state.output)}
        with self._host.start(
            self._program, state.entries, variables, files, _SEED, home=state.home, copied=copied
        ) as machine:
            output, status = bytearray(), None
            for turn in self._host.take_turns(machine, stop_at_output=False):
                output += b"".join(chunk.data for chunk in turn.log)
                del output[:-_MAX_VARIABLE_BYTES]
                status = turn.exit_status
            machine.caveats.outside_files -= self.needless_files
            return Answer(
                status, output.decode(errors="replace"), machine.caveats, copied | machine.list_uncopied()
            )


def _fit_in_variable(output: bytes) -> bytes:
    if len(output) > _MAX_VARIABLE_BYTES:
        _, _, output = output[-_MAX_VARIABLE_BYTES:].partition(b"\n")
    return output.replace(b"\0", b"")
