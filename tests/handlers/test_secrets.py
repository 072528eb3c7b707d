"""pytest's report of a failed test has no secret of the environment."""

from __future__ import annotations

import os
import subprocess
import sys

import pytest

TEST = """
import os
from dscheck.testing import concurrently, interleavings

@interleavings()
def test_leak():
    def pay(key=os.environ["SHOP_KEY"]):
        print("paying with", key)
        raise ValueError(f"{key} is refused")

    concurrently(pay, pay)
"""


@pytest.mark.slow
def test_a_failure_and_its_output_are_masked(tmp_path):
    (tmp_path / "test_leak.py").write_text(TEST)
    command = [
        sys.executable,
        "-m",
        "pytest",
        "-v",
        "-l",
        "-pdscheck.testing.plugin",
        "--junitxml=report.xml",
    ]
    variables = os.environ | {"SHOP_KEY": "zebra-4711", "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    done = subprocess.run(command, cwd=tmp_path, env=variables, capture_output=True, text=True)
    assert "***SHOP_KEY*** is refused" in done.stdout
    assert "zebra" not in done.stdout + done.stderr + (tmp_path / "report.xml").read_text()
