"""Cases that small random histories do not reach: bad input, vacuity, clocks, and long runs with timeouts."""

import json

import pytest

from dscheck import verify
from dscheck.common.errors import DscheckError
from dscheck.common.verdict import Verdict
from support.source_tree import ROOT

with pytest.MonkeyPatch.context() as patch:
    patch.syspath_prepend(ROOT)
    from benchmarks.versioned_kv.bugs import BUGS
    from benchmarks.versioned_kv.simulation import Simulation, format_lines
    from benchmarks.versioned_kv.workload import Settings

SECOND = 10**9
HEADER = {"dscheck": 1, "datatype": "versioned-kv"}


@pytest.fixture
def check_lines(tmp_path):
    def run(lines, **options):
        path = tmp_path / "store.jsonl"
        path.write_text("".join(f"{json.dumps(line)}\n" for line in lines))
        return verify(path, **options)

    return run


@pytest.fixture
def check(check_lines):
    """Check calls (function, key, argument, result) of one client, a second apart."""

    def run(*calls, start=0, step=SECOND, **options):
        lines = [HEADER]
        for index, call in enumerate(calls):
            times = {"call": start + index * step, "return": start + index * step + 1}
            lines.append(
                {"process": 0, **dict(zip(("f", "key", "argument", "result"), call, strict=True)), **times}
            )
        return check_lines(lines, **options)

    return run


@pytest.mark.sampled(8)
@pytest.mark.parametrize(
    ("call", "message"),
    [
        (("put", "a", {"value": 1, "if_match": "x"}, None), 'the argument cannot have the field "if_match"'),
        (("get", "a", None, {"value": 1, "etag": "x"}), 'the result cannot have the field "etag"'),
        (("put", "a", {"value": 1, "ttl": "5s"}, None), 'a positive number of seconds, not "5s"'),
        (("put", "a", {"value": 1, "if_absent": 1}, None), "if_absent must be true or false, not 1"),
        (("put", "a", 1, False), "it has no condition"),
        (("put", None, 1, None), "a key is missing"),
        (("get", "a", {"key": "b"}, 1), "another key"),
        (("get", "a", None, {"value": 1, "revision": "7"}), "revision must be an integer"),
        (("range", None, {"start": 1}, []), "the same type as all keys"),
        (("range", None, {"prefix": "a"}, None), "neither entries nor a count"),
        (("txn", None, {"if": [{"key": "a", "value": 1}]}, None), "lacks succeeded"),
        (("watch", "a", None, [{"key": "a", "value": 1}]), "lacks its version"),
        (("append", "a", None, None), "no such function"),
    ],
)
def test_a_malformed_call_is_refused_at_its_line(check, call, message):
    with pytest.raises(DscheckError, match=rf"(:|line )3\b.*{message}"):
        check(("put", "a", 1, None), call)


@pytest.mark.slow
@pytest.mark.parametrize("last", [("put", "a", 2, None), ("get", "b", None, None), ("watch", "a", None, [])])
def test_a_history_that_observes_no_write_is_undecided(check, last):
    assert check(("put", "a", 1, None), last).verdict is Verdict.UNDECIDED
    observed = check(("put", "a", 1, None), last, ("get", "a", None, {"exists": True}))
    assert [doubt.name for doubt in observed.account.doubts] == (
        ["idle-watches"] if last[0] == "watch" else []
    )
    assert bool(observed) is (last[0] != "watch")


def test_session_guarantees_are_refused(check):
    with pytest.raises(DscheckError, match="does not apply"):
        check(("put", "a", {"value": 1}, None), ("get", "a", None, 1), consistency=["read-your-writes"])


@pytest.mark.slow
@pytest.mark.parametrize(("listed", "verdict"), [([9], Verdict.HOLDS), ([10], Verdict.VIOLATED)])
def test_integer_keys_are_ordered_by_value(check, listed, verdict):
    puts = [("put", key, "x", None) for key in (10, -1, 9)]
    assert check(*puts, ("range", None, {"start": 0, "limit": 1}, listed)).verdict is verdict


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("expected", "verdict"), [(2, Verdict.HOLDS), (1, Verdict.VIOLATED)])
def test_a_conditional_delete_of_no_keys_may_be_a_refusal(check, expected, verdict):
    assert check(("put", "a", 1, None), ("delete", "a", {"if_value": expected}, 0)).verdict is verdict


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("keys", "verdict"), [({"prefix": "a"}, Verdict.HOLDS), ({"keys": ["a"]}, Verdict.VIOLATED)]
)
def test_only_an_open_range_may_count_keys_that_the_log_never_names(check, keys, verdict):
    calls = [("put", "a", 1, None), ("delete", None, keys, 2)]
    assert check(*calls, initial="unknown").verdict is verdict


@pytest.mark.parametrize(("created", "verdict"), [(2, Verdict.HOLDS), (3, Verdict.VIOLATED)])
def test_an_initial_entry_was_not_created_after_its_last_write(check, created, verdict):
    read = ("get", "a", None, {"version": 2, "created": created, "revision": 4})
    assert check(read, read, initial="unknown").verdict is verdict


def test_a_refused_expire_shows_that_initial_entries_may_expire(check):
    calls = [("get", "a", None, 1), ("expire", "a", {"ttl": 5}, False)]
    assert check(*calls, initial="unknown").verdict is Verdict.HOLDS


def test_a_ttl_is_refused_if_the_times_look_like_milliseconds(check):
    calls = [("put", "a", {"value": 1, "ttl": 5}, None), ("get", "a", None, None)]
    with pytest.raises(DscheckError, match="look like milliseconds"):
        check(*calls, start=1_790_000_000_000, step=9_000)


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("found", "verdict"), [(None, Verdict.HOLDS), (1, Verdict.VIOLATED)])
def test_expiry_is_checked_if_the_times_are_slightly_out_of_order(check_lines, found, verdict):
    lines = [
        {**HEADER, "order": "line"},
        {
            "type": "invoke",
            "process": 0,
            "f": "put",
            "key": "a",
            "argument": {"value": 1, "ttl": 5},
            "time": 20,
        },
        {"type": "invoke", "process": 1, "f": "get", "key": "a", "time": 10},
        {"type": "ok", "process": 0, "time": 40},
        {"type": "ok", "process": 1, "result": 1, "time": 30},
        {"type": "invoke", "process": 1, "f": "get", "key": "a", "time": 9 * SECOND},
        {"type": "ok", "process": 1, "result": found, "time": 10 * SECOND},
    ]
    assert check_lines(lines).verdict is verdict


@pytest.mark.slow
@pytest.mark.sampled(ci=6)
@pytest.mark.parametrize("buggy", [False, True])
@pytest.mark.parametrize(
    "settings",
    [
        Settings(operations=20_000, keys=1000, timeouts=0.05),
        Settings(operations=5000, keys=8, timeouts=0.01, versions="none", parts=("conditions", "ranges")),
        Settings(operations=3000, keys=20, timeouts=0.05, versions="tags", parts=("conditions", "expiry")),
        Settings(operations=3000, timeouts=0.05, parts=("transactions", "leases", "past", "watches")),
    ],
)
def test_a_long_run_with_timeouts_is_decided(tmp_path, settings, buggy):
    operations = Simulation(settings, BUGS["stale_read"].script, buggy=buggy).run()
    path = tmp_path / "run.jsonl"
    path.write_text("".join(format_lines(operations, versions=settings.versions)))
    assert verify(path).verdict is (Verdict.VIOLATED if buggy else Verdict.HOLDS)


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("keys", "is_assumed"), [({"prefix": "a"}, True), ({"key": "a"}, False)])
def test_the_count_of_a_range_deletion_is_a_stated_assumption(check, keys, is_assumed):
    result = check(("put", "a", 1, None), ("delete", None, keys, 1), initial="unknown")
    assert any("unlisted keys" in text for text in result.account.assumptions) == is_assumed


@pytest.mark.slow
@pytest.mark.parametrize("versions", ["tags", "consecutive"])
@pytest.mark.parametrize(("grants", "verdict"), [(1, Verdict.VIOLATED), (2, Verdict.HOLDS)])
def test_an_unanswered_grant_creates_only_one_lease(check_lines, versions, grants, verdict):
    lines = [{"process": process, "f": "grant", "call": 0} for process in range(grants)]
    lines += [
        {"process": lease, "f": "renew", "argument": {"lease": lease}, "call": 1, "return": 2}
        for lease in (7, 8)
    ]
    result = check_lines(lines, model=f"versioned-kv:versions={versions}", allow_vacuous=True)
    assert result.verdict is verdict


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("start", "is_assumed"), [(3, True), (6, False)])
def test_an_uncertain_ttl_of_a_renewal_is_a_stated_assumption(check_lines, start, is_assumed):
    calls = [("grant", {"ttl": 100}, 0), ("revoke", {}, 2), ("grant", {"ttl": 2}, 4), ("renew", {}, start)]
    lines = [
        {"process": time, "f": function, "argument": {"lease": 7} | ttl, "call": time, "return": time + 1}
        for function, ttl, time in calls
    ]
    assumptions = check_lines([HEADER, *lines]).account.assumptions
    assert any("renewal" in text for text in assumptions) == is_assumed
