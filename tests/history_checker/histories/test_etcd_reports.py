"""The report folders of etcd's robustness tests, checked as a `versioned-kv`."""

from __future__ import annotations

from random import Random
from shutil import make_archive, rmtree

import pytest

from dscheck import DscheckError, Verdict, verify
from history_checker.histories.etcd_reports import Etcd, progress
from support.command import dscheck
from support.sampling import scale_count

LEASE = 2**62 + 7


@pytest.fixture
def etcd() -> Etcd:
    return Etcd()


@pytest.mark.slow
@pytest.mark.parametrize("indent", [None, 2])
def test_only_the_files_of_clients_are_read(etcd, tmp_path, indent):
    etcd.put("a", expected=2)
    etcd.read("a", "z", limit=1)
    etcd.watch(1, progress(1), etcd.events(2, 3), {"Error": "context canceled"})
    report = etcd.write(tmp_path / "report", indent)
    (report / "traffic.json").write_text('{"expectuniquerevision":true}')
    (report / "server-0").mkdir()
    (report / "server-0" / "db").write_bytes(bytes(100))
    for source in (report, make_archive(str(report), "zip", report)):
        result = dscheck("verify", source, "--strict")
        assert (result.exit_code, "versioned-kv" in result.output) == (0, True), result.output


def test_two_reports_are_refused(etcd, tmp_path):
    etcd.write(tmp_path / "one")
    etcd.write(tmp_path / "two")
    with pytest.raises(DscheckError, match="separate runs"):
        verify(tmp_path)


@pytest.mark.slow
def test_a_part_of_a_report_gives_no_false_alarm(etcd, tmp_path):
    etcd.put("a")
    etcd.read("b")
    report = etcd.write(tmp_path / "report")
    writer = report / "client-0" / "operations.json"
    results = {"client-1/operations.json was not read": verify(writer)}
    results["the only client"] = verify(writer.rename(tmp_path / "operations.json"))
    rmtree(writer.parent)
    results["no request wrote the value of revision 2"] = verify(report)
    for sign, result in results.items():
        assert (result.verdict, sign in str(result)) == (Verdict.UNDECIDED, True)


@pytest.mark.slow
@pytest.mark.parametrize(("write", "revision"), [(False, 2), (True, 3), (True, 5)])
def test_a_wrong_revision_is_cited_with_its_file(etcd, tmp_path, write, revision):
    (etcd.put if write else etcd.read)("a")["Output"]["Revision"] = revision
    result = verify(etcd.write(tmp_path))
    assert result.verdict is Verdict.VIOLATED
    assert "line 2 of client-0/operations.json" in str(result)
    assert verify(tmp_path, model="kv").verdict is Verdict.HOLDS


@pytest.mark.sampled(2)
@pytest.mark.parametrize("levels", [["sequential"], ["linearizable", "sequential"]])
def test_other_levels_do_not_hide_a_wrong_revision(etcd, tmp_path, levels):
    assert verify(etcd.write(tmp_path), consistency=levels).verdict is Verdict.HOLDS
    etcd.read("a")["Output"]["Revision"] = 2
    assert verify(etcd.write(tmp_path), consistency=levels).verdict is Verdict.UNDECIDED


@pytest.mark.slow
def test_a_watch_response_is_cited_with_its_own_line(etcd, tmp_path):
    etcd.watch(2, etcd.events(3))
    assert "line 10 of client-3/watch.json" in str(verify(etcd.write(tmp_path, indent=2)))


@pytest.mark.slow
def test_a_false_condition_must_not_pass(etcd, tmp_path):
    etcd.put("a", expected=2)
    etcd.put("a", expected=4)["Input"]["Txn"]["Conditions"][0]["ExpectedRevision"] = 2
    assert verify(etcd.write(tmp_path)).verdict is Verdict.VIOLATED


@pytest.mark.slow
@pytest.mark.parametrize("end", ["", "z"])
@pytest.mark.parametrize("wrong", [{"KVs": []}, {"Count": 3}])
def test_the_keys_and_count_of_a_read_are_checked(etcd, tmp_path, end, wrong):
    etcd.read("a", end)["Output"]["Range"].update(wrong)
    assert verify(etcd.write(tmp_path)).verdict is Verdict.VIOLATED


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("revision", "verdict"), [(2, Verdict.HOLDS), (3, Verdict.VIOLATED)])
def test_a_refused_compaction_is_checked(etcd, tmp_path, revision, verdict):
    etcd.compact(2)
    etcd.compact(revision)["Output"] = {"ClientError": "mvcc: required revision has been compacted"}
    assert verify(etcd.write(tmp_path)).verdict is verdict


def test_a_range_with_unsorted_keys_does_not_hold(etcd, tmp_path):
    etcd.read("a", "z")["Output"]["Range"]["KVs"].reverse()
    result = verify(etcd.write(tmp_path))
    assert result.verdict is Verdict.UNDECIDED
    assert "line 2 of client-0/operations.json" in str(result)


@pytest.mark.slow
def test_creations_must_be_marked_except_in_old_reports(etcd, tmp_path):
    watch = etcd.watch(2, etcd.events(2))
    del watch["Responses"][0]["Events"][0]["IsCreate"]
    assert verify(etcd.write(tmp_path)).verdict is Verdict.VIOLATED
    del watch["Request"]["WithPrevKV"]
    assert verify(etcd.write(tmp_path)).verdict is Verdict.HOLDS


def test_a_malformed_record_names_its_file(etcd, tmp_path):
    del etcd.watch(2, etcd.events(2))["Responses"][0]["Time"]
    with pytest.raises(DscheckError, match=r"client-3/watch.json, line 1: .*'Time' is missing"):
        verify(etcd.write(tmp_path))
    etcd.operations[1]["Output"]["Revision"] = "3"
    with pytest.raises(DscheckError, match=r"client-1/operations.json, line 1: .*Revision is not an integer"):
        verify(etcd.write(tmp_path))


def test_an_unknown_request_is_not_passed_over(etcd, tmp_path):
    etcd.read("a")["Input"]["Type"] = "rangeStream"
    with pytest.raises(DscheckError, match="unknown request type rangeStream"):
        verify(etcd.write(tmp_path))


def run_randomly(etcd: Etcd, random: Random, *, loses_replies: bool) -> None:
    etcd.grant(LEASE)
    for _ in range(25):
        key, revision = random.choice("abc"), random.randrange(len(etcd.stores))
        method, *arguments = random.choice(
            [
                (etcd.put, key),
                (etcd.put, key, revision),
                (etcd.put, key, None, LEASE),
                (etcd.delete, key),
                (etcd.read, key),
                (etcd.read, key, "z", random.randrange(3), random.choice([0, revision])),
            ]
        )
        operation = method(*arguments)
        if loses_replies and random.random() < 0.2:
            operation["Output"] = {"Error": "timeout"}
    etcd.revoke(LEASE)
    etcd.read("a", "z")
    start = random.randrange(2, len(etcd.stores))
    etcd.watch(start, *map(etcd.events, range(start, len(etcd.stores))))


@pytest.mark.sampled(80, ci=4)
@pytest.mark.parametrize("seed", range(scale_count(100)))
def test_correct_runs_hold_and_no_changed_revision_does(etcd, tmp_path, seed):
    random = Random(seed)
    run_randomly(etcd, random, loses_replies=seed % 2 == 1)
    accepted = ["never-succeeded:txn"] if seed % 2 == 1 else []  # all of the few may lose their replies
    assert verify(etcd.write(tmp_path), accept=accepted).verdict is Verdict.HOLDS
    if seed % 2 == 0:
        random.choice(etcd.operations)["Output"]["Revision"] += random.choice([-1, 1])
        assert verify(etcd.write(tmp_path)).verdict is Verdict.VIOLATED
