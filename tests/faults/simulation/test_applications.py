"""Applications with roles, operations and assertions of their own, in real and in simulated time."""

import json
import os
import shutil
import subprocess
import sys
from contextlib import closing
from dataclasses import replace
from importlib.util import find_spec
from pathlib import Path
from types import MappingProxyType

import pytest

from dscheck import DscheckError, Verdict, simulate, simulate_system
from dscheck.recording import Application, NoEffect, Role, Workload
from dscheck.recording.systems.library import list_assumptions
from dscheck.simulation.drawing.plan import draw_plan
from dscheck.simulation.machines.supervised import SupervisedMachine
from dscheck.simulation.settings import Settings
from faults.recording.available import require_network, system_param
from support.command import dscheck
from support.source_tree import ROOT

HERE = Path(__file__).parent
SIMULATED = ("--simulate", "--runs", "1", "--for", "1s", "--rate", "10", "--shrink", "0")
REAL = ("--verify", "--for", "0.1s", "--rate", "100", "--clients", "2")
SILENT = "Visitors.act = lambda self, client: client.run('generate')"
supervised = pytest.mark.usefixtures("needs_supervisor")
both_modes = pytest.mark.parametrize(
    "mode", [pytest.param(REAL, id="real"), pytest.param(SIMULATED, id="simulated")]
)


@pytest.fixture
def record(tmp_path, monkeypatch):
    """Return a function that records the ticket office, with further code in its file."""
    monkeypatch.chdir(tmp_path)
    shutil.copy(HERE / "ticket_node.py", tmp_path)

    def run(*options, code="", name="Office"):
        Path("office.py").write_text((HERE / "ticket_office.py").read_text() + code)
        return dscheck("record", f"./office.py:{name}", "--into", "run", *options)

    return run


def expect(result, code, *texts):
    missing = [text for text in texts if text not in result.output]
    assert (result.exit_code, missing) == (code, []), result.output


def add_role(role):
    return f"class More(Office):\n    roles = Office.roles | {{'extra': {role}}}\n"


@pytest.mark.parametrize(
    ("roles", "message"),
    [
        (lambda: {"api": Role("x")}, "serves_clients=True"),
        (lambda: {"api": "x"}, "must be a dict"),
        (lambda: {"leader": Role("x")}, "another meaning"),
        (lambda: {"../api": Role("x")}, "lower-case"),
        (lambda: {"c1": Role("x")}, "lower-case"),
        (lambda: {"db": Role("postgres")}, "system='postgres'"),
        (lambda: {"db": Role(system="postgress")}, "cannot be a role"),
        (lambda: {"db": Role(system="redis", user="me")}, "takes no `user`"),
        (lambda: {"api": Role("x", replicas=0)}, "from 1 to 100"),
    ],
)
def test_mistaken_roles_are_refused(roles, message):
    with pytest.raises((DscheckError, ValueError), match=message):
        type("Mine", (Application,), {"roles": roles()})


def test_plans_call_only_the_roles_that_serve_clients():
    settings = Settings(roles=("db", "api", "api"), called_roles=("api",), faults=("kill:db",))
    assert Settings.from_json(settings.to_json()) == settings
    assert {call.node for call in draw_plan(settings, 1).steps} == {"api-1", "api-2"}


def test_application_with_a_queue_acknowledges_its_jobs(tmp_path):
    acknowledged = []

    class Jobs(Application):
        offers, roles = ("queue",), dict.fromkeys(["api"], Role("x", serves_clients=True))

        def receive(self, node):
            return 7, "receipt"

        def acknowledge(self, node, delivery):
            acknowledged.append(delivery)

    system = Jobs(tmp_path)
    system._reached, system._consumers = system._create_nodes(is_reached=True), {}
    with closing(system.session()) as session, session.transaction():
        assert session.dequeue() == 7
    assert acknowledged == ["receipt"]


def test_verdict_on_a_queue_names_the_limit_on_redelivery():
    assert "within 5 s" in list_assumptions(Application, "queue")[-1]
    assert "within" not in str(list_assumptions(Application, "set"))


@pytest.mark.slow
@pytest.mark.sampled(ci=4)
@supervised
@both_modes
@pytest.mark.parametrize(
    ("role", "code", "text"), [("counter", 1, "handed out twice"), ("desk", 0, "1 reached")]
)
def test_fault_hits_its_role(record, mode, role, code, text):
    expect(record(*mode, "--fault", f"kill:{role}"), code, text)
    steps = json.loads(Path("run/plan.json").read_text())["plan"]["steps"]
    assert {node.split("-")[0] for step in steps for node in step.get("nodes", ())} == {role}
    assert {"counter", "desk-1", "desk-2"} <= {log.stem for log in Path("run").glob("*.log")}
    expect(dscheck("verify", "run"), code)


@pytest.mark.server
@supervised
@both_modes
def test_partition_cuts_off_its_role(record, mode):
    require_network()
    code = "Office.election_seconds = 2"
    expect(
        record(*mode, "--rate", "50", "--fault", "partition:counter", "--verbose", code=code),
        0,
        "partition:counter fault",
    )


@pytest.mark.exhaustive
@supervised
def test_failed_assertion_is_shrunk_and_replayed(record):
    expect(
        record(*SIMULATED, "--shrink", "10", "--fault", "kill:counter"), 1, "shrunk to", "kill counter for"
    )
    expect(dscheck("replay", "run"), 1, "violates an assertion; it repeated exactly")


MODEL = """
from dscheck.specifications import REFUSED, Specification

class Tickets(Specification):
    functions = ("generate",)

    def initial(self):
        return 0

    def step(self, state, call):
        return state + 1 if call.returned(state + 1) else REFUSED
"""


@pytest.mark.exhaustive
@supervised
@both_modes
def test_own_type_is_checked_in_the_run_and_its_replay(record, mode):
    options = ("--model", "./office.py", "--fault", "kill:counter")
    expect(record(*mode, *options, code=SILENT + MODEL), 1, "is not linearizable")
    expect(dscheck("replay", "run"), 1, "is not linearizable")


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@supervised
@both_modes
def test_saved_history_is_undecided_without_its_own_type(record, mode):
    expect(record(*mode, "--model", "./office.py", code=MODEL), 0)
    expect(dscheck("verify", "run"), 3, "the same `--model`")
    expect(dscheck("verify", "run", "--model", "./office.py"), 0)


CATCHING = """
def generate(self, state, fails):
    if state or fails:
        state.append("late reply")
        raise ConnectionResetError(len(state))
def act(self, client):
    try:
        client.run("generate", True)
    except ConnectionResetError as error:
        assert error.args == (1,)
    client.run("generate", False)
Office.connect, Office.generate, Visitors.act = lambda self, node: [], generate, act
"""


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@supervised
@both_modes
def test_workload_catches_the_error_of_a_method_and_gets_a_new_connection(record, mode):
    expect(record(*mode, code=CATCHING), 0, "1 reached")


REFUSING = """
from urllib.error import HTTPError
def refuse(self, node):
    raise HTTPError("", 502, "tenant-7 is not registered", {}, None)
Office.generate = refuse
"""
UNRECORDED = """
Office.offers, Visitors.needs = ("set",), "set"
Office.audit = Office.elements = lambda self, node: []
Visitors.act = lambda self, client: client.session.run("generate")
def finish(self, client):
    assert not client.run("audit")
Visitors.finish = finish
"""
WRITING = """
from dscheck.recording import NoEffect
def finish(self, client):
    assert client.run("generate") <= len(self.seen) + 2  # one for each desk
    raise NoEffect("down")
Visitors.finish = finish
"""
CARRYING = "Visitors.seen = set(); del Visitors.prepare"
NEVER = """
from dscheck.recording import eventually
@eventually(within=2)
def is_empty(self, client):
    assert not client.run("generate")
Visitors.is_empty = is_empty
"""


@pytest.mark.exhaustive
@supervised
@pytest.mark.parametrize(
    ("code", "exit_code", "text"),
    [
        (SILENT, 3, "no assertion was reached"),
        (REFUSING, 3, "generate: HTTPError: HTTP Error 502: tenant-7 is not registered"),
        (REFUSING + UNRECORDED, 3, "no `act` completed"),
        (WRITING, 3, "an earlier call of `finish`"),
        (CARRYING, 4, "`Visitors.seen` still has data of an earlier run"),
        (NEVER, 1, "still false after 2 s"),
    ],
    ids=["silent", "refusing", "unrecorded", "writing", "carrying", "never"],
)
def test_simulation_says_why_it_does_not_hold(record, code, exit_code, text):
    expect(record(*SIMULATED, code=code), exit_code, text)


SLOW_SETUP = """
import time
Office.setup = lambda self, client: time.sleep(0.3)
"""


@pytest.mark.exhaustive
@supervised
def test_power_loss_does_not_depend_on_the_length_of_the_setup(record, monkeypatch):
    seeds = []
    lose_power = SupervisedMachine.lose_power
    monkeypatch.setattr(
        SupervisedMachine, "lose_power", lambda self, seed: seeds.append(seed) or lose_power(self, seed)
    )
    expect(record(*SIMULATED, "--fault", "power:desk", "--workers", "1"), 0)
    plan = json.loads(Path("run/plan.json").read_text())
    fault = next(step for step in plan["plan"]["steps"] if "fault" in step)
    plan["plan"]["steps"] = [fault | {"trigger": "time", "point": "", "nodes": ["desk-1"]}]
    Path("run/plan.json").write_text(json.dumps(plan))
    seeds.clear()
    dscheck("replay", "run")
    Path("office.py").write_text(Path("office.py").read_text() + SLOW_SETUP)
    dscheck("replay", "run")
    fast, slow = seeds
    assert fast == slow


FINAL_CHECK = """
import time
from dscheck.recording import NotLeader
def lead(self, node):
    if node.name == "desk-1":
        raise NotLeader("a follower")
Office.lead = lead
jobs = [3, 2, 1]
Office.take = lambda self, node: jobs.pop() if jobs else None
Office.name_of = lambda self, node: node.name
def finish(self, client):
    own, shared = set(), vars(self).setdefault("shared", set())
    while (job := client.run("take")):
        time.sleep(0.05 / job**3)
        own.add(job), shared.add(job)
    assert {}
Visitors.finish = finish
"""


@pytest.mark.slow
@pytest.mark.sampled(ci=4)
@supervised
@both_modes
@pytest.mark.parametrize(
    ("condition", "exit_code", "text"),
    [
        ("len(shared) == 3", 0, ""),
        ("len(shared) == 4", 1, "len(shared) = 3"),
        ("len(own) == 3", 3, "a second call for desk-1"),
        ("client.run('name_of') == 'desk-1'", 1, "passed for desk-1, before and after"),
    ],
    ids=["drained", "lost", "consumed", "diverged"],
)
def test_finish_for_one_replica_does_not_fail_that_for_another(record, mode, condition, exit_code, text):
    expect(record(*mode, code=FINAL_CHECK.format(condition)), exit_code, text)


@pytest.mark.exhaustive
@supervised
@pytest.mark.parametrize(("loop", "exit_code"), [("while", 3), ("while False and", 1)])
def test_failed_finish_explains_a_later_failure_only_if_it_had_an_effect(record, loop, exit_code):
    code = FINAL_CHECK.format("client.run('lead')").replace("while", loop)
    expect(record(*SIMULATED, code=code), exit_code, "client.run('lead') = None")


@supervised
@both_modes
@pytest.mark.parametrize("system", [system_param("postgres")])
def test_invalid_statement_for_a_role_ends_the_run(record, mode, system):
    code = add_role(f"Role(system='{system}')") + "    generate = lambda self, _: self.run_on('extra', 'GTE')"
    expect(record(*mode, code=code, name="More"), 4, "rejects `GTE`")


CONSTANT_NODE = """
import json, sys
for request in map(json.loads, sys.stdin):
    body = {"type": request["body"]["type"] + "_ok", "in_reply_to": request["body"]["msg_id"], "id": 7}
    print(json.dumps({"src": request["dest"], "dest": request["src"], "body": body}), flush=True)
"""


class EvenIds(Workload):
    def act(self, client):
        number = client.session.request({"type": "generate"})["id"]
        assert number % 2 == 0


@pytest.mark.slow
@supervised
def test_failed_assertion_is_a_violation_for_node_programs_too():
    result = simulate(EvenIds, [sys.executable, "-S", "-c", CONSTANT_NODE], nodes=1, runs=1, shrink=0)
    assert (result.verdict, "number = 7" in str(result)) == (Verdict.VIOLATED, True)


class FailingSteps(Workload):
    header = MappingProxyType({"datatype": "assertions"})

    def act(self, client):
        raise NoEffect("down")

    def finish(self, client):
        with client.call("audit"):
            assert client.session.request({"type": "generate"})["id"] == 7


class WritingFinish(FailingSteps):
    act = FailingSteps.finish

    def finish(self, client):
        assert not client.memory
        client.memory["paid"] = True
        raise NoEffect("down")


@pytest.mark.slow
@supervised
@pytest.mark.parametrize(
    ("workload", "text"), [(FailingSteps, "no `act` completed"), (WritingFinish, "an earlier call of")]
)
def test_assertion_that_proves_nothing_leaves_node_programs_undecided(workload, text):
    result = simulate(workload, [sys.executable, "-S", "-c", CONSTANT_NODE], nodes=1, runs=1, shrink=0)
    assert (result.verdict, text in str(result)) == (Verdict.UNDECIDED, True), str(result)


@pytest.mark.slow
def test_unknown_field_is_explained(record):
    expect(
        record(*REAL, code=add_role("Role('x {db.url}')"), name="More"), 4, "'{db.url}' for the role extra"
    )


@pytest.mark.exhaustive
@supervised
@pytest.mark.parametrize(
    ("restarts", "code", "text"), [(False, 1, "extra exited"), (True, 0, "tolerated exit")]
)
def test_exit_is_a_violation_unless_the_role_restarts(record, restarts, code, text):
    role = add_role(f"Role('sleep 0.5', restarts={restarts})")
    expect(record(*SIMULATED, code=role, name="More"), code, text)


WAIT_FOR_EXIT = """
    def start(self):
        super().start()
        self.servers[-1].wait_until(lambda: "exited with" in self.servers[-1].read_log())
"""
LATE_EXIT = """
class More(Office):
    roles = {{"extra": Role(["sh", "-c", {script!r}])}} | Office.roles

    def start(self):
        super().start()
        while {waits} and self.servers[0].processes:
            os.sched_yield()
"""


@pytest.mark.slow
def test_a_role_that_exits_while_others_start_is_noticed(record):
    code = "import os\n" + LATE_EXIT.format(script="sleep 0.3; exit 1", waits=True)
    expect(record(*REAL, code=code, name="More"), 1, "extra exited with status 1")


@pytest.mark.slow
@supervised
@both_modes
def test_a_missing_package_is_no_violation(record, mode):
    script = "sleep 0.5; echo \"ModuleNotFoundError: No module named 'celery'\"; exit 1"
    code = "import os\n" + LATE_EXIT.format(script=script, waits=mode is REAL)
    expect(record(*mode, code=code, name="More"), 3, "lacks a package", "celery")


TWO_EXITS = """
class More(Office):
    roles = {{"lacking": Role(["sh", "-c", {lacking!r}]), "other": Role(["sh", "-c", "sleep 0.3; exit 7"])}}
    roles |= Office.roles

    def start(self):
        super().start()
        while self.servers[0].processes or self.servers[1].processes:
            os.sched_yield()
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("error", "doubt"),
    [
        ("ModuleNotFoundError: No module named 'celery'", "missing-package"),
        ("OSError: [Errno 30] Read-only file system: '/srv/a'", "denied-write"),
    ],
)
def test_failures_that_the_setup_may_explain_are_kept_and_never_pass(record, error, doubt):
    code = "import os\n" + TWO_EXITS.format(lacking=f'sleep 0.3; echo "{error}"; exit 1')
    expect(record(*REAL, code=code, name="More"), 3, error, "other exited with status 7", doubt)
    expect(dscheck("verify", "run"), 3, error, "other exited with status 7")
    expect(dscheck("verify", "run", "--accept", doubt), 1, "other exited with status 7")
    expect(dscheck("verify", "run", "--allow-vacuous"), 1, "other exited with status 7")


FAILED_ASSERTION = """
def act(self, client):
    assert client.run("generate") < 0, "a negative ticket"

Visitors.act = act
"""


@pytest.mark.slow
def test_a_failed_assertion_and_a_failed_node_are_both_explained(record):
    code = "import os\n" + TWO_EXITS.format(lacking="sleep 0.3; exit 1") + FAILED_ASSERTION
    expect(record(*REAL, code=code, name="More"), 1)
    expect(dscheck("verify", "run"), 1, "a negative ticket", "other exited with status 7")


@pytest.mark.slow
def test_a_missing_package_counts_before_its_exit_is_noticed(record):
    script = "echo \"ModuleNotFoundError: No module named 'celery'\"; exec sleep 1000"
    wait = WAIT_FOR_EXIT.replace("exited with", "celery")
    code = add_role(f"Role(['sh', '-c', {script!r}])") + wait + FAILED_ASSERTION
    expect(record(*REAL, code=code, name="More"), 3, "extra lacks a package", "a negative ticket")


@pytest.mark.slow
@supervised
@both_modes
def test_restarts_do_not_excuse_a_missing_package(record, mode):
    script = "echo \"ModuleNotFoundError: No module named 'celery'\"; exit 1"
    code = add_role(f"Role(['sh', '-c', {script!r}], restarts=True)") + WAIT_FOR_EXIT * (mode is REAL)
    expect(record(*mode, code=code, name="More"), 3, "extra lacks a package", "celery")


@pytest.mark.exhaustive
@pytest.mark.skipif(os.geteuid() != 0, reason="needs root")
@supervised
@both_modes
def test_role_runs_as_its_user(record, mode):
    script = "touch {node.folder}/x $ANTITHESIS_SDK_LOCAL_OUTPUT && id -un && exec sleep 999"
    expect(record(*mode, code=add_role(f"Role(['sh', '-c', '{script}'], user='nobody')"), name="More"), 0)
    assert Path("run/extra.log").read_text() == "nobody\n"


@supervised
@both_modes
@pytest.mark.parametrize(
    ("system", "statement"),
    [
        system_param("postgres", "SELECT 1"),
        system_param("redis", "PING", smoke=True),
        system_param("mariadb", "SELECT 1"),
    ],
)
def test_built_in_system_is_a_role(record, mode, system, statement):
    require_network()
    code = add_role(f"Role(system='{system}')") + (
        "    shares_address = False\n"
        "    def generate(self, node):\n"
        f"        return self.run_on('extra', '{statement}') and super().generate(node)\n"
    )
    expect(record(*mode, "--fault", "kill:extra", "--verbose", code=code, name="More"), 0, "kill:extra fault")
    assert Path("run/extra.log").stat().st_size


def start_role(role):
    roles = {"store": replace(role, serves_clients=True)}
    return type("Store", (Application,), {"roles": roles}).started()


@pytest.mark.parametrize("system", [system_param("postgres"), system_param("mariadb"), system_param("mysql")])
def test_role_runs_a_script_of_several_statements(system):
    script = "CREATE TABLE t (x text); -- one; row\nINSERT INTO t VALUES ('5%; ?');\n"
    with start_role(Role(system=system, statements=[script])) as store:
        assert store.run_on("store", "SELECT x FROM t") == [("5%; ?",)]
    wrong = Role(system=system, statements=[f"{script}DROP TABLE absent;"])
    with pytest.raises(DscheckError, match=r"role store.*absent"), start_role(wrong):
        pass


@pytest.mark.filterwarnings("ignore:.*_text is deprecated")  # in kafka-python
@pytest.mark.parametrize("system", [system_param("kafka")])
def test_single_kafka_broker_has_transactions_and_consumer_groups(system):
    from kafka import KafkaConsumer, KafkaProducer

    with start_role(Role(system=system)) as store:
        options = {"bootstrap_servers": store.replicas_of("store").address}
        with closing(KafkaProducer(transactional_id="t", **options)) as producer:
            producer.init_transactions()
            producer.begin_transaction()
            producer.send("jobs", b"1")
            producer.commit_transaction()
        with closing(
            KafkaConsumer("jobs", group_id="g", auto_offset_reset="earliest", **options)
        ) as consumer:
            assert next(consumer).value == b"1"


SDK_CASES = pytest.mark.parametrize(
    ("limit", "code", "texts"),
    [
        (1, 1, ['always "below the limit" failed', '{"count": 1}', "in counter, at "]),
        (10**9, 3, ['never true: sometimes "negative"', "2 `sometimes` conditions: 1 reached"]),
    ],
)


@pytest.mark.slow
@pytest.mark.sampled(ci=6)
@supervised
@both_modes
@SDK_CASES
def test_assertions_of_the_python_sdk(record, mode, limit, code, texts):
    path = Path(find_spec("antithesis.assertions").origin).parents[1]
    settings = ("--setting", f"LIMIT={limit}", "--setting", f"PYTHONPATH={path}")
    expect(record(*mode, *settings, code=SILENT), code, *texts)


GO_COUNTER = """package main

import ("fmt"; "net"; "os"; "strconv"; "github.com/antithesishq/antithesis-sdk-go/assert")

func main() {
    limit, _ := strconv.Atoi(os.Getenv("LIMIT"))
    listener, _ := net.Listen("tcp", os.Args[1])
    for count := 0; ; {
        connection, _ := listener.Accept()
        if size, _ := connection.Read([]byte{0}); size > 0 {
            count++
            assert.Always(count < limit, "below the limit", map[string]any{"count": count})
            assert.Sometimes(count < 0, "negative", nil)
            assert.Sometimes(count > 0, "positive", nil)
            fmt.Fprint(connection, count)
        }
        connection.Close()
    }
}
"""


# The older release truncates its file. The newer one reports a false `always` of its own without cgo.
@pytest.fixture(scope="module", params=[("v0.5.0", "1"), ("v0.9.0", "0")], ids=lambda pair: pair[0])
def go_counter(request, tmp_path_factory):
    if not shutil.which("go"):
        pytest.skip("needs Go")
    (version, has_cgo), folder = request.param, tmp_path_factory.mktemp("go")
    (folder / "main.go").write_text(GO_COUNTER)
    for words in ("mod init counter", f"get github.com/antithesishq/antithesis-sdk-go@{version}", "build"):
        subprocess.run(
            ["go", *words.split()], cwd=folder, check=True, env=os.environ | {"CGO_ENABLED": has_cgo}
        )
    return folder / "counter"


@pytest.mark.exhaustive
@supervised
@both_modes
@SDK_CASES
def test_assertions_of_the_go_sdk(record, go_counter, mode, limit, code, texts):
    role = f"\nOffice.roles['counter'] = Role('{go_counter} {{node.address}}')"
    fault = "kill:counter" if mode is REAL else "power:counter"
    expect(record(*mode, "--setting", f"LIMIT={limit}", "--fault", fault, code=SILENT + role), code, *texts)


@pytest.fixture(scope="module")
def shop(tmp_path_factory):
    if not (shutil.which("npm") and shutil.which("redis-server")):
        pytest.skip("needs npm and Redis")
    folder = shutil.copytree(ROOT / "examples/shop", tmp_path_factory.mktemp("example") / "shop")
    subprocess.run(["npm", "install", "--no-audit", "--no-fund"], cwd=folder, check=True)
    return folder


@supervised
@pytest.mark.parametrize("database", [system_param("postgres")])
@pytest.mark.parametrize(
    ("bug", "faults", "text"),
    [
        ("race", [], "an item was oversold"),
        ("retry", ["pause:api"], "an order was charged twice"),
        ("outbox", ["kill:api"], "but never shipped"),
        ("none", ["pause:api", "kill:api", "partition:queue"], "no violation"),
    ],
)
def test_shop_fails_with_each_bug_and_passes_without(shop, monkeypatch, database, bug, faults, text):
    monkeypatch.chdir(shop)
    options = {"runs": 3 if bug == "none" else 2, "shrink": 0}
    result = simulate_system("./shop.py", server_settings={"bug": bug}, faults=faults, **options)
    assert (result.verdict is Verdict.HOLDS, text in str(result)) == (bug == "none", True), str(result)


def test_tutorial_shows_the_example():
    code = (ROOT / "examples/shop/shop.py").read_text("utf-8").partition("\n\n")[2]
    assert code in (ROOT / "docs/tutorial/first-application.md").read_text("utf-8")


PARTIAL_FAILURES = """
from contextlib import suppress
from dscheck.recording import NoEffect

def refused(self, node):
    try:
        socket.create_connection((node.host, 1))
    except ConnectionRefusedError as error:
        raise NoEffect("down") from error

def act(self, client):
    with suppress(NoEffect):
        client.run("refused")
    with suppress(ConnectionError):
        client.run("both")
    with suppress(ConnectionError), client.call("block"):
        client.session.run("generate")
        client.session.run("refused")
    assert False, "each call had its error"

Office.refused, Visitors.act = refused, act
Office.both = lambda self, node: (self.generate(node), self.refused(node))
"""


@pytest.mark.exhaustive
@supervised
def test_refusal_after_a_request_is_no_definite_failure_in_the_client_program(record):
    expect(record(*SIMULATED, code=PARTIAL_FAILURES), 1, "each call had its error")


@pytest.mark.slow
@supervised
@pytest.mark.parametrize("check", ["assert len(self.seen) < 12", "range(12)[len(self.seen)]"])
def test_a_load_that_the_user_has_set_is_all_that_counts(check, record):
    """The run that finds the points makes more calls."""
    code = f"    def finish(self, client):\n        client.run('generate')\n        {check}\n"
    options = ("--simulate", "--runs", "1", "--for", "1s", "--rate", "5", "--fault", "kill:desk")
    expect(record(*options, code=code), 0, "no violation in 1 run")


@pytest.mark.slow
@supervised
def test_errors_does_not_hide_an_assertion_of_the_system(record):
    code = """
def generate(self, node, generate=Office.generate):
    assert (ticket := generate(self, node)) != 2
    return ticket

Office.errors, Office.generate = (Exception,), generate
"""
    expect(record(*SIMULATED, code=code), 4, "an assertion of the system failed")
