"""The options of `simulate`, each declared once with its flag and its help.

`SimulationRequest` holds them in the user's units. `build_settings` converts those that decide a single run;
the others, such as `runs` and `shrink`, control the search.
"""

import math
import re
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import Annotated, Final, get_args

from dscheck.common.account import check_strictness, parse_accepted
from dscheck.common.cluster import Cluster
from dscheck.common.option_names import format_option
from dscheck.common.options import Option, OptionError, from_arguments, require_positive
from dscheck.common.shared_options import (
    ACCEPT,
    ALLOW_VACUOUS,
    CLUSTER,
    CONSISTENCY,
    DURATION,
    FAULT,
    NODES,
    RATE,
    REAL_TIME,
    RECOVERY_TIMEOUT,
    RUNS,
    SEED,
    SHRINK,
    STRICT,
    TIME,
    WORKERS,
)
from dscheck.common.spelling import suggest
from dscheck.consistency.definitions.replication_levels import AVAILABLE
from dscheck.harness.plan import MILLISECOND, SECOND, get_fault_kind
from dscheck.simulation.execution.topologies import TOPOLOGIES
from dscheck.simulation.settings import (
    DEFAULT_CLIENTS_PER_NODE,
    DISK_ERROR,
    FAULTS,
    MAX_NODES,
    Distribution,
    Settings,
)

DEFAULTS: Final = Settings()
DEFAULT_RUNS: Final = 100

_NODES: Final = NODES.adapt(section="Nodes", maximum=MAX_NODES)
_FAULTS: Final = FAULT.adapt(
    f"Each run draws its own mix of them. One of: {', '.join(FAULTS)}.",
    section="Faults and network",
    choices=FAULTS,
)
_LATENCY: Final = Option(
    "Faults and network",
    "text",
    "Mean latency between nodes, in milliseconds.  [default: drawn for each run]",
    metavar="MS",
)
_DISTRIBUTION: Final = Option(
    "Faults and network",
    "choice",
    "Distribution of the latency.  [default: constant, if --latency is given]",
    flags=("--latency-distribution", "--latency-dist"),
    choices=get_args(Distribution),
)
_TOPOLOGY: Final = Option(
    "Faults and network", "choice", "The neighbours that `broadcast` suggests.", choices=tuple(TOPOLOGIES)
)
_LATE_REPLIES: Final = Option(
    "Faults and network", "flag", "Give a restarted node the replies to the requests of its earlier process."
)
_SECONDS: Final = DURATION.adapt("The time is simulated.", default_text="drawn for each run")
_RATE: Final = RATE.adapt(default_text="drawn for each run")
_CONCURRENCY: Final = Option(
    "Runs", "text", "Number of clients, such as 6, or 2n for two on each node.", metavar="N"
)
_SETTLE: Final = Option(
    "Runs",
    "duration",
    "Simulated time for replicas to converge before the final reads.  [default: 10s or more]",
)
_RUNS: Final = RUNS.adapt(default_text=f"{DEFAULT_RUNS}; fewer in real time; no limit with --time")
_SEED: Final = SEED.adapt("It is that of the first run; each further run has the next number.")
_CONSISTENCY: Final = CONSISTENCY.adapt(default_text="the workload's")
_TIME: Final = TIME.adapt("Without --runs, the search uses all of it, and may hold.")
_SHRINK: Final = SHRINK.adapt(no_effect=({"real_time": True},))
_REPLY_TIMEOUT: Final = Option("Limits", "duration", "Simulated time that a client waits for a reply.")
_INIT_TIMEOUT: Final = Option("Limits", "duration", "Simulated time for a node to reply to `init`.")
_MAX_MESSAGES: Final = Option("Limits", "integer", "Most messages in a run.  [default: depends on its size]")
_MAX_OUTPUT: Final = Option(
    "Limits", "size", "Most output of all nodes in a run.  [default: depends on its size]"
)


@dataclass(frozen=True, kw_only=True)
class SimulationRequest:
    """Times are in seconds, and the latency in milliseconds. Invalid values raise OptionError."""

    nodes: Annotated[int, _NODES] = DEFAULTS.nodes
    real_time: Annotated[bool, REAL_TIME] = False
    faults: Annotated[Sequence[str], _FAULTS] = ()
    latency: Annotated[float | None, _LATENCY] = None
    latency_distribution: Annotated[Distribution | None, _DISTRIBUTION] = None
    topology: Annotated[str, _TOPOLOGY] = DEFAULTS.topology
    late_replies: Annotated[bool, _LATE_REPLIES] = False
    seconds: Annotated[float | None, _SECONDS] = None
    rate: Annotated[float | None, _RATE] = None
    concurrency: Annotated[int | str, _CONCURRENCY] = f"{DEFAULT_CLIENTS_PER_NODE}n"
    settle: Annotated[float | None, _SETTLE] = None
    runs: Annotated[int | None, _RUNS] = None
    seed: Annotated[int, _SEED] = 0
    consistency: Annotated[Sequence[str], _CONSISTENCY] = ()
    accept: Annotated[str | Iterable[str], ACCEPT] = ()
    allow_vacuous: Annotated[bool, ALLOW_VACUOUS] = False
    strict: Annotated[bool, STRICT] = False
    time: Annotated[float | None, _TIME] = None
    shrink: Annotated[int, _SHRINK] = 200
    reply_timeout: Annotated[float, _REPLY_TIMEOUT] = DEFAULTS.reply_timeout / SECOND
    init_timeout: Annotated[float, _INIT_TIMEOUT] = DEFAULTS.init_timeout / SECOND
    recovery_timeout: Annotated[float, RECOVERY_TIMEOUT] = DEFAULTS.recovery_timeout / SECOND
    max_messages: Annotated[int | None, _MAX_MESSAGES] = None
    max_output: Annotated[int | None, _MAX_OUTPUT] = None
    workers: Annotated[int | None, WORKERS] = None
    cluster: Annotated[str | Cluster | None, CLUSTER] = None

    def __post_init__(self) -> None:
        require_positive(self, "runs", "time", "workers", "seconds")
        check_strictness(strict=self.strict, allow_vacuous=self.allow_vacuous)
        object.__setattr__(self, "accept", parse_accepted(self.accept))
        for name in ("seed", "shrink"):
            if not isinstance(value := getattr(self, name), int) or value < 0:
                raise OptionError(f"{name}={value!r}: write an integer, 0 or more")
        for name in ("faults", "consistency"):
            if isinstance(value := getattr(self, name), str):
                raise OptionError(f"{name}={value!r}: write a list, as in [{value!r}]")
        if self.real_time and DISK_ERROR in map(get_fault_kind, self.faults):
            option = format_option("real_time")
            raise OptionError(f"the fault {DISK_ERROR} needs simulated time: leave out either it or {option}")
        if self.topology not in TOPOLOGIES:
            raise OptionError(f"there is no topology {self.topology!r}. {suggest(self.topology, TOPOLOGIES)}")

    def build_settings(self) -> Settings:
        """Return the settings of a run: the fields of the same names, with times in nanoseconds."""
        timeouts = ("reply_timeout", "init_timeout", "recovery_timeout")
        return from_arguments(
            Settings,
            vars(self),
            faults=tuple(sorted(set(self.faults))),
            concurrency=self._count_clients(),
            duration=DEFAULTS.duration if self.seconds is None else self._to_nanoseconds("seconds"),
            rate=DEFAULTS.rate if self.rate is None else self.rate,
            latency=None if self.latency is None else self._to_nanoseconds("latency", MILLISECOND),
            drawn=self._list_drawn(),
            **{name: self._to_nanoseconds(name) for name in timeouts},
            settle=DEFAULTS.settle if self.settle is None else self._to_nanoseconds("settle"),
        )

    def _list_drawn(self) -> tuple[str, ...]:
        """Return the settings that each run draws for itself: by default all that the user did not give.

        "keys" stands for the number of keys and the pattern of their use, which no option sets. Some options
        are meant for the default load, and could fail a correct program under another:

        * With the level `available`, which requires calls to succeed, none of these settings is drawn.
        * With `settle`, `max_messages` or `max_output`, the duration and the rate are not drawn.
        """
        if any(AVAILABLE in str(level) for level in self.consistency):
            return ()
        if (self.settle, self.max_messages, self.max_output) != (None, None, None):
            return ("keys",)
        given = {"duration": self.seconds, "rate": self.rate, "keys": None}
        return tuple(name for name, value in given.items() if value is None)

    def _count_clients(self) -> int:
        parts = re.fullmatch(r"([1-9][0-9]{0,8})(n?)", str(self.concurrency))
        if parts is None:
            raise OptionError(
                f"concurrency={self.concurrency!r:.80}: write a number of clients above 0, "
                "such as 6, or 2n for two on each node"
            )
        count, is_per_node = int(parts[1]), parts[2] == "n"
        return count * self.nodes if is_per_node else count

    def _to_nanoseconds(self, name: str, unit: int = SECOND) -> int:
        value = getattr(self, name)
        if not isinstance(value, int | float) or not 0 <= value * unit < math.inf:
            raise OptionError(f"{name}={value!r}: write a finite number, 0 or more")
        return round(value * unit)
