"""The benchmark of logs compares equal work."""

from __future__ import annotations

from pathlib import Path

import pytest

from dscheck.histories.reading import read
from support.source_tree import ROOT

pytestmark = pytest.mark.slow


def test_every_case_is_the_same_history(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.syspath_prepend(ROOT)
    from benchmarks.histories.logs import CASES, MAPPING

    namespace = {}
    exec(MAPPING, namespace)
    histories = []
    for case, (make_rows, write) in CASES.items():
        with (tmp_path / case).open("w") as file:
            write(make_rows(100), file)
        history = read(tmp_path / case, **({"mapping": namespace["log"]} if case == "json-mapping" else {}))
        operations = map(history.operation, range(len(history)))
        fields = [(one.process, one.function, one.key, one.argument, one.result) for one in operations]
        histories.append((fields, history.invoke_time.tolist(), history.return_time.tolist()))
    assert len(histories[0][0]) == 100
    assert all(history == histories[0] for history in histories)
