"""Snapshots of nodes, which `copy` and `deepcopy` return in a step or property.

    old = copy(s)       old.term keeps the value that s.term has here, and old == s
    s.term += 1         old.term is unchanged
    self.leader = old   stores s itself

A node is only an identifier, and its variables are in the state. So a snapshot is an object of a generated
subclass, with the values as ordinary attributes (`copy_node`). A state can refer only to the node itself, so
a snapshot that is stored in a variable or a message is replaced by its node (`restore_nodes`).
"""

import sys
from collections.abc import Mapping
from copy import deepcopy
from functools import cache, partial
from typing import Any

from dscheck.checker.notation.introspection import NodeCopy, Ranked, rebuild
from dscheck.checker.notation.run import Collection, Place, current_run, name_holder
from dscheck.common.user_frames import is_user_code

_COPYING_MODULES = ("copy", "dscheck.checker.notation.constants")
"""A constant container implements `deepcopy` by calling that again."""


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
    node_class: type = type(original)
    copied: Any = object.__new__(_copy_class(node_class))
    attributes = vars(copied)
    attributes.update(vars(original), _original=original)
    for name in variables:
        attributes[name] = deepcopy(getattr(node, name)) if is_deep else getattr(node, name)
    # An assignment to a variable of the snapshot changes only the snapshot.
    attributes["_plain_writers"] = {name: partial(attributes.__setitem__, name) for name in variables}
    return copied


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
