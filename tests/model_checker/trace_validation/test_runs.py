"""Logs with time stamps, and logs that hold several runs."""

from __future__ import annotations

import json
import shutil
from pathlib import Path

import pytest

from dscheck import DscheckError, Model, Node, Reading, Verdict, action, always, follow, require, var
from model_checker.trace_validation.locks import Lock, cycle
from support.command import dscheck

HOLDS, VIOLATED, UNDECIDED = Verdict.HOLDS, Verdict.VIOLATED, Verdict.UNDECIDED


class User(Node):
    inside: bool = var(False)


class Unguarded(Model):
    def setup(self):
        self.make(User, 2, "c")

    @action
    def enter(self, c: User):
        require(not c.inside)
        c.inside = True

    @action
    def leave(self, c: User):
        require(c.inside)
        c.inside = False

    @always
    def alone(self, a: User, b: User):
        return a is b or not (a.inside and b.inside)


class Mutex(Unguarded):
    def enter(self, c: User):
        require(not any(other.inside for other in self.all(User)))
        c.inside = True


def hold(node, start, end, stamp=lambda time: {"ts": time}):
    return [
        {"action": "enter", "node": node, **stamp(start)},
        {"action": "leave", "node": node, **stamp(end)},
    ]


def write(path, records):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text("".join(json.dumps(record) + "\n" for record in records))


STAMPS = {
    "ts": lambda time: {"ts": time},
    "seq": lambda time: {"seq": str(time + 7)},
    "x": lambda time: {"x": f"2026-01-01T00:00:{time:02}.5Z"},
    "meta.wallTime": lambda time: {"meta": {"wallTime": time / 10}},
    "text": lambda time: {"text": f"[2026/01/01 00:00:{time:02},123] INFO"},
}


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize("model", [Mutex, Unguarded])
@pytest.mark.parametrize("field", STAMPS)
def test_logs_that_fit_only_against_their_time_stamps_are_undecided(model, field):
    first = hold("c1", 2, 9, STAMPS[field])
    overlapping, earlier = hold("c2", 3, 4, STAMPS[field]), hold("c2", 0, 1, STAMPS[field])
    result = follow(model, first, overlapping)
    assert (result.verdict, result.liberties["reordered_events"]) == (UNDECIDED, 1)
    assert f"in the order of the field {field}, log 2, line 1 does not fit" in result.sentence()
    refuted = follow(model, first, overlapping, order_by=field)
    assert (refuted.verdict, refuted.file, refuted.line) == (VIOLATED, "log 2", 1)
    assert follow(model, first, overlapping, order_by="none")
    for order_by in (None, field):
        fitting = follow(model, first, earlier, order_by=order_by, strict=True)
        assert (fitting.verdict, fitting.step_lines[0]) == (HOLDS, "log 2, line 1")


@pytest.mark.slow
def test_time_stamps_are_found_beside_a_mapping():
    logs = hold("c1", 1, 9), hold("c2", 3, 4)
    result = follow(Mutex, *logs, mapping=lambda record: Reading(record["action"], node=record["node"]))
    assert result.verdict is UNDECIDED


@pytest.mark.slow
def test_time_stamps_are_found_before_json(tmp_path):
    for node, times in (("c1", (1, 9)), ("c2", (3, 4))):
        steps = zip(times, ("enter", "leave"), strict=True)
        lines = (f'2026-01-01 10:00:0{time},100 INFO {step} {{"node": "{node}"}}\n' for time, step in steps)
        (tmp_path / f"{node}.log").write_text("".join(lines))
    assert "in the order of the field prefix" in follow(Mutex, tmp_path).sentence()
    assert follow(Mutex, tmp_path, order_by="prefix").verdict is VIOLATED


@pytest.mark.slow
@pytest.mark.parametrize("epoch", [0, 1_800_000_000])
def test_a_time_stamp_that_goes_back_does_not_hide_the_others(epoch):
    def stamp(time):
        return {"ts": epoch + time}

    first = hold("c1", 5, 4, stamp) + hold("c1", 10, 19, stamp)
    assert follow(Mutex, first, hold("c2", 13, 14, stamp)).verdict is UNDECIDED
    result = follow(Mutex, first, hold("c2", 23, 24, stamp))
    assert [doubt.name for doubt in result.account.doubts] == ["time-order"]
    assert "the field ts goes back at log 1, line 2" in str(result)
    assert follow(Mutex, first, hold("c2", 23, 24, stamp), accept="time-order")


@pytest.mark.slow
def test_each_log_may_have_its_own_name_for_its_time_stamps():
    first = hold("c1", 1, 9, lambda time: {"ts": 1_800_000_000 + time})
    second = hold("c2", 3, 4, lambda time: {"time": 1_800_000_000 + time})
    assert 'order_by="ts,time"' in str(follow(Mutex, first, second))
    assert follow(Mutex, first, second, order_by="ts,time").verdict is VIOLATED


def test_time_stamps_in_different_units_order_nothing():
    first = hold("c1", 1, 9, lambda time: {"ts": 1_800_000_000 + time})
    second = hold("c2", 3, 4, lambda time: {"ts": 1000 * (1_800_000_000 + time)})
    assert "undecided, because the time stamps of log 1 and log 2" in follow(Mutex, first, second).sentence()
    with pytest.raises(DscheckError, match="different units"):
        follow(Mutex, first, second, order_by="ts")


def test_counters_of_each_log_and_durations_are_no_time_stamps():
    def stamp(time):
        return {"seq": time, "wait_time": 5 - time, "expires_at": 10**9 + time}

    result = follow(Mutex, hold("c1", 1, 2, stamp), hold("c2", 1, 2, stamp))
    assert (result.verdict, result.liberties["interleaved_events"]) == (HOLDS, 2)


@pytest.mark.slow
@pytest.mark.parametrize("model", [Mutex, Unguarded])
@pytest.mark.parametrize("order_by", [None, "ts"])
def test_equal_time_stamps_allow_either_order(model, order_by):
    first, second = hold("c1", 2, 3), hold("c2", 1, 2)
    assert follow(model, first, second, order_by=order_by, strict=True)
    assert follow(model, second, first, order_by=order_by, strict=True)
    assert follow(model, first + second, order_by=order_by)


def test_one_log_must_fit_in_the_order_of_its_lines_and_of_its_times():
    log = hold("c1", 1, 9) + hold("c2", 3, 4)
    result = follow(Mutex, log)
    assert result.verdict is UNDECIDED
    assert "the field ts goes back at line 3" in str(result)
    assert follow(Mutex, log, order_by="none")
    assert follow(Mutex, hold("c1", 5, 9) + hold("c2", 3, 4)), "it fits in both orders"
    assert follow(Mutex, log, order_by="ts").line == 3
    [state] = follow(Mutex, hold("c1", 5, 9) + hold("c2", 3, 4), order_by="ts", until=3).states
    assert (state["c1.inside"], state["c2.inside"]) == ("False", "True")


def test_a_receipt_before_its_send_is_undecided():
    records = [{**one, "ts": time - 5 * (one["node"] == "s1")} for time, one in enumerate(cycle("c1", 1))]
    logs = [[one for one in records if one["node"] == node] for node in ("c1", "s1")]
    result = follow(Lock, *logs)
    assert (result.verdict, "is not in flight" in result.sentence()) == (UNDECIDED, True)
    assert follow(Lock, *logs, order_by="none")
    assert follow(Lock, *logs, order_by="ts").verdict is VIOLATED


@pytest.mark.parametrize(("stamp", "problem"), [({}, "has no field ts"), ({"ts": "noon"}, "ts is 'noon'")])
def test_every_event_needs_the_field_that_orders_it(stamp, problem):
    with pytest.raises(DscheckError, match=f"line 3: .*{problem}"):
        follow(Mutex, [*hold("c1", 1, 2), {"action": "enter", "node": "c1", **stamp}], order_by="ts")


def test_a_clock_that_counts_events_of_a_missing_node_refutes_nothing():
    ask, _, granted, *_ = cycle("c1", 1)
    log = [{**ask, "clock": {"c1": 1}}, {**granted, "clock": {"c1": 2, "s1": 1}}]
    assert "add the log of s1" in follow(Lock, log).reasons
    log[1]["clock"]["s1"] = 0
    assert follow(Lock, log).verdict is VIOLATED


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("other", "verdict"), [("", VIOLATED), (', "db": 2', UNDECIDED)])
def test_a_shiviz_log_may_lack_a_host_that_is_no_node(tmp_path, other, verdict):
    (log := tmp_path / "run.log").write_text(f'enter\nc1 {{"c1": 1}}\nenter\nc1 {{"c1": 2{other}}}\n')
    assert follow(Mutex, log, format="shiviz").verdict is verdict


# -- several runs

ENTER, LEAVE = ({"action": name, "node": "c1"} for name in ("enter", "leave"))


@pytest.mark.slow
def test_logs_that_may_be_separate_runs_get_only_a_verdict_that_holds_either_way():
    for logs in ([[ENTER], [LEAVE]], [[ENTER], [ENTER]]):
        result = follow(Mutex, *logs)
        assert (result.verdict, "separate=True" in str(result)) == (UNDECIDED, True)
    assert follow(Mutex, [ENTER], [LEAVE], order_by="none")
    assert follow(Mutex, [ENTER], [ENTER], order_by="none").verdict is VIOLATED
    assert follow(Mutex, [ENTER, LEAVE], [ENTER])
    assert follow(Mutex, [LEAVE], [LEAVE]).verdict is VIOLATED


def test_rotated_files_are_one_run(tmp_path):
    write(tmp_path / "c1.log.1", [ENTER])
    write(tmp_path / "c1.log", [LEAVE])
    assert follow(Mutex, tmp_path)


@pytest.mark.slow
def test_each_entry_of_a_folder_is_a_run(tmp_path):
    write(tmp_path / "a" / "c1.jsonl", hold("c1", 1, 2))
    write(tmp_path / "a" / "c2.jsonl", hold("c2", 3, 4))
    write(tmp_path / "b.jsonl", [ENTER, LEAVE, LEAVE])
    write(tmp_path / "c.jsonl", [])
    result = follow(Mutex, tmp_path, separate=True)
    verdicts = {Path(run.run).name: run.verdict for run in result.runs}
    assert verdicts == {"a": HOLDS, "b.jsonl": VIOLATED, "c.jsonl": UNDECIDED}
    assert (result.sentence(), result.exit_code) == ("1 of 3 runs does not fit Mutex", 1)
    assert (Path(result.file).name, result.line) == ("b.jsonl", 3)
    assert 'failures="1" errors="1" skipped="0" tests="3"' in result.to_junit()
    assert follow(Mutex, tmp_path / "a", tmp_path / "c.jsonl", separate=True).verdict is UNDECIDED
    assert len(follow(Mutex, tmp_path / "a", tmp_path / "c.jsonl", separate=True).runs) == 2


@pytest.mark.sampled(2)
@pytest.mark.parametrize("folder", [".", "runs"])
def test_each_entry_of_an_archive_is_a_run(tmp_path, folder):
    for name in "ab":
        write(tmp_path / "content" / folder / f"{name}.jsonl", [ENTER])
    archive = shutil.make_archive(str(tmp_path / "runs"), "zip", tmp_path / "content")
    assert follow(Mutex, archive, separate=True).sentence() == "all 2 runs fit Mutex"


def test_coverage_and_guesses_are_summed():
    first = [{"action": "ask", "phase": "waiting", "run": 1}]
    second = [{**record, "run": 2} for record in cycle("c1", 1)[:3]]
    result = follow(Lock, [*second[:2], *first, second[2]], each="run", strict=True)
    assert (result.sentence(), result.events) == ("all 2 runs fit Lock", 4)
    assert [(run.run, run.events) for run in result.runs] == [("run=2", 3), ("run=1", 1)]
    assert "steps release, on_release (never taken); variables holder, grants, served, token (" in str(result)
    assert result.liberties["guessed_arguments"] == 1
    assert "guesses: 1 argument guessed" in str(result)


def test_runs_keep_their_lines_and_share_faults():
    log = [{**record, "id": run} for record in cycle("c1", 1)[:2] for run in "ab"]
    log += [{"action": "crash", "node": "s1"}, {"s1.holder": None, "id": "a"}, {"s1.holder": "c1", "id": "b"}]
    result = follow(Lock, log, each="id")
    assert [(run.verdict, run.line) for run in result.runs] == [(HOLDS, None), (VIOLATED, 7)]
    assert "line 7 of 7" in result.reasons[0]


@pytest.mark.parametrize(
    ("options", "problem"),
    [
        ({"each": "rn"}, "no record has a field rn. Did you mean run"),
        ({"each": "run"}, "line 2: the record has no field run"),
        ({"each": ""}, "needs the name of a field"),
        ({"order_by": 3}, "needs the name of a field"),
        ({"each": "run", "until": 1}, "shows the states of one run"),
    ],
)
def test_wrong_options_for_runs(options, problem):
    with pytest.raises(DscheckError, match=problem):
        follow(Mutex, [{**ENTER, "run": 1}, LEAVE], **options)


def test_runs_after_an_interrupt_are_undecided():
    def read(record):
        if record["run"] == 2:
            raise KeyboardInterrupt
        return Reading("enter", node="c1")

    result = follow(Mutex, [{"run": run} for run in (1, 2, 3)], mapping=read, each="run")
    assert result.sentence() == "2 of 3 runs are undecided"
    assert result.reasons[0] == "1 run not started: it was interrupted"


def test_runs_on_the_command_line(tmp_path):
    aborts = [{"action": "abort", "node": "tm1", "txn": name, "ts": 1} for name in ("<b>x", "y")]
    write(log := tmp_path / "log.jsonl", aborts)
    outputs = ["--json", str(tmp_path / "out.json"), "--html", str(tmp_path / "out.html")]
    result = dscheck("follow", "two_phase_commit", str(log), "--each", "txn", "--order-by", "ts", *outputs)
    assert (result.exit_code, "fits      txn=y: 1 event" in result.output) == (0, True)
    saved = json.loads((tmp_path / "out.json").read_text())
    assert [run["run"] for run in saved["runs"]] == ["txn=<b>x", "txn=y"]
    assert "<b>x" not in (tmp_path / "out.html").read_text()


def test_logs_that_fit_only_together_are_undecided_even_in_the_order_of_their_times():
    entering, leaving = ([event] for event in hold("c1", 1_800_000_001, 1_800_000_002))
    result = follow(Mutex, entering, leaving)
    assert (result.verdict, [doubt.name for doubt in result.account.doubts]) == (UNDECIDED, ["separate-runs"])
    assert follow(Mutex, entering, leaving, order_by="ts")

    class Continued(Mutex):
        accepted_doubts = ("separate-runs", "never-enabled:enter")

    accepted = follow(Continued, entering, leaving)
    assert accepted
    assert "never-enabled" not in str(accepted)
