"""The interface between a run and its machines.

    machine = host.create_machine()
    machine.start(seed)
    turn = machine.run(now=0, until=5_000_000, data=init_line)
    turn.output       # what it wrote, with the time of each write
    turn.wake_time    # when its next timer is due

All times count from the start of the run.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, field, fields
from types import MappingProxyType
from typing import ClassVar, Final, NamedTuple

from dscheck.common.formatting import join_first
from dscheck.common.launching.access import get_access, is_confinement_off
from dscheck.common.launching.confinement import is_within
from dscheck.simulation.machines.restrictions import FailedCall


class Chunk(NamedTuple):
    """The bytes of one write. They need not be whole lines."""

    time: int
    data: bytes


class Turn(NamedTuple):
    """What a program did in one call of `Machine.run`."""

    time: int
    """The machine's time at the end."""
    wake_time: int | None
    """When it needs its next turn, if no input arrives before. None if it only waits for input."""
    output: list[Chunk]
    log: list[Chunk]
    """Its standard error."""
    exit_status: int | None = None
    """None while the program runs. Minus the signal's number if a signal ended it."""
    has_changed_file: bool = False
    has_renamed_file: bool = False
    """Whether one of the changes renamed, linked or deleted a file."""
    has_data_at_risk: bool = False
    """Whether it wrote output while it had unsynced changes of files, or made a write that can be torn."""
    disk_error: str = ""
    """Describes the injected error that has ended the turn, such as "fsync of log failed with EIO"."""


class HostFile(NamedTuple):
    """A file outside a machine's own folders that its programs have read or executed."""

    time: int
    path: str
    table: str | None
    """The text that they got, if it is one of the host's `tables`."""


class ErrorRates(NamedTuple):
    """The percentages of the calls on files that fail."""

    writes: int
    syncs: int


NO_ERRORS: Final = ErrorRates(0, 0)
ROUTE_PREFIX: Final = "a route to "
"""In `Caveats.withheld`, this precedes an address outside the simulated network."""


@dataclass(slots=True)
class Caveats:
    """What a program did that the simulation does not cover."""

    system_calls: set[str] = field(default_factory=set)
    """The calls that are neither simulated nor known to be deterministic. The kernel executed them."""
    syncs: set[str] = field(default_factory=set)
    """The ways of syncing that are not modelled. After one, a power loss keeps all data of that machine."""
    outside_files: set[str] = field(default_factory=set)
    """The paths outside its own folders that it tried to write. That fails, unless they are granted.

    In real time, each is the line of its log that reports this.
    """
    direct_accesses: set[str] = field(default_factory=set)
    """How the client program has used its own copies of the nodes' folders."""
    was_preempted: bool = False
    """Whether a thread was interrupted in real time, because it made no system call for too long."""
    denials: set[str] = field(default_factory=set)
    """What Linux would have allowed, but the supervisor refused or changed."""
    withheld: set[str] = field(default_factory=set)
    """The features that the supervisor reported as absent, as some real kernels do too."""
    spared_files: dict[str, str] = field(default_factory=dict)
    """The files of which a fault could not take all that it might on a real disk, each with the reason."""
    unread_files: dict[str, str] = field(default_factory=dict)
    """Why `read_files` left out a file or folder, by a path such as `n0/data/log`."""

    def update(self, other: Caveats) -> None:
        for name in (one.name for one in fields(self)):
            setattr(self, name, getattr(self, name) | getattr(other, name))


class Machine(ABC):
    """The disk starts empty, and survives restarts."""

    def __init__(self) -> None:
        self.name = ""
        """The name of its node."""
        self.caveats = Caveats()
        self.call_log = b""
        """Its system calls, if the host `logs_calls`. `read_files` fetches them."""
        self.host_files: list[HostFile] = []
        """In the order of their first use, and only in virtual time. `read_files` fetches them."""
        self.clock_offset = 0
        """What is added to the wall clock from the next turn on. The monotonic clock is not affected."""
        self.awaits_wall_clock = False
        """Whether a change of `clock_offset` would move the wake time of its last turn."""
        self.stops_at_tearable_write = False
        """Whether a turn ends after a write that can be torn, so that a power loss can precede its sync."""
        self.error_rates = NO_ERRORS
        """They apply from the next turn on, and only in virtual time."""

    @abstractmethod
    def start(self, seed: int) -> None:
        """Start the program, which then needs a turn.

        The seed, below 2**63, decides its random bytes and the schedule of its threads. Raises DscheckError
        if the program cannot be executed.
        """

    @abstractmethod
    def run(
        self,
        now: int,
        until: int,
        data: bytes = b"",
        *,
        stop_at_output: bool = False,
        stop_at_file_change: bool = False,
    ) -> Turn:
        """Append `data` to the program's input, and run it from `now` until it has no work due by `until`.

        A machine that is already past `now` goes on from its own time, so the input arrives later. With
        `stop_at_output`, the turn ends directly after the first write that completes a line of output. With
        `stop_at_file_change`, it ends directly after the first change of a file. A machine that runs in real
        time does not stop for that.
        """

    def stall_thread(self, count: int, deadline: int, end: int, *, at_clock: bool) -> Callable[[], bool]:
        """Stall one thread until `end`, before the program's `count`th write or read of the wall clock.

        Only the calls from now to `deadline` count. Return a function that says whether a thread has been
        stalled. In real time, none is.
        """
        return lambda: False

    @abstractmethod
    def set_paused(self, is_paused: bool) -> None:
        """Suspend or resume the program. A paused machine must get no turn."""

    @abstractmethod
    def kill(self) -> None:
        """End all processes, if there are any, and discard unread input. The files stay as they are.

        Only the data that a failed sync has left in the page cache is dropped.
        """

    @abstractmethod
    def lose_power(self, seed: int) -> int:
        """Kill the program, and discard unsynced changes. Return how many names and files that affects.

        The seed, below 2**63, decides which of the changes survive.
        """

    @abstractmethod
    def read_files(self) -> dict[str, bytes]:
        """Kill the program, and return its files up to a limit. Its working directory is named `data`."""

    def _note_unread_files(self, reasons: Mapping[str, str]) -> None:
        self.caveats.unread_files |= {f"{self.name}/{path}": reason for path, reason in reasons.items()}

    @abstractmethod
    def close(self) -> None:
        """End all processes, and delete the files."""


class Host(ABC):
    """Creates the machines for one program. It serves any number of runs, also in forked processes."""

    is_virtual: ClassVar[bool]
    """Whether time is simulated. Otherwise a run must follow the real clock, and does not repeat."""
    is_isolated: bool = False
    """Whether each machine has its own process ids, /tmp and network."""
    isolation_failure: FailedCall | None = None
    """The call because of which the machines are not isolated, if that is known."""
    layout_failure: FailedCall | None = None
    """The call because of which programs in virtual time have random addresses, if they have."""
    logs_calls: bool = False
    """Whether new machines log their system calls, which only those in virtual time can."""
    aliases: Mapping[str, str] = MappingProxyType({})
    """For each of these folders, the path at which the programs of new machines see it, if isolated."""
    tables: Mapping[str, str] = MappingProxyType({})
    """The tables of users, groups and host names that new machines get; see `fixed_files`."""

    def __init__(self) -> None:
        self.access = get_access()
        """What the test grants to its programs."""

    def describe_outside_files(self, paths: Collection[str]) -> str:
        """Describe `Caveats.outside_files`."""
        is_open = not self.is_isolated and is_confinement_off()
        granted = (is_within(path, folder) for path in paths for folder in self.access.writable)
        state = "shared between nodes and runs" if is_open or any(granted) else "read-only"
        files = join_first(sorted(paths))
        return f"the program tried to write {files}, but files outside its own folders are {state}"

    @abstractmethod
    def create_machine(self) -> Machine:
        """Return a new machine, which runs on the cores that the calling thread may use."""

    @abstractmethod
    def close(self) -> None:
        """Release what the host holds. Close its machines first."""
