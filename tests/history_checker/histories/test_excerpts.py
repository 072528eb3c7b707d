"""Excerpts of Jepsen histories, which begin in mid-run."""

import pytest

from dscheck import Verdict, verify
from dscheck.histories.errors import HistoryError
from dscheck.histories.reading import read
from dscheck.histories.sources.files import read_chunks
from dscheck.histories.writing import write


@pytest.fixture
def save(tmp_path):
    def save(events, prefix=""):
        """Each event is `process type function value`, and semicolons separate them."""
        lines = ("{} :{} :{} {}".format(*event.split(maxsplit=3)) for event in events.split(";"))
        path = tmp_path / "history.txt"
        path.write_text("".join(f"{prefix}{line}\n" for line in lines))
        return path

    return save


def call(process, function, argument, result):
    return f"{process} invoke {function} {argument}; {process} ok {function} {result}"


STALE = f"1 ok read 7; {call(1, 'write', 1, 1)}; {call(1, 'write', 2, 2)}; {call(2, 'read', 'nil', 1)}"


def test_a_call_without_its_invocation_began_before_all_others(save):
    result = verify(save(f"{call(1, 'read', 'nil', 5)}; {call(1, 'read', 'nil', 6)}; 2 ok write 6"))
    assert result.verdict is Verdict.HOLDS
    assert result.history.operation(0)[1:8] == (2, "write", "ok", None, 6, None, 0)


def test_a_violation_states_its_assumption(save):
    result = verify(save(STALE))
    assert result.verdict is Verdict.VIOLATED
    assert result.sentence().endswith("unless a call that this excerpt does not show took effect in it")
    assert any("began before it" in assumption for assumption in result.account.assumptions)


@pytest.mark.parametrize(
    "earlier", ["1 ok read 7; 2 ok read 8", "1 ok cas [1 2]; 2 ok cas [1 3]", "1 ok write 7; 2 ok write 8"]
)
def test_earlier_calls_may_have_taken_effect_before_the_excerpt(save, earlier):
    later = "; ".join([call(1, "read", "nil", 5)] * 4)
    assert verify(save(f"{earlier}; {later}")).verdict is Verdict.UNDECIDED


def test_a_copy_is_still_an_excerpt(save, tmp_path):
    write(
        read(save(f"1 ok read 7; {call(1, 'write', 1, 1)}; {call(2, 'read', 'nil', 1)}")),
        tmp_path / "h.jsonl",
    )
    assert verify(tmp_path / "h.jsonl").verdict is Verdict.HOLDS


def test_an_earlier_write_that_timed_out_may_take_effect_late(save):
    events = (
        f"3 info write 9; {call(1, 'write', 1, 1)}; {call(1, 'read', 'nil', 1)}; {call(1, 'read', 'nil', 9)}"
    )
    assert verify(save(events)).verdict is Verdict.HOLDS


def test_an_earlier_write_of_an_unknown_value_explains_any_violation(save):
    assert verify(save(f"3 info write :timed-out; {STALE}")).verdict is Verdict.UNDECIDED


def test_keys_are_found_although_an_earlier_read_has_no_nil(save):
    history = read(save(f"1 ok read [4 7]; {call(1, 'read', '[5 nil]', '[5 8]')}"))
    assert [history.operation(row)[4:7] for row in range(2)] == [(4, None, 7), (5, None, 8)]


def test_a_failed_cas_of_etcd_keeps_its_argument(save):
    history = read(save(f"1 fail cas [1 2]; {call(1, 'read', 'nil', 3)}", prefix="INFO  jepsen.util - "))
    assert history.operation(0)[5:7] == ((1, 2), False)


def test_a_queue_may_have_had_elements(save):
    path = save(f"1 ok enqueue 1; {call(1, 'dequeue', 'nil', 0)}; {call(1, 'dequeue', 'nil', 1)}")
    result = verify(path, model="queue")
    assert result.verdict is Verdict.UNDECIDED
    assert "the unknown state before this excerpt" in result.sentence()
    assert verify(path, model="queue", initial=[0]).verdict is Verdict.HOLDS


def test_a_lock_may_have_been_held(save):
    path = save(f"1 ok release nil; {call(2, 'acquire', 'nil', 'nil')}")
    assert verify(path, model="mutex").verdict is Verdict.UNDECIDED
    assert verify(path, model="mutex:initial=True").verdict is Verdict.HOLDS


def test_transactions_may_begin_with_a_completion(save):
    append = call(1, "txn", "[[:append 1 8]]", "[[:append 1 8]]")
    events = f"1 ok txn [[:r 1 [6 7]]]; {append}; {call(2, 'txn', '[[:r 1 nil]]', '[[:r 1 [6 7 8]]]')}"
    assert verify(save(events)).verdict is Verdict.HOLDS


def test_a_process_that_was_seen_needs_an_invocation(save):
    with pytest.raises(HistoryError, match="line 4: a return without invoke: process 2"):
        read(save(f"1 ok read 7; {call(2, 'read', 'nil', 7)}; 2 ok read 7"))


def test_a_history_from_the_index_0_is_no_excerpt(tmp_path):
    path = tmp_path / "history.edn"
    path.write_text(
        "{:index 0 :type :invoke :f :read :process 0}\n{:index 2 :type :ok :f :read :process 1}\n"
    )
    with pytest.raises(HistoryError, match="line 2: a return without invoke"):
        read(path)


def save_edn(path, events, *, index=None, step=1, time=None):
    """The fields `:index` and `:time` count from these values, if they are given."""
    lines = []
    for at, event in enumerate(events.split(";")):
        fields = ":process {} :type :{} :f :{} :value {}".format(*event.split(maxsplit=3))
        fields += "" if index is None else f" :index {index + at * step}"
        fields += "" if time is None else f" :time {time + at}"
        lines.append(f"{{{fields}}}\n")
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text("".join(lines))
    return path


def begin_with_old_value(process=0):
    return f"{call(process, 'read', 'nil', 3)}; {call(1, 'write', 1, 1)}; {call(1, 'read', 'nil', 1)}"


@pytest.mark.parametrize(
    ("process", "fields", "verdict"),
    [
        (0, {"index": 430}, Verdict.UNDECIDED),
        (0, {"time": 33 * 10**9}, Verdict.UNDECIDED),
        (41, {}, Verdict.UNDECIDED),
        (0, {}, Verdict.VIOLATED),
        (41, {"index": 0, "time": 33 * 10**9}, Verdict.VIOLATED),
        (0, {"time": 17 * 10**17}, Verdict.VIOLATED),
    ],
)
def test_a_sign_of_an_excerpt_withdraws_a_violation_of_the_initial_state(tmp_path, process, fields, verdict):
    assert verify(save_edn(tmp_path / "h.edn", begin_with_old_value(process), **fields)).verdict is verdict


def test_the_user_can_settle_such_a_sign(tmp_path):
    path = save_edn(tmp_path / "h.edn", begin_with_old_value(), index=430)
    assert verify(path, initial="unknown").verdict is Verdict.HOLDS
    assert verify(path, initial=0).verdict is verify(path, allow_vacuous=True).verdict is Verdict.VIOLATED


def test_a_violation_from_any_state_stands_despite_a_sign(tmp_path):
    path = save_edn(tmp_path / "h.edn", STALE.partition(";")[2], index=430)
    assert verify(path).verdict is Verdict.VIOLATED


def test_the_history_of_an_independent_key_is_whole(tmp_path):
    path = save_edn(tmp_path / "independent" / "7" / "history.edn", begin_with_old_value(), index=430)
    assert verify(path).verdict is Verdict.VIOLATED


def test_a_copy_keeps_the_sign(tmp_path):
    write(read(save_edn(tmp_path / "h.edn", begin_with_old_value(), index=430)), tmp_path / "h.jsonl")
    assert verify(tmp_path / "h.jsonl").verdict is Verdict.UNDECIDED


@pytest.mark.parametrize("ellipsis", ["...", "[...]", "\N{HORIZONTAL ELLIPSIS}", "<snip>"])
def test_an_ellipsis_stands_for_missing_events(tmp_path, ellipsis):
    path = save_edn(tmp_path / "h.edn", begin_with_old_value())
    lines = path.read_text().splitlines()
    path.write_text("\n".join([ellipsis, *lines, ellipsis]), "utf-8")
    assert verify(path).verdict is Verdict.HOLDS
    path.write_text("\n".join([ellipsis, "The history:", *lines]), "utf-8")
    assert verify(path).verdict is Verdict.UNDECIDED
    path.write_text("\n".join([*lines[:2], ellipsis, *lines[2:]]), "utf-8")
    with pytest.raises(HistoryError, match="line 3: events are missing"):
        read(path)


@pytest.mark.slow
@pytest.mark.parametrize(("process", "index"), [(0, 430), (41, None)])
def test_partitions_agree_on_a_sign(tmp_path, process, index):
    path = save_edn(tmp_path / "h.edn", begin_with_old_value(process), index=index)
    assert verify(path, disk=tmp_path).verdict is Verdict.UNDECIDED


@pytest.mark.slow
def test_partitions_take_a_beginning_of_small_chunks_for_no_short_file(tmp_path, monkeypatch):
    monkeypatch.setattr(read_chunks, "__defaults__", (10,))
    path = save_edn(tmp_path / "h.edn", begin_with_old_value(41), index=None)
    assert verify(path, disk=tmp_path).verdict is Verdict.UNDECIDED


@pytest.mark.slow
def test_partitions_refuse_an_excerpt(save, tmp_path):
    write(read(save(STALE)), tmp_path / "h.jsonl")
    with pytest.raises(HistoryError, match="a return without invoke"):
        verify(save(STALE), disk=tmp_path)
    with pytest.raises(HistoryError, match="it is an excerpt"):
        verify(tmp_path / "h.jsonl", disk=tmp_path)


def test_a_short_log_that_is_cut_off_may_also_lack_its_beginning(save):
    assert verify(save(begin_with_old_value())).verdict is Verdict.VIOLATED
    assert verify(save(f"{begin_with_old_value()}; 2 invoke write 4")).verdict is Verdict.UNDECIDED
