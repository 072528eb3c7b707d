"""The methods of `Store` on real servers, each with the product's own commands."""

from __future__ import annotations

from collections import defaultdict
from typing import Any

import redis

from dscheck.recording.processes import wait_until
from dscheck.recording.systems.key_value.etcd_gateway import decode, encode, select_prefix
from dscheck.recording.systems.s3.connection import ReplyError
from dscheck.recording.systems.system import NoEffect
from dscheck.services.redis_lists import ListValue, WrongType
from faults.recording.conftest import TIMEOUT_SECONDS

ANY = object()
LONG_TTL = 10_000
"""In seconds. No key expires unless a test shortens this."""
_IF_VALUE = """
if (redis.call('GET', KEYS[1]) or '') ~= ARGV[1] then return false end
return redis.call(unpack(ARGV, 2))
"""


class RedisStore:
    """A version is a connection that has sent WATCH."""

    def __init__(self, system, node=0):
        self._system, self._watching = system, []
        self._connection = system.connect_locally(node)

    def execute(self, *command):
        try:
            return self._connection.execute(*command)
        except (NoEffect, OSError) as error:
            if "WRONGTYPE" in str(error):
                raise WrongType from error
            raise

    def close(self):
        for connection in (self._connection, *self._watching):
            connection.close()

    def clear(self):
        while self._watching:
            self._watching.pop().close()
        self.execute("FLUSHALL")

    def _execute_if(self, command, if_value=ANY, if_version=None):
        if if_version:
            if_version.execute("MULTI")
            if_version.execute(*command)
            replies = if_version.execute("EXEC")
            return bool(replies and replies[0])
        if if_value is not ANY:
            return bool(self.execute("EVAL", _IF_VALUE, 1, command[1], if_value or "", *command))
        return bool(self.execute(*command))

    def get(self, key):
        value = self.execute("GET", key)
        return value and int(value)

    def watch(self, key):
        self._watching.append(connection := self._system.connect_locally(0))
        connection.execute("WATCH", key)
        return connection

    def get_versioned(self, key):
        connection = self.watch(key)
        return self.get(key), connection

    def list(self, prefix):
        return tuple((key, self._read(key)) for key in sorted(self.execute("KEYS", f"{prefix}*")))

    def _read(self, key):
        try:
            return self.get(key)
        except WrongType:
            return ListValue(tuple(map(int, self.execute("LRANGE", key, 0, -1))))

    def list_expiring(self):
        return [key for key in sorted(self.execute("KEYS", "*")) if self.execute("TTL", key) > 0]

    def put(self, key, value, if_absent=False, if_exists=False, expires=False, **conditions):
        command = ["SET", key, value]
        if if_absent or if_exists:
            command.append("NX" if if_absent else "XX")
        if expires:
            command += ["EX", LONG_TTL]
        return self._execute_if(command, **conditions)

    def delete(self, key, **conditions):
        return self._execute_if(["DEL", key], **conditions)

    def increment(self, key, amount):
        return self.execute("INCRBY", key, amount)

    def renew(self, key, **conditions):
        return self._execute_if(["EXPIRE", key, LONG_TTL], **conditions)

    def persist(self, key):
        return bool(self.execute("PERSIST", key))

    def let_expire(self, key):
        if self.execute("TTL", key) > 0:
            self.execute("PEXPIRE", key, 1)
            assert wait_until(lambda: not self.execute("EXISTS", key), TIMEOUT_SECONDS)


class RedisWithLists(RedisStore):
    """The commands for lists go through redis-py, with the arguments that the model gets."""

    def __init__(self, system, node=0):
        super().__init__(system, node)
        address = system.network.hosts[node].address
        password = system._private_password
        self.client = redis.Redis(
            address, system.ports[node], password=password, decode_responses=True, protocol=2
        )

    def close(self):
        self.client.close()
        super().close()

    def __getattr__(self, command):
        def send(*arguments):
            try:
                return _parse_numbers(getattr(self.client, command)(*arguments))
            except redis.ResponseError as error:
                if "WRONGTYPE" in str(error):
                    raise WrongType from error
                raise

        return send


def _parse_numbers(reply):
    if isinstance(reply, list | tuple):
        return type(reply)(map(_parse_numbers, reply))
    return int(reply) if isinstance(reply, str) and reply.isdigit() else reply


class EtcdStore:
    """A version is a `mod_revision`. Each put with a TTL has a lease of its own."""

    def __init__(self, system):
        self._session = system.session()
        self.request, self.close = self._session.request, self._session.close
        self._leases = defaultdict(list)
        self.ttl = LONG_TTL

    def clear(self):
        self.request("kv/deleterange", {"key": encode("\0"), "range_end": encode("\0")})
        self._leases.clear()

    def read_range(self, prefix):
        everything = {"key": encode("\0"), "range_end": encode("\0")}
        return self.request("kv/range", select_prefix(prefix) if prefix else everything)

    def _read(self, key):
        return self.request("kv/range", {"key": encode(key)}).get("kvs", [{}])[0]

    def _transact(self, key, request, if_absent=False, if_exists=False, if_value=ANY, if_version=None):
        comparisons: list[dict[str, Any]] = []
        if if_absent or if_value is None:
            comparisons.append({"target": "CREATE", "create_revision": 0})
        elif if_value is not ANY:
            comparisons.append({"target": "VALUE", "value": encode(if_value)})
        if if_exists:
            comparisons.append({"target": "CREATE", "result": "GREATER", "create_revision": 0})
        if if_version is not None:
            comparisons.append({"target": "MOD", "mod_revision": if_version})
        compare = [{"key": encode(key), **comparison} for comparison in comparisons]
        return self.request("kv/txn", {"compare": compare, "success": [request]})

    def get(self, key):
        return self.get_versioned(key)[0]

    def get_versioned(self, key):
        return parse_pair(self._read(key))

    def list(self, prefix):
        pairs = self.read_range(prefix).get("kvs", ())
        return tuple((decode(pair["key"]), parse_pair(pair)[0]) for pair in pairs)

    def list_expiring(self):
        return [decode(pair["key"]) for pair in self.read_range("").get("kvs", ()) if "lease" in pair]

    def put(self, key, value, **options):
        return self.put_versioned(key, value, **options) is not None

    def put_versioned(self, key, value, expires=False, **conditions):
        pair = {"key": encode(key), "value": encode(value)}
        if expires:
            pair["lease"] = self.request("lease/grant", {"TTL": self.ttl})["ID"]
            self._leases[key].append(pair["lease"])
        reply = self._transact(key, {"request_put": pair}, **conditions)
        return int(reply["header"]["revision"]) if reply.get("succeeded") else None

    def delete(self, key, **conditions):
        reply = self._transact(key, {"request_delete_range": {"key": encode(key)}}, **conditions)
        return bool(reply.get("succeeded")) and "deleted" in reply["responses"][0]["response_delete_range"]

    def keep_alive(self, key):
        lease = self._read(key).get("lease")
        return bool(lease) and "TTL" in self.request("lease/keepalive", {"ID": lease})["result"]

    def let_expire(self, key):
        """Revoke every lease that the key has ever had, as etcd itself does when they expire."""
        for lease in self._leases.pop(key, ()):
            self.request("lease/revoke", {"ID": lease})


def parse_pair(pair):
    """Return the value and the version in etcd's record of a key."""
    return (int(decode(pair["value"])), int(pair["mod_revision"])) if "value" in pair else (None, 0)


class EtcdWatch:
    """Lists a prefix, and then watches it from the next revision, as Kubernetes's reflector does."""

    def __init__(self, system, store, prefix):
        self._store, self._marker = store, f"{prefix}marker"
        reply = store.read_range(prefix)
        self.cache = {decode(pair["key"]): parse_pair(pair) for pair in reply.get("kvs", ())}
        self._session, self._events = system.session(), []
        start = int(reply["header"]["revision"]) + 1
        self._stream = self._session.open_watch({**select_prefix(prefix), "start_revision": start})
        self.close = self._session.close

    def receive_event(self):
        """Apply the next event, and return whether there was one. A marker shows that all have arrived."""
        self._store.put(self._marker, 0)
        self._store.delete(self._marker)
        has_all = False
        while not has_all:
            for event in self._stream.receive(TIMEOUT_SECONDS).get("events", ()):
                if decode(event["kv"]["key"]) != self._marker:
                    self._events.append(event)
                elif event.get("type") == "DELETE":
                    has_all = True
        if not self._events:
            return False
        event = self._events.pop(0)
        if event.get("type") == "DELETE":
            del self.cache[decode(event["kv"]["key"])]
        else:
            self.cache[decode(event["kv"]["key"])] = parse_pair(event["kv"])
        return True


class S3Store:
    """A version is an ETag, or 0 for an absent key."""

    def __init__(self, connection):
        self._request = connection.request

    def clear(self):
        for key in self._list_keys(""):
            self._request("delete_object", Key=key)

    def _list_keys(self, prefix):
        return [entry["Key"] for entry in self._request("list_objects_v2", Prefix=prefix).get("Contents", ())]

    def _try(self, method, **parameters):
        try:
            return self._request(method, **parameters)
        except ReplyError as error:
            if error.code not in ("NoSuchKey", "PreconditionFailed"):
                raise
            return None

    def get(self, key):
        return self.get_versioned(key)[0]

    def get_versioned(self, key):
        reply = self._try("get_object", Key=key)
        return (int(reply["Body"]), reply["ETag"]) if reply else (None, 0)

    def list(self, prefix):
        return tuple((key, self.get(key)) for key in self._list_keys(prefix))

    def list_expiring(self):
        return []

    def put(self, key, value, **conditions):
        return self.put_versioned(key, value, **conditions) is not None

    def put_versioned(self, key, value, if_absent=False, if_version=None):
        condition = {"IfMatch": if_version} if if_version else {}
        if if_absent or if_version == 0:
            condition = {"IfNoneMatch": "*"}
        reply = self._try("put_object", Key=key, Body=str(value), **condition)
        return reply and reply["ETag"]

    def delete(self, key, if_version=None):
        """S3's reply does not say whether the key existed, so this reads it before and after."""
        if if_version == 0 or self.get(key) is None:
            return False
        self._try("delete_object", Key=key, **({"IfMatch": if_version} if if_version else {}))
        return self.get(key) is None
