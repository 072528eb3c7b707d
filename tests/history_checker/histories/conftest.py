"""Fixtures for the tests of histories."""

from __future__ import annotations

import pytest

from dscheck import Recorder, read, verify
from dscheck.histories.writing import write


@pytest.fixture(params=["memory", "file", "converted", "merged"])
def check(request, tmp_path):
    """Return a function that verifies a recording, as it is or after it was stored."""

    def verify_recording(recorder, **options):
        source = recorder.history
        if request.param == "file":
            source = recorder.path
        elif request.param == "converted":
            write(source, source := tmp_path / "copy.jsonl")
        elif request.param == "merged":
            with Recorder(tmp_path / "other.jsonl") as other, other.call(source.functions[0]) as call:
                call.outcome = "fail"
            closed = recorder.path.read_text().replace('"truncated": true', '"truncated": false')
            (tmp_path / "closed.jsonl").write_text(closed)
            source = read([other.path, tmp_path / "closed.jsonl"])
        return str(verify(source, **options).verdict)

    return verify_recording
