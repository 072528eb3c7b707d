"""The example recorders in docs/histories/other-languages.md write valid histories."""

from __future__ import annotations

import re
import shutil
import subprocess
from pathlib import Path
from textwrap import dedent

import pytest

from dscheck import read
from support.source_tree import ROOT

PAGE = (ROOT / "docs" / "histories" / "other-languages.md").read_text("utf-8")
COMMANDS = {
    "go": ["go run main.go"],
    "java": ["java Record.java"],
    "javascript": ["node main.js"],
    "rust": ["rustc main.rs", "./main"],
}
FILES = {"go": "main.go", "java": "Record.java", "javascript": "main.js", "rust": "main.rs"}


@pytest.mark.exhaustive
@pytest.mark.parametrize("language", COMMANDS)
def test_recorders_in_other_languages(language: str, tmp_path: Path) -> None:
    commands = [command.split() for command in COMMANDS[language]]
    if shutil.which(commands[0][0]) is None:
        pytest.skip(f"{commands[0][0]} is not installed")
    [code] = re.findall(rf"    ```{language}\n(.*?)    ```", PAGE, re.DOTALL)
    (tmp_path / FILES[language]).write_text(dedent(code), "utf-8")
    for command in commands:
        subprocess.run(command, cwd=tmp_path, check=True, timeout=120)
    history = read(tmp_path / f"{language}.jsonl")
    [write] = [history.operation(row) for row in range(len(history))]
    assert (write.process, write.function, write.key, write.argument) == ("ann", "write", "x", 1)
    assert write.outcome == "ok"
