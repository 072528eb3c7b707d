"""Revisions of catalogue models, and their effect on subclasses.

`dscheck.models._revisions` lists the changes of each model. A former revision is made of mixins that undo the
later changes. They go between the catalogue's classes and a user's subclasses, which thus get it too.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from functools import cache
from importlib import import_module
from inspect import isfunction
from types import CodeType
from typing import Any, Final, NamedTuple, TypeVar, cast

from dscheck.checker.notation.annotations import copy_local_names
from dscheck.checker.notation.marks import declared_in, mark_of
from dscheck.checker.notation.members import ABSENT, list_members
from dscheck.checker.notation.parameters import FaultBudget
from dscheck.checker.notation.properties import PROPERTIES
from dscheck.common.errors import ModelError

_Class = TypeVar("_Class", bound=type)
_CATALOGUE: Final = "dscheck.models."
_TABLE: Final = "dscheck.models._revisions"
_REVISION: Final = "__dscheck_revision__"
_CONFLICT: Final = "__dscheck_conflict__"


class Change(NamedTuple):
    """The difference between a revision of a model and the next. Names are separated by spaces."""

    required: str = ""
    """New properties that state the protocol's behaviour, so that a subclass must satisfy them too."""
    advisory: str = ""
    """New properties that describe the catalogue's implementation, which a correct subclass may replace."""
    correction: str = ""
    """How its parameters, variables, steps or earlier properties changed."""
    undone_by: str = ""
    """The module with the mixins that undo the correction."""

    @property
    def new_properties(self) -> list[str]:
        return [*self.required.split(), *self.advisory.split()]


class _ModelChange(NamedTuple):
    """A change that ended the revision `revision` of the model in `module`."""

    module: str
    revision: int
    change: Change

    @property
    def model(self) -> str:
        return self.module.rpartition(".")[2]

    def list_mixins(self, cls: type) -> list[type]:
        """Return the subclass of `cls` that undoes this change, if there is one."""
        mixins = import_module(f"{_TABLE}.{self.change.undone_by}").MIXINS if self.change.undone_by else ()
        return [mixin for mixin in mixins if mixin.__bases__[0] is cls]

    def list_new_names(self, cls: type) -> list[str]:
        """Return the members that this change added to the body of `cls`."""
        properties = self.change.new_properties if cls.__module__ == self.module else []
        undone = (member for mixin in self.list_mixins(cls) for member in vars(mixin).items())
        others = [name for name, value in undone if value is ABSENT]
        return [name for name in (*properties, *others) if name in vars(cls)]


def _is_in_catalogue(cls: type) -> bool:
    return cls.__module__.startswith(_CATALOGUE)


def _list_changes(model: type) -> list[_ModelChange]:
    """Return all changes of the catalogue models that a class is or inherits from."""
    modules = dict.fromkeys(base.__module__ for base in model.__mro__ if _is_in_catalogue(base))
    return [
        _ModelChange(module, revision, change)
        for module in modules
        for revision, change in enumerate(import_module(_TABLE).CHANGES.get(module.rpartition(".")[2], ()), 1)
    ]


def _list_applied(model: type) -> list[_ModelChange]:
    revision = find_revision(model) or 0
    return [one for one in _list_changes(model) if one.revision < revision]


def _list_undone(model: type) -> list[_ModelChange]:
    revision = find_revision(model) or 0
    return [one for one in _list_changes(model) if one.revision >= revision]


def find_revision(model: type) -> int | None:
    """Return the revision of the catalogue model that a class is or inherits from; None if there is none."""
    if not any(map(_is_in_catalogue, model.__mro__)):
        return None
    latest = 1 + max((one.revision for one in _list_changes(model)), default=0)
    return getattr(model, _REVISION, latest)


def at_revision(model: _Class, revision: int) -> _Class:
    """Return a catalogue model, or a subclass of one, as it was in a former revision.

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
    later = tuple(one for one in _list_applied(model) if one.revision >= revision)
    return cast(_Class, _undo(model, revision, later))


def match_revision(node: _Class, model: type) -> _Class:
    """Return a node class as it was in the revision of `model`."""
    revision = getattr(model, _REVISION, None)
    if revision is None or getattr(node, _REVISION, None) == revision:
        return node
    return cast(_Class, _undo(node, revision, tuple(_list_undone(model))))


@cache
def _undo(cls: Any, revision: int, changes: tuple[_ModelChange, ...]) -> Any:
    """Return a subclass of the same name without the changes, or the class itself if none affects it."""
    mixins = [mixin for one in changes for mixin in one.list_mixins(cls)]
    bases = [undone for base in cls.__bases__ if (undone := _undo(base, revision, changes)) is not base]
    absent = {name: ABSENT for one in changes for name in one.list_new_names(cls)}
    if not (mixins or bases or absent):
        return cls
    identity = {"__module__": cls.__module__, "__qualname__": cls.__qualname__, "__doc__": cls.__doc__}
    former = type(cls.__name__, (*(mixins or [cls]), *bases), {**identity, **absent, _REVISION: revision})
    copy_local_names(cls, former)
    return former


def find_uncorrected(model: type, revision: int | None) -> int | None:
    """Return the revision of a saved trace if it needs it: a later change did more than add properties."""
    later = (one for one in _list_applied(model) if revision is not None and one.revision >= revision)
    return revision if any(one.change.correction for one in later) else None


def list_missing_properties(model: type) -> list[str]:
    """Return the properties that only later revisions have."""
    return list(dict.fromkeys(name for one in _list_undone(model) for name in one.change.new_properties))


def describe_former_revision(model: type) -> str:
    """Return a note that a later revision exists; empty for the latest."""
    if not (undone := _list_undone(model)):
        return ""
    corrections = "; ".join(one.change.correction for one in undone if one.change.correction)
    note = (
        f"this is revision {find_revision(model)} of the catalogue's {undone[0].model}, "
        f"and a corrected one exists ({corrections or 'it has more properties'})"
    )
    conflict = getattr(model, _CONFLICT, "")
    return f"{note}, but conflicts with the subclass: {conflict}" if conflict else note


# -- subclasses


def list_new_properties(model: type) -> list[str]:
    """Return the properties that a revision after the first added, unless a subclass has its own."""
    added = {name for one in _list_applied(model) for name in one.change.new_properties}
    return [one.name for one in declared_in(model) if one.name in added and _is_in_catalogue(one.owner)]


def list_advisory_properties(model: type) -> list[str]:
    """Return the new properties that a user's subclass inherits, and need not satisfy.

    If it has a specification of its own, these are all of them: it is a mutant for an older property, or has
    removed or replaced one.
    """
    if _is_in_catalogue(model) or not (inherited := list_new_properties(model)):
        return []
    changes = [one.change for one in _list_applied(model)]
    added = {name for change in changes for name in change.new_properties}
    members = [member for member in list_members(model) if member[1] not in added]
    original = {name for owner, name, value in members if _is_in_catalogue(owner) and _is_property(value)}
    breaks = getattr(model, "breaks", None)
    redefined = {name for owner, name, _ in members if not _is_in_catalogue(owner)}
    has_own_specification = vars(model).get("breaks") in (*original, "deadlock") or original & redefined
    advisory = {name for change in changes for name in change.advisory.split()}
    return [name for name in inherited if name != breaks and (has_own_specification or name in advisory)]


def _is_property(value: object) -> bool:
    mark = mark_of(value)
    return mark is not None and mark.kind in (*PROPERTIES, "ends")


def check_new_names(model: type, nodes: Iterable[type]) -> None:
    """Raise ModelError if a subclass uses a name for its own purpose that a later revision added."""
    if _is_in_catalogue(model) or not (changes := _list_applied(model)):
        return
    classes = dict.fromkeys([model, *nodes])
    added = {
        (base, name): vars(base)[name]
        for cls in classes
        for base in filter(_is_in_catalogue, cls.__mro__)
        for one in changes
        for name in one.list_new_names(base)
    }
    own = [member for cls in classes for member in list_members(cls) if _is_users(member[0])]
    used = {name for _, _, value in own for name in _iter_names(value)}
    if (used - {name for _, name, _ in own}) & {name for _, name in added}:
        return  # it uses new members, so it was written for this revision
    for (base, new_name), new_value in added.items():
        for owner, name, value in own:
            is_inherited = name == new_name and any({owner, base} <= set(cls.__mro__) for cls in classes)
            if is_inherited and _conflicts(value, new_value, is_used=name in used):
                raise ModelError(f"it has a member `{name}` too; rename {owner.__name__}.{name}")


def _is_users(cls: type) -> bool:
    return not cls.__module__.startswith("dscheck.") and cls is not object


def _conflicts(own: Any, added: Any, *, is_used: bool) -> bool:
    """Return whether a subclass's member is neither an override of the added one nor a replacement."""
    if isinstance(added, FaultBudget):
        return own is not None and not (isinstance(own, FaultBudget) and own.fault == added.fault)
    if mark_of(added) and (mark_of(own) or not isfunction(own)):  # the catalogue does not call these
        return False
    code, added_code = _find_code(own), _find_code(added)
    if type(own) is not type(added) or code is None or added_code is None:
        return True
    # A helper is called by the subclass itself, and an override by the catalogue or the checker.
    return code.co_argcount != added_code.co_argcount or (is_used and "super" not in code.co_names)


def _find_code(member: object) -> CodeType | None:
    function = member.fget if isinstance(member, property) else member
    return function.__code__ if isfunction(function) else None


def _iter_names(member: object) -> Iterator[str]:
    """Yield the attribute names and global names that a method uses."""
    code = member if isinstance(member, CodeType) else _find_code(member)
    if code is not None:
        yield from code.co_names
        for constant in code.co_consts:
            yield from _iter_names(constant)


def list_fallbacks(model: type) -> list[type]:
    """Return a user's subclass in each former revision, latest first."""
    current = None if _is_in_catalogue(model) else find_revision(model)
    return [at_revision(model, revision) for revision in range((current or 1) - 1, 0, -1)]


def record_conflict(fallback: type, error: ModelError) -> None:
    """Record why a subclass cannot have a later revision, for `describe_former_revision`."""
    setattr(fallback, _CONFLICT, str(error))
