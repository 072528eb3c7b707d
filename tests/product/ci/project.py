"""A small project with this repository's settings and plugins for pytest."""

import os
import re
import shutil
import subprocess
import sys

from support.source_tree import ROOT


def write_files(project, files):
    for name, text in files.items():
        (project / name).parent.mkdir(parents=True, exist_ok=True)
        (project / name).write_text(text)


def run_pytest(project, arguments, exit_code=0):
    if not (project / "pyproject.toml").exists():
        shutil.copytree(ROOT / "tests/support", project / "tests/support")
        shutil.copy(ROOT / "pyproject.toml", project)
        if not (project / "tests/budgets.toml").exists():
            shutil.copy(ROOT / "tests/budgets.toml", project / "tests")
    plugins = ["-pxdist", "-psupport.tiers", "-psupport.budgets", "-psupport.passes"]
    command = [sys.executable, "-m", "pytest", *plugins, "-rp", "-n0", *arguments.split()]
    environment = os.environ | {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "PYTHONPATH": str(project / "tests")}
    done = subprocess.run(command, cwd=project, env=environment, capture_output=True, text=True)
    assert done.returncode == exit_code, done.stdout + done.stderr
    return done.stdout


def list_passed(output):
    return sorted(re.findall(r"^PASSED \S+::test_(\S+)", output, re.MULTILINE))
