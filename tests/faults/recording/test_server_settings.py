"""`record --setting`: each setting reaches the server, or is refused. None is ignored."""

from __future__ import annotations

from contextlib import closing
from pathlib import Path

import pytest

from dscheck.common.errors import DscheckError
from dscheck.recording.systems import load_system_class
from dscheck.recording.systems.databases.sqlite import Sqlite
from dscheck.recording.systems.server_settings import FLAG, ServerSettings, format_properties
from dscheck.recording.systems.system import System
from faults.recording.available import system_param
from support.command import dscheck


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ("sqlite --setting synchronous", "write synchronous=VALUE"),
        ("sqlite --setting =off", "not the name of a setting"),
        ("sqlite --setting synchronous=off --setting synchronous=full", "given twice"),
        ("sqlite --setting synchronus=off", "did you mean synchronous?"),
        ("sqlite --setting synchronous=of", "the server uses 1 instead"),
        ("sqlite --setting cache_size=1';SELECT'", "the server uses 1 instead"),
    ],
)
def test_the_command_refuses_a_bad_setting(arguments: str, message: str, tmp_path: Path) -> None:
    result = dscheck("record", *arguments.split(), "--into", tmp_path / "run")
    assert result.exit_code == 4
    assert message in result.output


@pytest.mark.sampled(6)
@pytest.mark.parametrize(
    ("name", "setting"),
    [
        *(("postgres", name) for name in ("Listen-Addresses", "pOrt", "data_directory", "archive_command")),
        *(("mariadb", name) for name in ("bind-address", "extra_port", "datadir", "wsrep_on", "init_file")),
        *(("etcd", name) for name in ("listen-metrics-urls", "wal-dir", "discovery-srv", "config-file")),
        *(("redis", name) for name in ("BIND", "tls-port", "include", "replicaof", "cluster-enabled")),
        *(
            ("zookeeper", name)
            for name in ("clientPortAddress", "admin.enableServer", "quorumListenOnAllIPs")
        ),
        *(("nats", name) for name in ("net", "http", "leafnodes", "cluster.name", "jetstream.store")),
        *(("kafka", name) for name in ("listeners", "log.dirs", "controller.quorum.voters")),
        *(("rabbitmq", name) for name in ("listeners.tcp.2", "distribution.listener.interface")),
        ("mysql", "mysqlx"),
        ("duckdb", "autoinstall_known_extensions"),
    ],
)
def test_addresses_and_files_are_reserved(name: str, setting: str) -> None:
    with pytest.raises(DscheckError, match="dscheck chooses"):
        ServerSettings({setting: "1"}, load_system_class(name)._setting_rules)


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        ({"sync_binlog": "0\nport=1"}, "one line of text"),
        ({"sync_binlog": 0}, "one line of text"),
        ({"sync_binlog=0 --port": "1"}, "not the name of a setting"),
        ({"sync_binlog": "0", "SYNC-BINLOG": "1"}, "given twice"),
        ({"log_bin": "../log"}, "dscheck chooses"),
        ({"tx_isolation": "SERIALIZABLE"}, "use `--isolation`"),
    ],
)
def test_malformed_settings_are_refused(settings: dict[str, str], message: str) -> None:
    with pytest.raises(DscheckError, match=message):
        ServerSettings(settings, load_system_class("mariadb")._setting_rules)


def test_a_backslash_does_not_join_two_properties() -> None:
    assert format_properties({"a": "1\\", "b": 2}) == "a=1\\\\\nb=2\n"


def test_a_url_takes_no_settings() -> None:
    started = load_system_class("redis").started(url="redis://127.0.0.1:1", settings={"appendfsync": "no"})
    with pytest.raises(DscheckError, match="dscheck did not start"), started:
        pass


def test_pragmas_override_those_of_dscheck_on_every_connection() -> None:
    with Sqlite.started(settings={"synchronous": "FULL", "journal_mode": "memory"}) as sqlite:
        assert sqlite.run_once("PRAGMA synchronous") == [(2,)]
        assert sqlite.server_settings.describe() == "settings: synchronous=FULL, journal_mode=memory"
        with sqlite.at_level("immediate") as other:
            assert other.run_once("PRAGMA journal_mode") == [("memory",)]


class Own(System):
    name, levels = "own", {"default": ""}
    session = answers = None

    def start(self) -> None:
        self.mode = self.server_settings.get("sync", "always")

    def version(self) -> str:
        return "own 1"


def test_a_users_system_gets_the_settings_that_it_reads() -> None:
    with Own.started(settings={"sync": "never"}) as system:
        assert (system.mode, system.syncs) == ("never", True)
        assert system.server_settings.describe() == "settings: sync=never (not confirmed)"
    with (
        pytest.raises(DscheckError, match="own has no setting snyc"),
        Own.started(settings={"snyc": "never"}),
    ):
        pass


@pytest.mark.parametrize(
    ("name", "settings", "query", "expected"),
    [
        system_param("postgres", {"fsync": "off"}, ["SHOW fsync"], [("off",)]),
        system_param(
            "postgres-replica", {"synchronous_commit": "off"}, ["SHOW synchronous_commit"], [("off",)]
        ),
        system_param("mariadb", {"max_connections": "77"}, ["SELECT @@max_connections"], [(77,)]),
        system_param("redis", {"save": "60 100"}, ["CONFIG", "GET", "save"], ["save", "60 100"]),
        system_param("redis", {"appendonly": "no"}, ["CONFIG", "GET", "appendonly"], ["appendonly", "no"]),
    ],
)
def test_a_setting_survives_a_crash(
    name: str, settings: dict[str, str], query: list[str], expected: object
) -> None:
    with load_system_class(name).started(settings=settings, syncs=name == "postgres") as system:
        system.servers[0].kill()
        system.restart()
        with closing(system.session()) as session, session.transaction():
            assert session.run(*query) == expected


@pytest.mark.parametrize(
    ("name", "good", "bad", "message"),
    [
        system_param("postgres", {"wal-writer-delay": "1s"}, {"my.typo": "1"}, "no such setting"),
        system_param("mariadb", {"log-bin": FLAG}, {"innodb_flush_log_at_trx_commit": "7"}, "uses 3 instead"),
        system_param("mysql", {"innodb_doublewrite": "OFF"}, {"loose-typo": "1"}, "no such setting"),
        system_param("etcd", {"unsafe-no-fsync": FLAG}, {"typo": "1"}, "not defined: -typo"),
        system_param("redis-sentinel", {"quorum": "1"}, {"list-max-ziplist-value": "1"}, "ignores it"),
        system_param("memcached", {"memory-limit": "8"}, {"threads": "2x"}, "uses 2 instead"),
        system_param("zookeeper", {"forceSync": "no"}, {"forceSync": "false"}, "only yes and no"),
        system_param("zookeeper", {"tickTime": "100"}, {"snapcount": "9"}, "did you mean snapCount"),
        system_param("nats", {"jetstream.max_file_store": "1G"}, {"typo": '"}'}, 'unknown field "typo"'),
        system_param("rabbitmq", {"consumer_timeout": "60000"}, {"typo": "1"}, "no setting with that name"),
        system_param("kafka", {"min.insync.replicas": "1"}, {"flush.messages": "1"}, "log.flush.interval"),
    ],
)
@pytest.mark.filterwarnings("ignore:.*_text is deprecated")  # in kafka-python
def test_a_server_confirms_or_refuses_a_setting(
    name: str, good: dict[str, str], bad: dict[str, str], message: str
) -> None:
    with load_system_class(name).started(settings=good) as system:
        assert "not confirmed" not in system.server_settings.describe()
    with pytest.raises(DscheckError, match=message), load_system_class(name).started(settings=bad):
        pass


@pytest.mark.slow
@pytest.mark.parametrize("name", [system_param("duckdb")])
def test_duckdb_takes_the_settings_that_it_lists(name: str) -> None:
    duckdb = load_system_class(name)
    with duckdb.started(settings={"threads": "3"}) as database:
        assert database.run_once("SELECT current_setting('threads')") == [(3,)]
    with pytest.raises(DscheckError, match="did you mean threads"), duckdb.started(settings={"threds": "3"}):
        pass
