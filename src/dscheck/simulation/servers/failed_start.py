"""Keeps the logs of servers whose setup fails, which happens before there is a run that could be saved."""

from collections.abc import Iterator
from contextlib import contextmanager, suppress

from dscheck.common.errors import DscheckError
from dscheck.common.launching.denials import advise_on_writes
from dscheck.simulation.machines.machine import Caveats
from dscheck.simulation.machines.restrictions import explain
from dscheck.simulation.search.failure_doubts import describe_denials
from dscheck.simulation.search.starting import FailedStart, StartError
from dscheck.simulation.servers.start_faults import FailedAfterFault
from dscheck.simulation.servers.world import ServerWorld


@contextmanager
def keeping_logs(world: ServerWorld, system_name: str) -> Iterator[None]:
    """Turn an error of the block into a StartError with the output of the nodes, if any has started."""
    try:
        yield
    except DscheckError as error:
        if not world.servers or isinstance(error, FailedAfterFault):
            raise
        logs = {name: node.read_log() for name, node in world.programs.items()}
        files = {}
        for name, node in world.servers.items():
            with suppress(DscheckError):  # its supervisor may have ended
                files[name] = node.machine.read_files()
        start = FailedStart(system_name, logs, world.network.messages, files)
        raise StartError(*error.format_lines(), *_list_restrictions(world), unsaved=start) from error


def _list_restrictions(world: ServerWorld) -> Iterator[str]:
    """Yield what the servers lacked, which may be why they did not start."""
    caveats = Caveats()
    for node in world.programs.values():
        caveats.update(node.machine.caveats)
    if caveats.outside_files:
        yield f"{world.machine_host.describe_outside_files(caveats.outside_files)}; {advise_on_writes()}"
    if caveats.denials:
        yield describe_denials(caveats)
    if failure := world.machine_host.isolation_failure:
        yield f"the nodes had no namespaces, which some servers need: {explain(failure)}"
