"""How a workload's rule, its stronger level, its rivals and the user's options make the verdict."""

from dataclasses import replace

import pytest

from dscheck import DscheckError, Verdict, verify
from dscheck.consistency import workload_checks as checks
from dscheck.consistency.workloads.recognition import WORKLOADS
from history_checker.workloads.runs import Call, list_calls, read, save, txn, under_key

HOLDS, VIOLATED, UNDECIDED = Verdict.HOLDS, Verdict.VIOLATED, Verdict.UNDECIDED
STALE_SET = [Call("add", 1), read([]), Call("add", 2), read([1, 2])]
TIMED_OUT_DEQUEUE = [
    Call("enqueue", 1),
    Call("enqueue", 2),
    Call("dequeue", type="info", process=9),
    Call("drain", None, [2]),
]


def test_the_rule_comes_before_a_stronger_level(tmp_path):
    file = save(tmp_path, STALE_SET)
    result = verify(file)
    assert (result.verdict, result.requested_levels) == (VIOLATED, ("linearizable",))
    assert result.sentence().endswith("satisfies the rule of the set-full workload, but is not linearizable")
    assert "1 stale, 0 lost" in str(result)
    assert 'use workload="set-full"' in str(result)
    assert verify(file, workload="set-full", strict=True).verdict is HOLDS
    assert verify(file, workload="set-full", consistency=["linearizable"]).verdict is VIOLATED
    assert verify(file, consistency=["lossless"]).workload is None


def test_requested_levels_replace_the_default_of_elle(tmp_path):
    file = save(tmp_path, [txn(("w", 0, 1)), txn(("r", 0, None))])
    assert verify(file, workload="wr").verdict is VIOLATED
    assert verify(file, workload="wr", consistency=["serializable"]).verdict is HOLDS


def limit_search(monkeypatch, *, after_a_pass):
    monkeypatch.setattr(checks, "_STRONGER_SECONDS", 1e-9)
    monkeypatch.setitem(WORKLOADS, "bank", replace(WORKLOADS["bank"], search_seconds=after_a_pass))


@pytest.mark.slow
def test_the_stronger_search_has_a_limit(tmp_path, monkeypatch):
    limit_search(monkeypatch, after_a_pass=1e-9)
    back = Call("transfer", {"from": 1, "to": 0, "amount": 2})
    file = save(tmp_path, [*list_calls("bank"), back] * 300)
    result = verify(file)
    assert (result.verdict, result.requested_levels) == (UNDECIDED, ("strict-serializable",))
    assert 'to check only the workload\'s rule, use workload="bank"' in str(result)
    assert verify(file, workload="bank")
    assert verify(file, allow_vacuous=True).verdict is UNDECIDED
    assert verify(file, time=3600).sentence() == "history.edn is strict-serializable"
    limit_search(monkeypatch, after_a_pass=1)
    assert verify(file).sentence() == "history.edn is strict-serializable"


@pytest.mark.parametrize("is_independent", [False, True])
def test_a_file_that_fits_two_workloads_is_undecided(tmp_path, is_independent):
    calls = [Call("write", 1), Call("write", 2), read([1, 2]), read([])]
    file = save(tmp_path, under_key(0, calls) if is_independent else calls)
    result = verify(file)
    assert result.verdict is UNDECIDED
    assert 'workload="causal-reverse" or with workload="set"' in str(result)
    assert verify(file, workload="causal-reverse").verdict is HOLDS
    assert verify(file, workload="set").verdict is VIOLATED


def test_a_pause_does_not_prove_that_a_counter_is_maelstroms(tmp_path):
    file = save(tmp_path, [Call("add", 1), read(500), read(1)])
    times = [1, 2, 3, 4, 2 * 10**10, 2 * 10**10 + 1]
    lines = zip(file.read_text().splitlines(), times, strict=True)
    file.write_text("".join(f"{line[:-1]}, :time {time}}}\n" for line, time in lines))
    verdicts = [verify(file, workload=name).verdict for name in (None, "counter", "g-counter")]
    assert verdicts == [UNDECIDED, VIOLATED, HOLDS]


def test_a_timeout_excuses_a_loss_unless_the_queue_is_said_to_redeliver(tmp_path):
    file = save(tmp_path, TIMED_OUT_DEQUEUE)
    result = verify(file)
    assert (result.verdict, result.workload.verdict) == (HOLDS, UNDECIDED)
    assert "Jepsen counts 1 element as lost" in str(result)
    assert verify(file, strict=True).verdict is UNDECIDED
    named = verify(file, workload="queue")
    assert (named.verdict, named.workload.counts["lost"]) == (VIOLATED, 1)
    assert "1 dequeue timed out" in str(named)
    assert verify(file, model="total-queue").verdict is VIOLATED
    assert verify(file, model="queue").verdict is HOLDS


def test_a_timeout_excuses_no_loss_in_another_queue(tmp_path):
    other = [Call("enqueue", 1), Call("enqueue", 2), Call("drain", None, [2])]
    result = verify(save(tmp_path, under_key(0, TIMED_OUT_DEQUEUE) + under_key(1, other)))
    (lost,) = result.level_result("jepsen-queue").anomalies
    assert "on key 1" in lost.witness.sentence


def test_a_timeout_excuses_no_other_anomaly(tmp_path):
    result = verify(save(tmp_path, [*TIMED_OUT_DEQUEUE, Call("drain", None, [7])]))
    assert [anomaly.name for anomaly in result.level_result("jepsen-queue").anomalies] == ["unexpected"]


@pytest.mark.parametrize(("drained", "verdict"), [([1, 2, 3], HOLDS), ([3], UNDECIDED)])
def test_a_drain_that_timed_out_may_have_taken_anything(tmp_path, drained, verdict):
    enqueues = [Call("enqueue", element) for element in (1, 2, 3)]
    calls = [*enqueues, Call("drain", type="info", process=9), Call("drain", None, drained)]
    assert verify(save(tmp_path, calls)).verdict is verdict


def test_a_queue_whose_only_drain_timed_out_is_undecided(tmp_path):
    calls = [Call("enqueue", 1), Call("enqueue", 2), Call("dequeue", None, 1), Call("drain", type="info")]
    assert verify(save(tmp_path, calls)).verdict is UNDECIDED


def test_an_undecided_rule_is_listed(tmp_path):
    file = save(tmp_path, under_key(0, [Call("add", 1), read([1])]) + under_key(1, [Call("add", 1)]))
    assert "own rule (no read began after" in str(verify(file))
    assert (verify(file).verdict, verify(file, strict=True).verdict) == (HOLDS, UNDECIDED)


def test_a_result_of_nil_does_not_pass(tmp_path):
    result = verify(save(tmp_path, [*list_calls("bank"), read(None)]))
    assert "violates the rule of the bank workload, and is not strict-serializable" in result.sentence()
    ids = [*list_calls("unique-ids"), Call("generate"), Call("generate")]
    assert verify(save(tmp_path, ids)).verdict is UNDECIDED


def test_a_row_is_lost_although_another_has_its_value(tmp_path):
    calls = [Call("add", None, {"val": 1, "sts": 9}), *list_calls("monotonic-rows")]
    assert verify(save(tmp_path, calls)).workload.counts["lost"] == 1


@pytest.mark.parametrize(("actual", "named"), [("causal-reverse", "register"), ("sequential", "set")])
def test_a_workload_of_another_type_is_refused(tmp_path, actual, named):
    with pytest.raises(DscheckError, match=f"calls of the workload {actual}"):
        verify(save(tmp_path, list_calls(actual)), workload=named)


def test_pairs_are_keys_only_if_every_call_has_one(tmp_path):
    assert not verify(save(tmp_path, [Call("acquire", [1, None]), Call("release")])).history.has_keys


def test_a_queue_may_deliver_twice(tmp_path):
    result = verify(save(tmp_path, [Call("enqueue", 1), Call("drain", None, [1, 1])]), workload="queue")
    assert (result.verdict, result.workload.counts["duplicated"]) == (HOLDS, 1)


def test_independent_registers_may_start_at_zero(tmp_path):
    calls = under_key(0, [read(0), Call("write", 1), read(1)])
    file = save(tmp_path, calls)
    assert (verify(file).verdict, verify(file, initial=0).verdict) == (UNDECIDED, HOLDS)
    assert verify(save(tmp_path, calls + under_key(0, [read(0)]))).verdict is VIOLATED
    assert verify(save(tmp_path, calls + under_key(1, [read(None)]))).verdict is VIOLATED


def test_a_rule_raises_no_alarm_about_initial_contents(tmp_path):
    assert verify(save(tmp_path, [Call("add", 1), read(6)]), initial=5).verdict is HOLDS


def test_one_changed_echo_among_few_is_undecided(tmp_path):
    calls = [Call("write", 1), Call("write", 2), Call("write", 3, 4), read(3)]
    assert verify(save(tmp_path, calls)).verdict is UNDECIDED


@pytest.mark.parametrize(("link", "verdict"), [(6, HOLDS), ("init", HOLDS), (5, VIOLATED)])
def test_causal_links(tmp_path, link, verdict):
    calls = [
        Call("read-init", None, 0, fields={"link": "init", "position": 5}),
        Call("write", 1, fields={"link": 5, "position": 6}),
        Call("read", None, 1, fields={"link": link, "position": 7}),
    ]
    assert verify(save(tmp_path, calls)).verdict is verdict


@pytest.mark.parametrize(("last", "verdict"), [(4, HOLDS), (3, VIOLATED)])
def test_long_names_of_steps_use_the_checker_of_transactions(tmp_path, last, verdict):
    writes = [txn(("write", 0, number % 5)) for number in range(105)]
    result = verify(save(tmp_path, [*writes, txn(("read", 0, last))]))
    assert (result.datatype, result.requested_levels) == ("multi-register", ("linearizable",))
    assert result.verdict is verdict
    assert (result.find_order() is not None) == (verdict is HOLDS)


def test_a_page_has_only_requested_charts(tmp_path):
    file = save(tmp_path, [Call("write", 1), Call("write", 2), read(1)])
    assert "Staleness of reads" not in verify(file).to_html()
    assert "Staleness of reads" in verify(file, consistency=["bounded-staleness:k=1"]).to_html()


def test_the_value_of_the_nemesis_is_shown_as_edn(tmp_path):
    file = save(tmp_path, STALE_SET)
    file.write_text('{:type :info, :process :nemesis, :f :start, :value [#{"n2"} nil]}\n' + file.read_text())
    assert '[#{"n2"} nil]' in str(verify(file))


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"workload": "montonic"}, "Did you mean monotonic"),
        ({"workload": "bank"}, "line 1: this inc does not fit the workload bank"),
        ({"workload": "monotonic", "model": "counter"}, "has its own data type"),
        ({"consistency": ["linearizable"]}, "only its own rule can be checked"),
        ({"consistency": ["jepsen-set"]}, 'workload="set"'),
        ({"disk": "."}, "cannot be checked in partitions"),
    ],
)
def test_options_that_do_not_fit_are_refused(tmp_path, monkeypatch, options, message):
    monkeypatch.chdir(tmp_path)
    with pytest.raises(DscheckError, match=message):
        verify(save(tmp_path, list_calls("monotonic")), **options)


def test_every_call_must_fit_a_named_workload(tmp_path):
    with pytest.raises(DscheckError, match=r"line 9: this read does not fit .* `read -> \[x \.\.\.\]`"):
        verify(save(tmp_path, [*STALE_SET, read(7)]), workload="set-full")
