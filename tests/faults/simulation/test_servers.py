"""`record --simulate`: a user's server on plain sockets, what is refused, and Redis."""

from __future__ import annotations

import socket
import subprocess
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from importlib import import_module
from pathlib import Path
from typing import Any

import pytest

from dscheck import DscheckError, Simulation, Verdict, simulate_system
from dscheck.recording.processes import Server, run_setup_command
from dscheck.recording.systems.findings import LostDataError
from dscheck.recording.systems.lines import JsonLinesSystem
from dscheck.recording.systems.system import NotLeader
from dscheck.recording.workloads.objects import Elements
from dscheck.recording.workloads.workload import Client
from faults.recording.available import system_param
from support.command import dscheck

supervised = pytest.mark.usefixtures("needs_supervisor")


class Sets(JsonLinesSystem):
    """Each node keeps a set of its own, in memory."""

    name = "sets"
    has_leader = False
    default_workload = "set"
    mode = "correct"

    def command(self, node: int) -> list[object]:
        script, others = Path(__file__).with_name("socket_node.py"), self.clients[node + 1 :]
        return [sys.executable, "-IS", script, self.mode, self.clients[node], *others]


def simulate(system: type[Sets] = Sets, workload: Any = None, **options: Any) -> Simulation:
    return simulate_system(
        system, workload, **{"runs": 1, "seconds": 0.5, "rate": 10, "shrink": 0, **options}
    )


def with_mode(mode: str) -> type[Sets]:
    return type("Variant", (Sets,), {"mode": mode})


def after_start(action: Callable[[Sets], object]) -> type[Sets]:
    class Extended(Sets):
        def start(self) -> None:
            super().start()
            action(self)

    return Extended


@pytest.mark.slow
@supervised
def test_server_finds_the_sockets_that_it_would_on_a_real_network() -> None:
    found = []

    def use_sockets(system: Sets) -> None:
        with closing(system.session(0)) as session:
            found.append(session.run("use_sockets"))
        raise DscheckError("enough")

    with pytest.raises(DscheckError, match="enough"):
        simulate(after_start(use_sockets), nodes=2)
    assert found[0] == {
        "remote": ["127.77.0.1", "127.77.0.2", 7, True],
        "local": ["127.0.0.1", "127.0.0.1", 7, True],
        **{f"{name} datagrams": ["a", 7, "b"] for name in ("remote", "local")},
        **{f"{name} unused": "ECONNREFUSED" for name in ("remote", "local")},
        "without blocking": ["EINPROGRESS", False, "ECONNREFUSED"],
        "foreign bind": "EADDRNOTAVAIL",
        **{name: ["::ffff:127.77.0.1", "::ffff:127.77.0.2"] for name in ("IPv6", "IPv6 datagrams")},
        "signals": 1,
    }


@pytest.mark.slow
@supervised
def test_correct_server_holds_and_repeats_and_its_client_sleeps_in_simulated_time() -> None:
    durations = []

    class Sleeping(Elements):
        def act(self, client: Client) -> None:
            start = time.monotonic()
            time.sleep(2)
            durations.append(round(time.monotonic() - start, 6))
            super().act(client)

    result = simulate(workload=Sleeping)
    assert (result.verdict, result.repeated, result.differing) == (Verdict.HOLDS, 1, ())
    assert (set(durations), time.__name__, type(time)) == ({2}, "time", type(sys))


@pytest.mark.slow
@supervised
def test_other_modules_of_the_user_have_the_simulated_clock(tmp_path, monkeypatch) -> None:
    for name in ("early_watch", "late_watch"):
        text = "import time\nfrom time import monotonic\ndef read(): return time.time(), monotonic()\n"
        (tmp_path / f"{name}.py").write_text(text)
        monkeypatch.delitem(sys.modules, name, raising=False)
    monkeypatch.syspath_prepend(tmp_path)
    import_module("early_watch")
    durations = set()

    class Sleeping(Elements):
        def act(self, client: Client) -> None:
            for watch in map(import_module, ("early_watch", "late_watch")):
                start = watch.read()
                time.sleep(2)
                durations.update(round(new - old, 3) for old, new in zip(start, watch.read(), strict=True))
            super().act(client)

    assert (simulate(workload=Sleeping).verdict, durations) == (Verdict.HOLDS, {2})


@pytest.mark.slow
@supervised
def test_run_whose_final_reads_fail_does_not_hold() -> None:
    result = simulate(with_mode("unreadable"), recovery_timeout=1)
    assert result.verdict is Verdict.UNDECIDED
    assert "the final read of n0 did not complete: never" in result.sentence()


@pytest.mark.slow
@supervised
def test_exit_of_a_server_is_a_finding_but_at_its_start_an_error() -> None:
    assert "has a node that exited" in simulate(with_mode("exits")).sentence()
    with pytest.raises(
        DscheckError, match=r"(?s)sets cannot start: n0 exited with status 1.*no configuration"
    ):
        simulate(with_mode("broken"))


@pytest.mark.slow
@supervised
def test_server_that_does_not_respond_at_its_start_is_named_as_in_reports() -> None:
    system = type("Silent", (Sets,), {"answers": lambda _, node=0: node == 0})
    with pytest.raises(DscheckError, match=r"was not ready after waiting 0\.5 s for n1 to respond"):
        simulate(system, nodes=2, start_timeout=0.5)


@pytest.mark.slow
@supervised
def test_finding_of_a_client_is_a_violation() -> None:
    class Finding(Elements):
        def act(self, client: Client) -> None:
            super().act(client)
            raise LostDataError("the table is gone")

    result = simulate(workload=Finding)
    assert (result.verdict, "the table is gone" in str(result)) == (Verdict.VIOLATED, True)


@pytest.mark.slow
@supervised
def test_step_that_is_redirected_takes_new_unique_values() -> None:
    values = []

    class Redirected(Elements):
        def act(self, client: Client) -> None:
            values.append(client.next())
            raise NotLeader("try another")

    simulate(workload=Redirected, nodes=2, rate=2, recovery_timeout=0.1)
    first_run = values[: len(values) // 2]  # the first seed is run twice
    assert len(first_run) == len(set(first_run)) >= 2


def connect_in_thread(system: Sets) -> None:
    with ThreadPoolExecutor() as pool:
        pool.submit(system.answers)


def connect_directly(system: Sets) -> None:
    with suppress(Exception), socket.socket(socket.AF_UNIX) as own:  # catching the refusal does not help
        own.connect(str(system.folder / "socket"))


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@supervised
@pytest.mark.parametrize(
    ("action", "reason"),
    [
        (connect_directly, "opens a socket of its own"),
        (connect_in_thread, "uses a connection in a thread of its own"),
        (lambda _: run_setup_command(["true"]), "runs a command while its servers are running"),
        (lambda _: subprocess.run(["true"]), "runs a command while its servers are running"),
        (lambda system: system.servers[0].kill(), "stops a server itself"),
        (
            lambda system: Server(["true"], system.folder / "log").start(),
            "starts a `Server` without a `host`",
        ),
    ],
)
def test_code_that_bypasses_the_simulation_is_refused(action: Callable[[Sets], object], reason: str) -> None:
    with pytest.raises(DscheckError, match=f"cannot simulate sets: it {reason}"):
        simulate(after_start(action))


@pytest.mark.slow
@supervised
def test_nodes_that_share_a_file_are_refused() -> None:
    with pytest.raises(
        DscheckError, match="it lets several nodes write lock, but each has a disk of its own"
    ):
        simulate(with_mode("sharing"), nodes=2)


def test_own_restart_is_refused_with_crashes() -> None:
    system = type("Restarting", (Sets,), {"restart": lambda *_: None})
    with pytest.raises(DscheckError, match="it has its own `restart`"):
        simulate(system, faults=["kill:all"])


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ("sqlite --simulate", "it runs inside dscheck's process"),
        ("redis://localhost --simulate", "name a system, not a URL"),
        ("s3 --simulate", "dscheck starts no server for it"),
        ("etcd --simulate --nodes 3 --fault failover", "it does not support promoting a replica"),
        ("etcd --simulate --fault slow-disk", "the fault slow-disk is not simulated"),
        ("etcd --simulate --workload bank", "etcd does not support SQL workloads"),
        ("etcd --simulate --consistency linearisible", "linearisible"),
        ("etcd --simulate --workload revisions", "its watches need threads"),
        ("etcd --simulate --reads stale", "etcd has no level 'stale'"),
        ("etcd --simulate --processes 2", "--processes cannot be combined with --simulate"),
        ("etcd --simulate --consistency linearisible --consistency causal", "linearisible"),
        ("etcd --fault partition", "--fault partition needs --simulate"),
    ],
)
def test_what_cannot_be_simulated_is_refused(arguments: str, message: str) -> None:
    result = dscheck("record", *arguments.split())
    assert (result.exit_code, message in result.stderr) == (2 if "--" in message else 4, True), result.stderr


@pytest.mark.parametrize("system", [system_param("redis", smoke=True)])
@supervised
def test_write_that_redis_loses_at_failover_is_shrunk_and_replayed(
    system: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    options = "--nodes 2 --fault failover --workload set --for 1s --rate 10 --shrink 6 --workers 1 --into run"
    result = dscheck("record", system, "--simulate", *options.split())
    assert (result.exit_code, "lost write" in result.stdout, "shrunk to" in result.stdout) == (1, True, True)
    assert "it repeated exactly" in dscheck("replay", "run").stdout
    page = Path("run/page.html").read_text("utf-8")
    assert ("SADD" in page, "ROLE" in page.partition("SADD")[0]) == (True, False)  # not the start-up


@pytest.mark.parametrize(
    ("system", "options"),
    [
        system_param("etcd", {"nodes": 3}),
        system_param("nats", {}),
        system_param("redis-sentinel", {"consistency": "consistent-prefix"}),
        system_param("postgres-replica", {"level": "applied"}),
        system_param("zookeeper", {"level": "synced"}),
    ],
)
@supervised
def test_system_comes_back_after_a_crash_and_repeats(system: str, options: dict[str, Any]) -> None:
    result = simulate_system(system, "set", faults=["kill"], seconds=2, runs=1, **options)
    assert (result.verdict, result.repeated) == (Verdict.HOLDS, 1), str(result)
    if system in ("nats", "zookeeper"):  # see docs/benchmarks.md
        assert bool(result.differing) == ("did not repeat" in str(result))
    else:
        assert not result.differing
    assert (result.caveats.was_preempted, result.caveats.system_calls) == (False, set())


@pytest.mark.parametrize("system", [system_param(name) for name in ("mariadb", "kafka", "rabbitmq")])
@supervised
def test_system_with_a_driver_runs_in_the_client_program_and_repeats(system: str) -> None:
    result = simulate_system(system, seconds=1, runs=1)
    assert (result.verdict, result.repeated, result.differing) == (Verdict.HOLDS, 1, ()), str(result)


@supervised
@pytest.mark.slow
def test_report_lists_the_settings() -> None:
    system = after_start(lambda started: started.server_settings.get("sync"))
    assert "  settings  sync=no\n" in str(simulate(system, server_settings={"sync": "no"}))
