"""How `follow` chooses the reader of a log."""

from pathlib import Path

from dscheck.histories.sources.records import ReadOptions
from dscheck.trace_validation.inputs.logs import Log


def test_follow_takes_only_the_suffix_for_a_table(tmp_path: Path) -> None:
    (tmp_path / "log").write_text("who,n\nann,1\n")
    assert next(Log("log", tmp_path / "log", ReadOptions()).read()) == (1, {"text": "who,n"})
