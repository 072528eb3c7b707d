"""Revisions of catalogue models: builds the class of a model as it was in an earlier release.

A released model never changes in place, because stored traces and users' subclasses depend on it. The
catalogue's source is the latest revision, and `dscheck.models._revisions` lists the `Change` from each
revision to the next. For example, revision 2 of Raft corrected the model and added `follower_commits`:

    at_revision(Raft, 1)    a generated subclass, also named Raft. It hides `follower_commits`, and
                            inherits from a mixin in _revisions/raft_1.py, which undoes the correction.
    at_revision(Mine, 1)    the same for a user's `class Mine(Raft)`. The mixin comes between Mine and Raft
                            in the method resolution order, so the user's overrides still apply.

A *mixin* here is a subclass of one catalogue class, with the former versions of its members. To *hide* a
member, a subclass sets its name to `ABSENT`, and then behaves as if its bases had never defined it.

A user's subclass that was written for an earlier release may conflict with the latest revision. `Model` then
tries the earlier revisions by itself. A class that is generated for this purpose is a *fallback*.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from functools import cache
from importlib import import_module
from inspect import getattr_static
from typing import Any, Final, NamedTuple, cast

from dscheck._compat.catalogue import is_in_catalogue
from dscheck.checker.notation.annotations import copy_local_names
from dscheck.checker.notation.members import ABSENT
from dscheck.common.errors import ModelError

_TABLE: Final = "dscheck.models._revisions"
_REVISION: Final = "__dscheck_revision__"
_FALLBACK: Final = "__dscheck_fallback__"


class Change(NamedTuple):
    """The difference between a revision of a model and the next. Names are separated by spaces."""

    properties: str = ""
    """New properties, which a subclass inherits."""
    helpers: str = ""
    """New methods that only the new properties call."""
    correction: str = ""
    """How its parameters, variables, steps or earlier properties changed."""
    undone_by: str = ""
    """The module with the mixins that undo the correction."""

    @property
    def new_properties(self) -> list[str]:
        return self.properties.split()


class _Fallback(NamedTuple):
    original: type
    conflict: str


class ModelChange(NamedTuple):
    """An entry of the table: the change from `revision` to the next, of the model in `module`."""

    module: str
    revision: int
    change: Change

    @property
    def model(self) -> str:
        return self.module.rpartition(".")[2]

    def list_mixins(self, cls: type) -> list[type]:
        mixins = import_module(f"{_TABLE}.{self.change.undone_by}").MIXINS if self.change.undone_by else ()
        return [mixin for mixin in mixins if mixin.__bases__[0] is cls]

    def list_new_names(self, cls: type) -> list[str]:
        """Return the members that this change added to the body of `cls`.

        The change lists the new properties and helpers of the model's own module. Any other new member is
        found by the `ABSENT` with which a mixin hides it.
        """
        listed = [*self.change.new_properties, *self.change.helpers.split()]
        methods = listed if cls.__module__ == self.module else []
        undone = (member for mixin in self.list_mixins(cls) for member in vars(mixin).items())
        others = [name for name, value in undone if value is ABSENT]
        return [name for name in (*methods, *others) if name in vars(cls)]


def is_user_class(cls: type) -> bool:
    return not cls.__module__.startswith("dscheck.") and cls is not object


def may_fall_back(model: type) -> bool:
    return not is_in_catalogue(model) and not hasattr(model, _REVISION)


def _list_changes(model: type) -> list[ModelChange]:
    modules = dict.fromkeys(base.__module__ for base in model.__mro__ if is_in_catalogue(base))
    entries = []
    for module in modules:
        changes = import_module(_TABLE).CHANGES.get(module.rpartition(".")[2], ())
        entries += [ModelChange(module, revision, change) for revision, change in enumerate(changes, 1)]
    return entries


def list_applied_changes(model: type) -> list[ModelChange]:
    """Return the changes that led to the revision of a class."""
    revision = find_revision(model) or 0
    return [entry for entry in _list_changes(model) if entry.revision < revision]


def _list_undone(model: type) -> list[ModelChange]:
    """Return the changes that came after the revision of a class."""
    revision = find_revision(model) or 0
    return [entry for entry in _list_changes(model) if entry.revision >= revision]


def find_revision(model: type) -> int | None:
    """Return the revision of the catalogue model that a class is or inherits from; None if there is none."""
    if not any(map(is_in_catalogue, model.__mro__)):
        return None
    latest = 1 + max((entry.revision for entry in _list_changes(model)), default=0)
    return getattr(model, _REVISION, latest)


def find_pinned_revision(model: type) -> int | None:
    """Return the revision of a class that `at_revision` has returned; None for others, such as a subclass."""
    revision: int | None = vars(model).get(_REVISION)
    return revision


def at_revision[Class: type](model: Class, revision: int) -> Class:
    """Return a catalogue model, or a subclass of one, as it is in one revision.

    A subclass of the result keeps that revision, in later releases too.

    Args:
        model: The class, such as `Raft`.
        revision: The number of the revision. Release 0.1.0 has revision 1 of each model.

    Raises:
        ModelError: The class has no such revision.
    """
    current = find_revision(model) if isinstance(model, type) else None
    if current is None:
        raise ModelError(f"at_revision({model!r}, ...): pass a catalogue model's class, or a subclass of one")
    if type(revision) is not int or not 1 <= revision <= current:
        raise ModelError(f"{model.__name__} has no revision {revision!r}; its latest is {current}")
    later = tuple(entry for entry in list_applied_changes(model) if entry.revision >= revision)
    former = _undo(model, revision, later)
    if not hasattr(former, _REVISION):  # nothing was undone, but subclasses must still keep the revision
        former = _derive(model, (model,), {_REVISION: revision})
    return cast(Class, former)


def match_revision[Class: type](node: Class, model: type) -> Class:
    """Return the class of a node, such as a Raft server, as it was in the revision of `model`."""
    revision = getattr(model, _REVISION, None)
    if revision is None or getattr(node, _REVISION, None) == revision:
        return node
    return cast(Class, _undo(node, revision, tuple(_list_undone(model))))


@cache
def _undo(cls: Any, revision: int, changes: tuple[ModelChange, ...]) -> Any:
    """Return a subclass of the same name without the changes, or the class itself if none affects it.

    It works recursively on the bases. For `class Mine(Raft)`, with a prime for each generated class:

        Raft'    has the base Mixin, which is a subclass of Raft. It hides the new names.
        Mine'    has the bases Mine and Raft'.

    The method resolution order is then Mine', Mine, Raft', Mixin, Raft. The cache ensures that all subclasses
    of Raft share one Raft'.
    """
    mixins = [mixin for entry in changes for mixin in entry.list_mixins(cls)]
    bases = [undone for base in cls.__bases__ if (undone := _undo(base, revision, changes)) is not base]
    absent = {name: ABSENT for entry in changes for name in entry.list_new_names(cls)}
    if not (mixins or bases or absent):
        return cls
    former = _derive(cls, (*(mixins or [cls]), *bases), {**absent, _REVISION: revision})
    # In `class Mine(Raft, Extra)`, the user's Extra may define a name that Raft gained later. Raft' comes
    # before Extra, and would hide that member too. So the member is copied into the generated class.
    for base in filter(is_user_class, cls.__mro__):
        for name, value in vars(base).items():
            if getattr_static(former, name) is ABSENT:
                setattr(former, name, value)
    return former


def _derive(cls: type, bases: tuple[type, ...], members: Mapping[str, Any]) -> type:
    """Return a subclass that results and messages cannot distinguish from `cls`."""
    identity = {"__module__": cls.__module__, "__qualname__": cls.__qualname__, "__doc__": cls.__doc__}
    derived = type(cls.__name__, bases, {**identity, **members})
    copy_local_names(cls, derived)
    return derived


def find_original(model: type) -> type:
    """Return the class that a fallback stands in for; any other class stands for itself."""
    fallback: _Fallback | None = vars(model).get(_FALLBACK)
    return model if fallback is None else fallback.original


def find_needed_revision(model: type, saved: int | None) -> int | None:
    """Return the revision in which a saved trace must be replayed; None if the class will do.

    `saved` is the revision of the trace. It is needed only if a correction lies between it and that of the
    class, because new properties do not change the steps.
    """
    current = find_revision(model)
    if saved is None or current is None:
        return None
    first, last = sorted((saved, current))
    changes = (
        entry.change for entry in list_applied_changes(find_original(model)) if first <= entry.revision < last
    )
    return saved if any(change.correction for change in changes) else None


def list_missing_properties(model: type) -> list[str]:
    return list(dict.fromkeys(name for entry in _list_undone(model) for name in entry.change.new_properties))


def describe_former_revision(model: type) -> str:
    """Return a note that a later revision exists; empty for the latest."""
    if not (undone := _list_undone(model)):
        return ""
    corrections = "; ".join(entry.change.correction for entry in undone if entry.change.correction)
    later = f"a corrected one exists ({corrections})" if corrections else "a later one has more properties"
    note = f"this is revision {find_revision(model)} of the catalogue's {undone[0].model}, and {later}"
    fallback: _Fallback | None = getattr(model, _FALLBACK, None)
    return f"{note}; the subclass conflicts with that: {fallback.conflict}" if fallback else note


def iter_fallbacks(model: type, conflict: str) -> Iterator[type]:
    """Yield a user's subclass in each former revision, latest first, unless it has chosen one.

    `conflict` says why the latest revision does not fit, for the note of `describe_former_revision`.
    """
    if may_fall_back(model):
        for revision in reversed(range(1, find_revision(model) or 1)):
            yield _make_fallback(model, revision, conflict)


@cache
def _make_fallback(model: type, revision: int, conflict: str) -> type:
    return _derive(model, (at_revision(model, revision),), {_FALLBACK: _Fallback(model, conflict)})
