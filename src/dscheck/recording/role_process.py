"""How the command of an application's role is run: to its end, again after each exit, or not at all."""

import re
from collections.abc import Iterator
from typing import Final, NamedTuple

from dscheck.common.account import Doubt
from dscheck.recording.assertion_files import EXIT_EVENT, OUTPUT_VARIABLE
from dscheck.recording.log_errors import doubt_missing_package
from dscheck.recording.network.host_names import HostNames

IDLE_COMMAND: Final = ("sleep", "100000000")
"""What keeps a node up that has no program of its own."""
RESTART_LOOP: Final = f"""while :; do
    "$@"
    echo "exited with status $?"
    echo '{{"{EXIT_EVENT}": true}}' >> "${{{OUTPUT_VARIABLE}:-/dev/null}}"
    sleep 1
done"""
MAX_RESTART_PAUSE: Final = 8
"""In seconds. A longer one would save few starts, but delay the recovery."""
_STABLE_SECONDS: Final = 10
BACKOFF_LOOP: Final = f"""pause=1; while :; do
    began=$(date +%s)
    "$@"
    status=$?
    echo "exited with status $status"
    echo '{{"{EXIT_EVENT}": true}}' >> "${{{OUTPUT_VARIABLE}:-/dev/null}}"
    [ $status != 0 ] && [ $(($(date +%s) - began)) -lt {_STABLE_SECONDS} ] || pause=1
    sleep $pause
    [ $pause -ge {MAX_RESTART_PAUSE} ] || pause=$((2 * pause))
done"""
"""The `RESTART_LOOP` of a simulation, in which starts are expensive. The pause doubles after each failure,
until the command succeeds or has run for `_STABLE_SECONDS`."""
_EXIT_LINE: Final = re.compile(r"exited with status \d+\n")
_SECONDS_PER_EXIT: Final = 12
"""With the default time limit of 60 s, a start fails at the fifth exit."""
_MIN_EXITS: Final = 3


class RoleOptions(NamedTuple):
    """What a `Server` must know of its role."""

    node_name: str = ""
    ends: bool = False
    """Whether its command may exit with status 0, and then never runs again."""
    restarts: bool = False
    """Whether its command runs in the `RESTART_LOOP` or the `BACKOFF_LOOP`."""
    host_names: HostNames = ()


def count_exits(log: str) -> int:
    """Return the number of exits that the `RESTART_LOOP` has noted in a log."""
    return len(_EXIT_LINE.findall(log))


def list_exited_logs(log: str) -> list[str]:
    """Return the output of each process that has failed, in the log of a restarting command."""
    parts = zip(_EXIT_LINE.split(log), _EXIT_LINE.findall(log), strict=False)
    return [output for output, exit_line in parts if exit_line != "exited with status 0\n"]


def doubt_failing_restarts(name: str, log: str) -> Iterator[Doubt]:
    """Yield a doubt if a restarting command has last failed for lack of a package, and so may never work."""
    if (lives := list_exited_logs(log)) and (doubt := doubt_missing_package(name, lives[-1])):
        yield doubt


def remove_exits(log: str) -> str:
    return _EXIT_LINE.sub("", log)


def limit_exits(start_timeout: float) -> int:
    """Return the number of exits at which the start of a restarting command has failed."""
    return max(_MIN_EXITS, int(min(start_timeout, 10**6) / _SECONDS_PER_EXIT))
