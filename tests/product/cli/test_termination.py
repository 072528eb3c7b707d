"""What a command leaves behind after SIGTERM."""

from pathlib import Path
from subprocess import PIPE

import pytest

from dscheck import Verdict
from dscheck.recording.processes import wait_until
from support.command import popen


@pytest.mark.slow
def test_sigterm_removes_the_partitions(tmp_path: Path) -> None:
    with popen("verify", "-", "--disk", tmp_path, stdin=PIPE) as process:
        assert wait_until(lambda: any(tmp_path.glob("*/*")), 60)
        process.terminate()
        assert process.wait(60) == Verdict.UNDECIDED.exit_code
    assert not list(tmp_path.iterdir())
