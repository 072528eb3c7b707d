"""Prints requirements from pyproject.toml: `oldest` pins the dependencies, and `ruff` is that tool."""

import sys
import tomllib
from pathlib import Path

project = tomllib.loads((Path(__file__).parents[1] / "pyproject.toml").read_text("utf-8"))["project"]
extras = project["optional-dependencies"]
requirements = {
    "oldest": [text.replace(">=", "==", 1) for text in project["dependencies"]],
    "ruff": [text for text in extras["dev"] if text.startswith("ruff")],
}
print(*requirements[sys.argv[1]], sep="\n")
