"""A correct object passes, whatever it or its module holds."""

from __future__ import annotations

import array
import collections
import contextvars
import decimal
import functools
import io
import itertools
import operator
import re
import struct
import sys
import threading
import types
import weakref
from unittest.mock import MagicMock

import pytest

from concurrency.checks import assert_passes

pytestmark = pytest.mark.slow


class UnboundProxy:
    def __getattribute__(self, name):
        raise RuntimeError("outside of a request")


class LazyModule(types.ModuleType):
    def __getattr__(self, name):
        raise ImportError(name)


VALUES = {
    "method_of_pattern": re.compile("a").match,
    "method_of_array": array.array("b").extend,
    "method_of_struct": struct.Struct("b").pack,
    "method_wrapper": itertools.count().__next__,
    "unbound_methods": (str.upper, int.__add__, dict.fromkeys, str.maketrans),
    "callables": (operator.itemgetter(0), functools.cache(abs), functools.partialmethod(abs)),
    "types": (list[int], int | None, type, object),
    "views": (types.MappingProxyType({}), {}.keys(), memoryview(b""), collections.ChainMap()),
    "dead_references": (weakref.ref(set()), weakref.proxy(set())),
    "locals": (contextvars.ContextVar("a"), threading.local()),
    "signalling_nan": decimal.Decimal("sNaN"),
    "stream": io.StringIO(),
    "empty_cell": types.CellType(),
    "mock": MagicMock(spec=dict),
    "unbound_proxy": UnboundProxy(),
    "lazy_module": LazyModule("lazy"),
}
shared = None


class Holder:
    def __init__(self):
        self._lock = threading.Lock()
        self._count = 0
        self._private, self.public = [shared], shared

    def increment(self):
        with self._lock:
            self._count += self._private[0] is shared
            return self._count


@pytest.mark.sampled(ci=18)
@pytest.mark.parametrize("name", VALUES)
def test_any_value_may_be_held(name, monkeypatch):
    monkeypatch.setattr(sys.modules[__name__], "shared", VALUES[name])
    assert_passes(Holder, 1, schedules=1000)
