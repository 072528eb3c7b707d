"""The settings of a simulated run, and the names of its faults.

A saved plan stores the fields of `Settings` under their names, so those must not change.
"""

from dataclasses import asdict, dataclass, fields, replace
from typing import Any, Final, Literal

from dscheck.common.options import OptionError, require_choice
from dscheck.common.spelling import suggest
from dscheck.common.stored import Shape, StoredFileError
from dscheck.harness.partitions import PARTITIONS
from dscheck.harness.plan import (
    MAX_CALLS,
    MILLISECOND,
    SECOND,
    get_fault_kind,
    list_variants,
    require_range,
    require_shape,
    require_time,
)
from dscheck.harness.roles import list_role_faults, name_replicas, require_role_name, select_replicas

MAX_NODES: Final = 100
DEFAULT_CLIENTS_PER_NODE: Final = 10
"""Calls come in bursts of up to 8. With more clients than that, all calls of a burst can overlap."""

MESSAGE_FAULTS: Final = ("drop", "delay", "duplicate")
NETWORK_FAULTS: Final = ("partition", *MESSAGE_FAULTS)
CRASHES: Final = ("kill", "power")
OUTAGES: Final = ("partition", "pause", *CRASHES)
"""The faults that make a node's peers take over."""
DISK_ERROR: Final = "disk-error"
RESTARTS: Final = (*CRASHES, DISK_ERROR)
"""The faults after which a node starts again, with only its files."""
NODE_FAULTS: Final = ("pause", "clock", *RESTARTS)
FAULT_KINDS: Final = (*NETWORK_FAULTS, *NODE_FAULTS)
LINK_PARTITION: Final = "partition:link"
"""Cuts the links between two halves of the nodes that the fault's step lists. Most such steps list two."""
FAULTS: Final = (
    *FAULT_KINDS,
    *PARTITIONS,
    LINK_PARTITION,
    *(f"{kind}:{target}" for kind in NODE_FAULTS for target in ("leader", "all")),
)
"""The names of all faults. In `Settings.faults`, a kind includes its variants."""

Distribution = Literal["constant", "uniform", "exponential"]
FILE_TRIGGERS: Final = ("write", "rename")
"""The changes of files that a fault may wait for."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Settings:
    """The options of a run. Invalid values raise OptionError."""

    nodes: int = 3
    duration: int = 10 * SECOND
    """The time over which the calls and faults are spread. Then the faults end, and the nodes recover."""
    rate: float = 10.0
    """Calls per second, over all nodes."""
    concurrency: int | None = None
    """The most calls in progress, spread evenly over the nodes. None means no limit."""
    faults: tuple[str, ...] = ()
    fault_duration: int | None = None
    """How long each fault lasts. None: it is drawn."""
    own_steps: tuple[str, ...] = ()
    """The kinds among `faults` that are own steps of the user's system."""
    roles: tuple[str, ...] = ()
    """The role of each node, if the system is an application."""
    called_roles: tuple[str, ...] = ()
    """The roles that serve clients."""
    latency: int | None = None
    """The mean latency of messages between nodes and services (such as `lin-kv`). None: each run draws it."""
    latency_distribution: Distribution | None = None
    """How the latency varies between messages.

    With None, it is constant if `latency` is given. Otherwise it varies, but each link keeps its order.
    """
    topology: str = "grid"
    """The layout of the neighbours that the request `topology` suggests to the nodes."""
    reply_timeout: int = 5 * SECOND
    """How long a client waits for a reply."""
    init_timeout: int = 10 * SECOND
    """How long a starting node may take to reply to `init`."""
    recovery_timeout: int = 30 * SECOND
    """How long the nodes may take to work again after the last fault."""
    settle: int = 10 * SECOND
    """The pause in which replicas can converge before they are read at the end, if the workload needs one."""
    backlog: int = 0
    """An addition to that pause, for a run that has drawn more calls than usual."""
    max_messages: int | None = None
    """The most messages in a run. None selects a default, here and for `max_output`."""
    max_output: int | None = None
    """The bytes that all nodes together may write to their standard output and error."""
    late_replies: bool = False
    """Whether a restarted node gets the replies to the requests of its earlier process."""
    keys: int = 3
    """The number of keys that a built-in workload uses at a time."""
    key_lifetime: float = 1.0
    """A factor for the number of calls after which the workload replaces a key by a new one."""
    read_weight: float = 1.0
    """A factor for how often the workload reads."""
    records_offsets: bool = False
    """Whether the workload `kafka` records the committed offsets that nodes list, as `durable-acks` needs."""
    starts_slowly: bool = False
    """Whether the program is an interpreter, and so slow to start. Its runs then draw fewer restarts."""
    aims_crashes: bool = False
    """Whether some runs draw crashes after the stall of a thread or during catch-up, as for servers."""
    drawn: tuple[str, ...] = ()
    """Which of `duration`, `rate` and `keys` each run varies at random, instead of using the value here.

    `keys` includes `key_lifetime` and `read_weight`. In the settings of one run, these have been drawn.
    """

    def __post_init__(self) -> None:
        require_range("nodes", self.nodes, 1, MAX_NODES)
        require_range("keys", self.keys, 1, 1000)
        for name in ("key_lifetime", "read_weight"):
            if not 0 < (factor := getattr(self, name)) <= 1000:
                raise OptionError(f"{name}={factor!r}: write a number above 0, and at most 1,000")
        for name in ("duration", "reply_timeout", "init_timeout", "recovery_timeout"):
            require_time(name, getattr(self, name), MILLISECOND)
        require_time("settle", self.settle)
        require_time("backlog", self.backlog)
        if self.fault_duration is not None:
            require_time("fault_duration", self.fault_duration, MILLISECOND)
        require_time("latency", self.latency or 0)
        if not 0 < self.rate <= MAX_CALLS * SECOND / self.duration:
            raise OptionError(f"rate={self.rate!r}: write a number above 0, for at most {MAX_CALLS:,} calls")
        for name in ("concurrency", "max_messages", "max_output"):
            if (limit := getattr(self, name)) is not None:
                require_range(name, limit, 1, 10**12)
        if self.latency_distribution is not None:
            require_choice("latency_distribution", self.latency_distribution, Distribution)
        for role in self.roles:
            require_role_name(role)
        if self.roles and not (len(self.roles) == self.nodes and self.called_names):
            raise OptionError(f"roles={self.roles!r:.80}: give each node a role, and let one serve clients")
        for fault in self.faults:
            if fault not in self.known_faults:
                raise OptionError(f"there is no fault {fault!r:.80}. {suggest(fault, FAULTS)}")
            if self.nodes < (needed := count_needed_nodes(fault)):
                raise OptionError(f"{fault} affects messages between nodes, so use at least {needed} nodes")

    @property
    def node_names(self) -> tuple[str, ...]:
        return name_replicas(self.roles) or tuple(f"n{index}" for index in range(self.nodes))

    @property
    def called_names(self) -> tuple[str, ...]:
        """The nodes that clients call."""
        return select_replicas(self.called_roles, self.roles) if self.roles else self.node_names

    @property
    def known_faults(self) -> tuple[str, ...]:
        aimed = list_role_faults((*FAULT_KINDS, *self.own_steps), self.roles)
        return (*FAULTS, *list_variants(self.own_steps), *aimed)

    @property
    def calls(self) -> int:
        """The number of calls in a drawn plan."""
        return max(1, round(self.rate * self.duration / SECOND))

    @property
    def draws_load(self) -> bool:
        return {"duration", "rate"}.issubset(self.drawn)

    def with_load(self, calls: int, duration: int) -> Settings:
        return replace(self, duration=duration, rate=calls * SECOND / duration)

    @property
    def message_limit(self) -> int:
        """The most messages in a run.

        By default, each pair of nodes may send 20 for each call and 100 for each second, on top of 20,000 in
        all. That grows with the square of the nodes, so it is capped at two million plus 20 for each call.
        """
        per_link = 20 * self.calls + 100 * (self.duration + self.settle + self.backlog) // SECOND
        return self.max_messages or min(20_000 + self.nodes**2 * per_link, 2_000_000 + 20 * self.calls)

    @property
    def output_limit(self) -> int:
        """The most bytes of output in a run: by default 64 MiB, and 1 KiB for each message, up to 1 GiB."""
        return self.max_output or min(2**26 + 1024 * self.message_limit, 2**30)

    def to_json(self) -> dict[str, Any]:
        data = asdict(self) | {name: list(getattr(self, name)) for name in _LISTS}
        for name in (
            "own_steps",
            "roles",
            "called_roles",
            "records_offsets",
            "aims_crashes",
            "fault_duration",
        ):
            if not data[name]:
                del data[name]
        return data

    @classmethod
    def from_json(cls, data: Any) -> Settings:
        """Raises StoredFileError with the problem; the caller adds the name of the file."""
        require_shape(data, _SETTINGS_SHAPE, "settings")
        values = {field.name: data[field.name] for field in fields(cls) if field.name in data}
        try:
            values |= {name: tuple(data.get(name, ())) for name in _LISTS}
            return cls(**values)
        except OptionError as error:
            raise StoredFileError(f"settings: {error}") from None


_LISTS: Final = ("faults", "own_steps", "roles", "called_roles", "drawn")
_SETTINGS_SHAPE: Final[Shape] = {
    **dict.fromkeys(
        ("nodes", "duration", "reply_timeout", "init_timeout", "recovery_timeout", "settle"), int
    ),
    **dict.fromkeys(("latency", "max_messages", "max_output"), (int, None)),
    "rate": float,
    "faults": [str],
    "latency_distribution": (str, None),
    "topology": str,
    "concurrency?": (int, None),
    **dict.fromkeys(("backlog?", "keys?", "fault_duration?"), int),
    **dict.fromkeys(("key_lifetime?", "read_weight?"), float),
    "own_steps?": [str],
    "roles?": [str],
    "called_roles?": [str],
    "drawn?": [str],
    **dict.fromkeys(("late_replies?", "records_offsets?", "starts_slowly?", "aims_crashes?"), bool),
}
"""A name that ends with `?` may be missing, and then has its default."""


def count_needed_nodes(fault: str) -> int:
    """Return the fewest nodes with which a fault can have an effect."""
    if fault == "partition:ring":  # it keeps the links between neighbours, so with two nodes it cuts none
        return 3
    return 2 if get_fault_kind(fault) in NETWORK_FAULTS else 1
