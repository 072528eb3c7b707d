"""A user's program is started only by `common/launching`, which confines it."""

from __future__ import annotations

import ast
import re

import pytest

from support.source_tree import list_modules, list_nodes, parse_file

STARTERS = {
    "dscheck.common.launching.sandbox": "the supervisor of a program",
    "dscheck.common.launching.supervisor": "the program, once it is confined",
    "dscheck.common.launching.confinement": "a child that tries a user namespace",
    "dscheck.simulation.machines.supervised": "the launcher of simulated machines",
    "dscheck.simulation.machines.launcher": "their supervisors, which it confines",
    "dscheck.simulation.servers.client_program.main": "a setup command, within a simulated machine",
    "dscheck.recording.commands": "the commands of --fault-command, whose purpose is to act on the host",
    "dscheck.recording.disks": "cat and umount",
    "dscheck.recording.network.faulty": "the switch and the relay",
    "dscheck.recording.network.relay": "lsof",
    "dscheck.recording.processes": "test -w",
    "dscheck.recording.systems.brokers.rabbitmq": "erl, with a query of dscheck's",
    "dscheck.simulation.machines.real_time": "a shell that removes the nodes' folder",
    "dscheck.sweep.runner": "dscheck itself",
}
"""The modules that start a process, and what they start."""
STARTS = re.compile(
    r"subprocess\.(Popen|run|call|check_call|check_output|getoutput|getstatusoutput)"
    r"|os\.(system|popen|fork|forkpty|(exec|spawn)[lv]p?e?|posix_spawnp?)"
    r"|pty\.(spawn|fork)|asyncio\.create_subprocess_\w+"
)


def starts_process(node: ast.AST) -> bool:
    match node:
        case ast.Call(func=ast.Attribute(value=ast.Name(id=module), attr=name)):
            return bool(STARTS.fullmatch(f"{module}.{name}"))
        case ast.ImportFrom(module=str(module), names=names):
            return any(STARTS.fullmatch(f"{module}.{alias.name}") for alias in names)
    return False


@pytest.mark.slow
def test_only_the_listed_modules_start_processes() -> None:
    modules = list_modules().items()
    found = {name for name, path in modules if any(map(starts_process, list_nodes(parse_file(path))))}
    assert found == STARTERS.keys()
