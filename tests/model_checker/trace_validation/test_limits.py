"""Large, long and deeply nested input: the size limits, and messages that stay short."""

from __future__ import annotations

import gzip
import json
from pathlib import Path

import pytest

from dscheck import DscheckError, Reading, follow
from model_checker.trace_validation.locks import Dice, Lock, cycle
from support.command import dscheck

MODEL = f"{Path(__file__).with_name('locks.py')}:Lock"
TEXT = "".join(f"{json.dumps(record)}\n" for record in cycle("c1", 1))
LONG = "x" * 4_000
WORDS = "x y " * 1_000
MAX_OUTPUT = 2_500
ASK = {"action": "ask", "node": "c1"}


@pytest.fixture(autouse=True)
def log(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("run.gz").write_bytes(gzip.compress(TEXT.encode()))


@pytest.mark.slow
@pytest.mark.parametrize("name", ["max_size", "max_line"])
def test_size_limits_can_be_set(name):
    flag = f"--{name.replace('_', '-')}"
    refused = dscheck("follow", MODEL, "run.gz", flag, 20)
    assert refused.exit_code == 4
    assert refused.output.endswith(f"raise the limit with {flag}\n")
    assert dscheck("follow", MODEL, "run.gz", flag, "1K").exit_code == 0
    with pytest.raises(DscheckError, match=f"raise the limit with {name}$"):
        follow(Lock, "run.gz", **{name: 20})
    with pytest.raises(DscheckError, match=f"0 is not a size; give {name} a positive"):
        follow(Lock, "run.gz", **{name: 0})


@pytest.mark.slow
def test_raised_limit_admits_a_log_above_the_default(monkeypatch):
    monkeypatch.setattr("dscheck.histories.normalize.size_limits.ALWAYS_ALLOWED_BYTES", 20)
    monkeypatch.setattr("dscheck.histories.normalize.size_limits.MAX_RATIO", 1)
    assert dscheck("follow", MODEL, "run.gz").exit_code == 4
    assert dscheck("follow", MODEL, "run.gz", "--max-size", "1K").exit_code == 0


@pytest.mark.slow
def test_model_keeps_a_parameter_named_like_a_limit():
    Path("queue_model.py").write_text(
        "from dscheck import Model, action, param, var\n"
        "class Queue(Model):\n"
        "    max_size: int = param(1)\n"
        "    size: int = var(0)\n"
        "    @action\n"
        "    def fill(self):\n"
        "        self.size = self.max_size\n"
    )
    Path("fill.jsonl").write_text('{"action": "fill", "size": 5}\n')
    command = ("follow", "./queue_model.py", "fill.jsonl", "--max-size", 5)
    assert dscheck(*command).exit_code == 0
    assert dscheck(*command, "--dscheck-max-size", 5).output.endswith("the limit with --dscheck-max-size\n")


def describe_outcome(*logs, model=Lock, **options):
    """Return the error, or the text of a result that does not fit."""
    try:
        return str(follow(model, *logs, **options))
    except DscheckError as error:
        return str(error)


def list_records(text):
    """Return records that each have the text in another place."""
    return [
        {"action": text},
        {"action": f"ask({text})"},
        {"action": f"on_grant(c1) Grant({text})"},
        {"action": "ask", "node": text},
        {"action": "ask", "args": [text]},
        {"action": "ask", "args": {text: 1}},
        {**ASK, "choices": {text: 1}},
        {**ASK, text: 1},
        {**ASK, text: {"token": 1}},
        {**ASK, "token": text},
        {**ASK, f"{text}.token": 1},
        {**ASK, f"token[{text}]": 1},
        {**ASK, f"s1.grants[{text}]": 1},
        {**ASK, f"token[{text}]": 1, "state": {f"token[{text}]": 2}},
        {**ASK, "sends": {"type": text}},
        {**ASK, "sends": {"type": "Acquire", text: 1}},
        {**ASK, "sends": [text]},
        {"node": "s1", "receives": {"type": "Acquire", "dst": text}},
        {"node": "c1", "receives": {"type": "Grant", "token": text}},
        {"node": "c1", "receives": {"token": [text]}},
        {text: "ask"},
        {"event_name": f"ask({text})"},
        {"params": {text: 1}},
        {"params": {"clients": text}},
        {**ASK, **{f"field{number}": 1 for number in range(400)}},
        {**ASK, **{f"token{'_' * (number % 2)}{number}.Token": 1 for number in range(100)}},
    ]


@pytest.mark.slow
@pytest.mark.parametrize("text", [LONG, WORDS], ids=["name", "words"])
def test_long_parts_of_records_are_shortened(text):
    lengths = [len(describe_outcome([record])) for record in list_records(text)]
    assert [number for number, length in enumerate(lengths) if length > MAX_OUTPUT] == []


@pytest.mark.sampled(5)
@pytest.mark.parametrize(
    "read",
    [
        lambda text: Reading(text),
        lambda text: Reading("ask", after={text: 1}),
        lambda text: Reading("ask", after={f"{text} ?": 1}),
        lambda text: Reading(node="s1", assign={f"grants[{text}]": 1}),
        lambda text: {}[text],
    ],
)
def test_long_parts_of_readings_are_shortened(read):
    message = describe_outcome([LONG], mapping=read)
    assert message.startswith("the log, line 1: ")
    assert "x…x" in message
    assert len(message) < MAX_OUTPUT


@pytest.mark.sampled(7)
@pytest.mark.parametrize(
    "story",
    [
        "{}",
        "ask({}",
        "ask({})",
        "ask('{}')",
        "ask(c1) chose {}",
        "ask(c1) chose '{}'",
        "on_grant(c1) {}(token=1) s1 -> c1",
        "on_grant(c1) Grant(token='{}') s1 -> c1",
    ],
)
def test_long_parts_of_stories_are_shortened(story):
    message = describe_outcome(story=story.format(LONG))
    assert "x…x" in message
    assert len(message) < MAX_OUTPUT


@pytest.mark.parametrize("name", ["hidden", "properties", "ignore_lines"])
def test_long_options_are_shortened(name):
    message = describe_outcome([ASK], **{name: f"({LONG}"})
    assert "x…x" in message
    assert len(message) < MAX_OUTPUT


def nest(depth, wrap):
    value = 0
    for _ in range(depth):
        value = wrap(value)
    return value


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize("depth", [400, 3_000])
@pytest.mark.parametrize("key", [None, "c1", "type"])
def test_deep_nesting_is_a_mismatch_or_an_error_with_its_place(key, depth):
    deep = nest(depth, lambda inner: [inner] if key is None else {key: inner})
    records = [
        {**ASK, "token": deep},
        {**ASK, "token": deep, "state": {"token": nest(depth, lambda inner: [inner])}},
        {**ASK, "before": {"token": deep}},
        {**ASK, "choices": [deep]},
        {**ASK, "sends": [deep]},
        {"action": "ask", "node": deep},
        {"node": "c1", "receives": {"type": "Grant", "token": deep}},
        {"action": deep},
    ]
    for record in records:
        message = describe_outcome([{"action": "ask", "node": "c2"}, record])
        assert "line 2" in message.splitlines()[0]
        assert "Recursion" not in message
        assert len(message) < MAX_OUTPUT


@pytest.mark.slow
def test_facts_that_are_too_deep_to_be_read():
    facts = nest(700, lambda inner: {"c1": inner})
    Path("deep.jsonl").write_text(f"{TEXT}{json.dumps({'action': 'ask', 'state': facts})}\n")
    result = dscheck("follow", MODEL, "deep.jsonl")
    assert result.exit_code == 4
    assert result.output.startswith("deep.jsonl, line 6: the record is nested too deeply (over 100 levels)")


def test_deep_nesting_in_a_field_that_is_not_compared_is_harmless():
    assert follow(Lock, [{**ASK, "trace": nest(400, lambda inner: [inner])}])


def test_nested_lengths_are_not_a_variable():
    reading = Reading("roll", after={f"{'len(' * 2_000}rolls{')' * 2_000}": 1})
    assert "is not a variable; write term" in describe_outcome([1], model=Dice, mapping=lambda _: reading)


@pytest.mark.slow
def test_endless_recursion_of_a_mapping_is_reported_as_such():
    def read(record):
        return read(record)

    assert "in read: RecursionError" in describe_outcome([ASK], mapping=read)
