"""Out-of-memory handling: the command exits as undecided, with the reason and a fix.

Searches and checks watch their own memory, and stop with a result. This is for an allocation that fails
anywhere else, mainly under `ulimit -v` or `ulimit -d`. Its MemoryError would otherwise be reported as a bug
of dscheck.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

import click

from dscheck._engine import address_space_left, address_space_ran_out, set_last_resort
from dscheck.common.limits import LimitReached, enforce_limits, exceeds_ulimit
from dscheck.common.resources import default_memory_to_check
from dscheck.common.verdict import Verdict

_UNDECIDED: Final = Verdict.UNDECIDED.exit_code
_GENERAL_HINT: Final = "use a smaller model or history, or --disk DIR with explore and verify"
_ULIMIT_HINT: Final = f"ulimit -v or ulimit -d limits this process: raise that limit, or {_GENERAL_HINT}"


@contextmanager
def memory_guard() -> Iterator[None]:
    is_limited = address_space_left() is not None
    message = f"undecided: the memory limit was reached; {_ULIMIT_HINT if is_limited else _GENERAL_HINT}"
    # A failed allocation in the engine cannot become an exception. It exits with this text and code.
    set_last_resort((f"{message}\n", _UNDECIDED))
    try:
        yield
    except click.exceptions.Exit as end:
        if address_space_ran_out() and end.exit_code == _UNDECIDED:
            # A search has stopped by itself and printed its report, which does not mention ulimit.
            click.echo(_ULIMIT_HINT, err=True)
        raise
    except BaseException as error:
        if not _is_out_of_memory(error):
            raise
        error.__traceback__ = error.__context__ = error.__cause__ = None  # frees what their frames hold
        click.echo(message, err=True)
        raise click.exceptions.Exit(_UNDECIDED) from None
    finally:
        set_last_resort(None)


@contextmanager
def default_memory_limit() -> Iterator[None]:
    """Enforce the default limit in a command without `--memory`. `memory_guard` reports a breach."""
    with enforce_limits(None, default_memory_to_check()):
        yield


def _is_out_of_memory(error: BaseException) -> bool:
    if isinstance(error, LimitReached):
        return error.limit == "memory"
    if isinstance(error, KeyboardInterrupt | click.Abort | click.ClickException):
        return False
    # Under ulimit, the failure can also be another error, such as that of starting a thread.
    return isinstance(error, MemoryError) or exceeds_ulimit(error)
