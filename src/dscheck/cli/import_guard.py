"""Default SIGINT handling during imports, so that Ctrl-C ends the process at once.

If a KeyboardInterrupt is raised while a class is being created, Python may wrap it in another exception. The
process would then exit with the code 1, which means "violated".
"""

import signal
from collections.abc import Iterator
from contextlib import contextmanager


@contextmanager
def default_sigint() -> Iterator[None]:
    """Let SIGINT terminate the process instead of raising. A custom handler is left in place."""
    if signal.getsignal(signal.SIGINT) is not signal.default_int_handler:
        yield
        return
    try:
        signal.signal(signal.SIGINT, signal.SIG_DFL)
    except ValueError:  # only the main thread can set handlers, or be interrupted
        yield
        return
    try:
        yield
    finally:
        signal.signal(signal.SIGINT, signal.default_int_handler)
