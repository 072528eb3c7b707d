"""Ctrl-C at an event instead of after a delay, so that tests do not depend on the speed of the machine."""

from __future__ import annotations

import os
import signal
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from itertools import count
from queue import SimpleQueue
from threading import Thread


@contextmanager
def ctrl_c_trigger() -> Iterator[Callable[..., None]]:
    """Yield a callback. After its first call, another thread sends one SIGINT to this process.

    The callback returns at once, so the signal usually arrives in its caller, such as the engine.
    """
    should_send: SimpleQueue[bool] = SimpleQueue()  # an interrupt can leave an Event locked
    sender = Thread(target=lambda: should_send.get() and os.kill(os.getpid(), signal.SIGINT))
    sender.start()
    try:
        yield lambda *_: should_send.put(True)
    finally:
        should_send.put(False)
        sender.join()


@contextmanager
def ctrl_c_at_call(number: int) -> Iterator[None]:
    """Raise SIGINT at this thread's `number`-th Python function call, counting from 1."""
    calls = count(1)

    def profile(_frame: object, event: str, _argument: object) -> None:
        if event == "call" and next(calls) == number:
            sys.setprofile(None)
            signal.raise_signal(signal.SIGINT)

    sys.setprofile(profile)
    try:
        yield
    finally:
        sys.setprofile(None)
