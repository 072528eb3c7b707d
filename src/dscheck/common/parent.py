"""Ending a worker process together with its parent."""

import os
from threading import Thread

from dscheck.common.verdict import Verdict


def exit_with_parent(pipe: int) -> None:
    """Make this process exit as soon as `pipe` closes, even in the middle of a search.

    `pipe` is the read end of a pipe that the parent keeps open and never writes to. The operating system
    closes the write end however the parent ends, also after SIGKILL.
    """

    def watch() -> None:
        while os.read(pipe, 1):
            pass
        os._exit(Verdict.UNDECIDED.exit_code)

    Thread(target=watch, name="dscheck-parent", daemon=True).start()
