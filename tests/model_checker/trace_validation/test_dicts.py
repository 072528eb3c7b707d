"""Logs against models whose dicts are keyed by the log's ids."""

from __future__ import annotations

import json
from collections import Counter, OrderedDict, defaultdict

import pytest

from dscheck import (
    Message,
    Model,
    Node,
    Reading,
    Verdict,
    action,
    always,
    choose,
    follow,
    receive,
    require,
    var,
)
from dscheck.checker.traces import changes
from dscheck.common.errors import DscheckError
from dscheck.trace_validation.semantics import scans
from dscheck.trace_validation.semantics.large_values import Entries


class Sessions(Model):
    phase: dict[int, str] = var({})
    calls: defaultdict[int, list[str]] = var(defaultdict(list))
    counts: Counter[tuple[int, str]] = var(Counter())
    recent: OrderedDict[int, bool] = var(OrderedDict())

    @action
    def open(self, pid: int):
        require(pid not in self.phase)
        self.phase[pid] = "open"

    @action
    def call(self, pid: int, name: str):
        require(self.phase[pid] == "open")
        self.calls[pid].append(name)
        self.counts[pid, name] += 1

    @action
    def lock(self, pid: int):
        self.phase[pid] = "locked"

    @action
    def close(self, pid: int):
        del self.phase[pid]

    @action
    def touch(self, pid: int):
        self.recent.move_to_end(pid)

    @action
    def misspell(self, pid: int):
        self.phase[pid] = {"open": "locked"}["opne"]


def opened(pids):
    return [Reading("open", [pid]) for pid in pids]


def check(model, readings, **options):
    return follow(model, readings, mapping=lambda _, reading: reading, **options)


@pytest.mark.parametrize(
    ("last", "entry"),
    [
        (Reading("call", [7, "get"]), "phase[7]"),
        (Reading("close", [7]), "phase[7]"),
        (Reading("touch", [7]), "recent[7]"),
    ],
)
def test_a_step_that_needs_a_missing_entry_does_not_fit(last, entry):
    result = check(Sessions, [*opened([1]), last])
    assert (result.verdict, result.line) == (Verdict.VIOLATED, 2)
    assert f"needs {entry}, which does not exist (test_dicts.py, line" in result.reasons[0]
    assert result.last_write == f"no step has changed {entry} yet"


def test_any_other_key_error_is_an_error_of_the_model():
    with pytest.raises(DscheckError, match="KeyError: 'opne'"):
        check(Sessions, [Reading("misspell", [1])])


@pytest.mark.sampled(7)
@pytest.mark.parametrize(
    ("facts", "fits"),
    [
        ({"calls[2]": [], "len(calls[2])": 0, "counts[(2, 'get')]": 0, "len(calls)": 1}, True),
        ({"calls[-1][0]": "get", "counts[(-1, 'get')]": 1, "phase[-1.0]": "open"}, True),
        ({"counts": {"(-1, 'get')": 1, "(2, 'get')": 0}}, True),
        ({"counts": {"(2, 'get')": 0}}, False),
        ({"calls": {"-1": ["get"], "2": []}}, False),
        ({"phase": {"-1": "open", "-1.0": "locked"}}, False),
        ({"calls[2]": ["get"]}, False),
        ({"calls[2][0]": "get"}, False),
        ({"counts[(2, 'get')]": 1}, False),
        ({"phase[2]": None}, False),
    ],
)
def test_a_missing_key_has_the_default_that_python_gives_it(facts, fits):
    result = check(Sessions, [*opened([-1]), Reading("call", [-1, "get"], after=facts)])
    assert result.verdict is (Verdict.HOLDS if fits else Verdict.VIOLATED)


@pytest.mark.slow
def test_a_fact_about_one_entry_does_not_list_the_dict(monkeypatch):
    def read(_, pid):
        facts = {f"calls[{pid}][0]": "get", f"counts[({pid}, 'get')]": 1, "calls[99]": []}
        return Reading("open", [pid]).then(Reading("call", [pid, "get"], after=facts))

    listed, items = [], Entries.items
    monkeypatch.setattr(Entries, "items", lambda self: listed.append(self) or items(self))
    counts = []
    for length in (20, 40):
        listed.clear()
        assert follow(Sessions, range(length), mapping=read)
        counts.append(len(listed))
    assert counts[0] == counts[1]  # only a few early steps are repeated, and the last ones decoded


@pytest.mark.slow
@pytest.mark.parametrize(
    ("last", "shown", "write"),
    [
        (
            Reading("open", [1]),
            "self.phase.get(pid) = 'locked'",
            "phase[1] was last changed at line 3, by lock(1)",
        ),
        (Reading("call", [1, "x"]), "call read phase[1] = 'locked'", "at line 3, by lock(1)"),
        (Reading("close", [2]), "needs phase[2]", "phase[2] was last changed at line 4, by close(2)"),
        (Reading(after={"phase[2]": "open"}), "the model has no phase[2]", "at line 4, by close(2)"),
        (Reading("open", [0], after={"phase[1]": "open"}), "open read phase[0] = missing", "by lock(1)"),
        (
            Reading(after={"phase": {str(pid): "open" for pid in (1, *range(10, 80))}}),
            "phase[1] is 'locked', but the log has 'open'",
            "at line 3, by lock(1)",
        ),
        (
            Reading(after={"phase": {str(pid): "open" for pid in range(10, 80)}}),
            "phase[1] is 'locked', but the log has no such entry",
            "at line 3, by lock(1)",
        ),
    ],
)
def test_a_mismatch_shows_the_entry_and_its_last_change(last, shown, write):
    first = [*opened([1, 2]), Reading("lock", [1]), Reading("close", [2])]
    result = check(Sessions, [*first, *opened(range(10, 80)), last])
    reasons = "\n".join(result.reasons)
    assert shown in reasons
    assert write in result.last_write
    assert "79" not in reasons.replace("line 79", "")


class Bounded(Sessions):
    @always
    def is_small(self):
        return len(set(self.phase.keys())) < 150


@pytest.mark.slow
def test_reports_of_a_large_dict_are_short_and_files_are_complete(monkeypatch):
    result = check(Bounded, opened(range(150)), keep_run=True)
    assert len(json.loads(result.to_itf())["states"][-1]["phase"]["#map"]) == 150
    assert result.to_json()["trace"]["steps"][-1]["changes"][0][2].count("'open'") == 150
    monkeypatch.setattr(changes, "_parse", None)  # parsing the text of a whole dict is slow
    result = check(Bounded, opened(range(150)))
    assert "phase[149] = 'open'" in str(result)
    assert max(map(len, str(result).splitlines())) < 250
    assert "phase[149]" in result.to_html()


def test_a_method_that_keeps_reading_a_whole_dict_is_named(monkeypatch):
    monkeypatch.setattr(scans, "_MIN_SIZE", 5)
    monkeypatch.setattr(scans, "_MIN_TOTAL", 50)
    assert not check(Bounded, opened(range(8))).reasons
    result = check(Bounded, opened(range(15)), strict=True)
    assert result.verdict is Verdict.HOLDS
    assert result.reasons[0].startswith("is_small reads all of phase (15 entries) each time")


# -- the order of keys


class Jobs(Model):
    jobs: dict[str, int] = var({})
    started: str = var("")

    @action
    def submit(self, job: str):
        self.jobs[job] = 0

    @action
    def start(self, job: str):
        require(job == next(iter(self.jobs)))
        del self.jobs[job]

    @action
    def start_last(self):
        self.started, _ = self.jobs.popitem()

    @action
    def start_any(self):
        self.started = choose(list(self.jobs))
        del self.jobs[self.started]

    @property
    def oldest(self):
        return next(iter(self.jobs))


class JobsInOrder(Jobs):
    @always
    def z_is_first(self):
        return "z" not in self.jobs or self.oldest == "z"


def submitted(jobs):
    return [Reading("submit", [job]) for job in jobs]


def test_a_log_that_fits_only_in_sorted_order_is_refuted():
    result = check(Jobs, [*submitted("ba"), Reading("start", ["a"])])
    assert (result.verdict, result.line) == (Verdict.VIOLATED, 3)


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("model", "log"),
    [
        (Jobs, [*submitted("ba"), Reading("start", ["b"])]),
        (Jobs, [*submitted("acb"), Reading("start_last", after={"started": "b"})]),
        (Jobs, [*submitted("ba"), Reading("start_last"), Reading(after={"started": "a"})]),
        (Jobs, [*submitted("ba"), Reading(after={"oldest": "b"})]),
        (JobsInOrder, submitted("za")),
    ],
)
def test_a_log_fits_with_the_keys_in_their_order_of_insertion(model, log):
    assert check(model, log).verdict is Verdict.HOLDS


def test_a_step_that_takes_any_key_does_not_depend_on_the_order():
    log = [*submitted("bca"), Reading("start_any", after={"started": "b"})]
    assert check(Jobs, log, strict=True).verdict is Verdict.HOLDS
    assert check(Jobs, [*log, log[-1]]).verdict is Verdict.VIOLATED


class Peer(Node):
    seen: bool = var(False)


class Ping(Message):
    pass


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["set", "bag", "fifo"])
def test_sending_to_every_key_does_not_depend_on_the_order(kind):
    class Group(Model):
        network = kind
        members: dict[Peer, bool] = var({})

        def setup(self):
            self.make(Peer, 3, "p")

        @action
        def join(self, p: Peer):
            self.members[p] = True
            for member in self.members:
                p.send(member, Ping())

        @receive
        def on_ping(self, p: Peer, m: Ping):
            p.seen = True

    joins = [Reading("join", [name]) for name in ("p3", "p1", "p2")]
    result = check(Group, [*joins, Reading("on_ping", ["p3"], receives={"src": "p2"})], strict=True)
    assert result.verdict is Verdict.HOLDS
