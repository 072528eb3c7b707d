"""Commands on an application's nodes, roles that end, and what a role's command finds around it."""

import os
import shutil
import sqlite3
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from itertools import pairwise
from pathlib import Path
from subprocess import CalledProcessError
from textwrap import dedent, indent

import pytest

from dscheck import DscheckError, simulate_system
from dscheck.common.launching.supervisor import parent_of
from dscheck.common.limits import Budget, Limits
from dscheck.harness.plan import SECOND, CallStep, Plan
from dscheck.recording import Application, NoEffect, Role
from dscheck.recording.processes import wait_until
from dscheck.simulation.search.trial import open_runner
from support.command import dscheck

SIMULATED = ("--simulate", "--runs", "1", "--for", "0.3s", "--rate", "10", "--shrink", "0", "--workers", "1")
REAL = ("--verify", "--for", "0.1s", "--rate", "20")
supervised = pytest.mark.usefixtures("needs_supervisor")
both_modes = pytest.mark.parametrize(
    "mode", [pytest.param(REAL, id="real"), pytest.param(SIMULATED, id="simulated")]
)
BOX = '{"box": Role(serves_clients=True)}'
SOURCE = """
import sqlite3, subprocess, sys
from dscheck.recording import Application, Role, Workload, step

class Mine(Application):
    roles, election_seconds, settle_seconds = {roles}, 0.1, 0.01

    def call(self, node):
{call}
{members}

class Users(Workload):
    def prepare(self, session):
        self.seen = set()

    def act(self, client):
        result = client.run("call")
        assert {check}, "wrong result"
        self.seen.add(result)

    def finish(self, client):
        self.act(client)
"""
UNIQUE = "result not in self.seen"
COUNT = 'n=$(cat "$0" 2>/dev/null); echo $((n+1)) > "$0.new"; $1; mv "$0.new" "$0"; $1; echo $((n+1))'
ECHO_SERVER = """
import os, socket, sys
listener = socket.create_server((sys.argv[1], int(sys.argv[2] if sys.argv[2:] else os.environ["PORT"])))
while True:
    listener.accept()[0].close()
"""


@pytest.fixture
def record(tmp_path, monkeypatch):
    """Return a function that records an application with one operation, whose body is `call`."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("PORT", raising=False)

    def run(*options, call, roles=BOX, check="result == 'ok'", members=""):
        call, members = indent(dedent(call), " " * 8), indent(dedent(members), " " * 4)
        Path("mine.py").write_text(SOURCE.format(roles=roles, call=call, check=check, members=members))
        return dscheck("record", "./mine.py", "--into", "run", "--clients", "1", *options)

    return run


def expect(result, code, *texts):
    missing = [text for text in texts if text not in result.output]
    assert (result.exit_code, missing) == (code, []), result.output


def in_shell(script):
    return f"return self.run_command(node, ['sh', '-c', {script!r}, node.folder]).strip()"


@contextmanager
def start(**roles):
    with type("Mine", (Application,), {"roles": roles}).started() as system:
        yield system


def test_role_cannot_both_end_and_restart():
    with pytest.raises(DscheckError, match="takes no `restarts`"):
        Role("x", ends=True, restarts=True)


def test_own_run_command_is_not_captured(tmp_path):
    class Mine(Application):
        roles = dict.fromkeys(["box"], Role(serves_clients=True))

        def run_command(self, node):
            return "own"

    system = Mine(tmp_path)
    system._reached, system._consumers = system._create_nodes(is_reached=True), {}
    with closing(system.session()) as session:
        assert session.run("run_command") == "own"


@pytest.mark.slow
def test_real_command_has_a_result_or_an_error():
    with start(box=Role(serves_clients=True, environment={"WHO": "me"})) as system:
        assert system.run_command(0, "sh -c 'echo $WHO; echo note >&2'") == "me\n"
        assert "note" in system.servers[0].read_log()
        with pytest.raises(CalledProcessError) as raised:
            system.run_command(0, ["sh", "-c", "echo bad >&2; exit 3"])
        assert (raised.value.returncode, raised.value.stderr) == (3, "bad\n")
        with pytest.raises(DscheckError, match="as its node"):
            system.run_command("box", "true")


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")
def test_real_faults_reach_a_command():
    with ThreadPoolExecutor() as pool, start(box=Role(serves_clients=True)) as system:
        (server,), mark = system.servers, system.nodes[0].folder / "pid"
        call = pool.submit(system.run_command, 0, ["sh", "-c", 'echo $$ > "$0"; exec sleep 1000', mark])
        assert wait_until(lambda: mark.exists() and mark.read_text().endswith("\n"), 60)
        process = int(mark.read_text())
        with server.paused():
            assert wait_until(lambda: ") T " in Path(f"/proc/{process}/stat").read_text(), 60)
        server.kill()
        assert isinstance(call.exception(), ConnectionError)
        assert parent_of(process) is None
        with pytest.raises(NoEffect):
            system.run_command(0, "true")
        server.start()
        assert system.run_command(0, "echo back") == "back\n"


@pytest.mark.slow
def test_real_role_that_has_ended_does_not_run_again():
    migration = Role(["sh", "-c", "echo once >> $0/marks", "{node.folder}"], ends=True)
    with start(migration=migration, box=Role(serves_clients=True)) as system:
        system.servers[0].kill()
        system.restart([0])
        assert system.run_command(0, ["cat", system.nodes[0].folder / "marks"]) == "once\n"
        assert not system.servers[0].describe_failure()


@pytest.mark.slow
@supervised
def test_simulated_command_that_keeps_exiting_fails_with_its_error(record):
    roles = (
        '{"api": Role("sh -c \'echo no module; exit 1\' {node.port}", serves_clients=True, restarts=True)}'
    )
    expect(record(*SIMULATED, call="pass", roles=roles), 4, "api exited 5 times", "no module")


@pytest.mark.slow
@supervised
@pytest.mark.parametrize(
    ("script", "pauses"),
    [("exit 1", [1, 2, 4, 8, 8]), ("exit 0", [1, 1, 1, 1, 1]), ("sleep 10; exit 1", [11, 11])],
)
def test_simulated_command_that_keeps_failing_is_restarted_with_backoff(record, script, pauses):
    roles = f'{BOX} | {{"worker": Role(["sh", "-c", "date +%s; {script}"], restarts=True)}}'
    Path("mine.py").write_text(SOURCE.format(roles=roles, call="        return 1", check="True", members=""))
    setup = simulate_system("./mine.py", time=1e-9)._setup
    with open_runner(setup) as runner:
        run = runner.attempt(Plan(0, (CallStep(25 * SECOND, "box", 0),)), Budget(Limits())).run
    starts = [int(line) for line in run.logs["worker"].splitlines() if line.isdigit()]
    assert [later - earlier for earlier, later in pairwise(starts)][: len(pauses)] == pauses
    assert any("8 s longer than its limits" in text for text in run.account.assumptions)


@pytest.mark.exhaustive
@supervised
def test_expensive_calls_are_made_less_often(record):
    counts = []
    for script in ("echo ok", "i=0; while [ $i -lt 800 ]; do echo > /dev/null; i=$((i + 1)); done; echo ok"):
        expect(record("--simulate", "--runs", "1", call=in_shell(script)), 0)
        counts.append(Path("run/history.jsonl").read_text().count('"invoke"'))
        shutil.rmtree("run")
    assert counts[0] > 3 * counts[1]


@pytest.mark.exhaustive
@supervised
def test_command_that_exits_until_a_peer_is_up_may_exit_often(record):
    script = """import os, socket, sys, time
socket.socket().connect_ex((sys.argv[1], 9))
open("tries", "a").write("x")
assert os.path.getsize("tries") > 7
server = socket.create_server(("", int(sys.argv[2])))
time.sleep(1e6)"""
    command = f"[{sys.executable!r}, '-ISc', {script!r}, '{{box.host}}', '{{node.port}}']"
    roles = f'{BOX} | {{"api": Role({command}, restarts=True)}}'
    expect(record(*SIMULATED, call="return 'ok'", roles=roles), 0)


@pytest.mark.exhaustive
@supervised
@pytest.mark.parametrize(("sync", "code"), [("true", 1), ("sync", 0)])
def test_power_loss_takes_what_a_command_has_not_synced(record, sync, code):
    call = f"return self.run_command(node, ['sh', '-c', {COUNT!r}, node.folder / 'count', {sync!r}])"
    options = ("--simulate", "--fault", "power:box", "--runs", "3", "--for", "1s", "--rate", "10")
    result = record(*options, "--shrink", "0", "--strict", call=call, check=UNIQUE)
    expect(result, code, "it repeats exactly" if code else "no violation")


@pytest.mark.exhaustive
@supervised
def test_interrupted_command_has_an_unknown_outcome(record):
    members = """
    @step
    def crash(self, node):
        self.servers[node].kill()
        self.servers[node].start()
    """
    options = ("--simulate", "--fault", "crash", "--runs", "2", "--for", "2s", "--rate", "20")
    expect(record(*options, call=in_shell("sleep 0.2; echo ok"), members=members), 0)
    assert '"info"' in Path("run/history.jsonl").read_text()


@pytest.mark.slow
@supervised
@both_modes
def test_failed_command_is_reported_with_its_error(record, mode):
    result = record(*mode, call=in_shell("echo broken >&2; exit 3"))
    expect(result, 4, "exit status 3", "Its error output: broken")


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@supervised
@pytest.mark.parametrize(
    ("call", "text"),
    [
        ("subprocess.run(['touch', f'{node.folder}/x'])", "`call` starts a tool on the files of box"),
        ("subprocess.run(['touch', 'x'], cwd=node.folder)", "`call` starts a tool on the files of box"),
        ("(node.folder / 'x').write_text('1')", "`call` uses the files of box"),
        ("sqlite3.connect(node.folder / 'x').close()", "`call` uses the files of box"),
        (
            "subprocess.run('sh', input=f'touch {node.folder}/x', text=True)",
            "the test writes the files",
        ),
    ],
)
def test_direct_use_of_a_nodes_files_is_undecided_if_strict(record, call, text):
    result = record(*SIMULATED, "--strict", call=f"{call}\nreturn 'ok'")
    expect(result, 3, text, "self.run_command(node")


@pytest.mark.slow
@supervised
def test_failure_after_a_direct_read_names_the_fix(record):
    result = record(*SIMULATED, call="return len(list(node.folder.iterdir()))", check="result")
    expect(result, 1, "`call` uses the files of box", "only a copy")


@pytest.mark.exhaustive
@supervised
@both_modes
def test_direct_use_of_a_nodes_files_is_a_doubt(record, mode):
    call = "subprocess.run(['touch', node.folder / 'x'])\nreturn 'ok'"
    expect(record(*mode, "--fault", "kill:box", call=call), 3, "starts a tool on the files of box")


@pytest.mark.slow
@supervised
@both_modes
def test_later_roles_start_after_a_role_has_ended(record, mode):
    roles = """{
        "migration": Role("sh -c 'sleep 0.1; echo ok >> $0/marks' {node.folder}", ends=True),
        "box": Role(serves_clients=True),
    }"""
    call = "return self.run_command(0, ['cat', self.nodes[0].folder / 'marks']).strip()"
    expect(record(*mode, "--strict", call=call, roles=roles), 0)


@pytest.mark.slow
@supervised
@both_modes
def test_role_that_ends_must_succeed(record, mode):
    roles = '{"migration": Role("sh -c \'echo dirty; exit 4\'", ends=True)} | ' + BOX
    expect(record(*mode, call="pass", roles=roles), 4, "exited with status 4", "dirty")


@pytest.mark.exhaustive
@supervised
@pytest.mark.parametrize(
    ("script", "code", "text"),
    [
        ("mkdir -p data; echo ok > data/schema", 0, "no violation"),
        ("mkdir data || exit 4; echo ok > data/schema", 1, "migration exited with status 4"),
    ],
)
def test_role_that_ends_runs_again_after_a_kill(record, script, code, text):
    roles = f'{{"migration": Role(["sh", "-c", {script!r}], ends=True)}} | {BOX}'
    call = "return self.run_command(0, ['sh', '-c', 'cat data/schema; echo >> used']).strip()"
    expect(record(*SIMULATED, "--runs", "8", "--fault", "kill:migration", call=call, roles=roles), code, text)


@pytest.mark.exhaustive
@supervised
def test_role_with_points_only_in_its_first_start_is_killed_there(record):
    roles = '{"migration": Role("sh -c \'mkdir data && echo ok > data/schema\'", ends=True)} | ' + BOX
    options = ("--runs", "8", "--fault", "kill:migration")
    expect(record(*SIMULATED, *options, call="return 'ok'", roles=roles), 1, "migration exited with status 1")


@pytest.mark.exhaustive
@supervised
def test_role_that_has_ended_does_not_run_again(record):
    members = """
    @step
    def reboot(self, node):
        self.servers[0].kill()
        self.servers[0].start()
    """
    roles = '{"migration": Role("sh -c \'echo ok >> marks\'", ends=True)} | ' + BOX
    call = "return self.run_command(0, 'cat marks').strip()"
    options = (*SIMULATED, "--runs", "2", "--for", "2s", "--fault", "reboot")
    expect(record(*options, call=call, roles=roles, members=members), 0)


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@supervised
@both_modes
@pytest.mark.parametrize(
    "command",
    [
        "{python} -S echo.py {{node.host}} $PORT",
        "{python} -S echo.py {{node.host}} ${{PORT}}",
        "{python} -S echo.py {{node.host}}",
        "sh -c 'exec {python} -S echo.py {{node.host}} ${{PORT}}'",
        "sh -c 'PORT={{node.port}}; exec {python} -S echo.py {{node.host}} $PORT'",
    ],
)
def test_role_gets_its_port(record, mode, command):
    Path("echo.py").write_text(ECHO_SERVER)
    roles = f'{{"api": Role({command.format(python=sys.executable)!r}, serves_clients=True)}}'
    call = "import socket\nsocket.create_connection((node.host, node.port)).close()\nreturn 'ok'"
    expect(record(*mode, call=call, roles=roles), 0)


@pytest.mark.slow
def test_role_keeps_its_own_port_variable():
    with start(box=Role(serves_clients=True, environment={"PORT": 7})) as system:
        assert system.run_command(0, "printenv PORT") == "7\n"


@pytest.mark.slow
@pytest.mark.skipif(not shutil.which("getent"), reason="needs getent")
@supervised
@both_modes
def test_names_resolve_to_their_nodes(record, mode):
    call = """
    for name, nodes in ("db", self.nodes[:2]), ("db-2", self.nodes[1:2]), ("box", [node]):
        lines = self.run_command(node, ["getent", "hosts", name]).splitlines()
        if {line.split()[0] for line in lines} != {other.host for other in nodes}:
            return str(lines)
    return "ok"
    """
    expect(record(*mode, call=call, roles='{"db": Role(replicas=2)} | ' + BOX), 0)


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@supervised
@pytest.mark.parametrize(
    "script",
    [
        "test $(cat box/settings) = old && test $(cat settings) = old",
        "echo new > settings && echo new > box/settings && test $(cat box/settings) = new",
        "cd box/deep && echo new > more && echo new >> settings && test $(cat more) = new",
        "echo new > moved && mv moved $0 && rm -rf box && test ! -e box",
        "test $(find . -type f -name settings | wc -l) = 3 && test ! -L settings",
        "{python} -S tool.py",
    ],
)
def test_node_has_its_own_version_of_the_project(record, script):
    Path("box/deep").mkdir(parents=True)
    files = [Path(folder, "settings") for folder in (".", "box", "box/deep")]
    for file in files:
        file.write_text("old")
    with closing(sqlite3.connect("data.db")) as database:
        database.execute("CREATE TABLE items (x)")
    Path("tool.py").write_text("import helper")
    Path("helper.py").write_text(
        "import pathlib, sqlite3\n"
        "path = pathlib.Path(__file__).resolve().with_name('data.db')\n"
        "sqlite3.connect(path, isolation_level=None).execute('INSERT INTO items VALUES (1)')\n"
    )
    before = {file: file.read_bytes() for file in (*files, Path("data.db"))}
    call = in_shell(script.format(python=sys.executable) + " && echo ok")
    expect(record(*SIMULATED, "--strict", call=call), 0)
    assert {file: file.read_bytes() for file in before} == before
    assert sorted(os.listdir("box/deep")) == ["settings"]


@pytest.mark.exhaustive
@supervised
def test_power_loss_reaches_the_project_folder(record):
    Path("count").write_text("5")
    call = f"return self.run_command(node, ['sh', '-c', {COUNT!r}, 'count', 'true'])"
    options = ("--simulate", "--fault", "power:box", "--for", "1s", "--rate", "10", "--shrink", "0")
    expect(record(*options, call=call, check=UNIQUE), 1, "it repeats exactly")
    assert Path("count").read_text() == "5"
    expect(dscheck("replay", "run"), 1)
