"""The bugs in the track record of etcd's robustness tests, as clients see them, each with a correct twin.

The numbers are those of etcd's issues. 18055 and 20271 are panics, which leave no wrong response.
"""

from __future__ import annotations

import pytest

from dscheck import Verdict, verify
from history_checker.histories.etcd_reports import Etcd, progress


def member_skips_a_write(etcd: Etcd, has_bug: bool) -> None:
    etcd.put("a")
    if has_bug:
        etcd.stores.pop()
    etcd.put("b")


def read_misses_a_write(etcd: Etcd, has_bug: bool) -> None:
    etcd.put("a")
    if has_bug:
        etcd.stores.pop()
    etcd.read("a")


def write_is_applied_twice(etcd: Etcd, has_bug: bool) -> None:
    etcd.defragment()["Output"] = {"Error": "EOF"}
    if has_bug:
        etcd.stores.append(etcd.stores[-1])
    etcd.put("a")


def progress_overtakes_an_event(etcd: Etcd, has_bug: bool) -> None:
    etcd.watch(2, etcd.events(2), progress(3 if has_bug else 2), etcd.events(3))


def watch_goes_back(etcd: Etcd, has_bug: bool) -> None:
    etcd.put("a")
    etcd.watch(2, etcd.events(2, 3), etcd.events(2, 3, 4) if has_bug else etcd.events(4))


def event_is_duplicated(etcd: Etcd, has_bug: bool) -> None:
    etcd.watch(2, etcd.events(2, 3, 3) if has_bug else etcd.events(2, 3))


def event_is_lost(etcd: Etcd, has_bug: bool) -> None:
    etcd.put("a")
    etcd.watch(0, etcd.events(2), etcd.events(4) if has_bug else etcd.events(3, 4))


def revision_decreases(etcd: Etcd, has_bug: bool) -> None:
    etcd.delete("b")
    etcd.compact(4)["Output"] = {"Error": "EOF"}
    etcd.read("a")["Output"]["Revision"] = 3 if has_bug else 4


def open_watch_misses_a_compacted_deletion(etcd: Etcd, has_bug: bool) -> None:
    etcd.delete("b")
    etcd.compact(4)
    etcd.put("a")
    etcd.watch(2, etcd.events(2, 3), etcd.events(5) if has_bug else etcd.events(4, 5))


def new_watch_misses_a_compacted_deletion(etcd: Etcd, has_bug: bool) -> None:
    etcd.delete("b")
    etcd.compact(4)
    etcd.put("a")
    etcd.watch(4, etcd.events(5) if has_bug else etcd.events(4, 5))


def some_members_apply_a_refused_transaction(etcd: Etcd, has_bug: bool) -> None:
    etcd.compact(3)
    refused = etcd.put("a")
    refused["Input"]["Txn"]["OperationsOnSuccess"].append(
        {"Type": "range-operation", "Range": {"Start": "b"}}
    )
    refused["Output"] = {"Error": "etcdserver: mvcc: required revision has been compacted"}
    if has_bug:
        etcd.read("a")
    etcd.stores.pop()
    etcd.read("a")


def future_watch_gets_old_events(etcd: Etcd, has_bug: bool) -> None:
    etcd.put("a")
    etcd.put("b")
    etcd.watch(5, etcd.events(4, 5) if has_bug else etcd.events(5))


BUGS = {
    13766: member_skips_a_write,
    14370: read_misses_a_write,
    14571: member_skips_a_write,
    14685: write_is_applied_twice,
    15220: progress_overtakes_an_event,
    15271: watch_goes_back,
    17247: event_is_duplicated,
    17529: event_is_lost,
    17780: revision_decreases,
    18089: open_watch_misses_a_compacted_deletion,
    18667: some_members_apply_a_refused_transaction,
    19179: new_watch_misses_a_compacted_deletion,
    20221: future_watch_gets_old_events,
    20418: read_misses_a_write,
}


@pytest.mark.slow
@pytest.mark.parametrize("has_bug", [True, False])
@pytest.mark.parametrize("issue", BUGS)
def test_the_bug_is_found_and_its_twin_holds(issue, has_bug, tmp_path):
    BUGS[issue](etcd := Etcd(), has_bug)
    assert verify(etcd.write(tmp_path)).verdict is (Verdict.VIOLATED if has_bug else Verdict.HOLDS)


def test_progress_before_the_start_of_a_watch_is_no_violation(tmp_path):
    """The other half of 20221. Such a notification is true, and etcd's own validation accepts it too."""
    etcd = Etcd()
    etcd.watch(9, progress(3))
    etcd.watch(2, etcd.events(2, 3))
    assert verify(etcd.write(tmp_path)).verdict is Verdict.HOLDS
