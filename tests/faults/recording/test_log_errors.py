"""A report quotes the error with which a program has ended, and not a harmless one."""

import pytest

from dscheck.recording.log_errors import quote_fatal_error
from dscheck.recording.role_process import list_exited_logs

NODE_JS = """\
      throw error;
Error: connect ECONNREFUSED 10.0.0.1:5432
    at Socket.onerror (node:net:1555:16) {
  errors: [],
}
Node.js v20
"""
PYTHON = """\
Traceback (most recent call last):
  File "app.py", line 1
KeyError: 'schema'
Exception ignored in: <function Pool.__del__>
Traceback (most recent call last):
OSError: closed
"""


@pytest.mark.parametrize(
    ("log", "cause"),
    [
        (NODE_JS, "Error: connect ECONNREFUSED"),
        (PYTHON, "KeyError: 'schema'"),
        ("error: cache miss\npanic: no schema\ngoroutine 1:\nmain.checkError()\n", "panic: no schema"),
        ("12:00 FATAL no disk\n12:01 ERROR cannot flush metrics\nbye\n", "12:00 FATAL no disk"),
        ('{"level":"fatal","msg":"no disk"}\n{"level":"error"}\n', '{"level":"fatal"'),
        ("ValueError: handled\n" + "ok\n" * 20 + "error: no port\n", "error: no port"),
        ("", "it printed nothing"),
    ],
)
def test_the_fatal_error_comes_first_and_the_last_line_is_kept(log, cause):
    quote = quote_fatal_error(log)
    assert quote.startswith(cause)
    assert log.strip().rpartition("\n")[2] in quote


def test_only_failed_processes_of_a_restarting_command_are_listed():
    log = "one\nexited with status 1\ntwo\nexited with status 0\nerror: still running\n"
    assert list_exited_logs(log) == ["one\n"]
