"""Recognise a failure that the simulation itself may have caused, and that is therefore undecided.

For example, a node may hang only because it waits for a system call that is not simulated.
"""

from dataclasses import replace
from typing import Final

from dscheck.common.account import Doubt
from dscheck.common.formatting import join_first
from dscheck.common.option_names import format_option
from dscheck.common.verdict import Verdict
from dscheck.consistency.definitions import replication_levels
from dscheck.recording.log_errors import doubt_missing_package
from dscheck.simulation.execution.envelopes import SETUP_CLIENT, is_client
from dscheck.simulation.machines.machine import Caveats, Host
from dscheck.simulation.machines.restrictions import explain
from dscheck.simulation.settings import DEFAULT_CLIENTS_PER_NODE
from dscheck.simulation.trace import Run, list_struck_kinds
from dscheck.simulation.verdict.checking import RunCheck

_SIMULATION: Final = "caused-by-simulation"
"""The name of these doubts. Accepting it has no effect, since the run has failed."""


def find_failure_doubt(run: Run, check: RunCheck, host: Host) -> Doubt | None:
    """Return why a correct program might have failed like this, only because it was simulated."""
    caveats = run.caveats
    if caveats.outside_files:
        remedy = f"make it write to its working directory, or name that path with {format_option('writable')}"
        return Doubt(host.describe_outside_files(caveats.outside_files), remedy, name=_SIMULATION)
    if caveats.denials:
        remedy = "turn that use off, or see whether it also fails in real time"
        if host.isolation_failure:
            remedy += f" or with namespaces ({explain(host.isolation_failure)})"
        return Doubt(describe_denials(caveats), remedy, name=_SIMULATION)
    if run.failure and run.failure.kind == "exit":
        log = run.logs.get(run.failure.node, b"").decode(errors="replace")
        if doubt := doubt_missing_package(run.failure.node, log):
            return replace(doubt, name=_SIMULATION)
    if run.failure and run.failure.kind == "hang":
        remedy = f"see whether it also hangs with {format_option('real_time', 'True')}"
        if caveats.system_calls:
            calls = join_first(sorted(caveats.system_calls))
            reason = f"the program may wait for a system call that is not simulated: {calls}"
            return Doubt(reason, remedy, name=_SIMULATION)
        if caveats.was_preempted and not run.start_time:  # 0 until all nodes have started
            reason = "the program computed for long without a system call, while simulated time went on"
            return Doubt(reason, f"raise {format_option('init_timeout')}, or {remedy}", name=_SIMULATION)
    if not run.failure and _is_only_unavailable(check) and _seems_overloaded(run):
        return Doubt(
            f"calls may have timed out only because each node had {DEFAULT_CLIENTS_PER_NODE} clients",
            f"use Maelstrom's default, {format_option('concurrency', '1n')}",
            name=_SIMULATION,
        )
    return None


def describe_denials(caveats: Caveats) -> str:
    return f"the simulation refused or changed what Linux allows: {join_first(sorted(caveats.denials))}"


def _is_only_unavailable(check: RunCheck) -> bool:
    """Whether the only violated levels are those that require calls to succeed."""
    violated = check.verification.filter_by_verdict(Verdict.VIOLATED) if check.verification else ()
    return all(result.level.startswith(replication_levels.AVAILABLE) for result in violated)


def _seems_overloaded(run: Run) -> bool:
    """Whether, with the default number of clients and without a fault, a reply took half its time limit.

    dscheck's default is higher than Maelstrom's, so it may overload a node that is correct but slow.
    """
    settings = run.settings
    if settings.concurrency != DEFAULT_CLIENTS_PER_NODE * settings.nodes or list_struck_kinds(run):
        return False
    # When each client sent its open request. SETUP_CLIENT only initialises the nodes, and does not count.
    last_requests: dict[str, int] = {}
    for message in run.messages:
        if is_client(message.sender) and message.sender != SETUP_CLIENT:
            last_requests[message.sender] = message.sent
        elif message.sent - last_requests.pop(message.receiver, message.sent) > settings.reply_timeout // 2:
            return True
    return False
