"""The benchmarks run and compare equal work. No test here measures time."""

from __future__ import annotations

import json
import os
import re
import subprocess
import sys
import zipfile
from dataclasses import replace
from pathlib import Path

import pytest

from dscheck import explore, require
from support.source_tree import ROOT


@pytest.fixture(autouse=True)
def _benchmarks(monkeypatch: pytest.MonkeyPatch) -> None:
    """Make the benchmarks importable from the checkout; they are not part of the package."""
    monkeypatch.syspath_prepend(ROOT)


def ignore_progress(_: str) -> None:
    pass


@pytest.mark.slow
def test_catalogue_row_has_the_mutants_and_the_state_count() -> None:
    from benchmarks.catalogue import HEAD, row

    cells = row("two_phase_commit").removeprefix("| ").removesuffix(" |").split(" | ")
    assert len(cells) == HEAD.splitlines()[0].count("|") - 1
    assert cells[0] == "`two_phase_commit`"
    assert re.search(r"CommitsOnMajority \d+", cells[2])
    assert cells[3] == f"{explore('two_phase_commit').states:,}"


@pytest.mark.slow
def test_stepping_takes_its_steps_through_the_server() -> None:
    from benchmarks.stepping import measure_walk

    assert len(list(measure_walk(0, 3, nodes=2, explains=True))) == 3


@pytest.mark.slow
def test_promela_has_every_step_of_every_process() -> None:
    command = [sys.executable, "-m", "benchmarks.explore.promela", "two_phase_commit", "5"]
    text = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=True).stdout
    assert text.count(":: d_step {") == 2 + 5 * 5
    assert text.count("assert(consistent)") == 3 * 5
    assert "rm[4]" in text
    assert "rm[5] = prepared" not in text
    assert text.count("{") == text.count("}")


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("protocol", "sizes", "states", "transitions"),
    [
        ("two_phase_commit", (3,), 288, 1_145),
        ("ring_election", (4,), 116, 281),
        ("philosophers", (4,), 34, 88),
        ("small_raft", (2, 1), 47_821, 328_534),
        ("single_copy_register", (2,), 49, 78),
        ("kept_history", (3,), 4_243, 6_777),
    ],
)
def test_checkers_agree_on_state_and_transition_counts(
    protocol: str, sizes: tuple[int, ...], states: int, transitions: int, tmp_path: Path
) -> None:
    """Compare dscheck with SPIN, if it is installed. Running a comparison fails if they disagree."""
    from benchmarks.explore import report, spaces, suite
    from benchmarks.explore.comparison import run_comparison
    from benchmarks.explore.peers.spin import Spin

    peers = [Spin(tmp_path)]
    comparison = suite.compare_on(getattr(spaces, protocol)(*sizes), peers)
    results = run_comparison(comparison, 1, ignore_progress)
    names = [result.name for result in results]
    assert suite.ONE_WORKER in names
    assert ("SPIN" in names) != any(line.startswith("SPIN skipped") for line in comparison.absent)
    assert {result.facts.states for result in results} == {states}
    assert {result.facts.transitions for result in results} == {transitions}
    printed = list(
        report.format_report(report.describe_environment(peers), 1, [report.Outcome(comparison, results)])
    )
    assert sum(f" {states:,} " in line for line in printed) == len(results)


@pytest.mark.slow
def test_benchmark_properties_catch_bugs() -> None:
    from benchmarks.explore.models.philosophers import Philosopher, Philosophers
    from benchmarks.explore.models.ring_election import Bid, RingElection, Station
    from benchmarks.explore.models.small_raft import Request, Server, SmallRaft

    class Grabs(Philosophers):
        def take_right(self, p: Philosopher) -> None:
            require(p.does == "wait")
            p.does = "eat"

    class Hasty(RingElection):
        def on_bid(self, s: Station, m: Bid) -> None:
            s.leader = s

    class VotesTwice(SmallRaft):
        def on_request(self, s: Server, m: Request) -> None:
            s.voted_for = None
            super().on_request(s, m)

    class VotesForAnyone(SmallRaft):
        def on_request(self, s: Server, m: Request) -> None:
            entry, s.entry = s.entry, 0
            super().on_request(s, m)
            s.entry = entry

    wrong = (Grabs(), Hasty(), VotesTwice(), VotesForAnyone())
    names = [explore(model).finding for model in wrong]
    assert [finding and finding.name for finding in names] == [
        "nobody_shares",
        "one_leader",
        "election_safety",
        "state_machine_safety",
    ]


@pytest.mark.slow
def test_unequal_counts_are_reported_and_still_checked() -> None:
    from benchmarks.explore import report, spaces, suite
    from benchmarks.explore.comparison import Checker, Comparison, SearchStats, run_comparison
    from benchmarks.process import BenchmarkError

    comparison = suite.compare_on(spaces.checked_history(2), [])
    results = run_comparison(comparison, 1, ignore_progress)
    assert {result.facts.states for result in results} == {67}
    printed = "\n".join(
        report.format_report(report.describe_environment([]), 1, [report.Outcome(comparison, results)])
    )
    assert "not equal: Stateright keeps the whole history" in printed
    assert report.to_json({}, 1, [report.Outcome(comparison, results)])["contests"][0]["unequal"]

    command = [sys.executable, "-c", "print(6)"]
    wrong = Checker("us", command, lambda printed: SearchStats(int(printed)), states=7)
    with pytest.raises(BenchmarkError, match="expected: 7\n  us: 6"):
        run_comparison(Comparison("race", "", [wrong], unequal="for a reason"), 1, ignore_progress)


@pytest.mark.slow
def test_missing_checkers_are_reported(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    from benchmarks.explore import report, spaces, suite
    from benchmarks.explore.comparison import run_comparison
    from benchmarks.explore.peers.spin import Spin
    from benchmarks.explore.peers.stateright import Stateright
    from benchmarks.explore.peers.tlc import Tlc

    monkeypatch.setenv("PATH", str(tmp_path))
    peers = [Spin(tmp_path), Stateright(), Tlc(tmp_path, None)]
    comparison = suite.compare_on(spaces.two_phase_commit(3), peers)
    assert [tool.name for tool in comparison.checkers] == [
        suite.DEFAULTS,
        suite.ONE_WORKER,
        suite.TWO_WORKERS,
        suite.WITH_REFINEMENT,
    ]
    assert comparison.absent == [
        "SPIN skipped: no spin and no cc on the PATH",
        "Stateright skipped: no cargo on the PATH",
        "TLC skipped: no jar was given: --tlc tla2tools.jar",
    ]
    assert Tlc(tmp_path, tmp_path / "a.jar").missing() == "no java on the PATH"
    outcome = report.Outcome(comparison, run_comparison(comparison, 1, ignore_progress))
    printed = list(report.format_report(report.describe_environment(peers), 1, [outcome]))
    assert "TLC: is missing: no jar was given: --tlc tla2tools.jar" in printed
    assert f"  {comparison.absent[0]}" in printed


def write_fake_tool(folder: Path, name: str, script: str) -> None:
    """Write a script that stands in for a program that may not be installed."""
    (folder / name).write_text(f"#!{sys.executable}\nimport json, pathlib, sys\n{script}")
    (folder / name).chmod(0o755)


@pytest.mark.exhaustive
def test_tlc_is_invoked_and_its_output_parsed(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    from benchmarks.explore import spaces, suite
    from benchmarks.explore.comparison import run_comparison
    from benchmarks.explore.peers.tlc import Tlc
    from benchmarks.process import BenchmarkError

    jar = tmp_path / "tla2tools.jar"
    with zipfile.ZipFile(jar, "w") as archive:
        archive.writestr("META-INF/MANIFEST.MF", "Manifest-Version: 1.0\nBuild-TimeStamp: today\n")
    success_line = "Model checking completed. No error has been found."
    write_fake_tool(
        tmp_path,
        "java",
        f"""
assert {str(jar)!r} in sys.argv and pathlib.Path(sys.argv[-1]).is_file()
home = next(word.partition("=")[2] for word in sys.argv if word.startswith("-Duser.home="))
assert pathlib.Path(home, ".tlaplus", "esc.txt").read_text().strip() == "NO_STATISTICS"
config = pathlib.Path(sys.argv[sys.argv.index("-config") + 1]).read_text().splitlines()
assert config == ["SPECIFICATION Spec", "INVARIANT Holds", "CONSTANT nodes = 3"], config
print({success_line!r})
print("Progress(7): 1,000 states generated, 280 distinct states found, 12 states left on queue.")
print("1146 states generated, 288 distinct states found, 0 states left on queue.")
""",
    )
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
    tlc = Tlc(tmp_path, jar)
    assert tlc.version().startswith("built today, java ")
    results = run_comparison(suite.compare_on(spaces.two_phase_commit(3), [tlc]), 1, ignore_progress)
    assert [result.name for result in results][:2] == ["TLC, 1 worker", "TLC, 2 workers"]
    assert {result.facts.transitions for result in results} == {1_145}
    write_fake_tool(tmp_path, "java", "print('Error: Invariant Holds is violated.')")
    with pytest.raises(BenchmarkError, match="Holds is violated"):
        run_comparison(suite.compare_on(spaces.philosophers(4), [tlc]), 1, ignore_progress)


@pytest.mark.exhaustive
def test_stateright_is_built_and_its_output_parsed(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    from benchmarks.explore import spaces, suite
    from benchmarks.explore.comparison import run_comparison
    from benchmarks.explore.peers.stateright import Stateright

    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
    monkeypatch.setenv("CARGO_TARGET_DIR", str(tmp_path))
    write_fake_tool(tmp_path, "cargo", "sys.exit('no network')")
    assert Stateright().missing() == "cargo could not build it: no network"

    release = tmp_path / "release"
    release.mkdir()
    write_fake_tool(release, "contest", "print(json.dumps({'states': 34, 'transitions': 88, 'before': 0}))")
    write_fake_tool(tmp_path, "cargo", "assert '--locked' in sys.argv")
    stateright = Stateright()
    assert not stateright.missing()
    comparison = suite.compare_on(spaces.philosophers(4), [stateright])
    assert comparison.checkers[1].command[1:] == ["philosophers", "bfs", "2", "4"]
    assert {result.facts.states for result in run_comparison(comparison, 1, ignore_progress)} == {34}


def test_each_state_space_has_a_tla_and_a_stateright_model() -> None:
    from benchmarks.explore import spaces, suite

    crate = ROOT / "benchmarks" / "explore" / "stateright"
    [pinned_version] = re.findall(r'stateright = "=(.+)"', (crate / "Cargo.toml").read_text("utf-8"))
    assert f'name = "stateright"\nversion = "{pinned_version}"' in (crate / "Cargo.lock").read_text("utf-8")
    program = (crate / "src" / "main.rs").read_text("utf-8")
    for space in (*suite.FULL, *suite.QUICK):
        assert f'"{space.stateright[0]}" =>' in program
        if isinstance(space.tla, spaces.Tla):
            module = (ROOT / "benchmarks" / "explore" / "tla" / f"{space.tla.module}.tla").read_text("utf-8")
            assert f" MODULE {space.tla.module} " in module
            assert re.search(rf"^CONSTANTS? {', '.join(space.tla.constants)}$", module, re.MULTILINE)
            assert re.search(r"^Spec == .*^Holds ==", module, re.MULTILINE | re.DOTALL)


@pytest.mark.slow
def test_output_of_the_dscheck_command_is_parsed() -> None:
    from benchmarks.explore import suite
    from benchmarks.explore.comparison import run_comparison

    [result] = run_comparison(suite.tiny(), 1, ignore_progress)
    assert result.facts.states == 288


@pytest.mark.slow
def test_different_work_is_not_compared() -> None:
    from benchmarks.explore.comparison import Checker, Comparison, SearchStats, run_comparison
    from benchmarks.process import BenchmarkError

    def fake_checker(name: str, states: int) -> Checker:
        command = [sys.executable, "-c", f"print({states})"]
        return Checker(name, command, lambda printed: SearchStats(int(printed)))

    with pytest.raises(BenchmarkError, match="different numbers of states\n  us: 288\n  them: 287"):
        run_comparison(
            Comparison("race", "", [fake_checker("us", 288), fake_checker("them", 287)]), 1, ignore_progress
        )
    with pytest.raises(BenchmarkError, match="expected: 288"):
        run_comparison(Comparison("race", "", [fake_checker("us", 287)], states=288), 1, ignore_progress)


@pytest.mark.exhaustive
def test_only_the_row_of_default_options_visits_fewer_states() -> None:
    """Seven resource managers have more states than dscheck's default visits before it turns symmetry on."""
    from benchmarks.explore import report, spaces, suite
    from benchmarks.explore.comparison import run_comparison

    comparison = suite.compare_on(spaces.two_phase_commit(7), [])
    comparison = replace(
        comparison,
        checkers=[
            checker for checker in comparison.checkers if checker.name in (suite.ONE_WORKER, suite.DEFAULTS)
        ],
    )
    reduced, plain = results = run_comparison(comparison, 1, ignore_progress)
    assert plain.facts.visited == plain.facts.states == reduced.facts.states == 296_448
    assert reduced.facts.visited < 10_000
    printed = list(
        report.format_report(report.describe_environment([]), 1, [report.Outcome(comparison, results)])
    )
    assert [line for line in printed if "reduced:" in line] == [
        f"  reduced: {suite.DEFAULTS} visited {reduced.facts.visited:,} of these states"
    ]


@pytest.mark.exhaustive
def test_an_undeclared_reduction_fails_the_run() -> None:
    from benchmarks.explore import spaces, suite
    from benchmarks.explore.comparison import run_comparison
    from benchmarks.process import BenchmarkError

    comparison = suite.compare_on(spaces.two_phase_commit(7), [])
    undeclared = [
        replace(checker, reduces=False) for checker in comparison.checkers if checker.name == suite.DEFAULTS
    ]
    with pytest.raises(BenchmarkError, match=r"reports 296,448 states but visited [\d,]+: a reduction is on"):
        run_comparison(replace(comparison, checkers=undeclared), 1, ignore_progress)


@pytest.mark.exhaustive
def test_spin_reduces_the_ring_of_processes(tmp_path: Path) -> None:
    from benchmarks.explore import spaces, suite
    from benchmarks.explore.comparison import run_comparison
    from benchmarks.explore.peers.spin import Spin

    comparison = suite.compare_reductions(spaces.ring_of_processes(4), [Spin(tmp_path)])
    *spin, explicit, symbolic = (
        result.facts.states for result in run_comparison(comparison, 1, ignore_progress)
    )
    assert explicit == symbolic == 116
    assert len(spin) + len(comparison.absent) == 1
    assert all(states < 116 for states in spin)


@pytest.mark.slow
def test_default_options_are_compared_on_every_model() -> None:
    from benchmarks.explore import defaults, spaces

    from dscheck import models

    jobs = defaults.list_jobs()
    assert {*models.names(), "ring_election-10"} <= jobs.keys()
    row = defaults.compare(spaces.two_phase_commit(2).dscheck_job, runs=1)
    assert row.result.states == 56
    assert row.ratio >= 1


@pytest.mark.slow
def test_two_processes_both_run_and_one_reports(tmp_path: Path) -> None:
    from benchmarks.explore.comparison import Checker, Comparison, SearchStats, run_comparison
    from benchmarks.explore.suite import run_twice_at_once

    program = f"import tempfile; tempfile.mkstemp(dir={str(tmp_path)!r}); print(288)"
    checker = Checker("one", [sys.executable, "-c", program], lambda printed: SearchStats(int(printed)))
    run_comparison(Comparison("race", "", [run_twice_at_once(checker)], states=288), 1, ignore_progress)
    assert len(list(tmp_path.iterdir())) == 2


@pytest.mark.exhaustive
def test_operations_are_measured() -> None:
    """With the history in the state, there is one more state than Stateright finds: the initial one."""
    command = [sys.executable, "-m", "benchmarks.explore.operations", "--quick"]
    text = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=True).stdout
    counts = [line.split()[1] for line in text.splitlines() if line.startswith("  history")]
    assert counts[0] == "4,244"


@pytest.mark.slow
def test_verify_job_reports_its_cost_and_exports_its_history(tmp_path: Path) -> None:
    command = [sys.executable, "-m", "benchmarks.verify.child", "register-1-20-1k"]
    printed = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=True).stdout
    report = json.loads(printed)
    assert report["verdict"] == "holds"
    assert report["cpu"] > 0
    subprocess.run([*command, str(tmp_path / "rows")], cwd=ROOT, check=True)
    rows = (tmp_path / "rows").read_text("utf-8").splitlines()
    assert len(rows) == 1000
    assert all(len(row.split()) == 7 for row in rows)


@pytest.mark.slow
def test_an_empty_log_of_porcupine_is_left_out(tmp_path: Path) -> None:
    from benchmarks.verify.__main__ import _measure_logs

    empty, log = tmp_path / "etcd_0.log", tmp_path / "etcd_1.log"
    empty.touch()
    log.write_text("".join(f"INFO  jepsen.util - 0\t{kind}\t:write\t1\n" for kind in (":invoke", ":ok")))
    assert _measure_logs("etcd", [empty, log], runs=1, program=None).name == "etcd-1-logs"


def test_verify_report_has_the_median_and_the_peer() -> None:
    from benchmarks.verify.jobs import JOBS
    from benchmarks.verify.report import Figure, lines

    assert len({job.name for job in JOBS}) == len(JOBS)
    slow = Figure(
        name="slow",
        what="something",
        verdict="holds",
        cpu=(2.0, 3.0, 4.0),
        megabytes=10.0,
        porcupine="9 s",
        load=0.5,
    )
    about = {"dscheck": "1", "python": "3", "cores": 2, "system": "x", "peer": "none", "runs": 3}
    printed = "\n".join(lines(about, [slow]))
    assert "3.0000" in printed
    assert "9 s" in printed


@pytest.mark.exhaustive
def test_symbolic_benchmarks_agree_on_state_counts(monkeypatch: pytest.MonkeyPatch) -> None:
    from benchmarks.symbolic import jobs, report

    comparisons = jobs.suite(quick=True, only=("two_phase_commit", "endings", "orders lost_update", "oxidd"))
    tables = [jobs.run_comparison(comparison, 1, 60, ignore_progress) for comparison in comparisons]
    assert {result.median.states for result in tables[0].results} == {jobs.two_phase_commit_states(5)}
    printed = "\n".join(line for table in tables for line in report.lines(table, 60))
    assert "clusters (ours)" in printed
    assert ("oxidd BDDs" in printed) != ("oxidd skipped: it is not installed" in printed)
    monkeypatch.setattr(jobs, "find_spec", lambda name: None)
    without = jobs.compare_with_oxidd("lost_update:LostUpdate", {"clients": 2})
    assert list(without.methods) == ["dscheck, saturation"]
    assert without.absent == ("oxidd skipped: it is not installed (pip install oxidd)",)


@pytest.mark.exhaustive
def test_history_from_a_pipe_is_checked_out_of_core() -> None:
    from benchmarks.process import call

    printed = call([sys.executable, "-m", "benchmarks.verify.out_of_core", "--millions", "0.2"], ROOT)
    assert "registers.jsonl is linearizable" in printed
    assert "covered   10,000 keys, 200,000 operations" in printed


@pytest.mark.exhaustive
def test_different_sets_are_not_compared() -> None:
    from benchmarks.process import BenchmarkError
    from benchmarks.symbolic.jobs import Comparison, run_comparison

    methods = {"it": {"work": "search", "engine": "symbolic", "properties": []}}
    wrong = Comparison("wrong", "two_phase_commit:TwoPhaseCommit", {"nodes": 3}, methods, states=287)
    with pytest.raises(BenchmarkError, match="expected: 287\n  it: 288"):
        run_comparison(wrong, 1, 60, ignore_progress)


def test_force_places_related_slots_close_together() -> None:
    from benchmarks.symbolic.orders import force

    edges = [(0, 3), (3, 6), (1, 4), (4, 7), (2, 5)]
    order = force(edges, range(8))
    spans = [abs(order.index(a) - order.index(b)) for a, b in edges]
    assert sorted(order) == list(range(8))
    assert sum(spans) < 3 * len(edges)


@pytest.mark.exhaustive
def test_the_traffic_of_a_cluster_is_counted() -> None:
    from benchmarks.cluster import measure_traffic

    two, four = (measure_traffic(workers, {"nodes": 2}) for workers in (2, 4))
    assert two["states"] == four["states"] == "79,586"
    assert int(two["messages per level"]) < int(four["messages per level"])
