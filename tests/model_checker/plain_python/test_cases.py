"""Small models that share containers, depend on the order of a dict, or change records in place."""

from __future__ import annotations

from pathlib import Path

import pytest

from dscheck import Model, ModelError, Verdict, action, before, every_step, explore, follow, mutate, var
from model_checker.plain_python.cases.declared_order import Tiers
from model_checker.plain_python.cases.ever_deeper import Deep
from model_checker.plain_python.cases.fifo import Fifo
from model_checker.plain_python.cases.is_on_a_variable import Lanes
from model_checker.plain_python.cases.leases import Leases
from model_checker.plain_python.cases.locks import Locks
from model_checker.plain_python.cases.tasks import Tasks
from model_checker.plain_python.comparison import MODES, Comparison

VERDICTS = {
    "arrival_order": "violated",
    "chosen_entry": "violated",
    "crash_resets_nested_dict": "holds",
    "declared_order": "holds",
    "entries_in_message": "holds",
    "entry_changed_in_place": "holds",
    "frozen_record": "exception",
    "is_on_a_variable": "violated",
    "item_of_shared_list": "violated",
    "job_in_queue_and_index": "holds",
    "mutable_record": "holds",
    "one_field_changes": "violated",
    "order_hides_a_read": "violated",
    "order_reaches_a_table": "violated",
    "snapshot_shares_rows": "violated",
    "table_in_dict_variable": "violated",
    "two_locks": "holds",
}
LARGER_VERDICTS = {"late_tie": "violated", "lists_of_dicts": "holds", "small_cache": "holds"}
DEPEND_ON_MORE_THAN_CONTENTS = {"declared_order", "job_in_queue_and_index"}
OTHER_MODES = [mode for mode in MODES if mode not in ("default", "follow")]


def assert_agreement(name: str, modes: list[str]) -> None:
    source = Path(__file__).with_name("cases").joinpath(f"{name}.py").read_text("utf-8")
    params = {"max_version": 1, "max_offset": 1} if name == "lists_of_dicts" else {}
    is_plain = name not in DEPEND_ON_MORE_THAN_CONTENTS
    comparison = Comparison(source, depends_only_on_contents=is_plain, **params)
    assert comparison.expected.verdict == (VERDICTS | LARGER_VERDICTS)[name]
    assert {mode: found for mode in modes if (found := comparison.compare(mode))} == {}


@pytest.mark.slow
@pytest.mark.parametrize(
    "name", [*VERDICTS, *(pytest.param(n, marks=pytest.mark.slow) for n in LARGER_VERDICTS)]
)
def test_explore_agrees_with_python(name):
    assert_agreement(name, ["default"])


@pytest.mark.slow
@pytest.mark.sampled(ci=6)
@pytest.mark.parametrize(
    "name", [*VERDICTS, *(pytest.param(name, marks=pytest.mark.exhaustive) for name in LARGER_VERDICTS)]
)
def test_other_modes_agree_with_python(name):
    assert_agreement(name, OTHER_MODES)


@pytest.mark.slow
def test_a_value_that_nests_without_end_is_refused():
    with pytest.raises(ModelError, match="nest"):
        explore(Deep(), workers=1)


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("evicted", "verdict"), [("b", Verdict.HOLDS), ("a", Verdict.VIOLATED)])
def test_follow_keeps_the_order_of_insertion(evicted, verdict):
    log = [{"action": "put", "key": "b"}, {"action": "put", "key": "a"}, {"action": "evict", "key": evicted}]
    assert follow(Fifo(), log).verdict is verdict


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("key", "verdict"), [("c", Verdict.HOLDS), ("b", Verdict.VIOLATED)])
def test_a_list_is_an_argument_from_the_log(key, verdict):
    log = [{"action": "lock", "txn": 1, "keys": ["a", "b"]}, {"action": "lock", "txn": 2, "keys": [key]}]
    assert follow(Locks(), log).verdict is verdict


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("second", "verdict"), [("15", Verdict.HOLDS), ("05", Verdict.VIOLATED)])
def test_a_datetime_is_an_argument_from_the_log(second, verdict):
    log = [{"time": f"2026-01-01T00:00:{at}", "lease": "a"} for at in ("00", second)]
    assert follow(Leases(), log).verdict is verdict


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("running", "verdict"), [(2, Verdict.HOLDS), (3, Verdict.VIOLATED)])
def test_follow_checks_an_invariant_over_a_dict_of_dicts(running, verdict):
    log = [{"action": step, "task": task} for task in range(10) for step in ("start", "finish")]
    log += [{"action": "start", "task": 10 + task} for task in range(running)]
    assert follow(Tasks(), log).verdict is verdict


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("key", "verdict"), [("b", Verdict.HOLDS), ("a", Verdict.VIOLATED)])
def test_a_story_has_keys_in_their_order_of_insertion(key, verdict):
    assert follow(Fifo(), story=f"put('b'); put('a'); evict('{key}')").verdict is verdict


@pytest.mark.slow
def test_mutants_are_compared_with_the_order_that_the_original_needs():
    contrasts = [mutant.contrast for mutant in mutate(Tiers(), workers=1).mutants if mutant.contrast]
    assert any("hit is 'memory', not None" in contrast for contrast in contrasts)
    assert not any("order of messages" in contrast for contrast in contrasts)


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("is_first", "verdict"), [(True, Verdict.HOLDS), (False, Verdict.VIOLATED)])
def test_a_log_shows_whether_containers_are_one(is_first, verdict):
    log = [{"action": "select"}, {"action": "look", "is_first": is_first}]
    assert follow(Lanes(), log, properties=[]).verdict is verdict


def test_the_audit_of_a_step_property_ends_with_a_limited_search():
    class Clock(Model):
        time: dict[str, int] = var({"a": 0, "b": 0}, fixed_keys=False)

        @action
        def tick(self) -> None:
            self.time["a"] += 1

        @every_step
        def advances(self) -> bool:
            return sum(self.time.values()) > before(lambda: sum(self.time.values()))

    assert explore(Clock(), depth=3, audit="all").states == 4
