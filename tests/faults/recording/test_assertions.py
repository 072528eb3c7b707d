"""Assertions of workloads and of programs, without servers."""

import json
import re
from contextlib import suppress
from itertools import chain, cycle
from textwrap import indent
from types import SimpleNamespace

import pytest

from dscheck import DscheckError, Verdict, verify
from dscheck.recording import NoEffect, Workload, eventually, load_workload_class
from dscheck.recording.assertions.programs import ProgramAssertions
from dscheck.recording.assertions.results import FailedAssertionError, InconclusiveAssertionError
from dscheck.recording.assertions.shared_state import find_carried_data
from dscheck.recording.assertions.workload import WorkloadAssertions
from dscheck.recording.runtime import Runtime, use_runtime
from dscheck.recording.workloads.workload import Progress
from support.command import dscheck

FILE = """
from dscheck.recording import NoEffect, Session, System, Workload, eventually

def require_positive(number):
    assert number > 0, "not positive"

class Link(Session):
    errors, is_open = (Exception,), True
    def run(self, name, *values):
        require_positive(*values or [1])
        return 5
    def close(self): pass

class Service(System):
    name, levels, offers, settle_seconds = "service", {"default": ""}, (), 0
    def start(self): pass
    def answers(self, node=0): return True
    def session(self, client=0): return Link()
    def version(self): return "service"

class Own(Workload):
    __limit = 3
    def act(self, client):
"""


def write(folder, body, members=""):
    (path := folder / "own.py").write_text(f"{FILE}{indent(body, ' ' * 8)}\n{indent(members, ' ' * 4)}\n")
    return str(path)


def load(folder, body, members=""):
    return WorkloadAssertions(load_workload_class(write(folder, body, members))(2), Progress(), timeout=30)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("body", "line"),
    [
        ("x = [1, 1]; assert len(x) == len(set(x)), 'twice'", "len(set(x)) = 1"),
        ("x = iter([7, 0]); assert next(x) == 0", "next(x) = 7"),
        ("a, b = set(range(99)), set(range(98)); assert a <= b", "only in a: {98}"),
        ("x = [1, -1]; assert all(n > 0 for n in x)", "x = [1, -1]"),
        ("assert self.__limit > 4", "self.__limit = 3"),
        ("x = [1, 2]; assert (n := max(*x[:2], key=lambda v: v)) < 0, f'{n} is {x}'", "2 is [1, 2]"),
        ("assert super().finish(client)", "super().finish(client) = None"),
        ("def inner(): assert client\ninner()", "client = None"),
        ("require_positive(-2)", "number = -2"),
        ("raise AssertionError('by hand')", "by hand"),
        ("import unittest; unittest.TestCase().assertEqual(1, 2)", "1 != 2"),
        ("import unittest; list(map(unittest.TestCase().assertEqual, [1], [2]))", "1 != 2"),
        ("import pytest; pytest.fail('twice')", "twice"),
    ],
)
def test_failure_has_the_message_and_the_values(tmp_path, body, line):
    with pytest.raises(FailedAssertionError) as raised:
        load(tmp_path, body).act(None)
    assert line in raised.value.args


@pytest.mark.slow
@pytest.mark.parametrize(
    ("body", "counts"),
    [
        ("assert not client or 1 / 0, 1 / 0", [1]),
        ("if client: assert client", [0]),
        ("assert 1 / 0", [0]),
        ("require_positive(1); require_positive(2)", [2]),
        ("Link().run('x'); client and require_positive(1)", [0]),
        ("assert True", []),
        ("import unittest; unittest.TestCase().assertIsNone(client)", [1]),
    ],
)
def test_only_an_evaluated_condition_of_the_workload_is_reached(tmp_path, body, counts):
    assertions = load(tmp_path, body)
    with suppress(ZeroDivisionError):
        assertions.act(None)
    assert list(assertions.count().invariants.values()) == counts


SUPPRESS = "import contextlib, unittest\nwith contextlib.suppress(Exception): "


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("body", "text"),
    [
        (SUPPRESS + "assert False", "was caught"),
        (SUPPRESS + "raise AssertionError", "was caught"),
        (SUPPRESS + "unittest.TestCase().assertTrue(client)", "was caught"),
        (SUPPRESS + "list(map(unittest.TestCase().assertTrue, [client]))", "was caught"),
        (SUPPRESS + "[unittest.TestCase().assertTrue(expr=n) for n in (1, 0)]", "was caught"),
        ("try: exec('assert client')\nexcept Exception: pass", "was caught"),
        ("try: 1 / 0\nexcept* Exception: pass", "no `act` completed"),
        ("assert (n for n in [0])", "is always true"),
        ("return False", "`act` returned False"),
    ],
)
def test_check_without_effect_is_a_doubt(tmp_path, body, text):
    assertions = load(tmp_path, body)
    assertions.act(None)
    assert text in (*assertions.build_account().doubts, *assertions.count().doubts)[0].reason


@pytest.mark.slow
@pytest.mark.parametrize("body", ["Link().run('x', -1)", "import threading; threading.Thread(group=1)"])
def test_assertion_of_a_session_or_library_is_no_violation(tmp_path, body):
    with pytest.raises(AssertionError):
        load(tmp_path, body).act(None)


@pytest.mark.slow
def test_workload_that_pytest_has_rewritten_is_counted():
    limit = 1

    class Local(Workload):
        def act(self, client):
            assert client < limit

    assertions = WorkloadAssertions(Local(2), Progress(), 30)
    with pytest.raises(FailedAssertionError, match="client = 2"):
        assertions.act(2)
    assert list(assertions.count().invariants.values()) == [1]


class Clock(Runtime):
    now = 0.0

    def monotonic_ns(self):
        return round(self.now * 1e9)

    def sleep(self, seconds):
        self.now += seconds


def wait(folder, condition, decorator="@eventually(within=5)", body="assert client.is_done()"):
    clock = Clock()
    client = SimpleNamespace(
        session=SimpleNamespace(errors=()), handle_error=lambda _: None, is_done=lambda: condition(clock)
    )
    with use_runtime(clock):
        load(folder, "pass", f"{decorator}\ndef done(self, client): {body}").await_all(client, 0)
    return clock.now


@pytest.mark.slow
def test_eventual_check_has_its_whole_limit_and_names_it(tmp_path):
    assert wait(tmp_path, lambda clock: clock.now > 4.99) == pytest.approx(5, abs=0.01)
    with pytest.raises(FailedAssertionError, match=r"after 5 s.*`within`"):
        wait(tmp_path, lambda clock: clock.now > 5.1)
    with pytest.raises(FailedAssertionError, match=r"after 30 s.*recovery.timeout"):
        wait(tmp_path, lambda _: False, "@eventually")


@pytest.mark.sampled(2)
@pytest.mark.parametrize("outer", ["classmethod", "(lambda inner: lambda *values: inner(*values))"])
def test_eventual_check_may_have_a_further_decorator(tmp_path, outer):
    assert wait(tmp_path, lambda clock: clock.now > 1, f"@{outer}\n@eventually") > 1


def test_slow_attempt_from_before_the_limit_is_no_violation(tmp_path):
    assert wait(tmp_path, lambda clock: clock.now > 1 or clock.sleep(9)) > 9


def test_eventual_check_that_ends_with_errors_is_no_violation(tmp_path):
    def fail_later(clock):
        if clock.now > 1:
            raise NoEffect("down")

    with pytest.raises(NoEffect):
        wait(tmp_path, fail_later)


def repeat(folder, data, body, replies):
    """Run a check of `self.data`, in which `client.read()` has these results. None is a failed request."""
    replies = chain(replies, cycle(replies[-1:]))

    def read():
        if (reply := next(replies)) is None:
            raise NoEffect("down")
        return reply

    members = f"def __init__(self, _): self.data = {data}\n@eventually\ndef done(self, client):\n"
    assertions = load(folder, "pass", "class Box: pass\n" + members + indent(body, "    "))
    client = SimpleNamespace(session=SimpleNamespace(errors=()), handle_error=lambda _: None, read=read)
    with use_runtime(Clock()):
        assertions.await_all(client, 0)
    return [doubt.reason for doubt in assertions.build_account().doubts]


@pytest.mark.sampled(6)
@pytest.mark.parametrize(
    ("data", "body"),
    [
        ("[1, 2, 3]", "while self.data: assert self.data.pop() in client.read()"),
        ("{'a': [1, 2]}", "while self.data['a']: assert self.data['a'].pop() in client.read()"),
        ("self.Box(); self.data.x = {2}", "while self.data.x: assert self.data.x.pop() in client.read()"),
        (
            "__import__('queue').Queue(); self.data.put(2)",
            "while self.data.qsize(): assert self.data.get() in client.read()",
        ),
        ("{1, 2}", "batch, self.data = self.data, set()\nassert batch <= client.read()"),
    ],
)
def test_failure_that_the_next_attempt_cannot_see_is_a_doubt(tmp_path, data, body):
    [doubt] = repeat(tmp_path, data, body, [{1, 3}])
    assert "removed items from `self.data" in doubt
    assert not repeat(tmp_path, data, body, [{1, 2, 3}])


@pytest.mark.sampled(4)
@pytest.mark.parametrize(
    ("data", "body"),
    [
        ("{1, 2}", "self.data -= client.read()\nassert not self.data"),
        ("{1, 2}", "self.data = self.data - client.read()\nassert len(self.data) == 0"),
        ("[1, 2]", "for n in list(self.data): assert n in client.read(); self.data.remove(n)"),
        ("set()", "self.data |= client.read()\nassert sum(self.data) == 3"),
    ],
)
def test_eventual_check_may_drain_a_queue(tmp_path, data, body):
    assert not repeat(tmp_path, data, body, [{1}, set(), None, {2}])
    with pytest.raises(FailedAssertionError, match="still false"):
        repeat(tmp_path, data, body, [{1}, set()])
    with pytest.raises(InconclusiveAssertionError, match="request failed"):  # it may have taken 2
        repeat(tmp_path, data, body, [{1}, None, set()])


def test_eventual_check_that_only_reads_is_violated_despite_a_failed_request(tmp_path):
    with pytest.raises(FailedAssertionError, match="still false"):
        repeat(tmp_path, "{1, 2}", "assert self.data <= client.read()", [None, {1}])


def test_eventual_check_shows_its_last_progress(tmp_path):
    replies = [list(range(size)) for size in (60, 50, 40)]
    with pytest.raises(
        FailedAssertionError, match=r"(?s)\(40 items\).*last changed after 0.1 s.*\(50 items\)"
    ):
        repeat(tmp_path, "0", "assert not client.read()", replies)


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("body", "decorator", "is_doubt"),
    [
        ("pass", "", True),
        ("client and self.check(client)", "", False),
        ("client and getattr(self, client)(client)", "", False),
        ("pass", "@(lambda method: method)\n", False),
    ],
)
def test_check_that_nothing_can_call_is_a_doubt(tmp_path, body, decorator, is_doubt):
    doubts = load(tmp_path, body, f"{decorator}def check(self, client): assert client").build_account().doubts
    assert [doubt.name for doubt in doubts] == (["never-called:check"] if is_doubt else [])


def test_mistaken_eventual_check_is_refused(tmp_path):
    with pytest.raises(DscheckError, match="returned bool"):
        wait(tmp_path, bool, body="return False")
    with pytest.raises(DscheckError, match="name of its own"):
        load(tmp_path, "pass", "@eventually\ndef finish(self, client): pass")
    with pytest.raises(DscheckError, match="within=SECONDS"):
        eventually(5)
    with pytest.raises(DscheckError, match="above 0"):
        eventually(within=0)


def test_data_in_the_class_is_noticed(tmp_path):
    workload = load_workload_class(write(tmp_path, "self.seen.add(1)", "seen = set()"))
    assert find_carried_data(workload) is None
    workload(2).act(None)
    assert find_carried_data(workload) == "Own.seen"


FINISH = "def finish(self, client): assert client.run('read') == {}"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("body", "members", "code", "text"),
    [
        ("client.run('add', 1)", FINISH.format(5), 0, "violates no assertion"),
        ("client.run('add', 1)", FINISH.format(6), 1, "client.run('read') = 5"),
        ("assert client.run('add', 1) == 6, 'wrong sum'", "", 1, "wrong sum"),
        ("assert not client, 'before any call'", "", 1, "before any call"),
        ("try: assert not client.run('add', 1)\nexcept Exception: pass", "", 3, "its error was caught"),
        ("client.run('add', 1)", "", 3, "no assertion was reached"),
        ("if not client.run('add', 1): assert client", "", 3, "no assertion was reached"),
        ("if not client.run('add', 1): assert client", FINISH.format(5), 3, "never reached: `assert client`"),
        ("client.run('add', 1)", "@eventually(within=0.01)\ndef f(self, c): assert not c", 1, "after 0.01 s"),
    ],
)
def test_real_run_and_its_saved_history_have_one_verdict(tmp_path, body, members, code, text):
    folder = str(tmp_path / "run")
    options = ("--for", "0.01s", "--clients", "1", "--rate", "500", "--verify", "--into", folder)
    for result in (dscheck("record", write(tmp_path, body, members), *options), dscheck("verify", folder)):
        assert (result.exit_code, text in result.output) == (code, True), result.output


@pytest.mark.slow
@pytest.mark.parametrize(
    ("members", "code", "text"),
    [
        ("async def finish(self, client): assert not client", 4, "without `async`"),
        ("def finish(self, client): return False", 3, "`finish` returned False"),
        ("def finish(self, client): int('x')", 4, "own.py, line 25: ValueError"),
        ("def finish(self, client): raise SystemExit('twice')", 4, "own.py, line 25: SystemExit"),
        ("def act(self, c): c.memory[1] = 1\ndef finish(self, c): assert not c.memory", 4, "lacks the data"),
        ("def finish(self, c): import threading; threading.Thread(group=1)", 4, "line 25: AssertionError"),
        ("def forgotten(self, client): assert not client", 3, "nothing calls `forgotten`"),
        ("Service.check = eventually(lambda self, client: None)", 4, "move it to the workload"),
        ("def prepare(self, _): pass\ndef finish(self, client): self.key(client, 1)", 4, "super().prepare"),
    ],
)
def test_check_that_cannot_work_is_reported(tmp_path, members, code, text):
    file = write(tmp_path, "assert client.run('add', 1)", members)
    result = dscheck(
        "record", file, "--for", "0.01s", "--rate", "500", "--verify", "--into", str(tmp_path / "run")
    )
    assert (result.exit_code, text in result.output) == (code, True), result.output


UNTYPED = "needs = 'set'\nService.offers = ('set',)\nService.default_workload = __file__\n"
RETRIED = "for n in (6, 5):\n    try: assert client.run('charge') == n\n    except Exception: pass"
IN_THREAD = """from concurrent.futures import ThreadPoolExecutor
assert client.run('charge')
with ThreadPoolExecutor() as pool: pool.submit(require_positive, -1)"""
REPEATED = """def finish(self, client):
    self.paid = getattr(self, 'paid', 0) + 1
    assert self.paid == 1
    raise NoEffect('down')"""
SHARED = UNTYPED + "paid = 0\ndef finish(self, client): assert self.paid == {}"
CONSUMED = "@eventually\ndef done(self, client): assert self.ids.pop()"


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize(
    ("body", "members", "processes", "text"),
    [
        ("pass", UNTYPED + FINISH.format(5).replace("read", "audit"), "1", "no `act` completed"),
        (RETRIED, "", "1", "its error was caught"),
        (IN_THREAD, "", "1", "its error was caught"),
        ("client.run('charge')", REPEATED, "1", "self.paid = 2"),
        ("self.paid = client.run('charge')", SHARED.format(0), "2", "own copy"),
        ("self.paid = client.run('charge')", SHARED.format(5), "2", "self.paid = 0"),
        ("assert client.run('charge') == self.paid", SHARED.format(0), "2", "self.paid = 0"),
        ("self.ids = [client.run('charge'), 0]", CONSUMED, "1", "removed items from `self.ids`"),
    ],
    ids=[
        "idle",
        "retried",
        "thread",
        "repeated",
        "copy-passes",
        "copy-fails",
        "copy-fails-in-act",
        "consumed",
    ],
)
def test_assertion_that_proves_nothing_leaves_the_run_undecided(tmp_path, body, members, processes, text):
    folder = str(tmp_path / "run")
    options = ("--for", "0.01s", "--processes", processes, "--rate", "500", "--verify", "--into", folder)
    for result in (dscheck("record", write(tmp_path, body, members), *options), dscheck("verify", folder)):
        assert (result.exit_code, text in result.output) == (3, True), result.output


@pytest.mark.slow
def test_inconclusive_failure_is_not_accepted_as_vacuous(tmp_path):
    options = ("--for", "0.01s", "--verify", "--no-progress", "--allow-vacuous", "--into", tmp_path / "run")
    assert dscheck("record", write(tmp_path, "client.run('charge')", REPEATED), *options).exit_code == 3


@pytest.mark.slow
def test_history_of_a_run_that_an_error_ended_is_undecided(tmp_path):
    body = "assert client.run('charge')\nif client.next() > 3: raise ValueError"
    folder = tmp_path / "run"
    assert dscheck("record", write(tmp_path, body), "--for", "1h", "--into", folder).exit_code == 4
    assert "ended the run" in verify(folder / "history.jsonl").account.obstacle


@pytest.mark.slow
def test_failure_is_reported_although_the_calls_resemble_a_data_type(tmp_path):
    file = write(tmp_path, "assert not client.run('pay')", UNTYPED)
    assert dscheck("record", file, "--verify", "--into", str(tmp_path / "run")).exit_code == 1


@pytest.mark.slow
def test_workload_that_a_built_in_one_replaces_is_named(tmp_path):
    members = "Service.offers, Link.add, Link.elements = ('set',), Link.run, lambda self: []"
    options = ("--for", "0.01s", "--rate", "500", "--into", str(tmp_path / "run"))
    assert "and not Own" in dscheck("record", write(tmp_path, "pass", members), *options).output


@pytest.mark.slow
@pytest.mark.parametrize("processes", ["1", "2"])
def test_caught_assertion_is_a_doubt_beside_a_detected_type(tmp_path, processes):
    body = "with client.call('write', 5): pass\n" + RETRIED.replace("charge", "read")
    options = ("--for", "0.01s", "--processes", processes, "--verify", "--into", str(tmp_path / "run"))
    result = dscheck("record", write(tmp_path, body, UNTYPED), "--rate", "500", *options)
    assert (result.exit_code, "its error was caught" in result.output) == (3, True), result.output


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("header", "function", "verdict"),
    [
        ({"datatype": "assertions", "hints": {"reached_assertions": 1}}, "read", Verdict.HOLDS),
        ({"datatype": "assertions", "hints": {"reached_assertions": "many"}}, "read", Verdict.UNDECIDED),
        ({"datatype": "assertions"}, "read", Verdict.UNDECIDED),
        ({"hints": {"reached_assertions": 1}}, "refund", Verdict.HOLDS),
        ({"hints": {"reached_assertions": 1, "assertion_doubts": [7]}}, "refund", Verdict.UNDECIDED),
        (
            {"hints": {"reached_assertions": 1, "account": {"untested": [{"reason": ""}]}}},
            "refund",
            Verdict.UNDECIDED,
        ),
        ({"hints": {"reached_assertions": 1}}, "read", Verdict.VIOLATED),
    ],
)
def test_assertions_do_not_replace_a_data_type(tmp_path, header, function, verdict):
    calls = [
        {"process": 1, "f": "write", "argument": 1, "call": 1, "return": 2},
        {"process": 1, "f": function, "result": 2, "call": 3, "return": 4},
    ]
    (path := tmp_path / "h.jsonl").write_text("\n".join(map(json.dumps, [{"dscheck": 1, **header}, *calls])))
    assert verify(path).verdict is verdict


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("name", "entry", "verdict"),
    [
        ("findings", ["assertions", "it failed"], Verdict.VIOLATED),
        ("node_failures", ["n1 has exited", ""], Verdict.VIOLATED),
        ("assertion_doubts", {"reason": "caught", "remedy": "", "is_vacuity": False}, Verdict.UNDECIDED),
    ],
)
def test_merged_histories_keep_the_results_of_every_file(tmp_path, name, entry, verdict):
    paths = [tmp_path / "a.jsonl", tmp_path / "b.jsonl"]
    for path, entries in zip(paths, [[entry], []], strict=True):
        header = {"dscheck": 1, "datatype": "assertions", "hints": {"reached_assertions": 1, name: entries}}
        call = {"process": 1, "f": "pay", "call": 1, "return": 2}
        path.write_text(f"{json.dumps(header)}\n{json.dumps(call)}\n")
    assert verify(paths).verdict is verify(paths[::-1]).verdict is verdict


def report(kind, *, hit=True, must_hit=True, condition=False):
    entry = {"assert_type": kind, "message": "m", "hit": hit, "must_hit": must_hit, "condition": condition}
    return json.dumps({"antithesis_assert": entry}).encode() + b"\n"


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    ("data", "expected"),
    [
        (report("always", condition=True), ""),
        (report("always"), 'always "m" failed.*'),
        (report("always").strip(), 'always "m" failed.*'),
        (b"\xef\xbb\xbf" + report("always").strip() + b"\r\n", 'always "m" failed.*'),
        (report("always", must_hit=False), 'always "m" failed.*'),
        (report("always", hit=False), 'never reached: always "m"'),
        (report("always", hit=False, must_hit=False), ""),
        (report("reachability", must_hit=False), 'unreachable "m" failed.*'),
        (report("reachability", must_hit=False, hit=False), ""),
        (report("reachability", hit=False, condition=True), 'never true: reachable "m"'),
        (report("sometimes"), 'never true: sometimes "m"'),
        (report("sometimes", condition=True) + report("sometimes"), ""),
        (b'{"antithesis_setup": {}}\n\n', ""),
        *((report("always", condition=value), 'always "m" failed.*') for value in ([], {}, 0, "", None)),
        *((report("always", condition=value), "") for value in (["a"], 2, "text")),
        (report("never"), ".*cannot be read.*"),
        (report("always", condition="false"), ".*cannot be read.*"),
        (b"[\n", ".*cannot be read.*"),
    ],
)
@pytest.mark.parametrize("size", [7, 1000])
def test_reports_of_programs(data, expected, size):
    reader = ProgramAssertions()
    for start in range(0, len(data), size):
        reader.add("api", data[start : start + size])
    results = [
        reader.failure or "",
        *(one.reason for one in reader.counts.find_unreached()),
        *reader.account.doubts,
    ]
    assert re.fullmatch(expected, "".join(map(str, results)), re.DOTALL)
