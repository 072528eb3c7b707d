"""Lets the client program import from the caller's `sys.path`, without the folders that it does not need.

Each launcher adds other folders, and a library that searches all of them would take another simulated time.
"""

import os
import sys
from collections import defaultdict
from collections.abc import Iterable
from contextlib import suppress
from importlib.machinery import ModuleSpec, PathFinder
from inspect import getmodulename
from typing import Final

SEARCH_PATH_VARIABLE: Final = "DSCHECK_SEARCH_PATH"


class CallersModules:
    """A finder that adds one of the `folders` to `sys.path` once it provides a module."""

    def __init__(self, folders: Iterable[str]) -> None:
        places = defaultdict(list)
        for folder in folders:
            with suppress(OSError):
                for entry in os.scandir(folder):
                    places[entry.name if entry.is_dir() else getmodulename(entry.name)].append(folder)
                continue
            if os.path.isfile(folder):  # an archive
                sys.path.append(folder)
        usual = set(sys.path)
        self._places = {name: found for name, found in places.items() if not usual.issuperset(found)}

    def find_spec(self, name: str, path: object, target: object = None) -> ModuleSpec | None:
        if name not in self._places or name in sys.stdlib_module_names:
            return None
        spec = PathFinder.find_spec(name, self._places[name])
        if spec:
            for place in spec.submodule_search_locations or [str(spec.origin)]:
                if os.path.dirname(place) not in sys.path:
                    sys.path.append(os.path.dirname(place))
        return spec
