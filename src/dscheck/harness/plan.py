"""The input of a test run as data: a seed and a list of timed steps, each a call or a fault.

In this plan a client calls n0 at the start, and n1 is killed after one second, for half a second:

>>> plan = Plan(7, (CallStep(0, "n0", number=0), FaultStep(SECOND, "kill", SECOND // 2, nodes=("n1",))))
>>> Plan.from_json(plan.to_json()) == plan
True

`record` and `simulate` save a plan as JSON, so that it can be run again. Users may edit that file, so every
field is validated.
"""

from collections.abc import Collection, Iterable
from dataclasses import asdict, dataclass
from typing import Any, Final, Literal, Protocol, get_args

from dscheck.common.options import OptionError
from dscheck.common.stored import Shape, StoredFileError, find_mismatch

PLAN_FILE: Final = "plan.json"

MICROSECOND: Final = 10**3
MILLISECOND: Final = 10**6
SECOND: Final = 10**9
MAX_CALLS: Final = 1_000_000
"""The limit for the number of a call, and for the events that a trigger waits for."""
_MAX_TIME: Final = 7 * 24 * 3600 * SECOND
"""The limit for times in a simulation."""
MAX_REAL_TIME: Final = 10**9 * SECOND
"""The limit for times in a real run: over 30 years, which stands for "no limit"."""
MAX_TRIGGER_WAIT: Final = SECOND // 2
"""By default, a fault begins after this time without the event that it waits for."""
ONE_CONNECTION: Final = "one connection"
"""A `delay` with this `only` holds back the message at its point, and the later ones of that connection."""

PointTrigger = Literal["point", "start-point", "next-point"]
Trigger = Literal[
    "time", "healthy", "reply", "message", "write", "rename", "clock-stall", "write-stall", PointTrigger
]
"""What a fault waits for once its time has come:

    time     nothing
    healthy  healthy nodes, and the recovery from the previous fault with this trigger; these never overlap
    reply    a reply to a client from the first of the fault's `nodes`
    message  any other message of that node
    write    a change of one of that node's files
    rename   the renaming of one of them
    point    that any of its `nodes` reaches its `point`; it then hits only that node

`start-point` is like `point`, but waits during the first start of the nodes, which precedes the time 0.
`next-point` begins to wait when the fault before it in the plan has begun.

With `clock-stall` and `write-stall`, a thread of that node is stalled before a read of the wall clock, or
before a write to a file or socket. The other threads go on for a while, and then the fault begins.
"""


def to_nanoseconds(seconds: float) -> int:
    """Convert a time of a real run, which may be infinite."""
    return round(max(0, min(seconds * SECOND, MAX_REAL_TIME)))


def get_fault_kind(fault: str) -> str:
    """Return `kill` for `kill:leader`."""
    return fault.partition(":")[0]


def list_variants(kinds: Iterable[str]) -> list[str]:
    """Return `kill`, `kill:leader` and `kill:all` for `kill`."""
    return [f"{kind}{target}" for kind in kinds for target in ("", ":leader", ":all")]


@dataclass(frozen=True, slots=True)
class CallStep:
    """One step of a client: the workload's `act` runs once, and sends its calls to `node`."""

    time: int
    """Counted from the moment at which all nodes are initialised."""
    node: str
    number: int
    """Identifies the step. With the seed, it decides the step's random choices, such as its key."""
    is_check: bool = False
    """Whether it tries the methods with `@eventually` once, in place of `act`. That cannot fail the run."""

    def __post_init__(self) -> None:
        require_time("time", self.time)
        require_range("number", self.number, 0, MAX_CALLS)

    def to_json(self) -> dict[str, Any]:
        check = {"is_check": True} if self.is_check else {}
        return {"time": self.time, "node": self.node, "number": self.number, **check}

    @classmethod
    def from_json(cls, data: Any) -> CallStep:
        require_shape(data, {"time": int, "node": str, "number": int, "is_check?": bool}, "call")
        return cls(data["time"], data["node"], data["number"], data.get("is_check", False))


@dataclass(frozen=True, slots=True)
class FaultStep:
    """A fault, and its healing after `duration`."""

    time: int
    fault: str
    """Its name on the command line, such as `kill` or `partition:leader`."""
    duration: int
    nodes: tuple[str, ...]
    """The targets, or one side of a partition.

    A fault such as `kill:leader` finds its target only when it begins. Its step lists all nodes, in the order
    that breaks ties between candidates for the leader.
    """
    trigger: Trigger = "time"
    amount: int = 0
    """The offset of `clock`, or the percentage of messages that `drop`, `delay` or `duplicate` affects."""
    trigger_count: int = 1
    """How many of the trigger's events it waits for."""
    only: str = ""
    """The one kind of message that `drop`, `delay` or `duplicate` affects; empty for all.

    It may also be `ONE_CONNECTION`.
    """
    point: str = ""
    """For a `PointTrigger`, a name such as "before sending `COMMIT` to db"."""
    wait: int = MAX_TRIGGER_WAIT
    """How long it waits for its trigger. For `next-point`, that counts from the end of the other fault."""

    def __post_init__(self) -> None:
        for name in ("time", "duration"):
            if self.trigger == "healthy":  # real runs use this trigger, and may outlast a simulation
                require_range(name, getattr(self, name), 0, MAX_REAL_TIME)
            else:
                require_time(name, getattr(self, name))
        require_time("wait", self.wait)
        if bool(self.point) != (self.trigger in get_args(PointTrigger)):
            raise OptionError('a fault needs both a point and the trigger "point", or neither')
        require_range("trigger_count", self.trigger_count, 1, MAX_CALLS)
        least, most = (-_MAX_TIME, _MAX_TIME) if self.kind == "clock" else (0, 100)
        require_range("amount", self.amount, least, most)
        if not self.nodes or len(set(self.nodes)) < len(self.nodes):
            raise OptionError(f"nodes={self.nodes!r:.80}: name at least one node, and none twice")

    @property
    def kind(self) -> str:
        return get_fault_kind(self.fault)

    @property
    def needs_point(self) -> bool:
        """Whether it is left out if its point does not come. Any other fault then begins late."""
        return self.trigger in ("start-point", "next-point") or self.only == ONE_CONNECTION

    def to_json(self) -> dict[str, Any]:
        data = {**asdict(self), "nodes": list(self.nodes)}
        return {name: value for name, value in data.items() if value != _OMITTED_DEFAULTS.get(name)}

    @classmethod
    def from_json(cls, data: Any) -> FaultStep:
        data = {"trigger_count": 1, **_OMITTED_DEFAULTS, **data}
        require_shape(data, _FAULT_SHAPE, "fault")
        fields: dict[str, Any] = {name: data[name] for name in _FAULT_SHAPE}
        fields["nodes"] = tuple(data["nodes"])
        return cls(**fields)


Step = CallStep | FaultStep


class PlanSettings(Protocol):
    """The names that the steps of a plan may use."""

    @property
    def node_names(self) -> Collection[str]: ...

    @property
    def called_names(self) -> Collection[str]: ...

    @property
    def known_faults(self) -> Collection[str]: ...


@dataclass(frozen=True, slots=True)
class Plan:
    """A seed and steps, which with the settings decide a run.

    Any subset of the steps is a plan too, so a failing plan can be shrunk by removing steps.
    """

    seed: int
    steps: tuple[Step, ...]
    origin: int | None = None
    """If this plan is a variation of an earlier run, that run's seed.

    It then uses the same random numbers as that run, and its own `seed` only identifies it.
    """

    @property
    def random_seed(self) -> int:
        return self.seed if self.origin is None else self.origin

    def to_json(self) -> dict[str, Any]:
        origin = {} if self.origin is None else {"origin": self.origin}
        return {"seed": self.seed, **origin, "steps": [step.to_json() for step in self.steps]}

    @classmethod
    def from_json(cls, data: Any) -> Plan:
        """Parse a plan. Raises StoredFileError, to which the caller adds the name of the file."""
        require_shape(data, {"seed": int, "origin?": int, "steps": [dict]}, "plan")
        steps: list[Step] = []
        for index, step in enumerate(data["steps"]):
            try:
                steps.append(FaultStep.from_json(step) if "fault" in step else CallStep.from_json(step))
            except (OptionError, StoredFileError) as error:
                raise StoredFileError(f"plan.steps[{index}]: {error}") from None
        return cls(data["seed"], tuple(steps), origin=data.get("origin"))

    def validate(self, settings: PlanSettings) -> None:
        """Raise StoredFileError if a step names an unknown node or fault, or two calls have one number."""
        numbers = set()
        for index, step in enumerate(self.steps):
            nodes = {step.node} if isinstance(step, CallStep) else set(step.nodes)
            if unknown := nodes.difference(settings.node_names):
                raise StoredFileError(f"plan.steps[{index}]: there is no node {min(unknown)!r:.80}")
            if isinstance(step, CallStep):
                if step.node not in settings.called_names:
                    raise StoredFileError(f"plan.steps[{index}]: {step.node} serves no clients")
                if step.number in numbers:
                    raise StoredFileError(f"plan.steps[{index}]: another call has the number {step.number}")
                numbers.add(step.number)
            elif step.fault not in settings.known_faults:
                raise StoredFileError(f"plan.steps[{index}]: there is no fault {step.fault!r:.80}")


_FAULT_SHAPE: Final[Shape] = {
    "time": int,
    "fault": str,
    "duration": int,
    "nodes": [str],
    "trigger": set(get_args(Trigger)),
    "amount": int,
    "trigger_count": int,
    "only": str,
    "point": str,
    "wait": int,
}
_OMITTED_DEFAULTS: Final = {"only": "", "point": "", "wait": MAX_TRIGGER_WAIT}


def require_shape(data: object, shape: Shape, name: str) -> None:
    if problem := find_mismatch(data, shape, name):
        raise StoredFileError(problem)


def require_range(name: str, value: int, least: int, most: int) -> None:
    if type(value) is not int or not least <= value <= most:
        raise OptionError(f"{name}={value!r:.80}: write an integer from {least:,} to {most:,}")


def require_time(name: str, value: int, least: int = 0) -> None:
    if not least <= value <= _MAX_TIME:
        raise OptionError(
            f"{name} is {value!r:.80} ns: write a time from {least // MILLISECOND} ms to 7 days"
        )
