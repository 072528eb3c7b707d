"""Data that could refute a log are used or raise a doubt, wherever they are written."""

from __future__ import annotations

import json
from datetime import datetime

import pytest

from dscheck import DscheckError, Model, Node, Verdict, action, follow, require, var
from dscheck.trace_validation.inputs.time_stamps import find_zone_names, read_time

HOLDS, VIOLATED, UNDECIDED = Verdict.HOLDS, Verdict.VIOLATED, Verdict.UNDECIDED


class Worker(Node):
    active: bool = var(True)
    jobs: int = var(0)

    @property
    def is_new(self):
        return self.jobs == 0


class Pool(Model):
    total: int = var(0)

    def setup(self):
        self.make(Worker, 3, "w")

    @property
    def is_odd(self):
        return self.total % 2 == 1

    @action
    def work(self, w: Worker):
        w.jobs += 2
        self.total += 3

    @action
    def stop(self, w: Worker):
        require(self.total > 0)
        w.active = False

    @action
    def report(self): ...


def work(node="w1", **fields):
    return {"action": "work", "node": node, **fields}


def stop(node="w2", **fields):
    return {"action": "stop", "node": node, **fields}


def write(path, lines):
    path.write_text("".join(f"{prefix} {json.dumps(record)}\n" for prefix, record in lines))
    return path


@pytest.mark.sampled(4)
@pytest.mark.parametrize(
    ("log", "variable"),
    [
        ([work(x=x) for x in (3, 3, 6, 9, 12, 15, 18)], "total"),
        ([work(node, x=x) for n in range(2, 12, 2) for node, x in (("w1", n), ("w2", n - 2))], "jobs"),
        ([work(context={"pool": {"x": x}}) for x in (3, 6, 9, 12, 0)], "total"),
        ([work(note=f"done, x={x}") for x in (3, 6, 9, 12, 0)], "total"),
    ],
    ids=["early lost update", "lost update of one node", "nested", "in a text"],
)
def test_a_renamed_variable_is_a_doubt(log, variable):
    assert f"its values follow the variable {variable}" in follow(Pool, log).sentence()


def test_a_number_that_only_rises_with_a_variable_is_harmless():
    assert follow(Pool, [work(offset=1000 + 3 * line, size=3 + 5 * line) for line in range(9)])


def test_a_constant_is_a_doubt_if_it_comes_and_goes_with_a_variable_and_has_each_new_value():
    log = [work(x=False), *(stop(node, x=False) for node in ("w1", "w2", "w3")), work(x=False)]
    assert "the variable active" in follow(Pool, [*log, {"action": "report", "pid": 7}]).sentence()
    assert follow(Pool, [*log, {"action": "report", "x": False}])
    assert follow(Pool, [*[work(x=True)] * 9, stop(x=True), {"action": "report", "pid": 7}])


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("lines", "reason"),
    [
        ([(f"INFO [{node}]", {"action": "work"}) for node in ("w1", "w2")], "fit the argument w of work"),
        ([(f"INFO total={x}", work()) for x in (3, 6, 9, 12, 0)], "follow the variable total"),
    ],
)
def test_values_before_the_json_are_a_doubt(tmp_path, lines, reason):
    assert reason in follow(Pool, write(tmp_path / "run.log", lines)).sentence()


@pytest.mark.slow
def test_other_prefixes_are_harmless(tmp_path):
    lines = [(f"[{node}] pid=7", work(node)) for node in ("w1", "w2")]
    lines += [(f"INFO pool.go:{line}", {"action": "work"}) for line in (1, 2, 3)]
    assert follow(Pool, write(tmp_path / "run.log", lines), strict=True)


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("names", "verdict"), [(("w1", "w2"), UNDECIDED), (("a", "b"), HOLDS)])
def test_a_node_that_only_the_file_name_shows_is_a_doubt(tmp_path, names, verdict):
    logs = [
        write(tmp_path / f"{name}.log", [(f"pid={pid}", {"action": "work"})])
        for pid, name in enumerate(names, 70)
    ]
    assert follow(Pool, *logs).verdict is verdict


@pytest.mark.sampled(2)
@pytest.mark.parametrize("value", [True, False])
def test_python_properties_in_a_state_are_compared(value):
    for state in ({"is_odd": value}, {"w2": {"is_new": value}}, {"is_new": {"w2": value}}):
        assert follow(Pool, [work(after=state)]).verdict is (HOLDS if value else VIOLATED)
    assert follow(Pool, [work(is_odd=value, after={"name": "pool"})])


@pytest.mark.slow
@pytest.mark.parametrize(
    ("early", "late"),
    [
        ("1700000000.5 INFO", "1700000001.25 INFO"),
        ("[    9.000100]", "[   10.000000]"),
        ("Jan 31 23:59:59 host pool[3]:", "Feb  1 00:00:01 host pool[3]:"),
        ("I0228 10:00:00.000123 7 a.go:3]", "I0229 09:00:00.000123 7 a.go:3]"),
        ("[31/Dec/2025:23:59:59 +0000] INFO", "[01/Jan/2026:00:00:01 +0000] INFO"),
        ("2025-01-01 12:00:00 +0200 INFO", "2025-01-01 10:00:01 +0000 INFO"),
        ("2025-01-01 12:59:59 PM INFO", "2025-01-01 01:00:00 PM INFO"),
        ({"seconds": 1700000000}, {"seconds": "1700000000", "nanos": 1}),
    ],
)
def test_forms_of_time_stamps(tmp_path, early, late):
    def check(first, second, **options):
        files = {"a.log": work(at=first), "b.log": stop(at=second)}
        logs = [write(tmp_path / name, [("", record)]) for name, record in files.items()]
        return follow(Pool, *logs, **options).verdict

    assert check(early, late, order_by="at") is HOLDS
    assert check(late, early, order_by="at") is VIOLATED
    assert check(late, early) is UNDECIDED


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    "times",
    [
        ("23:59:59", "00:00:01"),
        ("23:59:59 INFO", "00:00:01 INFO", "08:00:00 INFO", "16:00:00 INFO"),
        ("01/02/25 10:00:00", "02/02/25 09:00:00"),
        ("Dec 31 23:59:59 host", "Jan  1 00:00:01 host"),
    ],
)
def test_times_that_wrap_around_are_not_sorted(times):
    with pytest.raises(DscheckError, match="no full date"):
        follow(Pool, [work(at=times[0]), *(stop(at=time) for time in times[1:])], order_by="at")


@pytest.mark.slow
def test_times_in_different_named_zones_are_not_sorted():
    def check(first, second):
        log = [work(at=f"2025-10-26 {first}"), stop(at=f"2025-10-26 {second}")]
        return follow(Pool, log, order_by="at").verdict

    assert check("02:10:00 CET", "02:50:00 CET") is HOLDS
    assert check("02:50:00 +0200 CEST", "01:10:00 UTC") is HOLDS
    for later in ("02:10:00 CET", "01:10:00 UTC"):
        with pytest.raises(DscheckError, match="only some are in CEST"):
            check("02:50:00 CEST", later)
    names = ("WIB", "NPT"), ("Asia/Tokyo", "UTC"), ("+03", "-02"), ("ChST", ""), ("2025 CET", "2025 UTC")
    for first, second in (*names, ("Central European Time", "Central Standard Time")):
        with pytest.raises(DscheckError, match="only some are in"):
            check(f"02:10:00 {first}", f"02:50:00 {second}")
    for offset in (" GMT+2", " UTC+02:00", "+02", " (UTC+02:00)", " 2025 +0200", ":123 +0200"):
        assert check(f"02:50:00{offset}", "01:10:00 UTC") is HOLDS
        assert check("01:10:00 UTC", f"02:50:00{offset}") is Verdict.VIOLATED


@pytest.mark.parametrize(
    "time", ["1:00:00\u202fPM", "01:00:00pm", "1:00:00 p.m.", "15:00:00\xa0+0200", "11:00:00 \u22120200"]
)
def test_typographic_forms_of_a_time(time):
    assert read_time(f"Mar 12, 2025 {time}") == read_time("2025-03-12T13:00:00Z")
    assert find_zone_names([f"Mar 12, 2025 {time}"], "at") == {""}


@pytest.mark.parametrize("time", ["1:00:00:123456 PM", "15:00:00:12 +0200", "1:00:00.0000000001 PM"])
def test_what_follows_an_unusual_fraction_is_read(time):
    assert read_time(f"Mar 12, 2025 {time}") == read_time("2025-03-12T13:00:00Z")


@pytest.mark.parametrize(("zone", "is_assumed"), [("", False), ("Z", True), ("+00:00", True)])
def test_a_time_without_a_zone_among_others_is_an_assumption(zone, is_assumed):
    logs = [work(at="2025-10-26 02:10:00")], [stop(at=f"2025-10-26T02:50:00{zone}")]
    assert ("without a zone are in UTC" in str(follow(Pool, *logs, order_by="at"))) is is_assumed


@pytest.mark.sampled(10)
@pytest.mark.parametrize(
    ("local", "zoned"),
    [
        ("2025-10-26 14:00:01", "2025-10-26T14:00:00+02:00"),
        ("2025-10-26 14:00:01", "2025-10-26T12:00:00+00:00"),
        ("2025-10-26 14:00:01", "2025-10-26T12:00:00Z"),
        ("20251026T140001", "2025-10-26T07:00-05:00"),
        ("26/Oct/2025:14:00:01", "26/Oct/2025:14:00:00 +0200"),
        (datetime(2025, 10, 26, 14, 0, 1), datetime.fromisoformat("2025-10-26T14:00:00+02:00")),
    ],
)
def test_a_guessed_zone_decides_no_verdict(local, zoned):
    for verdict, logs in (
        (HOLDS, ([stop(at=local)], [work(at=zoned)])),
        (VIOLATED, ([work(at=local)], [stop(at=zoned)])),
    ):
        with pytest.raises(DscheckError, match=r"has no time zone.*time_zone=.?\+02:00"):
            follow(Pool, *logs, order_by="at")
        assert follow(Pool, *logs, order_by="at", time_zone="+02:00").verdict is verdict


@pytest.mark.slow
def test_the_given_zone_decides_the_order():
    logs = [work(at="2025-10-26 13:00:00")], [stop(at="2025-10-26T14:00:00+02:00")]
    verdicts = {"UTC": VIOLATED, "+02:00": HOLDS, "+0530": HOLDS, "GMT+2": HOLDS, "-05:00": VIOLATED}
    assert {zone: follow(Pool, *logs, order_by="at", time_zone=zone).verdict for zone in verdicts} == verdicts
    with pytest.raises(DscheckError, match="needs UTC or an offset"):
        follow(Pool, *logs, order_by="at", time_zone="CET")


def test_zones_are_compared_within_one_log_too():
    log = [work(at="2025-10-26T14:00:00+02:00"), stop(at="2025-10-26 13:00:00")]
    with pytest.raises(DscheckError, match="has no time zone"):
        follow(Pool, log, order_by="at")


def test_no_zone_is_needed_if_the_order_cannot_depend_on_it():
    logs = [work(at="2025-10-24 14:00:00")], [stop(at="2025-10-26T14:00:00+02:00")]
    assert follow(Pool, *logs, order_by="at").verdict is HOLDS


def test_a_detected_field_with_a_missing_zone_leaves_the_logs_undecided():
    logs = [stop(at="2025-10-26 13:00:00")], [work(at="2025-10-26T14:00:00+02:00")]
    result = follow(Pool, *logs)
    assert result.verdict is UNDECIDED
    assert "has no time zone" in str(result)
    assert follow(Pool, *logs, time_zone="UTC").verdict is HOLDS
    assert follow(Pool, *logs, order_by="none").verdict is HOLDS


@pytest.mark.parametrize(
    ("words", "zones"),
    [
        (["CAT work", "CAT stop"], {"CAT"}),
        (["EST work", "stop"], {"EST", ""}),
        (["WAIT", "SENT"], {""}),
        (["GET /", "GET /"], {""}),
        (["INFO work", "INFO stop"], {""}),
        (["-10 points", "+12 points"], {""}),
    ],
)
def test_a_word_in_a_line_is_a_zone_if_it_is_a_common_one_or_on_every_line(words, zones):
    assert find_zone_names([f"2025-10-26 02:10:00 {text}" for text in words], "text") == zones
