"""Type stubs of the Rust engine: footprints, state storage, searches and history checks.

The engine works on integers only. It contains no protocol-specific code and does no formatting or printing.
The bindings are in engine/bindings/src/.

For models, the terms are those of `dscheck.checker.rules`, which maps the integers to Python values. A `tree`
is the number of an instance's decision tree, and `picks` are the alternatives that a run took at its choices.
A gap or miss is a case that no footprint covers, so that Python must run the method.

For histories, the terms are those of `dscheck.histories`, and the arguments are the columns of a `History`.

Limits are in `seconds` and in bytes of `memory`. `progress` is called at most once in 0.2 seconds.
"""

import pathlib
from array import array
from collections.abc import Callable, Hashable, Iterable, Sequence
from os import PathLike
from typing import Any, Protocol, Self, final, type_check_only

import numpy as np
import numpy.typing as npt

from dscheck.checker.search.temporal.formulas import FormulaQuestion

type _FunctionTable = tuple[Any, ...]
"""A `histories.function_table.FunctionTable`. Importing it would make a cycle."""
type Buffer = npt.NDArray[Any] | array[int] | bytes | memoryview
"""A contiguous array of numbers. The element type depends on the parameter."""
type Path = list[tuple[int, int]]
"""One run's path in a decision tree: (observation, result) pairs, or (-arity, pick) for a choice."""
type Step = tuple[int, list[int], list[int]]
"""(tree or -1 for an initial state, picks, slot values after the step)."""

type DirectCall = tuple[Callable[..., Any], tuple[Any, ...], bool, int | None, bool]
"""A function, its arguments, whether it is a step, the leaf of True if it is a boolean predicate, and whether
it may insert keys by reading a `defaultdict`."""

class Contradiction(Exception):  # noqa: N818
    """A run diverged from an earlier run that had made the same observations.

    `args` is (tree, position in the path, expected, actual). The last two are each an observation, the
    negated arity of a choice, or None if the run had ended.
    """

class ModelChanged(Exception):  # noqa: N818
    """The model differs from the one that the search started with.

    `args` is (the tree whose behaviour changed or None, the error that it raised or "").
    """

# -- interrupts and memory

@final
class KeepInterrupts:
    """A `sys.unraisablehook` that re-raises a lost KeyboardInterrupt and passes other errors to `other`."""

    def __new__(cls, other: Callable[[Any], object]) -> Self: ...
    def __call__(self, lost: Any) -> None: ...

def read_background_seconds() -> float:
    """Return the CPU time that the engine's threads have taken during its current call of Python."""

def read_parallel_seconds() -> float:
    """Return the CPU time of this process that threads could share, whether or not there were several."""

def resident_bytes() -> int | None:
    """Return the resident memory of the process in bytes, or None if the system does not report it."""

def address_space_left() -> int | None:
    """Return the bytes that can still be mapped under `ulimit -v` and `-d`, or None if neither is set."""

def address_space_ran_out() -> bool:
    """Return whether a memory check has failed because of `ulimit` since the last call."""

def has_room(limit: int) -> bool:
    """Return whether the process is within `limit` bytes of resident memory and not close to a `ulimit`."""

def set_last_resort(exit: tuple[str, int] | None) -> None:
    """Set the message and exit status for a failed allocation in the engine. With None, it aborts."""

def work_left() -> float:
    """Return the work that this thread's checks may still do, in nominal seconds; at first, infinity."""

def set_work_left(seconds: float) -> None:
    """Set that work. Once it is used up, searches stop with the reason "work"."""

def limit_memory(most: int | None) -> None:
    """Set the memory limit of the process in bytes, or remove it with None.

    The engine raises MemoryError before a large allocation that would exceed the limit.
    """

# -- a model's rules, and running its methods

@final
class Rules:
    """A model's slots and the decision trees of its footprints. All search engines share them."""

    def __new__(cls) -> Self: ...
    def add_slot(self, *, boolean: bool = False) -> int:
        """Add a slot and return its id. Its only value so far is 0, the default in every state.

        A `boolean` slot never has more than two values, so no space is reserved for growth.
        """
    def retire(self, tree: int) -> None:
        """Make an invariant hold in every state, since other trees check it from now on."""
    def restart_tree(self, tree: int) -> None:
        """Empty a step's tree, whose runs make member choices from now on. It can do so only once."""
    def rank_members(self, group: int, ranks: list[int]) -> None:
        """Give each slot of a group its place in the order of the branches of a member choice."""
    def find_gap(self, tree: int, state: Sequence[int]) -> list[int] | None:
        """Return the picks of the first branch that a tree lacks in a state."""
    def grow_slot(self, slot: int, size: int) -> None:
        """Extend the slot's domain to `range(size)`."""
    def describe_slot(self, slot: int, row: int, column: int, member: int) -> None:
        """For guided walks, give the numbers of a slot's node, its variable, and its member or key."""
    def describe_next_tree(
        self,
        method: int,
        nodes: list[int],
        is_fault: bool,
        is_delivery: bool,
        fairness: int,
        propositions: list[tuple[int, int]],
    ) -> None:
        """For guided walks, describe the first tree that has no description. Nodes are numbered from 1.

        `propositions` has, for each liveness property, those that hold if the tree is enabled and those
        that hold if it is taken.
        """
    def add_group(self) -> int:
        """Add a group: an ordered set of slots, whose members are those with a non-default value."""
    def extend_group(self, group: int, slot: int) -> None: ...
    def add_view(self, slot: int) -> int:
        """Add a view: a function of one slot's value."""
    def extend_view(self, view: int, results: list[int]) -> None:
        """Append results for the slot's next values. A view must cover every value that a state can hold."""
    def estimate_result_bytes(self) -> int:
        """Return the memory of the outcomes, the views and the results of direct runs."""
    def fill_view(self, view: int, result: int, count: int) -> None:
        """Like `extend_view`, with the same result for `count` values."""
    def observe_slot(self, slot: int) -> int: ...
    def observe_view(self, view: int) -> int: ...
    def observe_size(self, group: int) -> int:
        """Return the observation of a group's member count."""
    def observe_next(self, group: int, after: int) -> int:
        """Return the observation of the first member at or after `after`: its position + 1, or 0 if none."""
    def add_operator(self, slot: int) -> int:
        """Add a blind update of one slot: a table from old to new values, filled on demand."""
    def define_operator(self, operator: int, entries: list[tuple[int, int]]) -> None:
        """Add (old value, new value) entries to an operator's table."""
    def add_outcome(self, writes: list[tuple[int, int]], operators: list[int]) -> int:
        """Add the effect of a step: write the (slot, value) pairs, then apply the operators in order."""
    def add_tree(self, kind: str) -> int:
        """Add an empty decision tree and return its id.

        `kind` is step, always, sometimes, bound, ends, live, counted, view, map, across or onward. An
        "across" tree checks a step property and reads the state before the step. An "onward" tree continues
        the evaluation in the step's other state.
        """
    def add_local_tree(self, step: int) -> int:
        """Add a tree for the local steps among those of tree `step`. From now on, searches merge these."""
    def add_symmetry_tree(self, about: int) -> int:
        """Add a tree, filled by the engine, that checks that tree `about` is invariant under permutations."""
    def enable_symmetry(self, classes: list[int], max_comparisons: int | None = None) -> None:
        """Store one state per orbit. `classes` gives the size of each class of interchangeable nodes.

        A search stops once its comparisons exceed both `max_comparisons` and two per state covered.
        """
    def disable_symmetry(self) -> None:
        """Undo `enable_symmetry`. The trees of its checks keep their numbers, but are no longer evaluated."""
    def extend_symmetry(
        self,
        cells: list[tuple[int, int]],
        swaps: list[tuple[list[tuple[int, int]], list[int], list[int]]],
    ) -> None:
        """Register new (slot, value) cells and the images of all new items under adjacent transpositions.

        `swaps` holds, for each transposition, the images of the cells, the trees and the groups.
        """
    def learn(self, tree: int, path: Path, leaf: int) -> None:
        """Record a footprint. `leaf` is an outcome id, -1 for disabled, or -2-k for exception k.

        Raises:
            Contradiction: The tree records different behaviour after the same observations.
        """
    def footprints(self, tree: int) -> list[tuple[Path, int]]:
        """Return every recorded path of `tree` with its leaf."""
    def dependencies(self) -> list[tuple[int, list[int]]]:
        """Return (tree, slots read or written) for each footprint of an enabled step."""
    def slot_count(self) -> int: ...
    def footprint_count(self) -> int: ...

@type_check_only
class Learner(Protocol):
    """The callbacks that run model code when the engine reaches a case that the rules do not cover."""

    def learn(self, misses: list[tuple[int, list[int], list[int]]]) -> None:
        """Run each (tree, slot values, picks so far) and record its footprint with `Rules.learn`."""
    def learn_updates(self, gaps: list[tuple[int, int]]) -> None:
        """Evaluate each (operator, old value) and record the result with `Rules.define_operator`."""

@type_check_only
class DirectRunner(Protocol):
    """The callbacks that run model code on single states, without footprints."""

    def plan(self, states: int, missed: list[int], /) -> tuple[list[bool], list[int]] | None:
        """Choose how to fill the gaps of the trees `missed`, after about `states` states.

        Return whether to learn each footprint, and all trees whose gaps get direct runs from now on; these
        must include the other missed ones. None learns all footprints and keeps the direct trees.
        """
    def run(self, batch: DirectBatch, /) -> None:
        """Set the results of a batch. After a run without a result, `plan` must track its tree."""

@final
class DirectBatch:
    """Some queries, and their results. A query is a state, with the trees to run there or on its steps."""

    def __len__(self) -> int: ...
    def count_runs(self) -> dict[int, int]: ...
    def describe(self, index: int, /) -> tuple[list[int], list[int]]:
        """Return the distinct trees of a query, and its state up to the last slot that is not 0."""
    def select(self, index: int, /) -> DirectBatch:
        """Return a batch with one query of this one, and its results."""
    def repeat(self) -> DirectBatch:
        """Return a batch with the same queries, and no results."""
    def find_difference(self, repeated: DirectBatch, /) -> int | None:
        """Return a tree that has results here, and others in the repeated batch."""

@type_check_only
class DirectExecutor(Protocol):
    """The callbacks of a `Dispatcher`, which keeps the results of the first."""

    def prepare(self, tree: int, /) -> DirectCall:
        """Return how to run a tree."""
    def take_effects(self) -> tuple[list[tuple[int, int]], list[int]]:
        """End a step whose run `has_effects`, and return its writes and operators outside the cells."""
    def finish_reading(self, tree: int, result: Any, /) -> int:
        """Return the leaf of a predicate or mapping, unless it has only returned a bool."""
    def decline(self, tree: int, error: BaseException, /) -> None:
        """Undo a run that has raised."""
    def report_difference(self, tree: int, is_declined: bool, /) -> None:
        """Handle a compiled run that had another result in CPython, or that CPython has declined."""

class NodeBase:
    """An object that equals only itself, and is hashed and ordered by its attribute `_rank`.

    Unlike the address, that gives sets the same order in every process.
    """

    def __hash__(self) -> int: ...
    def __eq__(self, other: object, /) -> bool: ...
    def __ne__(self, other: object, /) -> bool: ...
    def __lt__(self, other: NodeBase, /) -> bool: ...
    def __le__(self, other: NodeBase, /) -> bool: ...
    def __gt__(self, other: NodeBase, /) -> bool: ...
    def __ge__(self, other: NodeBase, /) -> bool: ...

class VariableBase:
    """A descriptor that reads from a `DirectState` within `call_with_states`, and otherwise calls `get`."""

    def __get__(self, owner: Any, cls: type | None = None, /) -> Any: ...

def call_with_states[T](states: list[DirectState], function: Callable[[], T], /) -> T:
    """Call a function, during which this thread reads variables from these states."""

@final
class Dispatcher:
    """Runs trees directly on a state."""

    def __new__(
        cls,
        state: DirectState,
        run: object,
        raised: list[BaseException],
        disabled_class: type[BaseException],
    ) -> Self:
        """A method that does more than use cells sets `run.has_effects`, and `run.clear` undoes that.

        Its exceptions are logged in `raised`. A step that fails a guard raises `disabled_class`.
        """
    def answer(
        self, executor: DirectExecutor, batch: DirectBatch, uses_memo: bool, compiler: Compiler | None, /
    ) -> dict[int, float]:
        """Set the results of a batch, and return the seconds of each tree in a sample."""

NO_MEMBER: int
"""The pick of a member choice that takes none. A member adds its position in its group, from 1."""
FIRST_MEMBER_LABEL: int
"""In a path, a member choice has this minus the number of its group."""
SAMPLING_INTERVAL: int
"""Even with inline runs, one in this many states gets a query."""

class NeedsTracking(Exception):  # noqa: N818 - it is control flow
    """Only a tracked run can do or report this."""

class NotCompiled(Exception):  # noqa: N818 - it is control flow
    """Only CPython can do this. The argument says why."""

@final
class Compiler:
    """Makes direct runs without CPython."""

    def __new__(cls, linker: object, state: DirectState, compares_all: bool) -> Self:
        """`linker` is a `Linker`. With `compares_all`, CPython repeats every run, and not only a sample."""
    def export_value(self, slot: int, number: int, /) -> Any:
        """Return a value of a slot, in the form that `Linker.unpack` gives."""
    def find_value(self, slot: int, stored: Any, /) -> int | None:
        """Return the number of a slot's value, if it has one here."""
    def cover_values(self, slot: int, /) -> list[int]:
        """Return the numbers of some values of a slot, which together have every part that any has."""
    def plan_inline_runs(self, *, always: bool) -> bool:
        """Decide whether the search makes compiled runs itself, without queries, until the next call."""
    def count_calls(self) -> list[tuple[int, int, int]]:
        """Return for each method its compiled runs, those that CPython has repeated, and its inline runs."""
    def count_fallbacks(self) -> dict[tuple[int, int, str], int]:
        """Return the number of runs that were left to CPython, by method, location and reason."""
    def estimate_bytes(self) -> int:
        """Return the memory that its values take."""

@final
class DirectState:
    """One state of a model, whose variables are thawed on demand."""

    def __new__(
        cls,
        rules: Rules,
        numbers: list[int],
        sharing: Sharing,
        key: Callable[[Any], object],
        represent: Callable[[Packed], Packed],
        disabled_class: type[BaseException],
        merges_items: bool,
    ) -> Self:
        """`numbers` is an empty list, in which it keeps the current state.

        With `merges_items`, the equal items of all new tuples and lists are one object.
        """
    def add_cell(self, handle: object) -> int:
        """Add the variable or table entry that a `Cell` describes. A table follows its entries."""
    def add_variable(self, owner: object, variable: VariableBase, cell: int) -> None: ...
    def add_slot(
        self,
        values: list[Any],
        intern: Callable[[Any, tuple[Any, ...] | None], int],
        cell: int | None = None,
        member: tuple[Any, int] | None = None,
        split: object = None,
        is_part: bool = False,
        /,
    ) -> None:
        """Add the next slot. `member` is the element or key of a set or dict, and its position among them.

        `intern` returns the number of a value that may be new; a tuple comes with the `key` of each item.
        """
    @property
    def loads(self) -> int:
        """Counts the moves to a state."""
    def read_cell(self, cell: int, /) -> Any: ...
    def assign(self, cell: int, value: Any, /) -> None: ...
    def read_slot(self, slot: int, /) -> Any:
        """Return the value of a slot that belongs to no cell."""
    def note_other_read(self) -> None:
        """Keep the result of the current call out of the memo."""
    def choose[T](self, options: Sequence[T], /) -> T: ...
    def switch_state(self) -> bool:
        """Move to the other state of the step whose property is running. Return False if there is none."""
    def discard(self, allows_defaults: bool = True, /) -> bool:
        """End a run, and undo it. Return whether it has only read the variables."""
    def take_writes(self) -> list[tuple[int, int]]:
        """End the run of a refinement mapping on this abstract state, and return its writes."""

# -- the values of a model

class InvalidValue(ValueError):  # noqa: N818
    """A state cannot hold this object."""

class SortedSetBase(set[Any]):
    """A set that iterates in canonical order."""

def configure_codec(
    describe: Callable[[type], object],
    identify_leaf: Callable[[Any], object],
    resolve_proxy: Callable[[Any], tuple[object, object]],
    sort_members: Callable[[Any], list[Any]],
    sort_objects: Callable[[list[Any], Any], list[int]],
    common_classes: list[type],
) -> None:
    """Supply Python's part of the codec. Only the first call has an effect."""

def freeze(object: Any, /, *, keeps_sharing: bool = False) -> Any:
    """Return an immutable object as it is, and any other as a `Packed`. Raises InvalidValue."""

def encode_key(object: Any, /) -> bytes:
    """Return bytes that identify an object by type and content, for as long as its parts are alive."""

def list_containers(object: Any, /) -> list[Any]:
    """Return the mutable parts of an object, each after its children and as often as it is encoded."""

def list_repeated(object: Any, /) -> list[Any]:
    """Return the mutable parts of an object that are encoded as references to an earlier occurrence."""

def list_children(object: Any, /) -> list[Any]:
    """Return what an object holds, even if it is a singleton. classes.rs gives the order."""

def set_singleton(object: Any, stand_in: type | None, /) -> None:
    """Make the codec treat an object as an instance of `stand_in`, or with None of its own class again."""

def take_encountered() -> list[int]:
    """Return the ids of the singletons, and of the classes of records with containers, that this thread has
    encoded since the last call."""

@final
class Packed:
    """The immutable form of an object with containers."""

    @property
    def has_order(self) -> bool:
        """Whether it has a dict, other than an OrderedDict, with several keys."""
    @property
    def has_objects(self) -> bool:
        """Whether it has an object, a cycle, or a singleton that is compared by content."""
    def thaw(self) -> Any: ...
    def thaw_with(self, replace: Callable[[Any], Any], /) -> Any:
        """Return a copy in which a function has replaced each immutable part."""
    def unordered_key(self) -> bytes:
        """Like `encode_key`, but it ignores the order of dicts."""
    def __eq__(self, other: object, /) -> bool: ...
    def __hash__(self) -> int: ...

@final
class Sharing:
    """What a search has shown about the sites of one model, which are positions in its variables."""

    is_paused: bool
    """Whether it ignores where runs leave their containers."""

    def __new__(cls) -> Self: ...
    def count_facts(self) -> int:
        """Return a number that grows with each new fact."""
    def end_setup(self) -> None:
        """Begin to look for unlisted globals among the containers that runs store."""
    def add_global(self, name: str) -> int:
        """Return the site of a global."""
    def list_globals(self, sites: dict[int, int]) -> None:
        """Set the site of each container in a global, by its id. The caller keeps them alive."""
    def has_moves(self, site: int) -> bool:
        """Return whether a container has moved from this site to another."""
    def add_tuple(self, items: list[int]) -> int:
        """Return a new site for a tuple whose items are at these sites."""
    def root(self, name: str) -> int: ...
    def entry(self, parent: int, key: object) -> int: ...
    def note_changed(self, site: int) -> None: ...
    def may_be_shared(self, site: int) -> bool: ...
    @property
    def is_used(self) -> bool:
        """Whether any container was shared."""
    @property
    def conflicts(self) -> list[tuple[str, str, str, str]]:
        """The changes that Python would show elsewhere: why, two sites that cause it, and the changed site.

        The reason is "shared", "global" or "cached". Only the first has two sites.
        """

@final
class Heap:
    """Thaws and freezes the values of one tracked run, and reports their containers to a `Sharing`."""

    def __new__(cls, sharing: Sharing, merge: Callable[[Any, bool], Any] | None = None, /) -> Self:
        """`merge` may replace each thawed object. Its second argument is whether its site may be shared."""
    def thaw(self, packed: Packed, site: int, targets: dict[int, Any] | None = None, /) -> Any:
        """`targets` has containers to fill, by their positions among the distinct `list_containers`."""
    def thaw_entries(self, entries: dict[Any, Any], site: int, /) -> int:
        """Thaw the packed values of a dict at this site, in place. Return their number."""
    def adopt(self, object: object, site: int, /) -> None:
        """Note that a new container or proxy stands for the one at this site."""
    def compare(self) -> int:
        """Report the changed containers. Return UNCHANGED, DEFAULTS_ADDED or CHANGED."""
    def restore(self) -> None:
        """Undo the changes that `compare` has found."""
    def hold(self, object: object, site: int, /) -> None:
        """Note that the next state has a container or proxy at this site, but not what is in it."""
    def freeze(self, object: Any, site: int, /) -> Any:
        """Return the value that the next state has at this site. The proxies in it must have been read."""

# -- explicit-state search

@final
class BitRows:
    """Rows of bits. The first bit of a row is the lowest of its first byte."""

    def __new__(cls, width: int) -> Self:
        """`width` is the number of bytes in a row, a multiple of 8."""
    def extend(self, rows: bytes) -> None: ...
    def find_hitting_sets(
        self, target: bytes, allowed: bytes, *, size: int, count: int, work: int
    ) -> tuple[list[list[int]] | None, int]:
        """Return sets of allowed bits in which every row differs from the target, and the work spent.

        There are at most `count` sets, of at most `size` bits. None means that no set of any size exists.
        """

@final
class Report:
    """The result and statistics of a search."""

    stop: str
    """The stop reason: exhausted, depth, violation, states, time, memory, interrupted or walks."""
    finding: tuple[str, int, list[int]] | None
    """(kind, tree or -1, picks). Kinds: always, fault, every_step, refines, deadlock, initial, unlike."""
    trace: list[Step]
    """The path from an initial state to the finding. For refines and every_step it ends with the bad step."""
    states: int
    transitions: int
    depth: int
    """The deepest BFS level that was fully checked, or -1 if the initial states were not."""
    frontier: int
    """States that were found but not expanded."""
    pruned: int
    """States that were not expanded because a bound is false there."""
    ended: int
    """Expanded states without a successor."""
    taken: list[int]
    """Per tree, the number of transitions taken."""
    enabled: list[int]
    """Per tree, the number of expanded states in which it was enabled. Random walks do not count this."""
    counted: list[int]
    """The number of states in each counted category, excluding states beyond a bound."""
    reached: list[tuple[int, int]]
    """(tree, first state that satisfied it) for each `sometimes` goal reached. In walks the state is -1.

    Unless deadlocks are checked, it also has each `ends` tree with the first terminal state that fails it.
    """
    bytes: int
    """Memory used by the state store."""
    levels: list[int]
    """Distinct states per depth, excluding those beyond a bound."""
    stored: list[int]
    """Stored states per depth, including those beyond a bound. With symmetry reduction, one per orbit."""
    previous_seconds: float
    """Time spent on the search before it was resumed."""
    journal_error: str | None
    """The error that stopped journal writing, if any."""
    walks: int
    """The number of random walks that were taken, in whole or in part."""
    is_estimate: bool
    """Whether random walks visited too many states to count them exactly."""
    liveness: tuple[int, int | None] | None
    """If `trace` violates a liveness property: its position, and the number of steps before any cycle."""
    is_unshortened: bool
    """Whether a limit stopped the search for a shorter counterexample of random walks."""
    is_paused: bool
    """Whether the search stopped at `pause_states`, so that the next call of `breadth_first` continues it."""

    def __new__(
        cls,
        *,
        stop: str,
        finding: tuple[str, int, list[int]] | None,
        trace: list[Step],
        states: int,
        transitions: int,
        depth: int,
        frontier: int,
        pruned: int,
        ended: int,
        taken: list[int],
        reached: list[tuple[int, int]],
        bytes: int,
        levels: list[int],
        stored: list[int],
        is_paused: bool,
    ) -> Self:
        """For a search with `NativeCore`. The other fields are empty."""

@final
class LivenessReport:
    """The result of checking liveness properties."""

    stop: str
    """The stop reason: exhausted, time, memory, states or interrupted."""
    holding_count: int
    """The number of leading properties that hold. If there is a trace, it violates the next property."""
    trace: list[Step]
    cycle: list[Step] | None
    """The lasso's cycle, from the trace's last state back to it. None if the trace has no loop."""
    stuck: int
    """The number of states that cannot reach the goal, with those that symmetry reduction has not stored."""
    evidence: list[tuple[bool, bool, bool]]
    """Only if `bounded`: for each fixed form that holds, the fields of `BoundEvidence`."""
    formula_evidence: list[tuple[bool, bool]]
    """For each formula that holds, the fields of `FormulaEvidence`."""

def accepts_only_by_prefixes(automaton: Sequence[Sequence[tuple[int, int, int, int]]]) -> bool:
    """Return whether the automaton of a formula's violations is that of a safety formula."""

class WorkerLost(Exception):  # noqa: N818
    """A worker has died, and its states are lost."""

@type_check_only
class Transport(Protocol):
    """Carries messages to workers. WorkerLost restarts the workers; MemoryError stops the search."""

    def start_workers(self) -> tuple[int, int]:
        """Replace all workers. Return their number and how many states each should expand per round."""
    def send(self, setup: bytes | None, commands: list[bytes], /) -> list[bytes]:
        """Run `Worker.execute` on each worker with its command, and return the replies."""
    def exchange(self) -> list[bytes]:
        """Run `partition`, `insert_owned` and `collect_output` on all workers, and return the outputs."""

@final
class Worker:
    """A worker of a distributed search. It raises MemoryError before its process exceeds `memory` bytes."""

    def __new__(cls, threads: int, memory: int | None) -> Self: ...
    def execute(self, setup: bytes | None, command: bytes) -> bytes:
        """Apply the new rules in `setup`, if any, then run the coordinator's command."""
    def partition(self, owners: int) -> list[bytes]:
        """Split the generated successors into one batch per owner."""
    def insert_owned(self, *batches: bytes) -> list[bytes]:
        """Insert one batch from each worker, in worker order. Each reply marks the batch's new states."""
    def collect_output(self, *replies: bytes) -> bytes:
        """Return the new states for the coordinator, selected by the owners' replies."""

@type_check_only
class Quotient(Protocol):
    """The callback of a breadth-first search on one machine, without a journal or disk, under a view."""

    def list_hidden_slots(self) -> list[int]:
        """Return the slots to leave out of the keys of the next states."""
    def merge(self, first: int, keys: list[bytes | None]) -> list[tuple[int, int]]:
        """Take the states from number `first` on; return (state, representative) for the merged ones.

        A key is a sequence of native 32-bit numbers: the result of each "view" tree, and then the slot and
        value of each nonzero slot that is not hidden, in ascending order. A state beyond a bound has None.
        """

type NativeEvent = tuple[str, int | None, int, int | None, str]
"""(kind, instance, site, number of a refusal, reason). The kinds are always, deadlock and miss."""

@final
class NativeCore:
    """The heap and the search for generated machine code; see engine/model/src/native/.

    It trusts its words and addresses, so a wrong one may end the process.
    """

    def __new__(cls, workers: int) -> Self: ...
    @staticmethod
    def list_symbols() -> tuple[list[tuple[str, int, int]], list[tuple[str, int]]]:
        """Return each helper as (name, number of words, address), and each constant as (name, value)."""
    def add_atom(self, head: int, items: Sequence[int]) -> int: ...
    def add_constant(self, head: int, items: Sequence[int]) -> int: ...
    def add_frozen(self, head: int, items: Sequence[int]) -> int: ...
    def read(self, word: int) -> tuple[int, list[int]]:
        """Return the number of an object's class, and its items."""
    def begin(
        self,
        groups: list[int],
        instances: list[tuple[str, int, list[int]]],
        initial: list[list[int]],
        deadlock: bool,
    ) -> None:
        """Each instance is (role, address, arguments). The caller keeps their code alive."""
    def advance(self, depth: int | None, states: int | None, seconds: float) -> None:
        """Search until the end, an event, or one of these limits. The next call continues."""
    def describe(self) -> dict[str, Any]:
        """Return the counts so far. `event` is None, or a state and a `NativeEvent`."""
    def extend_cover(self) -> list[tuple[int, int, int]]:
        """Return (state, cell, word) for each new value with a new feature."""
    def state(self, state: int) -> list[int]: ...
    def parent(self, state: int) -> int | None: ...
    def find(self, cells: list[int]) -> int | None: ...
    def evaluate(self, state: int, instance: int) -> tuple[list[list[int]], NativeEvent | None]:
        """Return the successors, or a miss. A property that holds has the state itself as its successor."""

@final
class Search:
    """A state store and the search that fills it."""

    def __new__(
        cls,
        rules: Rules,
        learner: Learner,
        initial: list[list[int]],
        *,
        workers: int = 1,
        spec: tuple[Rules, Learner, list[list[int]]] | None = None,
        direct: DirectRunner | None = None,
        view: Quotient | None = None,
    ) -> Self: ...
    def breadth_first(
        self,
        *,
        depth: int | None = None,
        states: int | None = None,
        seconds: float | None = None,
        memory: int | None = None,
        deadlock: bool = False,
        journal: str | PathLike[str] | None = None,
        sync_seconds: float = 600.0,
        disk: str | PathLike[str] | None = None,
        max_in_memory: int | None = None,
        pool: Transport | None = None,
        progress: Callable[[dict[str, Any]], None] | None = None,
        pause_states: int | None = None,
    ) -> Report:
        """Check and expand states level by level. Each `Search` can run only once, unless it pauses.

        Args:
            pause_states: Stop with "states" once this many are stored. The next call continues, in the same
                store. It is not for a search with a journal, a pool or symmetry reduction.
            journal: The checkpoint file. If it exists, the search resumes from it.
            sync_seconds: Time between journal syncs. Older work survives even a power failure.
            disk: A folder for temporary files of states that do not fit in memory.
            max_in_memory: States beyond this number are spilled to disk, even if they would fit.
            pool: Workers that expand and own the states. A copy of all states is kept in `disk`.
            progress: Called with counts, and once with only `journal_error` if journal writing fails.

        Raises:
            ModelChanged: The journal belongs to a different model.
            OSError: The journal cannot be read or created, or the disk is full.
        """
    def walks(
        self,
        *,
        walks: int,
        length: int,
        seed: int,
        first: int = 0,
        guided: bool = False,
        liveness: list[tuple[int, str] | FormulaQuestion] = ...,
        max_cache_bytes: int | None = None,
        should_stop: Callable[[int, int, float], bool] | None = None,
        seconds: float | None = None,
        memory: int | None = None,
        deadlock: bool = False,
        pool: Transport | None = None,
        progress: Callable[[dict[str, int]], None] | None = None,
    ) -> Report:
        """Run the random walks with the numbers from `first` up to `walks`.

        Args:
            guided: Draw a strategy for each walk, restart from rare states, and shorten a counterexample.
                Every tree needs `Rules.describe_next_tree`. Otherwise, steps are chosen uniformly.
            liveness: The properties that guided walks check, as for `check_liveness`.
            max_cache_bytes: Stop with "states" once the learned rules take about this much memory.
            should_stop: Gets the steps, the distinct states and an estimate of the CPU seconds after each
                generation. True stops with "states", and another call then continues the walks.
        """
    def check_liveness(
        self,
        properties: list[tuple[int, str] | FormulaQuestion],
        fairness: list[int],
        *,
        bounded: bool = False,
        seconds: float | None = None,
        memory: int | None = None,
        progress: Callable[[dict[str, int]], None] | None = None,
    ) -> LivenessReport:
        """Check liveness properties on the states that `breadth_first` stored.

        Args:
            properties: Each is a formula, or a tree and its decorator's name: recoverable, leads_to, ...
            fairness: Indexed by tree: 0 for none, 1 for weak, 2 for strong fairness.
            bounded: Whether a bound of the model cut off states. If so, also collect `evidence`.
        """
    def find_bad_prefix(
        self, formulas: list[FormulaQuestion], *, seconds: float | None = None, memory: int | None = None
    ) -> LivenessReport:
        """Look for a finite path that violates a formula, in a search that has stopped with "states"."""
    def state(self, index: int) -> list[int]:
        """Return the slot values of a stored state."""
    def find_uncovered(self, trees: list[int], start: int, end: int) -> int | None:
        """Return the first stored state in a range in which one of these trees lacks a footprint."""
    def may_contain(self, state: list[int]) -> bool:
        """Return whether a state is stored. States on disk are not searched: with any, it is always true."""
    def values(self) -> list[list[int]]:
        """Return, for each slot, the sorted values that occur in stored states."""
    def path(self, index: int) -> list[Step]:
        """Return a shortest path to a state that `breadth_first` stored."""
    def explain_asymmetry(
        self, tree: int, state: list[int]
    ) -> tuple[int, list[tuple[int, int]], list[tuple[int, int]]]:
        """Explain why `tree` is not symmetric in `state`.

        Return the tree that behaves differently, the permutation as (node, image) pairs, and the pairs of
        nodes that are still interchangeable. Nodes are numbered consecutively, class by class.
        """
    def successors(self, index: int) -> list[tuple[int, list[int], int]]:
        """Return (tree, picks, target index) for each step from a stored state to another stored state."""

@final
class ProcessSteps:
    """The graph of a search without symmetry reduction, with the steps of each process: its *moves*.

    A process is a position in `processes`, and its *code* the value of its slot. A move has an *effect* if it
    changes the data. A process *gets on* in a state if it has one of the codes `done` or a move with an
    effect, or if a limit or a bound hides the state's steps.
    """

    @staticmethod
    def build(
        search: Search,
        *,
        is_finished: bool,
        processes: list[int],
        data: list[int],
        messages: list[int],
        owners: list[list[int]],
        seconds: float | None = None,
        memory: int | None = None,
    ) -> ProcessSteps | None:
        """Return None at a limit. `owners` has the processes of each tree, and the other lists have slots."""
    def __len__(self) -> int: ...
    def get_code(self, process: int, state: int) -> int: ...
    def list_codes(self, process: int) -> set[int]: ...
    def is_terminal(self, state: int) -> bool: ...
    def has_move(self, process: int, state: int) -> bool: ...
    def list_move_kinds(self, process: int) -> set[tuple[int, int, bool, bool]]:
        """Return the codes before and after each move, whether it has an effect, and whether it sends."""
    def list_woken_codes(self, waiter: int, waker: int) -> set[int]:
        """Return the codes at which `waiter` has no move until a move of `waker` gives it one."""
    def list_changes(self, process: int, slots: list[int]) -> list[tuple[int, int]]:
        """Return the states around one move with an effect, for each pair of their values in these slots."""
    def list_dead_ends(self, process: int, done: list[int]) -> list[list[int]]:
        """Return the strongly connected components that no step leaves, and in which it never gets on."""
    def list_endless_work(self, process: int, done: list[int]) -> list[list[int]]:
        """Return the components that no step leaves, and in which it is never done, but has an effect."""
    def list_stuck_states(self, process: int, done: list[int], resting: list[int]) -> list[int]:
        """Return the states that reach neither one in which it gets on, nor one of `resting`."""
    def list_unable(self, goals: list[int]) -> list[int]:
        """Return the states that reach none of these."""

# -- symbolic state sets

@final
class StateSet:
    """A set of states, true if non-empty. It is valid only with the `Diagrams` that created it."""

    def __bool__(self) -> bool: ...

class Aborted(Exception):  # noqa: N818
    """An MDD operation was aborted. `args[0]` is the reason: found, nodes, time, memory or interrupted."""

@final
class Diagrams:
    """The state sets of one model, represented as MDDs over its slots.

    A limit, Ctrl-C or a violation can abort any long operation. The operation then raises `Aborted` and
    leaves existing sets unchanged.
    """

    def __new__(cls, rules: Rules, order: list[int], max_bytes: int) -> Self:
        """Use the variable `order`, a permutation of the slots, and at most `max_bytes` bytes for nodes."""
    def limit(
        self,
        *,
        seconds: float | None = None,
        memory: int | None = None,
        progress: Callable[[int], None] | None = None,
        steps: int | None = None,
    ) -> None:
        """Set the limits for later operations. `progress` is called with the node count.

        `steps` is a deterministic time limit, counted in units of work.
        """
    def states(self, states: list[list[int]]) -> StateSet: ...
    def prepare(self, *, properties_only: bool = False, stops_at_findings: bool = True) -> None:
        """Compile the rules recorded so far.

        Args:
            properties_only: Compile the properties but not the steps.
            stops_at_findings: Abort an operation when a state violates a property.
        """
    def saturate(
        self, set: StateSet, *, closed: bool, nodes: int | None = None
    ) -> tuple[StateSet, str | None]:
        """Return the states reachable from `set`, and the abort reason if the result is incomplete.

        Unlike `probe`, this detects only violated properties and methods that raise.

        Args:
            closed: Whether `set` is closed under the steps recorded by `mark_fixpoint`.
            nodes: Abort after creating this many nodes.
        """
    def mark_fixpoint(self) -> None:
        """Record that the reachable set is closed under the current steps and violates no property."""
    def probe(self, set: StateSet) -> None:
        """Search `set` for gaps in the rules, violated properties and goals."""
    def probe_hits(self, set: StateSet) -> list[tuple[str, int, list[int], list[int]]]:
        """Return (kind, tree, picks, state) for each hit. The kind is gap, violated, raised or reached."""
    def find_gaps(self, set: StateSet, trees: list[int]) -> list[tuple[int, list[int], list[int]]]:
        """Return (tree, state, picks) for the cases in `set` that `trees` still do not cover."""
    def missing(self) -> list[tuple[int, int]]:
        """Return the undefined blind updates as (operator, old value)."""
    def retire(self, tree: int) -> None:
        """Stop searching for the goal `tree`."""
    def successors(self, set: StateSet) -> StateSet:
        """Return the image of `set` under one step."""
    def preimage(self, within: StateSet, target: StateSet, tree: int | None = None) -> StateSet:
        """Return the states of `within` with a step (of `tree`, if given) to another state in `target`."""
    def states_reaching(self, within: StateSet, part: StateSet) -> StateSet:
        """Return the states of `within` that can reach `part` without leaving `within`."""
    def find_fair_states(
        self, known: StateSet, region: StateSet, visited: StateSet, fairness: list[int]
    ) -> tuple[StateSet, StateSet]:
        """Return the states with a fair run that stays in `region` and enters `visited` infinitely often.

        The second result is a subset that all those states can reach, in which few weakly fair actions are
        enabled. `known` is the set of all reachable states. `fairness` is as in `Search.check_liveness`.
        """
    def enabled(self, set: StateSet) -> StateSet:
        """Return the states of `set` in which some step is enabled."""
    def select(self, set: StateSet, trees: list[int], leaf: int) -> StateSet:
        """Return the states of `set` in which one of the properties `trees` evaluates to `leaf` (0 or 1)."""
    def union(self, a: StateSet, b: StateSet) -> StateSet: ...
    def difference(self, a: StateSet, b: StateSet) -> StateSet: ...
    def intersection(self, a: StateSet, b: StateSet) -> StateSet: ...
    def count(self, set: StateSet) -> int:
        """Return the exact number of states in `set`."""
    def count_steps(self, set: StateSet, tree: int) -> tuple[int, int]:
        """Return the number of transitions of `tree` from `set`, and of states in which it is enabled."""
    def is_possible(self, set: StateSet, tree: int) -> bool:
        """Return whether `tree` is enabled in some state of `set`."""
    def pick(self, set: StateSet) -> list[int] | None:
        """Return a deterministically chosen state of `set`, or None if it is empty."""
    def pick_pair(self, set: StateSet) -> list[int] | None:
        """Return the abstract pair of the state that `pick` returns: each slot's values before and after."""
    def find_predecessor(
        self, set: StateSet, target: list[int], pair: list[int] = ...
    ) -> tuple[int, list[int], list[int]] | None:
        """Return (tree, picks, source state) of a step from `set` to `target` with abstract pair `pair`."""
    def attach(self, spec: Rules) -> None:
        """Attach an abstract model for refinement checking."""
    def apply_mapping(self, set: StateSet, side: int) -> StateSet:
        """Extend each state with its abstract state. `side` is 0 before a step and 1 after it."""
    def changes(self, set: StateSet) -> StateSet:
        """Return the (before, after) pairs of distinct abstract states in a set mapped on both sides."""
    def subtract_abstract_steps(self, changes: StateSet) -> StateSet:
        """Remove the known steps of the abstract model from the latest result of `changes`."""
    def with_pair(self, set: StateSet, pair: list[int]) -> StateSet:
        """Return the states with the abstract pair `pair` in a set mapped on both sides."""
    def missing_in_spec(self) -> list[tuple[int, int]]:
        """Return the undefined blind updates of the abstract model, like `missing`."""
    def values(self, set: StateSet) -> list[list[int]]:
        """Return, for each slot, the sorted values that occur in `set`."""
    def size(self, set: StateSet) -> tuple[int, int, int]:
        """Return (nodes of `set`, all nodes including garbage, bytes of the nodes and the cache)."""
    def reorder(self, order: list[int]) -> None:
        """Change the variable order. Call `prepare` again afterwards."""
    def sift(self, *, min_nodes: int = ...) -> bool:
        """Improve the variable order by sifting. If this returns True, call `prepare` again.

        Sifting needs at least `min_nodes` nodes (default 10,000), and twice as many as the last time.
        """
    def order(self) -> list[int]:
        """Return the slots in the current variable order."""

# -- histories

class ParseError(Exception):
    """A history cannot be parsed. `args` is (line or 0, message, fix or "", value of an `ErrorKind`)."""

def count_object_lines(chunk: bytes, opener: int) -> int | None:
    """Count the line feeds. Return None if one is followed by anything but `{`, `opener` or a line feed."""

type _EncodedColumn = tuple[memoryview, Cells]
"""The code of each row as int32, and the distinct cells."""
type _Table = tuple[list[str], list[_EncodedColumn], memoryview, list[tuple[int, list[str]]]]
"""The names of JSON fields, the columns, the line of each row as int64, and the rows that may not be data."""

@final
class TableSplitter:
    """Splits one file into columns, chunk by chunk. It gives up at anything malformed or unusual."""

    @staticmethod
    def for_json() -> TableSplitter: ...
    @staticmethod
    def for_csv(
        separator: str, headers: list[str], *, header_lines: int, skips_spaces: bool, first_may_be_alone: bool
    ) -> TableSplitter: ...
    def feed(self, chunk: bytes) -> bool:
        """Split the next chunk. Return False after giving up."""
    def finish(self) -> _Table | None:
        """Return the table, or None after giving up."""

@final
class RecordParser:
    """Gives the same dicts as `json`, but faster, since successive records share their names."""

    def __new__(cls, parse_json: Callable[[str], Any]) -> Self: ...
    def parse(self, line: str) -> dict[str, Any] | None:
        """Return None unless the line is one object in strict JSON."""

@final
class Cells:
    """An immutable list of cells, stored as text."""

    @staticmethod
    def of_texts(texts: Iterable[str]) -> Cells: ...
    @staticmethod
    def of_scalars(objects: list[Any], attribute: str | None, missing: object) -> _EncodedColumn | None:
        """Return the column of some objects, or of one attribute of each.

        Return None unless each cell is `missing`, None, a Boolean, a 64-bit integer or a valid string.
        """
    @staticmethod
    def missing() -> Cells:
        """Return a list of one missing cell."""
    @staticmethod
    def merge(parts: list[Cells]) -> _EncodedColumn:
        """Return the column that has the cells of all parts as its rows."""
    def __len__(self) -> int: ...
    def decode(self, start: int, stop: int, missing: object, parse: Callable[[str], Any]) -> list[Any]:
        """Return a range of cells as objects. `parse` is called with the JSON of the uncommon ones."""
    def take(self, indices: bytes) -> Cells:
        """Return the cells at some int32 indices."""
    def kinds(self) -> bytes:
        """Return the kind of each cell, such as text or integer, as one byte each."""
    def mark_empty(self) -> bytes: ...
    def mark_prose(self) -> bytes:
        """Return 1 for each string that looks like words, and 0 for any other cell."""
    def integers(self) -> memoryview:
        """Return each canonical integer as int64, and the lowest int64 for any other cell."""
    def times(self) -> list[memoryview] | None:
        """Parse the cells as times. Return None unless each is plain or empty.

        The results are the whole parts and the billionths as int64, and four bytes per cell: whether it is
        empty, its digits before the point (0 for a date), its decimals, and whether it has a zone.
        """
    def split_fields(self) -> _Table | None:
        """Split the objects into columns, with one row per cell. Return None if they have very many names."""

@final
class Reader:
    """Parses one history, chunk by chunk."""

    def __new__(
        cls,
        shape: str,
        *,
        order: str = "line",
        strict: bool = False,
        jepsen: bool = False,
        exact: bool = False,
        truncated: bool = False,
        fractional_times: bool = False,
        excerpt: bool = False,
        places: str = "lines",
        vocabulary: tuple[list[tuple[str, str]], list[tuple[str, str]], _FunctionTable, list[str]]
        | None = None,
    ) -> Self:
        """Create a reader.

        Args:
            shape: json-lines, json, edn or log.
            order: Whether events are ordered by "line" or by "time". "checked" is like "line", but times that
                contradict the order of the lines are an error.
            strict: Reject unknown fields.
            jepsen: Interpret functions and values by the conventions of Jepsen's workloads.
            exact: Keep results as recorded: do not drop echoed arguments or convert lists to sets.
            truncated: Ignore an incomplete last line of json-lines input.
            fractional_times: Read all times as seconds, or as Unix times in the unit that their size shows.
            excerpt: Accept a completion as the first event of a process.
            places: How operations in json and edn are located: by "lines"; by "distinct lines", which
                raises ParseError if two share one; or by "indices" from 0, to which 2**39 is added.
            vocabulary: (recorded function, new name) pairs; (recorded type or error, meaning) pairs, where
                a meaning is ok, fail, unknown or absent; both in lower case; the declared functions; and
                the fields to skip.
        """
    def feed(self, chunk: bytes) -> None:
        """Parse the next chunk of input. Raise ParseError if it is invalid."""
    def next_file(self) -> None:
        """End this file and start the next, whose lines are 2**40 higher. May raise ParseError."""
    def drain(self) -> bytes:
        """Remove the completed operations and return them as records. May raise ParseError."""
    def finish(self) -> dict[str, Any]:
        """End the input and return the history. Raise ParseError if it is invalid.

        Columns are read-only views of the engine's memory. The result has these keys:

            process, key, argument, result, invoked, returned, line: 64-bit columns.
            invoke_time, return_time, begin_stamp, commit_stamp, micro_ends, micro_key, micro_value,
                extra, atom_ends, compound_ends, items: 64-bit columns, empty if unused.
            outcome, micro_kind, atom_kinds, atom_bytes, compound_kinds: 8-bit columns.
            function: A 16-bit column of indices into `functions`, the list of names.
            final_lines: A 64-bit column of the lines of the operations that are marked as final.
            earlier_rows: With `excerpt`, a 64-bit column of the operations without an invocation.
            first_gap: (index before, index after, position after) of the first jump of `index`, or None.
            record_lines: With "indices", a 64-bit column of the line of each record.
            error_rows, errors: 64-bit columns of the non-ok operations that have an error, and the code
                of the start of each error's source text. Transactions have none.
            notes: (line, phase, name, code of the detail, position, time) of faults and other system events.
            long_names: Whether transactions use "read" and "write" rather than "r" and "w".
            echoed: One byte per row, which is 1 if the result was cleared as an echo; or empty.
            is_set: Whether the operations are set operations.
            unordered: Whether only completions were recorded, so that the real-time order is unknown.
            doubts: Warnings about how the input was interpreted.
            paired: Whether values were `[key value]` pairs.
            skipped: (unused field names, lines from other loggers, how many of those contain an event).
            drained: None unless `drain` was called, in which case the columns are only a sample, for
                detecting the data type, and this is (remaining records, metadata, total operation count,
                whether a process moved from one key to another at the same timestamp).
            early_lines: Only after `drain`, and if there are any: the lines of the operations such as
                [5, 9] that follow a later line's [5, 5].
        """

@final
class Partitioner:
    """Distributes records to bucket files, by key hash or by invocation time. May raise OSError."""

    def __new__(
        cls, stem: str, count: int, bounds: tuple[int, int], *, paired: bool, by_time: bool = False
    ) -> Self:
        """Split the range `bounds` evenly into `count` buckets.

        With `paired`, a value of the form `[key value]` supplies the record's key.
        """
    @property
    def has_pairs(self) -> bool:
        """Whether any record's key came from a `[key value]` pair."""
    def distribute(self, records: bytes) -> None:
        """Distribute the next chunk of records, which may end in the middle of a record."""
    def close(self) -> list[tuple[pathlib.Path, int, int, tuple[int, int], tuple[int, int], bool, int]]:
        """Close the files and return a tuple for each non-empty bucket.

        The fields are: path, size in bytes, estimated memory needed to check it, range of hashes, range of
        invocation times, whether it has several keys, and the line of its first record.
        """

def cut_records(records: bytes, blind: Sequence[int], pure: Sequence[int]) -> tuple[bytes, bytes, int]:
    """Split one key's records before the last blind write that overlaps no other operation.

    Return the records before the cut, the remaining records, and the estimated bytes needed to check the
    latter. Without such a write, the first part is empty. An operation with an unknown outcome overlaps
    everything after it, unless it is pure.
    """

def restore_records(
    metadata: bytes,
    records: bytes,
    functions: _FunctionTable,
    *,
    jepsen: bool,
    exact: bool,
    paired: bool,
    is_set: bool,
) -> dict[str, Any]:
    """Convert records to columns like those of `Reader.finish`, plus `back_to_back` (one byte per row)."""

# -- linearizability of client operations in a model

@type_check_only
class SequentialSteps(Protocol):
    """A sequential specification over ids of states, operations, results and prophecies (future results)."""

    def effects(self, state: int, operation: int) -> Sequence[tuple[int, int]]:
        """Return the possible (prophecy, next state) pairs of an operation whose result is not yet known."""
    def next_states(self, state: int, operation: int, result: int) -> Sequence[int]:
        """Return the possible states after the operation returns `result`."""
    def matches_prophecy(self, prophecy: int, operation: int, result: int) -> bool:
        """Return whether an operation linearized under `prophecy` may return `result`."""
    def is_pure(self, operation: int) -> bool:
        """Return whether the operation is read-only for every result."""

@final
class LinearizabilityMonitor:
    """An online linearizability monitor: tracks the possible linearizations after each client event.

    A value is the id of a monitor state. Ids are assigned in order of appearance, and 0 is the initial state.
    """

    def __new__(cls, steps: SequentialSteps, start: int, may_crash: bool) -> Self:
        """Create a monitor. With `may_crash`, a new invocation abandons the client's pending operation."""
    def __len__(self) -> int:
        """Return the number of monitor states so far."""
    def invoked(self, client: int, operation: int) -> int:
        """Return the id of the event, as do the next three methods."""
    def responded(self, client: int, result: int) -> int: ...
    def abandoned(self, client: int) -> int:
        """The client will get no response, but its operation may take effect at any later time."""
    def failed(self, client: int) -> int:
        """The client's operation has ended without an effect."""
    def after(self, event: int, values: list[int]) -> list[int]:
        """Apply `event` to each monitor state in `values` and return the successors."""
    def verdict(self, value: int) -> tuple[str, int]:
        """Return (verdict, event).

        The verdict is "holds" or "violated", or else "already pending" or "not pending" if `event` is
        invalid because its client has, or does not have, a pending operation.
        """
    def content(self, value: int) -> tuple[list[tuple[int, int]], list[tuple[int, list[int]]]]:
        """Return the pending (client, operation) pairs and each possible (state, linearized clients)."""

# -- transaction dependency graphs

type _Cycle = tuple[list[tuple[int, int, int, int]], bool, int, bool]
"""See `Dependencies.cycle`."""

type _Rows = tuple[_Integers, _Bytes, _Integers, _Integers]
"""The process, outcome, invoked and returned columns of transactions."""
type _Micro = tuple[_Integers, _Bytes, _Integers, _Integers]
"""The offsets, kind, key and value columns of their micro-operations."""

def infer_from_appends(
    rows: _Rows,
    micro: _Micro,
    values: tuple[Buffer, Buffer],
    *,
    timed: bool,
    seconds: float | None,
    memory: int | None,
) -> Dependencies:
    """Infer the dependency graph of a list-append history. `values` is (offsets, items) of compounds.

    Raises:
        TimeoutError, MemoryError: A limit was reached.
    """

@final
class Facts:
    """The reads, writes and known orders of a history's transactions. Transaction 0 is the initial state."""

    @property
    def rows(self) -> list[int]:
        """The history row of each transaction; -1 for transaction 0."""
    @property
    def reads(self) -> list[tuple[int, int, int]]:
        """(reader, key, writer) of each read, sorted by reader and then by program order."""
    @property
    def open(self) -> list[tuple[int, int, int]]:
        """Reads of values that several transactions wrote, as (reader, key, index into `repeated`)."""
    @property
    def repeated(self) -> list[list[int]]:
        """The candidate writers of each value that a read in `open` returned."""
    @property
    def writers(self) -> list[list[int]]:
        """The writers of each key."""

@final
class Dependencies:
    """The dependency graph of a history, with the anomalies found while building it."""

    @staticmethod
    def of_facts(
        facts: Facts,
        keys: Sequence[int],
        predicates: list[tuple[int, int]],
        *,
        seconds: float | None = None,
        memory: int | None = None,
    ) -> Dependencies:
        """Build the graph from `facts`.

        Args:
            keys: Value codes of the keys, indexed by key number.
            predicates: (row, key code) for each predicate read that the key did not match.

        Raises:
            TimeoutError, MemoryError: A limit was reached.
        """
    @property
    def facts(self) -> Facts:
        """The history's reads and writes, without their values."""
    @property
    def findings(self) -> list[tuple[str, int, int, int, int, int]]:
        """Anomalies that need no cycle, as (kind, key, element, value, reader's row, other row)."""
    @property
    def coverage(self) -> tuple[int, int, int, int]:
        """Counts of (reads with an unknown writer, keys, partially ordered keys, ambiguous values)."""
    @property
    def keys(self) -> list[int]:
        """Value codes of the keys, indexed by key number."""
    @property
    def edges(self) -> list[tuple[int, int]]:
        """(kind, edge count) pairs.

        The kinds are 1 ww, 2 wr, 4 rw, 8 predicate, 16 session, 32 real time, and 128 for ww edges inferred
        from unread writes.
        """
    @property
    def acyclic(self) -> bool:
        """Whether the graph is acyclic, including session and real-time edges."""
    def evidence(self, key: int) -> int:
        """Return the row whose read shows the version order of the key with this code, or -1."""
    def cycle(
        self, shape: str, orders: str, *, seconds: float | None = None, memory: int | None = None
    ) -> _Cycle | None:
        """Search for a shortest cycle of the given class.

        Args:
            shape: G0, G1c, G-single, G-nonadjacent, prefix, G2-item, item, G2, lost-update, monotonic,
                atomic or causal.
            orders: The order edges to include: "", "session" or "real-time".

        Returns:
            (edges, whether it is proven shortest, number of start points, whether Ctrl-C was pressed),
            or None if there is no such cycle. Each edge is (source row, target row, kind, key code).

        Raises:
            TimeoutError, MemoryError: A limit was reached.
        """

# -- formats of other tools

def read_foreign(format: str, files: list[bytes]) -> dict[str, Any]:
    """Read a history in another tool's format, and return columns as `Reader.finish` does.

    `datatype` is the one that the file declares, and `counts` has pairs of an irregularity and its number.
    In a binary format, the line of a ParseError is a byte offset, plus 2**40 for each earlier file.
    """

# -- linearizability by data type

type _Column = Any
"""A numpy array, or any other contiguous buffer of numbers."""

def near_linear(
    data_type: str,
    columns: tuple[_Column, _Column, _Column, _Column, _Column, _Column, _Column],
    roles: list[int],
    *,
    initial: int,
    true_code: int,
    false_code: int,
    items: _Column,
    offsets: _Column,
    seconds: float | None = None,
) -> list[tuple[int, int, int, int, list[int], list[int], bool, int]]:
    """Check each object of a history with the algorithm for its data type.

    Args:
        columns: function, outcome, key, argument, result, invoked and returned.
        roles: Per function: 0 read, 1 put, 2 take, 3 compare-and-set, 4 scan of a set, -1 unknown.
        initial: The code of the initial value. The next two are those of True and False.
        items: The contents of lists and sets. Those of number i are `items[offsets[i]:offsets[i + 1]]`.
        seconds: The time limit. Objects that remain after it are not applicable. Up to a
            million operations are checked between polls of the clock and of signals.

    Returns:
        A tuple per key, in order of appearance: (key, operation count, verdict, rule, rows
        involved, witness rows, whether the witness is minimal, first violating row). The verdict is 0
        (accepted), 1 (violated) or 2 (not applicable). The first violating row is the operation whose
        completion causes the violation, or 2**32 - 1 if unknown.
    """

# -- versioned-kv

class InvalidCallError(ValueError):
    """Its arguments are a row, a message, and the code of a value that continues the message, or None."""

@final
class StoreHistory:
    """A history of a versioned-kv, compiled to steps. Raises InvalidCallError for a malformed call."""

    def __new__(
        cls,
        history: object,
        *,
        versions: str | None,
        starts_empty: bool,
        has_times: bool,
        early: float,
        late: float,
        memory: int | None,
    ) -> StoreHistory:
        """Compile a `History`. `early` and `late` are the tolerances of an expiry, in seconds."""
    @property
    def versions(self) -> str | None:
        """The kind of versions that is checked; None if the history has no versions."""
    @property
    def key_count(self) -> int: ...
    @property
    def deletes_ranges(self) -> bool:
        """Whether a call deletes by a prefix or by bounds."""
    @property
    def has_uncertain_ttl(self) -> bool:
        """Whether the renewal of a lease may belong to grants with different times to live."""
    @property
    def longest_ttl(self) -> float | None: ...
    def count_events(self) -> int:
        """Return the number of events that watches have delivered."""
    def tests_anything(self) -> bool:
        """Return whether some result depends on what another call has written or found."""
    def check(self, seconds: float | None, memory: int | None) -> tuple[str, list[StoreConflict]]:
        """Return the verdict, and the conflicts of a violation.

        The verdict is "holds", "violated", "time" or "memory"; or "leases" if it depends on which initial
        entries share a lease.
        """

@final
class StoreConflict:
    """Why an operation is impossible; `conflict.rs` describes each kind.

    An operation is a row and whether its expiry is meant, or None for the initial state.
    """

    @property
    def kind(self) -> str: ...
    @property
    def subject(self) -> tuple[int, bool] | None: ...
    @property
    def other(self) -> tuple[int, bool] | None: ...
    @property
    def writer(self) -> tuple[int, bool] | None: ...
    @property
    def cell(self) -> tuple[str, int] | None:
        """One of "key", "lease" and "compaction", and the code of its name."""
    @property
    def field(self) -> str: ...
    @property
    def code(self) -> int | None: ...
    @property
    def is_out_of_turn(self) -> bool: ...

# -- general linearizability and sequential consistency searches

@final
class Operations:
    """The operations of a history, grouped by object and class. Failed operations are omitted.

    Operations of one class have the same function, argument and result, so a specification treats them alike.
    """

    def __new__(
        cls,
        process: Buffer,
        function: Buffer,
        outcome: Buffer,
        key: Buffer,
        argument: Buffer,
        result: Buffer,
        invoked: Buffer,
        returned: Buffer,
        *,
        keyed: bool,
    ) -> Self: ...
    classes: list[tuple[int, int, int, bool]]
    """(function, argument code, result code, whether the result is known) of each class."""
    keys: list[int]
    """The code of each object's key. Without `keyed` there is a single object, with key NIL."""

@final
class LinearizationReport:
    """The result of a linearizability search."""

    stop: str
    """The stop reason: done, time, memory, interrupted, width or known."""
    violated: list[tuple[int, int]]
    """(object, row whose completion left no linearization) for each non-linearizable object."""
    undecided: list[tuple[int, int, int, int | None]]
    """(object, events known to be linearizable, total events, row of the next completion) for each
    undecided object."""
    step_count: int
    """The number of specification steps taken."""
    peak: int
    """The peak number of configurations."""

@final
class Prefix:
    """The longest linearizable prefix of one object's operations."""

    order: list[int]
    """Rows in linearization order. Only the end of a long order is kept."""
    stuck: int | None
    """The row of the operation that cannot be linearized before it completes, or None if there is none."""

@final
class SequentialReport:
    """The result of a sequential consistency search."""

    stop: str
    """The stop reason: done, time, memory or interrupted."""
    possible: bool
    """Whether a valid order exists. Meaningful only if `stop` is done."""
    order: list[int]
    """The rows of the longest valid order found."""
    stuck: list[int]
    """Rows of each process's next operation, none of which can extend `order`."""
    states: list[tuple[int, int]]
    """(object, state) pairs after `order`."""
    step_count: int
    """The number of specification steps taken."""

def have_same_key(first: object, second: object, typed_key: Callable[[Any], Hashable]) -> bool:
    """Return `typed_key(first) == typed_key(second)`, without building the keys of built-in containers."""

@final
class ValueNumbers:
    """Numbers values from 0. Two values have the same number if they have the same `typed_key`."""

    def __new__(cls, typed_key: Callable[[Any], Hashable]) -> Self: ...
    def intern(self, value: object) -> int:
        """Return the number of a value, which is the next free one if the value is new."""

@final
class StepCache:
    """Memoises the steps of a sequential specification, and runs searches with them.

    The `learner` callback returns the successor states of a state and a class. An empty tuple means that
    the specification does not allow the step. The `guide` has the methods `predict`, `get_values` and
    `get_state` of a `TransitionTable`. Without it, the repair search knows only whether a step is allowed.
    """

    def __new__(cls, learner: Callable[[int, int], tuple[int, ...]], guide: object = None) -> Self: ...
    def __len__(self) -> int: ...
    def linearize(
        self,
        operations: Operations,
        classes: list[int],
        effects: bytes,
        initial: int,
        *,
        objects: list[int] | None = None,
        weak: bytes | None = None,
        until: int = ...,
        refute: Callable[[int, int, int], bool] | None = None,
        seconds: float | None = None,
        memory: int | None = None,
    ) -> LinearizationReport:
        """Check that each object is linearizable. The result is deterministic unless the search is stopped.

        Args:
            classes: For each class of `operations`, its id in this cache.
            effects: For each class: 1 read-only, 2 blind write (always allowed, fixed next state), 0 other.
            initial: The state in which each object starts.
            objects: The objects to check; by default all.
            weak: For each row: 0 as recorded, 1 optional (as recorded, or not at all), 2 omitted. It serves
                to minimise a witness.
            until: The last event position that counts. An operation that completes later is optional.
            refute: See `HistorySearch.linearize`.
        """
    def longest_prefixes(
        self,
        operations: Operations,
        classes: list[int],
        effects: bytes,
        initial: int,
        *,
        objects: list[int] | None,
        until: int,
        last: int | None,
        seconds: float | None,
        memory: int | None,
    ) -> list[Prefix]:
        """Return each object's longest linearizable prefix; see `HistorySearch.find_longest_prefixes`."""
    def in_program_order(
        self,
        operations: Operations,
        classes: list[int],
        effects: bytes,
        initial: int,
        *,
        objects: list[int] | None = None,
        weak: bytes | None = None,
        seconds: float | None = None,
        memory: int | None = None,
    ) -> SequentialReport:
        """Check sequential consistency: search for a total order that respects each process's order."""

# -- weak levels, and strong levels with an unknown version order

type _Link = tuple[int, int, str, int, int]
"""An edge between two transactions: (source, target, kind, key or -1, the reader that forces it or -1)."""
type _Integers = npt.NDArray[np.int64]
type _Bytes = npt.NDArray[np.uint8]

@final
class Registers:
    """The analysis of a history of read-write register transactions."""

    facts: Facts
    keys: list[int]
    """Value codes of the keys, indexed by key number."""
    findings: list[tuple[str, int, int, int]]
    """Read anomalies, as (kind, reader's row, index of the micro-operation, writer's row or -1)."""
    counts: list[tuple[str, int]]
    """The number of anomalies of each kind, including those that `findings` omits."""
    unknown: int
    """In a partial history, the number of reads whose value may have been written outside it."""
    external_reads: int
    """The number of external reads by committed transactions."""
    def __new__(
        cls, rows: _Rows, micro: _Micro, position: _Integers, *, initial: int, timed: bool, partial: bool
    ) -> Self: ...

type _WriterChoices = list[tuple[int, int, int]]
"""(reader, key, writer) of reads whose value several transactions wrote."""
type _ExcludedWriters = list[tuple[int, int, int, bool, int]]
"""Writers that a read cannot have read from: (reader, key, intervening writer, whether real time is needed to
exclude them, their number).

If they follow the reader, the third field is the reader itself.
"""

@final
class WeakLevelReport:
    """The result of checking a weak level (up to causal consistency)."""

    verdict: str
    """The verdict (holds or violated) or the stop reason (time, memory or interrupted)."""
    cases: list[tuple[_WriterChoices, list[tuple[_Link, list[_Link]]]]]
    """The proof of a violation: each possible assignment of writers to reads, with the resulting cycle."""
    core: list[int]
    """A subset of the transactions that violates the level on its own."""
    excluded_writers: _ExcludedWriters
    minimal: bool
    interrupted: bool
    """Whether Ctrl-C was pressed while the proof was being minimised."""

def check_weak_level(
    facts: Facts,
    level: str,
    base: str,
    *,
    seconds: float | None = None,
    memory: int | None = None,
    explain: float = 5.0,
) -> WeakLevelReport:
    """Check read-committed, monotonic-atomic-view, read-atomic or causal.

    If some reads have several possible writers, spend up to `explain` seconds on finding a small proof.
    """

@final
class StrongLevelReport:
    """The result of checking a strong level with an unknown version order."""

    verdict: str
    """The verdict (holds or violated) or the stop reason (time, memory or interrupted)."""
    order: list[int]
    """If it holds: the transactions in commit order, without the initial one."""
    open: int
    """If stopped early: the number of writer pairs left to the SAT solver."""
    conflicts: int
    core: list[int]
    """If violated: a subset of the transactions that violates the level on its own."""
    cases: list[
        tuple[
            _WriterChoices,
            list[tuple[int, int, int]],
            list[tuple[tuple[int, int, int], list[_Link]]],
            list[_Link],
        ]
    ]
    """The proof, if it was found in time. Its cases cover all possible writers and write orders.

    A case is (assumed writers, assumed write orders, lemmas, cycle). A write order is (earlier, later, key).
    A lemma is a write order with the cycle that the opposite order would close.
    """
    excluded_writers: _ExcludedWriters
    minimal: bool
    interrupted: bool
    """Whether Ctrl-C was pressed while the proof was being minimised."""

def check_strong_level(
    facts: Facts,
    level: str,
    base: str,
    *,
    seconds: float | None = None,
    memory: int | None = None,
    explain: float = 5.0,
) -> StrongLevelReport:
    """Check prefix, parallel-snapshot, snapshot-isolation or serializable.

    Spend up to `explain` seconds on the proof of a violation.
    """

def find_short_cycle(
    operations: int, sources: npt.NDArray[np.uint32], targets: npt.NDArray[np.uint32]
) -> list[int]:
    """Return the nodes of a cycle in order, or nothing. Only those below `operations` add to its length."""

def replay_timestamps(
    rows: tuple[_Integers, _Bytes, _Integers, _Integers, _Integers, _Integers],
    micro: _Micro,
    values: tuple[_Integers, _Integers],
    *,
    initial: int,
    serializable: bool,
    sessions: bool,
    time: bool,
) -> tuple[list[tuple[str, int, int, int]], list[tuple[str, int]], tuple[int, int, int, int]]:
    """Replay transactions in timestamp order.

    Args:
        rows: The process, outcome, invoked, returned, begin and commit columns.

    Returns:
        The anomalies, as (kind, row, micro-operation or -1, other row or -1); their counts by kind; and
        the numbers of transactions, reads, reads whose writer may lack timestamps, and committed
        transactions without timestamps.
    """

# -- session guarantees, causal consistency and staleness

@final
class Accesses:
    """The single reads and writes of a history. The input row of one is its index in `columns`."""

    def __new__(
        cls,
        columns: dict[str, Any],
        offsets: Any,
        items: Any,
        *,
        initial: int,
        guess: bool,
        tick: int = 1,
    ) -> Self:
        """Copy the columns, which `SessionAccesses` describes, and find the write that each read saw.

        Args:
            offsets: The start of each list value in `items`.
            initial: The code of the initial value.
            guess: Whether a read with several possible writers gets a likely one, instead of being dropped.
            tick: The units per nanosecond of the columns `started` and `ended`.
        """
    def counts(self) -> list[tuple[str, int]]:
        """Return statistics of the history as (name, count) pairs.

        Besides "reads", "writes", "sessions" and "keys", "evidence" counts the pairs of writes with a known
        order, and "contradictory" the keys whose version order is contradictory.
        """
    def unknown(self) -> tuple[bytes, bytes]:
        """Return the thin-air reads and the reads with several possible writers, as 64-bit arrays."""
    def sources(self) -> tuple[bytes, bytes]:
        """Return the input row and the source of each access, as 64-bit arrays.

        The source is the row of the write that was read, -1 for the initial value, or -2 for a write.
        """
    def cycles(self) -> list[list[int]]:
        """Return a cycle of writes, possibly empty, for up to 100 keys with a contradictory version order."""
    def find_violations(
        self, guarantee: str, *, seconds: float | None = None, memory: int | None = None
    ) -> tuple[list[tuple[int, int, int, list[int], list[tuple[int, int] | None], int]], str | None]:
        """Return the sessions that violate a guarantee, and the stop reason if the scan ended early.

        A violation is (session, operation, prior operation, cycle, reason for each edge, count). A reason is
        the pair of the session's operations that implies the edge.
        """
    def pattern(
        self, level: str, *, seconds: float | None = None, memory: int | None = None
    ) -> tuple[tuple[str, list[int], list[int], int, list[int]] | None, str | None]:
        """Return a bad pattern of `level`, if any, and the stop reason if the search ended early.

        A pattern is (name, operations, read that implies each edge or -1, session or -1 for all, operations
        behind derived edges).
        """
    def staleness(
        self, measure: str, *, seconds: float | None = None, memory: int | None = None
    ) -> tuple[list[tuple[int, int, int, str, list[list[int]]]], str | None]:
        """Return staleness bounds for each key that was read, and the stop reason, if any.

        An entry is (key number, lower bound, upper bound, kind of proof, versions). A version is [its write,
        its first access to complete, its last read], with -1 for none.
        """
    def check_both_bounds(
        self, versions: int, time: int, *, seconds: float | None = None, memory: int | None = None
    ) -> tuple[list[tuple[int, bool]], str | None]:
        """Return the keys that fail the combined version and time bound, and the stop reason, if any.

        Each key number comes with True if no valid order exists, or False if merely none was found.
        """
    def lags(self, measure: str) -> tuple[bytes, bytes, bytes]:
        """Return each read's input row and the lower and upper bounds of its staleness, as 64-bit arrays."""
    def prefix(
        self,
        *,
        sessions: bool = ...,
        versions: int | None = None,
        time: int | None = None,
        seconds: float | None = None,
        memory: int | None = None,
    ) -> tuple[bool | None, list[int], str | None]:
        """Check consistent prefix: there is one order of all writes such that every read sees a prefix.

        The arguments also require the session guarantees and staleness bounds. Return (verdict, cycle, stop
        reason). The verdict is None if undecided. The cycle of a violation is empty if exhaustive search
        proved it.
        """
    def find_later_writes(self, writes: Sequence[int]) -> list[tuple[int, int]]:
        """Return (write, later write) for each of `writes` that is known to be overwritten."""

# -- simulation. The following exist only on Linux for x86-64.

@final
class Supervisor:
    """Runs a program in virtual time; see `Machine`. It needs a single-threaded process of its own.

    Here and in the functions below, the OSError for a system call has the attributes `call` and `errno`.
    """

    def __new__(cls, folders: Sequence[str], is_isolated: bool) -> Supervisor: ...
    def start(
        self, command: Sequence[bytes], environment: Sequence[bytes], seed: int, loses_appended_data: bool
    ) -> tuple[str, int] | None:
        """If the program's addresses are random, return the call that failed to fix them, and its errno."""
    def add_program(self, command: Sequence[bytes], environment: Sequence[bytes]) -> None:
        """Start a further program beside the one that `start` has started."""
    def add_command(self, command: Sequence[bytes], environment: Sequence[bytes], number: int) -> None:
        """Start a process beside the program. The log reports its output and its end under `number`."""
    def set_project_folder(self, path: str) -> None:
        """Let the programs start in this folder from `create_project`, and hide its links from them."""
    def join_network(self, address: bytes) -> None:
        """Give the machine an IPv4 address. The input and the output of its turns are then segments."""
    def set_user(self, user: tuple[int, int] | None) -> None:
        """Set the user and the group of the programs that start from now on."""
    def add_stall(self, is_at_clock: bool, count: int, deadline: int, end: int) -> int:
        """See `Machine.stall_thread`. Return a number for `has_stalled`."""
    def has_stalled(self, number: int) -> bool: ...
    def sync_disk(self) -> None:
        """Make all files durable as they are."""
    def add_folder(self, path: str, overlay: tuple[str, Sequence[int]] | None) -> None:
        """Make this a machine of a crash test, and add the tested folder to its disk.

        `overlay` has the upper layer, and the devices of the folders, the lower files and the upper files.
        """
    def list_unmovable_folders(self) -> list[str]:
        """Return the folders that the overlay has refused to rename."""
    def fill_disk(self, has_last_block: bool) -> None:
        """Fail the calls that need space from now on. With `has_last_block`, the first may be cut short."""
    def watch_stores(self, names: list[str]) -> None:
        """Report each store to a shared mapping of these files as a change. Call it before `start`."""
    def has_missed_stores(self) -> bool:
        """Return whether the supervisor has had to stop watching them."""
    def count_fallible_syncs(self) -> int:
        """Return how many syncs of a watched program have had blocks to write."""
    def fail_sync(self, number: int) -> None:
        """Make one of the syncs fail that `count_fallible_syncs` counts. The first has the number 1."""
    def watch_stdout(self) -> None:
        """End a turn after each write to standard output, and mark it in the log, until the next `start`."""
    def has_threads(self) -> bool: ...
    def describe_last_sync(self) -> tuple[str, str]:
        """Return the call and the path of the sync in the last notice."""
    def list_mapped_files(self) -> list[str]:
        """Return the files of the disk that were mapped for writing."""
    def describe_unsynced(self) -> list[list[Any]]:
        """Return the journal, and the files that a power loss could change."""
    def observe_files(self) -> None:
        """Let a later description include the present versions of the files, as `describe_unsynced` does."""
    def serve_turns(self, descriptor: int) -> bytes:
        """Serve the requests for turns on a `Connection`, and return the first other message."""
    def log_calls(self) -> None:
        """Log the trapped calls, until `take_call_log`."""
    def take_call_log(self) -> bytes: ...
    def set_compiler(self, compile: Callable[[str], bytes | None]) -> None: ...
    def fix_host(self, files: list[tuple[str, bytes]], name: str | None) -> None:
        """Show these contents instead of the host's files, and this name instead of the host's."""
    def take_host_files(self) -> list[tuple[int, str]]:
        """Return the host's files that were read, each with the time of its first use."""
    def take_caveats(self) -> dict[str, Any]:
        """Return the fields of the `Caveats` since the last call."""
    def signal_programs(self, signal: int) -> None: ...
    def kill(self) -> None: ...
    def lose_power(self, seed: int) -> int:
        """Kill the program, discard a seeded part of what it has not synced, and count the losses."""

def share_code_searches() -> None: ...
def enter_namespaces() -> None:
    """Enter new namespaces for mounts and the network. The next child is process 1 in them."""

def set_up_namespaces(folders: Sequence[str], visible: Sequence[str]) -> None:
    """As process 1, make all files read-only, and replace `folders` by empty ones, except for `visible`."""

def mount_memory(path: str, size: int) -> None:
    """Mount an empty file system in memory, which has room for so many bytes."""

def mount_overlay(path: str, upper: str, work: str) -> None:
    """Cover a read-only folder with an overlay, whose changes go to `upper`."""

def mount_aliases(aliases: Sequence[tuple[str, str]]) -> None:
    """After `set_up_namespaces`, show the first folder of each pair at the second path too."""
