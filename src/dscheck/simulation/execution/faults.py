"""The effects of faults on simulated nodes and on their network.

The nemesis decides when a fault begins and ends. Any faults may overlap:

    fault step             at its beginning                                  at its end
    kill n0                ends n0's processes                               starts n0 again
    pause n0               stops giving n0 time to run                       lets it run again
    clock n0, +2 s         moves n0's wall clock ahead                       moves it back
    disk-error n0          lets writes or syncs of n0 fail                   restarts n0, if one has failed
    partition n0           adds a loss of 100% to the links to and from n0   removes that

A node may run ahead of the run's clock, and a fault would then come too late for it. So `accept` adds the
time of a step to the nodes' `fault_times`, at which they stop, and `prepare` removes it.
"""

from bisect import insort
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext
from functools import partial
from itertools import permutations, product
from random import Random
from typing import Final

from dscheck.common.errors import DscheckError
from dscheck.common.formatting import format_duration, join_with_and
from dscheck.harness.environment import Fault, Nodes
from dscheck.harness.nemesis import MAX_TRIGGER_WAIT, Injection
from dscheck.harness.partitions import PARTITIONS, list_cut_links
from dscheck.harness.plan import ONE_CONNECTION, SECOND, FaultStep, Trigger, get_fault_kind
from dscheck.simulation.events import RandomStream
from dscheck.simulation.execution.disk_errors import DiskFault, describe_disk_errors
from dscheck.simulation.execution.network import MAX_DELAY, LinkFault, Packet
from dscheck.simulation.execution.nodes import Node, Watch
from dscheck.simulation.execution.world import World
from dscheck.simulation.settings import DISK_ERROR, FAULT_KINDS, LINK_PARTITION, NETWORK_FAULTS

VIRTUAL_FAULTS: Final = ("clock", "power", DISK_ERROR)
"""The kinds of faults that need simulated time. A run whose nodes run in real time skips them."""
_TRIGGER_WORDS: Final = {
    "reply": ("answered", "call"),
    "message": ("sent", "message"),
    "write": ("made", "file change"),
    "rename": ("renamed or deleted", "file"),
}
"""For each event that a fault may wait for, the verb and the noun that describe it."""
STALL_TRIGGERS: Final[dict[Trigger, str]] = {"clock-stall": "clock read", "write-stall": "write"}
"""For each trigger that stalls a thread, the calls that it counts."""
_STALL_WINDOW: Final = MAX_TRIGGER_WAIT // 2
"""The time from such a step to its fault. It outlasts the period of many a background thread."""

_Links = list[tuple[str, str]]
"""Pairs of a sender and a receiver."""
_Heal = Callable[[], None]


class SimulatedNodes(Nodes):
    def __init__(self, world: World) -> None:
        self._world, self._nodes = world, world.nodes
        self.names, self.called_names = world.settings.node_names, world.settings.called_names
        self.last_heal_line: int | None = None
        """The length of the history when a fault last ended; None if none has."""

    def accept(self, step: FaultStep, time: int) -> bool:
        """Make the step's nodes stop at its time. Return False if the step must be skipped."""
        if step.kind in VIRTUAL_FAULTS and not self._world.events.is_virtual:
            return False
        for node in list_nodes_to_stop(self._world, step):
            insort(node.fault_times, time)
        return True

    def find_leader(self, step: FaultStep) -> str:
        """Return the node that sends most. It stands in for the leader, which nodes do not report."""
        absent = self.list_absent()
        return self._world.network.find_busiest(
            [name for name in step.nodes if name not in absent] or step.nodes
        )

    def watch(self, node: str, step: FaultStep, action: Callable[[], None]) -> Callable[[], bool]:
        if step.trigger in STALL_TRIGGERS:
            return self._stall_thread(self._nodes[node], step, action)
        watches = self._world.surroundings.watches[node]
        watch = Watch(step.trigger, step.trigger_count, action, step.point)
        watches.append(watch)

        def stop() -> bool:
            is_waiting = watch in watches
            if is_waiting:
                watches.remove(watch)
            return is_waiting

        return stop

    def _stall_thread(self, node: Node, step: FaultStep, action: Callable[[], None]) -> Callable[[], bool]:
        """As `watch`, but call `action` at the end of `_STALL_WINDOW`, if a thread has stalled by then."""
        events, at_clock = self._world.events, step.trigger == "clock-stall"
        deadline, end = events.now + _STALL_WINDOW, events.now + MAX_TRIGGER_WAIT
        has_stalled = node.machine.stall_thread(step.trigger_count, deadline, end, at_clock=at_clock)
        is_waiting = True

        def begin_if_stalled() -> None:
            nonlocal is_waiting
            if has_stalled():
                is_waiting = False
                action()

        events.schedule(deadline, begin_if_stalled)
        return lambda: is_waiting

    def is_healthy(self) -> bool:
        return all(node.is_ready for node in self._nodes.values())

    def finish_healing(self, timeout: int) -> None:
        """Wait until the restarted nodes are ready. Raises RunEnded if a node hangs."""
        self._world.wait_for_setup(max(timeout, self._world.settings.init_timeout))

    def prepare(self, step: FaultStep, time: int, fault: Fault) -> AbstractContextManager[None]:
        for node in list_nodes_to_stop(self._world, step):
            node.fault_times.remove(time)
        fault.detail = join_with_and(sorted(fault.nodes))
        if len(fault.nodes) == 1:
            fault.position = self._nodes[fault.nodes[0]].position
        if step.kind in self._world.settings.own_steps:  # `end_when_done` runs it
            fault.detail = join_with_and(fault.nodes)
            return nullcontext()
        if step.only == ONE_CONNECTION:
            fault.detail = f"one connection of {fault.detail}"
            return self._apply([partial(self._nodes[fault.nodes[0]].hold_connection, fault)])
        if step.kind in NETWORK_FAULTS:
            return self._apply([self._prepare_links(step, fault)])
        if step.kind == "clock":
            direction = "ahead" if step.amount > 0 else "back"
            fault.detail += f" {direction} by {format_duration(abs(step.amount) / SECOND)}"
        if step.kind == DISK_ERROR:
            fault.detail += f" at {describe_disk_errors(step)}"
        injectors = {
            "kill": self._kill,
            "power": self._kill,
            "pause": self._pause,
            "clock": self._skew_clock,
            DISK_ERROR: self._fail_disk,
        }
        if step.kind not in injectors:
            raise DscheckError(f"the fault {step.kind} has no effect: add one in SimulatedNodes.prepare")
        inject = injectors[step.kind]
        return self._apply([partial(inject, step, fault, self._nodes[name]) for name in fault.nodes])

    @contextmanager
    def _apply(self, injectors: Sequence[Callable[[], _Heal]]) -> Iterator[None]:
        heals = [inject() for inject in injectors]
        yield
        for heal in heals:
            heal()
        self.last_heal_line = len(self._world.clients.recorder.lines)

    def _kill(self, step: FaultStep, fault: Fault, node: Node) -> _Heal:
        fault.has_struck |= node.kill(loses_power=step.kind == "power")
        self._world.handle_kill(node.name)
        return node.start

    def _fail_disk(self, step: FaultStep, fault: Fault, node: Node) -> _Heal:
        disk_fault = DiskFault(step, fault, kill=partial(self._kill, step, fault, node))
        node.disk_faults.append(disk_fault)
        return partial(node.end_disk_fault, disk_fault)

    def _pause(self, _: FaultStep, fault: Fault, node: Node) -> _Heal:
        node.pause()
        node.pause_faults.append(fault)  # the node sets `has_struck` once the pause keeps it from running

        def heal() -> None:
            node.pause_faults.remove(fault)
            node.resume()

        return heal

    def _skew_clock(self, step: FaultStep, fault: Fault, node: Node) -> _Heal:
        def shift(amount: int) -> None:
            node.shift_clock(amount)
            self.max_clock_offset = max(self.max_clock_offset, abs(node.machine.clock_offset))

        def heal() -> None:
            node.clock_faults.remove(fault)
            shift(-step.amount)

        shift(step.amount)
        node.clock_faults.append(fault)  # the node sets `has_struck` once it runs with this clock
        return heal

    def _prepare_links(self, step: FaultStep, fault: Fault) -> Callable[[], _Heal]:
        pairs = _list_links(step.fault, fault.nodes, list(self._nodes))
        if step.kind == "partition":
            probability, fault.detail = 1.0, _describe_cut(pairs)
            if step.fault in PARTITIONS:  # its step lists all nodes, so report those that lose most links
                losses = Counter(node for pair in pairs for node in pair)
                fault.nodes = tuple(node for node in sorted(losses) if losses[node] == max(losses.values()))
        else:
            scope = "between nodes" if len(fault.nodes) == len(self._nodes) else f"to and from {fault.detail}"
            messages = f"`{step.only}` messages" if step.only else "messages"
            probability, fault.detail = step.amount / 100, f"{step.amount}% of the {messages} {scope}"
            if _holds_messages(step):
                fault.detail = f"all {messages} {scope}"
        return partial(self._disturb_links, step, fault, pairs, probability)

    def _disturb_links(self, step: FaultStep, fault: Fault, pairs: _Links, probability: float) -> _Heal:
        """Add the fault to each link, where it affects a message with this probability."""
        network, seed = self._world.network, self._world.surroundings.seed
        # Some bugs need a message that is only slightly late.
        max_delay = MAX_DELAY // Random(f"{seed} {step.time} delay").choice((1, 4, 16))
        added = []
        for pair in pairs:
            link, random = network.get_link(*pair), RandomStream(seed, f"{step.fault} {step.time} {pair}")
            held: list[tuple[Packet, float]] | None = [] if _holds_messages(step) else None
            link_fault = LinkFault(fault, probability, random, max_delay, step.only, held)
            link.faults.append(link_fault)
            added.append((link, link_fault))

        def heal() -> None:
            for link, link_fault in added:
                network.remove_fault(link, link_fault)

        return heal


def _holds_messages(step: FaultStep) -> bool:
    """Return whether the step is a delay of 100%, which holds all its messages back until it ends."""
    return step.kind == "delay" and step.amount == 100


def list_nodes_to_stop(world: World, step: FaultStep) -> list[Node]:
    """Return the nodes that must not run past the time of a step.

    A fault of the network without a trigger stops no node, because it affects a message when the run's clock
    reaches the time of its sending. Nor does one that only its point can begin.

    A shape in `PARTITIONS`, such as "partition:leader", depends on the leader. The node whose event it waits
    for is thus not known in advance, so all nodes stop.
    """
    if step.needs_point or (step.kind in NETWORK_FAULTS and step.trigger == "time"):
        return []
    return [world.nodes[name] for name in (world.nodes if step.fault in PARTITIONS else step.nodes)]


def describe_fault_step(step: FaultStep, injection: Injection | None) -> str:
    """Return a text such as `kill n0 for 20 ms, as soon as n0 has answered a call`.

    `injection` is the nemesis's record of the step; None if the run ended before the step was scheduled.
    """
    if injection and injection.is_skipped and step.point:
        return f"{step.fault} (not injected: it was aimed {step.point}, which did not happen)"
    if injection and injection.is_skipped:
        return f"{step.fault} (not injected in real time)"
    if injection is None or injection.fault is None:
        return f"{step.fault} (not reached)"
    fault = injection.fault
    if step.kind not in FAULT_KINDS:  # a step of the user's system
        return f"{step.kind} {fault.detail}" + (f" ({fault.error})" if fault.error else "")
    text = f"{step.kind} {fault.detail} for {format_duration(step.duration / SECOND)}"
    if not step.point and step.trigger not in (*_TRIGGER_WORDS, *STALL_TRIGGERS):
        return text
    if not injection.watched_node:
        return f"{text}; its trigger did not come, so it began at {fault.begin / SECOND:.3f} s"
    if step.point:
        return f"{text}, {'in its first start, ' if step.trigger == 'start-point' else ''}{step.point}"
    if call := STALL_TRIGGERS.get(step.trigger):
        stall = f"a thread of {injection.watched_node} is stalled before {call} {step.trigger_count}"
        return f"{text} at {fault.begin / SECOND:.3f} s, while {stall}"
    verb, noun = _TRIGGER_WORDS[step.trigger]
    events = f"a {noun}" if step.trigger_count == 1 else f"{step.trigger_count} {noun}s"
    return f"{text}, as soon as {injection.watched_node} has {verb} {events}"


def _list_links(fault: str, targets: Sequence[str], names: Sequence[str]) -> _Links:
    """Return the links that a fault of the network affects. `names` are all nodes.

    >>> _list_links("partition", ["n0"], ["n0", "n1", "n2"])
    [('n0', 'n1'), ('n0', 'n2'), ('n1', 'n0'), ('n2', 'n0')]
    """
    # A shape such as "partition:ring". The targets are all nodes, with the leader first.
    if fault in PARTITIONS:
        return list_cut_links(fault, targets)
    # Only the links between the two halves of the targets are cut. All other nodes reach both halves.
    if fault == LINK_PARTITION:
        middle = len(targets) // 2
        across = product(targets[:middle], targets[middle:])
        return [link for left, right in across for link in ((left, right), (right, left))]
    pairs = permutations(names, 2)
    if get_fault_kind(fault) == "partition":
        return [
            (sender, receiver) for sender, receiver in pairs if (sender in targets) != (receiver in targets)
        ]
    # Drops, delays and duplicates affect every link to or from a target.
    return [(sender, receiver) for sender, receiver in pairs if sender in targets or receiver in targets]


def _describe_cut(links: _Links) -> str:
    """Say which nodes are cut off from which.

    >>> _describe_cut([("n0", "n1"), ("n0", "n2"), ("n1", "n0"), ("n2", "n0")])
    'n0 from n1 and n2'
    """
    lost_senders: dict[str, list[str]] = {}
    for sender, receiver in sorted(links):
        lost_senders.setdefault(receiver, []).append(sender)
    # The nodes that lose the same senders are one side. The side that loses most comes first.
    sides: dict[str, list[str]] = {}
    for receiver in sorted(lost_senders, key=lambda node: (-len(lost_senders[node]), node)):
        sides.setdefault(join_with_and(lost_senders[receiver]), []).append(receiver)
    cuts = [f"{join_with_and(side)} from {others}" for others, side in sides.items()]
    # If only one side loses messages, its own messages still get out.
    if len(cuts) == 1:
        return f"{cuts[0]} (incoming messages only)"
    if len(cuts) == 2:  # the second is taken to be the reverse of the first
        return cuts[0]
    return "; ".join(cuts) or "no nodes"
