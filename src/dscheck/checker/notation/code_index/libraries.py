"""Decides which modules are the user's, and which are libraries.

>>> libraries = Libraries(model_modules=(), state_modules=())
>>> [libraries.is_library(name) for name in ("json", "dscheck", "dscheck.models")]
[True, True, False]
"""

import os
import sys
from collections.abc import Collection
from types import BuiltinFunctionType, FunctionType, MethodType, ModuleType
from typing import Any, Final

from dscheck.checker.notation.code_names import is_generated_method
from dscheck.common.user_frames import is_model_module, is_user_code

_INSTALLATION_FOLDERS: Final = ("site-packages", "dist-packages")


class Libraries:
    def __init__(self, model_modules: Collection[str], state_modules: Collection[str]) -> None:
        """The packages of the model, and of the objects in its state, are the user's even if installed."""
        self._model_packages = set(map(find_package, model_modules))
        self._own_packages = set(map(find_package, filter(may_become_own, (*model_modules, *state_modules))))
        model_folders = {os.path.dirname(_find_location(module)) for module in model_modules}
        self._installations = tuple(
            folder + os.sep
            for folder in map(str, sys.path)
            if os.path.basename(folder) in _INSTALLATION_FOLDERS and folder not in model_folders
        )
        """Besides this Python's own, such as the folder of `pip install --user`."""
        self._answers: dict[str, bool] = {}

    def is_library(self, module: object) -> bool:
        if (name := str(module)) not in self._answers:
            self._answers[name] = is_standard(name) or self.is_library_file(name, _find_location(name))
        return self._answers[name]

    def is_library_file(self, module: str, file: str) -> bool:
        """Like `is_library`, for a module that need not be loaded."""
        is_own = find_package(module) in self._own_packages or is_model_module(module)
        return not is_own and self._is_installed_file(file)

    def is_third_party(self, module: object) -> bool:
        """Return whether a module is from an installed package, other than dscheck and that of the model."""
        name = str(module)
        if find_package(name) in ("dscheck", *self._model_packages) or is_standard(name):
            return False
        return self._is_installed_file(_find_location(name))

    def _is_installed_file(self, file: str) -> bool:
        return bool(file) and (not is_user_code(file) or file.startswith(self._installations))


def may_become_own(module: str) -> bool:
    """Return whether the package of a module counts as the user's once the state has one of its objects."""
    return (package := find_package(module)) != "dscheck" and package not in sys.stdlib_module_names


def is_standard(module: object) -> bool:
    """Return whether a module is Python's, or dscheck's apart from the catalogue and the services."""
    package = find_package(str(module))
    if package == "dscheck":
        return not is_model_module(str(module))
    if package not in sys.stdlib_module_names:
        return False
    location = _find_location(package)  # a user's file may have such a name
    return not (location and is_user_code(location))


def find_package(module: str) -> str:
    return module.partition(".")[0]


def find_module(value: Any) -> str:
    """Return the name of the module that defines a function or class, or the class of another object."""
    cls = type(value)
    if cls is MethodType:
        return find_module(value.__func__)
    if cls is FunctionType:  # `wraps` copies `__module__` from another function
        return "dataclasses" if _is_repr_of_dataclass(value) else str(value.__globals__.get("__name__"))
    if issubclass(cls, ModuleType):
        return str(vars(value).get("__name__"))
    if cls is BuiltinFunctionType:
        return value.__module__ or find_module(value.__self__)
    return str(getattr(value if issubclass(cls, type) else cls, "__module__", "builtins"))


def _is_repr_of_dataclass(function: FunctionType) -> bool:
    """`reprlib` guards that method against recursion, but none of its formatting runs."""
    if function.__globals__.get("__name__") != "reprlib":
        return False
    wrapped = vars(function).get("__wrapped__")
    return type(wrapped) is FunctionType and is_generated_method(wrapped)


def _find_location(module: str) -> str:
    """Return the file or folder of a module, or else of its package; nothing for one such as a notebook."""
    for name in (module, find_package(module)):
        namespace = getattr(sys.modules.get(name), "__dict__", {})
        if location := namespace.get("__file__") or next(iter(namespace.get("__path__") or ()), ""):
            return str(location)
    return ""
