"""Runs a node program, with at most one of its bugs: `python3 main.py [-bug NAME] PROGRAM`."""

import argparse
import asyncio

from caspaxos import CasPaxos
from log_store import LogStore
from node_runtime import Node
from primary_backup import PrimaryBackup
from two_phase_commit import TwoPhaseCommit

PROGRAMS: dict[str, type[Node]] = {
    "caspaxos": CasPaxos,
    "log-store": LogStore,
    "primary-backup": PrimaryBackup,
    "two-phase-commit": TwoPhaseCommit,
}

if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("-bug", default="")
    parser.add_argument("program", choices=PROGRAMS)
    arguments = parser.parse_args()
    asyncio.run(PROGRAMS[arguments.program](arguments.bug).serve())
