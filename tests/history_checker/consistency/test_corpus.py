"""Labelled histories of other projects get the verdict of their label, unless that is known to be wrong."""

from __future__ import annotations

from pathlib import Path
from typing import Any, Final

import pytest

from dscheck import Verdict, Verification, read, verify
from support.corpus import CORPUS, entries, needs_corpus
from support.sampling import scale_count

_SER: Final = "strong-session-serializable"
_SI: Final = "strong-session-snapshot-isolation"

WRONG_LABELS: Final = {
    # Aborted transactions were counted as committed. Without them there is a serial order, which
    # isolation/polygraph finds and replays before it reports "holds".
    **{
        f"veristrong/history/table2/ser/dbcop/{folder}/history.bincode": Verdict.HOLDS
        for folder in (
            "roachdb_general_partition_writes/6_40_20_360/hist-00000",
            "roachdb_general_partition_writes/6_60_20_360/hist-00000",
            "roachdb_partition_writes/3_30_20_180/hist-00044",
            "roachdb_partition_writes/6_30_20_360/hist-00021",
        )
    },
    # It reads 3, which was never written; elle-cli infers no order for it, and so finds nothing.
    "elle-cli/histories/elle/rw-register.json": Verdict.VIOLATED,
    # It has no read, so it tests nothing.
    "elle-cli/histories/jepsen/counter.json": Verdict.UNDECIDED,
}
"""The correct verdicts of mislabelled histories."""

MODELS: Final = {"knossos/data/multi-register/good/multi-register.edn": "multi-register:initial=0"}
"""Data types that a file declares only in a comment."""


def parse_label(label: str) -> tuple[dict[str, Any], Verdict | None]:
    """Return the options for `verify` and the expected verdict, which is None for an unlabelled history."""
    text = label.split("(")[0].strip()
    verdict = Verdict.VIOLATED if "violated" in text else Verdict.HOLDS if "satisfied" in text else None
    if text.startswith("SER") and verdict:
        return {"consistency": [_SER]}, verdict
    if text.startswith("SI") and verdict:
        return {"consistency": [_SI]}, verdict
    if text in ("linearizable", "not linearizable"):
        return {}, Verdict.VIOLATED if text.startswith("not") else Verdict.HOLDS
    if text.startswith(("invalid under", "valid under")):
        return {}, Verdict.VIOLATED if text.startswith("invalid") else Verdict.HOLDS
    return {}, None


def verify_file(file: str, **options: Any) -> Verification:
    return verify(read(CORPUS / file), model=MODELS.get(file), **options)


@pytest.mark.sampled(14, ci=2)
@needs_corpus
@pytest.mark.parametrize("source", sorted({row["file"].split("/")[0] for row in entries()}))
def test_verdicts_match_the_labels(source: str) -> None:
    wrong = []
    for row in entries():
        file = row["file"]
        options, verdict = parse_label(row["expected_verdict"])
        if not file.startswith(f"{source}/") or verdict is None or "presumed" in row["expected_verdict"]:
            continue
        verdict = WRONG_LABELS.get(file, verdict)
        result = verify_file(file, **options)
        if result.verdict is not verdict:
            wrong.append(f"{file}: {result.verdict}, not {verdict}")
        violated = [entry for entry in result.level_results if entry.verdict is Verdict.VIOLATED]
        wrong += [f"{file}: {entry.level} without a witness" for entry in violated if not entry.anomalies]
    assert wrong == []


@pytest.mark.slow
@needs_corpus
def test_awdit_histories_satisfy_exactly_their_levels() -> None:
    """`causal` satisfies all, `read-atomic` not causal, `read-committed` not read atomic.

    AWDIT's read committed is what dscheck calls monotonic atomic view in sessions.
    """
    weaker = ["causal", "strong-session-read-atomic", "strong-session-monotonic-atomic-view"]
    seen = 0
    for row in entries():
        if row["file"].startswith("awdit/"):
            satisfied = {"causal": 3, "read-atomic": 2, "read-committed": 1}[row["model"]]
            result = verify_file(row["file"], consistency=weaker)
            verdicts = [result.level_result(level).verdict for level in weaker]
            assert verdicts == [Verdict.VIOLATED] * (3 - satisfied) + [Verdict.HOLDS] * satisfied, row["file"]
            seen += 1
    assert seen == 12


@needs_corpus
def test_unlabelled_histories_get_a_verdict() -> None:
    rows = [row for row in entries() if parse_label(row["expected_verdict"])[1] is None]
    files = [row["file"] for row in rows if int(row["bytes"]) < scale_count(4_000_000)]
    assert len(files) > 100
    for file in files[:: max(1, len(files) // scale_count(60))]:
        assert verify_file(file).verdict in (Verdict.HOLDS, Verdict.VIOLATED, Verdict.UNDECIDED), file


@needs_corpus
def test_every_indexed_file_exists() -> None:
    assert all(Path(CORPUS / row["file"]).is_file() for row in entries())
