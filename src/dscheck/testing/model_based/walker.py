"""Builds runs of a model step by step, with the values of their arguments and variables.

walker = ModelWalker(Lock())
walk = Walk((walker.initial[0],))
calls = walker.list_calls(walk.states[-1])     # acquire(c1), acquire(c2)
walk = walker.extend(walk, calls[0])
walker.decode_variables(walk.states[-1])       # {"holder": c1}
"""

from collections import deque
from collections.abc import Collection, Sequence
from dataclasses import dataclass
from functools import cached_property, lru_cache
from typing import TYPE_CHECKING, Any, Final, Literal, NamedTuple
from zlib import crc32

from dscheck.checker.notation.codec import pack, unpack
from dscheck.checker.notation.items import Items
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.processes.registry import exclude_processes
from dscheck.checker.notation.values import format_value
from dscheck.checker.rules.instances import STEPS, Instance
from dscheck.checker.rules.runs.footprint import DISABLED
from dscheck.checker.rules.slot import trim_state
from dscheck.checker.rules.system import System
from dscheck.checker.traces.from_engine import build_trace, read_variables
from dscheck.common.errors import ModelError
from dscheck.common.new_builtins import FrozenDict
from dscheck.testing.model_based.path_cache import PathCache

if TYPE_CHECKING:
    from dscheck._engine import Step as EngineStep
    from dscheck.checker.notation.messages import Message
    from dscheck.checker.rules.runs.footprint import Footprint
    from dscheck.checker.traces.trace import Trace

FAULTS: Final = ("crash", "restart", "lose", "duplicate", "partition", "heal")
_CACHED_STATES: Final = 4096

Guard = Literal["action", "receive", "choice"]
"""What a method may refuse: an action, a message that can arrive, or some choices of an enabled step."""
StateKey = tuple[int, ...]
"""A state, which has a number for each variable, member of a set and message, without its trailing zeros.

Numbers are added as new messages and members appear, and are 0 in all earlier states. So the key of a state
stays the same.
"""


@dataclass(frozen=True, eq=False)
class Call:
    tree: int
    instance: Instance
    footprint: Footprint
    """What the path reads, chooses and writes."""
    guard: Guard | None
    """The kind of guard that an adapter can check for this path.

    None for a fault, for a message that cannot arrive, and for all but the first enabled path of a step.
    """

    @property
    def name(self) -> str:
        return self.instance.name

    @cached_property
    def is_enabled(self) -> bool:
        return self.footprint.leaf != DISABLED

    @cached_property
    def label(self) -> str:
        """Its label in traces, followed by its choices. It identifies the same step in another state."""
        return f"{self.text} {self.footprint.run.picks}"

    @property
    def text(self) -> str:
        """The step for messages. If it is the choices that the model refuses, it names them too."""
        label, chosen = self.instance.label(self.footprint.run.delivered), self.footprint.run.chosen
        return (
            f"{label} to choose {', '.join(map(format_value, chosen))}" if self.guard == "choice" else label
        )

    @cached_property
    def args(self) -> tuple[Any, ...]:
        """The arguments, in which the delivered message stands for its channel."""
        args = self.instance.args
        return args if self.instance.delivery is None else (*args[:-1], self.footprint.run.delivered)

    @property
    def plain_args(self) -> tuple[Any, ...]:
        """New copies of the arguments and of the value of each `choose`, with nodes as their names."""
        return tuple(map(to_plain, (*self.args, *self.footprint.run.chosen)))


class Walk(NamedTuple):
    """A run of the model. `calls[i]` leads from `states[i]` to `states[i + 1]`."""

    states: tuple[StateKey, ...]
    calls: tuple[Call, ...] = ()

    def prefix(self, length: int) -> Walk:
        return Walk(self.states[: length + 1], self.calls[:length])


class ModelWalker:
    def __init__(self, model: Model, faults: Collection[str] | None = None) -> None:
        """`faults` are those that may occur; None allows all that the model enables."""
        self.model, self.faults = model, FAULTS if faults is None else faults
        self.system = System(model, properties=(), only=self._is_allowed)
        self.initial = [trim_state(state) for state in self.system.initial]
        self.methods = [method.name for kind in ("action", "receive") for method in model.declared(kind)]
        self._bounds = self.system.trees("bound")
        self.paths = PathCache(self.system)
        self._calls: dict[int, list[Call]] = {}
        """By the id of a leaf of `paths`, its calls."""
        self._list_paths_cached = lru_cache(_CACHED_STATES)(self._list_paths)
        self.decode_variables = lru_cache(_CACHED_STATES)(self._decode_variables)

    def _is_allowed(self, instance: Instance) -> bool:
        return instance.kind != "fault" or instance.name in self.faults

    # -- steps

    def find_calls(self, tree: int, state: StateKey) -> list[Call]:
        """Return the paths of one instance in a state. The first is enabled if any is."""
        footprints = self.paths.find(tree, state)
        if id(footprints) not in self._calls:
            self._calls[id(footprints)] = self._build_calls(tree, footprints, state)
        return self._calls[id(footprints)]

    def _build_calls(self, tree: int, footprints: list[Footprint], state: StateKey) -> list[Call]:
        """Make calls from the footprints of one instance, and decide which an adapter can be checked on.

        For an action with `n = choose((1, 2, 3))` and then `require(n < 3)`:

            choice  enabled  guard
            1       yes      "action"   the implementation must allow the action
            2       yes      None       that check would be the same, so it is not repeated
            3       no       "choice"   the implementation must refuse this choice

        If no choice is enabled, one disabled call stands for the whole step. A message that cannot arrive has
        no guard, because it is the network that prevents the step, and not the receiver.
        """
        instance = self.system.instances[tree]
        if error := next((footprint.error for footprint in footprints if footprint.error is not None), None):
            raise ModelError(f"{instance.label()} raised {error!r}") from error
        guard: Guard | None = "action" if instance.kind == "action" else None
        if instance.kind == "receive" and self._can_arrive(footprints[0].run.delivered, state):
            guard = "receive"
        enabled = [footprint for footprint in footprints if footprint.leaf != DISABLED]
        refused = (
            [footprint for footprint in footprints if footprint.leaf == DISABLED] if enabled and guard else []
        )
        first, *others = enabled or footprints[:1]
        return [
            Call(tree, instance, first, guard),
            *(Call(tree, instance, footprint, None) for footprint in others),
            *(Call(tree, instance, footprint, "choice") for footprint in refused),
        ]

    def _can_arrive(self, message: Message | None, state: StateKey) -> bool:
        if message is None:
            return False
        layout, view = self.model.layout, self.system.view(state)
        # `side` is the set of nodes on one side of the partition, or None. `layout.up` has a flag for each
        # node, and is empty if nodes cannot restart.
        side = layout.partition and view.value(layout.partition)
        is_cut_off = side and message.src is not None and (message.src in side) != (message.dst in side)
        return not is_cut_off and (message.dst not in layout.up or view.value(layout.up[message.dst]))

    def _list_paths(self, state: StateKey) -> list[Call]:
        """Return the paths of all instances, except for messages that are not in flight."""
        return [
            call
            for tree, instance in enumerate(list(self.system.instances))
            if instance.kind in STEPS
            if instance.delivery is None or instance.delivery.presence.evaluate(state)
            for call in self.find_calls(tree, state)
        ]

    def list_calls(self, state: StateKey) -> list[Call]:
        return [call for call in self._list_paths_cached(state) if call.is_enabled]

    def list_guarded(self, state: StateKey, guards: Collection[Guard]) -> list[Call]:
        return [call for call in self._list_paths_cached(state) if call.guard in guards]

    def is_within_bounds(self, state: StateKey) -> bool:
        """Return whether a state satisfies every `@bound` of the model. A positive leaf means true."""
        return all(self.paths.find(tree, state)[0].leaf > 0 for tree in self._bounds)

    def apply(self, state: StateKey, call: Call) -> StateKey:
        return trim_state(self.system.encoding.slots.apply(state, *call.footprint.effects))

    # -- walks

    def extend(self, walk: Walk, call: Call) -> Walk:
        return Walk((*walk.states, self.apply(walk.states[-1], call)), (*walk.calls, call))

    def extend_by_path(self, walk: Walk, path: Sequence[EngineStep]) -> Walk:
        """Append steps that the engine has found, each an instance with its choices."""
        for tree, picks, _ in path:
            calls = self.find_calls(tree, walk.states[-1])
            walk = self.extend(walk, next(call for call in calls if call.footprint.run.picks == picks))
        return walk

    def walk(self, start: int, numbers: Sequence[int]) -> Walk:
        """Return the walk from initial state number `start` in which each number selects a step.

        Steps are selected by rendezvous hashing: the number is hashed with the label of each enabled step,
        and the least hash wins. So a number ranks two steps the same way, whatever else is enabled. When a
        failing test is shrunk by removing a number, most other numbers still select the same steps.
        """
        walk = Walk((self.initial[start],))
        for number in numbers:
            if enabled := self.list_calls(walk.states[-1]):
                first = min(enabled, key=lambda call: (crc32(f"{number} {call.label}".encode()), call.label))
                walk = self.extend(walk, first)
        return walk

    def remove_step(self, walk: Walk, index: int) -> Walk:
        """Return the walk without one step, and without the later steps that this disables."""
        shorter = walk.prefix(index)
        for call in walk.calls[index + 1 :]:
            enabled = self.list_calls(shorter.states[-1])
            if same := next((other for other in enabled if other.label == call.label), None):
                shorter = self.extend(shorter, same)
        return shorter

    def build_trace(self, walk: Walk) -> Trace:
        steps = zip(walk.calls, walk.states[1:], strict=True)
        path = [(call.tree, list(call.footprint.run.picks), list(state)) for call, state in steps]
        start = -1, list[int](), list(walk.states[0])  # as in the engine's paths: no instance leads to it
        return build_trace(self.system, [start, *path])

    # -- values

    def _decode_variables(self, state: StateKey) -> dict[str, Any]:
        variables: dict[str, Any] = {}
        # A cell is a whole variable, or the entry `key` of a table, which is a dict with fixed keys.
        for cell, value in exclude_processes(read_variables(self.system, state).items()):
            name = f"{cell.owner}.{cell.name}" if isinstance(cell.owner, Node) else cell.name
            if cell.key is None:
                variables[name] = value
            else:
                variables.setdefault(name, {})[cell.key] = value
        return variables


def to_plain(value: Any) -> Any:
    value = unpack(value)
    if isinstance(value, Node):
        return value.name
    if type(value) is tuple:
        return tuple(map(to_plain, value))
    if type(value) is frozenset:
        return frozenset(map(to_plain, value))
    if isinstance(value, dict):
        return {to_plain(key): to_plain(entry) for key, entry in value.items()}
    if type(value) is FrozenDict:
        return FrozenDict(map(to_plain, value.items()))
    if isinstance(value, Items | list | deque):
        return list(map(to_plain, value))
    if isinstance(value, set):
        return set(map(to_plain, value))
    return unpack(pack(value, "a value"))  # a copy, since an adapter may change a container in a record
