"""The input of a run as data: its settings, and a plan of calls and faults. Times are in nanoseconds."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import asdict, dataclass, fields, replace
from random import Random
from typing import Any, Final, Literal, get_args

from dscheck.common.options import OptionError, require_choice
from dscheck.common.spelling import suggest
from dscheck.common.stored import Shape, StoredFileError, find_mismatch
from dscheck.recording.faults import PARTITIONS

MICROSECOND: Final = 10**3
MILLISECOND: Final = 10**6
SECOND: Final = 10**9
MAX_NODES: Final = 100
MAX_CALLS: Final = 1_000_000
_MAX_TIME: Final = 7 * 24 * 3600 * SECOND

NETWORK_FAULTS: Final = ("partition", "drop", "delay", "duplicate")
CRASHES: Final = ("kill", "power")
NODE_FAULTS: Final = ("pause", "clock", *CRASHES)
FAULT_KINDS: Final = (*NETWORK_FAULTS, *NODE_FAULTS)
FAULTS: Final = (
    *FAULT_KINDS,
    *PARTITIONS,
    *(f"{kind}:{target}" for kind in NODE_FAULTS for target in ("leader", "all")),
)
"""The names of all faults. In `Settings.faults`, a kind includes its variants."""

Distribution = Literal["constant", "uniform", "exponential"]
Trigger = Literal["time", "reply", "message", "write", "rename"]
FILE_TRIGGERS: Final = ("write", "rename")


def get_fault_kind(fault: str) -> str:
    """Return `kill` for `kill:leader`."""
    return fault.partition(":")[0]


@dataclass(frozen=True, slots=True, kw_only=True)
class Settings:
    """What all runs of a simulation share. Invalid values raise OptionError."""

    nodes: int = 3
    duration: int = 10 * SECOND
    rate: float = 10.0
    """Calls per second, over all nodes."""
    faults: tuple[str, ...] = ()
    latency: int | None = None
    """The mean latency of messages between nodes and services. By default each run draws its own."""
    latency_distribution: Distribution | None = None
    """By default, a given latency is constant; a drawn one varies, but each link keeps its order."""
    topology: str = "grid"
    reply_timeout: int = 5 * SECOND
    init_timeout: int = 10 * SECOND
    recovery_timeout: int = 30 * SECOND
    settle: int = 10 * SECOND
    """The pause before the final reads, if the workload needs one."""
    max_messages: int | None = None
    max_output: int | None = None
    """The bytes that all nodes together may write to their standard output and error."""

    def __post_init__(self) -> None:
        _require_range("nodes", self.nodes, 1, MAX_NODES)
        for name in ("duration", "reply_timeout", "init_timeout", "recovery_timeout"):
            _require_time(name, getattr(self, name), MILLISECOND)
        _require_time("settle", self.settle)
        _require_time("latency", self.latency or 0)
        if not 0 < self.rate <= MAX_CALLS * SECOND / self.duration:
            raise OptionError(f"rate={self.rate!r}: write a number above 0, for at most {MAX_CALLS:,} calls")
        for name in ("max_messages", "max_output"):
            if (limit := getattr(self, name)) is not None:
                _require_range(name, limit, 1, 10**12)
        if self.latency_distribution is not None:
            require_choice("latency_distribution", self.latency_distribution, Distribution)
        for fault in self.faults:
            if fault not in FAULTS:
                raise OptionError(f"there is no fault {fault!r:.80}. {suggest(fault, FAULTS)}")
            if self.nodes < (needed := _count_needed_nodes(fault)):
                raise OptionError(f"{fault} affects messages between nodes, so use at least {needed} nodes")

    @property
    def node_names(self) -> tuple[str, ...]:
        return tuple(f"n{index}" for index in range(self.nodes))

    @property
    def calls(self) -> int:
        """The number of calls in a drawn plan."""
        return max(1, round(self.rate * self.duration / SECOND))

    @property
    def message_limit(self) -> int:
        """By default, there is room on each link for 20 messages a call and 100 a second."""
        per_link = 20 * self.calls + 100 * (self.duration + self.settle) // SECOND
        return self.max_messages or min(20_000 + self.nodes**2 * per_link, 2_000_000 + 20 * self.calls)

    @property
    def output_limit(self) -> int:
        return self.max_output or min(2**26 + 1024 * self.message_limit, 2**30)

    def to_json(self) -> dict[str, Any]:
        return {**asdict(self), "faults": list(self.faults)}

    @classmethod
    def from_json(cls, data: Any) -> Settings:
        """Raises StoredFileError with the problem; the caller adds the name of the file."""
        _require_shape(data, _SETTINGS_SHAPE, "settings")
        values = {field.name: data[field.name] for field in fields(cls)}
        try:
            return cls(**values | {"faults": tuple(data["faults"])})
        except OptionError as error:
            raise StoredFileError(f"settings: {error}") from None


@dataclass(frozen=True, slots=True)
class CallStep:
    """One `act` of the workload."""

    time: int
    """Counted from the moment at which all nodes are initialised."""
    node: str
    number: int
    """With the seed, it decides what the call does."""

    def __post_init__(self) -> None:
        _require_time("time", self.time)
        _require_range("number", self.number, 0, MAX_CALLS)

    def to_json(self) -> dict[str, Any]:
        return asdict(self)

    @classmethod
    def from_json(cls, data: Any) -> CallStep:
        _require_shape(data, {"time": int, "node": str, "number": int}, "call")
        return cls(data["time"], data["node"], data["number"])


@dataclass(frozen=True, slots=True)
class FaultStep:
    """A fault, and its healing after `duration`."""

    time: int
    fault: str
    """One of `FAULTS`."""
    duration: int
    nodes: tuple[str, ...]
    """The targets, or one side of a partition. A variant has all nodes, in the order that breaks ties."""
    trigger: Trigger = "time"
    """It may wait for its first node's reply to a client, other message, change of a file, or rename."""
    amount: int = 0
    """The offset of `clock`, or the percentage of messages that `drop`, `delay` or `duplicate` affects."""
    trigger_count: int = 1
    """How many of the trigger's events it waits for."""

    def __post_init__(self) -> None:
        _require_time("time", self.time)
        _require_time("duration", self.duration)
        _require_range("trigger_count", self.trigger_count, 1, MAX_CALLS)
        _require_range(
            "amount", self.amount, *((-_MAX_TIME, _MAX_TIME) if self.kind == "clock" else (0, 100))
        )
        if not self.nodes or len(set(self.nodes)) < len(self.nodes):
            raise OptionError(f"nodes={self.nodes!r:.80}: name at least one node, and none twice")

    @property
    def kind(self) -> str:
        return get_fault_kind(self.fault)

    def to_json(self) -> dict[str, Any]:
        return {**asdict(self), "nodes": list(self.nodes)}

    @classmethod
    def from_json(cls, data: Any) -> FaultStep:
        data = {"trigger_count": 1, **data}
        _require_shape(data, _FAULT_SHAPE, "fault")
        return cls(**{name: data[name] for name in _FAULT_SHAPE} | {"nodes": tuple(data["nodes"])})


Step = CallStep | FaultStep


@dataclass(frozen=True, slots=True)
class Plan:
    """With the settings, it decides a run. Any subset of its steps is a plan too."""

    seed: int
    steps: tuple[Step, ...]
    rounds: Literal["slow", "fast"] | None = None
    """The rounds of faults that the run draws itself. `Run.plan` has them as steps, so this is not stored."""

    def to_json(self) -> dict[str, Any]:
        return {"seed": self.seed, "steps": [step.to_json() for step in self.steps]}

    @classmethod
    def from_json(cls, data: Any) -> Plan:
        """Raises StoredFileError with the problem; the caller adds the name of the file."""
        _require_shape(data, {"seed": int, "steps": [dict]}, "plan")
        steps: list[Step] = []
        for index, step in enumerate(data["steps"]):
            try:
                steps.append(FaultStep.from_json(step) if "fault" in step else CallStep.from_json(step))
            except (OptionError, StoredFileError) as error:
                raise StoredFileError(f"plan.steps[{index}]: {error}") from None
        return cls(data["seed"], tuple(steps))

    def validate(self, settings: Settings) -> None:
        """Raise StoredFileError if a step names an unknown node, or two calls would write the same values."""
        names, numbers = set(settings.node_names), set()
        for index, step in enumerate(self.steps):
            nodes = {step.node} if isinstance(step, CallStep) else set(step.nodes)
            if unknown := nodes - names:
                raise StoredFileError(f"plan.steps[{index}]: there is no node {min(unknown)!r:.80}")
            if isinstance(step, CallStep):
                if step.number in numbers:
                    raise StoredFileError(f"plan.steps[{index}]: another call has the number {step.number}")
                numbers.add(step.number)


_SETTINGS_SHAPE: Final[Shape] = {
    **dict.fromkeys(
        ("nodes", "duration", "reply_timeout", "init_timeout", "recovery_timeout", "settle"), int
    ),
    **dict.fromkeys(("latency", "max_messages", "max_output"), (int, None)),
    "rate": float,
    "faults": [str],
    "latency_distribution": (str, None),
    "topology": str,
}
_FAULT_SHAPE: Final[Shape] = {
    "time": int,
    "fault": set(FAULTS),
    "duration": int,
    "nodes": [str],
    "trigger": set(get_args(Trigger)),
    "amount": int,
    "trigger_count": int,
}


def _require_shape(data: object, shape: Shape, name: str) -> None:
    if problem := find_mismatch(data, shape, name):
        raise StoredFileError(problem)


def _require_range(name: str, value: int, least: int, most: int) -> None:
    if type(value) is not int or not least <= value <= most:
        raise OptionError(f"{name}={value!r:.80}: write an integer from {least:,} to {most:,}")


def _require_time(name: str, value: int, least: int = 0) -> None:
    if not least <= value <= _MAX_TIME:
        raise OptionError(
            f"{name} is {value!r:.80} ns: write a time from {least // MILLISECOND} ms to 7 days"
        )


def _count_needed_nodes(fault: str) -> int:
    if fault == "partition:ring":
        return 3
    return 2 if get_fault_kind(fault) in NETWORK_FAULTS else 1


def draw_plan(settings: Settings, seed: int) -> Plan:
    """Draw calls and faults. Each seed has its own mix of them, as in swarm testing."""
    calls = _draw_calls(settings, Random(f"{seed} calls"))
    has_time_for_rounds = calls[0].time + SECOND // 2 < settings.duration
    if settings.faults and seed % 3 and has_time_for_rounds:
        return Plan(seed, tuple(calls), rounds="slow" if seed % 3 == 1 else "fast")
    faults = _draw_scattered_faults(settings, calls, Random(f"{seed} faults")) if settings.faults else ()
    steps: list[Step] = [*faults, *calls]
    return Plan(seed, tuple(sorted(steps, key=lambda step: step.time)))


def _draw_calls(settings: Settings, rng: Random) -> list[CallStep]:
    """Draw bursts of calls. Handlers take almost no time, so evenly spread calls would never overlap."""
    names, max_burst = settings.node_names, rng.choice((1, 2, 4, 8))
    calls: list[tuple[int, str]] = []
    while len(calls) < settings.calls:
        start = rng.randrange(settings.duration)
        spread = rng.choice((0, 0, MILLISECOND, 20 * MILLISECOND))
        nodes = [rng.choice(names)] if rng.random() < 0.4 else names
        for _ in range(min(rng.randint(1, max_burst), settings.calls - len(calls))):
            calls.append((min(start + rng.randint(0, spread), settings.duration - 1), rng.choice(nodes)))
    return [CallStep(time, node, number) for number, (time, node) in enumerate(sorted(calls))]


_FAULT_SECONDS: Final = ((0.001, 0.1), (0.01, 8.0), (0.3, 3.0), (2.0, 8.0))
"""The ranges of fault durations, of which a run uses one: from instant restarts to several elections."""


def _draw_scattered_faults(settings: Settings, calls: Sequence[CallStep], rng: Random) -> Iterator[FaultStep]:
    """Draw faults that are independent of each other."""
    mix = rng.sample(settings.faults, rng.randint(1, len(settings.faults)))
    shortest, longest = rng.choice(_FAULT_SECONDS)
    trigger_share = rng.choice((0.0, 0.5, 0.9))
    most = 1 + int(settings.duration / SECOND / (1 + shortest))
    for index in range(max(len(mix), rng.randint(1, most))):
        fault = _draw_variant(mix[index % len(mix)], settings.nodes, rng)
        duration = int(draw_log_uniform(shortest, longest, rng) * SECOND)
        if get_fault_kind(fault) not in CRASHES:  # others need time to meet a message
            duration += 100 * MILLISECOND
        call = rng.choice(calls)
        nodes = draw_targets(fault, call.node, settings.node_names, rng)
        step = FaultStep(
            rng.randrange(settings.duration), fault, duration, nodes, "time", draw_amount(fault, rng)
        )
        if step.kind == "clock" and rng.random() < 0.3 and (ages := _list_recent_ages(calls, call)):
            # Two calls see the same time, which a random offset almost never achieves.
            step = replace(step, time=call.time, amount=-rng.choice(ages))
        elif rng.random() < trigger_share:
            triggers: list[Trigger] = ["reply", "message"]
            if step.kind in (*CRASHES, "pause"):
                triggers.append("write")
            # With the time and node of a call, it finds the same message when other steps are removed.
            step = draw_trigger(replace(step, time=call.time), triggers, rng)
        yield replace(step, duration=min(duration, settings.duration - step.time))


def _list_recent_ages(calls: Sequence[CallStep], call: CallStep) -> list[int]:
    """Return how long before a call the last few calls to its node were."""
    recent = calls[max(0, call.number - 50) : call.number]
    ages = (call.time - one.time for one in recent if one.node == call.node)
    return [age for age in ages if 0 < age < 5 * SECOND]


def draw_trigger(step: FaultStep, triggers: Sequence[Trigger], rng: Random) -> FaultStep:
    """Make a step wait. A handler may send or write several times, so it does not always take the first."""
    trigger = rng.choice(triggers)
    count = rng.choice((1, rng.randint(1, 6))) if trigger in ("message", "write") else 1
    return replace(step, trigger=trigger, trigger_count=count)


def _draw_variant(fault: str, size: int, rng: Random) -> str:
    variants = [name for name in FAULTS if name.startswith(f"{fault}:") and _count_needed_nodes(name) <= size]
    return rng.choice(variants) if variants and size > 1 and rng.random() < 0.5 else fault


def draw_targets(fault: str, first: str, names: Sequence[str], rng: Random) -> tuple[str, ...]:
    nodes = (first, *rng.sample([name for name in names if name != first], len(names) - 1))
    if fault == "partition":
        return nodes[: rng.randint(1, len(names) // 2)]
    if fault in NODE_FAULTS:
        return nodes[: rng.choice((1, rng.randint(1, len(names))))]
    return nodes


def draw_amount(fault: str, rng: Random, min_offset_ms: int = 10) -> int:
    if get_fault_kind(fault) == "clock":
        return rng.choice((-1, 1)) * round(draw_log_uniform(min_offset_ms, 30_000, rng)) * MILLISECOND
    return rng.choice((10, 30, 60, 90)) if fault in ("drop", "delay", "duplicate") else 0


def draw_log_uniform(least: float, most: float, rng: Random) -> float:
    return float(least * (most / least) ** rng.random())
