"""Revisions of catalogue models, and their effect on subclasses.

`dscheck.models._revisions` lists the changes of each model. A former revision is made of mixins that undo the
later changes. They go between the catalogue's classes and a user's subclasses, which thus get it too.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from functools import cache
from importlib import import_module
from inspect import getattr_static, isfunction
from types import CodeType
from typing import Any, Final, NamedTuple, TypeVar, cast

from dscheck.checker.notation.annotations import copy_local_names
from dscheck.checker.notation.marks import declared_in, mark_of
from dscheck.checker.notation.members import ABSENT, list_members
from dscheck.checker.notation.parameters import FaultBudget
from dscheck.checker.notation.properties import LIVENESS, SAFETY
from dscheck.common.errors import ModelError

_Class = TypeVar("_Class", bound=type)
_CATALOGUE: Final = "dscheck.models."
_TABLE: Final = "dscheck.models._revisions"
_REVISION: Final = "__dscheck_revision__"
_FALLBACK: Final = "__dscheck_fallback__"


class Change(NamedTuple):
    """The difference between a revision of a model and the next. Names are separated by spaces."""

    required: str = ""
    """New properties that state the protocol's behaviour, so that a subclass must satisfy them too."""
    advisory: str = ""
    """New properties that describe the catalogue's implementation, which a correct subclass may replace."""
    helpers: str = ""
    """New methods that only the new properties call."""
    correction: str = ""
    """How its parameters, variables, steps or earlier properties changed."""
    undone_by: str = ""
    """The module with the mixins that undo the correction."""

    @property
    def new_properties(self) -> list[str]:
        return [*self.required.split(), *self.advisory.split()]


class _Fallback(NamedTuple):
    """The class that a former revision stands in for, and the reason."""

    original: type
    conflict: str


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
        listed = [*self.change.new_properties, *self.change.helpers.split()]
        methods = listed if cls.__module__ == self.module else []
        undone = (member for mixin in self.list_mixins(cls) for member in vars(mixin).items())
        others = [name for name, value in undone if value is ABSENT]
        return [name for name in (*methods, *others) if name in vars(cls)]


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
    later = tuple(one for one in _list_applied(model) if one.revision >= revision)
    former = _undo(model, revision, later)
    return cast(
        _Class, former if hasattr(former, _REVISION) else _derive(model, (model,), {_REVISION: revision})
    )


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
    former = _derive(cls, (*(mixins or [cls]), *bases), {**absent, _REVISION: revision})
    for base in filter(_is_users, cls.__mro__):
        for name, value in vars(base).items():
            if getattr_static(former, name) is ABSENT:  # a mixin that comes after the catalogue's class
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
    """Return the revision of a saved trace, if a correction lies between it and that of the class."""
    current = find_revision(model)
    if saved is None or current is None:
        return None
    first, last = sorted((saved, current))
    changes = (one.change for one in _list_applied(find_original(model)) if first <= one.revision < last)
    return saved if any(change.correction for change in changes) else None


def list_missing_properties(model: type) -> list[str]:
    """Return the properties that only later revisions have."""
    return list(dict.fromkeys(name for one in _list_undone(model) for name in one.change.new_properties))


def describe_former_revision(model: type) -> str:
    """Return a note that a later revision exists; empty for the latest."""
    if not (undone := _list_undone(model)):
        return ""
    corrections = "; ".join(one.change.correction for one in undone if one.change.correction)
    later = f"a corrected one exists ({corrections})" if corrections else "a later one has more properties"
    note = f"this is revision {find_revision(model)} of the catalogue's {undone[0].model}, and {later}"
    fallback: _Fallback | None = getattr(model, _FALLBACK, None)
    return f"{note}; the subclass conflicts with that: {fallback.conflict}" if fallback else note


def explain_violation(model: type, name: str) -> str:
    """Return a note if a user's subclass may violate a property only because the catalogue has changed."""
    changes = [] if _is_in_catalogue(model) or hasattr(model, _REVISION) else _list_applied(model)
    if not changes or name == getattr(model, "breaks", None):
        return ""
    base = changes[0].model
    if name in list_new_properties(model):
        return (
            f"{name} is newer than revision 1 of the catalogue's {base}; if it does not apply to "
            f"this subclass, write `{name} = None` there"
        )
    if corrections := "; ".join(one.change.correction for one in changes if one.change.correction):
        return (
            f"the catalogue's {base} was corrected ({corrections}); if this subclass was written for "
            "revision 1, base it on dscheck.models.at_revision(..., 1)"
        )
    return ""


# -- subclasses


def list_new_properties(model: type) -> list[str]:
    """Return the properties that a revision after the first added, unless a subclass has its own."""
    added = {name for one in _list_applied(model) for name in one.change.new_properties}
    return [one.name for one in declared_in(model) if one.name in added and _is_in_catalogue(one.owner)]


def list_advisory_properties(model: type) -> list[str]:
    """Return the new properties that a user's subclass inherits, and need not satisfy.

    If it has a weaker specification, these are all of them: it is a mutant for an original property, or has
    removed one other than a goal.
    """
    if _is_in_catalogue(model) or not (inherited := list_new_properties(model)):
        return []
    changes = [one.change for one in _list_applied(model)]
    added = {name for change in changes for name in change.new_properties}
    kinds = {
        name: mark.kind
        for owner, name, value in list_members(model)
        if _is_in_catalogue(owner) and (mark := mark_of(value)) and name not in added
    }
    removed = kinds.keys() - {one.name for one in declared_in(model)}
    has_removed = any(kinds[name] in (*SAFETY, *LIVENESS) for name in removed)
    is_weaker = has_removed or vars(model).get("breaks") in (*kinds, "deadlock")
    advisory = {name for change in changes for name in change.advisory.split()}
    breaks = getattr(model, "breaks", None)
    return [name for name in inherited if name != breaks and (is_weaker or name in advisory)]


def find_conflict(model: type, nodes: Iterable[type]) -> str:
    """Return the reason why a user's subclass seems written for a former revision; empty if it does not."""
    if _is_in_catalogue(model) or hasattr(model, _REVISION) or not (changes := _list_applied(model)):
        return ""
    classes = dict.fromkeys([model, *nodes])
    bases = [(cls, base) for cls in classes for base in cls.__mro__ if _is_in_catalogue(base)]
    added = [(cls, base, name) for cls, base in bases for one in changes for name in one.list_new_names(base)]
    own = {cls: [member for member in list_members(cls) if _is_users(member[0])] for cls in classes}
    members = [member for of_class in own.values() for member in of_class]
    used = {name for _, _, value in members for name in _iter_names(value)}
    defined = {name for _, name, _ in members}
    new_names = {name for _, _, name in added}
    if new_names & (used - defined):  # it uses new members, so it was written for this revision
        return ""
    for cls, base, new_name in added:
        for owner, name, value in own[cls]:
            is_hidden = cls.__mro__.index(owner) > cls.__mro__.index(base)
            if name == new_name and (is_hidden or _conflicts(value, vars(base)[name], is_used=name in used)):
                return f"both define `{name}`, so rename {owner.__name__}.{name}"
    mixins = (mixin for _, base in bases for one in changes for mixin in one.list_mixins(base))
    has_other_network = any("network" in vars(mixin) for mixin in mixins)
    if has_other_network and "network" in defined and new_names.isdisjoint(defined):
        return (
            "it sets the network, which the correction replaced; to get both, base it on at_revision(..., 2)"
        )
    return ""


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


def iter_fallbacks(model: type, conflict: str) -> Iterator[type]:
    """Yield a user's subclass in each former revision, latest first, unless it has chosen one."""
    is_free = not _is_in_catalogue(model) and not hasattr(model, _REVISION)
    for revision in reversed(range(1, find_revision(model) or 1) if is_free else ()):
        yield _make_fallback(model, revision, conflict)


@cache
def _make_fallback(model: type, revision: int, conflict: str) -> type:
    return _derive(model, (at_revision(model, revision),), {_FALLBACK: _Fallback(model, conflict)})
