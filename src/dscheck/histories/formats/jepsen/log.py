"""Jepsen's text formats: `history.txt`, `jepsen.log`, and the etcd logs that Porcupine uses as test data.

    INFO  jepsen.util - 0  :invoke  :cas  [1 2]         process 0: cas(1, 2) -> false
    INFO  jepsen.util - 0  :fail    :cas  [1 2]

A line has the process, type, function and value, and perhaps an error, which may continue on further lines.
In a log, these follow the logger name `jepsen.util` (see `normalize.loggers` for `jepsen.print`), and lines
of other loggers are skipped.

The etcd logs, as above, are recognised by a dash after the logger name. Their register is initially
nil. A compare-and-set that they log as `:fail` observed another value, so it is OK, with the result False.
"""

from pathlib import Path
from typing import Final

from dscheck.common.account import Guess
from dscheck.histories.accounting import guess_initial_value, with_account
from dscheck.histories.formats.detection import JEPSEN_ETCD_LINE
from dscheck.histories.formats.engine_columns import Parse, parse_file
from dscheck.histories.formats.jepsen.reading import read_jepsen
from dscheck.histories.history import History
from dscheck.histories.sources.files import read_head

NAME: Final = "jepsen-log"
SUMMARY: Final = "Jepsen's history.txt and jepsen.log: 0 :invoke :read nil"
CHECKED: Final = True


def read(path: Path, parse: Parse = parse_file) -> History:
    history = read_jepsen(path, "log", parse, format=NAME)
    if JEPSEN_ETCD_LINE.search(read_head(path)) and set(history.functions) <= {"read", "write", "cas"}:
        history.hints.update(datatype="cas-register", initial=None)
        return with_account(history, guesses=[Guess("cas :fail", "false"), *guess_initial_value(history)])
    return history
