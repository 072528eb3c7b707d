"""`setdefault` overwrites a value: github.com/Attumm/redis-dict/issues/60."""

from redis_dict import RedisDict

from dscheck.testing import concurrently, database, interleavings

db = database("redis")


@interleavings(db)
def test_race():
    owners = RedisDict(host=db.host, port=db.port)
    concurrently(lambda: owners.setdefault("seat", "ann"), lambda: owners.setdefault("seat", "bob"))
