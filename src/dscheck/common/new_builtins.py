"""The built-in classes of Python 3.15. On an older Python, each is a class that has no instances."""

import builtins
from typing import Any, Final

FrozenDict: Final[type[dict[Any, Any]]] = getattr(builtins, "frozendict", type("frozendict", (), {}))
"""`frozendict` is no subclass of `dict`, but is read like one."""
Sentinel: Final[type[Any]] = getattr(builtins, "sentinel", type("sentinel", (), {}))

DICT_TYPES: Final = (dict, FrozenDict)
