"""Jepsen-style recording: start a real system, run a workload against it, inject faults, write a history.

Start at `run`, which uses the other modules in this order:

    network/    a host for each node, and links between them that faults can cut
    systems/    starts the servers, as `processes`, and opens the clients' sessions
    workloads/  the operations that the `clients` perform and record
    load        the clients, as `dscheck.harness` controls them during the run
    nodes       the same for the servers; it injects the `faults` and `command_faults`,
                and runs the `steps` that a user's system declares
    accounting  writes what the run has tested into the history's header
    plan_file   saves the options and faults, so that the run can be repeated

`matrix/` is a separate command, which runs fixed schedules of transactions instead of a random workload. This
package only records. `dscheck.consistency` checks the histories.
"""

from typing import TYPE_CHECKING

from dscheck.common.exports import export_lazily

if TYPE_CHECKING:
    from dscheck.recording.command_faults import CommandFault
    from dscheck.recording.plan_file import read_plan
    from dscheck.recording.processes import Server, find_free_port, run_setup_command
    from dscheck.recording.run import Run
    from dscheck.recording.runtime import monotonic, sleep
    from dscheck.recording.steps import step
    from dscheck.recording.systems import resolve_system
    from dscheck.recording.systems.consumer import Consumer
    from dscheck.recording.systems.invalid import mark_invalid
    from dscheck.recording.systems.library import LibrarySystem
    from dscheck.recording.systems.lines import JsonLinesSystem
    from dscheck.recording.systems.node import Node
    from dscheck.recording.systems.system import NoEffect, NotLeader, Session, System, open_connection
    from dscheck.recording.workloads import load_workload_class
    from dscheck.recording.workloads.workload import Client, Workload

__all__ = [
    "Client",
    "CommandFault",
    "Consumer",
    "JsonLinesSystem",
    "LibrarySystem",
    "NoEffect",
    "Node",
    "NotLeader",
    "Run",
    "Server",
    "Session",
    "System",
    "Workload",
    "find_free_port",
    "load_workload_class",
    "mark_invalid",
    "monotonic",
    "open_connection",
    "read_plan",
    "resolve_system",
    "run_setup_command",
    "sleep",
    "step",
]

__getattr__, __dir__ = export_lazily(
    __name__,
    {
        "command_faults": ["CommandFault"],
        "plan_file": ["read_plan"],
        "processes": ["Server", "find_free_port", "run_setup_command"],
        "run": ["Run"],
        "runtime": ["monotonic", "sleep"],
        "steps": ["step"],
        "systems": ["resolve_system"],
        "systems.consumer": ["Consumer"],
        "systems.invalid": ["mark_invalid"],
        "systems.library": ["LibrarySystem"],
        "systems.lines": ["JsonLinesSystem"],
        "systems.node": ["Node"],
        "systems.system": ["NoEffect", "NotLeader", "Session", "System", "open_connection"],
        "workloads": ["load_workload_class"],
        "workloads.workload": ["Client", "Workload"],
    },
)
