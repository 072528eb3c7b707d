"""The results in Lincheck's reports."""

import random
from itertools import permutations
from textwrap import indent

import pytest

from dscheck import Verdict, verify
from dscheck.histories.errors import HistoryError
from dscheck.histories.reading import read
from dscheck.histories.writing import write

DEQUE = """org.jetbrains.kotlinx.lincheck.LincheckAssertionError:
= Invalid execution results =
| ------------------------------ |
|    Thread 1    |    Thread 2   |
| ------------------------------ |
| addLast(7)     |               |
| ------------------------------ |
| pollFirst(): 7 | addFirst(3):  |
|                | peekLast(): %s |
| ------------------------------ |

The following interleaving leads to the error:
| Thread 1 | Thread 2 |
| switch   |          |
"""
OLD_MAP = """= Invalid execution results =
Init part:
[put(1, 2): null, put(1, 3): 2]
Parallel part:
| remove(1): 3 | putIfAbsent(2, 5): null       |
|              | get(1):            %s   [1,1] |
Post part:
[putIfAbsent(2, 6): 5, get(2): 5, remove(1): null]
"""


@pytest.fixture
def save(tmp_path):
    def save(text):
        path = tmp_path / "report.txt"
        path.write_text(text)
        return path

    return save


def table(*rows):
    return "= Invalid execution results =\nParallel part:\n" + "".join(f"| {row} |\n" for row in rows)


@pytest.mark.parametrize(
    ("text", "verdict"),
    [
        (DEQUE % 7, Verdict.VIOLATED),
        (DEQUE % 3, Verdict.HOLDS),
        (DEQUE % 3 + DEQUE % 3, Verdict.HOLDS),
        (OLD_MAP % 3, Verdict.VIOLATED),
        (indent(OLD_MAP % 3, "2024-05-06T07:08:09.1Z "), Verdict.VIOLATED),
        (table("decrementAndGet(): -1 | getAndDecrement(): -1"), Verdict.HOLDS),
        (OLD_MAP % "null", Verdict.HOLDS),
        (OLD_MAP.replace("[1,1]", "") % 3, Verdict.HOLDS),
        (table("put(5, 1): null | put(5, 2): null"), Verdict.VIOLATED),
        (table("put(5, 1): null | remove(5): 2"), Verdict.VIOLATED),
        (table("put(5, 2): null | remove(5): 2", "get(5): 2 [1,1] | "), Verdict.VIOLATED),
        (table("push(1): void | ", "pop(): EmptyStackException | "), Verdict.VIOLATED),
        (table("push(1): void | push(2): NullPointerException #1", "pop(): 1 | "), Verdict.UNDECIDED),
        (table("push(1): void | pop() + cancel: CANCELLED", "pop(): 1 | "), Verdict.UNDECIDED),
        (table("push(1): void | pop() + prompt_cancel: 1", "pop(): 1 | "), Verdict.VIOLATED),
        (table("set(1): void | get(): 0", "compareAndSet(1, 2): true | "), Verdict.HOLDS),
        (table("set(1): void | get(): 0", "get(): 0 | "), Verdict.VIOLATED),
        (table("set(1): void | get(): 0", " | get(): null"), Verdict.VIOLATED),
        (table("set(0): void | get(): 0", " | set(3): void", " | get(): 0"), Verdict.UNDECIDED),
        (table("set(0): void | get(): 0", "set(3): void | ", "get(): 0 | "), Verdict.VIOLATED),
        (table("enqueue(1): void | dequeue(): -1", "dequeue(): 1 | "), Verdict.UNDECIDED),
        (table("put(1, 5): 0 | get(1): 5"), Verdict.HOLDS),
        (table("put(1, 5): 0 | remove(1): 5", " | get(1): 0"), Verdict.UNDECIDED),
        (table("inc(): 1 | inc(): 1"), Verdict.VIOLATED),
        (table("inc(): 1 | dec(): -1"), Verdict.VIOLATED),
        (table("inc(): 1 | dec(): 0"), Verdict.HOLDS),
        (table("inc(): 0 | inc(): 1"), Verdict.HOLDS),
        (table("add(1): true | add(1): true"), Verdict.UNDECIDED),
        (table("add(1): true | add(1): false", "remove(1): true | remove(1): true"), Verdict.VIOLATED),
        (table("put(1, 5): null | remove(1): true", "remove(1): true | "), Verdict.VIOLATED),
        (table("put(1, 5): null | put(2, 5): null", "size(): 2 | isEmpty(): false"), Verdict.HOLDS),
        (table("put(1, 5): null | put(2, 5): null", "size(): 1 | size(): 1"), Verdict.VIOLATED),
        (table("putIfAbsent(1, 5): null | remove(1): 5", " | containsKey(1): true"), Verdict.VIOLATED),
        (
            table("putIfAbsent(1, 5): true | putIfAbsent(1, 6): false", "containsValue(5): true | "),
            Verdict.HOLDS,
        ),
        (table("put(1, 5): void | clear(): void", "get(1): null | remove(1): void"), Verdict.HOLDS),
        (table("put(1, 5): null | remove(1): false", "size(): 0 | "), Verdict.VIOLATED),
    ],
)
def test_verdicts(save, text, verdict):
    assert verify(save(text)).verdict is verdict


def test_a_history_that_was_read_first_has_its_initial_value_and_its_size(save):
    for text in (table("set(1): void | get(): 0"), table("put(1, 5): null | size(): 1")):
        assert verify(read(save(text))).verdict is Verdict.HOLDS


@pytest.mark.parametrize(
    ("model", "text", "verdict"),
    [
        ("counter", table("add(2): 2 | add(3): 3", "get(): 5 | "), Verdict.VIOLATED),
        ("set", table("add(1): true | add(1): true"), Verdict.VIOLATED),
        ("kv", table("put(1, 2): null | put(1, 3): 2", "size(): 1 | "), Verdict.HOLDS),
        ("queue", table("add(1): true | remove(): 1", " | element(): NoSuchElementException"), Verdict.HOLDS),
        ("queue", table("offer(1): false | poll(): 1"), Verdict.VIOLATED),
        ("queue", table("offer(1): true | offer(2): false", "poll(): 1 | "), Verdict.UNDECIDED),
        ("queue", table("offer(): true | offer(): true", "size(): 1 [1,1] | "), Verdict.VIOLATED),
    ],
)
def test_verdicts_for_a_named_type(save, model, text, verdict):
    assert verify(save(text), model=model).verdict is verdict


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (table("inc() | inc()"), "no call of the scenario has a result"),
        (table("inc(): 1 | switch"), "line 3: 'switch' is not a call"),
        (table("inc(): 1 [0,1] | inc(): 2 [1,0]"), "contradict each other"),
        (table("inc(): 1 | ") + "...\n| inc(): 1 | |", "line 4: '...' interrupts the table"),
        (DEQUE % 3 + DEQUE % 7, "line 16: the results of a second scenario"),
    ],
)
def test_a_malformed_table_is_refused(save, text, message):
    with pytest.raises(HistoryError, match=message):
        read(save(text))


def test_no_violation_rests_on_an_order_that_the_table_lacks(save, tmp_path):
    path = save(table("read(): 2 | write(1): void", "write(3): void | write(2): void"))
    write(read(path), tmp_path / "copy.jsonl", lossy=True)
    assert verify(path).verdict is Verdict.HOLDS
    assert verify(tmp_path / "copy.jsonl").verdict is Verdict.UNDECIDED


def test_a_removed_value_is_suggested_as_the_initial_one(save):
    result = verify(save(table("get(2): null | remove(1): 7")))
    details = result.level_results[0].anomalies[0].witness.details
    assert any(detail.startswith("if 7 is the initial value") for detail in details)


def run(datatype, calls):
    """Return the results of these (function, value) in sequence."""
    items, results = [], []
    for function, value in calls:
        if function in ("push", "enqueue", "write"):
            items.append(value)
            results.append(None)
        elif function == "read":
            results.append(items[-1] if items else None)
        else:
            results.append(items.pop(0 if datatype == "queue" else -1) if items else None)
    return results


@pytest.mark.sampled(40, ci=8)
@pytest.mark.parametrize("seed", range(240))
def test_a_verdict_is_that_of_all_interleavings(save, seed):
    rng, datatype = random.Random(seed), ("queue", "stack", "register")[seed % 3]
    update, query = {
        "queue": ("enqueue", "dequeue"),
        "stack": ("push", "pop"),
        "register": ("write", "read"),
    }[datatype]
    calls = [(update, at + 1) if at == 0 or rng.random() < 0.4 else (query, None) for at in range(6)]
    recorded = dict(
        zip(order := rng.sample(range(6), 6), run(datatype, [calls[at] for at in order]), strict=True)
    )
    cells = [
        f"{name}({value}): void" if name == update else f"{name}(): {recorded[at]}".replace("None", "null")
        for at, (name, value) in enumerate(calls)
    ]
    threads = rng.choice([2, 3])
    rows = (" | ".join(cells[at : at + threads]) for at in range(0, 6, threads))
    is_correct = any(
        run(datatype, [calls[at] for at in order]) == [recorded[at] for at in order]
        for order in permutations(range(6))
        if all(order.index(at) < order.index(at + threads) for at in range(6 - threads))
    )
    verdict = verify(save(table(*rows)), model=datatype).verdict if query in dict(calls) else None
    assert (verdict is Verdict.VIOLATED) == (not is_correct)


@pytest.mark.parametrize(
    ("rows", "verdict"),
    [
        (["set(1, 2): null | set(1, 3): null"], Verdict.VIOLATED),
        (["put(1, 2): true | put(1, 3): true", "get(1): 2 |"], Verdict.UNDECIDED),
        (["push(1): 5 | pop(): 1"], Verdict.UNDECIDED),
        (["put(1, 2): null |", "get(1) |"], Verdict.UNDECIDED),
        (["add(1): true | remove(1): true", " | contains(1): true"], Verdict.VIOLATED),
    ],
)
def test_no_result_is_dropped_or_made_up(save, rows, verdict):
    assert verify(save(table(*rows))).verdict is verdict


def test_a_table_that_is_cut_short_is_refused(save):
    with pytest.raises(HistoryError, match="interrupts the table"):
        read(save("= Invalid execution results =\n| Thread 1 | Thread 2 |\n| push(1) | pop(): 2 |\n...\n"))


@pytest.mark.parametrize(
    ("call", "after", "verdict"),
    [
        ("replace(1, 3): 2", "get(1): 3", Verdict.HOLDS),
        ("replace(1, 3): null", "get(1): 2", Verdict.VIOLATED),
        ("replace(4, 3): null", "getOrDefault(4, 9): 9", Verdict.HOLDS),
        ("replace(1, 2, 3): true", "getOrDefault(1, 9): 3", Verdict.HOLDS),
        ("replace(1, 5, 3): true", "get(1): 3", Verdict.VIOLATED),
        ("remove(1, 3): false", "remove(1): 2", Verdict.HOLDS),
        ("remove(1, 2): true", "get(1): 2", Verdict.VIOLATED),
    ],
)
def test_a_map_has_conditional_updates(save, call, after, verdict):
    assert verify(save(table("put(1, 2): null |", f"{call} |", f"{after} |"))).verdict is verdict


SEPARATE = """Execution scenario (parallel part):
| contains(9) | add(9) |
Execution scenario (init part):
[add(1), contains(2)]
Execution scenario (parallel part):
| remove(1) | remove(1) |
| add(2)    |           |
= Invalid execution results: =
Execution results (init part):
[true, false]
Execution results (parallel part):
| true | %s |
| true |      |
"""


def test_the_oldest_layout_has_the_results_apart(save):
    assert verify(save(SEPARATE % "true")).verdict is Verdict.VIOLATED
    assert verify(save(SEPARATE % "false")).verdict is Verdict.HOLDS
    with pytest.raises(HistoryError, match="line 11: the results do not match"):
        read(save(SEPARATE % ""))


@pytest.mark.parametrize(
    "row", ["push(1): 5 | pop(): 1", "inc(): 1 | inc(): 1", "put(1, 5): null | size(): 2"]
)
def test_a_copy_keeps_the_conventions(save, tmp_path, row):
    write(read(save(table(row))), tmp_path / "copy.jsonl")
    copy = verify(tmp_path / "copy.jsonl")
    assert copy.verdict is verify(save(table(row))).verdict is not Verdict.HOLDS


def test_the_owner_of_a_lock_is_no_fencing_token(save):
    rows = ["tryLock(1): true |", "unlock(2): void |", "tryLock(1): true |", "unlock(1): void |"]
    with pytest.raises(HistoryError, match="takes no argument"):
        verify(save(table(*rows)))
