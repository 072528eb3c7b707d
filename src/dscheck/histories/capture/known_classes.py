"""Derive the header of a history from the object that `Recorder.watch` records, if its class is standard.

The calls alone do not show how many permits a semaphore has, or what a set contained at the start:

>>> infer_header(threading.Semaphore(3))
{'hints': {'permits': 3}}
>>> infer_header({7})
{'initial': [7]}

The hints in the header are a semaphore's `permits`, a priority queue's `order`, the kind of `container`, a
sequence's initial `items`, and the value that a dict gives a `missing` key.
"""

import _thread
import asyncio
import queue
import threading
from collections import Counter, OrderedDict, UserDict, defaultdict, deque
from typing import Any, Final

_SEMAPHORES: Final = (
    threading.Semaphore,
    threading.BoundedSemaphore,
    asyncio.Semaphore,
    asyncio.BoundedSemaphore,
)
_PRIORITY_QUEUES: Final = (queue.PriorityQueue, asyncio.PriorityQueue)
_QUEUES: Final = (queue.Queue, queue.LifoQueue, asyncio.Queue, asyncio.LifoQueue, *_PRIORITY_QUEUES)
_MAPPINGS: Final = (dict, OrderedDict, UserDict, Counter, defaultdict)
_PURE_FACTORIES: Final = (int, float, bool, str, list, tuple)
"""The factories of a defaultdict that are safe to call, and whose result a history can store."""


def infer_header(target: Any) -> dict[str, Any]:
    """Return the header fields that follow from an object; none for a subclass, which may act otherwise."""
    cls = type(target)
    header: dict[str, Any] = {}
    if cls is _thread.RLock:
        header["datatype"] = "reentrant-lock"
    elif cls in _SEMAPHORES:
        header["hints"] = {"permits": target._value}
    elif cls in _PRIORITY_QUEUES:
        header["hints"] = {"order": "min"}
    elif cls in _MAPPINGS:
        factory = int if cls is Counter else getattr(target, "default_factory", None)
        header["hints"] = {"container": "mapping"}
        if factory and any(factory is known for known in _PURE_FACTORIES):
            header["hints"]["missing"] = factory()
    elif cls is list or (cls is deque and target.maxlen is None):  # a bounded deque drops items
        header["hints"] = {"container": "sequence", "items": list(target)}
    if cls in _QUEUES and not target.empty():
        header["initial"] = list(target.queue if isinstance(target, queue.Queue) else target._queue)
    elif cls is set and target:
        header["initial"] = list(target)
    return header


def list_initial_entries(target: Any) -> list[tuple[Any, Any]]:
    return list(target.items()) if type(target) in _MAPPINGS else []
