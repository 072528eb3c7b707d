"""Jepsen-style recording: start a real system, run a workload against it, inject faults, write a history.

This package only records; `dscheck.consistency` checks the histories. In reading order:

    run             the entry point, `Run`
    network/        a host for each node, and links between them that faults can cut
    systems/        starts the servers, and opens the clients' sessions
    workloads/      the operations that the clients perform and record
    assertions/     the invariants that workloads and programs state; `assertion_files` collects the latter
    lookup          finds the class of a system or a workload
    runtime         time, ports and random names, which a simulation replaces
    processes       `Server`, the processes of one node
      node_commands   the further commands that operations run on a node
      role_process    the commands of roles that end, restart or are idle
      log_errors      finds the cause of an exit in a log
    load            the clients, as the harness controls them
      clients       their threads or processes
      routing       moves a client to the leader
      attempts      which kinds of operation have succeeded
    nodes           the servers, as the harness controls them
      health        which of them respond, and which have failed
      faults        the built-in faults, with their mechanisms in `clocks` and `disks`
      command_faults  faults that the user's `commands` inject and heal
    real_clock      the harness's clock
    accounting      writes what the test run has tested into the history's header
    plan_file       saves the options and faults, so that the test run can be repeated
    matrix/         a separate command, which runs fixed schedules of transactions

`dscheck.harness` defines the terms of plans, faults and recovery. Nodes are numbered from 0, but from 1 in
messages. Other terms:

  - A *user's server* is one that dscheck did not start. It is named by a URL.
  - A *workload step* is one call of the workload's `act`, which may make several operations.
  - An *own step* is a method of a user's system that is marked with `@step`.
  - A *finding* is a violation that no recorded result shows, such as a table that is gone.
"""

from typing import TYPE_CHECKING

from dscheck.common.exports import export_lazily

if TYPE_CHECKING:
    from dscheck.recording.assertions.workload import eventually
    from dscheck.recording.command_faults import CommandFault
    from dscheck.recording.plan_file import read_plan
    from dscheck.recording.processes import Server, find_free_port, run_setup_command
    from dscheck.recording.run import Run
    from dscheck.recording.runtime import monotonic, sleep
    from dscheck.recording.systems import resolve_system
    from dscheck.recording.systems.application import Application
    from dscheck.recording.systems.consumer import Consumer
    from dscheck.recording.systems.invalid import mark_invalid
    from dscheck.recording.systems.library import LibrarySystem
    from dscheck.recording.systems.lines import JsonLinesSystem
    from dscheck.recording.systems.node import Node
    from dscheck.recording.systems.roles import Role
    from dscheck.recording.systems.steps import step
    from dscheck.recording.systems.system import NoEffect, NotLeader, Session, System, open_connection
    from dscheck.recording.workloads import load_workload_class
    from dscheck.recording.workloads.workload import Client, Workload

__all__ = [
    "Application",
    "Client",
    "CommandFault",
    "Consumer",
    "JsonLinesSystem",
    "LibrarySystem",
    "NoEffect",
    "Node",
    "NotLeader",
    "Role",
    "Run",
    "Server",
    "Session",
    "System",
    "Workload",
    "eventually",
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
        "assertions.workload": ["eventually"],
        "command_faults": ["CommandFault"],
        "plan_file": ["read_plan"],
        "processes": ["Server", "find_free_port", "run_setup_command"],
        "run": ["Run"],
        "runtime": ["monotonic", "sleep"],
        "systems.steps": ["step"],
        "systems": ["resolve_system"],
        "systems.application": ["Application"],
        "systems.consumer": ["Consumer"],
        "systems.invalid": ["mark_invalid"],
        "systems.library": ["LibrarySystem"],
        "systems.lines": ["JsonLinesSystem"],
        "systems.node": ["Node"],
        "systems.roles": ["Role"],
        "systems.system": ["NoEffect", "NotLeader", "Session", "System", "open_connection"],
        "workloads": ["load_workload_class"],
        "workloads.workload": ["Client", "Workload"],
    },
)
