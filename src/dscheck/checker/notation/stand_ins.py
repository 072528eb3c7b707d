"""Finds out whether a run has noticed a *stand-in*: an object that imitates a built-in container.

    stand-in                                  is replaced if its variable or attribute is in
    a proxy                                   `Precision.real`
    a `SortedSet`, a read-only constant       `Precision.exact`, which replaces a proxy too

A library may reject a stand-in, or treat it differently. So the owner of a run repeats it under a
`Replacement`, which gives it real objects. If the outcome differs, it is repeated with fewer of them, to find
those that it needs. For `heappush(self.jobs, len(self.votes))`:

    replaced         outcome
    nothing          TypeError
    jobs, votes      a write of `jobs`
    votes            TypeError
    jobs             a write of `jobs`       so the search starts again with `jobs` in `Precision.real`

A plain set also differs from a `SortedSet` by its order, which must not count. So at the level "exact", a set
that is not replaced becomes a `HashOrderedSet`, which differs only by its class.
"""

import re
from collections.abc import Callable, Container
from contextvars import ContextVar
from traceback import format_exception_only
from typing import TYPE_CHECKING, Any, Final, Literal

from dscheck._engine import Packed, list_containers
from dscheck.checker.notation.codec import HashOrderedSet, SortedSet, is_constant
from dscheck.checker.notation.key_order import current_variation
from dscheck.checker.notation.precision import NeedsPrecision, Precision, QualifiedLabel, label_variable
from dscheck.common.errors import ControlFlow, HiddenState, ModelError
from dscheck.common.formatting import join_with_and
from dscheck.common.limits import raise_if_out_of_memory

if TYPE_CHECKING:
    from dscheck.checker.notation.layout import Layout

Level = Literal["real", "exact"]

_ADDRESS: Final = re.compile(r"\b0x[0-9a-fA-F]+")


class Replacement:
    """Says which stand-ins a run does without: at this level, those with the labels in `only`, or all."""

    def __init__(self, level: Level, only: Container[QualifiedLabel] | None = None) -> None:
        self.level, self._only = level, only
        self.replaced: set[QualifiedLabel] = set()
        """The labels of those that the run has met."""

    def replaces(self, level: Level, label: QualifiedLabel) -> bool:
        if level != self.level:
            return level == "real"
        if self._only is not None and label not in self._only:
            return False
        self.replaced.add(label)
        return True

    def call(self, function: Callable[[], object]) -> object:
        token = current_replacement.set(self)
        try:
            return function()
        finally:
            current_replacement.reset(token)


current_replacement: ContextVar[Replacement | None] = ContextVar("the replacement in runs", default=None)


# -- the comparison


def confirm_error(error: BaseException, repeat: Callable[[], object]) -> None:
    """Raise NeedsPrecision unless the exception of a run recurs on real objects. `repeat` makes a new run."""
    if isinstance(error, NeedsPrecision | HiddenState | ControlFlow | KeyboardInterrupt | MemoryError):
        return
    if current_variation.get() is not None:  # the audit will raise the precision, and the error then recurs
        return

    def find_error() -> object:
        return describe_outcome(repeat)[1]

    try:
        if not isinstance(error, ModelError):
            compare_with_real_objects(find_error, _describe_error(error))
        elif Replacement("real").call(find_error) is None:  # a proxy's message is better than any other error
            _compare_at("real", lambda: find_error() is None, usual=False)
    except NeedsPrecision as needed:
        raise needed from error  # its traceback has the line that needs a real object


def describe_outcome(perform: Callable[[], object]) -> tuple[object, object]:
    """Return the result of a run, and a description of its exception. A failed guard gives None for both."""
    try:
        return perform(), None
    except NeedsPrecision, KeyboardInterrupt:
        raise
    except ControlFlow:
        return None, None
    except BaseException as raised:
        raise_if_out_of_memory(raised)
        return None, _describe_error(raised)


def compare_outcomes(perform: Callable[[], object]) -> None:
    """Like `compare_with_real_objects`. A rule of the notation that only they break does not count."""
    expected = describe_outcome(perform)

    def evaluate() -> object:
        _, error = outcome = describe_outcome(perform)
        is_refused = isinstance(error, tuple) and issubclass(error[0], ModelError)
        return expected if is_refused else outcome

    compare_with_real_objects(evaluate, expected)


def _describe_error(error: BaseException) -> object:
    return type(error), _ADDRESS.sub("", "".join(format_exception_only(error)))


def compare_with_real_objects(evaluate: Callable[[], object], expected: object) -> None:
    """Raise NeedsPrecision if a run has another outcome on real objects.

    `evaluate` makes a new run, and returns its outcome. With stand-ins, that was `expected`.
    """
    if Replacement("exact").call(evaluate) != expected and evaluate() == expected:
        _compare_at("real", evaluate, expected)
        _compare_at("exact", evaluate, Replacement("exact", ()).call(evaluate))


def _compare_at(level: Level, evaluate: Callable[[], object], usual: object) -> None:
    """Raise NeedsPrecision for the labels that it takes to get another outcome than the usual one."""
    replacement = Replacement(level)
    if (outcome := replacement.call(evaluate)) == usual:
        return
    needed = replacement.replaced
    for label in sorted(needed):
        if Replacement(level, needed - {label}).call(evaluate) == outcome:
            needed = needed - {label}
    if labels := frozenset(needed):  # otherwise the outcome depends on hidden state, which has its own audit
        raise NeedsPrecision(
            f"a function needs a built-in container, and is given {join_with_and(sorted(labels))}; pass it a "
            "deepcopy(...), and assign that afterwards",
            Precision(real=labels) if level == "real" else Precision(exact=labels),
        )


# -- sets


def may_replace_sets(layout: Layout) -> bool:
    return bool(layout.precision.exact) or current_replacement.get() is not None


def find_set_class(layout: Layout, label: QualifiedLabel) -> type[set[Any]]:
    """Return the class that the current run gets for the sets of a variable or class of messages."""
    if label in layout.precision.exact:
        return set
    replacement = current_replacement.get()
    if replacement is None or replacement.level != "exact":
        return SortedSet
    return set if replacement.replaces("exact", label) else HashOrderedSet


def create_sets(packed: Packed, layout: Layout, label: QualifiedLabel) -> dict[int, Any]:
    """Return empty sets for `Heap.thaw` to fill, by their positions among the containers of a value."""
    containers = {id(container): container for container in list_containers(packed.thaw())}
    positions = [position for position, one in enumerate(containers.values()) if type(one) is SortedSet]
    if not positions or (cls := find_set_class(layout, label)) is SortedSet:
        return {}
    return {position: cls() for position in positions}


# -- constants


class PlainConstants:
    """Built-in copies of the read-only constants that a model's code names, as attributes of their owners."""

    def __init__(self, layout: Layout, may_use: Callable[[str], bool]) -> None:
        self._layout, self._may_use = layout, may_use
        self._copies: dict[int, tuple[Any, Any]] = {}
        """By id: each constant, with its copy."""
        self._class_constants: dict[type, list[str]] = {}

    def install_exact(self) -> None:
        """Replace those in `Precision.exact`. Like any other mutable attribute, they are then watched."""
        if exact := self._layout.precision.exact:
            self._install(exact.__contains__)

    def lend(self, replacement: Replacement) -> Callable[[], None]:
        """Replace some for one run. Return the function that restores them."""
        replaced = self._install(lambda label: replacement.replaces("exact", label))

        def restore() -> None:
            for attributes, name, original in replaced:
                if original is None:
                    attributes.pop(name, None)
                else:
                    attributes[name] = original

        return restore

    def _install(
        self, is_selected: Callable[[QualifiedLabel], bool]
    ) -> list[tuple[dict[str, Any], str, Any]]:
        replaced = []
        for owner in (self._layout.model, *self._layout.nodes):
            attributes = vars(owner)
            for name in filter(self._may_use, [*attributes, *self._list_class_constants(type(owner))]):
                constant = attributes[name] if name in attributes else getattr(type(owner), name)
                if is_constant(constant) and is_selected(label_variable(owner, name)):
                    replaced.append((attributes, name, attributes.get(name)))
                    attributes[name] = self._copy(constant)
        return replaced

    def _list_class_constants(self, cls: type) -> list[str]:
        if cls not in self._class_constants:
            members = (member for base in cls.__mro__ for member in vars(base).items())
            self._class_constants[cls] = [name for name, value in members if is_constant(value)]
        return self._class_constants[cls]

    def _copy(self, value: Any) -> Any:
        if not is_constant(value):
            return value
        if id(value) not in self._copies:
            if isinstance(value, dict):
                copy: Any = {name: self._copy(item) for name, item in value.items()}
            else:
                copy = set(value) if isinstance(value, set) else list(map(self._copy, value))
            self._copies[id(value)] = value, copy
        return self._copies[id(value)][1]
