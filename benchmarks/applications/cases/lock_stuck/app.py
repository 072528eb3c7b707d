"""Exports the waiting orders in batches, one worker at a time."""

import os
import sys

import redis
import redis_lock

store = redis.Redis.from_url(os.environ["REDIS_URL"], socket_timeout=None)
options = {"expire": 60, "auto_renewal": True} if sys.argv[1] == "expiring" else {}
while True:
    store.blmove("waiting", "waiting", 0, "LEFT", "LEFT")  # waits for an order, and leaves it there
    with redis_lock.Lock(store, "export", **options):
        if orders := store.lrange("waiting", 0, -1):
            store.pipeline().sadd("done", *orders).ltrim("waiting", len(orders), -1).execute()
