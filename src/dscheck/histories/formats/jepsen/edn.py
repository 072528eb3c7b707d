"""Jepsen's EDN format, also used by Elle and Porcupine's kv tests: a sequence or a vector of maps.

    {:type :invoke, :f :write, :value 5, :process 0}        process 0: write(5)
    {:type :invoke, :f :read, :value nil, :process 1}       process 1: read() -> 5
    {:type :ok, :f :read, :value 5, :process 1}
    {:type :info, :f :write, :value 5, :process 0}          (the write timed out, so it is indeterminate)

An invocation and the next event of its process make one operation.
"""

from collections.abc import Sequence
from pathlib import Path
from typing import IO, Final

from dscheck.histories.encoding import format_edn, format_edn_keyword
from dscheck.histories.formats.engine_columns import Parse, parse_file
from dscheck.histories.formats.jepsen.reading import read_jepsen, read_jepsen_files
from dscheck.histories.formats.jepsen.writing import iter_jepsen_operations
from dscheck.histories.history import History

NAME: Final = "jepsen-edn"
SUMMARY: Final = "Jepsen, Knossos, Elle and Porcupine's kv: EDN maps with :type, :f, :value, :process"
CHECKED: Final = True


def read(path: Path, parse: Parse = parse_file) -> History:
    return read_jepsen(path, "edn", parse, format=NAME)


def read_many(paths: Sequence[Path]) -> History:
    return read_jepsen_files(paths, "edn", format=NAME)


def write(history: History, file: IO[str]) -> None:
    """Write one map per line. Raises HistoryError if Jepsen's operations cannot represent the history."""
    for fields in iter_jepsen_operations(history, format_edn, format_edn_keyword):
        pairs = (f":{name} {value}" for name, value in fields.items())
        file.write("{" + ", ".join(pairs) + "}\n")
