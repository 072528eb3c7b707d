"""`Model`, the base class of all models.

Defining a subclass checks its declarations. Instantiating it resolves the parameters, runs `setup` to get the
nodes and initial states (`layout`), and resolves the annotations of its actions and properties.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Iterator, Mapping, Sized
from itertools import combinations
from typing import TYPE_CHECKING, Any, ClassVar, Literal, SupportsIndex, cast

from dscheck.checker.notation.annotations import capture_local_names
from dscheck.checker.notation.assertions import reject_conditions_as_messages, reject_stripped_asserts
from dscheck.checker.notation.behaviour import Behaviour
from dscheck.checker.notation.constants import (
    VariableOwner,
    check_names,
    freeze_class_constants,
)
from dscheck.checker.notation.lost_marks import LostMark, find_displaced_marks, find_lost_marks
from dscheck.checker.notation.marks import Declared, declared_in
from dscheck.checker.notation.messages import Message
from dscheck.checker.notation.network import NETWORK_KINDS, InFlight
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.parameters import Param, parameters_of, resolve_parameters
from dscheck.checker.notation.pinned import Count, PinnedCounterexample
from dscheck.checker.notation.properties import LIVENESS
from dscheck.checker.notation.run import current_run
from dscheck.checker.notation.setup import set_up
from dscheck.checker.notation.variables import variables_of
from dscheck.common.account import parse_accepted
from dscheck.common.annotations import strip_arguments
from dscheck.common.errors import ModelError
from dscheck.common.resources import collect_garbage_rarely

if TYPE_CHECKING:
    from collections.abc import Set

    from dscheck.checker.notation.layout import Layout
    from dscheck.checker.notation.setup import SetupRun


_MAX_NODES = 10_000
"""More nodes could not be searched, and creating them would outlast any time limit."""


class Model(VariableOwner):
    """A protocol. Subclass it, create nodes in `setup`, and mark methods with @action, @receive and @always.

    The constructor takes the values of parameters and budgets as keywords, and runs `setup`. It raises
    ModelError if the model or a value is invalid.
    """

    network: ClassVar[Literal["set", "bag", "persistent", "fifo"]] = "set"
    """The delivery semantics of the network.

    * "set": unordered; equal messages are merged.
    * "bag": unordered; each copy is delivered.
    * "persistent": a set that keeps delivered messages. This covers delay and duplication, and loss for
      safety properties only: liveness assumes that every message arrives.
    * "fifo": ordered for each pair of source and destination.
    """
    accepted_doubts: ClassVar[tuple[str, ...]] = ()
    """The names of the doubts that do not keep this model from passing, as for `--accept`."""
    mutants: ClassVar[list[type[Model]]] = []
    """The deliberately wrong variants that @mutant registered."""
    breaks: ClassVar[str | None] = None
    """In a mutant: the property that it must violate."""
    caught: ClassVar[PinnedCounterexample | None] = None
    """In a mutant: the parameters and length of its shortest counterexample."""
    pinned: ClassVar[tuple[Count, ...]] = ()
    """The expected numbers of states for some parameters, for tests. Subclasses do not inherit them."""
    params: dict[str, Any]
    """The value of every parameter and budget."""
    layout: Layout
    """Its nodes, its initial states, and the places of the state that hold its variables."""
    _setup_run: SetupRun | None = None
    """Collects the nodes and domains while `setup` runs; None at other times."""
    _behaviour: Behaviour
    _given_parameters: frozenset[str]
    """The names of those that were passed to the constructor."""

    def __init_subclass__(cls) -> None:
        super().__init_subclass__()
        capture_local_names(cls)  # annotations may name the locals of an enclosing function
        check_names(cls, Model)
        freeze_class_constants(cls)  # a mutable constant would be state that the search cannot see
        cls.mutants = []
        cls.pinned = vars(cls).get("pinned", ())
        if "__init__" in vars(cls):
            raise ModelError(
                f"{cls.__name__}.__init__: a model cannot define a constructor; write `def setup(self) -> "
                "None`, and param(...) for arguments"
            )
        if "accepted_doubts" in vars(cls):
            cls.accepted_doubts = parse_accepted(cls.accepted_doubts, f"{cls.__name__}.accepted_doubts")
        if cls.network not in tuple(NETWORK_KINDS):
            kinds = ", ".join(map(repr, NETWORK_KINDS))
            raise ModelError(f"{cls.__name__}.network = {cls.network!r}: write one of {kinds}")
        for name, variable in variables_of(cls).items():
            if not variable.durable:
                raise ModelError(
                    f"{cls.__name__}.{name}: only nodes crash, so a model has no volatile variables; write "
                    "var(...)"
                )

    def __init__(self, **params: Any) -> None:
        cls = type(self)
        _reject_lost_marks(find_lost_marks(cls, Model))
        _initialize(self, params)
        vars(self)["_given_parameters"] = frozenset(params)
        reject_conditions_as_messages(self)
        if not __debug__:
            reject_stripped_asserts(self)

    def setup(self) -> None:
        """Override this to create the nodes, declare domains and assign initial values.

        Each combination of `choose(...)` results gives one initial state.
        """

    def __repr__(self) -> str:
        return type(self).__name__

    def __reduce_ex__(self, protocol: SupportsIndex) -> Any:
        """Reject `copy` and `deepcopy` in a step or property."""
        if current_run() is not None:
            raise ModelError(
                f"{self}: a model cannot be copied; copy its variables or nodes, as in "
                "`old = deepcopy(self.log)`"
            )
        return super().__reduce_ex__(protocol)

    # -- in `setup`

    @property
    def in_setup(self) -> bool:
        """Whether `setup` is running."""
        return self._setup_run is not None

    def make[N: Node](self, kind: type[N], count: int, prefix: str) -> list[N]:
        """Create nodes, in `setup`: ``self.servers = self.make(Server, 3, "s")``.

        Args:
            kind: A subclass of Node.
            count: The number of nodes.
            prefix: The nodes are named by the prefix and a number from 1: s1, s2, s3.

        Returns:
            The new nodes.

        Raises:
            ModelError: An argument is invalid, a name is taken, or `setup` is not running.
        """
        kind = strip_arguments(kind)
        if not (isinstance(kind, type) and issubclass(kind, Node)):
            raise ModelError(
                f"make({kind!r}, ...): {kind!r} is not a class of nodes; write `class Server(Node)`"
            )
        if type(count) is not int or not 0 <= count <= _MAX_NODES:
            raise ModelError(
                f"make({kind.__name__}, {count!r}, ...): {count!r} is not a valid number of nodes; write an "
                f"int from 0 to {_MAX_NODES}"
            )
        return self._require_setup("make").make(kind, count, prefix)

    def remove(self, node: Node) -> None:
        """Remove a node, in `setup`, to build a topology that `make` alone cannot.

        Raises:
            ModelError: The model has no such node, or `setup` is not running.
        """
        self._require_setup("remove").remove(node)

    def domain(self, kind: Any, members: Iterable[Hashable]) -> None:
        """Declare the values of a type, in `setup`. Parameters annotated with the type range over them.

        Args:
            kind: The type, usually a NewType.
            members: All its values.

        Raises:
            ModelError: A member is not a valid value, or `setup` is not running.
        """
        self._require_setup("domain").domain(kind, members)

    def _require_setup(self, method: str) -> SetupRun:
        if self._setup_run is None:
            raise ModelError(f"{self}.{method}(...): nodes and domains are fixed after setup; call it there")
        return self._setup_run

    # -- in actions and properties

    def all[N: Node](self, kind: type[N]) -> list[N]:
        """Return the nodes of the class `kind` and its subclasses, in order of creation."""
        nodes = self.layout.nodes if self._setup_run is None else self._setup_run.nodes
        kind = strip_arguments(kind)
        return [node for node in nodes if isinstance(node, kind)]

    def pairs[N: Node](self, kind: type[N]) -> list[tuple[N, N]]:
        """Return every unordered pair of distinct nodes of the class `kind`."""
        return list(combinations(self.all(kind), 2))

    def is_majority(self, some: Sized, kind: type[Node]) -> bool:
        """Return whether `len(some)` exceeds half the number of nodes of the class `kind`."""
        return 2 * len(some) > len(self.all(kind))

    def in_flight[Msg: Message](self, kind: type[Msg] | None = None, /, **wanted: Hashable) -> Set[Msg]:
        """Return a read-only set of the messages in the network: ``self.in_flight(Vote, dst=s, term=2)``.

        Args:
            kind: The message class; subclasses are included.
            **wanted: Values that the fields must have.

        Raises:
            ModelError: `kind` is not a message class, or lacks one of the fields.
        """
        if kind is None:  # `kind=Vote` gives the class; after a positional class it is a field
            kind = cast("type[Msg]", wanted.pop("kind", None))
        kind = strip_arguments(kind)
        if not (isinstance(kind, type) and issubclass(kind, Message)):
            raise ModelError(
                f"in_flight({kind!r}): {kind!r} is not a class of messages; write one, such as "
                "in_flight(Vote)"
            )
        return cast("Set[Msg]", InFlight(kind, wanted))

    # -- for the checker

    @classmethod
    def parameters(cls) -> dict[str, Param]:
        """Return the declared parameters and budgets by name."""
        return parameters_of(cls)

    def declared(self, kind: str) -> list[Declared]:
        """Return the marked methods of one kind ("action", "always", ...), inherited ones first."""
        return self._behaviour.declared(kind)

    def instances_of(self, declared: Declared) -> Iterator[tuple[Any, ...]]:
        """Yield every argument tuple of a marked method other than a handler, in canonical order."""
        return self._behaviour.instances_of(declared)

    def handler(self, message: Message) -> Declared:
        """Return the handler of a message at its destination; raise ModelError if there is none."""
        return self._behaviour.handler(message)


def _reject_lost_marks(marks: Iterable[LostMark]) -> None:
    if mistakes := [lost.message for lost in marks if lost.is_certain]:
        raise ModelError(mistakes[0])


def _initialize(model: Model, params: Mapping[str, Any]) -> None:
    cls = type(model)
    values = resolve_parameters(cls, params)
    _check_budgets(cls, declared_in(cls))
    # A parameter becomes an ordinary attribute. A budget does not, because it is a variable.
    plain = {name: value for name, value in values.items() if isinstance(getattr(cls, name), Param)}
    vars(model).update(plain, params=values)
    with collect_garbage_rarely():
        set_up(model)
    _check_budgets(cls, model.layout.declared)  # again, with the properties of nodes
    for node_class in dict.fromkeys(map(type, model.layout.nodes)):
        _reject_lost_marks(find_displaced_marks(node_class))
    vars(model)["_behaviour"] = Behaviour(cls, model.layout)
    for start in model.layout.starts:
        for message in start.sent:
            model.handler(message)  # raises if there is no handler


def _check_budgets(cls: type[Model], methods: Iterable[Declared]) -> None:
    names: dict[str, str] = {}  # of the budgets, by fault
    for name, param in cls.parameters().items():
        if param.fault and names.setdefault(param.fault, name) != name:
            raise ModelError(
                f'{cls.__name__}: `{names[param.fault]}` and `{name}` both limit "{param.fault}"; keep one'
            )
    liveness = [declared.name for declared in methods if declared.kind in LIVENESS]
    if "lose" in names and cls.network == "persistent" and liveness:
        raise ModelError(
            f'{cls.__name__}.{names["lose"]}: a "persistent" network cannot lose a message, so {liveness[0]} '
            'would assume that all arrive; write network = "set", with budget("duplicate", 1) for duplicates'
        )
    for fault in ("lose", "duplicate"):
        if fault in names and cls.network == "persistent":
            raise ModelError(
                f'{cls.__name__}.{names[fault]}: a "persistent" network covers loss and duplication already; '
                f'remove budget("{fault}", ...), or write network = "set"'
            )
    if "restart" in names and "crash" not in names:
        raise ModelError(
            f"{cls.__name__}.{names['restart']}: only a crashed node restarts; "
            'add `crashes: int = budget("crash", 1)`'
        )
