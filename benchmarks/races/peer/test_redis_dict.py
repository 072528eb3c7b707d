import frontrun
from redis_dict import RedisDict

from support import ADDRESS, check


def test_race():
    owners = RedisDict(host=ADDRESS.hostname, port=ADDRESS.port)

    def setup():
        owners.clear()
        return []

    def claim(name):
        return lambda results: results.append(owners.setdefault("seat", name))

    check(frontrun.explore(setup, [claim("ann"), claim("bob")], lambda results: len(set(results)) == 1))
