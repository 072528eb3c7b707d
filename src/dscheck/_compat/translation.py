"""Translates the former names of a catalogue model in options, logs and stored files.

`Raft.is_current` was renamed, so `translate_name(Raft, "is_current")` is "is_up_to_date". In a subclass in
which the former name is restored, the translation goes the other way.
"""

from __future__ import annotations

import re
import sys
from collections.abc import Iterable
from typing import Any, Final

from dscheck._compat.catalogue import (
    get_restored,
    is_in_catalogue,
    list_class_names,
    list_renamed_methods,
    read_table,
    user_defines,
)

_STEP_NAME: Final = re.compile(r"\A\w+")
"""The method's name in the label of a step: `on_append` in `on_append(s2)`."""
_CONSTRUCTOR: Final = re.compile(r"\b[A-Z]\w*+(?=\()")
"""The class's name in a printed value: `Append` in `Append(term=1)`."""


def map_method_names(model: type) -> dict[str, str]:
    """Return the name that a model uses for each renamed method, by the method's other name.

    Usually that maps the former name to the current one. For a restored name it is the reverse, unless the
    user's class has its own member with the current name, which must not be translated.
    """
    restored, names = get_restored(model), {}
    for former, current in list_renamed_methods(model).items():
        if current not in restored:
            names[former] = current
        elif not user_defines(model, current):
            names[current] = former
    return names


def translate_name(model: type, name: str) -> str:
    return map_method_names(model).get(name, name)


def translate_names(model: type, names: Iterable[str] | None) -> tuple[str, ...] | None:
    """None, which selects all properties, stays None."""
    return None if names is None else tuple(dict.fromkeys(translate_name(model, str(one)) for one in names))


def translate_words(model: type, text: str) -> str:
    renamed: dict[str, str] = {}
    for base in filter(is_in_catalogue, model.__mro__):
        renamed |= read_table().get(base.__module__.rpartition(".")[2], {})
    return re.sub(r"\w+", lambda word: renamed.get(word[0], word[0]), text)


def map_class_names(classes: list[type[Any]]) -> dict[str, str]:
    """Return the current names of these classes by former name, except former names that are still in use."""
    in_use = {cls.__name__ for cls in classes}
    return {name: cls.__name__ for cls in classes for name in list_class_names(cls) if name not in in_use}


class Translator:
    """Replaces former names in text that was printed for a model, as in `on_append(s2) Append(term=1)`."""

    def __init__(self, model: type, received: list[type[Any]]) -> None:
        """`received` has the classes of the messages that the model handles."""
        modules = [sys.modules[base.__module__] for base in model.__mro__ if is_in_catalogue(base)]
        classes = [value for module in modules for value in vars(module).values() if isinstance(value, type)]
        self._methods = map_method_names(model)
        self._classes = map_class_names([*received, *classes])

    def translate_value(self, text: str) -> str:
        if not self._classes:
            return text
        return _CONSTRUCTOR.sub(lambda match: self._classes.get(match[0], match[0]), text)

    def translate_label(self, label: str) -> str:
        if label.isidentifier():
            return self._methods.get(label, label)
        label = _STEP_NAME.sub(lambda match: self._methods.get(match[0], match[0]), label)
        return self.translate_value(label)

    def translate_json(self, data: Any, field: str = "") -> Any:
        if isinstance(data, dict):
            # "start" is the initial state. A property such as linearizability keeps its own variable there,
            # under the property's name, so the keys are translated too.
            if field == "start":
                data = {self.translate_label(name): value for name, value in data.items()}
            return {key: self.translate_json(value, key) for key, value in data.items()}
        if isinstance(data, list | tuple):
            return [self.translate_json(item, field) for item in data]
        if not isinstance(data, str):
            return data
        # These fields of a saved result may begin with the name of a method. Any other text can only contain
        # the names of classes.
        has_method_name = field in ("label", "name", "properties", "changes", "beside")
        return self.translate_label(data) if has_method_name else self.translate_value(data)
