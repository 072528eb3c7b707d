"""The search goes on after a race, reports each distinct outcome, and lets a test accept some."""

from __future__ import annotations

import ast
import random
import threading
from collections.abc import Callable
from types import SimpleNamespace

import numpy as np
import pytest
from hypothesis import settings

from dscheck.common.errors import DscheckError
from dscheck.common.interpreter import is_bytecode_known
from dscheck.common.outcome import CheckFailed
from dscheck.testing import plugin
from dscheck.testing.concurrency.checking.outcomes import parse_outcome
from dscheck.testing.concurrency.checking.result_texts import distinguish
from dscheck.testing.concurrency.checking.symptoms import Mismatch, describe_mismatch
from dscheck.testing.concurrency.objects.operations import CallRecord
from dscheck.testing.concurrency.objects.snapshots import ResultReader
from dscheck.testing.scheduling.gil import has_gil

from .checks import assert_fails, assert_passes

GOES_ON = True
SHORT = {"clients": 2, "calls": 1, "schedules": 20}
MISS = "load() is 'miss' instead of 'hit' when load overlaps load"
CRASH = 'load() raises KeyError at `del self._items["old"]` when load overlaps load'


def fail(make, **options) -> CheckFailed:
    with pytest.raises(CheckFailed) as raised:
        assert_passes(make, 1, **{**SHORT, **options})
    return raised.value


def read_entries(failure: CheckFailed) -> list[str]:
    return ast.literal_eval(str(failure).rpartition("accept=")[2])


class Memo:
    def __init__(self):
        self._items = {"old": 0}

    def load(self):
        if "new" in self._items:
            return "hit"
        if "old" in self._items:
            del self._items["old"]
        self._items["new"] = 1
        return "miss"


@pytest.mark.slow
def test_crash_comes_first_and_the_printed_entries_give_a_pass():
    failure = fail(Memo)
    assert "raised KeyError" in str(failure).partition("Interleaving")[0]
    assert f"2. {MISS}\n\nMemo is not" in failure.dscheck_details
    assert failure.dscheck_details.count("Interleaving:") == 2
    assert read_entries(failure) == [CRASH, MISS]
    unused = "load() blocks forever when load overlaps load"
    summary = assert_passes(Memo, 1, accept=[CRASH, MISS, unused], **SHORT)
    assert "other than 2 accepted outcomes" in summary
    assert f"accepted  {MISS}" in summary
    assert f"accept={unused!r} (no run had this outcome)" in summary


@pytest.mark.slow
def test_accepted_outcome_hides_no_crash_of_its_pair():
    failure = fail(Memo, accept=[MISS])
    assert "raised KeyError" in str(failure)
    assert read_entries(failure) == [MISS, CRASH]


class Flags:
    """`other` fails in the same way beside either writer."""

    def __init__(self):
        self._is_busy = False

    def first(self):
        self._is_busy = True
        self._is_busy = False

    second = first

    def other(self):
        return self._is_busy


@pytest.mark.slow
def test_accepted_outcome_does_not_cover_another_pair():
    known, other = (
        f"other() is True instead of False when {pair}"
        for pair in ("first overlaps other", "other overlaps second")
    )
    assert read_entries(fail(Flags, accept=[known], schedules=60)) == [known, other]


class Counted:
    def __init__(self):
        self._is_new, self.total = True, 0

    def visit(self):
        was_new, total = self._is_new, self.total
        self._is_new, self.total = False, total + was_new + 1
        return was_new


@pytest.mark.slow
def test_accepted_result_hides_no_lost_update():
    known = "visit() is True instead of False when visit overlaps visit"
    assert "total() is too low by 1 when visit overlaps visit" in read_entries(fail(Counted, accept=[known]))


class Crossed:
    def __init__(self):
        self._a, self._b, self._calls = threading.Lock(), threading.Lock(), 0

    def forward(self):
        with self._a, self._b:
            pass

    def backward(self):
        with self._b, self._a:
            pass

    def count(self):
        self._calls += 1
        return self._calls


@pytest.mark.slow
def test_deadlock_precedes_a_wrong_result_of_another_pair():
    entries = read_entries(failure := fail(Crossed, schedules=100))
    assert "as in a sequential run" not in str(failure)
    assert entries[0].endswith("blocks forever when backward overlaps forward")
    assert entries[-1].startswith("count() is too")


class Register:
    def __init__(self):
        self._value = None

    def write(self, value: int):
        self._value = -1
        self._value = value

    def read(self):
        return self._value


@pytest.mark.slow
def test_outcome_against_a_specification_can_be_accepted():
    entries = read_entries(fail(Register, spec="register", schedules=60))
    assert entries == ["read() is a negative int against spec when read overlaps write"]
    assert "1 accepted" in assert_passes(
        Register, 1, spec="register", accept=entries, **SHORT | {"schedules": 60}
    )


@pytest.mark.sampled(4)
@pytest.mark.parametrize(
    ("entry", "error", "message"),
    [
        ("load", TypeError, "names no outcome"),
        (3, TypeError, "names no outcome"),
        (MISS.replace("overlaps", "overlap"), TypeError, "names no outcome"),
        (MISS.replace("when", "whne"), TypeError, "names no outcome"),
        (CRASH.replace("raises", "raise"), TypeError, "names no outcome"),
        (MISS.replace("load()", "lode()"), DscheckError, "names lode"),
        (MISS + "s", DscheckError, "did you mean load"),
        pytest.param(CRASH.replace("Error", "Eror"), DscheckError, "mean KeyError", marks=pytest.mark.slow),
    ],
)
def test_misspelt_entry_is_an_error(entry, error, message):
    with pytest.raises(error, match=message):
        assert_passes(Memo, 1, accept=[entry], **SHORT)


@pytest.mark.parametrize(("verbose", "count"), [(0, 0), (1, 1)])
def test_other_outcomes_are_in_full_if_pytest_is_verbose(verbose, count):
    item = SimpleNamespace(config=SimpleNamespace(getoption={"verbose": verbose}.get))
    call = SimpleNamespace(when="call", excinfo=SimpleNamespace(value=SimpleNamespace(dscheck_details="2.")))
    report, hook = SimpleNamespace(sections=[], failed=False), plugin.pytest_runtest_makereport(item, call)
    next(hook)
    with pytest.raises(StopIteration):
        hook.send(SimpleNamespace(get_result=lambda: report))
    assert len(report.sections) == count


# -- the texts of results


def record(result, client=0) -> CallRecord:
    reader = ResultReader(None)
    outcome, text = reader.read(result), f"returned {reader.describe(result)}"
    return CallRecord(client, 0, ("get",), 0, completed=1, outcome=outcome, outcome_text=text, result=result)


class Plain:
    def __init__(self, data=None):
        self.data = data


class Terse(Plain):
    def __repr__(self):
        return "Terse"


class Price:
    def __init__(self, amount):
        self._amount = amount

    def __eq__(self, other):
        return self._amount == other._amount

    def __hash__(self):
        return 0

    def __repr__(self):
        return f"{self._amount:.2f}"


class Level(int):
    pass


@pytest.mark.parametrize(
    ("wrong", "right", "symptom"),
    [
        (
            (1, "miss"),
            (3, "hit"),
            "get()[0] is too low by more than 1, and get()[1] is 'miss' instead of 'hit'",
        ),
        (-1, 0, "get() is a negative int instead of an int"),
        (None, [1], "get() is None instead of a list"),
        ("key", "id-1", "get() is another str"),
        ([1], [1, 2], "get() lacks items"),
        ([2, 1], [1, 2], "get() has rearranged items"),
        ({"a": 1, "b": 1}, {"a": 1}, "get() has extra items"),
        ({"a": 2}, {"a": 1}, "get()['a'] is too high by 1"),
        (Plain(0.5), Plain(0.25), "get().data is too high by less than 1"),
    ],
)
def test_symptom_names_each_difference(wrong, right, symptom):
    assert describe_mismatch(Mismatch(record(wrong), record(right)), [[("get", "key")]]).text == symptom
    assert str(parse_outcome(f"{symptom} when a overlaps b")) == f"{symptom} when a overlaps b"


@pytest.mark.parametrize(
    ("first", "second", "sign"),
    [
        (Terse(1), Terse(2), ".data is 1"),
        (Price(2.5001), Price(2.5), "2.5001"),
        (Level(1), 1, "test_outcomes.Level"),
        (Plain("x" * 300 + "1"), Plain("x" * 300 + "2"), "xx1"),
        ([Terse(0.1 + 0.2)], [Terse(0.3)], "0.30000000000000004"),
    ],
    ids=["repr", "digits", "class", "truncation", "nested"],
)
def test_different_results_do_not_print_alike(first, second, sign):
    (ours,), (theirs,) = distinguish([record(first)], [[record(second)]])
    assert sign in ours.outcome_text
    assert sign not in theirs.outcome_text


@pytest.mark.parametrize("cls", [Plain, Terse])
def test_objects_are_numbered_alike_in_a_run_and_its_replays(cls):
    shared = cls()
    run, replay = distinguish([record(cls()), record(cls(), 1)], [[record(shared), record(shared, 1)]])
    assert run[0].outcome_text == replay[0].outcome_text == replay[1].outcome_text != run[1].outcome_text


# -- switches under the GIL


class Key:
    def __hash__(self):
        return 0


class Tally:
    def __init__(self, key="a"):
        self.total, self._key, self._seen, self._step = 0, key, {}, 1

    def increment(self):
        self.total += 1

    def add_call(self):
        self.total += abs(1)

    def add_property(self):
        self.total += self.step

    def add_late(self):
        total = self.total
        total += abs(1)
        self.total = total + self._step

    def claim(self):
        if self._key in self._seen:
            return False
        self._seen[self._key] = True
        return True

    @property
    def step(self):
        return 1

    def get(self):
        return self.total


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.skipif(not (is_bytecode_known() and has_gil()), reason="this interpreter may switch anywhere")
@pytest.mark.parametrize(
    ("method", "key", "is_impossible"),
    [
        ("increment", "a", True),
        ("claim", "a", True),
        ("claim", Key(), False),
        ("claim", np.int64(1), False),
        ("add_call", "a", False),
        ("add_property", "a", False),
        ("add_late", "a", False),
    ],
)
def test_report_says_if_the_interpreter_cannot_switch(method, key, is_impossible):
    first = [[(method,), ("get",)], [(method,)]]
    stops = settings(max_examples=1, report_multiple_bugs=False)
    report = assert_fails(lambda: Tally(key), first=first, methods=[method, "get"], settings=stops)
    assert ("With the GIL" in report) == ("(resumed*)" in report) == is_impossible


class Pair:
    def __init__(self):
        self._lock, self._left, self._right = threading.Lock(), 0, 0

    def bump(self):
        with self._lock:
            self._left += 1
            self._right += 1
            return self._right

    @property
    def gap(self):
        return self._left - self._right


@pytest.mark.exhaustive
def test_a_race_with_a_property_advises_to_exclude_it():
    report = str(fail(Pair, first=([("bump",)], [("gap",)])))
    assert "gap() stands for a read of obj.gap" in report
    assert 'exclude=["gap"]' in report
    assert_passes(Pair, 1, exclude=["gap"], **SHORT)
    assert "exclude=" not in str(fail(Memo))


@pytest.mark.slow
def test_an_assertion_that_fails_without_a_race_fails_the_test():
    class Checkout:
        def pay(self, is_reply_lost: bool) -> int:
            assert not is_reply_lost, "charged twice"
            return 1

    failure = fail(Checkout)
    assert str(failure).startswith("Checkout fails: pay raises AssertionError('charged twice")
    [entry] = read_entries(failure)
    assert "overlaps" not in entry
    assert "1 accepted outcome" in assert_passes(Checkout, accept=entry, **SHORT)


class Notifier:
    def notify(self, callback: Callable[[], int]) -> int:
        thread = threading.Thread(target=self._call, args=[callback])
        thread.start()
        thread.join()
        return 1

    def _call(self, callback):
        callback()


@pytest.mark.slow
def test_a_thread_that_ends_with_an_exception_fails_the_test_unless_dscheck_has_raised_it():
    class Broken(Notifier):
        def _call(self, callback):
            raise KeyError

    entry = "a thread or task of the object raises KeyError at `raise KeyError`"
    assert read_entries(fail(Broken)) == [entry]
    assert "1 accepted outcome" in assert_passes(Broken, 1, accept=entry, **SHORT)
    assert "a function that it was given" in assert_passes(Notifier, 1, **SHORT)


@pytest.mark.slow
def test_a_method_that_is_only_a_raise_needs_no_exclusion():
    class Frozen:
        def size(self) -> int:
            return random.randrange(9)

        def clear(self) -> None:
            raise NotImplementedError

    assert "method clear (it always raised" in assert_passes(Frozen, 1, **SHORT)
