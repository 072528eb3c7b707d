"""The styles of runs: thirteen combinations of load and fault rules, which the seeds take in turn.

A deep bug needs several conditions at once, and one fault may hide the effect of another, as a restart
repairs a node's state. So runs that draw everything independently find much less. Each style instead aims at
one class of bugs. For example, `_change_leaders` gives this rule:

    within 100 ms after a node has begun a new broadcast, and at the latest after 3 s, cut that node off

A style is a function that yields rules, and draws their parameters. It uses only faults that the user chose;
a rule that is left without a fault is dropped. The numbers are heuristics.

    style                     aims at, for example
    _mix                      a crash while a node joins
    _change_leaders           a wrong rule for entries that were only partly replicated
    _contend                  a transaction that overtakes another, or a timeout during a commit
    _crash_during_work        a reply that comes before its sync, or a torn record
    _fail_disks               a sync that is repeated after an error
    _pause_phases             a lock that has expired before it is used
    _overlap_leaders          an old leader that serves reads beside the new one
    _interrupt_phases         a vote that counts twice
    _reorder                  a late message that undoes a newer one
    _restart_the_bridge       a vote that is not persisted, or an entry that is acknowledged before its sync
    _restart_between_phases   a promise that is not persisted
    _crash_during_stall       a checkpoint that another thread takes in the middle of an update
    CATCH_UP                  an epoch that is saved before the entries that belong to it

A forgotten vote matters only if two quorums have no other node in common. Restarts of random nodes hardly
ever meet that condition, which is why two styles cut the other links first.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from random import Random
from typing import Any, Final, NamedTuple

from dscheck.harness.plan import MILLISECOND, SECOND, get_fault_kind
from dscheck.simulation.drawing.catch_up import list_usable_crashes
from dscheck.simulation.drawing.rules import Action, FaultRule
from dscheck.simulation.events import draw_log_uniform
from dscheck.simulation.settings import (
    CRASHES,
    DISK_ERROR,
    FAULT_KINDS,
    LINK_PARTITION,
    MESSAGE_FAULTS,
    OUTAGES,
    Settings,
)

_RESTART: Final = 20 * MILLISECOND
"""The longest time that a node is down in a quick restart."""
_SLOW_START_FACTOR: Final = 4
"""An interpreted program gets fewer restarts by this factor.

A start of Python costs as much CPU time as 150 messages, and one of Go as much as six.
"""


class _Choices:
    """Draws from the faults that the user chose."""

    def __init__(self, settings: Settings, rng: Random) -> None:
        self._settings, self.rng = settings, rng

    def draw_actions(self, kinds: Sequence[str], chance: float = 1, **fields: Any) -> tuple[Action, ...]:
        """With this chance, return one action with a fault of these kinds and these fields; else none."""
        faults = [fault for fault in self._settings.faults if get_fault_kind(fault) in kinds]
        if not faults or self.rng.random() >= chance:
            return ()
        return (Action(self.rng.choice(faults), **fields),)

    def draw_outage(self, partition_chance: float) -> tuple[Action, ...]:
        """Return at most one action that takes a node out: a partition, else a pause, else any outage.

        The first two leave the node's state as it is. Most pauses interrupt a handler.
        """
        return (
            self.draw_actions(["partition"], partition_chance)
            or self.draw_actions(["pause"], chance=0.9, trigger_share=0.7)
            or self.draw_actions(OUTAGES)
        )

    def draw_bridge(self) -> tuple[str, tuple[Action, ...]]:
        """Return a node, and the partition that leaves it as the only link between two halves of the others.

        `LINK_PARTITION` cuts the links between the first and the second half of its nodes.
        There is no action if the user has not chosen such partitions, or if there are too few nodes.
        """
        bridge, *others = self.rng.sample(self._settings.node_names, self._settings.nodes)
        if len(others) < 2 or {"partition", LINK_PARTITION}.isdisjoint(self._settings.faults):
            return bridge, ()
        return bridge, (Action(LINK_PARTITION, nodes=tuple(others)),)

    def draw_node(self, chance: float) -> tuple[str, ...]:
        """With this chance, return one node; else none."""
        return (self.rng.choice(self._settings.node_names),) if self.rng.random() < chance else ()

    def draw_interval(self, least: float, most: float) -> int:
        """Draw a rule's interval between two bounds in seconds. It is at most a third of the run."""
        return int(min(draw_log_uniform(least, most, self.rng) * SECOND, self._settings.duration / 3))

    def draw_power_loss_at_risk(self) -> FaultRule:
        """Return the rule that cuts a node's power whenever that could tear a write or lose what it has sent.

        It never fires for a program that syncs before it sends, and whose writes stay within one block.
        """
        return FaultRule(self.draw_actions(["power"], duration=_RESTART), None, cause="risk", restarts=24)

    def draw_disk_errors(self) -> FaultRule:
        """Return the rule that fails writes or syncs for a short time, while calls arrive.

        A later write to the same block repairs a failed sync. So the restart must come soon after the error.
        """
        fields: dict[str, Any] = {"variety": 0.35, "trigger_share": 0.3, "amounts": (0, 30, 60, 100)}
        errors = self.draw_actions([DISK_ERROR], duration=10 * _RESTART, **fields)
        return FaultRule(errors, self.draw_interval(0.25, 1.2), calls=2, restarts=24)

    def draw_final_restart(self) -> FaultRule:
        """Return the rule that restarts all nodes just before the last call.

        What the nodes have in memory may hide damage to their files, or turn it into a mere stall. A follower
        that knows an entry to be committed may refuse to overwrite it, but forgets that in a restart.
        """
        restart = self.draw_actions(CRASHES, duration=_RESTART, nodes=self._settings.node_names)
        return FaultRule(restart, interval=100 * self._settings.duration)  # the last call ends this wait

    def draw_own_steps(self, chance: float) -> Iterator[FaultRule]:
        """Yield a rule for each step of the user's system, with this chance. Some add a crash to it."""
        for fault in self._settings.faults:
            if get_fault_kind(fault) in self._settings.own_steps and self.rng.random() < chance:
                crash = self.draw_actions(CRASHES, chance=0.3, duration=_RESTART, trigger_share=1)
                action = Action(fault, variety=0.2 if crash else 0.8)
                yield FaultRule((action, *crash), self.draw_interval(0.5, 4), calls=2, restarts=8)

    def draw_message_faults(self, chance: float) -> Iterator[FaultRule]:
        """Yield a rule for each fault of messages, such as `drop`. Each has its fault with this chance."""
        for kind in MESSAGE_FAULTS:
            yield FaultRule(self.draw_actions([kind], chance, variety=0.5), self.draw_interval(0.4, 3))


def _change_leaders(choices: _Choices) -> Iterator[FaultRule]:
    """Cut off one new leader after another, each with a few calls that it has not replicated everywhere.

    The rounds use up the run's few calls. So no other call repairs the differences between the logs.
    """
    outage, interval = choices.draw_outage(partition_chance=1), choices.draw_interval(2, 3)
    calls = choices.rng.randint(1, 2)
    yield FaultRule(outage, interval, cause="broadcast", lag=100 * MILLISECOND, calls=calls)
    yield choices.draw_final_restart()


def _interrupt_phases(choices: _Choices) -> Iterator[FaultRule]:
    """Cut off the sender of a rare message, while messages are repeated."""
    outage = choices.draw_outage(partition_chance=1)
    yield FaultRule(outage, choices.draw_interval(1.5, 3), cause="message", lag=300 * MILLISECOND, calls=2)
    yield FaultRule(choices.draw_actions(["duplicate"], amounts=(60, 90)), choices.draw_interval(1, 3))
    yield choices.draw_final_restart()


def _pause_phases(choices: _Choices) -> Iterator[FaultRule]:
    """Pause the sender of a rare message.

    Unlike a partition, that also keeps it from the simulator's own services, such as a shared store.
    """
    pause = choices.draw_actions(["pause"], variety=0.2, trigger_share=0.4)
    yield FaultRule(pause, choices.draw_interval(1.5, 4), cause="message", lag=300 * MILLISECOND, calls=3)


def _overlap_leaders(choices: _Choices) -> Iterator[FaultRule]:
    """Let clients use an old and a new leader at once."""
    actions = (*choices.draw_outage(partition_chance=0.8), *choices.draw_actions(["clock"], chance=0.85))
    yield FaultRule(actions, choices.draw_interval(1.5, 4), calls=3)


def _restart_the_bridge(choices: _Choices) -> Iterator[FaultRule]:
    """Let all quorums share one node, and restart it after its rare messages, such as a vote.

    If n1 reaches n0 and n2, but they do not reach each other, only n1's memory keeps both from being elected.
    And if n0 commits an entry with n1 alone, only n1's disk keeps n2 from being elected without it.
    """
    bridge, partition = choices.draw_bridge()
    yield FaultRule(partition, choices.draw_interval(1, 2))
    restart = choices.draw_actions(CRASHES, duration=_RESTART // 2, nodes=(bridge,))
    interval = choices.draw_interval(1.5, 2.5)
    yield FaultRule(restart, interval, cause="message", lag=_RESTART, restarts=40, sender=bridge)
    yield replace(choices.draw_power_loss_at_risk(), sender=bridge)


def _restart_between_phases(choices: _Choices) -> Iterator[FaultRule]:
    """Let all quorums share one node, and restart it while concurrent calls are between two phases.

    Each round calls one node on each side, so that the two calls compete for the node between them.
    A delay of 100% holds all messages until the rule fires again. So each time, all calls advance by one
    message, and a restart loses none of those messages.
    """
    bridge, partition = choices.draw_bridge()
    yield FaultRule(partition, choices.draw_interval(0.3, 0.6))
    hold = choices.draw_actions(["delay"], amounts=(100,))
    restart = choices.draw_actions(CRASHES, duration=_RESTART // 4, nodes=(bridge,))
    others = tuple(node for action in partition for node in action.nodes)
    callees = others[:1] + others[-1:]  # one on each side
    yield FaultRule((*hold, *restart), choices.draw_interval(0.06, 0.1), callees=callees, restarts=40)


def _crash_during_work(choices: _Choices) -> Iterator[FaultRule]:
    """Restart nodes between two steps of a handler."""
    for kinds in choices.rng.choice(([CRASHES], [["kill"], ["power"]])):
        restart = choices.draw_actions(kinds, duration=_RESTART, variety=0.35, trigger_share=0.9)
        interval = choices.draw_interval(0.25, 1.2)
        yield FaultRule(restart, interval, cause="message", lag=5 * MILLISECOND, calls=2, restarts=24)
    yield choices.draw_power_loss_at_risk()


def _crash_during_stall(choices: _Choices) -> Iterator[FaultRule]:
    """Stall a thread while calls arrive, and restart its node after the other threads have gone on.

    Most runs keep to one node, so that the others go on serving calls, and no time is spent on elections.
    """
    nodes = choices.draw_node(chance=0.75)
    restart = choices.draw_actions(CRASHES, duration=_RESTART, stalls=True, nodes=nodes)
    yield FaultRule(restart, choices.draw_interval(0.6, 0.9), calls=8)


def _reorder(choices: _Choices) -> Iterator[FaultRule]:
    """Under many calls, move clocks, hold back messages, and perhaps restart a node before they arrive."""
    hold = choices.draw_actions(["delay"], variety=0.8, amounts=(100,))
    restart = choices.draw_actions(CRASHES, chance=0.5, duration=_RESTART // 2)
    yield FaultRule((*hold, *restart), choices.draw_interval(0.25, 0.7))
    yield from choices.draw_message_faults(0.2 if hold and restart else 0.6)
    yield FaultRule(choices.draw_actions(["clock"], chance=0.6, variety=0.5), choices.draw_interval(0.2, 1))


def _contend(choices: _Choices) -> Iterator[FaultRule]:
    """Let most calls succeed, while some messages are so late that other calls overtake them."""
    yield FaultRule(choices.draw_actions(["delay"], amounts=(10, 30, 30)), choices.draw_interval(0.5, 2))


def _fail_disks(choices: _Choices) -> Iterator[FaultRule]:
    """Fail writes and syncs, in half of the runs while a partition makes the other nodes more important."""
    yield choices.draw_disk_errors()
    yield FaultRule(choices.draw_actions(["partition"], chance=0.5), choices.draw_interval(1, 3))


def _mix(choices: _Choices) -> Iterator[FaultRule]:
    """Combine any faults, mostly after rare messages."""
    rng = choices.rng
    for kind in ("partition", "pause", "clock", *CRASHES):
        interval = choices.draw_interval(0.7, 4)
        duration = rng.choice((None, interval, _RESTART if kind in CRASHES else interval // 4))
        actions = choices.draw_actions([kind], chance=0.45, duration=duration, variety=0.4, trigger_share=0.2)
        lag = rng.choice((10, 300)) * MILLISECOND
        yield FaultRule(actions, interval, cause="message", lag=lag, calls=2, restarts=12)
    yield from choices.draw_message_faults(0.3)
    yield choices.draw_power_loss_at_risk()
    yield choices.draw_disk_errors()


class Style(NamedTuple):
    draw_rules: Callable[[_Choices], Iterator[FaultRule]]
    needs: Sequence[str]
    """The kinds of fault of which the user must have chosen one."""
    length: float = 1
    """A factor for the duration of the run."""
    calls: float = 1
    """A factor for its number of calls."""
    keys: tuple[int, ...] = (1, 2, 3, 5)
    """The numbers of keys from which it draws."""
    nodes: int = 1
    """The fewest nodes with which it is useful."""

    def suits(self, settings: Settings) -> bool:
        kinds = set(map(get_fault_kind, settings.faults))
        # The styles for several nodes aim at elections. An application has none without a quorum of replicas.
        if self.nodes > 1 and settings.roles and max(map(settings.roles.count, settings.roles)) < 3:
            return False
        return settings.nodes >= self.nodes and not kinds.isdisjoint(self.needs)


_MIXED: Final = Style(_mix, ())
_STYLES: Final = (
    _MIXED,
    Style(_change_leaders, OUTAGES, length=3, calls=0.8, keys=(8,), nodes=2),
    Style(_contend, FAULT_KINDS, length=1.5, calls=2, keys=(2, 3)),
    Style(_crash_during_work, CRASHES, length=0.5, calls=1.5),
    Style(_fail_disks, (DISK_ERROR,), length=0.5, calls=1.5),
    Style(_pause_phases, ("pause",), length=3, calls=1.5, nodes=2),
    Style(_overlap_leaders, (*OUTAGES, "clock"), length=2, calls=2, keys=(1, 1, 2), nodes=2),
    Style(_interrupt_phases, OUTAGES, length=2, keys=(3, 8), nodes=2),
    Style(_reorder, (*MESSAGE_FAULTS, "clock"), length=0.3, calls=2, keys=(1, 3, 8)),
    Style(_restart_the_bridge, CRASHES, length=2, calls=0.6, nodes=2),
    Style(_restart_between_phases, CRASHES, length=0.3, calls=0.6, keys=(1, 2), nodes=2),
)
"""The styles with many restarts come late, because a program that starts slowly gets few runs."""
_STALLS: Final = Style(_crash_during_stall, CRASHES, calls=2)
"""With `Settings.aims_crashes`, it takes the seeds 5, 9, 13 and so on, since a stall has many points."""
CATCH_UP: Final = Style(lambda _: iter(()), CRASHES, length=3, calls=2)
"""For servers, it takes the seeds 3, 11, 19 and so on. Its crashes are drawn in advance, by `catch_up`."""


def choose_style(settings: Settings, seed: int) -> Style:
    """Return the style of a seed, among those that the user's faults and nodes allow."""
    if settings.aims_crashes and seed > 1 and seed % 4 == 1 and _STALLS.suits(settings):
        return _STALLS
    if settings.aims_crashes and seed % 8 == 3 and list_usable_crashes(settings):
        return CATCH_UP
    styles = [style for style in _STYLES if style is _MIXED or style.suits(settings)]
    # The size of a run also depends on its seed: large runs come at a fixed period. With `seed % len(styles)`
    # they could always fall on the same styles. So each cycle through the styles is shifted by one.
    cycle = seed // len(styles)
    return styles[(seed + cycle) % len(styles)]


def _add_remaining_faults(settings: Settings, rules: Sequence[FaultRule]) -> list[FaultRule]:
    """Return a rule for each of the user's faults that `rules` lack.

    A fault that never takes effect leaves the verdict undecided, so even a few runs must have each. A fault
    of messages always gets such a rule, since its other rules may aim at a kind of message that is not sent.
    """
    used = {action.fault for rule in rules if rule.interval for action in rule.actions}
    used -= set(MESSAGE_FAULTS)
    interval = settings.duration // 2
    return [
        FaultRule((Action(fault, duration=interval // 3, amounts=(60,)),), interval, restarts=1)
        for fault in settings.faults
        if fault not in used
    ]


def draw_rules(settings: Settings, seed: int) -> tuple[FaultRule, ...]:
    choices, style = _Choices(settings, Random(f"{seed} faults")), choose_style(settings, seed)
    rules = [rule for rule in style.draw_rules(choices) if rule.actions]
    # Seed 0 always has the mixed style. With many faults at once, hardly any call may succeed, but even a
    # short simulation needs a run in which calls do. So it gets only the mild rules that are added below.
    if seed == 0 and len(settings.faults) > 2:
        rules = []
    own_choices = _Choices(settings, Random(f"{seed} own steps"))
    if seed:
        rules += own_choices.draw_own_steps(chance=1 if style is _MIXED else 0.75)
    # The mixed style has every fault, and no other is left without one.
    if style is _MIXED:
        rules += _add_remaining_faults(settings, rules)
    elif not any(rule.interval for rule in rules) and style is not CATCH_UP:
        rules.append(choices.rng.choice(_add_remaining_faults(settings, rules)))
    if settings.starts_slowly:
        rules = [replace(rule, restarts=max(1, rule.restarts // _SLOW_START_FACTOR)) for rule in rules]
    return tuple(rules)
