"""The rules by which each plan revision executes a simulated plan.

A saved plan stores its revision, and must repeat exactly in every later release. So a change to what a run
does is a new field here, and no other code compares revisions:

>>> find_rules(2).holds_delayed_messages, find_rules(2).stops_at_tearable_writes
(True, False)

Release 0.3.0 wrote revision 1, and the releases 0.4.0 to 0.9.0 wrote the revisions 3 to 8.
"""

from __future__ import annotations

from dataclasses import dataclass, field, fields
from functools import cache
from typing import Any, Final

REVISION: Final = 8
"""The revision of new plans."""


def _since(revision: int) -> Any:
    return field(default=True, metadata={"since": revision})


@dataclass(frozen=True, slots=True)
class Rules:
    """Each field is true from some revision on. The supervisor gets a copy (`supervisor/src/rules.rs`)."""

    orders_setup: bool = _since(2)
    """All nodes get `init` before any gets `topology`, and the messages of peers wait for the first setup."""
    repeats_topology: bool = _since(2)
    """A restarted node that answers `topology` with an error gets it again."""
    resets_clients: bool = _since(2)
    """A kill ends the calls that wait for the node."""
    scales_lookahead: bool = _since(2)
    """The length of a node's turns depends on the latency."""
    varies_delays: bool = _since(2)
    """Each fault `delay` draws its longest delay."""
    holds_delayed_messages: bool = _since(2)
    """A delay of 100% holds all its messages back until it ends."""
    stops_only_targets: bool = _since(2)
    """A fault other than a partition stops only its own nodes, not all."""
    judges_each_node: bool = _since(2)
    """Recovery also asks whether each node answers its last requests, and succeeds without faults."""
    records_wrong_results: bool = _since(2)
    """A wrong result stays in the history, instead of ending the run."""
    restates_calls: bool = _since(2)
    """A `cas` that fails is recorded as what its error shows."""
    records_assignments: bool = _since(2)
    """The workload `kafka` records its final `assign`."""
    journals_names: bool = _since(2)
    """A power loss can undo changes of names, and keep a part of the unsynced data."""

    stops_at_tearable_writes: bool = _since(3)
    """With the fault `power`, a node stops after each write that can be torn."""

    makes_further_reads: bool = _since(4)
    """Five workloads make the reads that some of their promises need."""
    has_linux_calls: bool = _since(4)
    """System calls and socket options that were refused or ignored behave as in Linux."""
    has_tcp_states: bool = _since(4)
    """Connections have bounded buffers and timers, and stay half-open after a power loss."""
    syncs_ranges: bool = _since(4)
    """A synchronous descriptor makes only its own writes durable, and `msync` only its range."""
    hides_host: bool = _since(4)
    """The host's entropy, usage and file times are hidden or seeded."""
    has_client_program: bool = _since(4)
    """A system that uses client libraries runs in a supervised process."""
    reads_assertions: bool = _since(5)
    """Servers get the environment variable that names the file for their assertions."""
    saves_stops: bool = _since(5)
    """A server runs with fewer stops and turns; see "Cost" in docs/design/supervisor.md."""
    draws_power_loss_by_plan: bool = _since(5)
    """What a server's disk loses depends on the time since the setup, whose length differs between hosts."""

    reports_syncs: bool = _since(6)
    """A server's supervisor sends a notice at the beginning and the end of each sync."""

    fixes_host_files: bool = _since(5)
    """The host's name, mounts and parts of /etc are fixed; consecutive calls on its files count as one."""

    has_own_home: bool = _since(6)
    """Each node has a writable home folder, instead of the user's."""
    has_partial_failures: bool = _since(6)
    """A call has an unknown outcome if a request is refused after another may have written."""
    fixes_imports: bool = _since(6)
    """Python always finds cached bytecode, and the client program lacks the launcher's `sys.path`."""
    waits_for_backlog: bool = _since(6)
    """The time limit of `@eventually` grows with the run's calls."""

    reports_file_changes: bool = _since(7)
    """A server's supervisor sends a notice after each change of a file or a name."""
    loses_appended_data: bool = _since(7)
    """A power loss may keep the length of an append without its data."""

    has_project_environment: bool = _since(7)
    """An application's commands find the project's files, their port, and each role by its name. Operations
    are watched for direct uses of a node's files."""

    inspects_rollbacks: bool = _since(7)
    """Before a rollback, a session may request what MariaDB or MySQL has kept of its transaction."""
    allows_backoff: bool = _since(7)
    """The time limits of the recovery phase grow with the longest fault."""

    limits_syncs: bool = _since(8)
    """A sync commits only the changes that it must cover. A power loss can undo any other change of a name or
    a mode, also a deletion."""

    restarts_with_backoff: bool = _since(8)
    """A role with `restarts` pauses longer after each failure, and the final checks allow for that."""

    collects_by_messages: bool = _since(8)
    """The client program collects its garbage after a number of messages, instead of allocations."""


@cache
def find_rules(revision: int = REVISION) -> Rules:
    return Rules(**{rule.name: revision >= rule.metadata["since"] for rule in fields(Rules)})
