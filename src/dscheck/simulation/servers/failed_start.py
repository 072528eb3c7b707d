"""Keeps the logs of servers whose setup fails, which happens before there is a run that could be saved."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager, suppress

from dscheck.common.errors import DscheckError
from dscheck.simulation.search.starting import FailedStart, StartError
from dscheck.simulation.servers.world import ServerWorld


@contextmanager
def keeping_logs(world: ServerWorld, system_name: str) -> Iterator[None]:
    """Turn an error of the block into a StartError with the output of the nodes, if any has started."""
    try:
        yield
    except DscheckError as error:
        if not world.servers:
            raise
        logs = {name: node.read_log() for name, node in world.programs.items()}
        files = {}
        for name, node in world.servers.items():
            with suppress(DscheckError):  # its supervisor may have ended
                files[name] = node.machine.read_files()
        start = FailedStart(system_name, logs, world.network.messages, files)
        raise StartError(*error.format_lines(), unsaved=start) from error
