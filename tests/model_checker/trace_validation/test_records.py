"""Records that use the model's own names, and what a reading can say."""

from __future__ import annotations

from array import array

import pytest

from dscheck import (
    DscheckError,
    Message,
    Model,
    Node,
    Reading,
    Start,
    Verdict,
    action,
    budget,
    follow,
    mapping,
    receive,
    require,
    var,
)
from model_checker.trace_validation.locks import Dice, Lock, cycle

GRANTED = cycle("c1", 1)[:2]
ROLLED = {"action": "roll", "choices": [4, 2]}


@pytest.mark.slow
def test_bounds_are_off_and_the_account_lists_what_was_not_compared():
    result = follow(Lock, [record for token in range(1, 6) for record in cycle("c1", token)][:-1])
    assert (result.verdict, result.events) == (Verdict.HOLDS, 24)
    assert "variables holder, grants, served, phase, token (never compared)" in str(result)
    assert "step on_release (never taken)" in str(follow(Lock, cycle("c1", 1)[:4]))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("right", "wrong"),
    [
        ({"s1.holder": "c1"}, {"s1.holder": "c2"}),
        ({"s1.tokens": 1.0}, {"s1.tokens": True}),
        ({"s1.tokens": "1.0E0"}, {"s1.tokens": "1.5"}),
        ({"s1.tokens": "1"}, {"s1.tokens": None}),
        ({"s1": {"served": ["c1"]}}, {"s1": {"served": ["c1", "c1"]}}),
        ({"s1.served": "{c1}"}, {"s1.served": "{}"}),
        ({"len(s1.served)": 1}, {"len(s1.served)": 0}),
        ({"s1.grants": {"c1": 1}}, {"s1.grants": {"c2": 1}}),
        ({"s1.grants[c2]": 0}, {"s1.grants[c3]": 0}),
        ({"phase": {"c1": "waiting", "c2": "IDLE"}}, {"phase": {"c1": "idle"}}),
        ({"in_flight": [{"type": "Grant", "token": 1}]}, {"in_flight": []}),
    ],
)
def test_values_are_compared_as_json_writes_them(right, wrong):
    assert follow(Lock, [*GRANTED, {"state": right}])
    assert follow(Lock, [*GRANTED, {"state": wrong}]).line == 3


@pytest.mark.sampled(5)
@pytest.mark.parametrize(
    "record",
    [
        {"action": "ask", "args": ["c2"]},
        {"event": "ask", "c": "c2", "phase": "waiting"},
        {"action": "ask(c2)"},
        {"action": "ask", "arguments": {"c": "c2"}, "before": {"phase": "idle"}},
        {"action": "ask", "sends": {"type": "Acquire", "src": "c2"}},
        {"action": "ask", "c2.phase": "waiting"},
    ],
)
def test_ways_to_name_a_step(record):
    [state] = follow(Lock, [record], until=1).states
    assert (state["c1.phase"], state["c2.phase"]) == ("Phase.IDLE", "Phase.WAITING")


@pytest.mark.sampled(5)
@pytest.mark.parametrize(
    ("record", "states"),
    [
        ({}, 18),
        ({"choices": [4]}, 3),
        ({"choices": {"second": 2}}, 6),
        ({"last": [4, 2]}, 1),
        ({"last": {"first": 4}}, 3),
        ({"rolls[-1]": 4, "total": 5}, 1),
    ],
)
def test_choices_and_facts_narrow_the_possible_states(record, states):
    assert len(follow(Dice, [{"action": "roll", **record}], until=1).states) == states


@pytest.mark.sampled(7)
@pytest.mark.parametrize(
    ("model", "log", "reasons"),
    [
        (Dice, [{**ROLLED, "total": 7}], ["after roll(), total is 6, but the log has 7"]),
        (
            Dice,
            [{"action": "roll", "choices": {"first": 7}}],
            ["cannot choose first = 7", "1, 2, 3, 4, 5, 6"],
        ),
        (Dice, [{"action": "roll", "choices": {"third": 1}}], ["makes no choice of third"]),
        (
            Dice,
            [ROLLED, {"action": "double"}, {"total": 6}],
            ["total was last changed at line 2, by double()"],
        ),
        (
            Lock,
            [{"action": "release", "c": "c1"}],
            ["release(c1) requires c.phase is Phase.HOLDING", "Phase.IDLE"],
        ),
        (Lock, [*GRANTED, cycle("c1", 2)[2]], ["is not in flight", "its token is 1, not 2"]),
        (
            Lock,
            [*GRANTED, *cycle("c2", 2)[:2]],
            ["requires s.holder is None", "s1.holder was last changed at line 2"],
        ),
        (Lock, [{"action": "ask", "c": "c1", "sends": {"type": "Release"}}], ["ask(c1) sends no Release()"]),
    ],
)
def test_mismatch_names_the_line_and_the_reason(model, log, reasons):
    result = follow(model, [*log, log[0]])
    assert (result.verdict, result.line, result.exit_code) == (Verdict.VIOLATED, len(log), 1)
    assert f"at line {len(log)} of {len(log) + 1}" in result.sentence()
    assert [reason for reason in reasons if reason not in " ".join(result.reasons)] == []


def test_receipts_are_found_by_fields_that_are_text():
    assert follow(Lock, [*GRANTED, {"receives": {"type": "Grant", "src": "s1", "token": "1.0"}}])


@pytest.mark.parametrize("length", [2, 64])  # after 64 events, the search drops those that it has passed
def test_a_last_step_has_its_record_if_that_calls_it_by_another_name(length):
    def read(record):
        return Reading("reset") if "event" in record else Reading(after=record)

    log = [*[{"event": "reset"}] * (length - 1), {"event": "wiped"}, {"doubled": True}]
    report = str(follow(Dice, log, mapping=read))
    assert f'line {length}: reset()\n       record {{"event": "wiped"}}' in report
    assert report.count("       record ") == 1


@pytest.mark.slow
def test_the_last_write_is_found_long_after_it():
    log = [{"action": "double"}, *[{"action": "reset"}] * 2500, {"doubled": False}]
    result = follow(Dice, log)
    assert "doubled was last changed at line 1, by double()" in result.reasons
    assert result.step_lines[-1] == "line 2,501"
    assert len(result.trace.steps) < 100 < len(follow(Dice, log, keep_run=True).trace.steps)


@pytest.mark.slow
def test_faults_need_no_budget_and_invariants_are_checked():
    log = [*cycle("c1", 1)[:3], *[{"action": "crash", "node": "s1"}] * 2, *cycle("c2", 2)]
    result = follow(Lock, log)
    assert result.sentence() == "the log violates one_holder for a = c1, b = c2 at line 8 of 10"
    assert follow(Lock, log, properties=())
    assert follow(Dice, [ROLLED, {"action": "reset"}]).finding.name == "grows"


@pytest.mark.sampled(7)
@pytest.mark.parametrize(
    ("record", "problem"),
    [
        ({"action": "asks"}, "Lock has no step 'asks'. Did you mean ask?"),
        ({"ev": "ask", "node": "c2", "phase": "waiting"}, 'names the step ask in "ev"'),
        ({"action": "ask", "c": "c2", "token": 1, "state": {"token": 0}}, "two values of token"),
        ({"action": "ask", "c": "c2", "node": "c1"}, "takes no part in ask(c2)"),
        ({"node": "c2", "receives": {"type": "Acquire", "dst": "s1"}}, "the message is for s1"),
        ({"action": "ask."}, "no step 'ask.'"),
        ({"action": "partition"}, 'declare it with budget("partition", 0)'),
        ({"action": "ask", "args": ["c3"]}, "no node 'c3'; its nodes are s1, c1, c2"),
        ({"action": "ask", "args": ["c1", "c2"]}, "ask(c) is given 2 arguments"),
        ({"action": "ask", "args": "c1"}, '"args" is'),
        ({"receives": {"type": "Grand"}}, "no message 'Grand'. Did you mean Grant?"),
        ({"receives": {"type": "Grant", "tokn": 1}}, "no field 'tokn'"),
        ({"action": "on_grant", "token": 1}, "may be a field of the message or a variable"),
        ({"phase": "idle"}, "no node is given"),
        ({"level": "info"}, 'no field "action"'),
        (7, "not an object"),
    ],
)
def test_unknown_records_are_errors_with_their_line(record, problem):
    with pytest.raises(DscheckError, match="the log, line 2: ") as raised:
        follow(Lock, [{"action": "ask", "c": "c1"}, record])
    assert problem in str(raised.value)


@pytest.mark.sampled(4)
@pytest.mark.parametrize(
    "log", [[], [{"total": 0}], [{**ROLLED, "totl": 99}], [{**ROLLED, "state": {"Total": 99}}]], ids=str
)
def test_log_that_tests_nothing_or_has_a_misspelt_variable_is_undecided(log):
    assert follow(Dice, log).verdict is Verdict.UNDECIDED
    assert bool(follow(Dice, log, allow_vacuous=True)) == bool(log)


def test_an_accepted_log_without_a_step_says_so_first():
    accepted = follow(Dice, [{"total": 0}], allow_vacuous=True)
    assert accepted.sentence().endswith("but the log shows no step of the model")


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    "record",
    [{"client": "c2"}, {"c": "c2", "phse": "idle"}, {"c": "c2", "fields": {"phase": "idle"}}],
    ids=str,
)
def test_field_that_may_matter_makes_the_log_undecided(record):
    log = [{"action": "ask", "c": "c1", "phase": "waiting"}, {"action": "ask", **record}]
    assert follow(Lock, log).verdict is Verdict.UNDECIDED


def test_other_fields_are_listed():
    result = follow(Dice, [{**ROLLED, "timestamp": 1}])
    assert result
    assert "field timestamp (not in the model)" in str(result)


def test_mapping_gives_alternatives_sequences_and_the_start():
    def read(model, record, notes):
        notes["count"] = notes.get("count", 0) + 1
        return {
            "start": Reading(assign={"total": 10}),
            "noise": [],
            "either": [Reading("double"), Reading("roll", choices=[1, 1])],
            "twice": Reading("double").then(Reading("double")),
            "check": Reading(after={"total": lambda total: total < 50, "is_even": notes["count"] == 5}),
        }[record]

    result = follow(Dice, ["start", "noise", "either", "twice", "check"], mapping=read, until=5)
    assert [state["total"] for state in result.states] == ["48"]
    assert "1 record (passed over by the mapping)" in str(result)
    assert "values taken from the log: total (until line 1)" in str(result)


@pytest.mark.slow
def test_log_sets_the_parameters():
    assert follow(Lock, [{"params": {"clients": 3}}, *cycle("c3", 1)]).params["clients"] == 3
    with pytest.raises(DscheckError, match=r"line \d: the log asks for"):
        follow(Lock, [3, 4], mapping=lambda count: Start(clients=count))
    with pytest.raises(DscheckError, match="the log asks for"):
        follow(Lock, [0], mapping=lambda model, _: Start(crashes=model.params["crashes"] + 1))


@pytest.mark.sampled(5)
@pytest.mark.parametrize(
    ("read", "problem"),
    [
        (lambda record: None, "does not know the record"),
        (lambda record: record["x"], r"test_records.py, line \d+, in <lambda>: KeyError"),
        (lambda record: exit(0), "SystemExit"),
        (lambda record: "roll", "not a Reading"),
        (lambda record: Reading("roll", after={"totl": 1}), "Did you mean total"),
        (lambda record: Reading(assign={"total": array("b")}), "an array"),
    ],
)
def test_errors_of_a_mapping_have_their_place(read, problem):
    with pytest.raises(DscheckError, match=f"the log, line 1: .*{problem}"):
        follow(Dice, [{}], mapping=read)


@pytest.mark.slow
def test_sends_belong_to_the_last_step_and_may_be_complete():
    class Mapped(Lock):
        @mapping(complete_sends=True)
        def read(self, record):
            return Reading(**record)

    ask, sent = {"action": "ask", "node": "c1"}, {"node": "c1", "sends": {"type": "Acquire"}}
    granted = [{"action": "on_acquire", "sends": {"type": "Grant"}}, {"action": "on_grant"}]
    assert follow(Mapped, [ask, sent, *granted])
    assert follow(Mapped, [ask, sent, sent]).line == 3
    assert "c1 sent Acquire() c1->s1 in the model" in str(follow(Mapped, [ask, *granted]))
    assert follow(Mapped, [ask, *granted], complete_sends=False)


class Note(Message):
    number: int


class Peer(Node):
    sent: int = var(0)


class Notes(Model):
    network = "fifo"

    def setup(self):
        self.a, self.b = self.make(Peer, 2, "p")

    @action
    def post(self):
        self.a.sent += 1
        self.a.send(self.b, Note(number=self.a.sent))

    @receive
    def on_note(self, p: Peer, m: Note): ...

    @action
    def time_out(self):
        require(not self.in_flight(Note))


class LossyNotes(Notes):
    losses: int = budget("lose", 0)


class RepeatedNotes(Notes):
    repeats: int = budget("duplicate", 0)


@pytest.mark.sampled(7)
@pytest.mark.parametrize(
    ("model", "numbers", "fits"),
    [
        (Notes, [1, 2], True),
        (Notes, [2], False),
        (Notes, [1, 1], False),
        (LossyNotes, [2], True),
        (LossyNotes, [2, 1], False),
        (RepeatedNotes, [1, 1, 1, 2], True),
        (RepeatedNotes, [1, 2, 1], False),
    ],
)
def test_losses_and_duplicates_need_a_declared_budget_but_no_steps(model, numbers, fits):
    log = [*[{"action": "post"}] * 2, *({"action": "on_note", "number": number} for number in numbers)]
    assert follow(model, log).verdict is (Verdict.HOLDS if fits else Verdict.VIOLATED)


@pytest.mark.slow
def test_a_loss_that_a_guard_can_see_is_no_false_alarm():
    log = [{"action": "post"}, {"action": "on_note"}, {"action": "post"}, {"action": "time_out"}]
    assert follow(Notes, log).verdict is Verdict.VIOLATED
    assert 'hidden="lose"' in str(follow(LossyNotes, log))
    assert follow(LossyNotes, log, hidden=["lose"])


def test_a_batch_is_received_in_any_order():
    class Batches(Notes):
        network = "set"
        total: int = var(0)

        @receive
        def on_note(self, p: Peer, notes: tuple[Note, ...]):
            self.total = sum(note.number for note in notes)

    log = [*[{"action": "post"}] * 3, {"receives": [{"number": 3}, {"number": 1}]}]
    assert [state["total"] for state in follow(Batches, log, until=4).states] == ["4"]
    assert follow(Batches, [*log, log[-1]]).line == 5
