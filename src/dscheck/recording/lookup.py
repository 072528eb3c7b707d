"""Finds the class of a system or workload by a built-in name, or in a user's file such as `./mine.py:Mine`.

Only the module of the requested class is imported:

>>> built_in, package = {"cas": "objects.CompareAndSet"}, "dscheck.recording.workloads"
>>> workload = load_class("cas", built_in, package, "workload.Workload")
>>> workload.__name__, format_source(workload, built_in, package)
('CompareAndSet', 'cas')
"""

import inspect
import os
from collections.abc import Mapping
from importlib import import_module
from pathlib import Path
from typing import Any

from dscheck.common.errors import DscheckError
from dscheck.common.importing import load_subclass
from dscheck.common.packages import expand_dotted_name
from dscheck.common.spelling import suggest


def parse_file_path(name: str) -> Path:
    return Path(f"{expand_dotted_name(name).rpartition('.py')[0]}.py")


def locate_source(source: str) -> str:
    """Return the name of a system, workload or data type, with an absolute path if it is a user's file."""
    file, extension, rest = expand_dotted_name(source).rpartition(".py")
    return f"{os.path.abspath(file + extension)}{rest}" if extension else source


def format_source(cls: type, built_in: Mapping[str, str], package: str) -> str:
    """Return the name with which `load_class` finds a class again, if it is at the top level of a file."""
    for name, qualified_name in built_in.items():
        if f"{package}.{qualified_name}" == f"{cls.__module__}.{cls.__name__}":
            return name
    file = getattr(inspect.getmodule(cls), "__file__", None)
    return f"{Path(file).absolute()}:{cls.__name__}" if file else cls.__name__


def load_class(name: str, built_in: Mapping[str, str], package: str, base: str) -> Any:
    """Return the built-in class called `name`, or the class in a user's file, as in `./mine.py:Mine`.

    `built_in` maps names to `module.Class` within `package`. `base`, in the same form, is the class that a
    user's class must extend. Raises DscheckError if the name is unknown or the user's class is incomplete.
    """

    def load(qualified_name: str) -> Any:
        module, _, class_name = qualified_name.rpartition(".")
        return getattr(import_module(f"{package}.{module}"), class_name)

    name = expand_dotted_name(name)
    if ".py" in name:
        path = parse_file_path(name)
        user_class = load_subclass(path, name.rpartition(".py")[2].lstrip(":"), load(base))
        # attributes such as `System.name`, which the base class declares without a value
        unset = (attribute for attribute in load(base).__annotations__ if not hasattr(user_class, attribute))
        if missing := sorted({*user_class.__abstractmethods__, *unset}):
            raise DscheckError(f"{path}: {user_class.__name__} must define {', '.join(missing)}")
        return user_class
    if name not in built_in:
        noun = package.rpartition(".")[2][:-1]  # "system" or "workload"
        raise DscheckError(f"there is no {noun} {name!r}. {suggest(name, built_in)}")
    return load(built_in[name])
