"""`@eventually` waits for the work that the calls have left, but not for a lost job."""

from textwrap import indent
from types import SimpleNamespace

import pytest

from dscheck.recording.assertions.results import FailedAssertionError, InconclusiveAssertionError
from dscheck.recording.runtime import use_runtime
from faults.recording.test_assertions import Clock, load

OPAQUE = "assert client.is_idle()"
COUNTED = "assert len(client.done()) == len(client.jobs)"
FORMS = [
    COUNTED,
    "assert not client.jobs - client.done()",
    "assert client.jobs <= client.done()",
    "done = client.done()\nassert all(job in done for job in client.jobs)",
    "for job in sorted(client.jobs): assert client.has(job)",
    "states = {job: client.has(job) for job in client.jobs}\nassert all(states.values())",
    "__import__('unittest').TestCase().assertEqual(len(client.done()), len(client.jobs))",
]


def work_off(folder, body, *, jobs=30, seconds=8.0, lost=0, outage=10, idle=0, is_simulated=True):
    """Check a worker that begins after an outage, and needs `seconds` for each job. Return the account."""
    clock = Clock()
    clock.is_simulated = is_simulated
    client = SimpleNamespace(session=SimpleNamespace(errors=()), jobs=set(range(jobs)), clock=clock)
    client.done = lambda: set(range(min(jobs - lost, int((clock.now - outage - idle) / seconds))))
    client.is_idle, client.has = lambda: client.done() == client.jobs, lambda job: job in client.done()
    assertions = load(folder, "pass", f"@eventually(within=10)\ndef done(self, client):\n{indent(body, ' ')}")
    with use_runtime(clock):
        for _ in range(jobs):
            assertions.act(client)
        clock.sleep(outage)
        assertions.await_all(client, clock.now)
    return assertions.build_account()


@pytest.mark.sampled(3)
@pytest.mark.parametrize("body", FORMS)
def test_slow_worker_passes_unless_it_loses_a_job(tmp_path, body):
    assert "exceeded its limit" in work_off(tmp_path, body).assumptions[-1]
    with pytest.raises(FailedAssertionError, match="still false"):
        work_off(tmp_path, body, lost=1)


@pytest.mark.parametrize(("idle", "names"), [(0, []), (25, ["late:done"])])
def test_idle_worker_is_no_backlog(tmp_path, idle, names):
    assert [doubt.name for doubt in work_off(tmp_path, COUNTED, seconds=1, idle=idle).doubts] == names


def test_check_without_values_allows_for_the_calls_and_for_an_outage(tmp_path):
    work_off(tmp_path, OPAQUE, jobs=400, seconds=9)
    work_off(tmp_path, OPAQUE, jobs=10, outage=90)
    with pytest.raises(FailedAssertionError, match="after 10 s without faults, and 20 s more"):
        work_off(tmp_path, OPAQUE, jobs=2, outage=90, lost=1)


@pytest.mark.parametrize(
    ("value", "is_simulated", "extension"),
    [("int(now)", True, 30), ("[now] * int(now)", False, 10), ("9999 - int(now)", True, 300)],
)
def test_value_that_keeps_changing_hides_no_lost_job(tmp_path, value, is_simulated, extension):
    body = f"now = client.clock.now\nvalue = {value}\nassert value and client.is_idle()"
    with pytest.raises(FailedAssertionError, match=f"still false.* {extension} s more"):
        work_off(tmp_path, body, lost=1, is_simulated=is_simulated)


def test_long_backlog_is_undecided_in_real_time(tmp_path):
    with pytest.raises(InconclusiveAssertionError, match="still working off"):
        work_off(tmp_path, COUNTED, is_simulated=False)
