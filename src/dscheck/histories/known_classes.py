"""What the class of a watched object of the standard library shows about its data type."""

from __future__ import annotations

import _thread
import asyncio
import queue
import threading
from typing import Any, Final

_SEMAPHORES: Final = (
    threading.Semaphore,
    threading.BoundedSemaphore,
    asyncio.Semaphore,
    asyncio.BoundedSemaphore,
)
_PRIORITY_QUEUES: Final = (queue.PriorityQueue, asyncio.PriorityQueue)
_QUEUES: Final = (queue.Queue, queue.LifoQueue, asyncio.Queue, asyncio.LifoQueue, *_PRIORITY_QUEUES)


def infer_header(target: Any) -> dict[str, Any]:
    """Return the header fields that follow from an object. A subclass may behave differently, so has none."""
    cls = type(target)
    header: dict[str, Any] = {}
    if cls is _thread.RLock:
        header["datatype"] = "reentrant-lock"
    elif cls in _SEMAPHORES:
        header["hints"] = {"permits": target._value}
    elif cls in _PRIORITY_QUEUES:
        header["hints"] = {"order": "min"}
    if cls in _QUEUES and not target.empty():
        header["initial"] = list(target.queue if isinstance(target, queue.Queue) else target._queue)
    elif cls is set and target:
        header["initial"] = list(target)
    return header
