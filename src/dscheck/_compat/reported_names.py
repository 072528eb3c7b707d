"""Keeps the former names of the catalogue's classes and methods usable in results and their JSON.

`free_again` was renamed to `pool_can_drain`. A caller that selects `free_again` finds that name in the
result. Any other caller finds `pool_can_drain`, and in JSON also `"former_name": "free_again"` beside it.

A restored name needs nothing here, since results show it already.
"""

from __future__ import annotations

import re
import sys
from collections.abc import Collection, Mapping
from dataclasses import fields, is_dataclass, replace
from typing import Any, Final, cast

from dscheck._compat.catalogue import (
    RenamedProperty,
    get_restored,
    is_in_catalogue,
    list_class_names,
    list_renamed_methods,
)
from dscheck.common.spelling import resolve_name

_USER_DATA: Final = frozenset(
    {"trace", "lost_trace", "params", "graph", "states", "record", "failure", "condition", "values"}
    | {"file", "module", "logs", "checkpoint", "disk", "mutation", "former_names"}
)
"""The fields of results in which a word may equal a name by coincidence."""
_NAMED_ENTRIES: Final = frozenset(
    {"model", "finding", "promises", "goals", "steps", "actions", "profile", "verdicts"}
)
"""The fields of JSON outputs whose objects have the `name` of a class or method."""


def list_former_names(model: type, methods: Collection[str]) -> dict[str, str]:
    """Return the former name by current name, for a model, its messages, and these methods."""
    restored = get_restored(model)
    names = {
        new: old for old, new in list_renamed_methods(model).items() if new in methods and new not in restored
    }
    modules = dict.fromkeys(sys.modules[base.__module__] for base in model.__mro__ if is_in_catalogue(base))
    values = (value for module in modules for value in vars(module).values() if isinstance(value, type))
    # Only model classes have `mutants`. So this takes the model itself and the classes of its modules that
    # are not models, such as messages.
    for cls in (model, *(cls for cls in values if not hasattr(cls, "mutants"))):
        _, *former_names = list_class_names(cls)
        if former_names:
            names[cls.__name__] = former_names[0]
    return names


def report_as_selected[Outcome](
    outcome: Outcome, model: type, reference: str, properties: object = None
) -> Outcome:
    """Return a result with the former names by which the caller has selected the model and its properties.

    `reference` is the text that named the model, such as `bulkhead:LosesAPlace`; empty if there was none.
    `properties` has the names by which the caller selected properties, if it is a collection.
    """
    renamed = list_renamed_methods(model)
    selected = properties if isinstance(properties, Collection) else ()
    names = {renamed[name]: name for name in map(str, selected) if name in renamed}
    names = {current: former for current, former in names.items() if current not in get_restored(model)}
    class_names = list_class_names(model)
    if len(class_names) > 1 and resolve_name(reference.rpartition(":")[2], class_names) == class_names[1]:
        names[model.__name__] = class_names[1]
    return cast(Outcome, _rename(outcome, names)) if names else outcome


def _rename(value: Any, names: Mapping[str, str]) -> Any:
    """Replace each key of `names` by its value in all texts of a result, except in the user's data.

    A text that is just a name becomes a `RenamedProperty`, so that comparisons with either name succeed. In a
    longer text, whole words are replaced.
    """
    if isinstance(value, str):
        if str(value) in names:
            return RenamedProperty.of(names[value], other=str(value))
        text = re.sub(r"\w+", lambda word: names.get(word[0], word[0]), value)
        return value if text == str(value) else text
    if type(value) in (tuple, list):
        return type(value)(_rename(item, names) for item in value)
    if type(value) is dict:
        return {_rename(key, names): _rename(item, names) for key, item in value.items()}
    if is_dataclass(value) and not isinstance(value, type):
        to_rename = (field.name for field in fields(value) if field.init and field.name not in _USER_DATA)
        return replace(value, **{name: _rename(getattr(value, name), names) for name in to_rename})
    return value


def to_plain_json(data: Mapping[str, Any], former_names: Mapping[str, str]) -> dict[str, Any]:
    """Return JSON data with only built-in types, and with the former name beside each renamed one."""

    def convert(value: Any, field: str) -> Any:
        if isinstance(value, str):
            return str.__str__(value)  # a plain string, also for a RenamedProperty
        if isinstance(value, tuple | list):
            return [convert(item, field) for item in value]
        if not isinstance(value, dict):
            return value
        plain = {convert(key, ""): convert(item, key) for key, item in value.items()}
        if field in _NAMED_ENTRIES and isinstance(name := plain.get("name"), str) and name in former_names:
            plain["former_name"] = former_names[name]
        return plain

    return {field: convert(value, field) for field, value in data.items()}
