"""Hidden steps, several logs, vector clocks, and limits."""

from __future__ import annotations

import json
from random import Random

import pytest

from dscheck import (
    DscheckError,
    Model,
    Node,
    Reading,
    Verdict,
    action,
    always,
    choose,
    explore,
    follow,
    mapping,
    require,
    var,
)
from model_checker.trace_validation.locks import Acquire, Client, Dice, Lock, cycle

USES = [record for token in range(1, 9) for record in cycle(f"c{token % 2 + 1}", token)]
WITHOUT_RECEIPTS = [record for record in USES if "receives" not in record]


def split(records):
    return [[record for record in records if record["node"] == node] for node in ("s1", "c2", "c1")]


def test_hidden_steps_are_named_and_bounded():
    log = [{"action": "roll", "choices": [1, 1]}, {"total": 16}]
    assert follow(Dice, log).line == 2
    result = follow(Dice, log, hidden=["double"])
    assert result.step_lines == ("line 1", *["before line 2"] * 3)
    refused = follow(Dice, log, hidden=["double"], max_hidden=2)
    assert (refused.verdict, refused.line) == (Verdict.UNDECIDED, 2)
    assert refused.reasons[0].startswith("no run with at most 2 hidden steps between two events (double)")


@pytest.mark.slow
def test_an_early_hidden_step_is_found_from_a_late_line():
    log = [*[{"action": "roll", "choices": [1, 1]}] * 12, {"total": 26}]
    assert follow(Dice, log, hidden=["double"], max_hidden=1).step_lines[:3] == (
        "line 1",
        "before line 2",
        "line 2",
    )


@pytest.mark.exhaustive
def test_more_states_than_the_beam_holds_are_all_tried():
    log = [{"action": "roll"}] * 3
    assert follow(Dice, [*log, {"total": 27}])
    assert follow(Dice, [*log, {"total": 28}]).verdict is Verdict.VIOLATED


@pytest.mark.slow
def test_log_without_receipts_is_undecided_and_says_what_to_log():
    result = follow(Lock, WITHOUT_RECEIPTS)
    assert (result.verdict, result.line) == (Verdict.UNDECIDED, 2)
    assert "the log shows no receipts" in str(result)
    assert follow(Lock, WITHOUT_RECEIPTS, hidden=["receive"])
    assert follow(Lock, WITHOUT_RECEIPTS, hidden=()).verdict is Verdict.VIOLATED
    assert follow(Lock, [{"action": "ask", "c": "c1"}] * 2, hidden=["receive"]).line == 2


@pytest.mark.slow
def test_step_limit_gives_the_furthest_line_and_the_uncertain_variables():
    result = follow(Dice, [*[{"action": "roll"}] * 8, {"total": 1}], max_steps=2000)
    assert (result.verdict, result.line, result.exit_code) == (Verdict.UNDECIDED, 9, 3)
    assert "2,000 steps were tried" in result.reasons[0]
    assert "log the values of" in result.reasons[-1]
    assert "rolls" in result.reasons[-1]


@pytest.mark.slow
def test_time_limit_and_interrupt_are_undecided():
    def interrupt(record):
        raise KeyboardInterrupt

    assert follow(Dice, [{"action": "roll"}] * 20, time=1e-9).reasons[0] == "the time limit was reached"
    assert follow(Dice, [{}], mapping=interrupt).reasons == ("it was interrupted",)


def test_a_missing_log_of_a_node_is_suggested():
    server, second, first = split(USES)
    assert follow(Lock, server, first).reasons[-1] == "there are 2 logs for 3 nodes: is one missing?"
    assert "one missing" not in str(follow(Lock, server, first, second[:2]))


@pytest.mark.slow
@pytest.mark.parametrize("hidden", [None, ["crash"]])
def test_a_saved_counterexample_shows_all_sends(tmp_path, hidden):
    class AsksAtOnce(Lock):
        def setup(self):
            super().setup()
            self.all(Client)[1].send(self.server, Acquire())

        @always
        def is_first_use(self):
            return self.server.tokens < 2

    found, file = explore(AsksAtOnce), tmp_path / "found.json"
    file.write_text(json.dumps(found.to_json()))
    assert follow(AsksAtOnce, file, properties=(), complete_sends=True, hidden=hidden)
    result = follow(AsksAtOnce, file, complete_sends=True, hidden=hidden)
    assert (result.finding.name, result.line) == ("is_first_use", len(found.trace.steps))
    assert follow(Lock, file, properties=(), complete_sends=True).line == 0, "it sends nothing in set-up"


@pytest.mark.slow
def test_a_saved_counterexample_has_no_hidden_steps(tmp_path):
    class Skips(Dice):
        def double(self):
            self.total, self.doubled = 2 * max(self.total, 1), True

        @always
        def is_zero(self):
            return not self.doubled

    class Correct(Dice):
        @action
        def start(self):
            self.total = 1

        @mapping(hidden=["start"])
        def read(self, record):
            return []

    (file := tmp_path / "found.json").write_text(json.dumps(explore(Skips, properties=["is_zero"]).to_json()))
    assert follow(Correct, file, hidden=["start"])
    assert follow(Correct, file).line == 1


@pytest.mark.slow
def test_indented_objects_are_numbered_by_their_first_line(tmp_path):
    file, records = tmp_path / "run.json", cycle("c1", 1)
    file.write_text("".join(json.dumps(record, indent=2) + "\n" for record in records))
    assert follow(Lock, file).events == len(records)
    file.write_text(file.read_text().replace('"tokens": 1', '"tokens": 2'))
    assert follow(Lock, file).line == 5
    file.write_text(file.read_text().replace('"tokens": 2', '"tokens": 1').removesuffix("\n}\n"))
    with pytest.raises(DscheckError, match="not valid JSON"):
        follow(Lock, file)
    assert follow(Lock, file, truncated=True).events == len(records) - 1


@pytest.mark.slow
def test_one_log_for_each_node():
    result = follow(Lock, *split(USES))
    assert (result.verdict, result.events) == (Verdict.HOLDS, len(USES))
    assert "one of the possible orders" in str(result)
    server, *clients = split(USES)
    server[6] = {**server[6], "tokens": 9}
    refused = follow(Lock, *clients, server)
    assert (refused.verdict, refused.file, refused.line) == (Verdict.VIOLATED, "log 3", 7)


class Worker(Node):
    seen: int = var(0)


class Shared(Model):
    count: int = var(0)

    def setup(self):
        self.make(Worker, 3, "w")

    @action
    def bump(self, w: Worker):
        require(self.count < 99)
        w.seen = self.count = self.count + 1


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(5))
def test_all_orders_are_tried_if_steps_share_a_variable(seed):
    workers = Random(seed).choices(["w1", "w2", "w3"], k=9)
    records = [{"action": "bump", "w": worker, "seen": seen} for seen, worker in enumerate(workers, 1)]
    for record in records[:-1:2]:
        del record["seen"]
    logs = [[record for record in records if record["w"] == worker] for worker in sorted({*workers})]
    assert follow(Shared, *logs)
    records[-1]["seen"] = 10
    assert follow(Shared, *logs).verdict is Verdict.VIOLATED


def add_clocks(records):
    clocks, sent = {}, {}
    for record in records:
        node, received = record["node"], sent.get(record.get("receives", {}).get("src"), {})
        own = clocks.get(node, {})
        clock = {name: max(own.get(name, 0), received.get(name, 0)) for name in {node, *own, *received}}
        clock[node] += 1
        clocks[node] = sent[node] = clock
        yield {**record, "clock": clock}


@pytest.mark.slow
def test_vector_clocks_order_shuffled_lines():
    log = list(add_clocks(USES))
    wrong = log[16]
    Random(0).shuffle(log)
    assert follow(Lock, log)
    assert {state["s1.tokens"] for state in follow(Lock, log, until=log.index(wrong) + 1).states} == {"4"}
    wrong["tokens"] = 9
    assert follow(Lock, log).line == log.index(wrong) + 1
    with pytest.raises(DscheckError, match="only some events have a vector clock"):
        follow(Lock, [*log, USES[0]])


def test_a_logged_choice_does_not_enumerate_its_range():
    class Lottery(Model):
        ticket: int = var(0)

        @action
        def draw(self):
            self.ticket = choose(range(10**15))

    assert follow(Lottery, [Reading("draw", choices=[10**14], after={"ticket": 10**14})], mapping=lambda r: r)
