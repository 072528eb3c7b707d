"""The `mutate` command."""

from __future__ import annotations

import json
import os
import signal
import subprocess
from pathlib import Path

import pytest

from dscheck import DscheckError, mutate
from dscheck.checker.catalogue import load_class
from dscheck.common.cluster import Cluster
from support.command import dscheck, popen

TICKETS = """\
import os
from dscheck import *

reported = set()

class Tickets(Model):
    red: int = var(0)
    blue: int = var(0)

    @action
    def issue_red(self):
        require(self.red in range(3))
        self.red += 1

    @action
    def issue_blue(self):
        require(self.blue in range(3))
        self.blue += 1

    @always
    def never_negative(self):
        if self.red + self.blue > 100 and not reported:
            reported.add(os.write(1, b"%d\\n" % os.getpid()))
        return self.red >= 0
"""
MODEL = """\
from dscheck import *

class Door(Model):
    jobs: int = param(1)
    is_open: bool = var(False)
    note: str = var("")

    @action
    def open(self):
        self.is_open = True
        self.note = "<b>\\x1b"

    @sometimes
    def opens(self):
        return self.is_open
"""


@pytest.fixture
def door(tmp_path: Path) -> Path:
    (tmp_path / "door.py").write_text(MODEL)
    return tmp_path / "door.py"


@pytest.mark.slow
def test_survivor_is_listed_and_fails_the_command(door: Path) -> None:
    result = dscheck("mutate", door, "--jobs", 5, "--workers", 1)
    assert result.exit_code == 1
    assert result.stdout.startswith(
        "2 mutants: 1 caught, 1 survives\n\n  door.py:11 in Door.open\n    without `self.note = "
    )
    assert "new run:    open()" in result.stdout
    assert "(jobs 5)" in result.stdout, "a parameter takes the flag"
    assert "opens is never reached" in dscheck("mutate", door, "--verbose").stdout


@pytest.mark.sampled(5)
@pytest.mark.parametrize(
    ("old", "new", "status", "text"),
    [
        ('x1b"', 'x1b"  # survives: only a note', 0, "1 accepted"),
        (
            "        self.note",
            "        # survives: only a note,\n        # unread\n        self.note",
            0,
            "1 accepted",
        ),
        ('x1b"', 'x1b"  # survives:', 1, "`# survives: REASON` at door.py:11 (accepts no mutant"),
        (
            "= True",
            "= True  # survives: another line",
            1,
            "`# survives: REASON` at door.py:10 (accepts no mutant",
        ),
        ("<b>", "# survives: a string", 1, "1 survives"),
    ],
)
def test_comment_with_a_reason_accepts_a_survivor(
    door: Path, old: str, new: str, status: int, text: str
) -> None:
    door.write_text(MODEL.replace(old, new))
    result = dscheck("mutate", door, "--workers", 1)
    assert (result.exit_code, text in result.stdout) == (status, True), result.output


@pytest.mark.slow
def test_only_selects_mutants(door: Path) -> None:
    result = dscheck("mutate", door, "--only", "is_open")
    assert (result.exit_code, "1 mutant (not selected)" in result.stdout) == (0, True)
    assert dscheck("mutate", door, "--only", "nothing").exit_code == 3


@pytest.mark.slow
def test_json_and_html_can_be_written_twice(door: Path, tmp_path: Path) -> None:
    files = ("--json", tmp_path / "out.json", "--html", tmp_path / "out.html")
    assert [dscheck("mutate", door, *files).exit_code for _ in range(2)] == [1, 1]
    data = json.loads(files[1].read_text())
    assert (data["schema"], data["exit_code"], data["catches"]) == ("dscheck.mutation/1", 1, {"opens": 1})
    assert [(one["line"], one["status"]) for one in data["mutants"]] == [(10, "caught"), (11, "survived")]
    page = files[3].read_text()
    assert '<details id="f0-11" class="survived" open>' in page
    assert "&quot;&lt;b&gt;" in page
    assert "\x1b" not in page


@pytest.mark.slow
def test_violated_original_is_shown() -> None:
    result = dscheck("mutate", "lease_lock", "--mutant", "ClaimsMutualExclusion")
    assert result.exit_code == 1
    assert "mutate needs a model that holds" in result.stdout
    assert "  7  on_lease" in result.stdout


@pytest.mark.slow
def test_progress_counts_mutants(door: Path) -> None:
    assert "1 of 2 mutants" in dscheck("mutate", door, "--progress").stderr


def test_cluster_gives_the_same_results(door: Path) -> None:
    model = load_class(door, "")
    local = mutate(model, workers=1)
    assert mutate(model, cluster=Cluster(2)).mutants == local.mutants

    class Local(model):
        """It is in no file's namespace."""

    with pytest.raises(DscheckError, match="at the top level of a file"):
        mutate(Local, cluster=Cluster(2))


@pytest.mark.exhaustive
def test_cluster_checks_a_catalogue_model() -> None:
    here, there = (mutate("two_phase_commit", nodes=1, workers=1, cluster=one) for one in (None, Cluster(1)))
    assert (there.mutants, there.idle_properties) == (here.mutants, here.idle_properties)


@pytest.mark.slow
def test_ctrl_c_reports_the_results_so_far() -> None:
    process = popen("mutate", "lease_lock", "--leases", 3, "--workers", 2, "--progress")
    assert process.stderr is not None
    assert any(" mutants " in line for line in process.stderr)
    process.send_signal(signal.SIGINT)
    output, errors = process.communicate()
    assert " not checked" in output.splitlines()[0]
    assert "Traceback" not in errors
    assert process.returncode in (1, 3)


@pytest.mark.slow
def test_no_worker_outlives_a_killed_command(tmp_path: Path) -> None:
    """Two mutants each have an endless search. The workers inherit the pipe, which closes when all end."""
    (tmp_path / "tickets.py").write_text(TICKETS)
    arguments = ("--workers", 2, "--states", 10**12, "--time", "10m", "--only", "require")
    with popen("mutate", tmp_path / "tickets.py", *arguments) as process:
        workers = {int(process.stdout.readline()), int(process.stdout.readline())}
        process.kill()
        try:
            process.communicate(timeout=120)
        except subprocess.TimeoutExpired:
            for worker in workers:
                os.kill(worker, signal.SIGKILL)
            raise
    assert len(workers - {process.pid}) == 2


@pytest.mark.slow
def test_benchmark_row_has_the_counts(door: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.syspath_prepend(Path(__file__).parents[3])
    from benchmarks.mutate import row

    assert row(str(door)).split(" | ")[1:3] == ["2", "2"]
