"""Recognise the workload of a Maelstrom run, and read the options that its verdict depends on.

Maelstrom saves a Jepsen history that does not name its workload. But the workload decides what is checked: a
`g-counter` must only converge, while other counters must be linearizable. For
`store/g-counter/latest/history.edn`, `with_workload` tries these sources in order:

1. `jepsen.log` beside the history, which begins with the options of the test;
2. the command line in `test.jepsen`, which is in Fressian, a binary format;
3. the name of the folder above the run, here `g-counter`;
4. the operations themselves.

It takes the first workload that has all functions of the history. Maelstrom's own verdict, in `results.edn`,
is never read.
"""

import re
from collections.abc import Iterator
from dataclasses import replace
from itertools import pairwise
from pathlib import Path
from typing import Final

import numpy as np

from dscheck.histories.history import OK, History
from dscheck.histories.values import ATOM, COMPOUND, NIL

_WORKLOADS: Final = {
    "broadcast": ("set", {"broadcast", "read"}),
    "g-set": ("set", {"add", "read"}),
    "g-counter": ("counter", {"add", "read"}),
    "pn-counter": ("counter", {"add", "read"}),
    "unique-ids": ("unique-ids", {"generate"}),
    "kafka": ("log", {"send", "poll", "assign", "crash"}),
    "lin-kv": ("cas-register", {"read", "write", "cas"}),
    "txn-list-append": ("list-append", {"txn"}),
    "txn-rw-register": ("rw-register", {"txn"}),
}
"""The data type and the functions of each workload."""
UNDETECTED: Final = "may be maelstrom"
"""The hint that the whole history may still show a workload, although its sample does not."""
_OPTIONS: Final = ("workload", "consistency-models", "availability")
_LOGGED_OPTION: Final = re.compile(rf"^[ {{]:({'|'.join(_OPTIONS)})\s+([(\[][^)\]]*|[^\s,}}]+)", re.MULTILINE)
"""Matches a top-level entry of the test map, which Jepsen pretty-prints at the start of its log."""
_HEAD_BYTES: Final = 1 << 20
_RECOVERY_NANOSECONDS: Final = 10**10
"""Maelstrom's pause before the final reads."""
_SHORT_LIST, _LONG_LIST, _SHORT_STRING, _LONG_STRING = 0xE4, 0xEC, 0xDA, 0xE3
"""Fressian's type codes. A short form adds its length to the code; a long form is followed by its length."""
_MAX_SHORT_LENGTH: Final = 7


def with_workload(history: History, file: Path) -> History:
    """Add the hints `datatype` and `maelstrom` to a history of a Maelstrom run; return others unchanged.

    `maelstrom` maps `workload`, and any other recorded option, to its value. `source` is where the workload
    was found: a file name, `folder` or `operations`.
    """
    if not history.format.startswith("jepsen"):
        return history
    functions = set(history.functions)
    for source, options in _list_candidates(history, file.resolve().parent):
        datatype, allowed = _WORKLOADS.get(options.get("workload", ""), ("", set()))
        if functions <= allowed:
            hints = {"datatype": datatype, "maelstrom": {**options, "source": source}}
            return replace(history, hints=history.hints | hints)
    return history


def with_workload_of_sample(sample: History, file: Path) -> History:
    """As `with_workload`, for a history that is too large for memory (`--disk`).

    Some workloads are identified by a pause before the final reads. A sample cannot show that pause, so its
    times are ignored. If no workload is found, and the run is not known to be of another Jepsen test, the
    hint UNDETECTED is true. The caller must then call `infer_workload` on the partitions.
    """
    untimed = replace(sample, invoke_time=None)
    hints = with_workload(untimed, file).hints
    if "maelstrom" not in hints and sample.format.startswith("jepsen"):
        sources = (source for source, _ in _list_candidates(untimed, file.resolve().parent))
        hints = hints | {UNDETECTED: "operations" in sources}
    return replace(sample, hints=hints)


def _list_candidates(history: History, folder: Path) -> Iterator[tuple[str, dict[str, str]]]:
    """Yield each source with the options that it records; nothing for a run of another Jepsen test."""
    log, test = _read_start(folder / "jepsen.log"), _read_start(folder / "test.jepsen")
    if b"maelstrom." in log:
        entries = _LOGGED_OPTION.findall(log.decode(errors="replace"))[::-1]  # the first occurrence wins
        options = {name: ",".join(re.findall(r"[\w./-]+", value)) for name, value in entries}
        yield "jepsen.log", {name: value for name, value in options.items() if value != "nil"}
    elif b"Running test:" in log:  # a Jepsen test other than Maelstrom
        return
    # `--bin` is Maelstrom's option for the node program. Its default workload is `lin-kv`.
    if "--bin" in (arguments := _decode_arguments(test)):
        flags = {"-w": "workload"} | {f"--{name}": name for name in _OPTIONS}
        options = {flags[flag]: value for flag, value in pairwise(arguments) if flag in flags}
        yield "test.jepsen", {"workload": "lin-kv"} | options
    # A run's folder is `store/WORKLOAD/DATE`, and `latest` is a link to one.
    if re.match(r"\d{8}T\d{6}|latest$", folder.name):
        yield "folder", {"workload": folder.parent.name}
    yield "operations", {"workload": infer_workload(history)}


def _read_start(file: Path) -> bytes:
    """Return the first bytes of a file; none if it is missing or unreadable."""
    try:
        if not file.is_file():
            return b""
        with file.open("rb") as stream:
            return stream.read(_HEAD_BYTES)
    except OSError:
        return b""


def _decode_arguments(test: bytes) -> list[str]:
    """Return the command line in a `test.jepsen`, a Fressian list of strings; `--a=b` counts as two."""
    rest = iter(test.partition(b"\xdeargv")[2])  # what follows the key, a short string of four bytes

    def read_length(short: int, long: int) -> int | None:
        """Read the length of a list or string, given its two type codes; None if another type follows."""
        code = next(rest, 0)
        if code != long:
            return code - short if 0 <= code - short <= _MAX_SHORT_LENGTH else None
        # A length below 64 is one byte. A larger one is two bytes, with 0x50 added to the first: 300, which
        # is 0x012C, is written as 0x51 0x2C.
        first = next(rest, 0)
        return first if first < 0x40 else (first - 0x50) << 8 | next(rest, 0)

    arguments: list[str] = []
    for _ in range(read_length(_SHORT_LIST, _LONG_LIST) or 0):
        if (length := read_length(_SHORT_STRING, _LONG_STRING)) is None:
            return []
        word = bytes(next(rest, 0) for _ in range(length)).decode(errors="replace")
        arguments += word.split("=", 1) if word.startswith("--") else [word]
    return arguments


def infer_workload(history: History) -> str:
    """Return the workload that the operations show; empty if they could be from another Jepsen test.

    Many tests have keys, transactions (`history.micro`), or `add` and `read`. So only two signs count: the
    function `broadcast`, and `add` and `read` together with Maelstrom's kind of final reads. In the second
    case, the values distinguish a set from a counter, and a negative amount shows a `pn-counter`.
    """
    functions = set(history.functions)
    if history.has_keys or history.micro is not None:
        return ""
    if "broadcast" in functions:
        return "broadcast"
    if functions != {"add", "read"} or not (marks_final_reads(history) or _pauses_for_recovery(history)):
        return ""
    results = history.result[history.calls("read") & (history.outcome == OK)]
    added = history.argument[history.calls("add")]
    if ((results >= COMPOUND) & (results < ATOM)).any():  # a read returned a collection
        return "g-set"
    if (added == NIL).any() or (added >= COMPOUND).any():  # an argument is no small integer
        return ""
    return "pn-counter" if (added < 0).any() else "g-counter"


def marks_final_reads(history: History) -> bool:
    """Whether the file has the field `:final?`, with which Maelstrom marks the reads at the end of a run.

    The reader does not use that field, so the account lists it as left out.
    """
    return any("final?" in omission.field_names for omission in history.account.left_out)


def _pauses_for_recovery(history: History) -> bool:
    """Whether the history ends with Maelstrom's pause, followed by one read for each of some processes."""
    if history.invoke_time is None:
        return False
    pauses = np.flatnonzero(np.diff(history.invoke_time) >= _RECOVERY_NANOSECONDS)
    if not len(pauses):
        return False
    final = slice(int(pauses[-1]) + 1, None)
    processes = history.process[final]
    return bool(history.calls("read")[final].all()) and len(np.unique(processes)) == len(processes)
