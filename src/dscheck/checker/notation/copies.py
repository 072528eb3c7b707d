"""Snapshots of nodes, which `copy` and `deepcopy` return in a step or property.

    old = copy(s)       old.term keeps the value that s.term has here, and old == s
    s.term += 1         old.term is unchanged
    self.leader = old   stores s itself

A node is only an identifier, and its variables are in the state. So a snapshot is an object of a generated
subclass, with the values as ordinary attributes (`copy_node`). A state can refer only to the node itself, so
a snapshot that is stored in a variable or a message is replaced by its node (`restore_nodes`).

Up to release 0.2.0, a copy was the node itself, and making it read no variable. A checkpoint of that time can
be resumed only if each method reads what it read then. For that, copies are *live*: they read the node's
current values, and the run fails if a snapshot might have had other values (`check_live_copies`).
"""

from __future__ import annotations

import sys
from collections.abc import Mapping
from contextvars import ContextVar
from copy import deepcopy
from functools import cache, partial
from typing import Any

from dscheck.checker.notation.introspection import NodeCopy, Ranked, rebuild
from dscheck.checker.notation.run import Collection, Place, Run, current_run, name_holder, require_run
from dscheck.common.errors import ModelError
from dscheck.common.user_frames import is_user_code

_COPYING_MODULES = ("copy", "dscheck.checker.notation.constants")
"""A constant container implements `deepcopy` by calling that again."""

uses_live_copies: ContextVar[bool] = ContextVar("copies of nodes are live", default=False)


class CopyMismatch(ModelError):  # noqa: N818 - the model is not wrong
    """A checkpoint from before snapshots existed cannot be resumed with the current kind of copies."""


def copy_node(node: Any, variables: Mapping[str, object], *, is_deep: bool) -> Any:
    """Implement `Node.__copy__` and `Node.__deepcopy__`. Only they may call it: it counts stack frames.

    The keys of `variables` are the names of the node's variables. Outside a step or property, or if the node
    serves only as an identifier, the result is the node itself.
    """
    run = current_run()
    if run is None or node.layout.model.in_setup or not _is_requested_by_model():
        return node
    run.note_copy()
    original = node._original if isinstance(node, NodeCopy) else node
    if uses_live_copies.get():
        return node if isinstance(node, NodeCopy) else _make_live_copy(node, tuple(variables), run)
    node_class: type = type(original)
    copied: Any = object.__new__(_copy_class(node_class))
    attributes = vars(copied)
    attributes.update(vars(original), _original=original)
    for name in variables:
        attributes[name] = deepcopy(getattr(node, name)) if is_deep else getattr(node, name)
    # An assignment to a variable of the snapshot changes only the snapshot.
    attributes["_plain_writers"] = {name: partial(attributes.__setitem__, name) for name in variables}
    return copied


def _make_live_copy(node: Any, names: tuple[str, ...], run: Run) -> Any:
    node_class: type = type(node)
    copied: Any = object.__new__(_live_copy_class(node_class, names))
    writers = {name: partial(_write_live_copy, name, copied) for name in names}
    vars(copied).update(vars(node), _original=node, _run=run, _plain_writers=writers)
    return copied


@cache
def _live_copy_class(cls: type, names: tuple[str, ...]) -> type:
    readers = {name: property(partial(_read_live_copy, name)) for name in names}
    return type(cls)(cls.__name__, (_copy_class(cls),), readers)


def _read_live_copy(name: str, copied: Any) -> Any:
    """Read a variable of the original node, and note in the run if a snapshot might have another value."""
    run, node = require_run(name), copied._original
    if run is not copied._run:
        # `before(...)` evaluates its argument in a run of its own, on the state before the step. The copy
        # was made on one side of the step and is read on the other, so the values may differ.
        run.has_stale_copy = copied._run.has_stale_copy = True
    elif node.layout.variable(node, name).holds_value:  # an immutable value, and no container
        run.has_stale_copy |= run.has_changed(node, name)
    else:  # the container may still change before its content is read, so it is checked after the run
        run.shared_containers |= {(node, name)}
    return getattr(node, name)


def _write_live_copy(name: str, copied: Any, value: Any) -> None:
    # This changes the node, which an assignment to a snapshot would not.
    require_run(name).has_stale_copy = True
    setattr(copied._original, name, value)


def check_live_copies(run: Run) -> None:
    if run.has_stale_copy or any(run.has_changed(node, name) for node, name in run.shared_containers):
        raise CopyMismatch("a copy of a node differs from the node")


def _is_requested_by_model() -> bool:
    """Return whether the model's own code copies a node, or a list, tuple or dict of nodes.

    A node anywhere else, as in a record or a dict key, serves as an identifier and is not copied.
    """
    # Find the outermost call in the module `copy`. Its first argument is the whole object to copy.
    frame = sys._getframe(3)  # above `copy_node` and the node's special method
    if frame.f_globals.get("__name__") not in _COPYING_MODULES:  # a direct call, or one from C
        return is_user_code(frame.f_code.co_filename)
    while frame.f_back is not None and frame.f_back.f_globals.get("__name__") in _COPYING_MODULES:
        frame = frame.f_back
    if frame.f_back is None or not is_user_code(frame.f_back.f_code.co_filename):
        return False
    whole = frame.f_locals[frame.f_code.co_varnames[0]]
    if isinstance(whole, dict):  # below, `Ranked` is the base class of nodes
        return all(isinstance(node, Ranked) and not isinstance(name, Ranked) for name, node in whole.items())
    parts = whole if isinstance(whole, list) or type(whole) is tuple else [whole]
    return all(isinstance(part, Ranked) for part in parts)


@cache
def _copy_class(cls: type) -> type:
    members = {"__qualname__": cls.__qualname__, "__module__": cls.__module__, "_resolve": _resolve_copy}
    return type(cls)(cls.__name__, (NodeCopy, cls), members)


def _resolve_copy(copied: NodeCopy) -> Ranked:
    if (run := current_run()) is not None:
        run.resolved_copies += 1
    return copied._original


def restore_nodes(value: Any, stored_in: Place | Collection | type | None = None) -> Any:
    """Return a value with each copy of a node replaced by that node.

    `stored_in` is the variable or the message class that will hold the value. The run notes it, because the
    model may wrongly expect to read the copy's values from there later.
    """
    run = current_run()
    if run is None or not run.has_copies:
        return value
    restored = rebuild(value, lambda part: part._original if isinstance(part, NodeCopy) else part)
    if restored is not value and stored_in is not None:
        run.stored_copies |= {name_holder(stored_in)}
    return restored
