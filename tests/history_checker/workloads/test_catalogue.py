"""Each workload is recognised, and gets its checker's verdict, in each format and under independent keys."""

import pytest

from dscheck import Verdict, read, verify
from dscheck.consistency.workloads.catalogue import JEPSEN_WORKLOADS
from dscheck.histories.writing import write
from history_checker.workloads.runs import FORMS, RUNS, list_calls, save, under_key
from support.command import dscheck

CASES = [(workload, anomaly) for workload, (_, endings) in RUNS.items() for anomaly in endings]


def build_run(workload, anomaly, *, is_independent=False):
    calls = list_calls(workload, anomaly)
    if is_independent or workload == "g2":
        return under_key(10, list_calls(workload)) + under_key(11, calls)
    return calls


def assert_result(result, workload, anomaly):
    verdict = Verdict.VIOLATED if anomaly else Verdict.HOLDS
    assert (result.workload.name, result.workload.verdict, result.verdict) == (workload, verdict, verdict)
    found = [one for level in result.workload.levels for one in result.level_result(level).anomalies]
    assert anomaly in ([one.name for one in found] or [""])
    return found


def test_every_workload_has_runs():
    assert RUNS.keys() == JEPSEN_WORKLOADS.keys()


@pytest.mark.parametrize(("workload", "anomaly"), CASES)
def test_no_option_is_needed(tmp_path, workload, anomaly):
    result = verify(save(tmp_path, build_run(workload, anomaly)))
    assert_result(result, workload, anomaly)
    assert f"Jepsen's {workload}" in str(result)


@pytest.mark.sampled(7)
@pytest.mark.parametrize("form", FORMS)
@pytest.mark.parametrize("is_named", [False, True])
@pytest.mark.parametrize(("workload", "anomaly"), CASES)
def test_independent_keys(tmp_path, workload, anomaly, is_named, form):
    file = save(tmp_path, build_run(workload, anomaly, is_independent=True), form)
    result = verify(file, workload=workload if is_named else None)
    for found in assert_result(result, workload, anomaly):
        assert min(found.witness.operations) >= len(list_calls(workload))


@pytest.mark.sampled(9)
@pytest.mark.parametrize("name", ["copy.jsonl", "copy.edn"])
@pytest.mark.parametrize(("workload", "anomaly"), CASES)
def test_a_converted_text_log_keeps_its_verdict(tmp_path, workload, anomaly, name):
    write(read(save(tmp_path, build_run(workload, anomaly), "txt")), tmp_path / name)
    assert_result(verify(tmp_path / name), workload, anomaly)


@pytest.mark.parametrize(
    ("workload", "name", "is_lost"),
    [
        ("sequential", "copy.csv", True),
        ("counter", "copy.csv", True),
        ("register", "copy.csv", False),
        ("sequential", "copy.jsonl", False),
        ("sequential", "copy.edn", False),
    ],
)
def test_a_conversion_that_loses_the_workload_says_so(tmp_path, workload, name, is_lost):
    result = dscheck("convert", save(tmp_path, build_run(workload, "")), tmp_path / name)
    assert (result.exit_code, f"--workload {workload}" in result.output) == (0, is_lost)
    assert_result(verify(tmp_path / name, workload=workload), workload, "")


@pytest.mark.sampled(9)
@pytest.mark.parametrize(("workload", "anomaly"), CASES)
def test_every_result_has_a_page(tmp_path, workload, anomaly):
    result = verify(save(tmp_path, build_run(workload, anomaly, is_independent=True)))
    assert f"Jepsen&#x27;s {workload}" in result.to_html()
    assert result.to_json()["workload"]["verdict"] == str(result.verdict)


@pytest.mark.sampled(5)
@pytest.mark.parametrize("key", ["k", [0, 1]])
@pytest.mark.parametrize("form", ["edn", "txt"])
@pytest.mark.parametrize("workload", RUNS)
def test_a_key_may_have_any_type(tmp_path, workload, form, key):
    assert_result(verify(save(tmp_path, under_key(key, list_calls(workload)), form)), workload, "")


@pytest.mark.sampled(3)
@pytest.mark.parametrize("outcome", ["fail", "info"])
@pytest.mark.parametrize("workload", RUNS)
def test_a_run_without_a_success_is_undecided(tmp_path, workload, outcome):
    calls = [call._replace(type=outcome, result=...) for call in under_key(0, list_calls(workload))]
    assert verify(save(tmp_path, calls), workload=workload).verdict is Verdict.UNDECIDED
