"""A word for nil in a result is no certain violation, and `outcomes` can declare it, in every format."""

import json

import pytest

from dscheck import Verdict, read, verify
from dscheck.histories.errors import HistoryError
from dscheck.specifications import REFUSED, Specification
from history_checker.histories.jepsen_calls import FORMS, Call, save

WORDS = ["nil", "not-found", "null", "(nil)", "N/A", "key not found", "unset"]
QUESTION = "may mean that nothing was found"


def list_calls(word, written=4):
    return [Call("read", None, word), Call("write", written), Call("read", None, written)]


@pytest.mark.slow
@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize("form", FORMS)
@pytest.mark.parametrize("word", WORDS)
def test_a_word_is_in_question_until_it_is_declared(word, form, tmp_path):
    path = save(tmp_path, list_calls(word), form)
    result = verify(path)
    assert (result.verdict, QUESTION in str(result)) == (Verdict.UNDECIDED, True)
    assert verify(path, outcomes={word: "absent"}).verdict is Verdict.HOLDS
    assert read(path, outcomes={word: "absent"}).operation(0).result is None
    assert verify(path, allow_vacuous=True).verdict is Verdict.VIOLATED


SHAPES = {
    "texts": list_calls("null", "a"),
    "two words": [Call("read", None, "none"), *list_calls("missing", "a")],
    "keys": [
        Call("read", ["x", None], ["x", "null"]),
        Call("write", ["x", 1]),
        Call("read", ["x", None], ["x", 1]),
    ],
    "triples": [
        Call("read", ["x", None], ["x", "null"]),
        Call("cas", ["x", "null", 1]),
        Call("read", ["x", None], ["x", 1]),
    ],
    "cas": [Call("cas", ["null", 1]), Call("read", None, 1)],
    "kv": [
        Call("get", ["x", None], ["x", "null"]),
        Call("put", ["x", "a"]),
        Call("get", ["x", None], ["x", "a"]),
    ],
    "queue": [
        Call("dequeue", None, "empty"),
        Call("enqueue", 1),
        Call("dequeue", None, 1),
        Call("dequeue", None, "empty"),
    ],
    "set": [Call("read", None, "null"), Call("add", 1), Call("add", 2), Call("read", None, [2, 1])],
    "counter": [Call("read", None, "null"), Call("inc", 1), Call("read", None, 1)],
    "registers": [
        Call("txn", [["r", 1, None]], [["r", 1, "null"]]),
        Call("txn", [["w", 1, 2]]),
        Call("txn", [["r", 1, None]], [["r", 1, 2]]),
    ],
    "lists": [
        Call("txn", [["r", 1, None]], [["r", 1, "null"]]),
        Call("txn", [["append", 1, 2]]),
        Call("txn", [["r", 1, None]], [["r", 1, [2]]]),
    ],
}
DECLARED = "null=absent,none=absent,missing=absent,empty=absent"


@pytest.mark.slow
@pytest.mark.parametrize("shape", SHAPES)
def test_other_data_types(shape, tmp_path):
    path = save(tmp_path, SHAPES[shape])
    if shape in ("set", "counter", "lists"):  # their reads cannot return a text
        with pytest.raises(HistoryError, match="null"):
            verify(path)
    else:
        assert verify(path).verdict is Verdict.UNDECIDED
    assert verify(path, outcomes=DECLARED).verdict is Verdict.HOLDS


@pytest.mark.sampled(7)
@pytest.mark.parametrize("element", [7, "a"])
@pytest.mark.parametrize(
    "word", [False, -1, 0, [], {}, "false", "EMPTY", "TIMED_OUT", "no message"], ids=repr
)
@pytest.mark.parametrize(
    ("model", "put", "take"),
    [("queue", "enqueue", "dequeue"), ("stack", "push", "pop"), ("priority-queue", "insert", "poll")],
)
def test_a_collection_has_more_words_for_empty(model, put, take, word, element, tmp_path):
    empty, added = Call(take, None, word), Call(put, element)
    path = save(tmp_path, [empty, added, Call(take, None, element), empty], "jsonl")
    result = verify(path, model=model)
    assert (result.verdict, QUESTION in str(result)) == (Verdict.UNDECIDED, True)
    assert verify(path, model=model, outcomes={str(word): "absent"}).verdict is Verdict.HOLDS
    assert verify(save(tmp_path, [added, empty], "jsonl"), model=model).verdict is Verdict.VIOLATED


@pytest.mark.parametrize("word", [False, -1])
def test_a_queue_that_returns_nil_needs_no_other_value_for_empty(word, tmp_path):
    calls = [Call("enqueue", 7), *(Call("dequeue", None, result) for result in (7, None, word))]
    assert verify(save(tmp_path, calls, "jsonl")).verdict is Verdict.VIOLATED


def test_false_is_an_element_if_it_was_added(tmp_path):
    added, taken = Call("enqueue", False, None), Call("dequeue", None, False)
    assert verify(save(tmp_path, [added, taken], "jsonl"), strict=True).verdict is Verdict.HOLDS
    assert verify(save(tmp_path, [added, taken, taken], "jsonl")).verdict is Verdict.VIOLATED
    zero = [Call("enqueue", 0), Call("dequeue", None, 0)]
    assert verify(save(tmp_path, [taken, *zero], "jsonl")).verdict is Verdict.UNDECIDED


@pytest.mark.slow
@pytest.mark.parametrize(
    "calls",
    [
        [Call("write", 4), Call("read", None, "nil")],
        [*list_calls("nil"), Call("write", 5), Call("read", None, 4)],
        [Call("read", None, "nil"), Call("write", "nil")],
        list_calls(7),
        list_calls("b", "a"),
    ],
    ids=["lost write", "another violation", "written later", "number", "ordinary text"],
)
def test_a_violation_that_nil_does_not_explain_stands(calls, tmp_path):
    path = save(tmp_path, calls)
    assert verify(path).verdict is verify(path, outcomes="nil=absent").verdict is Verdict.VIOLATED


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("calls", "meaning", "reason"),
    [
        ([Call("read", None, "nil"), Call("write", "nil")], "absent", "also written"),
        (list_calls("nil"), "fail", "only be declared absent"),
    ],
)
def test_a_declaration_without_effect_is_listed(calls, meaning, reason, tmp_path):
    assert reason in " ".join(str(verify(save(tmp_path, calls), outcomes={"nil": meaning})).split())


@pytest.mark.slow
def test_a_pattern_for_statuses_lists_no_value(tmp_path):
    path = tmp_path / "calls.csv"
    path.write_text(
        "client,op,value,status,start,end\n1,write,5a,200,1,2\n1,read,5a,200,3,4\n1,write,b,503,5,6\n"
    )
    assert verify(path, outcomes="200=ok,5*=unknown", strict=True).verdict is Verdict.HOLDS


@pytest.mark.slow
def test_a_declared_number_is_nil_unless_it_may_be_a_sum(tmp_path):
    assert verify(save(tmp_path, list_calls(-1)), outcomes="-1=absent").verdict is Verdict.HOLDS
    path = save(tmp_path, [Call("poll", None, -1), Call("add", 4), Call("poll", None, 4)])
    assert verify(path, model="queue", outcomes="-1=absent").verdict is Verdict.HOLDS
    path = save(tmp_path, [Call("add", 400), Call("add", 4), Call("read", None, 404)])
    assert verify(path, outcomes="404=absent").verdict is Verdict.HOLDS


def test_a_users_type_gets_only_declared_words_as_nil(tmp_path):
    class Box(Specification):
        name, functions = "box", ("look", "fill")

        def initial(self):
            return None

        def step(self, state, call):
            if call.function == "fill":
                return call.argument
            return state if call.returned(state) else REFUSED

    path = save(tmp_path, [Call("look", None, "null"), Call("fill", 1), Call("look", None, 1)])
    assert verify(path, model=Box()).verdict is Verdict.VIOLATED
    assert verify(path, model=Box(), outcomes="null=absent").verdict is Verdict.HOLDS


def test_a_list_of_operations():
    result = verify([("ann", "read", None, "null"), ("ann", "write", 4), ("bob", "read", None, 4)])
    assert result.verdict is Verdict.UNDECIDED


def test_the_results_of_a_recorded_run_are_literal(tmp_path):
    path = save(tmp_path, list_calls("null"), "jsonl")
    account = {"exercised": [{"unit": "call", "count": 3, "parts": {}}]}
    path.write_text(json.dumps({"dscheck": 1, "hints": {"account": account}}) + "\n" + path.read_text())
    assert verify(path).verdict is Verdict.VIOLATED


@pytest.mark.slow
@pytest.mark.parametrize("shape", ["keys", "cas"])
def test_a_check_on_disk_agrees(shape, tmp_path):
    path = save(tmp_path, SHAPES[shape])
    assert verify(path, disk=tmp_path).verdict is Verdict.UNDECIDED
    assert verify(path, disk=tmp_path, outcomes=DECLARED).verdict is Verdict.HOLDS
