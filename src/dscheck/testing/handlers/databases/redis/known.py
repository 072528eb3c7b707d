"""The commands whose effects dscheck knows. Any other may use any key, and may start a timer."""

import re
from typing import Final

from dscheck.common.errors import DscheckError
from dscheck.testing.handlers.databases.redis.commands import EVAL, EVALSHA, SUBSCRIPTIONS
from dscheck.testing.handlers.databases.redis.protocol import Connection

_ON_NAMED_KEYS: Final = """
    COPY DEL DUMP EXISTS EXPIRE EXPIREAT EXPIRETIME MOVE OBJECT PERSIST PEXPIRE PEXPIREAT PEXPIRETIME PTTL
    RENAME RENAMENX RESTORE TOUCH TTL TYPE UNLINK WATCH
    APPEND DECR DECRBY DELEX DIGEST GET GETDEL GETEX GETRANGE GETSET INCR INCRBY INCRBYFLOAT INCREX LCS MGET
    MSET MSETEX MSETNX PSETEX SET SETEX SETNX SETRANGE STRLEN SUBSTR
    BITCOUNT BITFIELD BITFIELD_RO BITOP BITPOS GETBIT SETBIT PFADD PFCOUNT PFMERGE
    HDEL HEXISTS HEXPIRE HEXPIREAT HEXPIRETIME HGET HGETALL HGETDEL HGETEX HINCRBY HINCRBYFLOAT HKEYS HLEN
    HMGET HMSET HPERSIST HPEXPIRE HPEXPIREAT HPEXPIRETIME HPTTL HRANDFIELD HSCAN HSET HSETEX HSETNX HSTRLEN
    HTTL HVALS
    BLMOVE BLMPOP BLPOP BRPOP BRPOPLPUSH LINDEX LINSERT LLEN LMOVE LMPOP LPOP LPOS LPUSH LPUSHX LRANGE LREM
    LSET LTRIM RPOP RPOPLPUSH RPUSH RPUSHX
    SADD SCARD SDIFF SDIFFSTORE SINTER SINTERCARD SINTERSTORE SISMEMBER SMEMBERS SMISMEMBER SMOVE SPOP
    SRANDMEMBER SREM SSCAN SUNION SUNIONSTORE
    BZMPOP BZPOPMAX BZPOPMIN ZADD ZCARD ZCOUNT ZDIFF ZDIFFSTORE ZINCRBY ZINTER ZINTERCARD ZINTERSTORE
    ZLEXCOUNT ZMPOP ZMSCORE ZPOPMAX ZPOPMIN ZRANDMEMBER ZRANGE ZRANGEBYLEX ZRANGEBYSCORE ZRANGESTORE ZRANK
    ZREM ZREMRANGEBYLEX ZREMRANGEBYRANK ZREMRANGEBYSCORE ZREVRANGE ZREVRANGEBYLEX ZREVRANGEBYSCORE ZREVRANK
    ZSCAN ZSCORE ZUNION ZUNIONSTORE
    GEOADD GEODIST GEOHASH GEOPOS GEORADIUS GEORADIUSBYMEMBER GEORADIUSBYMEMBER_RO GEORADIUS_RO GEOSEARCH
    GEOSEARCHSTORE
    XACK XACKDEL XADD XAUTOCLAIM XCLAIM XDEL XDELEX XGROUP XINFO XLEN XPENDING XRANGE XREAD XREADGROUP
    XREVRANGE XSETID XTRIM
"""
ON_NAMED_KEYS: Final = frozenset(_ON_NAMED_KEYS.split())
"""They use only the keys that the server finds in their arguments."""
ON_CONNECTION: Final = frozenset(
    {"AUTH", "HELLO", "SELECT", "PING", "ECHO", "QUIT", "COMMAND", "MULTI", "DISCARD", "UNWATCH", *EVALSHA}
    | {"CLIENT ID", "CLIENT SETINFO", "CLIENT SETNAME", "CLIENT GETNAME", "CLIENT CAPA"}
    | {"CLIENT MAINT_NOTIFICATIONS", "CONFIG GET", "SCRIPT LOAD", "SCRIPT EXISTS"}
)
"""They use no data. An `EVALSHA` that was not turned into an `EVAL` only fails."""
_OTHERS: Final = """
    EXEC RESET KEYS SCAN RANDOMKEY DBSIZE SORT SORT_RO FLUSHDB FLUSHALL SWAPDB PUBLISH SPUBLISH PUBSUB
    FCALL FCALL_RO FUNCTION SCRIPT TIME INFO ROLE ACL CLIENT CLUSTER CONFIG MEMORY MODULE SLOWLOG READONLY
    READWRITE SAVE BGSAVE LASTSAVE WAIT WAITAOF
    ARCOUNT ARDEL ARDELRANGE ARGET ARGETRANGE ARGREP ARINFO ARINSERT ARLASTITEMS ARLEN ARMGET ARMSET ARNEXT
    AROP ARRING ARSCAN ARSEEK ARSET
    VADD VCARD VDIM VEMB VGETATTR VINFO VISMEMBER VLINKS VRANDMEMBER VRANGE VREM VSETATTR VSIM
"""
_WITH_KNOWN_TIMERS: Final = ON_NAMED_KEYS.union(ON_CONNECTION, SUBSCRIPTIONS, EVAL, _OTHERS.split())
_MODULES_WITHOUT_TIMERS: Final = ("JSON.", "BF.", "CF.", "CMS.", "TDIGEST.", "TOPK.")


def list_unknown_timers(words: list[bytes]) -> set[str]:
    """Return the name of a command if it may have a timer that nothing ages.

    >>> list_unknown_timers([b"get", b"a"]), list_unknown_timers([b"cl.throttle", b"a"])
    (set(), {'CL.THROTTLE'})
    """
    name = words[0].upper().decode(errors="replace")
    if name == "XADD" and not {b"IDMP", b"IDMPAUTO"}.isdisjoint(map(bytes.upper, words[2:])):
        return {"XADD IDMP"}  # the server forgets the ids of such messages after a time
    return set() if name in _WITH_KNOWN_TIMERS or name.startswith(_MODULES_WITHOUT_TIMERS) else {name}


class ScriptCalls:
    """Finds the commands of scripts in the server's statistics, since a script may compute their names."""

    def __init__(self, admin: Connection) -> None:
        self._admin = admin
        self._counts = self._read_counts()

    def take_unknown_timers(self) -> set[str]:
        """Return those of all commands since the last call."""
        earlier, self._counts = self._counts, self._read_counts()
        if earlier is None or self._counts is None:
            return {"EVAL"}
        return {name for command, _ in self._counts - earlier for name in list_unknown_timers([command])}

    def _read_counts(self) -> set[tuple[bytes, bytes]] | None:
        try:
            statistics = self._admin.call("INFO", "commandstats")
        except DscheckError:  # the account may not use it
            return None
        return set(re.findall(rb"(?m)^cmdstat_([^|:]+)([^:]*:calls=\d+)", statistics))
