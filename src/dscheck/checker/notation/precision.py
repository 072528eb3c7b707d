"""How much of Python's data a model's states record, beyond the values of its variables.

Python programs can observe two things that `==` ignores: the order of a dict's keys, and whether two
containers are one object. Most models depend on neither, and recording them would multiply their states. So a
search starts without them, and watches for a dependence. If it finds one, it raises `NeedsPrecision`, and the
caller starts again with the same model at a higher precision:

    the search finds                                       the new precision has
    a method whose result changes with the order of keys   that variable in `ordered`      (key_order.py)
    a change to a container that may be shared             `keeps_sharing`                 (real_objects.py)
    such a change, if a process shares a variable's object that variable in `referenced`   (references.py)
    such a change, if a global shares the container        that global in `globals`        (global_objects.py)
    a function such as `heapq.heappush` on a variable      that variable in `real`         (real_objects.py)
    one such as `marshal.dumps` on a set or a constant     its holder in `exact`           (stand_ins.py)
    a mutable member or key, or an assigned subclass       that variable in `whole`        (variables.py)
    an object, or `is` on a constant                       `modules` or `singletons`      (singleton_watch.py)
    an import of a module that is not loaded yet           that module in `imports`        (code_index/)
    a remote call that is cancelled before it has run      `cancels_calls`                 (cancellation.py)
    a step whose outcome changes with the order of a set   that step in `set_orders`       (chosen_orders.py)

The precision only grows, so there are few such restarts.
"""

from collections.abc import Callable, Iterable, Mapping
from contextvars import ContextVar
from operator import or_
from typing import TYPE_CHECKING, Any, Final, NamedTuple, NewType

from dscheck.common.errors import ModelError

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model


HolderName = NewType("HolderName", str)
"""A variable with its owner's class, such as ``Server.log``, or a message class, such as ``Vote``.
`name_holder` returns it."""

QualifiedLabel = NewType("QualifiedLabel", str)
"""A variable or constant with its model's class, such as ``Raft.Server.log`` or ``Raft.leaders``.
`label_variable` returns it. A message class has only its name, ``Vote``; see `label_message_class`."""


class Precision(NamedTuple):
    """Each field is a flag or a set of names. A checkpoint stores them under these names."""

    ordered: frozenset[HolderName] = frozenset()
    """The variables, as `Class.name`, and the message classes whose dicts keep their order of insertion."""
    has_real_objects: bool = False
    """Whether tracked runs get built-in containers from all variables, as if all were in `real`."""
    keeps_sharing: bool = False
    """Whether states record which containers are one object."""
    keeps_all_orders: bool = False
    """Whether all dicts keep their order. A table's keys do so only if it is in `ordered`, since most tables
    never change their order; assigning one another order then raises `NeedsPrecision`."""
    globals: frozenset[str] = frozenset()
    """The names of the globals whose contents the states record. It needs `keeps_sharing`."""
    real: frozenset[QualifiedLabel] = frozenset()
    """The variables that give tracked runs a built-in container instead of a proxy; see `label_variable`."""
    exact: frozenset[QualifiedLabel] = frozenset()
    """The variables and message classes whose sets are plain ones, and the constants that are not read-only.
    A method that uses such a variable does not run directly."""
    whole: frozenset[QualifiedLabel] = frozenset()
    """The container variables that are stored as one value; for a table, each of its entries is."""
    modules: frozenset[str] = frozenset()
    """The modules of the classes in the state, if it has objects. Their code counts as the model's."""
    singletons: frozenset[str] = frozenset()
    """The constants that are singletons although they are compared by content."""
    changed_singletons: frozenset[str] = frozenset()
    """The constants that are no singletons, since a step changes them."""
    referenced: frozenset[HolderName] = frozenset()
    """The variables, as `Class.name`, to whose objects the frames of processes refer by name."""
    imports: frozenset[str] = frozenset()
    """The user's modules that a step is the first to import. They are loaded before the search."""
    cancels_calls: bool = False
    """Whether the requests of cancelled calls are messages, which have a handler."""
    set_orders: frozenset[str] = frozenset()
    """The names of the steps in which the order of each set is a choice."""

    def keeps_order(self, label: HolderName) -> bool:
        return self.keeps_all_orders or label in self.ordered

    def join(self, other: Precision) -> Precision:
        """Return the least precision that includes both. Sharing needs all else."""
        joined = Precision._make(map(or_, self, other))
        if joined.keeps_sharing:
            return joined._replace(has_real_objects=True, keeps_all_orders=True, referenced=frozenset())
        return joined

    def has_same_states(self, other: Precision) -> bool:
        """Return whether the two differ only in the objects and modules that methods get."""
        return self._replace(real=other.real, exact=other.exact, imports=other.imports) == other

    def to_json(self) -> dict[str, bool | list[str]]:
        return {name: one if isinstance(one, bool) else sorted(one) for name, one in self._asdict().items()}

    @classmethod
    def from_json(cls, stored: Mapping[str, Any]) -> Precision:
        """A field that an earlier release did not store has its default."""
        return cls._make(
            type(default)(stored.get(name, default)) for name, default in cls()._asdict().items()
        )


def label_variable(owner: Any, name: str) -> QualifiedLabel:
    """Return the name of a variable in `real`, `exact` and `whole`: ``Raft.leaders`` or ``Raft.Server.log``.

    It includes the model's class, since a model and the one that it refines may have nodes of one class.
    """
    model = owner.layout.model
    label = f"{type(owner).__name__}.{name}"
    return QualifiedLabel(label if owner is model else f"{type(model).__name__}.{label}")


def label_message_class(cls: type) -> QualifiedLabel:
    """Return the name of a message class in `exact`: ``Vote``."""
    return QualifiedLabel(cls.__name__)


class NeedsPrecision(ModelError):  # noqa: N818 - the model is not wrong
    """The states lack something that the model depends on. The message is for callers that cannot restart."""

    def __init__(
        self, message: str, precision: Precision | None = None, lines: Iterable[tuple[str, int]] = ()
    ) -> None:
        super().__init__(message)
        self.precision = precision or Precision()
        self.lines = sorted(lines)
        """The model's lines that may have caused it, if no traceback shows them."""
        self.method = ""
        """The method whose tracked run has raised it, if any."""


MEMBERS: Final = "<members>"
"""Among the labels of what a search must not split, it turns off all member choices."""


class CannotSplit(NeedsPrecision):
    """A search has split some values or methods into parts, and must start again with these whole."""

    def __init__(self, labels: Iterable[str]) -> None:
        self.labels = frozenset(labels)
        super().__init__(f"cannot split {', '.join(sorted(self.labels))}")


requested_precision: ContextVar[Precision] = ContextVar("the precision of new models", default=Precision())  # noqa: B039


def raise_precision(current: Precision, error: NeedsPrecision) -> Precision:
    """Return the precision that an error calls for. Raise the error if that is the current one."""
    if (precision := current.join(error.precision)) == current:
        raise error
    return precision


def repeat_precisely[T](function: Callable[[Precision], T], precision: Precision) -> T:
    """Call a function with a precision, and again with a higher one whenever it needs that."""
    while True:
        try:
            return function(precision)
        except NeedsPrecision as error:
            precision = raise_precision(precision, error)


def with_precision(model: Model, precision: Precision) -> Model:
    """Return an instance of the same model, with the same parameters, that has at least this precision."""
    if (precision := precision.join(model.layout.precision)) == model.layout.precision:
        return model
    with requested_precision.set(precision):
        return type(model)(**model.params)


def call_precisely[T](function: Callable[[Model], T], model: Model) -> T:
    """Call a function with the model, and again with a more precise instance whenever it needs one."""
    return repeat_precisely(
        lambda precision: function(with_precision(model, precision)), model.layout.precision
    )
