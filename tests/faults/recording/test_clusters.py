"""Clusters under faults: the guarantees that hold, those that do not, and clean shutdown."""

from __future__ import annotations

import os
import signal
from contextlib import closing
from pathlib import Path
from threading import Event, Thread
from types import SimpleNamespace

import pytest

from dscheck import Verdict, read, verify
from dscheck.common.errors import DscheckError
from dscheck.recording import disks
from dscheck.recording.disks import delay_syncs, private_disk, require_strace
from dscheck.recording.faults import build_shape, create_network
from dscheck.recording.network import namespaces
from dscheck.recording.processes import children, descendants, wait_until
from dscheck.recording.run import Run
from dscheck.recording.systems import load_system_class
from dscheck.recording.systems.lines import JsonLinesSystem
from dscheck.recording.workloads import load_workload_class
from faults.recording.available import NEEDS_CLOCK, NEEDS_NETWORK, system_param
from faults.recording.conftest import TIMEOUT_SECONDS
from faults.recording.process_info import is_running
from faults.recording.test_record import record_run
from support.command import dscheck, popen


@NEEDS_NETWORK
@pytest.mark.parametrize(
    ("name", "level", "faults"),
    [
        system_param("etcd", "linearizable", ("kill:leader", "pause:leader", "partition:leader", "restart")),
        system_param("redis", "primary", ("kill:leader", "partition:leader"), smoke=True),
        system_param("zookeeper", "synced", ("kill", "partition:leader")),
    ],
)
def test_claimed_consistency_holds_under_faults(
    name: str, level: str, faults: tuple[str, ...], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(load_system_class(name), "election_seconds", 1.5)  # long enough for these faults
    history = read(record_run(tmp_path, name, "cas", level, nodes=3, faults=faults))
    assert [event.name for event in history.events] == list(faults)
    assert verify(history, consistency=["linearizable"]).verdict is Verdict.HOLDS


@NEEDS_NETWORK
@pytest.mark.parametrize(
    ("name", "level", "workload", "target"),
    [
        system_param("etcd", "serializable", "cas", "follower"),
        system_param("zookeeper", "local", "cas", "follower"),
        system_param("redis", "replica", "cas", "follower", smoke=True),
        system_param("redis-sentinel", "primary", "set", "leader"),
        system_param("nats", "direct", "cas", "follower"),
    ],
)
def test_partitioned_node_violates_linearizability(
    name: str, level: str, workload: str, target: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    if target == "follower":
        monkeypatch.setattr(load_system_class(name), "election_seconds", 1.0)  # no election is needed

    def verdict(seed: int) -> Verdict:
        folder, faults = tmp_path / str(seed), (f"partition:{target}",)
        run = record_run(folder, name, workload, level, nodes=3, faults=faults, seed=seed, clients=24)
        return verify(read(run), consistency=["linearizable"]).verdict

    assert Verdict.VIOLATED in map(verdict, range(5)), "a client must read from that node at the right time"


@NEEDS_NETWORK
@pytest.mark.parametrize("name", [system_param("etcd")])
@pytest.mark.parametrize(("end", "nodes"), [(signal.SIGINT, 3), (signal.SIGKILL, 3), (signal.SIGKILL, 1)])
def test_ending_the_command_ends_all_its_processes(
    name: str, end: signal.Signals, nodes: int, tmp_path: Path
) -> None:
    options = ("--nodes", nodes, "--fault", "delay", "--for", "1m", "--into", tmp_path / "run")
    with popen("record", name, *options, TMPDIR=str(tmp_path)) as command:
        assert command.stderr is not None
        assert "is ready" in command.stderr.readline()
        # An empty folder would be removed, so wait for the history.
        assert wait_until((tmp_path / "run" / "history.jsonl").exists, TIMEOUT_SECONDS)
        started = descendants(command.pid)
        assert len(children(command.pid)) == nodes + 1, "the nodes and the forwarding process"
        os.kill(command.pid, end)
        command.communicate()
    assert wait_until(lambda: not any(map(is_running, started)), TIMEOUT_SECONDS)
    if end is signal.SIGINT:
        assert [path.name for path in tmp_path.iterdir()] == ["run"]


@pytest.mark.parametrize(
    ("fault", "size", "connected"),
    [
        ("partition:leader", 3, [(1, 2), (2, 1)]),
        ("partition:follower", 3, [(0, 1), (1, 0)]),
        ("partition:halves", 5, [(0, 1), (1, 0), *((a, b) for a in (2, 3, 4) for b in (2, 3, 4) if a != b)]),
        ("partition:one-way", 3, [(0, 1), (0, 2), (1, 2), (2, 1)]),
        ("partition:ring", 3, [(0, 1), (1, 0), (1, 2), (2, 1)]),
        ("partition:ring", 5, [(a, (a + step) % 5) for a in range(5) for step in (1, -1)]),
    ],
)
def test_partition_leaves_the_expected_links(fault: str, size: int, connected: list[tuple[int, int]]) -> None:
    cut = build_shape(fault, range(size))["cut"]
    pairs = {(source, target) for source in range(size) for target in range(size) if source != target}
    assert pairs - set(cut) == set(connected)


def test_partition_isolates_the_leader_whatever_its_number() -> None:
    assert set(build_shape("partition:leader", [2, 0, 1])["cut"]) == {(2, 0), (2, 1), (0, 2), (1, 2)}


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ("etcd --workload append", "etcd does not support SQL workloads: use `--workload cas`"),
        ("rabbitmq --workload cas", "rabbitmq does not support registers workloads: use `--workload queue`"),
        ("etcd --fault duplicate", "duplicate needs several nodes: add `--nodes 3`"),
        ("postgres --fault partition:leader", "partition:leader needs several nodes: postgres has only one"),
        ("etcd --fault clock", "clock is not possible: etcd does not support clock skew"),
        ("nats --workload lease", "nats does not support leases workloads: use `--workload cas`"),
        ("etcd --fault failover", "etcd does not support promoting a replica"),
        ("sqlite --fault delay", "cannot inject faults into sqlite: it has no server"),
        ("redis --nodes 12", "redis supports 1 to 9 nodes, not 12"),
        ("etcd --reads serialisable", "it has linearizable, serializable"),
    ],
)
def test_unsupported_options_are_rejected(arguments: str, message: str, tmp_path: Path) -> None:
    completed = dscheck("record", *arguments.split(), "--into", tmp_path / "run")
    assert (completed.exit_code, message in completed.output) == (4, True), completed.output
    assert not [*tmp_path.iterdir()]


@pytest.fixture
def no_namespaces(monkeypatch: pytest.MonkeyPatch) -> None:
    """Forbid network namespaces, as most containers do."""

    def deny(number: int) -> None:
        raise PermissionError(1, "unshare: Operation not permitted")

    monkeypatch.setattr(namespaces, "NamespaceHost", deny)
    monkeypatch.setattr(namespaces, "sys", SimpleNamespace(platform="linux"))


@pytest.mark.usefixtures("no_namespaces")
@pytest.mark.parametrize(
    ("name", "level"), [system_param("redis", "replica"), system_param("etcd", "serializable")]
)
def test_network_faults_fall_back_to_proxies(name: str, level: str, tmp_path: Path) -> None:
    messages: list[str] = []

    def verdict(seed: int) -> Verdict:
        run = Run(
            database=load_system_class(name),
            workload=load_workload_class("cas")(2),
            level=level,
            seconds=0.5,
            seed=seed,
            faults=("partition:leader",),
            nodes=3,
        )
        history = read(run.record(tmp_path / str(seed), messages.append, raise_on_violation=False))
        return verify(history, consistency=["linearizable"]).verdict

    assert Verdict.VIOLATED in map(verdict, range(5)), "a client must read from that node at the right time"
    assert "goes through proxies" in messages[1]
    assert "Operation not permitted). Run as root, or prefix the command with `unshare --user" in messages[1]


@pytest.mark.usefixtures("no_namespaces")
def test_missing_namespaces_error_gives_the_fix() -> None:
    class Own(JsonLinesSystem):
        name = "own"

    for fault, system, subject in (
        ("duplicate", load_system_class("etcd"), "duplicate"),
        ("delay", Own, "own"),
    ):
        with pytest.raises(
            DscheckError, match=rf"{subject} does not work .* Operation not permitted\). Run as root"
        ):
            create_network([fault], system, 3)


@pytest.fixture
def has_disks(tmp_path: Path) -> None:
    """Skip the test where mounts are forbidden, as in containers, even for root."""
    try:
        with private_disk(tmp_path):
            pass
    except DscheckError as error:
        pytest.skip(str(error))


@pytest.mark.usefixtures("has_disks")
@pytest.mark.parametrize(
    ("name", "expected"),
    [
        system_param("etcd", Verdict.HOLDS),
        system_param("zookeeper", Verdict.HOLDS),
        system_param("redis", Verdict.VIOLATED),
        system_param("nats", Verdict.VIOLATED),
    ],
)
def test_power_loss_loses_unsynced_writes(name: str, expected: Verdict, tmp_path: Path) -> None:
    before = Path.cwd(), os.readlink("/proc/thread-self/ns/mnt")
    history = read(record_run(tmp_path, name, "set", faults=("power",)))
    assert verify(history).verdict is expected
    last = history.operation(len(history) - 1)
    assert (last.function, last.outcome) == ("read", "ok"), "the final read completed"
    assert (Path.cwd(), os.readlink("/proc/thread-self/ns/mnt")) == before


@NEEDS_CLOCK
@pytest.mark.parametrize("name", [system_param("redis")])
def test_clock_skew_gives_a_lease_two_holders(name: str, tmp_path: Path) -> None:
    def verdict(folder: str, *faults: str) -> Verdict:
        return verify(read(record_run(tmp_path / folder, name, "lease", faults=faults))).verdict

    assert verdict("right") is Verdict.HOLDS
    assert Verdict.VIOLATED in (verdict(str(number), "clock") for number in range(9))
    assert not [*Path("/dev/shm").glob("*faketime*")]


@pytest.mark.parametrize(
    ("name", "level"),
    [
        system_param("postgres", "serializable"),
        system_param("redis", "primary"),
        system_param("nats", "leader"),
    ],
)
def test_connection_reset_makes_operations_indeterminate(name: str, level: str, tmp_path: Path) -> None:
    def outcomes(seed: int) -> set[str]:
        history = read(record_run(tmp_path / str(seed), name, "cas", level, faults=("reset",), seed=seed))
        assert verify(history).verdict is Verdict.HOLDS
        return {history.operation(row).outcome for row in range(len(history))}

    assert any("info" in outcomes(seed) for seed in range(5)), "the reset must hit a request in flight"


@pytest.mark.parametrize("name", [system_param("etcd")])
def test_lease_stays_exclusive_on_a_slow_disk(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("dscheck.recording.systems.system.REQUEST_TIMEOUT_SECONDS", 30)
    with load_system_class(name).started() as system, closing(system.session()) as session:
        assert [session.lend(0, holder, 600) for holder in (1, 2)] == [True, False]
        session.give_back(0, 2)
        assert not session.lend(0, 3, 600), "only the holder can release it"
        try:
            require_strace()
        except DscheckError as error:  # containers may forbid it, even to root
            pytest.skip(str(error))
        with delay_syncs(system.servers[0].processes, log := system.folder / "slow.log"):
            session.give_back(0, 1)
            assert wait_until(lambda: "DELAYED" in log.read_text(), TIMEOUT_SECONDS)
        assert session.lend(0, 4, 600)


@pytest.mark.parametrize("name", [system_param("redis")])
def test_a_failover_loses_what_only_the_old_primary_had(
    name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(load_system_class(name), "election_seconds", 0.3)
    runs = (
        record_run(tmp_path / str(n), name, "set", nodes=2, faults=("failover",), rate=400) for n in range(5)
    )
    assert Verdict.VIOLATED in (verify(read(run)).verdict for run in runs)


@NEEDS_NETWORK
@pytest.mark.parametrize("name", [system_param("postgres-replica")])
def test_replica_lags_unless_commit_waits_for_it(name: str) -> None:
    with (
        closing(namespaces.NamespaceNetwork(2)) as network,
        load_system_class(name).started(network=network) as system,
        closing(system.session()) as session,
    ):
        load_workload_class("cas")(2).prepare(session)
        for value, level in enumerate(("applied", "asynchronous")):
            system.level = level
            with session.transaction():
                session.write(0, value)
            with session.reading():
                assert session.read(0) == 0
            network.shape(cut=[(0, 1)])


@pytest.mark.server
@pytest.mark.usefixtures("has_disks")
def test_only_a_disks_own_image_is_shut_down(tmp_path_factory, monkeypatch) -> None:
    requests = []  # no real ioctl is made, so a wrong check harms nothing
    monkeypatch.setattr(disks, "fcntl", SimpleNamespace(ioctl=lambda *request: requests.append(request)))
    folder = tmp_path_factory.mktemp("disk")
    with private_disk(folder) as disk:
        disk.lose_power()
        assert len(requests) == 1
        (folder / "other").touch()
        with pytest.raises(DscheckError, match="other is not mounted there"):
            disks.shut_down_image(folder / "other", disk.folder)
        disk.close()
        with pytest.raises(DscheckError, match="disk is not mounted there"):
            disk.lose_power()
    assert len(requests) == 1


@pytest.mark.server
@pytest.mark.usefixtures("has_disks")
def test_a_disk_is_removed_while_a_thread_still_runs(tmp_path_factory: pytest.TempPathFactory) -> None:
    before, stop_event = os.readlink("/proc/thread-self/ns/mnt"), Event()
    try:
        with private_disk(tmp_path_factory.mktemp("disk")):
            Thread(target=stop_event.wait).start()
    finally:
        stop_event.set()
    assert os.readlink("/proc/thread-self/ns/mnt") == before
