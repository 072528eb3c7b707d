"""The search over seeds, its verdicts, shrinking and replay, on fake machines."""

from __future__ import annotations

import json
import os
import re
import sys
from collections.abc import Callable
from contextlib import suppress
from itertools import count
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

import pytest

from dscheck import DscheckError, Simulation, Verdict, simulate
from dscheck.common.cluster import Cluster
from dscheck.common.limits import Budget, LimitReached
from dscheck.harness.plan import CallStep, FaultStep
from dscheck.simulation.execution.run import execute
from dscheck.simulation.execution.services import Services
from dscheck.simulation.search import trial
from dscheck.simulation.search.seeds import Summaries, search_seeds
from dscheck.simulation.search.series import Seeds
from dscheck.simulation.search.tally import Summary, Tally
from dscheck.simulation.settings import Settings
from faults.simulation.fake_machines import Echo, FakeHost, FakeMachine, Json
from faults.simulation.test_concurrency import Serial
from faults.simulation.test_run import Gossip
from support.command import dscheck
from support.fast_clock import speed_up_clock

HOSTILE = "<script>\x1b[2J"


class SendsOnce(Gossip):
    interval = 0

    def on_broadcast(self, message: Json) -> None:
        super().on_broadcast(message)
        for peer in self.peers:
            self.send(peer, "gossip", values=[message["body"]["message"]])


class LosesLate(Gossip):
    def on_broadcast(self, message: Json) -> None:
        if len(self.machine.disk) < 25:
            self.machine.disk.add(message["body"]["message"])
        self.reply(message)


class Store(Echo):
    def on_init(self, message: Json) -> None:
        self.services = Services(0)
        self.reply(message)

    def on_cas(self, message: Json) -> None:
        body = self.services.handle("lin-kv", self.name, message["body"], 0)
        self.send(message["src"], body.pop("type"), **body)

    on_read = on_write = on_cas


class DeniesKeys(Store):
    def send(self, dest: str, kind: str, **fields: Any) -> None:
        super().send(dest, kind, **fields | ({"code": 20} if kind == "error" else {}))


class CountsTwice(Echo):
    total = 0

    def on_add(self, message: Json) -> None:
        self.total += 2 * message["body"]["delta"]
        self.reply(message)

    def on_read(self, message: Json) -> None:
        self.reply(message, value=self.total)


class KeepsToItself(Gossip):
    interval = 0


class ForgetsOnRestart(Gossip):
    def on_init(self, message: Json) -> None:
        self.machine.disk.clear()
        self.reply(message)


class ExitsOnRestart(Echo):
    def on_init(self, message: Json) -> None:
        self.machine.exit_status = 1 if len(self.machine.programs) > 1 else None
        self.reply(message)


class Crashes(Echo):
    def on_echo(self, message: Json) -> None:
        self.machine.log, self.machine.exit_status = HOSTILE.encode(), 1


class CrashesWithCaveat(Crashes):
    def on_init(self, message: Json) -> None:
        self.machine.caveats.system_calls.add("io_uring_setup")
        super().on_init(message)


class WritesOutside(Crashes):
    def on_init(self, message: Json) -> None:
        self.machine.caveats.outside_files.add("/var/data")
        super().on_init(message)


class IsDenied(Crashes):
    def on_init(self, message: Json) -> None:
        self.machine.caveats.denials.add("a raw socket")
        super().on_init(message)


class LacksFeature(Crashes):
    def on_init(self, message: Json) -> None:
        self.machine.caveats.withheld.update(["rseq", "io_uring_setup"])
        super().on_init(message)


class Hangs(Echo):
    def on_init(self, message: Json) -> None:
        pass


class HangsInUnknownCall(Echo):
    def on_init(self, message: Json) -> None:
        self.machine.caveats.system_calls.add("io_uring_enter")


class StartsSlowly(Echo):
    def on_init(self, message: Json) -> None:
        self.machine.caveats.was_preempted = True


class Refuses(Echo):
    def on_echo(self, message: Json) -> None:
        self.send(message["src"], "error", code=11, in_reply_to=message["body"]["msg_id"])


class Irregular(SendsOnce):
    starts = count()

    def on_init(self, message: Json) -> None:
        self.reply(message, start=next(self.starts))


class SometimesChatty(Echo):
    def on_init(self, message: Json) -> None:
        super().on_init(message)
        for _ in range(100 if self.machine.seeds[0] % 10 == 0 else 0):
            self.send(self.peers[0], "chat")


class RecordsCores(Echo):
    def on_init(self, message: Json) -> None:
        Path(f"cores-{os.getpid()}").write_text(json.dumps(list(os.sched_getaffinity(0))), "utf-8")
        super().on_init(message)


@pytest.fixture(autouse=True)
def fake_host(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The last word of a command names a class of this module."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(trial, "SupervisedHost", lambda program: FakeHost(globals()[program.command[-1]]))


def run(program: type[Echo], **options: Any) -> Simulation:
    workload = "broadcast" if issubclass(program, Gossip) else "echo"
    defaults = {"workers": 1, "seconds": 2, "settle": 1, "runs": 10}
    return simulate(workload, [sys.executable, program.__name__], **defaults | options)


def run_command(line: str, program: type[Echo]) -> Any:
    return dscheck(
        "simulate", *line.split(), "--for=2s", "--workers=1", "--", sys.executable, program.__name__
    )


def interrupt_when(condition: Callable[[Any], bool], error: BaseException) -> Callable[[Any], None]:
    def progress(counters: Any) -> None:
        if condition(counters):
            raise error

    return progress


@pytest.mark.slow
def test_pass_has_an_account() -> None:
    result = run(Gossip, faults=["power"], runs=3).check()
    assert (result.sentence(), result.repeated, result.differing) == ("no violation in 3 runs", 1, ())
    for text in ("switch only at system calls", "durable in order", "3 runs, ", "longest power"):
        assert text in str(result)
    for text in ("power fault", "read calls", "the replicas caught up"):
        assert text not in str(result)
        assert any(text in line.text for line in result.lines(verbose=True))
    assert not list(Path().iterdir())


@pytest.mark.slow
@pytest.mark.parametrize("program", [Gossip, KeepsToItself])
def test_a_slow_machine_gets_the_same_result(program: type[Echo], monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(trial.Setup, "run_seconds", 10**12)  # the timeout for nodes that hang
    expected = run(program, runs=2)
    with speed_up_clock(10**6):
        result = run(program, runs=2)
    assert (result.sentence(), result.account) == (expected.sentence(), expected.account)


@pytest.mark.slow
def test_internals_are_only_in_the_verbose_report() -> None:
    brief, verbose = (run_command(f"echo --runs=1 {flag}", Echo).output for flag in ("", "--verbose"))
    for text in ("per operation", "reply latency", "of output"):
        assert (text in brief, text in verbose) == (False, True)


@pytest.mark.slow
def test_failure_begins_with_one_anomaly_and_its_replay_claims_no_fault() -> None:
    output = run_command("broadcast --runs=1 --shrink=0 --into=failure", KeepsToItself).output
    assert output.index("lacks it") < output.index("Steps of run 0") < output.index("needs")
    page = Path("failure/page.html").read_text("utf-8")
    assert page.count('<p class="sentence">') == 1
    assert page.index("<summary>Details") < page.index("reply latency")
    brief, verbose = (dscheck("replay", "failure", *flags).output for flags in ([], ["--verbose"]))
    assert "needs" not in brief
    assert "failure/page.html" in brief
    assert "not shown" in brief
    assert "not shown" not in verbose.partition("Steps of run 0")[2]


@pytest.mark.slow
def test_counter_that_counts_twice_has_a_wrong_result() -> None:
    result = simulate("g-counter", [sys.executable, "CountsTwice"], nodes=1, runs=1, into="saved")
    assert result.sentence().startswith("run 0 has a wrong result")
    assert re.search(r"allow only 0 to \d\.\n.* inc \d\n.* read returned \d\n", str(result))
    assert "protocol" not in str(result)
    page = Path("saved/page.html").read_text("utf-8")
    assert (page.count('class="bar stuck'), page.count(' witness"')) == (1, 4)
    verified = dscheck("verify", "saved/history.jsonl", "--consistency=convergent").output
    assert re.search("valid-results +violated", verified)


def test_messages_are_counted_per_operation() -> None:
    result = run(SendsOnce, runs=1)
    data, broadcasts = result.to_json(), result.statistics.outcomes["add"]["ok"]
    assert data["messages"]["servers"] == {
        "count": 2 * broadcasts,
        "per_operation": 2 * broadcasts / data["operations"],
    }
    assert data["messages"]["all"]["count"] == 2 * broadcasts + 2 * data["operations"] + 12  # init, topology
    assert 0.001 <= data["reply_latency_ms"]["median"] <= data["reply_latency_ms"]["max"]


@pytest.mark.slow
@pytest.mark.parametrize("latency", [0, 100])
def test_stable_latency_is_the_time_until_every_read_has_an_element(latency: int) -> None:
    result = run(SendsOnce, runs=1, latency=latency, seconds=1, rate=100)
    assert 0.8 * latency <= result.to_json()["stable_latency_ms"]["max"] <= latency + 1
    assert any("stable latency" in line.text for line in result.lines(verbose=True))


@pytest.mark.slow
def test_cas_that_finds_another_value_is_counted_apart() -> None:
    result = simulate("lin-kv", [sys.executable, "Store"], nodes=1, runs=1, into="saved").check()
    swaps = Path("saved/messages.jsonl").read_bytes().count(b"cas_ok")
    assert re.search(rf"cas calls: {swaps} ok, \d+ mismatched", dict(result.account.rows())["checked"])


@pytest.mark.slow
def test_long_plan_shows_the_calls_of_its_witness() -> None:
    result = run(LosesLate, nodes=1, rate=50, shrink=0)
    lost = re.search(r"element (\d+) was added", str(result))[1]
    assert f"broadcast message={lost}\n" in str(result)
    assert not result.statistics.stable_latencies


@pytest.mark.slow
def test_failure_is_shrunk_to_the_fault_that_it_needs() -> None:
    result = run(SendsOnce, faults=["partition", "duplicate", "clock"])
    assert result.verdict is Verdict.VIOLATED
    assert {type(step) for step in result.failure.plan.steps} == {FaultStep, CallStep}
    assert result.failure.needed_faults == ("partition",)
    assert "c1 calls n" in str(result)
    assert result.sentence().endswith("shrunk to 2, and it repeats exactly")


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize(
    ("program", "fault", "nodes", "steps", "needed"),
    [
        (KeepsToItself, "partition", 2, [CallStep], ()),
        (KeepsToItself, "kill", 2, [CallStep], ()),
        (ForgetsOnRestart, "kill", 1, [CallStep, FaultStep], ("kill",)),
        (ExitsOnRestart, "kill", 1, [FaultStep], ("kill",)),
    ],
)
def test_shrunk_plan_has_the_calls_and_faults_that_cause_the_failure(
    program: type[Echo], fault: str, nodes: int, steps: list[type], needed: tuple[str, ...]
) -> None:
    failure = run(program, faults=[fault], nodes=nodes).failure
    assert ([type(step) for step in failure.plan.steps], failure.needed_faults) == (steps, needed)


def test_fault_that_never_struck_is_not_needed() -> None:
    result = run(KeepsToItself, faults=["partition"], shrink=0)
    assert re.search("needs +no fault", str(result))
    assert "may need" not in str(result)


@pytest.mark.slow
def test_restated_call_is_explained() -> None:
    result = simulate("lin-kv", [sys.executable, "DeniesKeys"], nodes=1, runs=1, shrink=0)
    assert re.search(r'read of c\d+ stands for {"type": "cas".* the key does not exist', str(result))


def replay_changed(program: str, **fields: object) -> tuple[int, str]:
    """Save a failure, change these fields of its plan, and replay that with a program."""
    simulate("lin-kv", [sys.executable, "DeniesKeys"], nodes=1, runs=1, shrink=0, into="saved")
    file = Path("saved/plan.json")
    file.write_text(json.dumps(json.loads(file.read_bytes()) | fields), "utf-8")
    done = dscheck("replay", "saved", "--", sys.executable, program)
    return done.exit_code, " ".join(done.stdout.split())


@pytest.mark.slow
@pytest.mark.parametrize("anomalies", [["not linearizable"], ["broken line"]], ids=["same", "renamed"])
def test_failure_of_another_release_recurs_without_a_comparison(anomalies: list[str]) -> None:
    exit_code, text = replay_changed("DeniesKeys", dscheck="0.3.0", digest="other", anomalies=anomalies)
    assert exit_code == 1
    assert "is not linearizable; dscheck 0.3.0 saved it, and may have run it differently" in text
    assert ("dscheck 0.3.0 reported broken line" in text) == (anomalies == ["broken line"])
    assert not re.search("differs|new failure", text)


@pytest.mark.slow
def test_failure_of_another_release_that_does_not_recur_shows_no_fix() -> None:
    exit_code, text = replay_changed("Store", dscheck="0.3.0")
    assert exit_code == Verdict.UNDECIDED.exit_code
    assert "does not fail; dscheck 0.3.0 saved it" in text
    assert "so this shows no fix" in text
    assert not re.search("differs|no longer", text)


def test_file_that_cannot_be_written_is_named(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(FakeMachine, "read_files", lambda _: {"data/\udcff" + "x" * 300: b"", "data/a": b"a"})
    result = run(Crashes, nodes=1, shrink=0, into="saved")
    assert re.search(r"could not save n0/data/\\\w+: ", str(result))
    assert "could not save" in Path("saved/page.html").read_text("utf-8")
    assert Path("saved/n0/data/a").read_bytes() == b"a"


@pytest.mark.slow
def test_maelstrom_s_command_line_is_accepted() -> None:
    line = (
        "test -w echo --node-count 2 --time-limit 1 --rate 50 --concurrency 1 --test-count 1 --latency-dist "
        "uniform --nemesis pause,clock --availability 0.1 --consistency-models linearizable --json -"
    )
    data = json.loads(dscheck("simulate", *line.split(), "--bin", sys.executable, "--", "Echo").stdout)
    expected = {"nodes": 2, "duration": 10**9, "concurrency": 1, "faults": ["clock", "pause"]}
    assert {name: data["settings"][name] for name in expected} == expected
    assert (data["consistency"], data["command"][1:]) == (["linearizable", "available:0.1"], ["Echo"])


def test_maelstrom_s_other_options_are_explained() -> None:
    assert "--into FOLDER saves" in run_command("echo --log-stderr", Echo).stderr
    with pytest.raises(TypeError, match="time_limit: use seconds"):
        run(Echo, time_limit=1)


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize(("concurrency", "code"), [("10n", 3), ("9n", 1), ("1n", 0)])
def test_default_number_of_clients_does_not_make_a_node_unavailable(concurrency: str, code: int) -> None:
    options = {"nodes": 1, "runs": 1, "reply_timeout": 1, "consistency": ["available:total"]}
    assert run(Serial, concurrency=concurrency, **options).exit_code == code


@pytest.mark.slow
def test_report_says_that_the_rate_was_not_reached() -> None:
    result = run(Serial, nodes=1, concurrency=1, runs=1).check()
    assert f"not reached: {result.to_json()['skipped_calls']} of 20 planned calls" in str(result)
    assert "not reached" not in str(run(Echo, nodes=1, concurrency=1, runs=1))


@pytest.mark.slow
def test_shrinking_keeps_the_anomaly(monkeypatch: pytest.MonkeyPatch) -> None:
    def hang_if_short(host: FakeHost, *arguments: Any) -> Any:
        return execute(host if len(arguments[2].steps) >= 5 else FakeHost(Hangs), *arguments)

    monkeypatch.setattr(trial, "execute", hang_if_short)
    failure = run(SendsOnce, faults=["partition"]).failure
    assert (failure.run.failure, len(failure.plan.steps)) == (None, 5)
    assert failure.needed_faults == ()  # without the partition it hangs, which is no pass


@pytest.mark.sampled(2)
@pytest.mark.parametrize("limit", [0, 1])
def test_shrinking_is_bounded_and_claims_only_what_it_tested(limit: int) -> None:
    calls: list[Any] = []
    result = run(SendsOnce, faults=["partition"], shrink=limit, progress=calls.append)
    assert sum("steps" in counters for counters in calls) <= limit + 2
    assert (result.failure.needed_faults, result.failure.repeats) == (("partition",) * limit, True)
    assert ("may need" in str(result)) == (limit == 0)


@pytest.mark.slow
@pytest.mark.parametrize(("program", "fault"), [(SendsOnce, "pause"), (ExitsOnRestart, "kill")])
def test_ten_runs_shrink_a_plan_to_a_few_steps(program: type[Echo], fault: str) -> None:
    failure = run(program, faults=["partition", fault], seconds=6, shrink=10).failure
    assert (failure.original_steps > 60, len(failure.plan.steps) <= 2) == (True, True)


@pytest.mark.slow
def test_shrinking_keeps_time_to_test_which_faults_are_needed(monkeypatch: pytest.MonkeyPatch) -> None:
    executions: list[object] = []

    def execute_in_a_minute(*arguments: Any) -> Any:
        executions.append(arguments)
        return execute(*arguments)

    seed = run(SendsOnce, faults=["partition"], shrink=0).failure.seed
    monkeypatch.setattr(trial, "execute", execute_in_a_minute)
    monkeypatch.setattr(Budget, "elapsed", lambda _: 60 * len(executions))
    monkeypatch.setattr(Budget, "seconds_left", property(lambda _: 60 * (7 - len(executions))))
    result = run(SendsOnce, faults=["partition"], seed=seed)
    assert (result.failure.is_shrunk, result.failure.needed_faults) == (False, ("partition",))
    assert "raise the limit time" in str(result)


@pytest.mark.parametrize("error", [KeyboardInterrupt(), LimitReached("time")])
@pytest.mark.slow
def test_interrupted_shrinking_keeps_the_best_plan(error: BaseException) -> None:
    progress = interrupt_when(lambda counters: counters.get("steps", 20) < 20, error)
    result = run(SendsOnce, faults=["partition"], progress=progress, into="saved")
    assert len(result.failure.plan.steps) < 20
    assert "shrinking ended early" in str(result)
    assert result.exit_code == dscheck("replay", "saved").exit_code == 1


@pytest.mark.slow
@pytest.mark.parametrize(
    ("error", "runs", "code"),
    [(KeyboardInterrupt(), None, 3), (LimitReached("time"), 9, 3), (LimitReached("time"), None, 0)],
)
def test_early_end_passes_only_if_time_was_the_only_limit(
    error: BaseException, runs: int | None, code: int
) -> None:
    result = run(Echo, runs=runs, time=3600, progress=interrupt_when(lambda now: now["runs"] == 2, error))
    assert (result.exit_code, result.runs) == (code, 2)
    assert ("allowed only 2 runs" in str(result)) == (code == 0)


def expire_after(executions: int, monkeypatch: pytest.MonkeyPatch) -> None:
    numbers = count(1)

    def execute_and_expire(*arguments: Any) -> Any:
        if next(numbers) > executions:
            monkeypatch.setattr(Budget, "is_expired", True)
        return execute(*arguments)

    monkeypatch.setattr(trial, "execute", execute_and_expire)


@pytest.mark.slow
@pytest.mark.parametrize("finished", [0, 1])
def test_time_limit_says_how_far_a_run_got_and_needs_no_repetition(
    finished: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    expire_after(finished, monkeypatch)
    result = run(Echo)
    assert (result.runs, result.repeated, result.stop) == (finished, 0, "time")
    assert re.search(rf"run {finished}\b.* after [12]\.\d s of simulated time", str(result))


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize("executions", [11, 99])
def test_command_saves_the_undecided_run(executions: int, monkeypatch: pytest.MonkeyPatch) -> None:
    expire_after(executions, monkeypatch)
    data = json.loads(run_command("echo --max-messages 99 --runs 11 --json -", SometimesChatty).stdout)
    assert (data["exit_code"], data["folder"]) == (3, f"echo-{data['undecided'][0]['seed']}")


def test_no_time_for_any_run_is_undecided() -> None:
    assert run(Echo, runs=None, time=1e-9, allow_vacuous=True).verdict is Verdict.UNDECIDED


@pytest.mark.parametrize(("order", "total"), [([3, 2, 0, 1], 2), ([3], 1)])
def test_lowest_failure_wins_and_an_interrupt_keeps_a_later_one(order: list[int], total: int) -> None:
    def finish(_: Seeds) -> Summaries:
        yield from (Summary(seed=seed, status="failed" if seed % 2 else "passed") for seed in order)
        raise KeyboardInterrupt

    tally = Tally()
    with suppress(KeyboardInterrupt):
        search_seeds(Seeds(Settings(), range(9), varies=False), finish, tally, lambda: None)
    assert (tally.has_failure, tally.total) == (True, total)


@pytest.mark.exhaustive
@pytest.mark.parametrize("program", [SendsOnce, Gossip])
def test_result_does_not_depend_on_the_workers(program: type[Echo]) -> None:
    results = [
        run(program, faults=["partition", "duplicate", "clock"], **options)
        for options in ({}, {"workers": 3}, {"cluster": Cluster(2)})
    ]
    essentials = [
        (one.sentence(), one.account, one.statistics, one.failure and one.failure.plan) for one in results
    ]
    assert essentials[0] == essentials[1] == essentials[2]


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="affinity needs Linux")
@pytest.mark.parametrize("workers", [1, 2])
def test_each_worker_has_its_own_core(workers: int) -> None:
    allowed = os.sched_getaffinity(0)
    run(RecordsCores, workers=workers, runs=2).check()
    cores = {core for (core,) in (json.loads(file.read_bytes()) for file in Path().glob("cores-*"))}
    assert len(cores) == min(workers, len(allowed))
    assert os.sched_getaffinity(0) == allowed


@pytest.mark.slow
@pytest.mark.parametrize(
    ("program", "faults", "reason"), [(Refuses, [], "succeeded"), (Echo, ["drop"], "drop never took effect")]
)
def test_nothing_tested_is_undecided(program: type[Echo], faults: list[str], reason: str) -> None:
    result = run(program, faults=faults, runs=2)
    assert (result.verdict, reason in result.sentence()) == (Verdict.UNDECIDED, True)
    assert run(program, faults=faults, runs=2, allow_vacuous=True)


def test_a_disk_error_that_never_strikes_says_what_it_needs() -> None:
    [doubt] = run(Echo, faults=["disk-error"], runs=1, seconds=1).account.untested
    assert "needs a write or a sync" in doubt.remedy


def test_runs_at_a_limit_are_not_counted_and_can_be_replayed() -> None:
    result = run(SometimesChatty, max_messages=99, allow_vacuous=True).check()
    assert 0 < len(result.undecided) == 10 - result.runs
    seed = min(result.undecided)
    assert f"seed={seed}, runs=1" in str(result)
    line = f"echo --max-messages 99 --seed {seed} --runs 1 --allow-vacuous"
    assert run_command(line, SometimesChatty).exit_code == 3
    assert "limit of 99 messages" in dscheck("replay", f"echo-{seed}").stdout


@pytest.mark.slow
def test_a_few_undecided_runs_are_no_pass() -> None:
    result = run(SometimesChatty, max_messages=99)
    assert (result.runs > len(result.undecided), result.verdict) == (True, Verdict.UNDECIDED)
    assert "the run reached the limit" in result.sentence()


def test_missing_separator_is_suggested() -> None:
    assert "put -- before" in dscheck("simulate", "echo", "python3", "-u", "node.py").stderr


@pytest.mark.slow
def test_runs_that_differ_are_reported() -> None:
    result = run(Irregular, runs=2)
    assert (result.differing, "run 0 did not repeat" in str(result)) == ((0,), True)
    failure = run(Irregular, faults=["partition"], shrink=4).failure
    assert (failure.repeats, failure.needed_faults) == (False, ())


@pytest.mark.sampled(10)
@pytest.mark.parametrize(
    ("program", "code", "text"),
    [
        (Hangs, 1, "hung"),
        (CrashesWithCaveat, 1, "not simulated: io_uring_setup"),
        (HangsInUnknownCall, 3, "real_time=True"),
        (StartsSlowly, 3, "init_timeout"),
        (WritesOutside, 3, "working directory"),
        (IsDenied, 3, "what Linux allows: a raw socket"),
        (LacksFeature, 1, "does not offer io_uring_setup\n"),
    ],
)
def test_failure_that_the_simulation_may_cause_is_undecided(
    program: type[Echo], code: int, text: str
) -> None:
    result = run(program, allow_vacuous=True)
    assert result.failure
    assert (result.exit_code, text in str(result)) == (code, True)
    assert str(result).count("tried to write") <= 1


@pytest.mark.parametrize(
    "options",
    [
        {"runs": 0},
        {"seed": -1},
        {"faults": "kill"},
        {"faults": ["kil"]},
        {"latency": float("nan")},
        {"topology": "x"},
        {"env": {1: "A"}},
        {"accept": [1]},
        {"env": {"A": "\0"}},
        {"into": "."},
        {"consistency": ["x"]},
    ],
)
def test_invalid_option_is_refused(options: dict[str, Any]) -> None:
    with pytest.raises((ValueError, DscheckError)):
        run(Echo, **options)


@pytest.mark.slow
def test_folder_is_verified_replayed_and_never_overwritten() -> None:
    first, second = (
        json.loads(run_command("broadcast --fault partition --env A=b --json -", SendsOnce).stdout)
        for _ in range(2)
    )
    folder = Path(first["folder"])
    assert (folder.name, second["folder"]) == (f"broadcast-{first['failure']['seed']}", f"{folder}-1")
    assert {"page.html", "n2.log"} < {file.name for file in folder.iterdir()}
    messages = map(json.loads, (folder / "messages.jsonl").read_bytes().splitlines())
    assert {one["message"]["body"]["type"] for one in messages if one["fate"] == "partitioned"} == {"gossip"}
    assert dscheck("verify", folder).exit_code == dscheck("verify", folder / "history.jsonl").exit_code == 1

    again = dscheck("replay", folder, "--html", "page.html")
    assert (again.exit_code, "it repeated exactly" in again.stdout) == (1, True)
    assert again.stderr == f"running: A=b {sys.executable} SendsOnce\n"
    fixed = dscheck("replay", folder, "--html", "page.html", "--into", "new", "--", sys.executable, "Gossip")
    assert (fixed.exit_code, "no longer fails; it differs" in fixed.stdout) == (3, True)
    assert "simulate again" in fixed.stdout
    assert "does not fail; it repeated exactly" in dscheck("replay", "new").stdout
    assert "a new failure" in dscheck("replay", folder, "--", sys.executable, "Hangs").stdout
    assert dscheck("replay", folder, "--step").exit_code == 2


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("change", "text"),
    [
        ({"schema": "dscheck.plan/99"}, "upgrade dscheck"),
        ({"command": []}, "is damaged"),
        ({"command": ["./gone"]}, "-- COMMAND"),
        ({"plan": {"seed": 0, "steps": [{"time": 0, "node": "n9", "number": 0}]}}, "no node 'n9'"),
    ],
)
def test_damaged_plan_is_refused(change: dict[str, Any], text: str) -> None:
    file = run(Hangs, into="saved", shrink=0).folder / "plan.json"
    file.write_text(json.dumps(json.loads(file.read_bytes()) | change), "utf-8")
    result = dscheck("replay", "saved")
    assert (result.exit_code, text in result.stderr) == (4, True)


@pytest.mark.slow
def test_reports_escape_the_log_and_replace_their_own_files() -> None:
    outputs = "echo --runs 1 --json r.json --junit r.xml --html r.html"
    assert run_command(outputs, Echo).exit_code == 0
    result = run_command(outputs, Crashes)
    assert result.exit_code == json.loads(Path("r.json").read_bytes())["exit_code"] == 1
    assert r"<script>\x1b[2J" in result.stdout
    assert r"<script>\x1b[2J" in ElementTree.parse("r.xml").findtext("testcase/failure")
    assert r"&lt;script&gt;\x1b[2J" in Path("r.html").read_text("utf-8")


def test_failed_check_has_a_page_for_the_pytest_plugin() -> None:
    with pytest.raises(AssertionError, match="has a node that exited") as raised:
        run(Crashes).check()
    assert "Sequence diagram of run 0" in raised.value.outcome.to_html()


def test_a_mistyped_option_does_not_become_an_argument_of_the_program() -> None:
    completed = dscheck("simulate", "test", "-w", "echo", "--bin", "node", "\N{EN DASH}-nemesis", "partition")
    assert (completed.exit_code, "-nemesis' is not an option" in completed.output) == (2, True)


@pytest.mark.slow
def test_accepted_runs_that_tested_nothing_say_so_first() -> None:
    result = run(Refuses, runs=1, allow_vacuous=True)
    assert result.sentence().startswith("no violation in 1 run, but nothing was tested")
