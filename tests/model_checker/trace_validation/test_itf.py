"""ITF traces as logs: those of dscheck, of Quint with its steps, and of Apalache without them."""

from __future__ import annotations

import json
from enum import Enum, auto
from random import Random
from typing import NamedTuple

import pytest

from dscheck import DscheckError, Model, Node, Reading, Verdict, action, follow, models, require, var
from dscheck.cli.loading import load
from model_checker.trace_validation.locks import Lock, cycle
from model_checker.trace_validation.test_walks import record, walk

UNIT = {"#tup": []}


class Phase(Enum):
    IDLE = auto()
    IN_USE = auto()


class Entry(NamedTuple):
    who: Client
    amount: int


class Client(Node):
    balance: int = var(0)


class Bank(Model):
    phase: Phase = var(Phase.IDLE)
    seen_amounts: set[int] = var(set())
    history: list[Entry] = var([])

    def setup(self) -> None:
        self.make(Client, 2, "c")

    @action
    def deposit(self, c: Client, amount: range(10)) -> None:
        c.balance += amount
        self.phase = Phase.IN_USE
        self.seen_amounts.add(amount)
        self.history.append(Entry(c, amount))

    @action
    def go_idle(self) -> None:
        require(self.phase is Phase.IN_USE)
        self.phase = Phase.IDLE


def bigint(number):
    return {"#bigint": str(number)}


def state(phase, *deposits):
    """Return the state after these deposits of c2."""
    return {
        "bank::balance": {"#map": [["c1", bigint(0)], ["c2", bigint(sum(deposits))]]},
        "phase": {"tag": phase, "value": UNIT},
        "seenAmounts": {"#set": list(map(bigint, deposits))},
        "history": [{"who": "c2", "amount": bigint(amount)} for amount in deposits],
    }


def step(name, **picks):
    options = {pick: {"tag": "None", "value": UNIT} for pick in ("c", "amount")}
    options |= {pick: {"tag": "Some", "value": value} for pick, value in picks.items()}
    return {"mbt::actionTaken": name, "mbt::nondetPicks": options}


STATES = [state("Idle"), state("InUse", 7), state("Idle", 7)]
STEPS = [step("init"), step("deposit", c="c2", amount=bigint(7)), step("goIdle")]
QUINT = [one | taken for one, taken in zip(STATES, STEPS, strict=True)]


@pytest.fixture
def run(tmp_path):
    def follow_states(states, **options):
        document = {"#meta": {"format": "ITF"}, "vars": ["phase"], "states": states}
        (tmp_path / "trace.json").write_text(json.dumps(document, indent=2))
        return follow(Bank, tmp_path / "trace.json", **options)

    return follow_states


@pytest.mark.slow
@pytest.mark.parametrize("states", [QUINT, STATES, [*STATES, STATES[-1]], STEPS])
def test_a_trace_of_the_model_fits(run, states):
    assert run(states).verdict is Verdict.HOLDS


@pytest.mark.slow
@pytest.mark.parametrize(
    "change",
    [
        {"phase": {"tag": "Idle", "value": UNIT}},
        {"seenAmounts": {"#set": []}},
        {"history": [{"who": "c1", "amount": bigint(7)}]},
        {"bank::balance": {"#map": [["c1", bigint(1)], ["c2", bigint(7)]]}},
    ],
)
@pytest.mark.parametrize("states", [QUINT, STATES])
def test_a_changed_value_does_not_fit(run, states, change):
    result = run([states[0], states[1] | change, states[2]])
    assert (result.verdict, result.line) == (Verdict.VIOLATED, 1)


@pytest.mark.slow
def test_the_first_state_and_the_picks_are_checked(run):
    assert run(STATES[1:]).line == 0
    assert run([QUINT[0], STATES[1] | step("deposit", c="c2", amount=bigint(6))]).line == 1
    assert run([STATES[0], STATES[2]]).verdict is Verdict.VIOLATED


def test_a_variable_that_the_model_lacks_is_listed(run):
    assert "field ghost (not in the model)" in str(run([one | {"ghost": True} for one in QUINT]))


def test_a_mapping_gets_decoded_states(run):
    def read(record):
        if record["mbt::actionTaken"] != "deposit":
            return []
        assert record["seenAmounts"] == {7}
        assert record["phase"] == "InUse"
        return Reading(
            "deposit", record["mbt::nondetPicks"], after={"balance": record["bank::balance"]["c2"]}
        )

    assert run(QUINT, mapping=read).verdict is Verdict.HOLDS


def test_a_mapping_that_reads_the_states_gets_the_whole_document(run):
    def read(document):
        return [Reading("go_idle") for _ in document["states"][:1]]

    result = run(QUINT, mapping=read)
    assert (result.verdict, "go_idle" in str(result)) == (Verdict.VIOLATED, True)


@pytest.mark.sampled(7)
@pytest.mark.parametrize(
    ("states", "message"),
    [
        ([], "no ITF trace"),
        ([3], "state 0 is not valid ITF: 3 is not an object"),
        ([STATES[0], {"phase": {"#bigint": "x"}}], "state 1 is not valid ITF"),
        ([{"phase": {"#map": [[1]]}}], "is no #bigint, #tup, #set or #map"),
        ([{"mbt::nondetPicks": []}], "mbt::nondetPicks a record"),
        ([{"x": 1}, {"x": 2}], "none of its variables is one of Bank"),
        ([{"balance": {"#map": [["alice", 0]]}}], "it must be a map from c1, c2"),
        ([QUINT[0], step("withdraw")], "line 1: Bank has no step 'withdraw'"),
    ],
)
def test_a_damaged_or_foreign_trace_is_an_error(run, states, message):
    with pytest.raises(DscheckError, match=message):
        run(states)


@pytest.mark.slow
def test_its_own_trace_fits_whatever_the_mapping(tmp_path):
    path = tmp_path / "own.itf.json"
    document = json.loads(follow(Lock, cycle("c1", 1), keep_run=True).to_itf())
    path.write_text(json.dumps(document))
    result = follow(Lock, path, mapping=lambda record: None)
    assert (result.verdict, result.events) == (Verdict.HOLDS, 6)
    document["states"][1]["network::in_flight"] = []
    path.write_text(json.dumps(document))
    assert follow(Lock, path).line == 1


@pytest.mark.slow
def test_its_own_trace_gives_the_parameters(tmp_path):
    (tmp_path / "own.itf").write_text(follow(load("raft")(nodes=5), story="timeout(s5)").to_itf())
    assert follow("raft", tmp_path / "own.itf").params["nodes"] == 5


@pytest.mark.slow
@pytest.mark.sampled(ci=6)
@pytest.mark.parametrize("name", models.names())
def test_its_own_traces_of_the_catalogue_fit(name, tmp_path):
    model, random = load(name)(), Random(name)
    log = [record(taken, random, 1.0) for taken in walk(model, random, 10)[1]]
    written = follow(model, log, mapping="none", properties=(), keep_run=True)
    (tmp_path / "own.itf.json").write_text(written.to_itf())
    result = follow(model, tmp_path / "own.itf.json", properties=())
    assert (result.verdict, result.events) == (Verdict.HOLDS, len(log) + 1), str(result)


@pytest.mark.sampled(3)
@pytest.mark.parametrize("index", [0, 1, 2])
def test_a_node_that_only_some_states_have_is_a_doubt(run, index):
    states = list(QUINT)
    states[index] = QUINT[index] | {"bank::balance": {"#map": [["c1", bigint(0)]]}}
    result = run(states)
    assert result.verdict is Verdict.UNDECIDED
    assert "c2.balance (only some states have it)" in str(result)
