"""A run does not fill a user's server, which would evict their keys or refuse their writes."""

from __future__ import annotations

from contextlib import closing
from functools import partial

import pytest

from dscheck.common.errors import DscheckError
from dscheck.recording.processes import find_free_port
from dscheck.recording.systems import load_system_class
from dscheck.recording.systems.key_value.etcd_gateway import encode
from dscheck.recording.systems.key_value.redis_keys import watch_memory
from dscheck.recording.systems.key_value.room import Room
from faults.recording.available import system_param
from faults.recording.test_user_key_value_servers import run_redis, send_to_redis

MEGABYTE = 1 << 20
ROOMY = {"maxmemory": 100 * MEGABYTE, "used_memory": MEGABYTE, "evicted_keys": 7, "db0": "keys=1"}


def watch(info: dict[str, object]) -> Room:
    watch_memory(room := Room("redis://mine"), lambda: " ".join(map("{}:{}".format, info, info.values())))
    return room


@pytest.mark.parametrize(
    ("policy", "effect"), [("volatile-lru", "evicts your"), ("noeviction", "refuses your")]
)
def test_a_nearly_full_server_is_refused(policy, effect):
    with pytest.raises(DscheckError, match=f"only 1.0 MB are free, .* {effect} .*may_fill=true"):
        watch(ROOMY | {"maxmemory": 2 * MEGABYTE, "maxmemory_policy": policy})


def test_a_server_that_does_not_report_its_limit_is_refused():
    with pytest.raises(DscheckError, match="cannot check that a run leaves room"):
        watch({"used_memory": 1})


@pytest.mark.parametrize("info", [ROOMY | {"maxmemory": 0}, {"maxmemory": MEGABYTE, "used_memory": MEGABYTE}])
def test_a_server_without_a_limit_or_without_keys_is_not_measured_again(info):
    assert watch(info)._measure is None


@pytest.mark.parametrize(
    ("change", "message"),
    [
        ({"evicted_keys": 8}, r"has evicted keys meanwhile \(1\)"),
        ({"used_memory": 90 * MEGABYTE}, "only 10.0 MB"),
    ],
)
def test_a_run_stops_and_stays_stopped(change, message):
    room = watch(info := dict(ROOMY))
    room.spend([bytes(4 * MEGABYTE)])
    info.update(change)
    for words in ([bytes(4 * MEGABYTE)], ["SET"]):
        with pytest.raises(DscheckError, match=message):
            room.spend(words)


@pytest.mark.parametrize("name", [system_param("redis")])
def test_redis_keeps_the_users_keys(name, tmp_path):
    port, system = find_free_port(), load_system_class(name)
    url, admin = f"redis://127.0.0.1:{port}", partial(send_to_redis, port)
    with run_redis(name, tmp_path, port, "--maxmemory", "34mb", "--maxmemory-policy", "allkeys-random"):
        admin("SET", "mine", 1)
        with system.started(url=url) as redis, closing(redis.session()) as session:
            write = partial(session.run, "APPEND", f"{session.key_prefix}text")
            with pytest.raises(DscheckError, match="the run was stopped"):
                list(map(write, ["x" * 100_000] * 400))
        admin("CONFIG", "SET", "maxmemory", "8mb")
        with pytest.raises(DscheckError, match="a run needs 32 MB"), system.started(url=url):
            pass
        with system.started(url=f"{url}?may_fill=true") as redis:
            assert redis.answers()
        assert (admin("KEYS", "*"), "evicted_keys:0" in admin("INFO")) == (["mine"], True)
        admin("ACL", "SETUSER", "default", "-info")
        with pytest.raises(DscheckError, match=r"cannot check .*NOPERM"), system.started(url=url):
            pass


@pytest.mark.parametrize("name", [system_param("etcd")])
def test_etcd_stays_below_its_quota(name):
    system = load_system_class(name)
    with system.started(settings={"quota-backend-bytes": str(34 * MEGABYTE)}) as server:
        url = f"etcd://127.0.0.1:{server.ports[0]}"
        with system.started(url=url) as etcd, closing(etcd.session()) as session:
            body = {"key": encode(f"{session.key_prefix}text"), "value": encode("x" * 500_000)}
            with pytest.raises(DscheckError, match=r"read-only; the run was stopped"):
                list(map(session.run, ["kv/put"] * 100, [body] * 100))
        with pytest.raises(DscheckError, match="a run needs"), system.started(url=url):
            pass
        with closing(server.session()) as session:
            assert "alarms" not in session.run("maintenance/alarm", {})
