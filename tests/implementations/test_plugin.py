"""pytest loads the plugin in every project, so it must not disturb tests that do not use dscheck."""

from types import SimpleNamespace

import pytest

from dscheck.testing import plugin


class ReplyError(Exception):
    def __getattr__(self, name):
        raise KeyError(name)


class PendingError(Exception):
    @property
    def outcome(self):
        raise RuntimeError("there is none yet")


class WrappingError(Exception):
    def __init__(self):
        self.outcome = ReplyError()


@pytest.mark.parametrize("error", [ReplyError, PendingError, WrappingError])
def test_no_code_of_a_foreign_exception_runs(error, tmp_path):
    item = SimpleNamespace(config=SimpleNamespace(getoption={"verbose": 1, "dscheck_pages": tmp_path}.get))
    call = SimpleNamespace(when="call", excinfo=SimpleNamespace(value=error()))
    report, hook = SimpleNamespace(sections=[]), plugin.pytest_runtest_makereport(item, call)
    next(hook)
    with pytest.raises(StopIteration):
        hook.send(SimpleNamespace(get_result=lambda: report))
    assert not report.sections
