"""Jepsen's JSON format, as elle-cli accepts it: a list of events, or one object per line.

    [{"type": "invoke", "f": "txn", "value": [["append", "x", 1], ["r", "y", null]], "process": 0},
     {"type": "ok", "f": "txn", "value": [["append", "x", 1], ["r", "y", [2]]], "process": 0}]

These two events become one transaction of process 0: append(x, 1); r(y) = [2].
"""

from collections.abc import Sequence
from pathlib import Path
from typing import IO, Final

from dscheck.histories.encoding import format_json, format_plain_json
from dscheck.histories.formats.engine_columns import Parse, parse_file
from dscheck.histories.formats.jepsen.reading import read_jepsen, read_jepsen_files
from dscheck.histories.formats.jepsen.writing import iter_jepsen_operations
from dscheck.histories.history import History

NAME: Final = "jepsen-json"
SUMMARY: Final = "Jepsen in JSON, as elle-cli takes it: objects with type, f, value, process"
CHECKED: Final = True


def read(path: Path, parse: Parse = parse_file) -> History:
    return read_jepsen(path, "json", parse, format=NAME)


def read_many(paths: Sequence[Path]) -> History:
    return read_jepsen_files(paths, "json", format=NAME)


def write(history: History, file: IO[str]) -> None:
    """Write a list with one object per line. Raises HistoryError if the history cannot be represented."""
    file.write("[")
    for number, fields in enumerate(iter_jepsen_operations(history, format_plain_json, format_json)):
        file.write(",\n" if number else "")
        pairs = (f"{format_json(name)}:{value}" for name, value in fields.items())
        file.write("{" + ",".join(pairs) + "}")
    file.write("]\n")
