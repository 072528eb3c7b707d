import threading
from contextlib import nullcontext

import frontrun
from limits import parse
from limits.storage import MemoryStorage
from limits.strategies import FixedWindowRateLimiter

from support import check

LIMIT = parse("10/minute")


def explore(make_lock):
    def setup():
        storage = MemoryStorage()
        storage.timer.join()
        return FixedWindowRateLimiter(storage), make_lock()

    def hit(state, user):
        limiter, lock = state
        with lock:
            limiter.hit(LIMIT, user)

    workers = [lambda state: hit(state, "ann"), lambda state: hit(state, "bob")]
    return frontrun.explore(setup, workers, lambda _: True, trace_packages=["limits.*"])


def test_race():
    check(explore(nullcontext))


def test_workaround():
    check(explore(threading.Lock))
