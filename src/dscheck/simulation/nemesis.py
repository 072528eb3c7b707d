"""Injects and heals the faults of a plan. Any of them may overlap."""

from __future__ import annotations

from bisect import insort
from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from functools import partial
from itertools import count, permutations
from typing import Final

from dscheck.common.formatting import format_duration, join_with_and
from dscheck.harness.partitions import PARTITIONS, list_cut_links
from dscheck.harness.plan import SECOND, FaultStep
from dscheck.simulation.events import RandomStream
from dscheck.simulation.network import LinkFault
from dscheck.simulation.nodes import Node, Watch
from dscheck.simulation.settings import NETWORK_FAULTS
from dscheck.simulation.trace import Fault
from dscheck.simulation.world import World

VIRTUAL_FAULTS: Final = ("clock", "power")
"""The kinds of faults that are not injected in real time."""
MAX_TRIGGER_WAIT: Final = SECOND // 2
"""After this time, a fault begins without the event that it waits for."""
_TRIGGER_WORDS: Final = {
    "reply": ("answered", "call"),
    "message": ("sent", "message"),
    "write": ("made", "file change"),
    "rename": ("renamed or deleted", "file"),
}

_Links = list[tuple[str, str]]
_Heal = Callable[[], None]


@dataclass(slots=True)
class Injection:
    """A step that is scheduled for a time on the run's clock."""

    step: FaultStep
    time: int
    is_skipped: bool = False
    fault: Fault | None = None
    """None until it begins."""
    occasion: str = ""
    label: str = ""
    heals: Sequence[_Heal] = ()
    """Empty unless it is active."""

    @property
    def needs_exact_stop(self) -> bool:
        """Whether nodes must not run ahead past it. A network fault acts on a message at its own time."""
        return self.step.kind not in NETWORK_FAULTS or self.step.trigger != "time"

    def describe(self) -> str:
        step = self.step
        if self.fault is None:
            return f"{step.fault} ({'not injected in real time' if self.is_skipped else 'not reached'})"
        return f"{step.kind} {self.fault.detail} for {format_duration(step.duration / SECOND)}{self.occasion}"


class Nemesis:
    def __init__(self, world: World) -> None:
        self._world, self._events, self._nodes = world, world.events, world.nodes
        self._active: dict[str, Fault] = {}
        """By their names in the history, which pairs a beginning and an end by name."""
        self.injections: list[Injection] = []
        self.faults: list[Fault] = []
        self.unhealed = 0
        """The number of scheduled faults that have not ended."""
        self.last_heal_line = 0
        """The length of the history when a fault last ended."""
        self.max_clock_offset = 0
        """How far any clock was off. A timer on the wall clock may be that late after the healing."""

    def schedule(self, time: int, step: FaultStep) -> Injection:
        injection = Injection(step, time, step.kind in VIRTUAL_FAULTS and not self._events.is_virtual)
        self.injections.append(injection)
        if not injection.is_skipped:
            self.unhealed += 1
            if injection.needs_exact_stop:
                insort(self._world.surroundings.fault_times, time)
            self._events.schedule(time, self._arm, injection)
        return injection

    def end_early(self, injection: Injection, time: int) -> None:
        """Shorten a step, unless it ends by then anyway, or a trigger decides when it begins."""
        duration = time - injection.time
        if injection.step.trigger == "time" and duration < injection.step.duration:
            injection.step = replace(injection.step, duration=duration)
            self._events.schedule(time, self._end, injection)

    def close(self) -> None:
        """Record the end of the faults that are active when the run ends."""
        for label in list(self._active):
            self._record_end(label)

    def _arm(self, injection: Injection) -> None:
        step = injection.step
        nodes = self._choose_targets(step)
        begin = partial(self._begin, injection, nodes)
        if step.trigger == "time":
            begin("")
            return
        watches = self._nodes[nodes[0]].watches
        verb, noun = _TRIGGER_WORDS[step.trigger]
        events = f"a {noun}" if step.trigger_count == 1 else f"{step.trigger_count} {noun}s"
        condition = f"{nodes[0]} has {verb} {events}"
        watch = Watch(step.trigger, step.trigger_count, partial(begin, f", as soon as {condition}"))

        def stop_waiting() -> None:
            if watch in watches:
                watches.remove(watch)
                begin(f", but from {self._events.now / SECOND:.3f} s")

        watches.append(watch)
        self._events.schedule(self._events.now + MAX_TRIGGER_WAIT, stop_waiting)

    def _choose_targets(self, step: FaultStep) -> tuple[str, ...]:
        """The protocol names no leader, so the node that sends most takes its place."""
        if step.fault not in PARTITIONS and not step.fault.endswith(":leader"):
            return step.nodes
        leader = self._world.network.find_busiest(step.nodes)
        return (
            tuple(dict.fromkeys((leader, *step.nodes, *self._nodes)))
            if step.fault in PARTITIONS
            else (leader,)
        )

    def _begin(self, injection: Injection, nodes: tuple[str, ...], occasion: str) -> None:
        if injection.needs_exact_stop:
            self._world.surroundings.fault_times.remove(injection.time)
        step, now = injection.step, self._events.now
        fault = Fault(step.fault, now, now + step.duration, nodes, join_with_and(sorted(nodes)))
        if step.kind in NETWORK_FAULTS:
            heals = [self._disturb_links(step, fault)]
        else:
            inject = {"pause": self._pause, "clock": self._skew_clock}.get(step.kind, self._kill)
            heals = [inject(step, fault, self._nodes[name]) for name in nodes]
        if step.kind == "clock":
            direction = "ahead" if step.amount > 0 else "back"
            fault.detail += f" {direction} by {format_duration(abs(step.amount) / SECOND)}"
        injection.fault, injection.occasion, injection.heals = fault, occasion, heals
        injection.label = self._record_begin(fault)
        self._events.schedule(fault.end, self._end, injection)

    def _end(self, injection: Injection) -> None:
        heals, injection.heals = injection.heals, ()
        if not heals:
            return
        for heal in heals:
            heal()
        self._record_end(injection.label)
        self.unhealed -= 1
        self.last_heal_line = len(self._world.clients.recorder.lines)

    def _record_begin(self, fault: Fault) -> str:
        labels = (fault.name if number == 1 else f"{fault.name} ({number})" for number in count(1))
        label = next(label for label in labels if label not in self._active)
        self._active[label] = fault
        self.faults.append(fault)
        self._world.clients.recorder.append(("begin", fault.begin, "", label, fault.detail, None))
        return label

    def _record_end(self, label: str) -> None:
        self._active.pop(label).end = self._events.now
        self._world.clients.recorder.append(("end", self._events.now, "", label, "", None))

    def _kill(self, step: FaultStep, fault: Fault, node: Node) -> _Heal:
        fault.has_struck |= node.kill(loses_power=step.kind == "power")
        return node.start

    def _pause(self, _: FaultStep, fault: Fault, node: Node) -> _Heal:
        node.pause()
        node.pause_faults.append(fault)

        def heal() -> None:
            node.pause_faults.remove(fault)
            node.resume()

        return heal

    def _skew_clock(self, step: FaultStep, fault: Fault, node: Node) -> _Heal:
        def shift(amount: int) -> None:
            node.machine.clock_offset += amount
            self.max_clock_offset = max(self.max_clock_offset, abs(node.machine.clock_offset))

        def heal() -> None:
            node.clock_faults.remove(fault)
            shift(-step.amount)

        shift(step.amount)
        node.clock_faults.append(fault)
        return heal

    def _disturb_links(self, step: FaultStep, fault: Fault) -> _Heal:
        pairs = _list_links(step.fault, fault.nodes, list(self._nodes))
        if step.kind == "partition":
            probability, fault.detail = 1.0, _describe_cut(pairs)
            losses = Counter(node for pair in pairs for node in pair)
            if step.fault in PARTITIONS:
                fault.nodes = tuple(node for node in sorted(losses) if losses[node] == max(losses.values()))
        else:
            scope = "between nodes" if len(fault.nodes) == len(self._nodes) else f"to and from {fault.detail}"
            probability, fault.detail = step.amount / 100, f"{step.amount}% of the messages {scope}"
        links = [self._world.network.get_link(*pair) for pair in pairs]
        for pair, link in zip(pairs, links, strict=True):
            random = RandomStream(self._world.surroundings.seed, f"{step.fault} {step.time} {pair}")
            link.faults.append(LinkFault(fault, probability, random))

        def heal() -> None:
            for link in links:
                link.faults = [one for one in link.faults if one.fault is not fault]

        return heal


def _list_links(fault: str, targets: Sequence[str], names: Sequence[str]) -> _Links:
    if fault in PARTITIONS:
        return list_cut_links(fault, targets)
    pairs = permutations(names, 2)
    if fault == "partition":
        return [
            (sender, receiver) for sender, receiver in pairs if (sender in targets) != (receiver in targets)
        ]
    return [(sender, receiver) for sender, receiver in pairs if sender in targets or receiver in targets]


def _describe_cut(links: _Links) -> str:
    """Return, for example, `n0 from n1 and n2`."""
    unheard: dict[str, list[str]] = {}
    for sender, receiver in sorted(links):
        unheard.setdefault(receiver, []).append(sender)
    sides: dict[str, list[str]] = {}
    for receiver in sorted(unheard, key=lambda node: (-len(unheard[node]), node)):
        sides.setdefault(join_with_and(unheard[receiver]), []).append(receiver)
    cuts = [f"{join_with_and(side)} from {others}" for others, side in sides.items()]
    if len(cuts) == 1:
        return f"{cuts[0]} (incoming messages only)"
    return cuts[0] if len(cuts) == 2 else "; ".join(cuts) or "no nodes"
