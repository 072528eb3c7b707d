"""Reading a history from a pipe or from standard input."""

from __future__ import annotations

import io
import os
import sys
from pathlib import Path
from threading import Thread

import pytest

from dscheck.histories.errors import HistoryError
from dscheck.histories.reading import read

LINE = '{"process":0,"f":"write","argument":1,"call":1,"return":4}\n'


def test_reads_a_named_pipe(tmp_path: Path) -> None:
    pipe = tmp_path / "run.jsonl"
    os.mkfifo(pipe)
    writer = Thread(target=pipe.write_text, args=(LINE,), daemon=True)
    writer.start()
    history = read(pipe)
    writer.join()
    assert (len(history), history.name) == (1, "run.jsonl")
    writer = Thread(target=pipe.write_text, args=("rubbish",), daemon=True)
    writer.start()
    with pytest.raises(HistoryError, match="the format is not recognised") as error:
        read(pipe)
    writer.join()
    assert error.value.file == str(pipe)


def test_reads_standard_input(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(io.BytesIO(LINE.encode())))
    assert read("-").name == "stdin"
    with pytest.raises(HistoryError, match="standard input: the file is empty"):
        read("-")
