"""The formats of logs: text around JSON, ShiViz, and the option that overrules the guess."""

from __future__ import annotations

import json

import pytest

from dscheck import DscheckError, Model, Node, Reading, Verdict, action, fields_of, follow, require, var

ENTER, LEAVE = '{"action": "enter", "client": "c1"}', '{"action": "leave", "client": "c1"}'
BANNER = [f"loading plugin number {number}" for number in range(300)]
HEADER = r"(?<host>\S*) (?<clock>{.*})\n(?<event>.*)"
FIRST = [('c1 {"c1":1}', "enter"), ('c1 {"c1":2}', "leave")]
SECOND = [('c2 {"c1":2, "c2":1}', "enter"), ('c2 {"c1":2, "c2":2}', "leave")]
TOO_EARLY = [('c2 {"c1":1, "c2":1}', "enter"), ('c1 {"c1":1}', "enter"), ('c1 {"c1":2, "c2":1}', "leave")]


class Client(Node): ...


class Mutex(Model):
    holder: Client | None = var(None)
    text: str = var("")
    """A line's text must not be compared with this variable."""

    def setup(self) -> None:
        self.make(Client, 2, "c")

    @action
    def enter(self, client: Client) -> None:
        require(self.holder is None)
        self.holder = client

    @action
    def leave(self, client: Client) -> None:
        require(self.holder is client)
        self.holder = None


@pytest.fixture
def run(tmp_path):
    def follow_lines(lines, name="run.log", **options):
        (tmp_path / name).write_text("".join(f"{line}\n" for line in lines))
        return follow(Mutex, tmp_path / name, **options)

    return follow_lines


def read_words(record):
    words = record["text"].split()
    return Reading(words[1], ["c1"]) if words[0] == "INFO" else []


def read_fields(record):
    return Reading(record.get("action", "enter"), [record["client"]])


def flatten(events):
    return [line for event in events for line in event]


def test_a_mapping_gets_the_text_before_an_object(run):
    def read(record):
        assert list(record) == ["client"]
        assert record.get("text") == f'{record["prefix"]} {{"client": "c1"}}'
        return Reading(fields_of(record, "prefix")[1], [record["client"]])

    assert run(['INFO enter {"client": "c1"}', 'INFO leave {"client": "c1"}'], mapping=read).events == 2


@pytest.mark.slow
def test_a_step_before_an_object_needs_no_mapping(run):
    result = run(['INFO enter {"client": "c1"}', "INFO leave: {}", 'INFO leave {"client": "c1"}'])
    assert (result.verdict, result.line) == (Verdict.VIOLATED, 3)


def test_plain_lines_reach_only_a_mapping_that_reads_text(run):
    lines = ["starting", f"INFO enter {ENTER}", "INFO leave", f"INFO enter {ENTER}"]
    assert run(lines, mapping=read_words).events == 3
    result = run(lines[:3], mapping=read_fields, accept="skipped-step:leave")
    assert (result.verdict, result.events) == (Verdict.HOLDS, 1)
    assert "2 lines (without a record)" in str(result)


def test_a_plain_line_that_names_a_step_is_not_dropped_in_silence(run):
    with pytest.raises(DscheckError, match="line 2: the line has the step enter with an argument"):
        run([ENTER, "WARN enter client=c2"])
    assert run([ENTER, "WARN enter client=c2"], ignore_lines="WARN").verdict is Verdict.HOLDS
    result = run([ENTER, "press enter to go on"])
    assert result.verdict is Verdict.UNDECIDED
    assert "line 2 names the step enter, but has no JSON" in str(result)
    assert run([ENTER, "press enter to go on"], accept="skipped-step:enter")


@pytest.mark.parametrize("each", [None, "client"])
def test_a_log_is_not_refuted_after_a_step_that_was_left_out(run, each):
    assert run([ENTER, "leave c1", ENTER], each=each).verdict is Verdict.UNDECIDED
    assert run([ENTER, "leave c1", ENTER], each=each, accept="skipped-step:leave").verdict is Verdict.VIOLATED
    assert run([ENTER, ENTER, "leave c1"], each=each).verdict is Verdict.VIOLATED


def test_an_object_keeps_its_own_text(run):
    assert run(["INFO leave", 'x {"text": "INFO enter"}'], mapping=read_words, accept="skipped-step:leave")


@pytest.mark.sampled(2)
@pytest.mark.parametrize("mapping", [None, read_fields])
def test_json_after_a_long_banner(run, mapping):
    result = run([*BANNER, ENTER, LEAVE, LEAVE], mapping=mapping)
    assert (result.verdict, result.line) == (Verdict.VIOLATED, 303)


def test_late_json_does_not_hide_the_text_from_its_mapping(run):
    assert run(["INFO enter", *BANNER, "INFO leave", ENTER], mapping=read_words).events == 2


@pytest.mark.slow
def test_the_format_overrules_the_guess(run):
    damaged = ['INFO enter {"client": c1} took 3 ms', f"INFO leave {LEAVE}"]
    with pytest.raises(DscheckError, match="line 1: the line is not valid JSON"):
        run(damaged, mapping=read_words)
    assert run(damaged, mapping=read_words, format="text").events == 2
    assert run(["action,client", "enter,c1"], format="table").events == 1
    assert run([ENTER], name="run.csv", format="json").events == 1
    assert run([*["level=info port=80"] * 300, ENTER], format="json").events == 1
    assert run([f"{{ {'x ' * 3} action=enter client=c1"], format="logfmt", mapping=read_fields).events == 1
    with pytest.raises(DscheckError, match="'yaml' is not a format of logs; choose one of json, "):
        run([ENTER], format="yaml")


@pytest.mark.slow
@pytest.mark.parametrize(
    "write",
    [
        flatten,
        lambda events: flatten(event[::-1] for event in events),
        lambda events: [HEADER, "", "a remark", *flatten(events)],
        lambda events: [f"{line}  " for line in (HEADER, *flatten(events))],
        lambda events: flatten((clock, json.dumps({"action": text})) for clock, text in events),
        lambda events: [
            r"\[(?<level>\w+)\] (?<event>\w+) at (?<host>\w+) (?<clock>.*)",
            "=== (?<trace>.*) ===",
            "=== only ===",
            *(f"[INFO] {text} at {clock} \r" for clock, text in events),
        ],
    ],
)
def test_shiviz_events_are_ordered_by_their_clocks(run, write):
    result = run(write(SECOND + FIRST))
    assert (result.verdict, result.events) == (Verdict.HOLDS, 4)
    assert run(write(TOO_EARLY)).verdict is Verdict.VIOLATED


def test_executions_of_a_shiviz_log_are_separate_runs(run):
    lines = [HEADER, "== .*", "== good", *flatten(FIRST), "== bad", *flatten(TOO_EARLY)]
    with pytest.raises(DscheckError, match=r'several executions; .* each="execution"'):
        run(lines)
    assert run(lines, each="execution").verdict is Verdict.VIOLATED
    assert run([*lines[:8], *flatten(FIRST)], each="execution").verdict is Verdict.HOLDS


def test_a_mapping_for_shiviz_need_not_pass_on_the_clock(run):
    def read(record):
        return Reading(record["event"], [record["host"]])

    events = [FIRST[1], *SECOND, FIRST[0]]
    assert run(flatten(events), mapping=read).verdict is Verdict.HOLDS


@pytest.mark.sampled(7)
@pytest.mark.parametrize(
    ("lines", "message"),
    [
        (flatten(FIRST + SECOND)[:-1], "unclear whether an event's text comes before or after"),
        (["banner", *flatten(FIRST)], "unclear whether"),
        ([HEADER, "", 'c1 {"c1":1', "enter"], "line 3: the line has a clock, but is no whole event"),
        ([HEADER, "", 'c1 {"c2":1}', "enter"], "line 3: .* is not a vector clock with a count for c1"),
        ([HEADER, "", FIRST[0][0], *FIRST[1]], "line 3: the event has two clocks and no text"),
        (["(?<host>.*) (?<clock>.*)", ""], "line 1: the expression has no group event"),
        (["(?<host>.*", ""], "line 1: the line is not a regular expression"),
        (flatten(FIRST * 2), "line 5: the clock of c1 has the same count of its own as at line 1"),
        ([ENTER], "unclear whether"),
    ],
)
def test_a_damaged_shiviz_log_is_an_error(run, lines, message):
    with pytest.raises(DscheckError, match=message):
        run(lines, format="shiviz")


def test_the_time_limit_stops_the_expression_of_a_shiviz_log(run, monkeypatch):
    monkeypatch.setattr("dscheck.common.limits._GRACE_SECONDS", 0.05)
    result = run([HEADER.replace(r"\S*", "(a*)*b"), "", "a" * 100], time=0.01)
    assert (result.verdict, result.reasons) == (Verdict.UNDECIDED, ("the time limit was reached",))
