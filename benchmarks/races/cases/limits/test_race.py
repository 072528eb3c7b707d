"""Two threads start the same timer: github.com/alisaifee/limits/pull/352."""

import threading
import time

from limits import parse
from limits.storage import MemoryStorage
from limits.strategies import FixedWindowRateLimiter

from dscheck.testing import concurrently, interleavings

LIMIT = parse("10/minute")


@interleavings()
def test_race():
    limiter = FixedWindowRateLimiter(MemoryStorage())
    time.sleep(0.1)  # the storage's first timer ends
    concurrently(lambda: limiter.hit(LIMIT, "ann"), lambda: limiter.hit(LIMIT, "bob"))


@interleavings()
def test_workaround():
    limiter, lock = FixedWindowRateLimiter(MemoryStorage()), threading.Lock()
    time.sleep(0.1)

    def hit(user):
        with lock:
            return limiter.hit(LIMIT, user)

    concurrently(lambda: hit("ann"), lambda: hit("bob"))
