"""What the harness needs from a real or a simulated system: a clock, nodes, and a load of clients.

`record` and `simulate` each implement `Clock`, `Nodes` and `Load`, and pass them as an `Environment`.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass, field
from heapq import heappush
from itertools import count
from typing import TYPE_CHECKING, Any, NamedTuple

from dscheck.common.account import Doubt
from dscheck.harness.plan import CallStep, FaultStep, get_fault_kind

if TYPE_CHECKING:
    from dscheck.histories.capture.recorder import Recorder


class Clock(ABC):
    """Runs actions in the order of their times, and for equal times in the order of scheduling."""

    def __init__(self) -> None:
        self.now = 0
        self._order = count()
        self._events: list[tuple[int, int, Callable[..., object], tuple[Any, ...]]] = []
        """A heap of (time, number that breaks ties, action, its arguments)."""

    def schedule(self, time: int, action: Callable[..., object], *arguments: Any) -> None:
        """Let `advance` call `action(*arguments)` at this time, or at once if the time has passed."""
        heappush(self._events, (time if time > self.now else self.now, next(self._order), action, arguments))

    @abstractmethod
    def advance(self, duration: int, until: Callable[[], bool] | None = None) -> bool:
        """Run the scheduled actions for `duration`. Return True as soon as `until()` holds, or else False."""

    def update(self) -> int:
        """Return `now`, including the real time that has passed outside of `advance`."""
        return self.now


@dataclass(slots=True, eq=False)
class Fault:
    """One occurrence of a fault."""

    name: str
    """As on the command line, such as `kill:leader`."""
    begin: int
    end: int
    nodes: tuple[str, ...]
    """Its targets. For a simulated partition, the nodes that lose the most links."""
    detail: str = ""
    """Its description in the history, such as "node 2"."""
    has_struck: bool = False
    """Whether it took effect: it hit a message, a sync or a running program, or its command succeeded."""
    is_over: bool = False
    """Whether there is no reason to wait before healing it, as after a command that failed."""
    error: str = ""
    """Why a `@step` method of the user's system failed, on the last node where it did."""
    point: str = ""
    """The point of its step, if it began there."""
    step: FaultStep | None = None
    position: str = ""
    """If it hit one node of a simulated application, the events of that node between which it began."""

    @property
    def kind(self) -> str:
        return get_fault_kind(self.name)


class Nodes(ABC):
    """The nodes of a system, and the network between them."""

    names: Sequence[str]
    called_names: Sequence[str] = ()
    """The nodes that clients call; empty for all."""
    election_time = 0
    """The time to replace a leader. Once `list_failed` names a node, a `Deadline` waits at most this long."""
    max_clock_offset = 0
    """How far any clock was off. A timer on the wall clock may be that late after the healing."""
    interruption: Doubt | None = None
    """If set, no further fault is injected, and this is the reason that the result gives."""
    is_healed = True
    """False if a fault may still be in effect after its end."""

    @abstractmethod
    def find_leader(self, step: FaultStep) -> str:
        """Return the leader, or the node that takes its place. The order of `step.nodes` breaks ties."""

    @abstractmethod
    def prepare(self, step: FaultStep, time: int, fault: Fault) -> AbstractContextManager[object]:
        """Set `fault.detail`, and return a context manager that injects the fault and heals it on exit.

        The context manager sets `fault.has_struck` if the fault takes effect. `time` is the time for which
        the step was scheduled. The harness has passed the same time to `accept` before.
        """

    @abstractmethod
    def is_healthy(self) -> bool:
        """Whether all nodes are up, and agree on a leader if they are known to have one."""

    def end_when_done(self, fault: Fault, end: Callable[[], None]) -> bool:
        """If a fault that has begun takes its own time, call `end` after that, and return True."""
        return False

    def accept(self, step: FaultStep, time: int) -> bool:
        """Take note of a step that is due at this time, and return whether it can be injected."""
        return True

    def watch(self, node: str, step: FaultStep, action: Callable[[], None]) -> Callable[[], bool]:
        """Call `action` when the step's trigger occurs on a node, such as its second write to a file.

        Returns a function that stops watching. That function returns True if the trigger has not occurred. By
        default no trigger ever occurs.
        """
        return lambda: True

    def is_ready_for(self, step: FaultStep) -> bool:
        """Whether a step can begin that waits for a healthy system (the trigger `healthy`)."""
        return self.is_healthy()

    def give_up(self, step: FaultStep) -> None:  # noqa: B027
        """Report that the nodes did not become ready for a step."""

    def finish_healing(self, timeout: int) -> None:  # noqa: B027
        """Wait for nodes that are still starting after the end of a fault."""

    def list_absent(self) -> Sequence[str]:
        return ()

    def list_failed(self) -> Sequence[str]:
        return ()

    def list_silent(self) -> Sequence[str]:
        return ()


class Unanswered(NamedTuple):
    """Requests of one type that timed out at a node, which has answered no later request of that type.

    One timeout may be due to a fault. But a node that never answers a `cas` again may be in a deadlock.
    """

    node: str
    request: str
    """Such as "cas request"."""
    sent: int
    """How many of them were sent during the recovery phase."""


@dataclass(slots=True)
class FinalReads:
    """The results of the attempts to read all data from each node."""

    completed: list[str] = field(default_factory=list)
    """The nodes whose data has been read in full."""
    errors: dict[str, str] = field(default_factory=dict)
    """The last error of each node."""
    redirecting: set[str] = field(default_factory=set)
    """The nodes that have replied that they do not serve clients."""
    progress: int = 0
    """The number of failed attempts that have read a part of the data, which the next need not read."""

    def add(self, node: str, error: str = "", *, has_advanced: bool = False) -> None:
        """Record the end of an attempt, which is complete unless it has an `error`.

        `has_advanced` is whether a failed attempt has read some of the data.
        """
        if error:
            self.errors[node] = error
            self.progress += has_advanced
        elif node not in self.completed:
            self.completed.append(node)


class Load(ABC):
    """The clients, which perform the steps of a workload and record them."""

    recorder: Recorder
    final_reads: FinalReads
    advice_on_answers = ""
    """Text that is appended to the advice "look for a deadlock"."""
    check_limit = 0
    """The longest time limit of a method with `@eventually`; 0 if steps with `is_check` have no effect."""
    backoff = 0
    """How long a retry may still be waiting after the faults. It is set before `begin_recovery`."""

    @abstractmethod
    def start_step(self, step: CallStep) -> None:
        """Start a call of the plan."""

    def has_passed_check(self) -> bool:
        """Whether the last step with `is_check` has passed. It is False while that runs."""
        return True

    @abstractmethod
    def count_successes(self) -> int:
        """Return the number of successful operations so far."""

    @abstractmethod
    def begin_recovery(self) -> None:
        """Note that all faults are over. Only replies after this call show that the system has recovered."""

    @abstractmethod
    def list_unrecovered(self) -> Mapping[str, str]:
        """Return the functions that once succeeded but fail in the recovery phase, with their last errors."""

    @abstractmethod
    def list_unanswered(self) -> Sequence[Unanswered]:
        """Return the requests for which nodes owe an answer."""

    @abstractmethod
    def probe(self, node: str) -> None:
        """Let a further call reach a node, and wait a moment for its result."""

    @abstractmethod
    def wait_until_idle(self, timeout: int) -> bool:
        """Wait for the calls and final reads that the harness has started, and return whether all ended."""

    @abstractmethod
    def reset_final_reads(self, *, is_settled: bool) -> None:
        """Let the next final reads start from the beginning of the data.

        `is_settled` is whether the nodes are healthy and have had time to catch up, so that a missing write
        is lost and not just late.
        """

    @abstractmethod
    def start_final_read(self, node: str) -> None:
        """Start an attempt to read all data from a node. It continues where the previous attempt failed."""

    def list_owing_nodes(self) -> Sequence[str]:
        return [unanswered.node for unanswered in self.list_unanswered()]

    def has_untried_function(self) -> bool:
        """Whether some function has not succeeded in the recovery phase.

        That need not be a failure, since the workload may call the function only rarely.
        """
        return False

    def is_unavailable(self) -> bool:
        """Whether the nodes are active, but no call has succeeded since the last fault."""
        return False

    def stop(self) -> bool:
        """Stop the clients that run on their own, and return whether all have ended."""
        return True

    def end_final_reads(self, timeout: int) -> None:  # noqa: B027
        """Called after the final reads, also if there are none. `timeout` is the time to recover."""


class Environment(NamedTuple):
    clock: Clock
    nodes: Nodes
    load: Load


class Deadline:
    """The end of a wait for the system.

    A node that has failed is a violation whatever happens next, so a long wait would be wasted. The deadline
    then moves up to one election time after the failure is noticed.
    """

    def __init__(self, environment: Environment, duration: int) -> None:
        self._clock, self._nodes = environment.clock, environment.nodes
        self._end = self._clock.update() + duration

    def shorten(self, duration: int) -> None:
        self._end = min(self._end, self._clock.update() + duration)

    @property
    def has_passed(self) -> bool:
        if self._nodes.list_failed():
            self.shorten(self._nodes.election_time)
        return self._clock.update() >= self._end

    def wait_for(self, condition: Callable[[], bool]) -> bool:
        """Advance the clock until the condition holds or the deadline passes, and return whether it holds."""
        is_met = False

        def is_over() -> bool:
            nonlocal is_met
            is_met = condition()
            return is_met or self.has_passed

        self._clock.advance(max(0, self._end - self._clock.update()), is_over)
        return is_met
